//! Validation of Namespace annotations.

use serde_json::{Value, json};

use super::fixture::{Fixture, send};

fn threshold(value: &str) -> Value {
    json!({"metadata": {"annotations": {"zonewise.dev/overload-threshold": value}}})
}

const WRONG: &[&str] = &["overload-threshold", "\"20\""];

fn path(fixture: &Fixture<'_>) -> String {
    format!("/api/v1/namespaces/{}", fixture.ns.namespace)
}

pub async fn a_wrong_annotation(fixture: &Fixture<'_>) {
    fixture.warns().await;
    let (namespace, person) = (path(fixture), &fixture.env.client);
    let written = send(person, "PATCH", &namespace, &threshold("20")).await;
    written.assert_warns(200, WRONG);
    let by_program = send(&fixture.program, "PATCH", &namespace, &threshold("30")).await;
    assert_eq!((by_program.code, by_program.warnings), (200, Vec::new()));
    let fixed = send(person, "PATCH", &namespace, &threshold("0.34")).await;
    assert_eq!((fixed.code, fixed.warnings), (200, Vec::new()));
}

pub async fn a_wrong_annotation_enforced(fixture: &Fixture<'_>) {
    fixture.enforces().await;
    let (namespace, person) = (path(fixture), &fixture.env.client);
    let refused = send(person, "PATCH", &namespace, &threshold("20")).await;
    refused.assert_refused(WRONG);
    let by_program = send(&fixture.program, "PATCH", &namespace, &threshold("20")).await;
    assert_eq!((by_program.code, by_program.warnings), (200, Vec::new()));
    let label = json!({"metadata": {"labels": {"team": "net"}}});
    let found = send(person, "PATCH", &namespace, &label).await;
    found.assert_warns(200, WRONG);
}
