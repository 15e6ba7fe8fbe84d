//! The true figures of a population.

use serde::Serialize;
use zonewise_hints::planner::counts::ratio;

use super::day::WARM_UP;
use super::population::{TrueDemand, ZONES};
use super::service::{SimulatedService, Truth};
use super::{Model, Scenario, float};

/// How many windows pass before the peak is taken, so that it does not show the starting weights.
const PEAK_WARM_UP: usize = 30;

/// True figures of a population. Unless noted, they are those after the last window. A figure over no window is `None`.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Outcome {
    /// The shares of the Services whose busiest endpoint is above +20 %, +35 % and +50 %.
    pub above_20: f64,
    pub above_35: f64,
    pub above_50: f64,
    /// The mean over the Services. For the day, this and the next two are also means over the windows after the first hour.
    pub in_zone_share: f64,
    /// The same if every zone used all pods.
    pub in_zone_share_without_hints: f64,
    /// The mean share of the traffic that reaches the last zone, which is the dead or slow one.
    pub share_into_last_zone: f64,
    /// The highest overload of any Service in any window after the first [`PEAK_WARM_UP`].
    pub peak_overload: f64,
    /// How often the hints of a Service changed, on average and at most.
    pub mean_plan_changes: f64,
    pub most_plan_changes: u64,
    /// The share of the Services whose weights are held or paused.
    pub held: f64,
    /// Over all windows after the first hour in which no zone is dead: the share above +35 %, and the share above +30 %
    /// that is also 10 points worse than with weights from capacity.
    pub windows_above_35: Option<f64>,
    pub windows_harmed: Option<f64>,
    /// Over the same windows: the traffic in its zone, as a fraction of the most that any router keeps there within +20 %.
    pub in_zone_of_limit: Option<f64>,
    /// The share of the traffic that reaches dead pods while there are some.
    pub share_into_dead_pods: Option<f64>,
    /// Each Service in the last window, so that other routers can be judged on the same population.
    pub population: Vec<Member>,
    /// Each Service in each window that `windows_above_35` counts, if the model asks for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub windows: Option<Vec<Member>>,
}

/// One Service. Each array has an entry for each zone.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Member {
    pub pods: [u32; ZONES.len()],
    /// The share of the traffic that each zone sends.
    pub demand: TrueDemand,
    pub in_zone_share: f64,
    pub overload: f64,
}

impl Member {
    fn of(truth: &Truth) -> Self {
        Self {
            pods: truth.pods,
            demand: truth.demand,
            in_zone_share: truth.in_zone,
            overload: truth.overload,
        }
    }
}

/// Sums that become an [`Outcome`].
#[derive(Default)]
pub(super) struct Tally {
    sums: Outcome,
    is_day: bool,
    windows_above_35: Quotient,
    windows_harmed: Quotient,
    in_zone_of_limit: Quotient,
    share_into_dead_pods: Quotient,
}

#[derive(Default)]
struct Quotient {
    part: f64,
    whole: f64,
}

impl Quotient {
    fn add(&mut self, part: f64, whole: f64) {
        self.part += part;
        self.whole += whole;
    }

    fn value(&self) -> Option<f64> {
        if self.whole > 0.0 {
            Some(self.part / self.whole)
        } else {
            None
        }
    }
}

impl Tally {
    pub(super) fn new(scenario: Scenario, model: Model) -> Self {
        let mut tally = Self {
            is_day: scenario == Scenario::Day,
            ..Self::default()
        };
        if model.lists_windows {
            tally.sums.windows = Some(Vec::new());
        }
        tally
    }

    /// `by_capacity` is the same Service with weights from capacity.
    pub(super) fn add(&mut self, service: &SimulatedService, by_capacity: &SimulatedService) {
        let sums = &mut self.sums;
        let last = service.truths.last().copied().unwrap_or_default();
        sums.population.push(Member::of(&last));
        sums.above_20 += above(&last, 0.2);
        sums.above_35 += above(&last, 0.35);
        sums.above_50 += above(&last, 0.5);
        // A day keeps changing, so its last window is not typical. Its result is the mean after the warm-up.
        let results = match service.truths.get(WARM_UP..) {
            Some(after_warm_up @ [_, ..]) if self.is_day => after_warm_up,
            _ => std::slice::from_ref(&last),
        };
        for truth in results {
            sums.in_zone_share += truth.in_zone / float(results.len());
            sums.in_zone_share_without_hints += without_hints(truth) / float(results.len());
            sums.share_into_last_zone += truth.received[ZONES.len() - 1] / float(results.len());
        }
        // The last window always counts, so that a short run has a peak too.
        sums.peak_overload = sums.peak_overload.max(last.overload);
        for truth in service.truths.iter().skip(PEAK_WARM_UP) {
            sums.peak_overload = sums.peak_overload.max(truth.overload);
        }
        sums.mean_plan_changes += ratio(service.plan_changes, 1);
        sums.most_plan_changes = sums.most_plan_changes.max(service.plan_changes);
        sums.held += f64::from(service.is_held);
        let windows = service.truths.iter().zip(&by_capacity.truths);
        for (window, (truth, baseline)) in windows.enumerate() {
            if let Some(zone) = truth.dead {
                self.share_into_dead_pods.add(truth.received[zone], 1.0);
            } else if window >= WARM_UP {
                self.windows_above_35.add(above(truth, 0.35), 1.0);
                // A window is harmed if it is above +30 % and 10 points worse than with weights from capacity.
                let harmful = (baseline.overload + 0.1).max(0.3);
                self.windows_harmed.add(above(truth, harmful), 1.0);
                self.in_zone_of_limit.add(truth.in_zone, limit(truth));
                if let Some(windows) = &mut sums.windows {
                    windows.push(Member::of(truth));
                }
            }
        }
    }

    pub(super) fn finish(self) -> Outcome {
        let mut sums = self.sums;
        let services = float(sums.population.len());
        for sum in [
            &mut sums.above_20,
            &mut sums.above_35,
            &mut sums.above_50,
            &mut sums.in_zone_share,
            &mut sums.in_zone_share_without_hints,
            &mut sums.share_into_last_zone,
            &mut sums.mean_plan_changes,
            &mut sums.held,
        ] {
            *sum /= services;
        }
        Outcome {
            windows_above_35: self.windows_above_35.value(),
            windows_harmed: self.windows_harmed.value(),
            in_zone_of_limit: self.in_zone_of_limit.value(),
            share_into_dead_pods: self.share_into_dead_pods.value(),
            ..sums
        }
    }
}

/// 1 or 0. A plan at exactly the limit is not above it.
fn above(truth: &Truth, limit: f64) -> f64 {
    f64::from(truth.overload > limit + 1e-6)
}

/// The traffic that stays in its zone if every zone uses all pods.
fn without_hints(truth: &Truth) -> f64 {
    let all = f64::from(truth.pods.iter().sum::<u32>());
    let zones = truth.demand.iter().zip(truth.pods);
    zones.map(|(sent, pods)| sent * f64::from(pods) / all).sum()
}

/// The most traffic that any router can keep in its zone within +20 %.
///
/// Example: a zone with a quarter of the pods can serve 30 % of all traffic. If it sends 50 %, it keeps only those 30 %.
fn limit(truth: &Truth) -> f64 {
    let all = f64::from(truth.pods.iter().sum::<u32>());
    let zones = truth.demand.iter().zip(truth.pods);
    zones
        .map(|(sent, pods)| sent.min(1.2 * f64::from(pods) / all))
        .sum()
}
