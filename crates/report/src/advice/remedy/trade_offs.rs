//! Finds the in-zone share that other thresholds would give.

use std::collections::BTreeMap;

use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::planner::keep::Quality;

use super::PERCENT;
use crate::trials::trial::Trial;

/// The result of planning at one threshold.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct TradeOff {
    /// A threshold that gives this result, usually the lowest full percent.
    pub threshold: Threshold,
    /// The resulting overload and in-zone share.
    pub quality: Quality,
}

impl TradeOff {
    /// The point of a Service that has `quality` at `threshold`. It names a lower threshold if that changes nothing.
    pub fn current(trial: &Trial<'_>, quality: Quality, threshold: Threshold) -> Self {
        let lowest = Self::of(quality, threshold);
        if lowest.threshold == threshold || lowest.verify(trial) == Some(lowest) {
            return lowest;
        }
        Self { threshold, quality }
    }

    /// Uses the actual overload, rounded up, as the threshold: 12.3% gives 13%. The result is at most `planned_at`.
    fn of(quality: Quality, planned_at: Threshold) -> Self {
        let mut threshold = planned_at;
        if let Some(lowest) = Threshold::at_least(quality.worst_overload - ROUNDING) {
            let percent = lowest.millionths().div_ceil(PERCENT);
            threshold = Threshold::from_millionths(percent * PERCENT).min(planned_at);
        }
        Self { threshold, quality }
    }

    /// What setting this threshold gives. Stored hints and slice boundaries can change the result of a search.
    fn verify(self, trial: &Trial<'_>) -> Option<Self> {
        let quality = trial.with_threshold(self.threshold).quality()?;
        Some(Self { quality, ..self })
    }

    /// Whether `self` has at least the in-zone share of `other`, at the same or a lower threshold.
    pub fn dominates(&self, other: &Self) -> bool {
        self.threshold <= other.threshold
            && other.quality.in_zone <= self.quality.in_zone + ROUNDING
    }
}

/// The budget of a trade-off search. The search returns at most 12 results: one per plan, plus the current result.
const MAX_PLANS: u32 = 11;

/// Finds the best in-zone share at thresholds near `threshold`. `current` is the Service's result, if it has hints.
/// Returns the results by ascending threshold. Omits a new result if a lower threshold gives at least the same share.
///
/// The search tries thresholds 1, 2, 4, … percentage points above and below `threshold`. It then tries the values in
/// between until the budget runs out.
pub fn trade_offs(
    trial: &Trial<'_>,
    current: Option<TradeOff>,
    threshold: Threshold,
) -> Vec<TradeOff> {
    let joined = trial.joined();
    let highest = Threshold::MAX.millionths() / PERCENT;
    let start = threshold.millionths() / PERCENT;
    // Doubling reaches 512 points. After that, every distance is a candidate, and `may_gain` skips those that can't add a result.
    let distances = (0..10).map(|power| 1 << power).chain(1..=highest);
    let mut outward = distances.flat_map(|distance| {
        let mut percents = Vec::new();
        if start + distance <= highest {
            percents.push(start + distance);
        }
        percents.extend(start.checked_sub(distance));
        percents
    });

    let mut known = ShareCurve::default();
    known.insert(start, current);
    let mut points = Vec::new();
    let is_new = |point: &TradeOff| current.is_none_or(|current| !current.dominates(point));
    for _ in 0..MAX_PLANS {
        let Some(percent) = outward.find(|percent| known.may_gain(*percent)) else {
            break;
        };
        let threshold = Threshold::from_millionths(percent * PERCENT);
        let quality = joined.with_threshold(threshold).quality();
        let point = quality.map(|quality| TradeOff::of(quality, threshold));
        known.insert(percent, point);
        if let Some(point) = point
            && is_new(&point)
        {
            points.extend(point.verify(trial));
        }
    }

    // The real slices can give other results than the merged ones, so the points are compared again.
    points.retain(is_new);
    points.sort_by(|one, other| {
        let by_share = other.quality.in_zone.total_cmp(&one.quality.in_zone);
        one.threshold.cmp(&other.threshold).then(by_share)
    });
    points.dedup_by(|higher, lower| lower.dominates(higher));
    points.extend(current);
    points.sort_by_key(|point| point.threshold);
    points
}

/// The in-zone shares found so far, by threshold in percent. A share of 0 means no hints. The share grows with the
/// threshold.
#[derive(Default)]
struct ShareCurve(BTreeMap<u32, f64>);

impl ShareCurve {
    fn insert(&mut self, percent: u32, point: Option<TradeOff>) {
        let Some(point) = point else {
            self.0.insert(percent, 0.0);
            return;
        };
        // The same plan holds from the point's own threshold up to the one that was tried.
        let lowest = point.threshold.millionths() / PERCENT;
        self.0.insert(percent, point.quality.in_zone);
        self.0.insert(lowest, point.quality.in_zone);
    }

    /// Whether this threshold might give a higher in-zone share than all lower thresholds.
    fn may_gain(&self, percent: u32) -> bool {
        let lower = self.0.range(..=percent).next_back();
        let higher = self.0.range(percent..).next();
        let lower = lower.map_or(0.0, |(_, in_zone)| *in_zone);
        let higher = higher.map_or(1.0, |(_, in_zone)| *in_zone);
        higher > lower + ROUNDING
    }
}
