//! The remedies that the reasons name can be tried, and can help.

use super::installed::{installed_with, serving_objects};
use super::*;
use crate::builders::node;
use crate::check::run_on;

fn gpu_node() -> Value {
    let taints = json!([{"key": "nvidia.com/gpu", "effect": "NoSchedule"}]);
    let node = node("gpu", crate::cluster::ZONES[0], 24).labelled("pool", "gpu");
    node.merged(&json!({"spec": {"taints": taints}}))
}

#[test]
fn the_selector_for_tainted_nodes_works_as_a_flag_and_as_a_variable() {
    let folder = cluster(&[gpu_node()], &[loaded("shop/web")]);
    // The safe start measures, so the node rules nothing out. It only lowers the forecast.
    let with_node = recommend(&folder, "");
    assert_eq!(outcomes(&with_node), "web=Overlap");
    let end = |report: &Value| steps(&report["totals"]["inZone"])[2].clone();
    assert_ne!(end(&with_node), "100");

    let flag = "--capacity-node-selector pool!=gpu";
    assert_eq!(end(&recommend(&folder, flag)), "100");
    for format in ["table", "json", "kubectl", "kustomize", "values"] {
        let text = output(&folder, &format!("{flag} -o {format}"));
        assert!(text.contains("capacityNodeSelector"), "{text}");
    }

    let mut command = crate::program::zonewise();
    command.env("ZONEWISE_CAPACITY_NODE_SELECTOR", "pool!=gpu");
    command.args(["recommend", "-fa", "-ojson"]);
    let output = command.current_dir(&folder.0).output().unwrap();
    let report = serde_json::from_str(stdout(&output)).unwrap();
    assert_eq!(end(&report), "100");
}

#[tokio::test]
async fn a_flag_replaces_only_its_own_setting_of_the_installation() {
    let objects = [
        nodes(EQUAL_ZONES),
        vec![gpu_node()],
        loaded("shop/web").objects(),
    ]
    .concat();
    let installed = ["--weights-from=load", "--capacity-node-selector=pool!=gpu"];
    for (flag, counts_the_node) in [
        ("--region-label=", false),
        ("--excluded-node-labels=", false),
        ("--capacity-node-selector=pool!=other", true),
    ] {
        let server = installed_with(serving_objects(&objects), &installed, 1);
        let output = run_on(server, &["recommend", "-ojson", flag]).await;
        let report: Value = serde_json::from_str(stdout(&output)).unwrap();
        let [_, _, end] = steps(&report["totals"]["inZone"]);
        assert_eq!(end != "100", counts_the_node, "{flag}");
    }
}

#[test]
fn no_net_is_promised_if_each_region_has_one_zone() {
    let sites = nodes(EQUAL_ZONES)
        .into_iter()
        .zip(["north", "middle", "south"]);
    let sites = sites.map(|(node, region)| node.labelled("topology.kubernetes.io/region", region));
    let workloads = [
        loaded("shop/api")
            .in_same_zone()
            .annotated(SAFETY_NET, "true"),
        loaded("shop/web").in_same_zone(),
    ];
    let folder = Folder::with("a", dump(&sites.collect::<Vec<_>>(), &workloads));
    for service in recommend(&folder, "")["services"].as_array().unwrap() {
        assert_eq!(outcome(service), "the net can't protect it");
        assert!(service["message"].to_string().contains("regionLabel"));
    }
    assert_eq!(
        outcomes(&recommend(&folder, "--region-label= --safety-net=false")),
        "api=fine as it is, web=SafetyNet"
    );
}

#[test]
fn the_net_comes_with_a_caveat_if_only_one_zone_is_alone_in_its_region() {
    let sites = nodes(EQUAL_ZONES).into_iter().zip(["east", "east", "west"]);
    let sites = sites.map(|(node, region)| node.labelled("topology.kubernetes.io/region", region));
    let workloads = [loaded("shop/web").in_same_zone()];
    let folder = Folder::with("a", dump(&sites.collect::<Vec<_>>(), &workloads));
    let report = recommend(&folder, WITHOUT_NET);
    assert_eq!(outcomes(&report), "web=SafetyNet");
    assert!(report["services"].to_string().contains("can't borrow"));
}

#[test]
fn more_pods_are_no_remedy_for_one_busy_pod_among_idle_ones() {
    for (others, is_advised) in [(400, false), (850, true)] {
        let mut workload = Workload::new("shop/web", TWO_EACH, others);
        workload.pods[0].1 = 850;
        let message = advice_for(workload)["message"].to_string();
        assert!(message.contains("no step"), "{message}");
        assert_eq!(message.contains("add pods"), is_advised, "{message}");
    }
}
