//! Chooses hints when no decision is possible.
//!
//! The stored hints are used if they cover every ready endpoint. Otherwise the request's hints are used, on the same
//! condition. If both are incomplete, the slice gets no hints.

use std::collections::HashMap;

use super::endpoint_set::Stand;
use super::hints::Named;
use super::stored::StoredHints;
use super::zones::Zones;
use crate::cluster::key::Key;
use crate::cluster::slice::{EndpointRecord, HintSet, Place, SliceRecord};
use crate::planner::zone_set::ZoneSet;

/// The hints that one endpoint of the sent slice gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EndpointHints {
    /// None.
    Bare,
    /// These zones, by their numbers in the decision's capacity; at least one.
    Zones(ZoneSet),
    /// The hints of the endpoint at this index in the sent slice.
    Sent(usize),
    /// The hints of the endpoint at this index in the stored slice.
    Stored(usize),
}

/// The source of each endpoint's hints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Kept(Vec<EndpointHints>);

/// Where the hints of an endpoint are, and the zones that they name; by its index in the sent slice.
type Source<'s, 'a> = &'s dyn Fn(usize) -> Option<(EndpointHints, &'a HintSet)>;

impl Kept {
    /// The rule for a slice as it is sent, with the zones that plans for its Service know.
    pub(super) fn of(
        sent: &SliceRecord,
        stored: &StoredHints,
        zones: &Zones<'_>,
        stand: impl Fn(&EndpointRecord) -> Stand,
    ) -> Self {
        let is_hint = |(_, hints): &(EndpointHints, &HintSet)| **hints != HintSet::Empty;
        let of_stored = |index: usize| match stored {
            StoredHints::AsSent => None,
            StoredHints::Of(stored) => {
                let stored = stored.get(index)?.as_ref()?;
                Some((EndpointHints::Stored(stored.place), &stored.zones)).filter(is_hint)
            }
        };
        let of_sent = |index: usize| {
            let hints = &sent.endpoints[index].hints;
            Some((EndpointHints::Sent(index), hints)).filter(is_hint)
        };
        let complete = |source| complete(sent, source, &of_stored, zones, &stand);
        let kept = complete(&of_stored).or_else(|| complete(&of_sent));
        Self(kept.unwrap_or_else(|| vec![EndpointHints::Bare; sent.endpoints.len()]))
    }

    /// The hints of the endpoint at `index` of the sent slice.
    pub(super) fn endpoint(&self, index: usize) -> EndpointHints {
        self.0.get(index).copied().unwrap_or(EndpointHints::Bare)
    }
}

/// The hints that `source` gives, if it has some for every ready endpoint. One that is not ready has its own, the stored ones first, if
/// ready endpoints name all of their zones, and else follows [`Named::hint`].
fn complete<'a>(
    sent: &SliceRecord,
    source: Source<'_, 'a>,
    stored: Source<'_, 'a>,
    zones: &Zones<'_>,
    stand: impl Fn(&EndpointRecord) -> Stand,
) -> Option<Vec<EndpointHints>> {
    let endpoints = || sent.endpoints.iter().enumerate();
    let ready = endpoints().filter(|(_, endpoint)| endpoint.ready);
    let ready = ready.map(|(index, _)| source(index));
    let ready: Vec<(EndpointHints, &HintSet)> = ready.collect::<Option<_>>()?;
    let mut named: HashMap<Key, EndpointHints> = HashMap::new();
    let mut serving = vec![0; zones.weights.len()];
    for (from, hints) in &ready {
        for zone in hints.zones() {
            named.entry(*zone).or_insert(*from);
            if let Some(number) = zones.number(*zone) {
                serving[usize::from(number)] += 1;
            }
        }
    }
    let known = Named::new(&zones.weights, serving);
    let not_ready = |endpoint: &EndpointRecord, own: Option<(EndpointHints, &HintSet)>| {
        let own_zones = own.map_or(&[][..], |(_, hints)| hints.zones());
        if let Some((from, _)) = own
            && own_zones.iter().all(|zone| named.contains_key(zone))
        {
            return from;
        }
        let numbers = own_zones.iter().filter_map(|zone| zones.number(*zone));
        if let Some(zones) = known.hint(numbers.collect(), stand(endpoint)) {
            return EndpointHints::Zones(zones);
        }
        // No zone is known while the caches fill: a ready endpoint's hint says the most.
        let place = match &endpoint.place {
            Place::Zone(zone) => Some(zone),
            Place::Node(_) | Place::Nowhere => None,
        };
        let mut wanted = own_zones.iter().chain(place);
        let alike = wanted.find_map(|zone| named.get(zone).copied());
        let first = ready.first().map(|(from, _)| *from);
        alike.or(first).unwrap_or(EndpointHints::Bare)
    };
    let kept = endpoints().map(|(index, endpoint)| match source(index) {
        Some((from, _)) if endpoint.ready => from,
        of_source => not_ready(endpoint, stored(index).or(of_source)),
    });
    Some(kept.collect())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::{Value, json};

    use super::*;
    use crate::cluster::store::MeasuredCapacity;
    use crate::cluster::wire::EndpointSlice;
    use crate::decide::{Action, Decision};
    use crate::patch::patch;
    use crate::planner::capacity::{Capacity, Zone};
    use crate::planner::quantity::Millicores;
    use crate::planner::reason::Reason;

    type Slice = EndpointSlice<Box<str>>;

    fn slice(json: &str) -> Slice {
        serde_json::from_str(json).unwrap()
    }

    /// Builds endpoints in zone c from `(last address byte, ready, hinted zones)`.
    fn endpoints(endpoints: &[(u8, bool, &[&str])]) -> Slice {
        let zones = |zones: &[&str]| {
            let names: Vec<_> = zones.iter().map(|zone| json!({"name": zone})).collect();
            json!({"forZones": names})
        };
        let endpoint = |(address, ready, hints): &(u8, bool, &[&str])| {
            json!({"addresses": [format!("10.0.0.{address}")], "conditions": {"ready": ready}, "zone": "c",
                "targetRef": {"uid": address.to_string()}, "hints": zones(hints)})
        };
        let endpoints: Vec<_> = endpoints.iter().map(endpoint).collect();
        slice(&json!({"endpoints": endpoints}).to_string())
    }

    /// Describes the patch in a cluster with `zones`: `0/hints a+b` sets a hint, `-0/hints` removes one.
    fn kept_in(zones: &[&str], object: &Slice, old: Option<&Slice>) -> Vec<String> {
        let (sent, stored) = (SliceRecord::read(object), StoredHints::of(object, old));
        let zone = |name: &&str| Zone {
            name: (*name).into(),
            cpu: Millicores(1),
            nodes: 1,
        };
        let capacity = Capacity {
            zones: zones.iter().map(zone).collect(),
            ..Capacity::default()
        };
        let capacity = Arc::new(MeasuredCapacity::new(capacity, false));
        let stand = |record: &EndpointRecord| match record.place {
            Place::Zone(zone) => {
                let number = capacity.zone_number(zone);
                number.map_or(Stand::Homeless, Stand::Zone)
            }
            Place::Node(_) | Place::Nowhere => Stand::Unknown,
        };
        let decision = Decision {
            action: Action::Keep(Kept::of(&sent, &stored, &Zones::of(&capacity, None), stand)),
            capacity: capacity.clone(),
            ..Decision::bare(Reason::NotSynced)
        };
        let patch = patch(&decision, object, old, None)
            .finish()
            .unwrap_or_default();
        let operations: Vec<Value> = serde_json::from_slice(&patch).unwrap_or_default();
        let tell = |operation: &Value| {
            let place = operation["path"]
                .as_str()
                .unwrap()
                .replace("/endpoints/", "");
            let zones = operation["value"]["forZones"].as_array();
            let Some(zones) = zones else {
                return format!("-{place}");
            };
            let names = zones.iter().map(|zone| zone["name"].as_str().unwrap());
            format!("{place} {}", names.collect::<Vec<_>>().join("+"))
        };
        operations.iter().map(tell).collect()
    }

    fn kept(object: &Slice, old: Option<&Slice>) -> Vec<String> {
        kept_in(&["a", "b", "c", "d"], object, old)
    }

    #[test]
    fn hints_that_are_stored_come_back_where_they_make_the_slice_complete() {
        let stored = endpoints(&[(1, true, &["a"]), (2, true, &["b"])]);
        let moved = endpoints(&[(2, true, &[]), (1, true, &["c"])]);
        assert_eq!(kept(&moved, Some(&stored)), ["0/hints b", "1/hints a"]);
        let grown = slice(
            r#"{"endpoints":[{"addresses":["10.0.0.1"],"targetRef":{"uid":"1"}},{"addresses":["10.0.0.3"]}]}"#,
        );
        assert!(kept(&grown, Some(&stored)).is_empty());
        let another_pod = slice(r#"{"endpoints":[{"addresses":["10.0.0.1"]}]}"#);
        assert!(kept(&another_pod, Some(&stored)).is_empty());
        assert!(kept(&another_pod, None).is_empty());
    }

    #[test]
    fn hints_that_no_api_server_stores_are_not_repeated_for_every_copy() {
        let stored = |length| endpoints(&[(1, true, &[&"a".repeat(length)])]);
        let copies = endpoints(&[(1, true, &[]), (1, true, &[])]);
        assert_eq!(kept(&copies, Some(&stored(253))).len(), 2);
        assert!(kept(&copies, Some(&stored(254))).is_empty());
    }

    #[test]
    fn hints_that_are_sent_stay_where_they_are_complete_and_those_stored_are_not() {
        let sent = endpoints(&[(1, true, &["a"]), (2, true, &["b"])]);
        assert!(kept(&sent, None).is_empty());
        assert!(kept(&sent, Some(&endpoints(&[(1, true, &["b"])]))).is_empty());
        let partly = endpoints(&[(1, true, &["a"]), (2, true, &[])]);
        assert_eq!(kept(&partly, None), ["-0/hints"]);
    }

    #[test]
    fn an_endpoint_that_is_not_ready_keeps_the_zones_that_ready_ones_name() {
        let sent = |named: &[&str], hints| {
            endpoints(&[
                (1, true, &["a"]),
                (3, true, named),
                (4, true, &["a"]),
                (2, false, hints),
            ])
        };
        for (named, hints, patch) in [
            (&["b"][..], &["b"][..], &[][..]),
            (&["b"], &["b", "d"], &["3/hints b"]),
            (&["b", "c"], &["b", "c", "d"], &["3/hints b+c"]),
            // Its own zone, or else the busiest zone.
            (&["b", "c"], &["d"], &["3/hints c"]),
            (&["b", "c"], &[], &["3/hints c"]),
            (&["b"], &["d"], &["3/hints b"]),
            (&["b", "d"], &[], &["3/hints b"]),
        ] {
            let sent = sent(named, hints);
            assert_eq!(kept(&sent, None), patch, "{named:?} {hints:?}");
            assert_eq!(kept(&sent, Some(&sent)), patch, "{named:?} {hints:?}");
        }
        let none_ready = endpoints(&[(1, false, &["a"])]);
        assert_eq!(kept(&none_ready, Some(&none_ready)), ["-0/hints"]);
    }

    #[test]
    fn without_known_zones_an_endpoint_that_is_not_ready_has_the_hint_of_a_ready_one() {
        let sent = |hints| endpoints(&[(1, true, &["a"]), (3, true, &["b"]), (2, false, hints)]);
        assert_eq!(kept_in(&[], &sent(&["d", "b"]), None), ["2/hints b"]);
        assert_eq!(kept_in(&[], &sent(&["d"]), None), ["2/hints a"]);
    }
}
