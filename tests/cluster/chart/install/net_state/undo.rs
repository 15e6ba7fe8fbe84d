//! The leader notices a firewall before a pod is lost, and whoever ends a borrowing is told.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Patch, PatchParams, PostParams};
use serde_json::{Value, json};
use zonewise_hints::webhook::probe::LABEL;

use super::{
    a_lost_pod_is_rescued, cover_a_service, has_full_pod, leader_names, leader_says, serve_metrics,
};
use crate::chart::api_for;
use crate::chart::install::emergency::{commands, run};
use crate::chart::install::env::{InstallEnv, json_of};
use crate::chart::install::pods::roll_out;
use crate::support::objects::from_json;
use crate::support::port::Port;
use crate::support::wait::{eventually, rises_by};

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

/// Creates an object for admission control. Mutating webhooks run in the order of their names, so
/// this name comes before zonewise's.
async fn create_denier(env: &InstallEnv, kind: &str, mut object: Value) {
    object["apiVersion"] = "admissionregistration.k8s.io/v1".into();
    object["kind"] = kind.into();
    object["metadata"] = json!({"name": "denier"});
    let api = api_for(&env.client, &object).await.expect("it is served");
    let created = api.create(&PostParams::default(), &from_json(object)).await;
    created.expect("it is created");
}

async fn probes_are_denied(env: &InstallEnv, message: &str) {
    let slice = env.slices("web").await.remove(0).metadata.name.unwrap();
    let patch = Patch::Merge(json!({"metadata": {"labels": {LABEL: "test"}}}));
    let dry_run = PatchParams::default().dry_run();
    eventually(message, async || {
        match env
            .api::<EndpointSlice>()
            .patch(&slice, &dry_run, &patch)
            .await
        {
            Err(error) if error.to_string().contains(message) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
}

async fn watches_after_four_windows(env: &InstallEnv, lists: &AtomicUsize) {
    // The leader lists at most seven times in each window.
    for _ in 0..4 {
        rises_by("the leader lists", 7, || lists.load(Ordering::Relaxed)).await;
    }
    leader_says(env, "Watching").await;
}

pub async fn a_denied_probe_neither_hides_nor_feigns_a_firewall() {
    let mut env = InstallEnv::start().await;
    let lists = Arc::new(AtomicUsize::new(0));
    let _metrics = serve_metrics(&env, lists.clone()).await;
    cover_a_service(&mut env, 1).await;
    leader_says(&env, "Watching").await;

    let rules = json!([{
        "apiGroups": ["discovery.k8s.io"], "apiVersions": ["v1"],
        "operations": ["CREATE", "UPDATE"], "resources": ["endpointslices"],
    }]);
    let probes = json!({"matchExpressions": [{"key": LABEL, "operator": "Exists"}]});
    let policy = json!({"spec": {
        "matchConstraints": {"resourceRules": rules, "objectSelector": probes},
        "validations": [{"expression": "false"}],
    }});
    let binding = json!({"spec": {"policyName": "denier", "validationActions": ["Deny"]}});
    create_denier(&env, "ValidatingAdmissionPolicy", policy).await;
    create_denier(&env, "ValidatingAdmissionPolicyBinding", binding).await;
    probes_are_denied(&env, "ValidatingAdmissionPolicy").await;
    watches_after_four_windows(&env, &lists).await;

    env.proxy
        .black_hole(Some(env.pods.running()[0].webhook_port));
    leader_names(&env, "WebhookUnreachable").await;
    env.proxy.black_hole(None);
    leader_says(&env, "Watching").await;
    let checked = run(&env, &["(zonewise check --namespace zonewise || true)"]).await;
    assert!(checked.contains("was answered"), "{checked}");

    // This webhook has no server, so each probe fails before zonewise's turn.
    let port = Port::reserve();
    let earlier = json!({"webhooks": [{
        "name": "denier.example.com",
        "admissionReviewVersions": ["v1"],
        "clientConfig": {"url": format!("https://127.0.0.1:{}/", port.number())},
        "failurePolicy": "Fail",
        "sideEffects": "None",
        "objectSelector": probes,
        "rules": rules,
    }]});
    create_denier(&env, "MutatingWebhookConfiguration", earlier).await;
    probes_are_denied(&env, "denier.example.com").await;
    watches_after_four_windows(&env, &lists).await;
}
