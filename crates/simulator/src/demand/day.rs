//! A life-like day of one Service, minute by minute. It is a model, not a measurement, and no router changes what
//! happens in it. A demand of 1 keeps one pod at the autoscaler's target.

mod workload;

use std::collections::BTreeMap;
use std::f64::consts::TAU;
use std::ops::Range;
use std::rc::Rc;

use self::workload::{DayPod, Moves};
use super::population::{self, Demand, ZONES};
use super::service::{PlacedPod, Played, Reading};
use super::{Model, float};
use crate::random::SplitMix64;

pub(super) const MINUTES_PER_DAY: usize = 1440;

/// The figures leave out the first hour, which shows only how fast the starting weights are left.
pub(super) const WARM_UP: usize = 60;

/// The shares of the Services whose callers move twice a day, that have a dead zone for one to three hours, and that
/// have a pod with twice the CPU.
const MOVING: f64 = 0.3;
const OUTAGES: f64 = 0.2;
const HOT: f64 = 0.05;

/// A new pod burns one more unit of CPU, which decays with this many minutes.
const WARMING: f64 = 1.5;

/// The idle shares of the Services begin at that of the model, and span this much.
const IDLE_SPAN: f64 = 0.3;

/// The pods of a zone do no work, and stay Ready. In half of all outages, the zone's clients leave too.
struct Outage {
    minutes: Range<usize>,
    zone: usize,
}

pub(super) struct Day {
    pods: Vec<Rc<[DayPod]>>,
    demand: Vec<Demand>,
    outage: Option<Outage>,
    model: Model,
    is_hot: bool,
    /// Each running pod's lasting factor on the CPU.
    biases: BTreeMap<u32, f64>,
}

impl Day {
    pub(super) fn new(random: &mut SplitMix64, model: Model) -> Self {
        let size = float(population::size(random));
        let mut demand = demand(random, size, model.windows);
        let load: Vec<f64> = demand
            .iter()
            .map(|it| it.iter().sum::<f64>() / size)
            .collect();
        let pods = workload::history(random, size, &load, &Moves::default());
        let outage = (random.fraction() < OUTAGES).then(|| {
            let start = WARM_UP + random.below(model.windows.saturating_sub(WARM_UP + 300).max(1));
            let (zone, minutes) = (random.below(ZONES.len()), random.between(60, 180));
            if random.fraction() < 0.5 {
                for demand in demand.iter_mut().skip(start).take(minutes) {
                    *demand = population::without(*demand, zone);
                }
            }
            Outage {
                minutes: start..start + minutes,
                zone,
            }
        });
        let idle = (model.idle + IDLE_SPAN * random.fraction()).min(1.0);
        Self {
            pods,
            demand,
            outage,
            model: Model { idle, ..model },
            is_hot: random.fraction() < HOT,
            biases: BTreeMap::new(),
        }
    }

    pub(super) fn pods(&self, minute: usize) -> Vec<PlacedPod> {
        self.pods[minute]
            .iter()
            .map(|it| PlacedPod {
                number: it.number,
                zone: it.zone,
            })
            .collect()
    }

    /// Plays a minute, and returns the CPU of the pods.
    pub(super) fn play(
        &mut self,
        minute: usize,
        service: &mut Played,
        random: &mut SplitMix64,
    ) -> Vec<Reading> {
        if minute > 0 && !Rc::ptr_eq(&self.pods[minute - 1], &self.pods[minute]) {
            service.set_pods(&self.pods(minute));
        }
        let (pods, demand) = (&self.pods[minute], self.demand[minute]);
        let dead = self
            .outage
            .as_ref()
            .filter(|it| it.minutes.contains(&minute))
            .map(|it| it.zone);
        let split = service.route(population::shares(demand), dead);
        self.biases.retain(|number, _| split.contains_key(number));
        let Model {
            idle, bias, noise, ..
        } = self.model;
        let readings = pods.iter().enumerate().map(|(index, pod)| {
            let known = self.biases.entry(pod.number);
            let bias = known.or_insert_with(|| random.factor(bias));
            let mut work = 0.0;
            if dead != Some(pod.zone) {
                let parts = split[&pod.number].iter().zip(demand);
                work = parts.map(|(part, sent)| part * sent).sum();
            }
            let warming = pod
                .born
                .map_or(0.0, |born| (-float(minute - born) / WARMING).exp());
            let cpu = (idle + (1.0 - idle) * work) * *bias * random.factor(noise) + warming;
            Reading {
                pod: pod.number,
                cpu: if self.is_hot && index == 0 {
                    2.0 * cpu
                } else {
                    cpu
                },
                template: pod.template,
            }
        });
        readings.collect()
    }
}

/// The traffic of one to three callers, each a workload of its own. On average, it keeps `size` pods busy.
fn demand(random: &mut SplitMix64, size: f64, minutes: usize) -> Vec<Demand> {
    let (phase, moves) = (random.fraction(), moves(random, minutes));
    let (mut demand, mut usual) = (vec![Demand::default(); minutes], 0.0);
    for _ in 0..random.choose(&[1, 1, 2, 3]) {
        let (callers, rate) = (
            float(population::size(random)),
            random.choose(&[1.0, 1.0, 2.0, 5.0]),
        );
        // A daily wave of 50 %, times a wander of 20 % with a memory of 20 minutes.
        let mut wander = random.factor(0.2);
        let load = (0..minutes).map(|minute| {
            wander = wander.powf((-0.05_f64).exp()) * random.factor(0.2 * 0.1_f64.sqrt());
            wander * (1.0 + 0.5 * (TAU * (float(minute) / float(MINUTES_PER_DAY) + phase)).sin())
        });
        let load: Vec<f64> = load.collect();
        let history = workload::history(random, callers, &load, &moves);
        for ((demand, pods), load) in demand.iter_mut().zip(history).zip(load) {
            for pod in &*pods {
                demand[pod.zone] += callers * rate * load / float(pods.len());
            }
        }
        usual += callers * rate;
    }
    demand
        .into_iter()
        .map(|it| it.map(|sent| sent * size / usual))
        .collect()
}

/// Half of the moving callers move at once, and the others one pod in 15 minutes.
fn moves(random: &mut SplitMix64, minutes: usize) -> Moves {
    let count = usize::from(random.fraction() < MOVING) * 2 * minutes / MINUTES_PER_DAY;
    let by_minute = (0..count).map(|_| {
        let mut liking = random.choose(&[[1, 1, 0], [3, 1, 1], [3, 1, 0], [1, 1, 1]]);
        random.shuffle(&mut liking);
        (random.between(WARM_UP, minutes - 1), liking)
    });
    Moves {
        by_minute: by_minute.collect(),
        pace: random.choose(&[0, 15]),
    }
}
