//! Whether a Service gets Overlap. It must gain, and the webhook must give it a safe start.

use zonewise_hints::cluster::facts::rewrite_limit::MAX_REWRITES;
use zonewise_hints::cluster::store::ServiceState;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::planner::reason::{Reason, Skip};
use zonewise_hints::settings::WeightsFrom;
use zonewise_hints::trials::MIN_CHANGE;
use zonewise_hints::words::{count, sentence};

use super::{FEW_PODS, NO_DATA, Subject};
use crate::advice::findings::UNSEEN_OPT_IN;
use crate::input::recommended::Action;
use crate::input::survey::Survey;
use crate::preview::{NoForecast, PeakLoad};
use crate::recommend::change::ServiceChange;
use crate::recommend::effect::Effect;
use crate::recommend::overlap::OverlapPlan;
use crate::recommend::verdict::{ActionVerdict, WhyNoAction};
use crate::records::category::Category;

impl Subject<'_> {
    pub(super) fn opt_in(&self) -> ActionVerdict {
        if self.row.ready_endpoints < 2 {
            let pods = count(self.row.ready_endpoints, "ready pod");
            return ActionVerdict::none(FEW_PODS, format!("It has {pods}, so hints can't help."));
        }
        let annotations = [self.snapshot.annotations(), self.snapshot.inherited()];
        let annotated = annotations
            .iter()
            .find_map(|it| it.weights_from.as_ref()?.as_ref().ok());
        let follows_load =
            *annotated.unwrap_or(&self.survey.settings.weights_from) == WeightsFrom::Load;
        if let Some(obstacle) = self.snapshot.capacity().capacity.obstacle_for(follows_load) {
            return ActionVerdict::none("the nodes allow no plan", obstacle.message());
        }
        if let Some(verdict) = self.refusal() {
            return verdict;
        }
        if let Some(plan) = self.trial.plan(self.own_spread())
            && let Some(reason) = self.use_of(&plan)
        {
            return self.respecting_skip(&plan, reason);
        }
        self.without_gain()
    }

    /// An opt-in of the Service's own must not overrule how the leader shares the places.
    fn respecting_skip(&self, plan: &OverlapPlan, reason: &'static str) -> ActionVerdict {
        match self.effect {
            Effect::Skipped(skip @ Skip::RewriteLimit) => {
                let message = format!(
                    "Overlap would keep more in zone. But with it and the larger Services, \
                     Kubernetes would rewrite over {MAX_REWRITES} slices after a restart, which \
                     delays all Services."
                );
                ActionVerdict::held_back(WhyNoAction::RewriteLimit, skip.brief(), message)
            }
            Effect::Skipped(skip @ Skip::NoGain) => {
                ActionVerdict::none(skip.brief(), Reason::Skipped(skip).message())
            }
            Effect::Skipped(skip @ Skip::Waiting) => {
                let verdict = self.start_overlap(plan, reason);
                if verdict.action != Action::Overlap {
                    return verdict;
                }
                let message = Reason::Skipped(skip).message();
                ActionVerdict {
                    first_step: verdict.first_step,
                    end: verdict.end,
                    ..ActionVerdict::held_back(WhyNoAction::Waits, skip.brief(), message)
                }
            }
            _ => self.start_overlap(plan, reason),
        }
    }

    /// Why the `plan` is better than the decided hints. `None` if it is not.
    fn use_of(&self, plan: &OverlapPlan) -> Option<&'static str> {
        let decided = self.row.after.in_zone_share?;
        if plan.quality.in_zone - decided >= MIN_CHANGE {
            Some("it would gain")
        } else if self.row.lends_a_pod() {
            Some("Auto can lose external traffic")
        } else {
            None
        }
    }

    fn without_gain(&self) -> ActionVerdict {
        const NO_GAIN: &str = "Overlap would keep no more in zone.";
        if self.row.category == Category::Hinted {
            return self.by_verdict();
        }
        if let Some(about_pods) = self.about_pods() {
            let message = format!("{NO_GAIN} {about_pods}");
            return ActionVerdict::none("too few pods in a zone", message);
        }
        if matches!(self.row.category, Category::NotOptedIn | Category::Skipped) {
            return ActionVerdict::none("no gain", NO_GAIN);
        }
        self.by_verdict()
    }

    /// Sentences about the pods that stand in the way of Overlap, if they do.
    fn about_pods(&self) -> Option<String> {
        if let Some(futile) = self.row.doubts.iter().find(|it| it.is_futile()) {
            return Some(self.in_full(futile));
        }
        let ask = |survey: &Survey<'_>| self.full_record(survey);
        let record = self
            .survey
            .assuming(self.name, ServiceState::with_overlap, ask)??;
        if let Some(placement) = &record.row.placement {
            return Some(sentence(&placement.summary));
        }
        let zones = record.remedies.first()?.zones.iter();
        let more = zones.map(|(zone, pods)| format!("{} in {zone}", count(*pods as usize, "pod")));
        let more: Vec<String> = more.collect();
        Some(format!("Add {}, and ask again.", more.join(", ")))
    }

    /// Overlap, unless its first hints could fill a pod. `plan` is the result without any start.
    fn start_overlap(&self, plan: &OverlapPlan, reason: &'static str) -> ActionVerdict {
        let load = match self.measure() {
            Ok(load) => load,
            Err(unknown) => return self.without_sample(plan, &unknown),
        };
        if let Some(caveat) = load.caveat {
            return ActionVerdict::held_back(WhyNoAction::NoData, NO_DATA, caveat);
        }
        match self.trial.safe_start(Some(&load)) {
            Some(even) => self
                .in_one_step(plan, &even, &load, reason)
                .noting_guess(&load),
            None => self.without_safe_start(plan),
        }
    }

    /// The safe start needs no sample, so a Service whose pods have just changed gets it too.
    fn without_sample(&self, plan: &OverlapPlan, unknown: &NoForecast) -> ActionVerdict {
        if !PeakLoad::awaits_sample(self.survey, self.name, unknown) {
            return self.lacks_data(unknown);
        }
        let Some(even) = self.trial.safe_start(None) else {
            return self.lacks_data(unknown);
        };
        let about_load = "Its pods have just changed, so the totals count no gain for it.";
        ActionVerdict {
            lacks_forecast: true,
            first_step: self.row.now.in_zone_share,
            ..self.safe_start(plan, &even, "it may gain", about_load)
        }
    }

    /// Overlap with the webhook's safe start, whose hints are `even`. Those need no headroom.
    fn in_one_step(
        &self,
        plan: &OverlapPlan,
        even: &OverlapPlan,
        load: &PeakLoad,
        reason: &'static str,
    ) -> ActionVerdict {
        let mut verdict = self.safe_start(plan, even, reason, &self.in_one_zone(load));
        // Only under `--region-overload` does the safety of these hints rest on the load.
        if even.crowding > 1.0 {
            verdict.load = Some(*load);
        }
        if !self.forecast_steps(&mut verdict, even, load) {
            verdict.reason = "it would gain at a lower load".into();
        }
        verdict
    }

    /// The action whose first hints are the `even` ones of the safe start.
    fn safe_start(
        &self,
        plan: &OverlapPlan,
        even: &OverlapPlan,
        reason: &'static str,
        about_load: &str,
    ) -> ActionVerdict {
        let message = format!(
            "{about_load} Overlap starts with an even load, and keeps more traffic in zone in steps \
             that the measured load allows."
        );
        let change = ServiceChange::overlap(self.survey, self.state, self.record);
        ActionVerdict {
            added_rewrites: plan.added_rewrites.max(even.added_rewrites),
            needs_safe_start: true,
            ..ActionVerdict::act(Action::Overlap, change, reason, message)
        }
    }

    fn without_safe_start(&self, plan: &OverlapPlan) -> ActionVerdict {
        let own = self.snapshot.annotations();
        let has_weights = own.zone_weights.is_some()
            || own.callers.is_some()
            || self.snapshot.inherited().zone_weights.is_some();
        let cause = if has_weights {
            "A Service with zone-weights or callers gets none, because those say where its clients \
             are."
        } else if !plan.learns {
            "It needs weights that follow the load, as with the chart's defaults and without \
             zonewise.dev/weights-from=capacity."
        } else if !self.survey.cluster.options().safe_start {
            "The installation lacks it, or could not be read. The chart's defaults turn it on."
        } else if self.trial.plan(EVEN).is_some_and(|it| it.starts) {
            "The installation's regionOverload keeps even the first hints in their region, whose \
             pods could not carry all traffic."
        } else {
            "A Service gets none if its slices already have such hints."
        };
        let mut message = format!(
            "Overlap could help, but only a safe start keeps its first hints from filling a pod. \
             {cause}"
        );
        if let Some(unseen) = self.row.caveat(UNSEEN_OPT_IN) {
            message = format!("{message} {}", self.in_full(unseen));
        }
        ActionVerdict::none("no safe start", message)
    }
}
