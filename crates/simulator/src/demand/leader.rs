//! The leader of one Service. It has the product's driver, and sees only samples of the pods' CPU.
//!
//! Time passes in steps of 15 s. As with metrics-server, each step has a sample, which can be read one step after its end.

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::pod_metrics::IDLE_CORES;
use zonewise_hints::cluster::usage::pod_resources::PodResources;
use zonewise_hints::cluster::usage::samples::{Revision, Sample, Samples};
use zonewise_hints::settings::Settings;
use zonewise_load::{Driven, Driver, NamespaceLoad, Stance, Tracker, ZoneWatch};

use super::population::{self, TrueDemand};
use super::service::SimulatedService;
use super::{Model, float};
use crate::random::SplitMix64;

pub(super) const WINDOW: SignedDuration = SignedDuration::from_mins(1);
const STEP: SignedDuration = SignedDuration::from_secs(15);
const STEPS_IN_WINDOW: usize = 4;

/// The cores of a pod whose CPU is 1.
const CORES: f64 = 0.25;

/// What the CPU of a Service's pods depends on in one window.
#[derive(Default)]
pub(super) struct Usage {
    /// The traffic of each zone.
    pub demand: TrueDemand,
    pub pods: Vec<PodUsage>,
}

pub(super) struct PodUsage {
    pub pod: u32,
    pub template: u32,
    /// Its CPU without traffic, and that for each unit of traffic. Noise applies to both.
    pub background: f64,
    pub work: f64,
    /// What it burns besides, while it warms up.
    pub warming: f64,
}

pub(super) struct Leader {
    pub tracker: Tracker,
    driver: Driver,
    cluster: Arc<Cluster>,
    name: Arc<str>,
    source: Source,
}

/// Makes the samples.
struct Source {
    model: Model,
    /// Only noise draws from it, so the number of reads changes nothing else.
    random: SplitMix64,
    /// The request and the limit of each pod, if the model has them.
    resources: Option<Arc<PodResources>>,
    /// Those of the present window, and of the one before.
    usage: Usage,
    last_usage: Usage,
}

impl Leader {
    pub(super) fn new(service: &SimulatedService, model: Model) -> Self {
        let resources = model.cpu_limit.map(|limit| {
            let cpu = json!({"cpu": (CORES * limit).to_string()});
            let pod = json!({"spec": {"resources": {"requests": cpu, "limits": cpu}}});
            Arc::new(PodResources::read(&pod))
        });
        let (cluster, name) = service.simulator.cache();
        Self {
            tracker: Tracker::default(),
            driver: Driver::default(),
            cluster,
            name,
            source: Source {
                model,
                random: SplitMix64(!service.id),
                resources,
                usage: Usage::default(),
                last_usage: Usage::default(),
            },
        }
    }

    /// A new leader has only the stored weights. What the old one kept in memory is lost.
    pub(super) fn replace(&mut self) {
        self.tracker = Tracker::default();
        self.driver = Driver::default();
    }

    /// Follows the `service` through the window that it has just begun, at `start`.
    pub(super) fn play(
        &mut self,
        service: &mut SimulatedService,
        usage: Usage,
        settings: &Settings,
        zones: &ZoneWatch,
        start: Timestamp,
    ) {
        self.source.last_usage = std::mem::replace(&mut self.source.usage, usage);
        let window = WINDOW.unsigned_abs();
        let mut now = start;
        for step in 1..=STEPS_IN_WINDOW {
            now += STEP;
            let ends_window = step == STEPS_IN_WINDOW;
            let watched = driven(&self.name, &mut self.tracker);
            if !ends_window && self.driver.due(watched, &self.cluster, now).is_none() {
                continue;
            }

            let samples = self.source.read(service, step, now);
            let load = NamespaceLoad::new(&self.cluster, settings, &samples).avoiding(zones);
            let driven = driven(&self.name, &mut self.tracker);
            if ends_window {
                for observation in self.driver.end_window(driven, &load, window, now) {
                    let is_paused = matches!(self.tracker.stance(), Some(Stance::Paused { .. }));
                    service.is_held = observation.hold.is_some() || is_paused;
                    for (_, weights) in observation.writes {
                        service.simulator.store_learned(weights);
                    }
                }
            } else {
                let glances = self.driver.glance(driven, &load, window, now);
                for (_, weights) in glances.into_iter().filter_map(|it| it.change) {
                    service.simulator.store_learned(weights);
                    service.follow_hints(minutes_at(service, float(step)));
                }
            }
        }
    }
}

fn driven<'a>(name: &'a Arc<str>, tracker: &'a mut Tracker) -> [Driven<'a>; 1] {
    [Driven {
        name,
        tracker,
        is_active: true,
    }]
}

/// The time so many `steps` after the start of the present window, in minutes.
fn minutes_at(service: &SimulatedService, steps: f64) -> f64 {
    float(service.truths.len() - 1) + steps / float(STEPS_IN_WINDOW)
}

impl Source {
    /// The samples that can be read at the end of `step`, which are those of the step before. No pod exceeds its limit.
    fn read(&mut self, service: &SimulatedService, step: usize, now: Timestamp) -> Samples {
        let usage = if step == 1 {
            &self.last_usage
        } else {
            &self.usage
        };
        let middle = minutes_at(service, float(step) - 1.5);
        let open = service.connections.open_at(middle);
        let limit = self.model.cpu_limit.unwrap_or(f64::INFINITY);

        let samples = usage.pods.iter().map(|pod| {
            let traffic = population::received(open[&pod.pod], usage.demand);
            let noise = self.random.factor(self.model.noise);
            let cpu = (pod.background + pod.work * traffic) * noise + pod.warming;
            Sample {
                pod: service.pod_name(pod.pod).into(),
                load: CORES * cpu.min(limit),
                from: now - 2 * STEP,
                to: now - STEP,
                revision: Some(Revision::new("pod", &pod.template.to_string())),
            }
        });
        let mut samples = Samples::new(samples, IDLE_CORES);
        if let Some(resources) = &self.resources {
            let templates: BTreeSet<Revision> = samples.iter().map(Sample::template).collect();
            for template in templates {
                samples.set_resources(template, resources.clone());
            }
        }
        samples
    }
}
