//! `explain` with a real Prometheus. Scripted servers stand in only for proxies and for other stores.

mod access;
mod bill;
mod company;
mod counters;
mod failures;
mod quirks;
mod replaced;

use std::collections::BTreeSet;
use std::process::Output;

use serde_json::{Value, json};

use crate::binary::{run, stderr, stdout};
use crate::builders::{node, service};
use crate::cluster::{ZONES, endpoint, slice_of};
use crate::program::folder;
use crate::prometheus_server::{Prometheus, Series, cadvisor};

/// The address of a Node.
const NODE_ADDRESS: &str = "192.0.2.1";

/// A file with three equal zones and Services of the namespace `shop`, which do not opt in.
struct Shop(tempfile::TempDir);

impl Shop {
    /// Each Service has the pods `NAME-0` to `NAME-2`, one in each zone. Those of `ingress` are on the host network.
    fn with(services: &[&str]) -> Self {
        Self::with_pods(services, |service, pod| format!("{service}-{pod}"))
    }

    fn with_pods(services: &[&str], pod_name: impl Fn(&str, usize) -> String) -> Self {
        let mut objects = Vec::from(ZONES.map(|zone| node(format!("node-{zone}"), zone, 4)));
        objects[0]["status"]["addresses"] = json!([
            {"type": "Hostname", "address": "node-zone-a"},
            {"type": "InternalIP", "address": NODE_ADDRESS},
        ]);
        for (number, name) in services.iter().enumerate() {
            let pods = ZONES.iter().enumerate().map(|(pod, zone)| {
                let mut endpoint = endpoint(number * 3 + pod, zone);
                endpoint["targetRef"]["name"] = pod_name(name, pod).into();
                if (*name, pod) == ("ingress", 0) {
                    endpoint["addresses"] = json!([NODE_ADDRESS]);
                }
                endpoint
            });
            objects.push(slice_of(name, pods.collect()));
            objects.push(service(name));
        }
        let shop = Self(folder());
        shop.file(
            "cluster.json",
            json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string(),
        );
        shop
    }

    /// Writes a file, and returns its path.
    fn file(&self, name: &str, content: impl AsRef<[u8]>) -> String {
        std::fs::write(self.0.path().join(name), content).unwrap();
        self.path(name)
    }

    fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }

    fn explain(&self, arguments: &[&str]) -> Output {
        run(&[&["explain", "-f", &self.path("cluster.json")], arguments].concat())
    }

    /// Runs `recommend` on the cluster [with its pods](with_pods).
    #[track_caller]
    fn recommend(&self, url: &str, arguments: &[&str]) -> String {
        let cluster = std::fs::read(self.path("cluster.json")).unwrap();
        let mut cluster: Value = serde_json::from_slice(&cluster).unwrap();
        cluster["items"] = with_pods(cluster["items"].as_array().unwrap()).into();
        let file = self.file("with-pods.json", cluster.to_string());
        let output = run(&[
            &["recommend", "-f", &file, "--prometheus-url", url],
            arguments,
        ]
        .concat());
        assert!(output.status.success(), "{}", stderr(&output));
        stdout(&output).to_owned()
    }

    #[track_caller]
    fn advice(&self, url: &str, arguments: &[&str]) -> Value {
        serde_json::from_str(&self.recommend(url, &[&["-ojson"], arguments].concat())).unwrap()
    }

    fn report(&self, url: &str, arguments: &[&str]) -> Report {
        let output = self.explain(&[&["-ojson", "--prometheus-url", url], arguments].concat());
        assert!(output.status.success(), "{}", stderr(&output));
        Report {
            json: serde_json::from_slice(&output.stdout).unwrap(),
            warnings: stderr(&output).to_owned(),
        }
    }

    /// Asserts that the output is that without Prometheus besides the problem, and that a warning has each of `words`.
    #[track_caller]
    fn assert_fails(&self, url: &str, arguments: &[&str], words: &[&str]) -> String {
        let plain: Value = serde_json::from_slice(&self.explain(&["-ojson"]).stdout).unwrap();
        let mut report = self.report(url, arguments);
        let status = report
            .json
            .as_object_mut()
            .unwrap()
            .remove("traffic")
            .unwrap();
        assert_eq!(
            (&status["state"], &report.json),
            (&json!("Failing"), &plain)
        );
        report.assert_warns(
            &["message", "remedy"].map(|key| status["problem"][key].as_str().unwrap()),
        );
        report.assert_warns(words);
        report.warnings
    }
}

struct Report {
    json: Value,
    warnings: String,
}

impl Report {
    fn service(&self, name: &str) -> &Value {
        entry(&self.json, name)
    }

    fn bytes(&self, service: &str) -> Option<f64> {
        self.service(service)["traffic"]["bytesPerSecond"].as_f64()
    }

    /// Allows for the scrape interval that a counter loses when it restarts.
    #[track_caller]
    fn assert_bytes(&self, service: &str, expected: f64) {
        let found = self.bytes(service);
        let is_near = found.is_some_and(|it| (it - expected).abs() <= expected * 0.005);
        assert!(
            is_near,
            "{service}: {found:?}, not {expected}; {}",
            self.warnings
        );
    }

    #[track_caller]
    fn assert_warns(&self, words: &[&str]) {
        let has_all = |line: &str| words.iter().all(|word| line.contains(word));
        assert!(
            self.warnings.lines().any(has_all),
            "no {words:?} in: {}",
            self.warnings
        );
    }
}

/// What the changes save in a month, by the totals of `recommend` or by one of its entries.
fn saving(figures: &Value) -> f64 {
    let [now, end] = ["now", "end"].map(|key| figures["monthlyCost"][key].as_f64().unwrap_or(0.0));
    now - end
}

/// The entry of a Service in the JSON output of either command.
fn entry<'a>(report: &'a Value, name: &str) -> &'a Value {
    let mut services = report["services"].as_array().unwrap().iter();
    services.find(|it| it["name"] == name).unwrap()
}

/// The `objects`, and for each endpoint a pod that uses a tenth of its limit. Without those,
/// `recommend` gives no action.
fn with_pods(objects: &[Value]) -> Vec<Value> {
    let slices = objects.iter().filter_map(|it| it["endpoints"].as_array());
    let names = slices
        .flatten()
        .filter_map(|it| it["targetRef"]["name"].as_str());
    let mut all = objects.to_vec();
    for name in names.collect::<BTreeSet<_>>() {
        let metadata = json!({"name": name, "namespace": "shop"});
        let mut container = json!({"name": "app", "resources": {"limits": {"cpu": "1"}}});
        container["readinessProbe"] = json!({"httpGet": {"port": 8080}});
        all.push(json!({"kind": "Pod", "metadata": metadata, "spec": {"containers": [container]}}));
        all.push(json!({
            "kind": "PodMetrics", "metadata": metadata,
            "containers": [{"name": "app", "usage": {"cpu": "100m"}}],
            "timestamp": "2026-01-01T01:00:00Z", "window": "15s",
        }));
    }
    all
}

/// The counters of a Service's first pod.
fn pod(service: &str, bytes_per_second: f64) -> Vec<Series> {
    cadvisor("shop", &format!("{service}-0"), bytes_per_second)
}

fn each(series: Vec<Series>, change: impl Fn(Series) -> Series) -> Vec<Series> {
    series.into_iter().map(change).collect()
}

#[test]
fn one_command_prints_the_largest_savings_first() {
    let megabytes = [
        ("auth", 2.0),
        ("cache", 70.0),
        ("db", 30.0),
        ("logs", 50.0),
        ("mail", 1.0),
        ("search", 10.0),
        ("web", 20.0),
    ];
    let pods = megabytes.iter().flat_map(|(name, rate)| {
        (0..3).flat_map(move |pod| cadvisor("shop", &format!("{name}-{pod}"), rate * 1e6))
    });
    let Some(server) = Prometheus::with(&pods.collect::<Vec<_>>()).start() else {
        return;
    };
    let shop = Shop::with(&megabytes.map(|(name, _)| name));

    let list = shop.explain(&["--prometheus-url", server.url()]);
    assert_eq!((stderr(&list), server.queries()), ("", 4));
    let text = shop.recommend(server.url(), &[]);
    // Half of three pods' bytes count, and two thirds of that stop crossing zones. 1 MB/s for 730 hours at $0.02 a GB is $52.56.
    let mut rest = &*text;
    for (name, saving) in [
        ("cache", "$3,679"),
        ("logs", "$2,628"),
        ("db", "$1,577"),
        ("web", "$1,051"),
        ("search", "$526"),
    ] {
        for part in [name, saving, "Overlap"] {
            let found = rest.split_once(part);
            rest = found
                .unwrap_or_else(|| panic!("no {part} in order: {text}"))
                .1;
        }
    }

    let advice = shop.advice(server.url(), &["--price-per-gb=0.04"]);
    assert!(
        (saving(entry(&advice, "mail")) - 105.12).abs() < 0.01,
        "{advice}"
    );
}

#[test]
fn only_dollars_from_exact_bytes_are_a_bound() {
    let labels = [("namespace", "shop"), ("service", "web")];
    let mut series = vec![Series::counter("flow_bytes_total", &labels, 3e6)];
    series.extend((0..3).flat_map(|pod| cadvisor("shop", &format!("web-{pod}"), 2e6)));
    let Some(server) = Prometheus::with(&series).start() else {
        return;
    };
    let shop = Shop::with(&["web"]);
    for (flag, saves, is_estimate) in [
        ("-A", "save about $105", true),
        (
            "--traffic-query=rate(flow_bytes_total[$window])",
            "save up to $105",
            false,
        ),
    ] {
        let advice = shop
            .recommend(server.url(), &[flag, "shop/web"])
            .replace('\n', " ");
        assert!(advice.contains(saves), "{advice}");
        let list = shop.explain(&["--prometheus-url", server.url(), flag]);
        for text in [&advice, stdout(&list)] {
            assert_eq!(text.contains("caller's"), is_estimate, "{text}");
        }
    }
}

#[test]
fn a_traffic_query_gives_services_and_client_zones() {
    let flow = |cluster, service, zone, rate| {
        let labels = [
            ("cluster", cluster),
            ("namespace", "shop"),
            ("service", service),
            ("zone", zone),
        ];
        Series::counter("flow_bytes_total", &labels, rate)
    };
    let series = [
        flow("prod", "web", "zone-a", 600.0),
        flow("prod", "web", "zone-b", 200.0),
        flow("prod", "web", "", 100.0),
        flow("prod", "db", "", 0.0).rate_from(3600, 240.0),
        flow("test", "web", "zone-c", 5000.0),
    ];
    let Some(server) = Prometheus::with(&series).start() else {
        return;
    };
    let shop = Shop::with(&["web", "db"]);
    let query = "--traffic-query=rate(flow_bytes_total{$matchers}[$window])";

    let report = shop.report(
        server.url(),
        &[
            query,
            "--prometheus-match=cluster=prod",
            "--prometheus-window=30m",
        ],
    );
    assert_eq!((&*report.warnings, server.queries()), ("", 1));
    report.assert_bytes("web", 900.0);
    report.assert_bytes("db", 240.0);
    assert_eq!(report.service("web")["traffic"]["upperBound"], false);
    let share = report.service("web")["demand"]["zones"][0]["share"].as_f64();
    assert!((share.unwrap() - 0.75).abs() < 1e-6, "{share:?}");

    shop.report(server.url(), &[query])
        .assert_bytes("web", 5900.0);
}

#[test]
fn flags_that_can_not_work_are_refused_before_any_query() {
    let shop = Shop::with(&["web"]);
    let port = crate::port::Port::reserve();
    let url = format!("--prometheus-url=http://127.0.0.1:{}", port.number());
    for (arguments, named) in [
        (&["--traffic-query=up"][..], "--prometheus-url"),
        (&["--prometheus-window=1h"], "--prometheus-url"),
        (&[&url, "--prometheus-window=10s"], "--prometheus-window"),
        (&[&url, "--prometheus-match=cluster"], "--prometheus-match"),
        (
            &[&url, "--prometheus-match=a=b", "--traffic-query=up"],
            "$matchers",
        ),
        (&[&url, "--load-query=rate(a[$window])"], "$window"),
        (&[&url, "--load-query=a offset 1w"], "--load-query"),
        (
            &[&url, "--prometheus-username=ann"],
            "--prometheus-password-file",
        ),
        (
            &[&url, "--prometheus-header=Bearer hunter2"],
            "--prometheus-header",
        ),
        (
            &["--prometheus-url=http://ann:hunter2@localhost:port"],
            "--prometheus-url",
        ),
    ] {
        let output = shop.explain(arguments);
        let error = stderr(&output);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}: {error}");
        assert!(
            error.contains(named) && !error.contains("hunter2"),
            "{error}"
        );
    }
    for flag in [&*url, "--price-per-gb=1"] {
        let output = run(&["explain", "--live", "--kubeconfig=/nonexistent", flag]);
        assert!(stderr(&output).contains("--live"), "{}", stderr(&output));
    }
}

/// The series have the labels that the tools' sources give them.
#[test]
fn the_manual_s_queries_count_both_directions_for_the_called_service() {
    let flow =
        |direction, [source, source_zone]: [&str; 2], [target, target_zone]: [&str; 2], rate| {
            let labels = [
                ("direction", direction),
                ("k8s_src_namespace", "shop"),
                ("k8s_src_owner_name", source),
                ("src_zone", source_zone),
                ("k8s_dst_namespace", "shop"),
                ("k8s_dst_owner_name", target),
                ("dst_zone", target_zone),
            ];
            Series::counter("obi_network_flow_bytes_total", &labels, rate)
        };
    let proxy = |name, rate| {
        let labels = [
            ("direction", "outbound"),
            ("peer", "dst"),
            ("namespace", "front"),
            ("dst_namespace", "shop"),
            ("dst_service", "db"),
        ];
        Series::counter(name, &labels, rate)
    };
    let (web, db) = (["web", "zone-a"], ["db", "zone-b"]);
    let series = [
        flow("request", web, db, 100.0),
        flow("response", db, web, 900.0),
        proxy("tcp_write_bytes_total", 100.0),
        proxy("tcp_read_bytes_total", 900.0),
    ];
    let Some(server) = Prometheus::with(&series).start() else {
        return;
    };
    let shop = Shop::with(&["web", "db"]);
    let page = std::fs::read_to_string("examples/README.md").unwrap();
    let mut queries = page
        .split("```promql")
        .skip(1)
        .map(|rest| rest.split("```").next().unwrap());
    for share_of_zone_a in [Some(1.0), None] {
        let report = shop.report(server.url(), &["--traffic-query", queries.next().unwrap()]);
        report.assert_bytes("db", 1000.0);
        assert_eq!(report.bytes("web"), None);
        assert_eq!(
            report.service("db")["demand"]["zones"][0]["share"].as_f64(),
            share_of_zone_a
        );
    }
}
