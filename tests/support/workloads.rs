//! Made-up Services with their pods, samples and slices, for `zonewise recommend`.

use serde_json::{Value, json};

use crate::builders::{Build as _, endpoint, node, service, slice};
use crate::cluster::ZONES;

pub const SPREAD: &str = "zonewise.dev/spread";
pub const SAFETY_NET: &str = "zonewise.dev/safety-net";
pub const TOPOLOGY_MODE: &str = "service.kubernetes.io/topology-mode";

const STORED_AT: &str = "2026-01-01T00:00:00Z";

/// A Service whose pods have a limit of one core.
#[derive(Debug, Clone)]
pub struct Workload {
    pub service: Value,
    /// The zone and the millicores of each pod.
    pub pods: Vec<(&'static str, u32)>,
    /// The zones that each pod serves. It is empty without hints.
    pub hints: Vec<Vec<String>>,
    /// Those of each slice.
    pub annotations: Value,
    /// The readiness probe of each pod, or null. By default, it is on another port. So it shows
    /// HTTP/1.1 beside the name of the port, but not that the pod listens.
    pub probe: Value,
}

impl Workload {
    /// A Service `namespace/name` without hints, so all pods use the same CPU.
    pub fn new(key: &str, pods: [usize; 3], millicores: u32) -> Self {
        let (namespace, name) = key.split_once('/').unwrap();
        let zones = ZONES.into_iter().zip(pods);
        let pods = zones.flat_map(|(zone, count)| vec![(zone, millicores); count]);
        Self {
            service: service(name).in_namespace(namespace),
            pods: pods.collect(),
            hints: Vec::new(),
            annotations: json!({}),
            probe: json!({"httpGet": {"port": 9090}}),
        }
    }

    pub fn namespace(&self) -> &str {
        self.service["metadata"]["namespace"].as_str().unwrap()
    }

    pub fn name(&self) -> &str {
        self.service["metadata"]["name"].as_str().unwrap()
    }

    pub fn key(&self) -> String {
        format!("{}/{}", self.namespace(), self.name())
    }

    pub fn annotated(mut self, key: &str, value: &str) -> Self {
        self.service = self.service.annotated(key, value);
        self
    }

    /// Its pods show neither that they listen, nor their protocol.
    pub fn without_probe(mut self) -> Self {
        self.probe = Value::Null;
        self
    }

    /// Applies a merge patch to the Service.
    pub fn merged(mut self, patch: &Value) -> Self {
        self.service = self.service.merged(patch);
        self
    }

    /// With the field, and the hints that Kubernetes writes for it.
    pub fn in_same_zone(mut self) -> Self {
        self.service = self.service.distribution("PreferSameZone");
        self.hint_own_zones();
        self
    }

    pub fn hint_own_zones(&mut self) {
        let own = self.pods.iter().map(|(zone, _)| vec![(*zone).to_owned()]);
        self.hints = own.collect();
    }

    /// Every pod serves every zone. Beside a stored value, such hints rule out a safe start.
    pub fn with_even_hints(mut self) -> Self {
        self.hints = vec![ZONES.map(str::to_owned).to_vec(); self.pods.len()];
        self
    }

    /// With what the leader stores on the slices, such as `zone-a=1.0` and `spread=66`.
    pub fn storing(mut self, weights: &str, tuning: &str) -> Self {
        self.annotations = json!({
            "zonewise.dev/weights": format!("{STORED_AT} {weights}"),
            "zonewise.dev/tuning": format!("{STORED_AT} {tuning}"),
        });
        self
    }

    /// Takes the hints of its own slices among `slices`, which are in the order of their names.
    pub fn take_hints(&mut self, slices: &[Value]) {
        let is_own = |it: &&Value| {
            it["metadata"]["namespace"] == self.namespace()
                && it["metadata"]["labels"]["kubernetes.io/service-name"] == self.name()
        };
        let own = slices.iter().filter(is_own);
        let endpoints = own.flat_map(|it| it["endpoints"].as_array().unwrap());
        let zones = |endpoint: &Value| {
            let hints = endpoint["hints"]["forZones"].as_array();
            let names = hints.into_iter().flatten().map(|it| it["name"].as_str());
            names.map(|it| it.unwrap().to_owned()).collect()
        };
        self.hints = endpoints.map(zones).collect();
    }

    pub fn objects(&self) -> Vec<Value> {
        let (namespace, name) = (self.namespace(), self.name());
        let mut objects = vec![self.service.clone()];
        let mut endpoints = Vec::new();
        for (index, (zone, millicores)) in self.pods.iter().enumerate() {
            let pod = format!("{name}-p{index}");
            let metadata = json!({"name": pod, "namespace": namespace});
            let usage = json!({"name": "app", "usage": {"cpu": format!("{millicores}m")}});
            objects.push(json!({
                "kind": "PodMetrics", "metadata": metadata, "containers": [usage],
                "timestamp": "2026-01-01T01:00:00Z", "window": "15s",
            }));
            let mut container = json!({"name": "app", "resources": {"limits": {"cpu": "1"}}});
            container["readinessProbe"] = self.probe.clone();
            let spec = json!({"containers": [container]});
            objects.push(json!({"kind": "Pod", "metadata": metadata, "spec": spec}));

            let address = format!("10.1.{}.{}", index / 200, index % 200 + 1);
            let mut endpoint = endpoint(address).in_zone(zone).of_pod(pod);
            if let Some(zones) = self.hints.get(index).filter(|it| !it.is_empty()) {
                endpoint = endpoint.hinted(zones);
            }
            endpoints.push(endpoint);
        }
        for (index, part) in endpoints.chunks(100).enumerate() {
            let slice = slice(format!("{name}-{index}"), name, part.to_vec());
            let slice = slice.in_namespace(namespace).by_controller();
            objects.push(slice.annotations(&self.annotations));
        }
        objects
    }
}

/// One node in each zone, with these cores.
pub fn nodes(cores: [u32; 3]) -> Vec<Value> {
    let zones = ZONES.into_iter().zip(cores);
    let nodes = zones.map(|(zone, cores)| node(format!("node-{zone}"), zone, cores));
    nodes.collect()
}

/// The `others` and the objects of the `workloads`, as a file for `-f`.
pub fn dump(others: &[Value], workloads: &[Workload]) -> String {
    let mut items = others.to_vec();
    items.extend(workloads.iter().flat_map(Workload::objects));
    crate::dumps::list("List", &items).to_string()
}
