//! What files lack is not reported as a fact about the cluster.

use serde_json::{Value, json};

use super::assert_clean;
use crate::binary::{run_with_input, stderr, stdout};
use crate::builders::{Build as _, endpoint, service};
use crate::cluster::{ZONES, balanced, endpoints, hinted, slice_of};
use crate::dumps::{Folder, documents, list, objects, without, yaml};

fn with_slices(slices: &[Value]) -> String {
    documents(&[&objects()[..4], slices].concat())
}

#[test]
fn missing_objects_allow_no_decision() {
    let (all, beta) = (objects(), Value::from("discovery.k8s.io/v1beta1"));
    let old = slice_of("web", endpoints(&ZONES[..1]))
        .with("/metadata/name", "old")
        .with("/apiVersion", beta.clone());
    let old_list = list(
        "EndpointSliceList",
        &without(&all[4..], &["kind", "apiVersion"]),
    );
    for (text, missing, warning) in [
        (documents(&all[3..]), &all[..3], "kubectl get nodes"),
        (
            documents(&all[..4]),
            &all[4..],
            "kubectl get endpointslices",
        ),
        (
            with_slices(&[old_list.with("/apiVersion", beta)]),
            &all[4..],
            "v1beta1",
        ),
        (with_slices(&[balanced(), old]), &[][..], "shop/old"),
    ] {
        let folder = Folder::with("a", text);
        let report = folder.report("-f a");
        let web = &report["services"][0];
        assert_eq!(
            json!([
                web["decision"],
                web["reason"],
                web["drifted"],
                web["inZoneShare"],
                web["remedies"]
            ]),
            json!(["Kept", "IncompleteInput", false, null, []]),
            "{warning}"
        );
        assert_eq!(web["zones"], json!([]));
        assert_eq!(report["input"]["complete"], false);
        for command in ["explain", "explain -o wide", "demo --once"] {
            let output = folder.run(&format!("{command} -f a"));
            assert!(
                output.status.success() && stderr(&output).contains(warning),
                "{command}"
            );
            for false_fact in ["none is Ready", "without ready endpoints"] {
                assert!(!stdout(&output).contains(false_fact), "{command}");
            }
        }
        for condition in ["strip", "kept", "drift"] {
            assert_eq!(
                folder.status(&format!("explain -f a --fail-on {condition}")),
                2
            );
        }
        if !missing.is_empty() {
            folder.add("b", documents(missing));
            assert_clean(&folder.report("-f a -f b"), warning);
        }
    }
}

#[test]
fn slices_keep_their_hints_without_nodes() {
    let slice = hinted(&balanced(), &ZONES);
    let folder = Folder::with("a", documents(&[objects()[3].clone(), slice.clone()]));
    let output = folder.run("explain -f a -o slices");
    assert_eq!(stdout(&output), format!("---\n{}", yaml(&slice)));
    assert_eq!(
        folder.report("-f a")["capacity"]["reason"],
        "IncompleteInput"
    );
}

#[test]
fn only_a_service_with_a_selector_needs_a_slice() {
    let manual = objects()[3].clone().with("/metadata/name", "api");
    let selecting = manual.clone().with("/spec/selector", json!({"app": "api"}));
    for (api, category, status) in [(manual, "Idle", 0), (selecting, "Kept", 2)] {
        let folder = Folder::with("a", with_slices(&[balanced(), api]));
        assert_eq!(folder.report("-f a")["services"][0]["category"], category);
        assert_eq!(folder.status("explain -f a --fail-on strip"), status);
        assert_eq!(folder.status("explain -f a --fail-on strip web"), 0);
    }
}

#[test]
fn masked_addresses_are_separate_endpoints() {
    for mask in ["***HIDDEN***", "10.x.x.x", "0.0.0.0"] {
        let slice = |name: &str| {
            let endpoint = |zone| endpoint(mask).in_zone(zone);
            slice_of("web", ZONES.map(endpoint).into()).with("/metadata/name", name)
        };
        let folder = Folder::with("a", with_slices(&[slice("web-1"), slice("web-2")]));
        let report = folder.report("-f a");
        let web = &report["services"][0];
        assert_eq!(
            json!([web["readyEndpoints"], web["inZoneShare"]]),
            json!([6, 1.0])
        );
        assert_eq!(web["slices"][1]["endpoints"][2]["address"], mask);
        assert_eq!(web["notes"], report["input"]["warnings"]);
        assert_eq!(folder.status("explain -f a --fail-on strip"), 2);
        assert_eq!(folder.status("demo --once -f a"), 0);
    }
}

#[test]
fn a_caller_without_its_slices_allows_no_decision() {
    let mut all = objects();
    all[3]["metadata"]["annotations"]["zonewise.dev/callers"] = "front".into();
    all.push(service("front").with("/spec/selector/app", "front"));
    let slice = slice_of("front", endpoints(&ZONES));
    let old = slice
        .clone()
        .with("/apiVersion", "discovery.k8s.io/v1beta1");
    for (slices, status) in [(vec![], 2), (vec![old], 2), (vec![slice], 0)] {
        let folder = Folder::with("a", documents(&[&all[..], &slices].concat()));
        assert_eq!(
            folder.status("explain shop/web -f a --fail-on strip"),
            status,
            "{slices:?}"
        );
    }
}

#[test]
fn missing_nodes_are_reported_once() {
    let folder = Folder::with("a", documents(&objects()[3..]));
    for command in ["explain", "explain web", "explain -o wide", "demo --once"] {
        let output = folder.run(&format!("{command} -f a"));
        let text = [stdout(&output), stderr(&output)].concat();
        assert_eq!(text.matches("has no Nodes").count(), 1, "{command}: {text}");
    }
}

#[test]
fn the_list_names_the_flaw_that_prevents_advice() {
    for (index, path, value, flaw) in [
        (4, "/ports", json!([{"port": "http"}]), "malformed object"),
        (4, "/ports", json!([]), "no port number"),
        (
            4,
            "/kind",
            json!("EndpointSlices"),
            "input has a skipped object",
        ),
        (0, "/kind", json!("Nodes"), "input has a skipped object"),
    ] {
        let mut all = objects();
        all[3] = service("web");
        all[index] = all[index].clone().with(path, value);
        let output = run_with_input(&["explain", "-A", "-f", "-"], &documents(&all));
        let list = stdout(&output);
        let row = list.lines().find(|line| line.starts_with("shop/web"));
        assert!(row.is_some_and(|it| it.contains(flaw)), "{list}");
    }
}

#[test]
fn the_deepest_data_that_is_accepted_can_be_unpacked() {
    // Data without a kind is packed until its list is known.
    let text = format!("a: {}{}\n", "[".repeat(126), "]".repeat(126));
    let output = run_with_input(&["explain", "-f", "-"], &text);
    assert!(stderr(&output).contains("kind is missing"), "{output:?}");
}
