//! Dollars from the kubelets' summaries, and from counters that stay at zero.

use std::process::Output;

use jiff::{SignedDuration, Timestamp};

use super::installed::{installed_with, serving_objects};
use super::*;
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::cluster::ZONES;
use crate::prometheus_server::{FUTURE, Prometheus, Series, cadvisor};
use crate::summaries::{ago, interface, pod};

const MB: f64 = 1e6;
const HOUR: f64 = 3600.0;
const DAY: f64 = 24.0 * HOUR;
const FLAG: &str = "--bytes-from kubelets";

/// Each of three nodes has two pods of `web`, which receive and send 1 MB/s.
fn summaries() -> [Value; 3] {
    [0, 2, 4].map(|first| {
        let pods = [first, first + 1].map(|it| pod(&format!("web-p{it}"), HOUR, MB, MB));
        json!({"node": {"startTime": ago(100.0 * HOUR)}, "pods": pods})
    })
}

fn path(zone: &str) -> String {
    format!("/api/v1/nodes/node-{zone}/proxy/stats/summary")
}

fn web() -> Vec<Value> {
    let mut objects = quiet("shop/web").objects();
    let slice = objects.last_mut().unwrap();
    for endpoint in slice["endpoints"].as_array_mut().unwrap() {
        endpoint["nodeName"] = format!("node-{}", endpoint["zone"].as_str().unwrap()).into();
    }
    objects
}

fn answering(mut server: FixedServer, summaries: &[Value]) -> FixedServer {
    for (zone, summary) in ZONES.iter().zip(summaries) {
        server = server.with(&path(zone), summary);
    }
    server
}

fn with_summaries(summaries: &[Value]) -> FixedServer {
    answering(serving_objects(&web()), summaries)
}

async fn run(server: FixedServer, line: &str) -> Output {
    let server = server.start();
    let mut command = crate::program::zonewise();
    command.env("KUBECONFIG", "no/such/file");
    command.args(line.split(' '));
    command.arg(format!("--server=127.0.0.1:{}", server.port()));
    let output = tokio::task::spawn_blocking(move || command.output().unwrap());
    let output = output.await.unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    output
}

/// Checks the MB/s that count for `web`. Returns the caveats about the bytes.
async fn assert_counts(server: FixedServer, flags: &str, expected: f64) -> String {
    let (counted, caveats) = counted(server, flags).await;
    assert!((counted - expected).abs() < 0.02, "{counted} MB/s");
    caveats
}

/// The MB/s that count for `web`, by its cost, and the caveats about the bytes.
async fn counted(server: FixedServer, flags: &str) -> (f64, String) {
    let output = run(server, &format!("recommend -o json {flags}")).await;
    let report: Value = serde_json::from_str(stdout(&output)).unwrap();
    let cost = report["totals"]["monthlyCost"]["now"].as_f64().unwrap();
    let counted = cost / (MB * 730.0 * HOUR / 1e9 * 0.02 * 2.0 / 3.0);
    let caveats = report["caveats"].as_array().unwrap().iter();
    let caveats = caveats.map(|it| it.as_str().unwrap());
    (
        counted,
        caveats.filter(|it| it.starts_with("The bytes")).collect(),
    )
}

#[tokio::test]
async fn the_gain_of_the_statement_of_several_threads_has_dollars() {
    let mut objects = threads::with_two_cores(&threads::held_back());
    *objects.last_mut().unwrap() = web().pop().unwrap();
    let server = answering(serving_objects(&objects), &summaries());
    let server = installed_with(server, &["--weights-from=load", "--safe-start=true"], 1);
    let output = run(server, &format!("recommend -o json {FLAG}")).await;
    let report: Value = serde_json::from_str(stdout(&output)).unwrap();
    let caveats = report["caveats"].to_string();
    assert!(
        caveats.contains("67 points") && caveats.contains("$210"),
        "{report}"
    );
}

#[tokio::test]
async fn both_commands_show_dollars_and_repeat_the_flag() {
    for command in ["recommend shop/web", "explain -A"] {
        let output = run(with_summaries(&summaries()), &format!("{command} {FLAG}")).await;
        let report = stdout(&output);
        for part in ["$210", "its own life", FLAG] {
            assert!(report.contains(part), "{part} in {report}");
        }
        assert!(!report.contains("Dollars come"), "{report}");
    }
}

#[tokio::test]
async fn without_the_flag_one_line_names_both_sources() {
    let output = run(with_summaries(&summaries()), "recommend").await;
    let report = stdout(&output);
    let names_both = |line: &str| line.contains(FLAG) && line.contains("--prometheus-url");
    assert!(report.lines().any(names_both), "{report}");
    assert!(!report.contains('$'), "{report}");
}

#[tokio::test]
async fn each_form_of_a_pod_s_counters_gives_its_rate() {
    let usual = || pod("web-p0", HOUR, MB, MB);
    let double = || pod("web-p0", HOUR, 2.0 * MB, 2.0 * MB);
    let interfaces = ["tunl0", "ens5"].map(|it| interface(it, 2.0 * MB * HOUR, 2.0 * MB * HOUR));
    let without_eth0 = json!({"name": "", "time": ago(0.0), "interfaces": interfaces});
    // CRI-O lists the loopback first, and sets no time. containerd begins with any other interface.
    let first_is =
        |name, bytes| interface(name, bytes, bytes).with("/interfaces", json!(interfaces));
    let of_cri_o = first_is("lo", 9.0 * MB * HOUR).with("/time", "1970-01-01T00:00:00Z");
    let of_cri_o = usual().with("/network", of_cri_o);
    let hour_ago = (Timestamp::now() - SignedDuration::from_hours(1)).to_string();
    let of_containerd = first_is("sit0", 0.0).with("/time", ago(0.0));
    for (first, expected) in [
        (of_cri_o.clone().with("/cpu/time", ago(0.0)), 7.0),
        (of_cri_o.with("/startTime", hour_ago), 7.0),
        (usual().with("/network", of_containerd), 7.0),
        (pod("web-p0", 70.0 * HOUR, 2.0 * MB, 2.0 * MB), 7.0),
        (usual().with("/network", without_eth0), 7.0),
        (double().with("/network/name", "4f1c_azure"), 7.0),
        // The counters began with the node's boot, 100 hours ago.
        (
            pod("web-p0", 100.0 * HOUR, 2.0 * MB, 2.0 * MB).with("/startTime", ago(900.0 * HOUR)),
            7.0,
        ),
        (double().with("/network/interfaces", Value::Null), 7.0),
        (double().with("/cpu", Value::Null), 7.0),
        // Its peers show the download. What it has sent stays.
        (pod("web-p0", HOUR / 2.0, 7.0 * MB, 2.0 * MB), 7.0),
        // These count like their peers.
        (pod("web-p0", HOUR, 0.0, 0.0), 6.0),
        (usual().with("/network/rxBytes", u64::MAX), 6.0),
        (pod("web-p0", 60.0, 50.0 * MB, MB), 6.0),
        (double().merged(&json!({"network": null})), 6.0),
        (double().with("/startTime", ago(0.0)), 6.0),
    ] {
        let mut summaries = summaries();
        summaries[0]["pods"][0] = first;
        let caveats = assert_counts(with_summaries(&summaries), FLAG, expected).await;
        assert_eq!(caveats, "");
    }
}

#[tokio::test]
async fn a_service_with_only_young_pods_is_named() {
    let mut summaries = summaries();
    for summary in &mut summaries {
        for stats in summary["pods"].as_array_mut().unwrap() {
            *stats = pod(stats["podRef"]["name"].as_str().unwrap(), 90.0, MB, MB);
        }
    }
    let caveats = assert_counts(with_summaries(&summaries), FLAG, 6.0).await;
    assert!(caveats.contains("shop/web"), "{caveats}");
}

/// `web` sends 30 MB/s out of the cluster. A download of `loader` would seem to receive them.
#[tokio::test]
async fn a_young_client_without_a_service_is_named_and_judged_by_its_peers() {
    let young = || pod("loader-7d4b9c8f6d-x2k9p", HOUR / 2.0, 20.0 * MB, 2.0 * MB);
    let old = pod("loader-7d4b9c8f6d-qwz4m", DAY, 2.0 * MB, 2.0 * MB);
    for (loaders, expected, words) in [
        (vec![young()], 21.0, "shop/loader are young"),
        (
            vec![young(), old],
            10.0,
            "shop/loader have received much more",
        ),
    ] {
        let mut summaries = summaries();
        for summary in &mut summaries {
            for stats in summary["pods"].as_array_mut().unwrap() {
                *stats = pod(stats["podRef"]["name"].as_str().unwrap(), DAY, MB, 6.0 * MB);
            }
        }
        summaries[0]["pods"].as_array_mut().unwrap().extend(loaders);
        let caveats = assert_counts(with_summaries(&summaries), FLAG, expected).await;
        assert!(caveats.contains(words), "{caveats}");
    }
}

/// `web` receives as much as it sends, so only the other pod shows that it may have clients.
#[tokio::test]
async fn clients_that_leave_no_difference_get_an_upper_estimate() {
    let counted = |name| pod(name, DAY, 6.0 * MB, 6.0 * MB);
    let silent = |name| counted(name).merged(&json!({"network": null}));
    for (client, cause) in [
        (counted("job-x2k9p"), Some("behind no Service")),
        (silent("front-0"), Some("without counters (shop/front)")),
        // With containerd's own statistics, a pod on the host network looks like this.
        (silent("kube-proxy-x2k9p"), None),
        (pod("idle-0", DAY, 0.0, 0.0), None),
    ] {
        let mut summaries = summaries();
        summaries[0]["pods"].as_array_mut().unwrap().push(client);
        let output = run(with_summaries(&summaries), &format!("recommend {FLAG}")).await;
        let report = in_one_line(stdout(&output));
        assert!(report.contains("today $210"), "{report}");
        assert_eq!(
            report.contains("a month costs $420"),
            cause.is_some(),
            "{report}"
        );
        assert!(report.contains(cause.unwrap_or_default()), "{report}");
    }
}

/// The Service has the pods `web-0` to `web-5`. The node `node-1` has all `pods`.
fn stateful_set(pods: impl IntoIterator<Item = Value>) -> FixedServer {
    let objects = json!(web()).to_string().replace("web-p", "web-");
    let mut nodes = nodes(EQUAL_ZONES);
    nodes[0]["metadata"]["name"] = "node-1".into();
    let empty = summaries().map(|it| it.with("/pods", json!([])));
    let summary = empty[0].clone().with("/pods", Value::from_iter(pods));
    let objects: Vec<Value> = serde_json::from_str(&objects).unwrap();
    let service = objects.iter().find(|it| it["kind"] == "Service").unwrap();
    let slices = &objects[objects.len() - 1..];
    answering(FixedServer::new(), &empty)
        .with_list("/api/v1/nodes", &nodes)
        .with_list("/api/v1/namespaces", &[])
        .with_list("/api/v1/services", std::slice::from_ref(service))
        .with_list("/apis/discovery.k8s.io/v1/endpointslices", slices)
        .with("/api/v1/nodes/node-1/proxy/stats/summary", &summary)
}

#[tokio::test]
async fn a_pod_without_counters_is_named_only_if_it_may_be_a_client() {
    for (name, seconds, is_named) in [
        ("front-0", DAY, true),
        ("front-7d4b9c8f6d-x2k9p", 300.0, true),
        ("front-7d4b9c8f6d-x2k9p", 20.0, false),
        // A static pod has the name of its node.
        ("etcd-node-1", DAY, false),
        // It is not ready, and the other pods of its workload have counters.
        ("web-6", DAY, false),
    ] {
        let silent = pod(name, seconds, MB, MB).with("/cpu/time", ago(0.0));
        let silent = silent.merged(&json!({"network": null}));
        let pods = (0..6).map(|it| pod(&format!("web-{it}"), DAY, MB, MB));
        let caveats = assert_counts(stateful_set(pods.chain([silent])), FLAG, 6.0).await;
        assert_eq!(
            caveats.contains("no counters"),
            is_named,
            "{name}: {caveats}"
        );
    }
}

/// `web-0` is a standby. Its peers have restarted, and take all writes from `front`.
#[tokio::test]
async fn an_idle_older_peer_does_not_judge_busy_pods() {
    let busy = (1..6).map(|it| pod(&format!("web-{it}"), 2.0 * HOUR, 6.0 * MB, 2.0 * MB));
    let others = [
        pod("web-0", 2.0 * DAY, 500.0, 500.0),
        pod("front", DAY, 10.0 * MB, 30.0 * MB),
    ];
    assert_counts(stateful_set(busy.chain(others)), FLAG, 20.0).await;
}

/// All pods of `web` send alike, but only the young ones take the writes of `front`.
#[tokio::test]
async fn quiet_older_peers_never_hide_busy_receivers_in_silence() {
    for (young, expected, words) in [
        // The older pods are a minority, so the bytes stay.
        (4, 43.0, "shop/web are young"),
        (2, 6.0, "shop/web have received much more"),
    ] {
        let web = (0..6).map(|it| {
            let name = format!("web-{it}");
            if it < young {
                pod(&name, 2.0 * HOUR, 19.5 * MB, MB)
            } else {
                pod(&name, 2.0 * DAY, MB, MB)
            }
        });
        let writes = 6.0 + 18.5 * f64::from(young);
        let front = pod("front", DAY, 6.0 * MB, writes * MB);
        let caveats = assert_counts(stateful_set(web.chain([front])), FLAG, expected).await;
        assert!(caveats.contains(words), "{caveats}");
    }
}

#[tokio::test]
async fn one_older_peer_that_receives_as_much_clears_young_clients() {
    let ages = [DAY, HOUR, HOUR, HOUR, HOUR, HOUR].into_iter().enumerate();
    let clients = ages.map(|(it, age)| pod(&format!("web-{it}"), age, 10.0 * MB, MB));
    let server = pod("api", DAY, 6.0 * MB, 60.0 * MB);
    let caveats = assert_counts(stateful_set(clients.chain([server])), FLAG, 33.0).await;
    assert_eq!(caveats, "");
}

/// What `web` sends out of the cluster hides most of its download.
#[tokio::test]
async fn a_download_is_named_if_the_pods_receive_a_little_more_than_they_send() {
    let young = (0..6).map(|it| pod(&format!("web-{it}"), HOUR / 2.0, 9.5 * MB, 7.0 * MB));
    let server = pod("api", DAY, 0.1 * MB, 15.0 * MB);
    let caveats = assert_counts(stateful_set(young.chain([server])), FLAG, 49.5).await;
    assert!(caveats.contains("shop/web"), "{caveats}");
}

/// Each pod has received 360 GB.
#[tokio::test]
async fn a_young_client_that_has_received_more_than_any_download_gets_no_warning() {
    let clients = (0..6).map(|it| pod(&format!("web-{it}"), 10.0 * HOUR, 10.0 * MB, MB));
    let server = pod("api", DAY, 6.0 * MB, 60.0 * MB);
    let caveats = assert_counts(stateful_set(clients.chain([server])), FLAG, 33.0).await;
    assert_eq!(caveats, "");
}

/// The counters in Prometheus of a pod that receives and sends so many MB/s.
fn counters(pod: &str, rates: [f64; 2]) -> [Series; 2] {
    let both = cadvisor("shop", pod, 0.0);
    [0, 1].map(|it| both[it].clone().rate_from(i32::MAX, rates[it] * MB))
}

/// Like [`assert_counts`] with a Prometheus that has these `series`. It expects no caveat.
async fn assert_prometheus_counts(series: &[Series], expected: f64) {
    let Some(prometheus) = Prometheus::with(series).start() else {
        return;
    };
    let flags = format!("--prometheus-url {}", prometheus.url());
    let caveats = assert_counts(serving_objects(&web()), &flags, expected).await;
    assert_eq!(caveats, "");
}

/// The pods are three hours old, and fetch for five minutes of each quarter of an hour.
#[tokio::test]
async fn quiet_minutes_do_not_lower_the_average_of_a_client_with_bursts() {
    let mut series = Vec::from(counters("feed", [1.0, 61.0]));
    for number in 0..6 {
        let [mut received, sent] = counters(&format!("web-p{number}"), [0.0, 1.0]);
        for quarter in (1..=12).rev() {
            let start = 900 * quarter - 60;
            received = received
                .rate_from(start, 15.0 * MB)
                .rate_from(start - 300, 0.0);
        }
        series.extend([received, sent].map(|it| it.between(3 * 3600, FUTURE)));
    }
    assert_prometheus_counts(&series, 18.0).await;
}

/// The counters of a pod that is 25 minutes old, and has fetched 12 GB in the first two.
fn after_a_download(pod: &str, rates: [f64; 2]) -> [Series; 2] {
    let [received, sent] = counters(pod, [rates[0] + 100.0, rates[1]]);
    [received.rate_from(1380, rates[0] * MB), sent].map(|it| it.between(1500, FUTURE))
}

#[tokio::test]
async fn prometheus_takes_out_the_downloads_of_a_rollout_within_a_short_window() {
    let mut objects = json!(web()).to_string();
    let mut series = Vec::from(counters("feed", [1.0, 61.0]));
    for (number, letter) in "bcdfgh".chars().enumerate() {
        let [old, new] = ["5c9f8d7b6", "7d4b9c8f6d"].map(|it| format!("web-{it}-x2k9{letter}"));
        objects = objects.replace(&format!("web-p{number}"), &new);
        series.extend(counters(&old, [1.0, 1.0]).map(|it| it.between(7200, 1500)));
        series.extend(after_a_download(&new, [1.0, 1.0]));
    }
    let Some(prometheus) = Prometheus::with(&series).start() else {
        return;
    };
    let server = serving_objects(&serde_json::from_str::<Vec<Value>>(&objects).unwrap());
    let flags = format!(
        "--prometheus-url {} --prometheus-window 1h",
        prometheus.url()
    );
    // Prometheus guesses the bytes between the samples of the old pods and of the new.
    let counted = counted(server, &flags).await.0;
    assert!((counted - 6.0).abs() < 0.3, "{counted} MB/s");
}

/// `web` sends 30 MB/s out of the cluster. The download of `loader` would seem to receive them.
#[tokio::test]
async fn prometheus_takes_out_the_download_of_a_client_without_a_service() {
    let mut series = Vec::from(after_a_download("loader-7d4b9c8f6d-x2k9p", [1.0, 1.0]));
    for number in 0..6 {
        series.extend(counters(&format!("web-p{number}"), [1.0, 6.0]));
    }
    assert_prometheus_counts(&series, 7.0).await;
}

#[tokio::test]
async fn the_table_names_a_service_without_counters() {
    let objects = [web(), quiet("shop/cart").objects()].concat();
    let server = answering(serving_objects(&objects), &summaries());
    let output = run(server, &format!("recommend {FLAG}")).await;
    let report = stdout(&output);
    assert!(report.contains("leave out shop/cart"), "{report}");
}

#[tokio::test]
async fn counters_that_are_zero_are_not_missing() {
    let objects = [web(), quiet("shop/cart").objects()].concat();
    let mut summaries = summaries();
    let idle = pod("cart-p0", DAY, 0.0, 0.0);
    summaries[0]["pods"].as_array_mut().unwrap().push(idle);
    let server = answering(serving_objects(&objects), &summaries);
    let output = run(server, &format!("recommend {FLAG}")).await;
    let report = stdout(&output).replace('\n', " ");
    assert!(report.contains("No bytes count"), "{report}");
    for words in ["no counters", "without counters"] {
        assert!(!report.contains(words), "{report}");
    }
}

/// `canary` has the two young pods of `web`. They keep their 4 MB/s, and do not get its 1 MB/s.
#[tokio::test]
async fn the_smallest_service_of_a_young_pod_decides() {
    let mut objects = web();
    let service = objects.iter().find(|it| it["kind"] == "Service").unwrap();
    let service = service.clone().with("/metadata/name", "canary");
    let mut slice = objects.last().unwrap().clone();
    slice["metadata"]["name"] = "canary".into();
    slice["metadata"]["labels"]["kubernetes.io/service-name"] = "canary".into();
    slice["endpoints"].as_array_mut().unwrap().truncate(2);
    objects.extend([service, slice]);

    let mut summaries = summaries();
    summaries[0]["pods"] = json!(["web-p0", "web-p1"].map(|it| pod(it, 90.0, 4.0 * MB, 4.0 * MB)));
    let server = answering(serving_objects(&objects), &summaries);
    let caveats = assert_counts(server, FLAG, 12.0).await;
    assert!(caveats.contains("shop/canary"), "{caveats}");
}

/// `web` sends 30 MB/s and receives 6. Only a client in the cluster lifts the cap of 6.
#[tokio::test]
async fn a_pod_on_the_host_network_is_no_client() {
    let client = || pod("agent", HOUR, 24.0 * MB, 2.0 * MB);
    let of_cilium = json!([interface("cilium_host", 0.0, 0.0)]);
    for (other, node, expected) in [
        (client(), json!({}), 18.0),
        (client(), client()["network"].take(), 6.0),
        (
            client().with("/network/interfaces", of_cilium),
            json!({}),
            6.0,
        ),
    ] {
        let mut summaries = summaries();
        for summary in &mut summaries {
            for stats in summary["pods"].as_array_mut().unwrap() {
                *stats = pod(
                    stats["podRef"]["name"].as_str().unwrap(),
                    HOUR,
                    MB,
                    5.0 * MB,
                );
            }
        }
        summaries[0]["node"]["network"] = node;
        summaries[0]["pods"].as_array_mut().unwrap().push(other);
        assert_counts(with_summaries(&summaries), FLAG, expected).await;
    }
}

#[tokio::test]
async fn a_node_without_a_summary_is_named_and_its_pods_count_like_their_peers() {
    let remedies = [
        "--request-timeout",
        "nodes/proxy",
        "nodes/stats",
        "a proxy on the way",
        "client certificate",
        &path(ZONES[1]),
    ];
    let [wait, permit, permit_server, ask, certify, look] = remedies;
    let of_gateway = json!({"kind": "Status", "code": 403, "reason": "Forbidden", "message": "no"});
    let of_kubelet = |subresource| {
        let text =
            format!("Forbidden (user=kube-apiserver, verb=get, resource=nodes, {subresource})");
        Fault::Answer(403, text)
    };
    for (fault, expected) in [
        (Fault::status(503, "ServiceUnavailable"), wait),
        (Fault::status(403, "Forbidden"), permit),
        (of_kubelet("subresource=stats"), permit_server),
        (of_kubelet("subresource(s)=[stats]"), permit_server),
        (Fault::Answer(403, "<html>".into()), ask),
        (Fault::Answer(403, of_gateway.to_string()), ask),
        (Fault::Answer(401, "Unauthorized".into()), certify),
        (Fault::Answer(200, "<html>".into()), look),
        (Fault::Answer(200, "{}".into()), look),
        (Fault::Silence, wait),
    ] {
        let server = serving_objects(&web()).with_fault(&path(ZONES[1]), fault);
        let flags = format!("{FLAG} --request-timeout 5s");
        let caveats = assert_counts(answering(server, &summaries()), &flags, 6.0).await;
        assert!(caveats.contains("node-zone-b"), "{caveats}");
        assert!(caveats.contains("drops out of the bill"), "{caveats}");
        for remedy in remedies {
            assert_eq!(caveats.contains(remedy), remedy == expected, "{caveats}");
        }
    }
}

#[tokio::test]
async fn a_refusal_gives_one_warning_and_a_report_without_dollars_or_the_flag() {
    for command in ["recommend shop/web", "explain -A"] {
        let mut server = serving_objects(&web());
        for zone in ZONES {
            server = server.with_fault(&path(zone), Fault::status(403, "Forbidden"));
        }
        let output = run(server, &format!("{command} {FLAG}")).await;
        let warnings = stderr(&output);
        assert_eq!(warnings.matches("nodes/proxy").count(), 1, "{warnings}");
        let report = stdout(&output);
        for part in ["shop/web", "zonewise recommend"] {
            assert!(report.contains(part), "{part} in {report}");
        }
        for part in ["$", "--bytes-from", "its own life"] {
            assert!(!report.contains(part), "{part} in {report}");
        }
    }
}

/// `job` fetches large answers, so the reports also have an upper estimate.
#[tokio::test]
async fn a_query_is_advised_only_in_place_of_the_kubelets() {
    let mut summaries = summaries();
    summaries[0]["pods"] = json!([
        pod("web-p0", HOUR, MB, 100.0 * MB),
        pod("web-p1", HOUR, MB, 100.0 * MB),
        pod("job", HOUR, 200.0 * MB, MB),
    ]);
    for (command, mentions) in [
        ("recommend", 1),
        ("explain -A", 2),
        ("explain -A --price-per-gb 0", 1),
    ] {
        let output = run(with_summaries(&summaries), &format!("{command} {FLAG}")).await;
        let report = stdout(&output).replace('\n', " ");
        for advice in [
            "--traffic-query",
            "--traffic-query, in place of --bytes-from",
        ] {
            assert_eq!(report.matches(advice).count(), mentions, "{report}");
        }
    }
}

#[tokio::test]
async fn a_failed_query_for_the_peaks_advises_no_query_for_bytes() {
    let rejection = json!({"status": "error", "errorType": "bad_data", "error": "no subqueries"});
    let data = json!({"resultType": "vector", "result": [{"metric": {}, "value": [0, "1"]}]});
    let unlabelled = json!({"status": "success", "data": data});
    for (status, answer, remedy) in [
        (400, rejection, "server's log"),
        (200, unlabelled, "honor_labels"),
    ] {
        let fault = Fault::Answer(status, answer.to_string());
        let store = FixedServer::new()
            .with_fault("/api/v1/query", fault)
            .start();
        let url = format!("http://127.0.0.1:{}", store.port());
        let line = format!("recommend {FLAG} --prometheus-url {url}");
        let output = run(with_summaries(&summaries()), &line).await;
        let report = stdout(&output).replace('\n', " ");
        assert!(report.contains(remedy), "{report}");
        assert!(!report.contains("--traffic-query"), "{report}");
    }
}

#[test]
fn the_flag_excludes_files_a_query_a_window_and_a_replica() {
    let folder = cluster(&[], &[quiet("shop/web")]);
    let query = "--prometheus-url http://127.0.0.1:1 --traffic-query up";
    let window = "--prometheus-url http://127.0.0.1:1 --prometheus-window 7d";
    for (line, other) in [
        ("recommend -f a".to_owned(), "--file"),
        ("explain -f a".to_owned(), "--file"),
        (format!("recommend {query}"), "--traffic-query"),
        (format!("recommend {window}"), "--prometheus-window"),
        ("explain --live".to_owned(), "--live"),
    ] {
        let output = folder.run(&format!("{line} {FLAG}"));
        assert_eq!(output.status.code(), Some(2));
        let error = stderr(&output);
        assert!(
            error.contains("cannot be used") && error.contains(other),
            "{error}"
        );
    }
}

#[tokio::test]
async fn the_kubelets_give_the_bytes_also_beside_prometheus() {
    let series = cadvisor("shop", "web-p0", 100.0 * MB);
    let Some(prometheus) = Prometheus::with(&series).start() else {
        return;
    };
    let flags = format!("{FLAG} --prometheus-url {}", prometheus.url());
    assert_counts(with_summaries(&summaries()), &flags, 6.0).await;
}

/// Each of `pods` has its name, the index of its node, and the bytes that it receives and sends.
async fn assert_both_count(pods: &[(String, usize, [f64; 2])], expected: f64, named: &str) {
    let mut summaries = summaries().map(|it| it.with("/pods", json!([])));
    let mut series = Vec::new();
    for (name, node, [received, sent]) in pods {
        let of_node = summaries[*node]["pods"].as_array_mut().unwrap();
        of_node.push(pod(name, DAY, *received, *sent));
        let labels = [
            ("instance", ZONES[*node]),
            ("interface", "eth0"),
            ("namespace", "shop"),
            ("pod", name.as_str()),
        ];
        for (direction, rate) in [("receive", received), ("transmit", sent)] {
            let metric = format!("container_network_{direction}_bytes_total");
            series.push(Series::counter(&metric, &labels, *rate));
        }
    }
    let prometheus = Prometheus::with(&series).start();
    let url = prometheus
        .iter()
        .map(|it| format!("--prometheus-url {}", it.url()));
    for flags in url.chain([FLAG.to_owned()]) {
        let caveats = assert_counts(with_summaries(&summaries), &flags, expected).await;
        assert_eq!(caveats.is_empty(), named.is_empty(), "{caveats}");
        assert!(caveats.contains(named), "{caveats}");
    }
}

/// The six pods of `web`, two on each node.
fn web_pods(rates: [f64; 2]) -> Vec<(String, usize, [f64; 2])> {
    let pods = (0..6).map(|it| (format!("web-p{it}"), it / 2, rates));
    pods.collect()
}

#[tokio::test]
async fn a_direction_that_stays_at_zero_counts_like_the_other_in_both_sources() {
    // The first pods lack a direction. One pod alone shows no broken node.
    for (broken, rates, expected, named) in [
        (6, [0.0, MB], 6.0, "all pods"),
        (6, [MB, 0.0], 6.0, "all pods"),
        (2, [0.0, MB], 6.0, "zone-a stay at zero"),
        (1, [0.0, MB], 5.0, ""),
    ] {
        let mut pods = web_pods([MB, MB]);
        for pod in &mut pods[..broken] {
            pod.2 = rates;
        }
        assert_both_count(&pods, expected, named).await;
    }
}

/// `web` receives 6 MB/s and sends 60, to clients whose node counts none of that.
#[tokio::test]
async fn a_broken_node_with_only_clients_does_not_cap_a_healthy_server() {
    let mut pods = web_pods([MB, 10.0 * MB]);
    for pod in &mut pods {
        pod.1 = 0;
    }
    pods.extend(["job-a", "job-b"].map(|it| (it.to_owned(), 1, [0.0, 3.0 * MB])));
    assert_both_count(&pods, 33.0, "zone-b stay at zero").await;
}

#[tokio::test]
async fn two_sinks_of_datagrams_beside_a_client_show_no_broken_node() {
    let mut pods = web_pods([MB, MB]);
    pods[0].2 = [MB, 0.0];
    pods[1].2 = [MB, 0.0];
    pods.push(("job".to_owned(), 0, [MB, 3.0 * MB]));
    assert_both_count(&pods, 5.0, "").await;
}
