//! The annotations that advice recommends for selecting a heuristic. Trials and printed commands both use this rule.
//!
//! The recommended opt-in is `zonewise.dev/heuristic` alone. Kubernetes does not act on it, so the Service has no hints
//! while zonewise is down. A setting of Kubernetes that the Service already has stays, because a data plane may need it.

use crate::cluster::annotations::{
    AnnotationKey, Annotations, HEURISTIC, TOPOLOGY_AWARE_HINTS, TOPOLOGY_MODE, TopologyMode,
};
use crate::planner::heuristic::Heuristic;

/// The key of an annotation, and its new value. `None` removes it.
pub(crate) type AnnotationChange = (&'static str, Option<String>);

/// The change to the annotations of a Service that selects this heuristic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OptInChange(pub Heuristic);

impl OptInChange {
    pub fn apply(self, annotations: &mut Annotations) {
        annotations.heuristic = Some(Ok(self.0));
        // `Disabled` would override the heuristic.
        if let Some((_, TopologyMode::Disabled)) = annotations.topology_mode {
            annotations.topology_mode = None;
        }
    }

    /// What to set on a Service with these `annotations`.
    pub fn values(self, annotations: &Annotations) -> Vec<AnnotationChange> {
        let mut values = vec![(HEURISTIC, Some(self.0.as_str().to_owned()))];
        if let Some((key, TopologyMode::Disabled)) = annotations.topology_mode {
            values.extend(set_mode(key, None));
        }
        values
    }
}

/// Sets or removes `topology-mode`. `in_force` is the key that the Service uses now.
pub(super) fn set_mode(in_force: AnnotationKey, value: Option<&str>) -> Vec<AnnotationChange> {
    let mut values = vec![(TOPOLOGY_MODE, value.map(str::to_owned))];
    // The deprecated annotation takes precedence, and the API server rejects different values of the two.
    if in_force == AnnotationKey::TopologyAwareHints {
        values.push((TOPOLOGY_AWARE_HINTS, None));
    }
    values
}
