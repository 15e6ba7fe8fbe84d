//! Checks that the version of the API server supports the features that zonewise needs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Deserialize;
use zonewise_client::api::loader::Listed;
use zonewise_hints::planner::capacity::ZONE_LABEL;

use super::opt_ins::ANNOTATE;
use super::report::{Finding, failure, ok, warning};

/// Major and minor version of a Kubernetes component.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Version(u32, u32);

/// The version in which match conditions became generally available.
const MATCH_CONDITIONS: Version = Version(1, 30);

/// From this version, the API server keeps `spec.trafficDistribution` and kube-proxy follows hints for Services that
/// set it.
pub(crate) const TRAFFIC_DISTRIBUTION: Version = Version(1, 31);

/// From this version, the API server accepts `PreferSameZone` and `PreferSameNode` by default.
pub(crate) const PREFER_SAME: Version = Version(1, 34);

impl Version {
    /// Parses a version such as `v1.37.2` or `1.30+`. Returns `None` for 0.0, which unversioned builds report.
    pub(crate) fn read(text: &str) -> Option<Self> {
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

pub(super) fn api_server(git_version: &str, server: impl fmt::Display) -> Finding {
    let message = format!("{git_version} at {server}");
    match Version::read(git_version) {
        Some(version) if version < MATCH_CONDITIONS => failure(
            format!("{message}, which is too old: match conditions need {MATCH_CONDITIONS}"),
            "upgrade the cluster: without match conditions the API server calls zonewise for its own slices too",
        ),
        _ => ok(format!(
            "{message}; zonewise needs {MATCH_CONDITIONS} or newer for match conditions"
        )),
    }
}

/// The version of a Node's kubelet. Parses little else, because a whole Node is large.
///
/// A node without a zone follows no hints, so its version does not count. The virtual node of AKS
/// has no zone, and reports 1.25 in a cluster of any version.
pub(crate) fn kubelet(node: &Listed) -> Option<Version> {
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

/// Checks which values of `trafficDistribution` the API server keeps.
pub(super) fn skew(server: Option<Version>, kubelets: &BTreeSet<Version>) -> Finding {
    let Some(server) = server else {
        return ok("the API server reports its version in an unknown format");
    };
    if server < TRAFFIC_DISTRIBUTION {
        let message = "drops spec.trafficDistribution unless a feature gate is on";
        return warning(format!("API server {server} {message}"), ANNOTATE);
    }
    let server = if server < PREFER_SAME {
        format!(
            "{server} (trafficDistribution: use PreferClose; PreferSameZone needs {PREFER_SAME})"
        )
    } else {
        server.to_string()
    };
    if kubelets.is_empty() {
        return ok(format!(
            "API server {server}; no node with a zone reports its version"
        ));
    }
    let nodes: Vec<String> = kubelets.iter().map(ToString::to_string).collect();
    ok(format!("API server {server}, nodes {}", nodes.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::report::Status;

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

    #[test]
    fn an_api_server_without_match_conditions_is_a_failure() {
        let status = |version| api_server(version, "https://x").status;
        assert_eq!(status("v1.29.9"), Status::Failure);
        assert_eq!(status("v1.30.0"), Status::Ok);
    }

    #[test]
    fn an_api_server_without_prefer_same_zone_gets_the_older_name() {
        let message = |server| skew(Some(version(server)), &[version("1.33")].into()).message;
        assert_eq!(
            message("1.33"),
            "API server 1.33 (trafficDistribution: use PreferClose; PreferSameZone needs 1.34), nodes 1.33"
        );
        assert_eq!(message("1.34"), "API server 1.34, nodes 1.33");
    }

    #[test]
    fn an_api_server_that_drops_traffic_distribution_is_a_warning() {
        let status = |server| skew(Some(version(server)), &BTreeSet::new()).status;
        assert_eq!(status("1.30"), Status::Warning);
        assert_eq!(status("1.31"), Status::Ok);
    }
}
