//! What the lists of `explain` show of unusual Services.

use serde_json::{Value, json};

use crate::binary::{run_with_input, stderr, stdout};
use crate::builders::{self, Build as _};
use zonewise_core::cluster::files::Objects;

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

fn row<'a>(list: &'a str, name: &str) -> &'a str {
    let mut lines = list.lines();
    lines.find(|line| line.starts_with(name)).expect(list)
}

#[test]
fn a_list_doubts_a_threshold_that_lacks_its_percent_sign() {
    for (threshold, is_doubted) in [("10", true), ("2", true), ("1.99", false), ("10%", false)] {
        let annotations = json!({
            "zonewise.dev/heuristic": "Overlap",
            "zonewise.dev/overload-threshold": threshold,
        });
        let list = explain(&["-A"], &service("blog", &annotations));
        let row = row(&list, "shop/blog");
        assert_eq!(row.contains("200%"), is_doubted, "{row}");
    }
}

#[test]
fn a_service_that_opts_out_shows_the_removal_of_its_hints() {
    let off = json!({"service.kubernetes.io/topology-mode": "Disabled"});
    let list = explain(&["-A"], &service("cart", &off));
    let row = row(&list, "shop/cart");
    assert!(row.contains('→') && row.contains("Strip"), "{row}");
}

#[test]
fn a_dual_stack_service_has_one_gain() {
    let slices = Objects::read(&[EXAMPLE.into()]).unwrap().slices;
    let is_blog = |it: &Value| it["metadata"]["labels"]["kubernetes.io/service-name"] == "blog";
    let mut slice = slices.into_iter().find(is_blog).unwrap();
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
fn a_patch_has_the_figures_and_notes_of_the_gains() {
    let blog = service("blog", &json!({}));
    let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let gains = words(&explain(&["-A", "--gains"], &blog));
    let patch = explain(&["-A", "--gains", "-opatch"], &blog);
    let comments = patch.lines().filter_map(|line| line.strip_prefix("# "));
    let comments: Vec<_> = comments.skip(1).collect();
    assert!(
        comments.iter().any(|it| it.starts_with("Note: ")),
        "{patch}"
    );
    for comment in comments {
        let figures = comment.split_once(": in zone ").map(|it| it.1);
        let text = figures.map_or(comment.to_owned(), |it| it.replace(", busiest", ""));
        assert!(gains.contains(&text), "{text} in {gains}");
    }
}
