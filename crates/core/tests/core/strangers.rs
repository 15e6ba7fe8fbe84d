//! A review shows nothing that is measured or annotated, unless it has the UID of its object.

use std::path::Path;
use std::sync::Arc;

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::store::{Cluster, StoreRules};
use zonewise_hints::settings::{Settings, Validation};
use zonewise_hints::webhook::mutate::mutate;
use zonewise_hints::webhook::validate::validate;

use crate::builders::{self, Build as _, endpoint, node};

const UID: &str = "/metadata/uid";
const HEURISTIC: &str = "zonewise.dev/heuristic";
const MODE: &str = "zonewise.dev/mode";
const THRESHOLD: &str = "zonewise.dev/overload-threshold";

fn namespace(name: &str) -> Value {
    json!({"kind": "Namespace", "metadata": {"name": name, "uid": format!("namespace-{name}")}})
}

fn service(name: &str) -> Value {
    builders::service(name).with(UID, format!("service-{name}"))
}

/// Two pods in each zone.
fn slice(service: &str) -> Value {
    let zones = "aabbcc".chars().enumerate();
    let endpoints = zones.map(|(it, zone)| endpoint(format!("10.0.0.{it}")).in_zone(zone));
    let slice = builders::slice(format!("{service}-1"), service, endpoints);
    slice.by_controller().with(UID, format!("slice-{service}"))
}

/// A Service under the safety net, in which zone a borrows a pod.
fn borrower() -> [Value; 2] {
    let endpoints = [("a", "a"), ("b", "ab"), ("b", "b"), ("c", "c"), ("c", "c")];
    let endpoints = (0..).zip(endpoints).map(|(it, (zone, hints))| {
        let endpoint = endpoint(format!("10.0.1.{it}")).in_zone(zone);
        endpoint.hinted(hints.chars())
    });
    let stored = json!({
        "zonewise.dev/weights": "2026-01-01T00:00:00Z a=33.33,b=33.33,c=33.33",
        "zonewise.dev/tuning": "2026-01-01T00:00:00Z need=4.2,by=net",
    });
    let slice = slice("payroll").with("/endpoints", Value::from_iter(endpoints));
    let service = service("payroll").annotated("zonewise.dev/safety-net", "true");
    [
        service.distribution("PreferSameZone"),
        slice.annotations(&stored),
    ]
}

fn cluster(others: &[Value]) -> Arc<Cluster> {
    let mut objects = Objects::default();
    let nodes = ["a", "b", "c"].map(|zone| node(zone, zone, 4));
    for object in nodes.iter().chain(others) {
        let text = object.to_string();
        objects.add_text(Path::new("cluster"), &text).unwrap();
    }
    let rules = StoreRules {
        own_namespace: Some("zonewise".into()),
        ..StoreRules::default()
    };
    objects.load(rules, crate::now()).cluster()
}

/// The same objects as [`with_secrets`], but no annotations or hints.
fn plain() -> Arc<Cluster> {
    let [shop, own] = ["shop", "zonewise"].map(namespace);
    let [web, payroll] = ["web", "payroll"].map(service);
    cluster(&[shop, own, web, payroll, slice("web"), slice("payroll")])
}

fn with_secrets(shop: Value) -> Arc<Cluster> {
    let web = service("web").annotated(HEURISTIC, "Overlap");
    let web = web.annotated("zonewise.dev/zone-weights", "a=7,b=2,c=1");
    let others = [shop, namespace("zonewise"), web, slice("web")];
    cluster(&[&others[..], &borrower()].concat())
}

/// The answers of both webhooks to a person's write.
fn answers(cluster: &Cluster, object: &Value, old: Option<&Value>) -> String {
    answers_in("shop", cluster, object, old)
}

fn answers_in(namespace: &str, cluster: &Cluster, object: &Value, old: Option<&Value>) -> String {
    let kind = object["kind"].as_str().unwrap();
    let group = if kind == "EndpointSlice" {
        "discovery.k8s.io"
    } else {
        ""
    };
    let review = json!({"request": {
        "uid": "1",
        "kind": {"group": group, "version": "v1", "kind": kind},
        "operation": if old.is_some() { "UPDATE" } else { "CREATE" },
        "namespace": namespace,
        "userInfo": {"username": "jane"},
        "object": object,
        "oldObject": old,
    }});
    let settings = Settings {
        validation: Validation::Enforce,
        own_service: Some("zonewise/zonewise".into()),
        ..Settings::default()
    };
    let answers = [mutate, validate].map(|webhook| {
        let answer = webhook(review.to_string().as_bytes(), cluster, &settings).unwrap();
        String::from_utf8(answer.body).unwrap()
    });
    answers.concat()
}

fn owned_by(slice: Value, uid: &str) -> Value {
    let owners = json!([{"kind": "ConfigMap", "uid": "other"}, {"kind": "Service", "uid": uid}]);
    slice.with("/metadata/ownerReferences", owners)
}

/// Writes that show a secret of [`with_secrets`], as the API server sends them.
fn telling_writes() -> Vec<(Value, Value)> {
    let [payroll, _] = borrower();
    let overloaded = slice("web").with("/endpoints/0/hints", builders::hints(["a"]));
    let isolation = "a until 2099-01-01T00:00:00Z";
    let [shop, own] = ["shop", "zonewise"].map(namespace);
    vec![
        (slice("web"), slice("web")),
        (overloaded, slice("web")),
        (payroll.clone().annotated(MODE, "Off"), payroll),
        (shop.clone().annotated(MODE, "Off"), shop),
        (
            own.clone().annotated("zonewise.dev/isolate", isolation),
            own,
        ),
    ]
}

#[test]
fn a_review_with_the_uid_of_its_object_gets_the_whole_answer() {
    let (plain, secret) = (plain(), with_secrets(namespace("shop")));
    for (object, old) in telling_writes() {
        let answer = |cluster| answers(cluster, &object, Some(&old));
        assert_ne!(answer(&secret), answer(&plain), "{object}");
    }
    let created = owned_by(slice("web").with("/metadata/name", "new"), "service-web");
    assert!(answers(&secret, &created, None).contains("JSONPatch"));
}

#[test]
fn any_other_review_gets_the_same_answer_whatever_is_stored() {
    let mut writes = Vec::new();
    for (object, old) in telling_writes() {
        // A caller may know the UIDs of other objects, and any of the wrong kind proves nothing.
        for uid in [None, Some(""), Some("guess"), Some("slice-payroll")] {
            let old = old.clone().without(UID).with_some(UID, uid);
            writes.push((object.clone(), Some(old)));
        }
        writes.push((object, None));
    }
    for uid in ["", "service-payroll", "namespace-shop", "slice-web"] {
        writes.push((owned_by(slice("web"), uid), None));
    }
    writes.push((slice("web"), Some(slice("payroll"))));
    writes.push((service("new").annotated(HEURISTIC, "Overlap"), None));
    writes.push((service("new").annotated(THRESHOLD, "0.3"), None));
    writes.push((service("new").annotated(THRESHOLD, "much"), None));

    let plain = plain();
    for (key, value) in [(HEURISTIC, "Overlap"), (THRESHOLD, "secret"), (MODE, "Off")] {
        let secret = with_secrets(namespace("shop").annotated(key, value));
        for (object, old) in &writes {
            for namespace in ["shop", "shop/x"] {
                let answer = |cluster| answers_in(namespace, cluster, object, old.as_ref());
                assert_eq!(answer(&secret), answer(&plain), "{key}: {object} {old:?}");
            }
        }
    }
}

#[test]
fn a_namespace_that_is_not_cached_yet_names_no_service() {
    let off = namespace("shop").annotated(MODE, "Off");
    let answer = answers(&cluster(&borrower()), &off, Some(&namespace("shop")));
    assert!(!answer.contains("payroll"), "{answer}");
}

#[test]
fn a_new_service_is_checked_by_itself() {
    let cluster = with_secrets(namespace("shop").annotated(HEURISTIC, "Overlap"));
    let answer = |service: Value| answers(&cluster, &service, None);
    let invalid = answer(service("new").annotated(THRESHOLD, "much"));
    assert!(invalid.contains(r#""allowed":false"#), "{invalid}");
    let headless = answer(service("new").headless().annotated(HEURISTIC, "Overlap"));
    assert!(headless.contains("no hints"), "{headless}");
    // Its Namespace opts it in, so "no hints" would be false.
    let inheriting = answer(service("new").annotated(THRESHOLD, "0.3"));
    assert!(!inheriting.contains("warnings"), "{inheriting}");
    let spread = service("new").annotated("zonewise.dev/spread", "50%");
    let spread = answer(spread.annotated("service.kubernetes.io/topology-mode", "Auto"));
    assert!(!spread.contains("no effect"), "{spread}");
    let net = answer(service("new").annotated("zonewise.dev/safety-net", "true"));
    assert!(net.contains("safety-net has no effect"), "{net}");
}

#[test]
fn the_slices_of_a_deleted_service_keep_their_secrets() {
    let [_, orphan] = borrower();
    let created = slice("payroll").with("/metadata/name", "new");
    let answer = |objects: &[Value]| answers(&cluster(objects), &created, None);
    assert_eq!(answer(&[orphan]), answer(&[]));
}
