//! The small Services of the sweep, and what happens to them.

use std::collections::BTreeSet;
use std::fmt;

use super::super::super::world::{Router, Scrapes, World, float};
use super::super::is_traced;
use super::super::play::{Play, WayIn};
use super::phase::{Phase, fullest_in_own_zones};

/// The mean load of the pods before the event, in percent of their limit.
const LOADS: [usize; 9] = [30, 40, 50, 55, 60, 65, 70, 77, 85];

const MOST_PODS: usize = 4;

/// A pod needs up to this fraction more or less CPU than others.
const POD_VARIATION: f64 = 0.02;

/// No hints can be expected to help from this even load on.
pub const NO_ROOM: f64 = 0.9;

/// It happens in zone a.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display, strum::VariantArray,
)]
#[strum(serialize_all = "lowercase")]
pub enum Event {
    None,
    /// A pod is lost for good.
    Lose,
    /// Two are.
    Two,
    /// A pod is replaced in zone b.
    Replace,
    /// A pod is lost, and is back after ten minutes.
    Back,
    /// Two fifths of the other zones' clients come for twenty minutes.
    Move,
}

impl Event {
    pub fn lost_pods(self) -> usize {
        match self {
            Self::None | Self::Move => 0,
            Self::Lose | Self::Replace | Self::Back => 1,
            Self::Two => 2,
        }
    }

    /// So many of the first zones have a part in it. The order of the others does not matter.
    fn zones(self) -> usize {
        match self {
            Self::None => 0,
            Self::Replace => 2,
            _ => 1,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Zone {
    pods: usize,
    clients: usize,
}

/// It is written as `lose:221:112:60:15`: the event, each zone's pods, each zone's clients, the
/// load, and the seconds between samples.
pub struct Case {
    pub event: Event,
    zones: Vec<Zone>,
    load: usize,
    scrapes: Scrapes,
}

impl Case {
    pub fn all(zones: usize) -> Vec<Self> {
        let mut distinct = BTreeSet::new();
        for shape in shapes(zones) {
            let pods: usize = shape.iter().map(|it| it.pods).sum();
            for &event in <Event as strum::VariantArray>::VARIANTS {
                if shape[0].pods >= event.lost_pods() && pods >= 2 + event.lost_pods() {
                    let mut zones = shape.clone();
                    zones[event.zones()..].sort_unstable();
                    distinct.insert((event, zones));
                }
            }
        }

        let mut all = Vec::new();
        for (event, zones) in distinct {
            for load in LOADS {
                for scrapes in [Scrapes::METRICS_SERVER, Scrapes::EACH_MINUTE] {
                    let zones = zones.clone();
                    all.push(Self {
                        event,
                        zones,
                        load,
                        scrapes,
                    });
                }
            }
        }
        all
    }

    pub fn parse(name: &str) -> Self {
        let zones = name.split(':').nth(1).map_or(0, str::len).clamp(2, 4);
        let case = Self::all(zones)
            .into_iter()
            .find(|it| it.to_string() == name);
        case.unwrap_or_else(|| panic!("the sweep has no case {name}"))
    }

    fn pods(&self) -> Vec<usize> {
        self.zones.iter().map(|it| it.pods).collect()
    }

    /// The traffic of each zone, in pods that it would fill.
    fn demand(&self) -> Vec<f64> {
        let total = float(self.load) / 100.0 * float(self.pods().iter().sum());
        let clients = float(self.zones.iter().map(|it| it.clients).sum());
        let zones = self.zones.iter();
        zones
            .map(|it| total * float(it.clients) / clients)
            .collect()
    }

    /// Whether the Service begins with pods in every zone and none full, keeps its clients, and
    /// always has room under an even load.
    pub fn is_promised(&self) -> bool {
        let pods = self.pods();
        let demand = self.demand();
        let mut fewest: usize = pods.iter().sum();
        if self.event != Event::Replace {
            fewest -= self.event.lost_pods();
        }
        !pods.contains(&0)
            && fullest_in_own_zones(&pods, &demand) * (1.0 + POD_VARIATION) < 1.0
            && self.event != Event::Move
            && demand.iter().sum::<f64>() / float(fewest) < NO_ROOM - 1e-9
    }

    /// The event begins the second phase. The last one takes so many `minutes`.
    pub fn play(&self, mut seed: u64, minutes: usize) -> Vec<Phase> {
        for byte in self.to_string().bytes() {
            seed = seed.wrapping_mul(31).wrapping_add(byte.into());
        }
        let mut play = Play::new(Router::Zonewise, WayIn::SafetyNet, self.scrapes, seed);
        play.is_traced = is_traced();
        play.add_service(&self.pods(), 0.0);
        play.services[0].pod_variation = POD_VARIATION;
        play.services[0].demand = self.demand();

        let mut phases = vec![Phase::play(&mut play, 12)];
        for _ in 0..self.event.lost_pods() {
            play.services[0].remove_pod(0);
        }
        match self.event {
            Event::None | Event::Lose | Event::Two => {}
            Event::Replace => add_ready_pod(&mut play.services[0], 'b'),
            Event::Back => {
                phases.push(Phase::play(&mut play, 10));
                add_ready_pod(&mut play.services[0], 'a');
            }
            Event::Move => {
                move_clients(&mut play.services[0]);
                phases.push(Phase::play(&mut play, 20));
                play.services[0].demand = self.demand();
            }
        }
        phases.push(Phase::play(&mut play, minutes));
        phases
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pods: String = self.zones.iter().map(|it| it.pods.to_string()).collect();
        let clients: String = self.zones.iter().map(|it| it.clients.to_string()).collect();
        let seconds = self.scrapes.seconds();
        write!(f, "{}:{pods}:{clients}:{}:{seconds}", self.event, self.load)
    }
}

/// All numbers of pods. The clients are even, except that one zone may have none or twice as many.
fn shapes(zones: usize) -> Vec<Vec<Zone>> {
    if zones == 0 {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for others in shapes(zones - 1) {
        let is_even = others.iter().all(|it| it.clients == 1);
        for pods in 0..=MOST_PODS {
            for clients in 0..=2 {
                if is_even || clients == 1 {
                    all.push([&others[..], &[Zone { pods, clients }]].concat());
                }
            }
        }
    }
    all
}

fn add_ready_pod(world: &mut World, zone: char) {
    world.start_ready_pod(zone, format!("{zone}-0"));
}

fn move_clients(world: &mut World) {
    let total: f64 = world.demand.iter().sum();
    for demand in &mut world.demand {
        *demand *= 0.6;
    }
    world.demand[0] += 0.4 * total;
}
