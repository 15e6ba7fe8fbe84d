//! The state of a Service under the safety net, in the list, the long form and the JSON.

use serde_json::{Value, json};

use crate::binary::stdout;
use crate::builders::{Build as _, endpoint, node, service, slice};
use crate::dumps::{Folder, documents};

const TIME: &str = "2026-01-01T00:00:00Z";
const CAPACITY: &str = "zonewise.dev/cpu-capacity";

/// The zones that each pod serves, its own first, and its millicores. It has no sample for 0.
type Pods = &'static [(&'static str, u32)];

pub const UNEVEN: Pods = &[("a", 100), ("a", 100), ("b", 20), ("b", 20), ("c", 20)];
const FULL: Pods = &[("a", 480), ("a", 480), ("b", 480), ("b", 480), ("c", 960)];
pub const LENT: Pods = &[
    ("ac", 700),
    ("ac", 700),
    ("ac", 700),
    ("b", 600),
    ("b", 600),
    ("c", 300),
];
const UNSAMPLED: Pods = &[("a", 100), ("b", 0), ("c", 0)];

/// The covered Service `shop/web`, whose pods have one core, then its slice, and then the rest.
pub fn objects(pods: Pods) -> Vec<Value> {
    let mut endpoints = Vec::new();
    let mut rest = Vec::from(["a", "b", "c"].map(|zone| node(zone, zone, 4)));
    for (number, (zones, millicores)) in pods.iter().enumerate() {
        let name = format!("web-{number}");
        let pod = endpoint(format!("10.0.1.{number}")).of_pod(&name);
        endpoints.push(pod.in_zone(&zones[..1]).hinted(zones.chars()));
        if *millicores > 0 {
            rest.push(json!({
                "kind": "PodMetrics",
                "metadata": {"name": name, "namespace": "shop"},
                "timestamp": "2026-01-01T01:00:00Z",
                "window": "15s",
                "containers": [{"name": "app", "usage": {"cpu": format!("{millicores}m")}}],
            }));
        }
    }
    let web = service("web").distribution("PreferSameZone");
    let web = web.annotations(&json!({"zonewise.dev/safety-net": "true", CAPACITY: "1"}));
    [
        vec![web, slice("web", "web", endpoints).by_controller()],
        rest,
    ]
    .concat()
}

/// Stores even shares, and a need of 3.6 full pods.
pub fn with_need(mut objects: Vec<Value>) -> Vec<Value> {
    objects[1] = objects[1].take().annotations(&json!({
        "zonewise.dev/weights": format!("{TIME} a=33.33,b=33.33,c=33.33"),
        "zonewise.dev/tuning": format!("{TIME} need=4.95"),
    }));
    objects
}

fn annotated(mut objects: Vec<Value>, key: &str, value: impl Into<Value>) -> Vec<Value> {
    objects[0] = objects[0].take().annotated(key, value);
    objects
}

fn record(objects: &[Value]) -> Value {
    Folder::with("a", documents(objects)).report("-f a")["services"][0].take()
}

fn text(objects: &[Value], selection: &str) -> String {
    let output = Folder::with("a", documents(objects)).run(&format!("explain -f a {selection}"));
    stdout(&output)
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn the_fullest_pod_decides_what_an_overload_is() {
    for (pods, percent, is_overloaded) in [(UNEVEN, 10, false), (FULL, 96, true)] {
        let record = record(&objects(pods));
        assert_eq!(record["safetyNet"]["state"], "Watching");
        assert_eq!(record["measured"]["overloaded"], is_overloaded);
        // Own weights or callers would end the protection.
        assert_eq!(record["loadRemedies"], Value::Null);
        let list = text(&objects(pods), "-A");
        assert!(
            list.contains(&format!("{percent}% CPU")) && list.contains("1 watching"),
            "{list}"
        );
        let long = text(&objects(pods), "shop/web");
        assert!(
            long.contains(&format!("fullest pod uses {percent}%")),
            "{long}"
        );
        assert!(!long.contains("threshold"), "{long}");
    }
}

#[test]
fn without_a_capacity_the_average_decides_and_no_state_is_claimed() {
    let record = record(&annotated(objects(UNEVEN), CAPACITY, Value::Null));
    assert_eq!(record["safetyNet"]["state"], "Unknown");
    assert_eq!(record["measured"]["overloaded"], true);
}

#[test]
fn a_borrowing_zone_is_named_and_the_stored_need_gives_no_figure() {
    let objects = with_need(objects(LENT));
    let net = record(&objects)["safetyNet"].take();
    assert_eq!(net["state"], "Borrowing");
    let facts = ["zone", "pods", "borrowed", "from", "rescue"].map(|key| &net["borrowing"][key]);
    assert_eq!(json!(facts), json!(["c", 1, 3, ["a"], true]));
    let long = text(&objects, "shop/web");
    for absent in [
        "would have needed",
        "117%",
        "+17%",
        "ceiling",
        "threshold",
        "dev/spread",
    ] {
        assert!(!long.contains(absent), "{absent} in {long}");
    }
    assert!(text(&objects, "-A --mode Observe").contains("(1 of them borrowing)"));
    assert!(text(&objects, "-A").contains("c is borrowing"));
    let observed = text(&objects, "shop/web --mode Observe");
    assert!(
        observed.contains("can't borrow more") && observed.contains("borrows 3"),
        "{observed}"
    );

    let spread = record(&annotated(objects, "zonewise.dev/spread", "50%"));
    assert_eq!(spread["safetyNet"]["borrowing"]["rescue"], false);
}

#[test]
fn a_service_that_its_owner_has_switched_off_is_not_unprotected() {
    let record = record(&annotated(objects(UNEVEN), "zonewise.dev/mode", "Off"));
    assert_eq!(record["reason"], "ModeOff");
    assert_eq!(record["safetyNet"], Value::Null);
}

#[test]
fn the_totals_count_a_service_that_is_switched_off_unless_it_is_headless() {
    let report = |objects: &[Value]| Folder::with("a", documents(objects)).report("-f a");
    let mut objects = annotated(objects(UNEVEN), "zonewise.dev/mode", "Off");
    let off = report(&objects);
    assert_eq!(off["services"][0]["category"], "SwitchedOff");
    assert_eq!(off["totals"]["now"]["inZoneShare"], 1.0);

    objects[0]["spec"]["clusterIP"] = "None".into();
    let headless = report(&objects);
    assert_eq!(headless["services"][0]["category"], "Ineligible");
    assert_eq!(headless["totals"]["now"]["inZoneShare"], Value::Null);
}

#[test]
fn an_unprotected_service_has_a_reason_and_a_remedy() {
    let beside = |object: Value| [objects(UNEVEN), vec![object]].concat();
    let shop = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}});
    let kube_router = json!({
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": "kube-router", "namespace": "kube-system"},
    });
    for (objects, reason) in [
        (objects(UNSAMPLED), "NoMetrics"),
        (
            annotated(objects(UNEVEN), "zonewise.dev/zone-weights", "a=1,b=1,c=1"),
            "ZoneWeights",
        ),
        (
            beside(shop.clone().annotated("zonewise.dev/mode", "Observe")),
            "ModeObserve",
        ),
        (
            beside(shop.clone().annotated("zonewise.dev/mode", "Off")),
            "ModeOff",
        ),
        (
            beside(shop.labelled("istio-injection", "enabled")),
            "IstioMesh",
        ),
        (beside(kube_router), "DataPlane"),
    ] {
        let net = record(&objects)["safetyNet"].take();
        assert_eq!([&net["state"], &net["reason"]], ["Unprotected", reason]);
        for selection in ["-A", "shop/web"] {
            let text = text(&objects, selection);
            assert!(text.contains(net["remedy"].as_str().unwrap()), "{text}");
            assert!(!text.contains(&format!("({reason})")), "{text}");
        }
    }
}

#[test]
fn no_help_is_claimed_for_a_zone_that_is_alone_in_its_region() {
    let state = |pods: Pods| {
        let mut objects = objects(pods);
        for (node, region) in objects[2..].iter_mut().zip(["east", "east", "west"]) {
            *node = node
                .take()
                .labelled("topology.kubernetes.io/region", region);
        }
        record(&objects)["safetyNet"]["state"].take()
    };
    assert_eq!(state(FULL), "Unknown");
    let only_in_the_east = &FULL[..4];
    assert_eq!(state(only_in_the_east), "Watching");
}

#[test]
fn no_help_is_claimed_while_a_pod_has_no_zone() {
    let mut objects = objects(FULL);
    objects[1]["endpoints"][0] = endpoint("10.0.1.0").of_pod("web-0");
    let net = record(&objects)["safetyNet"].take();
    assert_eq!(net["state"], "Unknown");
    assert!(
        net["message"].as_str().unwrap().contains("no zone"),
        "{net}"
    );
}

#[test]
fn one_pod_is_never_unprotected_and_an_excluded_service_has_no_state() {
    let single = annotated(
        objects(&[("a", 0)]),
        "zonewise.dev/weights-from",
        "capacity",
    );
    assert_eq!(record(&single)["safetyNet"]["state"], "Watching");
    let excluded = annotated(objects(UNEVEN), "zonewise.dev/safety-net", "false");
    assert_eq!(record(&excluded).get("safetyNet"), None);
}

#[test]
fn a_note_names_an_invalid_value_that_the_net_ignores() {
    for name in ["safety-net", "spread", "overload-threshold", "weights-from"] {
        let key = format!("zonewise.dev/{name}");
        let notes = record(&annotated(objects(UNEVEN), &key, "oops"))["notes"].to_string();
        assert!(notes.contains(&key) && notes.contains("oops"), "{notes}");
    }
}

#[test]
fn a_zone_that_no_hint_names_borrows() {
    let mut objects = with_need(objects(&[("a", 530), ("b", 570), ("c", 530)]));
    objects[1] = objects[1]
        .take()
        .annotated("zonewise.dev/weights", format!("{TIME} a=5,b=5,c=90"));
    let pod = &mut objects[1]["endpoints"][2];
    *pod = pod.take().hinted(["a"]);
    let borrowing = record(&objects)["safetyNet"]["borrowing"].take();
    let facts = ["zone", "from", "rescue"].map(|key| &borrowing[key]);
    assert_eq!(json!(facts), json!(["c", ["a", "b"], true]));
}

#[test]
fn a_borrowing_is_a_rescue_unless_the_samples_show_room() {
    let is_rescue = |capacity: Value| {
        let objects = annotated(with_need(objects(LENT)), CAPACITY, capacity);
        record(&objects)["safetyNet"]["borrowing"]["rescue"].take()
    };
    assert_eq!(is_rescue("1400m".into()), true);
    assert_eq!(is_rescue("1600m".into()), false);
    assert_eq!(is_rescue(Value::Null), true);
}

#[test]
fn a_sidecar_is_named_if_it_is_the_fullest() {
    for (limit, expected) in [("10m", Some("agent")), ("1", None)] {
        let mut objects = annotated(objects(UNEVEN), CAPACITY, Value::Null);
        let mut pods = Vec::new();
        for metrics in objects.iter_mut().filter(|it| it["kind"] == "PodMetrics") {
            let containers = metrics["containers"].as_array_mut().unwrap();
            containers.push(json!({"name": "agent", "usage": {"cpu": "6m"}}));
            let limited = |name, cpu| json!({"name": name, "resources": {"limits": {"cpu": cpu}}});
            let spec = json!({"containers": [limited("app", "1"), limited("agent", limit)]});
            pods.push(json!({"apiVersion": "v1", "kind": "Pod", "metadata": metrics["metadata"], "spec": spec}));
        }
        objects.extend(pods);
        assert_eq!(record(&objects)["safetyNet"]["sidecar"], json!(expected));
        let long = text(&objects, "shop/web");
        assert_eq!(
            long.contains("agent uses 60%"),
            expected.is_some(),
            "{long}"
        );
    }
}
