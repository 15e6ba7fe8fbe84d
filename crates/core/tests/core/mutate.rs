//! What `/mutate` does to slices.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value, json};
use zonewise_hints::cluster::store::{StoreRules, Writer};
use zonewise_hints::settings::Settings;
use zonewise_hints::webhook::mutate::mutate;

use crate::builders::{Build as _, hints};
use crate::cluster::{
    self, TRIGGER_TIME, UID, ZONES, balanced, endpoints, hinted, review, slice_of, web,
};
use crate::files::read_file;

struct Webhook(Writer);

/// The result of a slice write.
struct Written {
    /// The decision and its reason.
    labels: [&'static str; 2],
    patch: Option<Vec<Value>>,
    /// The slice with the patch applied.
    stored: Value,
}

impl Webhook {
    fn over(cluster: &str) -> Self {
        Self(
            read_file(cluster)
                .objects
                .load(StoreRules::default(), crate::now()),
        )
    }

    fn sample() -> Self {
        Self::over(&cluster::sample())
    }

    /// Asserts that the write is allowed, and applies the patch to `slice`.
    fn admit(&self, review: &impl ToString, slice: &Value) -> Written {
        let body = review.to_string();
        let answer = mutate(body.as_bytes(), &self.0.cluster(), &Settings::default()).unwrap();
        let response = serde_json::from_slice::<Value>(&answer.body).unwrap()["response"].take();
        assert_eq!(
            json!([response["uid"], response["allowed"]]),
            json!([UID, true])
        );
        let patch = response["patch"]
            .as_str()
            .map(|it| BASE64.decode(it).unwrap());
        let mut stored = slice.clone();
        if let Some(patch) = &patch {
            let patch: json_patch::Patch = serde_json::from_slice(patch).unwrap();
            json_patch::patch(&mut stored, &patch).expect("the patch fits the slice");
        }
        Written {
            labels: [answer.decision, answer.reason],
            patch: patch.map(|it| serde_json::from_slice(&it).unwrap()),
            stored,
        }
    }

    fn create(&self, slice: &Value) -> Written {
        self.admit(&review("CREATE", slice, None), slice)
    }

    fn update(&self, slice: &Value, old: &Value) -> Written {
        self.admit(&review("UPDATE", slice, Some(old)), slice)
    }
}

/// Nine endpoints, split 4/4/1.
const LOPSIDED: [&str; 9] = [
    "zone-a", "zone-a", "zone-a", "zone-a", "zone-b", "zone-b", "zone-b", "zone-b", "zone-c",
];

fn pointer_to_trigger_time() -> String {
    format!("/metadata/annotations/{}", TRIGGER_TIME.replace('/', "~1"))
}

#[test]
fn a_zone_with_a_surplus_gives_one_endpoint_to_a_short_zone() {
    let webhook = Webhook::sample();
    let slice = web(endpoints(&LOPSIDED));
    let expected = [
        "zone-a", "zone-a", "zone-a", "zone-c", "zone-b", "zone-b", "zone-b", "zone-c", "zone-c",
    ];
    assert_eq!(webhook.create(&slice).stored, hinted(&slice, &expected));
}

#[test]
fn zones_of_uneven_cpu_get_endpoints_in_proportion() {
    let cluster =
        cluster::nodes(&[("zone-a", 8), ("zone-b", 4)]) + &cluster::service("web", "Auto");
    let webhook = Webhook::over(&cluster);
    let slice = web(endpoints(&[
        "zone-a", "zone-a", "zone-a", "zone-b", "zone-b", "zone-b",
    ]));
    let expected = ["zone-a", "zone-a", "zone-a", "zone-b", "zone-b", "zone-a"];
    assert_eq!(webhook.create(&slice).stored, hinted(&slice, &expected));
}

#[test]
fn hints_that_are_right_get_no_patch() {
    let webhook = Webhook::sample();
    let right = hinted(&balanced(), &ZONES);
    let written = webhook.update(&right, &right);
    assert_eq!(written.patch, None);
    assert_eq!(written.stored, right);
}

#[test]
fn only_the_hint_that_is_wrong_is_patched() {
    let webhook = Webhook::sample();
    let wrong = hinted(&balanced(), &["zone-a", "zone-a", "zone-c"]);
    let written = webhook.update(&wrong, &wrong);
    let replace =
        json!({"op": "replace", "path": "/endpoints/1/hints", "value": hints(["zone-b"])});
    assert_eq!(written.patch, Some(vec![replace]));
    assert_eq!(written.stored, hinted(&balanced(), &ZONES));
}

#[test]
fn fewer_endpoints_than_zones_lose_every_hint() {
    let webhook = Webhook::sample();
    let bare = web(endpoints(&["zone-a", "zone-b"]));
    let stale = hinted(&bare, &["zone-a", "zone-c"]);
    assert_eq!(webhook.update(&stale, &stale).stored, bare);
    assert_eq!(
        webhook.create(&bare).patch,
        None,
        "there is nothing to take away"
    );
    let refused = ["Strip", "InsufficientNumberOfEndpoints"];
    assert_eq!(webhook.create(&bare).labels, refused);
}

#[test]
fn a_write_that_would_change_nothing_else_keeps_the_stored_trigger_time() {
    let webhook = Webhook::sample();
    let stored = hinted(&balanced(), &ZONES);
    let sent = balanced().with(&pointer_to_trigger_time(), json!("2026-02-02T02:02:02Z"));
    assert_eq!(webhook.update(&sent, &stored).stored, stored);
    let stored_without = stored.without(&pointer_to_trigger_time());
    assert_eq!(
        webhook.update(&sent, &stored_without).stored,
        stored_without
    );
}

#[test]
fn a_write_that_changes_an_endpoint_keeps_its_own_trigger_time() {
    let webhook = Webhook::sample();
    let stored = hinted(&balanced(), &ZONES);
    let sent = balanced()
        .with(&pointer_to_trigger_time(), json!("2026-02-02T02:02:02Z"))
        .with("/endpoints/0/addresses", json!(["10.0.9.9"]));
    assert_eq!(webhook.update(&sent, &stored).stored, hinted(&sent, &ZONES));
}

#[test]
fn requests_other_than_slice_writes_are_allowed_untouched() {
    let webhook = Webhook::sample();
    let slice = balanced();
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {"containers": []}});
    let pods = review("CREATE", &pod, None)
        .with(
            "/request/kind",
            json!({"group": "", "version": "v1", "kind": "Pod"}),
        )
        .with(
            "/request/resource",
            json!({"group": "", "version": "v1", "resource": "pods"}),
        );
    let beta = json!({"group": "discovery.k8s.io", "version": "v1beta1", "kind": "EndpointSlice"});
    let create = || review("CREATE", &slice, None);
    let reviews = [
        ("a deletion", review("DELETE", &Value::Null, Some(&slice))),
        ("a connection", review("CONNECT", &slice, None)),
        ("a Pod", pods),
        ("another version", create().with("/request/kind", beta)),
        (
            "a subresource",
            create().with("/request/subResource", json!("status")),
        ),
        ("no object", create().with("/request/object", Value::Null)),
        ("no kind", create().without("/request/kind")),
    ];
    for (what, review) in reviews {
        let written = webhook.admit(&review, &slice);
        assert_eq!(written.patch, None, "{what}");
        assert_eq!(written.labels, ["Untouched", "OtherKind"], "{what}");
    }
}

#[test]
fn a_slice_without_an_opted_in_service_is_untouched() {
    let webhook = Webhook::sample();
    let orphan = balanced().without("/metadata/labels/kubernetes.io~1service-name");
    let unknown = slice_of("ghost", endpoints(&ZONES));
    let plain = slice_of("plain", endpoints(&ZONES));
    let stale = |slice: &Value| hinted(slice, &["zone-c", "zone-c", "zone-c"]);
    for (slice, reason) in [
        (orphan, "UnknownService"),
        (unknown, "UnknownService"),
        (plain, "NotOptedIn"),
    ] {
        let written = webhook.create(&stale(&slice));
        assert_eq!(
            (written.patch, written.labels[1]),
            (None, reason),
            "{slice}"
        );
    }
}

#[test]
fn a_slice_with_a_generated_name_has_neither_name_nor_uid_and_is_hinted() {
    let webhook = Webhook::sample();
    let slice = balanced()
        .without("/metadata/name")
        .without("/metadata/uid")
        .without("/metadata/namespace")
        .with("/metadata/generateName", json!("web-"));
    assert_eq!(webhook.create(&slice).stored, hinted(&slice, &ZONES));
}

#[test]
fn null_endpoints_and_null_ports_count_as_empty() {
    let webhook = Webhook::sample();
    for slice in [
        balanced().with("/endpoints", Value::Null),
        balanced().with("/endpoints", json!([])),
        balanced().without("/endpoints"),
    ] {
        assert_eq!(webhook.create(&slice).patch, None, "{slice}");
    }
    let no_port = hinted(&balanced(), &ZONES).with("/ports", Value::Null);
    let expected = balanced().with("/ports", Value::Null);
    assert_eq!(
        webhook.update(&no_port, &no_port).stored,
        expected,
        "kube-proxy takes nothing from it"
    );
}

#[test]
fn empty_hints_are_filled_or_left() {
    let webhook = Webhook::sample();
    let empty = |slice: &Value| {
        let count = slice["endpoints"].as_array().unwrap().len();
        let empty = |slice: Value, i| slice.with(&format!("/endpoints/{i}/hints"), json!({}));
        (0..count).fold(slice.clone(), empty)
    };
    assert_eq!(
        webhook.create(&empty(&balanced())).stored,
        hinted(&balanced(), &ZONES)
    );
    let few = web(endpoints(&["zone-a", "zone-b"]));
    assert_eq!(webhook.create(&empty(&few)).patch, None);
}

#[test]
fn an_unready_endpoint_keeps_its_hint_and_a_missing_condition_means_ready() {
    let webhook = Webhook::sample();
    let slice = web(endpoints(&["zone-a", "zone-b", "zone-c", "zone-c"]))
        .without("/endpoints/0/conditions")
        .with("/endpoints/3/conditions/ready", json!(false));
    let stale = hinted(&slice, &["zone-c"; 4]);
    let expected = hinted(&slice, &["zone-a", "zone-b", "zone-c", "zone-c"]);
    assert_eq!(webhook.update(&stale, &stale).stored, expected);
}

#[test]
fn node_hints_beside_zone_hints_are_dropped() {
    let webhook = Webhook::sample();
    let right = hinted(&balanced(), &ZONES);
    let noded = right.clone().with(
        "/endpoints/0/hints/forNodes",
        json!([{"name": "node-zone-a"}]),
    );
    assert_eq!(webhook.update(&noded, &noded).stored, right);
}

#[test]
fn an_endpoint_without_a_zone_uses_the_zone_of_its_node() {
    let webhook = Webhook::sample();
    let slice = balanced().without("/endpoints/1/zone");
    assert_eq!(webhook.create(&slice).stored, hinted(&slice, &ZONES));
    let lost = slice.without("/endpoints/1/nodeName");
    let stale = hinted(&lost, &ZONES);
    let written = webhook.update(&stale, &stale);
    assert_eq!(
        (written.stored, written.labels),
        (lost, ["Strip", "NoZoneSpecified"])
    );
}

#[test]
fn json_string_escapes_are_decoded() {
    let webhook = Webhook::sample();
    let slice = balanced();
    let text = review("CREATE", &slice, None).to_string();
    let escaped = text
        .replace("zone-b", r"zone\u002db")
        .replace("shop", r"\u0073hop");
    assert_ne!(escaped, text);
    assert_eq!(
        webhook.admit(&escaped, &slice).stored,
        hinted(&slice, &ZONES)
    );
}

#[test]
fn a_dry_run_is_answered_like_any_write() {
    let webhook = Webhook::sample();
    let slice = balanced();
    let dry = review("CREATE", &slice, None).with("/request/dryRun", json!(true));
    assert_eq!(webhook.admit(&dry, &slice).stored, hinted(&slice, &ZONES));
}

const WEIGHTS: &str = "zonewise.dev/weights";
const TUNING: &str = "zonewise.dev/tuning";

/// A webhook whose Service `shop/web` follows its load, and a slice of it that stores these values.
fn with_stored(weights: &str, tuning: &str) -> (Webhook, Value) {
    let mut webhook = Webhook::sample();
    let service = crate::builders::service("web")
        .annotated("zonewise.dev/heuristic", "Overlap")
        .annotated("zonewise.dev/weights-from", "load");
    webhook
        .0
        .apply_service(&serde_json::from_value(service).unwrap());
    let slice = balanced()
        .annotated(WEIGHTS, weights)
        .annotated(TUNING, tuning);
    (webhook, slice)
}

fn hints_of_each(slice: &Value) -> Vec<usize> {
    let endpoints = slice["endpoints"].as_array().unwrap().iter();
    let zones = endpoints.map(|it| it["hints"]["forZones"].as_array().unwrap().len());
    zones.collect()
}

#[test]
fn a_spread_adds_zones_to_the_hints_and_survives_a_write_that_drops_it() {
    let weights = "2026-01-01T00:00:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33";
    let (webhook, slice) = with_stored(weights, "2026-01-01T00:00:00Z spread=100");
    let stored = webhook.create(&slice).stored;
    assert_eq!(hints_of_each(&stored), [3; 3]);
    assert_eq!(webhook.update(&stored, &stored).patch, None);

    let without_tuning = balanced().annotated(WEIGHTS, weights);
    let mut without_annotations = balanced();
    let metadata = without_annotations["metadata"].as_object_mut().unwrap();
    metadata.remove("annotations");
    for sent in [without_tuning, balanced(), without_annotations] {
        let restored = webhook.update(&sent, &stored).stored;
        assert_eq!(hints_of_each(&restored), [3; 3]);
        for key in [WEIGHTS, TUNING] {
            let value = |slice: &Value| slice["metadata"]["annotations"][key].clone();
            assert_eq!(value(&restored), value(&slice));
        }
    }
}

#[test]
fn newer_weights_of_a_release_that_knows_no_tuning_end_it() {
    let weights = "2026-01-01T00:05:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33";
    let (webhook, slice) = with_stored(weights, "2026-01-01T00:00:00Z spread=100");
    let stored = webhook.create(&slice).stored;
    assert_eq!(hints_of_each(&stored), [1; 3]);
    let annotations = &stored["metadata"]["annotations"];
    assert_eq!(
        (&annotations[WEIGHTS], annotations.get(TUNING)),
        (&json!(weights), None)
    );
}
