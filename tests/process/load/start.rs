//! The leader explains a safe start, narrows it, and announces its end.

use serde_json::json;
use zonewise_core::cluster::tuning::TUNING;
use zonewise_core::cluster::weights::WEIGHTS;

use super::busy::{events, report, set_limit, tuning};
use super::{EVEN, ZONES, add, cluster, more_lists, shows, start, status, until};
use crate::api_server::watches::Resource;
use crate::builders::hints;
use crate::wait::at_least;

#[tokio::test]
async fn a_start_says_what_it_waits_for_and_its_end_has_one_event() {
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
    report(&api, [1; 3], "one");

    let serve = start(&api, &[]).await;
    let web = "services/shop/web";
    let why = json!("the pods are idle; it narrows once they have traffic");
    shows(&serve, web, "/timeline/spread/why", why).await;
    let spread = status(&serve, web, "/timeline/spread");
    assert_eq!(spread["starting"], true);
    assert!(!spread["since"].to_string().contains("1970"), "{spread}");
    let record = status(&serve, web, "/services/0");
    assert_eq!(record["weights"]["source"], "Capacity");
    assert!(record.to_string().contains("The Service is starting"));

    report(&api, EVEN, "one");
    let is_starting = || tuning(&api).is_some_and(|it| it.contains("cause=start"));
    until("the end of the start", is_starting, false).await;
    at_least("an Event", 1, || events(&api, "StartEnded").len()).await;
    more_lists(&api, 3).await;
    assert_eq!(events(&api, "StartEnded").len(), 1);
}
