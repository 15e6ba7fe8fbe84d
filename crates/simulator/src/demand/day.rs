//! A life-like day of one Service, minute by minute. It is a model, not a measurement, and no router changes what
//! happens in it. A demand of 1 keeps one pod at the autoscaler's target.

mod workload;

use std::collections::BTreeMap;
use std::f64::consts::TAU;
use std::ops::Range;
use std::rc::Rc;

use self::workload::{DayPod, Moves};
use super::leader::{PodUsage, Usage};
use super::population::{self, TrueDemand, ZONES};
use super::service::{PlacedPod, SimulatedService};
use super::{Model, float};
use crate::random::SplitMix64;

pub(super) const MINUTES_PER_DAY: usize = 1440;

/// In minutes. The figures leave out the first hour, because it mostly shows the starting weights.
pub(super) const WARM_UP: usize = 60;

/// The share of the Services whose callers move twice a day.
const MOVING: f64 = 0.3;
/// The share of the Services that have a dead zone for one to three hours.
const OUTAGES: f64 = 0.2;
/// The share of the Services that have a pod with twice the CPU.
const HOT: f64 = 0.05;

/// A new pod burns one more unit of CPU, which decays exponentially with this time constant in minutes.
const WARMING: f64 = 1.5;

/// The background shares of the Services begin at that of the model, and span this much.
const BACKGROUND_SPAN: f64 = 0.3;

/// The pods of a zone do no work, and stay Ready. In half of all outages, the zone's clients leave too.
struct Outage {
    minutes: Range<usize>,
    zone: usize,
}

impl Outage {
    /// If the zone's clients leave too, it moves their `demand` to the other zones.
    fn draw(random: &mut SplitMix64, demand: &mut [TrueDemand]) -> Self {
        // It begins after the warm-up and, if the day is long enough, at least five hours before its end.
        let possible_starts = demand.len().saturating_sub(WARM_UP + 300).max(1);
        let start = WARM_UP + random.below(possible_starts);
        let zone = random.below(ZONES.len());
        let minutes = random.between(60, 180);
        if random.fraction() < 0.5 {
            for demand in demand.iter_mut().skip(start).take(minutes) {
                *demand = population::without(*demand, zone);
            }
        }
        Self {
            minutes: start..start + minutes,
            zone,
        }
    }
}

pub(super) struct Day {
    /// For each minute. Minutes without a change share their list.
    pods: Vec<Rc<[DayPod]>>,
    /// For each minute.
    demand: Vec<TrueDemand>,
    outage: Option<Outage>,
    model: Model,
    is_hot: bool,
    /// Each running pod's lasting factor on the CPU.
    biases: BTreeMap<u32, f64>,
}

impl Day {
    /// Draws the demand and the pods of every minute, and whether the Service has an outage or a hot pod.
    pub(super) fn new(random: &mut SplitMix64, model: Model) -> Self {
        let size = float(population::size(random));
        let mut demand = demand(random, size, model.windows);
        let relative_load = |sent: &TrueDemand| sent.iter().sum::<f64>() / size;
        let load: Vec<f64> = demand.iter().map(relative_load).collect();
        let pods = workload::history(random, size, &load, &Moves::default());

        let mut outage = None;
        if random.fraction() < OUTAGES {
            outage = Some(Outage::draw(random, &mut demand));
        }
        let background = (model.background + BACKGROUND_SPAN * random.fraction()).min(1.0);
        let is_hot = random.fraction() < HOT;
        Self {
            pods,
            demand,
            outage,
            model: Model {
                background,
                ..model
            },
            is_hot,
            biases: BTreeMap::new(),
        }
    }

    pub(super) fn pods(&self, minute: usize) -> Vec<PlacedPod> {
        self.pods[minute]
            .iter()
            .map(|pod| PlacedPod {
                number: pod.number,
                zone: pod.zone,
            })
            .collect()
    }

    /// Plays a minute, and returns what the CPU of the pods depends on.
    pub(super) fn play(
        &mut self,
        minute: usize,
        service: &mut SimulatedService,
        random: &mut SplitMix64,
    ) -> Usage {
        if minute > 0 && !Rc::ptr_eq(&self.pods[minute - 1], &self.pods[minute]) {
            service.set_pods(&self.pods(minute));
        }
        let demand = self.demand[minute];
        let dead = match &self.outage {
            Some(outage) if outage.minutes.contains(&minute) => Some(outage.zone),
            _ => None,
        };
        service.route(population::shares(demand), dead);

        let running = &self.pods[minute];
        self.biases
            .retain(|number, _| running.iter().any(|pod| pod.number == *number));
        let background = self.model.background;
        let mut pods = Vec::new();
        for (index, pod) in running.iter().enumerate() {
            let known = self.biases.entry(pod.number);
            let bias = *known.or_insert_with(|| random.factor(self.model.bias));
            // A hot Service has one pod with twice the CPU, whatever its traffic.
            let heat = if self.is_hot && index == 0 { 2.0 } else { 1.0 };
            let cost = if dead == Some(pod.zone) { 0.0 } else { 1.0 };
            let warming = match pod.born {
                Some(born) => (-float(minute - born) / WARMING).exp(),
                None => 0.0,
            };
            pods.push(PodUsage {
                pod: pod.number,
                template: pod.template,
                background: background * bias * heat,
                work: (1.0 - background) * cost * bias * heat,
                warming: warming * heat,
            });
        }
        Usage { demand, pods }
    }
}

/// The traffic of one to three callers, each a workload of its own. On average, it keeps `size` pods busy.
fn demand(random: &mut SplitMix64, size: f64, minutes: usize) -> Vec<TrueDemand> {
    // All callers share the phase of the daily wave, and move at the same times.
    let phase = random.fraction();
    let moves = moves(random, minutes);

    let mut demand = vec![TrueDemand::default(); minutes];
    let mut usual = 0.0;
    // A repeated value is twice as likely: half of the Services have one caller, and half of the callers send at the base rate.
    for _ in 0..random.choose(&[1, 1, 2, 3]) {
        let callers = float(population::size(random));
        let rate = random.choose(&[1.0, 1.0, 2.0, 5.0]);
        let load = caller_load(random, phase, minutes);
        let history = workload::history(random, callers, &load, &moves);
        for ((demand, pods), load) in demand.iter_mut().zip(history).zip(load) {
            for pod in &*pods {
                demand[pod.zone] += callers * rate * load / float(pods.len());
            }
        }
        usual += callers * rate;
    }
    let scaled = |zones: TrueDemand| zones.map(|sent| sent * size / usual);
    demand.into_iter().map(scaled).collect()
}

/// A caller's factor on its usual traffic in each minute: a daily wave of 50 %, times a random drift of 20 % with a memory
/// of 20 minutes.
fn caller_load(random: &mut SplitMix64, phase: f64, minutes: usize) -> Vec<f64> {
    // Each minute, the drift's logarithm shrinks by e^(-1/20) and takes a random step. A step of 0.2 × √(2/20) keeps its
    // standard deviation at about 0.2.
    let decay = (-0.05_f64).exp();
    let step = 0.2 * 0.1_f64.sqrt();

    let mut drift = random.factor(0.2);
    let mut load = Vec::with_capacity(minutes);
    for minute in 0..minutes {
        drift = drift.powf(decay) * random.factor(step);
        let time_of_day = float(minute) / float(MINUTES_PER_DAY) + phase;
        load.push(drift * (1.0 + 0.5 * (TAU * time_of_day).sin()));
    }
    load
}

/// Half of the moving callers move at once, and the others one pod in 15 minutes.
fn moves(random: &mut SplitMix64, minutes: usize) -> Moves {
    let mut by_minute = BTreeMap::new();
    if random.fraction() < MOVING {
        // The callers move twice a day. The shuffle decides which zone gets which preference.
        for _ in 0..2 * minutes / MINUTES_PER_DAY {
            let mut preference = random.choose(&[[1, 1, 0], [3, 1, 1], [3, 1, 0], [1, 1, 1]]);
            random.shuffle(&mut preference);
            let minute = random.between(WARM_UP, minutes - 1);
            by_minute.insert(minute, preference);
        }
    }
    let pace = random.choose(&[0, 15]);
    Moves { by_minute, pace }
}
