//! What the replicas, the helm test and the cleanup Job share.

use serde_json::{Value, json};
use tempfile::TempDir;

use super::helm::{Helm, Objects, Release, text};
use super::umbrella::umbrella;
use super::values::{at, certificates, merged};

each_helm!(
    all_pods_get_the_settings_that_a_policy_may_need,
    hooks_get_nothing_that_keeps_them_from_completing,
    hooks_ask_for_no_sidecar,
    a_named_node_replaces_the_scheduling_rules_of_the_test_alone,
    by_default_a_rendered_manifest_has_no_job,
    the_job_knows_of_the_safety_net,
    openshift_gets_no_default_ids,
    rendered_hooks_have_a_new_name_if_their_pod_changes,
);

const IN_OPENSHIFT: &str = "security.openshift.io/v1";

/// Renders the chart for a cluster that serves `api`.
pub fn render(helm: &Helm, release: &Release, api: &str, values: &Value) -> Objects {
    let output = helm.run(&[
        "template",
        &release.name,
        &text(&release.chart),
        "--namespace",
        &release.namespace,
        "--kube-version=1.30.0",
        "--api-versions",
        api,
        "--values",
        &text(&helm.values_file(values)),
    ]);
    Objects::parse(&output.expect("the chart renders"))
}

fn with_cleanup(values: &Value) -> Value {
    merged(values, &at("cleanup.enabled", json!(true)))
}

/// The pods of the Deployment, the Job and the test, in this order.
fn pods(objects: &Objects) -> [Value; 3] {
    ["Deployment", "Job", "Pod"].map(|kind| {
        let object = objects.0.iter().find(|it| it["kind"] == kind);
        let object = object.expect("it is rendered");
        object.pointer("/spec/template").unwrap_or(object).clone()
    })
}

fn all_pods_get_the_settings_that_a_policy_may_need(helm: &Helm) {
    let term = json!({"matchExpressions": [{"key": "pool", "operator": "Exists"}]});
    let spec = json!({
        "runtimeClassName": "sandboxed",
        "priorityClassName": "platform",
        "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}},
        "tolerations": [{"key": "pool", "operator": "Exists"}],
        "imagePullSecrets": [{"name": "pull"}],
        "dnsPolicy": "Default",
        "dnsConfig": {"options": [{"name": "ndots", "value": "1"}]},
        "hostAliases": [{"ip": "10.0.0.1", "hostnames": ["api.example"]}],
    });
    let metadata = json!({"podLabels": {"cost-center": "007"}, "podAnnotations": {"example.com/owner": "platform"}});
    let resources = json!({"requests": {"cpu": "100m", "memory": "200Mi"}, "limits": {"cpu": 1, "memory": "300Mi"}});
    let mut values = with_cleanup(&merged(&spec, &metadata));
    values["resources"] = resources.clone();
    for pod in pods(&helm.objects(&Release::usual(), &values)) {
        assert_eq!(pod["spec"]["containers"][0]["resources"], resources);
        assert_eq!(pod["metadata"]["labels"]["cost-center"], "007");
        let annotations = &pod["metadata"]["annotations"];
        assert_eq!(annotations["example.com/owner"], "platform");
        for (field, value) in spec.as_object().expect("it is a map") {
            assert_eq!(&pod["spec"][field], value, "{field}");
        }
    }
}

fn hooks_get_nothing_that_keeps_them_from_completing(helm: &Helm) {
    let own_profile = "container.apparmor.security.beta.kubernetes.io/zonewise";
    let other_profile = "container.apparmor.security.beta.kubernetes.io/helper";
    let values = with_cleanup(&json!({
        "podLabels": {"sidecar.istio.io/inject": "true", "app.kubernetes.io/name": "zonewise"},
        "podAnnotations": {"linkerd.io/inject": "enabled", own_profile: "runtime/default", other_profile: "runtime/default"},
        "extraContainers": [{"name": "helper", "image": "registry.example/helper:1"}],
        "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "zone"}]}},
    }));
    let [replica, job, test] = pods(&helm.objects(&Release::usual(), &values));
    let annotations = &replica["metadata"]["annotations"];
    assert_eq!(annotations["linkerd.io/inject"], "enabled");
    assert_eq!(annotations[other_profile], "runtime/default");
    for pod in [job, test] {
        let labels = &pod["metadata"]["labels"];
        assert_eq!(labels["sidecar.istio.io/inject"], "false");
        assert_ne!(labels["app.kubernetes.io/name"], "zonewise");
        let annotations = &pod["metadata"]["annotations"];
        assert_eq!(annotations["linkerd.io/inject"], "disabled");
        assert_eq!(annotations[other_profile], Value::Null);
        assert_eq!(annotations[own_profile], "runtime/default");
        assert_eq!(pod["spec"]["containers"][0]["name"], "zonewise");
        assert_eq!(pod["spec"]["affinity"], Value::Null);
    }
}

fn hooks_ask_for_no_sidecar(helm: &Helm) {
    let vault = "vault.hashicorp.com/agent-inject";
    let consul = "consul.hashicorp.com/connect-inject";
    let dapr = "dapr.io/enabled";
    let label = "example.com/sidecar-injection";
    let opt_out = "appmesh.k8s.aws/sidecarInjectorWebhook";
    let values = with_cleanup(&json!({
        "podAnnotations": {vault: "true", consul: "true", opt_out: "disabled"},
        "commonAnnotations": {dapr: "true"},
        "podLabels": {label: "enabled"},
    }));
    let [replica, job, test] = pods(&helm.objects(&Release::usual(), &values));
    assert_eq!(replica["metadata"]["annotations"][vault], "true");
    for pod in [job, test] {
        let annotations = &pod["metadata"]["annotations"];
        let found = [vault, dapr, consul, opt_out].map(|key| &annotations[key]);
        assert_eq!(json!(found), json!([null, null, "false", "disabled"]));
        assert_eq!(pod["metadata"]["labels"][label], Value::Null);
    }
}

fn a_named_node_replaces_the_scheduling_rules_of_the_test_alone(helm: &Helm) {
    let term = json!({"matchExpressions": [{"key": "pool", "operator": "Exists"}]});
    let values = with_cleanup(&json!({
        "helmTest": {"nodeName": "worker-1"},
        "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}},
    }));
    let placement =
        |pod: &Value| json!(["nodeName", "nodeSelector", "affinity"].map(|it| &pod["spec"][it]));
    let [replica, job, test] = pods(&helm.objects(&Release::usual(), &values));
    assert_eq!(placement(&test), json!(["worker-1", null, null]));
    assert_eq!(placement(&job), placement(&replica));
}

fn arguments_of_the_job(helm: &Helm, api: &str, values: &Value) -> String {
    let objects = render(helm, &Release::usual(), api, &with_cleanup(values));
    let [_, job, _] = pods(&objects);
    job["spec"]["containers"][0]["args"].to_string()
}

fn by_default_a_rendered_manifest_has_no_job(helm: &Helm) {
    // Argo CD passes the cluster's kinds, such as `v1/Pod`.
    for api in ["v1", "v1/Pod"] {
        let objects = render(helm, &Release::usual(), api, &json!({}));
        assert!(objects.0.iter().all(|it| it["kind"] != "Job"), "{api}");
    }
}

fn the_job_knows_of_the_safety_net(helm: &Helm) {
    for (value, is_on) in [
        (json!("auto"), true),
        (json!(true), true),
        (json!(false), false),
    ] {
        let arguments = arguments_of_the_job(helm, "v1", &at("safetyNet.enabled", value));
        let has_flag = arguments.contains("--safety-net=true");
        assert_eq!(has_flag, is_on, "{arguments}");
    }
}

fn openshift_gets_no_default_ids(helm: &Helm) {
    let folder = TempDir::new().expect("a temporary folder can be made");
    let platform = Release {
        chart: umbrella(folder.path()),
        ..Release::usual()
    };
    let own_user = at("podSecurityContext.runAsUser", json!(1_000_680_000));
    let none = json!([null, null, null]);
    for (api, values, expected) in [
        (IN_OPENSHIFT, json!({}), none.clone()),
        ("example.com/v1", at("rbac.openShift", json!(true)), none),
        (IN_OPENSHIFT, own_user, json!([1_000_680_000, null, null])),
        ("example.com/v1", json!({}), json!([65532, 65532, 65532])),
    ] {
        let values = with_cleanup(&values);
        let alone = render(helm, &Release::usual(), api, &values);
        let as_dependency = render(helm, &platform, api, &json!({"zonewise": values}));
        for pod in [pods(&alone), pods(&as_dependency)].concat() {
            let context = &pod["spec"]["securityContext"];
            let ids = ["runAsUser", "runAsGroup", "fsGroup"].map(|id| &context[id]);
            assert_eq!(json!(ids), expected, "{api} {values}");
            assert_eq!(context["runAsNonRoot"], true);
        }
    }
}

/// Without a mode, the kubelet writes the files with 0644, so they need no `fsGroup`.
#[test]
fn any_user_can_read_the_mounted_files() {
    let values = merged(
        &certificates("provided"),
        &json!({
            "clientAuthentication": {"caConfigMap": "ca"},
            "prometheus": {"url": "https://127.0.0.1:1", "bearerToken": {"secretName": "token"}},
        }),
    );
    let objects = Helm::four().objects(&Release::usual(), &values);
    let volumes = &objects.the("Deployment")["spec"]["template"]["spec"]["volumes"];
    assert_eq!(volumes.as_array().map(Vec::len), Some(3));
    let volumes = volumes.to_string().to_lowercase();
    assert!(!volumes.contains("mode\""), "{volumes}");
}

fn rendered_hooks_have_a_new_name_if_their_pod_changes(helm: &Helm) {
    let names = |api: &str, values: Value| {
        let objects = render(helm, &Release::usual(), api, &with_cleanup(&values));
        ["Job", "Pod"].map(|kind| {
            let hook = objects.hooks().into_iter().find(|it| it["kind"] == kind);
            hook.expect("it is rendered")["metadata"]["name"].clone()
        })
    };
    let first = names("v1", json!({}));
    assert_eq!(names("v1", json!({"replicaCount": 3})), first);
    for values in [
        json!({"defaultMode": "Overlap"}),
        json!({"podLabels": {"team": "net"}}),
    ] {
        let [job, pod] = names("v1", values.clone());
        assert!(job != first[0] && pod != first[1], "{values}");
        // Helm replaces a hook by its name, so that name must stay.
        let installed = names("v1/Pod", values);
        assert_eq!(installed, ["zonewise-cleanup", "zonewise-check"]);
    }
}
