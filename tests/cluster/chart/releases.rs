//! Install, upgrade, rollback, disable and uninstall, with the real helm and a real API server.
//!
//! No pods run here, so uninstalls skip the cleanup Job. The test makes the writes that zonewise's leader would make.

use std::path::{Path, PathBuf};

use kube::Client;
use kube::api::{DynamicObject, Patch, PatchParams, PostParams};
use serde_json::{Value, json};
use tempfile::TempDir;
use zonewise_test_support::released::Interface;

use super::helm::{Helm, Release, flags, text};
use super::remains::remains;
use super::tools::{chart_with_values, copy, text_of};
use super::values::{CA, base64};
use super::{api_for, plane};
use crate::support::wait::eventually;

/// The CA bundle that the leader writes into the webhook configuration.
const BUNDLE: &str =
    "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCkFBQUEKLS0tLS1FTkQgQ0VSVElGSUNBVEUtLS0tLQo=";

/// A release on the cluster.
struct Installed<'a> {
    helm: &'a Helm,
    release: Release,
    client: Client,
    kubeconfig: &'a Path,
}

impl Installed<'_> {
    fn helm(&self, arguments: &[&str]) -> Result<String, String> {
        let kubeconfig = text(self.kubeconfig);
        let more = [
            "--namespace",
            &self.release.namespace,
            "--kubeconfig",
            &kubeconfig,
        ];
        self.helm.run(&[arguments, &more].concat())
    }

    fn install(&self, chart: &Path, values: &Value) -> String {
        let file = text(&self.helm.values_file(values));
        let arguments = [
            "install",
            &self.release.name,
            &text(chart),
            "--create-namespace",
            "--values",
            &file,
        ];
        self.helm(&arguments)
            .unwrap_or_else(|said| panic!("{said}"))
    }

    fn try_upgrade(&self, values: &Value) -> Result<String, String> {
        let file = text(&self.helm.values_file(values));
        let chart = text(&self.release.chart);
        let arguments = [
            "upgrade",
            &self.release.name,
            &chart,
            "--reset-values",
            "--values",
            &file,
        ];
        self.helm(&arguments)
    }

    fn upgrade(&self, values: &Value) {
        self.try_upgrade(values)
            .unwrap_or_else(|said| panic!("{values}: {said}"));
    }

    async fn find(&self, object: &Value) -> Option<DynamicObject> {
        let api = api_for(&self.client, object)
            .await
            .expect("its kind is served");
        let name = object["metadata"]["name"].as_str().expect("it has a name");
        api.get_opt(name).await.expect("the API server answers")
    }

    async fn own(&self, api_version: &str, kind: &str, name: &str) -> Option<DynamicObject> {
        let metadata = json!({"name": name, "namespace": self.release.namespace});
        self.find(&json!({"apiVersion": api_version, "kind": kind, "metadata": metadata}))
            .await
    }

    fn webhook_name(&self) -> String {
        format!("{}.{}", self.release.namespace, self.release.name)
    }

    async fn webhook(&self) -> Option<Value> {
        let metadata = json!({"name": self.webhook_name()});
        let found = self
            .find(&json!({"apiVersion": ADMISSION, "kind": WEBHOOKS, "metadata": metadata}))
            .await;
        found.map(|found| found.data["webhooks"][0].clone())
    }

    async fn ca_bundle(&self) -> Value {
        self.webhook()
            .await
            .expect("there is a webhook configuration")["clientConfig"]["caBundle"]
            .clone()
    }

    /// Acts as the leader: creates the certificate Secret and the Lease, and sets the CA bundle.
    async fn lead(&self) {
        let deployment = self
            .own("apps/v1", "Deployment", &self.release.name)
            .await
            .expect("there is a Deployment");
        let owner = json!([{
            "apiVersion": "apps/v1", "kind": "Deployment", "name": self.release.name, "uid": deployment.metadata.uid,
        }]);
        let metadata = |name: String| json!({"name": name, "namespace": self.release.namespace, "ownerReferences": owner});
        let secret = metadata(format!("{}-certificates", self.release.name));
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": secret, "stringData": {"ca.crt": "mine"}});
        let lease = metadata(self.release.name.clone());
        let lease = json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": lease, "spec": {}});
        for object in [secret, lease] {
            let api = api_for(&self.client, &object)
                .await
                .expect("its kind is served");
            let object = serde_json::from_value(object).expect("it is an object");
            api.create(&PostParams::default(), &object)
                .await
                .expect("it is made");
        }
        self.put_ca().await;
    }

    async fn put_ca(&self) {
        let webhook =
            json!({"name": "endpointslices.zonewise.dev", "clientConfig": {"caBundle": BUNDLE}});
        let metadata = json!({"name": self.webhook_name()});
        let mine = json!({"apiVersion": ADMISSION, "kind": WEBHOOKS, "metadata": metadata, "webhooks": [webhook]});
        let api = api_for(&self.client, &mine)
            .await
            .expect("its kind is served");
        let params = PatchParams::apply("zonewise").force();
        api.patch(&self.webhook_name(), &params, &Patch::Apply(mine))
            .await
            .expect("the CA is put in");
    }

    /// Identifies the Secret and its owning Deployment, to detect if either is replaced.
    async fn certificates(&self) -> (Option<String>, Value) {
        let name = format!("{}-certificates", self.release.name);
        let secret = self
            .own("v1", "Secret", &name)
            .await
            .expect("the Secret is there");
        (
            secret.metadata.uid,
            json!([secret.metadata.owner_references, secret.data["data"]]),
        )
    }
}

const ADMISSION: &str = "admissionregistration.k8s.io/v1";
const WEBHOOKS: &str = "MutatingWebhookConfiguration";

/// A copy of the chart with an older version number.
fn older_chart(folder: &Path) -> PathBuf {
    copy(&super::tools::chart(), folder);
    let chart = folder.join("zonewise");
    let text =
        text_of("charts/zonewise/Chart.yaml").replace("\nversion: ", "\nversion: 0.0.1-before-");
    std::fs::write(chart.join("Chart.yaml"), text).expect("Chart.yaml can be written");
    chart
}

/// Installs the values of the last release, then upgrades in both ways that reuse values.
fn reuse_released_values(helm: &Helm, name: &str) {
    crate::run(async {
        let plane = plane().await;
        let installed = Installed {
            helm,
            release: Release::new(name, &format!("{name}-lives")),
            client: plane.client.clone(),
            kubeconfig: plane.kubeconfig(),
        };
        let folder = TempDir::new().expect("a temporary folder can be made");
        let older = chart_with_values(folder.path(), &Interface::last().path("values.yaml"));
        installed.install(&older, &json!({"extraArgs": ["--drift-qps=5"]}));
        let chart = text(&installed.release.chart);
        for (reuse, set, status_api) in [
            ("--reuse-values", "mode=Observe", "true"),
            (
                "--reset-then-reuse-values",
                "statusApi.enabled=false",
                "false",
            ),
        ] {
            let upgraded = installed.helm(&["upgrade", name, &chart, reuse, "--set", set]);
            upgraded.unwrap_or_else(|said| panic!("{reuse}: {said}"));
            let deployment = installed.own("apps/v1", "Deployment", name).await;
            let deployment = deployment.expect("there is a Deployment").data;
            let flags = flags(&deployment["spec"]["template"]["spec"]["containers"][0]);
            for (flag, value) in [
                ("--traffic-distribution", "None"),
                ("--drift-qps", "5"),
                ("--weights-from", "load"),
                ("--mode", "Observe"),
                ("--status-api", status_api),
            ] {
                let has_flag = flags.contains(&(flag.to_owned(), value));
                assert!(has_flag, "{reuse}: {flags:?}");
            }
        }
        installed
            .helm(&["uninstall", name, "--no-hooks"])
            .unwrap_or_else(|said| panic!("{said}"));
    });
}

#[test]
fn released_values_are_reused_with_helm_4() {
    reuse_released_values(&Helm::four(), "zonewise-reused-4");
}

#[test]
#[ignore = "needs helm 3: make ci"]
fn released_values_are_reused_with_helm_3() {
    reuse_released_values(&Helm::three(), "zonewise-reused-3");
}

async fn run_lifecycle(helm: &Helm, name: &str) {
    let plane = plane().await;
    let (client, kubeconfig) = (plane.client.clone(), plane.kubeconfig());
    let release = Release::new(name, &format!("{name}-lives"));
    let installed = Installed {
        helm,
        release,
        client,
        kubeconfig,
    };
    let folder = TempDir::new().expect("a temporary folder can be made");
    let older =
        json!({"fullnameOverride": name, "webhook": {"timeoutSeconds": 2}, "replicaCount": 1});
    let newer =
        json!({"fullnameOverride": name, "ports": {"webhook": 10250}, "service": {"port": 8443}});
    let newest = json!({"fullnameOverride": name, "webhook": {"objectSelector": {"matchLabels": {"zonewise.dev/hints": "enabled"}}}});

    let notes = installed.install(&older_chart(folder.path()), &older);
    assert!(
        notes.contains(&format!(
            "kubectl delete mutatingwebhookconfiguration,validatingwebhookconfiguration {}",
            installed.webhook_name()
        )),
        "{notes}"
    );
    assert!(notes.contains("--reuse-values --set mode=Off"), "{notes}");
    assert_eq!(installed.ca_bundle().await, Value::Null);
    installed.lead().await;
    let certificates = installed.certificates().await;

    installed.upgrade(&newer);
    assert_eq!(installed.ca_bundle().await, BUNDLE);
    let webhook = installed.webhook().await.expect("it is there");
    assert_eq!(
        (
            &webhook["timeoutSeconds"],
            &webhook["clientConfig"]["service"]["port"]
        ),
        (&json!(1), &json!(8443))
    );

    installed.upgrade(&newest);
    assert_eq!(installed.ca_bundle().await, BUNDLE);
    let webhook = installed.webhook().await.expect("it is there");
    assert_eq!(
        webhook["objectSelector"]["matchLabels"]["zonewise.dev/hints"],
        "enabled"
    );
    assert_eq!(webhook["clientConfig"]["service"]["port"], 443);

    // The second time, Helm has no selector to remove, and passes the null on.
    let chart = text(&installed.release.chart);
    for reuse in ["--reset-then-reuse-values", "--reuse-values"] {
        for _ in 0..2 {
            let null = "--set=webhook.objectSelector=null";
            let upgraded = installed.helm(&["upgrade", name, &chart, reuse, null]);
            upgraded.unwrap_or_else(|said| panic!("{reuse}: {said}"));
            let webhook = installed.webhook().await.expect("it is there");
            assert_eq!(webhook["objectSelector"], json!({}), "{reuse}");
        }
    }

    installed
        .helm(&["rollback", name, "1"])
        .unwrap_or_else(|said| panic!("{said}"));
    assert_eq!(installed.ca_bundle().await, BUNDLE);
    let webhook = installed.webhook().await.expect("it is there");
    assert_eq!(
        (&webhook["timeoutSeconds"], &webhook["objectSelector"]),
        (&json!(2), &json!({}))
    );

    installed.upgrade(&json!({"fullnameOverride": name, "mode": "Off"}));
    assert_eq!(installed.webhook().await, None);
    installed.upgrade(&newest);
    assert_eq!(
        installed.ca_bundle().await,
        Value::Null,
        "the leader puts it in again"
    );
    installed.put_ca().await;
    assert_eq!(installed.certificates().await, certificates);

    installed
        .helm(&["uninstall", name, "--no-hooks"])
        .unwrap_or_else(|said| panic!("{said}"));
    eventually("nothing is left", async || {
        let remains = remains(&installed.client, &installed.release).await;
        remains
            .is_empty()
            .then_some(())
            .ok_or_else(|| format!("{remains:?}"))
    })
    .await;
}

#[test]
fn a_helm_4_release_upgrades_and_uninstalls_cleanly() {
    crate::run(async {
        run_lifecycle(&Helm::four(), "zonewise-four").await;
    });
}

#[test]
#[ignore = "needs helm 3: make ci"]
fn a_helm_3_release_upgrades_and_uninstalls_cleanly() {
    crate::run(async {
        run_lifecycle(&Helm::three(), "zonewise-three").await;
    });
}

#[test]
#[ignore = "needs helm 3: make ci"]
fn helm_4_upgrades_a_helm_3_release() {
    crate::run(async {
        let plane = plane().await;
        let (client, kubeconfig) = (plane.client.clone(), plane.kubeconfig());
        let release = Release::new("zonewise-moved", "zonewise-moved-lives");
        let values = |seconds: u32| json!({"webhook": {"timeoutSeconds": seconds}});
        let three = Helm::three();
        let before = Installed {
            helm: &three,
            release: release.clone(),
            client: client.clone(),
            kubeconfig,
        };
        before.install(&release.chart, &values(2));
        before.lead().await;
        let four = Helm::four();
        let after = Installed {
            helm: &four,
            release,
            client,
            kubeconfig,
        };
        after.upgrade(&values(3));
        assert_eq!(after.ca_bundle().await, BUNDLE);
        assert_eq!(
            after.webhook().await.expect("it is there")["timeoutSeconds"],
            3
        );
    });
}

/// Switches from self-managed to provided certificates and back, as in docs/operations.md#certificates.
async fn to_provided_and_back(helm: &Helm, name: &str, straight: impl Fn(Result<String, String>)) {
    let plane = plane().await;
    let (client, kubeconfig) = (plane.client.clone(), plane.kubeconfig());
    let provided = json!({"secretName": "mine", "caBundle": CA});
    let provided = json!({"certificates": {"mode": "provided", "provided": provided}});
    let release = Release::new(name, &format!("{name}-lives"));
    let installed = Installed {
        helm,
        release,
        client,
        kubeconfig,
    };
    installed.install(&installed.release.chart, &json!({}));
    installed.lead().await;
    straight(installed.try_upgrade(&provided));
    installed.upgrade(&json!({"mode": "Off"}));
    installed.upgrade(&provided);
    assert_eq!(installed.ca_bundle().await, base64(CA));
    installed.upgrade(&json!({}));
    assert_eq!(installed.ca_bundle().await, Value::Null);
    installed.put_ca().await;
    assert_eq!(installed.ca_bundle().await, BUNDLE);
}

#[test]
fn helm_4_needs_the_webhook_off_to_switch_the_certificate_source() {
    crate::run(async {
        let conflict = |said: Result<String, String>| {
            let said = said.expect_err("it is a conflict");
            assert!(said.contains("conflict with \"zonewise\""), "{said}");
            assert!(said.contains("caBundle"), "{said}");
        };
        to_provided_and_back(&Helm::four(), "zonewise-other-four", conflict).await;
    });
}

#[test]
#[ignore = "needs helm 3: make ci"]
fn helm_3_switches_the_certificate_source_directly() {
    crate::run(async {
        let goes = |said: Result<String, String>| assert!(said.is_ok(), "{said:?}");
        to_provided_and_back(&Helm::three(), "zonewise-other-three", goes).await;
    });
}

/// A copy of the chart with a renamed webhook.
fn renamed_webhook(folder: &Path) -> PathBuf {
    copy(&super::tools::chart(), folder);
    let chart = folder.join("zonewise");
    let template = chart.join("templates/mutatingwebhookconfiguration.yaml");
    let text = std::fs::read_to_string(&template).expect("the template can be read");
    let renamed = text.replace("endpointslices.zonewise.dev", "slices.zonewise.dev");
    assert_ne!(renamed, text);
    std::fs::write(&template, renamed).expect("the template can be written");
    chart
}

#[test]
fn helm_4_cannot_rename_a_webhook_that_has_a_ca_bundle() {
    crate::run(async {
        let plane = plane().await;
        let (client, kubeconfig) = (plane.client.clone(), plane.kubeconfig());
        let helm = Helm::four();
        let mut installed = Installed {
            helm: &helm,
            release: Release::new("zonewise-renamed", "zonewise-renamed-lives"),
            client,
            kubeconfig,
        };
        installed.install(&installed.release.chart, &json!({}));
        installed.lead().await;
        let folder = TempDir::new().expect("a temporary folder can be made");
        installed.release.chart = renamed_webhook(folder.path());
        let said = installed
            .try_upgrade(&json!({}))
            .expect_err("it is refused");
        assert!(said.contains("sideEffects: Required value"), "{said}");
        assert_eq!(installed.ca_bundle().await, BUNDLE);
        installed.upgrade(&json!({"mode": "Off"}));
        installed.upgrade(&json!({}));
        let webhook = installed.webhook().await.expect("it is there");
        assert_eq!(webhook["name"], "slices.zonewise.dev");
    });
}

impl Installed<'_> {
    /// Acts as AKS's admissions enforcer: excludes AKS's namespaces, unless the configuration opts out.
    async fn enforce(&self, kind: &str) {
        let name = self.webhook_name();
        let object = json!({"apiVersion": ADMISSION, "kind": kind, "metadata": {"name": name}});
        let mut stored = self.find(&object).await.expect("it is installed");
        if json!(stored.metadata.annotations)["admissions.enforcer/disabled"] == "true" {
            return;
        }
        let excluded = json!({"key": "control-plane", "operator": "NotIn", "values": ["true"]});
        for webhook in stored.data["webhooks"].as_array_mut().expect("a list") {
            let expressions = &mut webhook["namespaceSelector"]["matchExpressions"];
            let mut all = expressions.as_array().cloned().unwrap_or_default();
            all.push(excluded.clone());
            *expressions = json!(all);
        }
        let api = api_for(&self.client, &object).await;
        let params = PostParams {
            field_manager: Some("admissionsenforcer".to_owned()),
            ..PostParams::default()
        };
        let api = api.expect("its kind is served");
        let replaced = api.replace(&name, &params, &stored).await;
        replaced.expect("the enforcer edits it");
    }
}

#[test]
fn helm_4_upgrades_a_namespace_selector_beside_the_enforcer_of_aks() {
    crate::run(async {
        let plane = plane().await;
        let installed = Installed {
            helm: &Helm::four(),
            release: Release::new("zonewise-aks", "zonewise-aks-lives"),
            client: plane.client.clone(),
            kubeconfig: plane.kubeconfig(),
        };
        let enforce = async || {
            installed.enforce(WEBHOOKS).await;
            installed.enforce("ValidatingWebhookConfiguration").await;
        };
        let expressions = json!([{"key": "managed", "operator": "DoesNotExist"}]);
        let values = json!({"webhook": {"namespaceSelector": {"matchExpressions": expressions}}});
        installed.install(&installed.release.chart, &values);
        enforce().await;
        installed.upgrade(&values);

        // Once the enforcer owns the selector, one upgrade must take it back.
        installed.upgrade(&json!({}));
        enforce().await;
        let said = installed.try_upgrade(&values).expect_err("a conflict");
        assert!(said.contains("admissionsenforcer"), "{said}");
        let chart = text(&installed.release.chart);
        let forced = ["--reuse-values", "--force-conflicts"];
        let file = text(&installed.helm.values_file(&values));
        let upgrade = ["upgrade", "zonewise-aks", &chart, "--values", &file];
        let upgraded = installed.helm(&[&upgrade[..], &forced].concat());
        upgraded.expect("Helm takes the selector back");
        enforce().await;
        installed.upgrade(&values);
        let uninstalled = installed.helm(&["uninstall", "zonewise-aks", "--no-hooks"]);
        uninstalled.expect("it is uninstalled");
    });
}
