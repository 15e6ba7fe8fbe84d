//! Times one large Service in each of [`STATES`], as CPU time. The tasks:
//!
//! - `review`: answers the write of a slice in which one pod stops being ready
//! - `resubmit`: answers the write of an unchanged slice
//! - `evaluate`: the controller's check of all slices
//! - `explain`: the Service's full record, with remedies

use std::cell::LazyCell;
use std::collections::HashSet;
use std::hint::black_box;
use std::sync::Arc;
use std::time::Duration;

use criterion::{BenchmarkId, Criterion, SamplingMode};
use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::settings::Settings;
use zonewise_hints::webhook::mutate::mutate;
use zonewise_report::{Depth, Filter, Report, Reporter};
use zonewise_server::controller::evaluation::evaluate;

use super::{SERVICE, SLICE_SIZE, ZONES, load, objects_with, slices};

const TOPOLOGY_MODE: &str = "service.kubernetes.io/topology-mode";
const ZONE_WEIGHTS: &str = "zonewise.dev/zone-weights";

type Edit = fn(&mut Objects);

/// A name, a change before the slices get their hints, and a change after that.
const STATES: [(&str, Edit, Edit); 13] = [
    ("at_rest", |_| (), |_| ()),
    ("no_hints", |_| (), |it| strip(&mut it.slices)),
    (
        "half_hinted",
        |_| (),
        |it| {
            let half = it.slices.len() / 2;
            strip(&mut it.slices[half..]);
        },
    ),
    (
        "breach",
        |_| (),
        |it| annotate(it, ZONE_WEIGHTS, "zone-a=1,zone-b=2,zone-c=1"),
    ),
    (
        "duplicate",
        |_| (),
        |it| {
            let last = it.slices.last().expect("there are slices");
            it.slices[0]["endpoints"][1]["addresses"] = last["endpoints"][0]["addresses"].clone();
        },
    ),
    (
        "different_ports",
        |it| {
            for slice in it.slices.iter_mut().step_by(2) {
                let ports = slice["ports"].as_array_mut().expect("it is a list");
                ports.push(json!({"name": "grpc", "port": 9090}));
            }
        },
        |_| (),
    ),
    (
        "terminating",
        |it| it.slices[0]["endpoints"][1]["conditions"]["terminating"] = true.into(),
        |_| (),
    ),
    (
        "no_zone_field",
        |it| {
            let endpoint = &mut it.slices[0]["endpoints"][3];
            endpoint["zone"].take();
            endpoint["nodeName"] = it.nodes[0]["metadata"]["name"].clone();
        },
        |_| (),
    ),
    ("regions", |it| split_off(it, "zone-c"), |_| ()),
    (
        "regions_one_empty",
        |it| {
            split_off(it, "zone-c");
            for endpoint in endpoints(&mut it.slices).filter(|it| it["zone"] == "zone-c") {
                endpoint["zone"] = "zone-a".into();
            }
        },
        |_| (),
    ),
    (
        "regions_idle_zone",
        |it| {
            split_off(it, "zone-c");
            select(it, "Auto");
            annotate(it, ZONE_WEIGHTS, "zone-a=2,zone-c=1");
        },
        |_| (),
    ),
    (
        "regions_idle_zone_named",
        |it| {
            split_off(it, "zone-c");
            annotate(it, ZONE_WEIGHTS, "zone-a=2,zone-c=1");
        },
        |_| (),
    ),
    (
        "regions_overlap_search",
        |it| {
            split_off(it, "zone-a");
            select(it, "Overlap");
            annotate(it, ZONE_WEIGHTS, "zone-a=100,zone-b=1,zone-c=1");
            for (number, endpoint) in endpoints(&mut it.slices).enumerate() {
                let zone = if number < 1000 { 1 + number % 3 / 2 } else { 0 };
                endpoint["zone"] = ZONES[zone].into();
            }
        },
        |_| (),
    ),
];

pub fn time(criterion: &mut Criterion) {
    for (name, before, after) in STATES {
        let sizes: &[usize] = match name {
            "at_rest" => &[12, 100, 1000, 4000, 10_000, 40_000],
            _ => &[4000, 40_000],
        };
        for &size in sizes {
            let service = LazyCell::new(|| Large::new(size, before, after));
            for (task, run) in TASKS {
                let mut group = criterion.benchmark_group(format!("large_{task}"));
                group.sample_size(10).sampling_mode(SamplingMode::Flat);
                group.bench_function(BenchmarkId::new(name, size), |bencher| {
                    let service: &Large = &service;
                    bencher.iter_custom(|times| {
                        let start = cpu_time();
                        (0..times).for_each(|_| run(service));
                        cpu_time().saturating_sub(start)
                    });
                });
            }
        }
    }
}

type Task = fn(&Large);

const TASKS: [(&str, Task); 4] = [
    ("review", |it| it.answer(&it.review)),
    ("resubmit", |it| it.answer(&it.resubmission)),
    ("evaluate", |it| {
        let evaluation = evaluate(&it.cluster, &it.settings, SERVICE, &HashSet::new());
        black_box(evaluation.expect("nothing panics"));
    }),
    ("explain", |it| {
        black_box(Reporter::new(&it.cluster, &it.settings, Depth::Remedies).records(SERVICE));
    }),
];

struct Large {
    cluster: Arc<Cluster>,
    settings: Settings,
    review: String,
    resubmission: String,
}

impl Large {
    fn new(size: usize, before: Edit, after: Edit) -> Self {
        let settings = Settings::default();
        let mut objects = objects_with(slices(size, SLICE_SIZE, |_| None));
        before(&mut objects);
        let mut report = Report::new(&load(&objects), &settings, &objects, &Filter::default());
        let service = report.services.remove(0);
        assert_eq!(service.row.reason, None);
        objects.slices = service.stored;
        after(&mut objects);
        let stored = &objects.slices[0];
        // The EndpointSlice controller sends no hints.
        let mut changed = [stored.clone()];
        strip(&mut changed);
        changed[0]["endpoints"][0]["conditions"]["ready"] = false.into();
        Self {
            cluster: load(&objects),
            settings,
            review: update(&changed[0], stored),
            resubmission: update(stored, stored),
        }
    }

    fn answer(&self, body: &str) {
        let answer = mutate(body.as_bytes(), &self.cluster, &self.settings);
        let reason = answer.expect("it is a review").reason;
        assert!(["", "SiblingsOutOfStep"].contains(&reason), "{reason}");
    }
}

fn update(slice: &Value, old: &Value) -> String {
    let kind = json!({"group": "discovery.k8s.io", "version": "v1", "kind": "EndpointSlice"});
    let request =
        json!({"uid": "1", "kind": kind, "operation": "UPDATE", "object": slice, "oldObject": old});
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request})
        .to_string()
}

fn endpoints(slices: &mut [Value]) -> impl Iterator<Item = &mut Value> {
    let lists = slices.iter_mut().map(|it| it["endpoints"].as_array_mut());
    lists.flatten().flatten()
}

fn strip(slices: &mut [Value]) {
    for endpoint in endpoints(slices).filter_map(Value::as_object_mut) {
        endpoint.remove("hints");
    }
}

fn annotate(objects: &mut Objects, key: &str, value: &str) {
    objects.services[0]["metadata"]["annotations"][key] = value.into();
}

/// Selects a heuristic without `topology-mode: Auto`, so that hints need not name every zone.
fn select(objects: &mut Objects, heuristic: &str) {
    let annotations = objects.services[0]["metadata"]["annotations"].as_object_mut();
    annotations.expect("it is a map").remove(TOPOLOGY_MODE);
    annotate(objects, "zonewise.dev/heuristic", heuristic);
}

/// Makes `zone` a region of its own.
fn split_off(objects: &mut Objects, zone: &str) {
    for node in &mut objects.nodes {
        let labels = &mut node["metadata"]["labels"];
        let is_apart = labels["topology.kubernetes.io/zone"] == zone;
        labels["topology.kubernetes.io/region"] = if is_apart { "west" } else { "east" }.into();
    }
}

/// How long this thread has run, so that other processes affect the results less.
fn cpu_time() -> Duration {
    // The kernel updates the figure when it schedules the thread.
    std::thread::yield_now();
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").expect("this is Linux");
    let nanoseconds = text.split(' ').next().and_then(|it| it.parse().ok());
    Duration::from_nanos(nanoseconds.expect("the first field is a number"))
}
