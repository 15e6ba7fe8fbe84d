//! Converts a decision to a JSON patch (RFC 6902). The patch changes only the hints that differ.

use crate::cluster::parse::loose::{Loose, WireText};
use crate::cluster::parse::wire::{Endpoint, EndpointSlice, Hints};
use crate::decide::pipeline::kept::EndpointHints;
use crate::decide::{Action, Decision};
use crate::planner::capacity::Zone;
use crate::planner::zone_set::ZoneSet;

/// Builds the patch that applies `decision` to `sent`. It is empty if the hints already match.
///
/// A `Kept` decision takes hints from `stored`. `guard` is a resourceVersion: the patch fails on any other version.
pub fn patch<T: WireText>(
    decision: &Decision,
    sent: &EndpointSlice<T>,
    stored: Option<&EndpointSlice<T>>,
    guard: Option<&str>,
) -> Patch {
    let mut patch = Patch::default();
    if matches!(decision.action, Action::Leave) {
        return patch;
    }
    for (index, endpoint) in sent.endpoints.items().iter().enumerate() {
        let desired = DesiredHints::of(decision, index, sent, stored);
        if let Some(endpoint) = endpoint.get()
            && !desired.is_met_by(endpoint)
        {
            // The test precedes the first change, so that a patch without changes stays empty.
            if let Some(version) = guard
                && patch.text.is_empty()
            {
                patch.test_version(version);
            }
            patch.set_hints(index, endpoint, &desired);
        }
    }
    patch
}

/// Whether `stored` already has the hints decided for `sent`. Endpoints are compared by index.
pub fn is_stored<T: WireText>(
    decision: &Decision,
    sent: &EndpointSlice<T>,
    stored: &EndpointSlice<T>,
) -> bool {
    let sent_endpoints = sent.endpoints.items();
    let stored_endpoints = stored.endpoints.items();
    if sent_endpoints.len() != stored_endpoints.len() {
        return false;
    }

    for (index, (after, before)) in sent_endpoints.iter().zip(stored_endpoints).enumerate() {
        // An endpoint that can't be read counts as changed.
        let (Some(_), Some(before)) = (after.get(), before.get()) else {
            return false;
        };
        if !DesiredHints::of(decision, index, sent, Some(stored)).is_met_by(before) {
            return false;
        }
    }
    true
}

enum DesiredHints<'a, T: WireText> {
    Empty,
    /// Hints for one or more zones, and no node hints. The set holds indexes into the zone list.
    Zones(ZoneSet, &'a [Zone]),
    /// The hints of an endpoint in the sent or the stored slice, including its node hints.
    Exactly(&'a Hints<T>),
}

impl<'a, T: WireText> DesiredHints<'a, T> {
    fn of(
        decision: &'a Decision,
        index: usize,
        sent: &'a EndpointSlice<T>,
        stored: Option<&'a EndpointSlice<T>>,
    ) -> Self {
        let (slice, index) = match decision.endpoint(index) {
            EndpointHints::Empty => return Self::Empty,
            EndpointHints::Zones(zones) => {
                return Self::Zones(zones, &decision.capacity.capacity.zones);
            }
            EndpointHints::Sent(index) => (Some(sent), index),
            EndpointHints::Stored(index) => (stored, index),
        };
        if let Some(slice) = slice
            && let Some(endpoint) = slice.endpoints.items().get(index).and_then(Loose::get)
            && let Some(hints) = endpoint.hints.get()
        {
            return Self::Exactly(hints);
        }
        Self::Empty
    }

    fn is_met_by(&self, endpoint: &Endpoint<T>) -> bool {
        match self {
            Self::Empty => endpoint.zone_hints().next().is_none() && !endpoint.has_node_hints(),
            Self::Zones(zones, known) => {
                endpoint.zone_hints().eq(names(*zones, known)) && !endpoint.has_node_hints()
            }
            Self::Exactly(desired) => endpoint.hints.get() == Some(desired),
        }
    }
}

fn names(zones: ZoneSet, known: &[Zone]) -> impl Iterator<Item = &str> {
    // The iterator owns `zones`, so it goes by index instead of borrowing from it.
    let count = zones.zones().len();
    (0..count).map(move |index| &*known[usize::from(zones.zones()[index])].name)
}

/// A JSON patch, built as text. serde would add 20 µs for 100 endpoints, a fifth of the request time.
#[derive(Debug, Default)]
pub struct Patch {
    text: Vec<u8>,
    changed: usize,
}

impl Patch {
    /// The number of endpoints whose hints change.
    pub fn changed(&self) -> usize {
        self.changed
    }

    /// Returns the JSON, or `None` if the patch is empty.
    pub fn finish(mut self) -> Option<Vec<u8>> {
        if self.text.is_empty() {
            return None;
        }
        self.text.push(b']');
        Some(self.text)
    }

    /// Appends an operation. `path` is a JSON pointer and `value` is JSON text.
    pub(crate) fn add(&mut self, op: &str, path: &str, value: Option<&str>) {
        self.begin(op);
        self.write(path);
        self.write("\"");
        if let Some(value) = value {
            self.write(r#","value":"#);
            self.write(value);
        }
        self.end();
    }

    /// Moves an endpoint. Later operations see the new indexes.
    pub(crate) fn move_endpoint(&mut self, from: usize, to: usize) {
        self.begin("move");
        self.write(&format!(r#"/endpoints/{to}","from":"/endpoints/{from}""#));
        self.end();
    }

    /// Makes the API server reject the patch if the slice has changed. The status is 422, or 409 during concurrent
    /// writes.
    fn test_version(&mut self, version: &str) {
        let version = serde_json::Value::from(version).to_string();
        self.add("test", "/metadata/resourceVersion", Some(&version));
    }

    fn write(&mut self, json: &str) {
        self.text.extend_from_slice(json.as_bytes());
    }

    fn value(&mut self, value: &impl serde::Serialize) {
        serde_json::to_writer(&mut self.text, value).expect("writing to a Vec succeeds");
    }

    /// Writes an operation up to the opening quote of its path.
    fn begin(&mut self, op: &str) {
        self.write(if self.text.is_empty() { "[" } else { "," });
        self.write(r#"{"op":""#);
        self.write(op);
        self.write(r#"","path":""#);
    }

    fn hints_operation(&mut self, op: &str, index: usize) {
        self.begin(op);
        self.write("/endpoints/");
        self.value(&index);
        self.write("/hints\"");
    }

    fn end(&mut self) {
        self.text.push(b'}');
    }

    fn set_hints<T: WireText>(
        &mut self,
        index: usize,
        sent: &Endpoint<T>,
        desired: &DesiredHints<'_, T>,
    ) {
        self.changed += 1;
        let op = match desired {
            DesiredHints::Empty => "remove",
            _ if matches!(sent.hints, Loose::Absent) => "add",
            _ => "replace",
        };
        self.hints_operation(op, index);
        match desired {
            DesiredHints::Empty => {}
            DesiredHints::Zones(zones, known) => {
                self.write(r#","value":{"forZones":["#);
                self.names(names(*zones, known));
                self.write("]}");
            }
            DesiredHints::Exactly(stored) => {
                self.write(r#","value":{"forZones":["#);
                self.names(stored.zones());
                if !stored.for_nodes.items().is_empty() {
                    self.write(r#"],"forNodes":["#);
                    self.names(stored.nodes());
                }
                self.write("]}");
            }
        }
        self.end();
    }

    fn names<'n>(&mut self, names: impl Iterator<Item = &'n str>) {
        for (index, hint) in names.enumerate() {
            self.write(if index == 0 {
                r#"{"name":"#
            } else {
                r#",{"name":"#
            });
            self.value(&hint);
            self.end();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::cluster::records::slice::SliceRecord;
    use crate::cluster::store::MeasuredCapacity;
    use crate::planner::capacity::Capacity;
    use crate::planner::quantity::Millicores;
    use crate::planner::reason::Reason;
    use crate::settings::Mode;

    type Slice = EndpointSlice<Box<str>>;

    fn slice(json: &str) -> Slice {
        serde_json::from_str(json).unwrap()
    }

    /// A decision that hints one endpoint for `names`, out of the zones a, b and c.
    fn hint(names: &[&str]) -> Decision {
        let zone = |name: &str| Zone {
            name: name.into(),
            cpu: Millicores(1),
            nodes: 1,
        };
        let zones = ["a", "b", "c"].map(zone).to_vec();
        let number = |name: &&str| zones.iter().zip(0..).find(|(zone, _)| *zone.name == **name);
        let numbers = names.iter().map(|name| number(name).unwrap().1);
        let hint: ZoneSet = numbers.collect();
        let capacity = Capacity {
            zones,
            ..Capacity::default()
        };
        Decision {
            action: Action::Hint(vec![hint]),
            reason: None,
            params: None,
            mode: Mode::Active,
            is_eligible: true,
            capacity: Arc::new(MeasuredCapacity::new(capacity, false)),
        }
    }

    fn patched(decision: &Decision, object: &str, guard: Option<&str>) -> String {
        let patch = patch(decision, &slice(object), None, guard).finish();
        patch.map_or_default(|patch| String::from_utf8(patch).unwrap())
    }

    const UNHINTED: &str = r#"{"endpoints":[{"addresses":["10.0.0.1"]}]}"#;
    const HINTED: &str =
        r#"{"endpoints":[{"addresses":["10.0.0.1"],"hints":{"forZones":[{"name":"a"}]}}]}"#;
    const EMPTY: &str = r#"{"endpoints":[{"addresses":["10.0.0.1"],"hints":{}}]}"#;

    #[test]
    fn multi_zone_hints_are_sorted_and_not_patched_twice() {
        let zones = hint(&["c", "a"]);
        assert_eq!(
            patched(&zones, UNHINTED, None),
            r#"[{"op":"add","path":"/endpoints/0/hints","value":{"forZones":[{"name":"a"},{"name":"c"}]}}]"#
        );
        let hinted = HINTED.replace(r#"{"name":"a"}"#, r#"{"name":"a"},{"name":"c"}"#);
        assert_eq!(patched(&zones, &hinted, None), "");
    }

    #[test]
    fn only_changed_hints_are_patched() {
        assert_eq!(
            patched(&hint(&["a"]), UNHINTED, None),
            r#"[{"op":"add","path":"/endpoints/0/hints","value":{"forZones":[{"name":"a"}]}}]"#
        );
        for object in [HINTED, EMPTY] {
            assert_eq!(
                patched(&hint(&["b"]), object, None),
                r#"[{"op":"replace","path":"/endpoints/0/hints","value":{"forZones":[{"name":"b"}]}}]"#
            );
        }
        assert_eq!(patched(&hint(&["a"]), HINTED, None), "");
    }

    #[test]
    fn an_empty_hints_object_counts_as_no_hint() {
        let strip = Decision::bare(Reason::OptedOut);
        for object in [UNHINTED, EMPTY] {
            assert_eq!(patched(&strip, object, Some("7")), "");
            assert!(!strip.differs(&SliceRecord::read(&slice(object))));
        }
        let nodes = EMPTY.replace("{}", r#"{"forNodes":[{"name":"n"}]}"#);
        for object in [HINTED, &nodes] {
            assert_eq!(
                patched(&strip, object, None),
                r#"[{"op":"remove","path":"/endpoints/0/hints"}]"#
            );
            assert!(strip.differs(&SliceRecord::read(&slice(object))));
        }
    }

    #[test]
    fn the_version_test_comes_first() {
        assert_eq!(
            patched(&Decision::bare(Reason::OptedOut), HINTED, Some("7")),
            r#"[{"op":"test","path":"/metadata/resourceVersion","value":"7"},{"op":"remove","path":"/endpoints/0/hints"}]"#
        );
    }

    #[test]
    fn a_zone_hint_replaces_node_hints() {
        let both = HINTED.replace("]}}", r#"],"forNodes":[{"name":"n"}]}}"#);
        assert_eq!(
            patched(&hint(&["a"]), &both, None),
            r#"[{"op":"replace","path":"/endpoints/0/hints","value":{"forZones":[{"name":"a"}]}}]"#
        );
    }
}
