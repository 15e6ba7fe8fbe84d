//! Adds zones to the hints of chosen endpoints, so that these zones do not fall back to all endpoints.

use std::collections::BTreeMap;

use crate::decide::merge::merged::Merged;
use crate::planner::zone_set::ZoneSet;

/// Lets `zones` share `members`. With `by_region`, a zone uses only the members in its region, if there are any.
///
/// Returns `None` if the hints cannot name all zones.
pub(super) fn add(
    merged: &Merged<'_>,
    hints: &mut [ZoneSet],
    members: &[usize],
    zones: impl Iterator<Item = u16>,
    by_region: bool,
) -> Option<()> {
    let mut members_by_region: BTreeMap<Option<u16>, Vec<usize>> = BTreeMap::new();
    for &member in members {
        let region = merged.set.members()[member].region;
        members_by_region.entry(region).or_default().push(member);
    }

    // The zones under `None` use all members.
    let mut zones_by_region: BTreeMap<Option<u16>, Vec<u16>> = BTreeMap::new();
    for zone in zones {
        let region = merged
            .zones
            .regions()
            .map(|regions| regions.by_zone[usize::from(zone)]);
        let stays_in_region = by_region && members_by_region.contains_key(&region);
        let key = if stays_in_region { region } else { None };
        zones_by_region.entry(key).or_default().push(zone);
    }

    // A hint has limited room. `None` comes last, so that a region's own zones get that room first.
    for (region, zones) in zones_by_region.iter().rev() {
        let serving = match region {
            Some(_) => &members_by_region[region],
            None => members,
        };
        deal(hints, serving, zones)?;
    }
    Some(())
}

/// Each member gets all `zones`. If they do not fit in a hint, the members take turns. Returns `None` if a zone is left
/// over.
///
/// Example: of ten zones, the first member gets zones 0 to 7, and the second gets 8, 9 and 0 to 5.
fn deal(hints: &mut [ZoneSet], members: &[usize], zones: &[u16]) -> Option<()> {
    let mut dealt = 0;
    for &member in members {
        let end = dealt + zones.len();
        while dealt < end {
            let fits = hints[member].insert(zones[dealt % zones.len()]);
            if !fits {
                break;
            }
            dealt += 1;
        }
    }
    if dealt < zones.len() {
        return None;
    }
    Some(())
}
