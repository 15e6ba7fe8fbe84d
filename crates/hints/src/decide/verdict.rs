//! The kinds of decisions.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

/// The hints of each endpoint of a slice, or why it gets none.
pub(super) type Planned = Result<Vec<ZoneSet>, NoPlan>;

/// The kind of an [`Action`](super::Action), without its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, IntoStaticStr, Serialize, Deserialize)]
pub enum Verdict {
    /// [`Action::Hint`](super::Action::Hint).
    Hints,
    /// [`Action::Strip`](super::Action::Strip).
    Strip,
    /// [`Action::Keep`](super::Action::Keep): no decision is possible, so the existing hints stay.
    Kept,
    /// [`Action::Leave`](super::Action::Leave): the slice stays as it was sent.
    Untouched,
}

impl Verdict {
    /// The name used in JSON, metrics and logs.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The verdict and reason for a slice that gets no plan.
///
/// `Strip` removes the hints, `Kept` preserves the stored hints, and `Untouched` leaves the slice as it was sent.
#[derive(Debug, Clone)]
pub(super) struct NoPlan {
    pub verdict: Verdict,
    pub reason: Reason,
}

impl NoPlan {
    pub fn strips(&self) -> bool {
        self.verdict == Verdict::Strip
    }

    pub fn strip(reason: Reason) -> Self {
        let verdict = Verdict::Strip;
        Self { verdict, reason }
    }

    pub fn kept(reason: Reason) -> Self {
        let verdict = Verdict::Kept;
        Self { verdict, reason }
    }

    pub fn untouched(reason: Reason) -> Self {
        let verdict = Verdict::Untouched;
        Self { verdict, reason }
    }
}
