//! Which Services the switch of the safety net covers. The nodes are 3:2:1, so a plan from the
//! nodes shows in the hints of even pods.

use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::{
    CALLERS, CPU_CAPACITY, HEURISTIC, ISOLATE, MODE, OVERLOAD_THRESHOLD, SAFETY_NET, SPREAD,
    TARGET_CPU, TOPOLOGY_MODE, WEIGHTS_FROM, ZONE_WEIGHTS,
};
use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_hints::cluster::records::slice::MANAGED_BY_LABEL;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::{Cover, CoverGap};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::settings::{Mode, Validation, WeightsFrom};
use zonewise_hints::webhook::validate::validate;

use super::{Fixture, hinted, slice, slice_from};
use crate::builders::{Build as _, node, service};

const EVEN: &str = "a a b b c c";
pub const LOST_POD: &str = "a a a b b c";
const LEFT: &str = "Untouched LeftToKubernetes";

fn web(annotations: &Value) -> Value {
    service("web")
        .distribution("PreferSameZone")
        .annotations(annotations)
}

fn shop(annotations: &Value) -> Value {
    json!({"kind": "Namespace", "metadata": {"name": "shop", "annotations": annotations}})
}

/// The flag is on, and the Service and its Namespace have these annotations.
pub fn net(own: &Value, inherited: &Value) -> Fixture {
    let mut env = Fixture::new(web(own));
    env.add(node("more-a", "a", 8)).add(node("more-b", "b", 4));
    env.add(shop(inherited));
    env.options.safety_net = true;
    env
}

/// The slice that Kubernetes sends for pods in these zones.
pub fn sent(zones: &str) -> Value {
    hinted(slice(&zones.replace(' ', "")), zones).by_controller()
}

/// The slice with what the leader stores.
pub fn measured(slice: Value, shares: &str, need: f64) -> Value {
    let time = format!("{:.0}", crate::now());
    let slice = slice.annotated(WEIGHTS, format!("{time} {shares}"));
    slice.annotated(TUNING, format!("{time} spread=0,need={need}"))
}

impl Fixture {
    fn cover(&self) -> Option<Cover> {
        let cluster = self.writer().cluster();
        let snapshot = Snapshot::take(&cluster, Some("shop/web"));
        Cover::of(&snapshot, "shop/web", &self.settings)
    }

    /// Stores even clients that use 60 % of six pods.
    pub fn measure(&mut self) {
        self.add(measured(sent(EVEN), "a=33.4,b=33.3,c=33.3", 4.5));
    }

    pub fn changes_hints(&self, zones: &str) -> bool {
        self.stored_hints(&sent(zones), None) != zones
    }

    /// Whether a person's write is allowed under `enforce`, and its warnings.
    fn write(&mut self, object: &Value, old: &Value) -> (bool, Value) {
        self.settings.validation = Validation::Enforce;
        let review = json!({"request": {
            "uid": "1", "operation": "UPDATE", "userInfo": {"username": "jane"},
            "kind": {"group": "", "version": "v1", "kind": object["kind"]},
            "namespace": "shop", "object": object, "oldObject": old,
        }});
        let cluster = self.writer().cluster();
        let answer = validate(review.to_string().as_bytes(), &cluster, &self.settings);
        let body: Value = serde_json::from_slice(&answer.unwrap().body).unwrap();
        let response = &body["response"];
        (response["allowed"] == true, response["warnings"].clone())
    }
}

#[test]
fn the_service_overrides_its_namespace_and_that_overrides_the_flag() {
    let annotation = |value: &str| match value {
        "-" => json!({}),
        _ => json!({SAFETY_NET: value}),
    };
    for (own, inherited, flag, is_covered) in [
        ("-", "-", false, false),
        ("-", "-", true, true),
        ("-", "true", false, true),
        ("-", "false", true, false),
        ("-", "on", true, false),
        (" True ", "false", false, true),
        ("true", "on", false, true),
        ("false", "true", true, false),
        ("", "true", true, false),
    ] {
        let mut env = net(&annotation(own), &annotation(inherited));
        env.options.safety_net = flag;
        env.measure();
        let case = format!("{own} {inherited} {flag}");
        assert_eq!(env.cover().is_some(), is_covered, "{case}");
        assert_eq!(env.changes_hints(LOST_POD), is_covered, "{case}");
    }
}

#[test]
fn the_switch_and_an_exclusion_override_the_flag_for_traffic_distributions() {
    for (own, flag, is_planned) in [
        (json!({}), false, true),
        (json!({}), true, false),
        (json!({SAFETY_NET: "true"}), false, false),
        (json!({SAFETY_NET: "false"}), false, false),
    ] {
        let mut env = net(&own, &json!({}));
        env.options.safety_net = flag;
        env.settings.traffic_distribution = Some(Heuristic::Overlap);
        assert_eq!(env.changes_hints(EVEN), is_planned, "{own} {flag}");
    }
}

#[test]
fn without_the_switch_a_target_does_not_select_the_net() {
    let mut env = net(
        &json!({}),
        &json!({"zonewise.dev/target-cpu-utilization": "80%"}),
    );
    env.options.safety_net = false;
    env.settings.traffic_distribution = Some(Heuristic::Overlap);
    env.settings.weights_from = WeightsFrom::Load;
    assert_eq!(env.cover(), None);
    assert!(env.changes_hints(EVEN));
}

#[test]
fn the_switch_changes_no_other_service() {
    let none = json!({});
    for mut env in [
        net(&json!({HEURISTIC: "Overlap"}), &none),
        net(
            &json!({HEURISTIC: "Overlapp", TOPOLOGY_MODE: "Auto"}),
            &none,
        ),
        net(&json!({TOPOLOGY_MODE: "Disabled"}), &none),
        net(&none, &json!({HEURISTIC: "Auto"})),
        Fixture::new(json!({})),
        Fixture::new(json!({}).distribution("PreferSameNode")),
        Fixture::new(web(&none).with("/spec/clusterIP", "None")),
    ] {
        let [off, on] = [false, true].map(|flag| {
            env.options.safety_net = flag;
            (
                env.verdict(&sent(EVEN)),
                env.stored_hints(&sent(EVEN), None),
            )
        });
        assert_eq!(off, on);
        assert_eq!(env.cover(), None, "{on:?}");
    }
}

#[test]
fn a_service_that_the_net_cannot_protect_keeps_the_hints_of_kubernetes() {
    let none = json!({});
    let by_capacity = json!({WEIGHTS_FROM: "capacity"});
    let mut by_query = net(&none, &none);
    by_query.options.lacks_cpu_samples = true;
    for (mut env, gap) in [
        (
            net(&json!({ZONE_WEIGHTS: "a=9,b=1"}), &none),
            CoverGap::ZoneWeights,
        ),
        (net(&json!({CALLERS: "front"}), &none), CoverGap::Callers),
        (net(&by_capacity, &none), CoverGap::WeightsFromCapacity),
        (net(&none, &by_capacity), CoverGap::WeightsFromCapacity),
        (by_query, CoverGap::NoCpuSamples),
    ] {
        env.measure();
        assert_eq!(env.cover(), Some(Cover::Unprotected(gap)));
        assert_eq!(env.verdict(&sent(LOST_POD)), LEFT, "{gap:?}");
    }
    let remedied = net(&json!({WEIGHTS_FROM: "load"}), &by_capacity);
    assert_eq!(remedied.cover(), Some(Cover::Protected));
}

#[test]
fn the_net_takes_an_invalid_mode_for_an_unset_one() {
    let (none, typo) = (json!({}), json!({MODE: "Actve"}));
    let beside_overlap = json!({MODE: "Actve", HEURISTIC: "Overlap"});
    for (own, inherited) in [(&typo, &none), (&none, &typo), (&none, &beside_overlap)] {
        let mut env = net(own, inherited);
        env.measure();
        assert_eq!(env.cover(), Some(Cover::Protected), "{own}, {inherited}");
        assert!(env.changes_hints(LOST_POD), "{own}, {inherited}");
    }

    let observe = json!({MODE: "Observe"});
    for (own, inherited) in [(&typo, &observe), (&observe, &typo)] {
        let mut env = net(own, inherited);
        env.measure();
        assert_eq!(env.decide(&sent(LOST_POD), None).mode, Mode::Observe);
    }

    // A threshold keeps the Namespace's Overlap, and there the typo may be a misspelt Off.
    let under_overlap = net(&json!({OVERLOAD_THRESHOLD: "30%"}), &beside_overlap);
    assert_eq!(
        under_overlap.verdict(&sent(LOST_POD)),
        "Kept InvalidAnnotation"
    );
}

#[test]
fn a_mistyped_heuristic_leaves_a_service_unprotected() {
    let none = json!({});
    for typo in [
        json!({HEURISTIC: "Overlapp"}),
        json!({TOPOLOGY_MODE: "zonewise.dev/Overlapp"}),
    ] {
        for mut env in [net(&typo, &none), net(&none, &typo)] {
            assert_eq!(
                env.cover(),
                Some(Cover::Unprotected(CoverGap::InvalidHeuristic))
            );
            env.options.safety_net = false;
            assert_eq!(env.cover(), None);
        }
    }
}

#[test]
fn a_foreign_slice_gets_no_hints_even_in_its_first_write() {
    let by_hand = slice_from("web-2", "ab", 100);
    for foreign in [by_hand.clone().labelled(MANAGED_BY_LABEL, "mesh"), by_hand] {
        let mut env = net(&json!({}), &json!({}));
        env.measure();
        assert_eq!(env.verdict(&foreign), LEFT);
        env.add(foreign);
        assert_eq!(
            env.cover(),
            Some(Cover::Unprotected(CoverGap::ForeignSlices))
        );
        assert_eq!(env.verdict(&sent(LOST_POD)), LEFT);
    }
}

#[test]
fn no_other_setting_and_no_typo_ends_the_protection_or_plans_from_the_nodes() {
    let none = json!({});
    let mut cases = vec![
        (none.clone(), json!({ZONE_WEIGHTS: "a=9,b=1"})),
        (none.clone(), json!({TOPOLOGY_MODE: "Disabled"})),
    ];
    for (key, value) in [
        (TARGET_CPU, "none"),
        (TARGET_CPU, "80"),
        (CPU_CAPACITY, "1 core"),
        (OVERLOAD_THRESHOLD, "10%"),
        (OVERLOAD_THRESHOLD, "much"),
        (SPREAD, "60"),
        (WEIGHTS_FROM, "lod"),
        (ZONE_WEIGHTS, "a=many"),
        (CALLERS, "a/b/c"),
    ] {
        cases.push((json!({key: value}), none.clone()));
        cases.push((none.clone(), json!({key: value})));
    }
    for (own, inherited) in cases {
        let mut env = net(&own, &inherited);
        assert!(!env.changes_hints(EVEN), "{own} {inherited}");
        env.measure();
        assert!(!env.changes_hints(EVEN), "{own} {inherited}");
        assert!(env.changes_hints(LOST_POD), "{own} {inherited}");
    }
}

#[test]
fn a_spread_and_an_isolation_apply_without_samples() {
    assert!(net(&json!({SPREAD: "60%"}), &json!({})).changes_hints(EVEN));
    let mut isolated = net(
        &json!({}),
        &json!({ISOLATE: "c until 2026-01-01T01:00:00Z"}),
    );
    isolated.settings.own_service = Some("shop/zonewise".into());
    // Zone b has no pods, so the hints of Kubernetes would send half of its traffic to zone c.
    assert_eq!(isolated.stored_hints(&sent("a a c c"), None), "ab ab c c");
}

#[test]
fn a_write_warns_once_if_the_net_is_asked_for_in_vain() {
    let asking = || web(&json!({SAFETY_NET: "true"}));
    let mut env = net(&json!({}), &json!({}));
    for (object, cause) in [
        (
            service("web").annotated(SAFETY_NET, "true"),
            "PreferSameZone",
        ),
        (asking().distribution("PreferSameNode"), "PreferSameZone"),
        (asking().with("/spec/clusterIP", "None"), "no hints"),
        (asking().annotated(HEURISTIC, "Overlap"), "heuristic"),
        (asking().mode("Disabled"), "topology-mode"),
        (web(&json!({WEIGHTS_FROM: "capacity"})), "no safety net"),
        (web(&json!({SAFETY_NET: "yes"})), "counts as false"),
    ] {
        let (is_allowed, warnings) = env.write(&object, &object);
        assert!(is_allowed && warnings[1].is_null(), "{warnings}");
        assert!(
            warnings[0].to_string().contains(cause),
            "{cause}: {warnings}"
        );
    }
}

#[test]
fn a_pilot_an_exclusion_and_a_move_from_an_opt_in_get_no_warning() {
    let mut env = net(&json!({}), &json!({}));
    env.options.safety_net = false;
    let [on, off, typo] = ["true", "false", "yes"].map(|value| json!({SAFETY_NET: value}));
    for object in [web, shop] {
        for (new, old) in [
            (&on, &json!({})),
            (&off, &on),
            (&on, &json!({HEURISTIC: "Overlap"})),
        ] {
            assert_eq!(
                env.write(&object(new), &object(old)),
                (true, Value::Null),
                "{new} {old}"
            );
        }
        let (is_allowed, _) = env.write(&object(&typo), &object(&on));
        assert!(!is_allowed);
    }
}

#[test]
fn a_mistyped_switch_defeats_no_isolation() {
    let isolation = json!({ISOLATE: "c until 2026-01-01T01:00:00Z"});
    for (value, hints) in [("ture", "ab ab c c"), ("false", "a a c c")] {
        let mut env = net(&json!({SAFETY_NET: value}), &isolation);
        env.settings.own_service = Some("shop/zonewise".into());
        assert_eq!(env.stored_hints(&sent("a a c c"), None), hints);
        env.options.safety_net = false;
        assert_eq!(env.cover(), None);
    }
}

/// Zone c has one pod, and borrows others. The Namespace is a pilot.
fn borrowing() -> Fixture {
    let mut env = net(&json!({}), &json!({SAFETY_NET: "true"}));
    env.options.safety_net = false;
    env.settings.own_service = Some("shop/zonewise".into());
    env.add(measured(sent(LOST_POD), "a=33.4,b=33.3,c=33.3", 4.5));
    let hints = env.stored_hints(&sent(LOST_POD), None);
    for (pod, hint) in hints.split(' ').enumerate() {
        env.objects.slices[0]["endpoints"][pod]["hints"] = crate::builders::hints(hint.chars());
    }
    env
}

#[test]
fn any_write_that_ends_a_borrowing_warns_and_names_the_service() {
    let plain = web(&json!({}));
    let pilot = shop(&json!({SAFETY_NET: "true"}));
    let with = |object: &Value, key: &str, value: &str| object.clone().annotated(key, value);
    for (new, ends) in [
        (with(&plain, SAFETY_NET, "false"), true),
        (with(&plain, WEIGHTS_FROM, "capacity"), true),
        (with(&plain, ZONE_WEIGHTS, "a=1,b=1,c=1"), true),
        (with(&plain, CALLERS, "web"), true),
        (with(&plain, TOPOLOGY_MODE, "Disabled"), true),
        (with(&plain, HEURISTIC, "PreferZone"), true),
        (plain.clone().distribution("PreferSameNode"), true),
        (shop(&json!({})), true),
        (with(&pilot, SAFETY_NET, "false"), true),
        (with(&pilot, WEIGHTS_FROM, "capacity"), true),
        (with(&pilot, MODE, "Observe"), true),
        (with(&pilot, MODE, "Off"), true),
        (with(&plain, HEURISTIC, "Overlap"), false),
        (with(&pilot, HEURISTIC, "Overlap"), false),
        (with(&plain, "team", "shop"), false),
        (with(&pilot, SPREAD, "100%"), false),
        (service("web"), false),
        (with(&pilot, ISOLATE, "c until 2026-01-01T01:00:00Z"), true),
        (with(&pilot, ISOLATE, "x until 2026-01-01T01:00:00Z"), false),
    ] {
        let old = if new["kind"] == "Service" {
            &plain
        } else {
            &pilot
        };
        let (is_allowed, warnings) = borrowing().write(&new, old);
        assert!(is_allowed, "{new}");
        let warns = warnings
            .to_string()
            .contains("ends the borrowing of shop/web");
        assert_eq!(warns, ends, "{new}: {warnings}");
    }
}

#[test]
fn a_namespace_that_leaves_overlap_warns_of_the_borrowings_that_end() {
    let old = shop(&json!({HEURISTIC: "Overlap"}));
    for new in [shop(&json!({})), old.clone().annotated(MODE, "Off")] {
        let (_, warnings) = borrowing().write(&new, &old);
        let warnings = warnings.to_string();
        assert!(
            warnings.contains("ends the borrowing of shop/web"),
            "{warnings}"
        );
    }
}

#[test]
fn a_namespaces_spread_warns_of_the_services_that_it_does_not_reach() {
    for (others, warns) in [
        (json!({}), true),
        (json!({SAFETY_NET: "true"}), false),
        (json!({HEURISTIC: "Overlap"}), false),
    ] {
        let old = shop(&others);
        let (_, warnings) = borrowing().write(&old.clone().annotated(SPREAD, "100%"), &old);
        let names_web = warnings.to_string().contains("Overlap on web");
        assert_eq!(names_web, warns, "{others}: {warnings}");
    }
}

#[test]
fn stopping_a_service_that_borrows_warns_and_names_the_spread() {
    for opt_in in [json!({}), json!({HEURISTIC: "Overlap"})] {
        let old = web(&opt_in);
        for mode in ["Off", "Observe"] {
            let (is_allowed, warnings) =
                borrowing().write(&old.clone().annotated(MODE, mode), &old);
            let warnings = warnings.to_string();
            assert!(is_allowed && warnings.contains("ends the borrowing of shop/web"));
            assert!(warnings.contains("zonewise.dev/spread=100%"), "{warnings}");
        }
    }
    let (on, off) = (web(&json!({})), web(&json!({MODE: "Off"})));
    assert_eq!(
        net(&json!({}), &json!({})).write(&off, &on),
        (true, Value::Null)
    );
    assert_eq!(borrowing().write(&off, &off), (true, Value::Null));
    let (_, warnings) = borrowing().write(&off.clone().annotated(SPREAD, "100%"), &off);
    assert!(warnings.to_string().contains("no effect in mode Off"));
}

#[test]
fn the_settings_that_the_net_follows_get_no_warning() {
    for (key, value) in [
        (SPREAD, "100%"),
        (CPU_CAPACITY, "500m"),
        (OVERLOAD_THRESHOLD, "10%"),
        (TARGET_CPU, "70%"),
    ] {
        for mut env in [borrowing(), net(&json!({}), &json!({}))] {
            let written = env.write(&web(&json!({key: value})), &web(&json!({})));
            assert_eq!(written, (true, Value::Null), "{key}");
        }
    }
}
