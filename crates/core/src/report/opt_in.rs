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
    /// Tries the recommended change on `service`, and returns what `try_change` made of it.
    ///
    /// With `Auto`, hints must name every zone, which is not always possible. So if only the change without `Auto` gives
    /// hints, that one wins. `gives_hints` is called only if there is a choice, because it can cost a plan.
    pub fn choose<T>(
        service: &ServiceRecord,
        heuristic: Heuristic,
        try_change: impl Fn(Self) -> T,
        gives_hints: impl Fn(&T) -> bool,
    ) -> T {
        let try_mode = |mode| try_change(Self { heuristic, mode });
        let mode_without_auto = match service.annotations.topology_mode {
            Some((_, TopologyMode::Disabled)) => ModeChange::Remove,
            _ => ModeChange::Keep,
        };
        // The Service already has a Kubernetes setting that applies while zonewise is down.
        if service.annotations.says_auto() || service.traffic_distribution.is_some() {
            return try_mode(mode_without_auto);
        }

        let with_auto = try_mode(ModeChange::SetAuto);
        if gives_hints(&with_auto) {
            return with_auto;
        }
        let without_auto = try_mode(mode_without_auto);
        if gives_hints(&without_auto) {
            without_auto
        } else {
            with_auto
        }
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
