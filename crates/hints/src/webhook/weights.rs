//! Patches `zonewise.dev/weights`, the annotation with the zone weights from callers or measured load, and the
//! `zonewise.dev/tuning` that belongs to it. Restores them if a write drops them, and removes them once they no longer apply.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::json;

use super::review::Request;
use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::parse::loose::{Pairs, Text};
use crate::cluster::parse::wire::{EndpointSlice, Metadata, Wire as _};
use crate::decide::input::stored::StoredHints;
use crate::decide::pipeline::weights::WeightsAction;
use crate::patch::Patch;
use crate::settings::FIELD_MANAGER;

/// The API server rejects larger annotations (k8s.io/apimachinery `TotalAnnotationSizeLimitB`).
const MAX_ANNOTATION_BYTES: usize = 256 << 10;

/// A key, and its value unless it must be absent.
type Annotation = (&'static str, Option<String>);

/// Adds the operations for `action` to the patch. Returns whether they change an annotation.
pub(super) fn apply(patch: &mut Patch, action: WeightsAction<'_>, request: &Request<'_>) -> bool {
    let metadata = request.slice().and_then(EndpointSlice::metadata);
    let (WeightsAction::Set(weights), Some(metadata)) = (action, metadata) else {
        return false;
    };
    let desired = StoredWeights::annotations(weights);

    // New values normally come from the leader, whose write adds an entry to `managedFields`.
    let stored = request.stored().and_then(EndpointSlice::metadata);
    let is_new = |key: &str| {
        let sent = metadata.annotation(key);
        sent.is_some() && sent != stored.and_then(|stored| stored.annotation(key))
    };
    if desired.iter().any(|(key, _)| is_new(key)) {
        drop_own_manager(patch, request);
    }

    let differs = |(key, value): &&Annotation| metadata.annotation(key) != value.as_deref();
    let changes: Vec<&Annotation> = desired.iter().filter(differs).collect();
    // Oversized annotations would make the API server reject the whole write.
    if changes.is_empty() || metadata.annotations.is_malformed() || !fits(metadata, &desired) {
        return false;
    }

    // A JSON patch can't add a key to a map that does not exist.
    if metadata.annotations.get().is_none() {
        let all: BTreeMap<_, _> = changes.into_iter().cloned().collect();
        let annotations = json!(all).to_string();
        patch.add("add", "/metadata/annotations", Some(&annotations));
        return true;
    }
    for (key, value) in changes {
        // In a JSON pointer, `~1` stands for a slash.
        let pointer = format!("/metadata/annotations/{}", key.replace('/', "~1"));
        match value {
            Some(value) => patch.add("add", &pointer, Some(&json!(value).to_string())),
            None => patch.add("remove", &pointer, None),
        }
    }
    true
}

/// Puts the endpoints in their stored order, with new endpoints last. These operations must come last in the patch.
///
/// Kubernetes' EndpointSlice mirroring controller tries to remove the weights annotation in every sync. Each of these
/// writes also shuffles the endpoints. Storing the new order could trigger another sync.
pub(super) fn restore_order(patch: &mut Patch, stored: &StoredHints) {
    let StoredHints::Of(stored) = stored else {
        return;
    };

    // This is an insertion sort, with one `move` for each insertion. A move shifts only the endpoints that are already
    // sorted, so `from` stays valid for the later ones.
    let mut sorted = Vec::new();
    for (from, hint) in stored.iter().enumerate() {
        let rank = hint.as_ref().map_or(usize::MAX, |hint| hint.index);
        let to = sorted.partition_point(|other| *other <= rank);
        sorted.insert(to, rank);
        if to != from {
            patch.move_endpoint(from, to);
        }
    }
}

/// Whether the annotations stay within their limit with the `desired` ones. A removal always fits.
fn fits(metadata: &Metadata<Text<'_>>, desired: &[Annotation]) -> bool {
    let mut own_bytes = 0;
    for (key, value) in desired {
        if let Some(value) = value {
            own_bytes += key.len() + value.len();
        }
    }
    let all = metadata.annotations.get().into_iter().flat_map(Pairs::iter);
    let others = all.filter(|(key, _)| desired.iter().all(|(own, _)| own != key));
    let other_bytes: usize = others
        .map(|(key, value)| key.len() + value.map_or(0, str::len))
        .sum();
    own_bytes == 0 || own_bytes + other_bytes <= MAX_ANNOTATION_BYTES
}

/// Removes zonewise's managedFields entry, which appears when the leader writes the weights.
///
/// The API server sorts the entries by time, so the EndpointSlice controller's next write would reorder them. That
/// write would then be stored even if it changed nothing else.
fn drop_own_manager(patch: &mut Patch, request: &Request<'_>) {
    #[derive(Deserialize)]
    struct ManagedFieldsEntry {
        manager: Box<str>,
    }
    let list = request.object.managed_fields().unwrap_or_default();
    let entries: Vec<ManagedFieldsEntry> = serde_json::from_str(list).unwrap_or_default();
    if let Some(index) = entries.iter().position(|e| *e.manager == *FIELD_MANAGER) {
        patch.add("remove", &format!("/metadata/managedFields/{index}"), None);
    }
}
