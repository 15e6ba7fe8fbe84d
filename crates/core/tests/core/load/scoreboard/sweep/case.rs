//! The small Services of the sweep, and what happens to them.

use std::collections::BTreeSet;
use std::fmt;

use strum::VariantArray as _;

use super::super::super::world::{Router, Scrapes, TICKS_IN_WINDOW, World, float};
use super::super::play::{Play, WayIn};
use super::super::{MIXED_VARIATION, is_traced, number};
use super::phase::{Phase, fullest_in_own_zones};
use crate::dice::Dice;

/// The mean load of the pods before the event, in percent of their limit.
const LOADS: [usize; 9] = [30, 40, 50, 55, 60, 65, 70, 77, 85];

const MOST_PODS: usize = 4;

/// A pod needs up to this fraction more or less CPU than others.
const POD_VARIATION: f64 = 0.02;

/// What a pod with late traffic uses without any.
const IDLE_CORES: f64 = 0.03;

const TWENTY_MINUTES: usize = 20 * TICKS_IN_WINDOW;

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

/// When the traffic arrives, and how it follows the hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display, strum::VariantArray)]
#[strum(serialize_all = "lowercase")]
pub enum Traffic {
    /// Connections follow new hints at once.
    Short,
    /// The same, but the pods first use 30m without any traffic, for twenty minutes.
    Late,
    /// Countless connections in pools last until the clients roll out, which they do every twenty
    /// minutes. A pool also leaves a full pod.
    Pools,
    /// The same, but no connection leaves a full pod, as with gRPC.
    Kept,
    /// The same, with twenty connections for each pod.
    Few,
    /// As `Kept`, and a rollout of the Service's own pods begins the last phase.
    Rolled,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Zone {
    pods: usize,
    clients: usize,
}

/// It is written as `lose:221:112:60:15`: the event, each zone's pods, each zone's clients, the
/// load, and the seconds between samples. `:grown` follows if the Service began at half that load.
/// `:mixed` follows if its pods differ in speed. The kind of traffic comes last,
/// as in `:kept`, unless it is `short`.
pub struct Case {
    pub way_in: WayIn,
    pub event: Event,
    zones: Vec<Zone>,
    pub load: usize,
    scrapes: Scrapes,
    /// Overlap keeps a Service spread that is hot from its start. Only growth brings it to a high
    /// load with its traffic in zone.
    pub has_grown: bool,
    pub is_mixed: bool,
    pub traffic: Traffic,
}

impl Case {
    pub fn all(way_in: WayIn, zones: usize) -> Vec<Self> {
        // The net begins with Kubernetes' hints, which very uneven clients would fill at once.
        let (clients, growths): (&[usize], &[bool]) = match way_in {
            WayIn::SafetyNet => (&[0, 1, 2], &[false]),
            WayIn::OptIn => (&[0, 1, 2, 4, 8], &[false, true]),
        };
        let mut distinct = BTreeSet::new();
        for shape in shapes(zones, clients) {
            let pods: usize = shape.iter().map(|it| it.pods).sum();
            for &event in Event::VARIANTS {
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
                    all.extend(growths.iter().map(|&has_grown| Self {
                        way_in,
                        event,
                        zones: zones.clone(),
                        load,
                        scrapes,
                        has_grown,
                        is_mixed: false,
                        traffic: Traffic::Short,
                    }));
                }
            }
        }
        all
    }

    pub fn parse(way_in: WayIn, name: &str) -> Self {
        let zones = name.split(':').nth(1).map_or(0, str::len).clamp(2, 4);
        let mut kinds = Traffic::VARIANTS.iter().copied();
        let traffic = kinds.find(|it| name.ends_with(&format!(":{it}")));
        for mut case in Self::all(way_in, zones) {
            case.traffic = traffic.unwrap_or(Traffic::Short);
            case.is_mixed = name.contains(":mixed");
            if case.to_string() == name {
                return case;
            }
        }
        panic!("the sweep has no case {name}")
    }

    fn pods(&self) -> Vec<usize> {
        let scale = usize::try_from(number("SCALE", 1)).unwrap();
        self.zones.iter().map(|it| scale * it.pods).collect()
    }

    pub fn zone_count(&self) -> usize {
        self.zones.len()
    }

    pub fn has_even_clients(&self) -> bool {
        self.zones.iter().all(|it| it.clients == 1)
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

    /// Whether the Service keeps its clients, and always has room under an even load. Under the
    /// safety net, it must also begin with pods in every zone and none full.
    pub fn is_promised(&self) -> bool {
        let pods = self.pods();
        let demand = self.demand();
        let mut fewest: usize = pods.iter().sum();
        if self.event != Event::Replace {
            fewest -= self.event.lost_pods();
        }
        let slowest = if self.is_mixed {
            1.0 + MIXED_VARIATION
        } else {
            1.0
        };
        let suits_own_zones = !pods.contains(&0)
            && fullest_in_own_zones(&pods, &demand) * (1.0 + POD_VARIATION) < 1.0;
        (self.way_in == WayIn::OptIn || suits_own_zones)
            && self.event != Event::Move
            && self.traffic == Traffic::Short
            && slowest * demand.iter().sum::<f64>() / float(fewest) < NO_ROOM - 1e-9
    }

    /// The event begins the second phase. The last one takes so many `minutes`. Under Overlap, the
    /// leader changes at some time in the first.
    pub fn play(&self, router: Router, mut seed: u64, minutes: usize) -> Vec<Phase> {
        for byte in self.to_string().bytes() {
            seed = seed.wrapping_mul(31).wrapping_add(byte.into());
        }
        let mut play = Play::new(router, self.way_in, self.scrapes, seed);
        play.is_traced = is_traced();
        play.add_service(&self.pods(), 0.0);
        play.services[0].pod_variation = if self.is_mixed {
            MIXED_VARIATION
        } else {
            POD_VARIATION
        };
        play.services[0].demand = self.demand();

        let world = &mut play.services[0];
        match self.traffic {
            Traffic::Short => {}
            Traffic::Late => self.wait_for_traffic(&mut play),
            Traffic::Pools => {
                world.probed_port = Some(8080);
                world.keep_pools(TWENTY_MINUTES);
            }
            Traffic::Kept | Traffic::Rolled => world.keep_connections(None, TWENTY_MINUTES),
            Traffic::Few => world.keep_connections(Some(20 * world.pods.len()), TWENTY_MINUTES),
        }
        if self.has_grown {
            self.grow(&mut play);
        }
        // The steps of Overlap's start belong to the first phase. Kept connections follow them
        // late.
        let first_minutes = match (self.way_in, self.traffic) {
            (WayIn::SafetyNet, _) => 12,
            (WayIn::OptIn, Traffic::Short | Traffic::Late) => 25,
            (WayIn::OptIn, _) => 85,
        };
        if self.way_in == WayIn::OptIn {
            play.leader_changes_in = Some(Dice(!seed).below(first_minutes * TICKS_IN_WINDOW));
        }
        let mut phases = vec![Phase::play(&mut play, first_minutes)];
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
        if self.traffic == Traffic::Rolled {
            play.services[0].workload.revision += 1;
        }
        phases.push(Phase::play(&mut play, minutes));
        if self.is_mixed {
            for phase in &mut phases {
                phase.even *= phase.slowest;
            }
        }
        phases
    }

    fn wait_for_traffic(&self, play: &mut Play) {
        let world = &mut play.services[0];
        world.workload.containers[0].base = IDLE_CORES;
        for pod in &mut world.pods {
            pod.containers[0].base = IDLE_CORES;
        }
        world.demand.fill(0.0);
        play.run(TWENTY_MINUTES);
        play.services[0].demand = self.demand();
    }

    /// Plays a quarter of an hour at half the load, and another in which it rises to the whole.
    fn grow(&self, play: &mut Play) {
        for minute in 0..=30 {
            let part = (float(minute) / 30.0).max(0.5);
            play.services[0].demand = self.demand().iter().map(|it| part * it).collect();
            play.run(TICKS_IN_WINDOW);
        }
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pods: String = self.zones.iter().map(|it| it.pods.to_string()).collect();
        let clients: String = self.zones.iter().map(|it| it.clients.to_string()).collect();
        let seconds = self.scrapes.seconds();
        write!(f, "{}:{pods}:{clients}:{}:{seconds}", self.event, self.load)?;
        if self.has_grown {
            f.write_str(":grown")?;
        }
        if self.is_mixed {
            f.write_str(":mixed")?;
        }
        if self.traffic != Traffic::Short {
            write!(f, ":{}", self.traffic)?;
        }
        Ok(())
    }
}

/// All numbers of pods. The clients are even, except that one zone may have one of `multiples`.
fn shapes(zones: usize, multiples: &[usize]) -> Vec<Vec<Zone>> {
    if zones == 0 {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for others in shapes(zones - 1, multiples) {
        let is_even = others.iter().all(|it| it.clients == 1);
        for pods in 0..=MOST_PODS {
            for &clients in multiples {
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
