//! The initial installation.

use jiff::Timestamp;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::events::v1::Event;
use kube::api::ListParams;

use super::env::{InstallEnv, held, json_of};
use super::hints;
use super::pods;
use crate::chart::tools::text_of;
use crate::support::env::say;
use crate::support::http;
use crate::support::wait::eventually;

/// The command in docs/installation.md with this prefix.
pub fn command(begins: &str) -> String {
    let page = text_of("docs/installation.md").replace("\\\n", " ");
    let found = page.lines().find(|line| line.starts_with(begins));
    found.expect("it has the command").to_owned()
}

/// Installs as in docs/installation.md.
/// Then starts the Deployment's replicas, and waits for hints.
pub async fn installs(env: &mut InstallEnv) {
    let install = command("helm install ");
    let words: Vec<&str> = install.split_whitespace().skip(1).collect();
    env.helm(&words);
    env.call(&env.url()).await;
    assert_eq!(env.bundle().await, None);
    let deployment = env.own::<Deployment>().get("zonewise").await;
    let deployment = json_of(&deployment.expect("there is a Deployment"));
    let container = &deployment["spec"]["template"]["spec"]["containers"][0];
    let begun = pods::begin(env, &deployment["spec"]["replicas"], container).await;
    let started = Timestamp::now();
    assert_eq!(begun.len(), 2);
    is_ready_once_trusted(env, begun[0].metrics_port).await;
    one_leads_at_once(env, started).await;
    for replica in &begun {
        replica.until_ready().await;
    }
    pods::are_running(env, begun, container);
    hints::create_services(env).await;
    hints::is_starting(env, "near", 9).await;
    hints::all_but_near_are_hinted(env).await;
    owns_the_bundle(env).await;
    has_event_for(env, "few").await;
}

/// Until the CA bundle is set, the replica is not ready. A slow test can miss that time, so
/// `certificates::a_replica_waits_until_it_is_trusted` prolongs it.
async fn is_ready_once_trusted(env: &InstallEnv, metrics_port: u16) {
    eventually("the first replica is ready", async || {
        let (status, said) = http::get(metrics_port, "/readyz")?;
        // Read the bundle after `/readyz`: if it is missing now, it was missing then.
        let trusted = env.bundle().await.is_some();
        assert!(status != 200 || trusted, "ready without a CA bundle");
        (status == 200).then_some(()).ok_or(said)
    })
    .await;
}

/// If no Lease exists, a replica leads without waiting for an expiry.
async fn one_leads_at_once(env: &InstallEnv, started: Timestamp) {
    let lease = env.own::<Lease>().get("zonewise").await;
    let lease = lease.expect("there is a Lease").spec.expect("a spec");
    let acquired = lease.acquire_time.expect("it is held").0;
    let took = acquired.duration_since(started).as_secs_f32();
    say(&format!("a replica leads {took:.1} s after the start"));
    let expires_after = lease.lease_duration_seconds.expect("a length");
    assert!(acquired.duration_since(started).as_secs() < expires_after.into());
    assert_eq!(lease.lease_transitions, Some(0));
}

/// The CA bundle matches the Secret, and only zonewise's field manager owns it.
async fn owns_the_bundle(env: &InstallEnv) {
    let secret = env.secret().await.expect("there is a Secret");
    assert_eq!(env.bundle().await, Some(held(&secret, "ca.crt")));
    let configuration = env.configurations().get("zonewise").await;
    let configuration = json_of(&configuration.expect("it is there"));
    let managers = configuration["metadata"]["managedFields"].as_array();
    let managers = managers.expect("there are managers").iter();
    let of_bundle = managers.filter(|entry| entry["fieldsV1"].to_string().contains("f:caBundle"));
    let names: Vec<&str> = of_bundle
        .filter_map(|entry| entry["manager"].as_str())
        .collect();
    assert_eq!(names, ["zonewise"]);
}

async fn has_event_for(env: &InstallEnv, service: &str) {
    eventually(&format!("an Event exists for {service}"), async || {
        let events = env.api::<Event>().list(&ListParams::default()).await;
        let events = events.map_err(|error| error.to_string())?;
        let is_it = |event: &Event| {
            let regarding = event.regarding.as_ref();
            regarding.and_then(|it| it.name.as_deref()) == Some(service)
                && regarding.and_then(|it| it.kind.as_deref()) == Some("Service")
        };
        let found = events.iter().any(is_it);
        found.then_some(()).ok_or_else(|| "none does".to_owned())
    })
    .await;
}
