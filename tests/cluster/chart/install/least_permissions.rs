//! An installation with the values that docs/security.md links to.

use std::path::Path;

use serde_json::json;

use super::env::InstallEnv;
use super::lifecycle::chart_with;
use super::permissions::{Account, are_used_and_suffice};
use super::pods::roll_out;
use crate::chart::helm::text;
use crate::chart::values::LEAST_PERMISSIONS;

pub async fn the_least_permissions_suffice_for_hints_and_are_all_used() {
    let mut env = InstallEnv::start().await;
    // No kubelet mounts the Secret, so the replicas read the fixture's certificate.
    let chart = chart_with(&env, "0.1.0", &env.url());
    let helpers = Path::new(&chart).join("templates/_helpers.tpl");
    let template = std::fs::read_to_string(&helpers).expect("the template can be read");
    let template = template.replace("=/certificates/", &format!("={}/", text(env.dir())));
    std::fs::write(&helpers, template).expect("the template can be written");

    // cert-manager does not run here. A provided certificate leaves the same permissions.
    let ca = String::from_utf8(env.ca()).expect("PEM is text");
    let values = json!({
        "certificates": {"mode": "provided", "provided": {"secretName": "mine", "caBundle": ca}},
        "shutdownDelaySeconds": 1,
    });
    env.helm(&[
        "-nzonewise",
        "install",
        "zonewise",
        &chart,
        "--create-namespace",
        "--values",
        LEAST_PERMISSIONS,
        "--values",
        &text(&env.helm.values_file(&values)),
    ]);
    roll_out(&mut env).await;
    env.webhook_is_called().await;

    env.pods.end();
    env.pods.ended().await;
    let account = Account::read(&env, "zonewise").await;
    are_used_and_suffice(&env, &account, &[], &[]);
}
