//! What the lists of `explain` show of unusual Services.

use serde_json::{Value, json};
use zonewise_files::Objects;

use crate::binary::{run_with_input, stderr, stdout};
use crate::builders::{self, Build as _};

const EXAMPLE: &str = "examples/cluster.yaml";

/// The output for the example cluster with a `changed` object.
fn explain(arguments: &[&str], changed: &Value) -> String {
    let arguments = [&["explain", "-f", EXAMPLE, "-f", "-"], arguments].concat();
    let output = run_with_input(&arguments, &changed.to_string());
    assert!(output.status.success(), "{}", stderr(&output));
    stdout(&output).to_owned()
}

fn service(name: &str, annotations: &Value) -> Value {
    let service = builders::service(name).annotations(annotations);
    service.with("/spec/selector/app", name)
}

fn slice_of(name: &str) -> Value {
    let slices = Objects::read(&[EXAMPLE.into()]).unwrap().slices;
    let is_own = |it: &Value| it["metadata"]["labels"]["kubernetes.io/service-name"] == name;
    slices.into_iter().find(is_own).unwrap()
}

fn row<'a>(list: &'a str, name: &str) -> &'a str {
    let mut lines = list.lines();
    lines.find(|line| line.starts_with(name)).expect(list)
}

fn with_threshold(name: &str, threshold: &str) -> Value {
    let annotations = json!({
        "zonewise.dev/heuristic": "Overlap",
        "zonewise.dev/overload-threshold": threshold,
    });
    service(name, &annotations)
}

fn record(name: &str, changed: &Value) -> Value {
    let report: Value = serde_json::from_str(&explain(&[name, "-ojson"], changed)).unwrap();
    report["services"][0].clone()
}

#[test]
fn a_whole_threshold_from_two_needs_a_percent_sign_or_a_point() {
    for (threshold, offer) in [
        ("10", Some("10% or 1000%")),
        (" +02 ", Some("2% or 200%")),
        ("20", Some("write 20%")),
        ("0", None),
        ("1", None),
        ("2.0", None),
        ("10%", None),
        ("1000%", None),
    ] {
        let record = record("shop/blog", &with_threshold("blog", threshold));
        let is_invalid = record["reason"] == "InvalidAnnotation";
        assert_eq!(is_invalid, offer.is_some(), "{threshold}: {record}");
        if let Some(offer) = offer {
            assert!(record.to_string().contains(offer), "{record}");
        }
    }
}

#[test]
fn an_invalid_annotation_is_named_before_the_opt_in() {
    for (key, value) in [
        ("zonewise.dev/overload-threshold", "ten"),
        ("zonewise.dev/zone-weights", "zone-x=1"),
        ("zonewise.dev/spread", "100"),
    ] {
        let annotations = json!({key: value});
        let namespace = json!({"apiVersion": "v1", "kind": "Namespace",
            "metadata": {"name": "shop", "annotations": annotations}});
        for changed in [service("blog", &annotations), namespace] {
            let record = record("shop/blog", &changed);
            assert_eq!(record["doubts"][0]["kind"], "InvalidAnnotation", "{key}");
            assert!(record["notes"].to_string().contains(value), "{record}");
            assert_eq!(record["doubts"][0]["withholdsAdvice"], true);
        }
    }
}

#[test]
fn a_service_that_opts_out_shows_the_removal_of_its_hints() {
    let off = json!({"service.kubernetes.io/topology-mode": "Disabled"});
    for (mode, decision) in [("Active", " Strip "), ("Observe", " Would strip ")] {
        let list = explain(&["-A", "--mode", mode], &service("cart", &off));
        let row = row(&list, "shop/cart");
        assert!(row.contains('→') && row.contains(decision), "{row}");
    }
}

#[test]
fn a_dual_stack_service_has_two_rows_and_counts_once() {
    let mut slice = slice_of("blog");
    slice["metadata"]["name"] = "blog-ipv6".into();
    slice["addressType"] = "IPv6".into();
    for (index, endpoint) in (1..).zip(slice["endpoints"].as_array_mut().unwrap()) {
        endpoint["addresses"] = json!([format!("fd00::{index}")]);
    }
    let list = explain(&["-A"], &slice);
    assert_eq!(list.matches("shop/blog").count(), 2, "{list}");
    assert!(list.contains("shop/blog IPv6"), "{list}");
    let report: Value = serde_json::from_str(&explain(&["blog", "-ojson"], &slice)).unwrap();
    assert_eq!(report["totals"]["services"], 1);
}
