//! Tests measured load: what samples say, when they say nothing, and when the weights change.

mod busy;
mod confirmed;
mod failing;
mod few_pods;
mod full_pods;
mod harmless;
mod headroom;
mod learning;
mod loss;
mod own_changes;
mod readiness;
mod relief;
mod response;
mod safety_net;
mod savings;
mod scoreboard;
mod spare_cpu;
mod stalls;
mod start;
mod steps;
mod threads;
mod unequal_pods;
mod workers;
mod world;

use std::path::Path;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::store::{Cluster, StoreRules};
use zonewise_hints::cluster::usage::pod_metrics::IDLE_CORES;
use zonewise_hints::cluster::usage::samples::{Sample, Samples};
use zonewise_hints::settings::Settings;
use zonewise_load::{Fit, Measurement, Moment, NamespaceLoad, Silence};

use crate::builders::{self, Build as _, endpoint, node, service};

const MINUTE: SignedDuration = SignedDuration::from_mins(1);

/// The objects of a cluster with the Service shop/web.
#[derive(Clone)]
struct Scene {
    nodes: Vec<Value>,
    services: Vec<Value>,
    slices: Vec<Value>,
    namespace: Value,
}

impl Scene {
    /// `pods` lists each pod as its zone, then `>` and its hints if they differ from the zone: `a a c>ab b>`.
    fn new(pods: &str) -> Self {
        let mut scene = Self {
            nodes: ["a", "b", "c"].map(|zone| node(zone, zone, 4)).into(),
            services: Vec::new(),
            slices: Vec::new(),
            namespace: json!({"kind": "Namespace", "metadata": {"name": "shop"}}),
        };
        scene.add("web", pods);
        scene
    }

    /// Adds a Service whose weights follow its load. Its pods are named `p0`, `p1` and so on.
    fn add(&mut self, name: &str, pods: &str) {
        let annotations =
            json!({"zonewise.dev/heuristic": "Overlap", "zonewise.dev/weights-from": "load"});
        self.services.push(service(name).annotations(&annotations));
        self.slices.push(slice(name, "IPv4", pods));
    }

    fn cluster(&self) -> Arc<Cluster> {
        let mut objects = Objects::default();
        let all = self.nodes.iter().chain(&self.services).chain(&self.slices);
        for object in all.chain([&self.namespace]) {
            let text = object.to_string();
            objects.add_text(Path::new("test"), &text).unwrap();
        }
        let rules = StoreRules {
            own_namespace: Some("shop".into()),
            ..StoreRules::default()
        };
        objects.load(rules, crate::now()).cluster()
    }

    fn measure_at(&self, samples: &Samples, moment: Moment) -> Measurement {
        let (cluster, settings) = (self.cluster(), Settings::default());
        NamespaceLoad::new(&cluster, &settings, samples).measure("shop/web", moment)
    }

    fn measure(&self, millicores: &[f64]) -> Measurement {
        let (now, steady_since) = (crate::now(), None);
        self.measure_at(&samples(millicores, now), Moment { now, steady_since })
    }
}

fn slice(service: &str, address_type: &str, pods: &str) -> Value {
    let endpoints = pods.split(' ').enumerate().map(|(index, pod)| {
        let (zone, hints) = pod.split_once('>').unwrap_or((pod, pod));
        let address = match address_type {
            "IPv4" => format!("10.0.0.{index}"),
            _ => format!("fd00::{index}"),
        };
        let endpoint = endpoint(address).in_zone(zone).hinted(hints.chars());
        endpoint.of_pod(format!("p{index}"))
    });
    let name = format!("{service}-{address_type}").to_lowercase();
    builders::slice(name, service, endpoints).with("/addressType", address_type)
}

/// Samples of the minute before `to`. A negative value leaves a pod out.
fn samples(millicores: &[f64], to: Timestamp) -> Samples {
    let known = millicores.iter().enumerate().filter(|(_, it)| **it >= 0.0);
    let samples = known.map(|(index, millicores)| Sample {
        pod: format!("p{index}").into(),
        load: millicores / 1000.0,
        from: to - MINUTE,
        to,
        revision: None,
    });
    Samples::new(samples, IDLE_CORES)
}

#[track_caller]
fn assert_fit(fit: &Fit, overload: f64, shares: &[f64]) {
    let measured = fit.zones.iter().map(|zone| zone.share);
    let mut pairs = measured
        .zip(shares)
        .chain([(fit.worst_overload, &overload)]);
    assert!(
        pairs.all(|(it, right)| (it - right).abs() < 0.01),
        "{fit:?}"
    );
}

#[test]
fn pods_that_serve_one_zone_reveal_its_demand() {
    let fit = Scene::new("a a b b c c").measure(&[450., 450., 150., 150., 0., 0.]);
    let fit = fit.unwrap();
    assert_fit(&fit, 1.25, &[0.75, 0.25, 0.0]);
    let overloads = fit.zones.iter().map(|zone| (zone.overload * 20.0).round());
    assert!(overloads.eq([25.0, -5.0, -20.0]), "{fit:?}");
}

#[test]
fn a_pod_that_serves_two_zones_carries_both() {
    let mut scene = Scene::new("a a b a>ab");
    scene.nodes.pop();
    let fit = scene.measure(&[300., 300., 100., 400.]).unwrap();
    assert_fit(&fit, 400. / 275. - 1., &[9. / 11., 2. / 11.]);
}

#[test]
fn a_zone_that_uses_all_pods_keeps_its_share() {
    let fit = Scene::new("a b").measure(&[300., 100.]).unwrap();
    assert_fit(&fit, 0.5, &[7. / 12., 1. / 12., 4. / 12.]);
}

#[test]
fn equal_hints_reveal_no_demand() {
    let fit = Scene::new("a>abc b>abc").measure(&[120., 80.]).unwrap();
    assert!(!fit.reveals_demand);
    assert_fit(&fit, 0.2, &[1. / 3.; 3]);
}

#[test]
fn an_outlier_is_reported_in_full_and_moves_no_demand() {
    let scene = Scene::new("a a a b b c");
    let fit = scene.measure(&[90., 110., 900., 100., 100., 100.]).unwrap();
    assert_fit(&fit, 20. / 7., &[3. / 6., 2. / 6., 1. / 6.]);
    assert!((fit.zones[0].overload - 20. / 7.).abs() < 1e-9, "{fit:?}");
    assert_eq!((&*fit.hottest.name, fit.hottest.is_outlier), ("p2", true));
    assert_eq!(fit.outliers, 1);
}

#[test]
fn a_pod_is_an_outlier_only_above_one_and_a_half_times_each_peer() {
    let outliers = |pods, loads: &[f64]| Scene::new(pods).measure(loads).unwrap().outliers;
    assert_eq!(outliers("a a b", &[100., 149., 100.]), 0);
    assert_eq!(outliers("a a b", &[100., 151., 100.]), 1);
    assert_eq!(outliers("a a a b", &[10., 100., 100., 100.]), 0);
    assert_eq!(outliers("a a a a b", &[10., 100., 100., 100., 100.]), 0);
    assert_eq!(outliers("a a a a b", &[100., 100., 400., 400., 100.]), 0);
}

#[test]
fn two_busy_pods_beside_lent_pods_without_connections_are_an_overload() {
    let scene = Scene::new("a a b>a c>a b c");
    let fit = scene.measure(&[220., 220., 40., 40., 40., 40.]).unwrap();
    assert!((fit.worst_overload - 1.2).abs() < 1e-9, "{fit:?}");
}

#[test]
fn a_busy_pod_among_idle_ones_is_an_overload_that_reveals_no_demand() {
    for (loads, overload) in [([200., 0., 100., 100.], 1.0), ([97., 1., 1., 1.], 2.88)] {
        let fit = Scene::new("a a b c").measure(&loads).unwrap();
        assert!(!fit.reveals_demand);
        assert_fit(&fit, overload, &[1. / 3.; 3]);
    }
}

#[test]
fn a_pod_without_peers_is_believed() {
    let fit = Scene::new("a b c").measure(&[400., 100., 100.]).unwrap();
    assert_fit(&fit, 1.0, &[4. / 6., 1. / 6., 1. / 6.]);
    assert_eq!(fit.outliers, 0);
}

#[test]
fn each_region_has_its_own_mean_unless_the_service_has_opted_in() {
    let mut scene = Scene::new("a b c");
    for (node, region) in scene.nodes.iter_mut().zip(["eu", "eu", "us"]) {
        node["metadata"]["labels"]["topology.kubernetes.io/region"] = region.into();
    }
    let fit = scene.measure(&[100., 100., 400.]).unwrap();
    assert!((fit.worst_overload - 1.0).abs() < 1e-9, "{fit:?}");

    scene.services[0] = service("web").distribution("PreferSameZone");
    let fit = scene.measure(&[120., 80., 800.]).unwrap();
    assert_fit(&fit, 0.2, &[0.12, 0.08, 0.8]);
    assert_eq!(&*fit.hottest.name, "p0");
    let idle_region = scene.measure(&[3., 1., 100.]).unwrap();
    assert!(idle_region.worst_overload < 1e-9, "{idle_region:?}");
}

#[test]
fn the_address_type_that_explains_the_load_is_measured() {
    let mut scene = Scene::new("a a>b b b>a c");
    scene.slices.push(slice("web", "IPv6", "a a b b c"));
    let fit = scene.measure(&[140., 140., 100., 100., 120.]).unwrap();
    assert_fit(&fit, 1. / 6., &[28. / 60., 20. / 60., 12. / 60.]);
}

#[test]
fn the_load_says_nothing_rather_than_something_false() {
    let silence = |pods, loads: &[f64]| Scene::new(pods).measure(loads).err();
    let missing = |missing, pods| Some(Silence::MissingSamples { missing, pods });
    assert_eq!(
        silence("a b c>", &[400., 100., 100.]),
        Some(Silence::NoHints)
    );
    assert_eq!(silence("a b c", &[9., 1., 1.]), Some(Silence::Idle));
    assert_eq!(silence("a a b c", &[12., 7., 200., 100.]), None);
    assert_eq!(silence("a b c", &[0., 0., 0.]), Some(Silence::Idle));
    assert_eq!(silence("a b x", &[90.; 3]), Some(Silence::UncountedZone));
    assert_eq!(silence("a a b b", &[90., -1., 90., 90.]), missing(1, 4));
    assert_eq!(silence("a a b b c", &[90., -1., 90., 90., 90.]), None);
    assert_eq!(silence("a a b b c", &[90., 90., 90., 90.]), missing(1, 5));

    let mut scene = Scene::new("a b c c");
    scene.slices[0]["endpoints"][3]["conditions"] = json!({"ready": false});
    assert!(scene.measure(&[90.; 3]).is_ok());
    scene.slices[0]["endpoints"][3]["conditions"]["terminating"] = true.into();
    assert_eq!(scene.measure(&[90.; 3]), Err(Silence::Rollout));
}

#[test]
fn samples_must_be_recent_and_begin_after_the_last_change() {
    let (scene, to) = (Scene::new("a b c"), crate::now());
    let measure = |now, steady_since| {
        let moment = Moment { now, steady_since };
        scene.measure_at(&samples(&[90.; 3], to), moment).err()
    };
    assert_eq!(measure(to + 5 * MINUTE, Some(to - MINUTE)), None);
    assert_eq!(measure(to + 6 * MINUTE, None), Some(Silence::StaleSamples));
    let changed = Some(to - MINUTE / 2);
    assert_eq!(measure(to, changed), Some(Silence::RecentChange));
}

#[test]
fn shared_pods_are_measured_whatever_the_other_hints_are() {
    for pods in ["a b c", "a> b> c>", "a b>ab c", "a b"] {
        let mut scene = Scene::new("a b c");
        scene.add("admin", pods);
        assert_fit(&scene.measure(&[90.; 3]).unwrap(), 0.0, &[1. / 3.; 3]);
    }
}
