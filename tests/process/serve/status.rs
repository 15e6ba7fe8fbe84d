//! The status API and the outcome metrics.

use serde_json::{Value, json};

use crate::binary::{Serve, Setup, replace, run};
use crate::cluster::{ZONES, balanced, endpoints, hinted, sample, slice_of};
use crate::wait::blocking::until;

/// `api` has one pod, which is no problem, `plain` has not opted in, and `web` has this slice.
fn cluster(web: &Value) -> String {
    let api = slice_of("api", endpoints(&ZONES[..1]));
    let plain = slice_of("plain", endpoints(&ZONES));
    format!("{}---\n{api}\n---\n{plain}\n---\n{web}\n", sample())
}

fn start(setup: Setup) -> Serve {
    let serve = setup.cluster(&cluster(&balanced())).start();
    until("the replica is synced", || {
        get(&serve, "summary")["synced"] == true
    });
    serve
}

fn get(serve: &Serve, path: &str) -> Value {
    let body = serve.status().get(&format!("/api/v1/{path}")).json();
    assert_eq!(body["schemaVersion"], 1);
    body
}

#[test]
fn a_status_port_in_use_is_an_error_only_if_it_was_requested() {
    const FLAG: &str = "--status-bind-address";
    // At most one of them gets the default port.
    let both = [(); 2].map(|()| Setup::new().without_flag(FLAG).start());
    let logs = both.each_ref().map(Serve::log_text).concat();
    assert!(logs.contains("the default status port is in use"), "{logs}");
    let (code, log) = Setup::new().flag(FLAG, both[0].metrics.to_string()).fail();
    assert_eq!(code, Some(2));
    assert!(log.contains("change --status-bind-address"), "{log}");
}

#[test]
fn the_api_agrees_with_explain_and_follows_changes() {
    let serve = start(Setup::new().flag("--overload-threshold", "0.3"));
    let file = serve.path("cluster.yaml");
    let explained = run(&[
        "explain",
        "--overload-threshold=0.3",
        "-ojson",
        "-f",
        file.to_str().unwrap(),
    ]);
    let mut explained: Value = serde_json::from_slice(&explained.stdout).unwrap();
    let summary = get(&serve, "summary");
    for key in ["capacity", "totals", "optedInServices"] {
        assert_eq!(summary[key], explained[key], "{key}");
    }
    assert_eq!(summary["settings"]["overloadThreshold"], 0.3);
    assert_eq!(summary["controller"], false);
    assert_eq!(
        get(&serve, "nodes")["zones"],
        explained["capacity"]["zones"]
    );
    for record in explained["services"].as_array_mut().unwrap() {
        record["slices"][0]["patch"] = Value::Null;
        let name = record["name"].as_str().unwrap();
        for path in ["services/shop/", "services?detail=full&names="] {
            assert_eq!(
                get(&serve, &format!("{path}{name}"))["services"],
                json!([record])
            );
        }
    }
    assert_eq!(summary["totals"]["drifted"], 1);
    // A change from the start can still be due after the first index.
    let generation = || get(&serve, "summary")["generation"].clone();
    until("the generation rests", || {
        let earlier = generation();
        std::thread::sleep(std::time::Duration::from_millis(500));
        generation() == earlier
    });
    let earlier = generation();
    replace(&file, cluster(&hinted(&balanced(), &ZONES)));
    until("the drift ends", || {
        get(&serve, "summary")["totals"]["drifted"] == 0
    });
    assert_ne!(generation(), earlier);
    assert_eq!(serve.count("zonewise_services_without_hints", &[]), 0);
}

#[test]
fn the_list_is_filtered_sorted_and_paged() {
    let serve = start(Setup::new());
    for (query, names, total, next) in [
        ("", "web plain api", 3, None),
        ("sort=name&reverse=true", "web plain api", 3, None),
        ("problems=true", "web", 1, None),
        ("search=P%2FW", "web", 1, None),
        ("search=web+SHOP", "web", 1, None),
        ("search=web+other", "", 0, None),
        ("search=web.shop.svc.cluster.local", "web", 1, None),
        ("search=web.shop:80", "web", 1, None),
        ("search=web.sh.svc", "", 0, None),
        ("search=cluster.local", "", 0, None),
        ("category=NotOptedIn", "plain", 1, None),
        ("namespace=other", "", 0, None),
        ("labelSelector=team", "", 0, None),
        ("names=web,shop/plain", "web plain", 2, None),
        ("offset=1&limit=2", "plain api", 3, None),
        ("offset=9", "", 3, None),
        ("sort=name&limit=2", "api plain", 3, Some("shop/plain/IPv4")),
        ("sort=name&after=shop/plain/IPv4", "web", 3, None),
        ("sort=name&after=shop/deleted/IPv4", "plain web", 3, None),
    ] {
        let page = get(&serve, &format!("services?{query}"));
        let rows = page["services"].as_array().unwrap().iter();
        let found: Vec<_> = rows.filter_map(|row| row["name"].as_str()).collect();
        assert_eq!(
            json!([found.join(" "), page["total"], page["next"]]),
            json!([names, total, next]),
            "{query}"
        );
    }
}

#[test]
fn errors_are_sentences_and_a_panic_affects_one_service() {
    let serve = start(Setup::new().flag("--panic-on-service", "shop/api"));
    for (path, status, part) in [
        ("services/shop/api", 500, "Service shop/api panicked"),
        ("services/shop/wbe", 404, "there is no Service shop/wbe"),
        ("services/shop/%FF", 400, "UTF-8"),
        ("pods", 404, "no such path"),
        ("services?limit=1001", 400, "between 1 and 1000"),
        ("services?sort=size", 400, "`in-zone`"),
        ("services?gains=true", 400, "unknown field `gains`"),
        ("services?problems=true&requirement=Auto", 400, "data plane"),
        ("services?category=Kept&requirement=Auto", 400, "data plane"),
        ("services?category=Off", 400, "`SwitchedOff`"),
        ("services?page=2", 400, "unknown field `page`"),
        ("services?labelSelector=(", 400, "labelSelector: "),
        ("services?after=shop", 400, "needs sort=name"),
    ] {
        let answer = serve.status().get(&format!("/api/v1/{path}"));
        assert_eq!(answer.status, status, "{path}");
        assert!(
            answer.json()["error"].as_str().unwrap().contains(part),
            "{}",
            answer.text()
        );
    }
    assert_eq!(get(&serve, "services")["services"][0]["reason"], "Panic");
    assert_eq!(
        get(&serve, "services/shop/web")["history"][0]["decision"],
        "Hints"
    );
}

#[test]
fn other_hosts_and_writes_are_refused() {
    let serve = Serve::sample();
    for (method, host, status) in [
        ("GET", "LocalHost:1234", 200),
        ("GET", "127.0.0.1", 200),
        ("GET", "[::1]:8081", 200),
        ("GET", "localhost.example.com", 403),
        ("GET", "127.0.0.1.example.com:8081", 403),
        ("GET", "", 403),
        ("DELETE", "localhost", 405),
    ] {
        let mut connection = serve.status();
        connection
            .send(format!("{method} /api/v1/summary HTTP/1.1\r\nHost: {host}\r\n\r\n").as_bytes());
        let answer = connection.answer();
        assert_eq!(answer.status, status, "{method} {host}");
        assert_eq!(answer.json()["error"].is_string(), status != 200);
        assert_eq!(answer.header("x-content-type-options"), Some("nosniff"));
    }
}

#[test]
fn metrics_for_each_service_are_optional_and_bounded() {
    assert!(
        !start(Setup::new())
            .get("/metrics")
            .text()
            .contains("service_name")
    );
    let serve = start(Setup::new().flag("--service-metrics", "2"));
    let answer = serve.get("/metrics");
    let web = r#"{service_namespace="shop",service_name="web",address_type="IPv4",hints="#;
    for start in [
        r#"zonewise_planned_in_zone_ratio{hints="stored"} 0.333"#,
        // Of seven endpoints, three keep all traffic in its zone and four keep a third.
        r#"zonewise_planned_in_zone_ratio{hints="decided"} 0.619"#,
        r#"zonewise_planned_overload_ratio{hints="decided"} 0.0"#,
        &format!(r#"zonewise_service_planned_in_zone_ratio{web}"stored"}} 0.333"#),
        &format!(r#"zonewise_service_planned_in_zone_ratio{web}"decided"}} 1.0"#),
        "zonewise_service_metrics_omitted 1.0",
        "zonewise_services_without_hints 1.0",
    ] {
        assert!(answer.text().contains(start), "{start}: {}", answer.text());
    }
    assert!(!answer.text().contains(r#"service_name="plain""#));
    assert!(!answer.text().contains("without_hints_seconds 0.0\n"));
}

#[test]
fn misplaced_pods_are_a_gain_in_the_api_and_the_metrics() {
    let zones = [0, 0, 0, 0, 1, 2].map(|zone| ZONES[zone]);
    let objects = format!("{}---\n{}\n", sample(), slice_of("web", endpoints(&zones)));
    let serve = Setup::new()
        .flag("--service-metrics", "9")
        .cluster(&objects)
        .start();
    until("the gain is known", || {
        get(&serve, "summary")["totals"]["misplaced"] == 1
    });
    let row = &get(&serve, "services?names=web")["services"][0];
    assert_eq!(
        row["placement"]["zones"][0],
        json!({"name": ZONES[0], "pods": 4, "target": 2})
    );
    let answer = serve.get("/metrics");
    for start in [
        "zonewise_services_misplaced 1.0",
        "zonewise_placement_gain_ratio 0.333",
        r#"zonewise_service_placement_gain_ratio{service_namespace="shop",service_name="web",address_type="IPv4"} 0.333"#,
    ] {
        assert!(answer.text().contains(start), "{start}: {}", answer.text());
    }
}

#[test]
fn explain_names_the_mode_and_refuses_what_a_replica_cannot_answer() {
    for (arguments, code, part) in [
        (
            "-f examples/cluster.yaml --mode Observe",
            0,
            "The mode is Observe",
        ),
        (
            "-f examples/cluster.yaml --mode Off --problems",
            0,
            "The mode is Off",
        ),
        ("--needed-help --mode Active", 2, "add --live"),
        ("--live -o slices", 2, "remove --live"),
        ("--live -f -", 2, "cannot be used with '--file"),
        ("--live --mode Active", 2, "cannot be used with '--mode"),
    ] {
        let output = run(&format!("explain {arguments}")
            .split(' ')
            .collect::<Vec<_>>());
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(
            output.status.code() == Some(code) && text.contains(part),
            "{arguments}: {text}"
        );
    }
}
