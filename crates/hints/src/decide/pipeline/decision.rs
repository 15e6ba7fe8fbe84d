//! The decision for one slice and its endpoints.

use std::sync::Arc;

use super::kept::{EndpointHints, KeptHints};
use crate::cluster::metadata::callers::Callers;
use crate::cluster::records::slice::{HintSet, SliceRecord};
use crate::cluster::store::MeasuredCapacity;
use crate::decide::policy::PlanParams;
use crate::decide::verdict::Verdict;
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;
use crate::settings::Mode;
use crate::words;

/// A decision on one slice.
#[derive(Debug, Clone)]
pub struct Decision {
    /// What happens to the hints.
    pub action: Action,
    /// `None` only for [`Action::Hint`].
    pub reason: Option<Reason>,
    /// The plan parameters, if the Service is opted in.
    pub params: Option<PlanParams>,
    /// Controls whether the decision is applied. It comes from the settings or a Namespace annotation.
    pub mode: Mode,
    /// False if zonewise would change the slice in no mode: it has no Service, a reserved one, an
    /// ignored manager, or an unsupported address type. In mode `Off`, `reason` does not tell.
    pub is_eligible: bool,
    /// The capacity used for the decision. Zone numbers index its zones. If a hint names a zone without capacity, such zones
    /// follow the others.
    pub capacity: Arc<MeasuredCapacity>,
}

/// What happens to the hints of a slice.
#[derive(Debug, Clone)]
pub enum Action {
    /// The planned zones of each endpoint, in slice order. Unready endpoints get zones too. A set is empty only if
    /// kube-proxy sees no ready endpoint, or for an unready one among Kubernetes' own hints.
    Hint(Vec<ZoneSet>),
    /// Every hint is removed.
    Strip,
    /// No decision is possible: use the stored hints, or else the request's hints.
    Keep(KeptHints),
    /// The slice stays as it is sent.
    Leave,
}

impl Decision {
    /// Whether the Service inherits Overlap, so that the leader's pick can give or take its hints.
    pub fn follows_pick(&self) -> bool {
        let params = self.params.as_ref();
        params.is_some_and(PlanParams::is_inherited_overlap)
            || matches!(self.reason, Some(Reason::Skipped(_)))
    }

    /// A decision that removes all hints.
    pub fn bare(reason: Reason) -> Self {
        Self {
            action: Action::Strip,
            reason: Some(reason),
            params: None,
            mode: Mode::Active,
            is_eligible: true,
            capacity: Arc::default(),
        }
    }

    /// The kind of the action.
    pub fn verdict(&self) -> Verdict {
        match self.action {
            Action::Hint(_) => Verdict::Hints,
            Action::Strip => Verdict::Strip,
            Action::Keep(_) => Verdict::Kept,
            Action::Leave => Verdict::Untouched,
        }
    }

    /// Whether this decision represents the Service in place of the one for an `earlier` slice of the same address type.
    ///
    /// One slice without hints disables all hints, so the first decision that is not `Hints` represents the Service.
    /// An ignored slice does so only if all slices are ignored.
    pub fn outranks(&self, earlier: &Self) -> bool {
        let rank = |decision: &Self| match decision.reason {
            Some(Reason::IgnoredManager { .. }) => 0,
            Some(Reason::ModeOff) if !decision.is_eligible => 0,
            None => 1,
            Some(_) => 2,
        };
        rank(self) > rank(earlier)
    }

    /// The hints of the endpoint at `index` of the sent slice.
    pub fn endpoint(&self, index: usize) -> EndpointHints {
        match &self.action {
            Action::Hint(hints) => match hints.get(index) {
                Some(zones) if !zones.is_empty() => EndpointHints::Zones(*zones),
                _ => EndpointHints::Empty,
            },
            Action::Strip => EndpointHints::Empty,
            Action::Keep(kept) => kept.endpoint(index),
            Action::Leave => EndpointHints::Sent(index),
        }
    }

    /// Whether the decision would change the hints of `slice`. Always false for `Kept` and `Untouched`.
    pub fn differs(&self, slice: &SliceRecord) -> bool {
        let is_planned = match &self.action {
            Action::Hint(hints) => hints.len() == slice.endpoints.len(),
            Action::Strip => true,
            Action::Keep(_) | Action::Leave => return false,
        };
        let mut endpoints = slice.endpoints.iter().enumerate();
        // Hints for another number of endpoints belong to another version of the slice. Node hints always differ, because both
        // actions remove them.
        !is_planned
            || slice.node_hints.is_some()
            || endpoints.any(|(index, endpoint)| self.hints_of(index, slice) != endpoint.hints)
    }

    /// The decided hints for the endpoint at `index` of `stored`.
    fn hints_of(&self, index: usize, stored: &SliceRecord) -> HintSet {
        match self.endpoint(index) {
            EndpointHints::Empty => HintSet::Empty,
            EndpointHints::Zones(zones) => self.capacity.hint_set(&zones),
            EndpointHints::Sent(index) | EndpointHints::Stored(index) => {
                stored.endpoints[index].hints.clone()
            }
        }
    }

    /// Returns `stored` with the decided hints. The decision must have been made for that slice.
    pub fn apply(&self, stored: &SliceRecord) -> SliceRecord {
        let node_hints = match self.action {
            Action::Keep(_) | Action::Leave => stored.node_hints.clone(),
            Action::Hint(_) | Action::Strip => None,
        };
        SliceRecord {
            node_hints,
            ..stored.with_zone_hints(|index, _| self.hints_of(index, stored))
        }
    }

    /// The zone weights used for the decision, in zone order.
    pub fn weights(&self) -> Vec<u64> {
        match &self.params {
            Some(params) => params.zones(&self.capacity).weights.into_owned(),
            None => self.capacity.weights.to_vec(),
        }
    }

    /// The callers, if they determine the Service's zone weights.
    pub fn callers(&self) -> Option<&Callers> {
        self.params.as_ref()?.callers.as_ref()
    }

    /// The number of endpoints that get a planned hint.
    pub fn hinted(&self) -> usize {
        match &self.action {
            Action::Hint(hints) => hints.iter().filter(|zones| !zones.is_empty()).count(),
            Action::Strip | Action::Keep(_) | Action::Leave => 0,
        }
    }

    /// The name of the reason, or `""` if there is none.
    pub fn reason_str(&self) -> &'static str {
        self.reason.as_ref().map_or("", Reason::as_str)
    }

    /// A human-readable explanation.
    pub fn message(&self) -> String {
        if let Some(reason) = &self.reason {
            return reason.message();
        }
        let hinted = self.hinted();
        let verb = if hinted == 1 { "is" } else { "are" };
        format!(
            "{} of the slice {verb} hinted.",
            words::count(hinted, "ready endpoint")
        )
    }
}
