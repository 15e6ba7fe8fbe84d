//! Tests of what `zonewise check` finds out about ingress-nginx, OpenShift and kube-proxy, with and without optional permissions.

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::rbac::v1::{ClusterRole, ClusterRoleBinding};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{Api, DeleteParams, Patch, PatchParams, PostParams};
use serde_json::{Value, json};

use super::checks::{each_line_is_documented, grant};
use crate::support::command::{check, check_as, check_until, run};
use crate::support::endpoint::spread;
use crate::support::env::TestEnv;
use crate::support::namespace::TestNamespace;
use crate::support::objects::{self, from_json};
use crate::support::wait::eventually;

pub async fn check_finds_ingress_nginx_in_a_zone_without_capacity(env: &TestEnv) {
    let role = json!({"metadata": {"labels": {"node-role.kubernetes.io/control-plane": ""}}});
    let node = objects::node("control-d", "zone-d", 2, &["10.77.0.0/16"], &[role]);
    env.add_node(&node).await;
    let ns = TestNamespace::begin(env, "edge").await;
    let labels = json!({"app": "ingress", "app.kubernetes.io/name": "ingress-nginx",
        "app.kubernetes.io/component": "controller"});
    let labelled = json!({"metadata": {"labels": labels}});
    ns.create(&objects::service("ingress", &[labelled])).await;
    let start = async |node: &str| {
        let mut pod = objects::pod("ingress", node, 8080);
        pod.metadata.labels = from_json(labels.clone());
        let arguments = json!([
            "/nginx-ingress-controller",
            "--enable-topology-aware-routing=true"
        ]);
        pod.spec.as_mut().unwrap().containers[0].args = from_json(arguments);
        ns.create(&pod).await
    };
    start("node-a").await;
    let misplaced = start("control-d").await;
    ns.slices_with_ready("ingress", 2).await;
    // The documented roles do not cover pods.
    grant(env, "checker").await;
    let checker = env.kubeconfig_as("checker");
    let place = ": zone-d (node control-d, namespace edge).";
    for more in [&[][..], &["--pre"]] {
        check(env, more).await.assert("proxies", "warning", place);
    }
    let report = check_as(&checker, &["--namespace", "zonewise"]).await;
    report.assert("proxies", "warning", place);
    assert!(report.message("proxies").contains("pods can't be read"));

    let name = misplaced.metadata.name.unwrap();
    let deleted = ns
        .api::<Pod>()
        .delete(&name, &DeleteParams::default())
        .await;
    deleted.expect("the pod is deleted");
    check_until(env, "proxies", "ok", &[]).await;
    eventually("the slice shows that the pod is gone", async || {
        let report = check_as(&checker, &["--namespace", "zonewise"]).await;
        let is_ok = report.status("proxies") == "ok";
        is_ok
            .then_some(())
            .ok_or_else(|| report.message("proxies").to_owned())
    })
    .await;
    each_line_is_documented(&["proxies"]);
}

pub async fn check_finds_a_missing_permission_on_openshift(env: &TestEnv) {
    let parameters = PostParams::default();
    let definition = from_json(json!({
        "metadata": {"name": "samples.security.openshift.io"},
        "spec": {"group": "security.openshift.io", "scope": "Cluster", "names": {"plural": "samples", "kind": "Sample"},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]},
    }));
    let definitions: Api<CustomResourceDefinition> = Api::all(env.client.clone());
    definitions
        .create(&parameters, &definition)
        .await
        .expect("a definition");
    eventually("the API group is served", async || {
        let list = env
            .client
            .list_api_groups()
            .await
            .map_err(|error| error.to_string())?;
        let is_served = list
            .groups
            .iter()
            .any(|it| it.name == "security.openshift.io");
        is_served
            .then_some(())
            .ok_or_else(|| "it is not".to_owned())
    })
    .await;
    let ns = TestNamespace::begin(env, "hints").await;
    // The pod never becomes ready, so `check` does not query it.
    let mut pod = objects::pod("zonewise", "absent", 8080);
    pod.metadata.labels = from_json(json!({"app.kubernetes.io/name": "zonewise"}));
    pod.spec.as_mut().unwrap().service_account_name = Some("replica".to_owned());
    ns.create(&pod).await;
    let binding = from_json(json!({
        "metadata": {"name": "replica"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "replica"},
        "subjects": [{"kind": "ServiceAccount", "namespace": "hints", "name": "replica"}],
    }));
    let bindings: Api<ClusterRoleBinding> = Api::all(env.client.clone());
    bindings.create(&parameters, &binding).await.expect("bound");
    let rule = |resource: &str, verb: &str| -> Value {
        json!({"apiGroups": ["discovery.k8s.io"], "resources": [resource], "verbs": [verb]})
    };
    let (patch, restricted) = (
        rule("endpointslices", "patch"),
        rule("endpointslices/restricted", "create"),
    );
    let roles: Api<ClusterRole> = Api::all(env.client.clone());
    let in_hints = ["--namespace", "hints"];
    for (rules, status) in [
        (json!([rule("endpointslices", "list")]), "ok"),
        (json!([patch]), "warning"),
        (json!([patch, restricted]), "ok"),
    ] {
        let object = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
            "metadata": {"name": "replica"}, "rules": rules});
        let applied = roles
            .patch(
                "replica",
                &PatchParams::apply("test"),
                &Patch::Apply(object),
            )
            .await;
        applied.expect("a role");
        let report = check_until(env, "openshift", status, &in_hints).await;
        assert!(
            !report.message("openshift").contains("not checked"),
            "{report:#?}"
        );
    }
    let report = check_as(&env.kubeconfig_as("unprivileged"), &in_hints).await;
    report.assert("openshift", "ok", "not checked");
    each_line_is_documented(&["openshift"]);
}

/// A replica knows no data plane, so `explain --live` names it in its requests.
pub async fn explain_finds_an_opt_in_that_kube_proxy_does_not_see(env: &TestEnv) {
    let ns = TestNamespace::begin(env, "unseen").await;
    let opt_in = json!({"metadata": {"annotations": {"zonewise.dev/heuristic": "Overlap"}}});
    ns.create(&objects::service("web", &[objects::no_selector(), opt_in]))
        .await;
    ns.write("web", "web", &spread("10.9.0", [1, 1, 1])).await;
    let mut spec = json!(objects::deployment("kube-proxy", 1).spec);
    spec["template"]["spec"]["containers"][0]["image"] = "kube-proxy:v1.30.9".into();
    let kube_proxy: DaemonSet =
        from_json(json!({"metadata": {"name": "kube-proxy"}, "spec": spec}));
    ns.create(&kube_proxy).await;
    let replica = env.another_replica("unseen").with("--controller", "false");
    replica.start().await;
    ns.replica_pod("z", replica.status_port).await;

    let kubeconfig = env.kubeconfig().display().to_string();
    let explain = ["explain", "-nunseen", "--kubeconfig", &kubeconfig];
    for source in [&[][..], &["--live", "--zonewise-namespace=unseen"]] {
        let output = eventually("explain answers", async || {
            let output = run(&[&explain[..], source].concat()).await;
            if output.code != Some(0) {
                return Err(output.err);
            }
            Ok(output)
        })
        .await;
        assert_eq!(
            output.err.matches("kube-proxy 1.30").count(),
            1,
            "{output:?}"
        );
        let row = output.out.lines().find(|it| it.starts_with("unseen/web"));
        let row = row.unwrap_or_default();
        assert_eq!(row.split_whitespace().nth(3), Some("33%"), "{output:?}");
        assert!(
            row.ends_with("only with the annotation topology-mode"),
            "{output:?}"
        );
        assert!(output.out.contains("33% now"), "{output:?}");
    }
    let daemon_sets = ns.api::<DaemonSet>();
    let deleted = daemon_sets
        .delete("kube-proxy", &DeleteParams::default())
        .await;
    deleted.expect("the DaemonSet is deleted");
}
