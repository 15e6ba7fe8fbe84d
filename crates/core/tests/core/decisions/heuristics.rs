//! Tests heuristics, thresholds, zone weights and opt-in precedence.

use std::collections::BTreeMap;

use zonewise_hints::planner::auto::Origin;
use zonewise_hints::planner::evaluation::Evaluation;
use zonewise_hints::planner::zone_set::ZoneSet;

use super::*;

const SAME_ZONE: &str = "PreferSameZone";

/// A cluster whose Service is opted in through `--traffic-distribution`.
fn by_distribution() -> Fixture {
    let mut env = Fixture::new(json!({"spec": {"trafficDistribution": SAME_ZONE}}));
    env.settings.traffic_distribution = Some(Heuristic::Overlap);
    env
}

fn overlap() -> Fixture {
    Fixture::new(annotated("zonewise.dev/Overlap"))
}

/// A cluster whose Service uses Auto and also has `annotations`.
#[expect(clippy::needless_pass_by_value, reason = "keeps call sites short")]
fn auto_with(annotations: Value) -> Fixture {
    Fixture::new(annotated("Auto").merged(&json!({"metadata": {"annotations": annotations}})))
}

#[expect(clippy::needless_pass_by_value, reason = "keeps call sites short")]
fn namespace(annotations: Value) -> Value {
    json!({"kind": "Namespace", "metadata": {"name": "shop", "annotations": annotations}})
}

#[test]
fn overlap_shares_endpoints_if_auto_has_no_plan() {
    let hints = overlap().stored_hints(&slice("aaaabbbbccc"), None);
    let serving = |zone: char| hints.split(' ').filter(|hint| hint.contains(zone)).count();
    assert_eq!(hints.split(' ').count(), 11);
    assert!(hints.split(' ').all(|hint| hint != "-"), "{hints}");
    assert!(('a'..='c').all(|zone| serving(zone) >= 4), "{hints}");
}

#[test]
fn overlap_uses_the_auto_plan_if_it_is_as_good() {
    for zones in ["aabbcc", "aabbccc", "aaabbcc"] {
        let own = zones
            .chars()
            .map(String::from)
            .collect::<Vec<_>>()
            .join(" ");
        assert_eq!(overlap().stored_hints(&slice(zones), None), own);
    }
}

#[test]
fn overlap_is_idempotent() {
    for zones in [
        "aaaabbbbccc",
        "aabbc",
        "ab",
        "aab",
        "aaabbbc",
        "aabc",
        "aaaab",
    ] {
        let sent = slice(zones);
        let hints = overlap().stored_hints(&sent, None);
        let stored = with_hints(sent.clone(), &hints);
        assert_eq!(
            overlap().stored_hints(&sent, Some(&stored)),
            hints,
            "{zones}"
        );
    }
}

/// Sets hints, given in the format of `stored_hints`.
fn with_hints(mut slice: Value, hints: &str) -> Value {
    let endpoints = slice["endpoints"].as_array_mut().unwrap().iter_mut();
    for (endpoint, hint) in endpoints.zip(hints.split(' ')) {
        if hint == "-" {
            endpoint.as_object_mut().unwrap().remove("hints");
            continue;
        }
        endpoint["hints"] = builders::hints(hint.chars());
    }
    slice
}

#[test]
fn kubernetes_hints_under_the_ceiling_are_kept() {
    let kubernetes = hinted(slice("ab"), "a b");
    assert_eq!(
        by_distribution().stored_hints(&kubernetes, Some(&kubernetes)),
        "a b"
    );
    // With a single endpoint, hints have no effect, so Kubernetes' hints can stay.
    let one = hinted(slice("a"), "a");
    assert_eq!(
        by_distribution().verdict(&one),
        "Untouched NoBetterThanNone"
    );
    assert_eq!(overlap().verdict(&one), "Strip NoBetterThanNone");
}

#[test]
fn an_overlap_plan_is_stable_when_split_across_slices() {
    let mut env = overlap();
    let plan = env.stored_hints(&slice("aaaabbbbccc"), None);
    let hints: Vec<&str> = plan.split(' ').collect();
    let (first, second) = (slice("aaaabb"), slice_from("web-2", "bbccc", 7));
    env.add(with_hints(second, &hints[6..].join(" ")));
    let stored = with_hints(first.clone(), &hints[..6].join(" "));
    env.add(stored.clone());
    assert_eq!(
        env.stored_hints(&first, Some(&stored)),
        hints[..6].join(" ")
    );
}

#[test]
fn prefer_zone_hints_own_zones_or_none() {
    let env = Fixture::new(annotated("zonewise.dev/PreferZone"));
    assert_eq!(env.stored_hints(&slice("aabbccc"), None), "a a b b c c c");
    assert_eq!(env.stored_hints(&slice("ab"), None), "a b");
    assert_eq!(env.verdict(&slice("aab")), "Strip OwnZonesOverloaded");
    assert_eq!(env.stored_hints(&slice("abx"), None), "a b c");
}

#[test]
fn overlap_needs_a_plan_of_auto_or_of_prefer_zone_above_eight_zones() {
    let mut env = overlap();
    for zone in ["d", "e", "f", "g", "h", "i"] {
        env.add(node(format!("node-{zone}"), zone, 4));
    }
    assert_eq!(env.verdict(&slice("aaaaaaab")), "Strip TooManyZones");
    assert_eq!(env.stored_hints(&slice("abc"), None), "a b c");
    assert_eq!(
        env.stored_hints(&slice("abcdefghi"), None),
        "a b c d e f g h i"
    );
}

#[test]
fn a_service_can_override_the_threshold() {
    let threshold = |value: &str| {
        auto_with(json!({"zonewise.dev/overload-threshold": value})).verdict(&slice("aabc"))
    };
    assert_eq!(threshold("0.333334"), "Hints");
    assert_eq!(
        threshold("0.333333"),
        "Strip MinAllocationExceedsOverloadThreshold"
    );
}

#[test]
fn weights_replace_cpu_and_unweighted_zones_use_all_endpoints() {
    let env = auto_with(json!({"zonewise.dev/zone-weights": "a=3,b=1"}));
    assert_eq!(env.stored_hints(&slice("aabc"), None), "ac ac bc ac");
    let alone = auto_with(json!({"zonewise.dev/zone-weights": "b=1"}));
    assert_eq!(alone.stored_hints(&slice("aab"), None), "abc abc abc");
}

#[test]
fn an_invalid_annotation_keeps_harmless_hints_and_is_reported() {
    for (key, value, expected) in [
        ("zonewise.dev/overload-threshold", "20", "\"20\""),
        ("zonewise.dev/overload-threshold", "10", "10% or 1000%"),
        ("zonewise.dev/zone-weights", "a:3", "ZONE=WEIGHT"),
        ("zonewise.dev/zone-weights", "a=1,nowhere=2", "a, b, c"),
        (
            "service.kubernetes.io/topology-mode",
            "zonewise.dev/Overlaps",
            "zonewise.dev/Overlap or",
        ),
    ] {
        let env = auto_with(json!({key: value}));
        let stored = hinted(slice("aabbc"), "b b b b b");
        assert_eq!(
            env.stored_hints(&slice("aabbc"), Some(&stored)),
            "b b b b b"
        );
        let decision = env.decide(&slice("aabbc"), Some(&stored));
        assert_eq!(
            (decision.verdict(), decision.reason_str()),
            (Verdict::Kept, "InvalidAnnotation")
        );
        let message = decision.message();
        assert!(
            message.contains(key) && message.contains(expected),
            "{message}"
        );
        assert!(message.starts_with("Service shop/web "), "{message}");
    }
}

#[test]
fn invalid_annotations_are_ignored_without_an_opt_in() {
    let service = json!({"metadata": {"annotations": {"zonewise.dev/zone-weights": "?"}}});
    assert_eq!(
        Fixture::new(service).verdict(&slice("abc")),
        "Untouched NotOptedIn"
    );
}

#[test]
fn services_inherit_and_can_override_namespace_annotations() {
    let in_namespace = |service: Value, annotations: Value| {
        let mut env = Fixture::new(service);
        env.add(namespace(annotations));
        env.verdict(&slice("aabc"))
    };
    let auto = || json!({"zonewise.dev/heuristic": "Auto"});
    let overlap = || json!({"service.kubernetes.io/topology-mode": "zonewise.dev/Overlap"});
    let stripped = "Strip MinAllocationExceedsOverloadThreshold";
    assert_eq!(in_namespace(json!({}), auto()), stripped);
    assert_eq!(in_namespace(json!({}), overlap()), "Hints");
    assert_eq!(in_namespace(annotated("Auto"), overlap()), stripped);
    assert_eq!(
        in_namespace(annotated("Disabled"), overlap()),
        "Strip OptedOut"
    );
    let distributed = json!({"spec": {"trafficDistribution": SAME_ZONE}});
    assert_eq!(in_namespace(distributed.clone(), auto()), stripped);
    let left = "Untouched LeftToKubernetes";
    assert_eq!(in_namespace(distributed.clone(), overlap()), left);
    assert_eq!(in_namespace(distributed.clone(), json!({})), left);
    let disabled = json!({"service.kubernetes.io/topology-mode": "Disabled"});
    assert_eq!(in_namespace(distributed, disabled), left);
    let threshold = auto().merged(&json!({"zonewise.dev/overload-threshold": "0.4"}));
    assert_eq!(in_namespace(json!({}), threshold.clone()), "Hints");
    let own = json!({"metadata": {"annotations": {"zonewise.dev/overload-threshold": "0.1"}}});
    assert_eq!(in_namespace(own, threshold), stripped);
    let unknown = json!({"service.kubernetes.io/topology-mode": "zonewise.dev/x"});
    assert_eq!(in_namespace(json!({}), unknown), "Kept InvalidAnnotation");
}

#[test]
fn the_mode_of_a_service_can_only_lower_that_of_its_namespace_or_the_flag() {
    use Mode::{Active, Observe, Off};
    for (flag, inherited, own, expected) in [
        (Active, None, "Off", (Verdict::Untouched, Off)),
        (Active, None, "Observe", (Verdict::Hints, Observe)),
        (Active, None, "Active", (Verdict::Hints, Active)),
        (Observe, None, "Active", (Verdict::Hints, Observe)),
        (Observe, Some("Active"), "Active", (Verdict::Hints, Active)),
        (Observe, Some("Active"), "Off", (Verdict::Untouched, Off)),
        (Active, Some("Observe"), "Active", (Verdict::Hints, Observe)),
        (Active, Some("Off"), "Observe", (Verdict::Untouched, Off)),
        (Off, None, "Active", (Verdict::Untouched, Off)),
        (Active, Some("Obsrve"), "Off", (Verdict::Untouched, Off)),
        (Active, Some("Off"), "Of", (Verdict::Untouched, Off)),
        (Active, None, "Of", (Verdict::Kept, Active)),
        (Active, Some("Observe"), "Of", (Verdict::Kept, Observe)),
    ] {
        let mut env = Fixture::auto();
        env.settings.mode = flag;
        env.add(namespace(json!({"zonewise.dev/mode": inherited})));
        crate::decisions::annotate(&mut env.objects.services[0], "zonewise.dev/mode", own);
        let decision = env.decide(&slice("abc"), None);
        let found = (decision.verdict(), decision.mode);
        assert_eq!(found, expected, "{flag:?} {inherited:?} {own}");
    }
}

#[test]
fn the_namespace_mode_overrides_the_flag_unless_the_flag_is_off() {
    let mode = |flag: Mode, annotation: &str| {
        let mut env = Fixture::auto();
        env.settings.mode = flag;
        env.add(namespace(json!({"zonewise.dev/mode": annotation})));
        let decision = env.decide(&slice("abc"), None);
        (decision.verdict(), decision.reason_str(), decision.mode)
    };
    assert_eq!(
        mode(Mode::Active, "Observe"),
        (Verdict::Hints, "", Mode::Observe)
    );
    assert_eq!(
        mode(Mode::Observe, "Active"),
        (Verdict::Hints, "", Mode::Active)
    );
    assert_eq!(
        mode(Mode::Active, "Off"),
        (Verdict::Untouched, "ModeOff", Mode::Off)
    );
    assert_eq!(
        mode(Mode::Off, "Active"),
        (Verdict::Untouched, "ModeOff", Mode::Off)
    );
    let (verdict, reason, _) = mode(Mode::Active, "on");
    assert_eq!((verdict, reason), (Verdict::Kept, "InvalidAnnotation"));
}

#[test]
fn the_default_mode_opts_in_unannotated_services() {
    let mut env = Fixture::new(json!({}));
    env.settings.default_mode = Some(Heuristic::PreferZone);
    assert_eq!(env.stored_hints(&slice("ab"), None), "a b");
    let mut disabled = Fixture::new(annotated("Disabled"));
    disabled.settings.default_mode = Some(Heuristic::PreferZone);
    assert_eq!(disabled.verdict(&slice("ab")), "Strip OptedOut");
}

#[test]
fn the_flag_sets_the_heuristic_for_a_traffic_distribution() {
    let mut env = by_distribution();
    assert_eq!(env.verdict(&slice("aabc")), "Hints");
    env.settings.traffic_distribution = Some(Heuristic::Auto);
    assert_eq!(
        env.verdict(&slice("aabc")),
        "Strip MinAllocationExceedsOverloadThreshold"
    );
    assert_eq!(
        Fixture::auto().verdict(&slice("aabc")),
        "Strip MinAllocationExceedsOverloadThreshold"
    );
}

#[test]
fn overlap_plans_each_port_set_separately() {
    let mut env = overlap();
    let admin_port = |slice: &mut Value| {
        slice["ports"] = json!([{"name": "admin", "protocol": "TCP", "port": 9090}]);
    };
    let mut admin = slice_from("web-2", "aab", 21);
    admin_port(&mut admin);
    env.add(with_hints(admin, "c a b"));
    assert_eq!(env.verdict(&slice("aaaabbbbccc")), "Hints");
    assert_eq!(env.stored_hints(&slice("abc"), None), "a b c");
}

#[test]
fn a_port_without_gain_does_not_affect_other_ports() {
    let mut env = overlap();
    let mut metrics = slice_from("web-2", "a", 21);
    metrics["ports"] = json!([{"name": "metrics", "protocol": "TCP", "port": 9090}]);
    env.add(metrics.clone());
    assert_eq!(env.stored_hints(&slice("abc"), None), "a b c");
    assert_eq!(env.verdict(&slice("aaaabbbbccc")), "Hints");
    env.add(with_hints(slice("abc"), "a b c"));
    assert_eq!(env.verdict(&metrics), "Strip NoBetterThanNone");
}

/// If each slice only plans around the other's same-zone hints, the in-zone share stays at 58%.
#[test]
fn two_slices_converge_to_the_quality_of_a_single_slice() {
    let mut env = overlap();
    let mut slices = [
        with_hints(slice("baa"), "b a a"),
        with_hints(slice_from("web-2", "cb", 4), "c b"),
    ];
    let add = |env: &mut Fixture, slices: &[Value]| {
        for slice in slices {
            env.add(slice.clone());
        }
    };
    add(&mut env, &slices);
    for _ in 0..4 {
        for index in [0, 1] {
            let stored = slices[index].clone();
            let hints = env.stored_hints(&stored, Some(&stored));
            slices[index] = with_hints(stored, &hints);
            add(&mut env, &slices);
        }
    }
    let cluster = env.writer().cluster();
    let filter = zonewise_report::Filter::default();
    let objects = Objects {
        slices: slices.to_vec(),
        ..env.objects.clone()
    };
    let report = zonewise_report::Report::new(&cluster, &env.settings, &objects, &filter);
    let in_zone = report.services[0].in_zone_share;
    assert!(in_zone > Some(0.73), "{in_zone:?}");
    assert_eq!(report.services[0].row.decision.as_str(), "Hints");
}

#[test]
fn overloading_kubernetes_hints_are_stripped_if_no_plan_exists() {
    let mut env = by_distribution();
    env.objects.nodes.clear();
    env.add(node("node-a", "a", 7));
    env.add(node("node-b", "b", 3));
    // Same-zone hints would give the endpoint in zone a 1.4 times the average load.
    assert_eq!(env.verdict(&hinted(slice("ab"), "a b")), "Strip NoOverlap");
}

#[test]
fn a_weight_for_a_zone_without_counted_nodes_is_reported() {
    let mut env = auto_with(json!({"zonewise.dev/zone-weights": "d=1"}));
    let mut down = node("node-d", "d", 4);
    down["status"]["conditions"][0]["status"] = "False".into();
    env.add(down);
    assert_eq!(
        env.verdict(&slice("abc")),
        "Strip WeighedZonesWithoutCapacity"
    );
    env.add(slice("abc"));
    let cluster = env.writer().cluster();
    let report = zonewise_report::Report::new(
        &cluster,
        &env.settings,
        &env.objects,
        &zonewise_report::Filter::default(),
    );
    assert_eq!(
        report.services[0].row.reason.as_deref(),
        Some("WeighedZonesWithoutCapacity")
    );
}

#[test]
fn prefer_zone_spreads_endpoints_from_uncounted_zones_across_two_slices() {
    let mut env = Fixture::new(annotated("zonewise.dev/PreferZone"));
    env.objects
        .nodes
        .retain(|node| node["metadata"]["name"] != "node-c");
    env.add(slice_from("web-2", "x", 21));
    let first = slice("aabbx");
    let hints = env.stored_hints(&first, None);
    assert_eq!(hints, "a a b b a");
    env.objects.slices.clear();
    env.add(with_hints(first, &hints));
    assert_eq!(env.stored_hints(&slice_from("web-2", "x", 21), None), "b");
}

#[test]
fn an_invalid_namespace_mode_keeps_stored_hints() {
    let mut env = overlap();
    env.add(namespace(json!({"zonewise.dev/mode": "Actve"})));
    let decision = env.decide(&slice("abc"), None);
    assert_eq!(
        (decision.verdict(), decision.mode),
        (Verdict::Kept, Mode::Active)
    );
}

#[test]
fn without_ready_endpoints_all_heuristics_give_the_same_reason() {
    for mode in ["Auto", "zonewise.dev/Overlap", "zonewise.dev/PreferZone"] {
        let env = Fixture::new(annotated(mode));
        assert_eq!(
            env.verdict(&slice("AB")),
            "Strip InsufficientNumberOfEndpoints",
            "{mode}"
        );
    }
}

/// The busiest endpoint's load above the average; `None` if kube-proxy ignores the hints.
fn worst_overload(slices: &[Value]) -> Option<f64> {
    let number = |zone: &Value| u16::from(zone.as_str().unwrap().as_bytes()[0] - b'a');
    let mut endpoints = Vec::new();
    for endpoint in slices
        .iter()
        .flat_map(|s| s["endpoints"].as_array().unwrap())
    {
        let mut hints = ZoneSet::EMPTY;
        for zone in endpoint["hints"]["forZones"].as_array()? {
            hints.insert(number(&zone["name"]));
        }
        endpoints.push((Origin::Zone(number(&endpoint["zone"])), hints));
    }
    Some(Evaluation::of(&[1, 1, 1], endpoints).worst_overload())
}

#[test]
fn concurrently_decided_slices_converge_under_the_ceiling() {
    const PARTS: [&str; 5] = ["a", "b", "ab", "aac", "bcc"];
    let triples = PARTS.into_iter().flat_map(|x| {
        let pairs = PARTS
            .into_iter()
            .flat_map(move |y| PARTS.map(|z| [x, y, z]));
        pairs.collect::<Vec<_>>()
    });
    for parts in triples {
        for heuristic in ["zonewise.dev/Overlap", "zonewise.dev/PreferZone"] {
            let mut env = Fixture::new(annotated(heuristic));
            let mut slices: Vec<Value> = (1..)
                .zip(parts)
                .map(|(number, zones)| slice_from(&format!("web-{number}"), zones, 20 * number))
                .collect();
            let decide = |env: &Fixture, slice: &Value| {
                let hints = env.stored_hints(slice, Some(slice));
                with_hints(slice.clone(), &hints)
            };
            // Decide all slices concurrently: no decision sees the other results.
            for slice in &slices {
                env.add(slice.clone());
            }
            slices = slices.iter().map(|slice| decide(&env, slice)).collect();
            let mut rounds = 0;
            loop {
                let before = slices.clone();
                for index in 0..slices.len() {
                    env.objects.slices.clear();
                    for slice in &slices {
                        env.add(slice.clone());
                    }
                    slices[index] = decide(&env, &slices[index]);
                }
                if slices == before {
                    break;
                }
                rounds += 1;
                assert!(rounds <= 4, "{heuristic} {parts:?} does not converge");
            }
            let worst = worst_overload(&slices);
            assert!(
                worst.is_none_or(|worst| worst <= 0.2 + 1e-9),
                "{heuristic} {parts:?}: {worst:?}"
            );
        }
    }
}

/// Adds the hints that the EndpointSlice controller sends for a trafficDistribution.
fn in_own_zones(slice: Value) -> Value {
    let endpoints = slice["endpoints"].as_array().unwrap();
    let zones: Vec<&str> = endpoints
        .iter()
        .map(|e| e["zone"].as_str().unwrap())
        .collect();
    let zones = zones.join(" ");
    with_hints(slice, &zones)
}

#[test]
fn no_endpointslice_controller_write_overloads_an_endpoint() {
    const PARTS: [&str; 7] = ["a", "b", "c", "ab", "aaa", "aac", "bcc"];
    for (before, after) in PARTS.into_iter().flat_map(|x| PARTS.map(|y| (x, y))) {
        for other in PARTS {
            let mut env = by_distribution();
            let mut stored: BTreeMap<&str, Value> = BTreeMap::new();
            let writes = [
                ("web-1", before, 1),
                ("web-2", other, 21),
                ("web-1", after, 41),
            ];
            // Finally, resubmit both slices as the drift controller would.
            let all = writes.iter().chain(&writes[1..]);
            for &(name, zones, first) in all {
                let sent = in_own_zones(slice_from(name, zones, first));
                env.objects.slices.clear();
                for slice in stored.values() {
                    env.add(slice.clone());
                }
                let hints = env.stored_hints(&sent, stored.get(name));
                stored.insert(name, with_hints(sent, &hints));
                let slices: Vec<Value> = stored.values().cloned().collect();
                let worst = worst_overload(&slices);
                assert!(
                    worst.is_none_or(|worst| worst <= 0.2 + 1e-9),
                    "{before} then {after} beside {other}: {worst:?}"
                );
            }
        }
    }
}

#[test]
fn kubernetes_hints_for_a_zone_without_traffic_are_stripped_on_overload() {
    let mut env = by_distribution();
    env.objects.nodes.clear();
    env.add(node("node-a", "a", 18));
    env.add(node("node-b", "b", 2));
    // If the endpoint in d served only d, the endpoint in a would carry 1.9 times the average load.
    assert_eq!(env.verdict(&in_own_zones(slice("ad"))), "Strip NoOverlap");
    let stored = in_own_zones(slice("ad"));
    assert_eq!(env.stored_hints(&stored, Some(&stored)), "- -");
}

#[test]
fn overlap_gives_no_hints_without_an_in_zone_gain() {
    for zones in ["aa", "aaa", "aaaa"] {
        assert_eq!(
            overlap().verdict(&slice(zones)),
            "Strip NoBetterThanNone",
            "{zones}"
        );
        let sent = in_own_zones(slice(zones));
        assert_eq!(
            by_distribution().verdict(&sent),
            "Untouched NoBetterThanNone"
        );
    }
}

#[test]
fn an_invalid_namespace_mode_also_keeps_the_hints_of_opted_out_services() {
    let mut env = Fixture::new(annotated("Disabled"));
    env.add(namespace(json!({"zonewise.dev/mode": "Obsrve"})));
    assert_eq!(env.verdict(&slice("abc")), "Kept InvalidAnnotation");
    let mut plain = Fixture::new(json!({}));
    plain.add(namespace(json!({"zonewise.dev/mode": "Obsrve"})));
    assert_eq!(plain.verdict(&slice("abc")), "Untouched NotOptedIn");
}

#[test]
fn prefer_zone_replaces_an_overloading_hint_in_an_uncounted_zone() {
    let mut env = Fixture::new(annotated("zonewise.dev/PreferZone"));
    env.objects
        .nodes
        .retain(|node| node["metadata"]["name"] != "node-c");
    let stored = with_hints(slice("xaab"), "a a a b");
    assert_eq!(env.stored_hints(&stored, Some(&stored)), "b a a b");
}

#[test]
fn a_plan_respects_the_limits_of_siblings_on_their_other_ports() {
    let mut env = overlap();
    env.objects.nodes.clear();
    env.add(node("node-a", "a", 4));
    env.add(node("node-b", "b", 4));
    let with_grpc = |name, zones, first| {
        let mut slice = slice_from(name, zones, first);
        let grpc = json!({"name": "grpc", "protocol": "TCP", "port": 9090});
        slice["ports"].as_array_mut().expect("ports").push(grpc);
        slice
    };
    let first = with_hints(with_grpc("web-1", "aaaa", 3), "a a b b");
    env.add(first);
    env.add(with_grpc("web-3", "ba", 7));
    // If both endpoints served zone b, both of web-3's would have to serve zone a. Zone b would then have too few on
    // grpc.
    let second = slice_from("web-2", "bb", 1);
    assert_eq!(env.stored_hints(&second, None), "b a");
}
