//! Decides when the leader stores new weights for a Service that names its callers (the Services that send it traffic).
//! A caller's endpoint count must first *settle*: stay unchanged for a period. This module reads no clock.
//!
//! Decisions use the stored weights, never the history kept here. Losing the history delays the next update but changes
//! no hint.

use std::time::Duration;

use jiff::Timestamp;

use crate::cluster::metadata::callers::Callers;
use crate::cluster::metadata::weights::StoredWeights;
use crate::decide::input::callers::{CallerCounts, ReadyByZone, weigh};
use crate::planner::zone_weights::ZoneWeights;

/// The longest wait for a count to settle. After that, the latest count is used even if it is still changing.
pub const MAX_UNREST: Duration = Duration::from_mins(10);

/// The leader's history of the caller counts of one Service.
#[derive(Debug, Default)]
pub struct Settling {
    callers: Option<Callers>,
    histories: Vec<CountHistory>,
    stored: Option<StoredWeights>,
    proposed: Option<StoredWeights>,
}

#[derive(Debug)]
struct CountHistory {
    /// `None` if this leader does not know which count produced the stored weights.
    settled: Option<ReadyByZone>,
    pending: Option<PendingCount>,
}

#[derive(Debug)]
struct PendingCount {
    zones: ReadyByZone,
    settles_at: Timestamp,
    deadline: Timestamp,
}

impl Settling {
    /// Returns the value to write to the slices, if the stored one is out of date. A count settles when it is unchanged
    /// for `period`. Call this after each change of the Service or its callers, and at [`Self::wakes_at`].
    pub fn observe(
        &mut self,
        current: &CallerCounts,
        period: Duration,
        now: Timestamp,
    ) -> Option<StoredWeights> {
        let stored = current.stored.as_ref();
        let before = self.callers.replace(current.callers.clone());
        // The first weights, and those for a changed list of callers, are stored without a wait.
        let is_new = stored.is_none() || before.is_some_and(|before| before != current.callers);
        let is_settled = is_new || holds(stored, &current.weights());
        // If another leader stored the weights, the counts must settle again. Otherwise two leaders would keep
        // overwriting each other's weights.
        let is_foreign = current.stored != self.stored && current.stored != self.proposed;
        self.stored.clone_from(&current.stored);

        if is_settled || is_foreign {
            let histories = current.counts.iter().map(|count| CountHistory {
                settled: if is_settled {
                    Some(count.zones.clone())
                } else {
                    None
                },
                pending: None,
            });
            self.histories = histories.collect();
            // The stored weights already match the current counts, so there is nothing to write.
            if is_settled && !is_new {
                return None;
            }
        }

        for (history, count) in self.histories.iter_mut().zip(&current.counts) {
            history.observe(&count.zones, period, now);
        }

        // Every caller needs a settled count before there are weights to propose.
        let settled = self
            .histories
            .iter()
            .map(|history| history.settled.as_ref());
        let settled: Vec<_> = settled.collect::<Option<_>>()?;
        let weights = weigh(&current.callers, settled.into_iter());
        if holds(stored, &weights) {
            return None;
        }

        // A proposal that is still on its way is repeated with its timestamp, so that all slices get the same value.
        if self.proposed <= self.stored || !holds(self.proposed.as_ref(), &weights) {
            // The new timestamp must also be later than the last proposal's. That proposal may already be on the
            // slices, even if the cache does not show it yet.
            self.proposed = StoredWeights::after(stored.max(self.proposed.as_ref()), now, &weights);
        }
        self.proposed.clone()
    }

    /// When the next count settles if nothing changes.
    pub fn wakes_at(&self) -> Option<Timestamp> {
        let pending = self.histories.iter().filter_map(|h| h.pending.as_ref());
        pending.map(|pending| pending.settles_at).min()
    }
}

fn holds(value: Option<&StoredWeights>, weights: &ZoneWeights) -> bool {
    value.is_some_and(|value| value.zones().eq(weights.entries()))
}

impl CountHistory {
    /// Records the current count of one caller. It settles after `period` without a change, or at its deadline.
    fn observe(&mut self, zones: &ReadyByZone, period: Duration, now: Timestamp) {
        let after = |wait: Duration| now.checked_add(wait).unwrap_or(Timestamp::MAX);
        let pending = self.pending.as_ref();
        if self.settled.as_ref() == Some(zones) {
            self.pending = None;
        } else if pending.is_none_or(|pending| pending.zones != *zones) {
            // Each change restarts the period, but the deadline counts from the first change.
            let deadline = match pending {
                Some(pending) => pending.deadline,
                None => after(MAX_UNREST),
            };
            self.pending = Some(PendingCount {
                zones: zones.clone(),
                settles_at: after(period).min(deadline),
                deadline,
            });
        }
        if let Some(due) = self.pending.take_if(|pending| pending.settles_at <= now) {
            self.settled = Some(due.zones);
        }
    }
}
