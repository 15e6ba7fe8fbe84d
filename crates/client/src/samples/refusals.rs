//! Decides when to read pods again in a Namespace in which the API server has refused that.
//!
//! Each Namespace waits for one window, then for two, and so on up to [`MAX_WAIT`]. If no read has
//! succeeded anywhere, the permission seems to be missing for the whole cluster. The Namespaces
//! then also take turns, so that one retry is refused in each window, however many they are.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;
use zonewise_hints::cluster::parse::name_hash::NameHash;

const MAX_WAIT: Duration = Duration::from_mins(10);

/// With the permission, some pod is read at least once an hour.
const SUCCESS_LASTS: Duration = Duration::from_mins(70);

pub(super) struct Refusals {
    window: Duration,
    namespaces: BTreeMap<NameHash, Refused>,
    last_success: Option<Instant>,
    last_refused_retry: Option<Instant>,
}

struct Refused {
    /// The refusals in a row.
    times: u32,
    at: Instant,
    /// When a read was last due.
    asked_at: Instant,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Turn {
    Read,
    Retry,
    Wait,
}

impl Refusals {
    pub(super) fn new(window: Duration) -> Self {
        Self {
            window,
            namespaces: BTreeMap::new(),
            last_success: None,
            last_refused_retry: None,
        }
    }

    /// What to do about the reads that are due in a Namespace.
    pub(super) fn turn(&mut self, namespace: NameHash, now: Instant) -> Turn {
        // A Namespace that has stopped asking needs no turn.
        self.namespaces
            .retain(|_, it| now - it.asked_at < MAX_WAIT + self.window);
        let count = u32::try_from(self.namespaces.len()).unwrap_or(u32::MAX);
        let Some(refused) = self.namespaces.get_mut(&namespace) else {
            return Turn::Read;
        };
        refused.asked_at = now;

        let windows = 2_u32.saturating_pow(refused.times - 1);
        let mut retry_at = refused.at + self.window.saturating_mul(windows).min(MAX_WAIT);
        let seems_cluster_wide = self.last_success.is_none_or(|at| now - at > SUCCESS_LASTS);
        if seems_cluster_wide && let Some(last) = self.last_refused_retry {
            if now < last + self.window {
                return Turn::Wait;
            }
            // The Namespaces ask in a fixed order, so one that has had its turn lets the others go.
            if refused.times > 1 {
                retry_at = retry_at.max(refused.at + self.window * count);
            }
        }
        // A read that comes a little earlier than in the last window must not wait for another one.
        if now + self.window / 10 < retry_at {
            return Turn::Wait;
        }
        Turn::Retry
    }

    pub(super) fn record_success(&mut self, namespace: NameHash, now: Instant) {
        self.namespaces.remove(&namespace);
        self.last_success = Some(now);
    }

    pub(super) fn record_refusal(&mut self, namespace: NameHash, now: Instant) {
        let mut times = 1;
        if let Some(before) = self.namespaces.get(&namespace) {
            times = before.times.saturating_add(1);
            self.last_refused_retry = Some(now);
        }
        let refused = Refused {
            times,
            at: now,
            asked_at: now,
        };
        self.namespaces.insert(namespace, refused);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: Duration = Duration::from_mins(1);

    /// The windows in which each Namespace is read. It asks in every window until a read succeeds.
    /// `allows` takes the number of a Namespace and that of a window.
    fn reads(namespaces: u32, windows: u32, allows: impl Fn(u32, u32) -> bool) -> Vec<Vec<u32>> {
        let began = Instant::now();
        let mut refusals = Refusals::new(WINDOW);
        let mut all = vec![Vec::new(); namespaces as usize];
        for window in 0..windows {
            for (number, reads) in (0..).zip(&mut all) {
                let name = NameHash::of(&format!("team-{number}"));
                let now = began + WINDOW * window + WINDOW * number / namespaces;
                let is_known = reads.last().is_some_and(|last| allows(number, *last));
                if is_known || refusals.turn(name, now) == Turn::Wait {
                    continue;
                }
                reads.push(window);
                let answered_at = now + Duration::from_millis(20);
                if allows(number, window) {
                    refusals.record_success(name, answered_at);
                } else {
                    refusals.record_refusal(name, answered_at);
                }
            }
        }
        all
    }

    #[test]
    fn the_wait_doubles_from_one_window_to_ten_minutes_and_stops_no_other_namespace() {
        let reads = reads(2, 40, |namespace, _| namespace == 1);
        assert_eq!(reads, [vec![0, 1, 3, 7, 15, 25, 35], vec![0]]);
    }

    #[test]
    fn a_short_refusal_in_all_namespaces_costs_each_one_window() {
        assert_eq!(reads(200, 5, |_, window| window > 0), vec![[0, 1]; 200]);
    }

    #[test]
    fn without_any_permission_at_most_one_retry_is_refused_in_each_window() {
        for namespaces in [3, 30, 100] {
            let reads = reads(namespaces, 100, |_, _| false);
            let retries: usize = reads.iter().map(|it| it.len() - 1).sum();
            assert!(retries <= 100, "{retries} for {namespaces}");
        }
    }

    #[test]
    fn a_permission_for_the_cluster_reaches_all_namespaces_in_ten_minutes() {
        for namespaces in [1, 3, 12, 30, 150] {
            // The last grant comes near the end of the first round of turns.
            for granted in [2, 9, namespaces * 11 / 12] {
                let reads = reads(namespaces, granted + 11, |_, window| window >= granted);
                let is_read = |reads: &Vec<u32>| reads.last() >= Some(&granted);
                assert!(reads.iter().all(is_read), "{namespaces} from {granted}");
            }
        }
    }

    #[test]
    fn a_permission_for_any_one_of_many_namespaces_is_found_in_two_rounds() {
        for chosen in 0..30 {
            let reads = reads(30, 160, |namespace, window| {
                namespace == chosen && window >= 100
            });
            assert!(reads[chosen as usize].last() >= Some(&100), "{chosen}");
        }
    }
}
