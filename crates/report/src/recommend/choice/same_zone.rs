//! `PreferSameZone`, for a quiet Service that a Namespace's Overlap can't reach.

use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::cluster::store::Bypass;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::{Cover, NetSwitch};
use zonewise_hints::words::share;
use zonewise_load::{Health, float};

use super::Subject;
use crate::input::recommended::Action;
use crate::preview::assumption::with_field;
use crate::preview::{Candidate, NetPreview, PeakLoad};
use crate::recommend::change::ServiceChange;
use crate::recommend::verdict::{ActionVerdict, WhyNoAction};

impl Subject<'_> {
    /// `PreferSameZone` if the Service is a candidate, and else the `other` verdict.
    pub(super) fn same_zone_or(&self, other: ActionVerdict) -> ActionVerdict {
        // The trial below drops the stored skip, which may be the only sign of a route.
        let has_route = |it: &Objection| matches!(it, Objection::Bypass(Bypass::Route(_)));
        if self.objections.iter().any(has_route) {
            return other;
        }
        let mut preview = NetPreview::default();
        preview.try_candidate(self.survey, self.name);
        if let Some(verdict) = preview.candidates.first().and_then(|it| self.candidate(it)) {
            return verdict;
        }
        if !other.assumes_one_thread
            && !preview.no_headroom_in_one_core.is_empty()
            && let Ok(load) = self.measure()
        {
            return other.noting_guess(&load);
        }
        // Its load decides whether it is a candidate.
        if other.action == Action::None
            && self.objections.contains(&Objection::UnknownProtocol)
            && self.missing_samples().is_some()
        {
            let why_no_action = Some(WhyNoAction::NoData);
            return ActionVerdict {
                why_no_action,
                ..other
            };
        }
        other
    }

    /// Beside the plan's annotation, the field can also lead to Overlap.
    fn would_get_net(&self) -> bool {
        let changed = (self.name.clone(), with_field(self.state).into());
        let cluster = self.planned.assuming([changed]);
        let snapshot = Snapshot::take(&cluster, Some(self.name));
        Cover::of(&snapshot, self.name, self.survey.settings) == Some(Cover::Protected)
    }

    fn candidate(&self, candidate: &Candidate) -> Option<ActionVerdict> {
        let field = self.survey.platform.field?;
        if !self.would_get_net() {
            return None;
        }
        let load = self.measure().ok()?;
        let in_one_zone = self.in_one_zone(&load);
        let mut message = format!("{in_one_zone} So it has headroom wherever its clients are.");
        let is_unknown = self.objections.contains(&Objection::UnknownProtocol);
        if is_unknown || self.state.stays_open() {
            let connections = if is_unknown {
                "Its protocol is unknown, so its connections may stay open"
            } else {
                "Its gRPC connections stay open"
            };
            message = format!(
                "{connections}, but even all of them would take one pod only to {}. So it has \
                 headroom wherever its clients are.",
                share(Some(self.in_one_pod(&load)))
            );
        }
        let change = ServiceChange::same_zone(Some(field), !self.is_net_certain());
        Some(ActionVerdict {
            load: Some(load),
            first_step: Some(candidate.gain.in_zone_after),
            ..ActionVerdict::act(Action::PreferSameZone, change, "it has headroom", message)
        })
    }

    /// Whether an annotation or a running installation turns the net on. A lasting change must not
    /// rest on the chart's defaults.
    fn is_net_certain(&self) -> bool {
        let annotations = [self.snapshot.annotations(), self.snapshot.inherited()];
        let is_annotated = annotations.iter().any(|it| it.safety_net.is_some());
        let health = self.survey.observer.facts(self.name).installation.health;
        NetSwitch::of(self.snapshot) == NetSwitch::On && (is_annotated || health == Health::Running)
    }

    /// How full the smallest pod would be with all of the traffic.
    pub(super) fn in_one_pod(&self, load: &PeakLoad) -> f64 {
        load.mean * float(self.row.ready_endpoints)
    }

    /// The sentence that says how full `PreferSameZone` could make a pod.
    pub(super) fn in_one_zone(&self, load: &PeakLoad) -> String {
        let subject = if load.has_history {
            "At the week's peak, all"
        } else {
            "All"
        };
        let capacity = if load.assumes_one_thread {
            "one core"
        } else if load.is_of_limit {
            "a pod's limit"
        } else {
            "a pod's CPU capacity"
        };
        let crowding = self.survey.crowding(self.name);
        let needed = share(crowding.map(|it| it * load.counted));

        let mut conditions = Vec::new();
        if load.counted > load.mean {
            conditions.push("every pod is as slow as the busiest one");
        }
        if load.unready > 0.0 {
            conditions.push("the ready pods take over the CPU of the unready ones");
        }
        let mut text =
            format!("{subject} its traffic in one zone would need {needed} of {capacity}");
        if !conditions.is_empty() {
            text = format!("{text}, if {}", conditions.join(" and "));
        }
        text + "."
    }
}
