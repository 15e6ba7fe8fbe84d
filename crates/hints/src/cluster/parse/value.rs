//! Reads untyped JSON. A value of another type counts as empty.

use serde_json::Value;

pub(in crate::cluster) fn items(list: &Value) -> std::slice::Iter<'_, Value> {
    match list {
        Value::Array(items) => items.iter(),
        _ => [].iter(),
    }
}

pub(in crate::cluster) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
