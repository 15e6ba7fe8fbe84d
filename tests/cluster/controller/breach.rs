//! Stored hints exceed the ceiling, because a slice is deleted or a node joins.

use std::time::Duration;

use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, DeleteParams};
use serde_json::{Value, json};

use super::env::{ControllerEnv, breach_lines, metric_is};
use crate::support::endpoint::spread;
use crate::support::env::say;
use crate::support::objects::{from_json, mode, no_selector, service, slice};
use crate::support::slices;
use crate::support::wait::within;

/// Ordinary drift waits at most 30 s for a quiet period.
const BEFORE_ORDINARY_REPAIR: Duration = Duration::from_secs(25);

pub async fn a_breach_is_repaired_at_once() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let auto = service("web", &[no_selector(), mode("Auto")]);
    env.create_services(&[auto]).await;
    for (name, network, counts) in [
        ("web-1", "10.8.1", [7, 1, 1]),
        ("web-2", "10.8.2", [0, 6, 6]),
    ] {
        let mut endpoints = spread(network, counts);
        for endpoint in &mut endpoints {
            endpoint.hints = from_json(json!({"forZones": [{"name": endpoint.zone}]}));
        }
        env.create_slice(&slice(name, "web", &endpoints, &[])).await;
    }
    let replica = env
        .replica("z-1")
        .with("--drift-debounce", "10m")
        .with("--drift-quiet-period", "10m");
    env.launch(&replica).await;
    env.leader(&[&replica]).await;
    env.is_fresh(&["web".to_owned()], [4; 3]).await;
    metric_is(&replica, "zonewise_breaches_total", &[], 0.0).await;

    let api: Api<EndpointSlice> = Api::default_namespaced(env.client.clone());
    let deleted = api.delete("web-2", &DeleteParams::default()).await;
    deleted.expect("the slice is deleted");
    let logged = within(BEFORE_ORDINARY_REPAIR, "the breach ends", async || {
        <[Value; 2]>::try_from(breach_lines(&replica, 0)).map_err(|_| replica.end_of_log())
    })
    .await;
    slices::assert_hinted(&env.slices("web").await, [3, 3, 3]);
    let [began, ended] = &logged;
    assert_eq!([&began["service"], &ended["service"]], ["default/web"; 2]);
    assert!(began["cause"].to_string().contains("200%"), "{began}");
    let seconds = ended["seconds"].as_f64().expect("a duration");
    say(&format!("         the breach lasted {seconds:.3} s"));
    metric_is(&replica, "zonewise_breaches_total", &[], 1.0).await;
    metric_is(&replica, "zonewise_breach_seconds_total", &[], seconds).await;
    metric_is(&replica, "zonewise_longest_breach_seconds", &[], 0.0).await;
    let patches = [("result", "stored")];
    metric_is(&replica, "zonewise_drift_patches_total", &patches, 1.0).await;
    metric_is(&replica, "zonewise_drift_patches_total", &[], 1.0).await;

    // Zone a gets half of the capacity, which is 50 % more than its endpoints' share.
    env.add_nodes([1, 0, 0], 1).await;
    env.is_fresh(&["web".to_owned()], [8, 4, 4]).await;
    metric_is(&replica, "zonewise_breaches_total", &[], 2.0).await;
}
