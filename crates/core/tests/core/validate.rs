//! The validating webhook, from the request to the response.

use std::path::Path;
use std::sync::Arc;

use jiff::Timestamp;
use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::store::{Cluster, StoreRules, Writer};
use zonewise_hints::settings::{Settings, Validation};
use zonewise_hints::webhook::validate::validate;
use zonewise_test_support::builders;
use zonewise_test_support::builders::{Build as _, endpoint, hints, node};

/// Three zones of 4 CPUs. `shop/web` is opted in, and its slice `web-2` has two hinted endpoints in each zone.
fn cluster() -> Arc<Cluster> {
    let mut objects = Objects::default();
    let mut add = |object: Value| {
        objects
            .add_text(Path::new("cluster.yaml"), &object.to_string())
            .unwrap();
    };
    three_zones().into_iter().for_each(&mut add);
    add(json!({
        "kind": "Namespace",
        "metadata": {"name": "bad", "annotations": {"zonewise.dev/overload-threshold": "much"}},
    }));
    add(
        json!({"kind": "Namespace", "metadata": {"name": "off", "annotations": {"zonewise.dev/mode": "Off"}}}),
    );
    add(service("web", &json!({MODE: "Auto"})));
    add(service("plain", &json!({})));
    let others = [["a", "a"], ["b", "b"], ["c", "c"]].concat();
    add(slice("web-2", "10.0.2", &zones(&others)));
    objects
        .load(StoreRules::default(), Timestamp::UNIX_EPOCH)
        .cluster()
}

/// Nodes of 4 CPUs in zones a, b and c.
fn three_zones() -> [Value; 3] {
    ["a", "b", "c"].map(|zone| node(zone, zone, 4))
}

/// Three zones and a Service.
fn cluster_with(service: &Value) -> Arc<Cluster> {
    let mut objects = Objects::default();
    for object in three_zones().iter().chain([service]) {
        objects
            .add_text(Path::new("cluster.yaml"), &object.to_string())
            .unwrap();
    }
    objects
        .load(StoreRules::default(), Timestamp::UNIX_EPOCH)
        .cluster()
}

const MODE: &str = "service.kubernetes.io/topology-mode";

fn service(name: &str, annotations: &Value) -> Value {
    builders::service(name).annotations(annotations)
}

/// Endpoints in these zones, each hinted for its own zone.
fn zones<'a>(zones: &[&'a str]) -> Vec<(&'a str, Option<&'a str>)> {
    zones.iter().map(|zone| (*zone, Some(*zone))).collect()
}

/// A slice of `shop/web`. Each endpoint is `(zone, hint)`.
fn slice(name: &str, network: &str, endpoints: &[(&str, Option<&str>)]) -> Value {
    let endpoint = |(i, (zone, hint)): (usize, &(&str, Option<&str>))| {
        let endpoint = endpoint(format!("{network}.{i}")).in_zone(zone);
        endpoint.with_some("/hints", hint.map(|zone| hints([zone])))
    };
    builders::slice(name, "web", endpoints.iter().enumerate().map(endpoint))
}

/// A write by a person: an UPDATE if `stored` is given, otherwise a CREATE.
fn review(object: &Value, stored: Option<&Value>) -> Value {
    let (group, kind) = match object["kind"].as_str().unwrap() {
        kind @ ("Service" | "Namespace") => ("", kind),
        kind => ("discovery.k8s.io", kind),
    };
    json!({"request": {
        "uid": "1",
        "kind": {"group": group, "version": "v1", "kind": kind},
        "operation": if stored.is_some() { "UPDATE" } else { "CREATE" },
        "namespace": object["metadata"]["namespace"],
        "userInfo": {"username": "jane", "groups": ["system:masters"]},
        "object": object,
        "oldObject": stored,
    }})
}

#[derive(Debug, PartialEq, Eq)]
struct TestReply {
    decision: &'static str,
    reason: &'static str,
    refused: Option<String>,
    warnings: Vec<String>,
}

fn send_as(validation: Validation, review: &Value) -> TestReply {
    let settings = Settings {
        validation,
        ..Settings::default()
    };
    send_to(&cluster(), &settings, review)
}

fn send_to(cluster: &Cluster, settings: &Settings, review: &Value) -> TestReply {
    let answer = validate(review.to_string().as_bytes(), cluster, settings).unwrap();
    let body: Value = serde_json::from_slice(&answer.body).unwrap();
    let response = &body["response"];
    let message = response["status"]["message"].as_str();
    assert_eq!(response["allowed"] == json!(false), message.is_some());
    assert_eq!(answer.decision == "Denied", message.is_some());
    let warnings = response["warnings"].as_array().cloned().unwrap_or_default();
    let warnings: Vec<String> = warnings
        .iter()
        .map(|warning| warning.as_str().unwrap().to_owned())
        .collect();
    assert!(
        warnings
            .iter()
            .all(|warning| warning.chars().count() <= 120)
    );
    TestReply {
        decision: answer.decision,
        reason: answer.reason,
        refused: message.map(ToOwned::to_owned),
        warnings,
    }
}

fn send(review: &Value) -> TestReply {
    send_as(Validation::Warn, review)
}

/// The reason and the first warning about a new Service with these annotations.
fn warning_for(annotations: &Value) -> (&'static str, String) {
    let reply = send(&review(&service("web", annotations), None));
    (
        reply.reason,
        reply.warnings.first().cloned().unwrap_or_default(),
    )
}

fn allowed(reason: &'static str) -> TestReply {
    TestReply {
        decision: "Allowed",
        reason,
        refused: None,
        warnings: Vec::new(),
    }
}

#[test]
fn a_service_that_gets_hints_has_no_warning() {
    let annotations =
        json!({MODE: "zonewise.dev/Overlap", "zonewise.dev/overload-threshold": "0.35"});
    assert_eq!(
        send(&review(&service("web", &annotations), None)),
        allowed("")
    );
}

#[test]
fn invalid_annotations_are_reported() {
    let threshold = warning_for(&json!({MODE: "Auto", "zonewise.dev/overload-threshold": "20"}));
    assert_eq!(threshold.0, "InvalidAnnotation");
    assert!(
        threshold
            .1
            .starts_with("zonewise: overload-threshold \"20\": not a percentage; write 20%"),
        "{}",
        threshold.1
    );
    let weights = warning_for(&json!({MODE: "Auto", "zonewise.dev/zone-weights": "a=3,b"}));
    assert_eq!(
        weights.1,
        "zonewise: zone-weights \"a=3,b\": \"b\" is not ZONE=WEIGHT, such as zone-a=3"
    );
    let mode = warning_for(&json!({MODE: "zonewise.dev/overlap"}));
    assert_eq!(mode.0, "InvalidAnnotation");
    assert!(
        mode.1.contains("expected zonewise.dev/Overlap"),
        "{}",
        mode.1
    );
}

#[test]
fn a_key_that_lacks_its_longer_prefix_gets_the_whole_key_as_advice() {
    for (prefix, name) in [("cpu", "threads"), ("recommend", "follows-hints")] {
        let (_, warning) = warning_for(&json!({format!("zonewise.dev/{name}"): "true"}));
        let key = format!("{prefix}.zonewise.dev/{name}");
        assert!(warning.ends_with(&key), "{warning}");
    }
}

#[test]
fn an_own_opt_in_gets_a_warning_if_a_port_suggests_open_connections() {
    const OVERLAP: &str = "zonewise.dev/Overlap";
    let overruled = json!({MODE: OVERLAP, "recommend.zonewise.dev/follows-hints": "true"});
    for (annotations, port, is_warned) in [
        (json!({MODE: OVERLAP}), "grpc", true),
        (json!({MODE: OVERLAP}), "main", false),
        (overruled, "grpc", false),
        (json!({}), "grpc", false),
    ] {
        let ports = json!([{"name": port, "port": 80}]);
        let web = service("web", &annotations).with("/spec/ports", ports);
        let reply = send(&review(&web, None));
        assert_eq!(reply.refused, None);
        assert_eq!(reply.reason == "OpenConnections", is_warned, "{reply:?}");
        assert_eq!(reply.warnings.len(), usize::from(is_warned), "{reply:?}");
    }
}

#[test]
fn a_namespace_may_say_that_its_services_follow_hints() {
    let shop = json!({"kind": "Namespace", "metadata": {"name": "shop"}});
    let shop = shop.annotated("recommend.zonewise.dev/follows-hints", "true");
    let reply = send(&review(&shop, None));
    assert_eq!((reply.decision, reply.warnings), ("Allowed", Vec::new()));
}

#[test]
fn an_unknown_statement_of_threads_is_never_denied() {
    for (value, decision) in [("several", "Allowed"), ("auto", "Allowed"), ("4", "Warned")] {
        let annotations = json!({"cpu.zonewise.dev/threads": value});
        let opted_in = service("web", &annotations).mode("zonewise.dev/Overlap");
        for object in [
            opted_in,
            service("plain", &annotations),
            namespace(&annotations),
        ] {
            let reply = send_as(Validation::Enforce, &review(&object, None));
            assert_eq!(reply.decision, decision, "{object}: {reply:?}");
        }
    }
}

#[test]
fn an_invalid_spread_is_denied_and_an_unused_one_only_warns() {
    let reply = |object: Value| {
        let reply = send_as(Validation::Enforce, &review(&object, None));
        (reply.decision, reply.reason)
    };
    let with = |mode: &str, spread: &str| json!({MODE: mode, "zonewise.dev/spread": spread});
    let invalid = with("Auto", "100");
    for object in [service("web", &invalid), namespace(&invalid)] {
        assert_eq!(reply(object), ("Denied", "InvalidAnnotation"));
    }
    for valid in [with("Auto", "100%"), with("zonewise.dev/Overlap", "60%")] {
        assert_eq!(reply(service("web", &valid)), ("Allowed", ""));
    }
    let unused = service("web", &with("Auto", "60%"));
    assert_eq!(reply(unused), ("Warned", "UnusedSpread"));
}

/// The warnings for a write that creates `object`. It is never denied.
fn warnings_for(object: &Value) -> Vec<String> {
    let reply = send_as(Validation::Enforce, &review(object, None));
    assert_eq!(reply.refused, None);
    reply.warnings
}

#[test]
fn a_parameter_beside_the_hints_of_kubernetes_has_no_effect_until_the_opt_in() {
    let key = "zonewise.dev/heuristic";
    for distribution in ["PreferSameZone", "PreferSameNode"] {
        for (name, value) in [("spread", "100%"), ("target-cpu-utilization", "70%")] {
            let annotations = json!({format!("zonewise.dev/{name}"): value});
            let web = service("web", &annotations).distribution(distribution);
            let expected = format!(
                "zonewise: {name} has no effect while Kubernetes writes the hints; set {key} to Overlap"
            );
            assert_eq!(warnings_for(&web), [expected]);
            assert_eq!(
                warnings_for(&web.clone().annotated(key, "Overlap")),
                [] as [String; 0]
            );

            let opted_out = warnings_for(&web.annotated(MODE, "Disabled"));
            assert!(opted_out.concat().ends_with("remove Disabled, and opt in"));
        }
    }
}

#[test]
fn a_heuristic_beside_an_opt_out_has_no_effect() {
    for name in ["topology-mode", "topology-aware-hints"] {
        let disabled = json!({format!("service.kubernetes.io/{name}"): "Disabled"});
        for object in [service("web", &disabled), namespace(&disabled)] {
            assert_eq!(warnings_for(&object), [] as [String; 0]);
            let both = object.annotated("zonewise.dev/heuristic", "Overlap");
            let expected = format!(
                "zonewise: heuristic has no effect beside {name}: Disabled; to opt in, remove {name}"
            );
            assert_eq!(warnings_for(&both), [expected]);
        }
    }
}

#[test]
fn the_opt_in_that_a_warning_names_is_whole_and_ends_it() {
    let annotations = json!({"zonewise.dev/spread": "60%", MODE: "zonewise.dev/PreferZone"});
    let web = service("web", &annotations);
    let warning = warnings_for(&web).concat();
    assert!(warning.contains("topology-mode"), "{warning}");
    assert!(warning.ends_with(" zonewise.dev/Overlap"), "{warning}");
    assert_eq!(
        warnings_for(&web.annotated(MODE, "zonewise.dev/Overlap")),
        [] as [String; 0]
    );

    let plain = service("web", &json!({"zonewise.dev/spread": "60%"}));
    assert!(warnings_for(&plain).concat().contains("zonewise recommend"));
}

#[test]
fn values_as_people_type_them_cause_no_warning() {
    for annotations in [
        json!({MODE: " zonewise.dev/Overlap\n", "zonewise.dev/overload-threshold": " 35 %"}),
        json!({MODE: "Auto", "zonewise.dev/zone-weights": "a=.5,\nb=.5,\nc=.5,\n"}),
        json!({MODE: "Auto", "zonewise.dev/callers": "svc/plain\nweb.shop.svc:80\n"}),
    ] {
        assert_eq!(
            send(&review(&service("web", &annotations), None)),
            allowed("")
        );
    }
}

#[test]
fn white_space_around_a_mode_of_kubernetes_warns_and_never_denies() {
    let padded = json!({MODE: "Auto "});
    for object in [service("web", &padded), namespace(&padded)] {
        let reply = send_as(Validation::Enforce, &review(&object, None));
        assert_eq!(
            (reply.decision, reply.reason, reply.warnings.len()),
            ("Warned", "OtherHeuristic", 1)
        );
    }
}

#[test]
fn an_unknown_annotation_is_reported_with_a_suggestion() {
    let typo = json!({MODE: "Auto", "zonewise.dev/overload-treshold": "0.3"});
    assert_eq!(
        warning_for(&typo),
        (
            "UnknownAnnotation",
            "zonewise: unknown annotation zonewise.dev/overload-treshold; the closest is zonewise.dev/overload-threshold"
                .to_owned()
        )
    );
    let strange = json!({MODE: "Auto", "zonewise.dev/colour": "red"});
    assert_eq!(
        warning_for(&strange).1,
        "zonewise: unknown annotation zonewise.dev/colour; use heuristic, overload-threshold, zone-weights, callers..."
    );
    let (reason, warning) = warning_for(&json!({MODE: "Auto", "zonewise.dev/mode": "Of"}));
    assert_eq!(reason, "InvalidAnnotation");
    assert!(
        warning.contains("expected Active, Observe or Off"),
        "{warning}"
    );
}

#[test]
fn a_service_that_gets_no_hints_is_reported_with_the_reason() {
    let unknown_zone = json!({MODE: "Auto", "zonewise.dev/zone-weights": "a=3,d=1"});
    assert_eq!(
        warning_for(&unknown_zone),
        (
            "InvalidAnnotation",
            "zonewise: zone-weights \"a=3,d=1\": no node is in zone d; known zones: a, b, c"
                .to_owned()
        )
    );
    let idle = warning_for(&json!({"zonewise.dev/overload-threshold": "0.3"}));
    assert_eq!(idle.0, "NotOptedIn");
    assert!(
        idle.1.starts_with("zonewise: no hints: Not opted in"),
        "{}",
        idle.1
    );
    let mut headless = service("web", &json!({MODE: "zonewise.dev/Overlap"}));
    headless["spec"]["clusterIP"] = json!("None");
    assert_eq!(send(&review(&headless, None)).reason, "Headless");
    let uneven = json!({MODE: "Auto", "zonewise.dev/zone-weights": "a=6,b=1,c=1"});
    assert_eq!(warning_for(&uneven).0, "");
    let strict =
        json!({MODE: "zonewise.dev/PreferZone", "zonewise.dev/zone-weights": "a=6,b=1,c=1"});
    let strict = warning_for(&strict);
    assert_eq!(strict.0, "OwnZonesOverloaded");
    let figures = "zonewise: no hints: With same-zone hints, an endpoint would carry 125% above the average \
                   (the limit is 20%)";
    assert!(strict.1.starts_with(figures), "{}", strict.1);
}

#[test]
fn a_service_without_endpoints_gets_no_shortfall_warning() {
    let new = service("new", &json!({MODE: "zonewise.dev/Overlap"}));
    assert_eq!(send(&review(&new, None)), allowed(""));
    let disabled = service("web", &json!({MODE: "Disabled"}));
    assert_eq!(send(&review(&disabled, None)), allowed(""));
}

#[test]
fn an_inherited_error_names_the_namespace() {
    let mut in_bad = service("new", &json!({MODE: "zonewise.dev/Overlap"}));
    in_bad["metadata"]["namespace"] = json!("bad");
    let reply = send_as(Validation::Enforce, &review(&in_bad, None));
    assert_eq!(reply.decision, "Warned");
    assert!(
        reply.warnings[0].starts_with("zonewise: Namespace bad: overload-threshold \"much\""),
        "{reply:?}"
    );
}

#[test]
fn a_service_is_denied_for_new_faults_and_warned_of_existing_ones() {
    let typo = service(
        "web",
        &json!({MODE: "Auto", "zonewise.dev/overload-treshold": "0.3"}),
    );
    let fine = service("web", &json!({MODE: "Auto"}));
    let enforced = |object: &Value, stored: Option<&Value>| {
        send_as(Validation::Enforce, &review(object, stored))
    };
    for stored in [None, Some(&fine)] {
        let reply = enforced(&typo, stored);
        assert_eq!((reply.decision, reply.warnings.len()), ("Denied", 0));
        let refused = reply.refused.unwrap();
        assert!(
            refused.starts_with("unknown annotation zonewise.dev/overload-treshold;")
                && refused.ends_with("(denied because zonewise runs with --validation enforce)"),
            "{refused}"
        );
    }
    let found = enforced(&typo, Some(&typo));
    assert_eq!((found.decision, found.warnings.len()), ("Warned", 1));
    let both = json!({MODE: "Auto", "zonewise.dev/overload-treshold": "0.3", "zonewise.dev/zone-weights": "a"});
    let both = enforced(&service("web", &both), Some(&typo));
    assert_eq!((both.decision, both.warnings.len()), ("Denied", 1));
    assert!(both.refused.unwrap().starts_with("zone-weights \"a\""));
    let unknown_zone = json!({MODE: "Auto", "zonewise.dev/zone-weights": "a=3,d=1"});
    let later = enforced(&service("web", &unknown_zone), Some(&fine));
    assert_eq!(later.decision, "Warned", "zone d may be added later");
}

fn namespace(annotations: &Value) -> Value {
    json!({
        "kind": "Namespace",
        "metadata": {"name": "shop", "annotations": annotations},
    })
}

/// The reasons and warnings about a new Namespace with these annotations.
fn namespace_warnings(annotations: &Value) -> (&'static str, Vec<String>) {
    let reply = send(&review(&namespace(annotations), None));
    (reply.reason, reply.warnings)
}

#[test]
fn a_label_or_another_prefix_in_place_of_the_annotation_only_warns() {
    const KEY: &str = "zonewise.dev/heuristic";
    for object in [namespace(&json!({})), service("plain", &json!({}))] {
        let labelled = object.clone().labelled(KEY, "Overlap");
        let mut all = vec![labelled.clone()];
        for key in ["zonewise.io/heuristic", "zonewise/heuristic"] {
            all.push(object.clone().annotated(key, "Overlap"));
        }
        for wrong in all {
            let warnings = warnings_for(&wrong);
            assert!(
                warnings.len() == 1 && warnings[0].contains(KEY),
                "{warnings:?}"
            );
        }

        for right in [
            labelled.annotated(KEY, "Auto"),
            object.clone().labelled("zonewise.dev/pilot", "true"),
            object.annotated("cpu.zonewise.dev/threads", "several"),
        ] {
            let warnings = warnings_for(&right);
            assert!(!warnings.concat().contains("annotation"), "{warnings:?}");
        }
    }
}

#[test]
fn a_namespace_whose_annotations_can_be_read_gets_no_warning() {
    for annotations in [
        json!({}),
        json!({MODE: "Disabled"}),
        json!({MODE: "Overlap"}),
        json!({
            MODE: "zonewise.dev/Overlap",
            "zonewise.dev/overload-threshold": "0.34",
            "zonewise.dev/zone-weights": "a=3,b=1",
            "zonewise.dev/mode": "observe",
        }),
    ] {
        let written = review(&namespace(&annotations), None);
        assert_eq!(send(&written), allowed(""), "{annotations}");
    }
}

#[test]
fn an_isolation_is_valid_only_on_the_own_namespace() {
    let answer = |own: &str, value: &str| {
        let settings = Settings {
            validation: Validation::Enforce,
            own_service: Some(format!("{own}/zonewise")),
            ..Settings::default()
        };
        let object = namespace(&json!({"zonewise.dev/isolate": value}));
        let reply = send_to(&cluster(), &settings, &review(&object, None));
        (reply.decision, reply.reason)
    };
    let valid = "c until 2026-01-01T10:00:00Z";
    assert_eq!(answer("shop", valid), ("Allowed", ""));
    assert_eq!(answer("other", valid), ("Denied", "MisplacedAnnotation"));
    assert_eq!(answer("shop", "c"), ("Denied", "InvalidAnnotation"));
    let unknown = answer("shop", "x until 2026-01-01T10:00:00Z");
    assert_eq!(unknown, ("Warned", "IsolationWithoutEffect"));
}

#[test]
fn each_invalid_value_on_a_namespace_is_reported() {
    for (key, value, warning) in [
        (
            "zonewise.dev/overload-threshold",
            "20",
            "zonewise: overload-threshold \"20\": not a percentage; write 20%",
        ),
        (
            "zonewise.dev/zone-weights",
            "a=3,b",
            "zonewise: zone-weights \"a=3,b\": \"b\" is not ZONE=WEIGHT",
        ),
        (
            "zonewise.dev/mode",
            "on",
            "zonewise: mode \"on\": expected Active, Observe or Off",
        ),
        (
            MODE,
            "zonewise.dev/overlap",
            "zonewise: topology-mode \"zonewise.dev/overlap\": expected zonewise.dev/Overlap",
        ),
        (
            "service.kubernetes.io/topology-aware-hints",
            "zonewise.dev/Auto",
            "zonewise: topology-aware-hints \"zonewise.dev/Auto\": expected",
        ),
    ] {
        let (reason, warnings) = namespace_warnings(&json!({key: value}));
        assert_eq!((reason, warnings.len()), ("InvalidAnnotation", 1), "{key}");
        assert!(warnings[0].starts_with(warning), "{warnings:?}");
    }
}

#[test]
fn a_mistyped_key_on_a_namespace_is_reported_with_a_suggestion() {
    let unknown = |key: &str| {
        let (reason, warnings) = namespace_warnings(&json!({key: "Off"}));
        assert_eq!((reason, warnings.len()), ("UnknownAnnotation", 1), "{key}");
        warnings[0].clone()
    };
    assert_eq!(
        unknown("zonewise.dev/mod"),
        "zonewise: unknown annotation zonewise.dev/mod; the closest is zonewise.dev/mode"
    );
    assert_eq!(
        unknown("zonewise.dev/zone-weight"),
        "zonewise: unknown annotation zonewise.dev/zone-weight; the closest is zonewise.dev/zone-weights"
    );
    assert_eq!(
        unknown("zonewise.dev/colour"),
        "zonewise: unknown annotation zonewise.dev/colour; use heuristic, overload-threshold, zone-weights, mode..."
    );
}

#[test]
fn a_namespace_is_denied_for_new_faults_and_warned_of_existing_ones() {
    let wrong = namespace(&json!({"zonewise.dev/overload-threshold": "20"}));
    let enforced = |object: &Value, stored: Option<&Value>| {
        send_as(Validation::Enforce, &review(object, stored))
    };
    for stored in [None, Some(&namespace(&json!({})))] {
        let reply = enforced(&wrong, stored);
        assert_eq!((reply.decision, reply.warnings.len()), ("Denied", 0));
        let refused = reply.refused.unwrap();
        assert!(
            refused.starts_with("overload-threshold \"20\":"),
            "{refused}"
        );
    }
    let found = enforced(&wrong, Some(&wrong));
    assert_eq!((found.decision, found.warnings.len()), ("Warned", 1));
    let worse = json!({"zonewise.dev/overload-threshold": "20", "zonewise.dev/colour": "red"});
    let worse = enforced(&namespace(&worse), Some(&wrong));
    assert_eq!((worse.decision, worse.warnings.len()), ("Denied", 1));
    let refused = worse.refused.unwrap();
    assert!(
        refused.starts_with("unknown annotation zonewise.dev/colour"),
        "{refused}"
    );
}

#[test]
fn a_namespace_that_is_off_is_not_validated() {
    let off = json!({"zonewise.dev/mode": "Off", "zonewise.dev/colour": "red"});
    let off = send_as(Validation::Enforce, &review(&namespace(&off), None));
    assert_eq!(off, allowed("ModeOff"));
}

#[test]
fn a_namespace_is_validated_before_caches_sync_unless_a_program_writes_it() {
    let empty = Writer::new(StoreRules::default()).cluster();
    let settings = Settings {
        validation: Validation::Enforce,
        ..Settings::default()
    };
    let mut wrong = review(&namespace(&json!({"zonewise.dev/colour": "red"})), None);
    let reply = send_to(&empty, &settings, &wrong);
    assert_eq!(reply.decision, "Denied");
    wrong["request"]["userInfo"]["username"] = json!("system:serviceaccount:argocd:argocd");
    assert_eq!(send_to(&empty, &settings, &wrong), allowed("NotAPerson"));
}

/// An update of a `shop/web` slice that changes only hints. The stored endpoints are hinted for their own zones.
fn rehinted(endpoints: &[(&str, Option<&str>)]) -> Value {
    let before = zones(&endpoints.iter().map(|(zone, _)| *zone).collect::<Vec<_>>());
    review(
        &slice("web-1", "10.0.1", endpoints),
        Some(&slice("web-1", "10.0.1", &before)),
    )
}

/// Ten unknown annotations, plus warnings about the decision.
const MAX_WARNINGS: usize = 12;

const PARTIAL: [(&str, Option<&str>); 3] = [("a", Some("a")), ("b", None), ("c", Some("c"))];

/// Together with `web-2`, this leaves zone a with 2 of 9 endpoints.
const OVERLOADING: [(&str, Option<&str>); 3] =
    [("a", Some("b")), ("b", Some("b")), ("c", Some("c"))];

#[test]
fn partial_hints_are_reported() {
    let reply = send(&rehinted(&PARTIAL));
    assert_eq!((reply.decision, reply.reason), ("Warned", "PartialHints"));
    assert_eq!(
        reply.warnings,
        ["zonewise: 1 of 3 ready endpoints has no zone hint, so kube-proxy ignores all hints"]
    );
    let none = [("a", None), ("b", None)];
    assert_eq!(send(&rehinted(&none)), allowed(""));
}

#[test]
fn an_endpoint_without_a_zone_hides_no_overload() {
    let mut write = rehinted(&[("", Some("a")), ("a", Some("b")), ("b", Some("b"))]);
    write["request"]["object"]["endpoints"][0]
        .as_object_mut()
        .unwrap()
        .remove("zone");
    assert_eq!(send(&write).reason, "EndpointOverloaded");
}

#[test]
fn the_safety_net_has_a_ceiling_for_each_region() {
    let reason_with = |annotations: Value| {
        let web = service("web", &annotations).with("/spec/trafficDistribution", "PreferSameZone");
        let regions = [("a", "east"), ("b", "west")];
        let nodes = regions.map(|(zone, region)| {
            node(zone, zone, 4).labelled("topology.kubernetes.io/region", region)
        });
        let mut objects = Objects::default();
        for object in nodes.iter().chain([&web]) {
            let file = Path::new("cluster.yaml");
            objects.add_text(file, &object.to_string()).unwrap();
        }
        let writer = objects.load(StoreRules::default(), Timestamp::UNIX_EPOCH);
        let settings = Settings {
            validation: Validation::Warn,
            ..Settings::default()
        };
        let hints = slice("web-1", "10.0.1", &zones(&["a", "b", "b"]));
        send_to(&writer.cluster(), &settings, &review(&hints, None)).reason
    };
    assert_eq!(reason_with(json!({"zonewise.dev/safety-net": "true"})), "");
    assert_eq!(reason_with(json!({MODE: "Auto"})), "EndpointOverloaded");
}

#[test]
fn warnings_about_unknown_annotations_are_limited() {
    let many: serde_json::Map<String, Value> = (0..20_000)
        .map(|i| (format!("zonewise.dev/x-{i}"), json!("")))
        .collect();
    let reply = send(&review(&service("web", &Value::Object(many)), None));
    assert!(
        reply.warnings.len() <= MAX_WARNINGS,
        "{}",
        reply.warnings.len()
    );
}

#[test]
fn node_hints_are_reported() {
    let mut write = rehinted(&[("a", Some("a")), ("b", Some("b")), ("c", Some("c"))]);
    write["request"]["object"]["endpoints"][1]["hints"]["forNodes"] = json!([{"name": "n1"}]);
    let reply = send(&write);
    assert_eq!((reply.decision, reply.reason), ("Warned", "NodeHints"));
    assert!(
        reply.warnings[0].starts_with("zonewise: endpoint 10.0.1.1 is hinted for nodes"),
        "{reply:?}"
    );
}

#[test]
fn hints_are_not_validated_against_invalid_weights() {
    let annotations = json!({MODE: "Auto", "zonewise.dev/zone-weights": "a=3,nope=1"});
    let cluster = cluster_with(&service("web", &annotations));
    let fine = rehinted(&[("a", Some("a")), ("b", Some("b")), ("c", Some("c"))]);
    let settings = Settings {
        validation: Validation::Enforce,
        ..Settings::default()
    };
    assert_eq!(send_to(&cluster, &settings, &fine), allowed("NotOptedIn"));
}

#[test]
fn a_zone_with_too_few_endpoints_is_reported_with_numbers() {
    let reply = send(&rehinted(&OVERLOADING));
    assert_eq!(
        reply.warnings,
        [
            "zonewise: an endpoint would carry 50% above the average (20% is allowed): a has 2 of 9 endpoints and needs 3"
        ]
    );
    assert_eq!(reply.reason, "EndpointOverloaded");
    let fine = [("a", Some("a")), ("b", Some("b")), ("c", Some("c"))];
    assert_eq!(send(&rehinted(&fine)), allowed(""));
}

#[test]
fn hints_are_validated_against_the_threshold_and_weights_of_the_service() {
    let reason_for = |annotations: Value| {
        let cluster = cluster_with(&service("web", &annotations));
        let settings = Settings {
            validation: Validation::Warn,
            ..Settings::default()
        };
        send_to(&cluster, &settings, &rehinted(&OVERLOADING)).reason
    };
    // Zone b has 2 of the 3 endpoints. Zone a has no hint, so it uses all of them.
    assert_eq!(reason_for(json!({MODE: "Auto"})), "EndpointOverloaded");
    let loose = json!({MODE: "Auto", "zonewise.dev/overload-threshold": "0.5"});
    assert_eq!(reason_for(loose), "");
    let weighed = json!({MODE: "Auto", "zonewise.dev/zone-weights": "b=2,c=1"});
    assert_eq!(reason_for(weighed), "");
}

#[test]
fn a_zone_served_only_by_an_unready_endpoint_is_reported() {
    let cluster = cluster_with(&service("web", &json!({MODE: "Auto"})));
    let settings = Settings {
        validation: Validation::Warn,
        ..Settings::default()
    };
    let mut review = rehinted(&zones(&["a", "b", "c"]));
    for object in ["object", "oldObject"] {
        let conditions = &mut review["request"][object]["endpoints"][2]["conditions"];
        *conditions = json!({"ready": false});
    }
    let reply = send_to(&cluster, &settings, &review);
    assert_eq!(reply.reason, "NotReadyAlone");
    assert!(
        reply.warnings[0].contains("10.0.1.2 is not ready and hinted for zone c"),
        "{:?}",
        reply.warnings
    );
    review["request"]["object"]["endpoints"][2]["hints"] = json!({"forZones": [{"name": "b"}]});
    assert_eq!(send_to(&cluster, &settings, &review).reason, "");
}

#[test]
fn a_hint_for_a_zone_without_counted_nodes_is_reported() {
    let strange = [("a", Some("a")), ("b", Some("b")), ("c", Some("moon"))];
    let reply = send(&rehinted(&strange));
    assert_eq!(reply.reason, "ZoneWithoutCapacity");
    assert_eq!(
        reply.warnings[0],
        "zonewise: endpoint 10.0.1.2 is hinted for zone moon, which has no counted nodes"
    );
}

#[test]
fn bad_hints_are_denied_only_if_the_endpoints_are_otherwise_unchanged() {
    let enforced = |review: &Value| send_as(Validation::Enforce, review);
    for (endpoints, message) in [
        (
            &OVERLOADING,
            "an endpoint would carry 50% above the average",
        ),
        (&PARTIAL, "1 of 3 ready endpoints has no zone hint"),
    ] {
        let reply = enforced(&rehinted(endpoints));
        assert_eq!(reply.decision, "Denied");
        assert!(reply.refused.unwrap().starts_with(message));
        let object = slice("web-1", "10.0.1", endpoints);
        let new = enforced(&review(&object, None));
        assert_eq!(new.decision, "Warned", "a restored backup");
        let found = enforced(&review(&object, Some(&object)));
        assert_eq!(found.decision, "Warned", "the fault is already stored");
        let other = slice("web-1", "10.0.7", endpoints);
        let moved = enforced(&review(&object, Some(&other)));
        assert_eq!(moved.decision, "Warned", "the endpoints changed too");
    }
}

#[test]
fn a_dry_run_is_answered_as_the_write_would_be() {
    let mut dry = rehinted(&OVERLOADING);
    dry["request"]["dryRun"] = json!(true);
    let write = send_as(Validation::Enforce, &rehinted(&OVERLOADING));
    assert_eq!(send_as(Validation::Enforce, &dry), write);
    let logs = |review: &Value| {
        let settings = Settings {
            validation: Validation::Warn,
            ..Settings::default()
        };
        let answer = validate(review.to_string().as_bytes(), &cluster(), &settings);
        answer.unwrap().notice.is_some()
    };
    assert!(
        logs(&rehinted(&OVERLOADING)) && !logs(&dry),
        "a dry run is not logged"
    );
}

#[test]
fn writes_by_programs_and_terminating_objects_are_skipped() {
    let by = |change: fn(&mut Value)| {
        let mut review = rehinted(&OVERLOADING);
        change(&mut review["request"]);
        send_as(Validation::Enforce, &review)
    };
    let account = by(|r| r["userInfo"]["username"] = json!("system:serviceaccount:shop:deployer"));
    assert_eq!(account, allowed("NotAPerson"));
    let unknown = by(|r| r["userInfo"] = Value::Null);
    assert_eq!(unknown, allowed("NotAPerson"));
    let deleted =
        by(|r| r["object"]["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z"));
    assert_eq!(deleted, allowed("BeingDeleted"));
    let part = by(|r| r["subResource"] = json!("status"));
    assert_eq!(part, allowed("OtherKind"));
}

#[test]
fn unmanaged_objects_are_skipped() {
    let mut plain = rehinted(&OVERLOADING);
    plain["request"]["object"]["metadata"]["labels"] =
        json!({"kubernetes.io/service-name": "plain"});
    assert_eq!(send(&plain), allowed("NotOptedIn"));
    let mut stray = rehinted(&OVERLOADING);
    stray["request"]["object"]["metadata"]["labels"] = json!({});
    assert_eq!(send(&stray), allowed("NotOptedIn"));
    let mut off = service("web", &json!({"zonewise.dev/colour": "red"}));
    off["metadata"]["namespace"] = json!("off");
    assert_eq!(send(&review(&off, None)), allowed("ModeOff"));
    let mut api_servers = service("kubernetes", &json!({"zonewise.dev/colour": "red"}));
    api_servers["metadata"]["namespace"] = json!("default");
    assert_eq!(
        send(&review(&api_servers, None)),
        allowed("ReservedService")
    );
    let reply = send_as(Validation::Off, &rehinted(&OVERLOADING));
    assert_eq!(reply, allowed("ValidationOff"));
}

#[test]
fn services_and_slices_are_skipped_until_caches_sync() {
    let empty = Writer::new(StoreRules::default()).cluster();
    let settings = Settings {
        validation: Validation::Enforce,
        ..Settings::default()
    };
    let typo = service("web", &json!({"zonewise.dev/overload-treshold": "0.3"}));
    for review in [rehinted(&OVERLOADING), review(&typo, None)] {
        assert_eq!(send_to(&empty, &settings, &review), allowed("NotSynced"));
    }
}

#[test]
fn an_unknown_caller_warns_and_an_invalid_or_misplaced_list_is_denied() {
    let send = |object: Value| send_as(Validation::Enforce, &review(&object, None));
    let callers = |list: &str| json!({MODE: "Auto", "zonewise.dev/callers": list});
    let unknown = send(service("new", &callers("web, plain, new, batch/gone")));
    assert_eq!(
        (unknown.decision, unknown.reason),
        ("Warned", "UnknownCaller")
    );
    assert_eq!(
        unknown.warnings,
        [
            "zonewise: caller batch/gone does not exist and weighs nothing; create the Service or correct the name"
        ]
    );
    let twice = send(service("new", &callers("web, shop/web")));
    assert_eq!(
        (twice.decision, twice.reason),
        ("Denied", "InvalidAnnotation")
    );
    let misplaced = send(namespace(&callers("?")));
    assert_eq!(
        (misplaced.decision, misplaced.reason),
        ("Denied", "MisplacedAnnotation")
    );
}

#[test]
fn an_opt_out_warns_if_a_traffic_distribution_takes_over() {
    let key = || json!({"zonewise.dev/heuristic": "Overlap"});
    let disabled = || json!({MODE: "Disabled"});
    let near = |annotations: &Value| service("web", annotations).distribution("PreferSameZone");
    for (old, new, expected) in [
        (near(&key()), near(&disabled()), true),
        (near(&key()), near(&json!({})), true),
        (near(&json!({MODE: "Auto"})), near(&key()), false),
        (near(&disabled()), near(&disabled()), false),
        (near(&key()), service("web", &disabled()), false),
    ] {
        let reply = send_as(Validation::Enforce, &review(&new, Some(&old)));
        assert_eq!(
            reply.reason == "HandedToKubernetes",
            expected,
            "{old} {new}"
        );
        assert_eq!(reply.refused, None);
        if expected {
            assert!(reply.warnings[0].ends_with("remove spec.trafficDistribution"));
        }
    }
}

#[test]
fn a_namespace_that_opts_out_names_the_services_that_kubernetes_takes_over() {
    let namespace = |name: &str, annotations: Value| json!({"kind": "Namespace", "metadata": {"name": name, "annotations": annotations}});
    let key = || json!({"zonewise.dev/heuristic": "Overlap"});
    let off = || json!({"zonewise.dev/heuristic": "Overlap", "zonewise.dev/mode": "Off"});
    let near = service("web", &json!({"zonewise.dev/overload-threshold": "20%"}))
        .distribution("PreferClose");
    for (service, name, new, expected) in [
        (&near, "shop", json!({}), true),
        (&near, "shop", off(), true),
        (&near, "shop", key(), false),
        (&near, "lab", json!({}), false),
        (&service("web", &json!({})), "shop", json!({}), false),
    ] {
        let write = review(&namespace(name, new), Some(&namespace(name, key())));
        let settings = Settings {
            validation: Validation::Warn,
            ..Settings::default()
        };
        let reply = send_to(&cluster_with(service), &settings, &write);
        assert_eq!(
            reply.warnings.concat().ends_with(": web"),
            expected,
            "{write}"
        );
    }
}

#[test]
fn a_namespace_that_opts_in_too_many_slices_gets_a_warning() {
    let stored = json!({"kind": "Namespace", "metadata": {"name": "shop"}});
    let opted_in = stored
        .clone()
        .annotated("zonewise.dev/heuristic", "Overlap");
    let settings = Settings {
        validation: Validation::Enforce,
        ..Settings::default()
    };
    for (services, decision) in [(200, "Allowed"), (201, "Warned")] {
        let mut objects = Objects::default();
        for name in 0..services {
            objects.services.push(builders::service(name));
            objects
                .slices
                .push(builders::slice(name, name, []).by_controller());
        }
        let writer = objects.load(StoreRules::default(), Timestamp::UNIX_EPOCH);
        let reply = send_to(
            &writer.cluster(),
            &settings,
            &review(&opted_in, Some(&stored)),
        );
        assert_eq!(reply.decision, decision);
        let is_whole = reply
            .warnings
            .concat()
            .contains("201 slices after a restart");
        assert_eq!(is_whole, services == 201);
    }
}

#[test]
fn only_the_slices_that_a_write_makes_kubernetes_rewrite_count() {
    let plain = json!({"kind": "Namespace", "metadata": {"name": "shop"}});
    let active = plain.clone().annotated("zonewise.dev/heuristic", "Overlap");
    let observed = active.clone().annotated("zonewise.dev/mode", "Observe");
    let settings = Settings {
        validation: Validation::Warn,
        ..Settings::default()
    };
    for (old, new, distribution, warns) in [
        (&plain, &observed, None, false),
        (&observed, &active, None, true),
        (&plain, &active, Some("PreferSameZone"), false),
    ] {
        let mut objects = Objects::default();
        for name in 0..201 {
            let mut service = builders::service(name);
            service["spec"]["trafficDistribution"] = json!(distribution);
            objects.services.push(service);
            let slice = builders::slice(name, name, []);
            objects.slices.push(slice.by_controller());
        }
        let writer = objects.load(StoreRules::default(), Timestamp::UNIX_EPOCH);
        let review = review(new, Some(old));
        let reply = send_to(&writer.cluster(), &settings, &review);
        assert_eq!(reply.warnings.concat().contains("#check-rewrites"), warns);
    }
}
