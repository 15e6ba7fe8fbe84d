//! A model of the EndpointSlice controller: `reconcileByPortMapping` and `finalize` of k8s.io/endpointslice, for one
//! Service whose pods all have the same ports.
//!
//! The real controller iterates in Go's map order; this model sorts by name.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;

use serde_json::json;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::parse::loose::{FirstItem, Loose};
use zonewise_hints::cluster::parse::wire;
use zonewise_hints::cluster::records::slice::SERVICE_NAME_LABEL;

pub(crate) const NAMESPACE: &str = "simulated";
pub(crate) const SERVICE: &str = "web";
pub(crate) const CALLER: &str = "frontend";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SliceEndpoint {
    /// The pod's name, also used as its uid.
    pub pod: String,
    pub ip: Ipv4Addr,
    pub node: String,
    pub zone: String,
    /// Zone names.
    pub hints: Vec<Arc<str>>,
}

impl SliceEndpoint {
    fn to_wire(&self) -> wire::Endpoint<Box<str>> {
        let names = self
            .hints
            .iter()
            .map(|zone| Loose::Value(wire::HintName { name: text(zone) }));
        let hints = wire::Hints {
            for_zones: Loose::Value(names.collect()),
            for_nodes: Loose::Absent,
        };
        let mut addresses = FirstItem::default();
        addresses.extend([text(&self.ip.to_string())]);
        wire::Endpoint {
            addresses: Loose::Value(addresses),
            target_ref: Loose::Value(wire::TargetRef {
                name: text(&self.pod),
                uid: text(&self.pod),
            }),
            node_name: text(&self.node),
            zone: text(&self.zone),
            hints: if self.hints.is_empty() {
                Loose::Absent
            } else {
                Loose::Value(hints)
            },
            // An endpoint without conditions is ready.
            ..Default::default()
        }
    }
}

fn text(text: &str) -> Loose<Box<str>> {
    Loose::Value(text.into())
}

pub(crate) fn to_wire(
    service: &str,
    name: &str,
    endpoints: &[SliceEndpoint],
    weights: Option<&StoredWeights>,
) -> wire::EndpointSlice<Box<str>> {
    let pairs = |json| Loose::Value(serde_json::from_value(json).expect("it is an object"));
    let annotations = match weights {
        Some(_) => {
            let mut stored = BTreeMap::from(StoredWeights::annotations(weights));
            stored.retain(|_, value| value.is_some());
            pairs(json!(stored))
        }
        None => Loose::Absent,
    };
    let endpoints = endpoints.iter().map(SliceEndpoint::to_wire);
    wire::EndpointSlice {
        metadata: Loose::Value(wire::Metadata {
            name: text(name),
            namespace: text(NAMESPACE),
            labels: pairs(json!({SERVICE_NAME_LABEL: service})),
            annotations,
            ..Default::default()
        }),
        address_type: text("IPv4"),
        endpoints: Loose::Value(endpoints.map(Loose::Value).collect()),
        ports: Loose::Value(vec![Loose::Value(wire::Port {
            name: text("http"),
            port: Loose::Value(8080),
            ..Default::default()
        })]),
    }
}

/// Slices by name.
pub(crate) type SliceMap = BTreeMap<String, Vec<SliceEndpoint>>;

/// The controller's writes. The controller drops all hints from a slice that it writes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct SliceChanges {
    /// New slices have no name yet.
    pub create: Vec<Vec<SliceEndpoint>>,
    pub update: SliceMap,
    pub delete: BTreeSet<String>,
}

/// Computes the writes that make the `stored` slices hold the `desired` endpoints, at most `max` per slice.
pub(crate) fn reconcile(
    stored: &SliceMap,
    desired: Vec<SliceEndpoint>,
    max: usize,
) -> SliceChanges {
    let mut desired: BTreeMap<String, SliceEndpoint> = desired
        .into_iter()
        .map(|endpoint| (endpoint.pod.clone(), endpoint))
        .collect();
    let mut changes = SliceChanges::default();
    // 1. Remove the endpoints that are gone. Those that remain in `desired` are in no slice yet.
    let mut unchanged = BTreeSet::new();
    for (name, endpoints) in stored {
        let mut kept = Vec::new();
        for endpoint in endpoints {
            if let Some(wanted) = desired.remove(&endpoint.pod) {
                kept.push(wanted);
            }
        }
        if kept.len() == endpoints.len() {
            unchanged.insert(name.as_str());
        } else if kept.is_empty() {
            changes.delete.insert(name.clone());
        } else {
            changes.update.insert(name.clone(), kept);
        }
    }
    // 2. Fill the slices that are written anyway.
    let mut new: Vec<SliceEndpoint> = desired.into_values().collect();
    fill_changed(&mut changes.update, &mut new, max);

    // 3. Put the rest into an unchanged slice that takes all of them, or else into new slices.
    while !new.is_empty() {
        if let Some(name) = best_fit(stored, &unchanged, new.len(), max) {
            unchanged.remove(name);
            let mut filled = unhinted(&stored[name]);
            filled.append(&mut new);
            changes.update.insert(name.to_owned(), filled);
        } else {
            let created = new.drain(..max.min(new.len())).collect();
            changes.create.push(created);
        }
    }
    reuse_deleted(&mut changes);
    changes
}

/// Fills the fullest slices first.
fn fill_changed(changed: &mut SliceMap, new: &mut Vec<SliceEndpoint>, max: usize) {
    let mut fullest: Vec<&mut Vec<SliceEndpoint>> = changed.values_mut().collect();
    fullest.sort_by_key(|endpoints| std::cmp::Reverse(endpoints.len()));
    for endpoints in fullest {
        let free = max.saturating_sub(endpoints.len()).min(new.len());
        endpoints.extend(new.drain(..free));
    }
}

/// The fullest unchanged slice that can take all `new` endpoints.
fn best_fit<'a>(
    stored: &SliceMap,
    unchanged: &BTreeSet<&'a str>,
    new: usize,
    max: usize,
) -> Option<&'a str> {
    // As in Kubernetes, enough endpoints for a full slice go into a new one.
    if new >= max {
        return None;
    }
    let size = |name: &&str| stored[*name].len();
    let fitting = unchanged
        .iter()
        .copied()
        .filter(|name| size(name) + new <= max);
    // On a tie, this takes the first name.
    fitting.min_by_key(|name| max - size(name))
}

fn unhinted(endpoints: &[SliceEndpoint]) -> Vec<SliceEndpoint> {
    let unhinted = |endpoint: &SliceEndpoint| SliceEndpoint {
        hints: Vec::new(),
        ..endpoint.clone()
    };
    endpoints.iter().map(unhinted).collect()
}

/// The controller merges a delete and a create into one update.
fn reuse_deleted(changes: &mut SliceChanges) {
    while !changes.create.is_empty()
        && let Some(name) = changes.delete.pop_first()
    {
        let endpoints = changes.create.pop().expect("there is one to create");
        changes.update.insert(name, endpoints);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn endpoint(pod: u8) -> SliceEndpoint {
        SliceEndpoint {
            pod: format!("p{pod}"),
            ip: Ipv4Addr::new(10, 0, 0, pod),
            node: "n1".into(),
            zone: "zone-a".into(),
            hints: vec!["zone-a".into()],
        }
    }

    fn pods(endpoints: &[SliceEndpoint]) -> Vec<&str> {
        endpoints.iter().map(|e| e.pod.as_str()).collect()
    }

    fn stored(slices: &[&[u8]]) -> SliceMap {
        let slices = slices.iter().zip(1..);
        slices
            .map(|(pods, i)| (format!("s{i}"), pods.iter().map(|&p| endpoint(p)).collect()))
            .collect()
    }

    fn reconciled(slices: &[&[u8]], desired: &[u8]) -> SliceChanges {
        let desired = desired.iter().map(|&p| unhinted(&[endpoint(p)]).remove(0));
        reconcile(&stored(slices), desired.collect(), 3)
    }

    #[test]
    fn unchanged_pods_cause_no_writes() {
        assert_eq!(reconciled(&[&[1, 2]], &[1, 2]), SliceChanges::default());
    }

    #[test]
    fn a_slice_that_lost_a_pod_gets_the_new_one_and_loses_its_hints() {
        let changes = reconciled(&[&[1, 2, 3], &[4]], &[1, 3, 4, 5]);
        assert_eq!(pods(&changes.update["s1"]), ["p1", "p3", "p5"]);
        assert_eq!(changes.update.len(), 1);
        assert!(changes.update["s1"].iter().all(|e| e.hints.is_empty()));
    }

    #[test]
    fn new_pods_go_to_the_fullest_slice_that_fits_them_or_to_a_new_slice() {
        let changes = reconciled(&[&[1], &[2, 3]], &[1, 2, 3, 4]);
        assert_eq!(pods(&changes.update["s2"]), ["p2", "p3", "p4"]);
        assert!(changes.update["s2"].iter().all(|e| e.hints.is_empty()));
        let changes = reconciled(&[&[1, 2], &[3, 4]], &[1, 2, 3, 4, 5, 6]);
        assert_eq!(pods(&changes.create[0]), ["p5", "p6"]);
    }

    #[test]
    fn an_emptied_slice_is_deleted_or_reused() {
        let changes = reconciled(&[&[1], &[2]], &[2]);
        assert_eq!(changes.delete, BTreeSet::from(["s1".to_owned()]));
        let changes = reconciled(&[&[1], &[2, 3, 4]], &[2, 3, 4, 5]);
        assert_eq!(pods(&changes.update["s1"]), ["p5"]);
        assert!(changes.delete.is_empty() && changes.create.is_empty());
    }
}
