//! The findings about hints that the data plane ignores.

use zonewise_hints::cluster::facts::data_plane::{IgnoringNodes, Requirement};
use zonewise_hints::cluster::facts::suitability::Objection;

use crate::advice::Advice;

const RISK_OF_AUTO: &str =
    "With topology-mode: Auto, hints can overload pods while zonewise is down.";

pub(super) fn ignoring(advice: &Advice<'_>, nodes: IgnoringNodes) -> Option<String> {
    if !advice.objects(&Objection::IgnoredHints(nodes)) {
        return None;
    }
    Some("A change gives its result only on nodes that follow hints. To see what they need, run zonewise check.".into())
}

pub(super) fn needs_annotation(advice: &Advice<'_>) -> Option<String> {
    if advice.run.data_plane.requirement == Requirement::Auto {
        return None;
    }
    unseen(advice)
}

pub(super) fn needs_auto(advice: &Advice<'_>) -> Option<String> {
    if advice.run.data_plane.requirement != Requirement::Auto {
        return None;
    }
    Some(format!("{} {RISK_OF_AUTO}", unseen(advice)?))
}

/// Applies if a first opt-in would need Auto.
pub(super) fn would_need_auto(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    let is_first = run.may_opt_in() && !run.is_unseen();
    if !is_first || run.data_plane.requirement != Requirement::Auto {
        return None;
    }
    Some(RISK_OF_AUTO.into())
}

fn unseen(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    if !run.is_unseen() {
        return None;
    }
    if run.is_left_to_kubernetes() {
        let sentence = "The data plane ignores the hints of this Service's trafficDistribution. To \
                        see what it needs, run zonewise check.";
        return Some(sentence.into());
    }
    let sentence = "Hints have no effect, because the data plane reads only the Service's own \
                    settings. zonewise recommend says whether a change is safe.";
    Some(sentence.into())
}
