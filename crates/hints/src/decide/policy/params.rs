//! The parameters of a plan, as the annotations and the settings give them.

use std::sync::Arc;

use super::opt_in::OptInSource;
use super::precedence::{AnnotationError, Owner, first_set, read_threshold, value_of};
use crate::cluster::metadata::callers::Callers;
use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::records::namespace::NamespaceRecord;
use crate::cluster::records::service::ServiceRecord;
use crate::cluster::store::MeasuredCapacity;
use crate::decide::heuristics::plan_rules::{Naming, PlanRules};
use crate::decide::heuristics::strategy;
use crate::decide::input::zones::Zones;
use crate::planner::allocation::Threshold;
use crate::planner::heuristic::Heuristic;
use crate::planner::zone_weights::ZoneWeights;
use crate::settings::{Settings, WeightsFrom};

/// The parameters for planning an opted-in Service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanParams {
    /// The source of the opt-in.
    pub source: OptInSource,
    /// How hints are planned.
    pub heuristic: Heuristic,
    /// The overload threshold.
    pub threshold: Threshold,
    /// Weights that replace capacity, from the `Owner`'s annotation `zone-weights` or `callers`, or from measured load.
    pub zone_weights: Option<(Owner, Arc<ZoneWeights>)>,
    /// The callers, unless the Service's own `zone-weights` override them.
    pub callers: Option<Callers>,
    /// Whether the Service names a caller that the settings exclude, so that it has no `callers`.
    pub ignores_callers: bool,
    /// The Service's own annotation says `Auto`, so some data planes use only the endpoints that name their zone.
    pub names_every_zone: bool,
    /// `Load` if `zonewise.dev/weights-from` says so, unless the Service's own `zone-weights` override it. The default
    /// from the settings also yields to the Namespace's `zone-weights`.
    pub weights_from: WeightsFrom,
    /// Whether Overlap only stands in for the Service's own heuristic, because pods were busy.
    pub stands_in: bool,
}

impl PlanParams {
    pub(in crate::decide) fn rules(&self, settings: &Settings) -> PlanRules {
        PlanRules {
            heuristic: self.heuristic,
            threshold: self.threshold,
            is_help: false,
            follows_load: self.learns(),
            is_lowered: false,
            is_first_step: false,
            keep: settings.keep,
            region_limit: settings.region_overload,
            naming: if self.names_every_zone {
                Naming::Required
            } else {
                Naming::Unneeded
            },
        }
    }

    /// Whether the Namespace or the default mode selects Overlap.
    pub fn is_inherited_overlap(&self) -> bool {
        self.heuristic == Heuristic::Overlap
            && !self.stands_in
            && matches!(
                self.source,
                OptInSource::Namespace | OptInSource::DefaultMode
            )
    }

    /// Whether the weights follow the measured load. Only those of Overlap can.
    pub fn learns(&self) -> bool {
        self.weights_from == WeightsFrom::Load && strategy(self.heuristic).can_learn()
    }

    /// Whether the heuristic can't follow the load, so that Overlap stands in once pods are busy.
    pub fn allows_relief(&self) -> bool {
        self.is_watched() && !self.learns()
    }

    /// Whether the load loop may store a value for the Service.
    pub fn is_watched(&self) -> bool {
        self.weights_from == WeightsFrom::Load
    }

    /// Whether `stored` has weights from measured load that replace the starting weights.
    /// The counts of callers are stored in the same annotation, so with callers, only the form of the value tells them apart.
    pub fn has_learned(&self, stored: &StoredWeights) -> bool {
        self.learns()
            && match self.callers {
                Some(_) => stored.is_learned(),
                None => stored.has_zones() && !stored.is_confirmed(),
            }
    }

    /// Whether the leader stores the weights on the slices, from callers or from measured load.
    pub fn stores_weights(&self) -> bool {
        self.callers.is_some() || self.learns()
    }

    /// The zones with this Service's weights.
    pub fn zones<'a>(&self, capacity: &'a MeasuredCapacity) -> Zones<'a> {
        let weights = self.zone_weights.as_ref();
        Zones::of(capacity, weights.map(|(_, weights)| &**weights))
    }
}

/// Takes each parameter from the Service, else from its Namespace, else from the settings.
pub(super) fn merge_params(
    record: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
    settings: &Settings,
    source: OptInSource,
    heuristic: Heuristic,
) -> Result<PlanParams, AnnotationError> {
    let own = &record.annotations;
    let inherited = namespace.map(|namespace| &namespace.annotations);
    let threshold = read_threshold(record, namespace, settings)?;
    let inherited_source = inherited.and_then(|it| it.weights_from.as_ref());
    let weights_from = first_set(own.weights_from.as_ref(), inherited_source)?;

    // The Service's `zone-weights` override its callers, which override the Namespace's `zone-weights`. An overridden
    // annotation is not read, so it may be invalid.
    let callers = if own.zone_weights.is_some() {
        None
    } else {
        value_of(Owner::Service, own.callers.as_ref())?
    };
    let inherited_weights = match inherited {
        Some(inherited) if callers.is_none() => inherited.zone_weights.as_ref(),
        _ => None,
    };
    let zone_weights = first_set(own.zone_weights.as_ref(), inherited_weights)?;

    // Measured load never replaces the Service's own `zone-weights`. It replaces those of the Namespace only if an annotation
    // asks for it, and not because of the default in the settings.
    let weights_from = match (weights_from, zone_weights) {
        (_, Some((Owner::Service, _))) | (None, Some(_)) => WeightsFrom::Capacity,
        (Some((_, weights_from)), _) => *weights_from,
        (None, None) => settings.weights_from,
    };
    Ok(PlanParams {
        source,
        heuristic,
        threshold,
        zone_weights: zone_weights.map(|(owner, weights)| (owner, weights.clone())),
        callers: callers.cloned(),
        ignores_callers: false,
        names_every_zone: own.says_auto(),
        weights_from,
        stands_in: false,
    })
}
