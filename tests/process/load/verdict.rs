//! The verdict in the status API follows what the leader measures.

use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::SPREAD;

use super::busy::{report, report_by_pod, set_limit};
use super::{EVEN, SKEWED, ZONES, add, cluster, shows, start, status};
use crate::api_server::Fault;
use crate::api_server::watches::Resource;
use crate::binary::Serve;
use crate::builders::Build as _;
use crate::wait::eventually;
use crate::watch::objects::{endpoints, node, service, slice};

const WEB: &str = "services/shop/web";

/// Waits for the `state`, and returns the command of that verdict.
async fn wait_for(serve: &Serve, state: &str) -> Value {
    eventually(state, async || {
        let mut verdict = status(serve, WEB, "/services/0/verdict");
        if verdict["state"] == state {
            Ok(verdict["command"].take())
        } else {
            Err(verdict.to_string())
        }
    })
    .await
}

#[tokio::test]
async fn a_service_is_healthy_once_it_is_measured_and_a_problem_if_all_pods_are_full() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "190m");
    let serve = start(&api, &[]).await;
    assert_eq!(wait_for(&serve, "NotMeasured").await, Value::Null);

    report(&api, EVEN, "one");
    assert_eq!(wait_for(&serve, "Healthy").await, Value::Null);
    shows(&serve, "services?problems=true", "/total", json!(0)).await;

    report(&api, [190; 3], "one");
    assert_eq!(wait_for(&serve, "ShortOfCpu").await, Value::Null);
    shows(&serve, "services?problems=true", "/total", json!(1)).await;
}

#[tokio::test]
async fn hints_that_overload_a_pod_get_the_command_that_spreads_the_traffic() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "190m");
    report(&api, SKEWED, "one");
    // The leader's own help would end the overload.
    api.calls().failing_patches = usize::MAX;
    let serve = start(&api, &[]).await;
    let command = wait_for(&serve, "HintsOverload").await;
    let end = format!("-n shop svc/web {SPREAD}=100%");
    assert!(command.as_str().unwrap().ends_with(&end), "{command}");
}

#[tokio::test]
async fn in_mode_observe_the_command_removes_the_field() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    let web = service("web").annotations(
        &json!({"zonewise.dev/heuristic": "Overlap", "zonewise.dev/weights-from": "load"}),
    );
    api.objects
        .put(Resource::Services, web.distribution("PreferSameZone"));
    set_limit(&api, "190m");
    report(&api, SKEWED, "one");
    let serve = start(&api, &[("--mode", "Observe")]).await;
    let command = wait_for(&serve, "HintsOverload").await;
    let words = shlex::split(command.as_str().unwrap()).unwrap();
    let patch: Value = serde_json::from_str(words.last().unwrap()).unwrap();
    assert_eq!(patch, json!({"spec": {"trafficDistribution": null}}));
}

#[tokio::test]
async fn without_hints_a_full_pod_is_a_hot_pod_and_missing_hints_are_a_problem() {
    let api = cluster();
    add(&api, "shop/web", "Auto", "load");
    let pods = endpoints(0, &ZONES[..2]).into_iter().enumerate();
    let pods: Vec<Value> = pods
        .map(|(number, it)| it.of_pod(format!("web-{number}")))
        .collect();
    api.objects
        .put(Resource::EndpointSlices, slice("web", "web", &pods));
    set_limit(&api, "190m");
    report(&api, EVEN, "one");
    let serve = start(&api, &[]).await;
    assert_eq!(wait_for(&serve, "Problem").await, Value::Null);

    report_by_pod(
        &api,
        |number| if number == 0 { 190 } else { 40 },
        "one",
        "100ms",
    );
    assert_eq!(wait_for(&serve, "HotPod").await, Value::Null);
}

#[tokio::test]
async fn the_leader_weighs_a_service_that_it_does_not_measure_by_its_cpu() {
    weigh_cart_in("shop").await;
}

#[tokio::test]
async fn the_leader_weighs_a_namespace_that_it_does_not_measure_by_its_cpu() {
    weigh_cart_in("bank").await;
}

/// The metrics of a namespace that comes first can't be read.
async fn weigh_cart_in(namespace: &str) {
    let api = cluster();
    api.objects
        .put(Resource::Services, service("web").in_namespace("bad"));
    add(&api, "shop/web", "Overlap", "load");
    api.objects
        .put(Resource::Services, service("cart").in_namespace(namespace));
    let pods = endpoints(0, &ZONES).into_iter().enumerate();
    let pods: Vec<Value> = pods
        .map(|(number, it)| it.of_pod(format!("cart-{number}")))
        .collect();
    api.objects.put(
        Resource::EndpointSlices,
        slice("cart", "cart", &pods).in_namespace(namespace),
    );
    let report = |cart: u32| {
        api.set_metrics(move |namespace| {
            if namespace == "bad" {
                return Fault::status(500, "InternalError");
            }
            let pod = |name: String, millicores: u32| {
                json!({
                    "metadata": {"namespace": namespace, "name": name},
                    "timestamp": jiff::Timestamp::now().to_string(),
                    "window": "100ms",
                    "containers": [{"name": "app", "usage": {"cpu": format!("{millicores}m")}}],
                })
            };
            let web = (0..12).map(|number| pod(format!("web-{number}"), 100));
            let cart = (0..3).map(|number| pod(format!("cart-{number}"), cart));
            super::list(&web.chain(cart).collect::<Vec<_>>())
        });
    };
    let serve = start(&api, &[]).await;
    // All of web's 1.2 cores stay in zone, and a third of cart's.
    for (cart, percent) in [(400, 67.0), (1200, 50.0)] {
        report(cart);
        let in_zone = || {
            let share = status(&serve, "summary", "/totals/now/inZoneShare").as_f64();
            share.map(|it| (it * 100.0).round())
        };
        super::until("the share in zone", in_zone, Some(percent)).await;
    }
    assert_eq!(status(&serve, "summary", "/totals/weighedBy"), "Cpu");
}

#[tokio::test]
async fn no_service_is_known_to_be_healthy_while_most_nodes_are_not_ready() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "190m");
    report(&api, EVEN, "one");
    let serve = start(&api, &[]).await;
    wait_for(&serve, "Healthy").await;
    for zone in ZONES {
        api.objects
            .put(Resource::Nodes, node(zone, zone, 4).readiness("Unknown"));
    }
    shows(&serve, "summary", "/capacity/frozen", json!(true)).await;
    wait_for(&serve, "NotMeasured").await;
}
