//! One Service under true demand: its pods, their hints, and where its traffic goes.

use std::collections::BTreeMap;

use zonewise_hints::planner::heuristic::Heuristic;

use super::connections::{Connections, Split};
use super::float;
use super::population::{self, TrueDemand, ZONES};
use crate::ReplayConfig;
use crate::event::{Event, Pod, SimulatedNode};
use crate::simulator::Simulator;
use crate::slices::SliceEndpoint;
use crate::trace::{Header, Trace, VERSION};

#[derive(Clone, Copy)]
pub(super) struct PlacedPod {
    pub number: u32,
    /// An index into [`ZONES`].
    pub zone: usize,
}

/// A Service with its own simulated cluster, and the record of its windows.
pub(super) struct SimulatedService {
    /// Part of each pod's name. When the leader looks for a failing zone, Services with the same pods count only once.
    pub id: u64,
    pub simulator: Simulator,
    /// The endpoints that new connections follow.
    endpoints: Vec<SliceEndpoint>,
    pub connections: Connections,
    /// One for each window so far.
    pub truths: Vec<Truth>,
    /// How often a pod that was already running got other hints.
    pub plan_changes: u64,
    pub is_held: bool,
}

/// The ground truth of one window: where new connections go at its start. It is computed without the planner's code,
/// because it judges the planner.
#[derive(Clone, Copy, Default)]
pub(super) struct Truth {
    pub overload: f64,
    pub in_zone: f64,
    /// The share of the traffic that each zone's pods receive.
    pub received: TrueDemand,
    pub pods: [u32; ZONES.len()],
    pub demand: TrueDemand,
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

    pub(super) fn pod_name(&self, number: u32) -> String {
        name(self.id, number)
    }

    /// From `minute` on, new connections follow the present pods and hints.
    pub(super) fn follow_hints(&mut self, minute: f64) {
        if self.simulator.endpoints().eq(&self.endpoints) {
            return;
        }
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

    /// Begins a window in which the zones send these shares, and records its truth.
    pub(super) fn route(&mut self, demand: TrueDemand, dead: Option<usize>) {
        self.follow_hints(float(self.truths.len()));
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
    }
}

/// kube-proxy's rule: a zone uses the pods that name it, or all pods if none does or a pod has no hint.
fn split(endpoints: &[SliceEndpoint]) -> Split {
    let mut split: Split = endpoints
        .iter()
        .map(|endpoint| (number(endpoint), TrueDemand::default()))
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
