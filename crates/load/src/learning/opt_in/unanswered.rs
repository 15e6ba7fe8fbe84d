//! Stores the gain of a step that the load is slow to follow, so that no report counts it as saved.
//!
//! Example: the clients keep their connections, and a step plans 65 % in zone instead of 50 %. The
//! slices get `unanswered=15`, and reports show 50 % until the clients have reconnected.
//!
//! Some steps hardly change any pod's load. If the clients are known to keep their connections,
//! such a step counts once half of the pods have gone. So does a step whose earlier load is
//! unknown, after a change of the leader, the callers or the zone weights.

use std::collections::BTreeSet;

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::Address;

use crate::judge::response::effect::EffectWatch;
use crate::learning::change::{Comparison, WeightsUpdate, renewed, same_weights};
use crate::sample::namespace::CachedService;
use crate::state::cause::ChangeCause;

/// A StatefulSet's new pods have the old names, but other addresses.
type Endpoint = (Option<PodId>, Address);

#[derive(Debug, Default)]
pub(super) struct UnansweredGain {
    /// The share in zone before the first step that is unanswered.
    answered_share: f64,
    /// What the steps since then have added, in percentage points of the traffic.
    points: u8,
    /// The endpoints at the last step, for as long as they matter.
    endpoints: BTreeSet<Endpoint>,
    /// Whether the slices have had the gain ever since this memory began.
    is_inherited: bool,
}

impl UnansweredGain {
    pub(super) fn new(service: &CachedService<'_>) -> Self {
        let points = service.snapshot.unanswered();
        if points == 0 {
            return Self::default();
        }
        Self {
            points,
            endpoints: endpoints(service),
            is_inherited: true,
            ..Self::default()
        }
    }

    /// Adds the gain to the window's `update`. Without one, it writes only if the gain has changed.
    /// `demand` has each zone's share.
    pub(super) fn store(
        &mut self,
        update: Option<WeightsUpdate>,
        effect: &EffectWatch,
        service: &CachedService<'_>,
        demand: &[f64],
    ) -> Option<WeightsUpdate> {
        let stored_points = service.snapshot.unanswered();
        self.is_inherited &= stored_points > 0;
        let is_doubtful = self.is_inherited || effect.is_doubtful();
        let has_old_connections = is_doubtful && self.do_most_endpoints_remain(service);
        if !has_old_connections && effect.wait().is_none() {
            self.endpoints.clear();
        }
        let mut is_unanswered = effect.is_late() || has_old_connections;
        if let Some(step) = &update
            && effect.has_proposed_step()
        {
            let comparison = Comparison::new(service, demand);
            if let Some(now) = comparison.now() {
                if !is_unanswered {
                    self.answered_share = now.in_zone;
                } else if self.is_inherited {
                    self.answered_share = now.in_zone - f64::from(stored_points) / 100.0;
                }
                self.points = points(now.in_zone + comparison.gain_of(step) - self.answered_share);
            }
            self.endpoints = endpoints(service);
            is_unanswered = effect.expects_delay() || (self.is_inherited && is_unanswered);
        }
        // A wider spread ends the wait.
        let spread = service.tuning().spread;
        if update
            .as_ref()
            .is_some_and(|it| it.stored.tuning().spread > spread)
        {
            is_unanswered = false;
        }
        let unanswered = if is_unanswered { self.points } else { 0 };

        if let Some(mut update) = update {
            update.stored = update.stored.with_unanswered(unanswered);
            return Some(update);
        }
        if (stored_points > 0) == (unanswered > 0) {
            return None;
        }
        let stored = renewed(service)?.with_unanswered(unanswered);
        Some(WeightsUpdate {
            is_learned: service.is_learned(),
            ..same_weights(service, stored, ChangeCause::Answer)
        })
    }

    fn do_most_endpoints_remain(&self, service: &CachedService<'_>) -> bool {
        if self.endpoints.is_empty() {
            return false;
        }
        2 * self.endpoints.intersection(&endpoints(service)).count() > self.endpoints.len()
    }
}

/// An unready pod keeps its connections, so it counts too.
fn endpoints(service: &CachedService<'_>) -> BTreeSet<Endpoint> {
    let state = service.snapshot.service().into_iter();
    let slices = state.flat_map(|it| it.slices.iter());
    let records = slices.flat_map(|it| &it.endpoints);
    records.map(|it| (it.pod, it.address)).collect()
}

/// A loss counts as no gain.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn points(gain: f64) -> u8 {
    (100.0 * gain).round() as u8
}
