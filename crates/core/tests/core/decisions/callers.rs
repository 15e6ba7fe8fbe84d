//! Tests callers: counting, precedence, stored weights, and which Services a change affects.

mod settling;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value, json};
use zonewise_files::typed_slice;
use zonewise_hints::cluster::metadata::annotations::{CALLERS, ZONE_WEIGHTS};
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_hints::cluster::records::slice::{MANAGED_BY_LABEL, TRIGGER_TIME};
use zonewise_hints::cluster::store::changes::Subscriber;
use zonewise_hints::cluster::store::{Cluster, Writer};
use zonewise_hints::decide::repair::drift::SliceWrite;
use zonewise_hints::decide::{Snapshot, decide_all};
use zonewise_hints::settings::{Mode, Settings, WeightsFrom};
use zonewise_hints::webhook::mutate::mutate;
use zonewise_report::weights::WeightsReport;
use zonewise_report::{Filter, Report};

use super::{Fixture, annotate, annotated, hinted, slice, slice_from};
use crate::builders::{self, Build as _, SERVICE_NAME};
use crate::dice::Dice;

const HEURISTIC: &str = "zonewise.dev/heuristic";
const CPU: [u64; 3] = [4000; 3];
const OLD: &str = "2026-01-01T00:00:00Z c=1";
const NEW: &str = "2026-01-01T00:00:01Z b=1";

fn headless(service: &str) -> Value {
    let (namespace, name) = service.split_once('/').unwrap();
    builders::service(name).in_namespace(namespace).headless()
}

/// Like [`slice_from`], for any Service and without ports.
fn caller_slice(service: &str, zones: &str, first: usize) -> Value {
    let (namespace, name) = service.split_once('/').unwrap();
    let mut slice = slice_from(&format!("{name}-{first}"), zones, first);
    // Without names, equal addresses would make these the pods of every other Service too.
    for endpoint in slice["endpoints"].as_array_mut().unwrap() {
        let pod = format!("{name}-{}", endpoint["addresses"][0].as_str().unwrap());
        *endpoint = endpoint.take().of_pod(pod);
    }
    let slice = slice.in_namespace(namespace).labelled(SERVICE_NAME, name);
    slice.with("/ports", Value::Null)
}

/// shop/web names `callers`. shop/front runs in zones a, a and b, batch/worker in c, and shop/idle is not ready.
fn called_by(callers: &str) -> Fixture {
    let mut env = Fixture::new(
        annotated("")
            .annotated(HEURISTIC, "Auto")
            .annotated(CALLERS, callers),
    );
    for (name, zones) in [
        ("shop/front", "aab"),
        ("batch/worker", "c"),
        ("shop/idle", "A"),
    ] {
        env.add(headless(name)).add(caller_slice(name, zones, 1));
    }
    env
}

fn weights(env: &Fixture) -> Vec<u64> {
    env.decide(&slice("abc"), None).weights()
}

fn explained(env: &Fixture) -> WeightsReport {
    let filter = Filter {
        names: vec!["web".into()],
        ..Filter::default()
    };
    let mut report = Report::new(
        &env.writer().cluster(),
        &env.settings,
        &env.objects,
        &filter,
    );
    report.services.remove(0).weights
}

fn answer(cluster: &Cluster, settings: &Settings, sent: &Value, old: &Value) -> Vec<u8> {
    let review = json!({"request": {"uid": "u", "operation": "UPDATE", "object": sent, "oldObject": old,
        "kind": {"group": "discovery.k8s.io", "version": "v1", "kind": "EndpointSlice"}}});
    mutate(review.to_string().as_bytes(), cluster, settings)
        .unwrap()
        .body
}

fn patched(mut sent: Value, answer: &[u8]) -> Value {
    let answer: Value = serde_json::from_slice(answer).unwrap();
    if let Some(patch) = answer["response"]["patch"].as_str() {
        let patch: json_patch::Patch =
            serde_json::from_slice(&BASE64.decode(patch).unwrap()).unwrap();
        json_patch::patch(&mut sent, &patch).unwrap();
    }
    sent
}

fn admitted(env: &Fixture, sent: &Value, old: &Value) -> Value {
    patched(
        sent.clone(),
        &answer(&env.writer().cluster(), &env.settings, sent, old),
    )
}

fn weighted(value: &str) -> Value {
    slice("abc").annotated(WEIGHTS, value)
}

#[test]
fn zones_weigh_as_much_as_ready_callers_times_their_factor() {
    let env = called_by("front, batch/worker=2.5, idle, gone");
    assert_eq!(weights(&env), [2_000_000, 1_000_000, 2_500_000]);
    assert_eq!(
        called_by("front").stored_hints(&slice("abc"), None),
        "a b a"
    );
    assert_eq!(weights(&called_by("idle, gone")), CPU);
    assert_eq!(
        called_by("batch/").verdict(&slice("abc")),
        "Kept InvalidAnnotation"
    );
}

#[test]
fn an_address_counts_once_in_the_address_type_that_has_most() {
    let mut env = called_by("front");
    let mut more = caller_slice("shop/front", "b?Ax??", 3);
    more["endpoints"][1]["nodeName"] = "node-c".into();
    let ipv6 = |count: usize| {
        let mut slice = caller_slice("shop/front", &"c".repeat(count), 50);
        slice["addressType"] = "IPv6".into();
        slice
    };
    env.add(more).add(ipv6(7));
    let report = explained(&env);
    assert_eq!(
        json!(report),
        json!({"source": "Callers", "stored": null, "callers": [{
        "name": "shop/front", "factor": 1.0, "problem": null, "zones": {"a": 2, "b": 1, "c": 1},
        "withoutCapacity": 1, "withoutZone": 2, "onWindows": 0}]})
    );
    assert_eq!(
        report.sentences()[1],
        "Caller shop/front (factor 1) has 7 ready endpoints: 2 in a, 1 in b, 1 in c, \
         1 in zones without capacity (left out), 2 in no known zone (left out)."
    );
    *env.objects.slices.last_mut().unwrap() = ipv6(8);
    assert_eq!(weights(&env), [0, 0, 8_000_000]);
}

#[test]
fn huge_weights_are_scaled_and_none_becomes_zero() {
    let mut env = called_by("front=1000000, batch/worker=0.000001");
    env.add(caller_slice("shop/front", &"a".repeat(148), 10));
    assert_eq!(weights(&env), [75_000_000_000_000, 500_000_000_000, 1]);
}

#[test]
fn explain_says_why_a_caller_weighs_nothing() {
    let mut env = called_by("gone, idle");
    env.add(caller_slice("shop/gone", "a", 1));
    let mut sentences = explained(&env).sentences();
    let gone = sentences.remove(1);
    assert!(
        gone.contains("shop/gone") && gone.contains("exist"),
        "{gone}"
    );
    assert_eq!(
        sentences,
        [
            "Shares follow capacity, because no caller has a ready endpoint in a zone with capacity.",
            "Caller shop/idle has no ready endpoint and weighs nothing.",
        ]
    );
}

#[test]
fn callers_rank_between_the_zone_weights_of_service_and_namespace() {
    let namespace = json!({"kind": "Namespace", "metadata": {"name": "shop"}});
    for (callers, expected) in [("front", [2_000_000, 1_000_000, 0]), ("idle", CPU)] {
        let mut env = called_by(callers);
        env.add(namespace.clone().annotated(ZONE_WEIGHTS, "c=1"));
        assert_eq!(weights(&env), expected);
        annotate(&mut env.objects.services[0], ZONE_WEIGHTS, "b=1");
        assert_eq!(weights(&env), [0, 1_000_000, 0]);
    }
    let mut env = Fixture::auto();
    env.add(namespace.annotated(CALLERS, "shop/web"))
        .add(slice("a"));
    assert_eq!(weights(&env), CPU);
}

#[test]
fn the_newest_value_decides_and_is_written() {
    let same_time = "2026-01-01T00:00:01Z a=1";
    for [sent, old, sibling] in [
        [NEW, OLD, OLD],
        ["soon a=1", NEW, OLD],
        [same_time, OLD, NEW],
    ] {
        let mut env = called_by("front");
        env.add(slice_from("web-2", "", 9).annotated(WEIGHTS, sibling));
        let stored = admitted(&env, &weighted(sent), &weighted(old));
        assert_eq!(stored, hinted(weighted(NEW), "b b b"));
    }
}

#[test]
fn stored_zones_without_capacity_are_left_out() {
    for (zones, expected, source) in [
        (" a=1,x=9", [1_000_000, 0, 0], "Stored"),
        (" x=9", CPU, "Capacity"),
        ("", CPU, "Capacity"),
    ] {
        let mut env = called_by("front");
        env.add(weighted(&format!("2026-01-01T00:00:00Z{zones}")));
        assert_eq!(weights(&env), expected);
        assert_eq!(json!(explained(&env).source), source);
    }
}

#[test]
fn a_lost_value_is_restored_unless_zonewise_only_observes() {
    let stored = hinted(weighted(NEW), "b b b");
    let old = stored.clone().annotated(TRIGGER_TIME, "1");
    for callers in ["front", "not valid"] {
        let mut env = called_by(callers);
        assert_eq!(admitted(&env, &slice("abc"), &old), stored);
        env.settings.mode = Mode::Observe;
        assert_eq!(admitted(&env, &slice("abc"), &old), slice("abc"));
    }
}

#[test]
fn a_rewrite_by_the_mirroring_controller_changes_nothing() {
    let env = called_by("front");
    let mut sent = slice("aabbcc");
    sent["metadata"]["labels"][MANAGED_BY_LABEL] =
        "endpointslicemirroring-controller.k8s.io".into();
    let stored = admitted(
        &env,
        &sent
            .clone()
            .annotated(WEIGHTS, "2026-01-01T00:00:00Z a=2,b=1"),
        &sent,
    );
    for seed in 0..10 {
        Dice(seed).shuffle(sent["endpoints"].as_array_mut().unwrap());
        assert_eq!(admitted(&env, &sent, &stored), stored);
    }
}

#[test]
fn the_value_goes_with_the_annotation_or_the_opt_in() {
    let called = |service: Value| service.annotated(CALLERS, "front");
    let overridden = annotated("Auto").annotated(ZONE_WEIGHTS, "a=1");
    for service in [
        annotated("Auto"),
        called(json!({})),
        called(annotated("Disabled")),
        called(overridden),
    ] {
        let stored = admitted(&Fixture::new(service), &weighted(NEW), &weighted(NEW));
        assert_eq!(stored["metadata"]["annotations"], json!({}));
    }
}

#[test]
fn the_leaders_patch_adds_no_manager_and_later_no_ops_store_nothing() {
    let env = called_by("front");
    let mut sent = weighted(NEW).annotated(TRIGGER_TIME, "1");
    sent["metadata"]["managedFields"] = json!([{"manager": "other"}, {"manager": "zonewise"}]);
    let stored = admitted(&env, &sent, &weighted(OLD));
    assert_eq!(
        stored["metadata"]["managedFields"],
        json!([{"manager": "other"}])
    );
    let no_op = stored.clone().annotated(TRIGGER_TIME, "2");
    assert_eq!(admitted(&env, &no_op, &stored), stored);
}

#[test]
fn a_changed_spread_affects_the_callees_and_no_other_service() {
    let mut writer = called_by("front, web, late").writer();
    writer
        .cluster()
        .changes()
        .subscribe(Subscriber::Controller, || ());
    let changed = |writer: &Writer| {
        let mut names: Vec<_> = writer
            .cluster()
            .changes()
            .take(Subscriber::Controller)
            .services
            .into_keys()
            .collect();
        names.sort();
        names.join(" ").replace("shop/", "")
    };
    let front = |zones, first| caller_slice("shop/front", zones, first);
    for (object, expected) in [
        (front("abb", 1), "front web"),
        (hinted(front("bbaC", 1), "a a a"), "front"),
        (caller_slice("shop/idle", "a", 1), "idle"),
        (headless("shop/late").annotated(CALLERS, "web"), "late web"),
        (slice("abc"), "late web"),
        (weighted(NEW), "web"),
        (headless("shop/web").annotated(CALLERS, "idle"), "web"),
        (front("c", 7), "front"),
    ] {
        if object["kind"] == "Service" {
            writer.apply_service(&serde::Deserialize::deserialize(&object).unwrap());
        } else {
            writer.apply_slice(&typed_slice(&object).unwrap());
        }
        assert_eq!(changed(&writer), expected);
    }
    writer.remove_slice("shop/idle-1");
    assert_eq!(changed(&writer), "idle web");
    writer.remove_service("shop/web");
    assert_eq!(changed(&writer), "late web");
    writer.remove_service("shop/idle");
    assert_eq!(changed(&writer), "idle");
}

/// The callers of [`called_by`] with the default of the flag, and a slice of three pods that has the
/// hints and the counts from when they all counted.
fn with_an_excluded_caller(heuristic: &str) -> (Fixture, Value) {
    let mut env = called_by("front, batch/worker");
    annotate(&mut env.objects.services[0], HEURISTIC, heuristic);
    env.settings.callers_in_namespace_only = true;
    env.settings.weights_from = WeightsFrom::Load;
    env.options.safe_start = true;
    let mut stored = hinted(weighted("2026-01-01T00:00:00Z a=2,b=1,c=1"), "a b c");
    for (index, endpoint) in stored["endpoints"]
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .enumerate()
    {
        endpoint["targetRef"] = json!({"name": format!("web-{index}")});
    }
    (env, stored)
}

fn shares_all_pods(slice: &Value) -> bool {
    let mut endpoints = slice["endpoints"].as_array().unwrap().iter();
    endpoints.all(|it| it["hints"]["forZones"].as_array().map(Vec::len) == Some(3))
}

#[test]
fn under_overlap_an_excluded_caller_begins_a_safe_start_that_replaces_its_counts() {
    let (mut env, stored) = with_an_excluded_caller("Overlap");
    env.add(stored.clone());
    // The leader's write removes the counts, even if it would change no hint.
    let cluster = env.writer().cluster();
    let snapshot = Snapshot::take(&cluster, Some("shop/web"));
    let decision = &decide_all(&snapshot, Some("shop/web"), &env.settings)[0];
    let write = SliceWrite::needed(
        &snapshot,
        decision,
        snapshot.slices().next().unwrap(),
        false,
    );
    assert!(
        matches!(write, Some(SliceWrite::Weights(None))),
        "{write:?}"
    );

    let sent = stored.clone().with("/metadata/annotations", json!({}));
    let written = admitted(&env, &sent, &stored);
    assert!(shares_all_pods(&written), "{written}");
    let annotation = |key: &str| written["metadata"]["annotations"][key].as_str().unwrap();
    assert!(annotation(WEIGHTS).ends_with(" a=33.333333,b=33.333333,c=33.333333"));
    assert!(annotation("zonewise.dev/tuning").ends_with(" spread=100,cause=start"));

    let callers = explained(&env).callers;
    assert_eq!(
        json!(
            callers
                .iter()
                .map(|it| (&it.name, it.problem))
                .collect::<Vec<_>>()
        ),
        json!([["batch/worker", "OtherNamespace"]])
    );
}

#[test]
fn without_a_safe_start_an_excluded_caller_evens_the_load_and_drops_its_counts() {
    for (heuristic, weights_from, safe_start) in [
        ("Auto", WeightsFrom::Load, true),
        ("Overlap", WeightsFrom::Capacity, true),
        ("Overlap", WeightsFrom::Load, false),
    ] {
        let (mut env, stored) = with_an_excluded_caller(heuristic);
        env.options.safe_start = safe_start;
        env.settings.weights_from = weights_from;
        env.add(stored.clone());
        let written = admitted(&env, &stored, &stored);
        assert!(shares_all_pods(&written), "{written}");
        assert_eq!(written["metadata"]["annotations"][WEIGHTS], Value::Null);
    }
}

#[test]
fn svc_before_the_slash_is_a_namespace_only_if_that_has_the_service() {
    let mut env = called_by("svc/front");
    env.add(caller_slice("svc/front", "c", 1));
    assert_eq!(weights(&env), [2_000_000, 1_000_000, 0]);
    assert_eq!(explained(&env).callers[0].name, "shop/front");
    env.add(headless("svc/front"));
    assert_eq!(weights(&env), [0, 0, 1_000_000]);
    assert_eq!(explained(&env).callers[0].name, "svc/front");
    env.settings.callers_in_namespace_only = true;
    assert_eq!(weights(&env), [2_000_000, 1_000_000, 0]);
}

#[test]
fn both_meanings_of_a_name_affect_the_callee() {
    let mut writer = called_by("svc/front").writer();
    let cluster = writer.cluster();
    cluster.changes().subscribe(Subscriber::Controller, || ());
    let affects_web = || {
        let changed = cluster.changes().take(Subscriber::Controller);
        changed.services.contains_key("shop/web")
    };
    writer.apply_slice(&typed_slice(&caller_slice("shop/front", "c", 1)).unwrap());
    assert!(affects_web());
    writer.apply_service(&serde::Deserialize::deserialize(&headless("svc/front")).unwrap());
    assert!(affects_web());
    writer.apply_slice(&typed_slice(&caller_slice("svc/front", "b", 1)).unwrap());
    assert!(affects_web());
    writer.remove_service("svc/front");
    assert!(affects_web());
    writer.remove_service("shop/idle");
    assert!(!affects_web());
}

#[test]
fn more_endpoints_are_no_remedy_for_a_service_that_calls_itself() {
    let suggests_endpoints = |callers| {
        let mut env = called_by(callers);
        env.add(slice("aa"));
        let cluster = env.writer().cluster();
        let report = Report::new(&cluster, &env.settings, &env.objects, &Filter::default());
        let web = report
            .services
            .iter()
            .find(|service| &*service.row.name == "web");
        json!(web.unwrap().remedies)[0]["kind"] == "Endpoints"
    };
    assert!(suggests_endpoints("front, batch/worker"));
    assert!(!suggests_endpoints("web, batch/worker"));
    assert!(!suggests_endpoints("svc/web, batch/worker"));
}

#[test]
fn a_request_cannot_jump_to_a_time_that_no_value_supersedes() {
    let stored = |cached: &str, sent: &str| {
        let mut env = called_by("front");
        env.add(weighted(cached));
        admitted(&env, &weighted(sent), &weighted(cached))["metadata"]["annotations"][WEIGHTS]
            .take()
    };
    assert_eq!(stored(OLD, "6325-04-08T15:04:31Z c=5"), OLD);
    let next = "5000-01-01T00:00:01Z a=1";
    assert_eq!(stored("5000-01-01T00:00:00Z c=5", next), next);
}

#[test]
fn weights_are_not_added_beyond_the_size_limit_of_annotations() {
    let stored = |bytes: usize| {
        let sent = slice("abc").annotated("k", "v".repeat(bytes - 1));
        admitted(&called_by("front"), &sent, &weighted(OLD))["metadata"]["annotations"][WEIGHTS]
            .take()
    };
    let free = 262_144 - WEIGHTS.len() - OLD.len();
    assert_eq!((stored(free), stored(free + 1)), (json!(OLD), Value::Null));
}
