//! A source that has no answer is not asked again and again.

use serde_json::json;

use super::net_state::cover;
use super::{EVEN, cluster, more_windows, report, shows, start, status, until, wait_for_problem};
use crate::prometheus_server::Prometheus;

#[tokio::test]
async fn one_missing_metrics_api_stands_for_all_namespaces() {
    let api = cluster();
    for number in 0..100 {
        cover(&api, &format!("team-{number}/web"));
    }
    let began = std::time::Instant::now();
    let serve = start(&api, &[]).await;
    wait_for_problem(&serve, "Absent").await;
    more_windows(&api, 4).await;
    // The load loop and the picker each ask, and a few reads can begin before the first answer.
    let lists = api.calls().metrics_lists.len() as u64;
    assert!(lists <= 8 * (began.elapsed().as_secs() + 1), "{lists}");

    report(&api, EVEN);
    let has_load = || {
        status(
            &serve,
            "services/team-99/web",
            "/services/0/measured/overloaded",
        )
    };
    until("the API is found", has_load, json!(false)).await;
}

#[tokio::test]
async fn only_the_leader_asks_for_the_past_saving() {
    let Some(prometheus) = Prometheus::with(&[]).start() else {
        return;
    };
    let api = cluster();
    let taken = json!({"holderIdentity": "another", "leaseDurationSeconds": 600});
    api.lease.write(&taken);
    let flags = [
        ("--prometheus-url", prometheus.url()),
        ("--traffic-query", "vector(0)"),
    ];
    let serve = start(&api, &flags).await;
    more_windows(&api, 2).await;
    assert_eq!(prometheus.queries(), 1, "the bytes");

    api.lease.delete();
    shows(&serve, "savings", "/pastProblem/cause", json!("Absent")).await;
    assert_eq!(prometheus.queries(), 2);
}
