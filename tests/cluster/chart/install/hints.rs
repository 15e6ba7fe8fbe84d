//! Services, slices and hints in the `shop` namespace.

use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, Patch, PatchParams};
use serde_json::{Value, json};

use super::env::InstallEnv;
use crate::support::endpoint::uneven;
use crate::support::objects::{mode, no_selector, pod, service, slice, traffic};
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
        env.create(&service).await;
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
    env.create_slice(&slice(BY_HAND, "by-hand", &uneven(), &[]))
        .await;
}

pub async fn add_pods(env: &InstallEnv, app: &str, node: &str, count: usize) {
    for _ in 0..count {
        env.create(&pod(app, node, 8080)).await;
    }
}

/// Waits until a Service has `counts` hints per zone.
pub async fn are_hinted(env: &InstallEnv, service: &str, counts: [usize; 3]) {
    eventually(
        &format!("{service} is hinted {counts:?}"),
        async || match slices::hinted(&env.slices(service).await)? {
            hinted if hinted == counts => Ok(()),
            hinted => Err(format!("{hinted:?}")),
        },
    )
    .await;
}

/// Waits until a Service with `pods` ready pods has the spread of the safe start.
pub async fn is_starting(env: &InstallEnv, service: &str, pods: usize) {
    eventually(&format!("{service} has a start"), async || {
        let stored = env.slices(service).await;
        if slices::ready_count(&stored) != pods {
            return Err(slices::describe(&stored));
        }
        slices::starting(&stored)
    })
    .await;
}

/// Waits until all Services have their expected hints.
pub async fn all_are_hinted(env: &InstallEnv, near: [usize; 3]) {
    are_hinted(env, "near", near).await;
    all_but_near_are_hinted(env).await;
}

/// Only `near` has weights that follow the load, so the others have no start.
pub async fn all_but_near_are_hinted(env: &InstallEnv) {
    are_hinted(env, "web", [3, 3, 3]).await;
    are_hinted(env, "left", [2, 0, 1]).await;
    are_hinted(env, "by-hand", [3, 3, 3]).await;
}

/// Writes [`BY_HAND`] without hints and returns the stored slice.
pub async fn write(env: &InstallEnv, round: usize) -> EndpointSlice {
    write_by(&env.api(), round).await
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
