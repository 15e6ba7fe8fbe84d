//! The pods of one workload over a day: an autoscaler, rollouts, and moves to other zones.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use super::MINUTES_PER_DAY;
use crate::demand::float;
use crate::demand::population::ZONES;
use crate::random::SplitMix64;

const MAX_PODS: f64 = 32.0;

/// The share of the workloads that have an autoscaler.
const AUTOSCALED: f64 = 0.6;

/// The autoscaler ignores a smaller error, as the HorizontalPodAutoscaler does by default.
const TOLERANCE: f64 = 0.1;
/// The autoscaler scales down to the highest need of this many minutes.
const STABILIZATION: usize = 5;

const ROLLOUTS_PER_DAY: f64 = 2.0;
const ROLLOUT_MINUTES: usize = 4;

/// How much a workload prefers each zone.
pub(super) type Preference = [u8; ZONES.len()];

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct DayPod {
    pub number: u32,
    pub zone: usize,
    pub template: u32,
    /// `None` if it ran before the day began.
    pub born: Option<usize>,
}

/// When a workload moves to other zones.
#[derive(Default)]
pub(super) struct Moves {
    pub by_minute: BTreeMap<usize, Preference>,
    /// The minutes between the pods of a move.
    pub pace: usize,
}

/// A pod that a rollout replaces.
struct Replacement {
    minute: usize,
    pod: u32,
    zone: usize,
}

struct Workload<'a> {
    random: &'a mut SplitMix64,
    pods: Vec<DayPod>,
    created: u32,
    template: u32,
    preference: Preference,
    /// 1 or 2. Half of all workloads look as if they were scaled down from twice their size, without regard to zones.
    peak: usize,
}

/// The pods in each minute. `load` has a factor on `size` for each minute.
pub(super) fn history(
    random: &mut SplitMix64,
    size: f64,
    load: &[f64],
    moves: &Moves,
) -> Vec<Rc<[DayPod]>> {
    let peak = random.choose(&[1, 2]);
    let scales = random.fraction() < AUTOSCALED;
    let need = |load: &f64| {
        if scales {
            // The autoscaler keeps at least half of the usual size, and at least two pods.
            (size * load).clamp((size / 2.0).max(2.0), MAX_PODS)
        } else {
            size
        }
    };
    let needs: Vec<f64> = load.iter().map(need).collect();
    let mut workload = Workload {
        random,
        pods: Vec::new(),
        created: 0,
        template: 0,
        preference: [1; ZONES.len()],
        peak,
    };
    for zone in workload.spread(whole(needs[0])) {
        let pod = workload.create(zone, None);
        workload.pods.push(pod);
    }
    // The replacements of the running rollout, ordered by minute. A move is a rollout too, and cancels an earlier one.
    let mut queue = VecDeque::new();
    let mut all: Vec<Rc<[DayPod]>> = Vec::new();
    for minute in 0..needs.len() {
        if let Some(preference) = moves.by_minute.get(&minute) {
            workload.preference = *preference;
            queue = workload.roll_out(minute, moves.pace * workload.pods.len());
        } else if queue.is_empty()
            && workload.random.fraction() < ROLLOUTS_PER_DAY / float(MINUTES_PER_DAY)
        {
            queue = workload.roll_out(minute, ROLLOUT_MINUTES);
        }
        let due = queue.partition_point(|next: &Replacement| next.minute <= minute);
        for replacement in queue.drain(..due) {
            workload.replace(&replacement, minute);
        }
        let first_recent = (minute + 1).saturating_sub(STABILIZATION);
        workload.scale(minute, &needs[first_recent..=minute]);

        // `Day::play` detects a change by comparing the pointers.
        let pods = match all.last() {
            Some(last) if **last == *workload.pods => Rc::clone(last),
            _ => workload.pods.as_slice().into(),
        };
        all.push(pods);
    }
    all
}

impl Workload<'_> {
    fn create(&mut self, zone: usize, born: Option<usize>) -> DayPod {
        self.created += 1;
        DayPod {
            number: self.created,
            zone,
            template: self.template,
            born,
        }
    }

    /// Does nothing if the autoscaler has removed the pod since the rollout began.
    fn replace(&mut self, replacement: &Replacement, minute: usize) {
        let mut pods = self.pods.iter();
        if let Some(index) = pods.position(|pod| pod.number == replacement.pod) {
            self.pods[index] = self.create(replacement.zone, Some(minute));
        }
    }

    /// Where the scheduler puts the next pod, beside pods in the zones `taken`.
    fn emptiest(&mut self, taken: &[usize]) -> usize {
        let mut zones: Vec<usize> = (0..ZONES.len())
            .filter(|zone| self.preference[*zone] > 0)
            .collect();
        // `min_by` returns the first minimum, so the shuffle breaks ties at random.
        self.random.shuffle(&mut zones);
        let pods = |zone: usize| float(taken.iter().filter(|other| **other == zone).count());
        // The half pod lets the preference also decide between empty zones.
        let fullness = |zone: &usize| (pods(*zone) + 0.5) / f64::from(self.preference[*zone]);
        let emptiest = zones
            .into_iter()
            .min_by(|one, other| fullness(one).total_cmp(&fullness(other)));
        emptiest.expect("a workload prefers some zone")
    }

    /// The zones of `pods` new pods. It schedules `peak` times as many, and keeps a random part.
    fn spread(&mut self, pods: usize) -> Vec<usize> {
        let mut zones = Vec::new();
        for _ in 0..self.peak * pods {
            zones.push(self.emptiest(&zones));
        }
        self.random.shuffle(&mut zones);
        zones.truncate(pods);
        zones
    }

    /// Plans to replace every pod, at an even pace over `minutes`.
    fn roll_out(&mut self, start: usize, minutes: usize) -> VecDeque<Replacement> {
        self.template += 1;
        let zones = self.spread(self.pods.len());
        let pods = self.pods.iter().zip(zones).enumerate();
        let replacements = pods.map(|(index, (pod, zone))| Replacement {
            minute: start + index * minutes / self.pods.len(),
            pod: pod.number,
            zone,
        });
        replacements.collect()
    }

    /// `needs` ends with the present minute.
    fn scale(&mut self, minute: usize, needs: &[f64]) {
        // Both loops compare with the size before scaling, so the tolerance decides only whether scaling starts.
        let pods = float(self.pods.len());
        let need = needs[needs.len() - 1];
        let highest = needs.iter().copied().fold(0.0, f64::max);
        while need > (1.0 + TOLERANCE) * pods && self.pods.len() < whole(need) {
            let taken: Vec<usize> = self.pods.iter().map(|pod| pod.zone).collect();
            let zone = self.emptiest(&taken);
            let pod = self.create(zone, Some(minute));
            self.pods.push(pod);
        }
        while highest < (1.0 - TOLERANCE) * pods && self.pods.len() > whole(highest) {
            let index = self.random.below(self.pods.len());
            self.pods.remove(index);
        }
    }
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn whole(pods: f64) -> usize {
    pods.ceil() as usize
}
