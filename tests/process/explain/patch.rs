//! `explain -o patch`. The cluster tests apply such patches with Kustomize.

use serde_json::{Value, json};

use crate::binary::{run, stderr, stdout};

const HEURISTIC: &str = "zonewise.dev/heuristic";
const MODE: &str = "service.kubernetes.io/topology-mode";

/// The annotations by Service, and what the command says on standard error.
fn patch(case: &str, arguments: &str) -> (Value, String) {
    let line = format!("explain -o patch {arguments} -f crates/core/tests/cases/{case}.yaml");
    let output = run(&line.split_whitespace().collect::<Vec<_>>());
    assert!(output.status.success(), "{}", stderr(&output));
    let mut annotations = json!({});
    for service in serde_saphyr::from_multiple::<Value>(stdout(&output)).unwrap() {
        let metadata = &service["metadata"];
        annotations[metadata["name"].as_str().unwrap()] = metadata["annotations"].clone();
    }
    (annotations, stderr(&output).to_owned())
}

#[test]
fn a_step_that_costs_locality_needs_the_name_of_its_service() {
    let (unnamed, notes) = patch("local-but-uneven", "--gains");
    assert_eq!(unnamed, json!({"proxy": null}));
    assert!(notes.contains("nothing to write"), "{notes}");
    for arguments in ["proxy", "proxy --gains"] {
        let (named, _) = patch("local-but-uneven", arguments);
        assert_eq!(named, json!({"proxy": {HEURISTIC: "Overlap"}}));
    }
}

#[test]
fn a_doubted_gain_needs_the_name_of_its_service() {
    let (unnamed, notes) = patch("proxies-pick-pods", "--gains");
    assert_eq!(unnamed, json!({"edge": null}));
    assert!(
        notes.contains("shop/edge, shop/site, shop/store"),
        "{notes}"
    );
    let (named, _) = patch("proxies-pick-pods", "site");
    assert_eq!(named, json!({"site": {MODE: "zonewise.dev/Overlap"}}));
}

#[test]
fn a_service_keeps_its_own_opt_in_and_its_choice_of_weights() {
    let (repeated, _) = patch("bound-as-result", "--gains");
    let expected = json!({HEURISTIC: "Overlap", "zonewise.dev/weights-from": "load"});
    assert_eq!(repeated, json!({"web": expected}));
}
