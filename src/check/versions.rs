//! Checks that the version of the API server supports the features that zonewise needs.

use std::collections::BTreeSet;
use std::fmt;

use zonewise_client::finding::{Finding, failure, ok, warning};
use zonewise_client::versions::{MATCH_CONDITIONS, PREFER_SAME, TRAFFIC_DISTRIBUTION, Version};

use super::opt_ins::ASK_RECOMMEND;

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

/// Checks which values of `trafficDistribution` the API server keeps.
pub(super) fn skew(server: Option<Version>, kubelets: &BTreeSet<Version>) -> Finding {
    let Some(server) = server else {
        return ok("the API server reports its version in an unknown format");
    };
    if server < TRAFFIC_DISTRIBUTION {
        let message = "drops spec.trafficDistribution unless a feature gate is on";
        return warning(format!("API server {server} {message}"), ASK_RECOMMEND);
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
    use zonewise_client::finding::Status;

    use super::*;

    fn version(text: &str) -> Version {
        Version::read(text).unwrap()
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
