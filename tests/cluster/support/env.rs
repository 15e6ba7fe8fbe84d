//! The environment of a test: a namespace on a control plane, and what replicas need to be its webhook.

use std::io::Write as _;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use k8s_openapi::api::core::v1::Node;
use kube::ResourceExt as _;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::{Mutex, Semaphore, SemaphorePermit};

use super::audit::AuditLog;
use super::namespaced::{Namespaced, create_namespace};
use super::objects::{self, ZONES};
use super::plane::{ClientLimits, Plane, Shared, first_nodes};
use super::program::folder;
use super::proxy::Proxy;
use super::replica::{Certificates, Replica};
use super::wait::eventually;
use super::webhook::Registration;
use super::{metrics, slices};

/// The label that assigns a namespace to an environment.
pub const ENV_LABEL: &str = "zonewise.test/env";

/// Each group of tests wraps this with its own steps. Field order matters: fields are dropped from top to bottom.
pub struct Env {
    /// Acts as the webhook's Service.
    pub proxy: Proxy,
    /// The name of the webhook configuration, and the value of [`ENV_LABEL`].
    pub name: String,
    pub certificates: Certificates,
    ns: Namespaced,
    plane: Arc<Plane>,
    dir: TempDir,
}

impl Deref for Env {
    type Target = Namespaced;

    fn deref(&self) -> &Namespaced {
        &self.ns
    }
}

impl Env {
    /// Creates the namespace unless it exists. No replica runs yet.
    pub async fn on(plane: Arc<Plane>, name: &str, namespace: &str) -> Self {
        let dir = folder();
        Self {
            proxy: Proxy::over(&[]),
            name: name.to_owned(),
            certificates: Certificates::generate(dir.path()),
            ns: create_namespace(&plane.client, namespace, json!({ENV_LABEL: name})).await,
            plane,
            dir,
        }
    }

    pub fn plane(&self) -> &Plane {
        &self.plane
    }

    pub fn audit(&self) -> &AuditLog {
        &self.plane.audit
    }

    /// A temporary directory.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// The CA of the serving certificate, in PEM.
    pub fn ca(&self) -> Vec<u8> {
        self.certificates.ca()
    }

    /// The kubeconfig of an administrator.
    pub fn kubeconfig(&self) -> &Path {
        self.plane.kubeconfig()
    }

    /// Writes a kubeconfig that impersonates `user`.
    pub fn kubeconfig_as(&self, user: &str) -> PathBuf {
        let path = self
            .dir()
            .join(format!("{}.kubeconfig", user.replace(':', "-")));
        self.plane.impersonate(user, &path);
        path
    }

    /// A replica with an administrator's rights; not yet started.
    pub fn another_replica(&self, name: &str) -> Replica {
        Replica::new(name, self.dir(), self.kubeconfig(), &self.certificates)
    }

    /// Makes the API server call the proxy for all namespaces, and waits until a replica answers.
    pub async fn register_webhook(&self) {
        let registration = Registration::everywhere(&self.name);
        registration
            .register(&self.client, self.proxy.port, &self.ca())
            .await;
        self.webhook_is_called().await;
    }

    /// Patches the configuration's only webhook.
    pub async fn change_webhook(&self, changes: Value) {
        let mut webhook = changes;
        webhook["name"] = super::webhook::NAME.into();
        let api: Api<MutatingWebhookConfiguration> = Api::all(self.client.clone());
        let patch = Patch::Strategic(json!({"webhooks": [webhook]}));
        api.patch(&self.name, &PatchParams::default(), &patch)
            .await
            .expect("the configuration is changed");
    }

    /// Waits until slices get hints.
    pub async fn webhook_is_called(&self) {
        eventually("the API server calls the webhook", async || {
            slices::hinted(&[self.probe().await])
        })
        .await;
    }

    /// Deletes the webhook configuration if it exists, and waits until that takes effect.
    pub async fn delete_webhook(&self) {
        let api: Api<MutatingWebhookConfiguration> = Api::all(self.client.clone());
        let _ = api.delete(&self.name, &DeleteParams::default()).await;
        eventually("the webhook is not called", async || {
            slices::unhinted(&[self.probe().await])
        })
        .await;
    }
}

/// An [`Env`] with the [first nodes](Plane::create_first_nodes), and a replica that serves as the webhook.
pub struct TestEnv {
    /// The proxy's backend. A test may add another.
    pub replica: Replica,
    env: Env,
    /// Ensures that only one shared environment runs at a time.
    _only: Option<SemaphorePermit<'static>>,
}

impl Deref for TestEnv {
    type Target = Env;

    fn deref(&self) -> &Env {
        &self.env
    }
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
    /// Starts a dedicated environment.
    pub async fn start() -> Self {
        Self::start_with(ClientLimits::Usual).await
    }

    /// Like [`Self::start`], with controller rate limits.
    pub async fn start_with(limits: ClientLimits) -> Self {
        let plane = Arc::new(Plane::start_with(limits, Vec::new()).await);
        plane.create_first_nodes().await;
        let env = Self::on(plane, "zonewise").await;
        env.register_webhook().await;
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
                let env = Self::on(Plane::shared().await, "shared").await;
                let namespaces = json!({"matchLabels": {ENV_LABEL: "shared"}});
                let registration = Registration::of("shared", namespaces);
                registration
                    .register(&env.client, env.proxy.port, &env.ca())
                    .await;
                env.webhook_is_called().await;
                Self {
                    _only: Some(only),
                    ..env
                }
            })
            .await
    }

    async fn on(plane: Arc<Plane>, name: &str) -> Self {
        objects::free_lease(&plane.client, "default").await;
        let env = Env::on(plane, name, "is-the-webhook-called").await;
        let replica = env
            .another_replica("zonewise")
            .with("--validation", "warn")
            .with("--webhook-configuration", name);
        replica.start().await;
        env.proxy.add(&replica);
        Self {
            replica,
            env,
            _only: None,
        }
    }

    /// Registers the webhook as [`Self::start`] does, without the fields that a test has added.
    pub async fn restore_webhook(&self) {
        self.delete_webhook().await;
        self.register_webhook().await;
    }

    /// Adds a node. If KWOK manages it, waits until it is Ready.
    pub async fn add_node(&self, node: &Node) {
        self.plane().create_nodes(std::slice::from_ref(node)).await;
    }

    /// Deletes the added nodes and waits until zonewise counts only the initial six.
    pub async fn remove_added_nodes(&self) {
        let first: Vec<String> = first_nodes().iter().map(Node::name_any).collect();
        let api: Api<Node> = Api::all(self.client.clone());
        let nodes = api.list(&ListParams::default()).await;
        for name in nodes.expect("nodes are listed").iter().map(Node::name_any) {
            if !first.contains(&name) {
                let deleted = api.delete(&name, &DeleteParams::default()).await;
                deleted.expect("the node is deleted");
            }
        }
        self.knows_nodes(6).await;
        self.capacity_is([4, 4, 4]).await;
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

/// Prints immediately, bypassing libtest's output capture.
pub fn say(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}
