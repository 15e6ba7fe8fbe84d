//! Runs the manual's commands for the safety net. A fixed spread makes the zones of `shop/web`
//! borrow without metrics, for as long as the net covers it.

use serde_json::{Value, json};

use super::cleanup::uninstall;
use super::emergency::{commands, install, run};
use super::env::InstallEnv;
use super::hints::add_pods;
use super::installation::command;
use super::pods::roll_out;
use crate::support::builders::Build as _;
use crate::support::objects::{service, traffic};
use crate::support::slices;
use crate::support::wait::eventually;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Hints {
    Borrowed,
    OfKubernetes,
}

async fn start(values: &Value) -> InstallEnv {
    let env = InstallEnv::start().await;
    let usual = json!({"shutdownDelaySeconds": 0, "webhook": {"timeoutSeconds": 20}});
    install(&env, &usual.merged(values));
    for node in ["node-a", "node-b", "node-c"] {
        add_pods(&env, "web", node, 2).await;
    }
    let own = traffic("PreferClose").annotated("zonewise.dev/spread", "60%");
    env.create(&service("web", &[own])).await;
    env
}

async fn wait_for(env: &InstallEnv, expected: Hints) {
    eventually(&format!("the hints are {expected:?}"), async || {
        let stored = env.slices("web").await;
        let has_hints = slices::ready_count(&stored) == 6 && slices::unhinted(&stored).is_err();
        let is_lent = slices::exactly([2, 2, 2])(&stored).is_err();
        if !has_hints || is_lent != (expected == Hints::Borrowed) {
            return Err(slices::describe(&stored));
        }
        Ok(())
    })
    .await;
}

async fn the_cleanup_job_ends_the_borrowing(env: &InstallEnv) {
    let (log, _) = uninstall(env).await;
    // Once the webhook is gone, Kubernetes' next sync can replace the hints before the Job does.
    let is_handled = log.contains("lost 6 hints") || log.contains("1 slice left to Kubernetes");
    assert!(is_handled, "{log}");
    let stored = env.slices("web").await;
    let has_ended =
        slices::unhinted(&stored).is_ok() || slices::exactly([2, 2, 2])(&stored).is_ok();
    assert!(has_ended, "{log}{}", slices::describe(&stored));
    wait_for(env, Hints::OfKubernetes).await;
}

pub async fn a_pilot_borrows_until_it_is_excluded_undone_or_uninstalled() {
    let mut env = start(&json!({"safetyNet": {"enabled": false}})).await;
    roll_out(&mut env).await;
    let [pilot] = commands("safety-net.md", "Pilot");
    let [exclude] = commands("safety-net.md", "Exclude");
    let [_, undo] = commands("safety-net.md", "Undo");
    let [include] = commands("safety-net.md", "End a borrowing");
    let on_service = vec![exclude[0].replace("=false", "=true")];
    for (lines, hints) in [
        (&pilot, Hints::Borrowed),
        (&undo, Hints::OfKubernetes),
        (&pilot, Hints::Borrowed),
        (&exclude, Hints::OfKubernetes),
        (&include, Hints::Borrowed),
        (&undo, Hints::OfKubernetes),
        (&on_service, Hints::Borrowed),
    ] {
        run(&env, lines).await;
        wait_for(&env, hints).await;
    }
    the_cleanup_job_ends_the_borrowing(&env).await;
}

pub async fn the_chart_value_lends_until_it_is_undone_or_uninstalled() {
    let mut env =
        start(&json!({"trafficDistribution": "Overlap", "targetCpuUtilization": "80%"})).await;
    let [from_two_values] = commands("../CHANGELOG.md", "Turn on the safety net by its own value");
    let [undo] = commands("safety-net.md", "Undo");
    let [_, enable] = commands("safety-net.md", "Pilot");
    for (lines, hints) in [
        (from_two_values, Hints::Borrowed),
        (undo, Hints::OfKubernetes),
        (enable, Hints::Borrowed),
    ] {
        run(&env, &lines).await;
        roll_out(&mut env).await;
        wait_for(&env, hints).await;
    }
    the_cleanup_job_ends_the_borrowing(&env).await;
}

/// The commands in the notes of the release, with their placeholders filled in.
fn commands_of_the_notes(env: &InstallEnv) -> Vec<String> {
    let notes = env.helm(&["-n", "zonewise", "get", "notes", "zonewise"]);
    let notes = notes
        .replace("NAMESPACE", "shop")
        .replace("CHART", "charts/zonewise");
    let lines = notes.lines().filter_map(|line| line.strip_prefix("  "));
    lines.map(str::to_owned).collect()
}

pub async fn the_commands_of_the_notes_work_in_their_order() {
    let mut env = start(&json!({})).await;
    roll_out(&mut env).await;
    let lines = commands_of_the_notes(&env);
    let [rollout, test, recommend, exclude, stop @ ..] = &lines[..] else {
        panic!("commands are missing: {lines:?}");
    };

    run(&env, &[rollout]).await;
    // This command needs a process for its pod, so `helm_test::passes` runs it.
    assert_eq!(*test, command("helm -n zonewise test "));

    run(&env, &[recommend]).await;
    wait_for(&env, Hints::Borrowed).await;
    run(&env, &[exclude]).await;
    wait_for(&env, Hints::OfKubernetes).await;
    run(&env, &[exclude.replace("=false", "-")]).await;
    wait_for(&env, Hints::Borrowed).await;

    for node in ["node-a", "node-b", "node-c"] {
        add_pods(&env, "plain", node, 2).await;
    }
    let overlap = json!({}).mode("zonewise.dev/Overlap");
    env.create(&service("plain", &[overlap])).await;
    eventually("the opted-in Service has hints", async || {
        let stored = env.slices("plain").await;
        if slices::ready_count(&stored) != 6 || slices::unhinted(&stored).is_ok() {
            return Err(slices::describe(&stored));
        }
        Ok(())
    })
    .await;

    run(&env, stop).await;
    wait_for(&env, Hints::OfKubernetes).await;
    slices::assert_unhinted(&env.slices("plain").await);
}
