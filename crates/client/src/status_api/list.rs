//! `/api/v1/services`.

use serde::{Deserialize, Serialize};
use zonewise_report::Totals;

pub const MAX_LIMIT: usize = 1000;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Detail {
    /// The indexed rows.
    #[default]
    Rows,
    /// Full records.
    Full,
    /// What Kubernetes would do without zonewise, for the Services that zonewise hints.
    Fallbacks,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ServicePage<S> {
    pub generation: i64,
    pub total: usize,
    pub totals: Totals,
    pub next: Option<String>,
    pub services: Vec<S>,
}
