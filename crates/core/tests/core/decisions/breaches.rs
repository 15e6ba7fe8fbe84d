//! Which stored hints are a breach.

use zonewise_hints::decide::repair::breach::Breach;

use super::*;
use crate::regions::TWICE;

/// A slice whose endpoints are hinted for their own zones.
fn local(name: &str, zones: &str, first: usize) -> Value {
    let hints: Vec<String> = zones.to_lowercase().chars().map(String::from).collect();
    hinted(slice_from(name, zones, first), &hints.join(" "))
}

fn overlap() -> Fixture {
    Fixture::new(annotated("zonewise.dev/Overlap"))
}

/// The overload or the unnamed zone, and the port. Empty without a breach.
fn breach(mut env: Fixture, slices: impl IntoIterator<Item = Value>) -> String {
    for slice in slices {
        env.add(slice);
    }
    let cluster = env.writer().cluster();
    let snapshot = Snapshot::take(&cluster, Some("shop/web"));
    let (harm, port) = match Breach::find(&snapshot, "shop/web", &env.settings) {
        Some(Breach::Overloaded(it)) => (it.worst_overload.percent(), it.port),
        Some(Breach::ZoneNotNamed { zone, port }) => (format!("no {zone}"), port),
        _ => return String::new(),
    };
    port.map_or_else(|| harm.clone(), |port| format!("{harm} on {port}"))
}

#[test]
fn a_slice_exceeds_the_ceiling_once_its_sibling_is_gone_or_unready() {
    let first = || local("web-1", "aabc", 1);
    assert_eq!(breach(overlap(), [first(), local("web-2", "bc", 10)]), "");
    assert_eq!(breach(overlap(), [first()]), "33.4%");
    assert_eq!(
        breach(overlap(), [first(), local("web-2", "BC", 10)]),
        "33.4%"
    );
}

#[test]
fn the_ceiling_itself_is_allowed() {
    assert_eq!(
        breach(overlap(), [local("web-1", "aaaaabbbbbbccccccc", 1)]),
        ""
    );
    assert_eq!(
        breach(overlap(), [local("web-1", "aaaaabbbbbbbccccccc", 1)]),
        "26.7%"
    );
}

#[test]
fn hints_that_kube_proxy_ignores_are_no_breach() {
    let slices = [local("web-1", "aaab", 1), slice_from("web-2", "a", 10)];
    assert_eq!(breach(Fixture::auto(), slices), "");
    assert_eq!(breach(Fixture::auto(), [local("web-1", "AB", 1)]), "");
}

#[test]
fn each_port_and_address_type_counts() {
    let even = || local("web-1", "abc", 1);
    let mut admin = local("web-2", "aabc", 10);
    admin["ports"][0]["name"] = "admin".into();
    assert_eq!(breach(overlap(), [even(), admin]), "33.4% on admin");
    let mut ipv6 = local("web-2", "aabc", 10);
    ipv6["addressType"] = "IPv6".into();
    for host in 0..4 {
        ipv6["endpoints"][host]["addresses"][0] = format!("fd00::{}", host + 1).into();
    }
    assert_eq!(breach(overlap(), [even(), ipv6]), "33.4%");
}

#[test]
fn a_region_has_its_own_ceiling_only_under_a_limit() {
    let regional = |limit| {
        let mut env = overlap();
        env.settings.region_overload = limit;
        env.objects.nodes.clear();
        for (zone, region) in [("a", "east"), ("b", "east"), ("c", "west")] {
            let mut node = node(zone, zone, 4);
            node["metadata"]["labels"]["topology.kubernetes.io/region"] = region.into();
            env.add(node);
        }
        env
    };
    assert_eq!(breach(regional(TWICE), [local("web-1", "aabbc", 1)]), "");
    assert_eq!(breach(regional(TWICE), [local("web-1", "aabc", 1)]), "50%");
    let default = regional(Settings::default().region_overload);
    assert_eq!(breach(default, [local("web-1", "abbaccc", 1)]), "");
    let default = regional(Settings::default().region_overload);
    assert_eq!(breach(default, [local("web-1", "aaaaabbbbbcc", 1)]), "100%");
}

#[test]
fn only_a_service_that_says_auto_must_name_every_zone() {
    let slices = || [local("web-1", "aabbC", 1)];
    assert_eq!(breach(overlap(), slices()), "");
    assert_eq!(breach(Fixture::auto(), slices()), "no c");
    let mut weighted = annotated("Auto");
    annotate(&mut weighted, "zonewise.dev/zone-weights", "a=1,b=1");
    assert_eq!(breach(Fixture::new(weighted), slices()), "no c");
}

#[test]
fn without_an_opt_in_or_known_capacity_there_is_no_breach() {
    let mut observing = overlap();
    observing.settings.mode = Mode::Observe;
    let mut unmeasured = overlap();
    unmeasured.add(zoneless_node("zoneless", 4));
    let left_to_kubernetes = json!({"spec": {"trafficDistribution": "PreferSameZone"}});
    let others = [left_to_kubernetes, annotated("Disabled")].map(Fixture::new);
    for env in [observing, unmeasured].into_iter().chain(others) {
        assert_eq!(breach(env, [local("web-1", "aabc", 1)]), "");
    }
}
