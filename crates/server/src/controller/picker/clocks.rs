//! A Service loses its place only for a cause that has lasted. Noise changes which Service is the
//! smallest, and which is the largest of those that wait. So each has a clock, and one is enough.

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
    /// Some Service would save far more than this one.
    Outranked(Arc<str>),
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
            let (causes, windows) = match pick.displacement {
                None => continue,
                Some(Displacement::Excess) => (vec![Cause::Excess], EXCESS_WINDOWS),
                Some(Displacement::Outranked(by)) => {
                    let challenger = Cause::Challenger(picks[by].name.clone());
                    let own = Cause::Outranked(pick.name.clone());
                    (vec![challenger, own], OUTRANKED_WINDOWS)
                }
            };
            let since = |cause: &Cause| earlier.get(cause).copied().unwrap_or(now);
            // Clocks that have run out begin anew, so that a slow write costs no second place.
            if causes.iter().any(|it| now - since(it) >= window * windows) {
                displaced.insert(pick.name.clone());
                continue;
            }
            for cause in causes {
                let since = since(&cause);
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

    /// The windows in which a Service loses its place, if so many `victims` take turns at being
    /// the smallest.
    fn losses(victims: u32, cause_in: impl Fn(u32) -> Displacement) -> Vec<u32> {
        let start = Instant::now();
        let mut clocks = Clocks::default();
        let loses = |window: &u32| {
            let picks = [0, 1, 2, 3].map(|number| ServicePick {
                name: format!("shop/s{number}").into(),
                present: Pick::Placed,
                wanted: Pick::Placed,
                displacement: (number == window % victims).then(|| cause_in(*window)),
                is_writable: true,
            });
            let now = start + WINDOW * *window;
            !clocks.observe(&picks, WINDOW, now).is_empty()
        };
        (0..40).filter(loses).collect()
    }

    #[test]
    fn a_lasting_cause_takes_a_place_although_the_smallest_service_changes() {
        assert_eq!(losses(2, |_| Displacement::Excess), [10, 21, 32]);
        assert_eq!(losses(2, |_| Displacement::Outranked(2)), [30]);
    }

    #[test]
    fn each_challenger_waits_for_its_own_time() {
        let by = |window| Displacement::Outranked(if window < 5 { 2 } else { 3 });
        assert_eq!(losses(2, by), [35]);
    }

    #[test]
    fn the_smallest_service_loses_its_place_although_the_challenger_changes() {
        let by = |window| Displacement::Outranked(if window % 2 == 0 { 2 } else { 3 });
        assert_eq!(losses(1, by), [30]);
    }
}
