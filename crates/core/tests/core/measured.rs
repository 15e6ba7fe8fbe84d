//! Reports on measured load, from files.

use std::path::Path;

use serde_json::{Value, json};
use zonewise_files::{Input, Objects};
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::settings::{Settings, WeightsFrom};
use zonewise_load::Utilizations;
use zonewise_report::{
    Condition, Depth, Filter, Report, Reporter, ServiceReport, Sort, SourceObjects, measure_once,
};

use crate::builders::{self, Build as _, endpoint, node, slice};
use crate::reports::pasted;

const ZONES: [&str; 3] = ["a", "b", "c"];
const HEURISTIC: &str = "zonewise.dev/heuristic";
const WEIGHTS: &str = "zonewise.dev/weights";
const SKEWED: [f64; 3] = [0.75, 0.25, 0.0];
/// The pods of every zone have work.
const UNEVEN: [f64; 3] = [0.6, 0.2, 0.2];

/// Three zones with these CPUs, and the `PreferSameZone` Service `shop/web` with these pods and Kubernetes' hints.
fn cluster(cpus: [u32; 3], pods: [usize; 3], annotations: &Value) -> Objects {
    let node = |(zone, cpu)| node(zone, zone, cpu);
    let zones = ZONES.iter().zip(pods);
    let zones = zones.flat_map(|(zone, pods)| std::iter::repeat_n(zone, pods));
    let endpoints = zones.zip(1..).map(|(zone, number)| {
        let endpoint = endpoint(format!("10.0.0.{number}")).in_zone(zone);
        endpoint.hinted([zone]).of_pod(format!("web-{number}"))
    });
    let web = builders::service("web").annotations(annotations);
    Objects {
        namespaces: Vec::new(),
        nodes: ZONES.into_iter().zip(cpus).map(node).collect(),
        services: vec![web.distribution("PreferSameZone")],
        slices: vec![slice("web-1", "web", endpoints).by_controller()],
    }
}

fn even(annotations: &Value) -> Objects {
    cluster([8; 3], [4; 3], annotations)
}

/// The PodMetrics that follow if the zones send `demand` through the stored hints, as kube-proxy would.
fn metrics(objects: &Objects, demand: [f64; 3]) -> Vec<Value> {
    let endpoints = objects.slices[0]["endpoints"].as_array().unwrap();
    let mut cores = vec![0.0; endpoints.len()];
    for (zone, demand) in ZONES.iter().zip(demand) {
        let hints = |index: &usize| endpoints[*index]["hints"]["forZones"].as_array();
        let serves =
            |index: &usize| hints(index).is_some_and(|it| it.contains(&json!({"name": zone})));
        let mut used: Vec<usize> = (0..endpoints.len()).filter(serves).collect();
        if used.is_empty() {
            used.extend(0..endpoints.len());
        }
        let each = demand / f64::from(u32::try_from(used.len()).unwrap());
        for index in used {
            cores[index] += each;
        }
    }
    let item = |(endpoint, cores): (&Value, f64)| {
        json!({"kind": "PodMetrics", "metadata": {"name": endpoint["targetRef"]["name"], "namespace": "shop"},
            "timestamp": "2020-01-01T12:00:00Z", "window": "15s",
            "containers": [{"usage": {"cpu": format!("{:.0}n", cores * 1e9)}}]})
    };
    endpoints.iter().zip(cores).map(item).collect()
}

/// The weights follow the load, as with the chart's defaults.
fn with_reporter<T>(
    objects: &Objects,
    metrics: &[Value],
    build: impl FnOnce(Reporter<'_>) -> T,
) -> T {
    let items = [metrics, &objects.nodes, &objects.services, &objects.slices].concat();
    let input = Input::parse(Path::new("cluster.json"), &json!(items).to_string()).unwrap();
    let writer = input.objects.load(StoreRules::default(), crate::now());
    let (cluster, settings) = (
        writer.cluster(),
        Settings {
            weights_from: WeightsFrom::Load,
            ..Settings::default()
        },
    );
    let cpu = Utilizations::default();
    let loads = measure_once(&cluster, &settings, input.sampling.as_ref(), &cpu);
    build(Reporter {
        source: Some(&SourceObjects::of_files(&input)),
        loads: &|service| loads.get(service).cloned(),
        cpu: &cpu,
        ..Reporter::new(&cluster, &settings, Depth::Remedies)
    })
}

fn report(objects: &Objects, metrics: &[Value]) -> Report {
    with_reporter(objects, metrics, |it| {
        it.full(&Filter::default(), Sort::Overload)
    })
}

fn lasting(objects: &Objects, demand: [f64; 3]) -> ServiceReport {
    with_reporter(objects, &metrics(objects, demand), |it| {
        it.records_of_lasting_overload("shop/web").remove(0)
    })
}

fn web(objects: &Objects, demand: [f64; 3]) -> ServiceReport {
    report(objects, &metrics(objects, demand))
        .services
        .remove(0)
}

fn measured(objects: &Objects, metrics: &[Value]) -> Value {
    json!(report(objects, metrics))["services"][0]["measured"].take()
}

/// The objects once zonewise has written its decision.
fn decided(mut objects: Objects) -> Objects {
    objects.slices = report(&objects, &[]).services.remove(0).stored;
    objects
}

fn kinds(service: &ServiceReport) -> Vec<&str> {
    service.load_remedies.iter().map(|it| &*it.kind).collect()
}

#[track_caller]
fn assert_near(actual: &Value, expected: f64) {
    let is_near = actual
        .as_f64()
        .is_some_and(|it| (it - expected).abs() < 0.03);
    assert!(is_near, "{actual} is not {expected}");
}

#[test]
fn the_hints_of_kubernetes_reveal_the_demand() {
    let objects = even(&json!({}));
    assert_eq!(measured(&objects, &[]), Value::Null);
    let report = json!(report(&objects, &metrics(&objects, SKEWED)));
    let web = &report["services"][0];
    let measured = &web["measured"];
    // By the nodes' CPU, these hints look even. That is only a guess, so the report leaves it out.
    assert_eq!(web["now"]["worstOverload"], Value::Null);
    assert_near(&measured["worstOverload"], 1.25);
    for (index, (zone, share)) in ZONES.iter().zip(SKEWED).enumerate() {
        assert_near(&measured["weights"][zone], share);
        assert_near(&measured["zones"][index]["plannedShare"], 1.0 / 3.0);
        assert_near(&measured["zones"][index]["overload"], share * 3.0 - 1.0);
    }
    assert_eq!(measured["why"], Value::Null);
    assert_eq!(
        [
            &measured["oneSample"],
            &measured["overloaded"],
            &web["problem"]
        ],
        [true; 3]
    );
    assert_eq!(report["totals"]["measured"]["overloaded"], 1);
}

#[test]
fn an_outlier_is_named_with_its_true_load() {
    let objects = even(&json!({}));
    let mut metrics = metrics(&objects, [1.0; 3]);
    metrics[5]["containers"][0]["usage"]["cpu"] = "2".into();
    let measured = measured(&objects, &metrics);
    assert_near(&measured["worstOverload"], 77.0 / 19.0);
    assert_eq!(measured["hottestPod"], "web-6");
    assert_eq!(
        (&measured["outliers"], &measured["hottestIsOutlier"]),
        (&json!(1), &json!(true))
    );
}

#[test]
fn the_message_counts_the_outliers_beside_the_busiest_pod() {
    let objects = even(&json!({}));
    let mut metrics = metrics(&objects, [1.0; 3]);
    metrics[0]["containers"][0]["usage"]["cpu"] = "1".into();
    metrics[5]["containers"][0]["usage"]["cpu"] = "2".into();
    let measured = measured(&objects, &metrics);
    assert_eq!(measured["outliers"], 2);
    let message = measured["message"].as_str().unwrap();
    assert!(message.contains("It and 1 other pod are"), "{message}");
}

#[test]
fn a_sample_must_begin_after_the_last_change_that_a_slice_reveals() {
    const TRIGGER: &str = "endpoints.kubernetes.io/last-change-trigger-time";
    let reason = |metadata: Value| {
        let mut objects = even(&json!({}));
        json_patch::merge(&mut objects.slices[0]["metadata"], &metadata);
        measured(&objects, &metrics(&objects, SKEWED))["reason"].take()
    };
    // The samples begin at 11:59:45. New pods also need time to warm up.
    for (time, new_pods, new_hints) in [
        ("11:59:00", false, false),
        ("11:59:30", true, false),
        ("11:59:50", true, true),
    ] {
        let time = format!("2020-01-01T{time}Z");
        for (metadata, is_recent) in [
            (json!({"creationTimestamp": time}), new_pods),
            (json!({"annotations": {TRIGGER: time}}), new_pods),
            (
                json!({"annotations": {WEIGHTS: format!("{time} a=1")}}),
                new_hints,
            ),
            (json!({"managedFields": [{"time": time}]}), new_hints),
        ] {
            assert_eq!(
                reason(metadata.clone()),
                json!(is_recent.then_some("RecentChange")),
                "{metadata}"
            );
        }
    }
}

#[test]
fn nothing_is_measured_without_nodes_or_kube_proxy() {
    let (mut headless, mut lacking) = (even(&json!({})), even(&json!({})));
    headless.services[0]["spec"]["clusterIP"] = "None".into();
    lacking.nodes.clear();
    for (objects, reason) in [(headless, "NoHints"), (lacking, "IncompleteInput")] {
        let measured = measured(&objects, &metrics(&objects, SKEWED));
        assert_eq!(measured["reason"], reason);
        assert!(measured["why"].is_string());
        assert!(
            ["worstOverload", "weights", "hottestPod"]
                .iter()
                .all(|key| measured[key].is_null())
        );
    }
}

#[test]
fn learned_weights_end_the_overload_with_the_promised_result() {
    for pods in [[4; 3], [1; 3]] {
        let mut objects = cluster([8; 3], pods, &json!({HEURISTIC: "Overlap"}));
        let before = lasting(&objects, UNEVEN);
        assert_eq!(kinds(&before)[0], "Learning");
        assert!(before.remedies.is_empty());

        let learned = "2020-01-01T00:00:00Z a=60,b=20,c=20";
        objects.slices[0]["metadata"]["annotations"][WEIGHTS] = learned.into();
        let after = web(&decided(objects), UNEVEN);
        let overload = after.row.measured_overload().unwrap_or(0.0);
        assert!(overload <= 0.25, "{pods:?}: {overload}");
        assert_near(
            &json!(before.load_remedies[0].result.worst_overload),
            overload,
        );
    }
}

#[test]
fn the_verdict_gives_a_shell_command_that_evens_the_load() {
    let objects = even(&json!({HEURISTIC: "Overlap"}));
    let verdict = web(&objects, UNEVEN).verdict.unwrap();
    assert_eq!(verdict.state, Condition::HintsOverload);

    let evened = decided(pasted(&verdict.command.unwrap(), objects));
    let loads = metrics(&evened, UNEVEN);
    assert!(
        loads
            .iter()
            .all(|it| it["containers"] == loads[0]["containers"])
    );
}

#[test]
fn a_planned_overload_is_no_problem_if_the_measured_load_is_even() {
    let objects = cluster([32, 8, 8], [4; 3], &json!({}));
    let by_cpu = report(&objects, &[]).services.remove(0);
    assert!(by_cpu.row.problem);

    let service = web(&objects, [1.0; 3]);
    assert!(!service.row.problem && service.row.placement.is_none());
    assert!(service.remedies.is_empty() && service.placement_steps.is_empty());
}
