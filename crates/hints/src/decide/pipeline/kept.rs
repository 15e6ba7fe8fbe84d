//! Chooses hints when no decision is possible (`Kept`), for example before the caches sync.
//!
//! The hints must cover every ready endpoint. They come from the *stored* slice (the request's old object), or else
//! from the *sent* slice (its new object). If both are incomplete, the slice gets no hints.

use std::collections::HashMap;

use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::records::slice::{EndpointRecord, HintSet, SliceRecord};
use crate::decide::checks::not_ready::ServedZones;
use crate::decide::input::snapshot::EndpointZone;
use crate::decide::input::stored::StoredHints;
use crate::decide::input::zones::Zones;
use crate::planner::zone_set::ZoneSet;

/// The hints that one endpoint of the sent slice gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EndpointHints {
    /// No hints.
    Empty,
    /// One or more zones, as indices into the zone list of `Decision::capacity`.
    Zones(ZoneSet),
    /// The hints of the endpoint at this index in the sent slice.
    Sent(usize),
    /// The hints of the endpoint at this index in the stored slice.
    Stored(usize),
}

/// The source of each endpoint's hints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptHints(Vec<EndpointHints>);

/// Takes an endpoint's index in the sent slice. Returns where its hints come from, and the hinted zones.
type HintLookup<'s, 'a> = &'s dyn Fn(usize) -> Option<(EndpointHints, &'a HintSet)>;

impl KeptHints {
    /// Takes the stored hints if they cover every ready endpoint, or else the sent ones, or else none.
    pub(super) fn of(
        sent: &SliceRecord,
        stored: &StoredHints,
        zones: &Zones<'_>,
        zone_of: impl Fn(&EndpointRecord) -> EndpointZone,
    ) -> Self {
        let from_stored = |index: usize| {
            let StoredHints::Of(stored) = stored else {
                return None;
            };
            let stored = stored.get(index)?.as_ref()?;
            if stored.zones == HintSet::Empty {
                return None;
            }
            Some((EndpointHints::Stored(stored.index), &stored.zones))
        };
        let from_sent = |index: usize| {
            let hints = &sent.endpoints[index].hints;
            if *hints == HintSet::Empty {
                return None;
            }
            Some((EndpointHints::Sent(index), hints))
        };

        let complete = |source| complete(sent, source, &from_stored, zones, &zone_of);
        if let Some(kept) = complete(&from_stored) {
            return Self(kept);
        }
        if let Some(kept) = complete(&from_sent) {
            return Self(kept);
        }
        Self(vec![EndpointHints::Empty; sent.endpoints.len()])
    }

    /// The `sent` slice with the hints that its ready endpoints keep.
    pub(super) fn apply(&self, sent: &SliceRecord, stored: &StoredHints) -> SliceRecord {
        let as_stored = stored.apply_to(sent);
        sent.with_zone_hints(|index, endpoint| match self.endpoint(index) {
            EndpointHints::Stored(_) => as_stored.endpoints[index].hints.clone(),
            EndpointHints::Sent(_) => endpoint.hints.clone(),
            EndpointHints::Empty | EndpointHints::Zones(_) => HintSet::Empty,
        })
    }

    /// The hints of the endpoint at `index` of the sent slice.
    pub(super) fn endpoint(&self, index: usize) -> EndpointHints {
        self.0.get(index).copied().unwrap_or(EndpointHints::Empty)
    }
}

/// Returns the hints from `source` if they cover every ready endpoint.
///
/// An unready endpoint keeps its hint (preferably the stored one) if ready endpoints serve every zone in that hint.
/// Otherwise [`ServedZones::hint`] picks a new hint.
fn complete<'a>(
    sent: &SliceRecord,
    source: HintLookup<'_, 'a>,
    stored: HintLookup<'_, 'a>,
    zones: &Zones<'_>,
    zone_of: impl Fn(&EndpointRecord) -> EndpointZone,
) -> Option<Vec<EndpointHints>> {
    let endpoints = || sent.endpoints.iter().enumerate();
    let ready = endpoints().filter(|(_, endpoint)| endpoint.is_ready());
    let ready = ready.map(|(index, _)| source(index));
    let ready: Vec<(EndpointHints, &HintSet)> = ready.collect::<Option<_>>()?;

    // `served` goes by name and `serving` by number. Only names work before the caches sync.
    let mut served: HashMap<NameHash, EndpointHints> = HashMap::new();
    let mut serving = vec![0; zones.weights.len()];
    for (from, hints) in &ready {
        for zone in hints.zones() {
            served.entry(*zone).or_insert(*from);
            if let Some(number) = zones.number(*zone) {
                serving[usize::from(number)] += 1;
            }
        }
    }
    let known = ServedZones::new(&zones.weights, &serving);

    let not_ready = |endpoint: &EndpointRecord, own: Option<(EndpointHints, &HintSet)>| {
        let own_zones = own.map_or(&[][..], |(_, hints)| hints.zones());
        if let Some((from, _)) = own
            && own_zones.iter().all(|zone| served.contains_key(zone))
        {
            return from;
        }
        let numbers = own_zones.iter().filter_map(|zone| zones.number(*zone));
        if let Some(zones) = known.hint(numbers.collect(), zone_of(endpoint)) {
            return EndpointHints::Zones(zones);
        }
        // No zones are known until the caches sync, so reuse the hint of a ready endpoint.
        let mut wanted = own_zones.iter().chain(&endpoint.zone);
        let matching = wanted.find_map(|zone| served.get(zone).copied());
        let first = ready.first().map(|(from, _)| *from);
        matching.or(first).unwrap_or(EndpointHints::Empty)
    };

    let kept = endpoints().map(|(index, endpoint)| match source(index) {
        Some((from, _)) if endpoint.is_ready() => from,
        hints => not_ready(endpoint, stored(index).or(hints)),
    });
    Some(kept.collect())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::Value;
    use zonewise_test_support::builders;
    use zonewise_test_support::builders::{Build as _, endpoint};

    use super::*;
    use crate::cluster::parse::wire::EndpointSlice;
    use crate::cluster::store::MeasuredCapacity;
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
        let endpoint = |&(address, ready, hints): &(u8, bool, &[&str])| {
            let endpoint = endpoint(format!("10.0.0.{address}"))
                .in_zone("c")
                .ready(ready);
            endpoint
                .hinted(hints)
                .with("/targetRef/uid", address.to_string())
        };
        slice(&builders::slice("web-1", "web", endpoints.iter().map(endpoint)).to_string())
    }

    /// Describes the patch in a cluster with `zones`: `0/hints a+b` sets a hint, `-0/hints` removes one.
    fn kept_in(zones: &[&str], object: &Slice, old: Option<&Slice>) -> Vec<String> {
        let sent = SliceRecord::read(object);
        let stored = StoredHints::of(object, old);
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
        let zone_of = |record: &EndpointRecord| match record.zone {
            Some(zone) => {
                let number = capacity.zone_number(zone);
                number.map_or(EndpointZone::NoCapacity, EndpointZone::Counted)
            }
            None => EndpointZone::Unknown,
        };
        let decision = Decision {
            action: Action::Keep(KeptHints::of(
                &sent,
                &stored,
                &Zones::of(&capacity, None),
                zone_of,
            )),
            capacity: capacity.clone(),
            ..Decision::bare(Reason::NotSynced)
        };
        let bytes = patch(&decision, object, old, None)
            .finish()
            .unwrap_or_default();
        let operations: Vec<Value> = serde_json::from_slice(&bytes).unwrap_or_default();
        let describe = |operation: &Value| {
            let path = operation["path"]
                .as_str()
                .unwrap()
                .replace("/endpoints/", "");
            let zones = operation["value"]["forZones"].as_array();
            let Some(zones) = zones else {
                return format!("-{path}");
            };
            let names = zones.iter().map(|zone| zone["name"].as_str().unwrap());
            format!("{path} {}", names.collect::<Vec<_>>().join("+"))
        };
        operations.iter().map(describe).collect()
    }

    fn kept(object: &Slice, old: Option<&Slice>) -> Vec<String> {
        kept_in(&["a", "b", "c", "d"], object, old)
    }

    #[test]
    fn complete_stored_hints_are_restored() {
        let stored = endpoints(&[(1, true, &["a"]), (2, true, &["b"])]);
        let moved = endpoints(&[(2, true, &[]), (1, true, &["c"])]);
        assert_eq!(kept(&moved, Some(&stored)), ["0/hints b", "1/hints a"]);
        let grown = slice(
            r#"{"endpoints":[{"addresses":["10.0.0.1"],"targetRef":{"uid":"1"}},{"addresses":["10.0.0.3"]}]}"#,
        );
        assert_eq!(kept(&grown, Some(&stored)), [] as [&str; 0]);
        let another_pod = slice(r#"{"endpoints":[{"addresses":["10.0.0.1"]}]}"#);
        assert_eq!(kept(&another_pod, Some(&stored)), [] as [&str; 0]);
        assert_eq!(kept(&another_pod, None), [] as [&str; 0]);
    }

    #[test]
    fn stored_hints_with_overlong_names_are_dropped() {
        let stored = |length| endpoints(&[(1, true, &[&"a".repeat(length)])]);
        let duplicates = endpoints(&[(1, true, &[]), (1, true, &[])]);
        assert_eq!(kept(&duplicates, Some(&stored(253))).len(), 2);
        assert_eq!(kept(&duplicates, Some(&stored(254))), [] as [&str; 0]);
    }

    #[test]
    fn complete_sent_hints_win_over_incomplete_stored_hints() {
        let sent = endpoints(&[(1, true, &["a"]), (2, true, &["b"])]);
        assert_eq!(kept(&sent, None), [] as [&str; 0]);
        assert_eq!(
            kept(&sent, Some(&endpoints(&[(1, true, &["b"])]))),
            [] as [&str; 0]
        );
        let partly = endpoints(&[(1, true, &["a"]), (2, true, &[])]);
        assert_eq!(kept(&partly, None), ["-0/hints"]);
    }

    #[test]
    fn an_unready_endpoint_keeps_only_served_zones() {
        let sent = |served: &[&str], hints| {
            endpoints(&[
                (1, true, &["a"]),
                (3, true, served),
                (4, true, &["a"]),
                (2, false, hints),
            ])
        };
        for (served, hints, patch) in [
            (&["b"][..], &["b"][..], &[][..]),
            (&["b"], &["b", "d"], &["3/hints b"]),
            (&["b", "c"], &["b", "c", "d"], &["3/hints b+c"]),
            // The unready endpoint gets its own zone if that zone is served, or else the busiest zone.
            (&["b", "c"], &["d"], &["3/hints c"]),
            (&["b", "c"], &[], &["3/hints c"]),
            (&["b"], &["d"], &["3/hints b"]),
            (&["b", "d"], &[], &["3/hints b"]),
        ] {
            let sent = sent(served, hints);
            assert_eq!(kept(&sent, None), patch, "{served:?} {hints:?}");
            assert_eq!(kept(&sent, Some(&sent)), patch, "{served:?} {hints:?}");
        }
        let none_ready = endpoints(&[(1, false, &["a"])]);
        assert_eq!(kept(&none_ready, Some(&none_ready)), ["-0/hints"]);
    }

    #[test]
    fn without_known_zones_an_unready_endpoint_reuses_a_ready_hint() {
        let sent = |hints| endpoints(&[(1, true, &["a"]), (3, true, &["b"]), (2, false, hints)]);
        assert_eq!(kept_in(&[], &sent(&["d", "b"]), None), ["2/hints b"]);
        assert_eq!(kept_in(&[], &sent(&["d"]), None), ["2/hints a"]);
    }
}
