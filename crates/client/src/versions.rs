//! The versions of Kubernetes' components, and those that brought a feature.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use zonewise_hints::planner::capacity::ZONE_LABEL;

use crate::api::loader::Listed;

/// Major and minor version of a Kubernetes component.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version(u32, u32);

/// The version in which match conditions became generally available.
pub const MATCH_CONDITIONS: Version = Version(1, 30);

/// From this version, the API server keeps `spec.trafficDistribution` and kube-proxy follows hints for Services that
/// set it.
pub const TRAFFIC_DISTRIBUTION: Version = Version(1, 31);

/// From this version, the API server accepts `PreferSameZone` and `PreferSameNode` by default.
pub const PREFER_SAME: Version = Version(1, 34);

impl Version {
    /// Parses a version such as `v1.37.2` or `1.30+`. Returns `None` for 0.0, which unversioned builds report.
    pub fn read(text: &str) -> Option<Self> {
        let mut parts = text.trim_start_matches('v').split('.');
        let mut number = || {
            let part = parts.next()?;
            let end = part.find(|c: char| !c.is_ascii_digit());
            part[..end.unwrap_or(part.len())].parse().ok()
        };
        let major = number()?;
        let minor = number()?;
        if major == 0 {
            return None;
        }
        Some(Self(major, minor))
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.0, self.1)
    }
}

/// The version of a Node's kubelet. Parses little else, because a whole Node is large.
///
/// A node without a zone follows no hints, so its version does not count. The virtual node of AKS
/// has no zone, and reports 1.25 in a cluster of any version.
pub fn kubelet(node: &Listed) -> Option<Version> {
    #[derive(Default, Deserialize)]
    struct Node {
        metadata: Metadata,
        status: Status,
    }
    #[derive(Default, Deserialize)]
    struct Metadata {
        labels: BTreeMap<String, String>,
    }
    #[derive(Default, Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Status {
        node_info: Info,
    }
    #[derive(Default, Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Info {
        kubelet_version: String,
    }
    let node: Node = node.read();
    if node.metadata.labels.get(ZONE_LABEL)?.is_empty() {
        return None;
    }
    Version::read(&node.status.node_info.kubelet_version)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(text: &str) -> Version {
        Version::read(text).unwrap()
    }

    #[test]
    fn versions_are_read_as_vendors_write_them() {
        for text in ["v1.30.2", "1.30+", "v1.30.2-eks-1234", "v1.30"] {
            assert_eq!(version(text), MATCH_CONDITIONS, "{text}");
        }
        for unknown in ["unknown", "v0.0.0-master+$Format:%H$", "1"] {
            assert_eq!(Version::read(unknown), None, "{unknown}");
        }
        assert!(version("v1.9.0") < version("v1.10.0"));
    }
}
