//! Nodes, Services, EndpointSlices and endpoints as JSON, for all tests, benchmarks and fuzz targets.
//!
//! A function gives a small valid object, and the methods of [`Build`] change it:
//! `slice("web-1", "web", [endpoint("10.0.0.1").in_zone("a").hinted(["b"])]).by_controller()`.
//!
//! Golden answers, fuzz corpora and benchmarks depend on every field, so add a method rather than a default.

use std::fmt::Display;

use serde_json::{Value, json};

pub const ZONE: &str = "topology.kubernetes.io/zone";
pub const TOPOLOGY_MODE: &str = "service.kubernetes.io/topology-mode";
pub const SERVICE_NAME: &str = "kubernetes.io/service-name";
pub const MANAGED_BY: &str = "endpointslice.kubernetes.io/managed-by";

/// A Ready node. `cpu` is a quantity, such as `4` or `"500m"`.
pub fn node(name: impl Display, zone: impl Display, cpu: impl Display) -> Value {
    zoneless_node(name, cpu).labelled(ZONE, zone.to_string())
}

pub fn zoneless_node(name: impl Display, cpu: impl Display) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": name.to_string()},
        "status": {"allocatable": {"cpu": cpu.to_string()}, "conditions": [{"type": "Ready", "status": "True"}]},
    })
}

/// A Service in the namespace `shop` that does not opt in.
pub fn service(name: impl Display) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name.to_string(), "namespace": "shop"},
        "spec": {"clusterIP": "10.96.0.1"},
    })
}

/// An IPv4 slice in the namespace `shop`, with the port `http`.
pub fn slice(
    name: impl Display,
    service: impl Display,
    endpoints: impl IntoIterator<Item = Value>,
) -> Value {
    let slice = json!({
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {"name": name.to_string(), "namespace": "shop", "labels": {SERVICE_NAME: service.to_string()}},
        "addressType": "IPv4",
        "ports": [{"name": "http", "protocol": "TCP", "port": 8080}],
    });
    slice.with("/endpoints", Value::from_iter(endpoints))
}

/// An endpoint without conditions, which counts as ready.
pub fn endpoint(address: impl Display) -> Value {
    json!({"addresses": [address.to_string()]})
}

/// The hints for these zones.
pub fn hints(zones: impl IntoIterator<Item: Display>) -> Value {
    json!({"forZones": names(zones)})
}

fn names(names: impl IntoIterator<Item: Display>) -> Value {
    let names = names.into_iter().map(|name| name.to_string());
    names.map(|name| json!({"name": name})).collect()
}

/// The field at a JSON pointer. Adds it, and the objects above it, if they are missing.
fn field<'a>(object: &'a mut Value, pointer: &str) -> &'a mut Value {
    let keys = pointer.split('/').skip(1);
    keys.fold(object, |parent, key| match parent {
        Value::Array(items) => &mut items[key.parse::<usize>().expect("an index")],
        _ => &mut parent[key.replace("~1", "/")],
    })
}

pub trait Build: Into<Value> {
    // === Any JSON ===

    /// Sets the field at a JSON pointer.
    fn with(self, pointer: &str, value: impl Into<Value>) -> Value {
        let mut object = self.into();
        *field(&mut object, pointer) = value.into();
        object
    }

    /// Like [`Self::with`], but `None` changes nothing.
    fn with_some(self, pointer: &str, value: Option<impl Into<Value>>) -> Value {
        match value {
            Some(value) => self.with(pointer, value),
            None => self.into(),
        }
    }

    /// Removes the field at a JSON pointer. Its parent must exist.
    fn without(self, pointer: &str) -> Value {
        let (mut object, (parent, key)) = (self.into(), pointer.rsplit_once('/').expect("a field"));
        let members = field(&mut object, parent).as_object_mut();
        members.expect("a parent").remove(&key.replace("~1", "/"));
        object
    }

    /// Applies a JSON merge patch, in which `null` removes a field.
    fn merged(self, patch: &Value) -> Value {
        let mut object = self.into();
        json_patch::merge(&mut object, patch);
        object
    }

    // === Any object ===

    /// Without `apiVersion` and `kind`, as in a list from an API server.
    fn list_item(self) -> Value {
        self.without("/apiVersion").without("/kind")
    }

    fn in_namespace(self, namespace: &str) -> Value {
        self.with("/metadata/namespace", namespace)
    }

    fn created(self, time: impl Display) -> Value {
        self.with("/metadata/creationTimestamp", time.to_string())
    }

    fn labelled(self, key: &str, value: impl Into<Value>) -> Value {
        let mut object = self.into();
        object["metadata"]["labels"][key] = value.into();
        object
    }

    fn annotated(self, key: &str, value: impl Into<Value>) -> Value {
        let mut object = self.into();
        object["metadata"]["annotations"][key] = value.into();
        object
    }

    /// Replaces all annotations.
    fn annotations(self, annotations: &Value) -> Value {
        self.with("/metadata/annotations", annotations.clone())
    }

    // === Nodes ===

    /// Sets the Ready condition: `True`, `False` or `Unknown`.
    fn readiness(self, status: impl Into<Value>) -> Value {
        self.with("/status/conditions/0/status", status)
    }

    // === Services ===

    fn mode(self, topology_mode: &str) -> Value {
        self.annotated(TOPOLOGY_MODE, topology_mode)
    }

    fn distribution(self, traffic_distribution: &str) -> Value {
        self.with("/spec/trafficDistribution", traffic_distribution)
    }

    fn headless(self) -> Value {
        self.with("/spec/clusterIP", "None")
    }

    // === Slices ===

    /// Marks the slice as written by Kubernetes' EndpointSlice controller.
    fn by_controller(self) -> Value {
        self.labelled(MANAGED_BY, "endpointslice-controller.k8s.io")
    }

    // === Endpoints ===

    fn in_zone(self, zone: impl Display) -> Value {
        self.with("/zone", zone.to_string())
    }

    fn on_node(self, node: impl Display) -> Value {
        self.with("/nodeName", node.to_string())
    }

    fn ready(self, is_ready: bool) -> Value {
        self.with("/conditions/ready", is_ready)
    }

    fn terminating(self, is_terminating: bool) -> Value {
        self.with("/conditions/terminating", is_terminating)
    }

    /// All three conditions of a healthy pod.
    fn running(self) -> Value {
        let serving = self.with("/conditions/serving", true);
        serving.ready(true).terminating(false)
    }

    fn of_pod(self, name: impl Display) -> Value {
        let pod = json!({"kind": "Pod", "name": name.to_string()});
        self.with("/targetRef", pod)
    }

    /// Replaces all hints.
    fn hinted(self, zones: impl IntoIterator<Item: Display>) -> Value {
        self.with("/hints", hints(zones))
    }

    /// Keeps the zone hints.
    fn hinted_for_nodes(self, nodes: impl IntoIterator<Item: Display>) -> Value {
        self.with("/hints/forNodes", names(nodes))
    }
}

impl Build for Value {}
