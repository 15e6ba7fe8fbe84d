//! The comparison that opens the report, and the size of that report.

use std::collections::BTreeSet;

use zonewise_test_support::assert_generated;
use zonewise_test_support::for_all::cases;

use super::*;
use crate::dice::Dice;
use crate::prometheus_server::{Prometheus, Series, cadvisor};

const RISKS: [&str; 3] = ["atRiskAtOnce", "atRiskIfPodLost", "atRiskByConnections"];
const FULL: f64 = 0.995;
/// The dollars a month for one byte a second, at $0.02 a GB.
const A_MONTH: f64 = 730.0 * 3600.0 / 1e9 * 0.02;

fn grpc(workload: Workload) -> Workload {
    workload.merged(&json!({"spec": {"ports": [{"name": "grpc", "port": 80}]}}))
}

fn count(number: usize) -> f64 {
    f64::from(u32::try_from(number).unwrap())
}

/// A Service without hints, and the arithmetic of its traffic.
struct Plain {
    key: String,
    pods: [usize; 3],
    millicores: u32,
    is_grpc: bool,
}

impl Plain {
    fn workload(&self) -> Workload {
        let workload = Workload::new(&self.key, self.pods, self.millicores);
        if self.is_grpc {
            grpc(workload)
        } else {
            workload
        }
    }

    /// In limits of one pod.
    fn load(&self) -> f64 {
        count(self.pods.iter().sum()) * f64::from(self.millicores) / 1000.0
    }

    fn without_hints(&self, clients: [f64; 3]) -> f64 {
        let all = count(self.pods.iter().sum());
        (0..3)
            .map(|it| clients[it] * count(self.pods[it]) / all)
            .sum()
    }

    fn with_field(&self, clients: [f64; 3]) -> f64 {
        (0..3)
            .filter(|it| self.pods[*it] > 0)
            .map(|it| clients[it])
            .sum()
    }

    fn is_full_at_once(&self, clients: [f64; 3]) -> bool {
        self.is_full(self.pods, clients)
    }

    fn is_full(&self, pods: [usize; 3], clients: [f64; 3]) -> bool {
        let all = count(pods.iter().sum());
        // A zone without pods uses all others.
        let homeless: f64 = (0..3)
            .filter(|it| pods[*it] == 0)
            .map(|it| clients[it])
            .sum();
        let zones = (0..3).filter(|it| pods[*it] > 0);
        let shares = zones.map(|it| clients[it] / count(pods[it]) + homeless / all);
        let busiest = shares.fold(0.0, f64::max);
        // Pods differ by 5 % without any hints.
        self.load() * busiest >= FULL && busiest * all > 1.05 + 1e-9
    }

    fn fills_a_pod(&self, clients: [f64; 3]) -> bool {
        (0..3).filter(|it| self.pods[*it] > 0).any(|lost| {
            let mut pods = self.pods;
            pods[lost] -= 1;
            self.is_full(pods, clients)
        })
    }
}

fn names(list: &Value) -> BTreeSet<&str> {
    let names = list.as_array().unwrap().iter();
    names.map(|it| it.as_str().unwrap()).collect()
}

#[test]
fn the_figures_agree_with_plain_arithmetic() {
    let mut risks = [0; 3];
    for seed in cases(60) {
        let dice = &mut Dice(seed.into());
        let cores = [(); 3].map(|()| dice.pick(&[8, 8, 12, 16]));
        let clients = cores.map(|it| f64::from(it) / f64::from(cores.iter().sum::<u32>()));
        let services = Vec::from_iter((0..12).map(|number| Plain {
            key: format!("shop/s{number}"),
            pods: [1 + dice.below(4), 1 + dice.below(3), dice.below(4)],
            millicores: dice.pick(&[70, 230, 410, 570, 730]),
            is_grpc: dice.one_in(4),
        }));
        let workloads = Vec::from_iter(services.iter().map(Plain::workload));
        let report = recommend(&Folder::with("a", dump(&nodes(cores), &workloads)), "");
        let comparison = &report["comparison"];

        let all: f64 = services.iter().map(Plain::load).sum();
        let total = |share: fn(&Plain, [f64; 3]) -> f64| -> f64 {
            services
                .iter()
                .map(|it| it.load() / all * share(it, clients))
                .sum()
        };
        for (choice, truth) in [
            ("withoutHints", total(Plain::without_hints)),
            ("today", total(Plain::without_hints)),
            ("preferSameZone", total(Plain::with_field)),
            ("plan", report["totals"]["inZone"]["end"].as_f64().unwrap()),
        ] {
            let found = comparison[choice]["inZone"].as_f64().unwrap();
            assert!(
                (found - truth).abs() < 1e-6,
                "seed {seed}, {choice}: {found} is not {truth}"
            );
        }

        let mut truth = [(); 3].map(|()| BTreeSet::new());
        for service in &services {
            let risk = [
                service.is_full_at_once(clients),
                service.fills_a_pod(clients),
                service.is_grpc && service.load() > 0.8,
            ];
            if let Some(first) = risk.iter().position(|it| *it) {
                truth[first].insert(&*service.key);
            }
        }
        let found = RISKS.map(|it| names(&comparison["preferSameZone"][it]));
        assert_eq!(found, truth, "seed {seed}");
        risks = [0, 1, 2].map(|it| risks[it] + truth[it].len());
        for choice in ["today", "plan"] {
            assert!(RISKS.iter().all(|it| comparison[choice][it] == json!([])));
        }
    }
    assert!(risks.iter().all(|it| *it > 0), "{risks:?}");
}

#[test]
fn kubernetes_hints_are_a_risk_today_unless_the_net_is_known_to_run() {
    let web = || Workload::new("shop/web", TWO_EACH, 600).in_same_zone();
    let measured = web().storing("zone-a=33.3,zone-b=33.3,zone-c=33.4", "need=5,by=net");
    for (web, today) in [(web(), json!(["shop/web"])), (measured, json!([]))] {
        let comparison = recommend(&cluster(&[], &[web]), "")["comparison"].take();
        assert_eq!(comparison["today"]["atRiskIfPodLost"], today);
        assert_eq!(
            comparison["preferSameZone"]["atRiskIfPodLost"],
            json!(["shop/web"])
        );
        assert_eq!(comparison["plan"]["atRiskIfPodLost"], json!([]));
    }
}

#[test]
fn protection_vouches_only_for_what_lending_pods_can_help() {
    let web = |millicores| Workload::new("shop/web", TWO_EACH, millicores).in_same_zone();
    let mut unsampled = web(300).objects();
    unsampled.retain(|it| it["kind"] != "PodMetrics");
    for (objects, not_judged) in [
        (unsampled, json!(["shop/web"])),
        (web(990).objects(), json!(["shop/web"])),
        (grpc(web(0)).objects(), json!(["shop/web"])),
        (web(0).objects(), json!([])),
    ] {
        let report = recommend(&cluster(&objects, &[]), "");
        assert_eq!(report["comparison"]["plan"]["notJudged"], not_judged);
    }
}

#[test]
fn a_row_shows_its_risks_beside_what_is_not_judged() {
    let api = grpc(Workload::new("shop/api", TWO_EACH, 300).in_same_zone());
    let idle = grpc(Workload::new("shop/idle", TWO_EACH, 0).in_same_zone());
    let folder = cluster(&[], &[api, idle]);
    let text = in_one_line(&output(&folder, ""));
    assert_eq!(
        text.matches("1 by connections; 1 not judged").count(),
        3,
        "{text}"
    );
    for service in recommend(&folder, "")["services"].as_array().unwrap() {
        assert_eq!(service["reason"], "hints on open connections");
        assert!(!service["message"].to_string().contains("All is well"));
    }
}

#[test]
fn explain_and_recommend_doubt_the_same_open_connections() {
    let api = |pods, millicores| grpc(Workload::new("shop/api", pods, millicores));
    let hinted = |pods, millicores| api(pods, millicores).in_same_zone();
    let kafka = json!({"spec": {"ports": [{"name": "tcp-kafka", "port": 9092}]}});
    let observed = api(TWO_EACH, 300)
        .annotated("zonewise.dev/heuristic", "Overlap")
        .annotated("zonewise.dev/mode", "Observe");
    for (name, workload, is_in_doubt) in [
        ("busy", hinted(TWO_EACH, 300), true),
        ("idle", hinted(TWO_EACH, 0), true),
        ("quiet", hinted(TWO_EACH, 50), false),
        ("in one zone", hinted([3, 0, 0], 400), false),
        ("Kafka", hinted(TWO_EACH, 300).merged(&kafka), false),
        ("observed", observed, false),
    ] {
        let folder = cluster(&[], &[workload]);
        let report = recommend(&folder, "");
        let today = &report["comparison"]["today"];
        let lists = [&today["atRiskByConnections"], &today["notJudged"]];
        assert_eq!(lists.contains(&&json!(["shop/api"])), is_in_doubt, "{name}");

        let explained = folder.run("explain -f a shop/api -o json");
        let explained: Value = serde_json::from_str(stdout(&explained)).unwrap();
        let message = &explained["services"][0]["verdict"]["message"];
        let message = message.as_str().unwrap();
        assert_eq!(message.contains("connections.md"), is_in_doubt, "{name}");
    }
}

#[test]
fn open_connections_are_a_risk_under_prefer_same_node_too() {
    let same_node = json!({"spec": {"trafficDistribution": "PreferSameNode"}});
    let api = grpc(Workload::new("shop/api", TWO_EACH, 300).in_same_zone());
    let service = advice_for(api.merged(&same_node));
    assert_eq!(service["reason"], "hints on open connections");
}

#[test]
fn hints_that_change_no_route_are_no_risk_for_open_connections() {
    let api = grpc(Workload::new("shop/api", [3, 0, 0], 400).in_same_zone());
    let report = recommend(&cluster(&[], &[api]), "");
    assert_ne!(report["services"][0]["reason"], "hints on open connections");
    assert_eq!(
        report["comparison"]["plan"]["atRiskByConnections"],
        json!([])
    );
}

#[test]
fn the_field_is_enough_only_if_every_service_is_known_to_be_safe() {
    const ENOUGH: &str = "PreferSameZone is enough";
    let says_enough =
        |objects: &[Value]| in_one_line(&output(&cluster(objects, &[]), "")).contains(ENOUGH);
    assert!(says_enough(&quiet("shop/web").objects()));
    assert!(!says_enough(
        &Workload::new("shop/web", TWO_EACH, 600).objects()
    ));
    assert!(!says_enough(
        &Workload::new("shop/web", TWO_EACH, 900).objects()
    ));
    assert!(!says_enough(&loaded("shop/web").without_probe().objects()));
    assert!(!says_enough(
        &Workload::new("shop/idle", TWO_EACH, 0).objects()
    ));
    assert!(!says_enough(
        &Workload::new("shop/busy", [1; 3], 900).objects()
    ));
    let mut one_thread = Workload::new("shop/web", TWO_EACH, 800).objects();
    for pod in one_thread.iter_mut().filter(|it| it["kind"] == "Pod") {
        pod["spec"]["containers"][0]["resources"]["limits"]["cpu"] = "4".into();
    }
    assert!(!says_enough(&one_thread));
    let mut unsampled = quiet("shop/web").objects();
    unsampled.retain(|it| it["kind"] != "PodMetrics");
    assert!(!says_enough(&unsampled));
}

/// Eighty Services of many kinds in four Namespaces, with kube-proxy and an Ingress. If they are
/// `rolled_out`, the Namespaces have the annotation, and the slices the decided hints.
fn company(rolled_out: bool) -> (Folder, Vec<Series>) {
    let proxy = json!({"name": "kube-proxy", "image": "kube-proxy:v1.37.0"});
    let mut others = vec![resets::agent("kube-proxy", &proxy)];
    others.push(json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
        "metadata": {"name": "front", "namespace": "shop"},
        "spec": {"defaultBackend": {"service": {"name": "app0"}}},
    }));
    let namespaces = ["shop", "search", "payments", "media"];
    for name in namespaces {
        let namespace =
            json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}});
        others.push(namespace.annotated("zonewise.dev/heuristic", rolled_out.then_some("Overlap")));
    }
    let dice = &mut Dice(7);
    let mut workloads = Vec::new();
    let mut series = Vec::new();
    for number in 0..80 {
        let key = format!("{}/app{number}", namespaces[number % 4]);
        let pods = dice.pick(&[[2, 2, 2], [3, 3, 3], [3, 2, 1], [1, 1, 1], [1, 0, 0]]);
        let mut workload = Workload::new(&key, pods, dice.pick(&[80, 150, 300, 450, 600]));
        match number % 10 {
            1 | 2 => workload = grpc(workload),
            3 => workload = workload.without_probe(),
            4 => workload = workload.in_same_zone(),
            5 => workload = workload.merged(&json!({"spec": {"sessionAffinity": "ClientIP"}})),
            _ if rolled_out && number > 0 && pods[2] > 0 => {
                workload = workload.storing(actions::EVEN_WEIGHTS, "spread=0");
            }
            _ => {}
        }
        for pod in 0..workload.pods.len() {
            let name = format!("{}-p{pod}", workload.name());
            series.extend(cadvisor(workload.namespace(), &name, 1e6));
        }
        workloads.push(workload);
    }
    if rolled_out {
        let decided = cluster(&others, &workloads).run("explain -A -o slices -f a");
        let slices: Vec<Value> = serde_saphyr::from_multiple(stdout(&decided)).unwrap();
        for workload in &mut workloads {
            workload.take_hints(&slices);
        }
    }
    (cluster(&others, &workloads), series)
}

#[test]
fn the_report_on_eighty_services_is_as_recorded() {
    let reports = [false, true].map(|rolled_out| output(&company(rolled_out).0, ""));
    let path = "tests/process/golden/eighty-services-text.txt";
    assert_generated(
        path,
        &reports.join("\n=== After the rollout ===\n"),
        "golden-reports",
    );
    for report in reports {
        assert!(report.lines().count() <= 40, "{report}");
    }
}

#[test]
fn with_dollars_the_report_on_eighty_services_fits_a_screen() {
    let (before, series) = company(false);
    let Some(prometheus) = Prometheus::with(&series).start() else {
        return;
    };
    let flag = format!("--prometheus-url {}", prometheus.url());
    for folder in [before, company(true).0] {
        let report = output(&folder, &flag);
        assert!(report.lines().count() <= 40, "{report}");
        assert!(report.contains("COST/MO"), "{report}");
    }
}

#[test]
fn the_costs_agree_with_plain_arithmetic() {
    // Half of a pod's bytes are its own Service's.
    let series = (0..6).flat_map(|pod| cadvisor("shop", &format!("web-p{pod}"), 2e6));
    let Some(prometheus) = Prometheus::with(&Vec::from_iter(series)).start() else {
        return;
    };
    let folder = cluster(&[], &[Workload::new("shop/web", [3, 3, 0], 100)]);
    let report = recommend(&folder, &format!("--prometheus-url {}", prometheus.url()));
    for (choice, crossing) in [("today", 2.0 / 3.0), ("preferSameZone", 1.0 / 3.0)] {
        let found = report["comparison"][choice]["monthlyCost"]
            .as_f64()
            .unwrap();
        let truth = 6e6 * A_MONTH * crossing;
        assert!(
            (found / truth - 1.0).abs() < 0.01,
            "{choice}: {found} is not {truth}"
        );
    }
}

#[test]
fn protection_has_a_line_of_its_own_and_no_saving_is_negative() {
    // The net spreads the traffic, so a third stays in zone, and not all.
    let web = Workload::new("shop/web", TWO_EACH, 600)
        .in_same_zone()
        .with_even_hints();
    let web = web.storing(actions::EVEN_WEIGHTS, "spread=100,need=6,by=net");
    let series = (0..6).flat_map(|pod| cadvisor("shop", &format!("web-p{pod}"), 2e6));
    let Some(prometheus) = Prometheus::with(&Vec::from_iter(series)).start() else {
        return;
    };
    let folder = cluster(&[], &[web]);
    let flag = format!("--prometheus-url {}", prometheus.url());
    let truth = 6e6 * A_MONTH * 2.0 / 3.0;
    let advised = recommend(&folder, &flag)["comparison"]["protectionCost"]["dollars"].take();
    let explained =
        folder.report(&format!("-A -f a {flag}"))["traffic"]["monthlyProtectionCost"].take();
    for found in [advised, explained] {
        assert!(
            (found.as_f64().unwrap() / truth - 1.0).abs() < 0.01,
            "{found}"
        );
    }
    let report = output(&folder, &flag);
    assert!(report.contains("Protection costs $210 a month"), "{report}");
    assert!(!report.contains("save -$"), "{report}");
}
