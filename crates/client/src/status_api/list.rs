//! `/api/v1/services`.

use serde::{Deserialize, Serialize};
use zonewise_report::{Category, NetState, ServiceRow, Totals};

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
    /// The rows of all pages, counted by state. Only the page reads this.
    #[serde(skip_deserializing)]
    pub states: Vec<StateCount>,
    pub next: Option<String>,
    pub services: Vec<S>,
}

#[derive(Debug, Serialize)]
pub struct StateCount {
    #[serde(flatten)]
    pub state: RowState,
    pub rows: usize,
}

/// The facts behind a row's badge on the page.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "independent keys of the API")]
pub struct RowState {
    net: Option<NetState>,
    category: Category,
    preview: bool,
    changes: bool,
    problem: bool,
    has_ready_pod: bool,
}

impl RowState {
    pub fn of(row: &ServiceRow) -> Self {
        Self {
            net: row.safety_net.as_ref().map(|net| net.state),
            category: row.category,
            preview: row.is_preview(),
            changes: row.changes,
            problem: row.problem,
            has_ready_pod: row.ready_endpoints > 0,
        }
    }
}
