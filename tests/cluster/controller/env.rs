//! A control plane with nodes, Services, and zonewise replicas that have the documented permissions.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::{StreamExt as _, TryStreamExt as _};
use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use k8s_openapi::api::core::v1::{Namespace, Node, Pod, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::api::rbac::v1::{ClusterRole, ClusterRoleBinding, Role, RoleBinding};
use kube::Client;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams, PostParams};
use kube::config::Kubeconfig;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::audit::AuditLog;
use crate::support::control_plane::ClientLimits;
use crate::support::documented;
use crate::support::endpoint::spread;
use crate::support::env::is_ready;
use crate::support::objects::{self, SERVICE_NAME, ZONES, from_json};
use crate::support::plane::Plane;
use crate::support::program::folder;
use crate::support::proxy::Proxy;
use crate::support::replica::{Certificates, Replica};
use crate::support::wait::{eventually, within};
use crate::support::webhook::{self, Registration};
use crate::support::{metrics, slices};

/// CPUs of a node.
const CPUS: u32 = 4;

const AT_ONCE: usize = 16;

/// The Service and the slice of [`ControllerEnv::leader_catches_up`].
pub const WITNESS: &str = "witness";

/// Field order matters: fields are dropped from top to bottom.
pub struct ControllerEnv {
    /// Acts as the webhook's Service. `None` until a replica starts.
    proxy: Option<Proxy>,
    /// An administrator's client.
    pub client: Client,
    certificates: Certificates,
    plane: Arc<Plane>,
    dir: TempDir,
}

impl ControllerEnv {
    /// Starts a control plane with `nodes` per zone and a free Lease.
    pub async fn start(nodes: [usize; 3]) -> Self {
        Self::start_with(nodes, ClientLimits::Usual).await
    }

    /// Like [`Self::start`], with rate limits for Kubernetes' controllers.
    pub async fn start_with(nodes: [usize; 3], limits: ClientLimits) -> Self {
        Self::on(Plane::start_with(limits, Vec::new()).await, nodes).await
    }

    /// Like [`Self::start`], on an empty control plane that is already running.
    pub async fn on(plane: Plane, nodes: [usize; 3]) -> Self {
        let plane = Arc::new(plane);
        let dir = folder();
        let env = Self {
            proxy: None,
            client: plane.client.clone(),
            certificates: Certificates::generate(dir.path()),
            plane,
            dir,
        };
        env.permit().await;
        env.add_nodes(nodes, 0).await;
        env
    }

    /// Grants exactly the documented permissions. The Role is in the test namespace.
    async fn permit(&self) {
        let parts = [
            "The webhook",
            "The controller",
            "Measured load",
            "Pods' CPU capacity",
        ];
        let [role, own_role] = ["ClusterRole", "Role"].map(|kind| documented::role(kind, &parts));
        let binding = |kind: &str| {
            json!({
                "metadata": {"name": "zonewise"},
                "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": "zonewise"},
                "subjects": [{"kind": "Group", "apiGroup": "rbac.authorization.k8s.io",
                    "name": "system:serviceaccounts:zonewise"}],
            })
        };
        let (parameters, client) = (PostParams::default(), || self.client.clone());
        let roles: Api<ClusterRole> = Api::all(client());
        let bindings: Api<ClusterRoleBinding> = Api::all(client());
        let own_roles: Api<Role> = Api::default_namespaced(client());
        let own_bindings: Api<RoleBinding> = Api::default_namespaced(client());
        let (role, own_role) = (from_json(role), from_json(own_role));
        let (bound, own_bound) = (
            from_json(binding("ClusterRole")),
            from_json(binding("Role")),
        );
        roles.create(&parameters, &role).await.expect("a role");
        bindings.create(&parameters, &bound).await.expect("bound");
        own_roles
            .create(&parameters, &own_role)
            .await
            .expect("a role");
        own_bindings
            .create(&parameters, &own_bound)
            .await
            .expect("bound");
    }

    pub fn audit(&self) -> &AuditLog {
        &self.plane.audit
    }

    pub fn plane(&self) -> &Plane {
        &self.plane
    }

    // === Replicas ===

    /// A replica whose service account is `name`; not yet started.
    pub fn replica(&self, name: &str) -> Replica {
        self.replica_via(name, None)
    }

    /// Like [`Self::replica`], but connects to the API server through `port`.
    pub fn replica_via(&self, name: &str, port: Option<u16>) -> Replica {
        let kubeconfig = self.kubeconfig(name, port);
        Replica::new(name, self.dir.path(), &kubeconfig, &self.certificates)
            .with("--replica-name", name)
            .with("--shutdown-delay-duration", "0s")
            // Small tests need no rate limit.
            .with("--drift-qps", "50")
    }

    /// A replica with admin rights, for Leases that the documented Role does not name.
    pub fn administrator(&self, name: &str) -> Replica {
        Replica::new(
            name,
            self.dir.path(),
            self.plane.kubeconfig(),
            &self.certificates,
        )
        .with("--replica-name", name)
        .with("--shutdown-delay-duration", "0s")
        .with("--drift-qps", "50")
    }

    /// An admin kubeconfig that impersonates a service account.
    fn kubeconfig(&self, name: &str, port: Option<u16>) -> PathBuf {
        let path = self.dir.path().join(format!("{name}.kubeconfig"));
        let user = format!("system:serviceaccount:zonewise:{name}");
        self.plane.impersonate(&user, &path);
        if let Some(port) = port {
            let server = format!("https://127.0.0.1:{}", self.api_port());
            let text = std::fs::read_to_string(&path).expect("the kubeconfig can be read");
            let changed = text.replace(&server, &format!("https://127.0.0.1:{port}"));
            std::fs::write(&path, changed).expect("the kubeconfig can be written");
        }
        path
    }

    /// Where the API server listens, on loopback.
    pub fn api_port(&self) -> u16 {
        let kubeconfig = Kubeconfig::read_from(self.plane.kubeconfig());
        let cluster = kubeconfig.expect("a kubeconfig").clusters.remove(0).cluster;
        let server = cluster.and_then(|c| c.server).expect("a server");
        let port = server.rsplit(':').next().and_then(|port| port.parse().ok());
        port.expect("a port")
    }

    /// Starts a replica and routes webhook calls to it.
    pub async fn launch(&mut self, replica: &Replica) {
        replica.start().await;
        if let Some(proxy) = &self.proxy {
            proxy.add(replica);
            return;
        }
        self.proxy = Some(Proxy::over(&[replica]));
        self.register_webhook().await;
        self.webhook_is_called().await;
    }

    /// Makes a replica unreachable for the API server.
    pub fn disconnect(&self, replica: &Replica) {
        self.proxy
            .as_ref()
            .expect("there is one")
            .disconnect(replica);
    }

    pub async fn register_webhook(&self) {
        let port = self.proxy.as_ref().expect("there is a replica").port;
        Registration::everywhere("zonewise")
            .register(&self.client, port, &self.certificates.ca())
            .await;
    }

    /// Waits until the API server picks up the webhook configuration.
    async fn webhook_is_called(&self) {
        let probe = objects::service("probe", &[objects::no_selector(), objects::mode("Auto")]);
        self.create_services(&[probe]).await;
        let endpoints = spread("10.9.0", [9, 9, 9]);
        let slice = objects::slice("probe", "probe", &endpoints, &[]);
        let dry = PostParams {
            dry_run: true,
            ..PostParams::default()
        };
        let api = self.slices_api();
        eventually("the API server calls the webhook", async || {
            let stored = api.create(&dry, &slice).await;
            let stored = stored.map_err(|error| error.to_string())?;
            let all_hinted = stored.endpoints.iter().all(|e| e.hints.is_some());
            all_hinted.then_some(()).ok_or_else(|| "no hints".into())
        })
        .await;
    }

    /// Waits for a leader and returns it.
    pub async fn leader<'r>(&self, replicas: &[&'r Replica]) -> &'r Replica {
        eventually("one leads", async || {
            let leads = |replica: &&&Replica| number(replica, "zonewise_leader", &[]) > 0.5;
            let leader = replicas.iter().find(leads).copied();
            leader.ok_or_else(|| "no leader".to_owned())
        })
        .await
    }

    // === Nodes ===

    /// Adds `counts` nodes per zone, numbered from `first`, and waits until they are Ready.
    pub async fn add_nodes(&self, counts: [usize; 3], first: usize) {
        let mut added = Vec::new();
        for (index, zone) in ZONES.into_iter().enumerate() {
            for number in first..first + counts[index] {
                let network = format!("10.{}.{number}.0/24", index + 1);
                let name = node_name(zone, number);
                added.push(objects::node(&name, zone, CPUS, &[&network], &[]));
            }
        }
        self.create_nodes(&added).await;
    }

    /// Creates nodes and waits until they are Ready.
    pub async fn create_nodes(&self, added: &[Node]) {
        let nodes: Api<Node> = Api::all(self.client.clone());
        let (api, parameters) = (&nodes, &PostParams::default());
        let created = futures::stream::iter(added)
            .map(|node| api.create(parameters, node))
            .buffer_unordered(AT_ONCE);
        let created = created.try_for_each(|_| async { Ok(()) }).await;
        created.expect("the nodes are created");
        eventually("all nodes are Ready", async || {
            let list = nodes.list(&ListParams::default()).await;
            let list = list.map_err(|error| error.to_string())?.items;
            let waiting = list.iter().filter(|node| !is_ready(node)).count();
            if waiting == 0 {
                Ok(())
            } else {
                Err(format!("{waiting} are not"))
            }
        })
        .await;
    }

    /// Applies a merge patch.
    pub async fn patch_node(&self, name: &str, patch: &Value) {
        let nodes: Api<Node> = Api::all(self.client.clone());
        let patched = nodes
            .patch(name, &PatchParams::default(), &Patch::Merge(patch))
            .await;
        patched.expect("the node is patched");
    }

    /// Sets a node's Ready condition.
    pub async fn node_is_ready(&self, name: &str, status: &str) {
        let condition =
            json!({"type": "Ready", "status": status, "reason": "Test", "message": "by a test"});
        let patch = Patch::Strategic(json!({"status": {"conditions": [condition]}}));
        let nodes: Api<Node> = Api::all(self.client.clone());
        let patched = nodes
            .patch_status(name, &PatchParams::default(), &patch)
            .await;
        patched.expect("the node's status is patched");
    }

    /// Sets or removes a node's zone label.
    pub async fn label_zone(&self, name: &str, zone: Option<&str>) {
        let labels = json!({"metadata": {"labels": {"topology.kubernetes.io/zone": zone}}});
        self.patch_node(name, &labels).await;
    }

    /// Deletes the numbered nodes of a zone.
    pub async fn delete_nodes(&self, zone: &str, numbers: std::ops::Range<usize>) {
        let nodes: Api<Node> = Api::all(self.client.clone());
        for number in numbers {
            let name = node_name(zone, number);
            let deleted = nodes.delete(&name, &DeleteParams::default()).await;
            deleted.expect("the node is deleted");
        }
    }

    // === Services ===

    fn slices_api(&self) -> Api<EndpointSlice> {
        Api::default_namespaced(self.client.clone())
    }

    pub async fn create_services(&self, services: &[Service]) {
        let api: Api<Service> = Api::default_namespaced(self.client.clone());
        for service in services {
            let created = api.create(&PostParams::default(), service).await;
            created.expect("the Service is created");
        }
    }

    /// Applies a merge patch.
    pub async fn patch_service(&self, name: &str, patch: &Value) {
        let api: Api<Service> = Api::default_namespaced(self.client.clone());
        let patched = api
            .patch(name, &PatchParams::default(), &Patch::Merge(patch))
            .await;
        patched.expect("the Service is patched");
    }

    /// Applies a merge patch to the Services' Namespace.
    pub async fn patch_namespace(&self, patch: &Value) {
        let api: Api<Namespace> = Api::all(self.client.clone());
        let patched = api
            .patch("default", &PatchParams::default(), &Patch::Merge(patch))
            .await;
        patched.expect("the Namespace is patched");
    }

    /// Creates Auto Services with `pods` per zone, spread over the first `nodes` nodes of each zone.
    pub async fn services(&self, names: &[String], pods: [usize; 3], nodes: usize) {
        let auto: Vec<Service> = names
            .iter()
            .map(|name| objects::service(name, &[objects::mode("Auto")]))
            .collect();
        self.create_services(&auto).await;
        for name in names {
            self.pods(name, pods, nodes).await;
        }
        let count = pods.iter().sum();
        for name in names {
            self.has_ready(name, count).await;
        }
    }

    /// Creates Auto Services, each with one slice that no controller manages.
    pub async fn services_by_hand(&self, names: &[String], endpoints: [usize; 3]) {
        for (number, name) in names.iter().enumerate() {
            let by_hand = [objects::no_selector(), objects::mode("Auto")];
            self.create_services(&[objects::service(name, &by_hand)])
                .await;
            let endpoints = spread(&format!("10.8.{number}"), endpoints);
            let slice = objects::slice(name, name, &endpoints, &[]);
            self.create_slice(&slice).await;
        }
    }

    /// Creates `counts` pods per zone.
    pub async fn pods(&self, app: &str, counts: [usize; 3], nodes: usize) {
        let mut pods = Vec::new();
        for (zone, count) in ZONES.into_iter().zip(counts) {
            let on = (0..count).map(|turn| node_name(zone, turn % nodes));
            pods.extend(on.map(|node| objects::pod(app, &node, 8080)));
        }
        let api: Api<Pod> = Api::default_namespaced(self.client.clone());
        let (api, parameters) = (&api, &PostParams::default());
        let created = futures::stream::iter(&pods)
            .map(|pod| api.create(parameters, pod))
            .buffer_unordered(AT_ONCE);
        let created = created.try_for_each(|_| async { Ok(()) }).await;
        created.expect("the pods are created");
    }

    /// Waits until a Service has `count` ready endpoints.
    pub async fn has_ready(&self, service: &str, count: usize) {
        let what = format!("{service} has {count} ready endpoints");
        within(Duration::from_mins(2), &what, async || {
            let ready = slices::ready_count(&self.slices(service).await);
            (ready == count)
                .then_some(())
                .ok_or_else(|| format!("{ready}"))
        })
        .await;
    }

    pub async fn create_slice(&self, slice: &EndpointSlice) {
        let created = self
            .slices_api()
            .create(&PostParams::default(), slice)
            .await;
        created.expect("the slice is created");
    }

    /// Deletes the webhook configuration and waits until that takes effect. `bare` is the probe: a slice that the
    /// webhook would hint.
    pub async fn delete_webhook(&self, bare: &EndpointSlice) {
        let api: Api<MutatingWebhookConfiguration> = Api::all(self.client.clone());
        let deleted = api.delete("zonewise", &DeleteParams::default()).await;
        deleted.expect("the webhook configuration is deleted");
        let dry_run = PostParams {
            dry_run: true,
            ..PostParams::default()
        };
        eventually("the webhook is not called", async || {
            let answered = self.slices_api().create(&dry_run, bare).await;
            let answered = answered.map_err(|error| error.to_string())?;
            slices::unhinted(&[answered])
        })
        .await;
    }

    /// The slices of a Service.
    pub async fn slices(&self, service: &str) -> Vec<EndpointSlice> {
        let of_service = ListParams::default().labels(&format!("{SERVICE_NAME}={service}"));
        let list = self.slices_api().list(&of_service).await;
        list.expect("slices are listed").items
    }

    /// Waits until all slices of these Services match a fresh decision and meet the guarantee for `cpus` per zone.
    /// Returns the elapsed time.
    pub async fn is_fresh(&self, services: &[String], cpus: [u32; 3]) -> Duration {
        let started = Instant::now();
        eventually("every slice is as a fresh decision", async || {
            for service in services {
                self.check(service, cpus).await?;
            }
            Ok(())
        })
        .await;
        started.elapsed()
    }

    async fn check(&self, service: &str, cpus: [u32; 3]) -> Result<(), String> {
        let stored = self.slices(service).await;
        slices::guaranteed(&stored, cpus).map_err(|fault| format!("{service}: {fault}"))?;
        self.has_no_drift(&stored).await
    }

    /// Checks that a resubmit would change none of these slices.
    pub async fn has_no_drift(&self, stored: &[EndpointSlice]) -> Result<(), String> {
        let dry = PatchParams {
            dry_run: true,
            ..PatchParams::default()
        };
        for slice in stored {
            let name = slices::name_of(slice);
            let patch = Patch::Merge(json!({}));
            let fresh = self.slices_api().patch(name, &dry, &patch).await;
            let fresh = fresh.map_err(|error| format!("{name}: {error}"))?;
            if fresh.endpoints != slice.endpoints {
                return Err(format!("{name} is not what a fresh decision gives"));
            }
        }
        Ok(())
    }

    /// Waits until no slice of these Services has a hint. Returns the elapsed time.
    pub async fn is_unhinted(&self, services: &[String]) -> Duration {
        let started = Instant::now();
        eventually("every slice is stripped", async || {
            for service in services {
                let stored = self.slices(service).await;
                slices::unhinted(&stored).map_err(|fault| format!("{service}: {fault}"))?;
            }
            Ok(())
        })
        .await;
        started.elapsed()
    }

    /// Waits until the leader has repaired a slice that drifts from now on. That takes it a quiet period, in which it also
    /// evaluates all earlier changes. [`Self::patches_from`] leaves this slice out.
    pub async fn leader_catches_up(&self) {
        const QUIET_PERIOD: Duration = Duration::from_secs(3);
        let began = Instant::now();
        // Without a Service, the webhook sets no hints.
        let bare = objects::slice(WITNESS, WITNESS, &spread("10.9.9", [9, 9, 9]), &[]);
        self.create_slice(&bare).await;
        let by_hand = [objects::no_selector(), objects::mode("Auto")];
        self.create_services(&[objects::service(WITNESS, &by_hand)])
            .await;
        eventually("the leader repairs the witness", async || {
            slices::hinted(&self.slices(WITNESS).await)
        })
        .await;
        assert!(began.elapsed() >= QUIET_PERIOD, "it went ahead of others");
        let services: Api<Service> = Api::default_namespaced(self.client.clone());
        let now = DeleteParams::default();
        let deleted = self.slices_api().delete(WITNESS, &now).await;
        deleted.expect("the slice is deleted");
        let deleted = services.delete(WITNESS, &now).await;
        deleted.expect("the Service is deleted");
    }

    // === Recorded writes ===

    /// The replicas' patches after audit log position `mark`, as (replica, slice).
    pub fn patches_from(&self, mark: usize) -> Vec<(String, String)> {
        let writes = self.audit().writes_from(mark);
        let ours = writes
            .iter()
            .filter(|write| write.verb() == "patch" && write.by() != "admin")
            .filter(|write| !write.slice().ends_with(WITNESS));
        ours.map(|write| (write.by().to_owned(), write.slice()))
            .collect()
    }

    /// zonewise's Events per object, in order, as (reason, note).
    pub async fn events(&self) -> BTreeMap<String, Vec<(String, String)>> {
        let api: Api<Event> = Api::all(self.client.clone());
        let ours = ListParams::default().fields("reportingController=zonewise.dev/controller");
        let mut list = api.list(&ours).await.expect("events are listed").items;
        list.sort_by(|a, b| a.event_time.cmp(&b.event_time));
        let mut posted: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for event in list {
            let name = event.regarding.and_then(|r| r.name).unwrap_or_default();
            let reason = event.reason.unwrap_or_default();
            let note = event.note.unwrap_or_default();
            posted.entry(name).or_default().push((reason, note));
        }
        posted
    }

    /// The API server's counts of failed webhook calls and of webhook rejections.
    pub async fn webhook_faults(&self) -> Vec<String> {
        let text = self.plane.metrics().await;
        let counts = ["fail_open", "rejection"].map(|what| {
            let metric = format!("apiserver_admission_webhook_{what}_count");
            let samples = metrics::samples(&text, &metric, &[("name", webhook::NAME)]);
            let counted = samples.filter(|(_, value)| *value > 0.0);
            counted.map(|(line, _)| line.to_owned()).collect::<Vec<_>>()
        });
        counts.concat()
    }

    /// Writes that were rejected or bypassed the webhook.
    pub fn write_faults(&self) -> Vec<String> {
        self.audit().faults(None)
    }
}

pub fn node_name(zone: &str, number: usize) -> String {
    format!("{}-{number}", zone.replace("zone", "node"))
}

/// Numbered names of Services.
pub fn names(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("web-{number}")).collect()
}

/// Sums a replica's samples with these labels. Returns zero if there are none or the replica is down.
pub fn number(replica: &Replica, metric: &str, labels: &[(&str, &str)]) -> f64 {
    let text = replica.metrics().unwrap_or_default();
    metrics::sum(&text, metric, labels)
}

/// Waits until a replica's metric equals `value`.
pub async fn metric_is(replica: &Replica, metric: &str, labels: &[(&str, &str)], value: f64) {
    let what = format!("{metric}{labels:?} is {value}");
    eventually(&what, async || {
        let found = number(replica, metric, labels);
        ((found - value).abs() < 1e-6)
            .then_some(())
            .ok_or_else(|| format!("it is {found}"))
    })
    .await;
}
