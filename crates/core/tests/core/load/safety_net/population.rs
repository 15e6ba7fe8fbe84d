//! The safety net on a whole cluster of made-up Services. The shares of their kinds are guesses.

use std::f64::consts::TAU;

use super::super::world::{Autoscaler, Container, Variability, World, float};
use super::net;
use crate::builders::node;
use crate::dice::Dice;

/// Each of these lists begins its items with their weight.
const NODES: [(usize, &str); 3] = [(46, "a"), (40, "b"), (34, "c")];
const NODES_FROM_NOON: [(usize, &str); 3] = [(26, "a"), (50, "b"), (44, "c")];
#[rustfmt::skip]
const SIZES: [(usize, usize); 10] = [(10, 1), (33, 2), (22, 3), (10, 4), (6, 5), (7, 6), (4, 8), (4, 12), (3, 20), (1, 40)];
#[rustfmt::skip]
const KINDS: [(usize, Kind); 6] = [(30, Kind::Idle), (28, Kind::Quiet), (10, Kind::Warm), (10, Kind::NoRequest), (7, Kind::AboveRequest), (15, Kind::Autoscaled)];

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Idle,
    Quiet,
    Warm,
    NoRequest,
    AboveRequest,
    Autoscaled,
}

fn weighted<T: Copy>(dice: &mut Dice, items: &[(usize, T)]) -> T {
    let all = items.iter().flat_map(|(weight, item)| vec![*item; *weight]);
    dice.pick(&all.collect::<Vec<_>>())
}

fn between(dice: &mut Dice, least: f64, most: f64) -> f64 {
    least + (most - least) * float(dice.below(1001)) / 1000.0
}

struct Service {
    world: World,
    /// The usual traffic of each zone.
    cores: [f64; 3],
    /// The traffic wanders by about 10 % within minutes.
    deviation: f64,
    follows_nodes: bool,
}

impl Service {
    /// Half of the Services spread their pods, half have a limit, and half have clients that follow
    /// the nodes. A third have a sidecar.
    fn draw(seed: u64) -> Self {
        let mut dice = Dice(seed);
        let size = weighted(&mut dice, &SIZES);
        let first = dice.below(3);
        let mut zones: Vec<&str> = (first..first + size).map(|pod| NODES[pod % 3].1).collect();
        if dice.one_in(2) {
            zones.fill_with(|| weighted(&mut dice, &NODES));
        }
        let mut world = net(&zones.join(" "));
        world.scene.nodes = NODES.map(|(cores, zone)| node(zone, zone, cores)).into();
        world.workload.created = size;
        world.noise = 0.03;
        let variability = Variability::draw(&mut dice);
        variability.apply(&mut world);
        for pod in &mut world.pods {
            pod.variation = between(&mut dice, -1.0, 1.0);
        }
        world.sidecar = dice.one_in(3).then_some(Container::SIDECAR);

        let kind = weighted(&mut dice, &KINDS);
        let mut request = dice.pick(&[0.1, 0.25, 0.5, 1.0]);
        let mut limit = request * dice.pick(&[1.0, 2.0, 4.0]);
        if kind == Kind::AboveRequest {
            request = 0.05;
            limit = dice.pick(&[0.25, 0.5, 1.0]);
        }
        world.request = (kind != Kind::NoRequest).then_some(request);
        world.limit = (kind != Kind::NoRequest && dice.one_in(2)).then_some(limit);
        let (least, most) = match kind {
            Kind::Idle => (0.005, 0.04),
            Kind::Quiet => (0.05, 0.25),
            Kind::Warm => (0.25, 0.7),
            Kind::NoRequest => (0.01, 0.3),
            Kind::AboveRequest => (1.1, 2.5),
            Kind::Autoscaled => (0.6, 0.8),
        };
        let mean = request * between(&mut dice, least, most);
        world.idle = mean
            * if kind == Kind::Idle {
                0.7
            } else {
                variability.idle
            };
        if kind == Kind::Autoscaled {
            world.workload.autoscaler = Some(Autoscaler::new(mean / request, size.min(3)));
        }

        let mut clients = NODES.map(|(nodes, _)| float(nodes));
        let follows_nodes = dice.one_in(2);
        if !follows_nodes {
            clients.fill_with(|| between(&mut dice, 1.0, 3.0));
        }
        let per_client = (mean - world.idle) * float(size) / clients.iter().sum::<f64>();
        world.dice = dice;
        Self {
            world,
            cores: clients.map(|it| it * per_client),
            deviation: 0.0,
            follows_nodes,
        }
    }

    /// The zones get these numbers of nodes.
    fn move_nodes(&mut self, nodes: [(usize, &str); 3]) {
        self.world.scene.nodes = nodes.map(|(cores, zone)| node(zone, zone, cores)).into();
        if self.follows_nodes {
            let all_nodes = nodes.iter().map(|(count, _)| count).sum();
            let per_node = self.cores.iter().sum::<f64>() / float(all_nodes);
            self.cores = nodes.map(|(count, _)| float(count) * per_node);
        }
    }

    /// The autoscaler sees an even load of so many `cores` of traffic.
    fn autoscale(&mut self, cores: f64) {
        let world = &mut self.world;
        let pods = world.pods.len();
        let wanted = world.idle + cores * world.burst_factor() / float(pods);
        let used = wanted.min(world.limit.unwrap_or(f64::INFINITY));
        if world.is_sampled
            && let Some(autoscaler) = &mut world.workload.autoscaler
        {
            let replicas = autoscaler.scale(pods, world.request.unwrap(), &vec![used; pods]);
            if replicas != pods {
                world.scale_to(replicas);
            }
        }
    }

    /// Plays a window with a sample every 15 s, at this multiple of the usual traffic.
    fn window(&mut self, level: f64) {
        for sample in 1..=4 {
            self.deviation = 0.95 * self.deviation + between(&mut self.world.dice, -0.054, 0.054);
            let cores = self.cores.map(|it| it * level * (1.0 + self.deviation));
            let demand = self.world.demand_for(cores);
            if sample == 4 {
                self.world.play(1, &demand);
            } else if self.world.tracker.needs_glances() {
                self.world.glance(&demand);
            }
            self.autoscale(cores.iter().sum());
        }
    }
}

#[derive(Debug, Default, Clone, Copy, PartialEq)]
struct Totals {
    /// The Services whose hints differ from Kubernetes' own.
    rewrites: usize,
    /// Those of them that have an autoscaler.
    autoscaled_rewrites: usize,
    /// Since the start.
    patches: usize,
}

impl Totals {
    fn add(&mut self, world: &World) {
        if !world.has_kubernetes_hints() {
            self.rewrites += 1;
            self.autoscaled_rewrites += usize::from(world.workload.autoscaler.is_some());
        }
        self.patches += world.writes;
    }
}

/// The totals after the first window, after half an hour, and after eight more windows without metrics.
fn start_rest_and_outage(services: u64) -> [Totals; 3] {
    let mut totals = [Totals::default(); 3];
    for mut service in (0..services).map(Service::draw) {
        for (total, (windows, is_sampled)) in
            totals.iter_mut().zip([(1, true), (29, true), (8, false)])
        {
            service.world.is_sampled = is_sampled;
            for _ in 0..windows {
                service.window(1.0);
            }
            total.add(&service.world);
        }
    }
    totals
}

/// The limit is 200 rewrites for 5,000 Services.
#[test]
fn five_hundred_services_have_under_twenty_rewrites_and_one_patch_each() {
    let [start, rest, outage] = start_rest_and_outage(500);
    assert!(
        start.rewrites < 20 && rest.rewrites < 20,
        "{start:?}, {rest:?}"
    );
    assert!(rest.patches <= 500, "{rest:?}");
    assert_eq!(outage, rest);
}

#[test]
#[ignore = "prints figures; see `make safety-net`"]
fn print() {
    let [start, rest, outage] = start_rest_and_outage(5000);
    println!(
        "5,000 Services\n  first window: {start:?}\n  half an hour: {rest:?}\n  without metrics: {outage:?}"
    );

    let mut hours = [Totals::default(); 24];
    for mut service in (0..200).map(Service::draw) {
        for (hour, total) in hours.iter_mut().enumerate() {
            if hour == 12 {
                service.move_nodes(NODES_FROM_NOON);
            }
            for minute in 60 * hour..60 * (hour + 1) {
                service.window(0.8 - 0.5 * (TAU * float(minute) / 1440.0).cos());
            }
            total.add(&service.world);
        }
    }
    println!(
        "200 Services in a day whose traffic rises from 30 to 130 % and falls again. Nodes move at noon"
    );
    for (hour, total) in (1..).zip(hours) {
        println!("  hour {hour}: {total:?}");
    }
}
