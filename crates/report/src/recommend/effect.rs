//! What the plan's annotations do to one Service.

use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::Policy;
use zonewise_hints::planner::reason::Skip;
use zonewise_hints::settings::Mode;

use crate::input::survey::Survey;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    None,
    /// The leader would give it a place.
    Placed,
    /// Overlap would replace the hints of its `Auto` or its `trafficDistribution`.
    TakenOver,
    /// It would keep `PreferSameZone`, and get the safety net.
    Net,
    /// It gets no place, now or by the plan.
    Skipped(Skip),
}

impl Effect {
    /// For the Service `namespace/name`. The `planned` cluster has the annotations and the picks.
    pub(super) fn of(survey: &Survey<'_>, planned: &Cluster, name: &str) -> Self {
        let policy =
            |cluster| Policy::of(&Snapshot::take(cluster, Some(name)), name, survey.settings);
        let (now, then) = (policy(survey.cluster), policy(planned));
        if then.mode != Mode::Active {
            return Self::None;
        }
        match (now.pick, then.pick) {
            // The leader has yet to decide, whatever the forecast says.
            (Some(Pick::Skipped(skip)), Some(Pick::Placed)) | (_, Some(Pick::Skipped(skip))) => {
                return Self::Skipped(skip);
            }
            (None, Some(Pick::Placed)) => return Self::Placed,
            _ => {}
        }
        let had_net = now.net.is_some();
        if then.allows_handover {
            return if had_net || now.allows_handover {
                Self::None
            } else {
                Self::Net
            };
        }
        let loses_net = had_net && then.net.is_none();
        let heuristic = |policy: Policy| Some(policy.params()?.heuristic);
        match (heuristic(now), heuristic(then)) {
            (old, Some(new)) if old != Some(new) || loses_net => Self::TakenOver,
            _ => Self::None,
        }
    }

    pub(super) fn gives_overlap(self) -> bool {
        matches!(self, Self::Placed | Self::TakenOver)
    }
}
