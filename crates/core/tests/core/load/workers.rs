//! Tests a Service whose selector also matches pods without its port.

use serde_json::json;
use zonewise_hints::cluster::usage::utilization::Pressure;
use zonewise_hints::settings::Settings;
use zonewise_load::{NamespaceLoad, Tracker};

use super::world::{NAME, annotations};
use super::{Scene, samples};
use crate::builders::{self, Build as _, endpoint};

/// The pod in zone a is nearly full. The last two are the workers.
const MILLICORES: [f64; 7] = [960., 480., 480., 480., 480., 5., 5.];

fn with_workers(are_terminating: bool) -> Scene {
    let mut scene = Scene::new("a b b c c");
    annotations(&mut scene.services[0])["zonewise.dev/cpu-capacity"] = "1".into();
    let workers = [5, 6].map(|number| {
        let worker = endpoint(format!("10.0.0.{number}"))
            .in_zone('a')
            .hinted(['a']);
        worker
            .of_pod(format!("p{number}"))
            .terminating(are_terminating)
    });
    let slice = builders::slice("workers", "web", workers);
    scene.slices.push(slice.with("/ports", json!([])));
    scene
}

#[test]
fn idle_workers_hide_no_busy_pod() {
    let cluster = with_workers(false).cluster();
    let settings = Settings::default();
    let samples = samples(&MILLICORES, crate::now());
    let load = NamespaceLoad::new(&cluster, &settings, &samples);
    let mut tracker = Tracker::default();
    tracker.observe(&load, &NAME.into(), crate::now());

    let utilization = tracker.utilization().unwrap();
    assert_eq!(utilization.pressure, Some(Pressure::Busy));
    assert!((utilization.mean - 0.576).abs() < 1e-9, "{utilization:?}");
}

#[test]
fn terminating_workers_are_no_rollout() {
    let fit = with_workers(true).measure(&MILLICORES).unwrap();
    assert!((fit.worst_overload - 2. / 3.).abs() < 1e-9, "{fit:?}");
}
