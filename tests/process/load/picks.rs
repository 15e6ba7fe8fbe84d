//! The leader picks Services although some of its reads fail.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::busy::set_limit;
use super::{add, cluster, list, more_lists, start, until};
use crate::api_server::Fault;
use crate::api_server::leading::LeaderApi;
use crate::api_server::watches::Resource;
use crate::builders::Build as _;

const FLAGS: [(&str, &str); 2] = [("--default-mode", "Overlap"), ("--weights-from", "load")];

/// Adds a Service without settings and hints.
fn add_plain(api: &LeaderApi, key: &str) {
    add(api, key, "Overlap", "");
    let service = api.objects.get(Resource::Services, key);
    let service = service.with("/metadata/annotations", json!({}));
    api.objects.put(Resource::Services, service);
    let mut slice = api.objects.get(Resource::EndpointSlices, key);
    for endpoint in slice["endpoints"].as_array_mut().unwrap() {
        endpoint["hints"] = Value::Null;
    }
    api.objects.put(Resource::EndpointSlices, slice);
}

/// The pods of `web`, and those of `mesh`, which have a sidecar.
fn usage(namespace: &str) -> Fault {
    let mut pods = Vec::new();
    for (service, containers) in [("web", &["app"][..]), ("mesh", &["app", "istio-proxy"])] {
        let container = |name| json!({"name": name, "usage": {"cpu": "100m"}});
        let containers: Vec<Value> = containers.iter().map(container).collect();
        pods.extend((0..12).map(|number| {
            json!({
                "metadata": {"namespace": namespace, "name": format!("{service}-{number}")},
                "timestamp": Timestamp::now().to_string(),
                "window": "100ms",
                "containers": containers,
            })
        }));
    }
    list(&pods)
}

fn has_place(api: &LeaderApi, key: &str) -> bool {
    let slice = api.objects.get(Resource::EndpointSlices, key);
    slice["metadata"]["annotations"][super::WEIGHTS].is_string()
}

#[tokio::test]
async fn a_namespace_that_can_not_be_read_blocks_no_other() {
    let api = cluster();
    add_plain(&api, "batch/web");
    add_plain(&api, "shop/web");
    set_limit(&api, "1");
    api.set_metrics(|namespace| match namespace {
        "batch" => Fault::status(500, "InternalError"),
        _ => usage(namespace),
    });
    let _serve = start(&api, &FLAGS).await;
    until("a place", || has_place(&api, "shop/web"), true).await;
    assert!(!has_place(&api, "batch/web"));
}

#[tokio::test]
async fn a_metrics_api_that_goes_missing_lifts_no_skip() {
    let api = cluster();
    add_plain(&api, "shop/mesh");
    add_plain(&api, "shop/web");
    set_limit(&api, "1");
    api.set_metrics(usage);
    let _serve = start(&api, &FLAGS).await;
    until("a place", || has_place(&api, "shop/web"), true).await;

    api.set_metrics(|_| Fault::status(404, "NotFound"));
    more_lists(&api, 24).await;
    assert!(!has_place(&api, "shop/mesh"));
}
