//! The state of an isolation, and the hints during one.

use jiff::SignedDuration;
use zonewise_hints::cluster::metadata::annotations::ISOLATE;
use zonewise_hints::cluster::metadata::isolation::Isolation;
use zonewise_hints::cluster::store::changes::Subscriber;
use zonewise_hints::decide::repair::breach::Breach;

use super::*;

const C: &str = "c until 2026-01-01T01:00:00Z";
const OVERLAP: &str = "zonewise.dev/Overlap";
const MODES: [&str; 3] = ["Auto", OVERLAP, "zonewise.dev/PreferZone"];

fn namespace(name: &str, value: &str) -> Value {
    json!({"kind": "Namespace", "metadata": {"name": name, "annotations": {ISOLATE: value}}})
}

fn isolating(mode: &str, value: &str) -> Fixture {
    let mut env = Fixture::new(annotated(mode));
    env.settings.own_service = Some("zonewise/zonewise".into());
    env.add(namespace("zonewise", value));
    env
}

fn hints(env: &Fixture, zones: &str) -> String {
    env.stored_hints(&slice(zones), None)
}

fn breach(mut env: Fixture, slice: Value) -> Option<Breach> {
    let cluster = env.add(slice).writer().cluster();
    let snapshot = Snapshot::take(&cluster, Some("shop/web"));
    Breach::find(&snapshot, "shop/web", &env.settings)
}

#[test]
fn a_value_needs_a_zone_and_an_expiry() {
    let value =
        Isolation::parse(" c until 2026-01-01T03:00:00+02:00,\nb  until 2026-01-02T00:00Z,");
    assert_eq!(
        value.unwrap().to_string(),
        format!("b until 2026-01-02T00:00:00Z, {C}")
    );
    let twice = format!("{C}, {C}");
    for value in [
        "c",
        "c until",
        "c until 1h",
        "c until 2026-01-01T01:00:00",
        &format!("<{C}"),
        &twice,
    ] {
        assert_eq!(Isolation::parse(value).unwrap_err().key, ISOLATE, "{value}");
    }
}

#[test]
fn only_a_valid_value_on_the_own_namespace_isolates() {
    let mut tenant = isolating(OVERLAP, "");
    tenant.add(namespace("shop", C));
    assert!(tenant.writer().cluster().capacity().isolation.is_empty());
    let invalid = isolating(OVERLAP, "c").writer().cluster();
    assert!(invalid.capacity().isolation.is_empty());
    assert_eq!(&*invalid.invalid_isolation().unwrap().value, "c");
}

#[test]
fn an_invalid_entry_ends_no_other_isolation() {
    for bad in [
        "b until 2099-01-01T10:00:00",
        "b",
        "c until 2020-01-01T00:00:00Z",
    ] {
        for value in [
            format!("{C}, {bad}"),
            format!("{C}; {bad}"),
            format!("{bad}\n{C}"),
        ] {
            let cluster = isolating(OVERLAP, &value).writer().cluster();
            assert_eq!(cluster.capacity().isolation.to_string(), C);
            assert!(cluster.invalid_isolation().is_some());
        }
    }
}

#[test]
fn an_isolation_ends_at_its_expiry_or_with_the_namespace() {
    let expiry = crate::now() + SignedDuration::from_hours(1);
    for is_deleted in [false, true] {
        let mut writer = isolating(OVERLAP, C).writer();
        let cluster = writer.cluster();
        cluster.changes().subscribe(Subscriber::Controller, || {});
        assert_eq!(writer.update_capacity(crate::now()), Some(expiry));
        assert_eq!(cluster.capacity().isolation.until("c"), Some(expiry));
        if is_deleted {
            writer.remove_namespace("zonewise");
        }
        assert_eq!(
            writer.update_capacity(if is_deleted { crate::now() } else { expiry }),
            None
        );
        assert!(cluster.capacity().isolation.is_empty());
        assert!(cluster.changes().take(Subscriber::Controller).capacity);
    }
}

#[test]
fn without_a_plan_the_other_zones_share_their_endpoints() {
    for mode in MODES {
        let env = isolating(mode, C);
        assert_eq!(hints(&env, "aabbcccc"), "a a b b c c c c", "{mode}");
        assert_eq!(hints(&env, "accc"), "ab c c c", "{mode}");
    }
    assert_eq!(hints(&isolating("Auto", C), "abbccc"), "ab ab ab c c c");
}

#[test]
fn a_service_that_keeps_all_traffic_in_its_zone_needs_no_write() {
    for mode in MODES {
        let mut env = isolating(mode, C);
        // Zone a is 17 % above the average of all zones, but 22 % above that of a and b.
        annotate(
            &mut env.objects.services[0],
            "zonewise.dev/zone-weights",
            "a=39,b=25,c=36",
        );
        let stored = hinted(slice("aabbcc"), "a a b b c c");
        assert_eq!(env.stored_hints(&stored, Some(&stored)), "a a b b c c");
        assert_eq!(breach(env, stored), None);
    }
}

#[test]
fn a_service_on_one_side_is_planned_as_usual() {
    for (mode, zones) in MODES
        .into_iter()
        .flat_map(|it| [(it, "ccc"), (it, "aaabbbC")])
    {
        assert_eq!(
            hints(&isolating(mode, C), zones),
            hints(&isolating(mode, ""), zones)
        );
        assert_eq!(breach(isolating(mode, C), slice(zones)), None);
    }
    let unknown = isolating("Auto", "x until 2026-01-01T01:00:00Z");
    assert_eq!(hints(&unknown, "aaaabbbbc"), "a a a c b b b c c");
}

#[test]
fn zones_without_weight_or_capacity_stay_out() {
    let mut env = isolating(OVERLAP, C);
    annotate(
        &mut env.objects.services[0],
        "zonewise.dev/zone-weights",
        "a=1,c=1",
    );
    assert_eq!(hints(&env, "ac"), "ab c");
    let mut control_plane = node("node-0", "0", 4);
    control_plane["metadata"]["labels"]["node-role.kubernetes.io/control-plane"] = "".into();
    assert_eq!(hints(env.add(control_plane), "ac"), "0ab c");
}

#[test]
fn a_zone_without_ready_nodes_can_be_isolated() {
    let mut env = isolating("Auto", C);
    env.objects.nodes[2]["status"]["conditions"][0]["status"] = "False".into();
    assert_eq!(hints(&env, "abcc"), "a b c c");
    assert_eq!(hints(&env, "ab"), "a b");
}

#[test]
fn a_node_without_a_zone_does_not_end_an_isolation() {
    let mut env = isolating("Auto", C);
    env.add(zoneless_node("bare", 4));
    assert_eq!(hints(&env, "abcc"), "a b c c");
    assert_eq!(hints(&env, "ab"), "- -");
}

#[test]
fn several_isolated_zones_are_each_alone() {
    let env = isolating(OVERLAP, &format!("{C}, b until 2026-01-01T02:00:00Z"));
    assert_eq!(hints(&env, "abbbcc"), "a b b b c c");
    assert_eq!(hints(&env, "acc"), "ab c c");
}

#[test]
fn the_other_zones_stay_in_their_regions() {
    for mode in MODES {
        let mut env = isolating(mode, C);
        env.settings.region_overload = crate::regions::TWICE;
        env.add(node("node-d", "d", 4));
        for (node, region) in env
            .objects
            .nodes
            .iter_mut()
            .zip(["east", "east", "west", "west"])
        {
            node["metadata"]["labels"]["topology.kubernetes.io/region"] = region.into();
        }
        assert_eq!(hints(&env, "acccd"), "ab c c c d", "{mode}");
        assert_eq!(hints(&env, "abcc"), "ad bd c c", "{mode}");
    }
}

#[test]
fn endpoints_take_turns_if_a_hint_cannot_name_all_zones() {
    let mut env = isolating(OVERLAP, C);
    for zone in "defghijk".split_inclusive(|_| true) {
        env.add(node(format!("node-{zone}"), zone, 4));
    }
    assert_eq!(hints(&env, "abc"), "abdefghi abdefgjk c");
}

#[test]
fn hints_that_enter_an_isolated_zone_are_a_breach_and_overload_is_not() {
    let enters = Some(Breach::EntersIsolatedZone {
        zone: "c".into(),
        port: None,
    });
    let breach = |slice| breach(isolating(OVERLAP, C), slice);
    assert_eq!(breach(hinted(slice("abcccc"), "a b a b c c")), enters);
    assert_eq!(
        breach(hinted(slice("aac"), "a a c")),
        enters,
        "zone b uses all endpoints"
    );
    assert_eq!(breach(slice("abc")), enters);
    assert_eq!(breach(hinted(slice("abcccc"), "a b c c c c")), None);
}

#[test]
fn isolating_a_zone_that_is_not_ready_does_not_revive_its_weight() {
    let mut env = isolating("Auto", C);
    let weights = "zonewise.dev/zone-weights";
    annotate(&mut env.objects.services[0], weights, "a=1,b=1,c=1");
    env.objects.nodes[2]["status"]["conditions"][0]["status"] = "Unknown".into();
    let weights = env.decide(&slice("aabb"), None).weights();
    assert_eq!(weights, [1_000_000, 1_000_000, 0]);
    assert_eq!(env.verdict(&slice("aabb")), "Hints");
}
