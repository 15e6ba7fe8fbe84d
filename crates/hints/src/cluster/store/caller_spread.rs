//! Counts a caller's endpoints by location.

use std::collections::BTreeMap;

use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::slice::Location;
use crate::cluster::records::slices::Slices;

/// The number of ready endpoints of a Service in each location.
pub type CallerSpread = Box<[(Location, u32)]>;

/// Counts each ready address once, if its node `is_wanted`. Uses only the address type with the most ready addresses; IPv4
/// wins a tie.
pub(super) fn spread(
    slices: &Slices,
    is_wanted: impl Fn(Option<NameHash>) -> bool,
) -> CallerSpread {
    let mut ready = Vec::new();
    for slice in slices.iter() {
        for endpoint in slice.ready() {
            ready.push((
                slice.address_type,
                endpoint.address,
                endpoint.location(),
                endpoint.node,
            ));
        }
    }

    // Keep the first duplicate that has a location. Do not sort by location, because its hash differs between replicas.
    ready.sort_by_key(|&(kind, address, location, _)| {
        (kind, address, location == Location::Unknown)
    });
    ready.dedup_by_key(|&mut (kind, address, ..)| (kind, address));

    // Of equal maximums, `max_by_key` returns the last. In reverse order, that is IPv4.
    let by_type = ready.chunk_by(|(one, ..), (other, ..)| one == other);
    let largest = by_type.rev().max_by_key(|endpoints| endpoints.len());

    let mut counts = BTreeMap::new();
    for &(.., location, node) in largest.unwrap_or_default() {
        if is_wanted(node) {
            *counts.entry(location).or_default() += 1;
        }
    }
    counts.into_iter().collect()
}
