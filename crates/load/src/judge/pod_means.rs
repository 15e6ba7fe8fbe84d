//! Compares each pod with itself, because pods differ in their speed and in their noise.
//!
//! | term | meaning |
//! |---|---|
//! | mean | a pod's load under the present hints, as a multiple of the average |
//! | cost | its mean beside its peers' under the last equal hints. Without one, it costs 1 |
//! | noise | the variance of a pod's samples around its mean, beyond what its peers share |
//!
//! A mean has as many samples as the noise requires. Example: samples that swing by 20 % need 16,
//! and those of calm pods need one. So a calm Service sees a change at once.

use std::collections::{BTreeMap, VecDeque};

use jiff::Timestamp;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::planner::floor::EVEN;

use super::reading::Reading;
use crate::sample::measurement::PodLoads;
use crate::sample::outliers;
use crate::sample::routing::{Routing, float, mean};

/// A mean is known well once its standard error is at most this.
pub(super) const ERROR: f64 = 0.05;

/// A step waits for so many samples under the present hints. A cost outlasts its samples, so even
/// calm pods take them.
const STEP_SAMPLES: usize = 3;
const MOST_SAMPLES: usize = 30;

/// Costs are wrong if they make the variance among peers so many times larger.
const DISPROVED: f64 = 4.0;

/// A difference of so much beyond the noise shows that a pod has changed, as when it becomes the
/// leader. A mean then begins anew. Costs are wrong if they leave peers with this standard
/// deviation, which one pod among twenty or more hardly causes.
pub(super) const CHANGE: f64 = 0.2;

/// Noise explains so many of its standard deviations.
const DEVIATIONS: f64 = 3.0;

/// Follows the pods of one Service.
#[derive(Debug, Default)]
pub(crate) struct PodMeans {
    /// Sorted by pod. A map would take twice the memory.
    pods: Box<[Mean]>,
    costs: BTreeMap<PodId, f64>,
    /// The samples since the means began.
    samples: usize,
    steady_since: Option<Timestamp>,
    /// The last step, and how many samples it has had.
    spread: u8,
    is_first_step: bool,
    samples_of_step: usize,
    /// The median of `surprises`, so that a change of some pods does not pass for noise.
    pub noise: f64,
    /// The variance in each of the last samples.
    surprises: VecDeque<f64>,
}

#[derive(Debug, Clone, Copy)]
struct Mean {
    pod: PodId,
    load: f64,
    /// At most [`MOST_SAMPLES`].
    samples: u8,
    /// Whether the mean has begun anew after a jump, and still lacks samples.
    has_jumped: bool,
}

impl PodMeans {
    /// Ends a window outside a lull.
    pub fn observe(&mut self, reading: Reading<'_>) {
        let Some(pod_loads) = reading.pod_loads else {
            return;
        };
        if !reading.is_new {
            return;
        }
        let routing = pod_loads.routing;
        let spread = reading.service.tuning().spread;

        // 1. Other pods or hints change the loads, unless all hints stay equal. Pods that stay busy
        // under equal hints have kept their connections, and those are no cost.
        let stays_equal = self.spread == EVEN && spread == EVEN;
        let is_steady = stays_equal || self.steady_since == reading.pods.steady_since;
        if !is_steady || reading.busy.cause_of_help.is_some() {
            self.restart();
        }
        self.steady_since = reading.pods.steady_since;
        let step = (spread, reading.service.is_at_first_step);
        if (self.spread, self.is_first_step) != step {
            self.samples_of_step = 0;
        }
        (self.spread, self.is_first_step) = step;
        self.samples_of_step += 1;

        // 2. A move of the clients affects peers alike, so it does not count as noise.
        let mut known: BTreeMap<_, _> = self.pods.iter().map(|it| (it.pod, *it)).collect();
        let mut pods = BTreeMap::new();
        let mut surprises = Vec::new();
        let length = self.needed_samples();
        let jump = CHANGE + DEVIATIONS * self.noise.sqrt();
        self.samples += 1;
        let average = mean(pod_loads.by_pod.iter().flatten().copied());
        for (pod, sample) in routing.pods.iter().zip(&pod_loads.by_pod) {
            let mut surprise = None;
            if let Some(id) = pod.id {
                let mut pod = known.remove(&id).unwrap_or(Mean::new(id));
                surprise = sample.and_then(|it| pod.add(it / average, length, jump));
                pods.insert(id, pod);
            }
            surprises.push(surprise);
        }
        self.pods = pods.into_values().collect::<Vec<_>>().as_slice().into();
        if let Some(variance) = variance_among_peers(routing, &surprises) {
            self.surprises.push_front(variance);
            self.surprises.truncate(MOST_SAMPLES);
            let mut sorted = Vec::from(self.surprises.clone());
            sorted.sort_unstable_by(f64::total_cmp);
            self.noise = sorted[sorted.len() / 2];
        }

        // 3. Connections of earlier hints and noisy neighbours also pass for a cost, and then end.
        let means = self.means(pod_loads);
        let plain = variance_among_peers(routing, &means).unwrap_or(0.0);
        let by_cost = variance_among_peers(routing, &self.traffic(routing, &means));
        let by_chance = DISPROVED * self.error().max(ERROR).powi(2);
        let allowed = (DISPROVED * plain).min(CHANGE.powi(2));
        let are_wrong = by_cost > Some(allowed + by_chance);
        if spread == EVEN {
            self.measure_costs(routing, &means);
        } else if are_wrong {
            self.costs.values_mut().for_each(|cost| *cost = 1.0);
        }
    }

    fn measure_costs(&mut self, routing: &Routing, means: &[Option<f64>]) {
        self.costs.clear();
        for ((pod, load), of_peers) in routing.pods.iter().zip(means).zip(of_peers(routing, means))
        {
            // The first samples of a new and noisy pod are a worse guess than the average.
            if let (Some(id), Some(load)) = (pod.id, *load)
                && let Some(mean) = self.mean_of(id)
                && 2 * usize::from(mean.samples) >= self.samples_for_noise()
            {
                // The ratios of pods that do next to nothing are noise.
                let cost = if load > ERROR { load / of_peers } else { 1.0 };
                self.costs.insert(id, cost);
            }
        }
    }

    /// Whether the means have as many samples as the noise requires.
    pub fn are_known(&self) -> bool {
        self.samples >= self.samples_for_noise()
    }

    /// The next samples replace the means. The costs and the noise stay.
    fn restart(&mut self) {
        self.samples = 0;
        self.pods = Box::default();
    }

    fn mean_of(&self, pod: PodId) -> Option<&Mean> {
        let index = self.pods.binary_search_by_key(&pod, |it| it.pod);
        Some(&self.pods[index.ok()?])
    }

    fn samples_for_noise(&self) -> usize {
        let is_enough = |samples: &usize| self.noise / float(*samples + 1) < ERROR.powi(2);
        (1..MOST_SAMPLES).find(is_enough).unwrap_or(MOST_SAMPLES)
    }

    fn needed_samples(&self) -> usize {
        if self.spread == EVEN {
            return self.samples_for_noise().max(STEP_SAMPLES);
        }
        self.samples_for_noise()
    }

    /// The samples that the next step waits for. Pods that keep changing must not stop it for ever.
    pub fn missing_samples(&self) -> usize {
        if self.spread == EVEN {
            return STEP_SAMPLES.saturating_sub(self.samples);
        }
        STEP_SAMPLES.saturating_sub(self.samples_of_step)
    }

    /// The standard error of a mean.
    pub fn error(&self) -> f64 {
        let samples = self.samples.clamp(1, self.needed_samples());
        (self.noise / float(samples)).sqrt()
    }

    /// The overload that noise explains. Calm pods get no allowance. Their noise then causes a rare
    /// change, but an allowance would leave them overloaded after a burst.
    pub fn allowance(&self) -> f64 {
        if self.samples_for_noise() <= STEP_SAMPLES {
            return 0.0;
        }
        DEVIATIONS * self.error()
    }

    /// The mean of each sampled pod, in the order of `routing.pods`.
    pub fn means(&self, pod_loads: &PodLoads<'_>) -> Vec<Option<f64>> {
        let mut means = Vec::new();
        for (pod, sample) in pod_loads.routing.pods.iter().zip(&pod_loads.by_pod) {
            let known = pod.id.and_then(|id| self.mean_of(id));
            let known = known.filter(|it| sample.is_some() && it.samples > 0);
            means.push(known.map(|it| it.load));
        }
        means
    }

    /// Divides each pod's load by its cost.
    pub fn traffic(&self, routing: &Routing, loads: &[Option<f64>]) -> Vec<Option<f64>> {
        divided(routing, loads, &self.costs)
    }

    /// The same samples, but each group of peers has the traffic that its means show.
    pub fn steady<'a>(&self, pod_loads: &PodLoads<'a>) -> PodLoads<'a> {
        let traffic = self.traffic(pod_loads.routing, &self.means(pod_loads));
        with_traffic(pod_loads, &traffic)
    }
}

pub(super) fn divided(
    routing: &Routing,
    loads: &[Option<f64>],
    costs: &BTreeMap<PodId, f64>,
) -> Vec<Option<f64>> {
    let mut traffic = Vec::new();
    for (pod, load) in routing.pods.iter().zip(loads) {
        let cost = pod.id.and_then(|id| costs.get(&id));
        traffic.push(load.map(|it| it / cost.unwrap_or(&1.0)));
    }
    traffic
}

/// For each pod, the mean of the `loads` of its peers and itself.
pub(super) fn of_peers(routing: &Routing, loads: &[Option<f64>]) -> Vec<f64> {
    let mut means = Vec::new();
    for peers in routing.by_peers(loads) {
        means.resize(
            means.len() + peers.len(),
            mean(peers.iter().flatten().copied()),
        );
    }
    means
}

/// `traffic` has each pod's, as a multiple of the average.
pub(super) fn with_traffic<'a>(pod_loads: &PodLoads<'a>, traffic: &[Option<f64>]) -> PodLoads<'a> {
    let average = mean(pod_loads.by_pod.iter().flatten().copied());
    let mut steady = pod_loads.clone();
    for (group, loads) in steady
        .peers
        .iter_mut()
        .zip(pod_loads.routing.by_peers(traffic))
    {
        if loads.iter().any(Option::is_some) {
            group.load = average * mean(outliers::replace(loads).into_iter().flatten());
        }
    }
    steady
}

impl Mean {
    fn new(pod: PodId) -> Self {
        Self {
            pod,
            load: 0.0,
            samples: 0,
            has_jumped: false,
        }
    }

    /// Adds a sample to a mean of up to `length`. After such a `jump`, it replaces the mean.
    /// Returns how far it is from the earlier mean, without the share of that mean's own error.
    fn add(&mut self, load: f64, length: usize, jump: f64) -> Option<f64> {
        let length = u8::try_from(length).expect("it is at most MOST_SAMPLES");
        let earlier = f64::from(self.samples);
        let distance = load - self.load;
        // The noise is unknown while the first mean lacks samples.
        let knows_noise = self.samples >= length || self.has_jumped;
        if knows_noise && distance.abs() > jump {
            self.samples = 0;
            self.has_jumped = true;
        }
        self.samples = length.min(self.samples + 1);
        if self.samples == length {
            self.has_jumped = false;
        }
        self.load += distance / f64::from(self.samples);
        if earlier == 0.0 {
            return None;
        }
        Some(distance * (earlier / (earlier + 1.0)).sqrt())
    }
}

/// The variance of the `loads` of pods with the same hints; `None` if no two have the same.
fn variance_among_peers(routing: &Routing, loads: &[Option<f64>]) -> Option<f64> {
    let mut squares = 0.0;
    let mut freedom = 0;
    for peers in routing.by_peers(loads) {
        let peers = peers.iter().flatten().copied();
        let average = mean(peers.clone());
        squares += peers.clone().map(|it| (it - average).powi(2)).sum::<f64>();
        freedom += peers.count().saturating_sub(1);
    }
    if freedom == 0 {
        return None;
    }
    Some(squares / float(freedom))
}
