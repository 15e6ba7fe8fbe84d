//! `explain`, as a user who may read only the Nodes and one namespace.

use std::path::Path;

use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Api, Patch, PatchParams};
use serde_json::{Value, json};

use crate::support::command::{CommandOutput, run};
use crate::support::endpoint::{of_pods, spread};
use crate::support::env::TestEnv;
use crate::support::namespace::TestNamespace;
use crate::support::objects::{no_selector, service};

/// The name of the user, its namespace and its roles.
const TENANT: &str = "tenant";

async fn explain(kubeconfig: &Path, arguments: &str) -> CommandOutput {
    let kubeconfig = kubeconfig.to_str().unwrap();
    let mut all = vec!["explain", "-ojson", "--kubeconfig", kubeconfig];
    all.extend(arguments.split(' '));
    run(&all).await
}

async fn report(kubeconfig: &Path, arguments: &str) -> Value {
    let output = explain(kubeconfig, arguments).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    serde_json::from_str(&output.out).unwrap()
}

async fn allow_nodes(env: &TestEnv) {
    let rules = json!([{"apiGroups": [""], "resources": ["nodes"], "verbs": ["list"]}]);
    env.plane().grant(TENANT, None, TENANT, &rules).await;
}

async fn allow_in(ns: &TestNamespace<'_>, verb: &str, group: &str, resource: &str) {
    let rules = json!([{"apiGroups": [group], "resources": [resource], "verbs": [verb]}]);
    ns.env
        .plane()
        .grant(TENANT, Some(TENANT), resource, &rules)
        .await;
}

pub async fn explain_reads_one_namespace_and_names_what_it_lacks() {
    let env = TestEnv::shared().await;
    let ns = TestNamespace::begin(&env, TENANT).await;
    for (name, callers) in [("web", "called"), ("called", "other/front")] {
        let annotations = json!({"metadata": {"annotations": {"zonewise.dev/callers": callers}}});
        let service = service(name, &[no_selector(), annotations]);
        ns.create(&service).await;
        ns.write(name, name, &of_pods(spread("10.9.0", [2, 2, 2])))
            .await;
    }
    let tenant = env.kubeconfig_as(TENANT);
    allow_nodes(&env).await;
    let refused = explain(&tenant, "-ntenant").await;
    assert_eq!(refused.code, Some(2));
    assert!(refused.err.contains("list services"), "{refused:?}");

    allow_in(&ns, "list", "", "services").await;
    allow_in(&ns, "list", "discovery.k8s.io", "endpointslices").await;
    let partial = report(&tenant, "-ntenant").await;
    assert_eq!(partial["services"].as_array().unwrap().len(), 2);
    let warnings = partial["input"]["warnings"].to_string();
    assert!(warnings.contains("get Namespace tenant"), "{warnings}");
    let gate = explain(&tenant, "-ntenant --fail-on=invalid").await;
    assert_eq!(gate.code, Some(2), "{gate:?}");

    // Only the Namespace opts the Services in. Its mode keeps the leader from storing weights, which would replace the callers.
    allow_in(&ns, "get", "", "namespaces").await;
    let annotations = json!({"zonewise.dev/heuristic": "Overlap", "zonewise.dev/mode": "Observe"});
    let opt_in = json!({"metadata": {"annotations": annotations}});
    let namespaces = Api::<Namespace>::all(env.client.clone());
    let (parameters, opt_in) = (PatchParams::default(), Patch::Merge(opt_in));
    let patched = namespaces.patch(TENANT, &parameters, &opt_in).await;
    patched.unwrap();
    let web = report(&tenant, "tenant/web").await;
    assert_eq!(web["services"][0]["decision"], "Hints", "{web:#}");
    assert_eq!(web["input"]["complete"], true);

    let called = report(&tenant, "tenant/called --callers-across-namespaces=true").await;
    assert_eq!(called["services"][0]["reason"], "IncompleteInput");
    assert_eq!(called["input"]["complete"], false);
    assert_eq!(called["services"][0]["weights"]["callers"], json!([]));
    let file = tenant.to_str().unwrap();
    for (flags, code, named) in [
        ("called -oslices --fail-on=strip", 2, "tenant/called"),
        ("web --fail-on=overload", 2, "without metrics"),
        ("called", 0, "IncompleteInput"),
        ("-l no=match", 0, "no Service matches"),
    ] {
        let mut arguments = vec!["explain", "-ntenant", "--kubeconfig", file];
        arguments.push("--callers-across-namespaces=true");
        arguments.extend(flags.split(' '));
        let output = run(&arguments).await;
        let text = format!("{}{}", output.out, output.err);
        assert_eq!(output.code, Some(code), "{text}");
        assert!(text.contains(named) && !text.contains(" -A "), "{text}");
        assert!(!text.contains("no caller has"), "{text}");
    }
    let called = report(&tenant, "tenant/called").await;
    assert_eq!(called["input"]["complete"], true);

    for several in ["-A", "tenant/web other/front"] {
        assert_eq!(explain(&tenant, several).await.code, Some(2));
    }
    let whole = report(env.kubeconfig(), "tenant/web").await;
    assert_eq!(whole["input"], Value::Null);
}
