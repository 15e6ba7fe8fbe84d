//! The PreferZone heuristic: each endpoint serves its own zone. This is Kubernetes' `PreferSameZone`, except that the
//! hints are set only if they overload no endpoint.

use super::allocation::neediest_zones;
use super::auto::Origin;
use super::counts::count;
use super::zone_set::ZoneSet;

/// Hints each endpoint for its own zone. Takes each endpoint's origin and current hint.
///
/// An endpoint whose zone has no weight keeps its hint. If it has no hint, it serves the zone with the fewest endpoints
/// relative to its weight.
pub fn hints(
    weights: &[u64],
    endpoints: impl IntoIterator<Item = (Origin, Option<u16>)>,
) -> Vec<ZoneSet> {
    let zone = |(origin, hint): (Origin, Option<u16>)| match origin {
        Origin::Zone(zone) => Some(zone),
        Origin::Uncounted => hint,
    };
    let zones: Vec<Option<u16>> = endpoints.into_iter().map(zone).collect();
    let serving = count(zones.iter().flatten().copied(), weights.len());

    // Most Services have no endpoint in a zone without weight, so the order is built on first use.
    let mut neediest = None;
    let mut hints = Vec::with_capacity(zones.len());
    for zone in zones {
        if let Some(zone) = zone {
            hints.push(ZoneSet::one(zone));
            continue;
        }
        let neediest = neediest.get_or_insert_with(|| neediest_zones(weights, &serving));
        let zone = neediest.next().unwrap_or_default();
        hints.push(ZoneSet::one(u16::try_from(zone).unwrap_or_default()));
    }
    hints
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_in_an_uncounted_zone_keeps_its_hint_or_serves_the_busiest_zone() {
        use Origin::{Uncounted, Zone};
        let endpoints = [
            (Zone(0), Some(1)),
            (Uncounted, None),
            (Uncounted, Some(1)),
            (Zone(1), None),
            (Uncounted, None),
        ];
        let planned = hints(&[3, 1], endpoints);
        assert_eq!(planned, [0, 0, 1, 1, 0].map(ZoneSet::one));
    }
}
