//! The last release's checks and metrics, and the Lease of each: see `tests/released/README.md`.

use std::path::PathBuf;

use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, ListParams, Patch, PatchParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::CALLERS;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_test_support::released::{Interface, json_keys, recording, series, store, stored};
use zonewise_test_support::text_of;

use crate::certificates::env::{CertEnv, number};
use crate::support::builders::Build as _;
use crate::support::endpoint::spread;
use crate::support::objects::{self, from_json};
use crate::support::plane::Plane;
use crate::support::program::zonewise;
use crate::support::wait::eventually;

#[test]
fn released_metrics_and_checks_are_reported() {
    crate::run(async {
        // The metrics and `check` cover the whole cluster.
        let plane = Plane::borrow().await;
        plane.create_first_nodes().await;
        let env = CertEnv::on(plane, "zonewise").await;
        let replica = env.replica("released").with("--service-metrics", "10");
        env.install(replica.webhook_port).await;
        replica.start().await;
        env.is_healthy(&[&replica]).await;
        env.webhook_is_called().await;
        let weights = weights_of_a_caller(&env).await;
        if let Some(version) = recording() {
            record(&env, &version, weights).await;
        }

        let report = check(&env).await;
        let checks = report["checks"].as_array().expect("there are checks");
        let mut facts = json_keys(&report);
        facts.extend(checks.iter().map(|it| format!("check {}", it["name"])));
        let release = Interface::last();
        release.assert_kept("check.txt", &["check -o json"], |_| facts.clone());

        create_borrower(&env).await;
        let metrics = eventually("the metrics cover the Services", async || {
            let text = replica.metrics()?;
            let is_complete = text.contains("zonewise_services{")
                && text.contains("zonewise_service_borrowed_pods{")
                && !is_indexing(&text);
            is_complete.then(|| series(&text)).ok_or(text)
        });
        let metrics = metrics.await;
        release.assert_kept("metrics.txt", &["/metrics"], |_| metrics.clone());
    });
}

/// Whether the program has metrics for each Service, but not yet for `web`.
fn is_indexing(metrics: &str) -> bool {
    metrics.contains("zonewise_service_metrics_omitted")
        && !metrics.contains("service_name=\"web\"")
}

/// Some metrics exist only while a zone borrows pods under the safety net. A fixed spread makes the
/// zones borrow without any samples.
async fn create_borrower(env: &CertEnv) {
    let under_the_net = objects::traffic("PreferClose")
        .annotated("zonewise.dev/safety-net", "true")
        .annotated("zonewise.dev/spread", "100%");
    env.create(&objects::service("borrower", &[under_the_net]))
        .await;
    for node in ["node-a", "node-b", "node-c"] {
        env.create(&objects::pod("borrower", node, 8080)).await;
    }
}

async fn check(env: &CertEnv) -> Value {
    let mut program = zonewise();
    program.args([
        "check",
        "-o",
        "json",
        "--namespace",
        &env.name,
        "--kubeconfig",
    ]);
    program.arg(env.plane().kubeconfig());
    let output = tokio::task::spawn_blocking(move || program.output()).await;
    let output = output.expect("no panic").expect("zonewise runs");
    serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{error}: {output:?}"))
}

/// Creates `web`, whose caller has two endpoints in the first zone and one in the second. Returns the stored weights.
async fn weights_of_a_caller(env: &CertEnv) -> String {
    let slices: Api<EndpointSlice> = env.api();
    for (name, network, zones) in [("front", "10.9.1", [2, 1, 0]), ("web", "10.9.2", [3, 3, 3])] {
        env.apply_service(name).await;
        let slice = objects::slice(name, name, &spread(network, zones), &[]);
        env.create(&slice).await;
    }
    let services: Api<k8s_openapi::api::core::v1::Service> = env.api();
    let patch = Patch::Merge(json!({"metadata": {"annotations": {CALLERS: "front"}}}));
    let patched = services.patch("web", &PatchParams::default(), &patch).await;
    patched.expect("the Service is annotated");
    eventually("the weights are stored", async || {
        let slice = slices.get("web").await.map_err(|error| error.to_string())?;
        let mut annotations = slice.metadata.annotations.unwrap_or_default();
        annotations.remove(WEIGHTS).ok_or("none".to_owned())
    })
    .await
}

async fn record(env: &CertEnv, version: &str, weights: String) {
    let secret = env.secret().await.expect("there is a Secret");
    let leases = env.api::<Lease>().list(&ListParams::default()).await;
    let lease = &leases.expect("there is a Lease").items[0];
    for (file, mut object) in [("secret.json", json!(secret)), ("lease.json", json!(lease))] {
        let metadata = object["metadata"].as_object_mut().expect("it has metadata");
        for key in [
            "managedFields",
            "namespace",
            "ownerReferences",
            "resourceVersion",
            "uid",
        ] {
            metadata.remove(key);
        }
        store(version, file, &format!("{object:#}\n"));
    }
    store(version, "weights.txt", &(weights + "\n"));
}

#[test]
fn a_released_lease_is_taken_over() {
    let take_over = async |(index, path): (usize, PathBuf)| {
        let file = path.display();
        let env = CertEnv::start(&format!("released_lease_{index}")).await;
        let lease: Value = serde_json::from_str(&text_of(&path)).expect("it is JSON");
        env.create::<Lease>(&from_json(lease.clone())).await;
        let replica = env.replica("successor");
        env.install(replica.webhook_port).await;
        replica.start().await;
        assert!(number(&replica, "zonewise_leader", &[]) > 0.5, "{file}");
        let taken = env.api::<Lease>().get("zonewise").await;
        let taken = json!(taken.expect("the Lease exists").spec);
        let transitions = lease["spec"]["leaseTransitions"]
            .as_u64()
            .unwrap_or_default();
        assert_eq!(taken["leaseTransitions"], transitions + 1, "{file}");
    };
    crate::run(async {
        let leases = stored("lease.json").into_iter().enumerate();
        futures::future::join_all(leases.map(take_over)).await;
    });
}
