//! Stands in for the Nodes, if a user may not list them. The slices show the zones, but not their
//! sizes, so the zones count as equal.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use serde_json::json;
use zonewise_hints::cluster::store::{Resource, Writer};
use zonewise_hints::planner::capacity::ZONE_LABEL;

/// The CPU of each zone. It is so much that no node limits a pod.
const MILLICORES: usize = 100_000_000;

/// The names of the nodes in each zone that a slice has named.
#[derive(Default)]
pub(super) struct SeenZones(BTreeMap<String, BTreeSet<String>>);

impl SeenZones {
    pub(super) fn add(&mut self, slice: EndpointSlice) {
        for endpoint in slice.endpoints {
            let hints = endpoint.hints.and_then(|it| it.for_zones);
            for hinted in hints.into_iter().flatten() {
                self.0.entry(hinted.name).or_default();
            }
            if let Some(zone) = endpoint.zone {
                self.0.entry(zone).or_default().extend(endpoint.node_name);
            }
        }
    }

    /// Gives the cluster a Node for each of the names.
    pub(super) fn store(mut self, writer: &mut Writer) {
        // That the pods run in one zone says nothing about the cluster.
        for unseen in ["other-zones", "more-zones"] {
            if self.0.len() < 2 {
                self.0.entry(unseen.into()).or_default();
            }
        }
        let now = Timestamp::now();
        writer.begin(Resource::Nodes);
        for (zone, mut nodes) in self.0 {
            if nodes.is_empty() {
                nodes.insert(zone.clone());
            }
            for (index, name) in nodes.iter().enumerate() {
                let cpu = (MILLICORES + index) / nodes.len();
                let node = json!({
                    "metadata": {"name": name, "labels": {ZONE_LABEL: zone}},
                    "status": {
                        "allocatable": {"cpu": format!("{cpu}m")},
                        "conditions": [{"type": "Ready", "status": "True"}],
                    },
                });
                let node = serde_json::from_str(&node.to_string());
                writer.apply_node(&node.unwrap_or_default(), now);
            }
        }
        writer.finish(Resource::Nodes, now);
    }
}
