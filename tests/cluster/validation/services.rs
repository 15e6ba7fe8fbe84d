//! Validation of Service annotations.

use serde_json::json;

use super::fixture::{Fixture, misspelt_service, path, send};
use crate::support::endpoint::spread;
use crate::support::objects::{mode, no_selector, service};

/// The misspelt key, and the one that is meant.
const KEYS: &[&str] = &[
    "zonewise.dev/overload-treshold",
    "zonewise.dev/overload-threshold",
];

pub async fn a_misspelt_annotation(fixture: &Fixture<'_>) {
    let ns = &fixture.ns;
    fixture.warns().await;
    let (services, person) = (path(ns, "services"), &fixture.env.client);
    let dry = format!("{services}?dryRun=All");
    for path in [&dry, &services] {
        let written = send(person, "POST", path, &misspelt_service("web")).await;
        written.assert_warns(201, KEYS);
    }
    let by_program = send(
        &fixture.program,
        "POST",
        &services,
        &misspelt_service("other"),
    )
    .await;
    assert_eq!((by_program.code, by_program.warnings), (201, Vec::new()));
    let removed = json!({"metadata": {"annotations": {"zonewise.dev/overload-treshold": null}}});
    let fixed = send(person, "PATCH", &format!("{services}/web"), &removed).await;
    assert_eq!((fixed.code, fixed.warnings), (200, Vec::new()));
}

pub async fn a_service_that_gets_hints(fixture: &Fixture<'_>) {
    let ns = &fixture.ns;
    fixture.warns().await;
    let change = [mode("zonewise.dev/Overlap"), no_selector()];
    ns.service(&service("web", &change)).await;
    let slice = ns.write("web-1", "web", &spread("10.9.0", [2, 2, 1])).await;
    ns.is_known(&slice, "web").await;
    let web = format!("{}/web", path(ns, "services"));
    let threshold = |value: &str| json!({"metadata": {"annotations": {"zonewise.dev/overload-threshold": value}}});
    let right = send(&fixture.env.client, "PATCH", &web, &threshold("0.35")).await;
    assert_eq!((right.code, right.warnings), (200, Vec::new()));
    let wrong = send(&fixture.env.client, "PATCH", &web, &threshold("35")).await;
    wrong.assert_warns(200, &["overload-threshold", "\"35\""]);
}

pub async fn a_misspelt_annotation_enforced(fixture: &Fixture<'_>) {
    let ns = &fixture.ns;
    fixture.enforces().await;
    let (services, person) = (path(ns, "services"), &fixture.env.client);
    let refused = send(person, "POST", &services, &misspelt_service("web")).await;
    refused.assert_refused(KEYS);
    let by_program = send(
        &fixture.program,
        "POST",
        &services,
        &misspelt_service("web"),
    )
    .await;
    assert_eq!((by_program.code, by_program.warnings), (201, Vec::new()));
    let label = json!({"metadata": {"labels": {"team": "net"}}});
    let found = send(person, "PATCH", &format!("{services}/web"), &label).await;
    found.assert_warns(200, KEYS);
}
