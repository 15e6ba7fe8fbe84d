//! What `zonewise recommend` says about a Service. Without hints, only that command chooses the
//! mode, so other reports repeat its action.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use zonewise_hints::words::Keyword;

/// By `namespace/name`.
pub type RecommendedActions = HashMap<String, Recommended>;

/// The key `recommended` of a row or a record.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Recommended {
    /// Such as `PreferSameZone`, or `None`.
    pub action: Keyword,
    /// Why, in a few words.
    pub reason: Keyword,
    /// Why, as sentences.
    pub message: String,
    /// The traffic in zone in the end.
    pub in_zone_share: Option<f64>,
    /// Whether it warns that the first hints of the Service's own opt-in could fill a pod.
    #[serde(skip)]
    pub is_warning: bool,
}

impl Recommended {
    /// Whether it changes the Service.
    pub fn has_action(&self) -> bool {
        self.action != "None"
    }

    /// The action in a few words.
    pub fn brief(&self) -> String {
        if !self.has_action() {
            return format!("recommend: no action ({})", self.reason);
        }
        format!("recommend: {}", self.action)
    }
}
