//! zonewise's namespace, Deployment, permissions and webhook configurations.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, ValidatingWebhookConfiguration,
};
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::api::rbac::v1::{ClusterRole, Role};
use kube::api::{Api, Patch, PatchParams};
use serde_json::{Value, json};
use zonewise_server::controller::certificates::contents::Contents;

use crate::support::audit::is_abandoned;
use crate::support::env::Env;
use crate::support::metrics;
use crate::support::objects::{self, from_json};
use crate::support::plane::Plane;
use crate::support::replica::{Certificates, Replica};
use crate::support::wait::eventually;
use crate::support::webhook::Registration;

pub const SECRET: &str = "zonewise-certificates";

/// zonewise runs in the namespace, which has the same name as the webhook configurations.
pub struct CertEnv(Env);

impl Deref for CertEnv {
    type Target = Env;

    fn deref(&self) -> &Env {
        &self.0
    }
}

impl CertEnv {
    /// Creates a namespace on the shared control plane.
    pub async fn start(test: &str) -> Self {
        Self::on(Plane::shared().await, &crate::namespace_of(test)).await
    }

    /// Creates a namespace on `plane`, which must have the initial nodes.
    pub async fn on(plane: Arc<Plane>, name: &str) -> Self {
        let env = Self(Env::on(plane, name, name).await);
        env.create(&objects::deployment("zonewise", 0)).await;
        env.permit().await;
        env
    }

    /// Grants those of the chart's default permissions (docs/security.md) that this cluster has a use
    /// for, under this test's names.
    async fn permit(&self) {
        let anywhere = json!([
            {"apiGroups": [""], "resources": ["namespaces", "nodes", "services"], "verbs": ["list", "watch"]},
            {"apiGroups": ["discovery.k8s.io"], "resources": ["endpointslices"], "verbs": ["list", "watch", "patch"]},
            {"apiGroups": ["events.k8s.io"], "resources": ["events"], "verbs": ["create"]},
            {"apiGroups": ["networking.k8s.io"], "resources": ["ingresses"], "verbs": ["list"]},
            {"apiGroups": ["apps"], "resources": ["daemonsets"], "verbs": ["list"]},
            {"apiGroups": ["admissionregistration.k8s.io"],
             "resources": ["mutatingwebhookconfigurations", "validatingwebhookconfigurations"],
             "resourceNames": [self.name], "verbs": ["get", "patch"]},
        ]);
        let own = json!([
            {"apiGroups": ["coordination.k8s.io"], "resources": ["leases"], "verbs": ["create"]},
            {"apiGroups": ["coordination.k8s.io"], "resources": ["leases"], "resourceNames": ["zonewise"],
             "verbs": ["get", "update"]},
            {"apiGroups": [""], "resources": ["secrets"], "verbs": ["create"]},
            {"apiGroups": [""], "resources": ["secrets"], "resourceNames": [SECRET], "verbs": ["get", "update"]},
            {"apiGroups": ["apps"], "resources": ["deployments"], "resourceNames": ["zonewise"], "verbs": ["get"]},
        ]);
        let user = self.user();
        self.plane().grant(&user, None, &self.name, &anywhere).await;
        self.plane()
            .grant(&user, Some(&self.name), "zonewise", &own)
            .await;
    }

    /// Grants what measuring load needs.
    pub async fn permit_metrics(&self) {
        let rule =
            json!({"apiGroups": ["metrics.k8s.io"], "resources": ["pods"], "verbs": ["list"]});
        let patch = json!([{"op": "add", "path": "/rules/-", "value": rule}]);
        let (parameters, patch) = (PatchParams::default(), Patch::Json::<()>(from_json(patch)));
        let roles: Api<ClusterRole> = Api::all(self.client.clone());
        let patched = roles.patch(&self.name, &parameters, &patch).await;
        patched.expect("the ClusterRole is patched");
    }

    /// Grants access to an additional Lease.
    pub async fn permit_lease(&self, name: &str) {
        let names = "/rules/1/resourceNames/-";
        let patch = json!([{"op": "add", "path": names, "value": name}]);
        let (parameters, patch) = (PatchParams::default(), Patch::Json::<()>(from_json(patch)));
        let roles: Api<Role> = self.api();
        let patched = roles.patch("zonewise", &parameters, &patch).await;
        patched.expect("the Role is patched");
        let request = json!({
            "verb": "get", "group": "coordination.k8s.io", "resource": "leases", "namespace": self.name, "name": name,
        });
        self.plane().until_allowed(&self.user(), request).await;
    }

    pub fn mutating(&self) -> Api<MutatingWebhookConfiguration> {
        Api::all(self.client.clone())
    }

    pub fn validating(&self) -> Api<ValidatingWebhookConfiguration> {
        Api::all(self.client.clone())
    }

    // === Webhook configurations ===

    /// Installs both configurations as Helm does, without a CA bundle. The API server calls `port`.
    pub async fn install(&self, port: u16) {
        self.install_mutating(port).await;
        self.install_validating(port).await;
    }

    pub async fn install_mutating(&self, port: u16) {
        self.register(port, &[]).await;
    }

    /// Registers `/mutate` for the slices of this namespace, replacing any earlier registration.
    pub async fn register(&self, port: u16, ca: &[u8]) {
        let own = json!({"matchLabels": {"kubernetes.io/metadata.name": self.name}});
        let registration = Registration::of(&self.name, own);
        registration.register(&self.client, port, ca).await;
    }

    /// The validating webhook matches no requests.
    async fn install_validating(&self, port: u16) {
        let configuration: ValidatingWebhookConfiguration = from_json(json!({
            "metadata": {"name": self.name},
            "webhooks": [{
                "name": "services.zonewise.dev",
                "admissionReviewVersions": ["v1"],
                "clientConfig": {"url": format!("https://127.0.0.1:{port}/validate")},
                "failurePolicy": "Ignore",
                "sideEffects": "None",
                "rules": [{"apiGroups": ["zonewise.test"], "apiVersions": ["v1"], "operations": ["CREATE"],
                           "resources": ["nothing"]}],
            }],
        }));
        self.plane().create(&configuration).await;
    }

    /// The CA bundles of both configurations.
    pub async fn bundles(&self) -> Result<[Vec<u8>; 2], String> {
        let mutating = self.mutating().get(&self.name).await;
        let mutating = mutating.map_err(|error| error.to_string())?;
        let validating = self.validating().get(&self.name).await;
        let validating = validating.map_err(|error| error.to_string())?;
        let first = mutating.webhooks.into_iter().flatten().next();
        let second = validating.webhooks.into_iter().flatten().next();
        let first = first.and_then(|webhook| webhook.client_config.ca_bundle);
        let second = second.and_then(|webhook| webhook.client_config.ca_bundle);
        Ok([first, second].map(|bundle| bundle.map_or_default(|bytes| bytes.0)))
    }

    // === Replicas ===

    /// A replica that issues one-hour certificates; not yet started.
    pub fn replica(&self, name: &str) -> Replica {
        self.replica_with(name, &self.certificates)
            .without("--tls-cert-file")
            .without("--tls-private-key-file")
            .with("--certificate-secret", SECRET)
            .with("--certificate-names", "zonewise.zonewise.svc,127.0.0.1")
            .with("--certificate-lifetime", "1h")
            .with("--ca-lifetime", "2h")
            .with("--validating-webhook-configuration", &self.name)
    }

    /// A replica that reads its certificates from files; not yet started.
    pub fn replica_with(&self, name: &str, certificates: &Certificates) -> Replica {
        Replica::new(
            name,
            self.dir(),
            &self.kubeconfig_as(&self.user()),
            certificates,
        )
        .with("--replica-name", name)
        .with("--shutdown-delay-duration", "0s")
        .with("--lease-namespace", &self.name)
        .with("--owner-deployment", "zonewise")
        .with("--webhook-configuration", &self.name)
    }

    /// zonewise's user.
    pub fn user(&self) -> String {
        format!("system:serviceaccount:{}:zonewise", self.name)
    }

    // === Cluster state ===

    pub async fn secret(&self) -> Result<Secret, String> {
        let secret = self.api::<Secret>().get(SECRET).await;
        secret.map_err(|error| error.to_string())
    }

    /// The parsed Secret.
    pub async fn contents(&self) -> Result<Contents, String> {
        let data = data(&self.secret().await?);
        Ok(Contents::read(&data))
    }

    /// Waits until the Secret has a CA, both configurations contain it, and every replica serves a certificate that it
    /// reports as trusted.
    pub async fn is_healthy(&self, replicas: &[&Replica]) -> Contents {
        eventually("all is in order", async || {
            let contents = self.contents().await?;
            let (Some(_), Some(server)) = (&contents.signing, &contents.server) else {
                return Err("the Secret lacks a CA or a certificate".to_owned());
            };
            let bundle = contents.bundle_pem().into_bytes();
            if self.bundles().await? != [bundle.clone(), bundle] {
                return Err("a CA bundle differs from the Secret".to_owned());
            }
            let until = server.leaf.validity.until.unix_timestamp();
            for replica in replicas {
                serves_until(replica, until)?;
            }
            Ok(contents)
        })
        .await
    }

    /// zonewise's requests that the API server rejected as forbidden or invalid.
    pub fn refused(&self) -> Vec<String> {
        let refused = |entry: &Value| {
            let code = entry["responseStatus"]["code"].as_u64().unwrap_or_default();
            // Expected failures: the object was deleted, another writer won, or the test killed the process
            // mid-request.
            let message = entry["responseStatus"]["message"].as_str();
            let message = message.unwrap_or_default();
            code >= 400 && code != 404 && code != 409 && !is_abandoned(code, message)
        };
        let requests = self.requests();
        let refused = requests.iter().filter(|entry| refused(entry));
        refused.map(ToString::to_string).collect()
    }

    /// Certificate permissions that zonewise never used.
    pub fn unused(&self) -> Vec<String> {
        let requests = self.requests();
        let used = |verb: &str, resource: &str| {
            let is_it = |entry: &Value| {
                let ok = entry["responseStatus"]["code"]
                    .as_u64()
                    .is_some_and(|code| code < 300);
                ok && entry["verb"] == verb && entry["objectRef"]["resource"] == resource
            };
            requests.iter().any(is_it)
        };
        let permitted = [
            ("create", "secrets"),
            ("get", "secrets"),
            ("update", "secrets"),
            ("get", "deployments"),
            ("get", "mutatingwebhookconfigurations"),
            ("patch", "mutatingwebhookconfigurations"),
            ("get", "validatingwebhookconfigurations"),
            ("patch", "validatingwebhookconfigurations"),
        ];
        let unused = permitted
            .into_iter()
            .filter(|(verb, resource)| !used(verb, resource));
        unused
            .map(|(verb, resource)| format!("{verb} {resource}"))
            .collect()
    }

    /// zonewise's requests, from the audit log.
    pub fn requests(&self) -> Vec<Value> {
        let user = self.user();
        let entries = self.audit().entries_with(&user);
        let is_by_it = |entry: &Value| entry["impersonatedUser"]["username"] == *user;
        entries.into_iter().filter(is_by_it).collect()
    }

    /// Slice writes that were rejected or bypassed the webhook. Skips the first `mark` of them.
    pub fn faults_from(&self, mark: usize) -> Vec<String> {
        let faults = self.audit().faults(Some(&self.name)).split_off(mark);
        // The runner shows this only if the test fails.
        if !faults.is_empty() {
            println!("{}", self.audit().failed_calls().join("\n"));
        }
        faults
    }
}

pub fn data(secret: &Secret) -> BTreeMap<String, Vec<u8>> {
    let data = secret.data.iter().flatten();
    data.map(|(key, value)| (key.clone(), value.0.clone()))
        .collect()
}

/// Checks that the replica's metrics report a trusted certificate that expires at `until`.
pub fn serves_until(replica: &Replica, until: i64) -> Result<(), String> {
    let text = replica.metrics()?;
    let metric = "zonewise_certificate_expiration_timestamp_seconds";
    let expiry = metrics::sum(&text, metric, &[("usage", "serving")]);
    let trusted = metrics::sum(&text, "zonewise_certificate_trusted", &[]);
    #[expect(clippy::cast_precision_loss)]
    if (expiry - until as f64).abs() > 0.5 {
        return Err(format!(
            "what is served ends at {expiry} and not at {until}"
        ));
    }
    if trusted < 0.5 {
        return Err("what is served is not trusted".to_owned());
    }
    Ok(())
}

/// The sum of the samples of a replica's metric with these labels.
pub fn number(replica: &Replica, metric: &str, labels: &[(&str, &str)]) -> f64 {
    let text = replica.metrics().unwrap_or_else(|error| panic!("{error}"));
    metrics::sum(&text, metric, labels)
}
