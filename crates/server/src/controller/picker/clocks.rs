//! A Service loses its place only for a cause that has lasted. Noise changes which Service is the
//! smallest, so each clock belongs to a cause, and not to a Service.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use zonewise_hints::picks::{Displacement, ServicePick};

/// The windows for which the rewrites may be over the limit. A borrowing adds some for a while.
const EXCESS_WINDOWS: u32 = 10;

/// The windows for which another Service must save far more. A new start can take as long.
const OUTRANKED_WINDOWS: u32 = 30;

#[derive(PartialEq, Eq, Hash)]
enum Cause {
    Excess,
    /// This Service would save far more.
    Challenger(Arc<str>),
}

/// Since when each cause has lasted.
#[derive(Default)]
pub(super) struct Clocks(HashMap<Cause, Instant>);

impl Clocks {
    /// Returns the Services that lose their places `now`.
    pub(super) fn observe(
        &mut self,
        picks: &[ServicePick],
        window: Duration,
        now: Instant,
    ) -> BTreeSet<Arc<str>> {
        let earlier = std::mem::take(&mut self.0);
        let mut displaced = BTreeSet::new();
        for pick in picks {
            let (cause, windows) = match pick.displacement {
                None => continue,
                Some(Displacement::Excess) => (Cause::Excess, EXCESS_WINDOWS),
                Some(Displacement::Outranked(by)) => {
                    (Cause::Challenger(picks[by].name.clone()), OUTRANKED_WINDOWS)
                }
            };
            let since = earlier.get(&cause).copied().unwrap_or(now);
            // A clock that has run out begins anew, so that a slow write costs no second place.
            if now - since >= window * windows {
                displaced.insert(pick.name.clone());
            } else {
                self.0.insert(cause, since);
            }
        }
        displaced
    }
}

#[cfg(test)]
mod tests {
    use zonewise_hints::cluster::metadata::pick::Pick;

    use super::*;

    const WINDOW: Duration = Duration::from_mins(1);

    /// The windows in which a Service loses its place, if two take turns at being the smallest.
    fn losses(cause_in: impl Fn(u32) -> Displacement) -> Vec<u32> {
        let start = Instant::now();
        let mut clocks = Clocks::default();
        let loses = |window: &u32| {
            let picks = [0, 1, 2, 3].map(|number| ServicePick {
                name: format!("shop/s{number}").into(),
                present: Pick::Placed,
                wanted: Pick::Placed,
                displacement: (number == window % 2).then(|| cause_in(*window)),
                is_stalled: false,
                is_writable: true,
            });
            let now = start + WINDOW * *window;
            !clocks.observe(&picks, WINDOW, now).is_empty()
        };
        (0..40).filter(loses).collect()
    }

    #[test]
    fn a_lasting_cause_takes_a_place_although_the_smallest_service_changes() {
        assert_eq!(losses(|_| Displacement::Excess), [10, 21, 32]);
        assert_eq!(losses(|_| Displacement::Outranked(2)), [30]);
    }

    #[test]
    fn each_challenger_waits_for_its_own_time() {
        let by = |window| Displacement::Outranked(if window < 5 { 2 } else { 3 });
        assert_eq!(losses(by), [35]);
    }
}
