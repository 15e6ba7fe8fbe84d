//! Alerts and the dashboard link only to an address that the user or a published release gives.

use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;
use zonewise_test_support::released::Interface;

use super::helm::{Helm, Release};

each_helm!(
    a_checkout_has_no_address_even_with_reused_values,
    a_published_chart_links_to_its_own_address,
);

/// The runbook of the first alert, and the dashboard's link.
fn links(helm: &Helm, release: &Release, runbook: &Value) -> Value {
    let values = json!({
        "prometheusRule": {"enabled": true, "runbookUrl": runbook},
        "grafanaDashboard": {"enabled": true},
    });
    let objects = helm.objects(release, &values);
    let alert = &objects.the("PrometheusRule")["spec"]["groups"][0]["rules"][0];
    let dashboard = objects.the("ConfigMap")["data"]["zonewise.json"].as_str();
    let dashboard: Value = serde_json::from_str(dashboard.unwrap()).unwrap();
    json!([
        alert["annotations"]["runbook_url"],
        dashboard["links"][0]["url"]
    ])
}

fn links_to(page: &str) -> Value {
    json!([format!("{page}#zonewisedown"), format!("{page}#alerts")])
}

fn a_checkout_has_no_address_even_with_reused_values(helm: &Helm) {
    let released: Value = serde_saphyr::from_str(&Interface::last().read("values.yaml")).unwrap();
    for runbook in [&json!(""), &released["prometheusRule"]["runbookUrl"]] {
        assert_eq!(
            links(helm, &Release::usual(), runbook),
            json!(["docs/troubleshooting.md#zonewisedown", null])
        );
    }
}

fn a_published_chart_links_to_its_own_address(helm: &Helm) {
    let folder = TempDir::new().unwrap();
    let image = format!("registry.example/zonewise@sha256:{}", "0".repeat(64));
    let mut script = Command::new(".ci/package-chart");
    script.env("HELM", helm.program());
    script.arg(image).arg(folder.path());
    let output = script.arg("https://git.example/v1").output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let archive = format!("zonewise-{}.tgz", env!("CARGO_PKG_VERSION"));
    let release = Release {
        chart: folder.path().join(archive),
        ..Release::usual()
    };

    assert_eq!(
        links(helm, &release, &json!("")),
        links_to("https://git.example/v1/docs/troubleshooting.md")
    );
    let own = "https://wiki.example/alerts";
    assert_eq!(links(helm, &release, &json!(own)), links_to(own));
}
