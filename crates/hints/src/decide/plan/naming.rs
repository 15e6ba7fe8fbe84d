//! No zone without a backend: if a Service says `topology-mode: Auto`, its hints name every zone with capacity.
//!
//! kube-proxy lets a zone that no hint names use all endpoints. For such a Service, ingress-nginx and Calico up to 3.30
//! instead find none. So the endpoints that the zone would use name it, which changes no load.
//!
//! Example: three equal zones with 2, 2 and 0 endpoints. Overlap plans `a a b b`, and zone c uses all four. The hints
//! become `a+c a+c b+c b+c`.
//!
//! With `topology-mode: zonewise.dev/Overlap`, hints name every zone too, unless that could cost the Service its hints
//! (`merge/merged.rs`). A missing name is then drift, but no breach.
//!
//! A zone without capacity stays unnamed, as with Kubernetes' Auto. Naming it would make the EndpointSlice controller
//! rewrite the slices.

use crate::decide::merge::merged::{Merged, Port};
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

/// Names the zones with traffic that `hints` leave out. An endpoint behind two ports then names the zone on both, which
/// can overload it or cross a region. Returns the reason to give in that case.
pub(super) fn name_zones_with_traffic(
    merged: &Merged<'_>,
    hints: &mut [ZoneSet],
) -> Result<Option<Reason>, Reason> {
    if !merged.rules.names_every_zone() {
        return Ok(None);
    }
    add_unnamed(merged, hints, merged.zones.with_weight(), |_, hint| hint)
}

/// Names the zones that have capacity but no weight. In a region without traffic, endpoints serve their own zone, so
/// only zones without endpoints are left.
pub(super) fn name_zones_without_traffic(
    merged: &Merged<'_>,
    hints: &mut [ZoneSet],
) -> Result<(), Reason> {
    let zones = (0..).take(merged.zones.weights.len());
    let counted = &merged.snapshot.capacity().capacity.zones;
    // An isolation also lists zones without counted nodes. `names_every_zone` does not require their names.
    let is_weightless =
        |zone: &u16| !merged.zones.has_weight(*zone) && counted[usize::from(*zone)].nodes > 0;
    let mut weightless = zones.filter(is_weightless).peekable();
    if !merged.rules.names_every_zone() || weightless.peek().is_none() {
        return Ok(());
    }

    let mut regions_with_traffic: Vec<_> = (merged.zones.with_weight())
        .map(|zone| region_of(merged, zone))
        .collect();
    regions_with_traffic.sort_unstable();
    let has_traffic = |zone: u16| {
        regions_with_traffic
            .binary_search(&region_of(merged, zone))
            .is_ok()
    };
    let own_if_weightless = |member: usize, _| match merged.set.members()[member].zone.counted() {
        Some(own) if !has_traffic(own) => ZoneSet::one(own),
        _ => ZoneSet::EMPTY,
    };
    // These zones send no traffic, so the reason that `add_unnamed` returns does not matter. A full hint is still an error.
    add_unnamed(merged, hints, weightless, own_if_weightless)?;
    Ok(())
}

/// On each port, adds those of `zones` that no member names. A zone goes to the endpoints of its region, or to all if
/// the region has none. `names` takes a member and its hint, and returns the zones that count as named by it.
///
/// Returns a reason that describes the first addition.
///
/// # Errors
/// A hint has no room for another zone.
fn add_unnamed(
    merged: &Merged<'_>,
    hints: &mut [ZoneSet],
    zones: impl Iterator<Item = u16>,
    names: impl Fn(usize, ZoneSet) -> ZoneSet,
) -> Result<Option<Reason>, Reason> {
    let named_by = |port: &Port<'_>| {
        let mut is_named = vec![false; merged.zones.weights.len()];
        for &member in &port.members {
            for &zone in names(member, hints[member]).zones() {
                is_named[usize::from(zone)] = true;
            }
        }
        is_named
    };
    // All ports are examined before any hint changes, because an addition for one port can show up on another.
    let ports = merged.ports.iter().filter(|port| !port.members.is_empty());
    let ports: Vec<_> = ports.map(|port| (port, named_by(port))).collect();

    let mut first = None;
    for zone in zones {
        for (port, is_named) in &ports {
            if is_named[usize::from(zone)] {
                continue;
            }
            let reason = Reason::ZoneNotNamed {
                zone: merged.zones.name(zone.into()),
                port: port.name().map(Into::into),
            };

            let region = region_of(merged, zone);
            let is_near =
                |member: usize| region.is_none() || merged.set.members()[member].region == region;
            let has_near = port.members.iter().any(|&member| is_near(member));
            for &member in &port.members {
                if has_near && !is_near(member) {
                    continue;
                }
                let fits = hints[member].insert(zone);
                if !fits {
                    return Err(reason);
                }
            }
            first.get_or_insert(reason);
        }
    }
    Ok(first)
}

fn region_of(merged: &Merged<'_>, zone: u16) -> Option<u16> {
    Some(merged.zones.regions()?.by_zone[usize::from(zone)])
}
