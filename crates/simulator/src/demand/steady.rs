//! Services whose pods never change. Each scenario shows one effect.

use super::day::WARM_UP;
use super::leader::{PodUsage, Usage};
use super::population::{self, TrueDemand, ZONES};
use super::service::{PlacedPod, SimulatedService};
use super::{Model, Scenario};
use crate::random::SplitMix64;

const LAST_ZONE: usize = ZONES.len() - 1;

/// The requests of each zone in the phases of [`Scenario::Together`], as in `make bench-nodes`.
const PHASES: [TrueDemand; 3] = [[30., 10., 10.], [10., 10., 30.], [45., 8., 8.]];

pub(super) struct Steady {
    /// The zone of each pod, and its lasting factor on the CPU.
    pods: Vec<(usize, f64)>,
    model: Model,
}

impl Steady {
    pub(super) fn new(scenario: Scenario, random: &mut SplitMix64, model: Model) -> Self {
        let zones = match scenario {
            Scenario::Together => vec![0, 0, 1, 1, 2, 2],
            _ => population::workload(random),
        };
        let mut pods = Vec::new();
        for zone in zones {
            pods.push((zone, random.factor(model.bias)));
        }
        Self { pods, model }
    }

    pub(super) fn pods(&self) -> Vec<PlacedPod> {
        let pods = (0..).zip(&self.pods);
        pods.map(|(number, &(zone, _))| PlacedPod { number, zone })
            .collect()
    }

    /// Plays a window, and returns what the CPU of the pods depends on.
    pub(super) fn play(&self, window: Window, service: &mut SimulatedService) -> Usage {
        let Window { demand, last_cost } = window;
        // Dead pods do no work, so a request costs them nothing.
        let dead = if last_cost == 0.0 {
            Some(LAST_ZONE)
        } else {
            None
        };
        service.route(demand, dead);

        let background = self.model.background;
        let mut pods = Vec::new();
        for (pod, &(zone, bias)) in (0..).zip(&self.pods) {
            let cost = if zone == LAST_ZONE { last_cost } else { 1.0 };
            pods.push(PodUsage {
                pod,
                template: 0,
                background: background * bias,
                // With an even load, each pod's CPU is 1.
                work: (1.0 - background) * super::float(self.pods.len()) * cost * bias,
                warming: 0.0,
            });
        }
        Usage { demand, pods }
    }
}

/// What a Service faces in one window.
#[derive(Clone, Copy, Default)]
pub(super) struct Window {
    pub demand: TrueDemand,
    /// The CPU for a request in the last zone. In the others, it is 1.
    last_cost: f64,
}

impl Window {
    /// Moves on to the window `number` of `windows`.
    pub(super) fn advance(
        &mut self,
        scenario: Scenario,
        number: usize,
        windows: usize,
        random: &mut SplitMix64,
    ) {
        let is_late = number >= windows / 2;
        let moves = [windows / 3, 2 * windows / 3].contains(&number);
        self.demand = match scenario {
            Scenario::Callers | Scenario::Chain | Scenario::Moving if number == 0 => {
                population::callers(random)
            }
            Scenario::Moving if moves => population::callers(random),
            Scenario::Callers | Scenario::Chain | Scenario::Moving => self.demand,
            // The windows after the first hour are divided evenly among the phases.
            Scenario::Together if number >= WARM_UP => {
                let phase = (number - WARM_UP) * PHASES.len() / (windows - WARM_UP);
                population::shares(PHASES[phase])
            }
            Scenario::LostZone if is_late => population::without(population::by_cpu(), LAST_ZONE),
            _ => population::by_cpu(),
        };
        self.last_cost = match scenario {
            Scenario::DeadZone | Scenario::LostZone if is_late => 0.0,
            // Each request needs 40% more CPU in the slow zone.
            Scenario::SlowZone => 1.4,
            _ => 1.0,
        };
    }
}
