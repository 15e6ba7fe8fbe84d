//! `explain`, `recommend`, the status API and the metrics agree on random clusters.
//!
//! The zones have equal capacity, so the share in zone has a true value that a few lines compute.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::binary::{Serve, Setup, stdout};
use crate::builders::{Build as _, endpoint, node, service, slice};
use crate::dice::Dice;
use crate::dumps::{Folder, documents};
use crate::prometheus_server::{Prometheus, cadvisor};
use crate::wait::eventually;

const ZONES: [&str; 3] = ["a", "b", "c"];
const SEEDS: u64 = 8;
const SERVICES: usize = 16;
/// `serve --from-files` has no safe start.
const EXPLAIN: &str = "-f cluster -A --safe-start=false";
const PRICE: f64 = 0.02;

struct Pod {
    zone: &'static str,
    millicores: usize,
    is_dead: bool,
}

struct Workload {
    namespace: &'static str,
    name: String,
    service: Value,
    pods: Vec<Pod>,
    /// Whether each pod is hinted for its own zone.
    has_hints: bool,
    /// Whether an Ingress names it.
    bypasses_hints: bool,
    is_dual_stack: bool,
    /// What each pod sends and receives in a second.
    bytes: f64,
}

impl Workload {
    fn draw(dice: &mut Dice, number: usize) -> Self {
        let name = format!("app{number}");
        let plain = service(&name).annotated("zonewise.dev/cpu-capacity", "1");
        let same_zone = plain.clone().distribution("PreferSameZone");
        let (service, is_usually_hinted) = match dice.below(7) {
            // In the Namespace with Overlap, the rules skip it.
            0 => (plain.with("/spec/sessionAffinity", "ClientIP"), false),
            1 => (plain.mode("Auto"), true),
            2 | 3 => (plain.mode("zonewise.dev/Overlap"), true),
            4 => (same_zone, true),
            5 => (same_zone.annotated("zonewise.dev/safety-net", "true"), true),
            _ => (
                plain.mode("Auto").annotated("zonewise.dev/mode", "Off"),
                false,
            ),
        };
        let bypasses_hints = dice.one_in(8);

        let millicores = dice.pick(&[
            [200; 3],
            [400, 100, 100],
            [990, 850, 850],
            [990, 300, 300],
            [980; 3],
        ]);
        let in_each_zone = 1 + dice.below(3);
        let mut pods = Vec::new();
        for (zone, millicores) in ZONES.into_iter().zip(millicores) {
            for _ in 0..in_each_zone + usize::from(dice.one_in(8)) {
                pods.push(Pod {
                    zone,
                    millicores,
                    is_dead: false,
                });
            }
        }
        if in_each_zone > 1 && dice.one_in(6) {
            pods.last_mut().unwrap().is_dead = true;
        }
        let namespace = dice.pick(&["shop", "bank"]);
        Self {
            service,
            has_hints: is_usually_hinted != dice.one_in(8),
            namespace,
            name,
            pods,
            bypasses_hints,
            is_dual_stack: dice.one_in(5),
            bytes: dice.pick(&[1e5, 1e6, 3e6]),
        }
    }

    fn objects(&self) -> Vec<Value> {
        let mut objects = vec![self.service.clone()];
        let mut endpoints = Vec::new();
        for (number, pod) in self.pods.iter().enumerate() {
            let name = format!("{}-x{number}", self.name);
            let mut one = endpoint(format!("10.0.1.{number}")).in_zone(pod.zone);
            one = one.on_node(if pod.is_dead { "lost" } else { pod.zone });
            if self.has_hints {
                one = one.hinted([pod.zone]);
            }
            endpoints.push(one.of_pod(&name));
            objects.push(json!({
                "kind": "PodMetrics",
                "metadata": {"name": name},
                "timestamp": "2026-01-01T01:00:00Z",
                "window": "15s",
                "containers": [{"name": "app", "usage": {"cpu": format!("{}m", pod.millicores)}}],
            }));
        }
        if self.is_dual_stack {
            let mut endpoints = endpoints.clone();
            for (number, it) in endpoints.iter_mut().enumerate() {
                it["addresses"] = json!([format!("fd00::{}", number + 1)]);
            }
            let slice = slice(format!("{}-v6", self.name), &self.name, endpoints);
            objects.push(slice.with("/addressType", "IPv6").by_controller());
        }
        objects.push(slice(&self.name, &self.name, endpoints).by_controller());
        if self.bypasses_hints {
            objects.push(json!({
                "apiVersion": "networking.k8s.io/v1",
                "kind": "Ingress",
                "metadata": {"name": self.name},
                "spec": {"defaultBackend": {"service": {"name": self.name}}},
            }));
        }
        for object in &mut objects {
            *object = object.take().in_namespace(self.namespace);
        }
        objects
    }
}

/// Weighs each Service by its CPU. Without hints that the clients follow, a third stays in zone.
fn true_in_zone<'a>(workloads: impl Iterator<Item = &'a Workload>) -> f64 {
    let (mut all, mut in_zone) = (0.0, 0.0);
    for workload in workloads {
        let millicores: usize = workload.pods.iter().map(|it| it.millicores).sum();
        let cpu = f64::from(u32::try_from(millicores).unwrap());
        let is_local = workload.has_hints && !workload.bypasses_hints;
        all += cpu;
        in_zone += if is_local { cpu } else { cpu / 3.0 };
    }
    in_zone / all
}

fn objects(workloads: &[Workload]) -> Vec<Value> {
    let mut objects = Vec::from(ZONES.map(|zone| node(zone, zone, 4)));
    objects.push(node("lost", "c", 4).readiness("Unknown"));
    let bank = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "bank"}});
    objects.push(bank.annotated("zonewise.dev/heuristic", "Overlap"));
    objects.extend(workloads.iter().flat_map(Workload::objects));
    objects
}

fn draw(seed: u64) -> Vec<Workload> {
    let dice = &mut Dice(seed);
    (0..SERVICES).map(|it| Workload::draw(dice, it)).collect()
}

/// A replica with the chart's defaults.
fn setup(text: &str) -> Setup {
    let setup = Setup::new().cluster(text).flag("--weights-from", "load");
    setup.variable("ZONEWISE_SAFETY_NET", "true")
}

fn by_name(report: &Value, pointer: &str) -> BTreeMap<String, Value> {
    let services = report["services"].as_array().unwrap().iter();
    let entry = |it: &Value| {
        let value = it.pointer(pointer).cloned().unwrap_or_default();
        (it["name"].as_str().unwrap().to_owned(), value)
    };
    services.map(entry).collect()
}

fn names(report: &Value) -> BTreeSet<String> {
    by_name(report, "").into_keys().collect()
}

#[track_caller]
fn assert_close(found: &Value, expected: f64, what: &str) {
    let found = found.as_f64().unwrap_or_else(|| panic!("{what}: {found}"));
    assert!(
        (found - expected).abs() < 1e-6,
        "{what}: {found} is not {expected}"
    );
}

fn api(serve: &Serve, path: &str) -> Value {
    serve.status().get(&format!("/api/v1/{path}")).json()
}

/// Returns the verdicts that the cluster has.
async fn play(seed: u64) -> BTreeSet<String> {
    let workloads = draw(seed);
    let text = documents(&objects(&workloads));
    let folder = Folder::with("cluster", &text);
    let serve = setup(&text).start();
    let explained = folder.report(EXPLAIN);

    // 1. The verdict decides which rows are problems.
    let verdicts = by_name(&explained, "/verdict/state");
    let is_problem = |state: &Value| state != "Healthy" && state != "NotMeasured";
    let problems = verdicts.iter().filter(|(_, state)| is_problem(state));
    let problems: BTreeSet<String> = problems.map(|(name, _)| name.clone()).collect();
    let listed = folder.report(&format!("{EXPLAIN} --problems"));
    assert_eq!(names(&listed), problems, "seed {seed}");
    assert_eq!(explained["totals"]["problems"], problems.len());

    // 2. The replica has the same verdicts, rows and totals, once it has measured all Services.
    eventually("the replica has the totals of explain", async || {
        let totals = api(&serve, "summary")["totals"].take();
        if totals == explained["totals"] {
            return Ok(());
        }
        Err(format!(
            "seed {seed}: {totals} is not {}",
            explained["totals"]
        ))
    })
    .await;
    let records = api(&serve, "services?detail=full");
    assert_eq!(
        by_name(&records, "/verdict"),
        by_name(&explained, "/verdict"),
        "seed {seed}"
    );
    assert_eq!(
        names(&api(&serve, "services?problems=true")),
        problems,
        "seed {seed}"
    );

    // 3. So have the metrics.
    let metrics = serve.metrics();
    let stored = metrics.values("zonewise_planned_in_zone_ratio", &[("hints", "stored")]);
    assert_close(
        &json!(stored[0]),
        true_in_zone(workloads.iter()),
        "the metric",
    );
    let counted = metrics.count("zonewise_services_with_problems", &[]);
    assert_eq!(counted, problems.len() as u64, "seed {seed}");

    // 4. Each interface has the true share in zone of a Namespace.
    for namespace in ["shop", "bank"] {
        let truth = true_in_zone(workloads.iter().filter(|it| it.namespace == namespace));
        let selection = format!("-f cluster -n {namespace}");
        let advice = folder.run(&format!("recommend -o json {selection}"));
        let advice: Value = serde_json::from_str(stdout(&advice)).unwrap();
        let page = api(&serve, &format!("services?namespace={namespace}"));
        for (what, share) in [
            (
                "explain",
                &folder.report(&selection)["totals"]["now"]["inZoneShare"],
            ),
            ("recommend", &advice["totals"]["inZone"]["now"]),
            ("the status API", &page["totals"]["now"]["inZoneShare"]),
        ] {
            assert_close(share, truth, &format!("seed {seed}, {namespace}, {what}"));
        }
        for (name, reason) in by_name(&advice, "/reason") {
            let is_contradicted = reason == "fine as it is" && problems.contains(&name);
            assert!(
                !is_contradicted,
                "seed {seed}: {name} is {}",
                verdicts[&name]
            );
        }
    }

    // 5. `recommend` and the page have the same saving.
    let advice = folder.run("recommend -o json -f cluster");
    let advice: Value = serde_json::from_str(stdout(&advice)).unwrap();
    let saved = advice["savings"]["total"]["now"]["inZone"]
        .as_f64()
        .unwrap();
    assert_close(
        &api(&serve, "savings")["total"]["now"]["inZone"],
        saved,
        "the saving",
    );
    verdicts.values().map(Value::to_string).collect()
}

#[tokio::test]
async fn all_interfaces_have_the_same_verdicts_counts_and_totals() {
    let mut seen = BTreeSet::new();
    for seed in 0..SEEDS {
        seen.extend(play(seed).await);
    }
    assert!(seen.len() >= 5, "the clusters have only {seen:?}");
}

#[test]
fn a_folder_with_a_file_for_each_object_reads_like_one_file() {
    for seed in 0..2 {
        let objects = objects(&draw(seed));
        let folder = Folder::with("cluster", documents(&objects));
        for (number, object) in objects.iter().enumerate() {
            folder.add(&format!("parts/{number:03}.json"), object.to_string());
        }
        let [whole, parts] = ["cluster", "parts"].map(|it| folder.report(&format!("-A -f {it}")));
        assert!(
            by_name(&whole, "/category")
                .values()
                .any(|it| it == "Hinted")
        );
        assert_eq!(parts["services"], whole["services"], "seed {seed}");
        assert_eq!(parts["totals"], whole["totals"], "seed {seed}");
    }
}

#[tokio::test]
async fn all_interfaces_have_the_same_cost() {
    for seed in 0..3 {
        let workloads = draw(seed);
        let mut series = Vec::new();
        for workload in &workloads {
            for number in 0..workload.pods.len() {
                let pod = format!("{}-x{number}", workload.name);
                series.extend(cadvisor(workload.namespace, &pod, workload.bytes));
            }
        }
        let Some(prometheus) = Prometheus::with(&series).start() else {
            return;
        };
        let text = documents(&objects(&workloads));
        let folder = Folder::with("cluster", &text);
        let url = prometheus.url();
        let setup = setup(&text).flag("--prometheus-url", url);
        let serve = setup.flag("--price-per-gb", PRICE.to_string()).start();

        let flags = format!("--prometheus-url {url} --price-per-gb {PRICE}");
        let explained = folder.report(&format!("{EXPLAIN} {flags}"));
        let cost = explained["totals"]["traffic"]["monthlyCost"]["now"].as_f64();
        let cost = cost.unwrap();
        assert!(cost > 0.0);
        let is_near = |other: &Value| {
            other
                .as_f64()
                .is_some_and(|it| (it / cost - 1.0).abs() < 0.005)
        };

        let advice = folder.run(&format!("recommend -o json -f cluster {flags}"));
        let advice: Value = serde_json::from_str(stdout(&advice)).unwrap();
        let advised = &advice["totals"]["monthlyCost"]["now"];
        assert!(is_near(advised), "seed {seed}: {advised} is not {cost}");
        eventually("the replica has the cost of explain", async || {
            let served = api(&serve, "summary")["totals"]["traffic"]["monthlyCost"]["now"].take();
            if is_near(&served) {
                return Ok(());
            }
            Err(format!("seed {seed}: {served} is not {cost}"))
        })
        .await;
    }
}
