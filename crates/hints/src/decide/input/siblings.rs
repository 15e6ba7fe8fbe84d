//! Selects the slices that are planned together.

use std::collections::BTreeSet;

use crate::cluster::records::slice::{AddressType, HintSet, SliceRecord};
use crate::cluster::store::ServiceState;
use crate::helm_test::HELM_TEST_MANAGER;
use crate::settings::Settings;

/// Whether zonewise supports the slice's address type and does not ignore its manager.
pub fn is_eligible(slice: &SliceRecord, settings: &Settings) -> bool {
    slice.address_type != AddressType::Other && !is_ignored(slice, settings)
}

/// Whether `--ignored-slice-managers` excludes the slice, or it is that of `helm test`.
pub fn is_ignored(slice: &SliceRecord, settings: &Settings) -> bool {
    let ignored = &settings.ignored_slice_managers;
    let Some(manager) = slice.manager.as_str() else {
        return false;
    };
    manager == HELM_TEST_MANAGER || ignored.iter().any(|ignored| ignored == manager)
}

/// Returns `slice`, followed by its siblings.
pub(in crate::decide) fn with_siblings<'a>(
    state: &'a ServiceState,
    slice: &'a SliceRecord,
    settings: &Settings,
) -> Vec<&'a SliceRecord> {
    let siblings = state.slices.iter().map(|sibling| &**sibling);
    // A slice with a malformed address type may be a sibling.
    let may_be_sibling = |s: &SliceRecord| {
        s.address_type == slice.address_type
            || (s.address_type == AddressType::Other && s.malformed_field.is_some())
    };
    let siblings = siblings.filter(|s| s.name != slice.name && may_be_sibling(s));
    let siblings = siblings.filter(|s| !is_ignored(s, settings));
    std::iter::once(slice).chain(siblings).collect()
}

/// Whether one port has ready endpoints with hints and without. This needs no plan, because it also happens while a Service
/// loses its hints.
pub(in crate::decide) fn has_partial_hints(state: &ServiceState, settings: &Settings) -> bool {
    let mut hinted = BTreeSet::new();
    let mut unhinted = BTreeSet::new();
    for slice in state.slices.iter().filter(|it| !is_ignored(it, settings)) {
        let ports = || slice.ports.iter().map(|port| (slice.address_type, port));
        if slice.ready().any(|it| it.hints != HintSet::Empty) {
            hinted.extend(ports());
        }
        if slice.ready().any(|it| it.hints == HintSet::Empty) {
            unhinted.extend(ports());
        }
    }
    !hinted.is_disjoint(&unhinted)
}
