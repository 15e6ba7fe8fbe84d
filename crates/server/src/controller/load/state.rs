//! What the loop does about one Service, in the words of all reports.

use std::fmt;

use jiff::Timestamp;
use strum::IntoStaticStr;

use zonewise_core::load::Hold;
use zonewise_core::report::HoldReport;

/// The state of a Service whose weights follow its load.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct LoopState {
    pub is_learned: bool,
    pub restraint: Option<Restraint>,
}

/// Why the weights stay, if no [`Hold`] says so. All but a pause are reported only beside an overload. It displays as a
/// lowercase clause.
#[derive(Debug, Clone, PartialEq, IntoStaticStr)]
pub(super) enum Restraint {
    /// The load did not follow the hints for long, so the starting weights apply until this time.
    Paused(Timestamp),
    /// The load does not follow the hints.
    Suspect,
    WithinTolerance,
    ModeObserve,
}

impl fmt::Display for Restraint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // One Service can't tell these causes apart, so the message names no zone.
        const CAUSE: &str = "the load does not follow the hints, as with long-lived connections, or pods whose CPU is not traffic \
                             or that do no work";
        match self {
            Self::Paused(until) => write!(
                f,
                "{CAUSE}; other hints can't help, so the starting weights apply until {until:.0}"
            ),
            Self::Suspect => f.write_str(CAUSE),
            Self::WithinTolerance => {
                f.write_str("the lasting overload is within what the loop tolerates")
            }
            Self::ModeObserve => f.write_str("mode Observe changes nothing"),
        }
    }
}

impl LoopState {
    pub(super) fn paused_until(&self) -> Option<Timestamp> {
        match self.restraint {
            Some(Restraint::Paused(until)) => Some(until),
            _ => None,
        }
    }

    /// Why the weights stay. `hold` comes first.
    pub(super) fn why(&self, hold: Option<&Hold>) -> Option<HoldReport> {
        let (reason, message): (&str, _) = match (hold, &self.restraint) {
            (Some(hold), _) => (hold.as_str(), hold.to_string()),
            (None, Some(restraint)) => (restraint.into(), restraint.to_string()),
            (None, None) => return None,
        };
        let reason = reason.into();
        Some(HoldReport { reason, message })
    }
}
