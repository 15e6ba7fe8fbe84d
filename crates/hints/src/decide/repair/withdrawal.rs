//! What the leader withdraws from a Service in mode `Off`: zonewise's hints, weights and tuning.
//!
//! The EndpointSlice controller does not watch Namespaces, so the hints would go on routing traffic
//! until each slice's next write.
//!
//! A hint does not name its writer. So a replica *claims* slices once, when it first finds their
//! Service switched off, and the leader removes the hints of each claimed slice once. Hints that
//! come later belong to another writer.

use super::drift::SliceWrite;
use crate::cluster::records::rewrites::rewritten;
use crate::cluster::records::slice::{AddressType, Manager, SliceRecord};
use crate::decide::input::siblings::is_ignored;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::pipeline::decision::Decision;
use crate::decide::policy::Policy;
use crate::planner::reason::Reason;
use crate::settings::{Mode, Settings};

/// The names of the slices whose hints count as zonewise's, now that the Service `name` is switched
/// off. `was_hinted` says that this replica has seen zonewise hint the Service.
pub fn claim(
    snapshot: &Snapshot<'_>,
    name: &str,
    settings: &Settings,
    was_hinted: bool,
) -> Vec<Box<str>> {
    // Only zonewise stores weights.
    let is_proven = was_hinted || snapshot.slices().any(|slice| slice.weights.is_some());
    // After a restart, the settings must tell whether the Service had hints before the switch.
    let is_likely =
        settings.mode == Mode::Active && Policy::of(snapshot, name, settings).source.is_some();

    let mut claimed = Vec::new();
    for slice in snapshot.slices() {
        // The writer of any other slice may set hints of its own.
        let is_of_kubernetes = matches!(
            slice.manager,
            Manager::EndpointSliceController | Manager::EndpointSliceMirroringController
        );
        if is_proven || (is_likely && is_of_kubernetes) {
            claimed.push(slice.name.clone());
        }
    }
    claimed
}

/// The write that a slice of the switched-off Service `name` still needs.
pub fn needed_write(
    snapshot: &Snapshot<'_>,
    name: &str,
    slice: &SliceRecord,
    settings: &Settings,
    is_claimed: bool,
) -> Option<SliceWrite> {
    let has_weights = slice.weights.is_some();
    if !is_claimed && !has_weights {
        return None;
    }
    // With `--mode Off`, zonewise writes nothing at all. It never hints the other slices here.
    if settings.mode == Mode::Off
        || settings.is_reserved(name)
        || is_ignored(slice, settings)
        || slice.address_type == AddressType::Other
    {
        return None;
    }

    if slice.has_zone_hints() && !is_kept_by_kubernetes(snapshot, slice) {
        return Some(SliceWrite::Remove(Decision::bare(Reason::ModeOff)));
    }
    if has_weights {
        return Some(SliceWrite::Weights(None));
    }
    None
}

/// Whether the EndpointSlice controller takes the slice's hints for its own. If it wants others,
/// the removal makes it write them at once.
fn is_kept_by_kubernetes(snapshot: &Snapshot<'_>, slice: &SliceRecord) -> bool {
    let Some(state) = snapshot.service() else {
        return false;
    };
    let Some(service) = &state.service else {
        return false;
    };
    // Under `Auto`, the controller can tolerate a hint for several zones, but it never writes one.
    let is_shared = slice.endpoints.iter().any(|it| it.hints.zones().len() > 1);
    if is_shared || slice.manager != Manager::EndpointSliceController {
        return false;
    }
    let capacity = snapshot.cluster.kubernetes_capacity();
    let rewritten = rewritten(service, &state.slices, &capacity);
    rewritten.iter().all(|other| other.name != slice.name)
}
