//! Validates object names by the API server's rules.

use serde_json::{Map, Value};
use zonewise_hints::cluster::parse::selector::{is_label, is_name, is_subdomain};
use zonewise_hints::cluster::records::slice::SERVICE_NAME_LABEL;
use zonewise_hints::cluster::store::Resource;

use super::error::excerpt;

pub(super) const DEFAULT_NAMESPACE: &str = "default";

/// Whether a name is absent, null or empty.
fn is_missing(name: Option<&Value>) -> bool {
    name.is_none_or(|name| name.is_null() || name == "")
}

fn is_namespaced(resource: Resource) -> bool {
    matches!(resource, Resource::Services | Resource::EndpointSlices)
}

/// Whether a Service or EndpointSlice names no namespace.
pub(super) fn lacks_namespace(resource: Resource, object: &Value) -> bool {
    is_namespaced(resource) && is_missing(object["metadata"].get("namespace"))
}

/// Puts a valid Service or EndpointSlice into `namespace` if it names none. Like the API server, drops the namespace of
/// a Node or Namespace, which templates often set.
pub(super) fn default_namespace(resource: Resource, object: &mut Value, namespace: &str) {
    if lacks_namespace(resource, object) {
        object["metadata"]["namespace"] = namespace.into();
    } else if !is_namespaced(resource)
        && let Some(metadata) = object["metadata"].as_object_mut()
    {
        metadata.remove("namespace");
    }
}

/// Returns the object if its names are valid. The error says why the API server would reject it.
pub(super) fn validate(kind: &str, object: Map<String, Value>) -> Result<Value, String> {
    let metadata = match object.get("metadata") {
        Some(Value::Object(metadata)) if !is_missing(metadata.get("name")) => metadata,
        _ => {
            let article = if kind.starts_with('E') { "an" } else { "a" };
            return Err(format!("{article} {kind} without metadata.name"));
        }
    };

    let check = |field: &str, name: &Value, is_valid: fn(&str) -> bool| {
        let problem = match name {
            Value::String(name) if is_valid(name) => return Ok(()),
            Value::String(name) => format!("is {:?}, which is not a valid name", excerpt(name)),
            _ => "is not a string; put it in quotes".to_owned(),
        };
        Err(format!("the {kind}'s {field} {problem}"))
    };

    // The names of Services and Namespaces become one label of a DNS name, so they may have no dots.
    let needs_label = matches!(kind, "Service" | "Namespace");
    let is_valid = if needs_label { is_label } else { is_subdomain };
    check("metadata.name", &metadata["name"], is_valid)?;

    let is_namespaced = matches!(kind, "Service" | "EndpointSlice" | "PodMetrics");
    if is_namespaced && !is_missing(metadata.get("namespace")) {
        check("metadata.namespace", &metadata["namespace"], is_label)?;
    }

    // A label that is not a string is no error here. `repair` warns about it.
    if let Some(labels) = metadata.get("labels")
        && let Some(service @ Value::String(_)) = labels.get(SERVICE_NAME_LABEL)
    {
        let is_label_value = |value: &str| value.is_empty() || is_name(value);
        check(
            &format!("label {SERVICE_NAME_LABEL}"),
            service,
            is_label_value,
        )?;
    }
    Ok(Value::Object(object))
}
