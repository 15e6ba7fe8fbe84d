//! A rollout through Git: `--fail-on invalid`, and patches in the input.

use std::process::Output;

use serde_json::{Value, json};

use crate::binary::{run_with_input, stderr, stdout};
use crate::builders::{self, Build as _};

fn service(annotations: &Value) -> Value {
    let web = builders::service("web").annotations(annotations);
    web.with("/spec/selector/app", "web")
}

fn gate(object: &Value, more: &[&str]) -> Output {
    let arguments = [&["explain", "--fail-on=invalid"], more, &["-f", "-"]].concat();
    run_with_input(&arguments, &object.to_string())
}

const CLUSTER: [&str; 3] = ["shop/web", "-f", "examples/cluster.yaml"];

#[test]
fn the_gate_fails_on_a_misspelt_key_or_a_bad_value() {
    let mode = "service.kubernetes.io/topology-mode";
    for (key, value, part) in [
        ("zonewise.dev/heuristc", json!("Overlap"), "heuristic"),
        ("zonewise.io/heuristic", json!("Overlap"), "zonewise.dev/"),
        ("service.kubernetes.io/topology-mod", json!("Auto"), mode),
        ("zonewise.dev/mode", json!("Of"), "Off"),
        ("zonewise.dev/heuristic", json!("Overlp"), "Overlp"),
        (mode, json!("Overlap"), "Overlap"),
        (mode, json!("zonewise.dev/Overlp"), "Overlp"),
        (mode, json!("zonewize.io/Overlap"), "zonewise.dev"),
        (mode, json!("zonewise/Overlap"), "zonewise.dev"),
        ("zonewise.dev/overload-threshold", json!("much"), "much"),
        ("zonewise.dev/overload-threshold", json!(0.5), "quotes"),
    ] {
        for more in [&[][..], &CLUSTER] {
            let output = gate(&service(&json!({key: value})), more);
            let text = stderr(&output);
            assert_eq!(output.status.code(), Some(1), "{key}: {text}");
            let (_, cause) = text.split_once("shop/web: invalid: ").expect(text);
            assert!(cause.contains(part), "{text}");
        }
    }
}

#[test]
fn the_gate_passes_a_correct_change_with_or_without_the_cluster() {
    for annotations in [
        json!({"zonewise.dev/heuristic": "Overlap", "zonewise.dev/callers": "api"}),
        json!({"zonewise.dev/heuristic": "Overlap", "zonewise.dev/zone-weights": "zone-a=1,zone-b=2"}),
        json!({"service.kubernetes.io/topology-mode": "example.com/theirs", "example.com/owner": "a"}),
    ] {
        for more in [&[][..], &CLUSTER] {
            let output = gate(&service(&annotations), more);
            assert!(output.status.success(), "{}", stderr(&output));
        }
    }
}

#[test]
fn the_gate_checks_namespaces_and_with_nodes_the_names_of_zones() {
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace",
        "metadata": {"name": "shop", "annotations": {"zonewise.dev/mode": "Activ"}}});
    let namespace = json!([namespace, service(&json!({}))]);
    let weights =
        json!({"zonewise.dev/heuristic": "Overlap", "zonewise.dev/zone-weights": "zone-x=1"});
    for (object, more, part) in [
        (&namespace, &[][..], "Namespace shop: invalid: "),
        (&namespace, &CLUSTER, "Namespace shop: invalid: "),
        (&service(&weights), &CLUSTER, "shop/web: invalid: "),
    ] {
        let output = gate(object, more);
        assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
        assert!(stderr(&output).contains(part), "{}", stderr(&output));
    }
}

#[test]
fn the_gate_needs_no_service_but_refuses_empty_input() {
    let object = |kind: &str| json!({"kind": kind, "metadata": {"name": "shop"}});
    let namespace = |value| object("Namespace").annotated("zonewise.dev/heuristic", value);
    for (input, code) in [
        (namespace("Overlap"), 0),
        (namespace("Overlp"), 1),
        (object("Deployment"), 0),
        (object("Kustomization"), 2),
        (object("Component"), 2),
        (json!([object("Deployment"), object("Servce")]), 2),
        (json!({"kind": "List", "items": []}), 2),
        (Value::Null, 2),
    ] {
        for more in [&[][..], &["-nshop"]] {
            assert_eq!(gate(&input, more).status.code(), Some(code), "{input}");
        }
    }
}

#[test]
fn the_gate_has_no_answer_if_a_request_for_its_input_failed() {
    let status = json!({"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": 403, "message": "forbidden"});
    let output = gate(&json!([service(&json!({})), status]), &[]);
    assert_eq!(output.status.code(), Some(2), "{}", stderr(&output));
}

#[test]
fn a_patch_is_merged_into_its_service_in_any_order() {
    let mut documents: Vec<_> = include_str!("cases/patch-hides-its-service.yaml")
        .split("---\n")
        .collect();
    for _ in 0..2 {
        documents.reverse();
        let input = format!("---\n{}", documents.join("---\n"));
        let list = run_with_input(&["explain", "-f", "-"], &input);
        assert!(stdout(&list).contains("→ 75%"), "{}", stdout(&list));
        let output = run_with_input(&["explain", "--fail-on=invalid", "-f", "-"], &input);
        assert_eq!(output.status.code(), Some(1));
        assert!(stderr(&output).contains("zonewise.dev/sprad"));
    }
}
