//! The Secret, the annotations of slices and the trace that each release wrote.

use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::need::Need;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::parse::wire::EndpointSlice;
use zonewise_server::controller::certificates::contents::{Contents, Data};
use zonewise_server::controller::certificates::plan::{
    CaStep, CertificatePlan, RenewalContext, plan,
};
use zonewise_server::controller::certificates::rules::CertificateRules;
use zonewise_server::controller::certificates::state::LastGoodBundle;
use zonewise_test_support::released::stored;
use zonewise_test_support::text_of;

use crate::binary::{Setup, run, stderr, stdout};
use crate::builders::{Build as _, service};
use crate::cluster::{self, ZONES};

#[test]
fn a_released_secret_needs_no_renewal_when_it_is_new() {
    let names = ["zonewise.zonewise.svc", "127.0.0.1"].map(str::to_owned);
    let (lifetime, ca_lifetime) = (Duration::from_hours(1), Duration::from_hours(2));
    let rules = CertificateRules::new(names.into(), lifetime, ca_lifetime).unwrap();
    for path in stored("secret.json") {
        let secret: Secret = serde_json::from_str(&text_of(&path)).unwrap();
        let created = secret.metadata.creation_timestamp.unwrap().0.as_second();
        let data = secret.data.unwrap().into_iter();
        let data: Data = data.map(|(key, value)| (key, value.0)).collect();
        let contents = Contents::read(&data);
        let context = RenewalContext {
            now: time::OffsetDateTime::from_unix_timestamp(created + 1).unwrap(),
            next_is_trusted: false,
            last_good: &LastGoodBundle::default(),
        };
        let keep = CertificatePlan {
            ca: CaStep::Keep,
            server: None,
        };
        assert_eq!(
            plan(&contents, &rules, &context),
            keep,
            "{}",
            path.display()
        );
        assert_eq!(contents.bundle_pem().as_bytes(), data["ca.crt"]);
    }
}

#[test]
fn released_weights_decide_the_hints() {
    let web = service("web").mode("zonewise.dev/PreferZone");
    let web = cluster::document(&web.annotated("zonewise.dev/callers", "front"));
    // The caller has moved since, but its counts have not settled.
    let front = cluster::slice_of("front", cluster::endpoints(&["zone-c"]));
    let others = format!("{}---\n{front}\n", cluster::service("front", "Disabled"));
    let objects = cluster::nodes(&ZONES.map(|zone| (zone, 4))) + &web + &others;
    for path in stored("weights.txt") {
        let weights = text_of(&path);
        let mut slice = cluster::balanced();
        slice["metadata"]["annotations"]["zonewise.dev/weights"] = json!(weights.trim());
        let serve = Setup::new()
            .cluster(&format!("{objects}---\n{slice}\n"))
            .start();
        let expected = cluster::hinted(&slice, &["zone-a", "zone-b", "zone-a"]);
        assert_eq!(
            serve.update(&slice, &slice).stored,
            expected,
            "{}",
            path.display()
        );
    }
}

/// Each form of the two annotations, with a slice of six pods that stores it.
fn forms() -> Vec<(Value, Value)> {
    let text = text_of("tests/released/stored/annotations.yaml");
    let forms: Vec<Value> = serde_saphyr::from_str(&text).unwrap();
    assert_ne!(forms, [] as [Value; 0]);
    let zones = ZONES.map(|zone| [zone; 2]).concat();
    let with_slice = |form: Value| {
        let mut slice = cluster::slice_of("web", cluster::endpoints(&zones));
        slice["metadata"]["annotations"] = form["stored"].clone();
        (form, slice)
    };
    forms.into_iter().map(with_slice).collect()
}

#[test]
fn each_form_of_the_annotations_opens_whole() {
    for (form, slice) in forms() {
        let slice: EndpointSlice<Box<str>> = serde_json::from_str(&slice.to_string()).unwrap();
        let weights = StoredWeights::read(&slice).unwrap_or_else(|| panic!("{form}"));
        let tuning = weights.tuning();
        let millionths: Vec<u64> = weights.zones().map(|(_, weight)| weight).collect();
        let opened = json!({
            "millionths": millionths,
            "confirmed": weights.is_confirmed(),
            "spread": tuning.spread,
            "threshold": tuning.threshold,
            "spare": tuning.spare,
            "need": tuning.need.map(Need::pods),
            "except": weights.spared_zone(),
            "start": tuning.is_start,
            "test": tuning.is_first_step,
            "skip": weights.skip(),
            "net": weights.is_by_net(),
            "unanswered": weights.unanswered(),
        });
        let unset = json!({
            "confirmed": false, "spread": 0, "threshold": 0, "need": null, "except": null,
            "start": false, "test": false, "skip": null, "net": false, "spare": 0, "unanswered": 0,
        });
        let mut expected = unset.as_object().unwrap().clone();
        expected.extend(form["opens"].as_object().unwrap().clone());
        assert_eq!(opened, Value::Object(expected), "{form}");
    }
}

/// The last letters of each endpoint's hints, such as `ab a b b c c`.
fn hints_of(slice: &Value) -> String {
    let letters = |endpoint: &Value| -> String {
        let hints = endpoint["hints"]["forZones"].as_array().unwrap().iter();
        let zones = hints.map(|hint| hint["name"].as_str().unwrap());
        zones.map(|zone| zone.trim_start_matches("zone-")).collect()
    };
    let endpoints = slice["endpoints"].as_array().unwrap();
    endpoints.iter().map(letters).collect::<Vec<_>>().join(" ")
}

#[test]
fn each_form_of_the_annotations_decides_the_hints() {
    let web = service("web")
        .mode("zonewise.dev/Overlap")
        .annotated("zonewise.dev/weights-from", "load")
        .annotated("zonewise.dev/target-cpu-utilization", "80%");
    let objects = cluster::nodes(&ZONES.map(|zone| (zone, 4))) + &cluster::document(&web);
    for (form, slice) in forms() {
        let serve = Setup::new()
            .cluster(&format!("{objects}---\n{slice}\n"))
            .start();
        let written = serve.update(&slice, &slice).stored;
        assert_eq!(hints_of(&written), form["hints"], "{form}");
        assert_eq!(written["metadata"]["annotations"], form["stored"]);
    }
}

#[test]
fn a_released_trace_is_replayed_whole() {
    for path in stored("trace.jsonl") {
        let path = path.display().to_string();
        let output = run(&["simulate", "-o", "json", "--trace", &path]);
        assert!(output.status.success(), "{}", stderr(&output));
        let report: Value = serde_json::from_str(stdout(&output)).unwrap();
        // The header and the start are not events.
        let events = text_of(&path).lines().count() - 2;
        assert_eq!(report["heuristics"][0]["events"], events, "{path}");
    }
}
