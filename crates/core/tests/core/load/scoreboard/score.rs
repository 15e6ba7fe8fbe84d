//! The figures of one play, over its watched ticks.

use zonewise_hints::cluster::usage::utilization::Pressure;

use super::super::world::{Pod, Reading, TICK, World, float};

/// An emergency is over after so many seconds without a full pod. Pods that fail their probes return sooner.
const RELIEF: f64 = 60.0;

/// Shares are in percent, and times in seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Figure {
    InZone,
    InZoneLeast,
    InZoneEnd,
    /// The points by which the traffic in zone has fallen at the end.
    InZoneLoss,
    /// The time in which a pod with traffic wants more CPU than it can get, or no pod is ready.
    Harm,
    /// The requests to broken pods, as seconds of all traffic.
    Lost,
    /// The time in which broken pods get traffic from other zones.
    Lent,
    Changes,
    /// How often the spread began or widened.
    Spreads,
    /// The time in which a pod gets over 35 % more traffic than the average.
    Over35,
    OverloadEnd,
    /// The most points by which a zone's weight differed from its first.
    WeightShift,
    /// The time in which the tracker reports that all pods are full.
    SaysAllFull,
    /// The time in which it reports that some pods stay busy.
    SaysBusy,
    /// The longest time from a full pod until no pod is full, or every zone uses all pods that could help.
    Wait,
    /// The readings in such a wait that had the sample of a full pod, but reported neither pressure nor a pod above 80 %.
    SaysCalm,
}

#[derive(Debug, Default)]
pub struct Score {
    values: [f64; Figure::SaysCalm as usize + 1],
    seconds: f64,
    start: Option<Start>,
    spread: u8,
    emergency: Option<Emergency>,
}

#[derive(Debug)]
struct Start {
    in_zone: f64,
    shares: Vec<f64>,
    changes: usize,
}

/// When a pod was first and last full without help.
#[derive(Debug)]
struct Emergency {
    first: f64,
    last: f64,
}

impl Score {
    pub fn get(&self, figure: Figure) -> f64 {
        self.values[figure as usize]
    }

    fn at(&mut self, figure: Figure) -> &mut f64 {
        &mut self.values[figure as usize]
    }

    fn raise(&mut self, figure: Figure, value: f64) {
        *self.at(figure) = self.get(figure).max(value);
    }

    /// Call this before each watched tick.
    pub fn begin(&mut self, world: &World) {
        self.spread = world.spread();
        if self.start.is_none() {
            *self.at(Figure::InZoneLeast) = 100.0;
            self.start = Some(Start {
                in_zone: 100.0 * world.open_share(|pod, zone| pod.zone == zone),
                shares: world.shares(),
                changes: world.changes,
            });
        }
    }

    pub fn add(&mut self, world: &World, reading: Option<Reading>) {
        // A new Service has no clients until its first pods serve.
        if world
            .pods
            .iter()
            .all(|pod| pod.ready_steps.unwrap_or(0) == 0)
        {
            return;
        }
        let tick = TICK.as_secs_f64();
        self.seconds += tick;

        let start = self.start.as_ref().unwrap();
        let in_zone = 100.0 * world.open_share(|pod, zone| pod.zone == zone);
        let loss = start.in_zone - in_zone;
        let changes = float(world.changes - start.changes);
        let shares = world.shares().into_iter().zip(&start.shares);
        let shift = shares
            .map(|(now, first)| (now - first).abs())
            .fold(0.0, f64::max);
        *self.at(Figure::InZone) += (in_zone - self.get(Figure::InZone)) * tick / self.seconds;
        *self.at(Figure::InZoneLeast) = self.get(Figure::InZoneLeast).min(in_zone);
        *self.at(Figure::InZoneEnd) = in_zone;
        *self.at(Figure::InZoneLoss) = loss;
        *self.at(Figure::Changes) = changes;
        self.raise(Figure::WeightShift, 100.0 * shift);
        if world.spread() > self.spread {
            *self.at(Figure::Spreads) += 1.0;
        }

        let overload = 100.0 * world.overload();
        *self.at(Figure::OverloadEnd) = overload;
        *self.at(Figure::Lost) += tick * world.open_share(|pod, _| pod.is_broken);
        let lent = world.open_share(|pod, zone| pod.is_broken && pod.zone != zone);
        let is_unserved = world.open_share(|_, _| true) < 0.5;
        let is_harm = is_unserved || world.pods.iter().any(Pod::is_full);
        let says_all_full = world.tracker.lasting_pressure() == Some(Pressure::Full);
        let says_busy = world.tracker.lasting_pressure() == Some(Pressure::Busy);
        for (figure, applies) in [
            (Figure::Harm, is_harm),
            (Figure::Lent, lent > 1e-6),
            (Figure::Over35, overload > 35.1),
            (Figure::SaysAllFull, says_all_full),
            (Figure::SaysBusy, says_busy),
        ] {
            if applies {
                *self.at(figure) += tick;
            }
        }
        self.follow_emergency(world, is_harm, reading.is_some());
    }

    fn follow_emergency(&mut self, world: &World, is_harm: bool, is_reading: bool) {
        let now = self.seconds;
        if is_harm {
            let first = self
                .emergency
                .as_ref()
                .map_or(now - TICK.as_secs_f64(), |it| it.first);
            self.emergency = Some(Emergency { first, last: now });
        }
        let Some(Emergency { first, last }) = self.emergency else {
            return;
        };
        self.raise(Figure::Wait, last - first);

        if is_helped(world) || now - last >= RELIEF {
            self.emergency = None;
        } else if is_reading && world.has_full_sample() {
            let utilization = world.tracker.utilization();
            if utilization.is_none_or(|it| it.pressure.is_none() && it.busiest <= 0.8) {
                *self.at(Figure::SaysCalm) += 1.0;
            }
        }
    }
}

/// Whether every working pod outside an isolated zone serves all zones with clients, so that hints can do no more.
fn is_helped(world: &World) -> bool {
    let isolated = world.isolated();
    let mut working: Vec<&Pod> = world.pods.iter().collect();
    working.retain(|pod| pod.is_ready && !pod.is_broken && Some(pod.zone) != isolated);
    let serves_all = |pod: &&Pod| {
        let mut zones = ('a'..='z').zip(&world.demand);
        pod.hints.is_empty()
            || zones.all(|(zone, demand)| *demand <= 0.0 || pod.hints.contains(&zone))
    };
    // While pods fail their probes, the others may serve all zones only until those return.
    let has_failed_probe = |pod: &Pod| {
        !pod.is_ready && pod.ready_steps.is_some() && !pod.is_terminating() && !pod.is_broken
    };
    let may_return_to_less = world.spread() < 100 && world.pods.iter().any(has_failed_probe);
    working.iter().all(serves_all) && !may_return_to_less
}
