//! Plans each region separately, so that traffic stays in its region.
//!
//! The heuristics treat each region like a cluster, with one extra rule: every zone with weight (a share of the
//! traffic) must appear in a hint. Otherwise kube-proxy in that zone would use the endpoints of all regions.
//!
//! If Overlap finds no plan for a region of up to 8 zones, each of its endpoints serves the whole
//! region. If another heuristic finds none, the Service loses its hints.
//!
//! Under one ceiling, a region whose average is above the cluster's gets a lower threshold.
//! `pipeline/joined_regions.rs` says when the regions are planned as one instead.

use super::ports;
use crate::decide::heuristics::plan_rules::PlanRules;
use crate::decide::heuristics::{Area, Endpoint};
use crate::decide::input::zones::Zones;
use crate::decide::merge::merged::{Merged, Port};
use crate::planner::allocation::Threshold;
use crate::planner::reason::Reason;
use crate::planner::regions::{RegionLimit, RegionLoad, Regions};
use crate::planner::zone_set::ZoneSet;

/// The endpoints of one region.
struct Region<'a> {
    /// The region's zones with traffic, which have their own numbers.
    zones: Zones<'a>,
    members: Vec<usize>,
    /// For each port, the region's load and its endpoints, as indexes into `members`.
    ports: Vec<(Option<&'a str>, RegionLoad, Vec<usize>)>,
}

/// Plans a hint for each of `endpoints`, which are the members. Every member must have a region.
pub(super) fn plan(
    merged: &Merged<'_>,
    regions: &Regions,
    endpoints: &[Endpoint<'_>],
) -> Result<Vec<ZoneSet>, Reason> {
    check_duplicates(merged)?;
    let mut hints = vec![ZoneSet::EMPTY; endpoints.len()];
    for region in split(merged, regions)? {
        for (&member, planned) in region.members.iter().zip(region.plan(merged, endpoints)?) {
            let planned = planned.zones().iter();
            hints[member] = planned
                .map(|zone| region.zones.cluster_number(*zone))
                .collect();
        }
    }

    // Hints that are the same for all endpoints of a port do not change how kube-proxy routes traffic.
    let differ = |pair: &[usize]| hints[pair[0]] != hints[pair[1]];
    let has_effect = |port: &Port<'_>| port.members.windows(2).any(differ);
    if !merged.ports.iter().any(has_effect) {
        return Err(Reason::NoBetterThanNone { zoneless: None });
    }
    hint_regions_without_traffic(merged, regions, &mut hints);
    Ok(hints)
}

/// Checks that an endpoint's duplicates are all in one region, because they share one hint. Only ready duplicates that
/// kube-proxy may pick count.
fn check_duplicates(merged: &Merged<'_>) -> Result<(), Reason> {
    if !merged.set.has_duplicates() {
        return Ok(());
    }
    for backend in merged.ports.iter().flat_map(Port::backends) {
        let member = &merged.set.members()[backend.member];
        for entry in merged.set.usable(backend).map(|entry| entry.record) {
            let zone = merged.snapshot.zone_of(entry).counted();
            if merged.snapshot.capacity().region_of(zone, entry.node) != member.region {
                return Err(Reason::DuplicatesDisagree {
                    address: entry.address.to_string().into(),
                    across_regions: true,
                });
            }
        }
    }
    Ok(())
}

/// Splits the members, and those of each port, by region.
///
/// # Errors
/// [`Reason::RegionOverloaded`].
fn split<'a>(merged: &Merged<'a>, regions: &Regions) -> Result<Vec<Region<'a>>, Reason> {
    let region = |zones| Region {
        zones,
        members: Vec::new(),
        ports: Vec::new(),
    };
    let by_region = merged.zones.by_region(regions).into_iter();
    let mut split: Vec<Region<'a>> = by_region.map(region).collect();

    let members = merged.set.members();
    let region_of = |member: usize| members[member].region.unwrap_or_default();
    // Each member's index among the members of its region.
    let mut in_region = Vec::with_capacity(members.len());
    for member in 0..members.len() {
        let region = &mut split[usize::from(region_of(member))];
        in_region.push(region.members.len());
        region.members.push(member);
    }

    let limit = merged.rules.region_limit;
    let mut highest = limit;
    if merged.rules.has_one_ceiling() {
        highest = RegionLimit(merged.rules.threshold);
    }
    for (number, port) in merged.ports.iter().enumerate() {
        let located = port.members.iter().map(|member| region_of(*member));
        let loads = regions.loads(&merged.zones.weights, located);
        for (region, load) in split.iter_mut().zip(loads) {
            // `PreferSameZone` keeps traffic in its region however uneven that is, and so does help.
            if load.exceeds(highest) && !merged.rules.is_help {
                let port = port.name().map(Into::into);
                return Err(Reason::RegionOverloaded { load, port, limit });
            }
            region.ports.push((port.name(), load, Vec::new()));
        }
        for &member in &port.members {
            let (_, _, behind) = &mut split[usize::from(region_of(member))].ports[number];
            behind.push(in_region[member]);
        }
    }
    Ok(split)
}

impl Region<'_> {
    /// Returns no hints if the region has no traffic or no endpoints.
    fn plan(&self, merged: &Merged<'_>, all: &[Endpoint<'_>]) -> Result<Vec<ZoneSet>, Reason> {
        let rules = merged.rules;
        let loads = self.ports.iter().map(|(port, load, _)| (*port, load));
        let mut loads = loads.filter(|(_, load)| load.weight > 0 && load.endpoints > 0);
        // A hint applies to all ports of its slice, so the strictest port sets the threshold.
        let local = |load: &&RegionLoad| load.local_threshold(rules.threshold);
        let Some(strictest) = loads.clone().map(|(_, load)| load).min_by_key(local) else {
            return Ok(Vec::new());
        };
        let threshold = local(&strictest);

        let room = |load: &RegionLoad| load.room_under(rules.threshold);
        if rules.has_one_ceiling()
            && let Some((port, load)) = loads.clone().min_by_key(|(_, load)| room(load))
            && room(load) < threshold
        {
            if let Ok(hints) = self.plan_under(room(load), merged, all) {
                return Ok(hints);
            }
            // If the region has no plan under its own ceiling either, that is the better reason.
            if self.plan_under(threshold, merged, all).is_ok() {
                return Err(Reason::RegionOverloaded {
                    load: load.clone(),
                    port: port.map(Into::into),
                    limit: rules.region_limit,
                });
            }
        }

        self.plan_under(threshold, merged, all).map_err(|reason| {
            // The message rescales the overload, so it needs the region's load on the port that failed.
            let mut load = strictest;
            if let Reason::PortOverloaded { port, .. } = &reason
                && let Some((_, on_port)) = loads.find(|(name, _)| *name == Some(port))
            {
                load = on_port;
            }
            reason.in_region(load, rules.threshold)
        })
    }

    /// `threshold` applies to the region's own traffic.
    fn plan_under(
        &self,
        threshold: Threshold,
        merged: &Merged<'_>,
        all: &[Endpoint<'_>],
    ) -> Result<Vec<ZoneSet>, Reason> {
        let area = Area {
            zones: &self.zones,
            rules: PlanRules {
                threshold,
                ..merged.rules
            },
            is_region: true,
            has_several_slices: merged.slices.len() > 1,
            keeps_own_zones: merged.keeps_own_zones(),
        };
        // The region has its own zone numbers, so origins and fixed hints are converted again.
        let endpoint = |&member: &usize| Endpoint {
            origin: self.zones.origin(merged.set.members()[member].zone),
            fixed: (all[member].fixed).map(|_| self.zones.zone_set(all[member].stored)),
            ..all[member]
        };
        let endpoints: Vec<Endpoint<'_>> = self.members.iter().map(endpoint).collect();
        let ports = self
            .ports
            .iter()
            .map(|(name, _, behind)| (*name, &**behind));

        ports::plan(&area, &endpoints, &ports.collect::<Vec<_>>())
    }
}

/// Hints the members of regions without traffic. Each member gets its own zone. If that zone is unknown or has no
/// capacity, the member gets its region's first zone.
fn hint_regions_without_traffic(merged: &Merged<'_>, regions: &Regions, hints: &mut [ZoneSet]) {
    let members = merged.set.members().iter().zip(hints);
    for (member, hint) in members.filter(|(_, hint)| hint.is_empty()) {
        let all = (0..).zip(&regions.by_zone);
        let near = all.filter(|(_, region)| Some(**region) == member.region);
        let mut near = near.map(|(zone, _)| zone);
        *hint = member.zone.counted().or_else(|| near.next()).into();
    }
}
