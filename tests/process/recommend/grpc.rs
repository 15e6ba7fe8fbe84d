//! A gRPC Service gets `PreferSameZone` if its smallest pod could carry all of its traffic.

use super::resets::{RESETS, calico, cilium};
use super::*;

const OPEN: &str = "open connections";

fn with_ports(web: Workload, ports: &Value) -> Workload {
    web.merged(&json!({"spec": {"ports": ports}}))
}

fn grpc(millicores: u32) -> Workload {
    let web = Workload::new("shop/web", TWO_EACH, millicores);
    with_ports(web, &json!([{"name": "grpc", "port": 80}]))
}

fn outcome_of(objects: &[Value]) -> String {
    outcome(&recommend(&cluster(objects, &[]), "")["services"][0]).to_owned()
}

#[test]
fn the_change_needs_no_annotation_that_overrules_a_guess() {
    let change = json!({"trafficDistribution": "PreferClose", "annotations": {SAFETY_NET: "true"}});
    for name in ["", "web"] {
        let report = recommend(&cluster(&[], &[grpc(100)]), name);
        assert_eq!(report["services"][0]["change"], change);
    }
}

#[test]
fn all_traffic_must_leave_headroom_in_one_core_of_the_smallest_pod() {
    // Each case has the millicores of a pod, and the limits of the first pod and of the others.
    for (millicores, first, others, expected) in [
        (130, "1", "1", "PreferSameZone"),
        (140, "1", "1", OPEN),
        (100, "700m", "1", OPEN),
        (100, "800m", "1", "PreferSameZone"),
        (200, "4", "4", OPEN),
    ] {
        let mut objects = grpc(millicores).objects();
        let pods = objects.iter_mut().filter(|it| it["kind"] == "Pod");
        for (index, pod) in pods.enumerate() {
            let limit = if index == 0 { first } else { others };
            pod["spec"]["containers"][0]["resources"] = json!({"limits": {"cpu": limit}});
            // Pods of one template have the same limits.
            pod["metadata"]["labels"] = json!({});
        }
        for metrics in objects.iter_mut().filter(|it| it["kind"] == "PodMetrics") {
            metrics["metadata"]["labels"] = json!({});
        }
        assert_eq!(outcome_of(&objects), expected, "{millicores}m of {first}");
    }
}

#[test]
fn the_rule_and_its_sentence_use_the_sum_even_if_one_pod_has_most_connections() {
    for (first, expected, figure) in [(350, "PreferSameZone", "65%"), (530, OPEN, "83%")] {
        let mut web = grpc(60);
        web.pods[0].1 = first;
        let advice = advice_for(web);
        assert_eq!(outcome(&advice), expected);
        assert!(advice["message"].to_string().contains(figure), "{advice}");
    }
}

#[test]
fn a_quiet_service_of_which_only_one_pod_works_gets_no_action() {
    let mut web = grpc(10);
    web.pods[0].1 = 600;
    assert_eq!(advice_for(web)["action"], "None");
}

#[test]
fn each_lasting_port_must_say_grpc() {
    for (other, expected) in [
        (json!({"name": "metrics", "port": 9090}), "PreferSameZone"),
        (
            json!({"name": "api", "appProtocol": "grpc"}),
            "PreferSameZone",
        ),
        (
            json!({"name": "grpc-b", "appProtocol": "kubernetes.io/h2c"}),
            "PreferSameZone",
        ),
        (
            json!({"name": "api", "appProtocol": "kubernetes.io/h2c"}),
            OPEN,
        ),
        (json!({"name": "api", "port": 50051}), OPEN),
        (json!({"name": "etcd-grpc", "port": 1}), OPEN),
        (json!({"name": "db", "port": 5432}), OPEN),
    ] {
        let ports = json!([{"name": "grpc", "port": 80}, other]);
        let web = with_ports(quiet("shop/web"), &ports);
        assert_eq!(outcome_of(&web.objects()), expected, "{other}");
    }

    // Only the slice has the number on which the pods listen.
    let mut objects = grpc(100).objects();
    objects.last_mut().unwrap()["ports"] = json!([{"name": "store", "port": 6379}]);
    assert_eq!(outcome_of(&objects), OPEN);
}

#[test]
fn the_other_conditions_for_a_candidate_still_hold() {
    let sticky = grpc(100).merged(&json!({"spec": {"sessionAffinity": "ClientIP"}}));
    assert_eq!(outcome(&advice_for(sticky)), "session affinity");
}

#[test]
fn no_data_plane_may_break_the_connections() {
    let replacement = || cilium(&["kube-proxy-replacement"]);
    let node_port =
        json!({"spec": {"type": "NodePort", "ports": [{"name": "grpc", "nodePort": 30000}]}});
    for (data_plane, web, expected) in [
        (replacement(), grpc(100), "PreferSameZone"),
        (replacement(), grpc(100).merged(&node_port), RESETS),
        (cilium(&[]), grpc(100), RESETS),
        (replacement()[..1].to_vec(), grpc(100), OPEN),
        (calico("v3.32.1"), grpc(100), "PreferSameZone"),
        (calico("v3.31.7"), grpc(100), RESETS),
    ] {
        let objects = [data_plane.clone(), web.objects()].concat();
        assert_eq!(outcome_of(&objects), expected, "{data_plane:?}");
    }
}
