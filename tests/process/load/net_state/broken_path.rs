//! Refused reads of pods, and the leader's probes of the webhook.

use serde_json::json;

use super::{FLAGS, cover, covered, has_state, watching};
use crate::api_server::leading::LeaderApi;
use crate::api_server::{Fault, Gate};
use crate::load::busy::{report, set_limit};
use crate::load::{EVEN, add, cluster, more_lists, shows, start, status, until};
use crate::wait::at_least;

const REASON: &str = "/services/0/safetyNet/reason";

/// Has the next probes end in this way. The one after them is answered when the gate opens.
async fn probes_end(api: &LeaderApi, faults: &[Fault]) -> Gate {
    let gate = Gate::shut();
    api.calls().probe_faults = [faults, &[Fault::Hold(gate.clone())]].concat().into();
    until("the probes", || api.calls().probe_faults.len(), 0).await;
    gate
}

fn unanswered() -> Fault {
    Fault::Answer(200, "{}".to_owned())
}

fn invalid(message: &str) -> Fault {
    let status = json!({"status": "Failure", "code": 422, "reason": "Invalid", "message": message});
    Fault::Answer(422, status.to_string())
}

#[tokio::test]
async fn a_refused_read_spares_other_namespaces_and_is_tried_again() {
    let api = covered();
    cover(&api, "blog/web");
    set_limit(&api, "300m");
    report(&api, EVEN, "one");
    api.calls().forbids_pods_in = Some("blog");
    let serve = start(&api, &FLAGS).await;
    shows(&serve, "services/blog/web", REASON, json!("NoPermission")).await;
    shows(&serve, "summary", "/safetyNet/watching", json!(1)).await;
    api.calls().forbids_pods_in = None;
    shows(&serve, "summary", "/safetyNet/watching", json!(2)).await;
}

#[tokio::test]
async fn two_unanswered_probes_end_the_protection_until_one_is_answered() {
    let (api, serve) = watching("300m", EVEN).await;
    let failed = Fault::status(500, "InternalError");
    let gate = probes_end(&api, &[unanswered(), unanswered(), failed.clone(), failed]).await;
    has_state(&serve, "Unprotected").await;
    assert_eq!(status(&serve, "services", REASON), "WebhookUnreachable");
    gate.open();
    has_state(&serve, "Watching").await;
}

#[tokio::test]
async fn a_denial_after_the_webhooks_turn_counts_as_unanswered() {
    let (api, serve) = watching("300m", EVEN).await;
    let denied = Fault::status(403, "Forbidden");
    let validated = invalid("EndpointSlice.discovery.k8s.io \"web\" is invalid: metadata.labels");
    let _gate = probes_end(
        &api,
        &[denied.clone(), validated.clone(), denied, validated],
    )
    .await;
    has_state(&serve, "Unprotected").await;
    assert_eq!(status(&serve, "services", REASON), "WebhookUnreachable");
}

#[tokio::test]
async fn failed_dry_runs_and_single_unanswered_ones_change_no_state() {
    let (api, serve) = watching("300m", EVEN).await;
    let faults = [
        unanswered(),
        Fault::Nothing,
        unanswered(),
        // A denial is followed by a second dry run.
        Fault::status(403, "Forbidden"),
        Fault::status(403, "Forbidden"),
        invalid("admission webhook \"earlier.example.com\" denied the request"),
        invalid("admission webhook \"earlier.example.com\" denied the request"),
        Fault::status(404, "NotFound"),
        Fault::status(500, "InternalError"),
        Fault::status(500, "InternalError"),
    ];
    let _gate = probes_end(&api, &faults).await;
    // The loop also goes on while a probe hangs.
    more_lists(&api, 2).await;
    let state = status(&serve, "services/shop/web", "/services/0/safetyNet/state");
    assert_eq!(state, "Watching");
}

#[tokio::test]
async fn the_probes_leave_a_namespace_that_a_match_condition_excludes() {
    let api = covered();
    cover(&api, "blog/cart");
    cover(&api, "blog/web");
    api.calls().skips_webhook_in = Some("blog");
    let _serve = start(&api, &FLAGS).await;
    at_least("probes", 3, || api.calls().probes.len()).await;
    assert_eq!(
        api.calls().probes[..3],
        ["blog/cart", "shop/web", "shop/web"]
    );
}

#[tokio::test]
async fn an_opt_in_and_mode_observe_get_no_probe() {
    let opted_in = cluster();
    add(&opted_in, "shop/web", "Overlap", "load");
    for (api, mode) in [(opted_in, "Active"), (covered(), "Observe")] {
        report(&api, EVEN, "one");
        let _serve = start(&api, &[("--mode", mode)]).await;
        more_lists(&api, 3).await;
        assert_eq!(api.calls().probes, [""; 0], "{mode}");
    }
}
