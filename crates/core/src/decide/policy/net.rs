//! Which Services are under the safety net. `decide/safety_net.rs` has their hints.

use super::{OptIn, OptInSource, Owner, PlanParams, by_annotation};
use crate::cluster::namespace::NamespaceRecord;
use crate::cluster::service::ServiceRecord;
use crate::cluster::tuning::Tuning;
use crate::decide::siblings::is_ignored;
use crate::decide::snapshot::Snapshot;
use crate::settings::Settings;

/// What the slices of a Service under the safety net store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Net {
    /// Nothing.
    Unmeasured,
    /// The measured demand and the need.
    Measured,
    /// What 0.1.4 or another opt-in has left. It is planned as under that opt-in, until the next sample replaces it.
    Inherited,
}

impl Net {
    /// `None` unless the Service, which has a CPU target and learns, is under the safety net. `params` come from the
    /// annotations and the settings alone.
    pub(super) fn of(
        snapshot: &Snapshot<'_>,
        params: &PlanParams,
        settings: &Settings,
    ) -> Option<Self> {
        let state = snapshot.service()?;
        let service = state.service.as_deref()?;
        if params.source != OptInSource::TrafficDistribution
            || is_opted_in_by_namespace(service, snapshot.namespace())
            || snapshot.cluster.options().lacks_cpu_samples
        {
            return None;
        }
        // Whoever sets one of these asks for a plan.
        if service.annotations.threshold.is_some()
            || params.zone_weights.is_some()
            || params.callers.is_some()
        {
            return None;
        }
        // Kubernetes hints only its own slices, so the others have no hints to keep.
        let mut slices = state.slices.iter();
        if slices.any(|slice| slice.manager.is_foreign() && !is_ignored(slice, settings)) {
            return None;
        }

        let Some(stored) = &snapshot.weights else {
            return Some(Self::Unmeasured);
        };
        if stored.tuning().need.is_some() && params.has_learned(stored) {
            return Some(Self::Measured);
        }
        if stored.tuning() == Tuning::default() && stored.zones().next().is_none() {
            return Some(Self::Unmeasured);
        }
        Some(Self::Inherited)
    }
}

/// Whether the Namespace would opt the Service in without `--traffic-distribution`.
fn is_opted_in_by_namespace(service: &ServiceRecord, namespace: Option<&NamespaceRecord>) -> bool {
    let Some(namespace) = namespace else {
        return false;
    };
    let opt_in = by_annotation(&namespace.annotations, Owner::Namespace, service);
    matches!(opt_in, Ok(Some(OptIn::Heuristic(..))))
}
