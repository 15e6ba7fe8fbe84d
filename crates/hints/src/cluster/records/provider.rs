//! Which cloud runs the nodes, from their `spec.providerID`. It sets the default price, and no decision reads it.

use serde::Deserialize;

use crate::cluster::parse::loose::{Field, Loose, Shape};
use crate::cluster::parse::wire::{Metadata, Node, NodeSpec, NodeStatus, Taint, Wire};

/// Whoever runs a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Provider {
    Azure,
    Google,
    Aws,
    /// One whose prices zonewise does not know.
    Other,
}

impl Provider {
    /// Reads an ID such as `aws:///eu-west-1a/i-0123`. `None` if it is empty.
    fn of(id: &str) -> Option<Self> {
        match id.split_once("://") {
            Some(("aws", _)) => Some(Self::Aws),
            Some(("gce", _)) => Some(Self::Google),
            Some(("azure", _)) => Some(Self::Azure),
            _ if id.is_empty() => None,
            _ => Some(Self::Other),
        }
    }

    /// The provider of the most nodes. On a tie, it is the one with the higher price.
    pub(in crate::cluster) fn of_most(nodes: impl Iterator<Item = Self>) -> Option<Self> {
        let mut all: Vec<Self> = nodes.collect();
        all.sort_unstable();
        // Of equal maximums, `max_by_key` returns the last, which is the later variant.
        let most = all.chunk_by(PartialEq::eq).max_by_key(|same| same.len())?;
        Some(most[0])
    }
}

/// A [`Node`] with its provider.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(from = "Fields")]
pub struct HostedNode {
    pub(in crate::cluster) node: Node<Box<str>>,
    pub(in crate::cluster) provider: Option<Provider>,
}

/// The fields of [`Node`]. `#[serde(flatten)]` would hold each Node's images in memory.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Fields {
    metadata: Loose<Metadata<Box<str>>>,
    spec: Loose<Spec>,
    status: Loose<NodeStatus<Box<str>>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Spec {
    taints: Loose<Vec<Loose<Taint<Box<str>>>>>,
    unschedulable: Loose<bool>,
    #[serde(rename = "providerID")]
    provider_id: Loose<Box<str>>,
}

impl Field for Spec {
    const SHAPE: Shape = Shape::Map;
}

impl From<Fields> for HostedNode {
    fn from(fields: Fields) -> Self {
        let id = fields.spec.get().and_then(|spec| spec.provider_id.text());
        let provider = id.and_then(Provider::of);
        let spec = match fields.spec {
            Loose::Absent => Loose::Absent,
            Loose::Malformed => Loose::Malformed,
            Loose::Value(spec) => Loose::Value(NodeSpec {
                taints: spec.taints,
                unschedulable: spec.unschedulable,
            }),
        };
        let node = Node {
            metadata: fields.metadata,
            spec,
            status: fields.status,
        };
        Self { node, provider }
    }
}

impl Field for HostedNode {
    const SHAPE: Shape = Shape::Map;

    fn malformed(&self, path: &'static str) -> Option<&'static str> {
        self.node.malformed(path)
    }
}

impl Wire for HostedNode {
    type Text = Box<str>;
    const GROUP: &'static str = Node::<Box<str>>::GROUP;
    const KIND: &'static str = Node::<Box<str>>::KIND;
    const PLURAL: &'static str = Node::<Box<str>>::PLURAL;

    fn metadata(&self) -> Option<&Metadata<Box<str>>> {
        self.node.metadata()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_provider_changes_no_other_field_of_a_node() {
        for (spec, provider) in [
            (
                r#"{"providerID":"gce://p/z/n","unschedulable":true,"taints":[{"key":"a"}]}"#,
                Some(Provider::Google),
            ),
            (r#"{"providerID":"awsome://n"}"#, Some(Provider::Other)),
            (r#"{"providerID":["aws://"],"taints":3}"#, None),
            (r#"{"providerID":""}"#, None),
            ("7", None),
            ("null", None),
        ] {
            let json = format!(r#"{{"metadata":{{"name":"n"}},"spec":{spec},"status":{{}}}}"#);
            let hosted: HostedNode = serde_json::from_str(&json).unwrap();
            assert_eq!(hosted.node, serde_json::from_str(&json).unwrap());
            assert_eq!(hosted.provider, provider, "{spec}");
        }
    }
}
