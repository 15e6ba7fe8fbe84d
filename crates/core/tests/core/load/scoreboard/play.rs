//! Plays the Services of one cluster on one clock. Each has a [`World`] with the same nodes, and the first is scored.

use std::fmt::Write as _;

use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_load::ZoneWatch;

use super::super::world::{
    Container, NodeState, Reading, Router, Scrapes, TICKS_IN_WINDOW, Workload, World, float,
};
use super::moment::Recording;
use super::score::Score;
use crate::builders::node;
use crate::dice::Dice;

/// Its traffic is in cores, and it is full at 1.
pub const APP: Container = Container {
    request: Some(0.5),
    limit: Some(1.0),
    work: 1.0,
    ..Container::named("app")
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WayIn {
    OptIn,
    SafetyNet,
}

pub struct Play {
    pub services: Vec<World>,
    pub score: Score,
    /// Only a random scene has one.
    pub recording: Option<Recording>,
    /// The demand that [`super::scene::Scene::remember_clients`] saw.
    pub remembered_demand: Vec<f64>,
    pub is_watched: bool,
    pub is_traced: bool,
    /// The windows that pass before the scene's first, without being watched.
    pub warm_up: usize,
    /// The ticks until another replica becomes the leader.
    pub leader_changes_in: Option<usize>,
    zones: ZoneWatch,
    router: Router,
    way_in: WayIn,
    scrapes: Scrapes,
    dice: Dice,
    ticks: usize,
    /// The hints and readiness in the last line of the trace.
    traced: String,
}

impl Play {
    pub fn new(router: Router, way_in: WayIn, scrapes: Scrapes, seed: u64) -> Self {
        Self {
            services: Vec::new(),
            score: Score::default(),
            recording: None,
            remembered_demand: Vec::new(),
            is_watched: false,
            is_traced: false,
            warm_up: 0,
            leader_changes_in: None,
            zones: ZoneWatch::default(),
            router,
            way_in,
            scrapes,
            dice: Dice(seed),
            ticks: 0,
            traced: String::new(),
        }
    }

    /// `pods` has the count in each zone. The clients are even, and send `load` cores for each pod.
    pub fn add_service(&mut self, pods: &[usize], load: f64) {
        let replicas = pods.iter().sum();
        let mut world = World::new("a");
        world.router = self.router;
        world.scrapes = self.scrapes;
        world.dice = Dice(self.dice.below(1 << 30) as u64);
        world.demand = vec![load * float(replicas) / float(pods.len()); pods.len()];
        world.connection_minutes = 0;
        world.pod_variation = 0.05;
        // A sample has three steps, and so a deviation of 3 %.
        world.noise = 0.05;
        world.workload = Workload {
            name: format!("web{}", self.services.len()),
            replicas,
            containers: vec![APP],
            start_up: 3,
            ..Workload::default()
        };

        world.scene.nodes.clear();
        world.pods.clear();
        world.write_endpoints();
        for (zone, count) in ('a'..='z').zip(pods) {
            let names = [0, 1].map(|number| format!("{zone}-{number}"));
            world
                .scene
                .nodes
                .extend(names.iter().map(|name| node(name, zone, 8)));
            for number in 0..*count {
                world.start_pod(zone, names[number % 2].clone());
            }
        }
        for pod in &mut world.pods {
            pod.is_ready = true;
            pod.ready_steps = Some(usize::MAX);
        }
        if self.way_in == WayIn::SafetyNet {
            world.use_safety_net();
        }
        world.use_safe_start();
        world.publish();
        self.services.push(world);
    }

    pub fn change_leader(&mut self) {
        self.zones = ZoneWatch::default();
        self.services.iter_mut().for_each(World::change_leader);
    }

    pub fn run(&mut self, ticks: usize) {
        if self.ticks == 0 {
            // The leader's first window needs samples. Chance decides where in a window the scene begins.
            self.ticks = TICKS_IN_WINDOW + self.dice.below(TICKS_IN_WINDOW);
            for world in &mut self.services {
                for _ in 0..self.ticks {
                    world.tick(false, &self.zones);
                }
            }
            let is_watched = std::mem::take(&mut self.is_watched);
            let recording = self.recording.take();
            self.run(self.warm_up * TICKS_IN_WINDOW);
            self.recording = recording;
            self.is_watched = is_watched;
        }
        for _ in 0..ticks {
            self.tick();
        }
    }

    fn tick(&mut self) {
        self.ticks += 1;
        if self.leader_changes_in == Some(0) {
            self.change_leader();
        }
        self.leader_changes_in = self.leader_changes_in.and_then(|it| it.checked_sub(1));
        let ends_window = self.ticks.is_multiple_of(TICKS_IN_WINDOW);
        if self.is_watched {
            self.score.begin(&self.services[0]);
        }
        let changes = self.services[0].changes;
        let reading = self.services[0].tick(ends_window, &self.zones);
        for other in &mut self.services[1..] {
            other.tick(ends_window, &self.zones);
        }
        if ends_window {
            let trackers = self.services.iter().map(|world| &world.tracker);
            self.zones.observe(trackers, self.services[0].now);
        }

        if let Some(recording) = &mut self.recording {
            recording.add(&self.services[0]);
        }
        if self.is_watched {
            self.score.add(&self.services[0], reading);
        }
        if self.is_traced {
            self.trace(reading, self.services[0].changes > changes);
        }
    }

    /// A pod shows as its zone, its hints and its CPU in hundredths of a core. `!` is not ready, `~` terminating, `x`
    /// broken, `?` on a NotReady node and `*` full. The CPU is that of the last tick, and the hints are those for the next.
    fn trace(&mut self, reading: Option<Reading>, is_change: bool) {
        let world = &self.services[0];
        let mut endpoints = String::new();
        let mut pods = String::new();
        for pod in &world.pods {
            let mut label = format!("{}>{}", pod.zone, String::from_iter(&pod.hints));
            let is_unready = !pod.is_ready && !pod.is_terminating();
            let marks = [
                is_unready,
                pod.is_terminating(),
                pod.is_broken,
                pod.node_state == NodeState::NotReady,
                pod.is_full(),
            ];
            label.extend("!~x?*".chars().zip(marks).filter(|it| it.1).map(|it| it.0));
            let cores = pod.usages.last().map_or(0.0, |usage| usage.wanted);
            write!(pods, " {label}:{:.0}", 100.0 * cores).unwrap();
            endpoints += &label;
        }
        if reading.is_none() && !is_change && endpoints == self.traced {
            return;
        }
        self.traced = endpoints;

        let seconds = world.now.duration_since(crate::now()).as_secs();
        let kind = match reading {
            Some(Reading::Window) => 'W',
            Some(Reading::Glance) => 'g',
            None => ' ',
        };
        let watched = if self.is_watched { '+' } else { ' ' };
        print!(
            "{watched}{:3}:{:02} {kind} {:.2?}",
            seconds / 60,
            seconds % 60,
            world.present_demand()
        );
        print!(" in zone {:3.0} |{pods} |", 100.0 * world.in_zone());
        print!(" {}", world.stored().unwrap_or_default());
        print!(" {}", world.stored_annotation(TUNING).unwrap_or_default());
        if let Some(stance) = world.stance() {
            print!(" | {stance:.2?}");
        }
        if let Some(it) = world.tracker.utilization() {
            print!(
                " busiest {:.2} mean {:.2} {:?}",
                it.busiest, it.mean, it.pressure
            );
        }
        if reading == Some(Reading::Window) {
            if let Err(silence) = &world.last().measurement {
                print!(" {silence:?}");
            }
            if let Some(hold) = &world.last().hold {
                print!(" {hold:.2?}");
            }
        }
        if is_change && let Some(cause) = world.tracker.last_cause() {
            print!(" => {cause:?}");
        }
        println!();
    }
}
