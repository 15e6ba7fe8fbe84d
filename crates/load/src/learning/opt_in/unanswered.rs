//! A gain counts as saved once half of the pods have been replaced since the hints narrowed. Until
//! then, clients may keep the connections that they opened under the earlier hints.
//!
//! Example: a step plans 65 % in zone instead of 50 %. The slices get `unanswered=15`, and reports
//! count 50 % until the Service's next rollout.

use zonewise_hints::cluster::store::pod_set::PodSet;

use crate::learning::change::{Comparison, WeightsUpdate, renewed, same_weights};
use crate::learning::spread::WIDEST;
use crate::sample::namespace::CachedService;
use crate::state::cause::ChangeCause;

#[derive(Debug, Default)]
pub(super) struct UnansweredGain {
    /// The pods when the hints last narrowed, or when this leader first saw the gain.
    pods: Option<PodSet>,
}

impl UnansweredGain {
    /// Adds what the `update` gains or loses to the stored points. `demand` has each zone's share.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the cast saturates"
    )]
    pub(super) fn add_to(
        &mut self,
        mut update: WeightsUpdate,
        service: &CachedService<'_>,
        demand: &[f64],
    ) -> WeightsUpdate {
        if update.stored.tuning().spread == WIDEST {
            return update;
        }
        let gain = (100.0 * Comparison::new(service, demand).gain_of(&update)).round();
        let points = f64::from(self.points(service)) + gain;
        if gain > 0.0 {
            self.pods = service.snapshot.service().map(|it| PodSet::of(it));
        }
        update.stored = update.stored.with_unanswered(points as u8);
        update
    }

    /// The update that lets reports count the gain, once it is due.
    pub(super) fn count(&mut self, service: &CachedService<'_>) -> Option<WeightsUpdate> {
        if self.points(service) == service.snapshot.unanswered() {
            return None;
        }
        Some(WeightsUpdate {
            is_learned: service.is_learned(),
            ..same_weights(service, renewed(service)?, ChangeCause::Counted)
        })
    }

    /// The stored points, or 0 if they count by now.
    fn points(&mut self, service: &CachedService<'_>) -> u8 {
        let stored = service.snapshot.unanswered();
        if stored > 0
            && let Some(state) = service.snapshot.service()
        {
            let pods = self.pods.get_or_insert_with(|| PodSet::of(state));
            if !pods.is_half_replaced(state) {
                return stored;
            }
        } else {
            self.pods = None;
        }
        0
    }
}
