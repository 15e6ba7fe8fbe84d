//! Services, slices and hints in the `shop` namespace.

use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, ListParams, Patch, PatchParams, PostParams};
use serde_json::{Value, json};

use super::env::InstallEnv;
use crate::support::endpoint::uneven;
use crate::support::objects::{SERVICE_NAME, mode, no_selector, pod, service, slice, traffic};
use crate::support::slices;
use crate::support::wait::eventually;

/// The slice that the test writes.
pub const BY_HAND: &str = "by-hand-1";

/// Creates Services with unevenly spread pods. Kubernetes would hint `near` 4/4/1. `left` does not opt in, so it keeps
/// such hints. `few` has too few pods for hints, which causes an Event.
pub async fn create_services(env: &InstallEnv) {
    for service in [
        service("web", &[mode("Auto")]),
        service(
            "near",
            &[mode("zonewise.dev/Overlap"), traffic("PreferSameZone")],
        ),
        service("left", &[traffic("PreferSameZone")]),
        service("few", &[mode("Auto")]),
        service("by-hand", &[mode("Auto"), no_selector()]),
    ] {
        let created = env
            .shop::<Service>()
            .create(&PostParams::default(), &service)
            .await;
        created.expect("the Service is created");
    }
    let places = [("node-a", 4), ("node-b", 4), ("node-c", 1)];
    for app in ["web", "near"] {
        for (node, count) in places {
            add_pods(env, app, node, count).await;
        }
    }
    for (node, count) in [("node-a", 2), ("node-c", 1)] {
        add_pods(env, "left", node, count).await;
    }
    add_pods(env, "few", "node-a", 1).await;
    let by_hand = slice(BY_HAND, "by-hand", &uneven(), &[]);
    let created = env.shop().create(&PostParams::default(), &by_hand).await;
    let _: EndpointSlice = created.expect("the slice is created");
}

pub async fn add_pods(env: &InstallEnv, app: &str, node: &str, count: usize) {
    for _ in 0..count {
        let created = env
            .shop::<Pod>()
            .create(&PostParams::default(), &pod(app, node, 8080))
            .await;
        created.expect("the pod is created");
    }
}

/// The slices of a Service.
pub async fn slices_of(env: &InstallEnv, service: &str) -> Vec<EndpointSlice> {
    let of_service = ListParams::default().labels(&format!("{SERVICE_NAME}={service}"));
    let slices = env.shop::<EndpointSlice>().list(&of_service).await;
    slices.expect("slices are listed").items
}

/// Waits until a Service has `counts` hints per zone.
pub async fn are_hinted(env: &InstallEnv, service: &str, counts: [usize; 3]) {
    eventually(
        &format!("{service} is hinted {counts:?}"),
        async || match slices::hinted(&slices_of(env, service).await)? {
            hinted if hinted == counts => Ok(()),
            hinted => Err(format!("{hinted:?}")),
        },
    )
    .await;
}

/// Waits until all Services have their expected hints.
pub async fn all_are_hinted(env: &InstallEnv, near: [usize; 3]) {
    are_hinted(env, "web", [3, 3, 3]).await;
    are_hinted(env, "near", near).await;
    are_hinted(env, "left", [2, 0, 1]).await;
    are_hinted(env, "by-hand", [3, 3, 3]).await;
}

/// Writes [`BY_HAND`] without hints and returns the stored slice.
pub async fn write(env: &InstallEnv, round: usize) -> EndpointSlice {
    write_by(&env.shop(), round).await
}

/// Like `write`, through the given API.
pub async fn write_by(slices: &Api<EndpointSlice>, round: usize) -> EndpointSlice {
    let patch: Value = json!({
        "metadata": {"annotations": {"zonewise.test/turn": round.to_string()}},
        "endpoints": uneven(),
    });
    let written = slices
        .patch(BY_HAND, &PatchParams::default(), &Patch::Merge(patch))
        .await;
    written.expect("the slice is written")
}
