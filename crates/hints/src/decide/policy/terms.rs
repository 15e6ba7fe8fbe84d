//! What a policy asks of the plan for given slices. The threshold depends on their ready pods.

use std::borrow::Cow;

use super::effective::Policy;
use super::headroom::ready_pods;
use super::params::PlanParams;
use crate::cluster::records::slice::SliceRecord;
use crate::decide::heuristics::plan_rules::PlanRules;
use crate::decide::input::snapshot::Snapshot;
use crate::planner::allocation::Threshold;
use crate::settings::Settings;

/// The first step can give one of two endpoints all traffic.
const FIRST_STEP_THRESHOLD: Threshold = Threshold::from_millionths(1_000_000);

/// What a policy asks of the plan for the slices of one address type.
#[derive(Clone)]
pub(in crate::decide) struct Terms<'a> {
    /// Under the safety net, their threshold says when help begins.
    pub params: Cow<'a, PlanParams>,
    pub rules: PlanRules,
    /// The spread that the user has set.
    pub spread: u8,
}

impl Policy {
    /// The terms for the pods in `slices`. A write can have other pods than the cache.
    pub(in crate::decide) fn for_slices<'a>(
        &self,
        params: &'a PlanParams,
        snapshot: &Snapshot<'_>,
        slices: &[&SliceRecord],
        settings: &Settings,
    ) -> Terms<'a> {
        let mut rules = self.rules(params, settings);
        let mut params = Cow::Borrowed(params);
        if let Some(need) = snapshot.tuning().need
            && let Some(headroom) = self.headroom
        {
            let ready = ready_pods(snapshot, slices);
            let threshold = headroom.threshold(need, ready);
            if threshold != params.threshold {
                params.to_mut().threshold = threshold;
            }
            rules.threshold = headroom.threshold_of_plan(need, ready);
            rules.is_lowered = rules.threshold < headroom.configured;
        }
        // The spread bounds the load of the first step. Pods that lack headroom keep their ceiling.
        rules.is_first_step = self.is_at_first_step(snapshot);
        if rules.is_first_step && !rules.is_lowered {
            rules.threshold = rules.threshold.max(FIRST_STEP_THRESHOLD);
        }
        Terms {
            params,
            rules,
            spread: self.spread,
        }
    }

    fn rules(&self, params: &PlanParams, settings: &Settings) -> PlanRules {
        PlanRules {
            is_help: self.net.is_some(),
            ..params.rules(settings)
        }
    }

    /// Whether zonewise plans the Service, and keeps its ceiling across regions.
    pub fn has_one_ceiling(&self, settings: &Settings) -> bool {
        let params = self.params.as_ref();
        params.is_ok_and(|it| self.rules(it, settings).has_one_ceiling())
    }

    /// Whether the hints are those of the load loop's first step. A fixed spread that is as wide
    /// ends it. The safety net needs none, but can find one stored.
    pub fn is_at_first_step(&self, snapshot: &Snapshot<'_>) -> bool {
        snapshot.tuning().is_first_step
            && self.params.as_ref().is_ok_and(PlanParams::learns)
            && self.spread < snapshot.tuning().spread
            && self.net.is_none()
    }

    /// The `planned` share in zone, less the gain that open connections may still prevent. The
    /// first hints of a start gain nothing, even if they keep a zone to its own pods.
    pub fn counted_share(&self, snapshot: &Snapshot<'_>, planned: f64, without_hints: f64) -> f64 {
        if self.net.is_none() && snapshot.tuning().is_before_first_step() {
            return without_hints.min(planned);
        }
        let answered = planned - f64::from(snapshot.unanswered()) / 100.0;
        answered.max(without_hints).min(planned)
    }
}
