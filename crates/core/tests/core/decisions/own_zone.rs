//! Behind a node port, a load balancer or an external IP, Overlap keeps each endpoint in its own zone.

use zonewise_hints::cluster::metadata::annotations::ISOLATE;
use zonewise_hints::cluster::store::changes::Subscriber;
use zonewise_hints::decide::decide_all;
use zonewise_hints::decide::pipeline::kept::EndpointHints;
use zonewise_hints::decide::repair::breach::Breach;

use super::*;
use crate::loads::Loads;

const ZONES: [char; 3] = ['a', 'b', 'c'];

#[expect(clippy::needless_pass_by_value, reason = "keeps call sites short")]
fn overlap(spec: Value) -> Fixture {
    Fixture::new(json!({"spec": spec}).annotated("zonewise.dev/heuristic", "Overlap"))
}

fn exposed() -> Fixture {
    overlap(json!({"type": "NodePort"}))
}

/// Like [`hinted`], but a hint such as `ac` names several zones.
fn hinted_for(mut slice: Value, hints: &str) -> Value {
    let endpoints = slice["endpoints"].as_array_mut().unwrap();
    for (endpoint, zones) in endpoints.iter_mut().zip(hints.split(' ')) {
        endpoint["hints"] = builders::hints(zones.chars());
    }
    slice
}

/// The address of the endpoint that makes the stored hints a breach.
fn lent(mut env: Fixture, slice: Value) -> Option<Box<str>> {
    let cluster = env.add(slice).writer().cluster();
    let snapshot = Snapshot::take(&cluster, Some("shop/web"));
    match Breach::find(&snapshot, "shop/web", &env.settings)? {
        Breach::LosesOwnZone { address, .. } => Some(address),
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_rule_applies_to_node_ports_load_balancers_and_external_ips() {
    let hints = |spec| overlap(spec).stored_hints(&slice("aaabbc"), None);
    for spec in [
        json!({"type": "NodePort"}),
        json!({"type": "LoadBalancer", "externalTrafficPolicy": "Cluster"}),
        json!({"type": "LoadBalancer", "allocateLoadBalancerNodePorts": false}),
        json!({"externalIPs": ["192.0.2.1"]}),
    ] {
        assert_eq!(hints(spec.clone()), "ac ac ac b b c", "{spec}");
    }
    let inside = json!({"type": "ClusterIP", "externalIPs": []});
    assert_eq!(hints(inside), "a a c b b c");
}

#[test]
fn auto_lends_an_endpoint_and_that_is_no_breach() {
    let auto = || Fixture::new(json!({"spec": {"type": "NodePort"}}).mode("Auto"));
    assert_eq!(auto().stored_hints(&slice("aaabbc"), None), "a a c b b c");
    assert_eq!(lent(auto(), hinted(slice("aaabbc"), "a a c b b c")), None);
}

#[test]
fn stored_hints_that_lend_an_endpoint_are_a_breach_and_are_replaced() {
    let stored = hinted(slice("aaabbc"), "a a c b b c");
    assert_eq!(lent(exposed(), stored.clone()).as_deref(), Some("10.0.0.3"));
    assert_eq!(lent(overlap(json!({})), stored.clone()), None);
    let repaired = exposed().stored_hints(&stored, Some(&stored));
    assert_eq!(repaired, "ac ac ac b b c");
    assert_eq!(lent(exposed(), hinted_for(stored, &repaired)), None);
}

#[test]
fn a_change_of_the_type_reaches_the_controller_and_changes_the_decision() {
    let mut env = overlap(json!({}));
    let mut writer = env.add(hinted(slice("aaabbc"), "a a c b b c")).writer();
    let cluster = writer.cluster();
    let has_drifted = || {
        let snapshot = Snapshot::take(&cluster, Some("shop/web"));
        let stored = snapshot.service().unwrap().slices.iter().next().unwrap();
        decide_all(&snapshot, Some("shop/web"), &env.settings)[0].differs(stored)
    };
    assert!(!has_drifted());

    cluster.changes().subscribe(Subscriber::Controller, || {});
    let changed = env.objects.services[0].clone();
    let changed = changed.with("/spec/type", "LoadBalancer");
    writer.apply_service(&serde_json::from_value(changed).unwrap());
    let pending = cluster.changes().take(Subscriber::Controller);
    assert!(pending.services.contains_key("shop/web"));
    assert!(has_drifted());
}

#[test]
fn an_unready_endpoint_names_its_zone_only_if_a_ready_one_does() {
    let stored = hinted(slice("abcC"), "a b c a");
    assert_eq!(lent(exposed(), stored.clone()).as_deref(), Some("10.0.0.4"));
    assert_eq!(exposed().stored_hints(&stored, Some(&stored)), "a b c ac");

    let unnamed = hinted(slice("abC"), "a b a");
    assert_eq!(lent(exposed(), unnamed.clone()), None);
    assert_eq!(exposed().stored_hints(&unnamed, Some(&unnamed)), "a b a");
}

#[test]
fn endpoints_in_a_zone_without_weight_name_it_once_it_is_named() {
    let mut env = exposed();
    let service = &mut env.objects.services[0];
    annotate(service, "zonewise.dev/zone-weights", "a=1,b=1");
    assert_eq!(env.stored_hints(&slice("aabcC"), None), "a a b b a");
    env.objects.services[0] = env.objects.services[0].take().mode("Auto");
    assert_eq!(env.stored_hints(&slice("aabcC"), None), "ac ac bc bc ac");
}

#[test]
fn a_write_does_not_name_a_zone_that_a_sibling_leaves() {
    let mut env = exposed();
    env.add(hinted(slice_from("web-2", "ac", 11), "a b"));
    let stored = hinted(slice("ab"), "a b");
    let decision = env.decide(&hinted(slice("abbcc"), "a b"), Some(&stored));
    let names_c = (0..5).any(|index| {
        matches!(decision.endpoint(index), EndpointHints::Zones(zones) if zones.contains(2))
    });
    assert!(!names_c, "{decision:?}");
}

#[test]
fn an_isolation_keeps_own_zones_although_a_hint_has_no_room_for_all() {
    let mut env = exposed();
    for zone in 'd'..='l' {
        env.add(node(format!("node-{zone}"), zone, 4));
    }
    env.settings.own_service = Some("zonewise/zonewise".into());
    let namespace = json!({"kind": "Namespace", "metadata": {"name": "zonewise"}});
    env.add(namespace.annotated(ISOLATE, "c until 2026-01-01T01:00:00Z"));

    let hints = env.stored_hints(&slice("lgc"), None);
    let hints: Vec<&str> = hints.split(' ').collect();
    assert!(
        hints[0].contains('l') && hints[1].contains('g'),
        "{hints:?}"
    );
    assert_eq!(hints[2], "c");
    let is_named = |zone| hints.concat().contains(zone);
    assert!(('a'..='l').all(is_named), "{hints:?}");
}

/// Plans this many pods in each zone. Returns their loads, and whether one of them is lent.
fn plan(env: &Fixture, pods: [usize; 3]) -> (Loads, bool) {
    let homes: Vec<usize> = (0..3).flat_map(|zone| vec![zone; pods[zone]]).collect();
    let endpoints = homes.iter().enumerate().map(|(index, home)| {
        endpoint(format!("10.0.{}.{}", index / 200, index % 200)).in_zone(ZONES[*home])
    });
    let decision = env.decide(&builders::slice("web-1", "web", endpoints), None);
    let serves = |index| match decision.endpoint(index) {
        EndpointHints::Zones(zones) => zones.zones().iter().map(|zone| 1 << zone).sum(),
        _ => panic!("{pods:?} has no hints: {}", decision.message()),
    };
    let serves: Vec<u32> = (0..homes.len()).map(serves).collect();

    let named = serves.iter().fold(0, |named, zones| named | zones);
    let mut hinted = homes.iter().zip(&serves);
    let is_lent = hinted.any(|(home, zones)| named & !zones & (1 << home) != 0);
    let endpoints: Vec<_> = homes.into_iter().map(Some).zip(serves).collect();
    (Loads::of(&[1; 3], &endpoints), is_lent)
}

#[test]
fn a_large_service_keeps_about_as_much_in_zone_as_a_small_one() {
    // With 3, 2 and 1 pods, the best plan keeps 75 % in zone, and with 4, 1 and 1, it keeps 56 %.
    for (pods, least) in [
        ([420, 400, 380], 0.99),
        ([600, 400, 200], 0.75),
        ([60, 40, 20], 0.75),
        ([200, 50, 50], 0.53),
    ] {
        let (loads, is_lent) = plan(&exposed(), pods);
        assert!(loads.meets(200_000) && !is_lent, "{pods:?}");
        assert!(loads.in_zone() > least, "{pods:?}: {}", loads.in_zone());
    }
}

/// How many pods of a zone serve only that zone, also the next one, also the previous one, and all three.
type Shares = [u32; 4];

fn all_shares(pods: u32) -> Vec<Shares> {
    let mut all = Vec::new();
    for next in 0..=pods {
        for previous in 0..=pods - next {
            for both in 0..=pods - next - previous {
                all.push([pods - next - previous - both, next, previous, both]);
            }
        }
    }
    all
}

/// The in-zone share of these hints in three equal zones; `None` if a zone is unnamed or a pod exceeds the ceiling.
fn in_zone(pods: [u32; 3], shares: [&Shares; 3]) -> Option<f64> {
    let all = f64::from(pods[0] + pods[1] + pods[2]);
    let mut parts = [0.0; 3];
    let mut in_zone = 0.0;
    for zone in 0..3 {
        let (next, previous) = (shares[(zone + 1) % 3], shares[(zone + 2) % 3]);
        let serving = pods[zone] + next[2] + next[3] + previous[1] + previous[3];
        if serving == 0 {
            return None;
        }
        parts[zone] = all / 3.0 / f64::from(serving);
        in_zone += f64::from(pods[zone]) / f64::from(serving) / 3.0;
    }
    for zone in 0..3 {
        let (own, next, previous) = (parts[zone], parts[(zone + 1) % 3], parts[(zone + 2) % 3]);
        let loads = [own, own + next, own + previous, own + next + previous];
        if (0..4).any(|kind| shares[zone][kind] > 0 && loads[kind] > 1.2 + 1e-9) {
            return None;
        }
    }
    Some(in_zone)
}

/// Tries all hints in which each pod names its own zone. An unnamed zone needs no case: it is like one that all pods name.
fn best_in_zone(pods: [u32; 3]) -> f64 {
    let [in_a, in_b, in_c] = pods.map(all_shares);
    let mut best: f64 = 0.0;
    for a in &in_a {
        for b in &in_b {
            for c in &in_c {
                best = best.max(in_zone(pods, [a, b, c]).unwrap_or_default());
            }
        }
    }
    best
}

#[test]
fn every_shape_up_to_six_pods_in_a_zone_gets_the_best_plan_under_the_rule() {
    let (exposed, inside) = (exposed(), overlap(json!({})));
    let (mut shapes, mut lending) = (0, 0);
    let (mut with_rule, mut without_rule) = (0.0, 0.0);
    // Hints can't help pods in one zone.
    for a in 1..=6_u32 {
        for b in 1..=a {
            for c in 0..=b {
                let pods = [a, b, c].map(|pods| pods as usize);
                let (loads, is_lent) = plan(&exposed, pods);
                assert!(loads.meets(200_000) && !is_lent, "{pods:?}");
                let best = best_in_zone([a, b, c]);
                assert!(best > 1.0 / 3.0 + 1e-9, "{pods:?} gains nothing");
                assert!((loads.in_zone() - best).abs() < 1e-9, "{pods:?}: {best}");
                with_rule += best;

                let (loads, is_lent) = plan(&inside, pods);
                without_rule += loads.in_zone();
                lending += u32::from(is_lent);
                shapes += 1;
            }
        }
    }
    let percent = |sum: f64| format!("{:.1}", 100.0 * sum / f64::from(shapes));
    assert_eq!((shapes, lending), (77, 41));
    assert_eq!([with_rule, without_rule].map(percent), ["71.9", "77.1"]);
}

#[test]
fn an_address_that_slices_for_different_ports_place_in_different_zones_is_not_lent() {
    let mut grpc = hinted(slice("aa"), "a a");
    grpc["metadata"]["name"] = json!("web-grpc");
    grpc["ports"] = json!([{"name": "grpc", "port": 9000}]);
    let mut env = exposed();
    env.add(grpc);
    assert_eq!(lent(env, hinted(slice("ab"), "a b")), None);
}
