//! Draws a Service, its cluster and its events from a seed.
//!
//! The pods have neither probes nor an autoscaler. So they come and go alike under every router.

use super::super::world::{Container, World};
use super::event::Event;
use super::play::APP;
use super::scene::{Scene, scene};
use crate::builders::node;
use crate::dice::Dice;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WayIn {
    OptIn,
    SafetyNet,
}

/// A pod's CPU, in cores.
#[derive(Debug, Clone, Copy)]
pub struct Cpu {
    request: Option<f64>,
    limit: Option<f64>,
    pub full_at: f64,
}

const TINY_REQUEST: f64 = 0.01;

#[rustfmt::skip]
const CPUS: [Cpu; 9] = [
    Cpu { request: Some(0.25), limit: Some(0.5), full_at: 0.5 },
    Cpu { request: Some(0.5), limit: Some(1.), full_at: 1. },
    Cpu { request: Some(1.), limit: Some(1.), full_at: 1. },
    Cpu { request: Some(2.), limit: Some(2.), full_at: 2. },
    Cpu { request: Some(0.8), limit: None, full_at: 1. },
    Cpu { request: Some(TINY_REQUEST), limit: Some(1.), full_at: 1. },
    Cpu { request: Some(TINY_REQUEST), limit: None, full_at: 1. },
    Cpu { request: None, limit: None, full_at: 1. },
    // This pod has one thread.
    Cpu { request: Some(2.), limit: None, full_at: 1. },
];

impl Cpu {
    fn useful_request(self) -> Option<f64> {
        self.request.filter(|request| *request > TINY_REQUEST)
    }

    /// Whether the resources tell when the pod is full.
    pub fn shows_capacity(self) -> bool {
        self.limit.is_some() || self.useful_request().is_some_and(|it| it <= self.full_at)
    }

    /// Up to here, a pod is clearly within a target of 80 %, even if it has only one thread.
    pub fn quiet_cores(self) -> f64 {
        0.6 * self.useful_request().unwrap_or(self.full_at).min(1.0)
    }
}

#[derive(Debug)]
pub struct RandomScene {
    pub seed: u64,
    pub way_in: WayIn,
    /// Each of these has a number for each zone.
    nodes: Vec<u32>,
    pods: Vec<usize>,
    clients: Vec<u32>,
    pub cpu: Cpu,
    /// The mean load, as a share of what fills a pod.
    load: f64,
    minutes_at_rest: usize,
    events: Vec<Event>,
}

impl RandomScene {
    pub fn draw(seed: u64) -> Self {
        let dice = &mut Dice(seed);
        let zones = dice.pick(&[2, 3, 3]);
        let mut nodes = vec![4; zones];
        if !dice.one_in(3) {
            nodes.fill_with(|| dice.pick(&[3, 4, 5, 6, 9]));
        }
        let mut pods = vec![1 + dice.below(4); zones];
        if dice.one_in(2) {
            pods.fill_with(|| 1 + dice.below(5));
            if zones == 3 && dice.one_in(6) {
                pods[dice.below(zones)] = 0;
            }
        }
        let clients = match dice.below(3) {
            0 => vec![1; zones],
            1 => nodes.clone(),
            _ => Event::draw_clients(dice, zones),
        };
        Self {
            seed,
            way_in: dice.pick(&[WayIn::OptIn, WayIn::SafetyNet]),
            nodes,
            pods,
            clients,
            cpu: dice.pick(&CPUS),
            load: dice.pick(&[0.03, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7]),
            minutes_at_rest: dice.pick(&[6, 10, 15]),
            events: Event::draw_some(dice, zones),
        }
    }

    pub fn scene(&self) -> Scene {
        let Cpu {
            request,
            limit,
            full_at,
        } = self.cpu;
        let nodes = self.nodes.clone();
        let mut scene = scene(
            format!("random/{}", self.seed),
            &self.pods,
            self.load * full_at,
        )
        .containers(&[Container {
            request,
            limit,
            most: full_at,
            ..APP
        }])
        .clients(&self.clients)
        .then(move |world| start_on_nodes(world, &nodes));
        if self.way_in == WayIn::SafetyNet {
            scene = scene.then(World::use_safety_net);
        }
        scene = scene.phase("at rest").wait(self.minutes_at_rest);
        for event in &self.events {
            scene = event.add_to(scene);
        }
        scene
    }
}

/// Moves the pods to so many nodes in each zone, and forgets the plan for the earlier nodes.
fn start_on_nodes(world: &mut World, counts: &[u32]) {
    world.scene.nodes.clear();
    for (zone, count) in ('a'..='z').zip(counts) {
        let names = (0..*count).map(|number| format!("{zone}-{number}"));
        world
            .scene
            .nodes
            .extend(names.clone().map(|name| node(name, zone, 8)));
        let pods = world.pods.iter_mut().filter(|pod| pod.zone == zone);
        for (pod, name) in pods.zip(names.cycle()) {
            pod.node = Some(name);
        }
    }
    world.write_kubernetes_hints();
}
