//! Breaches are repaired and counted while other drift waits. The delays are an hour, so only a breach causes a write.

use zonewise_hints::decide::repair::breach::Breach;

use super::*;
use crate::controller::drift::breaches::Breaches;

/// A slice with an endpoint for each letter, which is the endpoint's zone and its hint.
pub(super) fn part(service: &str, number: usize, zones: &str) -> Value {
    let endpoint = |(host, zone): (usize, char)| {
        let zone = format!("zone-{zone}");
        let address = format!("10.0.{number}.{host}");
        endpoint(address).in_zone(&zone).hinted([zone])
    };
    let endpoints = zones.chars().enumerate().map(endpoint);
    builders::slice(format!("{service}-{number}"), service, endpoints)
        .with("/metadata/resourceVersion", "1")
}

pub(super) fn rewritten(mut slice: Value, version: u32) -> Value {
    slice["metadata"]["resourceVersion"] = version.to_string().into();
    slice
}

/// Services with two endpoints in each zone. Their first slice alone exceeds the ceiling.
fn in_two_slices(services: Vec<Value>) -> Writer {
    let parts = |it: &Value| {
        [(1, "aabc"), (2, "bc")].map(|(number, zones)| {
            let mut slice = part(name_of(it), number, zones);
            slice["metadata"]["namespace"] = it["metadata"]["namespace"].clone();
            slice["metadata"]["labels"]["hints"] = "please".into();
            slice
        })
    };
    let slices = services.iter().flat_map(parts).collect();
    cluster(services, slices)
}

async fn leader(writer: Writer, server: &ApiServer) -> DriftReplica {
    let hour = Duration::from_hours(1);
    let (mut deps, elector) = deps(writer.cluster(), server, Settings::default(), hour);
    deps.settings.delays.quiet_period = hour;
    deps.settings.delays.max_quiet_wait = hour;
    let replica = DriftReplica::start_from(writer, server, (deps, elector));
    until("it leads", || replica.metrics.leader.get() == 1).await;
    replica
}

async fn web_in_two_slices() -> DriftReplica {
    leader(in_two_slices(vec![service("web", true)]), &ApiServer::new()).await
}

#[tokio::test(start_paused = true)]
async fn each_cause_of_a_breach_is_repaired_without_delay() {
    let causes: [fn(&mut DriftReplica); 5] = [
        |replica| replica.writer.remove_slice("shop/web-2"),
        |replica| replica.apply_slice(&rewritten(part("web", 2, ""), 5)),
        |replica| replica.apply_slice(&rewritten(part("web", 2, "aa"), 5)),
        |replica| replica.fail_node("zone-c"),
        |replica| {
            let mut web = service("web", true);
            web["metadata"]["annotations"]["zonewise.dev/zone-weights"] =
                "zone-a=4,zone-b=1,zone-c=1".into();
            replica.apply_service(&web);
        },
    ];
    for cause in causes {
        let mut replica = web_in_two_slices().await;
        assert_eq!(replica.metrics.breaches.get(), 0);
        cause(&mut replica);
        let is_patched = || !replica.server.stored().patched.is_empty();
        until("a slice is patched", is_patched).await;
        assert_eq!(replica.metrics.breaches.get(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_counts_the_breach_that_it_finds() {
    let writer = cluster(vec![service("web", true)], vec![part("web", 1, "aabc")]);
    let replica = leader(writer, &ApiServer::new()).await;
    replica.await_patch("web-1").await;
    assert_eq!(replica.metrics.breaches.get(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_freeze_does_not_withhold_the_repair() {
    let mut replica = web_in_two_slices().await;
    replica.fail_node("zone-b");
    replica.fail_node("zone-c");
    assert!(replica.writer.cluster().capacity().frozen);
    replica.apply_slice(&rewritten(part("web", 2, ""), 5));
    replica.await_patch("web-1").await;
}

#[tokio::test(start_paused = true)]
async fn a_breach_is_measured_until_any_write_ends_it() {
    let mut replica = web_in_two_slices().await;
    let metrics = replica.metrics.clone();
    for round in 1..=2 {
        replica.writer.remove_slice("shop/web-2");
        until("it lasts", || metrics.longest_breach.get() > 0.0).await;
        replica.apply_slice(&part("web", 2, "bc"));
        until("it ends", || metrics.longest_breach.get() <= 0.0).await;
        assert_eq!(metrics.breaches.get(), round);
        assert!(metrics.breach_seconds.get() > 0.0);
    }
}

#[tokio::test(start_paused = true)]
async fn only_services_that_zonewise_hints_have_breaches() {
    let server = ApiServer::new();
    server.stored().configuration = Some(narrow_configuration());
    let [mut excluded, mut observed] = [service("web", true), service("web", true)];
    excluded["metadata"]["namespace"] = "bare".into();
    observed["metadata"]["namespace"] = "trial".into();
    let ours = ["calm", "last"].map(|name| service(name, true));
    let mut writer =
        in_two_slices([&[excluded, observed, service("web", false)], &ours[..]].concat());
    let trial =
        json!({"metadata": {"name": "trial", "annotations": {"zonewise.dev/mode": "Observe"}}});
    writer.apply_namespace(&serde_json::from_value(trial).unwrap());
    let mut replica = leader(writer, &server).await;
    for namespace in ["bare", "trial", "shop"] {
        replica.writer.remove_slice(&format!("{namespace}/web-2"));
    }
    // Drift without a breach: two zones have swapped an endpoint.
    let mut calm = rewritten(part("calm", 2, "bc"), 5);
    calm["metadata"]["labels"]["hints"] = "please".into();
    calm["endpoints"][0]["hints"] = builders::hints(["zone-c"]);
    calm["endpoints"][1]["hints"] = builders::hints(["zone-b"]);
    replica.apply_slice(&calm);
    replica.writer.remove_slice("shop/last-2");
    replica.await_patch("last-1").await;
    assert_eq!(server.stored().patched, ["last-1"]);
    assert_eq!(replica.metrics.breaches.get(), 1);
}

#[test]
fn seconds_add_up_over_services_while_their_breaches_last() {
    let metrics = ControllerMetrics::register(&mut Registry::default());
    let began = Instant::now();
    let at = |seconds| began + Duration::from_secs(seconds);
    let mut breaches = Breaches::new(metrics.clone(), began);
    let breach = Breach::ZoneNotNamed {
        zone: "zone-a".into(),
        port: None,
    };
    let mut record = |seconds, service: &str, breach| {
        breaches.record(&service.into(), breach, at(seconds));
        breaches.update_metrics(at(seconds));
        let total = metrics.breach_seconds.get();
        let longest = metrics.longest_breach.get();
        (metrics.breaches.get(), total, longest)
    };
    assert_eq!(record(10, "shop/web", Some(&breach)), (1, 0.0, 0.0));
    assert_eq!(record(12, "shop/api", Some(&breach)), (2, 2.0, 2.0));
    assert_eq!(record(15, "shop/web", Some(&breach)), (2, 8.0, 5.0));
    assert_eq!(record(16, "shop/web", None), (2, 10.0, 4.0));
    assert_eq!(record(20, "shop/api", None), (2, 14.0, 0.0));
    assert_eq!(record(30, "shop/api", None), (2, 14.0, 0.0));
    assert_eq!(breaches.wakes_at(), None);
}
