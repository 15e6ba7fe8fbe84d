//! Measures the Services of one namespace. Samples come by namespace.

use std::hash::BuildHasher as _;
use std::sync::Arc;

use jiff::Timestamp;

use super::failing::{FailingZone, ZoneWatch};
use super::layout::Layout;
use super::measurement::{self, Evidence, Measurement};
use super::sampling::Moment;
use super::shares::in_percent;
use super::silence::Silence;
use crate::cluster::samples::Samples;
use crate::cluster::split;
use crate::cluster::store::Cluster;
use crate::cluster::weights::StoredWeights;
use crate::decide::policy::PlanParams;
use crate::decide::{Snapshot, decide_all, params_for};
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
    unstored: Option<PlanParams>,
    /// Each zone's share of the weights that the Service is planned with, and of those that apply without the loop.
    pub present: Vec<f64>,
    pub starting: Vec<f64>,
    layouts: Result<Vec<Layout>, Silence>,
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
    /// The load says nothing.
    pub fn measure(&self, name: &str, moment: Moment) -> Measurement {
        let service = self.service(name, moment.now);
        // Later windows correct what leaving pods distort, but a single sample has none.
        if service.layouts.is_ok() && service.has_terminating_endpoints() {
            return Err(Silence::Rollout);
        }
        Ok(service.evidence(moment.steady_since)?.fit)
    }

    pub(super) fn service(&'a self, name: &'a str, now: Timestamp) -> CachedService<'a> {
        let snapshot = Snapshot::take(self.cluster, Some(name));
        let stored = snapshot.service().and_then(|it| it.stored_weights());
        let params = params_for(&snapshot, name, self.settings);
        let unstored = match stored {
            Some(_) => params_for(&snapshot.with_stored(None), name, self.settings),
            None => params.clone(),
        };
        CachedService {
            load: self,
            name,
            now,
            stored,
            present: shares(&snapshot, params.as_ref()),
            starting: shares(&snapshot, unstored.as_ref()),
            params,
            unstored,
            layouts: Layout::all(&snapshot),
            snapshot,
        }
    }
}

fn shares(snapshot: &Snapshot<'_>, params: Option<&PlanParams>) -> Vec<f64> {
    let capacity = snapshot.capacity();
    let own = params.map(|it| it.zones(capacity).weights);
    let own = own.filter(|weights| weights.iter().any(|weight| *weight > 0));
    let weights = own.as_deref().unwrap_or(&capacity.weights);
    let total = weights.iter().sum();
    weights.iter().map(|it| ratio(*it, total)).collect()
}

impl<'a> CachedService<'a> {
    /// Every sample must begin at `since` or later.
    pub(super) fn evidence(&self, since: Option<Timestamp>) -> Result<Evidence<'_>, Silence> {
        let layouts = self.layouts.as_ref().map_err(Clone::clone)?;
        let moment = Moment {
            now: self.now,
            steady_since: since,
        };
        let capacity = self.snapshot.capacity();
        measurement::measure(layouts, capacity, &self.present, self.load.samples, moment)
    }

    /// Differs if a pod or a hint differs.
    pub(super) fn fingerprint(&self) -> u64 {
        self.layouts.as_deref().map_or(0, Layout::fingerprint)
    }

    /// Differs if the starting weights come from other annotations. `None` unless the weights follow the load.
    pub(super) fn origin(&self) -> Option<u64> {
        let params = self.unstored.as_ref().filter(|it| it.learns())?;
        let pinned = params.zone_weights.as_ref().filter(|_| !self.has_callers());
        let origin = (&params.callers, pinned.map(|(_, weights)| weights));
        Some(foldhash::quality::FixedState::default().hash_one(origin))
    }

    pub(super) fn namespace(&self) -> &str {
        split(self.name).0
    }

    pub(super) fn zones(&self) -> &[Zone] {
        &self.snapshot.capacity().capacity.zones
    }

    /// The zone with this name, if it fails.
    pub(super) fn failing(&self, zone: &str) -> Option<&'a FailingZone> {
        self.load.failing.iter().find(|it| *it.zone == *zone)
    }

    pub(super) fn threshold(&self) -> f64 {
        let own = self.params.as_ref().map(|it| it.threshold);
        own.unwrap_or(self.load.settings.threshold).as_fraction()
    }

    pub(super) fn has_callers(&self) -> bool {
        self.params.as_ref().is_some_and(|it| it.callers.is_some())
    }

    pub(super) fn is_learned(&self) -> bool {
        let both = self.params.as_ref().zip(self.stored.as_ref());
        both.is_some_and(|(params, stored)| params.has_learned(stored))
    }

    /// The value of `zonewise.dev/weights` for these shares, or for the starting weights.
    pub(super) fn to_store(&self, shares: Option<&[f64]>) -> Option<StoredWeights> {
        let stored = self.stored.as_ref();
        if let Some(shares) = shares {
            let weights = in_percent(shares, self.snapshot.capacity());
            return StoredWeights::learned(stored, self.now, &weights);
        }
        match &self.unstored.as_ref()?.zone_weights {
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
            .flat_map(|it| it.slices.iter());
        let planned = slices
            .zip(decisions)
            .map(|(slice, it)| Arc::new(it.apply(slice)));
        snapshot.with_slices(planned.collect())
    }

    fn has_terminating_endpoints(&self) -> bool {
        let states = self.snapshot.service().into_iter();
        let mut slices = states.flat_map(|state| state.slices.iter());
        slices.any(|slice| slice.endpoints.iter().any(|it| it.terminating))
    }
}
