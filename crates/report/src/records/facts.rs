//! The facts of a row beyond its decision. Its text is derived from them, and never read back.

use serde::{Deserialize, Serialize};

use super::category::Category;
use crate::advice::Advice;
use crate::trials::dry_run::DryRun;
use crate::trials::gaps;

/// Whether the decided hints are a problem at any load.
pub(super) fn has_hint_problem(run: &DryRun<'_>, advice: &Advice<'_>, category: Category) -> bool {
    let is_harmless = category == Category::Stripped && advice.is_futile();
    // The categories are ordered by urgency, so these are `Stripped`, `Kept` and `Excluded`.
    let lacks_hints = category < Category::Hinted && !is_harmless;
    let drops_traffic = run.data_plane.drops_lent_pods && advice.lends_a_pod();
    let fails_on_data_plane = category == Category::Hinted && (run.is_unseen() || drops_traffic);
    fails_on_data_plane || !run.is_settled || lacks_hints || advice.needs_ceiling()
}

/// The results of a row's rules, so that the page need not repeat them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Labels {
    pub(crate) preview: bool,
    pub(crate) lacks_ceiling: bool,
    pub(crate) loses_by_decision: bool,
}

impl Labels {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde's signature")]
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// A Service's own part of the traffic. Services with the same pods divide their figures.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Size {
    /// The bytes that have a cost.
    pub bytes_per_second: Option<f64>,
    /// The CPU that the ready pods use.
    pub cores: Option<f64>,
}

impl Size {
    pub(crate) fn is_unknown(&self) -> bool {
        *self == Self::default()
    }
}

/// How many more slices of a row Kubernetes' controller would rewrite under the decided hints. A count is negative for fewer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AddedRewrites {
    /// From the stored to the decided hints.
    pub by_decision: i16,
}

impl AddedRewrites {
    pub(super) fn of(run: &DryRun<'_>) -> Option<Self> {
        let service = run.record()?;
        if run.before == run.after {
            return None;
        }
        let counter = run.rewrite_counter();
        let count = |slices| i16::try_from(counter(service, slices)).unwrap_or(i16::MAX);
        Some(Self {
            by_decision: count(&run.after) - count(&run.before),
        })
    }
}

/// A fault in the objects of a Service that leaves it without figures or advice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ObjectFault {
    /// The files have an object of the Service that zonewise does not read.
    SkippedObject,
    /// Endpoints are ready, but their slices have no port number.
    NoPortNumber,
    /// An object can't be read.
    MalformedObject,
}

impl ObjectFault {
    pub(super) fn of(run: &DryRun<'_>, category: Category) -> Option<Self> {
        // In the other categories, the row's reason names a fault in the objects.
        let hides_faults = matches!(
            category,
            Category::NoReadyEndpoint
                | Category::Skipped
                | Category::NotOptedIn
                | Category::LeftToKubernetes
        );
        if !hides_faults {
            None
        } else if run.has_skipped_object {
            Some(Self::SkippedObject)
        } else if run.has_malformed_slice() {
            Some(Self::MalformedObject)
        } else if run.lacks_ports() {
            Some(Self::NoPortNumber)
        } else {
            None
        }
    }

    /// The fault in a few words.
    pub fn brief(self) -> &'static str {
        match self {
            Self::SkippedObject => gaps::SKIPPED,
            Self::NoPortNumber => "no port number in its EndpointSlices",
            Self::MalformedObject => "malformed object",
        }
    }
}
