//! The state of a Service in one word. Lists sort and count by it.

use serde::{Deserialize, Serialize};
use zonewise_hints::decide::Verdict;
use zonewise_hints::planner::reason::{Reason, Skip};

use crate::trials::dry_run::DryRun;

/// The state of a Service, most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Category {
    /// It is opted in and has ready endpoints, but gets no hints.
    Stripped,
    /// No decision is possible.
    Kept,
    /// It is opted in, but the webhook's selectors exclude one of its slices.
    Excluded,
    /// It gets hints.
    Hinted,
    /// Kubernetes writes the hints for its `trafficDistribution`.
    LeftToKubernetes,
    /// An inherited Overlap gives it no hints.
    Skipped,
    /// It has no opt-in, opts out, or names the heuristic of another implementation.
    NotOptedIn,
    /// Its mode is `Off`, so Kubernetes' own routing applies.
    SwitchedOff,
    /// It is opted in, but no endpoint is ready.
    #[serde(rename = "Idle")]
    NoReadyEndpoint,
    /// An opt-in has no effect, for example because the Service is headless.
    Ineligible,
}

impl Category {
    pub(crate) fn of(run: &DryRun<'_>, ready: usize) -> Self {
        // Incomplete files allow no decision.
        if run.gap.is_some() {
            return Self::Kept;
        }
        let is_waiting = run.overall.reason == Some(Reason::Skipped(Skip::Waiting));
        if run.is_excluded && (run.overall.params.is_some() || is_waiting) {
            return Self::Excluded;
        }
        match (run.overall.verdict(), &run.overall.reason) {
            (_, Some(Reason::NotOptedIn | Reason::OptedOut | Reason::OtherHeuristic { .. })) => {
                Self::NotOptedIn
            }
            (_, Some(Reason::Skipped(_))) => Self::Skipped,
            // The mode `Off` is the reason even for a Service that hints would never reach.
            (_, Some(Reason::ModeOff)) if run.overall.is_eligible && run.is_proxied() => {
                Self::SwitchedOff
            }
            (Verdict::Kept, _) => Self::Kept,
            (Verdict::Hints | Verdict::Strip, _) if ready == 0 => Self::NoReadyEndpoint,
            (Verdict::Hints, _) => Self::Hinted,
            (Verdict::Strip, _) => Self::Stripped,
            // A slice is untouched with `NoBetterThanNone` only if it keeps the hints of its `trafficDistribution`.
            (
                _,
                Some(
                    Reason::LeftToKubernetes
                    | Reason::PreferSameNode
                    | Reason::NoBetterThanNone { .. },
                ),
            ) => Self::LeftToKubernetes,
            (Verdict::Untouched, _) => Self::Ineligible,
        }
    }

    /// The words that follow a count, as in `3 not opted in`.
    pub fn label(self) -> &'static str {
        match self {
            Self::Stripped => "left without hints",
            Self::Kept => "kept",
            Self::Excluded => "excluded by selectors",
            Self::Hinted => "hinted",
            Self::LeftToKubernetes => "left to Kubernetes",
            Self::Skipped => "skipped",
            Self::NotOptedIn => "not opted in",
            Self::SwitchedOff => "switched off",
            Self::NoReadyEndpoint => "without ready endpoints",
            Self::Ineligible => "not eligible",
        }
    }
}
