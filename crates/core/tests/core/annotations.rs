//! Annotations as people type them.

use serde_json::{Value, json};

use crate::files::{read_file, report};

fn case(name: &str) -> String {
    std::fs::read_to_string(format!("tests/cases/{name}.yaml")).unwrap()
}

/// The record of `shop/web`.
fn explained(input: &str) -> Value {
    let report = report(&read_file(input));
    let mut services = report["services"].as_array().unwrap().iter();
    services.find(|it| it["name"] == "web").unwrap().clone()
}

#[test]
fn a_threshold_may_start_with_a_space() {
    let web = explained(&case("threshold-space"));
    assert_eq!(
        json!([web["decision"], web["threshold"], web["notes"]]),
        json!(["Hints", 0.2, []])
    );
}

#[test]
fn weights_may_have_one_entry_on_each_line() {
    let web = explained(&case("weights-lines"));
    assert_eq!(
        json!([web["decision"], web["zones"][0]["share"]]),
        json!(["Hints", 0.75])
    );
}

#[test]
fn a_caller_may_be_named_as_in_kubectl() {
    let weights = explained(&case("callers-svc"))["weights"].take();
    assert_eq!(
        json!([weights["source"], weights["callers"][0]["name"]]),
        json!(["Callers", "shop/front"])
    );
}

#[test]
fn a_threshold_of_ten_is_invalid_and_both_offered_forms_are_valid() {
    let input = case("threshold-10");
    let web = explained(&input);
    assert_eq!(web["reason"], "InvalidAnnotation");
    assert!(web.to_string().contains("10% or 1000%"), "{web}");
    for (offered, threshold) in [("10%", 0.1), ("1000%", 10.0)] {
        let web = explained(&input.replace("'10'", offered));
        assert_eq!(web["threshold"], threshold);
    }
}
