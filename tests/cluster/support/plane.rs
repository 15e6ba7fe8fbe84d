//! Shared and dedicated control planes.

use std::panic::resume_unwind;
use std::path::Path;
use std::sync::{Arc, Weak};

use k8s_openapi::api::authorization::v1::SubjectAccessReview;
use kube::Client;
use kube::api::{Api, PostParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::audit::AuditLog;
use super::control_plane::{ClientLimits, ControlPlane};
use super::env::create_first_nodes;
use super::objects::from_json;
use super::wait::eventually;

/// A value that tests share. It is dropped with its last user. A plain static is never dropped, so its processes would
/// outlive the tests.
pub struct Shared<T>(Mutex<Weak<T>>);

impl<T> Shared<T> {
    pub const fn new() -> Self {
        Self(Mutex::const_new(Weak::new()))
    }

    /// Returns the value, creating it if necessary.
    pub async fn get(&self, make: impl AsyncFnOnce() -> T) -> Arc<T> {
        let mut shared = self.0.lock().await;
        if let Some(value) = shared.upgrade() {
            return value;
        }
        let value = Arc::new(make().await);
        *shared = Arc::downgrade(&value);
        value
    }
}

/// A running control plane.
pub struct Plane {
    /// An administrator's client.
    pub client: Client,
    pub audit: AuditLog,
    pub running: ControlPlane,
}

impl Plane {
    /// The shared control plane. It has six nodes, which tests must not change.
    pub async fn shared() -> Arc<Self> {
        static SHARED: Shared<Plane> = Shared::new();
        SHARED
            .get(async || {
                let plane = Self::start().await;
                create_first_nodes(&plane.client).await;
                plane
            })
            .await
    }

    /// Starts an empty, dedicated control plane.
    pub async fn start() -> Self {
        Self::start_with(ClientLimits::Usual, Vec::new()).await
    }

    /// Like [`Self::start`], with controller rate limits and extra API server flags.
    pub async fn start_with(limits: ClientLimits, api_server: Vec<String>) -> Self {
        let flags = api_server.iter().map(|it| format!("--apiserver-arg={it}"));
        Self::launch(limits, flags.collect()).await
    }

    /// Like [`Self::start`], with metrics-server. It scrapes the nodes that have a [`super::resource_metrics::ResourceMetrics`].
    pub async fn start_with_metrics_server() -> Self {
        Self::launch(ClientLimits::Usual, vec!["--metrics-server".to_owned()]).await
    }

    /// `flags` has extra flags of `controlplane up`.
    pub async fn launch(limits: ClientLimits, flags: Vec<String>) -> Self {
        // On a busy machine, concurrent starts miss their deadline and starve the running tests.
        static STARTING: Mutex<()> = Mutex::const_new(());
        let _starting = STARTING.lock().await;
        let start = move || ControlPlane::start(limits, &flags);
        let control_plane = tokio::task::spawn_blocking(start).await;
        let control_plane = control_plane.unwrap_or_else(|error| resume_unwind(error.into_panic()));
        Self {
            client: control_plane.client().await,
            audit: AuditLog::at(control_plane.ready.audit_log.clone()),
            running: control_plane,
        }
    }

    /// The API server's metrics.
    pub async fn metrics(&self) -> String {
        let request = hyper::Request::get("/metrics").body(Vec::new());
        let request = request.expect("a path is all it needs");
        let text = self.client.request_text(request).await;
        text.expect("the API server has metrics")
    }

    /// An administrator's kubeconfig.
    pub fn kubeconfig(&self) -> &Path {
        &self.running.ready.kubeconfig
    }

    /// Writes a kubeconfig whose user impersonates `user`, for a process.
    pub fn impersonate(&self, user: &str, path: &Path) {
        let text = std::fs::read_to_string(self.kubeconfig()).expect("the kubeconfig can be read");
        let impersonating = format!("user: {{as: \"{user}\", token:");
        let changed = text.replace("user: {token:", &impersonating);
        assert_ne!(changed, text, "a kubeconfig with a token");
        std::fs::write(path, changed).expect("the kubeconfig can be written");
    }

    /// Waits until `user` may make a request with these `resourceAttributes`. A new role applies after a short delay.
    pub async fn until_allowed(&self, user: &str, request: Value) {
        let review = from_json(
            json!({"metadata": {}, "spec": {"user": user, "resourceAttributes": request}}),
        );
        let reviews: Api<SubjectAccessReview> = Api::all(self.client.clone());
        eventually(
            &format!("{user} may make the request {request}"),
            async || {
                let answer = reviews.create(&PostParams::default(), &review).await;
                match answer.map_err(|error| error.to_string())?.status {
                    Some(status) if status.allowed => Ok(()),
                    status => Err(format!("{status:?}")),
                }
            },
        )
        .await;
    }

    /// A client configuration that impersonates `user`, in these groups.
    pub async fn config_as(&self, user: &str, groups: &[&str]) -> kube::Config {
        let kubeconfig = Kubeconfig::read_from(self.kubeconfig());
        let kubeconfig = kubeconfig.expect("the kubeconfig can be read");
        let options = KubeConfigOptions::default();
        let config = kube::Config::from_custom_kubeconfig(kubeconfig, &options).await;
        let mut config = config.expect("the kubeconfig is complete");
        config.auth_info.impersonate = Some(user.to_owned());
        let groups: Vec<String> = groups.iter().map(|&group| group.to_owned()).collect();
        config.auth_info.impersonate_groups = (!groups.is_empty()).then_some(groups);
        config
    }
}
