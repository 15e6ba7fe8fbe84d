//! After a step of a spread, the loop neither learns nor narrows until the load has followed it.
//! The wait has no end, because kept connections follow with the next rollout. If the load has
//! followed late, each correction of learned weights is a step too.
//!
//! The *effect* of a step is the part of its plan that a sample shows:
//!
//! - The first step from equal hints is [a test](zonewise_hints::cluster::metadata::tuning::Tuning::is_test). It plans
//!   more load for the pods that serve all zones than for the others. Each load is divided by the
//!   pod's [cost](crate::judge::pod_means). New pods and a new leader have no costs, and
//!   compare the loads as they are. If that shows no effect, the loop measures the costs again.
//! - A later step plans to move each pod's load, as the estimate of the demand predicts. The estimate
//!   can be far off, and the true demand may plan next to no move. Kept connections look the same.
//!   So the demand in a later sample may stand in only if the load has followed the test at once.
//!
//! Each sample adds its effect beyond [`LEAST_EFFECT`] to a sum, in units of the Service's noise.
//! Example: effects of 0.9 and 0.9 end the wait. If the effect swings by 0.3 from sample to
//! sample, as it does for noisy pods, that takes about ten samples.
//!
//! The first weights that an overload brings get no wait. If they have no effect, that is a lag.

use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::planner::floor::EVEN;

use super::LEAST_PLAN;
use super::lag::Lag;
use super::step::Step;
use crate::judge::lasting::WINDOWS;
use crate::judge::pod_means::{PodMeans, variance_among_peers};
use crate::judge::reading::Reading;
use crate::sample::estimator::total_load;
use crate::sample::measurement::{PodLoads, overloads, planned_overloads};
use crate::sample::namespace::CachedService;
use crate::sample::outliers;
use crate::sample::routing::{float, mean};
use crate::sample::zone_means::{quietest, zone_means};
use crate::state::spread::SpreadWait;

/// Idle CPU does not move, and can be nearly half of a pod's load.
const LEAST_EFFECT: f64 = 0.4;

/// The first weights lag if they have less than this effect.
const LEAST_EFFECT_OF_WEIGHTS: f64 = 0.35;

/// A demand that is fitted to a sample also explains some of its noise, so it must show more effect.
const LEAST_EFFECT_AFTER_MOVE: f64 = 0.5;

/// The gap of a test must also be so many times what the differences between peers give by chance.
/// Few connections make those differences large, and they last.
const DEVIATIONS: f64 = 2.0;

/// The sum that ends the wait. Noise that lasts for minutes reaches it in about one window of a
/// million. One sample adds at most half of it.
const ENOUGH: f64 = 100.0;

/// A test needs less, because its effect must also last. A new leader can't tell how long that is.
const ENOUGH_FOR_TEST: f64 = 25.0;

/// A noisy neighbour can look like a late effect of a test. So that effect must last for twice as
/// long as it took to appear, but for at most so many windows.
const LONGEST_PROOF: usize = 60;

/// The noise is the mean square of the effect's changes. It begins as that of calm pods.
const FIRST_NOISE: f64 = 0.008;

/// The noise is the mean of about so many samples.
const NOISE_SAMPLES: usize = 60;

/// A later step needs no wait if it plans to move less than this fraction of the average load. Nor
/// does a smaller move show that the clients have moved under the first weights.
const LEAST_LATER_PLAN: f64 = 0.3;

/// After so many windows with traffic, the owner should hear of the wait.
pub const LONG_WAIT_WINDOWS: u8 = 15;

/// Follows the steps of one Service. Few Services are in a step, so those are boxed.
#[derive(Debug, Default)]
pub(crate) struct EffectWatch {
    /// The spread in the last window, whether it was a test, and what was stored.
    last: Option<(u8, bool, Option<StoredWeights>)>,
    /// The load before the step that the loop has proposed last.
    proposed: Option<Box<Step>>,
    phase: Phase,
    /// Whether the load may not have followed the last test at once, as with kept connections.
    pub follows_late: bool,
    /// Whether a step has long had no effect, and the load has followed none quickly since.
    /// Unlike `follows_late`, noise rarely causes this.
    has_stalled: bool,
    /// The load before the first weights.
    pub before_weights: Option<Box<Step>>,
}

/// What the loop knows about the effect of the present hints.
#[derive(Debug, Default)]
enum Phase {
    /// The load has followed them, or they come from no step.
    #[default]
    Settled,
    /// They come from a later step of another leader, which alone knew the load before it.
    Inherited,
    Test(Box<Wait>),
    LaterStep(Box<Wait>, Box<Step>),
    /// The last steps have moved too little to show an effect. The next is measured together with
    /// them, because small steps add up.
    Unproven(Box<Step>),
}

#[derive(Debug, Default)]
struct Wait {
    /// The sum that ends the wait.
    enough: f64,
    /// The windows with traffic.
    windows: usize,
    /// The last of them in which a test had no evidence.
    began_in: usize,
    sum: f64,
    last_effect: Option<f64>,
    noise: f64,
    samples: usize,
    is_noisy: bool,
}

impl EffectWatch {
    /// Why the samples may still show the hints before the last step.
    pub fn wait(&self) -> Option<SpreadWait> {
        let (Phase::Test(wait) | Phase::LaterStep(wait, _)) = &self.phase else {
            return None;
        };
        let percent = wait.percent();
        let is_long = wait.is_long();
        // Noise can hide an effect for a long time.
        if is_long && wait.is_noisy && (percent > 0 || wait.windows < LONGEST_PROOF) {
            return Some(SpreadWait::Noisy(percent));
        }
        if percent > 0 {
            return Some(SpreadWait::Evidence(percent));
        }
        if is_long {
            return Some(SpreadWait::NoEffect);
        }
        Some(SpreadWait::Effect)
    }

    /// Whether an earlier leader may still have waited for the effect of the present hints.
    pub fn is_inherited(&self) -> bool {
        matches!(self.phase, Phase::Inherited)
    }

    /// Whether a test has long had no evidence.
    pub fn is_test_stuck(&self) -> bool {
        matches!(self.phase, Phase::Test(_)) && self.wait() == Some(SpreadWait::NoEffect)
    }

    /// Whether the load will probably be slow to follow the next step.
    pub fn expects_delay(&self) -> bool {
        self.follows_late || self.has_stalled
    }

    /// Whether the load is slow to follow a step after the test.
    pub fn is_late(&self) -> bool {
        let Phase::LaterStep(wait, _) = &self.phase else {
            return false;
        };
        self.expects_delay() || wait.is_long()
    }

    /// Whether the load can't show the last step, and the clients probably keep their connections.
    pub fn is_doubtful(&self) -> bool {
        self.has_stalled && matches!(self.phase, Phase::Unproven(_))
    }

    /// Whether the next stored value will count as a step.
    pub fn has_proposed_step(&self) -> bool {
        self.proposed.is_some()
    }

    /// Takes note of the load before a step.
    pub fn note_step(&mut self, mut before: Box<Step>) {
        // The same pods can outlast a zone, and the earlier hints then name other zones.
        if let Phase::Unproven(earlier) = &self.phase
            && earlier.demand.len() == before.demand.len()
            && earlier.routing.pod_set("") == before.routing.pod_set("")
        {
            before.routing = earlier.routing.clone();
            before.loads.clone_from(&earlier.loads);
        }
        self.proposed = Some(before);
    }

    /// Judges a window under the first weights. If the pods were replaced meanwhile, or their hints
    /// barely changed, it finds nothing.
    ///
    /// Example: the hints should move two pods from 1.8 and 0.6 to 1.2 each. If they measure 1.7
    /// and 0.7, the load has moved by a sixth of the plan, which is too little. But if the pods
    /// measure what the hints give to clients in other zones, the clients have moved.
    pub fn find_lag(&self, service: &CachedService<'_>, pod_loads: &PodLoads<'_>) -> Option<Lag> {
        let step = self.before_weights.as_ref()?;
        // Zones that used all pods may have no clients, and then their new hints move nothing.
        let mut seen = step.demand.clone();
        for (share, serving) in seen.iter_mut().zip(&step.routing.serving) {
            if *serving == 0 {
                *share = 0.0;
            }
        }
        for demand in [&step.demand, &seen] {
            if step.effect(demand, demand, pod_loads, LEAST_PLAN)? >= LEAST_EFFECT_OF_WEIGHTS {
                return None;
            }
        }
        if have_clients_moved(step, pod_loads) {
            return None;
        }
        let (quietest, remaining) = quietest(&zone_means(pod_loads))?;
        let zone = service.zones()[quietest.zone].name.clone();
        Some(Lag { zone, remaining })
    }

    /// The wait begins once a step is stored, and any other spread ends it.
    pub fn follow_steps(&mut self, service: &CachedService<'_>) {
        let (spread, is_test) = (service.tuning().spread, service.is_in_test);
        let wait = |enough| {
            Box::new(Wait {
                enough,
                ..Wait::default()
            })
        };
        let last = self.last.replace((spread, is_test, service.stored.clone()));
        let Some((last_spread, was_test, stored)) = last else {
            self.follows_late = is_test;
            if is_test {
                self.phase = Phase::Test(wait(ENOUGH));
            } else if service.has_own_spread() && spread < EVEN {
                self.phase = Phase::Inherited;
            }
            return;
        };
        self.follows_late &= spread < EVEN;
        self.has_stalled &= spread < EVEN;
        let step = self.proposed.take_if(|_| stored != service.stored);
        self.phase = match step.filter(|_| spread <= last_spread) {
            Some(_) if is_test => Phase::Test(wait(ENOUGH_FOR_TEST)),
            Some(step) => Phase::LaterStep(wait(ENOUGH), step),
            None if (spread, is_test) == (last_spread, was_test) => return,
            None if is_test => Phase::Test(wait(ENOUGH)),
            None => Phase::Settled,
        };
    }

    /// Ends a window in which the pods were not idle. Returns whether the step is taking effect.
    pub fn observe(&mut self, reading: Reading<'_>, means: &mut PodMeans) -> bool {
        let (wait, step) = match &mut self.phase {
            Phase::Test(wait) => (wait, None),
            Phase::LaterStep(wait, step) => (wait, Some(step)),
            Phase::Settled | Phase::Inherited | Phase::Unproven(_) => return false,
        };
        let Some(pod_loads) = reading.pod_loads else {
            return false;
        };
        wait.windows += 1;
        wait.is_noisy = means.is_noisy();
        if !reading.is_new {
            return false;
        }
        if let Some(step) = step {
            let Some(effect) =
                effect_of_later_step(step, &means.steady(pod_loads), self.follows_late)
            else {
                // The step has moved little, or new pods have replaced the old connections.
                self.phase = Phase::Unproven(step.clone());
                return false;
            };
            wait.add(effect, LEAST_EFFECT, 0.0);
            // The next step must not rest on samples from before the effect.
            if wait.sum == 0.0 {
                means.restart();
            }
        } else {
            wait.add_test(reading.service, pod_loads, means);
            if wait.sum == 0.0 {
                wait.began_in = wait.windows;
                // Noise can hide an effect for some samples.
                self.follows_late |= wait.windows >= WINDOWS;
            }
        }

        let has_evidence = wait.sum > 0.0;
        if wait.percent() == 100 {
            self.has_stalled &= wait.is_long();
            self.phase = Phase::Settled;
        }
        self.has_stalled |= self.wait() == Some(SpreadWait::NoEffect);
        has_evidence
    }
}

/// Scales the loads under a test to its whole effect. Clients that have not reconnected yet would
/// otherwise hide a part of the demand.
///
/// Example: the pods that serve all zones are planned at +20 %, and measure +16 %. A pod at -48 %
/// is then on its way to -60 %.
pub(crate) fn complete_test(service: &CachedService<'_>, pod_loads: &mut PodLoads<'_>) {
    let routing = pod_loads.routing;
    let average = total_load(routing, &pod_loads.peers) / float(routing.pods.len());
    let planned = planned_overloads(routing, &service.present);
    let groups = routing.by_peers(&planned).zip(&pod_loads.peers);
    let burdened = groups
        .filter_map(|(planned, group)| Some((planned[0].filter(|it| *it > 0.0)?, group.load)));
    let Some((planned, load)) = burdened.max_by(|(one, _), (other, _)| one.total_cmp(other)) else {
        return;
    };
    let effect = (load / average - 1.0) / planned;
    for group in &mut pod_loads.peers {
        let distance = (group.load - average) / effect.clamp(LEAST_EFFECT, 1.0);
        group.load = (average + distance).max(0.0);
    }
}

/// `None` if the step plans to move too little under the estimate.
fn effect_of_later_step(step: &Step, pod_loads: &PodLoads<'_>, follows_late: bool) -> Option<f64> {
    let estimated = step.effect(&step.demand, &step.demand, pod_loads, LEAST_LATER_PLAN)?;
    if have_clients_moved(step, pod_loads) {
        return Some(1.0);
    }
    if follows_late {
        return Some(estimated);
    }
    let sampled = pod_loads.shares_near(&step.demand);
    let by_sample = step.effect(&sampled, &sampled, pod_loads, LEAST_LATER_PLAN);
    Some(estimated.max(by_sample.unwrap_or(1.0)))
}

/// Clients that move hide the effect of a step. The load then goes where the present hints send
/// the sampled demand.
fn have_clients_moved(step: &Step, pod_loads: &PodLoads<'_>) -> bool {
    let sampled = pod_loads.fit.shares();
    step.effect(&step.demand, &sampled, pod_loads, LEAST_LATER_PLAN)
        >= Some(LEAST_EFFECT_AFTER_MOVE)
}

impl Wait {
    fn is_long(&self) -> bool {
        self.windows >= usize::from(LONG_WAIT_WINDOWS)
    }

    /// How much of the evidence the samples have given.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    fn percent(&self) -> u8 {
        let mut part = self.sum / self.enough;
        if self.began_in > 0 {
            let proof = LONGEST_PROOF.min(2 * self.began_in);
            part = part.min(float(self.windows - self.began_in) / float(proof));
        }
        (100.0 * part) as u8
    }

    /// Adds a sample whose `effect` counts as far as it exceeds the `least`.
    fn add(&mut self, effect: f64, least: f64, known_noise: f64) {
        let mut noise = FIRST_NOISE;
        if let Some(last) = self.last_effect.replace(effect) {
            // A rise may be the load that follows, so the falls stand for all changes.
            noise = 2.0 * (effect - last).min(0.0).powi(2);
        }
        self.samples = NOISE_SAMPLES.min(self.samples + 1);
        self.noise += (noise - self.noise) / float(self.samples);

        let noise = self.noise.max(known_noise).max(FIRST_NOISE / 2.0);
        let evidence = (effect - least) / noise;
        self.sum = (self.sum + evidence.min(self.enough / 2.0)).clamp(0.0, self.enough);
    }

    /// Adds a sample under a test.
    fn add_test(
        &mut self,
        service: &CachedService<'_>,
        pod_loads: &PodLoads<'_>,
        means: &PodMeans,
    ) {
        let routing = pod_loads.routing;
        let (shared, others) = split(pod_loads);
        let gap = |loads: &[Option<f64>]| {
            let mean_of = |pods: &[usize]| mean(pods.iter().filter_map(|pod| loads[*pod]));
            mean_of(&shared) - mean_of(&others)
        };

        let planned = gap(&planned_overloads(routing, &service.present));
        // Even hints plan no gap, and equal hints leave no other pods.
        if planned.is_nan() || planned < LEAST_PLAN {
            return;
        }
        let traffic = |loads: &[Option<f64>]| {
            let typical = outliers::replace_all(routing, &means.traffic(routing, loads));
            overloads(routing, &typical, 0.0)
        };
        let effect = gap(&traffic(&pod_loads.by_pod)) / planned;

        // Only lasting differences between peers can pass for an effect, so their means count.
        let lasting = variance_among_peers(routing, &traffic(&means.means(pod_loads)));
        let per_variance =
            (1.0 / float(shared.len()) + 1.0 / float(others.len())) / planned.powi(2);
        let chance = (per_variance * lasting.unwrap_or(0.0)).sqrt();
        let least = LEAST_EFFECT.max(DEVIATIONS * chance);
        self.add(effect, least, per_variance * means.noise);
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
        let mut wait = Wait {
            enough: ENOUGH,
            ..Wait::default()
        };
        let mut noise = deviation * draw();
        for sample in 1..=WEEK {
            wait.add(effect + noise, LEAST_EFFECT, 0.0);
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
