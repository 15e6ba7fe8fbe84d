//! Compares the webhook's answer with the plan.

use serde_json::Value;
use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;

/// Whether the whole slice is as planned, apart from the two annotations that zonewise stores.
/// The plan has only the hints, but the webhook also copies or removes those annotations.
pub(super) fn is_as_planned(stored: &Value, planned: &Value) -> bool {
    without_stored_annotations(stored) == without_stored_annotations(planned)
}

fn without_stored_annotations(slice: &Value) -> Value {
    let mut slice = slice.clone();
    let Some(Value::Object(metadata)) = slice.get_mut("metadata") else {
        return slice;
    };
    // A patch may have created or emptied the map, so an empty one counts as none.
    if let Some(Value::Object(mut annotations)) = metadata.remove("annotations") {
        annotations.remove(WEIGHTS);
        annotations.remove(TUNING);
        if !annotations.is_empty() {
            metadata.insert("annotations".to_owned(), Value::Object(annotations));
        }
    }
    slice
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_stored_annotations_may_differ_from_the_plan() {
        let planned = json!({"metadata": {"name": "web"}, "endpoints": [], "ports": []});
        let mut stored = planned.clone();
        stored["metadata"]["annotations"] = json!({WEIGHTS: "a", TUNING: "b"});
        assert!(is_as_planned(&stored, &planned));

        for pointer in ["/metadata/name", "/endpoints", "/ports"] {
            let mut changed = stored.clone();
            *changed.pointer_mut(pointer).unwrap() = json!("other");
            assert!(!is_as_planned(&changed, &planned), "{pointer}");
        }
        stored["metadata"]["annotations"]["team"] = json!("shop");
        assert!(!is_as_planned(&stored, &planned));
    }
}
