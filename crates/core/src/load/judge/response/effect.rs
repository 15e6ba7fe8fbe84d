//! After a step of a spread, the loop neither learns nor narrows until the load has followed it.
//! The wait has no end, because kept connections follow with the next rollout.
//!
//! The *effect* of a step is the part of its plan that a sample shows:
//!
//! - The first step from equal hints is [a test](crate::cluster::tuning::Tuning::is_test). It plans
//!   more load for the pods that serve all zones than for the others. New pods and a new leader
//!   need no history to see that gap.
//! - A later step plans to move each pod's load, as the estimate of the demand predicts.
//!
//! Each sample adds its effect beyond [`LEAST_EFFECT`] to a sum, in units of the Service's noise.
//! Example: effects of 0.9 and 0.9 end the wait. If the effect swings by 0.3 from sample to
//! sample, as it does for noisy pods, that takes about ten samples.

use super::LEAST_PLAN;
use super::step::Step;
use crate::load::judge::reading::Reading;
use crate::load::sample::measurement::{PodLoads, overloads};
use crate::load::sample::namespace::CachedService;
use crate::load::sample::outliers;
use crate::load::sample::routing::{float, mean};
use crate::load::state::spread::SpreadWait;

/// Idle CPU does not move, and can be nearly half of a pod's load.
const LEAST_EFFECT: f64 = 0.4;

/// The gap of a test must also be so many times what the differences between peers give by chance.
/// Few connections make those differences large, and they last.
const DEVIATIONS: f64 = 2.0;

/// The sum that ends the wait. Noise that lasts for minutes reaches it in about one window of a
/// million. One sample adds at most half of it.
const ENOUGH: f64 = 100.0;

/// The noise is the mean square of the effect's changes. It begins as that of calm pods.
const FIRST_NOISE: f64 = 0.008;

/// The noise is the mean of about so many samples.
const NOISE_SAMPLES: u8 = 60;

/// A later step needs no wait if it plans to move less than this fraction of the average load.
const LEAST_LATER_PLAN: f64 = 0.3;

/// If the pods' loads have moved this far, the clients have moved too, and that hides the effect.
const FAR: f64 = 0.3;

/// After so many windows with traffic, the owner should hear of the wait.
pub(crate) const LONG_WAIT_WINDOWS: u8 = 15;

/// Follows the steps of one Service.
#[derive(Debug, Default)]
pub(in crate::load) struct EffectWatch {
    /// The spread in the last window, and whether it was a test.
    spread: u8,
    is_in_test: bool,
    /// The load before the step that the loop has proposed last.
    before: Option<Step>,
    wait: Option<Box<Wait>>,
}

#[derive(Debug, Default)]
struct Wait {
    before: Step,
    /// The windows with traffic.
    windows: usize,
    sum: f64,
    last_effect: Option<f64>,
    noise: f64,
    samples: u8,
}

impl EffectWatch {
    /// Why the samples may still show the hints before the last step.
    pub fn wait(&self) -> Option<SpreadWait> {
        if self.wait.as_ref()?.windows < usize::from(LONG_WAIT_WINDOWS) {
            return Some(SpreadWait::Effect);
        }
        Some(SpreadWait::NoEffect)
    }

    /// Takes note of a step that was planned for this `demand`.
    pub fn note_step(&mut self, pod_loads: &PodLoads<'_>, demand: Vec<f64>) {
        let before = self.before.insert(Step::default());
        before.record(pod_loads, demand, 1);
    }

    /// The wait begins once a step is stored, and any other spread ends it.
    pub fn follow_steps(&mut self, service: &CachedService<'_>) {
        let spread = service.tuning().spread;
        if spread == self.spread && service.is_in_test == self.is_in_test {
            return;
        }
        let before = self.before.take();
        let is_step = before.is_some() && spread <= self.spread;
        self.spread = spread;
        self.is_in_test = service.is_in_test;

        self.wait = None;
        if is_step || service.is_in_test {
            self.wait = Some(Box::new(Wait {
                before: before.unwrap_or_default(),
                ..Wait::default()
            }));
        }
    }

    /// Ends a window in which the pods were not idle. Returns whether the step is taking effect.
    pub fn observe(&mut self, reading: Reading<'_>) -> bool {
        let (Some(wait), Some(pod_loads)) = (&mut self.wait, reading.pod_loads) else {
            return false;
        };
        wait.windows += 1;
        if !reading.is_new {
            return false;
        }
        if reading.service.is_in_test {
            wait.add_test(reading.service, pod_loads);
        } else if let Some(mut effect) = wait.before.effect(pod_loads, LEAST_LATER_PLAN) {
            if wait.before.distance(pod_loads) > FAR {
                effect = 1.0;
            }
            wait.add(effect, LEAST_EFFECT);
        } else {
            // The step has moved little, or new pods have replaced the old connections.
            self.wait = None;
            return false;
        }

        let sum = wait.sum;
        if sum >= ENOUGH {
            self.wait = None;
        }
        sum > 0.0
    }
}

impl Wait {
    /// Adds a sample whose `effect` counts as far as it exceeds the `least`.
    fn add(&mut self, effect: f64, least: f64) {
        let mut noise = FIRST_NOISE;
        if let Some(last) = self.last_effect.replace(effect) {
            // A rise may be the load that follows, so the falls stand for all changes.
            noise = 2.0 * (effect - last).min(0.0).powi(2);
        }
        self.samples = NOISE_SAMPLES.min(self.samples + 1);
        self.noise += (noise - self.noise) / f64::from(self.samples);

        let evidence = (effect - least) / self.noise.max(FIRST_NOISE / 2.0);
        self.sum = (self.sum + evidence.min(ENOUGH / 2.0)).max(0.0);
    }

    /// Adds a sample under a test.
    fn add_test(&mut self, service: &CachedService<'_>, pod_loads: &PodLoads<'_>) {
        let routing = pod_loads.routing;
        let loads = typical_loads(pod_loads);
        let (shared, others) = split(pod_loads);
        let gap = |load: &dyn Fn(usize) -> Option<f64>| {
            let mean_of = |pods: &[usize]| mean(pods.iter().filter_map(|pod| load(*pod)));
            mean_of(&shared) - mean_of(&others)
        };

        let planned_loads = routing.loads(&service.present).into_iter().map(Some);
        let planned_overloads = overloads(routing, &planned_loads.collect::<Vec<_>>(), 0.0);
        let planned = gap(&|pod| planned_overloads[pod]);
        // A replica of 0.1.9 plans no gap, and equal hints leave no other pods.
        if planned.is_nan() || planned < LEAST_PLAN {
            return;
        }

        // A gap that the same pods had under equal hints has another cause.
        let before = |pod: usize| self.before.load_of(routing.pods[pod].id?);
        let earlier = gap(&|pod| Some(before(pod).unwrap_or(1.0)));
        let measured = gap(&|pod| loads[pod]) - earlier.max(0.0);

        let variance = variance_among_peers(pod_loads, &loads);
        let chance = (variance / float(shared.len()) + variance / float(others.len())).sqrt();
        let least = LEAST_EFFECT.max(DEVIATIONS * chance / planned);
        self.add(measured / planned, least);
    }
}

/// The sampled pods that serve the most zones in their region, and the other sampled pods.
fn split(pod_loads: &PodLoads<'_>) -> (Vec<usize>, Vec<usize>) {
    let routing = pod_loads.routing;
    let serves_most = |index: &usize| {
        let pod = &routing.pods[*index];
        let mut in_region = routing.peers().filter(|it| it[0].region == pod.region);
        in_region.all(|it| it[0].serves.zones().len() <= pod.serves.zones().len())
    };
    let sampled = (0..routing.pods.len()).filter(|pod| pod_loads.by_pod[*pod].is_some());
    sampled.partition(serves_most)
}

/// How far each pod exceeds the mean of its region, if outliers count like their peers.
fn typical_loads(pod_loads: &PodLoads<'_>) -> Vec<Option<f64>> {
    let groups = pod_loads.routing.by_peers(&pod_loads.by_pod);
    let typical: Vec<_> = groups.flat_map(outliers::replace).collect();
    overloads(pod_loads.routing, &typical, 0.0)
}

/// The variance of the `loads` of pods with the same hints; 0 if no two have the same.
fn variance_among_peers(pod_loads: &PodLoads<'_>, loads: &[Option<f64>]) -> f64 {
    let mut squares = 0.0;
    let mut freedom = 0;
    for peers in pod_loads.routing.by_peers(loads) {
        let peers = peers.iter().flatten().copied();
        let average = mean(peers.clone());
        squares += peers.clone().map(|it| (it - average).powi(2)).sum::<f64>();
        freedom += peers.count().saturating_sub(1);
    }
    squares / float(freedom.max(1))
}

#[cfg(test)]
mod tests {
    use zonewise_test_support::dice::Dice;

    use super::*;

    const WEEK: usize = 7 * 24 * 60;

    /// The samples until the wait ends, if it does so within a week. The noise has this
    /// `deviation`, and a correlation of 0.6 from one sample to the next.
    fn samples_until_end(effect: f64, deviation: f64, seed: u64) -> Option<usize> {
        let mut dice = Dice(seed);
        let mut draw = || {
            (0..12)
                .map(|_| float(dice.below(1001)) / 1000.0 - 0.5)
                .sum::<f64>()
        };
        let mut wait = Wait::default();
        let mut noise = deviation * draw();
        for sample in 1..=WEEK {
            wait.add(effect + noise, LEAST_EFFECT);
            if wait.sum >= ENOUGH {
                return Some(sample);
            }
            noise = 0.6 * noise + 0.8 * deviation * draw();
        }
        None
    }

    /// The noisiest recorded pods give the effect of six pods a deviation of 0.26.
    #[test]
    fn noise_ends_hardly_any_wait_in_a_week() {
        for (deviation, most) in [(0.1, 0), (0.18, 0), (0.26, 2)] {
            let ended = (0..100).filter_map(|seed| samples_until_end(0.0, deviation, seed));
            let ended = ended.count();
            assert!(ended <= most, "{deviation}: {ended}");
        }
    }

    #[test]
    fn an_effect_ends_the_wait_the_sooner_the_calmer_the_pods_are() {
        assert_eq!(samples_until_end(0.9, 0.0, 1), Some(2));
        for seed in 0..100 {
            assert!(samples_until_end(0.9, 0.26, seed).is_some_and(|it| it < 60));
        }
    }
}
