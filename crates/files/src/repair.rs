//! Handles values that occur in files, but never come from an API server: masked addresses, a missing address type,
//! and values with too few or too many quotes.

use std::net::IpAddr;

use serde_json::Value;
use zonewise_hints::cluster::parse::selector::is_subdomain;
use zonewise_hints::cluster::store::Resource;

use super::error::excerpt;
use super::warning::{Problem, Subject, Warning};

/// Separates a masked address from the identity of its endpoint.
const IDENTITY: &str = " #";

/// Corrects what has only one meaning, and returns the warnings.
pub(super) fn apply(resource: Resource, object: &mut Value) -> Vec<Warning> {
    let mut problems = unquoted(object);
    match resource {
        Resource::Nodes => {
            quote_conditions(object);
            read_boolean(object.pointer_mut("/spec/unschedulable"));
        }
        Resource::Services => {
            for port in items(object.pointer_mut("/spec/ports")) {
                read_port(port.get_mut("nodePort"));
            }
        }
        Resource::EndpointSlices => {
            unquote_slice(object);
            if restore_address_type(object) {
                problems.push((Problem::AddressType, String::new()));
            }
            let has_masked = distinguish_masked(object);
            if has_masked {
                problems.push((Problem::Masked, String::new()));
            }
        }
        Resource::Namespaces => {}
    }
    let warning = |(problem, detail)| Subject::of(resource, object).warning(problem, detail);
    problems.into_iter().map(warning).collect()
}

/// The address as the file has it. Reading adds a suffix to an address that is not an IP.
pub fn written_address(address: &str) -> &str {
    match address.rsplit_once(IDENTITY) {
        Some((written, _)) => written,
        None => address,
    }
}

/// Labels and annotations that are not strings. The API server rejects them, so they stay as they are.
fn unquoted(object: &Value) -> Vec<(Problem, String)> {
    let mut found = Vec::new();
    for (field, noun) in [("labels", "label"), ("annotations", "annotation")] {
        let Some(pairs) = object["metadata"][field].as_object() else {
            continue;
        };
        for (key, value) in pairs {
            if !value.is_string() && !value.is_null() {
                found.push((Problem::Unquoted, format!("{noun} {}", excerpt(key))));
            }
        }
    }
    found
}

/// YAML reads `status: True` as a boolean, and a converter then writes `true` or `"true"`.
fn quote_conditions(node: &mut Value) {
    for condition in items(node.pointer_mut("/status/conditions")) {
        let status = match &condition["status"] {
            Value::Bool(true) => "True",
            Value::Bool(false) => "False",
            Value::String(text) if text.trim().eq_ignore_ascii_case("true") => "True",
            _ => continue,
        };
        condition["status"] = status.into();
    }
}

/// Templates and converters put quotes around numbers and booleans.
fn unquote_slice(slice: &mut Value) {
    for port in items(slice.get_mut("ports")) {
        read_port(port.get_mut("port"));
    }
    for endpoint in items(slice.get_mut("endpoints")) {
        if let Some(Value::Object(conditions)) = endpoint.get_mut("conditions") {
            for condition in conditions.values_mut() {
                read_boolean(Some(condition));
            }
        }
    }
}

/// Takes an absent or misspelt `addressType` from the first address, and returns whether it did. A
/// value that is no string stays, and makes the slice malformed.
fn restore_address_type(slice: &mut Value) -> bool {
    let written = match &slice["addressType"] {
        Value::Null => "",
        Value::String(text) if !matches!(text.as_str(), "IPv4" | "IPv6" | "FQDN") => text,
        _ => return false,
    };
    let address = slice["endpoints"][0]["addresses"][0].as_str();
    let meant = match address.map(str::parse) {
        Some(Ok(IpAddr::V4(_))) => "IPv4",
        Some(Ok(IpAddr::V6(_))) => "IPv6",
        // The address is masked, or is a name, or the slice is empty.
        _ if written.eq_ignore_ascii_case("IPv6") => "IPv6",
        _ if written.eq_ignore_ascii_case("FQDN") => "FQDN",
        _ => "IPv4",
    };
    slice["addressType"] = meant.into();
    true
}

/// Reads `"8080"` and `8080.0` as 8080.
fn read_port(field: Option<&mut Value>) {
    let Some(field) = field else {
        return;
    };
    let text = match &*field {
        Value::String(text) => text.trim().to_owned(),
        Value::Number(number) if number.is_f64() => number.to_string(),
        _ => return,
    };
    if let Ok(port) = text.strip_suffix(".0").unwrap_or(&text).parse::<u16>() {
        *field = port.into();
    }
}

/// Reads `"true"` and `"False"` as booleans.
fn read_boolean(field: Option<&mut Value>) {
    if let Some(field) = field
        && let Some(text) = field.as_str()
        && let Ok(boolean) = text.trim().to_ascii_lowercase().parse::<bool>()
    {
        *field = boolean.into();
    }
}

/// The items of a list. Any other value has none.
fn items(list: Option<&mut Value>) -> &mut [Value] {
    match list.and_then(Value::as_array_mut) {
        Some(items) => items,
        None => &mut [],
    }
}

/// Endpoints with the same address count as one, and a support bundle replaces all addresses by the same text. This
/// adds the pod's name to such an address, or else the position of the endpoint. Returns whether it found one.
fn distinguish_masked(slice: &mut Value) -> bool {
    // The addresses of an FQDN slice are names, and would all look masked.
    if !matches!(slice["addressType"].as_str(), Some("IPv4" | "IPv6")) {
        return false;
    }
    let name = slice["metadata"]["name"]
        .as_str()
        .unwrap_or_default()
        .to_owned();
    let Some(Value::Array(endpoints)) = slice.get_mut("endpoints") else {
        return false;
    };

    let mut found = false;
    for (index, endpoint) in endpoints.iter_mut().enumerate() {
        let address = endpoint["addresses"][0].as_str().unwrap_or_default();
        if !is_masked(address) {
            continue;
        }
        let identity = match endpoint["targetRef"]["name"].as_str() {
            Some(pod) if is_subdomain(pod) => pod.to_owned(),
            _ => format!("{name}/{index}"),
        };
        // `written_address` drops an earlier suffix, so reading a printed slice again does not add a second one.
        let address = format!("{}{IDENTITY}{identity}", written_address(address));
        endpoint["addresses"][0] = address.into();
        found = true;
    }
    found
}

/// Whether an address is some text that is not an IP, or is `0.0.0.0` or `::`.
fn is_masked(address: &str) -> bool {
    let is_ip = address.parse().is_ok_and(|ip: IpAddr| !ip.is_unspecified());
    !is_ip && !address.is_empty()
}
