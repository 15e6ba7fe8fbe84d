//! Objects as compact JSON, which takes a tenth of the memory of a tree of values.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

#[derive(Debug)]
pub(super) struct Packed(Box<str>);

impl Packed {
    pub fn of(object: &impl Serialize) -> Self {
        let json = serde_json::to_string(object).expect("a parsed object is valid JSON");
        // Shrinking the string in place would leave a hole in the heap after each object.
        Self(json.as_str().into())
    }

    /// YAML and JSON have the same limit on nesting, so whatever was packed can be parsed again.
    pub fn unpack<T: DeserializeOwned>(&self) -> T {
        serde_json::from_str(&self.0).expect("a packed object is valid JSON")
    }
}

/// Services and EndpointSlices, by `namespace/name`.
#[derive(Debug, Default)]
pub struct PackedObjects {
    pub(super) services: BTreeMap<String, Packed>,
    pub(super) slices: BTreeMap<String, Packed>,
}

impl PackedObjects {
    pub fn service(&self, name: &str) -> Option<Value> {
        self.services.get(name).map(Packed::unpack)
    }

    pub fn slice(&self, namespace: &str, name: &str) -> Option<Value> {
        let packed = self.slices.get(&format!("{namespace}/{name}"));
        packed.map(Packed::unpack)
    }
}
