//! Validates object names by the API server's rules.

use serde_json::{Map, Value};
use zonewise_hints::cluster::parse::selector::{is_label, is_name, is_subdomain};
use zonewise_hints::cluster::records::slice::SERVICE_NAME_LABEL;
use zonewise_hints::cluster::store::Resource;

use super::error::excerpt;

pub(super) const DEFAULT_NAMESPACE: &str = "default";

/// Why the API server would reject an object. The first field of each variant is the object's kind.
#[derive(Debug, thiserror::Error)]
pub(super) enum NameError<'a> {
    #[error("{article} {0} without metadata.name", article = if .0.starts_with('E') { "an" } else { "a" })]
    Missing(&'a str),
    #[error("the {0}'s {1} is {2:?}, which is not a valid name")]
    Invalid(&'a str, String, String),
    #[error("the {0}'s {1} is not a string; put it in quotes")]
    NotAString(&'a str, String),
}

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

/// Returns the object if its names are valid.
pub(super) fn validate(kind: &str, object: Map<String, Value>) -> Result<Value, NameError<'_>> {
    let Some(metadata) = object.get("metadata").and_then(Value::as_object) else {
        return Err(NameError::Missing(kind));
    };
    if is_missing(metadata.get("name")) {
        return Err(NameError::Missing(kind));
    }

    let check = |field: &str, name: &Value, is_valid: fn(&str) -> bool| match name {
        Value::String(name) if is_valid(name) => Ok(()),
        Value::String(name) => Err(NameError::Invalid(kind, field.into(), excerpt(name))),
        _ => Err(NameError::NotAString(kind, field.into())),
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
