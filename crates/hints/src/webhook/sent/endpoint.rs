//! Reads one endpoint, and keeps its JSON for comparisons.

use std::borrow::Cow;

use super::values::{absent_or_malformed, flag, list, text, wire_record};
use crate::cluster::parse::loose::{FirstItem, Loose, Text};
use crate::cluster::parse::wire::{Conditions, Endpoint, HintName, Hints, TargetRef};
use crate::webhook::json::{Reader, Result, plain_string_after};

// The limits of Kubernetes 1.38 (pkg/apis/discovery/validation).
pub(super) const MAX_ADDRESSES: usize = 100;
pub(super) const MAX_HINTS: usize = 8;

/// An endpoint's JSON, split around its `hints` member. Both parts are empty if the JSON can't be split.
///
/// Example: `{"zone":"a","hints":{…}}` and `{"zone":"a"}` both become `{"zone":"a"` and `}`, so they are equal.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct EndpointText<'a> {
    before: &'a str,
    after: &'a str,
    /// The bytes that the endpoint used from the reader's memory budget.
    cost: usize,
}

impl<'a> EndpointText<'a> {
    /// `text` is the endpoint's JSON. `hints` is the byte range of its `hints` member.
    fn new(text: &'a str, hints: Option<(usize, usize)>, cost: usize) -> Self {
        // Without hints, the text is split before its closing brace.
        let (begin, end) = hints.unwrap_or((text.len() - 1, text.len() - 1));
        let before = text[..begin].trim_ascii_end();
        let before = before.strip_suffix(',').unwrap_or(before);
        // If no member precedes the hints, the comma after them would make equal endpoints differ.
        if before == "{" {
            return Self::default();
        }
        Self {
            before,
            after: &text[end..],
            cost,
        }
    }

    fn is_known(&self) -> bool {
        !self.before.is_empty()
    }

    /// Whether the reader's remaining input starts with `self.before`. Always false if `self.after` has a JSON member.
    fn is_next(&self, reader: &Reader<'_>) -> bool {
        self.is_known() && self.after == "}" && reader.continues_with(self.before)
    }

    pub fn equals(&self, other: &Self) -> bool {
        let texts = |text: &Self| (text.before, text.after);
        let bytes = |text: &Self| text.before.bytes().chain(text.after.bytes());
        // Equal text can be split at different places, if only one endpoint has hints and they are not its last member.
        self.is_known() && (texts(self) == texts(other) || bytes(self).eq(bytes(other)))
    }
}

/// Reads an endpoint and appends its text to `parts`. `peer` is the endpoint at the same index in the other slice. If
/// the two texts match, `peer` is reused.
pub(super) fn endpoint<'a>(
    reader: &mut Reader<'a>,
    parts: &mut Vec<EndpointText<'a>>,
    peer: Option<(&Endpoint<Text<'a>>, &EndpointText<'a>)>,
    last_conditions: &mut LastConditions<'a>,
) -> Result<Loose<Endpoint<Text<'a>>>> {
    if reader.peek()? != b'{' {
        parts.push(EndpointText::default());
        return absent_or_malformed(reader);
    }
    let start = reader.offset();
    let budget = reader.budget();

    // Two shortcuts can supply the first members, so that only the text after `prefix` is parsed. The skipped members
    // still take memory, so both shortcuts charge the budget.
    let (mut endpoint, prefix) = if let Some((peer, peer_text)) = peer
        && peer_text.is_next(reader)
        && reader.reserve(peer_text.cost)
    {
        (peer.without_hints(), peer_text.before)
    } else {
        pod_endpoint(reader, last_conditions).unwrap_or_default()
    };

    let mut hints_at = None;
    let mut hints_members = 0;
    let member = |reader: &mut Reader<'a>, key: Cow<'a, str>| {
        match &*key {
            "addresses" => endpoint.addresses = list(reader, MAX_ADDRESSES, text)?,
            "conditions" => endpoint.conditions = last_conditions.read(reader)?,
            "targetRef" => endpoint.target_ref = target_ref(reader)?,
            "nodeName" => endpoint.node_name = text(reader)?,
            "zone" => endpoint.zone = text(reader)?,
            "hints" => {
                let begin = reader.key_offset() - start;
                endpoint.hints = hints(reader)?;
                hints_at = Some((begin, reader.offset() - start));
                hints_members += 1;
            }
            _ => reader.skip()?,
        }
        Ok(())
    };
    match prefix {
        "" => reader.object(member)?,
        prefix => reader.object_after(prefix, member)?,
    }

    let cost = budget - reader.budget();
    // With several `hints` members, one split can't cut all of them out.
    parts.push(match hints_members {
        0 | 1 => EndpointText::new(reader.since(start), hints_at, cost),
        _ => EndpointText::default(),
    });
    Ok(Loose::Value(endpoint))
}

/// Matches the next endpoint against the text that the API server writes for a pod, up to its zone. Returns the fields and
/// the matched text. This is faster than reading each key.
#[inline]
pub(super) fn pod_endpoint<'a>(
    reader: &mut Reader<'a>,
    last: &LastConditions<'a>,
) -> Option<(Endpoint<Text<'a>>, &'a str)> {
    let start = reader.rest();
    let (address, rest) = plain_string_after(start, r#"{"addresses":[""#)?;
    // Only the previous endpoint's conditions are known without parsing.
    if last.text.is_empty() {
        return None;
    }
    let rest = rest
        .strip_prefix(r#"],"conditions":"#)?
        .strip_prefix(last.text)?;
    let (_, rest) = plain_string_after(rest, r#","targetRef":{"kind":"Pod","namespace":""#)?;
    let (name, rest) = plain_string_after(rest, r#","name":""#)?;
    let (uid, rest) = plain_string_after(rest, r#","uid":""#)?;
    let (node, rest) = plain_string_after(rest, r#"},"nodeName":""#)?;
    let (zone, rest) = plain_string_after(rest, r#","zone":""#)?;
    // `object_after` goes on from here, and expects the next member or the end of the object.
    if !rest.starts_with([',', '}']) {
        return None;
    }
    // Parsing would charge the budget for the one item of `addresses`.
    if !reader.reserve(size_of::<Loose<Text<'_>>>()) {
        return None;
    }

    let mut addresses = FirstItem::default();
    addresses.extend([borrowed(address)]);
    let endpoint = Endpoint {
        addresses: Loose::Value(addresses),
        conditions: last.conditions.clone(),
        target_ref: Loose::Value(TargetRef {
            name: borrowed(name),
            uid: borrowed(uid),
        }),
        node_name: borrowed(node),
        zone: borrowed(zone),
        hints: Loose::Absent,
    };
    let matched = &start[..start.len() - rest.len()];
    Some((endpoint, matched))
}

fn borrowed(text: &str) -> Loose<Text<'_>> {
    Loose::Value(Text(Cow::Borrowed(text)))
}

/// Caches the conditions of the previous endpoint, because most endpoints have the same conditions.
#[derive(Default)]
pub(super) struct LastConditions<'a> {
    text: &'a str,
    conditions: Loose<Conditions>,
}

impl<'a> LastConditions<'a> {
    pub fn read(&mut self, reader: &mut Reader<'a>) -> Result<Loose<Conditions>> {
        reader.peek()?;
        let is_repeated = !self.text.is_empty() && reader.skip_if_next(self.text);
        if !is_repeated {
            let start = reader.offset();
            self.conditions = conditions(reader)?;
            self.text = reader.since(start);
        }
        Ok(self.conditions.clone())
    }
}

fn conditions(reader: &mut Reader<'_>) -> Result<Loose<Conditions>> {
    wire_record!(reader, Conditions, {
        "ready" => ready = flag,
        "serving" => serving = flag,
        "terminating" => terminating = flag,
    })
}

fn target_ref<'a>(reader: &mut Reader<'a>) -> Result<Loose<TargetRef<Text<'a>>>> {
    wire_record!(reader, TargetRef<_>, { "name" => name = text, "uid" => uid = text, })
}

fn hints<'a>(reader: &mut Reader<'a>) -> Result<Loose<Hints<Text<'a>>>> {
    // Most hints name one zone, so that text is matched directly. `cost` is what parsing would charge for its one item.
    let start = reader.rest();
    let cost = size_of::<Loose<HintName<Text<'_>>>>();
    if let Some((zone, rest)) = plain_string_after(start, r#"{"forZones":[{"name":""#)
        && let Some(rest) = rest.strip_prefix("}]}")
        && reader.budget() >= cost
        && reader.skip_if_next(&start[..start.len() - rest.len()])
    {
        reader.reserve(cost);
        let name = Loose::Value(HintName {
            name: borrowed(zone),
        });
        return Ok(Loose::Value(Hints {
            for_zones: Loose::Value(vec![name]),
            for_nodes: Loose::Absent,
        }));
    }

    let names = |reader: &mut Reader<'a>| list(reader, MAX_HINTS, hint_name);
    wire_record!(reader, Hints<_>, {
        "forZones" => for_zones = names,
        "forNodes" => for_nodes = names,
    })
}

fn hint_name<'a>(reader: &mut Reader<'a>) -> Result<Loose<HintName<Text<'a>>>> {
    wire_record!(reader, HintName<_>, { "name" => name = text, })
}
