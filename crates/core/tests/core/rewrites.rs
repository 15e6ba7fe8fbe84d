//! Which slices Kubernetes' controller rewrites. The cluster tests compare the rule with its real requests.

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::cluster::records::rewrites::{Rewrites, rewritten};
use zonewise_hints::cluster::store::changes::Subscriber;
use zonewise_hints::cluster::store::{Cluster, StoreRules};
use zonewise_hints::planner::capacity::Measure;

use crate::builders::{self, Build as _, service, slice};
use crate::now;

fn node(zone: &str, cpu: &str) -> Value {
    builders::node(format!("node-{zone}"), zone, cpu)
}

/// Reads `ZONE:HINTS`, where each letter of the hints is a zone, `@` is a hint for the endpoint's node, and `!` means
/// that the endpoint is not ready.
fn endpoint((index, text): (usize, &str)) -> Value {
    let (zone, hints) = text.split_once(':').expect("a colon");
    let endpoint = builders::endpoint(format!("10.0.{}.{}", index / 256, index % 256))
        .in_zone(zone)
        .on_node("node")
        .ready(!hints.contains('!'))
        .hinted(hints.chars().filter(char::is_ascii_lowercase));
    if hints.contains('@') {
        return endpoint.hinted_for_nodes(["node"]);
    }
    endpoint
}

/// The Service `shop/web` in the equal zones a, b and c. `|` separates its slices, which are named 0, 1 and so on.
fn objects(settings: &str, slices: &str) -> Objects {
    let mut service = service("web");
    for word in settings.split_whitespace() {
        service = if word.starts_with("Prefer") {
            service.distribution(word)
        } else {
            service.mode(word)
        };
    }
    let slice = |(index, text): (usize, &str)| {
        let endpoints = text.split_whitespace().enumerate().map(endpoint);
        slice(index, "web", endpoints)
            .by_controller()
            .without("/ports")
    };
    Objects {
        nodes: ["a", "b", "c"].map(|zone| node(zone, "4")).into(),
        namespaces: Vec::new(),
        services: vec![service],
        slices: slices.split('|').enumerate().map(slice).collect(),
    }
}

fn rewritten_in(cluster: &Cluster) -> String {
    let state = cluster.service("shop/web").unwrap();
    let service = state.service.as_ref().unwrap();
    let slices = rewritten(service, &state.slices, &cluster.kubernetes_capacity());
    let mut names: Vec<&str> = slices.iter().map(|slice| &*slice.name).collect();
    names.sort_unstable();
    names.join(" ")
}

fn rewritten_of(objects: &Objects) -> String {
    rewritten_in(&objects.load(StoreRules::default(), now()).cluster())
}

const OWN: &str = "a:a b:b c:c";

#[test]
fn each_setting_accepts_other_hints() {
    for (settings, slices, expected) in [
        ("", "a:a | b: | c:c! | a:@", "0 2 3"),
        ("zonewise.dev/Overlap", OWN, "0"),
        ("PreferSameZone", "a:a b:c! : | a:b | a:ab | a:", "1 2 3"),
        ("PreferClose", "a:a@ | :a | b:b", "0 1"),
        ("PreferSameNode", "a:a@ | b:b | c:a@", "1 2"),
        ("zonewise.dev/Overlap PreferClose", OWN, ""),
        ("Auto", OWN, ""),
        ("auto", "a:a a:b a:c b:ab! | c:!", ""),
        ("Auto PreferClose", "a:a a:b a:c", ""),
        ("Auto", "a:a b:b c:", "0"),
        ("Auto", "a:a b:b c:d", "0"),
        ("Auto", "a:a b:b c:bc", "0"),
        // Four endpoints have no allocation.
        ("Auto", "a:a b:b c:c | a:", "0"),
        // Seven endpoints may name each zone three times.
        ("Auto", "a:a a:ab a:ac b:b b:b c:c c:c", ""),
        ("Auto", "a:a a:a a:a b:ab b:b c:c c:c", "0"),
        // A slice that is rewritten leaves its part of the allocation to the next.
        ("Auto", "a:a a:a | a:a | b:b b:b c:c", "1"),
        ("Auto", "a:a a:a a:a | a:a b:b c:c", "0"),
        ("Auto", "a:a b:b | :c", ""),
        ("Auto", "a:a b:b | :", "0 1"),
    ] {
        let found = rewritten_of(&objects(settings, slices));
        assert_eq!(found, expected, "{settings}: {slices}");
    }
}

#[test]
fn address_types_are_separate_and_other_managers_do_not_count() {
    let mut objects = objects("Auto", &format!("{OWN} | a:a | a:a"));
    objects.slices[1]["addressType"] = "IPv6".into();
    objects.slices[2]["metadata"]["labels"]["endpointslice.kubernetes.io/managed-by"] =
        "mesh".into();
    assert_eq!(rewritten_of(&objects), "1");
}

#[test]
fn auto_adds_hints_exactly_when_the_topology_cache_does() {
    for line in include_str!("../../../hints/tests/vectors/auto-allocations.jsonl").lines() {
        let vector: Value = serde_json::from_str(line).unwrap();
        let entries = |key: &str| vector[key].as_object().unwrap().iter();
        let endpoints = entries("endpoints").map(|(zone, count)| {
            format!("{zone}: ").repeat(count.as_u64().unwrap().try_into().unwrap())
        });
        let mut objects = objects("Auto", &endpoints.collect::<String>());
        let nodes = entries("milliCPU").map(|(zone, cpu)| node(zone, &format!("{cpu}m")));
        objects.nodes = nodes.collect();
        let is_hinted = vector["upstream"]["outcome"] == "hints";
        assert_eq!(rewritten_of(&objects) == "0", is_hinted, "{line}");
    }
}

#[test]
fn the_controller_counts_nodes_without_the_settings_of_zonewise() {
    let mut rules = StoreRules::default();
    rules.nodes.excluded_labels.clear();
    rules.nodes.selector = Some(Selector::parse("topology.kubernetes.io/zone!=d").unwrap());
    rules.nodes.capacity.measure = Measure::Nodes;
    let mut objects = objects("Auto", OWN);
    let mut writer = objects.load(rules, now());
    let cluster = writer.cluster();
    cluster.changes().subscribe(Subscriber::Status, || ());
    let mut with = |change: &dyn Fn(&mut Vec<Value>)| {
        objects.nodes = ["a", "b", "c"].map(|zone| node(zone, "4")).into();
        change(&mut objects.nodes);
        objects.apply(&mut writer, now());
        rewritten_in(&cluster)
    };
    assert_eq!(with(&|nodes| nodes.push(node("d", "4"))), "0");
    assert!(cluster.changes().take(Subscriber::Status).capacity);
    assert_eq!(with(&|nodes| nodes[0] = node("a", "40")), "0");
    let control_plane = |nodes: &mut Vec<Value>| {
        nodes.push(node("e", "4"));
        nodes[3]["metadata"]["labels"]["node-role.kubernetes.io/master"] = "".into();
    };
    assert_eq!(with(&control_plane), "");
    // zonewise keeps the zone for a grace period.
    assert_eq!(
        with(&|nodes| nodes[0]["metadata"]["labels"] = json!({})),
        "0"
    );
}

#[test]
fn a_rewrite_is_avoidable_if_auto_would_accept_the_same_hints() {
    for (settings, slices, expected) in [
        ("", "a:a b:b | c:c", (2, 2)),
        ("Auto", OWN, (0, 0)),
        ("", "a:a b:b", (1, 0)),
        ("PreferClose", "a:a a:b a:c", (1, 0)),
    ] {
        let writer = objects(settings, slices).load(StoreRules::default(), now());
        let services = ["shop/web", "shop/absent"].into_iter();
        let total: Rewrites = services.map(|it| writer.cluster().rewrites(it)).collect();
        assert_eq!((total.slices, total.avoidable), expected, "{slices}");
    }
}
