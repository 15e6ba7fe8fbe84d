//! Draws a Service, its cluster and its events from a seed.
//!
//! The pods have no probes, and their autoscaler sees an even load. So they come and go alike under
//! every router.

use super::super::world::{Autoscaler, Container, Variability, World};
use super::event::Event;
use super::play::{APP, WayIn};
use super::scene::{Scene, scene};
use crate::builders::node;
use crate::dice::Dice;

/// A pod's CPU, in cores.
#[derive(Debug, Clone, Copy)]
pub struct Cpu {
    request: Option<f64>,
    limit: Option<f64>,
    pub full_at: f64,
}

const TINY_REQUEST: f64 = 0.01;

#[rustfmt::skip]
const CPUS: [Cpu; 14] = [
    Cpu { request: Some(0.5), limit: Some(0.5), full_at: 0.5 },
    Cpu { request: Some(0.25), limit: Some(1.), full_at: 1. },
    Cpu { request: Some(0.5), limit: Some(2.), full_at: 2. },
    Cpu { request: Some(0.25), limit: None, full_at: 1. },
    Cpu { request: Some(0.5), limit: None, full_at: 2. },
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
    /// A request that is neither a token nor more than the pod can use.
    fn useful_request(self) -> Option<f64> {
        self.request
            .filter(|request| *request > TINY_REQUEST && *request <= self.full_at)
    }

    /// Whether the resources tell when the pod is full.
    pub fn shows_capacity(self) -> bool {
        self.limit.is_some() || self.useful_request().is_some()
    }

    /// Whether the pod can use at least twice its request.
    pub fn has_room(self) -> bool {
        self.request.is_some_and(|it| self.full_at >= 2.0 * it)
    }

    /// Up to here, a pod is clearly within 80 % of its capacity, even if it has only one thread.
    pub fn quiet_cores(self) -> f64 {
        0.6 * self.full_at.min(1.0)
    }
}

/// The mean CPU of the pods at the start.
#[derive(Debug, Clone, Copy)]
enum Load {
    /// A share of what fills a pod.
    Fixed(f64),
    /// A share of the request, at which an autoscaler holds the pods.
    Autoscaled(f64),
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
    load: Load,
    has_sidecar: bool,
    /// The share of a core, or of a smaller pod, that a new pod uses besides for 30 s.
    warm_up: f64,
    variability: Variability,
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
        let cpu = dice.pick(&CPUS);
        let load = if cpu.useful_request().is_some() && dice.one_in(2) {
            Load::Autoscaled(dice.pick(&[0.6, 0.7, 0.8]))
        } else {
            Load::Fixed(dice.pick(&[0.03, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7]))
        };
        Self {
            seed,
            way_in: dice.pick(&[WayIn::OptIn, WayIn::SafetyNet]),
            nodes,
            pods,
            clients,
            cpu,
            load,
            has_sidecar: dice.one_in(3),
            warm_up: dice.pick(&[0.0, 0.05, 0.2]),
            variability: Variability::draw(dice),
            minutes_at_rest: dice.pick(&[6, 10, 15]),
            events: Event::draw_some(dice, zones),
        }
    }

    /// The same Service on a day without incidents.
    pub fn on_an_ordinary_day(self) -> Self {
        Self {
            minutes_at_rest: 0,
            events: vec![Event::Day],
            ..self
        }
    }

    pub fn is_autoscaled(&self) -> bool {
        matches!(self.load, Load::Autoscaled(_))
    }

    fn containers(&self, idle_cores: f64) -> Vec<Container> {
        let mut containers = vec![Container {
            request: self.cpu.request,
            limit: self.cpu.limit,
            most: self.cpu.full_at,
            base: idle_cores,
            warm_up: self.warm_up * self.cpu.full_at.min(1.0),
            warm_up_steps: 3,
            ..APP
        }];
        if self.has_sidecar {
            containers.push(Container::SIDECAR);
        }
        containers
    }

    /// The Service and its cluster, before any time passes.
    pub fn at_start(&self) -> Scene {
        let cores = match self.load {
            Load::Fixed(share) => share * self.cpu.full_at,
            Load::Autoscaled(share) => share * self.cpu.request.unwrap(),
        };
        let variability = self.variability;
        let idle_cores = variability.idle * cores;
        let nodes = self.nodes.clone();
        let name = format!("random/{}", self.seed);
        let mut scene = scene(name, &self.pods, cores - idle_cores)
            .under(self.way_in)
            .containers(&self.containers(idle_cores))
            .clients(&self.clients)
            .then(move |world| variability.apply(world))
            .then(move |world| start_on_nodes(world, &nodes));
        if let Load::Autoscaled(target) = self.load {
            scene = scene.then(move |world| {
                let least = world.workload.replicas.min(3);
                world.workload.autoscaler = Some(Autoscaler::alike_for_all_routers(target, least));
            });
        }
        scene
    }

    pub fn scene(&self) -> Scene {
        self.add_events(self.at_start())
    }

    pub fn add_events(&self, start: Scene) -> Scene {
        let mut scene = start.phase("at rest").wait(self.minutes_at_rest);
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
