//! Findings about `zonewise.dev/spread`.

use zonewise_hints::cluster::metadata::annotations::SPREAD;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::planner::reason::Reason;

use super::super::Advice;

/// No other change has an effect meanwhile, so there is no advice.
pub(super) fn even(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    if run.fixed_spread() != EVEN || run.snapshot.fixed_spread() != EVEN {
        return None;
    }
    let mut sentence = format!(
        "{SPREAD} is 100% on the Service or its Namespace, so Overlap spreads new connections evenly, whatever the heuristic \
         and the weights. To keep traffic in its zone again, lower or remove it."
    );

    // The decision does not name an invalid annotation while this spread overrides it.
    if let Some(reason) = &run.policy.overridden {
        sentence = format!("{sentence} {} Correct that first.", reason.cause());
    }
    Some(sentence)
}

pub(super) fn even_by_mistake(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    if run.fixed_spread() != EVEN || run.snapshot.fixed_spread() == EVEN {
        return None;
    }
    let reason = run.policy.overridden.as_ref()?;
    Some(format!(
        "{} The stored hints could do harm, so the pods share the load evenly until you correct that.",
        reason.cause()
    ))
}

pub(super) fn unused(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    let heuristic = run.overall.params.as_ref()?.heuristic.as_str();
    let spread = run.snapshot.fixed_spread();
    if spread <= run.fixed_spread() {
        return None;
    }
    Some(format!(
        "{SPREAD} is {spread}%, which has no effect: the heuristic {heuristic} follows only a spread \
         of 100%."
    ))
}

pub(super) fn without_opt_in(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    let spread = run.snapshot.fixed_spread();
    let is_opted_out = matches!(run.overall.reason, Some(Reason::OptedOut));
    if spread == 0 || !(run.may_opt_in() || is_opted_out) || run.opt_in_source().is_some() {
        return None;
    }
    Some(format!(
        "{SPREAD} is {spread}%, which has no effect until the Service is opted in."
    ))
}

/// An invalid spread that one of 100% overrides. Any other is reported as `InvalidAnnotation`.
pub(super) fn invalid(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    if run.snapshot.fixed_spread() != EVEN {
        return None;
    }
    let (owner, invalid) = match run.snapshot.annotations().spread.clone() {
        Some(Err(invalid)) => ("Service", invalid),
        _ => ("Namespace", run.snapshot.inherited().spread.clone()?.err()?),
    };
    Some(format!(
        "{SPREAD} {:?} on the {owner} is invalid: {}. Correct it before you end the spread of 100%.",
        invalid.value, invalid.problem
    ))
}
