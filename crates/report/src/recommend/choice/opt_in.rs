//! How a Service gets Overlap: with the webhook's safe start, or else with a starting spread.

use zonewise_hints::cluster::metadata::annotations::SPREAD;
use zonewise_hints::words::share;

use super::{NO_DATA, Subject};
use crate::advice::judge::MIN_CHANGE;
use crate::input::recommended::Action;
use crate::preview::{NoForecast, PeakLoad};
use crate::recommend::change::ServiceChange;
use crate::recommend::overlap::OverlapPlan;
use crate::recommend::verdict::{ActionVerdict, WhyNoAction};

impl Subject<'_> {
    /// Overlap, unless its first hints could fill a pod. `plan` is the result without any start.
    pub(super) fn start_overlap(&self, plan: &OverlapPlan, reason: &'static str) -> ActionVerdict {
        let load = match self.measure() {
            Ok(load) => load,
            Err(unknown) => return self.without_sample(plan, &unknown),
        };
        if let Some(caveat) = load.caveat {
            return ActionVerdict::held_back(WhyNoAction::NoData, NO_DATA, caveat);
        }
        let verdict = match self.trial.safe_start(Some(&load)) {
            Some(even) => self.in_one_step(plan, &even, &load, reason),
            None => self.with_starting_spread(plan, &load, reason),
        };
        verdict.noting_guess(&load)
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
            ..safe_start(plan, &even, "it may gain", about_load)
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
        let mut verdict = safe_start(plan, even, reason, &self.in_one_zone(load));
        // Only under `--region-overload` does the safety of these hints rest on the load.
        if even.crowding > 1.0 {
            verdict.load = Some(*load);
        }
        if !self.forecast_steps(&mut verdict, even, load) {
            verdict.reason = "it would gain at a lower load".into();
        }
        verdict
    }

    /// The first of two steps, unless no spread is safe.
    fn with_starting_spread(
        &self,
        plan: &OverlapPlan,
        load: &PeakLoad,
        reason: &'static str,
    ) -> ActionVerdict {
        let in_one_zone = self.in_one_zone(load);
        let too_busy = || {
            let mut pods = format!("the average pod at {}", share(Some(load.mean)));
            if load.busiest > load.mean {
                pods = format!("{pods} and the busiest at {}", share(Some(load.busiest)));
            }
            let message = format!(
                "{in_one_zone} With {pods}, no hints both gain and leave headroom wherever the \
                 clients are."
            );
            ActionVerdict::short_of_cpu(&message, load.busiest, load.mean)
        };

        let mut spread = None;
        let mut first = plan.clone();
        if !plan.is_safe(load) {
            let Some((least, spread_plan)) = self.trial.least_safe_spread(load) else {
                return too_busy();
            };
            // A starting spread would replace the owner's, and the second step would remove it.
            if self.snapshot.annotations().spread.is_some()
                && self.state.starting_spread().is_none()
            {
                let message = format!(
                    "{in_one_zone} Overlap needs a spread of {least}%. Raise {SPREAD} to that, or \
                     remove it."
                );
                return ActionVerdict::none("its spread is too narrow", message);
            }
            spread = Some(least);
            first = spread_plan;
        }
        let first_step = first.quality.in_zone;
        let end = self.trial.in_zone_after(&first, plan.spread, load.mean);
        let end = end.unwrap_or(first_step);
        if end - self.row.after.in_zone_share.unwrap_or(0.0) < MIN_CHANGE {
            return too_busy();
        }

        let how = match spread {
            Some(spread) => format!("Overlap starts with a spread of {spread}%, under which"),
            None => "Overlap needs no starting spread, because".to_owned(),
        };
        let message = format!(
            "{in_one_zone} {how} no pod passes {}, wherever the clients are.",
            share(Some(load.busiest * first.crowding))
        );
        let change = ServiceChange::overlap(&plan.opt_in, spread);
        ActionVerdict {
            added_rewrites: plan.added_rewrites.max(first.added_rewrites),
            load: Some(*load),
            first_step: Some(first_step),
            end: Some(end),
            ..ActionVerdict::act(Action::Overlap, change, reason, message)
        }
    }
}

/// The action whose first hints are the `even` ones of the safe start.
fn safe_start(
    plan: &OverlapPlan,
    even: &OverlapPlan,
    reason: &'static str,
    about_load: &str,
) -> ActionVerdict {
    let message = format!(
        "{about_load} Overlap starts with an even load, and keeps more traffic in zone in steps \
         that fill no pod."
    );
    let change = ServiceChange::overlap(&plan.opt_in, None);
    ActionVerdict {
        added_rewrites: plan.added_rewrites.max(even.added_rewrites),
        needs_safe_start: true,
        ..ActionVerdict::act(Action::Overlap, change, reason, message)
    }
}
