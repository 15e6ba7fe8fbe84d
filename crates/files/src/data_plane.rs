//! The objects in files that show which data plane a cluster has, and how it is configured.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

/// The name of Cilium's ConfigMap.
pub const CILIUM_CONFIG: &str = "cilium-config";

/// The objects as JSON, by kind, namespace and name. Of several copies, the last counts.
#[derive(Debug, Clone, Default)]
pub struct DataPlaneObjects(BTreeMap<(String, String, String), Value>);

impl DataPlaneObjects {
    /// Whether an object of this `kind` belongs here.
    pub(super) fn wants(kind: &str, fields: &Map<String, Value>) -> bool {
        match kind {
            "DaemonSet" | "CiliumNodeConfig" | "FelixConfiguration" => true,
            "ConfigMap" => fields
                .get("metadata")
                .is_some_and(|metadata| metadata["name"] == CILIUM_CONFIG),
            _ => false,
        }
    }

    pub(super) fn of(kind: String, object: Value) -> Self {
        let text = |key| object["metadata"][key].as_str().unwrap_or_default();
        let key = (kind, text("namespace").into(), text("name").into());
        Self([(key, object)].into())
    }

    pub(super) fn extend(&mut self, later: Self) {
        self.0.extend(later.0);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The objects of one kind, in `namespace` or else in all.
    pub fn list(&self, kind: &str, namespace: Option<&str>) -> Vec<Value> {
        let mut objects = Vec::new();
        for ((its_kind, its_namespace, _), object) in &self.0 {
            if its_kind == kind && namespace.is_none_or(|wanted| wanted == its_namespace) {
                objects.push(object.clone());
            }
        }
        objects
    }
}
