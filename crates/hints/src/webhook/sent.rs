//! Parses the EndpointSlices in an admission request. Only the fields that zonewise uses are parsed. The raw JSON is
//! kept to compare `object` with `oldObject`.
//!
//! A list that exceeds the API's limit is dropped, and its field is marked as malformed.

mod compare;
mod endpoint;
mod values;

use self::endpoint::{EndpointText, LastConditions, endpoint};
use self::values::{integer, list, pairs, raw_value, record, text, wire_record};
use super::json::{Reader, Result};
use crate::cluster::parse::loose::{Loose, Text};
use crate::cluster::parse::wire::{Endpoint, EndpointSlice, Metadata, Port};

// The limits of Kubernetes 1.38 (pkg/apis/discovery/validation).
const MAX_ENDPOINTS: usize = 1000;
const MAX_PORTS: usize = 20_000;

/// The most JSON members to compare in a slice or its metadata. Each normally has about six.
const MAX_MEMBERS: usize = 64;

/// The `object` or `oldObject` of a request.
#[derive(Debug, Default)]
pub struct SentSlice<'a> {
    /// The parsed fields.
    pub slice: Loose<EndpointSlice<Text<'a>>>,
    raw: RawFields<'a>,
}

/// The raw JSON that [`SentSlice::no_op`] compares.
#[derive(Debug, Default)]
struct RawFields<'a> {
    managed_fields: Option<&'a str>,
    owner_references: Option<&'a str>,
    endpoints: Vec<EndpointText<'a>>,
    /// Top-level members except metadata and endpoints.
    members: Vec<&'a str>,
    /// Metadata members except annotations, managedFields, generation and resourceVersion.
    metadata: Vec<&'a str>,
}

/// Keeps one member more than the limit, so that a comparison can detect the overflow.
fn push_member<'a>(members: &mut Vec<&'a str>, member: &'a str) {
    if members.len() <= MAX_MEMBERS {
        members.push(member);
    }
}

impl<'a> SentSlice<'a> {
    /// Reads a slice. If `other` has the same endpoint at the same index, the endpoint is cloned instead of parsed.
    ///
    /// # Errors
    /// If the JSON is invalid.
    pub fn read(reader: &mut Reader<'a>, other: &Self) -> Result<Self> {
        let mut raw = RawFields::default();
        let slice = record(reader, |reader, slice: &mut EndpointSlice<_>, key| {
            let start = reader.key_offset();
            match key {
                "metadata" => slice.metadata = metadata(reader, &mut raw)?,
                "endpoints" => slice.endpoints = endpoints(reader, &mut raw.endpoints, other)?,
                "addressType" => slice.address_type = text(reader)?,
                "ports" => slice.ports = list(reader, MAX_PORTS, port)?,
                _ => reader.skip()?,
            }
            if !matches!(key, "metadata" | "endpoints") {
                push_member(&mut raw.members, reader.since(start));
            }
            Ok(())
        })?;
        Ok(Self { slice, raw })
    }

    /// The JSON of `metadata.managedFields`.
    pub(super) fn managed_fields(&self) -> Option<&'a str> {
        self.raw.managed_fields
    }

    /// The JSON of `metadata.ownerReferences`. Few reviews need it parsed.
    pub(super) fn owner_references(&self) -> Option<&'a str> {
        self.raw.owner_references
    }

    fn endpoints(&self) -> &[Loose<Endpoint<Text<'a>>>] {
        self.slice
            .get()
            .map_or(&[], |slice| slice.endpoints.items())
    }
}

fn metadata<'a>(
    reader: &mut Reader<'a>,
    raw: &mut RawFields<'a>,
) -> Result<Loose<Metadata<Text<'a>>>> {
    // If `metadata` appears twice, the last one wins.
    raw.managed_fields = None;
    raw.owner_references = None;
    record(reader, |reader, metadata: &mut Metadata<_>, key| {
        let start = reader.key_offset();
        match key {
            "managedFields" => raw.managed_fields = raw_value(reader)?,
            "ownerReferences" => raw.owner_references = raw_value(reader)?,
            "annotations" => metadata.annotations = pairs(reader)?,
            "resourceVersion" => metadata.resource_version = text(reader)?,
            "name" => metadata.name = text(reader)?,
            "namespace" => metadata.namespace = text(reader)?,
            "uid" => metadata.uid = text(reader)?,
            "creationTimestamp" => metadata.creation_timestamp = text(reader)?,
            "deletionTimestamp" => metadata.deletion_timestamp = text(reader)?,
            "labels" => metadata.labels = pairs(reader)?,
            _ => reader.skip()?,
        }
        // These may differ in a write that changes nothing. `no_op` compares the first two by their own rules.
        let may_change = [
            "managedFields",
            "annotations",
            "resourceVersion",
            "generation",
        ];
        if !may_change.contains(&key) {
            push_member(&mut raw.metadata, reader.since(start));
        }
        Ok(())
    })
}

type Endpoints<'a> = Loose<Vec<Loose<Endpoint<Text<'a>>>>>;

fn endpoints<'a>(
    reader: &mut Reader<'a>,
    parts: &mut Vec<EndpointText<'a>>,
    other: &SentSlice<'a>,
) -> Result<Endpoints<'a>> {
    // If `endpoints` appears twice, the last one wins.
    parts.clear();
    let mut conditions = LastConditions::default();
    list(reader, MAX_ENDPOINTS, |reader| {
        let index = parts.len();
        let peer = other.endpoints().get(index).and_then(Loose::get);
        let peer = peer.zip(other.raw.endpoints.get(index));
        endpoint(reader, parts, peer, &mut conditions)
    })
}

fn port<'a>(reader: &mut Reader<'a>) -> Result<Loose<Port<Text<'a>>>> {
    wire_record!(reader, Port<_>, {
        "name" => name = text,
        "protocol" => protocol = text,
        "port" => port = integer,
    })
}

#[cfg(test)]
mod tests;
