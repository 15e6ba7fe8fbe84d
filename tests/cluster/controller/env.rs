//! A control plane with nodes, Services, and zonewise replicas that have the documented permissions.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::{Node, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use k8s_openapi::api::events::v1::Event;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams};
use serde_json::{Value, json};

use crate::support::audit::Write;
use crate::support::endpoint::spread;
use crate::support::env::Env;
use crate::support::namespaced::create_all;
use crate::support::objects::{self, ZONES};
use crate::support::plane::{FAILED_OPEN, Plane};
use crate::support::replica::Replica;
use crate::support::wait::{eventually, while_it_progresses};
use crate::support::{documented, metrics, slices, webhook};

/// CPUs of a node.
const CPUS: u32 = 4;

/// The Service and the slice of [`ControllerEnv::leader_catches_up`].
pub const WITNESS: &str = "witness";

/// Its Services are in the namespace `default`.
pub struct ControllerEnv {
    env: Env,
    has_webhook: bool,
}

impl Deref for ControllerEnv {
    type Target = Env;

    fn deref(&self) -> &Env {
        &self.env
    }
}

impl ControllerEnv {
    /// Borrows a control plane, and adds `nodes` per zone.
    pub async fn start(nodes: [usize; 3]) -> Self {
        Self::on(Plane::borrow().await, nodes).await
    }

    /// Like [`Self::start`], on this empty control plane. Grants exactly the documented permissions.
    pub async fn on(plane: Arc<Plane>, nodes: [usize; 3]) -> Self {
        let parts = [
            "The webhook",
            "The controller",
            "Measured load",
            "Pods' CPU capacity",
        ];
        for (kind, namespace) in [("ClusterRole", None), ("Role", Some("default"))] {
            let rules = &documented::role(kind, &parts)["rules"];
            plane
                .grant(
                    "system:serviceaccounts:zonewise",
                    namespace,
                    "zonewise",
                    rules,
                )
                .await;
        }
        let env = Self {
            env: Env::on(plane, "zonewise", "default").await,
            has_webhook: false,
        };
        env.add_nodes(nodes, 0).await;
        env
    }

    // === Replicas ===

    /// A replica whose service account is `name`; not yet started.
    pub fn replica(&self, name: &str) -> Replica {
        self.replica_via(name, self.plane().port)
    }

    /// Like [`Self::replica`], but connects to the API server through `port`.
    pub fn replica_via(&self, name: &str, port: u16) -> Replica {
        let path = self.kubeconfig_as(&format!("system:serviceaccount:zonewise:{name}"));
        let text = std::fs::read_to_string(&path).expect("the kubeconfig can be read");
        let [server, link] = [self.plane().port, port].map(|port| format!("127.0.0.1:{port}"));
        std::fs::write(&path, text.replace(&server, &link)).expect("the kubeconfig can be written");
        self.administrator(name)
            .with("--kubeconfig", &path.to_string_lossy())
    }

    /// A replica with admin rights, for Leases that the documented Role does not name.
    pub fn administrator(&self, name: &str) -> Replica {
        self.another_replica(name)
            .with("--replica-name", name)
            .with("--shutdown-delay-duration", "0s")
            // Small tests need no rate limit.
            .with("--drift-qps", "50")
    }

    /// Starts a replica and routes webhook calls to it.
    pub async fn launch(&mut self, replica: &Replica) {
        replica.start().await;
        self.proxy.add(replica);
        if !self.has_webhook {
            self.register_webhook().await;
            self.has_webhook = true;
        }
    }

    /// Makes a replica unreachable for the API server.
    pub fn disconnect(&self, replica: &Replica) {
        self.proxy.disconnect(replica);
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
        self.add_nodes_with(counts, first, &[]).await;
    }

    /// Like [`Self::add_nodes`], with the merge patches in `changes` applied.
    /// It does not wait for unmanaged nodes.
    pub async fn add_nodes_with(&self, counts: [usize; 3], first: usize, changes: &[Value]) {
        let mut added = Vec::new();
        for (index, zone) in ZONES.into_iter().enumerate() {
            for number in first..first + counts[index] {
                let network = format!("10.{}.{number}.0/24", index + 1);
                let name = node_name(zone, number);
                added.push(objects::node(&name, zone, CPUS, &[&network], changes));
            }
        }
        self.plane().create_nodes(&added).await;
    }

    /// Applies a merge patch.
    pub async fn patch_node(&self, name: &str, patch: &Value) {
        let nodes: Api<Node> = Api::all(self.client.clone());
        let patched = nodes
            .patch(name, &PatchParams::default(), &Patch::Merge(patch))
            .await;
        patched.expect("the node is patched");
    }

    /// Sets the Ready condition of an unmanaged node.
    pub async fn node_is_ready(&self, name: &str, status: &str) {
        // Without a recent heartbeat, Kubernetes would change the status to Unknown.
        let condition = json!({
            "type": "Ready", "status": status, "reason": "Test", "message": "by a test",
            "lastHeartbeatTime": jiff::Timestamp::now().to_string(),
        });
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

    pub async fn create_services(&self, services: &[Service]) {
        for service in services {
            self.create(service).await;
        }
    }

    /// Applies a merge patch.
    pub async fn patch_service(&self, name: &str, patch: &Value) {
        self.patch::<Service>(name, patch).await;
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
        create_all(&self.api(), &pods).await;
    }

    /// Waits until a Service has `count` ready endpoints.
    pub async fn has_ready(&self, service: &str, count: usize) {
        let what = format!("{service} has {count} ready endpoints");
        while_it_progresses(Duration::from_mins(2), &what, async || {
            let ready = slices::ready_count(&self.slices(service).await);
            (ready == count)
                .then_some(())
                .ok_or_else(|| format!("{ready}"))
        })
        .await;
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
            let fresh = self.api::<EndpointSlice>().patch(name, &dry, &patch).await;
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
        let now = DeleteParams::default();
        let deleted = self.api::<EndpointSlice>().delete(WITNESS, &now).await;
        deleted.expect("the slice is deleted");
        let deleted = self.api::<Service>().delete(WITNESS, &now).await;
        deleted.expect("the Service is deleted");
    }

    // === Recorded writes ===

    /// The replicas' patches after audit log position `mark`, as (replica, slice).
    pub fn patches_from(&self, mark: usize) -> Vec<(String, String)> {
        patches_among(&self.audit().writes_from(mark))
    }

    /// Like [`Self::patches_from`], without those that the leader abandoned. It sends such a patch
    /// again unless it was stored, so this suits an upper limit on needed patches.
    pub fn answered_patches_from(&self, mark: usize) -> Vec<(String, String)> {
        let mut writes = self.audit().writes_from(mark);
        writes.retain(|write| !write.is_abandoned());
        patches_among(&writes)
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
        let counters = [FAILED_OPEN, "apiserver_admission_webhook_rejection_count"];
        self.plane().risen(&counters, webhook::NAME).await
    }

    /// Writes that were rejected or bypassed the webhook.
    pub fn write_faults(&self) -> Vec<String> {
        self.audit().faults(None)
    }
}

fn patches_among(writes: &[Write]) -> Vec<(String, String)> {
    let ours = writes
        .iter()
        .filter(|write| write.verb() == "patch" && write.by() != "admin")
        .filter(|write| !write.slice().ends_with(WITNESS));
    ours.map(|write| (write.by().to_owned(), write.slice()))
        .collect()
}

pub fn node_name(zone: &str, number: usize) -> String {
    format!("{}-{number}", zone.replace("zone", "node"))
}

/// Numbered names of Services.
pub fn names(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("web-{number}")).collect()
}

/// What a replica has logged about breaches, after position `mark` in its log.
pub fn breach_lines(replica: &Replica, mark: usize) -> Vec<Value> {
    let lines = replica.log_lines().into_iter().skip(mark);
    let lines = lines.filter_map(|line| serde_json::from_str::<Value>(&line).ok());
    let is_breach = |line: &Value| {
        let target = line["target"].as_str();
        target.is_some_and(|it| it.ends_with("breaches"))
    };
    lines.filter(is_breach).collect()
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
