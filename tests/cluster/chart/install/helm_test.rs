//! `helm test`, with a local process as its pod.

use std::process::Stdio;

use k8s_openapi::api::core::v1::Pod;
use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};

use super::env::{InstallEnv, json_of};
use super::installation::command;
use super::permissions::Account;
use super::pods::run_hook;
use crate::chart::helm::output_of;
use crate::support::wait::eventually;

/// The ServiceAccount of the helm test.
const CHECK: &str = "zonewise.check";
const CHECK_POD: &str = "zonewise-check";

/// Requests that the chart does not permit. `check` tries them and prints warnings. docs/security.md lists the optional
/// permissions.
pub const FORBIDDEN: [&str; 4] = [
    "metrics.k8s.io/pods/: list",
    "/pods/: list",
    "/namespaces/zonewise: get",
    "/services/proxy/https:zonewise:443: get",
];

/// `check` reads the first only if Cilium's DaemonSet exists. The others are for real connections, which `tests/nodes` opens.
pub const UNUSED: [&str; 4] = [
    "/configmaps/cilium-config: get",
    "/serviceaccounts/zonewise.check: get",
    "/services/*: create",
    "/services/zonewise-check: delete",
];

/// Runs the `helm test` command from docs/installation.md. Returns the ServiceAccount's permissions, because helm deletes them
/// afterwards.
pub async fn passes(env: &InstallEnv) -> Account {
    let test = command("helm -n zonewise test ");
    // No kubelet serves the pod's log.
    let test = test.replace("--logs", "");
    let words: Vec<&str> = test.split_whitespace().skip(1).collect();
    let mut helm = env.helm_command(&words);
    let helm = helm.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let helm = helm.expect("helm runs");
    let pod = eventually("the test's pod runs", async || {
        let pod = env.own::<Pod>().get(CHECK_POD).await;
        let pod = json_of(&pod.map_err(|error| error.to_string())?);
        let runs = pod["status"]["phase"] == "Running";
        runs.then_some(pod).ok_or_else(|| "it does not".to_owned())
    })
    .await;
    let account = Account::read(env, CHECK).await;
    assert_eq!(pod["spec"]["serviceAccountName"], CHECK);
    let result = run_hook(env, &pod["spec"]).await;
    let result = result.unwrap_or_else(|said| panic!("{said}"));
    assert!(result.contains("ok       probe\n"), "{result}");
    assert!(result.ends_with(" 0 failures\n"), "{result}");
    measures_nothing_on_a_node_without_a_zone(env, &pod).await;
    checks_the_service(env, &pod["spec"]).await;
    let succeeded = Patch::Merge(json!({"status": {"phase": "Succeeded"}}));
    let pods = env.own::<Pod>();
    let result = pods
        .patch_status(CHECK_POD, &PatchParams::default(), &succeeded)
        .await;
    result.expect("the pod has succeeded");
    let output = tokio::task::block_in_place(|| helm.wait_with_output());
    let result = output_of(&output.expect("helm ends")).unwrap_or_else(|said| panic!("{said}"));
    assert!(result.contains("Succeeded"), "{result}");
    account
}

/// Only this run gets the variables that a kubelet takes from the pod's fields.
async fn measures_nothing_on_a_node_without_a_zone(env: &InstallEnv, pod: &Value) {
    let mut spec = pod["spec"].clone();
    for variable in spec["containers"][0]["env"].as_array_mut().expect("a list") {
        variable["value"] = match variable["valueFrom"]["fieldRef"]["fieldPath"].as_str() {
            None => continue,
            Some("spec.nodeName") => json!("elsewhere"),
            Some("status.podIPs") => pod["status"]["podIP"].clone(),
            Some(path) => {
                let field = pod.pointer(&format!("/{}", path.replace('.', "/")));
                field.expect("the pod has the field").clone()
            }
        };
    }
    let result = run_hook(env, &spec).await.expect("it is only a warning");
    let expected = "warning  connections\n         not checked: elsewhere has no zone";
    assert!(result.contains(expected), "{result}");
}

/// `check` inspects the Service only if the webhook is configured with one. The probe then fails: the Service reaches
/// no process.
async fn checks_the_service(env: &InstallEnv, spec: &Value) {
    env.call_the_service().await;
    let result = run_hook(env, spec).await.expect_err("a failure");
    assert!(result.contains("ok       webhook-service\n"), "{result}");
    assert!(result.contains("has 2 ready endpoints"), "{result}");
    assert!(result.contains("failure  probe\n"), "{result}");
    env.call(&env.url()).await;
}
