//! The leader picks the Services of a Namespace that selects Overlap. These clusters have no
//! metrics API, so a Service counts by its pods, and stays at the even hints of its start.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::api::discovery::v1::EndpointSlice;
use k8s_openapi::api::networking::v1::Ingress;
use k8s_openapi::api::rbac::v1::ClusterRole;
use kube::ResourceExt as _;
use kube::api::{Api, DeleteParams, ListParams, PostParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::HEURISTIC;
use zonewise_hints::cluster::metadata::tuning::TUNING;

use super::env::{ControllerEnv, node_name};
use crate::support::builders::Build as _;
use crate::support::endpoint::spread;
use crate::support::namespaced::create_all;
use crate::support::objects::{self, ZONES, from_json, no_selector, service};
use crate::support::port_forward::replica_pod;
use crate::support::program::zonewise;
use crate::support::replica::Replica;
use crate::support::slices;
use crate::support::wait::{eventually, within};

pub async fn an_inherited_overlap_follows_the_routes_under_each_leader() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let [first, second] = ["z-1", "z-2"].map(|name| replica(&env, name));
    env.launch(&first).await;
    env.leader(&[&first]).await;
    env.launch(&second).await;

    let grpc = json!({"spec": {"ports": [{"name": "grpc", "port": 9000, "targetPort": "http"}]}});
    add(&env, "web", &[]).await;
    add(&env, "orders", &[grpc]).await;
    add(&env, "blog", &[]).await;
    env.create(&ingress("blog")).await;
    let mark = env.audit().writes();
    env.patch_namespace(&json!({}).annotated(HEURISTIC, "Overlap"))
        .await;
    has_hints(&env, &["web"]).await;
    add(&env, "later", &[]).await;
    has_hints(&env, &["later", "web"]).await;
    let patched = env.patches_from(mark);
    let is_placed = |slice: &str| slice.contains("web-") || slice.contains("later-");
    assert!(patched.iter().all(|it| is_placed(&it.1)), "{patched:?}");

    env.create(&ingress("later")).await;
    has_hints(&env, &["web"]).await;
    let stored = env.slices("later").await;
    assert!(stored[0].annotations()[TUNING].ends_with("skip=RouteBackend"));

    // A new leader agrees, and so writes nothing.
    let mark = env.audit().writes();
    env.disconnect(&first);
    first.stop().await;
    env.leader(&[&second]).await;
    let pod = ["default", "z-2", &node_name(ZONES[0], 0)];
    replica_pod(&env.client, pod, second.status_port).await;
    eventually("the new leader knows the route", async || {
        let live = ["explain", "--live", "--zonewise-namespace=default"];
        let report = run(&env, &[&live[..], &["default/blog"]].concat()).await;
        let record = &report["services"][0];
        if record["reason"] != "Skipped" || !record["message"].to_string().contains("Ingress") {
            return Err(report.to_string());
        }
        Ok(())
    })
    .await;
    check_says(&env, "ok", "an inherited Overlap skips 3 of them").await;
    assert_eq!(env.patches_from(mark), []);

    let deleted = env
        .api::<Ingress>()
        .delete("blog", &DeleteParams::default())
        .await;
    deleted.expect("the Ingress is deleted");
    has_hints(&env, &["blog", "web"]).await;
    let events = env.events().await;
    assert_eq!(events.get("orders"), None);

    forbid(&env, "networking.k8s.io").await;
    check_says(&env, "warning", "ingresses.networking.k8s.io").await;
    forbid(&env, "metrics.k8s.io").await;
    check_says(&env, "warning", "pods.metrics.k8s.io").await;
    // The last list of the Ingresses still counts.
    add(&env, "last", &[]).await;
    has_hints(&env, &["blog", "last", "web"]).await;
    assert_eq!(env.write_faults(), Vec::<String>::new());
}

pub async fn the_largest_services_get_the_places_within_the_limit() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let leader = replica(&env, "z-1");
    env.launch(&leader).await;
    env.leader(&[&leader]).await;

    let large: Vec<String> = (0..200).map(|it| format!("large-{it:03}")).collect();
    let small: Vec<String> = (0..20).map(|it| format!("a-small-{it:02}")).collect();
    add_by_hand(&env, &small, 1).await;
    add_by_hand(&env, &large, 2).await;
    let mark = env.audit().writes();
    env.patch_namespace(&json!({}).annotated(HEURISTIC, "Overlap"))
        .await;
    let mut placed: Vec<&str> = large.iter().map(String::as_str).collect();
    has_hints(&env, &placed).await;
    // The hints show that each of these slices was patched.
    let patches = env.answered_patches_from(mark).len();
    assert!(patches <= 200, "{patches}");

    // Only the one with over twice the pods takes a place, from the last of the smallest.
    add_by_hand(&env, &["larger".to_owned()], 3).await;
    add_by_hand(&env, &["largest".to_owned()], 5).await;
    placed[199] = "largest";
    has_hints(&env, &placed).await;
    let stored = env.slices("large-199").await;
    assert!(stored[0].annotations()[TUNING].ends_with("skip=RewriteLimit"));
    let patches = env.answered_patches_from(mark).len();
    assert!(patches <= 202, "{patches}");
}

fn replica(env: &ControllerEnv, name: &str) -> Replica {
    env.replica(name)
        .with("--weights-from", "load")
        .with("--load-window", "1s")
}

async fn add(env: &ControllerEnv, name: &str, changes: &[Value]) {
    env.create(&service(name, changes)).await;
    env.pods(name, [2; 3], 1).await;
    env.has_ready(name, 6).await;
}

/// Creates Services whose slices look like those of Kubernetes' controller.
async fn add_by_hand(env: &ControllerEnv, names: &[String], pods_in_each_zone: usize) {
    let services = names.iter().map(|it| service(it, &[no_selector()]));
    create_all(&env.api(), &services.collect::<Vec<_>>()).await;
    let endpoints = spread("10.8.0", [pods_in_each_zone; 3]);
    let changes = [json!({}).by_controller()];
    let slices = names
        .iter()
        .map(|it| objects::slice(it, it, &endpoints, &changes));
    create_all(&env.api(), &slices.collect::<Vec<_>>()).await;
}

fn ingress(name: &str) -> Ingress {
    let backend = json!({"service": {"name": name, "port": {"number": 80}}});
    from_json(json!({"metadata": {"name": name}, "spec": {"defaultBackend": backend}}))
}

/// Waits until exactly these Services have hints. At no time may more than 200 have any.
async fn has_hints(env: &ControllerEnv, services: &[&str]) {
    let wanted: BTreeSet<&str> = services.iter().copied().collect();
    within(Duration::from_mins(3), "the picks are stored", async || {
        let all = env
            .api::<EndpointSlice>()
            .list(&ListParams::default())
            .await;
        let all = all.expect("slices are listed").items;
        let hinted = all.chunks(1).filter(|it| slices::unhinted(it).is_err());
        let hinted = hinted.map(|it| &*it[0].labels()["kubernetes.io/service-name"]);
        let hinted: BTreeSet<&str> = hinted.collect();
        assert!(hinted.len() <= 200);
        if hinted != wanted {
            let differing: Vec<_> = hinted.symmetric_difference(&wanted).collect();
            return Err(format!("these differ: {differing:?}"));
        }
        Ok(())
    })
    .await;
}

async fn run(env: &ControllerEnv, arguments: &[&str]) -> Value {
    let mut command = zonewise();
    command.args(arguments).args(["-ojson", "--kubeconfig"]);
    command.arg(env.plane().kubeconfig());
    let output = tokio::task::spawn_blocking(move || command.output()).await;
    let output = output.expect("no panic").expect("zonewise runs");
    let error = || String::from_utf8_lossy(&output.stderr).into();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| error())
}

async fn check_says(env: &ControllerEnv, status: &str, text: &str) {
    eventually(&format!("check says {text}"), async || {
        let report = run(env, &["check", "-ndefault"]).await;
        let mut lines = report["checks"].as_array().into_iter().flatten();
        let line = lines.find(|it| it["name"] == "services" && it["status"] == status);
        if !line.is_some_and(|it| it["message"].to_string().contains(text)) {
            return Err(report.to_string());
        }
        Ok(())
    })
    .await;
}

async fn forbid(env: &ControllerEnv, group: &str) {
    let roles: Api<ClusterRole> = Api::all(env.client.clone());
    let mut role = roles.get("zonewise").await.expect("the ClusterRole exists");
    let granted = role.rules.as_mut().expect("it has rules");
    granted.retain(|it| it.api_groups != Some(vec![group.to_owned()]));
    let replaced = roles
        .replace("zonewise", &PostParams::default(), &role)
        .await;
    replaced.expect("the ClusterRole is replaced");
}
