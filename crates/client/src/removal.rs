//! Removes the hints or the weights of one stored slice: reads the slice, and patches exactly the version that was read.
//!
//! The controller and `zonewise strip` share this module. It needs `list` and `patch` on
//! `endpointslices.discovery.k8s.io`.

use kube::Client;
use kube::api::{ListParams, Patch, PatchParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::parse::wire::{EndpointSlice, Wire as _};
use zonewise_hints::decide::Decision;
use zonewise_hints::patch::patch;
use zonewise_hints::settings::FIELD_MANAGER;

use crate::api::{ApiError, call, objects};

pub type StoredSlice = EndpointSlice<Box<str>>;

/// A patch that removes a slice's hints, its stored weights, or both. It applies to only one resourceVersion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Removal {
    version: String,
    /// The JSON operations that remove hints.
    hints: Option<Vec<u8>>,
    /// How many endpoints lose a hint.
    pub hinted: usize,
    /// Whether the slice loses its weights, and the tuning that belongs to them.
    pub weights: bool,
    /// The annotations that store these.
    keys: Vec<&'static str>,
}

impl Removal {
    /// Builds the patch for a decision without hints. Returns `None` if no endpoint has a hint.
    pub fn of(strip: &Decision, slice: &StoredSlice) -> Option<Self> {
        let patch = patch(strip, slice, None, None);
        let hinted = patch.changed();
        Some(Self {
            version: version_of(slice).to_owned(),
            hints: Some(patch.finish()?),
            hinted,
            weights: false,
            keys: stored_keys(slice),
        })
    }

    /// Builds the patch that removes only the weights, even malformed ones. Returns `None` if the slice has none.
    pub fn of_weights(slice: &StoredSlice) -> Option<Self> {
        let keys = stored_keys(slice);
        if keys.is_empty() {
            return None;
        }
        Some(Self {
            version: version_of(slice).to_owned(),
            hints: None,
            hinted: 0,
            weights: true,
            keys,
        })
    }

    /// The API server rejects the test for other versions: with 422, or 409 in a race.
    fn operations(&self) -> Value {
        let mut operations =
            vec![json!({"op": "test", "path": "/metadata/resourceVersion", "value": self.version})];
        if let Some(hints) = &self.hints {
            let hints: Vec<Value> = serde_json::from_slice(hints).expect("it is a JSON patch");
            operations.extend(hints);
        }
        if self.weights {
            for key in &self.keys {
                // In a JSON pointer, `~1` stands for a slash (RFC 6901).
                let path = format!("/metadata/annotations/{}", key.replace('/', "~1"));
                operations.push(json!({"op": "remove", "path": path}));
            }
        }
        Value::Array(operations)
    }

    /// Whether the patch was built for this version of the slice.
    pub fn matches_version(&self, slice: &StoredSlice) -> bool {
        self.version == version_of(slice)
    }

    /// Sends the patch and returns the resulting slice.
    ///
    /// # Errors
    /// [`ApiError::Conflict`] or [`ApiError::Invalid`] if the slice changed after it was read.
    pub async fn patch(
        &self,
        client: &Client,
        namespace: &str,
        name: &str,
        dry_run: bool,
    ) -> Result<StoredSlice, ApiError> {
        let parameters = PatchParams {
            dry_run,
            ..PatchParams::apply(FIELD_MANAGER)
        };
        let patch = serde_json::from_value(self.operations()).expect("it is a JSON patch");
        let patch = Patch::Json::<()>(patch);
        let slices = objects::<StoredSlice>(client, Some(namespace));
        let patched = call(slices.patch(name, &parameters, &patch)).await?;
        Ok(patched.wire)
    }
}

fn stored_keys(slice: &StoredSlice) -> Vec<&'static str> {
    let mut keys = StoredWeights::annotations(None)
        .map(|(key, _)| key)
        .to_vec();
    keys.retain(|key| slice.metadata().and_then(|it| it.annotation(key)).is_some());
    keys
}

/// Reads a slice with a `list` call, so that the `get` permission is not needed.
pub async fn read(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<Option<StoredSlice>, ApiError> {
    let by_name = ListParams::default().fields(&format!("metadata.name={name}"));
    let list = call(objects::<StoredSlice>(client, Some(namespace)).list(&by_name)).await?;
    Ok(list.items.into_iter().next().map(|slice| slice.wire))
}

pub fn version_of(slice: &StoredSlice) -> &str {
    let version = slice.metadata().and_then(|m| m.resource_version.text());
    version.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use zonewise_hints::planner::reason::Reason;

    use super::*;

    fn removal(endpoints: &Value) -> Option<Removal> {
        let slice = json!({"metadata": {"resourceVersion": "7"}, "endpoints": endpoints});
        let bare = Decision::bare(Reason::NotOptedIn);
        Removal::of(&bare, &serde_json::from_value(slice).unwrap())
    }

    #[test]
    fn the_patch_removes_all_hints_of_one_version() {
        let removal = removal(&json!([
            {"zone": "a", "hints": {"forZones": [{"name": "a"}]}},
            {"zone": "b"},
            {"zone": "b", "hints": {"forNodes": [{"name": "n"}]}},
            {"zone": "b", "hints": {}},
        ]));
        let removal = removal.expect("there are hints");
        assert_eq!(removal.hinted, 2);
        assert_eq!(
            removal.operations(),
            json!([
                {"op": "test", "path": "/metadata/resourceVersion", "value": "7"},
                {"op": "remove", "path": "/endpoints/0/hints"},
                {"op": "remove", "path": "/endpoints/2/hints"},
            ])
        );
    }

    #[test]
    fn the_tuning_goes_with_the_weights_or_alone() {
        for keys in [&["weights", "tuning"][..], &["weights"], &["tuning"]] {
            let mut slice =
                json!({"metadata": {"resourceVersion": "7", "annotations": {"other": "stays"}}});
            let clean = slice.clone();
            for key in keys {
                slice["metadata"]["annotations"][format!("zonewise.dev/{key}")] = "any".into();
            }
            let removal = Removal::of_weights(&serde_json::from_value(slice.clone()).unwrap());
            let patch: json_patch::Patch =
                serde_json::from_value(removal.unwrap().operations()).unwrap();
            json_patch::patch(&mut slice, &patch).unwrap();
            assert_eq!(slice, clean);
        }
    }

    #[test]
    fn a_slice_without_a_hint_for_a_zone_or_a_node_needs_no_removal() {
        assert_eq!(removal(&json!([{"zone": "a"}, {"hints": {}}])), None);
    }
}
