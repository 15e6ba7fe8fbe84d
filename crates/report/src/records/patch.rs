//! The annotations that a Service should have, for a patch file.

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::metadata::annotations::{
    AnnotationKey, Annotations, HEURISTIC, TOPOLOGY_MODE, TopologyMode, WEIGHTS_FROM,
};
use zonewise_hints::settings::WeightsFrom;

use super::row::ServiceRow;
use crate::advice::output::{AnnotationValues, PatchStep};

/// A row, with what a patch needs to describe the wanted state of its Service.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ServicePatch {
    /// The fields that a list shows.
    #[serde(flatten)]
    pub row: ServiceRow,
    /// The opt-in that the Service carries itself. A patch file that replaces an earlier one must repeat it.
    pub own_opt_in: AnnotationValues,
    /// The row's gain. Without one, a change of annotations that answers its problem.
    pub step: Option<PatchStep>,
}

/// Empty unless these annotations of a Service name one of zonewise's heuristics.
pub(crate) fn own_opt_in(annotations: &Annotations) -> AnnotationValues {
    let mut values = AnnotationValues::new();
    let mut set = |key: &str, value: &str| values.insert(key.into(), Some(value.into()));
    let mode = annotations.topology_mode.as_ref();
    if let Some(Ok(heuristic)) = annotations.heuristic {
        set(HEURISTIC, heuristic.as_str());
    } else if !matches!(mode, Some((_, TopologyMode::Heuristic(_)))) {
        return AnnotationValues::new();
    }

    // A patch never sets the deprecated key. If the Service uses that one, the patch omits `topology-mode` too, because
    // the API server rejects different values of the two.
    if let Some((AnnotationKey::TopologyMode, mode)) = mode {
        set(TOPOLOGY_MODE, mode.value());
    }
    if let Some(Ok(source)) = annotations.weights_from {
        let value = match source {
            WeightsFrom::Capacity => "capacity",
            WeightsFrom::Load => "load",
        };
        set(WEIGHTS_FROM, value);
    }
    values
}
