//! The preview of the safety net, and that of `--traffic-distribution`.

mod candidates;
mod changes;
mod history;
mod promises;
mod random_weeks;
mod unknowns;

use serde_json::{Value, json};

use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::{stderr, stdout};
use crate::builders::{Build as _, endpoint, node, service};
use crate::cluster::{ZONES, slice_of};
use crate::dumps::{Folder, documents, list, raw};

const EVEN_LOAD: &str = include_str!("cases/even-load-on-uneven-nodes.yaml");

#[test]
fn without_a_target_the_plan_is_judged_by_the_measured_demand() {
    let report = Folder::with("a", EVEN_LOAD).report("--traffic-distribution Overlap -f a");
    let service = &report["services"][0];
    let overload = |stage: &str| service[stage]["worstOverload"].as_f64().unwrap();
    assert!(
        overload("now").abs() < 0.01 && (overload("after") - 0.5).abs() < 0.01,
        "{service}"
    );
    assert_eq!(service["doubts"][0]["kind"], "TakeoverOverloads");
}

#[test]
fn with_a_target_the_preview_says_who_would_borrow() {
    let answer = |objects: &str| {
        let flags = "-A --safety-net --target-cpu-utilization 80% -f a";
        text(&Folder::with("a", objects), flags)
    };
    assert!(answer(EVEN_LOAD).starts_with("Not enough data: shop/cart"));

    let sized = EVEN_LOAD.replace(
        r#""annotations": {}"#,
        r#""annotations": {"zonewise.dev/cpu-capacity": "1"}"#,
    );
    for (cpu, borrows) in [("750m", false), ("880m", true)] {
        let text = answer(&sized.replacen("\"350m", &format!("\"{cpu}"), 3));
        assert_eq!(
            text.contains("Would borrow pods now: shop/cart."),
            borrows,
            "{text}"
        );
    }
}

/// The millicores of the pods in each zone.
type Loads = [&'static [u32]; 3];

const HEALTHY: Loads = [&[600, 600]; 3];
const QUIET: Loads = [&[100, 100]; 3];
const ONE_FULL: Loads = [&[330, 330, 330], &[500, 500], &[1000]];

/// A Service with `PreferSameZone`, its PodMetrics and Pods, and its slice. The limit is one core.
fn workload(name: &str, loads: [&[u32]; 3]) -> Vec<Value> {
    let mut objects = vec![service(name).distribution("PreferSameZone")];
    let mut endpoints = Vec::new();
    for (zone, loads) in ZONES.into_iter().zip(loads) {
        for millicores in loads {
            let pod = format!("{name}-{}", endpoints.len());
            let metadata = json!({"name": pod, "namespace": "shop"});
            objects.push(json!({
                "kind": "PodMetrics",
                "metadata": metadata,
                "timestamp": "2026-01-01T01:00:00Z",
                "window": "15s",
                "containers": [{"name": "app", "usage": {"cpu": format!("{millicores}m")}}],
            }));
            let container = json!({
                "name": "app",
                "readinessProbe": {"httpGet": {"port": 9090}},
                "env": [{"name": "PASSWORD", "value": "hunter2"}],
                "resources": {"limits": {"cpu": "1"}},
            });
            objects.push(
                json!({"kind": "Pod", "metadata": metadata, "spec": {"containers": [container]}}),
            );
            let endpoint = endpoint(format!("10.1.0.{}", endpoints.len() + 1));
            endpoints.push(endpoint.in_zone(zone).of_pod(pod).hinted([zone]));
        }
    }
    objects.push(slice_of(name, endpoints).by_controller());
    objects
}

fn without(kind: &str, mut objects: Vec<Value>) -> Vec<Value> {
    objects.retain(|object| object["kind"] != kind);
    objects
}

fn with_resources(resources: &Value, mut objects: Vec<Value>) -> Vec<Value> {
    for pod in objects.iter_mut().filter(|object| object["kind"] == "Pod") {
        pod["spec"]["containers"][0]["resources"] = resources.clone();
    }
    objects
}

fn annotated(key: &str, value: &str, mut objects: Vec<Value>) -> Vec<Value> {
    objects[0] = objects[0].take().annotated(key, value);
    objects
}

fn with_spec(spec: &Value, mut objects: Vec<Value>) -> Vec<Value> {
    objects[0] = objects[0].take().merged(&json!({"spec": spec}));
    objects
}

fn with_sidecar(usage: &str, limit: &str, mut objects: Vec<Value>) -> Vec<Value> {
    let proxy =
        json!({"name": "proxy", "usage": {"cpu": usage}, "resources": {"limits": {"cpu": limit}}});
    for object in &mut objects {
        for path in ["/containers", "/spec/containers"] {
            if let Some(Value::Array(containers)) = object.pointer_mut(path) {
                containers.push(proxy.clone());
            }
        }
    }
    objects
}

/// A [`workload`] without the field and its hints.
fn unhinted(name: &str, loads: [&[u32]; 3]) -> Vec<Value> {
    let mut objects = workload(name, loads);
    objects[0] = service(name);
    for endpoint in objects.last_mut().unwrap()["endpoints"]
        .as_array_mut()
        .unwrap()
    {
        *endpoint = endpoint.take().without("/hints");
    }
    objects
}

/// The EndpointSlice of a [`workload`].
fn slice_in(objects: &mut [Value]) -> &mut Value {
    objects.last_mut().unwrap()
}

fn percent(share: &Value) -> String {
    share
        .as_f64()
        .map_or("-".into(), |it| format!("{:.0}", 100.0 * it))
}

fn dump(workloads: &[Vec<Value>]) -> Folder {
    let nodes = ZONES.map(|zone| node(format!("node-{zone}"), zone, 4));
    Folder::with("a", documents(&[&nodes[..], &workloads.concat()].concat()))
}

/// The output of `explain`, on one line.
fn text(folder: &Folder, arguments: &str) -> String {
    let output = folder.run(&format!("explain {arguments}"));
    assert!(output.status.success(), "{output:?}");
    stdout(&output)
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

fn preview(objects: Vec<Value>) -> Value {
    dump(&[objects]).report("--safety-net -f a")["safetyNetPreview"].take()
}

/// The value of `trafficDistribution` that `recommend` sets for the first Service.
fn recommended_field(folder: &Folder) -> Option<String> {
    let output = folder.run("recommend -o json -f a");
    let report: Value = serde_json::from_str(stdout(&output)).unwrap();
    let field = report["services"][0]["change"]["trafficDistribution"].as_str();
    field.map(str::to_owned)
}

/// The percentages of the first forecast, and its risk.
fn figures(preview: &Value) -> String {
    let forecast = &preview["services"][0];
    assert!(forecast.is_object(), "{preview}");
    let figures = ["fullestNow", "ifPodLost", "withNet"].map(|key| percent(&forecast[key]));
    format!(
        "{} {}",
        figures.join(" "),
        forecast["risk"].as_str().unwrap()
    )
}

#[test]
fn what_makes_a_service_look_too_safe_is_named() {
    let web = || workload("web", HEALTHY);
    assert_eq!(preview(web())["caveats"], json!([]));

    let mut resized = web();
    resized[2]["spec"]["containers"][0]["resources"]["limits"]["cpu"] = "4".into();
    let mut unlimited = web();
    unlimited[2]["spec"]["containers"][0]["resources"] = json!({});
    for (objects, word) in [
        (resized, "differ"),
        (unlimited, "differ"),
        (with_sidecar("100m", "100m", web()), "omit"),
        (
            annotated("zonewise.dev/cpu-capacity", "2", web()),
            "above the CPU limit",
        ),
        (
            annotated("zonewise.dev/cpu-capacity", "much", web()),
            "invalid",
        ),
        (
            annotated("zonewise.dev/safety-net", "ture", web()),
            "invalid",
        ),
        (
            annotated("service.kubernetes.io/topology-mode", "Overlap", web()),
            "does not cover",
        ),
    ] {
        let text = text(&dump(&[objects]), "-A --safety-net -f a");
        assert!(
            text.contains("Check shop/web.") && text.contains(word),
            "{text}"
        );
    }
}

#[test]
fn a_typo_does_not_make_the_headline_look_safer() {
    let mistyped = annotated("zonewise.dev/safety-net", "ture", workload("web", HEALTHY));
    let covered = annotated("zonewise.dev/cpu-capacity", "much", workload("api", QUIET));
    let text = text(&dump(&[mistyped, covered]), "-A --safety-net -f a");
    assert!(
        text.contains("lost. There is not enough data for 1 more."),
        "{text}"
    );
}

#[test]
fn a_typo_is_no_caveat_for_a_service_without_prefer_same_zone() {
    for key in ["zonewise.dev/safety-net", "zonewise.dev/heuristic"] {
        let objects = vec![service("web").annotated(key, "ture")];
        assert_eq!(preview(objects)["caveats"], json!([]), "{key}");
    }
}

#[test]
fn a_forecast_follows_from_the_load_of_each_zone() {
    let cases: [(Loads, &str); 7] = [
        // The net leaves pods with room alone.
        ([&[300, 300]; 3], "30 60 60 None"),
        ([&[0, 0]; 3], "0 0 0 None"),
        // A zone that loses its last pod uses all others.
        ([&[400]; 3], "40 60 60 None"),
        ([&[700, 700, 700], &[], &[]], "70 105 105 NeedsPods"),
        ([&[700]; 3], "70 105 105 NeedsPods"),
        // Five pods can't do the work of 5.1.
        ([&[850, 850]; 3], "85 170 102 NeedsPods"),
        (
            [&[1000, 100, 100, 100], &[100; 4], &[100; 4]],
            "100 100 100 HotPod",
        ),
    ];
    let found = cases.map(|(loads, _)| figures(&preview(workload("web", loads))));
    assert_eq!(found, cases.map(|(_, expected)| expected));
}

#[test]
fn the_forecast_with_the_net_is_what_explain_decides_after_the_loss() {
    let preview = preview(workload("web", HEALTHY));
    let forecast = &preview["services"][0];
    assert!(figures(&preview).starts_with("60 120 "), "{forecast}");
    assert_eq!(forecast["risk"], "NeedsNet");
    assert_eq!(forecast["borrowsNow"], false);

    let after = dump(&[workload("web", [&[600, 600], &[600, 600], &[1200]])]);
    let report = after.report("--safety-net -f a");
    let overload = report["services"][0]["after"]["worstOverload"]
        .as_f64()
        .unwrap();
    let fullest = 3.6 / 5.0 * (1.0 + overload);
    assert!(
        (forecast["withNet"].as_f64().unwrap() - fullest).abs() < 0.01,
        "{forecast} {fullest}"
    );
}

#[test]
fn the_answer_fits_one_screen_with_the_worst_first() {
    let mut all: Vec<_> = (0..12)
        .map(|it| workload(&format!("quiet-{it}"), QUIET))
        .collect();
    all.extend([
        workload("web", [&[200, 200], &[550, 550], &[200, 200]]),
        workload("worst", [&[850, 850]; 3]),
        workload("single", [&[500], &[], &[]]),
        without("PodMetrics", workload("silent", HEALTHY)),
        annotated(
            "zonewise.dev/safety-net",
            "false",
            workload("excluded", HEALTHY),
        ),
    ]);
    let folder = dump(&all);
    let answer = text(&folder, "-A --safety-net -f a");
    assert!(answer.starts_with("2 of 14 Services"), "{answer}");
    for part in [
        "There is not enough data for 1 more",
        "NET shop/worst 2/2/2 85% 170% in zone-c",
        "shop/web 2/2/2 55% 110% in zone-b",
        "--limit 14 shows all",
        "even with the net: shop/worst.",
        "Not enough data: shop/silent,",
        "Fewer than two ready pods, or no EndpointSlices: shop/single.",
    ] {
        assert!(answer.contains(part), "{part} in {answer}");
    }
    let output = folder.run("explain -A --safety-net -f a");
    assert!(stdout(&output).lines().count() <= 24, "{answer}");
    let whole = text(&folder, "-A --safety-net --limit 14 -f a");
    assert_eq!(whole.matches("% in zone-").count(), 14);
}

#[test]
fn a_service_that_the_net_cannot_protect_is_promised_no_help() {
    for (key, value) in [
        ("zonewise.dev/weights-from", "capacity"),
        ("zonewise.dev/heuristic", "Overlab"),
    ] {
        let objects = annotated(key, value, workload("web", HEALTHY));
        assert_eq!(figures(&preview(objects)), "60 120 120 Unprotected");
    }
}

#[test]
fn hints_that_the_data_plane_ignores_get_no_forecast() {
    let case = include_str!("../check/cases/overload-of-ignored-hints.yaml");
    let cilium = case.lines().filter(|line| line.contains("kube-system"));
    let mut objects = workload("web", HEALTHY);
    objects.extend(cilium.map(|line| serde_json::from_str::<Value>(line).unwrap()));
    let folder = dump(&[objects]);
    for mode in ["Active", "Observe"] {
        let report = folder.report(&format!("--safety-net --mode {mode} -f a"));
        assert_eq!(
            report["safetyNetPreview"]["notJudged"][0]["reason"],
            "IgnoredHints"
        );
    }
}

/// An API server with all `objects` except the Pods.
fn serving(objects: &[Value]) -> FixedServer {
    let of_kind = |kind| {
        objects
            .iter()
            .filter(|it| it["kind"] == kind)
            .cloned()
            .collect::<Vec<_>>()
    };
    let mut metrics = of_kind("PodMetrics");
    for item in &mut metrics {
        item["timestamp"] = jiff::Timestamp::now().to_string().into();
    }
    let nodes = ZONES.map(|zone| node(format!("node-{zone}"), zone, 4));
    FixedServer::new()
        .with_list("/api/v1/nodes", &nodes)
        .with_list("/api/v1/namespaces", &[])
        .with_list("/api/v1/services", &of_kind("Service"))
        .with_list(
            "/apis/discovery.k8s.io/v1/endpointslices",
            &of_kind("EndpointSlice"),
        )
        .with("/apis/metrics.k8s.io/v1beta1/pods", &raw(&metrics))
}

async fn ask(server: FixedServer, flags: &str) -> std::process::Output {
    let server = server.start();
    let port = server.port();
    let line = format!("explain -A --safety-net {flags} --server 127.0.0.1:{port}");
    let mut command = crate::program::zonewise();
    command
        .env("KUBECONFIG", "no/such/file")
        .args(line.split(' '));
    let output = tokio::task::spawn_blocking(move || command.output().unwrap());
    output.await.unwrap()
}

#[tokio::test]
async fn a_cluster_needs_no_installation_but_the_permission_to_get_pods() {
    let objects = workload("web", HEALTHY);
    let refusal =
        json!({"kind": "Status", "status": "Failure", "reason": "Forbidden", "code": 403});
    for (code, body, status, start) in [
        (200, &objects[2], 0, "1 of 1 Service"),
        (403, &refusal, 2, "Not enough data: shop/web"),
    ] {
        let mut server = serving(&objects);
        for number in 0..6 {
            let path = format!("/api/v1/namespaces/shop/pods/web-{number}");
            server = server.with_fault(&path, Fault::Answer(code, body.to_string()));
        }
        let output = ask(server, "--fail-on overload").await;
        assert_eq!(output.status.code(), Some(status), "{output:?}");
        assert!(stdout(&output).starts_with(start), "{output:?}");
    }
}

#[test]
fn a_pod_beyond_its_guessed_capacity_is_held_against_the_average() {
    let uneven = workload("uneven", [&[500; 3], &[500; 2], &[3000]]);
    let uneven = with_resources(&json!({"requests": {"cpu": "1"}}), uneven);
    let folder = dump(&[uneven, workload("web", HEALTHY)]);
    assert_eq!(
        folder.status("explain --safety-net --fail-on overload -f a"),
        1
    );
}

#[test]
fn the_gate_says_how_full_a_pod_is() {
    let folder = dump(&[workload("web", [&[950, 950]; 3])]);
    let output = folder.run("explain --safety-net --fail-on overload -f a");
    assert!(
        stderr(&output).contains("95% of its CPU capacity"),
        "{output:?}"
    );
}

#[test]
fn a_guessed_capacity_is_marked_and_a_disproved_one_is_not_used() {
    let unlimited = |loads| {
        preview(with_resources(
            &json!({"requests": {"cpu": "1"}}),
            workload("web", loads),
        ))
    };
    let guessed = unlimited(QUIET);
    assert_eq!(figures(&guessed), "8 16 16 None");
    assert_eq!(guessed["services"][0]["capacityAssumed"], true);
    assert_eq!(
        unlimited([&[3000, 3000]; 3])["notJudged"][0]["reason"],
        "UnknownCapacity"
    );
}

#[test]
fn the_gate_fails_for_a_full_pod_and_has_no_answer_if_a_service_is_not_judged() {
    let unjudged = || without("Pod", workload("unknown", ONE_FULL));
    for flags in [
        "-A --safety-net -f a",
        "--safety-net -f a",
        "--safety-net -o json -f a",
    ] {
        let command = format!("explain --fail-on overload {flags}");
        let status = |workloads: &[Vec<Value>]| dump(workloads).status(&command);
        assert_eq!(status(&[unjudged()]), 2, "{flags}");
        assert_eq!(
            status(&[unjudged(), workload("web", HEALTHY)]),
            2,
            "{flags}"
        );
        assert_eq!(
            status(&[unjudged(), workload("web", ONE_FULL)]),
            1,
            "{flags}"
        );
    }
    let output = dump(&[unjudged()]).run("explain --safety-net -o json -f a");
    assert!(
        stderr(&output).contains("Not enough data: shop/unknown"),
        "{output:?}"
    );
}

#[test]
fn pods_may_be_in_a_list_of_their_own_and_only_their_cpu_is_kept() {
    let mut pods = with_resources(&json!({"limits": {"cpu": 0.5}}), workload("web", QUIET));
    pods.retain(|object| object["kind"] == "Pod");
    let items: Vec<_> = pods.into_iter().map(|pod| pod.without("/kind")).collect();
    let folder = dump(&[without("Pod", workload("web", QUIET))]);
    folder.add("more/pods.json", list("PodList", &items).to_string());
    let report = folder.report("--safety-net -f a -f more");
    assert_eq!(figures(&report["safetyNetPreview"]), "20 40 40 None");
    assert!(!report.to_string().contains("hunter2"));
}

#[test]
fn a_pod_with_a_mistyped_limit_is_named_and_not_taken_for_unlimited() {
    for limit in ["0,5", "-1", "1 core"] {
        let resources = json!({"requests": {"cpu": "100m"}, "limits": {"cpu": limit}});
        let report =
            dump(&[with_resources(&resources, workload("web", QUIET))]).report("--safety-net -f a");
        let warnings = report["input"]["warnings"].to_string();
        assert!(
            warnings.contains("shop/web-0") && warnings.contains(limit),
            "{warnings}"
        );
        assert_eq!(
            report["safetyNetPreview"]["notJudged"][0]["reason"],
            "UnknownResources"
        );
    }
}

#[test]
fn only_the_newest_sample_of_a_pod_is_compared_with_its_limit() {
    let mut objects = workload("web", QUIET);
    let earlier = workload("web", HEALTHY).swap_remove(1);
    objects.push(earlier.with("/timestamp", "2026-01-01T00:59:00Z"));
    assert_eq!(figures(&preview(objects)), "10 20 20 None");
}

#[test]
fn in_mode_observe_the_preview_forecasts_the_borrowing() {
    let pilot = annotated("zonewise.dev/safety-net", "true", workload("web", HEALTHY));
    let folder = dump(&[pilot]);
    let active = text(&folder, "--safety-net -f a");
    assert_eq!(text(&folder, "--safety-net --mode Observe -f a"), active);
}
