//! What the leader reads before it picks Services, and what it does if a read fails or is slow.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use serde_json::{Value, json};

use super::busy::{report_by_pod, set_limit, tuning};
use super::{add, cluster, list, more_lists, more_windows, start, status, until};
use crate::api_server::Fault;
use crate::api_server::leading::LeaderApi;
use crate::api_server::watches::Resource;
use crate::binary::Serve;
use crate::builders::Build as _;
use crate::prometheus_server::{Prometheus, cadvisor};
use crate::wait::rises_by;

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
    usage_of(
        namespace,
        [("web", &["app"][..]), ("mesh", &["app", "istio-proxy"])],
    )
}

/// Each of the `services` has a name, and the containers of its pods.
fn usage_of<'a>(
    namespace: &str,
    services: impl IntoIterator<Item = (&'a str, &'a [&'a str])>,
) -> Fault {
    let mut pods = Vec::new();
    for (service, containers) in services {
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

#[tokio::test]
async fn no_service_gets_a_place_before_the_pods_of_its_whole_namespace_are_read() {
    let api = cluster();
    let names: Vec<String> = ('a'..='t').map(String::from).collect();
    for name in &names {
        add_plain(&api, &format!("shop/{name}"));
    }
    set_limit(&api, "1");
    // One call for the pods has time for fewer than 20 such reads.
    api.calls().pod_delay = Duration::from_millis(700);
    let listed = names.clone();
    api.set_metrics(move |it| usage_of(it, listed.iter().map(|name| (&**name, &["app"][..]))));
    let _serve = start(&api, &FLAGS).await;

    let has_any_place = || {
        names
            .iter()
            .any(|it| has_place(&api, &format!("shop/{it}")))
    };
    until("a place", has_any_place, true).await;
    let reads = api.calls().pod_reads.clone();
    for name in names {
        let prefix = format!("shop/{name}-");
        assert!(reads.iter().any(|it| it.starts_with(&prefix)), "{name}");
    }
}

#[tokio::test]
async fn new_services_cause_at_most_two_lists_of_the_routes_in_a_window() {
    let api = cluster();
    add_plain(&api, "shop/web");
    set_limit(&api, "1");
    api.set_metrics(usage);
    let began = Instant::now();
    let _serve = start(&api, &[FLAGS[0], FLAGS[1], ("--load-window", "2m")]).await;
    until("a place", || has_place(&api, "shop/web"), true).await;
    let lists = api.calls().ingress_lists;
    assert!(lists > 0);

    add_plain(&api, "batch/web");
    more_windows(&api, 10).await;
    let allowed = usize::try_from(began.elapsed().as_secs() / 60).unwrap();
    assert!(api.calls().ingress_lists <= lists + allowed);
}

#[tokio::test]
async fn a_refused_read_of_the_data_plane_lifts_no_skip() {
    let api = cluster();
    add_plain(&api, "shop/web");
    set_limit(&api, "1");
    api.set_metrics(usage);
    let template = json!({"spec": {"containers": [{"name": "agent", "image": "ovn:1"}]}});
    let agent = json!({"metadata": {"name": "ovnkube-node"}, "spec": {"template": template}});
    api.calls().daemon_sets = Some(list(&[agent]));
    let _serve = start(&api, &FLAGS).await;
    let more_picks = async || rises_by("picks", 3, || api.calls().ingress_lists).await;
    more_picks().await;

    api.calls().daemon_sets = Some(Fault::status(403, "Forbidden"));
    more_picks().await;
    assert!(!has_place(&api, "shop/web"));

    api.calls().daemon_sets = Some(list(&[]));
    until("a place", || has_place(&api, "shop/web"), true).await;
}

/// Starts a leader with one Service that has opted in by itself, and has a saving.
async fn start_saving(api: &LeaderApi) -> Serve {
    add(api, "shop/web", "PreferZone", "capacity");
    api.set_metrics(usage);
    let serve = start(api, &[("--measure-load", "true")]).await;
    until("a saving", || has_saving(&serve), true).await;
    serve
}

fn has_saving(serve: &Serve) -> bool {
    let shares = serve.metrics().values("zonewise_service_saved_ratio", &[]);
    shares.iter().any(|it| *it > 0.0)
}

#[tokio::test]
async fn an_opt_in_of_its_own_saves_nothing_behind_an_ingress() {
    let api = cluster();
    let serve = start_saving(&api).await;
    api.calls().ingresses = Some(list(&[json!({
        "metadata": {"name": "web", "namespace": "shop"},
        "spec": {"defaultBackend": {"service": {"name": "web"}}},
    })]));
    until("no saving", || has_saving(&serve), false).await;
}

#[tokio::test]
async fn an_opt_in_of_its_own_saves_nothing_beside_a_sidecar() {
    let api = cluster();
    let serve = start_saving(&api).await;
    api.set_metrics(|it| usage_of(it, [("web", &["app", "istio-proxy"][..])]));
    until("no saving", || has_saving(&serve), false).await;
}

#[tokio::test]
async fn a_leader_exports_no_saving_before_it_has_read_the_routes() {
    let api = cluster();
    add(&api, "shop/web", "PreferZone", "capacity");
    api.calls().ingresses = Some(Fault::status(500, "InternalError"));
    let serve = start(&api, &[]).await;
    let has_problem = || status(&serve, "summary", "/picking/problem").is_string();
    until("a problem", has_problem, true).await;
    assert!(!has_saving(&serve));
    let share = || status(&serve, "savings", "/total/now/inZone").as_f64();
    assert_eq!(share(), Some(0.0));

    api.calls().ingresses = None;
    until("a saving", || has_saving(&serve), true).await;
    until("a saving on the page", || share() > Some(0.0), true).await;
}

#[tokio::test]
async fn a_follower_claims_no_saving_because_it_reads_no_routes() {
    let pods = (0..12).flat_map(|pod| cadvisor("shop", &format!("web-{pod}"), 1e6));
    let Some(bytes) = Prometheus::with(&pods.collect::<Vec<_>>()).start() else {
        return;
    };
    let api = cluster();
    add(&api, "shop/web", "PreferZone", "capacity");
    api.set_metrics(usage);
    let taken = json!({"holderIdentity": "another", "leaseDurationSeconds": 600});
    api.lease.write(&taken);
    let serve = start(&api, &[("--prometheus-url", bytes.url())]).await;
    let metric = |name: &str| serve.metrics().values(name, &[]).first().copied();
    let has_bytes = || metric("zonewise_traffic_bytes_per_second") > Some(0.0);
    until("bytes", has_bytes, true).await;
    let dollars = || {
        [
            metric("zonewise_monthly_saved_dollars"),
            status(&serve, "summary", "/traffic/monthlySavedByZonewise").as_f64(),
            status(&serve, "savings", "/total/now/dollars").as_f64(),
        ]
    };
    assert_eq!(dollars(), [None; 3]);
    assert_eq!(serve.status().get("/api/v1/savings").status, 404);

    api.lease.delete();
    let are_saved = || dollars().map(|it| it > Some(0.0));
    until("a saving as the leader", are_saved, [true; 3]).await;
}

#[tokio::test]
async fn a_leader_claims_no_dollars_before_it_has_read_the_routes() {
    let pods = (0..12).flat_map(|pod| cadvisor("shop", &format!("web-{pod}"), 1e6));
    let Some(bytes) = Prometheus::with(&pods.collect::<Vec<_>>()).start() else {
        return;
    };
    let api = cluster();
    add(&api, "shop/web", "PreferZone", "capacity");
    api.set_metrics(usage);
    api.calls().ingresses = Some(Fault::status(500, "InternalError"));
    let flags = [
        ("--prometheus-url", bytes.url()),
        ("--price-per-gb", "0.04"),
    ];
    let serve = start(&api, &flags).await;
    let has_problem = || status(&serve, "summary", "/picking/problem").is_string();
    until("a problem", has_problem, true).await;
    let dollars = || {
        let metric = serve
            .metrics()
            .values("zonewise_monthly_saved_dollars", &[]);
        [
            metric.first().copied(),
            status(&serve, "summary", "/traffic/monthlySavedByZonewise").as_f64(),
            status(&serve, "savings", "/total/now/dollars").as_f64(),
        ]
    };
    until("bytes, but no saving", dollars, [Some(0.0); 3]).await;

    api.calls().ingresses = None;
    let are_saved = || dollars().map(|it| it > Some(0.0));
    until("a saving everywhere", are_saved, [true; 3]).await;
}

#[tokio::test]
async fn a_later_opt_in_has_no_saving_before_its_pods_are_read() {
    let api = cluster();
    let serve = start_saving(&api).await;
    api.set_metrics(|_| Fault::status(500, "InternalError"));
    add(&api, "bank/web", "PreferZone", "capacity");
    let has_problem = || {
        status(&serve, "summary", "/picking/problem")
            .to_string()
            .contains("bank")
    };
    until("a problem", has_problem, true).await;
    let savings = || serve.metrics().count("zonewise_services_with_saving", &[]);
    assert_eq!(savings(), 1);

    api.set_metrics(usage);
    until("both savings", savings, 2).await;
}

fn stores_skip(api: &LeaderApi, skip: &str) -> bool {
    tuning(api).is_some_and(|it| it.contains(&format!("skip={skip}")))
}

#[tokio::test]
async fn a_service_without_a_sign_of_http_has_no_place_until_it_states_its_protocol() {
    let api = cluster();
    add_plain(&api, "shop/web");
    let mut service = api.objects.get(Resource::Services, "shop/web");
    service["spec"]["ports"] = json!([{"name": "http", "port": 80}]);
    api.objects.put(Resource::Services, service.clone());
    let pod = json!({"spec": {"containers": [{"name": "app"}]}});
    api.calls().pod = Some(Fault::Answer(200, pod.to_string()));
    api.set_metrics(usage);
    let serve = start(&api, &FLAGS).await;
    let command = || status(&serve, "services/shop/web", "/services/0/verdict/command");
    let has_line = || command().to_string().contains("appProtocol");
    until("the line", has_line, true).await;
    assert!(!has_place(&api, "shop/web"));

    let stated = service
        .clone()
        .with("/spec/ports/0/appProtocol", json!("http"));
    api.objects.put(Resource::Services, stated);
    until("a place", || has_place(&api, "shop/web"), true).await;
    api.objects.put(Resource::Services, service);
    until("a skip", || stores_skip(&api, "UnknownProtocol"), true).await;
}

#[tokio::test]
async fn the_name_of_the_port_suffices_for_a_leader_that_may_not_read_pods() {
    let api = cluster();
    add_plain(&api, "shop/web");
    set_limit(&api, "1");
    api.calls().forbids_pods_in = Some("shop");
    api.set_metrics(usage);
    let _serve = start(&api, &FLAGS).await;
    until("a place", || has_place(&api, "shop/web"), true).await;
}

#[tokio::test]
async fn a_refused_read_of_new_pods_takes_no_place_that_a_probe_gave() {
    let api = cluster();
    add_plain(&api, "shop/web");
    let mut service = api.objects.get(Resource::Services, "shop/web");
    service["spec"]["ports"] = json!([{"port": 80, "targetPort": 8080}]);
    api.objects.put(Resource::Services, service);
    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    slice["ports"] = json!([{"name": "", "port": 8080, "protocol": "TCP"}]);
    api.objects.put(Resource::EndpointSlices, slice);
    let probe = json!({"httpGet": {"port": 8080}});
    let pod = json!({"spec": {"containers": [{"name": "app", "readinessProbe": probe}]}});
    api.calls().pod = Some(Fault::Answer(200, pod.to_string()));
    api.set_metrics(usage);
    let _serve = start(&api, &FLAGS).await;
    until("a place", || has_place(&api, "shop/web"), true).await;

    api.calls().pod = Some(Fault::status(403, "Forbidden"));
    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    for endpoint in slice["endpoints"].as_array_mut().unwrap() {
        let uid = format!("new-{}", endpoint["targetRef"]["name"]);
        endpoint["targetRef"]["uid"] = json!(uid);
    }
    api.objects.put(Resource::EndpointSlices, slice);
    rises_by("picks", 15, || api.calls().ingress_lists).await;
    assert!(has_place(&api, "shop/web"));
}

#[tokio::test]
async fn a_pod_that_stays_full_under_equal_hints_ends_overlap_until_the_pods_are_replaced() {
    let api = cluster();
    add_plain(&api, "shop/web");
    let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
    for endpoint in slice["endpoints"].as_array_mut().unwrap() {
        *endpoint = endpoint.clone().hinted(super::ZONES);
    }
    let time = "2026-01-01T00:00:00Z";
    let slice = slice.annotated(super::WEIGHTS, time);
    let slice = slice.annotated(
        "zonewise.dev/tuning",
        format!("{time} spread=100,cause=start"),
    );
    api.objects.put(Resource::EndpointSlices, slice);
    set_limit(&api, "500m");
    report_by_pod(&api, |pod| if pod == 4 { 500 } else { 150 }, "one", "100ms");
    let _serve = start(&api, &FLAGS).await;
    until("a skip", || stores_skip(&api, "FullPod"), true).await;

    report_by_pod(&api, |_| 150, "one", "100ms");
    for (replaced, is_skipped) in [(5, true), (6, false)] {
        let picks = || api.calls().ingress_lists;
        rises_by("picks", 2, picks).await;
        let mut slice = api.objects.get(Resource::EndpointSlices, "shop/web");
        for number in 0..replaced {
            slice["endpoints"][number]["addresses"] = json!([format!("10.9.0.{number}")]);
        }
        api.objects.put(Resource::EndpointSlices, slice);
        rises_by("picks", 3, picks).await;
        until("the pick", || stores_skip(&api, "FullPod"), is_skipped).await;
    }
}
