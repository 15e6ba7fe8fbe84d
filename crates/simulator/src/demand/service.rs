//! One Service under true demand. The leader's rules see only the CPU of its pods.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::connections::{Connections, Split};
use super::float;
use super::population::{self, Demand, ZONES};
use crate::ReplayConfig;
use crate::event::{Event, Pod, SimulatedNode};
use crate::simulator::Simulator;
use crate::slices::SliceEndpoint;
use crate::trace::{Header, Trace, VERSION};
use zonewise_core::cluster::pod_metrics::IDLE_CORES;
use zonewise_core::cluster::pod_resources::PodResources;
use zonewise_core::cluster::samples::{Revision, Sample, Samples};
use zonewise_core::load::{Stance, Tracker, ZoneWatch};
use zonewise_core::planner::heuristic::Heuristic;

pub(super) const WINDOW: SignedDuration = SignedDuration::from_mins(1);

/// As with metrics-server, a sample covers 15 s of the window, and is 15 s old when the leader reads it.
const SAMPLE: SignedDuration = SignedDuration::from_secs(15);
const SAMPLE_AGE: SignedDuration = SignedDuration::from_secs(15);

/// The cores of a pod whose CPU is 1.
const CORES: f64 = 0.25;

#[derive(Clone, Copy)]
pub(super) struct PlacedPod {
    pub number: u32,
    /// An index into [`ZONES`].
    pub zone: usize,
}

/// The CPU of a pod in one window.
pub(super) struct Reading {
    pub pod: u32,
    pub cpu: f64,
    pub template: u32,
}

/// A Service with its own simulated cluster, and the record of its windows.
pub(super) struct SimulatedService {
    /// Part of each pod's name. When the leader looks for a failing zone, Services with the same pods count only once.
    id: u64,
    simulator: Simulator,
    pub tracker: Tracker,
    /// The endpoints in the last window.
    endpoints: Vec<SliceEndpoint>,
    connections: Connections,
    /// One for each window so far.
    pub truths: Vec<Truth>,
    /// The windows in which a pod that was already running had other hints.
    pub plan_changes: u64,
    pub is_held: bool,
}

/// The ground truth of one window: where its new connections go. It is computed without the planner's code, because it
/// judges the planner.
#[derive(Clone, Copy, Default)]
pub(super) struct Truth {
    pub overload: f64,
    pub in_zone: f64,
    /// The share of the traffic that each zone's pods receive.
    pub received: Demand,
    pub pods: [u32; ZONES.len()],
    pub demand: Demand,
    /// The zone whose pods do no work.
    pub dead: Option<usize>,
}

impl SimulatedService {
    /// A connection lasts `lifetime` minutes.
    pub(super) fn new(id: u64, pods: &[PlacedPod], lifetime: usize, config: &ReplayConfig) -> Self {
        let nodes = ZONES.map(|(zone, cpu)| SimulatedNode {
            node: zone.into(),
            zone: zone.into(),
            milli_cpu: u64::from(cpu) * 1000,
        });
        let header = Header {
            version: VERSION,
            seed: None,
            zones: ZONES.map(|(zone, _)| zone.into()).into(),
            regions: BTreeMap::new(),
        };
        let events = vec![Event::Start {
            nodes: nodes.into(),
            pods: pods.iter().map(|placed| pod(id, *placed)).collect(),
        }];
        let trace = Trace { header, events };
        let mut simulator = Simulator::new(&trace, Heuristic::Overlap, config.clone());
        simulator.apply(&trace.events[0]).expect("it is valid");
        Self {
            id,
            simulator,
            tracker: Tracker::default(),
            endpoints: Vec::new(),
            connections: Connections::new(lifetime),
            truths: Vec::new(),
            plan_changes: 0,
            is_held: false,
        }
    }

    /// Replaces, adds and removes pods one by one.
    pub(super) fn set_pods(&mut self, pods: &[PlacedPod]) {
        let running = self.connections.newest().expect("a window was played");
        let added = pods
            .iter()
            .filter(|placed| !running.contains_key(&placed.number));
        let mut added = added.map(|placed| pod(self.id, *placed));
        let is_gone = |number: &&u32| pods.iter().all(|placed| placed.number != **number);
        let gone = running.keys().filter(is_gone);
        let mut gone = gone.map(|number| name(self.id, *number));
        loop {
            let event = match (gone.next(), added.next()) {
                (Some(pod), Some(by)) => Event::PodReplaced { pod, by },
                (Some(pod), None) => Event::PodRemoved { pod },
                (None, Some(pod)) => Event::PodAdded(pod),
                (None, None) => return,
            };
            self.simulator.apply(&event).expect("it is valid");
        }
    }

    /// Begins a window in which the zones send these shares, and records its truth. Returns the connections that are open
    /// while the pods are sampled.
    pub(super) fn route(&mut self, demand: Demand, dead: Option<usize>) -> Split {
        let minute = self.truths.len();
        // New connections split differently only if the pods or their hints have changed.
        if !self.simulator.endpoints().eq(&self.endpoints) {
            let endpoints: Vec<SliceEndpoint> = self.simulator.endpoints().cloned().collect();
            let differs = |new: &SliceEndpoint| {
                self.endpoints
                    .iter()
                    .any(|old| old.ip == new.ip && old.hints != new.hints)
            };
            if endpoints.iter().any(differs) {
                self.plan_changes += 1;
            }
            self.connections.route(minute, split(&endpoints));
            self.endpoints = endpoints;
        }
        let new_connections = self.connections.newest().expect("a Service has pods");
        let mut truth = Truth {
            demand,
            dead,
            ..Truth::default()
        };
        for endpoint in &self.endpoints {
            let home = home(endpoint);
            let parts = new_connections[&number(endpoint)];
            let share = population::received(parts, demand);
            // The average pod gets one part in `endpoints.len()`.
            let overload = share * float(self.endpoints.len()) - 1.0;
            truth.pods[home] += 1;
            truth.received[home] += share;
            truth.in_zone += parts[home] * demand[home];
            truth.overload = truth.overload.max(overload);
        }
        self.truths.push(truth);

        // The sample covers the seconds 30 to 45 of the window, so its middle is at 0.625 of the window.
        let middle_of_sample = (WINDOW - SAMPLE_AGE - SAMPLE / 2).div_duration_f64(WINDOW);
        self.connections.open_at(float(minute) + middle_of_sample)
    }

    /// Ends the window at `now`, as the leader would. No pod can use more CPU than its `limit`.
    pub(super) fn observe(
        &mut self,
        readings: &[Reading],
        limit: Option<f64>,
        zones: &ZoneWatch,
        now: Timestamp,
    ) {
        let samples = readings.iter().map(|reading| Sample {
            pod: name(self.id, reading.pod).into(),
            load: CORES * reading.cpu.min(limit.unwrap_or(f64::INFINITY)),
            from: now - SAMPLE_AGE - SAMPLE,
            to: now - SAMPLE_AGE,
            revision: Some(Revision::new("pod", &reading.template.to_string())),
        });
        let mut samples = Samples::new(samples, IDLE_CORES);
        if let Some(limit) = limit {
            let limits = json!({"cpu": (CORES * limit).to_string()});
            let pod = json!({"spec": {"resources": {"limits": limits}}});
            let resources = Arc::new(PodResources::read(&pod));
            let templates: BTreeSet<Revision> = samples.iter().map(Sample::template).collect();
            for template in templates {
                samples.set_resources(template, resources.clone());
            }
        }
        let observation = self
            .simulator
            .observe_load(&mut self.tracker, &samples, zones, now);
        self.is_held = observation.hold.is_some()
            || matches!(self.tracker.stance(), Some(Stance::Paused { .. }));
    }
}

/// kube-proxy's rule: a zone uses the pods that name it, or all pods if none does or a pod has no hint.
fn split(endpoints: &[SliceEndpoint]) -> Split {
    let mut split: Split = endpoints
        .iter()
        .map(|endpoint| (number(endpoint), Demand::default()))
        .collect();
    let is_hinted = endpoints.iter().all(|endpoint| !endpoint.hints.is_empty());
    for (zone, (name, _)) in ZONES.iter().enumerate() {
        let names_zone =
            |endpoint: &&SliceEndpoint| endpoint.hints.iter().any(|hint| **hint == **name);
        let mut used: Vec<_> = endpoints.iter().filter(names_zone).collect();
        if !is_hinted || used.is_empty() {
            used = endpoints.iter().collect();
        }
        for endpoint in &used {
            split.entry(number(endpoint)).or_default()[zone] = 1.0 / float(used.len());
        }
    }
    split
}

/// The address of pod 0.
const FIRST_ADDRESS: u32 = 0x0a00_0001;

fn pod(id: u64, PlacedPod { number, zone }: PlacedPod) -> Pod {
    Pod {
        pod: name(id, number),
        node: ZONES[zone].0.into(),
        ip: (FIRST_ADDRESS + number).into(),
        caller: false,
    }
}

fn name(id: u64, number: u32) -> String {
    format!("pod-{id:x}-{number}")
}

fn number(endpoint: &SliceEndpoint) -> u32 {
    u32::from(endpoint.ip) - FIRST_ADDRESS
}

/// The index of the zone in which the pod runs.
fn home(endpoint: &SliceEndpoint) -> usize {
    let zone = ZONES.iter().position(|(name, _)| *name == endpoint.zone);
    zone.expect("pods run in these zones")
}
