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
fn a_list_doubts_a_threshold_that_lacks_its_percent_sign() {
    for (threshold, is_doubted) in [("10", true), ("2", true), ("1.99", false), ("10%", false)] {
        // Sticky clients are another doubt.
        let blog = with_threshold("blog", threshold).with("/spec/sessionAffinity", "ClientIP");
        let doubt = &record("shop/blog", &blog)["doubts"][0];
        assert_eq!(doubt["kind"] == "HighThreshold", is_doubted, "{doubt}");
        let summary = doubt["summary"].as_str().unwrap();
        assert!(row(&explain(&["-A"], &blog), "shop/blog").contains(summary));
    }
}

#[test]
fn a_high_threshold_has_one_note_with_or_without_ready_endpoints() {
    let mut idle = slice_of("blog");
    for endpoint in idle["endpoints"].as_array_mut().unwrap() {
        endpoint["conditions"] = json!({"ready": false});
    }
    for slice in [slice_of("blog"), idle] {
        let notes = &record("shop/blog", &json!([with_threshold("blog", "10"), slice]))["notes"];
        assert_eq!(notes.to_string().matches("1000%").count(), 1, "{notes}");
    }
}

#[test]
fn an_opt_in_that_relies_on_a_high_threshold_is_doubted() {
    let blog = service("blog", &json!({"zonewise.dev/overload-threshold": "10"}));
    let doubt = &record("shop/blog", &blog)["doubts"][0];
    assert_eq!(doubt["kind"], "HighThreshold");
    for output in ["-otable", "-opatch"] {
        let gains = explain(&["-A", "--gains", output], &blog);
        assert!(
            gains.contains(doubt["summary"].as_str().unwrap()),
            "{gains}"
        );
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
fn a_dual_stack_service_has_one_gain() {
    let mut slice = slice_of("blog");
    slice["metadata"]["name"] = "blog-ipv6".into();
    slice["addressType"] = "IPv6".into();
    for (index, endpoint) in (1..).zip(slice["endpoints"].as_array_mut().unwrap()) {
        endpoint["addresses"] = json!([format!("fd00::{index}")]);
    }
    assert!(explain(&["-A"], &slice).contains("shop/blog IPv6"));
    let gains = explain(&["-A", "--gains"], &slice);
    assert_eq!(gains.matches("svc/blog").count(), 1, "{gains}");
}

#[test]
fn a_patch_gives_the_figures_in_its_comment() {
    let patch = explain(&["shop/cart", "--gains", "-opatch"], &slice_of("cart"));
    let manifest: Value = serde_saphyr::from_str(&patch).unwrap();
    let patched = service("cart", &manifest["metadata"]["annotations"]);
    let after = &record("shop/cart", &patched)["after"];
    let percent = |key: &str| (100.0 * after[key].as_f64().unwrap()).round();
    let figures = row(&patch, "# shop/cart");
    assert!(
        figures.contains(&format!("in zone {}%,", percent("inZoneShare"))),
        "{figures}"
    );
    assert!(
        percent("worstOverload") == 0.0 && figures.ends_with("→ even"),
        "{figures}"
    );
    // The stored hints keep more in zone than zonewise's decision does.
    assert!(row(&patch, "# Note").contains("38%"), "{patch}");
}
