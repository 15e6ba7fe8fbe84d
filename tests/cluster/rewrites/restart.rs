//! A restart of the controller manager with many Services, before and after the remedy that `check` names.

use futures::StreamExt as _;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::ListParams;
use serde_json::json;

use super::controller::{Controller, Updates, key, selecting, start_env};
use crate::support::command::{check, check_as};
use crate::support::namespace::TestNamespace;
use crate::support::objects::{mode, service};
use crate::support::slices;
use crate::support::wait::{eventually, within};

const AT_ONCE: usize = 8;

async fn for_each(names: &[String], action: impl AsyncFn(&str)) {
    let names = futures::stream::iter(names);
    names
        .for_each_concurrent(AT_ONCE, |name| action(name))
        .await;
}

/// Creates Services with two pods in each zone. To save time, they share their pods unless the run is full-size.
async fn create(ns: &TestNamespace<'_>, names: &[String]) {
    let pods = [("node-a", 2), ("node-b", 2), ("node-c", 2)];
    let (first, others) = names.split_first().expect("there are names");
    ns.pods(first, &pods).await;
    if crate::is_full_size() {
        for_each(others, async |name| ns.pods(name, &pods).await).await;
    }
    for_each(names, async |name| {
        let app = if crate::is_full_size() { name } else { first };
        // `check` advises Auto only if it knows the demand.
        let weights = json!({"zonewise.dev/zone-weights": "zone-a=1,zone-b=1,zone-c=1"});
        let weights = json!({"metadata": {"annotations": weights}});
        let changes = [mode("zonewise.dev/Overlap"), weights, selecting(app)];
        ns.create(&service(name, &changes)).await;
    })
    .await;
    // A slice can arrive before zonewise knows its Service, and the leader's repairs have a rate limit.
    within(crate::limit(), "all slices have hints", async || {
        let all = ns.api::<EndpointSlice>().list(&ListParams::default()).await;
        let mut hinted = 0;
        for slice in all.map_err(|error| error.to_string())? {
            if slices::hinted(std::slice::from_ref(&slice)) == Ok([2, 2, 2]) {
                hinted += 1;
            } else {
                ns.resubmit(&slice).await;
            }
        }
        if hinted < names.len() {
            tokio::time::sleep(std::time::Duration::from_secs(1)).await;
            return Err(format!("{hinted} have them"));
        }
        Ok(())
    })
    .await;
}

/// Fails unless the restart causes at least `min` updates.
async fn updates_at_restart(controller: &Controller<'_>, opt_in: &str, min: usize) -> usize {
    let restart = async {
        let waited = controller.restart().await;
        println!("{opt_in}: a new Service waits {waited:.1?} for its slice");
    };
    let enough = |updates: &Updates| updates.values().sum::<usize>() >= min;
    let updates = controller.updates_at_least("shop", restart, enough).await;
    let updates = updates.values().sum();
    println!("{opt_in}: {updates} updates");
    updates
}

pub async fn auto_beside_the_key_shortens_a_restart() {
    let env = start_env().await;
    let controller = Controller::observe(&env).await;
    let ns = TestNamespace::begin(&env, "shop").await;
    // With the canary, one more than `check` accepts.
    let count = if crate::is_full_size() { 1000 } else { 200 };
    let names: Vec<String> = (0..count).map(|index| format!("web-{index}")).collect();
    create(&ns, &names).await;
    ns.replica_pod("z", env.replica.status_port).await;
    let viewer = ns.viewer().await;
    let check_says = async |status: &str, slices: usize| {
        controller.metric_is(slices).await;
        let from_lists = check(&env, &[]).await;
        from_lists.assert("rewrites", status, &format!(" {} slice", slices + 1));
        eventually("a viewer gets the same from a replica", async || {
            let report = check_as(&viewer, &["-nshop"]).await;
            let line = report.line("rewrites");
            (line == from_lists.line("rewrites"))
                .then_some(())
                .ok_or_else(|| line.to_string())
        })
        .await;
        // The advice against rewrites must not cause this warning.
        assert_eq!(from_lists.status("fallback"), "ok");
        from_lists.line("rewrites").clone()
    };

    let line = check_says("warning", count).await;
    let advice = line["advice"].to_string();
    let advised = line["services"].as_array().expect("a list");
    assert!(
        names
            .iter()
            .all(|name| advised.contains(&format!("shop/{name}").into()))
    );
    for part in [
        "topology-mode=Auto",
        "zonewise.dev/heuristic",
        &format!(" {count} "),
    ] {
        assert!(advice.contains(part), "{advice}");
    }
    updates_at_restart(&controller, "zonewise.dev/Overlap", count).await;

    let mut remedy = key();
    json_patch::merge(&mut remedy, &mode("Auto"));
    for_each(&names, async |name| {
        ns.patch::<Service>(name, &remedy).await;
    })
    .await;
    check_says("ok", 0).await;
    // The controller may sync its first Services before it has counted the nodes, and can rewrite those.
    assert!(updates_at_restart(&controller, "Auto and the key", 0).await <= 50);
}
