//! Measures the Services of one namespace. Samples come by namespace.

use std::hash::BuildHasher as _;
use std::sync::Arc;

use jiff::Timestamp;

use super::failing::{FailingZone, ZoneWatch};
use super::measurement::{self, Measurement, PodLoads};
use super::routing::Routing;
use super::sampling::Moment;
use super::shares::in_percent;
use super::silence::Silence;
use crate::cluster::samples::Samples;
use crate::cluster::split;
use crate::cluster::store::Cluster;
use crate::cluster::weights::StoredWeights;
use crate::decide::policy::PlanParams;
use crate::decide::{Snapshot, decide_all, params_for};
use crate::planner::allocation::Threshold;
use crate::planner::capacity::Zone;
use crate::planner::counts::ratio;
use crate::settings::Settings;

/// The samples of a namespace, ready to measure its Services.
#[derive(Debug)]
pub struct NamespaceLoad<'a> {
    cluster: &'a Cluster,
    settings: &'a Settings,
    samples: &'a Samples,
    failing: &'a [FailingZone],
}

/// A Service as it is in the cache.
pub(super) struct CachedService<'a> {
    load: &'a NamespaceLoad<'a>,
    name: &'a str,
    pub now: Timestamp,
    pub snapshot: Snapshot<'a>,
    pub stored: Option<StoredWeights>,
    params: Option<PlanParams>,
    /// The parameters if no weights were stored.
    starting_params: Option<PlanParams>,
    /// Each zone's share of the weights that the Service is planned with.
    pub present: Vec<f64>,
    /// Each zone's share of the weights that apply without the loop.
    pub starting: Vec<f64>,
    routings: Result<Vec<Routing>, Silence>,
}

impl<'a> NamespaceLoad<'a> {
    /// Each Service is measured by itself, so `_services` may be empty.
    pub fn new(
        cluster: &'a Cluster,
        settings: &'a Settings,
        _services: &[Arc<str>],
        samples: &'a Samples,
    ) -> Self {
        Self {
            cluster,
            settings,
            samples,
            failing: &[],
        }
    }

    /// Keeps new weights from sending more traffic into the zones that fail.
    #[must_use]
    pub fn avoiding(self, zones: &'a ZoneWatch) -> Self {
        let failing = zones.failing();
        Self { failing, ..self }
    }

    /// Measures the Service `namespace/name` from one sample, under its stored hints, whichever program wrote them.
    ///
    /// # Errors
    /// A [`Silence`] says why the samples can't be used.
    pub fn measure(&self, name: &str, moment: Moment) -> Measurement {
        let service = self.service(name, moment.now);
        // Terminating pods distort a sample. The loop corrects that in later windows, but here there are none.
        if service.routings.is_ok() && service.has_terminating_endpoints() {
            return Err(Silence::Rollout);
        }
        Ok(service.pod_loads(moment.steady_since)?.fit)
    }

    pub(super) fn service(&'a self, name: &'a str, now: Timestamp) -> CachedService<'a> {
        let snapshot = Snapshot::take(self.cluster, Some(name));
        let stored = snapshot.service().and_then(|state| state.stored_weights());
        let params = params_for(&snapshot, name, self.settings);
        let starting_params = match stored {
            Some(_) => params_for(&snapshot.with_stored(None), name, self.settings),
            None => params.clone(),
        };
        CachedService {
            load: self,
            name,
            now,
            stored,
            present: shares(&snapshot, params.as_ref()),
            starting: shares(&snapshot, starting_params.as_ref()),
            params,
            starting_params,
            routings: Routing::all(&snapshot),
            snapshot,
        }
    }
}

/// Each zone's share of the weights in `params`. Capacity applies if there are none, or all are zero.
fn shares(snapshot: &Snapshot<'_>, params: Option<&PlanParams>) -> Vec<f64> {
    let capacity = snapshot.capacity();
    let own = params.map(|params| params.zones(capacity).weights);
    let weights: &[u64] = match &own {
        Some(own) if own.iter().any(|weight| *weight > 0) => own,
        _ => &capacity.weights,
    };
    let total = weights.iter().sum();
    weights.iter().map(|weight| ratio(*weight, total)).collect()
}

impl<'a> CachedService<'a> {
    /// Every sample must begin at `since` or later.
    pub(super) fn pod_loads(&self, since: Option<Timestamp>) -> Result<PodLoads<'_>, Silence> {
        let routings = self.routings.as_ref().map_err(Clone::clone)?;
        let moment = Moment {
            now: self.now,
            steady_since: since,
        };
        let capacity = self.snapshot.capacity();
        measurement::measure(routings, capacity, &self.present, self.load.samples, moment)
    }

    /// Differs if a pod or a hint differs.
    pub(super) fn fingerprint(&self) -> u64 {
        match &self.routings {
            Ok(routings) => Routing::fingerprint(routings),
            Err(_) => 0,
        }
    }

    /// Differs if the starting weights come from other annotations. `None` unless the weights follow the load.
    pub(super) fn config_hash(&self) -> Option<u64> {
        let params = self.starting_params.as_ref()?;
        if !params.learns() {
            return None;
        }
        // With callers, the weights are their counts. Those change as pods move, while the annotations stay the same.
        let fixed_weights = match &params.zone_weights {
            Some((_, weights)) if !self.has_callers() => Some(weights),
            _ => None,
        };
        let config = (&params.callers, fixed_weights);
        Some(foldhash::quality::FixedState::default().hash_one(config))
    }

    pub(super) fn namespace(&self) -> &str {
        split(self.name).0
    }

    pub(super) fn zones(&self) -> &[Zone] {
        &self.snapshot.capacity().capacity.zones
    }

    /// The zone with this name, if it fails.
    pub(super) fn failing(&self, zone: &str) -> Option<&'a FailingZone> {
        self.load
            .failing
            .iter()
            .find(|failing| *failing.zone == *zone)
    }

    pub(super) fn threshold(&self) -> Threshold {
        match &self.params {
            Some(params) => params.threshold,
            None => self.load.settings.threshold,
        }
    }

    pub(super) fn has_callers(&self) -> bool {
        self.params
            .as_ref()
            .is_some_and(|params| params.callers.is_some())
    }

    /// Whether the Service is planned with learned weights.
    pub(super) fn is_learned(&self) -> bool {
        match (&self.params, &self.stored) {
            (Some(params), Some(stored)) => params.has_learned(stored),
            _ => false,
        }
    }

    /// The value of `zonewise.dev/weights` for these shares, or for the starting weights.
    pub(super) fn to_store(&self, shares: Option<&[f64]>) -> Option<StoredWeights> {
        let stored = self.stored.as_ref();
        if let Some(shares) = shares {
            let weights = in_percent(shares, self.snapshot.capacity());
            return StoredWeights::learned(stored, self.now, &weights);
        }

        // The counts of callers are stored. For any other starting weights, the value is a time without weights.
        match &self.starting_params.as_ref()?.zone_weights {
            Some((_, weights)) if self.has_callers() => {
                StoredWeights::after(stored, self.now, weights)
            }
            _ => StoredWeights::after(stored, self.now, &std::iter::empty().collect()),
        }
    }

    /// The Service with the hints that it would get from these weights.
    pub(super) fn planned_with(&self, stored: StoredWeights) -> Snapshot<'a> {
        let snapshot = self.snapshot.with_stored(Some(stored));
        let decisions = decide_all(&snapshot, Some(self.name), self.load.settings);
        let slices = snapshot
            .service()
            .into_iter()
            .flat_map(|state| state.slices.iter());
        let mut planned = Vec::new();
        for (slice, decision) in slices.zip(decisions) {
            planned.push(Arc::new(decision.apply(slice)));
        }
        snapshot.with_slices(planned)
    }

    fn has_terminating_endpoints(&self) -> bool {
        let Some(state) = self.snapshot.service() else {
            return false;
        };
        let mut endpoints = state.slices.iter().flat_map(|slice| &slice.endpoints);
        endpoints.any(|endpoint| endpoint.terminating)
    }
}
