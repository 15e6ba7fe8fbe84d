//! The leader explains a safe start, narrows it, and announces its end.

use std::sync::Arc;

use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::WEIGHTS_FROM;
use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_load::SpreadWait;

use super::busy::{events, report, report_by_pod, set_limit, tuning};
use super::{EVEN, ZONES, add, cluster, more_lists, shows, start, status, until};
use crate::api_server::Fault;
use crate::api_server::leading::LeaderApi;
use crate::api_server::watches::Resource;
use crate::builders::hints;
use crate::wait::at_least;

/// The twelve pods of shop/web have a limit of one core, and serve all zones.
fn at_start() -> Arc<LeaderApi> {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    slice["metadata"]["annotations"] = json!({
        WEIGHTS: "1970-01-01T00:00:00Z a=33.333333,b=33.333333,c=33.333333",
        TUNING: "1970-01-01T00:00:00Z spread=100,cause=start",
    });
    for endpoint in slice["endpoints"].as_array_mut().unwrap() {
        endpoint["hints"] = hints(ZONES);
    }
    api.objects.put(Resource::EndpointSlices, slice);
    set_limit(&api, "1");
    api
}

#[tokio::test]
async fn a_start_says_what_it_waits_for_and_its_end_has_one_event() {
    let api = at_start();
    report(&api, [1; 3], "one");

    let serve = start(&api, &[]).await;
    let web = "services/shop/web";
    let why = json!("the pods are idle; more stays in zone once they have traffic");
    shows(&serve, web, "/timeline/spread/why", why).await;
    let spread = status(&serve, web, "/timeline/spread");
    assert_eq!(spread["starting"], true);
    assert!(!spread["since"].to_string().contains("1970"), "{spread}");
    let record = status(&serve, web, "/services/0");
    assert_eq!(record["weights"]["source"], "Capacity");
    assert!(record.to_string().contains("The Service is starting"));

    report(&api, EVEN, "one");
    let is_first_step = || tuning(&api).is_some_and(|it| it.contains("hints=test"));
    until("the first step", is_first_step, true).await;
    // No webhook runs here, so the test sets the step's hints. The load stays even under them, as
    // it does if the clients keep their connections.
    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    for (number, zone) in ZONES.into_iter().enumerate() {
        slice["endpoints"][number]["hints"] = hints([zone]);
    }
    api.objects.put(Resource::EndpointSlices, slice);
    shows(&serve, web, "/timeline/spread", Value::Null).await;
    at_least("an Event", 1, || events(&api, "StartEnded").len()).await;
    more_lists(&api, 3).await;
    assert_eq!(events(&api, "StartEnded").len(), 1);
}

#[tokio::test]
async fn a_slow_pod_that_holds_a_start_is_named_by_one_event_and_the_status() {
    let api = at_start();
    let millicores = |pod| if pod == 7 { 860 } else { 580 };
    report_by_pod(&api, millicores, "one", "100ms");

    let serve = start(&api, &[]).await;
    let why = SpreadWait::WeakPod("web-7".into()).to_string();
    shows(
        &serve,
        "services/shop/web",
        "/timeline/spread/why",
        json!(why),
    )
    .await;
    at_least("an Event", 1, || events(&api, "SpreadStays").len()).await;
    more_lists(&api, 10).await;
    let [event] = &events(&api, "SpreadStays")[..] else {
        panic!("{:?}", events(&api, "SpreadStays"));
    };
    assert!(event["note"].as_str().unwrap().contains("web-7"), "{event}");
    assert!(tuning(&api).unwrap().contains("spread=100"));
}

#[tokio::test]
async fn without_a_metrics_api_a_start_waits_and_one_event_and_the_status_say_why() {
    let api = at_start();
    // Only the flag asks for the load, so the source is optional.
    let mut service = api.objects.get(Resource::Services, "shop/web");
    service["metadata"]["annotations"][WEIGHTS_FROM].take();
    api.objects.put(Resource::Services, service);
    api.set_metrics(|_| Fault::status(404, "NotFound"));

    let flags = [("--weights-from", "load"), ("--measure-load", "true")];
    let serve = start(&api, &flags).await;
    let why = SpreadWait::Metrics { is_start: true }.to_string();
    let staying = json!([{"service": "shop/web", "why": why}]);
    shows(&serve, "summary", "/load/stayingSpreads", staying).await;
    shows(&serve, "summary", "/load/problem/cause", json!("Absent")).await;
    let web = "services/shop/web";
    shows(&serve, web, "/timeline/spread/why", json!(why)).await;
    at_least("an Event", 1, || events(&api, "SpreadStays").len()).await;
    more_lists(&api, 5).await;
    let [event] = &events(&api, "SpreadStays")[..] else {
        panic!("{:?}", events(&api, "SpreadStays"));
    };
    assert!(event["note"].as_str().unwrap().contains(&why), "{event}");
    assert!(tuning(&api).unwrap().contains("spread=100,cause=start"));
}
