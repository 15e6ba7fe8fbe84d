//! Tests the report of a pod that stays full. Every pod serves all zones, and has a limit of one
//! core.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::json;
use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_hints::cluster::usage::pod_metrics::{PodSample, Usages};
use zonewise_hints::cluster::usage::pod_resources::PodResources;
use zonewise_hints::cluster::usage::samples::{Sample, Samples};
use zonewise_hints::cluster::usage::utilization::Pressure;
use zonewise_hints::settings::Settings;
use zonewise_load::{Driven, Driver, NamespaceLoad, SpreadWait, Tracker};

use super::world::{NAME, SIX, annotations};
use super::{MINUTE, Scene};
use crate::builders::hints;

/// The millicores of an app and its proxy.
type Cpu = [u32; 2];

const CALM: Cpu = [200, 10];
const FULL: Cpu = [1000, 10];

/// The leader of a Service under a spread of 100 %. Its proposals reach no slice.
struct Leader {
    scene: Scene,
    tracker: Tracker,
    now: Timestamp,
    app_resources: serde_json::Value,
    /// The name of the pod in the last report, and whether it is ready.
    named: Option<(String, bool)>,
    /// Whether the last window proposed a step.
    narrows: bool,
}

impl Leader {
    fn new() -> Self {
        let mut scene = Scene::new(SIX);
        for endpoint in scene.slices[0]["endpoints"].as_array_mut().unwrap() {
            endpoint["hints"] = hints(["a", "b", "c"]);
        }
        let stored = annotations(&mut scene.slices[0]);
        stored[WEIGHTS] = "2026-01-01T00:00:00Z a=33.333333,b=33.333333,c=33.333333".into();
        stored[TUNING] = "2026-01-01T00:00:00Z spread=100".into();
        let mut leader = Self {
            scene,
            tracker: Tracker::default(),
            now: crate::now(),
            app_resources: json!({"limits": {"cpu": "1"}}),
            named: None,
            narrows: false,
        };
        leader.play(1, Some(CALM));
        leader
    }

    fn first_pod(&mut self) -> &mut serde_json::Value {
        &mut self.scene.slices[0]["endpoints"][0]
    }

    fn set_ready(&mut self, is_ready: bool) {
        self.first_pod()["conditions"]["ready"] = is_ready.into();
    }

    /// The first pod uses this `cpu`, or has no sample. The others are calm.
    fn samples(&self, cpu: Option<Cpu>) -> Samples {
        let mut usages = Usages::default();
        let endpoints = self.scene.slices[0]["endpoints"].as_array().unwrap();
        for (index, endpoint) in endpoints.iter().enumerate() {
            let Some([app, proxy]) = (if index == 0 { cpu } else { Some(CALM) }) else {
                continue;
            };
            let metrics = json!({
                "metadata": {"name": endpoint["targetRef"]["name"]},
                "timestamp": self.now.to_string(),
                "window": "15s",
                "containers": [
                    {"name": "app", "usage": {"cpu": format!("{app}m")}},
                    {"name": "proxy", "usage": {"cpu": format!("{proxy}m")}},
                ],
            });
            let metrics = serde_json::from_str(&metrics.to_string()).unwrap();
            usages.add(PodSample::read::<Box<str>>(&metrics).unwrap());
        }
        let mut samples = Samples::from(usages);
        let pod = json!({"spec": {"containers": [
            {"name": "app", "resources": self.app_resources},
            {"name": "proxy", "resources": {"limits": {"cpu": "100m"}}},
        ]}});
        let templates: Vec<_> = samples.iter().map(Sample::template).collect();
        for template in templates {
            samples.set_resources(template, Arc::new(PodResources::read(&pod)));
        }
        samples
    }

    fn play(&mut self, windows: usize, cpu: Option<Cpu>) {
        let cluster = self.scene.cluster();
        let settings = Settings::default();
        for _ in 0..windows {
            self.now += MINUTE;
            let samples = self.samples(cpu);
            let load = NamespaceLoad::new(&cluster, &settings, &samples);
            let service = Driven {
                name: &NAME.into(),
                tracker: &mut self.tracker,
                is_active: true,
            };
            let window = Duration::from_mins(1);
            let results = Driver::default().end_window([service], &load, window, self.now);
            let mut writes = results[0].writes.iter();
            self.narrows = writes.any(|(_, stored)| stored.tuning().spread < 100);
        }
        let pod = self.tracker.full_pod();
        self.named = pod.map(|it| (it.name.to_string(), it.is_ready));
    }

    /// The first pod has been full for one window, and has then failed its probes for two.
    fn with_unready_pod() -> Self {
        let mut leader = Self::new();
        leader.play(1, Some(FULL));
        leader.set_ready(false);
        leader.play(2, Some(FULL));
        leader
    }
}

#[test]
fn a_single_full_pod_is_named_after_three_windows_in_a_row() {
    let mut leader = Leader::new();
    leader.play(2, Some(FULL));
    leader.play(1, Some(CALM));
    leader.play(2, Some(FULL));
    assert_eq!(leader.named, None);
    assert_eq!(leader.tracker.lasting_pressure(), None);

    leader.play(1, Some(FULL));
    assert_eq!(leader.named, Some(("p0".into(), true)));
    assert_eq!(leader.tracker.lasting_pressure(), Some(Pressure::Busy));
}

#[test]
fn a_full_pod_that_stays_unready_stays_named_and_keeps_the_spread() {
    let mut leader = Leader::with_unready_pod();
    for _ in 0..200 {
        assert_eq!(leader.named, Some(("p0".into(), false)));
        assert_eq!(leader.tracker.lasting_pressure(), Some(Pressure::Busy));
        assert!(leader.tracker.utilization().unwrap().busiest > 0.99);
        assert_eq!(leader.tracker.spread().unwrap().wait, SpreadWait::Busy);
        assert!(!leader.narrows);
        leader.play(1, Some(FULL));
    }
}

#[test]
fn the_report_and_the_wait_end_once_the_pod_has_headroom_or_goes() {
    type Change = fn(&mut Leader);
    let ends: [(Change, Cpu); 4] = [
        (|_| {}, CALM),
        (|it| it.set_ready(true), CALM),
        (
            |it| it.first_pod()["conditions"]["terminating"] = true.into(),
            FULL,
        ),
        (
            |it| it.first_pod()["targetRef"]["name"] = "next".into(),
            FULL,
        ),
    ];
    for (number, (change, cpu)) in ends.into_iter().enumerate() {
        let mut leader = Leader::with_unready_pod();
        change(&mut leader);
        leader.play(1, Some(cpu));
        assert_eq!(leader.named, None, "{number}");
        assert_eq!(leader.tracker.lasting_pressure(), None, "{number}");
        let wait = leader.tracker.spread().unwrap().wait;
        assert_ne!(wait, SpreadWait::Busy, "{number}");
    }
}

#[test]
fn an_unready_pod_is_not_forgotten_after_a_dip_or_a_gap_in_its_samples() {
    let mut leader = Leader::with_unready_pod();
    leader.play(1, Some([870, 10]));
    leader.play(10, None);
    assert_eq!(leader.named, None);
    leader.play(1, Some(FULL));
    assert_eq!(leader.named, Some(("p0".into(), false)));
}

#[test]
fn a_pod_is_named_even_if_no_pod_is_ready() {
    let mut leader = Leader::with_unready_pod();
    for endpoint in leader.scene.slices[0]["endpoints"].as_array_mut().unwrap() {
        endpoint["conditions"]["ready"] = false.into();
    }
    leader.play(3, Some(FULL));
    assert_eq!(leader.named, Some(("p0".into(), false)));
    assert_eq!(leader.tracker.lasting_pressure(), Some(Pressure::Busy));
}

#[test]
fn a_new_pod_is_named_only_once_it_has_been_ready_and_has_warmed_up() {
    let mut leader = Leader::new();
    leader.first_pod()["targetRef"]["name"] = "new".into();
    leader.set_ready(false);
    leader.play(10, Some(FULL));
    assert_eq!(leader.named, None);

    // It is young for two windows.
    leader.set_ready(true);
    leader.play(4, Some(FULL));
    assert_eq!(leader.named, None);
    leader.play(1, Some(FULL));
    assert_eq!(leader.named, Some(("new".into(), true)));
}

#[test]
fn a_full_sidecar_counts_only_if_its_app_has_more_traffic_too() {
    for (app, is_named) in [(200, false), (600, true)] {
        let mut leader = Leader::new();
        leader.play(20, Some([app, 100]));
        assert_eq!(leader.named.is_some(), is_named, "{app}");
    }
}

#[test]
fn a_pod_far_above_its_request_is_not_full() {
    let mut leader = Leader::new();
    leader.app_resources = json!({"requests": {"cpu": "1"}});
    leader.play(5, Some([2500, 10]));
    assert_eq!(leader.named, None);
}

#[test]
fn one_thread_is_full_at_one_core_whatever_its_limit() {
    let mut leader = Leader::new();
    leader.app_resources = json!({"limits": {"cpu": "4"}});
    leader.play(1, Some(FULL));
    leader.set_ready(false);
    leader.play(5, Some(FULL));
    assert_eq!(leader.named, Some(("p0".into(), false)));
}
