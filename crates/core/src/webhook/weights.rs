//! Patches `zonewise.dev/weights`, the annotation with the zone weights from callers or measured load. Restores it if a
//! write drops it, and removes it once it no longer applies.

use serde::Deserialize;
use serde_json::json;

use super::review::Request;
use crate::cluster::loose::{Pairs, Text};
use crate::cluster::weights::{StoredWeights, WEIGHTS};
use crate::cluster::wire::{EndpointSlice, Metadata, Wire as _};
use crate::decide::stored::StoredHints;
use crate::decide::weights::WeightsAction;
use crate::patch::Patch;
use crate::settings::FIELD_MANAGER;

/// The API server rejects larger annotations (k8s.io/apimachinery `TotalAnnotationSizeLimitB`).
const MAX_ANNOTATION_BYTES: usize = 256 << 10;

/// The annotation as a JSON pointer, in which `~1` stands for a slash.
const PATH: &str = "/metadata/annotations/zonewise.dev~1weights";

/// Adds the operations for `action` to the patch. Returns whether they change the annotation.
pub(super) fn apply(patch: &mut Patch, action: WeightsAction<'_>, request: &Request<'_>) -> bool {
    let metadata = request.slice().and_then(EndpointSlice::metadata);
    let (WeightsAction::Set(desired), Some(metadata)) = (action, metadata) else {
        return false;
    };
    let sent = metadata.annotation(WEIGHTS);
    let desired = desired.map(StoredWeights::as_str);

    // New weights normally come from the leader, whose write adds an entry to `managedFields`.
    if sent.is_some() && sent != request.stored().and_then(annotation) {
        drop_own_manager(patch, request);
    }

    if sent == desired || metadata.annotations.is_malformed() {
        return false;
    }
    match desired {
        None => patch.add("remove", PATH, None),
        // Oversized annotations would make the API server reject the whole write.
        Some(value) if !fits(metadata, value) => return false,
        Some(value) if metadata.annotations.get().is_some() => {
            patch.add("add", PATH, Some(&json!(value).to_string()));
        }
        // A JSON patch can't add a key to a map that does not exist.
        Some(value) => {
            let annotations = json!({WEIGHTS: value}).to_string();
            patch.add("add", "/metadata/annotations", Some(&annotations));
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

fn fits(metadata: &Metadata<Text<'_>>, weights: &str) -> bool {
    let all = metadata.annotations.get().into_iter().flat_map(Pairs::iter);
    let others = all.filter(|(key, _)| *key != WEIGHTS);
    let bytes: usize = others
        .map(|(key, value)| key.len() + value.map_or(0, str::len))
        .sum();
    bytes + WEIGHTS.len() + weights.len() <= MAX_ANNOTATION_BYTES
}

fn annotation<'a>(slice: &'a EndpointSlice<Text<'_>>) -> Option<&'a str> {
    slice.metadata()?.annotation(WEIGHTS)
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
