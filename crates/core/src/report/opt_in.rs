//! The annotations that advice recommends for selecting a heuristic. Trials and printed commands both use this rule.
//!
//! `zonewise.dev/heuristic` selects the heuristic. The Kubernetes setting beside it decides what happens if zonewise is
//! down, so a Service that has none also gets `topology-mode: Auto`.

use crate::cluster::annotations::{
    AnnotationKey, Annotations, HEURISTIC, TOPOLOGY_AWARE_HINTS, TOPOLOGY_MODE, TopologyMode,
};
use crate::cluster::service::ServiceRecord;
use crate::planner::heuristic::Heuristic;

/// The key of an annotation, and its new value. `None` removes it.
pub(crate) type AnnotationChange = (&'static str, Option<String>);

/// A change to the annotations of a Service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OptInChange {
    heuristic: Heuristic,
    mode: ModeChange,
}

/// What happens to the topology annotation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ModeChange {
    Keep,
    SetAuto,
    /// `Disabled` would override the heuristic.
    Remove,
}

impl OptInChange {
    /// The best change, and the one to use if the best gives no hints. With `Auto`, hints must name every zone, which is
    /// not always possible.
    pub fn options(service: &ServiceRecord, heuristic: Heuristic) -> (Self, Option<Self>) {
        let change = |mode| Self { heuristic, mode };
        let without_auto = change(match service.annotations.topology_mode {
            Some((_, TopologyMode::Disabled)) => ModeChange::Remove,
            _ => ModeChange::Keep,
        });
        if service.annotations.says_auto() || service.traffic_distribution.is_some() {
            return (without_auto, None);
        }
        (change(ModeChange::SetAuto), Some(without_auto))
    }

    pub fn apply(self, annotations: &mut Annotations) {
        annotations.heuristic = Some(Ok(self.heuristic));
        match self.mode {
            ModeChange::Keep => {}
            ModeChange::SetAuto => {
                let auto = TopologyMode::Heuristic(Heuristic::Auto);
                annotations.topology_mode = Some((AnnotationKey::TopologyMode, auto));
            }
            ModeChange::Remove => annotations.topology_mode = None,
        }
    }

    /// What to set on a Service with these `annotations`.
    pub fn values(self, annotations: &Annotations) -> Vec<AnnotationChange> {
        let mut values = match self.mode {
            ModeChange::Keep => Vec::new(),
            ModeChange::SetAuto => vec![(TOPOLOGY_MODE, Some("Auto".to_owned()))],
            ModeChange::Remove => vec![(TOPOLOGY_MODE, None)],
        };
        values.push((HEURISTIC, Some(self.heuristic.as_str().to_owned())));
        // The deprecated annotation takes precedence, and the API server rejects different values of the two.
        if self.mode != ModeChange::Keep
            && let Some((AnnotationKey::TopologyAwareHints, _)) = annotations.topology_mode
        {
            values.push((TOPOLOGY_AWARE_HINTS, None));
        }
        values
    }
}
