//! Applies decisions to the slices of one Service in memory.

use std::sync::Arc;

use serde_json::Value;

use super::{IndexedSlice, SliceReport, slice_name};
use crate::cluster::files::typed_slice;
use crate::cluster::slice::{AddressType, SliceRecord};
use crate::decide::stored::StoredHints;
use crate::decide::{Decision, Snapshot, Verdict, decide};
use crate::patch::patch;
use crate::planner::reason::Reason;
use crate::settings::Settings;

/// The result of deciding the slices of one Service and address type in sequence. Each decision sees the earlier
/// results, as consecutive writes would.
pub(super) struct DryRun {
    /// The decision reported for the Service: the first with the highest [`priority`]. A Service without slices is
    /// treated as one empty slice.
    pub overall: Decision,
    /// The input slices, sorted by name.
    pub before: Vec<Arc<SliceRecord>>,
    /// The slices after the decisions.
    pub after: Vec<Arc<SliceRecord>>,
    pub reports: Vec<SliceReport>,
    /// The full JSON of `before`.
    pub input: Vec<Value>,
    /// The full JSON of `after`.
    pub stored: Vec<Value>,
}

impl DryRun {
    pub fn new(
        snapshot: &Snapshot<'_>,
        settings: &Settings,
        service: Option<&str>,
        address_type: AddressType,
        slices: &[IndexedSlice<'_>],
    ) -> Self {
        let decide_on = |snapshot: &Snapshot<'_>, slice: &SliceRecord| {
            decide(snapshot, service, slice, &StoredHints::AsSent, settings)
        };
        let others = of_other_types(snapshot, address_type);
        let input = slices.iter().filter_map(|(_, slice)| record(slice));
        let before: Vec<_> = input.collect();
        let mut after = before.clone();
        let (mut reports, mut stored) = (Vec::new(), Vec::new());
        let mut overall: Option<Decision> = None;
        for (i, (_, slice)) in slices.iter().enumerate() {
            let snapshot = snapshot.with_slices([&others[..], &after].concat());
            let decision = decide_on(&snapshot, &after[i]);
            let (next, patch) = apply(&decision, slice);
            if let Some(record) = record(&next) {
                after[i] = record;
            }
            reports.push(SliceReport::new(&next, patch));
            stored.push(next);
            let outranks = |known: &Decision| priority(&decision) > priority(known);
            if overall.as_ref().is_none_or(outranks) {
                overall = Some(decision);
            }
        }
        let without_slices = || decide_on(snapshot, &SliceRecord::empty(address_type));
        Self {
            overall: overall.unwrap_or_else(without_slices),
            before,
            after,
            reports,
            input: slices.iter().map(|(_, slice)| (*slice).clone()).collect(),
            stored,
        }
    }
}

/// Ranks decisions for the report. A slice that gets no hints matters most, and an ignored slice least.
fn priority(decision: &Decision) -> u8 {
    match (decision.verdict(), &decision.reason) {
        (_, Some(Reason::IgnoredManager { .. })) => 0,
        (Verdict::Hints, _) => 1,
        _ => 2,
    }
}

/// The Service's slices of other address types. Decisions read them too.
fn of_other_types(snapshot: &Snapshot<'_>, address_type: AddressType) -> Vec<Arc<SliceRecord>> {
    let state = snapshot.service().into_iter();
    let slices = state.flat_map(|state| state.slices.iter());
    let others = slices.filter(|slice| slice.address_type != address_type);
    others.cloned().collect()
}

fn record(slice: &Value) -> Option<Arc<SliceRecord>> {
    typed_slice(slice).map(|wire| Arc::new(SliceRecord::read(&wire)))
}

/// Returns the patched slice and the patch.
fn apply(decision: &Decision, slice: &Value) -> (Value, Value) {
    let typed = typed_slice(slice);
    let patch = typed.and_then(|typed| patch(decision, &typed, None, None).finish());
    let patch: json_patch::Patch = patch
        .and_then(|bytes| serde_json::from_slice(&bytes).ok())
        .unwrap_or_default();
    let mut next = slice.clone();
    if let Err(error) = json_patch::patch(&mut next, &patch) {
        tracing::error!(slice = slice_name(slice), %error, "applying the patch failed");
    }
    (next, serde_json::to_value(&patch).unwrap_or_default())
}
