//! The fixture: a cluster, helm, and zonewise's processes.

use std::ops::Deref;
use std::path::PathBuf;

use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhook, MutatingWebhookConfiguration, ValidatingWebhookConfiguration,
};
use k8s_openapi::api::authentication::v1::TokenRequest;
use k8s_openapi::api::core::v1::{Secret, ServiceAccount};
use kube::api::{Api, Patch, PatchParams, PostParams};
use kube::config::Kubeconfig;
use serde_json::{Value, json};
use zonewise_test_support::kubeconfig;

use super::pods::Pods;
use crate::chart::helm::{Helm, output_of};
use crate::chart::tools::root;
use crate::support::env::Env;
use crate::support::namespaced::Kind;
use crate::support::objects::{self, ZONES, from_json};
use crate::support::plane::Plane;
use crate::support::webhook;

/// zonewise's namespace.
pub const NAMESPACE: &str = "zonewise";

/// The namespace of the test Services.
pub const SHOP: &str = "shop";

/// Its namespace is [`SHOP`]. Field order matters: fields are dropped from top to bottom.
pub struct InstallEnv {
    pub pods: Pods,
    pub helm: Helm,
    env: Env,
}

impl Deref for InstallEnv {
    type Target = Env;

    fn deref(&self) -> &Env {
        &self.env
    }
}

impl InstallEnv {
    /// Borrows a cluster, with three zones and nothing installed.
    pub async fn start() -> Self {
        let plane = Plane::borrow().await;
        let nodes = ZONES.map(|zone| {
            let number = zone.bytes().last().unwrap_or_default();
            let network = format!("10.{number}.0.0/16");
            objects::node(&zone.replace("zone", "node"), zone, 4, &[&network], &[])
        });
        plane.create_nodes(&nodes).await;
        Self {
            pods: Pods::default(),
            helm: Helm::four(),
            env: Env::on(plane, "zonewise", SHOP).await,
        }
    }

    /// A helm command for this cluster, run from the repository root.
    pub fn helm_command(&self, arguments: &[&str]) -> std::process::Command {
        let mut command = self.helm.command(arguments);
        command
            .arg("--kubeconfig")
            .arg(self.kubeconfig())
            .current_dir(root());
        command
    }

    /// Runs helm and returns its output.
    pub fn helm(&self, arguments: &[&str]) -> String {
        let mut command = self.helm_command(arguments);
        let output = tokio::task::block_in_place(|| command.output()).expect("helm runs");
        output_of(&output).unwrap_or_else(|said| panic!("helm {arguments:?}: {said}"))
    }

    /// Objects of a kind in zonewise's namespace.
    pub fn own<K: Kind>(&self) -> Api<K> {
        Api::namespaced(self.client.clone(), NAMESPACE)
    }

    /// A kubeconfig whose only credential is the token of a ServiceAccount in zonewise's namespace.
    pub async fn kubeconfig_of(&self, account: &str) -> PathBuf {
        let accounts: Api<ServiceAccount> = self.own();
        let request: TokenRequest = from_json(json!({"spec": {"audiences": []}, "metadata": {}}));
        let parameters = PostParams::default();
        let answer = accounts.create_token_request(account, &parameters, &request);
        let answer = answer.await.expect("the ServiceAccount gets a token");
        let token = answer.status.expect("an answer").token;
        let own = Kubeconfig::read_from(self.kubeconfig());
        let own = own.expect("the kubeconfig can be read");
        let config = kubeconfig::of(&json!(own.clusters[0].cluster), &json!({"token": token}));
        let path = self.dir().join(format!("{account}.kubeconfig"));
        kubeconfig::write(&path, &kubeconfig::in_namespace(config, NAMESPACE));
        path
    }

    // === The webhook ===

    /// The webhook's URL on loopback.
    pub fn url(&self) -> String {
        format!("https://127.0.0.1:{}/mutate", self.proxy.port)
    }

    pub fn configurations(&self) -> Api<MutatingWebhookConfiguration> {
        Api::all(self.client.clone())
    }

    /// Points the webhooks at a URL.
    pub async fn call(&self, url: &str) {
        self.call_by(|path| json!({"url": url.replace("/mutate", path), "service": null}))
            .await;
    }

    /// Points the webhooks at the chart's Service, which reaches no process.
    pub async fn call_the_service(&self) {
        let service = |path: &str| json!({"name": "zonewise", "namespace": NAMESPACE, "path": path, "port": 443});
        self.call_by(|path| json!({"url": null, "service": service(path)}))
            .await;
    }

    async fn call_by(&self, client_config: impl Fn(&str) -> Value) {
        let parameters = PatchParams::apply("zonewise-tests");
        let patch = |names: &[&str], path: &str| {
            let webhook = |name| json!({"name": name, "clientConfig": client_config(path)});
            let webhooks: Vec<Value> = names.iter().map(webhook).collect();
            Patch::Strategic(json!({"webhooks": webhooks}))
        };
        let configurations = self.configurations();
        let mutating = patch(&[webhook::NAME], "/mutate");
        let patched = configurations.patch("zonewise", &parameters, &mutating);
        patched.await.expect("the webhook configuration is changed");
        let configurations: Api<ValidatingWebhookConfiguration> = Api::all(self.client.clone());
        let validating = patch(
            &[
                "services.zonewise.dev",
                "namespaces.zonewise.dev",
                "hints.zonewise.dev",
            ],
            "/validate",
        );
        let patched = configurations.patch("zonewise", &parameters, &validating);
        patched.await.expect("the webhook configuration is changed");
    }

    /// The only mutating webhook.
    pub async fn webhook(&self) -> MutatingWebhook {
        let configuration = self.configurations().get("zonewise").await;
        let configuration = configuration.expect("there is a webhook configuration");
        let webhooks = configuration.webhooks.into_iter().flatten();
        webhooks.last().expect("it has a webhook")
    }

    /// The mutating webhook's CA bundle.
    pub async fn bundle(&self) -> Option<Vec<u8>> {
        let bundle = self.webhook().await.client_config.ca_bundle;
        bundle.map(|bundle| bundle.0).filter(|it| !it.is_empty())
    }

    /// The Secret with the certificates.
    pub async fn secret(&self) -> Result<Secret, String> {
        let secret = self.own::<Secret>().get("zonewise-certificates").await;
        secret.map_err(|error| error.to_string())
    }
}

/// The value of a Secret's key.
pub fn held(secret: &Secret, key: &str) -> Vec<u8> {
    let value = secret.data.as_ref().and_then(|data| data.get(key));
    value.map_or_default(|value| value.0.clone())
}

/// Converts to JSON, where nested fields are easier to read.
pub fn json_of(object: &impl serde::Serialize) -> Value {
    serde_json::to_value(object).expect("Kubernetes objects are JSON")
}
