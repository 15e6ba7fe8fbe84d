//! The findings about a pod behind a node port that is hinted only for other zones.
//! `decide/checks/own_zone.rs` has the rule.

use crate::advice::Advice;
use crate::advice::lending::{lent, would_lend};
use crate::advice::suggestion::Kind;

const RISK: &str = "With Calico's eBPF mode or Cilium before 1.20, its node can then drop the traffic of a node port, a load \
                    balancer or an external IP.";

pub(super) fn lent_pod(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    let address = lent(run, &run.after)?;
    Some(format!(
        "Auto hints pod {address} only for other zones. {RISK}"
    ))
}

pub(super) fn stored_lent_pod(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    if advice.lends_a_pod() {
        return None;
    }
    let address = lent(run, &run.before)?;
    Some(format!(
        "Under the stored hints, pod {address} serves only other zones. {RISK} The pending hints end that."
    ))
}

/// Warns about a suggestion that keeps Auto and lends a pod, unless [`lent_pod`] already warns about the decided hints.
pub(super) fn lending_remedy(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    let mut suggestions = advice.suggestions.iter();
    let lending = suggestions.find(|it| would_lend(run, &it.hints))?;
    if advice.lends_a_pod() {
        return None;
    }
    let change = match lending.kind {
        Kind::Endpoints => "the added pods",
        Kind::Move | Kind::Spread => "the moved pods",
    };
    Some(format!(
        "With {change}, Auto would hint a pod only for other zones. {RISK}"
    ))
}
