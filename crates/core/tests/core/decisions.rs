//! Tests decisions and their patches on small clusters.

mod breaches;
mod callers;
mod dead_pods;
mod empty_zones;
mod heuristics;
mod invalid;
mod isolation;
mod many_zones;
mod net_help;
mod net_switch;
mod own_zone;
mod picks;
mod resting;
mod spread;

use std::path::Path;

use serde_json::{Value, json};
use zonewise_files::{Objects, typed_slice};
use zonewise_hints::cluster::records::slice::{SliceRecord, service_of};
use zonewise_hints::cluster::store::{ClusterOptions, StoreRules, Writer};
use zonewise_hints::decide::input::stored::StoredHints;
use zonewise_hints::decide::{Decision, Snapshot, Verdict, decide};
use zonewise_hints::patch::patch;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::settings::{Mode, Settings};

use crate::builders::{self, Build as _, endpoint, node, service, zoneless_node};

/// A cluster in which each of zones a, b and c has one node of four cores.
struct Fixture {
    objects: Objects,
    settings: Settings,
    options: ClusterOptions,
}

impl Fixture {
    /// `changes` is a merge patch for the Service `shop/web`.
    #[expect(clippy::needless_pass_by_value, reason = "keeps call sites short")]
    fn new(changes: Value) -> Self {
        let mut env = Self {
            objects: Objects::default(),
            settings: Settings::default(),
            options: ClusterOptions::default(),
        };
        for zone in ["a", "b", "c"] {
            env.add(node(format!("node-{zone}"), zone, 4));
        }
        env.add(service("web").merged(&changes));
        env
    }

    fn auto() -> Self {
        Self::new(annotated("Auto"))
    }

    #[expect(clippy::needless_pass_by_value, reason = "keeps call sites short")]
    fn add(&mut self, object: Value) -> &mut Self {
        self.objects
            .add_text(Path::new("test"), &object.to_string())
            .unwrap();
        self
    }

    fn writer(&self) -> Writer {
        let mut options = self.options.clone();
        options.store.own_namespace = self.settings.own_namespace().map(str::to_owned);
        let mut writer = Writer::with_options(options);
        self.objects.apply(&mut writer, crate::now());
        writer
    }

    /// Decides on `slice` as an update of `old`.
    fn decide(&self, slice: &Value, old: Option<&Value>) -> Decision {
        let cluster = self.writer().cluster();
        let wire = typed_slice(slice).unwrap();
        let old = old.map(|old| typed_slice(old).unwrap());
        let service = service_of(&wire);
        let snapshot = Snapshot::take(&cluster, service.as_deref());
        let stored = StoredHints::of(&wire, old.as_ref());
        let sent = SliceRecord::read(&wire);
        decide(
            &snapshot,
            service.as_deref(),
            &sent,
            &stored,
            &self.settings,
        )
    }

    /// Verdict and reason, such as `Strip OptedOut`.
    fn verdict(&self, slice: &Value) -> String {
        let decision = self.decide(slice, None);
        format!("{} {}", decision.verdict().as_str(), decision.reason_str())
            .trim()
            .to_owned()
    }

    /// The hints of each endpoint after `slice` replaces `old`, such as `a b -`. A dash means no hint.
    fn stored_hints(&self, slice: &Value, old: Option<&Value>) -> String {
        let decision = self.decide(slice, old);
        let (typed, old) = (
            typed_slice(slice).unwrap(),
            old.map(|old| typed_slice(old).unwrap()),
        );
        let mut stored = slice.clone();
        if let Some(patch) = patch(&decision, &typed, old.as_ref(), None).finish() {
            let patch: json_patch::Patch = serde_json::from_slice(&patch).unwrap();
            json_patch::patch(&mut stored, &patch).unwrap();
        }
        let hint = |endpoint: &Value| match endpoint.pointer("/hints/forZones") {
            Some(zones) => zones
                .as_array()
                .unwrap()
                .iter()
                .map(|z| z["name"].as_str().unwrap())
                .collect(),
            None => "-".to_owned(),
        };
        let hints: Vec<String> = stored["endpoints"]
            .as_array()
            .unwrap()
            .iter()
            .map(hint)
            .collect();
        hints.join(" ")
    }
}

pub fn annotate(object: &mut Value, key: &str, value: &str) {
    *object = object.take().annotated(key, value);
}

fn annotated(mode: &str) -> Value {
    json!({}).mode(mode)
}

/// A slice of shop/web with one endpoint for each letter of `zones`. The letter is the zone; uppercase means not ready,
/// and `?` means no zone. Addresses start at `10.0.0.{first}`.
fn slice_from(name: &str, zones: &str, first: usize) -> Value {
    let endpoint = |(i, zone): (usize, char)| {
        let endpoint = endpoint(format!("10.0.0.{}", first + i)).ready(!zone.is_uppercase());
        let zone = (zone != '?').then(|| zone.to_lowercase().to_string());
        endpoint.with_some("/zone", zone)
    };
    builders::slice(name, "web", zones.chars().enumerate().map(endpoint))
}

fn slice(zones: &str) -> Value {
    slice_from("web-1", zones, 1)
}

fn hinted(mut slice: Value, hints: &str) -> Value {
    for (endpoint, zone) in slice["endpoints"]
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .zip(hints.split(' '))
    {
        endpoint["hints"] = json!({"forZones": [{"name": zone}]});
    }
    slice
}

#[test]
fn every_ready_endpoint_gets_one_hint_in_proportion_to_cpu() {
    assert_eq!(
        Fixture::auto().stored_hints(&slice("aaaabbbbc"), None),
        "a a a c b b b c c"
    );
}

#[test]
fn an_unready_endpoint_is_hinted_for_a_served_zone() {
    let env = Fixture::auto();
    let hints = |stored: &str| {
        let stored = hinted(slice("aabbccC"), stored);
        env.stored_hints(&slice("aabbccC"), Some(&stored))
    };
    assert_eq!(hints("a a b b c c b"), "a a b b c c b", "the stored one");
    assert_eq!(hints("a a b b c c x"), "a a b b c c c", "its own zone");
    assert_eq!(env.stored_hints(&slice("aabbccX"), None), "a a b b c c a");
    assert_eq!(
        env.stored_hints(&slice("aaabbccX"), None),
        "a a a b b c c b",
        "the zone with the highest load"
    );
    let none_ready = hinted(slice("ABC"), "a b c");
    assert_eq!(env.stored_hints(&none_ready, Some(&none_ready)), "- - -");
}

#[test]
fn unready_endpoints_get_served_zones_when_ports_differ() {
    let mut env = Fixture::auto();
    let mut grpc = slice_from("web-2", "abc", 11);
    grpc["ports"][0]["name"] = "grpc".into();
    env.add(hinted(grpc, "a b c"));
    let mut both = slice("aabbccC");
    let port = json!({"name": "grpc", "protocol": "TCP", "port": 9090});
    both["ports"].as_array_mut().expect("ports").push(port);
    let stored = hinted(both.clone(), "a a b b c c b");
    assert_eq!(env.stored_hints(&both, Some(&stored)), "a a b b c c b");
    // Only the other slice has ready endpoints, behind the other port.
    let waiting = slice("C");
    assert_eq!(env.stored_hints(&waiting, Some(&waiting)), "c");
}

#[test]
fn no_write_leaves_a_zone_with_only_unready_endpoints() {
    let mut env = Fixture::new(annotated("zonewise.dev/PreferZone"));
    env.add(hinted(slice_from("web-2", "A", 11), "a"));
    let stored = hinted(slice("c"), "a");
    let decision = env.decide(&slice("c"), Some(&stored));
    assert_eq!(decision.reason_str(), "SiblingsOutOfStep");
    let mut env = Fixture::new(annotated("zonewise.dev/PreferZone"));
    env.add(slice_from("web-2", "A", 11));
    assert_eq!(env.stored_hints(&slice("c"), Some(&stored)), "c");
}

#[test]
fn a_stripped_slice_does_not_get_back_the_hints_that_stripped_it() {
    let service = annotated("Auto")
        .annotated("zonewise.dev/heuristic", "Overlap")
        .annotated("zonewise.dev/zone-weights", "a=1,b=2,c=1");
    let write = |first: &Value| {
        let mut env = Fixture::new(service.clone());
        env.add(hinted(slice_from("web-2", "cacxa", 31), "b b b b b"));
        env.add(first.clone()).stored_hints(first, Some(first))
    };
    let stripped = slice("bacbaababbcacaabxaabac");
    let stored = "b c c b a a b a b b c a c a a b c a a b a c";
    assert!(write(&hinted(stripped.clone(), stored)).starts_with('-'));
    assert_ne!(write(&stripped), stored);
}

#[test]
fn too_few_endpoints_get_no_hints() {
    let env = Fixture::auto();
    assert_eq!(
        env.verdict(&slice("ab")),
        "Strip InsufficientNumberOfEndpoints"
    );
    assert_eq!(
        env.verdict(&slice("abca")),
        "Strip MinAllocationExceedsOverloadThreshold"
    );
    assert_eq!(env.stored_hints(&hinted(slice("ab"), "a b"), None), "- -");
}

#[test]
fn the_opt_in_determines_the_verdict() {
    let verdict = |service: Value| Fixture::new(service).verdict(&slice("abc"));
    assert_eq!(verdict(json!({})), "Untouched NotOptedIn");
    assert_eq!(verdict(annotated("auto")), "Hints");
    assert_eq!(verdict(annotated("Disabled")), "Strip OptedOut");
    assert_eq!(
        verdict(annotated("example.com/x")),
        "Untouched OtherHeuristic"
    );
    assert_eq!(verdict(annotated("")), "Untouched OtherHeuristic");
    assert_eq!(
        verdict(json!({"spec": {"trafficDistribution": "PreferSameZone"}})),
        "Untouched LeftToKubernetes"
    );
    assert_eq!(
        verdict(json!({"spec": {"trafficDistribution": "PreferClose"}})),
        "Untouched LeftToKubernetes"
    );
    assert_eq!(
        verdict(json!({"spec": {"trafficDistribution": "PreferSameNode"}})),
        "Untouched PreferSameNode"
    );
    let both = annotated("Disabled").distribution("PreferSameZone");
    assert_eq!(verdict(both), "Untouched OptedOut");
}

#[test]
fn services_are_untouched_if_kube_proxy_ignores_their_hints() {
    let verdict = |more: Value| Fixture::new(more.mode("Auto")).verdict(&slice("abc"));
    assert_eq!(
        verdict(json!({"spec": {"clusterIP": "None"}})),
        "Untouched Headless"
    );
    let proxy = json!({"metadata": {"labels": {"service.kubernetes.io/service-proxy-name": ""}}});
    assert_eq!(verdict(proxy), "Untouched OtherServiceProxy");
    let local = json!({"spec": {"internalTrafficPolicy": "Local"}});
    assert_eq!(verdict(local), "Untouched InternalTrafficPolicyLocal");
    let open = json!({"spec": {"internalTrafficPolicy": "Local", "ports": [{"port": 80, "nodePort": 30000}]}});
    assert_eq!(verdict(open), "Hints");
}

#[test]
fn orphaned_and_reserved_slices_are_untouched() {
    let mut env = Fixture::auto();
    let mut orphan = slice("abc");
    orphan["metadata"]["labels"] = json!({});
    assert_eq!(env.verdict(&orphan), "Untouched UnknownService");
    let mut unknown = slice("abc");
    unknown["metadata"]["labels"]["kubernetes.io/service-name"] = "missing".into();
    assert_eq!(env.verdict(&unknown), "Untouched UnknownService");
    let mut fqdn = slice("abc");
    fqdn["addressType"] = "FQDN".into();
    assert_eq!(env.verdict(&fqdn), "Untouched UnsupportedAddressType");
    env.settings.own_service = Some("shop/web".into());
    assert_eq!(env.verdict(&slice("abc")), "Untouched ReservedService");
    env.settings.mode = Mode::Off;
    assert_eq!(env.verdict(&slice("abc")), "Untouched ModeOff");
}

#[test]
fn an_endpoint_without_a_zone_uses_the_node_zone() {
    let env = Fixture::auto();
    let mut sent = slice("ab?");
    sent["endpoints"][2]["nodeName"] = "node-c".into();
    assert_eq!(env.stored_hints(&sent, None), "a b c");
    sent["endpoints"][2]["nodeName"] = "node-x".into();
    let decision = env.decide(&sent, None);
    assert_eq!(decision.verdict(), Verdict::Strip);
    assert!(
        decision.message().contains("10.0.0.3"),
        "{}",
        decision.message()
    );
}

#[test]
fn an_unready_endpoint_needs_no_zone() {
    let mut sent = slice("abc?");
    sent["endpoints"][3]["conditions"]["ready"] = false.into();
    assert_eq!(Fixture::auto().stored_hints(&sent, None), "a b c a");
}

#[test]
fn an_endpoint_in_a_zone_without_capacity_serves_another_zone() {
    let mut sent = slice("abx");
    assert_eq!(Fixture::auto().stored_hints(&sent, None), "a b c");
    sent["endpoints"][2]["zone"] = "No label value! Ever.".into();
    assert_eq!(Fixture::auto().stored_hints(&sent, None), "a b c");
}

#[test]
fn a_node_without_a_zone_strips_hints_and_is_reported() {
    let mut env = Fixture::auto();
    env.add(zoneless_node("node-x", 4));
    let decision = env.decide(&slice("abc"), None);
    assert_eq!(
        decision
            .reason
            .as_ref()
            .map(zonewise_hints::planner::reason::Reason::as_str),
        Some("InsufficientNodeInfo")
    );
    assert!(
        decision.message().contains("node-x"),
        "{}",
        decision.message()
    );
}

#[test]
fn an_address_in_two_slices_counts_once() {
    let mut env = Fixture::auto();
    // While it moves, 10.0.0.3 is in both slices. That makes three endpoints, not four.
    env.add(hinted(slice_from("web-2", "c", 3), "c"));
    assert_eq!(env.stored_hints(&slice("abc"), None), "a b c");
    let mut twice = slice("abcc");
    twice["endpoints"][3]["addresses"][0] = "10.0.0.3".into();
    assert_eq!(env.stored_hints(&twice, None), "a b c c");
}

#[test]
fn slices_with_shared_endpoints_are_stripped_together() {
    for mode in ["zonewise.dev/Overlap", "zonewise.dev/PreferZone"] {
        let mut env = Fixture::new(annotated(mode));
        env.objects.nodes.clear();
        env.add(node("node-a", "a", 4));
        env.add(node("node-b", "b", 4));
        // No plan fits the second port, so this slice gets no hints.
        let mut both = slice("aab");
        both["metadata"]["name"] = "web-both".into();
        let grpc = json!({"name": "grpc", "protocol": "TCP", "port": 9090});
        both["ports"].as_array_mut().expect("ports").push(grpc);
        env.add(both.clone());
        let http = slice("aabb");
        assert_eq!(env.verdict(&http), "Strip PortOverloaded", "{mode}");
        env.add(hinted(http, "a a b b"));
        assert_eq!(env.verdict(&both), "Strip PortOverloaded", "{mode}");
    }
}

#[test]
fn a_slice_whose_only_ready_endpoint_is_hidden_gets_no_hints() {
    let mut hidden = slice("aA");
    hidden["endpoints"][1]["addresses"][0] = "10.0.0.1".into();
    assert_eq!(Fixture::auto().stored_hints(&hidden, None), "- -");
}

#[test]
fn the_last_non_terminating_duplicate_in_a_slice_counts() {
    let env = Fixture::auto();
    let duplicated = |zones: &str, unready: &[usize], terminating: &[usize]| {
        let mut slice = slice(zones);
        slice["endpoints"][3]["addresses"][0] = "10.0.0.1".into();
        for &index in unready {
            slice["endpoints"][index]["conditions"] = json!({"ready": false});
        }
        for &index in terminating {
            slice["endpoints"][index]["conditions"] = json!({"ready": true, "terminating": true});
        }
        slice
    };
    // The hidden duplicate does not count. That leaves two endpoints for three zones.
    assert_eq!(
        env.verdict(&duplicated("abca", &[3], &[])),
        "Strip InsufficientNumberOfEndpoints"
    );
    assert_eq!(
        env.stored_hints(&duplicated("abca", &[0], &[]), None),
        "a b c a"
    );
    // Every ready endpoint gets a hint, even a hidden duplicate.
    assert_eq!(
        env.stored_hints(&duplicated("bbca", &[], &[]), None),
        "a b c a"
    );
    assert_eq!(
        env.stored_hints(&duplicated("abcaa", &[3], &[]), None),
        "b b c a a"
    );
    // A non-terminating duplicate wins. If all terminate, the first wins.
    assert_eq!(
        env.stored_hints(&duplicated("abcc", &[], &[0, 3]), None),
        "a b c a"
    );
    assert_eq!(
        env.stored_hints(&duplicated("abcc", &[], &[3]), None),
        "a b c a"
    );
}

#[test]
fn a_slice_without_a_usable_port_is_not_counted_or_hinted() {
    let mut env = Fixture::auto();
    let mut portless = hinted(slice_from("web-2", "ccc", 11), "c c c");
    portless["ports"] = Value::Null;
    env.add(portless.clone());
    assert_eq!(
        env.verdict(&slice("ab")),
        "Strip InsufficientNumberOfEndpoints"
    );
    env.add(slice("abc"));
    assert_eq!(env.stored_hints(&portless, None), "- - -");
}

#[test]
fn each_port_must_meet_the_minima() {
    let mut env = Fixture::auto();
    let mut metrics = slice_from("web-2", "abc", 11);
    metrics["ports"] = json!([{"name": "metrics", "protocol": "TCP", "port": 9090}]);
    env.add(metrics.clone());
    assert_eq!(env.verdict(&slice("abc")), "Hints");
    let mut in_one_zone = slice_from("web-2", "aaa", 11);
    in_one_zone["ports"] = metrics["ports"].clone();
    let mut env = Fixture::auto();
    env.add(in_one_zone.clone());
    assert_eq!(env.stored_hints(&slice("abbbcc"), None), "a b b a c c");
    assert_eq!(env.stored_hints(&in_one_zone, None), "a b c");
    let mut too_few = slice_from("web-2", "aa", 11);
    too_few["ports"] = metrics["ports"].clone();
    let mut env = Fixture::auto();
    env.add(too_few);
    assert_eq!(env.verdict(&slice("abbbcca")), "Strip PortBelowMinimum");
    // A port with the same name but another number belongs to the same port set.
    let mut renumbered = slice_from("web-4", "c", 31);
    renumbered["ports"][0]["port"] = 8081.into();
    assert_eq!(
        Fixture::auto()
            .add(renumbered)
            .stored_hints(&slice("ab"), None),
        "a b"
    );
}

#[test]
fn a_slice_is_planned_around_its_siblings_hints() {
    let mut env = Fixture::auto();
    // web-2 has more hints for a and b than a plan for both slices would give it.
    env.add(hinted(slice_from("web-2", "aabb", 11), "a a b b"));
    assert_eq!(env.stored_hints(&slice("aabbcc"), None), "a c b b c c");
    let hints = env.stored_hints(&slice("ccaaab"), None);
    assert_eq!(
        hints.matches('c').count(),
        3,
        "{hints}: all that c needs must come from this slice"
    );
}

#[test]
fn a_slice_is_stripped_until_conflicting_siblings_are_written() {
    let in_b = slice_from("web-2", "bbbbbb", 11);
    let mut env = Fixture::auto();
    env.add(hinted(in_b.clone(), "b b b b b b"));
    assert_eq!(env.verdict(&slice("abc")), "Strip SiblingsOutOfStep");
    let mut env = Fixture::auto();
    env.add(slice("abc"));
    let replanned = env.stored_hints(&in_b, Some(&hinted(in_b.clone(), "b b b b b b")));
    assert_eq!(replanned, "c a c b b b");
    env.add(hinted(in_b, &replanned));
    assert_eq!(env.stored_hints(&slice("abc"), None), "a a c");
}

#[test]
fn an_address_with_two_port_numbers_counts_twice() {
    let mut env = Fixture::auto();
    // This happens in a rollout of hostNetwork pods. kube-proxy sends traffic to each port number.
    env.add(hinted(
        slice_from("web-2", "aaabbbccc", 1),
        "a a a b b b c c c",
    ));
    let mut renumbered = slice("aaa");
    renumbered["ports"][0]["port"] = 8081.into();
    let hints = env.stored_hints(&renumbered, None);
    let mut zones: Vec<&str> = hints.split(' ').collect();
    zones.sort_unstable();
    assert_eq!(zones, ["a", "b", "c"]);
}

#[test]
fn an_unhinted_duplicate_on_another_port_does_not_hide_a_conflict() {
    let mut env = Fixture::auto();
    env.add(hinted(slice_from("web-2", "bbbbbb", 11), "b b b b b b"));
    let mut unhinted = slice_from("web-3", "bbbbbb", 11);
    unhinted["ports"] = json!([{"name": "metrics", "protocol": "TCP", "port": 9090}]);
    env.add(unhinted);
    assert_eq!(env.verdict(&slice("abc")), "Strip SiblingsOutOfStep");
}

#[test]
fn a_slice_does_not_wait_for_ports_that_it_does_not_have() {
    let mut others = hinted(slice_from("web-2", "bbbbbb", 11), "b b b b b b");
    others["ports"] = json!([{"name": "metrics", "protocol": "TCP", "port": 9090}]);
    let mut env = Fixture::auto();
    env.add(others);
    assert_eq!(env.stored_hints(&slice("abc"), None), "a b c");
}

#[test]
fn an_endpoint_that_moves_to_another_slice_keeps_its_hint() {
    let mut env = Fixture::auto();
    env.add(hinted(
        slice_from("web-2", "aaaaabbbbccccc", 11),
        "c a a a a b b b b c c c c c",
    ));
    let mut moving = slice("a");
    moving["endpoints"][0]["addresses"] = json!(["10.0.0.11"]);
    assert_eq!(env.stored_hints(&moving, None), "c");
    // kube-proxy may pick either duplicate, so their hints must agree.
    let stored = hinted(moving.clone(), "a");
    assert_eq!(env.stored_hints(&moving, Some(&stored)), "c");
}

#[test]
fn a_slice_without_ready_endpoints_gets_no_hints_if_no_plan_exists() {
    let mut env = Fixture::auto();
    env.add(hinted(slice_from("web-2", "aaab", 11), "a a a b"));
    assert_eq!(
        env.stored_hints(&slice("BBB"), Some(&hinted(slice("BBB"), "b b b"))),
        "- - -"
    );
}

#[test]
fn auto_waits_for_siblings_with_multi_zone_hints() {
    let mut several = hinted(slice_from("web-2", "abc", 11), "a b c");
    several["endpoints"][0]["hints"]["forZones"] = json!([{"name": "a"}, {"name": "b"}]);
    let mut env = Fixture::auto();
    env.add(several.clone());
    assert_eq!(env.verdict(&slice("abc")), "Strip SiblingsOutOfStep");
    let mut env = Fixture::auto();
    env.add(slice("abc"));
    assert_eq!(env.stored_hints(&several, Some(&several)), "a b c");
}

#[test]
fn a_sibling_hint_for_a_removed_zone_does_not_strip_the_slice() {
    let mut env = Fixture::auto();
    // The zone of the third endpoint has no node any more.
    env.add(hinted(slice_from("web-2", "abx", 11), "a b x"));
    assert_eq!(env.stored_hints(&slice("abcabcc"), None), "a b c a b c c");
}

#[test]
fn stored_hints_survive_an_update_that_omits_them() {
    let env = Fixture::auto();
    let sent = slice("aaaaaaaabbbbbbbccccccc");
    let (fresh, kept) = (
        "a a a a a a a a b b b b b b b c c c c c c c",
        "c a a a a a a a b b b b b b b c c c c c c c",
    );
    let stored = hinted(sent.clone(), kept);
    assert_eq!(env.stored_hints(&sent, None), fresh);
    assert_eq!(env.stored_hints(&sent, Some(&stored)), kept);
    // A new pod that reuses the address is a new endpoint.
    let mut replaced = sent;
    replaced["endpoints"][0]["targetRef"] = json!({"kind": "Pod", "uid": "new"});
    assert_eq!(env.stored_hints(&replaced, Some(&stored)), fresh);
}

#[test]
fn differs_detects_every_deviation_from_the_decision() {
    let env = Fixture::auto();
    let is_applied = |slice: &Value| {
        let record = SliceRecord::read(&typed_slice(slice).unwrap());
        !env.decide(slice, Some(slice)).differs(&record)
    };
    let right = hinted(slice("abcA"), "a b c a");
    assert!(is_applied(&right));
    assert!(!is_applied(&slice("abcA")), "no hints");
    let unserved = hinted(slice("abcA"), "a b c x");
    assert!(
        !is_applied(&unserved),
        "a zone that no ready endpoint serves"
    );
    let mut for_node = right.clone();
    for_node["endpoints"][0]["hints"]["forNodes"] = json!([{"name": "node-a"}]);
    assert!(!is_applied(&for_node), "a hint for a node");
    assert!(is_applied(&slice("ab")), "too few endpoints, and no hints");
    assert!(
        !is_applied(&hinted(slice("ab"), "a b")),
        "too few endpoints"
    );
}

#[test]
fn the_number_of_port_groups_is_limited() {
    let mut env = Fixture::auto();
    let ports = |range: std::ops::Range<u32>| -> Value {
        let port = |n| json!({"name": format!("p{n}"), "protocol": "TCP", "port": 1});
        range.map(port).collect()
    };
    for n in 0..257 {
        let mut sibling = slice_from(&format!("web-{}", n + 2), "", 11);
        sibling["ports"] = ports(n..n + 1);
        env.add(sibling);
    }
    assert_eq!(env.verdict(&slice("abc")), "Strip TooManyPorts");
    let mut env = Fixture::auto();
    let mut wide = slice_from("web-2", "abc", 11);
    wide["ports"] = ports(0..20_000);
    env.add(wide);
    let mut other = slice("abc");
    other["ports"] = ports(10_000..30_000);
    assert_eq!(env.verdict(&other), "Hints", "three sets of ports");
}

#[test]
fn without_a_decision_the_stored_hints_are_restored() {
    let mut env = Fixture::auto();
    let mut malformed = slice_from("web-2", "abc", 11);
    malformed["endpoints"][0]["conditions"]["ready"] = "yes".into();
    env.add(malformed);
    let stored = hinted(slice("abc"), "b c a");
    assert_eq!(env.verdict(&slice("abc")), "Kept UnreadableObject");
    assert_eq!(env.stored_hints(&slice("abc"), Some(&stored)), "b c a");
    assert_eq!(env.stored_hints(&slice("abcA"), Some(&stored)), "b c a a");
    // The new endpoint would have no hint, which makes kube-proxy ignore all hints.
    assert_eq!(env.stored_hints(&slice("abca"), Some(&stored)), "- - - -");
}

#[test]
fn an_unsynced_replica_keeps_the_stored_hints() {
    let cluster = Writer::new(StoreRules::default()).cluster();
    let sent = typed_slice(&slice("abc")).unwrap();
    let snapshot = Snapshot::take(&cluster, Some("shop/web"));
    let decision = decide(
        &snapshot,
        Some("shop/web"),
        &SliceRecord::read(&sent),
        &StoredHints::AsSent,
        &Settings::default(),
    );
    assert_eq!(
        (decision.verdict(), decision.reason.map(|r| r.as_str())),
        (Verdict::Kept, Some("NotSynced"))
    );
}

#[test]
fn weights_that_follow_the_load_ignore_a_node_without_a_zone() {
    for (heuristic, weights_from, verdict) in [
        ("Overlap", "load", "Hints"),
        ("Overlap", "capacity", "Strip InsufficientNodeInfo"),
        ("Auto", "load", "Strip InsufficientNodeInfo"),
    ] {
        let web = service("web").annotated("zonewise.dev/heuristic", heuristic);
        let mut env = Fixture::new(web.annotated("zonewise.dev/weights-from", weights_from));
        env.add(zoneless_node("node-x", 4));
        assert_eq!(
            env.verdict(&slice("abc")),
            verdict,
            "{heuristic}, {weights_from}"
        );
    }
}
