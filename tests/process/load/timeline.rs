//! What the leader reports about each measured Service: its timeline, its metrics, and the problems that affect it.

use serde_json::{Value, json};

use super::busy::set_limit;
use super::{EVEN, SKEWED, add, cluster, report, shows, start, status, until, wait_for_problem};
use crate::api_server::Fault;
use crate::api_server::watches::Resource;
use crate::builders::Build as _;
use crate::watch::objects::service;

#[tokio::test]
async fn a_problem_of_the_source_shows_only_for_the_services_that_it_affects() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    add(&api, "shop/unsampled", "Overlap", "load");
    report(&api, EVEN);
    let serve = start(&api, &[]).await;
    wait_for_problem(&serve, "Partial").await;
    let cause = "/loadProblem/cause";
    shows(&serve, "services/shop/unsampled", cause, json!("Partial")).await;
    shows(&serve, "services/shop/web", cause, Value::Null).await;

    api.set_metrics(|_| Fault::status(403, "Forbidden"));
    shows(&serve, "services/shop/web", cause, json!("Forbidden")).await;
}

#[tokio::test]
async fn a_timeline_ends_with_its_term_and_its_metrics_follow_the_limit() {
    let api = cluster();
    for service in ["shop/web", "shop/cart", "shop/pay"] {
        add(&api, service, "Overlap", "load");
    }
    set_limit(&api, "250m");
    report(&api, EVEN);
    let serve = start(&api, &[("--service-metrics", "2")]).await;
    let values = |name| serve.metrics().values(name, &[]);
    let peaks = || values("zonewise_service_cpu_peak_ratio");
    until("two Services have a peak", peaks, vec![0.4; 2]).await;
    assert_eq!(values("zonewise_service_spread_ratio"), [0.0; 2]);
    assert_eq!(values("zonewise_service_helps_total"), [0.0; 2]);

    let point = status(&serve, "services/shop/web", "/timeline/points/0");
    let figures = ["inZoneShare", "meanCpu", "peakCpu"].map(|key| point[key].as_f64());
    assert_eq!(figures, [1.0, 0.4, 0.4].map(Some));

    let taken = json!({"holderIdentity": "another", "leaseDurationSeconds": 600});
    api.lease.write(&taken);
    shows(&serve, "services/shop/web", "/timeline", Value::Null).await;
    until("a follower has no peaks", peaks, vec![]).await;
    assert_eq!(status(&serve, "summary", "/load/neededHelp"), Value::Null);
    let error = status(&serve, "services?neededHelp=true", "/error").to_string();
    assert!(error.contains("only a leader"), "{error}");
}

#[tokio::test]
async fn busy_pods_that_get_no_help_count_as_needing_it_after_they_recover() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    add(&api, "shop/unsampled", "Overlap", "load");
    set_limit(&api, "190m");
    super::busy::report(&api, SKEWED, "one");
    let serve = start(&api, &[("--mode", "Observe")]).await;
    shows(&serve, "summary", "/load/busy/0/service", json!("shop/web")).await;
    super::busy::report(&api, EVEN, "one");
    shows(&serve, "summary", "/load/busy", json!([])).await;

    let count = status(&serve, "summary", "/load/neededHelp");
    assert_eq!(
        (&count["services"], &count["wholeDay"]),
        (&json!(1), &json!(false))
    );
    let page = status(&serve, "services?neededHelp=true", "");
    assert_eq!(
        (&page["total"], &page["services"][0]["name"]),
        (&json!(1), &json!("web"))
    );
    let why = page["services"][0]["why"].as_str().unwrap();
    assert!(
        why.starts_with("last had busy pods or a rescue at 20"),
        "{why}"
    );
}

#[tokio::test]
async fn pods_that_all_stay_full_count_as_needing_help() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    set_limit(&api, "190m");
    super::busy::report(&api, [190; 3], "one");
    let serve = start(&api, &[]).await;
    shows(&serve, "summary", "/load/busy/0/allFull", json!(true)).await;
    shows(&serve, "services?neededHelp=true", "/total", json!(1)).await;

    // Once the Service is taken out, only its past remains.
    let plain = service("web").in_namespace("shop");
    api.objects
        .put(Resource::Services, plain.with("/metadata/uid", "shop/web"));
    shows(&serve, "services/shop/web", "/timeline/cpu", Value::Null).await;
    shows(&serve, "services?problems=true", "/total", json!(0)).await;
    let total = status(&serve, "services?neededHelp=true", "/total");
    assert_eq!(total, 1);
}

#[tokio::test]
async fn a_timeline_leaves_out_a_gain_that_does_not_count_yet() {
    let api = cluster();
    add(&api, "shop/web", "Overlap", "load");
    let stored = json!({
        "zonewise.dev/weights": "2026-01-01T00:00:00Z a=33.33,b=33.33,c=33.33",
        "zonewise.dev/tuning": "2026-01-01T00:00:00Z spread=0,unanswered=70",
    });
    let slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    let slice = slice.with("/metadata/annotations", stored);
    api.objects.put(Resource::EndpointSlices, slice);
    set_limit(&api, "1");
    report(&api, EVEN);
    let serve = start(&api, &[]).await;

    let share = || {
        let share = status(
            &serve,
            "services/shop/web",
            "/timeline/points/0/inZoneShare",
        );
        share.as_f64().map(|it| format!("{it:.2}"))
    };
    until("a third in zone", share, Some("0.33".into())).await;
}
