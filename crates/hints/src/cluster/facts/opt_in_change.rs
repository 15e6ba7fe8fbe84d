//! The annotations that advice recommends for selecting a heuristic. Trials and printed commands both use this rule.
//!
//! The recommended opt-in is `topology-mode: zonewise.dev/Overlap` alone. Kubernetes' controller acts only on `Auto` there, so
//! the Service has no hints while zonewise is down. But Cilium and kube-proxy 1.30 follow hints only if that annotation has
//! a value, and accept any except `Disabled`. If the data plane is known to need a value, the opt-in always has it.

use crate::cluster::facts::data_plane::Requirement;
use crate::cluster::metadata::annotations::{
    AnnotationKey, HEURISTIC, TOPOLOGY_AWARE_HINTS, TOPOLOGY_MODE, TopologyMode,
};
use crate::cluster::records::service::ServiceRecord;
use crate::planner::heuristic::Heuristic;

/// The key of an annotation, and its new value. `None` removes it.
pub type AnnotationChange = (&'static str, Option<String>);

/// The change to the annotations of a Service that selects a heuristic, so that the data plane sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OptInChange {
    pub heuristic: Heuristic,
    pub requirement: Requirement,
}

impl OptInChange {
    /// For a data plane that follows the hints of any Service.
    pub const OVERLAP: Self = Self {
        heuristic: Heuristic::Overlap,
        requirement: Requirement::None,
    };

    /// Whether `topology-mode` can select the heuristic. Otherwise `zonewise.dev/heuristic` does.
    fn uses_topology_mode(self, service: &ServiceRecord) -> bool {
        let own = &service.annotations;
        // Kubernetes would take `Auto` for its own, and `zonewise.dev/heuristic` would override any value.
        if self.heuristic == Heuristic::Auto || own.heuristic.is_some() {
            return false;
        }
        // The annotation makes the hints name every zone. Kubernetes would keep rewriting those that the field does not ask for.
        if service.traffic_distribution.is_some() {
            return false;
        }
        match &own.topology_mode {
            // A proxy or another implementation may need the present value.
            Some((_, TopologyMode::Heuristic(Heuristic::Auto))) => false,
            Some((_, TopologyMode::Other(value))) => value.is_empty(),
            _ => true,
        }
    }

    /// The new values of `topology-mode` and of `zonewise.dev/heuristic`. At least one is set.
    fn choose(self, service: &ServiceRecord) -> (Option<Heuristic>, Option<Heuristic>) {
        let is_seen = self.requirement.accepts_annotations(service);
        if !is_seen && self.requirement == Requirement::Auto {
            (Some(Heuristic::Auto), Some(self.heuristic))
        } else if self.uses_topology_mode(service) {
            (Some(self.heuristic), None)
        } else if is_seen {
            (None, Some(self.heuristic))
        } else {
            (Some(Heuristic::Overlap), Some(self.heuristic))
        }
    }

    pub fn apply(self, service: &mut ServiceRecord) {
        let (mode, heuristic) = self.choose(service);
        let own = &mut service.annotations;
        own.heuristic = heuristic.map(Ok);
        // `Disabled` would override the heuristic.
        if mode.is_some() || matches!(own.topology_mode, Some((_, TopologyMode::Disabled))) {
            own.topology_mode =
                mode.map(|it| (AnnotationKey::TopologyMode, TopologyMode::Heuristic(it)));
        }
    }

    /// All that must change on `service`. The first change sets a value.
    pub fn values(self, service: &ServiceRecord) -> Vec<AnnotationChange> {
        let (mode, heuristic) = self.choose(service);
        let present = service.annotations.topology_mode.as_ref();
        let in_force = present.map_or(AnnotationKey::TopologyMode, |(key, _)| *key);
        let mut values = Vec::new();
        if let Some(mode) = mode {
            values = set_mode(in_force, Some(mode.annotation()));
        }
        values.extend(heuristic.map(|it| (HEURISTIC, Some(it.as_str().to_owned()))));
        if mode.is_none() && matches!(present, Some((_, TopologyMode::Disabled))) {
            values.extend(set_mode(in_force, None));
        }
        values
    }
}

/// Sets or removes `topology-mode`. `in_force` is the key that the Service uses now.
pub fn set_mode(in_force: AnnotationKey, value: Option<&str>) -> Vec<AnnotationChange> {
    let mut values = vec![(TOPOLOGY_MODE, value.map(str::to_owned))];
    // The deprecated annotation takes precedence, and the API server rejects different values of the two.
    if in_force == AnnotationKey::TopologyAwareHints {
        values.push((TOPOLOGY_AWARE_HINTS, None));
    }
    values
}
