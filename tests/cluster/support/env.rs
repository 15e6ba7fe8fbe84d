//! The test environment: a control plane, nodes and zonewise.

use std::io::Write as _;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use k8s_openapi::api::core::v1::Node;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::Client;
use kube::api::{Api, DeleteParams, ListParams, PostParams};
use serde_json::json;
use tempfile::TempDir;
use tokio::sync::{Mutex, Semaphore, SemaphorePermit};

use super::audit::AuditLog;
use super::control_plane::ClientLimits;
use super::namespace::TestNamespace;
use super::objects::{self, ZONES};
use super::plane::{Plane, Shared};
use super::program::folder;
use super::proxy::Proxy;
use super::replica::{Certificates, Replica};
use super::wait::eventually;
use super::webhook::Registration;
use super::{endpoint, metrics, slices};

/// The label that assigns a namespace to an environment.
pub const ENV_LABEL: &str = "zonewise.test/env";

/// Field order matters: fields are dropped from top to bottom.
pub struct TestEnv {
    /// Acts as the webhook's Service.
    pub proxy: Proxy,
    /// The proxy's backend. A test may add another.
    pub replica: Replica,
    /// An administrator's client.
    pub client: Client,
    /// The name of the webhook configuration, and the value of [`ENV_LABEL`].
    pub name: &'static str,
    certificates: Certificates,
    plane: Arc<Plane>,
    dir: TempDir,
    /// Ensures that only one shared environment runs at a time.
    _only: Option<SemaphorePermit<'static>>,
}

/// A dedicated environment that several tests use in turn, because each start of a control plane costs 5 s of CPU.
pub struct Turns(Shared<Mutex<Option<TestEnv>>>);

impl Turns {
    pub const fn new() -> Self {
        Self(Shared::new())
    }

    /// Runs `test` alone in the environment. It must undo what would disturb the next test. After a failure, the next
    /// test gets a new environment.
    pub async fn run(&self, test: impl AsyncFnOnce(&TestEnv)) {
        let shared = self.0.get(async || Mutex::default()).await;
        let mut spare = shared.lock().await;
        let env = match spare.take() {
            Some(env) => env,
            None => TestEnv::start().await,
        };
        test(&env).await;
        *spare = Some(env);
    }
}

impl TestEnv {
    /// Starts a dedicated environment with three zones of 4 CPUs. Each zone has an IPv4 node (`node-a`) and a
    /// dual-stack node (`dual-a`).
    pub async fn start() -> Self {
        Self::start_with(ClientLimits::Usual).await
    }

    /// Like [`Self::start`], with controller rate limits.
    pub async fn start_with(limits: ClientLimits) -> Self {
        let plane = Arc::new(Plane::start_with(limits, Vec::new()).await);
        create_first_nodes(&plane.client).await;
        let env = Self::on(plane, "zonewise", Registration::everywhere("zonewise")).await;
        env.knows_nodes(6).await;
        env.capacity_is([4, 4, 4]).await;
        env
    }

    /// The environment for tests that change neither nodes nor replicas. Its webhook covers only its own namespaces.
    pub async fn shared() -> Arc<Self> {
        static SHARED: Shared<TestEnv> = Shared::new();
        static ONE: Semaphore = Semaphore::const_new(1);
        SHARED
            .get(async || {
                // The previous environment may still be shutting down, and uses the same names.
                let only = ONE.acquire().await.expect("it is never closed");
                let plane = Plane::shared().await;
                let namespaces = json!({"matchLabels": {ENV_LABEL: "shared"}});
                let registration = Registration::of("shared", namespaces);
                Self {
                    _only: Some(only),
                    ..Self::on(plane, "shared", registration).await
                }
            })
            .await
    }

    async fn on(plane: Arc<Plane>, name: &'static str, registration: Registration) -> Self {
        let client = plane.client.clone();
        objects::free_lease(&client, "default").await;
        let dir = folder();
        let certificates = Certificates::generate(dir.path());
        let replica = Replica::new("zonewise", dir.path(), plane.kubeconfig(), &certificates)
            .with("--validation", "warn")
            .with("--webhook-configuration", name);
        replica.start().await;
        let proxy = Proxy::over(&[&replica]);
        let env = Self {
            proxy,
            replica,
            client,
            name,
            certificates,
            plane,
            dir,
            _only: None,
        };
        registration
            .register(&env.client, env.proxy.port, &env.ca())
            .await;
        env.webhook_is_called().await;
        env
    }

    pub fn audit(&self) -> &AuditLog {
        &self.plane.audit
    }

    pub fn plane(&self) -> &Plane {
        &self.plane
    }

    /// The kubeconfig of an administrator.
    #[must_use]
    pub fn kubeconfig(&self) -> &Path {
        self.plane.kubeconfig()
    }

    /// A temporary directory.
    #[must_use]
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// The CA of the serving certificate, in PEM.
    #[must_use]
    pub fn ca(&self) -> Vec<u8> {
        self.certificates.ca()
    }

    /// Registers the webhook as [`Self::start`] does, and waits until the API server calls it.
    pub async fn restore_webhook(&self) {
        let (ns, slice) = self.probe().await;
        // Applying it again would keep the fields that a test has added. It may be gone already.
        let configurations: Api<MutatingWebhookConfiguration> = Api::all(self.client.clone());
        let _ = configurations
            .delete(self.name, &DeleteParams::default())
            .await;
        // Otherwise the old configuration could pass for the new one.
        eventually("the webhook is not called", async || {
            slices::unhinted(&[ns.dry_run(&slice).await])
        })
        .await;
        Registration::everywhere(self.name)
            .register(&self.client, self.proxy.port, &self.ca())
            .await;
        self.webhook_is_called().await;
    }

    /// Waits until the API server picks up the webhook configuration.
    async fn webhook_is_called(&self) {
        let (ns, slice) = self.probe().await;
        eventually("the API server calls the webhook", async || {
            slices::hinted(&[ns.dry_run(&slice).await])
        })
        .await;
    }

    /// A new namespace, and a slice that the webhook would hint there.
    async fn probe(&self) -> (TestNamespace<'_>, EndpointSlice) {
        static CALLED: AtomicUsize = AtomicUsize::new(0);
        let number = CALLED.fetch_add(1, Ordering::Relaxed);
        let ns = TestNamespace::begin(self, &format!("is-the-webhook-called-{number}")).await;
        ns.auto_by_hand("web").await;
        let slice = objects::slice("probe", "web", &endpoint::spread("10.9.0", [1, 1, 1]), &[]);
        (ns, slice)
    }

    /// The names of the nodes that a test added.
    pub async fn added_nodes(&self) -> Vec<String> {
        let first: Vec<String> = ZONES
            .into_iter()
            .flat_map(|zone| [node_name(zone), dual_node_name(zone)])
            .collect();
        let nodes = Api::<Node>::all(self.client.clone())
            .list(&ListParams::default())
            .await
            .expect("nodes are listed");
        nodes
            .into_iter()
            .filter_map(|node| node.metadata.name)
            .filter(|name| !first.contains(name))
            .collect()
    }

    /// Deletes the added nodes and waits until zonewise counts only the initial six.
    pub async fn remove_added_nodes(&self) {
        let nodes: Api<Node> = Api::all(self.client.clone());
        for name in self.added_nodes().await {
            nodes
                .delete(&name, &DeleteParams::default())
                .await
                .expect("the node is deleted");
        }
        self.knows_nodes(6).await;
        self.capacity_is([4, 4, 4]).await;
    }

    /// An additional replica; not yet started.
    #[must_use]
    pub fn another_replica(&self, name: &str) -> Replica {
        Replica::new(
            name,
            self.dir.path(),
            self.plane.kubeconfig(),
            &self.certificates,
        )
    }

    /// Waits until zonewise counts CPUs in this proportion.
    pub async fn capacity_is(&self, cpus: [u32; 3]) {
        let total: u32 = cpus.iter().sum();
        eventually("zonewise knows the capacity of the zones", async || {
            let text = self.replica.metrics()?;
            let share =
                |zone| metrics::sum(&text, "zonewise_zone_capacity_ratio", &[("zone", zone)]);
            let shares = ZONES.map(share);
            let wanted = cpus.map(|cpus| f64::from(cpus) / f64::from(total));
            let close = shares
                .iter()
                .zip(wanted)
                .all(|(share, wanted)| (share - wanted).abs() < 1e-6);
            if close {
                Ok(())
            } else {
                Err(format!("the shares are {shares:?} instead of {wanted:?}"))
            }
        })
        .await;
    }

    /// Adds a node. If KWOK manages it, waits until it is Ready.
    pub async fn add_node(&self, node: &Node) {
        create_node(&self.client, node).await;
    }

    /// Waits until zonewise knows `count` nodes, in any state.
    pub async fn knows_nodes(&self, count: u32) {
        eventually("zonewise knows all nodes", async || {
            let known = metrics::sum(&self.replica.metrics()?, "zonewise_nodes", &[]);
            if (known - f64::from(count)).abs() < 0.5 {
                Ok(())
            } else {
                Err(format!("{known} of {count}"))
            }
        })
        .await;
    }
}

fn node_name(zone: &str) -> String {
    zone.replace("zone", "node")
}

fn dual_node_name(zone: &str) -> String {
    zone.replace("zone", "dual")
}

/// Creates two nodes in each zone: `node-a` and `dual-a`.
pub async fn create_first_nodes(client: &Client) {
    for zone in ZONES {
        let (name, dual) = (node_name(zone), dual_node_name(zone));
        let number = zone.bytes().last().unwrap_or_default();
        let (ipv4, both) = (
            format!("10.{number}.0.0/16"),
            format!("10.1{number}.0.0/16"),
        );
        let ipv6 = format!("fd00:{number}::/64");
        create_node(client, &objects::node(&name, zone, 2, &[&ipv4], &[])).await;
        let dual = objects::node(&dual, zone, 2, &[&both, &ipv6], &[]);
        create_node(client, &dual).await;
    }
}

/// Prints immediately, bypassing libtest's output capture.
pub fn say(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

/// Creates a node and, if KWOK manages it, waits until it is Ready. Before that, KWOK would give pods the node's
/// address.
pub async fn create_node(client: &Client, node: &Node) {
    let nodes: Api<Node> = Api::all(client.clone());
    nodes
        .create(&PostParams::default(), node)
        .await
        .expect("the node is created");
    let name = node.metadata.name.as_deref().unwrap_or_default();
    let labels = node.metadata.labels.clone().unwrap_or_default();
    if labels.contains_key(objects::UNMANAGED) {
        return;
    }
    eventually(&format!("{name} is Ready"), async || {
        let node = nodes.get(name).await.map_err(|error| error.to_string())?;
        if is_ready(&node) {
            Ok(())
        } else {
            Err("it is not".into())
        }
    })
    .await;
}

/// Whether the node is Ready and has no taints.
pub fn is_ready(node: &Node) -> bool {
    let conditions = node.status.as_ref().and_then(|s| s.conditions.as_ref());
    let ready = conditions
        .into_iter()
        .flatten()
        .any(|c| c.type_ == "Ready" && c.status == "True");
    let taints = node.spec.as_ref().and_then(|spec| spec.taints.as_ref());
    ready && taints.is_none_or(Vec::is_empty)
}
