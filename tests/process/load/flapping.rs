//! The verdict on a Service whose pods in one zone keep losing and regaining readiness.

use serde_json::json;

use super::busy::{report, set_limit};
use super::{EVEN, add, cluster, more_windows, shows, start, status};
use crate::api_server::leading::LeaderApi;
use crate::api_server::watches::Resource;

/// Three of the four pods in zone a lose their readiness, and regain it.
async fn flap(api: &LeaderApi) {
    for is_ready in [false, true] {
        let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
        for pod in [0, 3, 6] {
            slice["endpoints"][pod]["conditions"]["ready"] = is_ready.into();
        }
        api.objects.put(Resource::EndpointSlices, slice);
        more_windows(api, 2).await;
    }
}

async fn is_a_problem_until_it_ends(api: &LeaderApi) {
    const WEB: &str = "services/shop/web";
    set_limit(api, "1");
    report(api, EVEN, "one");
    let serve = start(api, &[("--weights-from", "load")]).await;
    shows(&serve, WEB, "/services/0/verdict/state", json!("Healthy")).await;

    let is_listed = || {
        let why = status(&serve, "services?problems=true", "/services/0/why");
        why.to_string().contains("keep losing readiness")
    };
    for round in 0.. {
        assert!(round < 20, "{}", status(&serve, WEB, "/services/0"));
        flap(api).await;
        if is_listed() {
            break;
        }
    }
    let verdict = status(&serve, WEB, "/services/0/verdict");
    assert_eq!(verdict["state"], "Problem");
    assert!(verdict.to_string().contains("pods in a keep"), "{verdict}");

    shows(&serve, "summary", "/totals/problems", json!(0)).await;
}

#[tokio::test]
async fn under_overlap_it_is_a_problem_until_it_ends() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    is_a_problem_until_it_ends(&api).await;
}

#[tokio::test]
async fn under_the_safety_net_it_is_a_problem_until_it_ends() {
    let api = cluster();
    super::net_state::cover(&api, "shop/web");
    is_a_problem_until_it_ends(&api).await;
}
