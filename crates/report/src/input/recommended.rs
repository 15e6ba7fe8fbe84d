//! What `zonewise recommend` says about a Service. Only that command proposes settings, so
//! other reports repeat its action.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use strum::Display;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::words::Keyword;

/// What to change on a Service.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display,
)]
pub enum Action {
    /// Set `trafficDistribution`, and turn the safety net on.
    PreferSameZone,
    /// Opt in, with a safe start.
    Overlap,
    /// Turn the safety net on.
    SafetyNet,
    /// Change nothing.
    #[default]
    None,
}

/// By `namespace/name`.
pub type RecommendedActions = HashMap<String, Recommended>;

/// The key `recommended` of a row or a record.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Recommended {
    /// What to change.
    pub action: Action,
    /// Why, in a few words.
    pub reason: Keyword,
    /// Why, as sentences.
    pub message: String,
    /// The traffic in zone in the end.
    pub in_zone_share: Option<f64>,
    /// The hints at which the steps end, for an opted-in Service that has yet to get its start.
    #[serde(skip)]
    pub forecast: Option<Quality>,
    /// Whether it warns that the first hints of the Service's own opt-in could fill a pod.
    #[serde(skip)]
    pub is_warning: bool,
    /// Whether the action only follows from the annotation that helps other Services.
    #[serde(skip)]
    pub is_incidental: bool,
}

impl Recommended {
    /// Whether it changes the Service.
    pub fn has_action(&self) -> bool {
        self.action != Action::None
    }

    /// The action in a few words.
    pub fn brief(&self) -> String {
        if !self.has_action() {
            return format!("recommend: no action ({})", self.reason);
        }
        format!("recommend: {}", self.action)
    }
}
