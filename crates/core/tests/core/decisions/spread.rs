//! `zonewise.dev/spread` in the cases that random Services do not reach.

use zonewise_hints::decide::decide_all;

use super::*;

const SPREAD: &str = "zonewise.dev/spread";
const TARGET: &str = "zonewise.dev/target-cpu-utilization";
const WEIGHTS_FROM: &str = "zonewise.dev/weights-from";
const MODES: [&str; 3] = ["Auto", "zonewise.dev/Overlap", "zonewise.dev/PreferZone"];
const EVEN: &str = "abc abc abc abc abc abc";
const LENT: &str = "ab ab bc bc ac ac";
const OWN: &str = "a a b b c c";

fn with_spread(mode: &str, spread: &str) -> Fixture {
    Fixture::new(annotated(mode).annotated(SPREAD, spread))
}

fn namespace(name: &str) -> Value {
    json!({"kind": "Namespace", "metadata": {"name": name}})
}

/// The hints that replace own-zone hints on two pods in each zone.
fn hints(env: &Fixture) -> String {
    let stored = hinted(slice("aabbcc"), OWN);
    env.stored_hints(&stored, Some(&stored))
}

#[test]
fn the_widest_spread_works_with_every_heuristic_and_a_lower_one_with_overlap() {
    for mode in MODES {
        assert_eq!(hints(&with_spread(mode, "100%")), EVEN, "{mode}");
        let lower = hints(&with_spread(mode, "66%"));
        if mode == "zonewise.dev/Overlap" {
            let serving = ['a', 'b', 'c'].map(|zone| lower.matches(zone).count());
            assert_eq!(serving, [4; 3], "{lower}");
        } else {
            assert_eq!(lower, OWN, "{mode}");
        }
    }
}

#[test]
fn a_spread_opts_nothing_in() {
    let plain = Fixture::new(json!({}).annotated(SPREAD, "100%"));
    assert_eq!(plain.verdict(&slice("abc")), "Untouched NotOptedIn");
}

/// The hints that a write leaves of those from a spread of 66%.
fn after_lending(env: &Fixture) -> String {
    let stored = hinted(slice("aabbcc"), LENT);
    env.stored_hints(&slice("aabbcc"), Some(&stored))
}

#[test]
fn a_mistyped_spread_keeps_the_stored_hints() {
    for mode in MODES {
        for (own, inherited) in [("100", "none"), ("100", "10%"), ("10%", "100")] {
            let mut env = with_spread(mode, own);
            env.add(namespace("shop").annotated(SPREAD, inherited));
            assert_eq!(env.verdict(&slice("aabbcc")), "Kept InvalidAnnotation");
            assert_eq!(after_lending(&env), LENT, "{mode} {own} {inherited}");
        }
    }
}

#[test]
fn a_mistyped_target_or_capacity_keeps_the_stored_hints_if_the_load_loop_reads_it() {
    for key in [TARGET, "zonewise.dev/cpu-capacity"] {
        for (weights_from, expected) in [("load", LENT), ("capacity", OWN)] {
            let service = annotated("zonewise.dev/Overlap").annotated(key, "500");
            let env = Fixture::new(service.annotated(WEIGHTS_FROM, weights_from));
            assert_eq!(after_lending(&env), expected, "{key} {weights_from}");
        }
    }
}

#[test]
fn a_services_own_target_overrides_a_mistyped_one_on_its_namespace() {
    let mut env = Fixture::new(annotated("zonewise.dev/Overlap").annotated(WEIGHTS_FROM, "load"));
    env.add(namespace("shop").annotated(TARGET, "80"));
    assert_eq!(after_lending(&env), LENT);
    annotate(&mut env.objects.services[0], TARGET, "80%");
    assert_eq!(after_lending(&env), OWN);
}

#[test]
fn the_larger_of_the_values_on_the_service_and_its_namespace_applies() {
    for (own, inherited) in [("50%", "100%"), ("100%", "50%"), ("much", "100%")] {
        let mut env = with_spread("zonewise.dev/Overlap", own);
        env.add(namespace("shop").annotated(SPREAD, inherited));
        assert_eq!(hints(&env), EVEN, "{own} {inherited}");
    }
}

#[test]
fn the_widest_spread_overrides_invalid_annotations_except_the_mode() {
    for (key, value) in [
        ("zonewise.dev/overload-threshold", "much"),
        ("zonewise.dev/zone-weights", "gone=1"),
        ("zonewise.dev/heuristic", "Overlab"),
    ] {
        let mut env = with_spread("Auto", "100%");
        annotate(&mut env.objects.services[0], key, value);
        assert_eq!(hints(&env), EVEN, "{key}");
    }
    let mut env = with_spread("Auto", "100%");
    env.add(namespace("shop").annotated("zonewise.dev/mode", "Of"));
    assert_eq!(hints(&env), OWN);
}

#[test]
fn the_load_loop_does_not_take_over_another_heuristic() {
    for (mode, learns) in MODES.into_iter().zip([false, true, false]) {
        let mut env = with_spread(mode, "100%");
        let service = &mut env.objects.services[0];
        annotate(service, "zonewise.dev/weights-from", "load");
        let params = env.decide(&slice("abc"), None).params.unwrap();
        assert_eq!(params.learns(), learns, "{mode}");
    }
}

#[test]
fn hints_that_cannot_name_all_zones_are_equal_or_removed() {
    let equal = ["abcdefgh"; 6].join(" ");
    for (mode, has_regions, expected) in [
        ("zonewise.dev/PreferZone", false, &*equal),
        ("Auto", false, "- - - - - -"),
        ("zonewise.dev/Overlap", true, "- - - - - -"),
    ] {
        let mut env = with_spread(mode, "100%");
        for zone in 'd'..='j' {
            env.add(node(zone, zone, 4));
        }
        if has_regions {
            env.settings.region_overload = crate::regions::TWICE;
            env.add(node("z", "z", 4).labelled("topology.kubernetes.io/region", "far"));
        }
        assert_eq!(hints(&env), expected, "{mode}");
    }
}

#[test]
fn an_isolation_wins_and_the_other_zones_share_their_pods() {
    for mode in MODES {
        let mut env = with_spread(mode, "100%");
        env.settings.own_service = Some("zonewise/zonewise".into());
        let isolation = "c until 2026-01-01T01:00:00Z";
        env.add(namespace("zonewise").annotated("zonewise.dev/isolate", isolation));
        assert_eq!(hints(&env), "ab ab ab ab c c", "{mode}");
    }
}

#[test]
fn a_mistyped_spread_does_not_defeat_an_isolation() {
    let mut env = with_spread("zonewise.dev/Overlap", "100");
    env.settings.own_service = Some("zonewise/zonewise".into());
    let isolation = "c until 2026-01-01T01:00:00Z";
    env.add(namespace("zonewise").annotated("zonewise.dev/isolate", isolation));
    assert_eq!(hints(&env), "ab ab ab ab c c");
}

#[test]
fn a_new_spread_on_a_namespace_makes_its_slices_drift() {
    let mut env = Fixture::auto();
    let mut writer = env.add(hinted(slice("aabbcc"), OWN)).writer();
    let cluster = writer.cluster();
    let has_drifted = || {
        let snapshot = Snapshot::take(&cluster, Some("shop/web"));
        let decisions = decide_all(&snapshot, Some("shop/web"), &env.settings);
        decisions[0].differs(
            &snapshot
                .service()
                .unwrap()
                .slices
                .iter()
                .next()
                .unwrap()
                .clone(),
        )
    };
    assert!(!has_drifted());
    let namespace = namespace("shop").annotated(SPREAD, "100%");
    writer.apply_namespace(&serde_json::from_value(namespace).unwrap());
    assert!(has_drifted());
    writer.remove_namespace("shop");
    assert!(!has_drifted());
}
