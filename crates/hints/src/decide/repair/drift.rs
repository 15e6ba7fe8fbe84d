//! Decides whether a stored slice has drifted, and which write repairs it. The controller and the reports share this
//! rule.

use super::removal::strip_stale;
use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::records::slice::SliceRecord;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::pipeline::decision::Decision;
use crate::decide::pipeline::slice::decide_stored;
use crate::decide::pipeline::weights::WeightsAction;
use crate::decide::verdict::Verdict;
use crate::planner::reason::Reason;
use crate::settings::Settings;

/// The most slices that [`sort_writes`] tries, and the most endpoints that it plans in all tries. A slice of a larger
/// Service is too small a part to make much difference.
const MAX_TRIES: usize = 4;
const MAX_TRIED_ENDPOINTS: usize = 4000;

/// How to reconcile a drifted slice.
#[derive(Debug, Clone)]
pub enum SliceWrite {
    /// Send an empty patch, so that the API server calls the webhook. Patching the hints directly would make zonewise
    /// the field manager of `endpoints`.
    Resubmit,
    /// A merge patch sets or removes `zonewise.dev/weights`. It also resubmits the slice.
    Weights(Option<StoredWeights>),
    /// A patch removes the hints, because the webhook ignores Services that are not opted in, or
    /// switched off. The latter lose their weights in the same patch.
    Remove(Decision),
}

impl SliceWrite {
    /// `None` if `stored` has the decided hints and weights. `left_behind` marks a slice whose Service is no longer
    /// opted in.
    pub fn needed(
        snapshot: &Snapshot<'_>,
        decision: &Decision,
        stored: &SliceRecord,
        left_behind: bool,
    ) -> Option<Self> {
        if let Some(strip) = strip_stale(snapshot.record(), decision, stored, left_behind) {
            return Some(Self::Remove(strip));
        }
        // Writing the weights also resubmits the slice, so it comes before a plain resubmit. With `Kept`, no decision is
        // possible, so it is unknown whether the weights still apply.
        if let WeightsAction::Set(weights) = WeightsAction::of(snapshot, decision)
            && weights != stored.weights.as_ref()
            && decision.verdict() != Verdict::Kept
        {
            return Some(Self::Weights(weights.cloned()));
        }
        if decision.differs(stored) {
            return Some(Self::Resubmit);
        }
        None
    }

    /// Whether the leader skips this write. `was_written` is true if another client just wrote a slice of the Service.
    ///
    /// A freeze alone withholds nothing, because hints may have been planned while the first nodes were failing.
    /// Weights are always written, because the webhook can't create that annotation. The leader also
    /// withholds nothing urgent, such as the repair of a [breach](super::breach).
    pub fn is_withheld(&self, is_frozen: bool, was_written: bool) -> bool {
        is_frozen && was_written && !matches!(self, Self::Weights(_))
    }
}

/// Sorts the `drifted` slices of a Service into the order in which to write them. Only the first place is certain,
/// because each write calls for a new evaluation.
///
/// Slices without hints come last: until they have hints, kube-proxy ignores all hints, so the others can change safely.
/// Among those, one that keeps hints comes before one that the webhook would strip.
pub fn sort_writes<T>(
    snapshot: &Snapshot<'_>,
    service: &str,
    drifted: &mut [(&SliceRecord, T)],
    settings: &Settings,
) {
    drifted.sort_by_cached_key(|(slice, _)| !slice.has_zone_hints());
    let hinted = drifted.partition_point(|(slice, _)| slice.has_zone_hints());
    if hinted < 2 {
        return;
    }

    // Each try plans the whole Service, so a large Service gets fewer.
    let all = snapshot.slices();
    let endpoints: usize = all.map(|slice| slice.endpoints.len()).sum();
    let tries = (MAX_TRIED_ENDPOINTS / endpoints.max(1)).min(MAX_TRIES);
    let safe = drifted[..hinted.min(tries)].iter().position(|(slice, _)| {
        let reason = decide_stored(snapshot, Some(service), slice, settings).reason;
        !matches!(reason, Some(Reason::SiblingsOutOfStep { .. }))
    });
    // This moves the safe slice to the front, and keeps the order of the others.
    drifted[..=safe.unwrap_or(0)].rotate_right(1);
}
