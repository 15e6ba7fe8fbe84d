//! The leader's part in a safe start, which `decide/pipeline/safe_start.rs` usually stores.
//!
//! - A start takes a step once it has a few samples under the present hints.
//! - An idle Service that stores nothing gets a start if its hints may be Kubernetes' own.
//! - The end of `zone-weights` begins one, because the nodes are only a guess.
//! - Weights end after a whole window without endpoints, so that the next pods get a start.
//!
//! No overload has called for this spread. So its steps need no calm windows, and count toward no
//! relapse.
//!
//! A start lasts while the pods are idle, because all traffic may arrive at once. It also lasts
//! while they all run in one zone, because no sample can then show where the clients are. And it
//! lasts while they have no samples (`outage.rs`).

use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::planner::floor::EVEN;

use super::confirm;
use crate::learning::Reading;
use crate::learning::change::{Comparison, WeightsUpdate};
use crate::sample::namespace::CachedService;
use crate::sample::silence::Silence;
use crate::state::cause::ChangeCause;
use crate::state::spread::SpreadWait;

/// What the leader has seen of a Service's pods.
#[derive(Debug)]
pub(crate) struct StartWatch {
    /// The last window at whose end the Service had an endpoint, ready or not.
    had_endpoints_in: usize,
    /// Whether the user has removed the weights that made the present hints safe.
    pub is_due: bool,
}

impl StartWatch {
    pub(super) fn new(window: usize) -> Self {
        Self {
            had_endpoints_in: window,
            is_due: false,
        }
    }

    /// Ends a window. Returns the update that begins a start, or prepares the next one.
    pub(super) fn observe(&mut self, reading: Reading<'_>) -> Option<WeightsUpdate> {
        let service = reading.service;
        if service.snapshot.slices().any(|it| !it.endpoints.is_empty()) {
            self.had_endpoints_in = reading.window;
        }

        if service.tuning().spread == EVEN || service.has_given_weights() {
            self.is_due = false;
        }
        let is_start = service.snapshot.cluster.options().safe_start;
        // Without the safe start, the user accepts the nodes' guess until there are samples.
        if self.is_due && (is_start || !reading.lacks_samples()) {
            let tuning = Tuning {
                is_start,
                ..Tuning::START
            };
            return Comparison::new(service, &service.present)
                .lend(tuning, ChangeCause::NoZoneWeights);
        }

        if !is_start || service.has_given_weights() {
            return None;
        }
        if reading.window - self.had_endpoints_in > 1 {
            return end_weights(service);
        }
        let is_idle = reading.silence == Some(&Silence::Idle);
        if is_idle && service.stored.is_none() && gets_hints_from_kubernetes(service) {
            let comparison = Comparison::new(service, &service.present);
            return comparison.lend(Tuning::START, ChangeCause::NoTraffic);
        }
        None
    }
}

/// Why the spread of a start may narrow now.
///
/// # Errors
/// What the step waits for.
pub(super) fn cause_of_step(reading: Reading<'_>) -> Result<ChangeCause, SpreadWait> {
    if reading.is_new {
        return Ok(ChangeCause::Start);
    }
    if reading.silence == Some(&Silence::NoEndpoints) {
        return Err(SpreadWait::Traffic);
    }
    Err(SpreadWait::Samples(1))
}

/// Such a Service has hints even if the webhook has missed its first write.
fn gets_hints_from_kubernetes(service: &CachedService<'_>) -> bool {
    let record = service
        .snapshot
        .service()
        .and_then(|it| it.service.as_deref());
    record.is_some_and(|it| it.traffic_distribution.is_some() || it.annotations.says_auto())
}

/// The clients of the next pods may be elsewhere.
fn end_weights(service: &CachedService<'_>) -> Option<WeightsUpdate> {
    let stored = service.stored.as_ref()?;
    if !stored.has_zones() || stored.tuning().is_before_first_step() {
        return None;
    }
    confirm::end(service, ChangeCause::NoPods)
}
