//! Rules for removing hints after an opt-in ends.
//!
//! The leader removes hints directly when an opt-in ends. Resubmitting the slice would not work, because the webhook
//! ignores Services that are not opted in.

use crate::cluster::records::service::{ServiceRecord, TrafficDistribution};
use crate::cluster::records::slice::{Manager, SliceRecord};
use crate::decide::input::same_zone::is_hinted_elsewhere;
use crate::decide::pipeline::decision::{Action, Decision};
use crate::decide::verdict::Verdict;
use crate::planner::reason::Reason;

/// What the decisions for a Service's address types imply for hints from an earlier opt-in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OptInState {
    /// zonewise hints the Service.
    Active,
    /// No decision is possible, so the Service may still be opted in.
    Unknown,
    /// The Service has no topology setting. Its hints are left behind.
    Withdrawn,
    /// Another setting applies, such as an opt-out or the heuristic of another implementation.
    Replaced,
}

impl OptInState {
    /// Takes one decision for each address type.
    pub fn of<'a>(decisions: &(impl Iterator<Item = &'a Decision> + Clone)) -> Self {
        let any = |test: fn(&Decision) -> bool| decisions.clone().any(test);
        if any(|decision| decision.params.is_some()) {
            Self::Active
        } else if any(|decision| decision.verdict() == Verdict::Kept) {
            Self::Unknown
        } else if any(|decision| decision.reason != Some(Reason::NotOptedIn)) {
            Self::Replaced
        } else {
            Self::Withdrawn
        }
    }
}

/// Turns an `Untouched` decision into `Strip` if the slice has stale hints from an earlier opt-in.
///
/// If the Service no longer opts in (`left_behind`), all hints are stale.
///
/// If Kubernetes now hints the Service, a hint for another zone is stale. Kubernetes would keep that hint until the
/// next change. Removing it makes Kubernetes write new hints at once.
pub fn strip_stale(
    service: Option<&ServiceRecord>,
    decision: &Decision,
    slice: &SliceRecord,
    left_behind: bool,
) -> Option<Decision> {
    let (Action::Leave, Some(reason)) = (&decision.action, &decision.reason) else {
        return None;
    };
    let distribution = service.and_then(|service| service.traffic_distribution);
    let is_stale = match reason {
        Reason::NotOptedIn => left_behind && slice.has_zone_hints(),
        // The value is the Namespace's, so Kubernetes does not sync the Service.
        Reason::OtherHeuristic { .. } if left_behind && distribution.is_none() => {
            slice.has_zone_hints()
        }
        // The safety net covers a Service whose `topology-mode` is empty, so it can leave hints there.
        Reason::OtherHeuristic { value } if !value.trim().is_empty() && !left_behind => false,
        Reason::LeftToKubernetes | Reason::OptedOut | Reason::OtherHeuristic { .. } => {
            distribution == Some(TrafficDistribution::SameZone)
                && slice.manager == Manager::EndpointSliceController
                && slice.endpoints.iter().any(is_hinted_elsewhere)
        }
        _ => false,
    };
    if !is_stale {
        return None;
    }
    Some(Decision::bare(reason.clone()))
}
