//! What Overlap stores about its pods' headroom: the [need](zonewise_hints::cluster::metadata::need),
//! and how far it may raise the default threshold. `need.rs` says when that is worth a write.
//!
//! The need is stored if it raises the threshold. It is also stored once the pods are half full, and
//! then prepares for a loss: `decide/policy/headroom.rs` lowers the threshold in the write that
//! removes a pod. Example: six pods at 77 % lose one. The usual plan for five has a pod at +17 %,
//! which would be 108 % of its capacity. With the need, all five share the load at 92 %.

use zonewise_hints::cluster::metadata::need::{Need, RESERVE};
use zonewise_hints::decide::policy::headroom::{DEFAULT_LIMIT, spends_spare_cpu};

use crate::learning::Reading;
use crate::learning::change::Comparison;
use crate::learning::shared::Shared;
use crate::sample::namespace::CachedService;

/// Pods that use this share of their capacity on average can lose a third of their number, and
/// the default threshold still makes none busy.
const LOADED: f64 = 0.5;

/// What is stored about the pods' headroom.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Room {
    pub need: Option<Need>,
    /// The percentage up to which the need raises the default threshold, or 0.
    pub spare: u8,
}

impl Room {
    pub(super) fn stored(service: &CachedService<'_>) -> Self {
        let tuning = service.tuning();
        Self {
            need: tuning.need,
            spare: tuning.spare,
        }
    }

    /// For traffic that needs so many `pods`. It is empty if it would serve no plan.
    fn new(reading: Reading<'_>, pods: f64, spare: u8) -> Self {
        let need = Some(Need::of(RESERVE * pods));
        let room = Self { need, spare };
        if room.raises(reading.service) || reading.busy.fullness > Some(LOADED) {
            return room;
        }
        Self::default()
    }

    /// For the present traffic, whatever is stored. `None` without samples.
    pub(super) fn measured(reading: Reading<'_>) -> Option<Self> {
        reading.busy.fullness?;
        Some(Self::new(
            reading,
            reading.busy.measured_need.as_ref()?.pods,
            0,
        ))
    }

    /// The stored room, or less if the traffic has outgrown it.
    pub(super) fn shrunk(reading: Reading<'_>) -> Self {
        let service = reading.service;
        let stored = Self {
            spare: service.tuning().spare.min(limit(service)),
            ..Self::stored(service)
        };
        let is_raised = service.is_raised_by(service.tuning());
        // After a scale-out, the samples of the old pods still have the traffic of the new ones.
        if let Some(measured) = &reading.busy.measured_need
            && (is_raised || (reading.pod_loads.is_some() && reading.busy.fullness > Some(LOADED)))
            && stored.need < Some(Need::of(measured.pods))
        {
            return Self::new(reading, measured.pods, stored.spare);
        }
        stored
    }

    /// More room, if the last windows have shown it. A step of a spread stores that too, which
    /// saves a write.
    pub(super) fn grown(shared: &Shared, reading: Reading<'_>) -> Self {
        let service = reading.service;
        let shrunk = Self::shrunk(reading);
        let Some(pods) = shared.needs.upper_bound() else {
            return shrunk;
        };
        let room = Self::new(reading, pods, limit(service));
        let is_stale = shrunk
            .need
            .is_some_and(|it| RESERVE * RESERVE * pods < it.pods());
        if is_stale || (shrunk.need.is_none() && room.raises(service)) {
            return room;
        }
        Self {
            need: shrunk.need,
            ..room
        }
    }

    /// The need stays to prepare for a loss, unless it raises the threshold by itself.
    pub(super) fn without_raise(self, service: &CachedService<'_>) -> Self {
        let room = Self { spare: 0, ..self };
        if room.raises(service) {
            return Self::default();
        }
        room
    }

    pub(super) fn raises(self, service: &CachedService<'_>) -> bool {
        self.threshold(service) > service.configured_threshold().as_fraction()
    }

    pub(super) fn threshold(self, service: &CachedService<'_>) -> f64 {
        service.threshold_with(self.need, self.spare).as_fraction()
    }

    pub(super) fn compare<'a>(
        self,
        service: &'a CachedService<'a>,
        demand: &'a [f64],
    ) -> Comparison<'a> {
        Comparison::new(service, demand)
            .with_need(self.need)
            .with_spare(self.spare)
    }
}

fn limit(service: &CachedService<'_>) -> u8 {
    if !spends_spare_cpu(&service.snapshot) {
        return 0;
    }
    DEFAULT_LIMIT
}
