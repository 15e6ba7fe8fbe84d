//! Fills the status API's history of every Service, so that it does not grow while the slope is taken.

use std::time::Duration;

use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Api, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::churn::SERVICES;
use crate::certificates::env::CertEnv;
use crate::support::env::say;
use crate::support::http;
use crate::support::replica::Replica;
use crate::support::wait::eventually;

/// The length of a full history.
pub const ENTRIES: usize = 8;

const PAGE: usize = 1000;

/// Switches the Namespace off and on. No Service may be opted in, so that this causes no write and no Event.
pub async fn fill(env: &CertEnv, replicas: &[Replica; 2]) {
    say("filling the histories");
    let namespaces = Api::<Namespace>::all(env.client.clone());
    for (mode, reason) in [(Some("Off"), "ModeOff"), (None, "NotOptedIn")].repeat(ENTRIES / 2) {
        let patch = Patch::Merge(json!({"metadata": {"annotations": {"zonewise.dev/mode": mode}}}));
        let patched = namespaces
            .patch(&env.name, &PatchParams::default(), &patch)
            .await;
        patched.expect("the Namespace is patched");
        eventually(&format!("every row says {reason}"), async || {
            sleep(Duration::from_secs(1)).await;
            replicas.iter().try_for_each(|it| all_say(it, reason))
        })
        .await;
    }
}

fn all_say(replica: &Replica, reason: &str) -> Result<(), String> {
    let mut count = 0;
    for offset in (0..SERVICES).step_by(PAGE) {
        let path =
            format!("/api/v1/services?search=/service-&sort=name&limit={PAGE}&offset={offset}");
        let (_, rows) = http::get(replica.status_port, &path)?;
        count += rows.matches(&format!(r#""reason":"{reason}""#)).count();
    }
    (count >= SERVICES as usize)
        .then_some(())
        .ok_or(format!("{count} do"))
}

/// How many histories are full, for every twentieth of these Services.
pub fn full_percent(services: &[String], env: &CertEnv, replicas: &[Replica; 2]) -> f64 {
    let (mut full, mut all) = (0_u32, 0_u32);
    for name in services.iter().step_by(20) {
        for replica in replicas {
            full += u32::from(is_full(name, env, replica));
            all += 1;
        }
    }
    (100 * full / all).into()
}

pub fn is_full(service: &str, env: &CertEnv, replica: &Replica) -> bool {
    let path = format!("/api/v1/services/{}/{service}", env.name);
    let (_, text) = http::get(replica.status_port, &path).unwrap_or_default();
    let record: Value = serde_json::from_str(&text).unwrap_or_default();
    record["history"].as_array().map(Vec::len) == Some(ENTRIES)
}
