//! The slices of a Service after the decision.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use zonewise_files::typed_slice;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::wire::Endpoint;
use zonewise_hints::cluster::records::slice::{EndpointRecord, SliceRecord};
use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::decide::Decision;
use zonewise_hints::patch::patch;

use crate::input::source::slice_name;

/// A slice after the decision.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SliceReport {
    /// The slice's `metadata.name`.
    pub name: String,
    /// In slice order.
    pub endpoints: Vec<EndpointReport>,
    /// The JSON patch that applies the decision; null without the source objects.
    pub patch: Value,
}

/// An endpoint after the decision.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EndpointReport {
    /// The first of its `addresses`.
    pub address: String,
    /// The endpoint's `zone` field.
    pub zone: Option<String>,
    /// The `ready` condition.
    pub ready: bool,
    /// The zones in `hints.forZones`.
    pub hints: Vec<String>,
}

impl SliceReport {
    /// Reports a cached slice. A zone without capacity has no name here, because the cache keeps only its hash.
    pub(crate) fn cached(slice: &SliceRecord, capacity: &MeasuredCapacity) -> Self {
        let name = |zone: &NameHash| match capacity.zone_number(*zone) {
            Some(number) => capacity.capacity.zones[usize::from(number)]
                .name
                .to_string(),
            None => "(no capacity)".to_owned(),
        };
        let endpoint = |endpoint: &EndpointRecord| EndpointReport {
            address: endpoint.address.to_string(),
            zone: endpoint.zone.as_ref().map(name),
            ready: endpoint.is_ready(),
            hints: endpoint.hints.zones().iter().map(name).collect(),
        };
        Self {
            name: slice.name.to_string(),
            endpoints: slice.endpoints.iter().map(endpoint).collect(),
            patch: Value::Null,
        }
    }

    /// Applies `decision` to `slice`, or else the hints that Kubernetes writes.
    pub(crate) fn patched(slice: &mut Value, decision: Option<&Decision>) -> Self {
        let patch = patch_for(slice, decision).unwrap_or_default();
        if let Err(error) = json_patch::patch(slice, &patch) {
            tracing::error!(slice = slice_name(slice), %error, "applying the patch failed");
        }
        let typed = typed_slice(slice).unwrap_or_default();
        Self {
            name: slice_name(slice).to_owned(),
            endpoints: typed.endpoints().map(EndpointReport::new).collect(),
            patch: serde_json::to_value(&patch).unwrap_or_default(),
        }
    }
}

/// `None` if the slice is malformed, or the decision changes nothing.
fn patch_for(slice: &Value, decision: Option<&Decision>) -> Option<json_patch::Patch> {
    let typed = typed_slice(slice)?;
    if let Some(decision) = decision {
        let json = patch(decision, &typed, None, None).finish()?;
        return serde_json::from_slice(&json).ok();
    }

    // A malformed endpoint is skipped, but keeps its index.
    let mut operations = Vec::new();
    for (index, endpoint) in typed.endpoints.items().iter().enumerate() {
        if let Some(endpoint) = endpoint.get() {
            operations.extend(hint_own_zone(index, endpoint));
        }
    }
    serde_json::from_value(Value::Array(operations)).ok()
}

/// The patch operation, if one is needed. Unlike a [`Decision`], it can name a zone without capacity.
fn hint_own_zone(index: usize, endpoint: &Endpoint<Box<str>>) -> Option<Value> {
    let zone = if endpoint.is_ready() {
        endpoint.zone.text()
    } else {
        None
    };
    if endpoint.zone_hints().eq(zone) && !endpoint.has_node_hints() {
        return None;
    }

    let path = format!("/endpoints/{index}/hints");
    Some(match zone {
        Some(zone) => json!({"op": "add", "path": path, "value": {"forZones": [{"name": zone}]}}),
        None => json!({"op": "remove", "path": path}),
    })
}

impl EndpointReport {
    fn new(endpoint: &Endpoint<Box<str>>) -> Self {
        Self {
            address: endpoint.address().unwrap_or_default().to_owned(),
            zone: endpoint.zone.text().map(str::to_owned),
            ready: endpoint.is_ready(),
            hints: endpoint.zone_hints().map(str::to_owned).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kubernetes_hints_replace_node_hints_and_skip_malformed_endpoints() {
        let own = json!({"forZones": [{"name": "a"}]});
        let hints = json!({"forZones": [{"name": "a"}], "forNodes": [{"name": "n"}]});
        let mut slice = json!({"endpoints": [7, {"zone": "a", "hints": hints}]});
        SliceReport::patched(&mut slice, None);
        assert_eq!(
            slice,
            json!({"endpoints": [7, {"zone": "a", "hints": own}]})
        );
    }
}
