//! The dollars of the default query, against the true bill of a model.

use serde_json::{Value, json};

use super::company::{Company, Hints, Kind};
use super::{Report, Shop, entry, saving};
use crate::binary::stdout;
use crate::builders::{Build as _, endpoint, service, slice};
use crate::cluster::ZONES;
use crate::program::folder;
use crate::prometheus_server::{FUTURE, Prometheus, Series, cadvisor};

fn shop(objects: &[Value]) -> Shop {
    let shop = Shop(folder());
    shop.file(
        "cluster.json",
        json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string(),
    );
    shop
}

fn report(shop: &Shop, server: &Prometheus, cluster: &str, arguments: &[&str]) -> Report {
    let matcher = format!("--prometheus-match=cluster={cluster}");
    let report = shop.report(
        server.url(),
        &[&["--prometheus-window=30m", &matcher], arguments].concat(),
    );
    assert_eq!(report.json["traffic"]["state"], "Ok", "{}", report.warnings);
    report
}

fn advice(shop: &Shop, server: &Prometheus, cluster: &str, arguments: &[&str]) -> Value {
    let matcher = format!("--prometheus-match=cluster={cluster}");
    shop.advice(
        server.url(),
        &[&["--prometheus-window=30m", &matcher], arguments].concat(),
    )
}

impl Report {
    fn rows(&self) -> &[Value] {
        self.json["services"].as_array().unwrap()
    }

    fn total(&self, key: &str) -> f64 {
        self.json["totals"]["traffic"]
            .pointer(key)
            .and_then(Value::as_f64)
            .unwrap()
    }
}

fn find<'a>(objects: &'a mut [Value], kind: &str, name: &Value) -> &'a mut Value {
    let is_it = |it: &&mut Value| it["kind"] == kind && it["metadata"]["name"] == *name;
    objects.iter_mut().find(is_it).unwrap()
}

fn hint_own_zones(slice: &mut Value) {
    for endpoint in slice["endpoints"].as_array_mut().unwrap() {
        endpoint["hints"] = json!({"forZones": [{"name": endpoint["zone"]}]});
    }
}

/// Gives a Service the hints of its action, which is an `entry` of `recommend`.
fn follow(objects: &mut [Value], entry: &Value) {
    let name = &entry["name"];
    if entry["action"] == "PreferSameZone" {
        find(objects, "Service", name)["spec"]["trafficDistribution"] = "PreferSameZone".into();
        hint_own_zones(find(objects, "EndpointSlice", name));
    } else if entry["action"] == "Overlap" {
        let annotations = entry["change"]["annotations"].clone();
        find(objects, "Service", name)["metadata"]["annotations"] = annotations;
    }
}

/// The hints that zonewise writes for `objects`.
fn hints(objects: &[Value]) -> Hints {
    let output = shop(objects).explain(&["-oslices"]);
    let slices: Vec<Value> = serde_saphyr::from_multiple(stdout(&output)).unwrap();
    let endpoints = slices
        .iter()
        .flat_map(|it| it["endpoints"].as_array().unwrap());
    let text = |value: &Value| value["name"].as_str().unwrap().to_owned();
    let hinted = |it: &Value| {
        Some((
            text(&it["targetRef"]),
            it["hints"]["forZones"]
                .as_array()?
                .iter()
                .map(text)
                .collect(),
        ))
    };
    endpoints.filter_map(hinted).collect()
}

/// `COMPANIES=40` and `--nocapture` print the figures of docs/recommend.md#dollars.
#[test]
fn the_bill_and_the_saving_are_near_the_truth() {
    let count: u64 = std::env::var("COMPANIES").map_or(3, |it| it.parse().unwrap());
    let companies: Vec<_> = (2000..2000 + count)
        .map(|seed| (seed.to_string(), Company::random(seed)))
        .collect();
    let series: Vec<_> = companies
        .iter()
        .flat_map(|(name, it)| it.series(name))
        .collect();
    let Some(server) = Prometheus::with(&series).start() else {
        return;
    };
    let mut ratios = Vec::new();
    for (name, company) in companies {
        let mut objects = company.objects("aws");
        let shop = shop(&objects);
        let all = report(&shop, &server, &name, &[]);
        let advice = advice(&shop, &server, &name, &[]);
        for key in [
            "/monthlySaving",
            "/monthlySavingFromNow",
            "/monthlyCost/now",
        ] {
            let rows = all
                .rows()
                .iter()
                .filter_map(|it| it["traffic"].pointer(key)?.as_f64());
            assert!(
                (rows.sum::<f64>() - all.total(key)).abs() < 0.01,
                "{name}: {key}"
            );
        }
        let entries = advice["services"].as_array().unwrap();
        let promised = saving(&advice["totals"]);
        let of_rows: f64 = entries.iter().map(saving).sum();
        assert!((of_rows - promised).abs() < 0.01, "{name}");
        for entry in entries {
            let service = entry["name"].as_str().unwrap();
            let can_save = service.starts_with("api") || service.starts_with("local");
            assert!(can_save || saving(entry) < 0.01, "{name}: {entry}");
            follow(&mut objects, entry);
        }

        let bill = company.bill(&company.first_hints());
        let saved = bill - company.bill(&hints(&objects));
        let shown = [all.total("/monthlyCost/now") / bill, promised / saved];
        println!(
            "company {name}: of the truth, the bill is {:.2} and the saving {:.2}",
            shown[0], shown[1]
        );
        ratios.extend(shown);
    }
    assert!(
        ratios.iter().all(|it| (0.7..=1.4).contains(it)),
        "{ratios:?}"
    );
}

/// A load balancer, a gateway, two APIs and an outside database, with 10 MB/s on each hop.
fn chain(reader: Option<Kind>) -> Company {
    let (mut it, zones) = (Company::empty(), [ZONES, ZONES].concat());
    let [gateway, front, back] =
        [Kind::Gateway, Kind::Api, Kind::Api].map(|kind| it.add(kind, &zones));
    it.outside(gateway, [1.5e6, 8.5e6]);
    it.call(gateway, front, 10e6);
    it.call(front, back, 10e6);
    it.outside(back, [8.5e6, 1.5e6]);
    if let Some(kind) = reader {
        let reader = it.add(kind, &zones);
        it.outside(reader, [100e6, 0.0]);
    }
    it
}

#[test]
fn each_hop_counts_once_and_a_reader_of_a_bucket_moves_no_other_service() {
    let companies = [
        ("alone", chain(None)),
        ("worker", chain(Some(Kind::Worker))),
        ("api", chain(Some(Kind::Api))),
    ];
    let series: Vec<_> = companies
        .iter()
        .flat_map(|(name, it)| it.series(name))
        .collect();
    for server in Prometheus::each_kind(&series) {
        // Two thirds of 10 MB/s cost $350.40.
        for (name, company) in &companies {
            let shop = shop(&company.objects("aws"));
            let report = report(&shop, &server, name, &[]);
            let advice = advice(&shop, &server, name, &[]);
            let total = saving(&advice["totals"]);
            assert!((total - 2.0 * 350.4).abs() < 1.0, "{name}: {advice}");
            for (service, expected) in [("gateway0", 0.0), ("api1", 350.4), ("api2", 350.4)] {
                report.assert_bytes(service, 20e6);
                let saving = saving(entry(&advice, service));
                assert!(
                    (saving - expected).abs() < 1.0,
                    "{name}: {service}: {saving}"
                );
            }
        }
    }
}

#[test]
fn a_reader_moves_no_service_of_a_cluster_that_mostly_sends() {
    let readers = [None, Some(Kind::Batch), Some(Kind::Worker), Some(Kind::Api)];
    let companies = readers.map(|reader| {
        let mut it = Company::empty();
        let [web, api] = [Kind::Api; 2].map(|kind| it.add(kind, &ZONES));
        it.call(web, api, 10e6);
        it.outside(web, [0.0, 100e6]);
        if let Some(kind) = reader {
            let reader = it.add(kind, &ZONES);
            it.outside(reader, [100e6, 2e6]);
        }
        (
            reader.map_or("alone".to_owned(), |it| format!("{it:?}")),
            it,
        )
    });
    let series: Vec<_> = companies
        .iter()
        .flat_map(|(name, it)| it.series(name))
        .collect();
    let Some(server) = Prometheus::with(&series).start() else {
        return;
    };
    let costs = companies.map(|(name, company)| {
        let report = report(&shop(&company.objects("aws")), &server, &name, &[]);
        ["api0", "api1"].map(|it| {
            report.service(it)["traffic"]["monthlyCost"]["now"]
                .as_f64()
                .unwrap()
        })
    });
    assert!((costs[0][0] + costs[0][1] - 350.4).abs() < 1.0, "{costs:?}");
    for [web, api] in costs {
        assert!(
            (web - costs[0][0]).abs() + (api - costs[0][1]).abs() < 1.0,
            "{costs:?}"
        );
    }
}

/// Pods behind no Service fetch large answers from `api0`. They look like readers of a bucket.
#[test]
fn large_answers_get_an_upper_estimate_and_keep_their_rank() {
    let zones = [ZONES, ZONES].concat();
    let mut company = Company::empty();
    let [large, small, caller] = [Kind::Api; 3].map(|kind| company.add(kind, &zones));
    let client = company.add(Kind::Batch, &ZONES);
    company.outside(large, [3e6, 100e6]);
    company.outside(client, [100e6, 3e6]);
    company.call(caller, small, 20e6);
    let Some(server) = Prometheus::with(&company.series("a")).start() else {
        return;
    };
    let shop = shop(&company.objects("aws"));
    // Two thirds of 103 MB/s cross zones.
    let truth = 103.0 * 35.04;

    let report = report(&shop, &server, "a", &[]);
    let usual = report.service("api0")["traffic"]["monthlyCost"]["now"].as_f64();
    assert!(usual.unwrap() < truth / 20.0, "{usual:?}");
    let upper = report.json["traffic"]["upperMonthlyCost"]
        .as_object()
        .unwrap();
    assert_eq!(upper.keys().collect::<Vec<_>>(), ["shop/api0"]);
    let upper = upper["shop/api0"]["now"].as_f64().unwrap();
    assert!((upper - truth).abs() < 5.0, "{upper}");

    let file = shop.path("cluster.json");
    let flags = [
        "-A",
        "-f",
        &file,
        "--prometheus-window=30m",
        "--prometheus-url",
        server.url(),
    ];
    for command in ["explain", "recommend"] {
        let output = crate::binary::run(&[&[command], &flags[..]].concat());
        let text = stdout(&output).replace('\n', " ");
        assert!(
            text.contains("The traffic of shop/api0 may be with"),
            "{text}"
        );
    }
    let output = crate::binary::run(&[&["recommend", "-ojson"], &flags[..]].concat());
    let advice: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(advice["services"][0]["name"], "api0");
    let [low, high] = ["monthlyCost", "upperMonthlyCost"]
        .map(|key| advice["totals"][key]["now"].as_f64().unwrap());
    assert!(
        (high - low - (upper - usual.unwrap())).abs() < 1.0,
        "{advice}"
    );
}

#[test]
fn the_list_warns_of_a_loss() {
    let company = chain(Some(Kind::Worker));
    let Some(server) = Prometheus::with(&company.series("a")).start() else {
        return;
    };
    let mut objects = company.objects("aws");
    let list = shop(&objects).explain(&["--prometheus-url", server.url()]);
    let text = stdout(&list);
    assert!(
        text.contains("$701 now") && !text.contains("with pending hints"),
        "{text}"
    );

    // With four pods, Auto would remove the stored hints of api1.
    let name = json!("api1");
    find(&mut objects, "Service", &name)["metadata"]["annotations"] =
        json!({"service.kubernetes.io/topology-mode": "Auto"});
    let slice = find(&mut objects, "EndpointSlice", &name);
    slice["endpoints"].as_array_mut().unwrap().truncate(4);
    hint_own_zones(slice);
    let list = shop(&objects).explain(&["--prometheus-url", server.url()]);
    let list = stdout(&list)
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(
        list.contains("zones for shop/api1, for $350 a month"),
        "{list}"
    );
}

#[test]
fn pods_on_the_host_network_change_no_cost_even_if_their_interfaces_are_dropped() {
    // The cluster sends far more than it receives. A node's counters would lift that cap.
    let mut company = Company::empty();
    let [web, api] = [Kind::Api; 2].map(|kind| company.add(kind, &ZONES));
    company.call(web, api, 10e6);
    company.outside(web, [0.0, 100e6]);
    let mut series = Vec::new();
    for cluster in ["raw", "by-endpoint", "by-info", "unknown"] {
        series.extend(company.series(cluster));
        if cluster != "raw" {
            let counters = cadvisor("shop", "agent-x2k9p", 100e6).into_iter();
            series.extend(counters.map(|it| it.label("cluster", cluster).between(2400, FUTURE)));
        }
    }
    let labels = [
        ("namespace", "shop"),
        ("pod", "agent-x2k9p"),
        ("host_network", "true"),
    ];
    let info = Series::gauge("kube_pod_info", &labels, 1.0);
    series.push(info.label("cluster", "by-info").between(2400, FUTURE));
    let Some(server) = Prometheus::with(&series).start() else {
        return;
    };
    let cost = |cluster, objects: &[Value]| {
        report(&shop(objects), &server, cluster, &[]).total("/monthlyCost/now")
    };
    let plain = company.objects("aws");
    let mut exposed = plain.clone();
    exposed[0]["status"]["addresses"] = json!([{"type": "InternalIP", "address": "192.0.2.1"}]);
    let on_host = endpoint("192.0.2.1")
        .in_zone(ZONES[0])
        .of_pod("agent-x2k9p");
    exposed.extend([service("agent"), slice("agent", "agent", [on_host])]);
    let raw = cost("raw", &plain);
    assert!((cost("by-endpoint", &exposed) - raw).abs() < 1.0);
    assert!((cost("by-info", &plain) - raw).abs() < 1.0);
    assert!(cost("unknown", &plain) > 2.0 * raw);
}

#[test]
fn the_price_follows_the_cloud_unless_it_is_set() {
    let company = chain(None);
    let Some(server) = Prometheus::with(&company.series("a")).start() else {
        return;
    };
    for (provider, flag, price, source) in [
        ("aws", "-A", 0.02, "AWS"),
        ("gce", "-A", 0.01, "Google"),
        ("azure", "-A", 0.0, "Azure"),
        ("kind", "-A", 0.02, "assumed"),
        ("azure", "--price-per-gb=0.02", 0.02, "set"),
        ("aws", "--price-per-gb=0", 0.0, "set"),
    ] {
        let shop = shop(&company.objects(provider));
        let report = report(&shop, &server, "a", &[flag]);
        let saving = saving(&advice(&shop, &server, "a", &[flag])["totals"]);
        for dollars in [report.total("/monthlyCost/now"), saving] {
            assert!(
                (dollars - price * 35_040.0).abs() < 1.0,
                "{provider} {flag}: {dollars}"
            );
        }
        for form in ["-otable", "-owide"] {
            let output = shop.explain(&["--prometheus-url", server.url(), flag, form]);
            let text = stdout(&output);
            assert_eq!(text.contains('$'), price > 0.0, "{text}");
            let (_, footer) = text.split_once("by bytes:").unwrap();
            let money = if price > 0.0 {
                "Cost a month: $"
            } else {
                "Bytes: ≤"
            };
            assert!(footer.contains(money) && footer.contains(source), "{text}");
        }
    }
}
