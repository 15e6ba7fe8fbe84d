//! Compares `ifDown` with what the real controller writes once zonewise is down, as kube-proxy's own code routes it.

use serde_json::{Value, json};

use super::controller::{key, selecting, start_env};
use crate::support::command::{check, check_as, run};
use crate::support::kube_proxy::KubeProxy;
use crate::support::namespace::TestNamespace;
use crate::support::objects::{mode, service, traffic};
use crate::support::slices;
use crate::support::wait::eventually;

const NODES: [&str; 3] = ["node-a", "node-b", "node-c"];
const DEMAND: [u32; 3] = [3, 1, 1];

/// Each app with its pods in the three zones.
const APPS: [(&str, [usize; 3]); 5] = [
    ("even", [2, 2, 2]),
    ("fitting", [4, 1, 1]),
    ("seven", [2, 3, 2]),
    // Kubernetes' Auto sets no hints for four endpoints.
    ("four", [2, 1, 1]),
    // Its Auto ends with 4/3/3 or with 3/4/3 hints, at random.
    ("tie", [5, 5, 0]),
];

/// Creates a Service for each app and each opt-in, and returns their names.
async fn create(ns: &TestNamespace<'_>) -> Vec<String> {
    let weights = json!({"metadata": {"annotations": {"zonewise.dev/zone-weights": "zone-a=3,zone-b=1,zone-c=1"}}});
    let opt_ins = [
        ("key", vec![key()]),
        ("mode", vec![mode("zonewise.dev/Overlap")]),
        ("auto", vec![key(), mode("Auto")]),
        ("close", vec![key(), traffic("PreferClose")]),
    ];
    let mut names = Vec::new();
    for (app, pods) in APPS {
        let nodes: Vec<_> = NODES.into_iter().zip(pods).collect();
        ns.pods(app, &nodes).await;
        for (opt_in, changes) in &opt_ins {
            let name = format!("{app}-{opt_in}");
            let changes = [&changes[..], &[selecting(app), weights.clone()]].concat();
            ns.service(&service(&name, &changes)).await;
            ns.slices_with_ready(&name, pods.iter().sum()).await;
            let is_hinted = |all: &[_]| slices::unhinted(all).err().ok_or("no hints".to_owned());
            ns.resubmit_until(&name, "hinted", is_hinted).await;
            names.push(name);
        }
    }
    names
}

async fn if_down(ns: &TestNamespace<'_>, name: &str) -> Value {
    let kubeconfig = format!("--kubeconfig={}", ns.env.kubeconfig().display());
    let output = run(&[
        "explain",
        &kubeconfig,
        "--node-grace=0s",
        "-nshop",
        "-ojson",
        name,
    ])
    .await;
    let report: Value = serde_json::from_str(&output.out).unwrap_or_else(|_| panic!("{output:?}"));
    report["services"][0]["ifDown"].clone()
}

/// `check` names the same Services from its own lists and from a replica.
async fn check_names(ns: &TestNamespace<'_>, expected: &[&str]) {
    let from_lists = check(ns.env, &[]).await;
    from_lists.assert("fallback", "warning", "shop/tie-auto (busiest +100%)");
    let line = from_lists.line("fallback");
    let mut named: Vec<String> = serde_json::from_value(line["services"].clone()).expect("names");
    named.sort();
    assert_eq!(named, expected);

    ns.replica_pod("z", ns.env.replica.status_port).await;
    let viewer = ns.viewer().await;
    eventually("a viewer gets the same from a replica", async || {
        let report = check_as(&viewer, &["-nshop"]).await;
        let found = report.line("fallback");
        if found != line {
            return Err(found.to_string());
        }
        Ok(())
    })
    .await;
}

pub async fn the_controller_does_what_if_down_predicts() {
    let env = start_env().await;
    let ns = TestNamespace::begin(&env, "shop").await;
    let mut predictions = Vec::new();
    for name in create(&ns).await {
        predictions.push((if_down(&ns, &name).await, name));
    }
    let endangered = [
        "shop/even-auto",
        "shop/fitting-auto",
        "shop/seven-auto",
        "shop/tie-auto",
    ];
    check_names(&ns, &endangered).await;

    env.replica.kill();
    let mut proxy = KubeProxy::start();
    for (prediction, name) in predictions {
        let Some(predicted) = prediction["worstOverload"].as_f64() else {
            assert_eq!(prediction["fallback"], "NoHints", "{name}");
            ns.nudge_service(&name, 1).await;
            let is_unhinted = |all: &[_]| slices::unhinted(all).is_ok();
            ns.slices_once(&name, "without hints", is_unhinted).await;
            continue;
        };

        // The controller keeps hints that it accepts until a pod changes, or until they are stripped.
        ns.rewrite(&name, None).await;
        ns.nudge_service(&name, 1).await;
        let mut possible = vec![predicted];
        if name == "tie-auto" {
            possible.push(0.5);
        }
        let real = eventually(&format!("{name} has {prediction}"), async || {
            let stored = ns.slices(&name).await;
            let real = proxy.busiest(DEMAND, &stored);
            let is_hinted = slices::unhinted(&stored).is_err();
            let is_possible = possible.iter().any(|it| (it - real).abs() < 1e-6);
            if is_possible && is_hinted == (name != "four-auto") {
                return Ok(real);
            }
            Err(format!("{real}\n{}", slices::describe(&stored)))
        })
        .await;
        println!("{name}: predicted {predicted:.2}, real {real:.2}");
    }
}
