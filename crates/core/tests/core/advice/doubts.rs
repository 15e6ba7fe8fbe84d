//! Which facts withhold advice, and which accompany it.

use std::path::Path;

use serde_json::json;
use zonewise_files::Objects;
use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::cluster::store::changes::Subscriber;
use zonewise_hints::settings::Settings;
use zonewise_report::{Depth, Reporter, ServiceReport};

use super::{
    KEY, MODE, OVERLAP, assert_names, case, doubts, figures, label, plain, report, report_with, web,
};
use crate::builders::Build as _;
use crate::decisions::annotate;

const WEIGHTS: &str = "zonewise.dev/zone-weights";

#[track_caller]
fn assert_withheld(service: &ServiceReport, kind: &str) {
    assert_eq!(doubts(service), [kind]);
    assert!(service.row.doubts[0].withholds_advice);
    assert!(service.remedies.is_empty());
}

#[track_caller]
fn assert_accompanied(service: &ServiceReport, expected: &[&str]) {
    assert_eq!(doubts(service), expected);
    assert!(!service.row.doubts.iter().any(|it| it.withholds_advice));
}

/// Sets the `zone-weights` that a note quotes.
fn set_weights(objects: &mut Objects, note: &str) {
    annotate(
        &mut objects.services[0],
        WEIGHTS,
        note.split('"').nth(1).unwrap(),
    );
}

fn selecting(selector: &str) -> StoreRules {
    let mut rules = StoreRules::default();
    rules.nodes.selector = Selector::parse(selector).ok();
    rules
}

#[test]
fn a_tainted_pool_gets_no_pods_and_leaving_it_out_ends_the_overload() {
    let objects = case("tainted-pool");
    let (service, all) = (web(&objects), report(&objects));
    assert_accompanied(&service, &["TaintedNodes"]);
    assert!(service.remedies.is_empty() && service.placement_steps.is_empty());
    assert_names(
        &service.notes[0],
        &["84%", "100%, busiest even", "--capacity-node-selector"],
    );
    assert_names(&all.capacity.notes[0], &["84%"]);
    let selected = report_with(&objects, selecting("pool=web"))
        .services
        .remove(0);
    // Without weights, nothing shows that Kubernetes' hints give an even load.
    assert_eq!(figures(selected.row.now), "100% -");
    assert!(selected.row.doubts.is_empty());
}

#[test]
fn a_service_that_is_opted_in_keeps_its_hints_and_names_the_taints() {
    let mut objects = case("tainted-pool");
    annotate(&mut objects.services[0], KEY, "Overlap");
    let tainted = web(&objects);
    assert_accompanied(&tainted, &["TaintedNodes"]);
    assert!(tainted.remedies.is_empty() && tainted.placement_steps.is_empty());
    for node in &mut objects.nodes {
        node["spec"].take();
    }
    assert_eq!(json!(tainted.slices), json!(web(&objects).slices));
}

#[test]
fn only_taints_that_reserve_nodes_and_shift_the_shares_are_a_doubt() {
    for (key, effect, is_about_traffic) in [
        ("batch", "NoExecute", true),
        ("batch", "PreferNoSchedule", false),
        ("node.kubernetes.io/disk-pressure", "NoSchedule", false),
        ("ToBeDeletedByClusterAutoscaler", "NoSchedule", false),
    ] {
        let mut objects = case("tainted-pool");
        for node in &mut objects.nodes[3..] {
            node["spec"]["taints"] = json!([{"key": key, "effect": effect}]);
        }
        assert_eq!(
            !doubts(&web(&objects)).is_empty(),
            is_about_traffic,
            "{key} {effect}"
        );
    }
    let mut spread = plain();
    for mut node in spread.nodes.clone() {
        node["metadata"]["name"] = format!("batch-{}", spread.nodes.len()).into();
        node["spec"] = json!({"taints": [{"key": "batch", "effect": "NoSchedule"}]});
        spread.nodes.push(node);
    }
    assert_accompanied(&web(&spread), &[]);
    spread.nodes.drain(..3);
    assert_accompanied(&web(&spread), &[]);
}

#[test]
fn a_new_taint_reaches_the_status_api() {
    let mut objects = plain();
    let mut writer = objects.load(StoreRules::default(), crate::now());
    let cluster = writer.cluster();
    cluster.changes().subscribe(Subscriber::Status, || ());
    objects.nodes[0]["spec"] = json!({"taints": [{"key": "gpu", "effect": "NoSchedule"}]});
    objects.apply(&mut writer, crate::now());
    assert!(cluster.changes().take(Subscriber::Status).capacity);
}

#[test]
fn pods_on_the_control_plane_get_no_advice_and_counting_it_ends_the_overload() {
    for name in ["all-control-plane", "pods-on-control-plane"] {
        let objects = case(name);
        let service = web(&objects);
        assert_accompanied(&service, &["PodsOnControlPlane"]);
        assert!(service.remedies.is_empty() && service.placement_steps.is_empty());
        assert_names(
            &service.notes[0],
            &[
                "n-zone-c",
                "100%, busiest even",
                "--excluded-node-labels ''",
            ],
        );
        let mut rules = StoreRules::default();
        rules.nodes.excluded_labels.clear();
        let counted = report_with(&objects, rules).services.remove(0);
        assert_eq!(
            (figures(counted.row.now), doubts(&counted).len()),
            ("100% -".into(), 0)
        );
    }
}

#[test]
fn pods_on_a_small_or_unselected_node_keep_their_advice() {
    let mut objects = plain();
    let node = objects.nodes[0].clone().with("/metadata/name", "small");
    let node = node.with("/status/allocatable/cpu", "500m");
    objects.nodes.push(node.labelled("pool", "db"));
    objects.slices[0]["endpoints"][0]["nodeName"] = "small".into();
    let unselected = report_with(&objects, selecting("pool!=db"))
        .services
        .remove(0);
    assert_accompanied(&unselected, &["PodsOnUnselectedNodes"]);
    assert_accompanied(&web(&objects), &[]);
    label(&mut objects.nodes[3], "node-role.kubernetes.io/master", "");
    assert_accompanied(&web(&objects), &["PodsOnControlPlane"]);
}

#[test]
fn sticky_clients_are_a_caveat() {
    let sticky = web(&case("sticky"));
    assert_accompanied(&sticky, &["StickyClients"]);
    assert_names(&sticky.notes[0], &["ClientIP"]);
}

#[test]
fn two_local_policies_withhold_all_advice_until_one_is_cluster() {
    assert_withheld(&web(&case("load-balancer-local")), "BothPoliciesLocal");
    for (policy, doubt) in [
        ("internalTrafficPolicy", "ExternalPolicyLocal"),
        ("externalTrafficPolicy", "InternalPolicyLocal"),
    ] {
        let mut objects = case("load-balancer-local");
        objects.services[0]["spec"][policy] = "Cluster".into();
        assert_accompanied(&web(&objects), &[doubt]);
    }
}

#[test]
fn a_namespace_in_an_istio_mesh_withholds_all_advice() {
    for (labels, is_in_mesh) in [
        (json!({"istio-injection": "enabled"}), true),
        (json!({"istio.io/rev": "canary"}), true),
        (json!({"istio.io/dataplane-mode": "ambient"}), true),
        (
            json!({"istio.io/rev": "canary", "istio-injection": "disabled"}),
            false,
        ),
        (json!({"istio.io/dataplane-mode": "none"}), false),
    ] {
        let mut objects = plain();
        let namespace =
            json!({"kind": "Namespace", "metadata": {"name": "shop", "labels": labels}});
        objects
            .add_text(Path::new("test"), &namespace.to_string())
            .unwrap();
        if is_in_mesh {
            assert_withheld(&web(&objects), "IstioMesh");
        } else {
            assert_accompanied(&web(&objects), &[]);
        }
    }
}

#[test]
fn a_cordoned_zone_gets_weights_only_once_its_pods_are_gone() {
    let mut objects = case("cordoned-zone-with-pods");
    assert_withheld(&web(&objects), "PodsInCordonedZone");
    let before = json!(report(&objects)).to_string();
    assert!(!before.contains(WEIGHTS), "{before}");
    objects.slices[0]["endpoints"]
        .as_array_mut()
        .unwrap()
        .drain(..2);
    let drained = report(&objects);
    assert_eq!(doubts(&drained.services[0]), [""; 0]);
    set_weights(&mut objects, &drained.capacity.notes[0]);
    assert_eq!(figures(web(&objects).row.after), "100% even");
}

#[test]
fn no_remedy_adds_pods_to_a_cordoned_zone() {
    let mut objects = case("cordoned-zone-with-pods");
    objects.slices[0]["endpoints"]
        .as_array_mut()
        .unwrap()
        .drain(..2);
    annotate(&mut objects.services[0], MODE, "Auto");
    let stripped = web(&objects);
    assert_eq!(doubts(&stripped), ["CordonedZone"]);
    assert!(stripped.remedies.is_empty());
}

#[test]
fn a_service_outside_the_selectors_is_told_so_before_it_opts_in() {
    let objects = case("excluded-namespace");
    assert_accompanied(&web(&objects), &[]);

    let cluster = objects.load(StoreRules::default(), crate::now()).cluster();
    let settings = Settings::default();
    let reporter = Reporter {
        excludes: &|_, _| true,
        ..Reporter::new(&cluster, &settings, Depth::Remedies)
    };
    let service = reporter.records("platform/resolver").remove(0);
    assert_withheld(&service, "Excluded");
    assert_eq!(service.notes.len(), 1);
}

#[test]
fn a_load_balancer_over_uneven_nodes_is_a_caveat_with_its_overload() {
    // With 4/1 pods, each zone keeps its own traffic, and the one pod gets half of it.
    let mut objects = case("load-balancer-nodes");
    objects.slices[0]["endpoints"][4]["zone"] = "east".into();
    objects.slices[0]["endpoints"][4]["nodeName"] = "east-0".into();
    annotate(&mut objects.services[0], MODE, OVERLAP);
    let service = web(&objects);
    assert_accompanied(&service, &["LoadBalancerNodes"]);
    assert_names(&service.notes[0], &["+150%"]);
}

#[test]
fn the_number_of_nodes_counts_only_for_traffic_that_crosses_them() {
    let target_type = "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type";
    for (change, expected) in [
        (
            json!({"spec": {"type": null, "ports": [{"port": 443}]}}),
            &[][..],
        ),
        (
            json!({"spec": {"type": null, "externalIPs": ["192.0.2.1"], "ports": [{"port": 443}]}}),
            &[],
        ),
        (
            json!({"spec": {"allocateLoadBalancerNodePorts": false, "ports": [{"port": 443}]}}),
            &[],
        ),
        (
            json!({"spec": {"externalTrafficPolicy": "Local"}}),
            &["ExternalPolicyLocal"],
        ),
        (
            json!({"metadata": {"annotations": {target_type: "ip"}}}),
            &["PodTargets"],
        ),
    ] {
        let mut objects = case("load-balancer-nodes");
        json_patch::merge(&mut objects.services[0], &change);
        assert_accompanied(&web(&objects), expected);
    }
}

#[test]
fn no_flag_is_blamed_for_the_slice_of_helm_test() {
    let blames_flag = |manager: &str| {
        let manager = manager.into();
        let message = zonewise_hints::planner::reason::Reason::IgnoredManager { manager }.message();
        message.contains("--ignored-slice-managers")
    };
    assert!(blames_flag("mesh.example.com"));
    assert!(!blames_flag(zonewise_hints::helm_test::HELM_TEST_MANAGER));
}

#[test]
fn connections_that_stay_open_are_a_caveat_but_no_bypass() {
    for (name, number, expected) in [
        ("grpc", 8080, &["OpenConnections"][..]),
        ("", 5432, &["OpenConnections"]),
        ("http", 5432, &["OpenConnections"]),
        ("http-api", 5432, &[]),
        ("grpc-health", 8080, &[]),
    ] {
        let mut objects = plain();
        objects.slices[0]["ports"] =
            json!([{"name": "api", "port": 80}, {"name": name, "port": number}]);
        let service = web(&objects);
        assert_accompanied(&service, expected);
        assert!(!service.row.may_bypass_hints());
    }
}
