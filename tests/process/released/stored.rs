//! The Secret, the weights and the trace that each release wrote.

use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::{THREADS, own_keys};
use zonewise_hints::cluster::parse::wire::Metadata;
use zonewise_server::controller::certificates::contents::{Contents, Data};
use zonewise_server::controller::certificates::plan::{
    CaStep, CertificatePlan, RenewalContext, plan,
};
use zonewise_server::controller::certificates::rules::CertificateRules;
use zonewise_server::controller::certificates::state::LastGoodBundle;
use zonewise_test_support::released::releases;

use crate::binary::{Setup, run, stderr, stdout};
use crate::builders::{Build as _, service};
use crate::cluster::{self, ZONES};

#[test]
fn a_released_secret_needs_no_renewal_when_it_is_new() {
    let names = ["zonewise.zonewise.svc", "127.0.0.1"].map(str::to_owned);
    let (lifetime, ca_lifetime) = (Duration::from_hours(1), Duration::from_hours(2));
    let rules = CertificateRules::new(names.into(), lifetime, ca_lifetime).unwrap();
    for release in releases() {
        let secret: Secret = serde_json::from_str(&release.read("secret.json")).unwrap();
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
        assert_eq!(plan(&contents, &rules, &context), keep, "{release:?}");
        assert_eq!(contents.bundle_pem().as_bytes(), data["ca.crt"]);
    }
}

#[test]
fn released_weights_decide_the_hints() {
    let mut releases = releases();
    releases.retain(|release| release.find("weights.txt").is_some());
    assert!(!releases.is_empty());
    let web = service("web").mode("zonewise.dev/PreferZone");
    let web = cluster::document(&web.annotated("zonewise.dev/callers", "front"));
    // The caller has moved since, but its counts have not settled.
    let front = cluster::slice_of("front", cluster::endpoints(&["zone-c"]));
    let others = format!("{}---\n{front}\n", cluster::service("front", "Disabled"));
    let objects = cluster::nodes(&ZONES.map(|zone| (zone, 4))) + &web + &others;
    for release in releases {
        let weights = release.read("weights.txt");
        let mut slice = cluster::balanced();
        slice["metadata"]["annotations"]["zonewise.dev/weights"] = json!(weights.trim());
        let serve = Setup::new()
            .cluster(&format!("{objects}---\n{slice}\n"))
            .start();
        let expected = cluster::hinted(&slice, &["zone-a", "zone-b", "zone-a"]);
        assert_eq!(serve.update(&slice, &slice).stored, expected, "{release:?}");
    }
}

/// 0.1.11 reads no such key, and its validation objects only to the unknown ones among `own_keys`.
/// The test `upgrade` on real nodes rolls back to that release.
#[test]
fn the_statement_of_threads_is_no_key_that_a_release_would_reject() {
    let metadata = json!({"annotations": {THREADS: "several", "zonewise.dev/other": ""}});
    let metadata: Metadata<Box<str>> = serde_json::from_str(&metadata.to_string()).unwrap();
    assert_eq!(
        own_keys(Some(&metadata)).collect::<Vec<_>>(),
        ["zonewise.dev/other"]
    );
}

#[test]
fn a_released_trace_is_replayed_whole() {
    for release in releases() {
        let path = release.path("trace.jsonl").display().to_string();
        let output = run(&["simulate", "-o", "json", "--trace", &path]);
        assert!(output.status.success(), "{}", stderr(&output));
        let report: Value = serde_json::from_str(stdout(&output)).unwrap();
        // The header and the start are not events.
        let events = release.read("trace.jsonl").lines().count() - 2;
        assert_eq!(report["heuristics"][0]["events"], events, "{release:?}");
    }
}
