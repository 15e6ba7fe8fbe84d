//! The policy that lets the replicas change only the CA bundle of their webhook configurations.
//!
//! No pods run here. The test impersonates their ServiceAccount.

use kube::Client;
use kube::api::{Api, DynamicObject, Patch, PatchParams};
use serde_json::{Value, json};

use super::helm::{Helm, Release, text};
use super::values::{CA, base64};
use super::{api_for, plane};
use crate::support::plane::Plane;
use crate::support::wait::eventually;

const ADMISSION: &str = "admissionregistration.k8s.io/v1";
const MUTATING: &str = "MutatingWebhookConfiguration";
const VALIDATING: &str = "ValidatingWebhookConfiguration";

/// A release whose ServiceAccount has a name of its own.
struct Installed<'a> {
    plane: &'a Plane,
    helm: Helm,
    release: Release,
    /// The name of the release's cluster-scoped objects.
    name: String,
    replica: Client,
}

impl<'a> Installed<'a> {
    /// Installs the chart, and waits until its policy applies.
    async fn new(plane: &'a Plane, namespace: &str) -> Self {
        let user = format!("system:serviceaccount:{namespace}:custom");
        let config = plane.config_as(&user, &[]).await;
        let installed = Self {
            plane,
            helm: Helm::four(),
            release: Release::new("zonewise", namespace),
            name: format!("{namespace}.zonewise"),
            replica: Client::try_from(config).expect("the configuration makes a client"),
        };
        let chart = text(&installed.release.chart);
        let account = "--set=serviceAccount.name=custom";
        installed.helm("install", &[&chart, "--create-namespace", account]);
        installed.until_the_policy_applies().await;
        installed
    }

    fn helm(&self, command: &str, arguments: &[&str]) {
        let kubeconfig = text(self.plane.kubeconfig());
        let usual = [
            command,
            &self.release.name,
            "--namespace",
            &self.release.namespace,
            "--kubeconfig",
            &kubeconfig,
        ];
        let output = self.helm.run(&[&usual[..], arguments].concat());
        output.unwrap_or_else(|said| panic!("helm {command}: {said}"));
    }

    fn upgrade(&self, value: &str) {
        let chart = text(&self.release.chart);
        self.helm("upgrade", &[&chart, "--reuse-values", "--set", value]);
    }

    async fn stored(&self, kind: &str) -> Option<DynamicObject> {
        let api = api_of(&self.plane.client, kind).await;
        let found = api.get_opt(&self.name).await;
        found.expect("the API server answers")
    }

    async fn webhooks(&self, kind: &str) -> Vec<Value> {
        let stored = self.stored(kind).await.expect("it is installed");
        stored.data["webhooks"].as_array().expect("a list").clone()
    }

    /// Sends a strategic merge patch in a dry run.
    async fn try_patch(&self, client: &Client, kind: &str, patch: &Value) -> Result<(), String> {
        let api = api_of(client, kind).await;
        let (parameters, patch) = (PatchParams::default().dry_run(), Patch::Strategic(patch));
        let patched = api.patch(&self.name, &parameters, &patch).await;
        patched.map(|_| ()).map_err(|error| error.to_string())
    }

    /// Succeeds if the policy refuses a replica's patch. RBAC's refusal does not count.
    async fn refuses(&self, kind: &str, patch: &Value) -> Result<(), String> {
        match self.try_patch(&self.replica, kind, patch).await {
            Err(said) if said.contains("may change only caBundle") => Ok(()),
            other => Err(format!("{other:?}")),
        }
    }

    async fn until_the_policy_applies(&self) {
        eventually("the policy applies", async || {
            self.refuses(MUTATING, &new_label()).await
        })
        .await;
    }

    /// Applies a bundle as the leader does, and asserts that every webhook has it.
    async fn set_bundle(&self, kind: &str, bundle: &str) {
        let client_config = json!({"caBundle": base64(bundle)});
        let mut webhooks = self.webhooks(kind).await;
        for webhook in &mut webhooks {
            *webhook = json!({"name": webhook["name"], "clientConfig": client_config});
        }
        let metadata = json!({"name": self.name});
        let patch = Patch::Apply(
            json!({"apiVersion": ADMISSION, "kind": kind, "metadata": metadata, "webhooks": webhooks}),
        );
        let api = api_of(&self.replica, kind).await;
        let parameters = PatchParams::apply("zonewise").force();
        let applied = api.patch(&self.name, &parameters, &patch).await;
        applied.expect("a replica may set the bundle");
        for webhook in self.webhooks(kind).await {
            assert_eq!(webhook["clientConfig"]["caBundle"], base64(bundle));
        }
    }
}

async fn api_of(client: &Client, kind: &str) -> Api<DynamicObject> {
    let object = json!({"apiVersion": ADMISSION, "kind": kind, "metadata": {}});
    api_for(client, &object).await.expect("its kind is served")
}

fn new_label() -> Value {
    json!({"metadata": {"labels": {"team": "shop"}}})
}

/// Valid patches that add, change or remove something other than the bundle.
fn other_changes(webhooks: &[Value]) -> Vec<Value> {
    let last = webhooks.last().expect("there is a webhook");
    let set =
        |field: &str, value: Value| json!({"webhooks": [{"name": last["name"], field: value}]});
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"], "operations": ["CREATE"]});
    let selector = json!({"matchLabels": {"team": "shop"}});
    let url = json!({"service": null, "url": "https://127.0.0.1:1/"});
    let owner = json!({"apiVersion": "v1", "kind": "Namespace", "name": "shop", "uid": "1"});
    let mut another = last.clone();
    another["name"] = json!("another.zonewise.dev");
    let mut changes = vec![
        set("rules", json!([rule])),
        set("namespaceSelector", selector.clone()),
        set("objectSelector", selector),
        set("matchConditions", Value::Null),
        set("failurePolicy", json!("Fail")),
        set("timeoutSeconds", json!(30)),
        set("clientConfig", url),
        set("clientConfig", json!({"service": {"name": "other"}})),
        set("$patch", json!("delete")),
        json!({"webhooks": [another]}),
        json!({"webhooks": null}),
        new_label(),
        json!({"metadata": {"labels": {"zonewise.dev/part": null}}}),
        json!({"metadata": {"annotations": {"cert-manager.io/inject-ca-from": "shop/ca"}}}),
        json!({"metadata": {"finalizers": ["example.com/keep"]}}),
        json!({"metadata": {"ownerReferences": [owner]}}),
    ];
    if webhooks.len() > 1 {
        let reversed = webhooks.iter().rev().map(|it| json!({"name": it["name"]}));
        changes.push(json!({"$setElementOrder/webhooks": reversed.collect::<Vec<_>>()}));
    }
    changes
}

#[test]
fn a_replica_changes_only_the_ca_bundle_and_an_administrator_everything() {
    crate::run(async {
        let plane = plane().await;
        let installed = Installed::new(&plane, "only-the-bundle").await;
        for kind in [MUTATING, VALIDATING] {
            installed.set_bundle(kind, CA).await;
            installed.set_bundle(kind, &CA.repeat(2)).await;
            for patch in other_changes(&installed.webhooks(kind).await) {
                let by_replica = installed.refuses(kind, &patch).await;
                assert_eq!(by_replica, Ok(()), "{kind}: {patch}");
                let by_administrator = installed.try_patch(&plane.client, kind, &patch).await;
                assert_eq!(by_administrator, Ok(()), "{kind}: {patch}");
            }
        }
        installed.helm("uninstall", &["--no-hooks"]);
    });
}

#[test]
fn helm_changes_the_webhooks_and_removes_and_restores_the_policy() {
    crate::run(async {
        let plane = plane().await;
        let installed = Installed::new(&plane, "policy-by-helm").await;
        installed.set_bundle(MUTATING, CA).await;
        installed.upgrade("webhook.timeoutSeconds=7");
        assert_eq!(installed.webhooks(MUTATING).await[0]["timeoutSeconds"], 7);

        installed.upgrade("certificates.selfManaged.admissionPolicy=false");
        eventually("the policy no longer applies", async || {
            let patch = new_label();
            installed
                .try_patch(&installed.replica, MUTATING, &patch)
                .await
        })
        .await;

        installed.helm("rollback", &["1"]);
        assert_eq!(installed.webhooks(MUTATING).await[0]["timeoutSeconds"], 1);
        installed.until_the_policy_applies().await;

        installed.helm("uninstall", &["--no-hooks"]);
        for kind in [
            "ValidatingAdmissionPolicy",
            "ValidatingAdmissionPolicyBinding",
        ] {
            assert!(installed.stored(kind).await.is_none(), "{kind}");
        }
    });
}
