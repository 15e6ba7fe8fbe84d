//! The cluster of `examples/demo.yaml`, in which zonewise runs with the safety net.

use std::path::Path;

use jiff::Timestamp;
use serde_json::{Value, json};
use zonewise_files::{Input, Objects, Problem};
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::{ClusterOptions, Writer};

use crate::cli::support::Failure;

const TEXT: &str = include_str!("../../../../examples/demo.yaml");

/// The objects in `changes` replace those of the file.
pub(super) fn read(changes: &[Value]) -> Result<Input, Failure> {
    let text = format!("{TEXT}---\n{}", json!(changes));
    let mut input = Input::parse(Path::new("examples/demo.yaml"), &text)?;
    input.warnings.retain(|it| it.problem != Problem::Repeated);
    Ok(input)
}

pub(super) fn load(objects: &Objects) -> Writer {
    let mut options = ClusterOptions::default();
    options.safety_net = true;
    let mut writer = Writer::with_options(options);
    objects.apply(&mut writer, Timestamp::now());
    writer
}

/// The only slice of the Service `namespace/name`.
pub(super) fn slice_of(objects: &Objects, service: &str) -> Value {
    let is_own = |slice: &&Value| {
        slice["metadata"]["labels"]["kubernetes.io/service-name"] == split(service).1
    };
    let slice = objects.slices.iter().find(is_own);
    slice.expect("the sample has the Service").clone()
}

/// Writes the weights on the slice, as the leader does.
pub(super) fn store_weights(slice: &mut Value, weights: &StoredWeights) {
    for (key, value) in StoredWeights::annotations(Some(weights)) {
        json_patch::merge(slice, &json!({"metadata": {"annotations": {key: value}}}));
    }
}
