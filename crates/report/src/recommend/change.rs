//! The field and the annotations that the actions set, and the commands that set and undo them.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::json;
use zonewise_hints::cluster::facts::opt_in_change::OptInChange;
use zonewise_hints::cluster::facts::suitability::other_owner;
use zonewise_hints::cluster::metadata::annotations::{
    FOLLOWS_HINTS, HEURISTIC, SAFETY_NET, TOPOLOGY_AWARE_HINTS, TOPOLOGY_MODE, TopologyMode,
};
use zonewise_hints::cluster::records::service::{ServiceRecord, TrafficDistribution};
use zonewise_hints::cluster::store::{Cluster, ServiceState};
use zonewise_hints::planner::heuristic::Heuristic;

use crate::input::survey::Survey;
use crate::trials::command;

/// Annotations by their keys. `None` removes one.
type Annotations = BTreeMap<&'static str, Option<String>>;

/// What an action does to a Service. The default changes nothing.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceChange {
    /// The new `trafficDistribution`, for a Service that has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    traffic_distribution: Option<&'static str>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    annotations: Annotations,
}

/// The shell commands for a [`ServiceChange`]. The change and its undo are one write each, so the
/// Service never has only a part of the change.
#[derive(Debug)]
pub struct ChangeCommands {
    /// Makes the change.
    pub apply: String,
    /// Prints the Service's name, or nothing if the Service is gone.
    pub find: String,
    /// Restores what the Service has now.
    pub undo: String,
}

impl ServiceChange {
    pub(super) fn same_zone(field: Option<&'static str>, adds_net: bool) -> Self {
        let mut change = Self {
            traffic_distribution: field,
            ..Self::default()
        };
        if adds_net {
            change
                .annotations
                .insert(SAFETY_NET, Some("true".to_owned()));
        }
        change
    }

    /// The annotations that select Overlap for the Service that has this `state` and `record`.
    pub(super) fn overlap(
        survey: &Survey<'_>,
        state: &ServiceState,
        record: &ServiceRecord,
    ) -> Self {
        let opt_in = OptInChange {
            heuristic: Heuristic::Overlap,
            requirement: survey.data_plane.requirement.for_annotations(state),
        };
        Self {
            traffic_distribution: None,
            annotations: opt_in.values(record).into_iter().collect(),
        }
    }

    /// The commands for the Service `namespace/name`.
    pub fn commands(&self, cluster: &Cluster, name: &str) -> ChangeCommands {
        let state = cluster.service(name).unwrap_or_default();
        let mut change = json!({});
        let mut undo = json!({});
        for (key, value) in &self.annotations {
            change["metadata"]["annotations"][*key] = json!(value);
            undo["metadata"]["annotations"][*key] = json!(state.facts.annotation(key));
        }

        let apply = if let Some(field) = self.traffic_distribution {
            change["spec"] = json!({"trafficDistribution": field});
            undo["spec"] = json!({"trafficDistribution": null});
            command::patch(name, &change)
        } else {
            let changes = Vec::from_iter(self.annotations.clone());
            command::annotate(name, &command::arguments(&changes))
        };
        ChangeCommands {
            apply,
            find: command::find(name),
            // Only JSON can hold any earlier value, such as one with a line break, on one line.
            undo: command::patch(name, &undo),
        }
    }
}

/// All that a file must set on a Service. It replaces an earlier file, so it repeats what that one
/// may have set.
#[derive(Debug, Default)]
pub struct ServiceSettings {
    /// The value of the field.
    pub traffic_distribution: Option<&'static str>,
    /// The annotations by their keys. `None` removes one that a manifest may have.
    pub annotations: BTreeMap<&'static str, Option<String>>,
}

impl ServiceSettings {
    /// The settings of the Service `namespace/name` after its `change`, if it has one.
    pub fn of(cluster: &Cluster, name: &str, change: Option<&ServiceChange>) -> Self {
        let state = cluster.service(name).unwrap_or_default();
        let mut settings = Self {
            traffic_distribution: None,
            annotations: kept_annotations(&state),
        };
        if let Some(change) = change {
            settings.traffic_distribution = change.traffic_distribution;
            settings.annotations.extend(change.annotations.clone());
        }

        let field = state
            .service
            .as_ref()
            .and_then(|it| it.traffic_distribution);
        // The field alone, on a Service that is left out by default, is its owner's.
        let is_owners = other_owner(name, &state).is_some() && settings.annotations.is_empty();
        if field == Some(TrafficDistribution::SameZone) && !is_owners {
            settings.traffic_distribution = command::traffic_distribution(cluster, name);
        }
        settings
    }

    /// Whether a file has nothing to say about the Service.
    pub fn is_empty(&self) -> bool {
        self.traffic_distribution.is_none() && self.annotations.is_empty()
    }
}

/// The present annotations that an earlier action may have set.
fn kept_annotations(state: &ServiceState) -> Annotations {
    let mut kept = Annotations::new();
    let Some(service) = &state.service else {
        return kept;
    };
    let own = &service.annotations;
    if own.safety_net == Some(Ok(true)) {
        kept.insert(SAFETY_NET, Some("true".to_owned()));
    }
    if state.facts.follows_hints {
        kept.insert(FOLLOWS_HINTS, Some("true".to_owned()));
    }

    let present = |key| state.facts.annotation(key).map(str::to_owned);
    let has_heuristic = own.heuristic == Some(Ok(Heuristic::Overlap));
    if has_heuristic {
        kept.insert(HEURISTIC, present(HEURISTIC));
    }
    // Some data planes need Auto beside the heuristic. No action sets the deprecated key.
    if let Some((key, TopologyMode::Heuristic(mode))) = &own.topology_mode
        && key.key() != TOPOLOGY_AWARE_HINTS
        && (has_heuristic || *mode == Heuristic::Overlap)
    {
        kept.insert(TOPOLOGY_MODE, present(TOPOLOGY_MODE));
    }
    kept
}
