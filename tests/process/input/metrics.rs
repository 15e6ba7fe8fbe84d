//! Measured load through `explain`, `demo` and `serve`: PodMetrics in files, and the metrics API.

use std::process::Output;

use serde_json::{Value, json};

use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::{Setup, replace, stderr, stdout};
use crate::dumps::{Folder, documents, hinted, is_doubled, metrics, old, raw};
use crate::program::zonewise;
use crate::wait::blocking::until;

const EVERYWHERE: &str = "/apis/metrics.k8s.io/v1beta1/pods";
const V1_EVERYWHERE: &str = "/apis/metrics.k8s.io/v1/pods";
const V1_IN_SHOP: &str = "/apis/metrics.k8s.io/v1/namespaces/shop/pods";
const IN_SHOP: &str = "/apis/metrics.k8s.io/v1beta1/namespaces/shop/pods";

#[test]
fn invalid_pod_metrics_are_named_and_those_after_a_restart_are_not() {
    let mut items = old(400);
    items[0]["containers"] = json!([]);
    items[0]["timestamp"] = Value::Null;
    items[1]["containers"][0]["usage"]["cpu"] = "much".into();
    let folder = Folder::with("a", documents(&[hinted(), items].concat()));
    let report = folder.report("-f a");
    let warnings = report["input"]["warnings"].to_string();
    assert!(
        warnings.contains("shop/pod-1") && !warnings.contains("pod-0"),
        "{warnings}"
    );
    assert_eq!(
        report["services"][0]["measured"]["reason"],
        "MissingSamples"
    );
    let checked = folder.run("explain -f a --fail-on overload");
    assert_eq!(checked.status.code(), Some(2));
    assert!(stderr(&checked).contains("not checked for shop/web"));
}

#[test]
fn a_sample_from_the_future_is_named_and_makes_no_other_stale() {
    let report = |items: Vec<Value>| {
        Folder::with("a", documents(&[hinted(), items].concat())).report("-f a")
    };
    for time in ["2026-01-01T01:05:01Z", "9999-01-01T00:00:00Z"] {
        let mut items = old(400);
        items[1]["timestamp"] = time.into();
        let warnings = report(items)["input"]["warnings"].to_string();
        assert!(warnings.contains("of shop/pod-1 are"), "{warnings}");

        // No slice names this pod, so its sample does not matter.
        let mut items = old(400);
        let mut other = items[1].clone();
        other["metadata"]["name"] = "other".into();
        other["timestamp"] = time.into();
        items.push(other);
        let report = report(items);
        assert!(is_doubled(&report), "{report}");
        assert_eq!(report["input"]["complete"], true);
    }

    let mut items = old(400);
    items[1]["timestamp"] = "2026-01-01T00:54:59Z".into();
    let measured = &report(items)["services"][0]["measured"];
    assert_eq!(measured["reason"], "StaleSamples");

    let earlier = |time| metrics(100, time);
    let series = [
        earlier("2025-01-01T00:00:00Z"),
        earlier("2025-06-01T00:00:00Z"),
        old(400),
    ];
    let report = report(series.concat());
    assert!(is_doubled(&report), "{report}");
    assert_eq!(report["input"]["warnings"], json!([]));
}

#[test]
fn the_samples_of_pods_that_have_gone_put_no_others_in_the_future() {
    let mut items = [hinted(), old(400)].concat();
    for time in ["2025-01-01T00:00:00Z", "2025-06-01T00:00:00Z"] {
        for mut item in metrics(100, time) {
            item["metadata"]["name"] = format!("gone-{}", items.len()).into();
            items.push(item);
        }
    }
    let report = Folder::with("a", documents(&items)).report("-f a");
    assert!(is_doubled(&report), "{report}");
    assert_eq!(report["input"]["warnings"], json!([]));
}

#[test]
fn fail_on_overload_allows_the_margin_and_needs_metrics() {
    let mut objects = hinted();
    objects[3]["metadata"]["annotations"]["zonewise.dev/cpu-capacity"] = "1".into();
    let folder = Folder::with("cluster", documents(&objects));
    assert_eq!(folder.status("explain -f cluster --fail-on overload"), 2);
    // +23% and +29%.
    for (busy, status) in [(139, 0), (151, 1)] {
        folder.add("metrics", documents(&old(busy)));
        assert_eq!(
            folder.status("explain -f cluster,metrics --fail-on overload"),
            status
        );
    }
}

#[test]
fn pod_metrics_in_files_give_the_safe_spread() {
    let mut objects = hinted();
    let annotations = &mut objects[3]["metadata"]["annotations"];
    annotations["zonewise.dev/heuristic"] = "Overlap".into();
    annotations["zonewise.dev/cpu-capacity"] = "200m".into();
    annotations["zonewise.dev/spread"] = "50%".into();
    let folder = Folder::with("a", documents(&[objects, old(100)].concat()));
    let spread = &folder.report("-f a")["services"][0]["spread"];
    assert_eq!([&spread["percent"], &spread["safe"]["percent"]], [50, 66]);
    let text = folder.run("explain -f a shop/web");
    assert!(stdout(&text).contains("zonewise.dev/spread=66%"));
}

#[test]
fn the_list_has_the_measured_column_only_with_metrics_and_fits_a_terminal() {
    let list = |arguments: &str| {
        let mut command = zonewise();
        command
            .env("COLUMNS", "80")
            .current_dir(env!("CARGO_MANIFEST_DIR"));
        let output = command.args(arguments.split(' ')).output().unwrap();
        let text = stdout(&output).to_owned();
        assert!(
            text.lines().all(|line| line.chars().count() <= 80),
            "{text}"
        );
        text
    };
    assert!(!list("explain -f examples/cluster.yaml").contains("MEASURED"));
    let both = "explain -f examples/cluster.yaml,examples/measured-load.yaml";
    let sorted = list(&format!("{both} --sort overload"));
    let first: Vec<&str> = sorted.lines().nth(1).unwrap().split_whitespace().collect();
    assert_eq!(
        first,
        [
            "shop/payments",
            "Hints",
            "100%",
            "+84%",
            "even",
            "overloaded"
        ]
    );
    assert!(list(&format!("{both} --problems")).contains("shop/payments"));
    let long = list(&format!("{both} payments --mode Observe"));
    assert!(long.contains("+84%"), "{long}");
}

fn api_server(path: &str, metrics: Fault) -> FixedServer {
    without_metrics().with_fault(path, metrics).start()
}

fn without_metrics() -> FixedServer {
    let objects = hinted();
    FixedServer::new()
        .with_list("/api/v1/nodes", &objects[..3])
        .with_list("/api/v1/namespaces", &[])
        .with_list("/api/v1/services", &objects[3..4])
        .with_list("/apis/discovery.k8s.io/v1/endpointslices", &objects[4..])
}

async fn explain(server: &FixedServer, arguments: &str) -> (Output, Value) {
    let mut command = zonewise();
    let port = server.port();
    let arguments = format!("explain -o json --server 127.0.0.1:{port} {arguments}");
    command
        .env("KUBECONFIG", "no/such/file")
        .args(arguments.split(' '));
    let output = tokio::task::spawn_blocking(move || command.output().unwrap());
    let output = output.await.unwrap();
    let report = serde_json::from_str(stdout(&output)).unwrap();
    (output, report)
}

#[tokio::test]
async fn explain_lists_only_the_metrics_that_it_needs() {
    let answer = |items: &[Value]| Fault::Answer(200, raw(items).to_string());
    let fresh = metrics(400, &jiff::Timestamp::now().to_string());
    for (path, arguments) in [
        (EVERYWHERE, "-A"),
        (IN_SHOP, "-n shop"),
        (IN_SHOP, "shop/web"),
        (V1_EVERYWHERE, "-A"),
        (V1_IN_SHOP, "-n shop"),
    ] {
        let (output, report) = explain(&api_server(path, answer(&fresh)), arguments).await;
        assert_eq!(stderr(&output), "");
        assert!(is_doubled(&report), "{report}");
    }
    let (_, frozen) = explain(&api_server(EVERYWHERE, answer(&old(400))), "-A").await;
    assert_eq!(frozen["services"][0]["measured"]["reason"], "StaleSamples");
}

#[tokio::test]
async fn v1beta1_answers_only_if_v1_is_missing_or_down() {
    let now = jiff::Timestamp::now().to_string();
    let answer = |busy| Fault::Answer(200, raw(&metrics(busy, &now)).to_string());
    let down = || Fault::status(503, "ServiceUnavailable");
    for (v1, v1beta1) in [(answer(400), answer(100)), (down(), answer(400))] {
        let server = without_metrics().with_fault(V1_EVERYWHERE, v1);
        let server = server.with_fault(EVERYWHERE, v1beta1).start();
        let (output, report) = explain(&server, "-A").await;
        assert!(is_doubled(&report), "{}", stderr(&output));
    }
    let (output, _) = explain(&api_server(V1_EVERYWHERE, down()), "-A").await;
    assert!(stderr(&output).contains("unavailable"), "{output:?}");
}

#[tokio::test]
async fn a_failing_metrics_api_costs_one_line() {
    for (fault, cause) in [
        (Fault::status(404, "NotFound"), "metrics-server"),
        (Fault::status(403, "Forbidden"), "pods.metrics.k8s.io"),
        (Fault::status(503, "ServiceUnavailable"), "unavailable"),
        (Fault::Answer(200, raw(&[]).to_string()), "no pods"),
        (Fault::Silence, "slow"),
    ] {
        let server = api_server(EVERYWHERE, fault);
        let (plain, gate) = tokio::join!(
            explain(&server, "-A"),
            explain(&server, "-A --fail-on overload")
        );
        let line = stderr(&plain.0);
        assert!(line.lines().count() == 1 && line.contains(cause), "{line}");
        assert_eq!(plain.1["services"][0]["measured"], Value::Null);
        assert_eq!(
            [plain.0, gate.0].map(|it| it.status.code()),
            [Some(0), Some(2)]
        );
    }
}

#[test]
fn serve_follows_the_metrics_in_its_files() {
    let with = |metrics| documents(&[hinted(), metrics].concat());
    let serve = Setup::new().cluster(&with(old(400))).start();
    let list = |query: &str| {
        serve
            .status()
            .get(&format!("/api/v1/services?{query}"))
            .json()
    };
    until("the overload is a problem", || {
        is_doubled(&list("problems=true&sort=overload"))
    });
    assert!(is_doubled(&list("detail=full")));
    replace(&serve.path("cluster.yaml"), with(old(100)));
    until("the overload ends", || {
        list("")["totals"]["measured"]["overloaded"] == 0
    });
    replace(&serve.path("cluster.yaml"), with(Vec::new()));
    until("nothing is measured", || {
        list("")["services"][0]["measured"].is_null()
    });
}

#[tokio::test]
async fn explain_reads_the_routes_and_sidecars_that_the_user_may_list() {
    const INGRESSES: &str = "/apis/networking.k8s.io/v1/ingresses";
    const OWN_INGRESSES: &str = "/apis/networking.k8s.io/v1/namespaces/shop/ingresses";
    const ROUTES: &str = "/apis/gateway.networking.k8s.io/v1/httproutes";
    const OLD_ROUTES: &str = "/apis/gateway.networking.k8s.io/v1alpha2/tcproutes";
    const PROXIES: &str = "/apis/projectcontour.io/v1/httpproxies";
    let versions = ["v1", "v1alpha2"].map(|it| json!({"version": it, "groupVersion": it}));
    let groups = json!({"groups": [{"name": "gateway.networking.k8s.io", "versions": versions}]});
    let metadata = json!({"name": "edge", "namespace": "shop"});
    let ingress =
        [json!({"metadata": metadata, "spec": {"defaultBackend": {"service": {"name": "web"}}}})];
    let route =
        [json!({"metadata": metadata, "spec": {"rules": [{"backendRefs": [{"name": "web"}]}]}})];
    let proxy =
        [json!({"metadata": metadata, "spec": {"routes": [{"services": [{"name": "web"}]}]}})];
    let refusal =
        json!({"kind": "Status", "status": "Failure", "code": 403, "reason": "Forbidden"});
    let forbidden =
        || without_metrics().with_fault(INGRESSES, Fault::Answer(403, refusal.to_string()));
    let mut meshed = metrics(100, &jiff::Timestamp::now().to_string());
    let sidecar = json!({"name": "istio-proxy", "usage": {"cpu": "1m"}});
    meshed[0]["containers"]
        .as_array_mut()
        .unwrap()
        .push(sidecar);
    for (server, expected) in [
        (forbidden(), None),
        (
            without_metrics().with_list(INGRESSES, &ingress),
            Some("RouteBackend"),
        ),
        (
            forbidden().with_list(OWN_INGRESSES, &ingress),
            Some("RouteBackend"),
        ),
        (
            without_metrics().with_list(ROUTES, &route),
            Some("RouteBackend"),
        ),
        (
            without_metrics()
                .with("/apis", &groups)
                .with_list(OLD_ROUTES, &route),
            Some("RouteBackend"),
        ),
        (
            without_metrics().with_list(PROXIES, &proxy),
            Some("RouteBackend"),
        ),
        (
            without_metrics().with(IN_SHOP, &raw(&meshed)),
            Some("IstioMesh"),
        ),
    ] {
        let (output, report) = explain(&server.start(), "-n shop").await;
        assert_eq!(
            report["services"][0]["doubts"][0]["kind"].as_str(),
            expected
        );
        assert!(
            !stderr(&output).contains("ingresses"),
            "{}",
            stderr(&output)
        );
    }
}
