//! `zonewise isolate`, and the annotation behind it. zonewise's own Namespace is `default`.

use std::path::Path;

use k8s_openapi::api::core::v1::{Namespace, Pod};
use kube::api::{Api, PostParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::ISOLATE;

use super::env::{ControllerEnv, metric_is, node_name};
use crate::support::command::{CommandOutput, check_as, run};
use crate::support::objects::{self, from_json};
use crate::support::wait::eventually;
use crate::support::{plane, slices, unmanaged};

pub const OWN_SERVICE: (&str, &str) = ("--own-service", "default/zonewise");

const ISOLATED: &str = "zonewise_zone_isolated";

pub async fn isolate(kubeconfig: &Path, flags: &str) -> CommandOutput {
    let kubeconfig = format!("--kubeconfig={}", kubeconfig.display());
    let common = ["isolate", "--zonewise-namespace=default", &kubeconfig];
    run(&[&common[..], &flags.split(' ').collect::<Vec<_>>()].concat()).await
}

async fn succeeds(env: &ControllerEnv, flags: &str) -> Value {
    let output = isolate(env.plane().kubeconfig(), &format!("{flags} -ojson")).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    serde_json::from_str(&output.out).expect("JSON")
}

/// Counts the endpoints in zone-c that serve another zone. `None` if an endpoint has no hints.
async fn lent(env: &ControllerEnv) -> Option<usize> {
    let (stored, mut lent) = (env.slices("web").await, 0);
    for endpoint in slices::endpoints(&stored) {
        let hints = Some(slices::zone_hints(endpoint)).filter(|it| !it.is_empty())?;
        lent += usize::from(endpoint.zone.as_deref() == Some("zone-c") && hints != ["zone-c"]);
    }
    Some(lent)
}

async fn lends(env: &ControllerEnv, count: usize) {
    eventually(&format!("zone-c lends {count} endpoints"), async || {
        let lent = lent(env).await;
        (lent == Some(count))
            .then_some(())
            .ok_or(format!("{lent:?}"))
    })
    .await;
}

/// Pods 1/1/4, so each other zone borrows one pod of zone-c.
async fn start() -> ControllerEnv {
    let env = ControllerEnv::start([1; 3]).await;
    env.services_by_hand(&["web".to_owned()], [1, 1, 4]).await;
    env
}

fn kubectl_annotate(env: &ControllerEnv, namespace: &str, value: &str) {
    let mut kubectl = std::process::Command::new(plane::program());
    kubectl.args(["kubectl", "annotate", "--overwrite", "namespace", namespace]);
    kubectl.arg(format!("{ISOLATE}={value}"));
    kubectl.arg("--kubeconfig").arg(env.plane().kubeconfig());
    let output = kubectl.output().expect("kubectl runs");
    assert!(output.status.success(), "{output:?}");
}

pub async fn an_isolation_starts_ends_and_expires() {
    let mut env = start().await;
    let replicas = ["z-1", "z-2"].map(|name| env.replica(name).with(OWN_SERVICE.0, OWN_SERVICE.1));
    for replica in &replicas {
        env.launch(replica).await;
    }
    lends(&env, 2).await;
    let (admin, zone_c) = (env.plane().kubeconfig(), [("zone", "zone-c")]);

    let tenant: Namespace = from_json(json!({"metadata": {"name": "tenant"}}));
    let created = Api::all(env.client.clone())
        .create(&PostParams::default(), &tenant)
        .await;
    created.expect("the Namespace is created");
    kubectl_annotate(&env, "tenant", "zone-a until 2999-01-01T00:00:00Z");

    assert_eq!(succeeds(&env, "zone-c --dry-run").await["writes"], 1);
    assert_eq!(lent(&env).await, Some(2));
    assert_eq!(succeeds(&env, "zone-c --for=1h --yes").await["done"], true);
    assert_eq!(lent(&env).await, Some(0));
    // One watch delivers both annotations in order, so the replicas have seen the tenant's.
    for replica in &replicas {
        metric_is(replica, ISOLATED, &zone_c, 1.0).await;
        metric_is(replica, ISOLATED, &[], 1.0).await;
    }
    check_as(admin, &["-ndefault"])
        .await
        .assert("isolation", "warning", "zone-c");
    assert_eq!(isolate(admin, "zone-b --yes").await.code, Some(2));

    assert_eq!(
        succeeds(&env, "--end --yes").await["isolatedZones"],
        json!([])
    );
    assert_eq!(lent(&env).await, Some(2));

    let soon = |seconds| jiff::Timestamp::now() + jiff::SignedDuration::from_secs(seconds);
    kubectl_annotate(&env, "default", &format!("zone-c until {}", soon(3600)));
    lends(&env, 0).await;
    let until = soon(3);
    kubectl_annotate(&env, "default", &format!("zone-c until {until}"));
    lends(&env, 2).await;
    assert!(jiff::Timestamp::now() >= until);
    for replica in &replicas {
        metric_is(replica, ISOLATED, &[], 0.0).await;
    }
    eventually("each start and end has an Event", async || {
        let events = env.events().await.remove("default").unwrap_or_default();
        let reasons: Vec<_> = events.iter().map(|(reason, _)| reason.as_str()).collect();
        let [start, end] = ["ZoneIsolated", "ZoneIsolationEnded"];
        // The earlier expiry has an Event too, if the leader saw it before it passed.
        (reasons == [start, end, start, end] || reasons == [start, end, start, start, end])
            .then_some(())
            .ok_or(format!("{events:?}"))
    })
    .await;

    kubectl_annotate(&env, "default", "zone-c");
    check_as(admin, &["-ndefault"])
        .await
        .assert("isolation", "warning", ISOLATE);
    succeeds(&env, "--end --yes").await;
    assert!(
        !check_as(admin, &["-ndefault"])
            .await
            .output
            .out
            .contains(ISOLATE)
    );
}

pub async fn an_isolation_waits_for_no_freeze_and_no_rate_limit() {
    let mut env = start().await;
    env.add_nodes_with([2; 3], 1, &[unmanaged::ready()]).await;
    let _heartbeats = unmanaged::heartbeats(&env.client);
    // The leader has only one write. So another replica answers the webhook before the leader starts.
    let follower = env.replica("z-2").with(OWN_SERVICE.0, OWN_SERVICE.1);
    let follower = follower.with("--controller", "false");
    env.launch(&follower).await;
    let replica = env.replica("z-1").with(OWN_SERVICE.0, OWN_SERVICE.1);
    let replica = replica
        .with("--drift-qps", "0.01")
        .with("--drift-debounce", "10m");
    env.launch(&replica).await;
    // This write uses up the rate limit for 100 s.
    lends(&env, 2).await;
    env.disconnect(&follower);
    for zone in objects::ZONES {
        for number in 1..3 {
            env.node_is_ready(&node_name(zone, number), "False").await;
        }
    }
    metric_is(&replica, "zonewise_frozen", &[], 1.0).await;
    succeeds(&env, "zone-c --yes").await;
    assert_eq!(lent(&env).await, Some(0));
}

pub async fn the_preview_uses_the_flags_of_the_pods() {
    let env = start().await;
    assert_eq!(succeeds(&env, "zone-c --dry-run").await["writes"], 1);
    let pod: Pod = from_json(json!({
        "metadata": {"name": "z", "labels": {"app.kubernetes.io/name": "zonewise"}},
        "spec": {"containers": [{"name": "zonewise", "image": "none", "args": ["serve", "--mode=Observe"]}]},
    }));
    let pods = Api::default_namespaced(env.client.clone());
    pods.create(&PostParams::default(), &pod)
        .await
        .expect("the pod is created");
    let preview = succeeds(&env, "zone-c --dry-run").await;
    assert_eq!(preview["writes"], 0);
    assert_eq!(preview["services"][0]["obstacle"]["reason"], "Observe");
}
