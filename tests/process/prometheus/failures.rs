//! Each failure is named, and changes nothing else in the output.

use serde_json::{Value, json};

use super::{Shop, pod};
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::stdout;
use crate::port::Port;
use crate::prometheus_server::{Prometheus, Series};

#[test]
fn a_wrong_query_or_path_is_named() {
    let bytes = |service, value| {
        Series::gauge(
            "bytes",
            &[("namespace", "shop"), ("service", service)],
            value,
        )
    };
    let series = [
        vec![bytes("web", 10.0), bytes("db", 0.0)],
        pod("web", 1000.0),
    ]
    .concat();
    let Some(server) = Prometheus::with(&series).prefix("/prom").start() else {
        return;
    };
    let (shop, url) = (Shop::with(&["web", "db"]), server.url());

    for (query, words) in [
        ("sum(", &["rejects --traffic-query", "parse error"][..]),
        ("nothing", &["no series for --traffic-query"]),
        ("bytes * NaN", &["2 of 2", "NaN"]),
        ("bytes + Inf", &["2 of 2", "+Inf"]),
        ("bytes - 100", &["2 of 2", "negative"]),
        (
            "sum by (namespace, pod) (container_network_receive_bytes_total)",
            &["namespace, service;", "namespace, pod"],
        ),
        ("bytes[5m]", &["matrix"]),
        ("1", &["scalar"]),
        (
            r#"label_replace(bytes, "namespace", "other", "", "")"#,
            &["belongs to a Service"],
        ),
    ] {
        shop.assert_fails(url, &["--traffic-query", query], words);
    }
    let tenant = [
        "--prometheus-header=X-Scope-OrgID: 1",
        "--traffic-query=sum(",
    ];
    shop.assert_fails(url, &tenant, &["1:5: parse error"]);
    let token = [
        "--prometheus-token-file",
        &shop.file("token", "err"),
        tenant[1],
    ];
    shop.assert_fails(url, &token, &["1:5: parse error"]);
    let some = shop.report(url, &["--traffic-query=bytes / bytes"]);
    assert_eq!((some.bytes("web"), some.bytes("db")), (Some(1.0), None));
    some.assert_warns(&["1 of 2", "NaN"]);

    shop.assert_fails(
        url,
        &["--prometheus-max-response-bytes=100"],
        &["larger than 100 bytes"],
    );
    shop.assert_fails(url.trim_end_matches("/prom"), &[], &["404", "prefix"]);
    shop.assert_fails(&url.replace("http:", "https:"), &[], &["http://"]);
    for suffix in ["/", "/api/v1", "/api/v1/query?query=up", "?dedup=true"] {
        shop.report(&format!("{url}{suffix}"), &[])
            .assert_bytes("web", 1000.0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_series_leave_the_demand_unknown() {
    let series = |service, zone, value| json!({"metric": {"namespace": "shop", "service": service, "zone": zone}, "value": [1, value]});
    let result = [
        series("web", "zone-a", "NaN"),
        series("web", "zone-b", "5"),
        series("db", "zone-a", "5"),
    ];
    let answer = |is_partial| json!({"status": "success", "isPartial": is_partial, "data": {"resultType": "vector", "result": result}});
    let server = FixedServer::new()
        .with("/whole/api/v1/query", &answer(false))
        .with("/partial/api/v1/query", &answer(true))
        .start();
    let (shop, query) = (Shop::with(&["web", "db", "idle"]), "--traffic-query=bytes");
    let url = |prefix| format!("http://127.0.0.1:{}/{prefix}", server.port());

    for (prefix, warnings, db_has_demand) in [("whole", 1, true), ("partial", 2, false)] {
        let report = shop.report(&url(prefix), &[query]);
        let has_demand = |name| report.service(name).get("demand").is_some();
        assert_eq!(
            (has_demand("web"), has_demand("db")),
            (false, db_has_demand)
        );
        assert!(!report.service("web").to_string().contains("zone-weights="));
        let status = &report.json["traffic"];
        assert_eq!(status["state"], "Partial");
        assert_eq!(status["warnings"].as_array().unwrap().len(), warnings);
    }
    for (name, lacks_bytes) in [("shop/idle", true), ("shop/db", false)] {
        let output = shop.explain(&[name, query, "--prometheus-url", &url("whole")]);
        assert_eq!(stdout(&output).contains("No bytes"), lacks_bytes);
    }
}

#[test]
fn a_server_that_is_down_changes_no_decision_and_no_exit_status() {
    let (shop, port) = (Shop::with(&["web"]), Port::reserve());
    let url = format!("http://127.0.0.1:{}", port.number());
    shop.assert_fails(&url, &[], &["can't be reached", "refused"]);
    let with = shop.explain(&["--prometheus-url", &url]);
    assert!(with.status.success() && stdout(&with).contains("shop"));
    // The commands at the end repeat the flags.
    let (table, _) = stdout(&with).split_once("zonewise recommend").unwrap();
    assert!(stdout(&shop.explain(&[])).starts_with(table));
    shop.assert_fails(
        "monitoring/prometheus:9090",
        &["--kubeconfig=/nonexistent"],
        &["needs a cluster"],
    );
}

#[test]
fn the_server_s_own_timeout_counts_as_slow() {
    let series = pod("web", 1000.0);
    let Some(server) = Prometheus::with(&series).arg("--query.timeout=0s").start() else {
        return;
    };
    Shop::with(&["web"]).assert_fails(server.url(), &[], &["slow", "--prometheus-window"]);
}

#[test]
fn a_store_that_does_not_answer_makes_the_bytes_partial() {
    let (series, down) = (pod("web", 1000.0), Port::reserve());
    let config = format!(
        "remote_read: [{{url: 'http://127.0.0.1:{}', read_recent: true}}]",
        down.number()
    );
    let Some(server) = Prometheus::with(&series).config(&config).start() else {
        return;
    };
    let report = Shop::with(&["web"]).report(server.url(), &[]);
    report.assert_bytes("web", 1000.0);
    report.assert_warns(&["partial", "refused"]);
    assert_eq!(report.warnings.lines().count(), 1, "{}", report.warnings);
}

#[tokio::test(flavor = "multi_thread")]
async fn answers_of_proxies_and_other_stores_are_named() {
    let error = |code, text: &str| {
        Fault::Answer(code, json!({"status": "error", "error": text}).to_string())
    };
    let text = |code, text: &str| Fault::Answer(code, text.into());
    let vector = |result: Value| json!({"status": "success", "isPartial": true, "data": {"resultType": "vector", "result": result}});
    let cases = [
        (text(200, "\n<!DOCTYPE html><title>Sign in</title>"), "HTML"),
        (text(302, ""), "redirects"),
        (text(403, "<html>Forbidden</html>"), "403"),
        (text(401, "no org id"), "X-Scope-OrgID"),
        (text(502, "<html>Bad Gateway</html>"), "502"),
        (text(429, "too many outstanding requests"), "busy"),
        (
            text(200, r#"{"status": "success", "data": {"resultType": "vec"#),
            "format",
        ),
        (text(200, r#"{"ok": true}"#), "format"),
        (text(400, r#"unsupported path requested: "/x""#), "prefix"),
        (
            error(
                422,
                "the query exceeded the maximum number of series (err-mimir-max-series-per-query)",
            ),
            "exceeds a limit",
        ),
        (
            error(
                422,
                "cannot select more than -search.maxSamplesPerQuery=10 samples",
            ),
            "exceeds a limit",
        ),
        (
            error(
                422,
                "the query hit the max number of chunks limit (limit: 2000000 chunks)",
            ),
            "shorten --prometheus-window",
        ),
        (
            error(500, "exceeded series limit: limit 1 violated (got 2)"),
            "exceeds a limit",
        ),
        (text(200, &vector(json!([])).to_string()), "partial"),
    ];
    let path = |prefix: &str| format!("/{prefix}/api/v1/query");
    let web = json!([{"metric": {"namespace": "shop", "service": "web"}, "value": [1, "5"]}]);
    let mut server = FixedServer::new()
        .with(&path("partial"), &vector(web))
        .with_fault(&path("silent"), Fault::Silence);
    for (number, (fault, _)) in cases.iter().enumerate() {
        server = server.with_fault(&path(&number.to_string()), fault.clone());
    }
    let (server, shop) = (server.start(), Shop::with(&["web"]));
    let url = |prefix: &str| format!("http://127.0.0.1:{}/{prefix}", server.port());

    for (number, (_, word)) in cases.iter().enumerate() {
        shop.assert_fails(&url(&number.to_string()), &[], &[word]);
    }
    shop.assert_fails(
        &url("silent"),
        &["--prometheus-timeout=200ms"],
        &["no answer within 200ms"],
    );
    let partial = shop.report(&url("partial"), &["--traffic-query=bytes"]);
    partial.assert_bytes("web", 5.0);
    partial.assert_warns(&["partial"]);
}
