//! The measured bytes that a replica shows, and the state of their source. No decision reads them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use serde::Serialize;
use zonewise_client::samples::source::SourceError;
use zonewise_client::status_api::traffic::{TrafficState, TrafficSummary};
use zonewise_report::{SavingReport, Savings, TrafficTable};

/// What the reads so far have left.
#[derive(Debug, Clone, Default)]
pub(super) struct Traffic {
    pub state: TrafficState,
    pub table: Option<Arc<TrafficTable>>,
    /// Where the table's price comes from.
    pub price_source: Option<String>,
    /// The end of the last read that gave bytes.
    pub read_at: Option<Timestamp>,
    /// A failed read drops the table once it is this old.
    pub max_age: Option<Duration>,
    pub problem: Option<SourceError>,
}

impl Traffic {
    pub(super) fn summary(&self, savings: Savings) -> TrafficSummary {
        let mut age_seconds = None;
        if self.table.is_some()
            && let Some(read_at) = self.read_at
        {
            // The wall clock can go back.
            age_seconds = Some(Timestamp::now().duration_since(read_at).as_secs().max(0));
        }
        TrafficSummary {
            state: self.state,
            problem: self.problem.clone(),
            age_seconds,
            max_age_seconds: self.max_age.map(|age| age.as_secs()),
            price_source: self.price_source.clone(),
            savings,
        }
    }
}

/// The body of `/api/v1/savings`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SavingsAnswer {
    /// That of the index from which it was built.
    pub generation: i64,
    #[serde(flatten)]
    pub report: SavingReport,
    /// Why Prometheus has given no history.
    pub past_problem: Option<SourceError>,
    /// Until then, other requests get the same answer.
    #[serde(skip)]
    pub expires: Instant,
}
