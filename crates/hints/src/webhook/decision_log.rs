//! Logs the decision for a Service when it changes.

use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tracing::Level;

use crate::cluster::records::slice::AddressType;
use crate::cluster::store::ServiceState;
use crate::decide::{Decision, Verdict};
use crate::planner::reason::Reason;

/// A decision on one slice, to be logged when the response is sent.
#[derive(Debug)]
pub struct DecisionLogEntry {
    pub(super) state: Arc<ServiceState>,
    /// `namespace/name`.
    pub(super) service: String,
    pub(super) slice: Box<str>,
    pub(super) address_type: AddressType,
    pub(super) decision: Decision,
}

impl DecisionLogEntry {
    /// Logs the decision if it differs from the last one for this Service and address type.
    pub fn log(&self) {
        let service = &*self.service;
        let address_type = self.address_type.as_str();
        let decision = self.decision.verdict().as_str();
        let reason = self.decision.reason_str();
        let message = || self.decision.message();
        // A tracing macro needs its level at compile time, so each level has its own call.
        match self.level() {
            Some(Level::INFO) => {
                tracing::info!(service, address_type, decision, reason, "{}", message());
            }
            Some(_) => {
                tracing::debug!(service, address_type, decision, reason, "{}", message());
            }
            None => {}
        }
    }

    /// Records the decision and returns its log level, or `None` to log nothing.
    ///
    /// Slices of one Service can get different decisions, and alternating writes must not flood the log:
    /// - A slice that waits for the Service's other slices is logged only at debug level.
    /// - After `PortBelowMinimum`, `Hints` is not logged until the affected slice gets hints or is deleted.
    fn level(&self) -> Option<Level> {
        if let Some(Reason::SiblingsOutOfStep { .. }) = self.decision.reason {
            return Some(Level::DEBUG);
        }

        let slot = &self.state.last_logged[self.address_type as usize];
        let before = LogState::unpack(slot.load(Ordering::Relaxed));
        if self.decision.verdict() == Verdict::Hints && self.has_another(before.short_slice) {
            return None;
        }

        // Requests run concurrently. Comparing with the swapped value lets only one of them log a change.
        let now = self.hashes();
        let replaced = LogState::unpack(slot.swap(now.pack(), Ordering::Relaxed));
        if replaced.outcome == now.outcome {
            return None;
        }

        // It is no news that zonewise leaves a Service alone, unless it has logged another decision for it.
        let is_skipped = matches!(self.decision.reason, Some(Reason::Skipped(_)));
        let is_left_alone = is_skipped || self.decision.verdict() == Verdict::Untouched;
        let is_unmanaged = before.outcome == 0 && is_left_alone;
        Some(if is_unmanaged {
            Level::DEBUG
        } else {
            Level::INFO
        })
    }

    fn hashes(&self) -> LogState {
        let is_short = matches!(self.decision.reason, Some(Reason::PortBelowMinimum { .. }));
        LogState {
            outcome: hash((self.decision.verdict(), self.decision.reason_str())),
            short_slice: if is_short { hash(&*self.slice) } else { 0 },
        }
    }

    /// Whether a different slice of the Service has this name hash.
    fn has_another(&self, slice: u32) -> bool {
        let same = |name: &str| hash(name) == slice;
        slice != 0 && !same(&self.slice) && self.state.slices.iter().any(|s| same(&s.name))
    }
}

/// Hashes of the last logged decision. Zero means none. Both fit into one atomic, so that logging takes no lock.
struct LogState {
    outcome: u32,
    /// The slice that had too few endpoints for a port (`PortBelowMinimum`).
    short_slice: u32,
}

impl LogState {
    fn pack(&self) -> u64 {
        u64::from(self.outcome) << 32 | u64::from(self.short_slice)
    }

    fn unpack(packed: u64) -> Self {
        let half = |bits: u64| u32::try_from(bits & u64::from(u32::MAX)).unwrap_or_default();
        Self {
            outcome: half(packed >> 32),
            short_slice: half(packed),
        }
    }
}

/// Never zero, because [`LogState`] uses zero for none.
fn hash(value: impl Hash) -> u32 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    (hasher.finish() >> 32) as u32 | 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::records::slice::SliceRecord;
    use crate::decide::Action;
    use crate::settings::Mode;

    fn state(slices: &[&str]) -> Arc<ServiceState> {
        let slice = |name: &&str| {
            Arc::new(SliceRecord {
                name: (*name).into(),
                ..SliceRecord::empty(AddressType::Ipv4)
            })
        };
        Arc::new(ServiceState {
            slices: slices.iter().map(slice).collect::<Vec<_>>().into(),
            ..ServiceState::default()
        })
    }

    fn level(state: &Arc<ServiceState>, slice: &str, reason: Option<Reason>) -> Option<Level> {
        let log_entry = DecisionLogEntry {
            state: state.clone(),
            service: "shop/web".into(),
            slice: slice.into(),
            address_type: AddressType::Ipv4,
            decision: Decision {
                action: if reason.is_some() {
                    Action::Strip
                } else {
                    Action::Hint(Vec::new())
                },
                reason,
                params: None,
                mode: Mode::Active,
                is_eligible: true,
                capacity: Arc::default(),
            },
        };
        log_entry.level()
    }

    fn short(hinted: u32) -> Reason {
        Reason::PortBelowMinimum {
            port: "http".into(),
            zone: "a".into(),
            hinted,
            minimum: 3,
        }
    }

    #[test]
    fn alternating_writes_of_two_slices_are_logged_once() {
        let state = state(&["one", "two"]);
        assert_eq!(level(&state, "one", None), Some(Level::INFO));
        assert_eq!(level(&state, "two", Some(short(1))), Some(Level::INFO));
        for _ in 0..2 {
            assert_eq!(level(&state, "one", None), None);
            assert_eq!(level(&state, "two", Some(short(2))), None);
        }
        assert_eq!(level(&state, "two", None), Some(Level::INFO));
        assert_eq!(level(&state, "one", None), None);
    }

    #[test]
    fn deleting_the_short_slice_lets_hints_be_logged_again() {
        let both = state(&["one", "two"]);
        assert_eq!(level(&both, "two", Some(short(1))), Some(Level::INFO));
        let left = Arc::new(ServiceState {
            last_logged: both.last_logged.clone(),
            slices: state(&["one"]).slices.clone(),
            ..ServiceState::default()
        });
        assert_eq!(level(&left, "one", None), Some(Level::INFO));
    }

    #[test]
    fn a_service_wide_reason_is_logged_from_any_slice() {
        let state = state(&["one", "two"]);
        assert_eq!(level(&state, "two", Some(short(1))), Some(Level::INFO));
        assert_eq!(
            level(&state, "one", Some(Reason::OptedOut)),
            Some(Level::INFO)
        );
        assert_eq!(level(&state, "one", None), Some(Level::INFO));
    }

    #[test]
    fn waiting_for_siblings_does_not_count_as_a_change() {
        let state = state(&["one", "two"]);
        let waits = || Some(Reason::SiblingsOutOfStep { siblings: 1 });
        assert_eq!(level(&state, "one", waits()), Some(Level::DEBUG));
        assert_eq!(level(&state, "one", None), Some(Level::INFO));
        assert_eq!(level(&state, "two", waits()), Some(Level::DEBUG));
        assert_eq!(level(&state, "one", None), None);
    }
}
