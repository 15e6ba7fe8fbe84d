//! How far the load loop will narrow the spread of a Service with Overlap.

use zonewise_hints::decide::pipeline::safe_start::would_start;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::planner::reason::Skip;
use zonewise_hints::words::{sentence, share};
use zonewise_load::{FullPod, Silence, SpreadWait, is_far_above_mean};

use super::{NO_DATA, Subject};
use crate::preview::{NoForecast, PeakLoad};
use crate::recommend::overlap::OverlapPlan;
use crate::recommend::verdict::{ActionVerdict, MORE_CPU, WhyNoAction};

const NO_SAFE_STEP: &str = "no step is safe";

impl Subject<'_> {
    /// Adds the loop's further steps to the `verdict` on a Service that has Overlap.
    pub(super) fn with_steps(&self, mut verdict: ActionVerdict) -> ActionVerdict {
        if self.has_standby_pods {
            let message = format!("Its spread stays, because {}.", SpreadWait::Standby);
            return ActionVerdict::none(Skip::Standby.brief(), message);
        }
        let spread = self.snapshot.tuning().spread;
        if spread > self.snapshot.fixed_spread() && !self.row.changes {
            verdict = self.narrowing(spread, &verdict.message);
            if verdict.remedy.is_some() {
                return verdict;
            }
        }

        // An even load does not show where the clients are, so the loop may find no safe step.
        let starts = would_start(self.snapshot, self.name, self.survey.settings);
        verdict.needs_safe_start = starts;
        if (starts || spread == EVEN)
            && let Ok(load) = self.measure()
            && let Some(even) = self.trial.plan(EVEN)
            && !self.forecast_steps(&mut verdict, &even, &load)
        {
            verdict.reason = NO_SAFE_STEP.into();
            if !is_far_above_mean(load.counted, load.mean) {
                verdict.remedy = Some(MORE_CPU);
            }
            verdict.why_no_action = None;
            return verdict.noting_guess(&load);
        }
        verdict
    }

    /// For a Service whose `spread` the loop has yet to narrow, after the sentences about its
    /// `state`. It has a remedy if the loop is held up.
    fn narrowing(&self, spread: u8, state: &str) -> ActionVerdict {
        if let Some(cause) = self.missing_samples() {
            let message = format!("{state} It has Overlap, and its spread stays while {cause}.");
            return ActionVerdict {
                remedy: Some("the pods' metrics"),
                ..ActionVerdict::held_back(WhyNoAction::NoData, NO_DATA, message)
            };
        }

        let end = self.in_zone_once_narrowed(spread, self.own_spread());
        if spread < EVEN && end.is_none() && self.would_narrow_if_idle(spread) {
            let message = format!(
                "{state} It has Overlap, with a spread of {spread}%. At the present load, a \
                 narrower one could fill a pod. So expect no more gain until the load falls, or \
                 you add pods or CPU."
            );
            let verdict = ActionVerdict {
                remedy: Some(MORE_CPU),
                ..ActionVerdict::none(NO_SAFE_STEP, message)
            };
            return match self.measure() {
                Ok(load) if load.assumes_one_thread => verdict.noting_guess(&load),
                _ => verdict,
            };
        }

        let message = format!(
            "{state} It has Overlap. zonewise keeps more of its traffic in zone step by step, as far \
             as the pods keep their headroom."
        );
        let why = if self.snapshot.tuning().is_start {
            WhyNoAction::Starts
        } else {
            WhyNoAction::Waits
        };
        ActionVerdict {
            end,
            ..ActionVerdict::held_back(why, "more stays in zone step by step", message)
        }
    }

    /// Why the pods lack current samples, as a lowercase clause.
    pub(super) fn missing_samples(&self) -> Option<String> {
        let why = self.measure().err()?;
        let lacks_samples = matches!(
            why,
            NoForecast::Load(Silence::MissingSamples { .. } | Silence::StaleSamples)
        );
        lacks_samples.then(|| why.cause(self.survey.platform.is_from_files))
    }

    /// The traffic in zone once the load loop has narrowed the `present` spread toward the `fixed`
    /// one. `None` if no step is known to be safe.
    fn in_zone_once_narrowed(&self, present: u8, fixed: u8) -> Option<f64> {
        let plan = self.trial.plan(present)?;
        let narrowed = self.trial.narrowed(&plan, fixed, self.mean_for_loop()?)?;
        Some(narrowed.quality.in_zone)
    }

    /// Whether the pods' load is known, and a lower one would allow a step from the `present` spread.
    fn would_narrow_if_idle(&self, present: u8) -> bool {
        let Some(plan) = self.trial.plan(present) else {
            return false;
        };
        let if_idle = self.trial.narrowed(&plan, self.own_spread(), 0.0);
        if_idle.is_some() && self.mean_for_loop().is_some()
    }

    /// The average pod's share of the capacity that the load loop gives it.
    fn mean_for_loop(&self) -> Option<f64> {
        let mean = self.survey.loads.cpu(self.name).pods?.mean_fullness()?;
        match self.measure() {
            Ok(load) if load.assumes_one_thread => Some(mean.max(load.mean)),
            _ => Some(mean),
        }
    }

    /// Adds to the `verdict` how far the load loop would narrow the hints of an `even` load.
    /// Returns false if no step is safe.
    pub(super) fn forecast_steps(
        &self,
        verdict: &mut ActionVerdict,
        even: &OverlapPlan,
        load: &PeakLoad,
    ) -> bool {
        // For pods without a limit, the loop guesses a smaller capacity than the safety net does.
        let weakest = load.counted.max(self.mean_for_loop().unwrap_or(0.0));
        let narrowed = self.trial.narrowed(even, self.own_spread(), weakest);
        let in_zone = narrowed.map(|it| it.quality.in_zone);
        verdict.forecast = Some(narrowed.unwrap_or(*even).quality);
        verdict.raises_threshold = narrowed.is_some_and(|it| it.raised.is_some());
        // The loop needs no further action, so the first step leads all the way.
        verdict.first_step = in_zone.or(Some(even.quality.in_zone));
        verdict.end = verdict.first_step;
        if in_zone.is_none() {
            let mut advice =
                "So expect no gain until the load falls, or you add pods or CPU.".to_owned();
            if is_far_above_mean(load.counted, load.mean) {
                advice = format!("Other pods have headroom. {}", sentence(FullPod::ADVICE));
            }
            verdict.message = format!(
                "{} With a pod at {}, no step away from an even load is safe. {advice}",
                verdict.message,
                share(Some(weakest))
            );
        }
        in_zone.is_some()
    }
}
