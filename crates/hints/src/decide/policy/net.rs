//! Which Services are under the safety net. `decide/pipeline/safety_net.rs` has their hints.
//!
//! The switch (`net_switch.rs`) *covers* the Services that would otherwise be left to Kubernetes'
//! `PreferSameZone`. Their owners have not asked for a plan, so a covered Service that the net
//! can't protect keeps Kubernetes' hints. `own_distribution.rs` adds the Services that have
//! `PreferSameZone` under a Namespace's Overlap.

use super::net_switch::NetSwitch;
use super::opt_in::{OptIn, OptInSource, read_under};
use super::params::PlanParams;
use super::precedence::read_threshold;
use crate::cluster::metadata::annotations::Annotations;
use crate::cluster::metadata::tuning::Tuning;
use crate::cluster::records::namespace::NamespaceRecord;
use crate::cluster::records::service::ServiceRecord;
use crate::cluster::records::slice::Manager;
use crate::decide::input::siblings::is_ignored;
use crate::decide::input::snapshot::Snapshot;
use crate::planner::heuristic::Heuristic;
use crate::settings::{Settings, WeightsFrom};

/// Whether the settings let the safety net protect a Service that it covers. The mode, the
/// webhook's selectors and the samples are not considered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cover {
    /// The load loop watches the Service, and its zones can borrow pods.
    Protected,
    /// The Service gets no help.
    Unprotected(CoverGap),
}

/// The setting that keeps the safety net from protecting a Service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
pub enum CoverGap {
    /// The Service's own `zonewise.dev/zone-weights`.
    ZoneWeights,
    /// `zonewise.dev/callers`.
    Callers,
    /// `zonewise.dev/weights-from=capacity`, on the Service or its Namespace.
    WeightsFromCapacity,
    /// Kubernetes hints only its own slices, so the others have no hints to keep.
    ForeignSlices,
    /// The load loop reads a query, or does not run.
    NoCpuSamples,
    /// The Service or its Namespace is malformed. The stored hints stay.
    NoDecision,
    /// The Service or its Namespace opts in to a heuristic that does not exist.
    InvalidHeuristic,
}

impl CoverGap {
    /// For a Service that the switch covers. A slice without a manager is written by hand.
    pub(super) fn of(snapshot: &Snapshot<'_>, settings: &Settings) -> Option<Self> {
        let state = snapshot.service()?;
        let own = &state.service.as_deref()?.annotations;
        if matches!(own.zone_weights, Some(Ok(_))) {
            return Some(Self::ZoneWeights);
        }
        if matches!(own.callers, Some(Ok(_))) {
            return Some(Self::Callers);
        }
        let inherited = &snapshot.inherited().weights_from;
        let mut valid = own.weights_from.iter().chain(inherited).flatten();
        if valid.next() == Some(&WeightsFrom::Capacity) {
            return Some(Self::WeightsFromCapacity);
        }
        let mut slices = state.slices.iter();
        if slices.any(|slice| {
            slice.manager != Manager::EndpointSliceController && !is_ignored(slice, settings)
        }) {
            return Some(Self::ForeignSlices);
        }
        if snapshot.cluster.options().lacks_cpu_samples {
            return Some(Self::NoCpuSamples);
        }
        None
    }

    /// Why the Service is unprotected, as a lowercase clause.
    pub fn cause(self) -> &'static str {
        match self {
            Self::ZoneWeights => "it has zonewise.dev/zone-weights",
            Self::Callers => "it has zonewise.dev/callers",
            Self::WeightsFromCapacity => "zonewise.dev/weights-from is capacity",
            Self::ForeignSlices => "Kubernetes does not write all of its slices",
            Self::NoCpuSamples => "the load loop does not read the pods' CPU",
            Self::NoDecision => "the Service or its Namespace is malformed",
            Self::InvalidHeuristic => "its heuristic or topology-mode is mistyped",
        }
    }

    /// What to do, as a lowercase clause that follows the cause.
    pub fn remedy(self) -> &'static str {
        match self {
            Self::ZoneWeights | Self::Callers => "remove that annotation, or opt the Service in",
            Self::WeightsFromCapacity => "set it to load on the Service",
            Self::ForeignSlices => "opt the Service in, or exclude it",
            Self::NoCpuSamples => "run the controller, without a load query",
            Self::NoDecision => "correct that",
            Self::InvalidHeuristic => "correct it on the Service or its Namespace",
        }
    }
}

/// The parameters of a Service that the switch covers. A mistyped threshold must not end its
/// protection, so the default replaces it.
pub(super) fn params(
    service: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
    settings: &Settings,
) -> PlanParams {
    PlanParams {
        source: OptInSource::TrafficDistribution,
        heuristic: Heuristic::Overlap,
        threshold: read_threshold(service, namespace, settings).unwrap_or(settings.threshold),
        zone_weights: None,
        callers: None,
        ignores_callers: false,
        names_every_zone: false,
        weights_from: WeightsFrom::Load,
        stands_in: false,
    }
}

/// Whether an opt-in that zonewise does not know keeps the switch from covering the Service. It can
/// be a typo, or belong to another implementation.
pub fn has_unknown_opt_in(
    service: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
    settings: &Settings,
) -> bool {
    let opt_in = read_under(NetSwitch::On, service, namespace, settings);
    matches!(opt_in, Err(_) | Ok(OptIn::Other(_)))
}

/// Whether the `switch` would cover the Service if its mistyped heuristics were removed.
pub(super) fn covers_without_typos(
    switch: NetSwitch,
    service: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
    settings: &Settings,
) -> bool {
    let remove_typos = |annotations: &mut Annotations| {
        annotations.heuristic.take_if(|it| it.is_err());
        if annotations.unknown_heuristic().is_some() {
            annotations.topology_mode = None;
        }
    };
    let mut service = service.clone();
    let mut namespace = namespace.cloned().unwrap_or_default();
    remove_typos(&mut service.annotations);
    remove_typos(&mut namespace.annotations);
    read_under(switch, &service, Some(&namespace), settings) == Ok(OptIn::SafetyNet)
}

/// What the slices of a Service under the safety net store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Net {
    /// Nothing.
    Unmeasured,
    /// The measured demand and the need.
    Measured,
    /// What an opt-in has left. It is planned as under that opt-in, until the next sample replaces it.
    Inherited,
}

impl Net {
    /// For a protected Service. `params` come from the annotations and the settings alone.
    pub(super) fn of(snapshot: &Snapshot<'_>, params: &PlanParams) -> Self {
        let Some(stored) = &snapshot.weights else {
            return Self::Unmeasured;
        };
        if stored.tuning().need.is_some() && params.has_learned(stored) {
            return Self::Measured;
        }
        if stored.tuning() == Tuning::default() && !stored.has_zones() {
            return Self::Unmeasured;
        }
        Self::Inherited
    }
}
