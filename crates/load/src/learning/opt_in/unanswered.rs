//! Stores the gain of a step that the load is slow to follow, so that no report counts it as saved.
//!
//! Example: the clients keep their connections, and a step plans 65 % in zone instead of 50 %. The
//! slices get `unanswered=15`, and reports show 50 % until the clients have reconnected.
//!
//! Only this leader knows the load before the step, so a new leader removes the item.

use crate::judge::response::effect::EffectWatch;
use crate::learning::change::{Comparison, WeightsUpdate, renewed, same_weights};
use crate::sample::namespace::CachedService;
use crate::state::cause::ChangeCause;

/// The gain of the last step, in percentage points of the traffic.
#[derive(Debug, Default)]
pub(super) struct UnansweredGain(u8);

impl UnansweredGain {
    /// Adds the gain to the window's `update`. Without one, it writes only if the gain has changed.
    /// `demand` has each zone's share.
    pub(super) fn store(
        &mut self,
        update: Option<WeightsUpdate>,
        effect: &EffectWatch,
        service: &CachedService<'_>,
        demand: &[f64],
    ) -> Option<WeightsUpdate> {
        let mut is_unanswered = effect.is_late();
        if let Some(step) = &update
            && effect.has_proposed_step()
        {
            self.0 = points(Comparison::new(service, demand).gain_of(step));
            is_unanswered = effect.follows_late;
        }
        // A wider spread ends the wait.
        let spread = service.tuning().spread;
        if update
            .as_ref()
            .is_some_and(|it| it.stored.tuning().spread > spread)
        {
            is_unanswered = false;
        }
        let unanswered = if is_unanswered { self.0 } else { 0 };

        if let Some(mut update) = update {
            update.stored = update.stored.with_unanswered(unanswered);
            return Some(update);
        }
        if (service.snapshot.unanswered() > 0) == (unanswered > 0) {
            return None;
        }
        let stored = renewed(service)?.with_unanswered(unanswered);
        Some(WeightsUpdate {
            is_learned: service.is_learned(),
            ..same_weights(service, stored, ChangeCause::Answer)
        })
    }
}

/// A loss counts as no gain.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn points(gain: f64) -> u8 {
    (100.0 * gain).round() as u8
}
