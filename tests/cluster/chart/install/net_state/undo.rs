//! The leader notices a firewall before a pod is lost, and whoever ends a borrowing is told.

use std::sync::Arc;

use zonewise_core::webhook::probe::LABEL;

use super::{
    a_lost_pod_is_rescued, cover_a_service, has_full_pod, leader_names, leader_says, serve_metrics,
};
use crate::chart::install::emergency::{commands, run};
use crate::chart::install::env::{InstallEnv, json_of};
use crate::chart::install::pods::roll_out;
use crate::support::wait::eventually;

/// The API server waits longer for the webhook than the leader does for an ordinary call.
const TIMEOUT_SECONDS: u8 = 5;

async fn the_probe_finds_a_firewall_and_stores_nothing(env: &InstallEnv) {
    let leader = &env.pods.running()[0];
    // The first probes go unanswered too, until the API server trusts the new certificate.
    eventually("several probes have arrived", async || {
        let reviews = leader.admissions(&[("webhook", "mutate")]);
        if reviews < 5.0 {
            return Err(format!("{reviews} reviews"));
        }
        Ok(())
    })
    .await;
    leader_says(env, "Watching").await;

    env.proxy.black_hole(Some(leader.webhook_port));
    leader_names(env, "WebhookUnreachable").await;
    leader_says(env, "Unprotected").await;

    env.proxy.black_hole(None);
    leader_says(env, "Watching").await;
    let stored = json_of(&env.slices("web").await).to_string();
    assert!(!stored.contains(LABEL), "{stored}");
}

/// Runs a kubectl command, and asserts whether it warns that the borrowing of `web` ends.
async fn assert_warns(env: &InstallEnv, command: &str, expected: bool) {
    let output = run(env, &[command]).await;
    let mut warnings = output.lines().filter(|it| it.starts_with("Warning:"));
    let warns = warnings.any(|it| it.contains("borrow") && it.contains("web"));
    assert_eq!(warns, expected, "{command}: {output}");
}

/// Dry runs pass the chart's match conditions like other writes, and leave the borrowing in place.
async fn each_way_out_warns(env: &InstallEnv, borrows: bool) {
    for object in ["service web", "namespace shop"] {
        for (annotation, ends_borrowing) in [
            ("zonewise.dev/safety-net=false", true),
            ("zonewise.dev/weights-from=capacity", true),
            (
                "service.kubernetes.io/topology-mode=zonewise.dev/Overlap",
                false,
            ),
        ] {
            let command =
                format!("kubectl -n shop annotate --dry-run=server {object} {annotation}");
            assert_warns(env, &command, borrows && ends_borrowing).await;
        }
    }
}

async fn the_notes_of_the_undo_find_the_full_pod(env: &mut InstallEnv) {
    let [undo] = commands("safety-net.md", "Undo");
    let notes = run(env, &undo).await;
    roll_out(env).await;
    has_full_pod(env, true).await;

    let (_, advice) = notes.split_once("FULLEST NOW").expect("the notes warn");
    let command = advice.lines().nth(1).expect("a command follows");
    // The command refuses a sample that it takes right after a write of the slice.
    let report = eventually("a sample follows the last write", async || {
        let report = run(env, &[command]).await;
        if report.contains("a recent write") {
            return Err(report);
        }
        Ok(report)
    })
    .await;
    assert!(report.contains("FULLEST NOW"), "{report}");
    let mut rows = report.lines().map(|it| it.split_whitespace().take(3));
    assert!(
        rows.any(|it| it.eq(["shop/web", "2/2/1", "100%"])),
        "{report}"
    );
}

/// The write removes the Namespace's last annotation, so only its old version meets the conditions.
async fn the_end_of_a_pilot_warns(env: &InstallEnv) {
    let [pilot] = commands("safety-net.md", "Pilot");
    let [_, end] = commands("safety-net.md", "Undo");
    assert_warns(env, &pilot[0], false).await;
    leader_says(env, "Borrowing").await;
    assert_warns(env, &end[0], true).await;
    has_full_pod(env, true).await;
}

pub async fn the_protection_never_ends_unnoticed() {
    let mut env = InstallEnv::start().await;
    let _metrics = serve_metrics(&env, Arc::default()).await;
    cover_a_service(&mut env, TIMEOUT_SECONDS).await;

    the_probe_finds_a_firewall_and_stores_nothing(&env).await;
    each_way_out_warns(&env, false).await;
    a_lost_pod_is_rescued(&env).await;
    each_way_out_warns(&env, true).await;
    the_notes_of_the_undo_find_the_full_pod(&mut env).await;
    the_end_of_a_pilot_warns(&env).await;
}
