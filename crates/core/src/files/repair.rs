//! Handles values that occur in files, but never come from an API server: masked addresses and unquoted values.

use std::net::IpAddr;

use serde_json::Value;

use super::error::excerpt;
use super::warning::{Problem, Warning};
use crate::cluster::selector::is_subdomain;
use crate::cluster::store::Resource;

/// Separates a masked address from the identity of its endpoint.
const IDENTITY: &str = " #";

/// Corrects what has only one meaning, and returns the warnings.
pub(super) fn apply(resource: Resource, object: &mut Value) -> Vec<Warning> {
    let mut problems = unquoted(object);
    match resource {
        Resource::Nodes => quote_conditions(object),
        Resource::EndpointSlices => {
            let masked = distinguish_masked(object);
            problems.extend(masked.then(|| (Problem::Masked, String::new())));
        }
        Resource::Namespaces | Resource::Services => {}
    }
    let warning = |(problem, detail)| Warning::about(problem, resource, object, detail);
    problems.into_iter().map(warning).collect()
}

/// The address as the file has it. Reading adds a suffix to an address that is not an IP.
pub fn written_address(address: &str) -> &str {
    address
        .rsplit_once(IDENTITY)
        .map_or(address, |(written, _)| written)
}

/// Labels and annotations that are not strings. The API server rejects them, so they stay as they are.
fn unquoted(object: &Value) -> Vec<(Problem, String)> {
    let mut found = Vec::new();
    for (field, noun) in [("labels", "label"), ("annotations", "annotation")] {
        let pairs = object["metadata"][field].as_object().into_iter().flatten();
        let pairs = pairs.filter(|(_, value)| !value.is_string() && !value.is_null());
        found.extend(pairs.map(|(key, _)| (Problem::Unquoted, format!("{noun} {}", excerpt(key)))));
    }
    found
}

/// YAML reads `status: True` as a boolean, and a converter then writes `true` or `"true"`.
fn quote_conditions(node: &mut Value) {
    let conditions = node.pointer_mut("/status/conditions");
    for condition in conditions
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
    {
        let status = &condition["status"];
        let is_true = status
            .as_str()
            .is_some_and(|text| text.trim().eq_ignore_ascii_case("true"));
        if let Some(status) = status.as_bool().or(is_true.then_some(true)) {
            condition["status"] = if status { "True" } else { "False" }.into();
        }
    }
}

/// Endpoints with the same address count as one, and a support bundle replaces all addresses by the same text. This
/// adds the pod's name to such an address, or else the position of the endpoint. Returns whether it found one.
fn distinguish_masked(slice: &mut Value) -> bool {
    if !matches!(slice["addressType"].as_str(), Some("IPv4" | "IPv6")) {
        return false;
    }
    let name = slice["metadata"]["name"]
        .as_str()
        .unwrap_or_default()
        .to_owned();
    let endpoints = slice.get_mut("endpoints").and_then(Value::as_array_mut);
    let mut found = false;
    for (index, endpoint) in endpoints.into_iter().flatten().enumerate() {
        let address = endpoint["addresses"][0].as_str();
        let Some(address) = address.filter(|address| is_masked(address)) else {
            continue;
        };
        let pod = endpoint["targetRef"]["name"].as_str();
        let pod = pod.filter(|pod| is_subdomain(pod));
        let identity = pod.map_or_else(|| format!("{name}/{index}"), str::to_owned);
        let address = format!("{}{IDENTITY}{identity}", written_address(address));
        endpoint["addresses"][0] = address.into();
        found = true;
    }
    found
}

fn is_masked(address: &str) -> bool {
    let is_ip = address.parse().is_ok_and(|ip: IpAddr| !ip.is_unspecified());
    !is_ip && !address.is_empty()
}
