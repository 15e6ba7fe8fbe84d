//! What zonewise has saved, from a real Prometheus, and what more work would save. The expected
//! figures follow from the bytes, the price and the days, and no code of zonewise computes them.

use std::collections::BTreeMap;

use super::actions::EVEN_WEIGHTS;
use super::namespaces::{grpc, opted_in};
use super::*;
use crate::binary::{Serve, Setup};
use crate::prometheus_server::{HOUR, Prometheus, Series, cadvisor};
use crate::wait::blocking::until;

const SERVICES: &str = "zonewise_services_with_saving";
const SHARE: &str = "zonewise_service_saved_ratio";
const DOLLARS: &str = "zonewise_service_monthly_saved_dollars";
const DAY: i32 = 24 * HOUR;

/// In three equal zones, two thirds of the traffic cross zones without hints.
const CROSSING: f64 = 2.0 / 3.0;

/// Six pods move 1 MB/s each. Half of that is the Service's, at $0.02 for a GB.
const ALL_BYTES_A_DAY: f64 = 3e6 * 86_400.0 / 1e9 * 0.02;
const DAYS_A_MONTH: f64 = 730.0 / 24.0;

fn with_overlap(workload: Workload) -> Workload {
    workload.annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap")
}

/// Overlap keeps all of its traffic in zone.
fn saving(key: &str) -> Workload {
    let mut workload = with_overlap(quiet(key)).storing(EVEN_WEIGHTS, "spread=0");
    workload.hint_own_zones();
    workload
}

fn bytes_of(workloads: &[Workload]) -> Vec<Series> {
    let mut series = Vec::new();
    for it in workloads {
        for pod in 0..it.pods.len() {
            series.extend(cadvisor(
                it.namespace(),
                &format!("{}-p{pod}", it.name()),
                1e6,
            ));
        }
    }
    series
}

/// What Prometheus has scraped from the `pod` between two days before now. Each figure has its
/// metric and its Service.
fn scraped(pod: &str, [from, to]: [i32; 2], figures: &[(&str, &str, f64)]) -> Vec<Series> {
    let mut all = vec![Series::gauge(SERVICES, &[], 1.0)];
    for (metric, service, value) in figures {
        let (namespace, name) = service.split_once('/').unwrap();
        let labels = [("service_namespace", namespace), ("service_name", name)];
        all.push(Series::gauge(metric, &labels, *value));
    }
    let stored = |it: Series| it.label("pod", pod).between(from * DAY, to * DAY);
    all.into_iter()
        .map(|it| stored(it).scraped_every(240))
        .collect()
}

fn start(series: &[Series]) -> Option<Prometheus> {
    let setup = Prometheus::with(series);
    setup.arg("--storage.tsdb.retention.time=60d").start()
}

fn asking(prometheus: &Prometheus) -> String {
    format!("--prometheus-url {}", prometheus.url())
}

/// One figure of each Namespace.
fn by_namespace(savings: &Value, pointer: &str) -> BTreeMap<String, f64> {
    let all = savings["namespaces"].as_array().unwrap().iter();
    let figure = |it: &Value| {
        Some((
            it["namespace"].as_str()?.into(),
            it.pointer(pointer)?.as_f64()?,
        ))
    };
    all.filter_map(figure)
        .filter(|(_, it)| *it != 0.0)
        .collect()
}

#[track_caller]
fn assert_near(actual: f64, expected: f64) {
    let is_near = (actual / expected - 1.0).abs() < 0.003;
    assert!(is_near, "{actual} is not {expected}");
}

#[track_caller]
fn assert_figures(savings: &Value, pointer: &str, expected: &[(&str, f64)]) {
    let actual = by_namespace(savings, pointer);
    let names = expected.iter().map(|(name, _)| name);
    assert!(actual.keys().eq(names), "{pointer} in {savings}");
    for (name, figure) in expected {
        assert_near(actual[*name], *figure);
    }
}

fn replica(others: &[Value], workloads: &[Workload]) -> Setup {
    let others = [&nodes(EQUAL_ZONES), others].concat();
    // This is the default of the chart, and not of the flag.
    let setup = Setup::new().flag("--weights-from", "load");
    setup.cluster(&dump(&others, workloads))
}

fn savings_of(serve: &Serve, is_ready: fn(&Value) -> bool) -> Value {
    let get = || serve.status().get("/api/v1/savings").json();
    until("the replica has the savings", || is_ready(&get()));
    get()
}

#[test]
fn the_month_counts_each_service_once_and_only_while_it_was_scraped() {
    let workloads = [saving("shop/web"), quiet("shop/cart"), quiet("blog/site")];
    let half = [(SHARE, "shop/web", 0.3)];
    let whole = [(SHARE, "shop/web", 0.6)];
    let priced = [
        (SHARE, "shop/web", 0.6),
        (DOLLARS, "shop/web", 5.0 * DAYS_A_MONTH),
        // This one has borrowed pods, and the next has since been deleted.
        (SHARE, "blog/site", -0.5),
        (DOLLARS, "blog/site", -DAYS_A_MONTH),
        (SHARE, "old/gone", 0.6),
        (DOLLARS, "old/gone", 2.0 * DAYS_A_MONTH),
    ];
    let series = [
        // Three of these days are too old to count.
        scraped("a", [33, 20], &half),
        // The leader changes, and for two days a second replica exports the same.
        scraped("b", [20, 14], &whole),
        scraped("c", [18, 16], &whole),
        // Nothing is scraped for four days. The installation then has bytes of its own.
        scraped("c", [10, 0], &priced),
        bytes_of(&workloads),
    ];
    let Some(prometheus) = start(&series.concat()) else {
        return;
    };
    let shop = (10.0 * 0.3 + 6.0 * 0.6) * ALL_BYTES_A_DAY + 10.0 * 5.0;
    let dollars = [("blog", -10.0), ("old", 20.0), ("shop", shop)];
    // The other half of the traffic in shop has saved nothing.
    let shares = [
        ("blog", -0.5 * 10.0 / 26.0),
        ("shop", (10.0 * 0.3 + 16.0 * 0.6) / 26.0 / 2.0),
    ];

    let folder = cluster(&[], &workloads);
    let serve = replica(&[], &workloads)
        .flag("--prometheus-url", prometheus.url())
        .start();
    let of_replica = savings_of(&serve, |it| {
        it["pastByPresentBytes"] == true && it["total"]["now"]["dollars"].is_number()
    });
    let of_command = recommend(&folder, &asking(&prometheus))["savings"].take();
    for savings in [of_command, of_replica] {
        assert_near(
            savings["pastSeconds"].as_f64().unwrap(),
            f64::from(26 * DAY),
        );
        assert_figures(&savings, "/past/dollars", &dollars);
        assert_figures(&savings, "/past/inZone", &shares);
        assert_near(
            savings["total"]["past"]["dollars"].as_f64().unwrap(),
            shop + 10.0,
        );
        let a_month = CROSSING * ALL_BYTES_A_DAY * DAYS_A_MONTH;
        assert_figures(&savings, "/now/dollars", &[("shop", a_month)]);
    }
    let metrics = serve.metrics();
    let total = metrics.values("zonewise_monthly_saved_dollars", &[]);
    assert_eq!(metrics.values(DOLLARS, &[]), total);

    let text = in_one_line(&output(
        &folder,
        &format!("{} -o wide", asking(&prometheus)),
    ));
    for part in ["saved $94 in the 26 days", "shop $84 $105", "blog -$10 $0"] {
        assert!(text.contains(part), "{part} in {text}");
    }
    let selected = recommend(&folder, &format!("{} -n blog", asking(&prometheus)));
    assert_figures(&selected["savings"], "/past/dollars", &dollars[..1]);
}

#[test]
fn the_metrics_of_an_installation_without_prometheus_are_enough() {
    let workloads = [saving("shop/web")];
    let serve = replica(&[], &workloads).start();
    until("it exports", || {
        serve.metrics().values(SERVICES, &[]) == [1.0]
    });
    let mut series = Vec::new();
    for sample in serve
        .metrics()
        .samples
        .iter()
        .filter(|it| it.name.contains("_sav"))
    {
        let labels: Vec<_> = sample
            .labels
            .iter()
            .map(|(name, it)| (&**name, &**it))
            .collect();
        series.push(Series::gauge(&sample.name, &labels, sample.value).between(3 * DAY, 0));
    }
    let folder = cluster(&[], &workloads);

    let Some(prometheus) = start(&series) else {
        return;
    };
    let savings = recommend(&folder, &asking(&prometheus))["savings"].take();
    assert_figures(&savings, "/past/inZone", &[("shop", CROSSING)]);
    assert_figures(&savings, "/past/dollars", &[]);
    let text = in_one_line(&output(&folder, &asking(&prometheus)));
    assert!(
        text.contains("67% more in zone (weighed by CPU) in the 3 days"),
        "{text}"
    );

    let prometheus = start(&[series, bytes_of(&workloads)].concat()).unwrap();
    let savings = recommend(&folder, &asking(&prometheus))["savings"].take();
    let dollars = 3.0 * CROSSING * ALL_BYTES_A_DAY;
    assert_figures(&savings, "/past/dollars", &[("shop", dollars)]);
    let free = recommend(
        &folder,
        &format!("{} --price-per-gb 0", asking(&prometheus)),
    );
    assert_eq!(free["savings"]["total"]["past"]["dollars"], Value::Null);
}

#[test]
fn a_prometheus_that_does_not_scrape_this_cluster_gives_no_sum_and_says_so() {
    let of_other = scraped("a", [1, 0], &[(SHARE, "shop/web", 0.5)]).into_iter();
    let of_other: Vec<_> = of_other.map(|it| it.label("cluster", "other")).collect();
    let (Some(empty), Some(shared)) = (start(&[]), start(&of_other)) else {
        return;
    };
    let folder = cluster(&[], &[saving("shop/web")]);
    let matching = |value| format!("{} --prometheus-match cluster={value}", asking(&shared));
    for arguments in [asking(&empty), matching("ours"), matching("other})or{")] {
        let report = recommend(&folder, &arguments);
        assert_eq!(report["pastProblem"]["cause"], "Absent", "{report}");
        assert_eq!(report["savings"]["total"]["past"], Value::Null);
        let text = in_one_line(&output(&folder, &arguments));
        assert!(text.contains("does not scrape zonewise"), "{text}");
    }
    let report = recommend(&folder, &matching("other"));
    assert_figures(&report["savings"], "/past/inZone", &[("shop", 0.5)]);
}

/// The savings in the `cluster` between two `days` before now, as the `server` has scraped them.
fn scraped_in(cluster: Option<&str>, server: &str, days: [i32; 2]) -> Vec<Series> {
    let series = scraped("a", days, &[(SHARE, "shop/web", 0.5)]).into_iter();
    let labelled = series.map(|it| match cluster {
        Some(cluster) => it.label("cluster", cluster).label("replica", server),
        None => it.label("replica", server),
    });
    labelled.collect()
}

#[test]
fn several_clusters_give_no_sum_until_one_is_selected() {
    let folder = cluster(&[], &[saving("shop/web")]);
    let counters = bytes_of(&[saving("shop/web")]).into_iter();
    for others in [
        scraped_in(Some("dev"), "1", [1, 0]),
        scraped_in(Some("deleted"), "1", [3, 2]),
        scraped_in(None, "1", [1, 0]),
        counters.map(|it| it.label("cluster", "dev")).collect(),
    ] {
        let Some(shared) = start(&[scraped_in(Some("prod"), "1", [1, 0]), others].concat()) else {
            return;
        };
        let report = recommend(&folder, &asking(&shared));
        assert_eq!(report["savings"]["total"]["past"], Value::Null);
        let remedy = report["pastProblem"]["remedy"].to_string();
        assert!(remedy.contains("--prometheus-match cluster="), "{report}");

        let selecting = format!("{} --prometheus-match cluster=prod", asking(&shared));
        let savings = recommend(&folder, &selecting)["savings"].take();
        assert_figures(&savings, "/past/inZone", &[("shop", 0.5)]);
    }
}

#[test]
fn a_pair_of_servers_and_a_new_label_are_one_cluster() {
    let series = [
        scraped_in(None, "1", [2, 1]),
        scraped_in(Some("prod"), "1", [1, 0]),
        scraped_in(Some("prod"), "2", [1, 0]),
    ];
    let Some(prometheus) = start(&series.concat()) else {
        return;
    };
    let report = recommend(&cluster(&[], &[saving("shop/web")]), &asking(&prometheus));
    assert_figures(&report["savings"], "/past/inZone", &[("shop", 0.5)]);
}

#[test]
fn only_counted_gains_that_kubernetes_would_not_take_count() {
    let workloads = [
        saving("answered/web"),
        saving("waiting/web").storing(EVEN_WEIGHTS, "spread=0,unanswered=20"),
        saving("kubernetes/web").in_same_zone(),
        saving("bypassed/web").merged(&json!({"spec": {"externalTrafficPolicy": "Local"}})),
    ];
    let expected = [("answered", CROSSING), ("waiting", CROSSING - 0.2)];
    let serve = replica(&[], &workloads).start();
    let of_replica = savings_of(&serve, |it| it["total"].is_object());
    let of_command = recommend(&cluster(&[], &workloads), "")["savings"].take();
    for savings in [of_command, of_replica] {
        assert_figures(&savings, "/now/inZone", &expected);
        assert_figures(&savings, "/uncounted/inZone", &[("waiting", 0.2)]);
    }
    let metrics = serve.metrics();
    assert_eq!(metrics.values(SERVICES, &[]), [2.0]);
    for (namespace, share) in expected {
        assert_near(
            metrics.values(SHARE, &[("service_namespace", namespace)])[0],
            share,
        );
    }
}

#[test]
fn only_the_largest_500_services_have_a_series() {
    let small = (0..500).map(|it| Workload::new(&format!("team-{it}/web"), [1, 1, 1], 100));
    let mut workloads: Vec<_> = small
        .map(|it| with_overlap(it).storing(EVEN_WEIGHTS, "spread=0"))
        .collect();
    workloads.iter_mut().for_each(Workload::hint_own_zones);
    workloads.push(saving("zoo/web"));
    let serve = replica(&[], &workloads).start();
    until("it exports", || {
        serve.metrics().values(SERVICES, &[]) == [501.0]
    });
    let metrics = serve.metrics();
    assert_eq!(metrics.values(SHARE, &[]).len(), 500);
    assert_eq!(
        metrics.values(SHARE, &[("service_namespace", "zoo")]).len(),
        1
    );
}

#[test]
fn each_remedy_has_the_services_for_which_it_is_enough() {
    let sticky = json!({"spec": {"sessionAffinity": "ClientIP"}});
    let full = with_overlap(Workload::new("full/web", TWO_EACH, 800)).with_even_hints();
    let workloads = [
        grpc("calls/orders"),
        // No remedy is enough for this half of the Namespace.
        grpc("calls/sticky").merged(&sticky),
        Workload::new("small/web", [1, 0, 0], 450),
        full.storing(EVEN_WEIGHTS, "spread=100"),
        saving("done/web"),
        grpc("off/orders").annotated("zonewise.dev/mode", "Off"),
    ];
    let namespaces = ["calls", "small", "off"].map(opted_in);
    let savings = recommend(&cluster(&namespaces, &workloads), "")["savings"].take();
    assert_figures(
        &savings,
        "/connectionAge/inZone",
        &[("calls", CROSSING / 2.0)],
    );
    assert_figures(
        &savings,
        "/morePods/inZone",
        &[("full", CROSSING), ("small", CROSSING)],
    );
    assert_figures(&savings, "/dataPlane/inZone", &[]);

    let serve = replica(&namespaces, &workloads).start();
    let of_replica = savings_of(&serve, |it| it["total"].is_object());
    for remedy in ["/connectionAge/inZone", "/morePods/inZone"] {
        let expected = by_namespace(&savings, remedy);
        let expected: Vec<_> = expected.iter().map(|(name, it)| (&**name, *it)).collect();
        assert_figures(&of_replica, remedy, &expected);
    }
}

#[test]
fn a_forecast_is_what_the_plan_gains_once_the_work_is_done() {
    let mut ignoring = on_cilium();
    ignoring[1]["data"]["enable-service-topology"] = "false".into();
    let (web, orders) = (loaded("shop/web"), grpc("shop/orders"));
    let with_limit = orders.clone().annotated(FOLLOWS_HINTS, "true");
    let single = Workload::new("shop/web", [1, 0, 0], 450);
    for (remedy, before, after) in [
        ("connectionAge", cluster(&[], &[orders]), with_limit),
        (
            "dataPlane",
            cluster(&ignoring, std::slice::from_ref(&web)),
            web.clone(),
        ),
        ("morePods", cluster(&[], &[single]), web),
    ] {
        let before = recommend(&before, "");
        let after = recommend(&cluster(&[], &[after]), "");
        let end = |report: &Value| report["totals"]["inZone"]["end"].as_f64().unwrap();
        let gain = [("shop", end(&after) - end(&before))];
        assert_figures(&before["savings"], &format!("/{remedy}/inZone"), &gain);
        assert_eq!(after["savings"]["namespaces"], json!([]));
    }
}

#[test]
fn more_pods_are_no_remedy_for_one_full_pod_among_idle_ones() {
    let mut plain = Workload::new("shop/web", TWO_EACH, 480);
    plain.pods[0].1 = 940;
    let spread = with_overlap(plain.clone()).with_even_hints();
    for web in [plain, spread.storing(EVEN_WEIGHTS, "spread=100")] {
        let savings = recommend(&cluster(&[], &[web]), "")["savings"].take();
        assert_figures(&savings, "/morePods/inZone", &[]);
    }
}

#[test]
fn a_service_that_needs_two_remedies_counts_under_neither() {
    let mut ignoring = on_cilium();
    ignoring[1]["data"]["enable-service-topology"] = "false".into();
    let savings = recommend(&cluster(&ignoring, &[grpc("shop/orders")]), "")["savings"].take();
    assert_eq!(savings["namespaces"], json!([]));
}

#[test]
fn a_dual_stack_service_is_not_fine_while_one_address_type_lacks_its_hints() {
    let mut slice = quiet("shop/web").objects().pop().unwrap();
    slice["metadata"]["name"] = json!("web-v6");
    slice["addressType"] = json!("IPv6");
    for (number, endpoint) in slice["endpoints"]
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .enumerate()
    {
        endpoint["addresses"] = json!([format!("fd00::{}", number + 1)]);
    }
    let report = recommend(&cluster(&[slice], &[saving("shop/web")]), "");
    let message = report["services"][0]["message"].as_str().unwrap();
    assert!(message.contains("IPv6"), "{message}");
    assert_figures(&report["savings"], "/now/inZone", &[("shop", CROSSING)]);
}

#[test]
fn the_demo_counts_no_hints_that_the_data_plane_of_its_files_ignores() {
    let mut ignoring = on_cilium();
    ignoring[1]["data"]["enable-service-topology"] = "false".into();
    let output = cluster(&ignoring, &[saving("shop/web")]).run("demo --once -f a");
    assert!(
        stdout(&output).contains("by CPU: 33% now"),
        "{}",
        stdout(&output)
    );
    assert!(stderr(&output).contains("Cilium"), "{}", stderr(&output));
}
