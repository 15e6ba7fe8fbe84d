//! Windows nodes and their pods have no weight.

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::cluster::store::changes::Subscriber;

use super::{assert_names, case, doubts, figures, label, report, web};
use crate::builders::{Build as _, ZONE, endpoint, service};
use crate::decisions::annotate;

fn hints(objects: &Objects) -> Value {
    json!(web(objects).slices)
}

#[test]
fn a_windows_node_is_named_with_its_traffic_and_changes_no_hint() {
    let mut objects = case("windows-node");
    let capacity = report(&objects).capacity;
    assert_eq!(
        json!(capacity.ignored_nodes),
        json!([{"name": "win", "because": "Windows"}])
    );
    assert!(capacity.zones.iter().all(|zone| zone.milli_cpu == 8000));
    assert_names(&capacity.notes[0], &["win.", "25%"]);
    assert_names(&web(&objects).notes[0], &["Windows", "25%"]);
    assert_eq!(figures(web(&objects).row.after), "61% +11%");
    let with_windows = hints(&objects);
    for zone in ["zone-d", ""] {
        label(&mut objects.nodes[3], ZONE, zone);
        label(
            &mut objects.nodes[3],
            "topology.kubernetes.io/region",
            "other",
        );
        assert_eq!(hints(&objects), with_windows, "{zone:?}");
    }
    objects.nodes.pop();
    assert_eq!(hints(&objects), with_windows);
}

#[test]
fn an_endpoint_in_a_zone_of_windows_nodes_serves_other_zones() {
    let mut objects = case("windows-node");
    label(&mut objects.nodes[3], ZONE, "zone-d");
    objects.slices[0]["endpoints"][0] = endpoint("10.0.9.1").in_zone("zone-d").on_node("win");
    let service = web(&objects);
    assert!(service.row.reason.is_none() && service.worst_overload <= Some(0.2));
    let hints = &service.slices[0].endpoints[0].hints;
    assert!(!hints.is_empty() && !hints.contains(&"zone-d".to_owned()));
}

#[test]
fn a_cluster_of_windows_nodes_gets_no_hints_and_no_advice() {
    let mut objects = case("windows-node");
    for node in &mut objects.nodes {
        label(node, "kubernetes.io/os", "windows");
    }
    assert_names(&report(&objects).capacity.notes[0], &["100%"]);
    assert_eq!(
        web(&objects).row.reason.as_deref(),
        Some("InsufficientNodeInfo")
    );
    objects.services[0]["metadata"]["annotations"].take();
    assert!(!web(&objects).message.contains("Overlap"));
}

#[test]
fn failed_windows_nodes_cause_no_freeze_and_send_no_traffic() {
    let mut objects = case("windows-node");
    objects.nodes[3]["status"]["conditions"][0]["status"] = "False".into();
    for number in 0..9 {
        let mut node = objects.nodes[3].clone();
        node["metadata"]["name"] = format!("win-{number}").into();
        objects.nodes.push(node);
    }
    let capacity = report(&objects).capacity;
    assert!(!capacity.frozen && capacity.notes.is_empty());
}

#[test]
fn a_caller_has_no_weight_on_a_windows_node_and_moving_there_is_a_change() {
    let mut objects = case("windows-node");
    annotate(&mut objects.services[0], "zonewise.dev/callers", "front");
    objects.services.push(service("front").headless());
    let mut slice = objects.slices[0].clone();
    slice["metadata"]["name"] = "front-1".into();
    label(&mut slice, "kubernetes.io/service-name", "front");
    objects.slices.push(slice);
    let mut writer = objects.load(StoreRules::default(), crate::now());
    let cluster = writer.cluster();
    cluster.changes().subscribe(Subscriber::Controller, || ());
    assert_eq!(figures(web(&objects).row.after), "100% even");

    objects.slices[1]["endpoints"][0]["nodeName"] = "win".into();
    objects.apply(&mut writer, crate::now());
    assert!(
        cluster
            .changes()
            .take(Subscriber::Controller)
            .services
            .contains_key("shop/web")
    );
    let service = web(&objects);
    let caller = &service.weights.callers[0];
    assert_eq!(
        (json!(caller.zones), caller.on_windows),
        (json!({"zone-a": 1, "zone-b": 1, "zone-c": 1}), 1)
    );
    assert_eq!(figures(service.row.after), "61% +11%");
}

#[test]
fn no_gain_is_firm_if_half_of_the_cpu_is_on_windows() {
    let mut objects = case("windows-node");
    objects.services[0]["metadata"]["annotations"].take();
    for (cpu, expected) in [("23", &[][..]), ("24", &["MostlyWindows"])] {
        objects.nodes[3]["status"]["allocatable"]["cpu"] = cpu.into();
        let service = web(&objects);
        assert_eq!(doubts(&service), expected);
        assert_eq!(service.row.may_bypass_hints(), !expected.is_empty());
        assert_eq!(service.notes.concat().matches("Windows nodes").count(), 1);
    }
    annotate(&mut objects.services[0], "zonewise.dev/callers", "web");
    assert!(web(&objects).row.doubts.is_empty());
}
