//! Which slices share a plan.
//!
//! With Overlap and PreferZone, slices that share no port are planned separately. With zonewise's
//! Auto, all ports have hints or none has.

use std::collections::BTreeMap;

use crate::cluster::records::slice::{EndpointRecord, SliceRecord};
use crate::decide::heuristics::strategy;
use crate::decide::input::ports::{self, Links};
use crate::planner::heuristic::Heuristic;
use crate::planner::reason::Reason;

/// Splits `slices` into groups that get a plan each. The order within a group stays, and the first group has
/// `slices[0]`.
///
/// A hint applies to all ports of its slice, so slices that share a port, directly or through others, share a plan.
/// With Auto, a Service has hints on all ports or on none. Slices without traffic join the group of the first port
/// with traffic: on their own, they would report a lack of endpoints.
///
/// # Errors
/// [`Reason::TooManyPorts`].
pub(in crate::decide) fn split<'a>(
    slices: &[&'a SliceRecord],
    heuristic: Heuristic,
) -> Result<Vec<Vec<&'a SliceRecord>>, Reason> {
    let ports = ports::uneven(slices)?;
    if ports.is_empty() || !strategy(heuristic).separates_ports() {
        return Ok(vec![slices.to_vec()]);
    }

    // 1. Link the slices that share a port.
    let mut links = Links::none(slices.len());
    for pair in ports.iter().flat_map(|port| port.slices.windows(2)) {
        links.join(pair[0], pair[1]);
    }

    // 2. Link the groups without traffic to the first group with traffic.
    let roots: Vec<usize> = (0..slices.len()).map(|slice| links.root(slice)).collect();
    let mut has_traffic = vec![false; slices.len()];
    for (slice, &root) in slices.iter().zip(&roots) {
        has_traffic[root] |=
            !slice.ports.is_empty() && slice.endpoints.iter().any(EndpointRecord::is_ready);
    }
    let mut by_port = ports.iter().map(|port| roots[port.slices[0]]);
    let first = by_port.find(|root| has_traffic[*root]).unwrap_or(0);
    for slice in (0..slices.len()).filter(|slice| !has_traffic[roots[*slice]]) {
        links.join(slice, first);
    }

    // 3. A root is the lowest index of its group, so the group of `slices[0]` comes first.
    let mut groups: BTreeMap<usize, Vec<&SliceRecord>> = BTreeMap::new();
    for (index, slice) in slices.iter().enumerate() {
        groups.entry(links.root(index)).or_default().push(slice);
    }
    Ok(groups.into_values().collect())
}
