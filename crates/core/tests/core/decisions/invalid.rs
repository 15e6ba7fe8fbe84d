//! What an invalid annotation costs a Service.

use zonewise_hints::cluster::metadata::annotations::{
    CALLERS, CPU_CAPACITY, HEURISTIC, ISOLATE, MODE, OVERLOAD_THRESHOLD, SPREAD, TARGET_CPU,
    TOPOLOGY_MODE, WEIGHTS_FROM, ZONE_WEIGHTS,
};
use zonewise_hints::decide::decide_all;
use zonewise_hints::decide::repair::rounds::MAX_ROUNDS;

use super::net_switch::measured;
use super::*;
use crate::dice::Dice;
use crate::for_all::cases;

const OVERLAP: &str = "zonewise.dev/Overlap";
const EVENED: &str = "abc abc abc abc abc";
const TYPOS: [(&str, &str); 10] = [
    (OVERLOAD_THRESHOLD, "30 percent"),
    (ZONE_WEIGHTS, "a=many"),
    (ZONE_WEIGHTS, "a=1,b=1,c=1,gone=1"),
    (CALLERS, "a/b/c"),
    (WEIGHTS_FROM, "lod"),
    (HEURISTIC, "Overlapp"),
    (TOPOLOGY_MODE, "zonewise.dev/Overlapp"),
    (SPREAD, "60"),
    (TARGET_CPU, "80"),
    (CPU_CAPACITY, "1 core"),
];

fn mistyped((key, value): (&str, &str)) -> Fixture {
    let learning = annotated(OVERLAP).annotated(WEIGHTS_FROM, "load");
    Fixture::new(learning.annotated(key, value))
}

fn namespace(name: &str, key: &str, value: &str) -> Value {
    json!({"kind": "Namespace", "metadata": {"name": name}}).annotated(key, value)
}

#[test]
fn hints_stay_until_the_write_that_would_overload_a_pod() {
    let stored = hinted(slice("aabbcc"), "a a b b c c");
    for typo in TYPOS {
        let mut env = mistyped(typo);
        env.add(stored.clone());
        assert_eq!(env.verdict(&stored), "Kept InvalidAnnotation", "{typo:?}");
        assert_eq!(env.stored_hints(&slice("aabbc"), Some(&stored)), EVENED);
    }
}

#[test]
fn the_hints_that_kubernetes_sends_are_judged_too() {
    let sent = hinted(slice("aabbc"), "a a b b c");
    assert_eq!(mistyped(TYPOS[0]).stored_hints(&sent, None), EVENED);
}

#[test]
fn kept_hints_are_judged_by_the_learned_weights_which_outlast_the_typo() {
    let stored = measured(
        hinted(slice("aaaabc"), "a a a a b c"),
        "a=66.6,b=16.7,c=16.7",
        6.0,
    );
    let mut env = mistyped(TYPOS[0]);
    env.add(stored.clone());
    assert_eq!(env.verdict(&stored), "Kept InvalidAnnotation");

    let after_losses = hinted(slice("aAAAbc"), "a a a a b c");
    let decision = env.decide(&after_losses, Some(&stored));
    assert_eq!(decision.verdict(), Verdict::Hints);
    assert!(decision.params.unwrap().stores_weights());
}

#[test]
fn an_invalid_mode_may_mean_off_and_changes_no_hint() {
    let mut env = mistyped(TYPOS[0]);
    env.add(namespace("shop", MODE, "Of"));
    let sent = hinted(slice("aabbc"), "a a b b c");
    assert_eq!(env.stored_hints(&sent, None), "a a b b c");
}

/// Why no other zone may use the pods of zone c.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Trouble {
    Isolated,
    NodeUnknown,
    NodeDeleted,
    NotServing,
}

/// A Service with typos, and two slices with any hints.
fn troubled(trouble: Trouble, dice: &mut Dice) -> Fixture {
    let mut env = Fixture::new(annotated(dice.pick(&[
        "Auto",
        OVERLAP,
        "zonewise.dev/PreferZone",
    ])));
    let (key, value) = dice.pick(&TYPOS);
    annotate(&mut env.objects.services[0], key, value);
    if dice.below(2) == 0 {
        let (key, value) = dice.pick(&TYPOS);
        env.add(namespace("shop", key, value));
    }
    match trouble {
        Trouble::Isolated => {
            env.settings.own_service = Some("zonewise/zonewise".into());
            env.add(namespace(
                "zonewise",
                ISOLATE,
                "c until 2099-01-01T00:00:00Z, b",
            ));
        }
        Trouble::NodeUnknown => env.objects.nodes[2] = node("node-c", "c", 4).readiness("Unknown"),
        Trouble::NodeDeleted => env.objects.nodes.truncate(2),
        Trouble::NotServing => {}
    }

    for (number, first) in ["a", "c"].into_iter().enumerate() {
        let mut pods = Vec::new();
        for index in 0..=dice.below(5) {
            let zone = if index == 0 {
                first
            } else {
                dice.pick(&["a", "b", "c"])
            };
            let pod = endpoint(format!("10.0.{number}.{index}")).on_node(format!("node-{zone}"));
            let pod = pod
                .in_zone(zone)
                .hinted(dice.pick(&[zone, "a", "b", "abc"]).chars());
            let is_serving = zone != "c" || trouble != Trouble::NotServing;
            pods.push(pod.with("/conditions/serving", is_serving));
        }
        env.add(builders::slice(format!("web-{number}"), "web", pods));
    }
    env
}

/// Resubmits the slices that have drifted, as the leader does. Returns whether there were any.
fn repair(env: &mut Fixture) -> bool {
    let cluster = env.writer().cluster();
    let snapshot = Snapshot::take(&cluster, Some("shop/web"));
    let decisions = decide_all(&snapshot, Some("shop/web"), &env.settings);
    let mut has_drift = false;
    for (index, cached) in snapshot.service().unwrap().slices.iter().enumerate() {
        if !decisions[index].differs(cached) {
            continue;
        }
        has_drift = true;
        let stored = &env.objects.slices[index];
        let hints = env.stored_hints(stored, Some(stored));
        for (pod, hint) in hints.split(' ').enumerate() {
            env.objects.slices[index]["endpoints"][pod]["hints"] =
                builders::hints(hint.matches(char::is_alphabetic));
        }
    }
    has_drift
}

#[test]
fn no_invalid_value_lends_an_isolated_or_dead_pod() {
    for seed in cases(2000) {
        let dice = &mut Dice(seed.into());
        let trouble = dice.pick(&[
            Trouble::Isolated,
            Trouble::NodeUnknown,
            Trouble::NodeDeleted,
            Trouble::NotServing,
        ]);
        let mut env = troubled(trouble, dice);
        let comes_to_rest = (0..=MAX_ROUNDS).any(|_| !repair(&mut env));
        assert!(comes_to_rest, "{seed}");

        // kube-proxy uses all pods if one has no hint, or if none names the client's zone.
        let slices = env.objects.slices.iter();
        let pods: Vec<&Value> = slices
            .flat_map(|it| it["endpoints"].as_array().unwrap())
            .collect();
        let hints = |pod: &Value| pod["hints"]["forZones"].as_array().unwrap().clone();
        assert!(pods.iter().all(|pod| !hints(pod).is_empty()), "{seed}");
        for client in ["a", "b"] {
            let mut used = pods.clone();
            used.retain(|pod| hints(pod).contains(&json!({"name": client})));
            assert!(!used.is_empty(), "{seed} {trouble:?}");
            assert!(
                used.iter().all(|pod| pod["zone"] != "c"),
                "{seed} {trouble:?}"
            );
        }
    }
}
