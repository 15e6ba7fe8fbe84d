//! The key `traffic` of `/api/v1/summary`: the savings, and the state of their source.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zonewise_report::Savings;

use crate::duration::HumanDuration;
use crate::samples::source::SourceError;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrafficState {
    /// The first read has not ended.
    #[default]
    Pending,
    Ok,
    /// The last read gave bytes, but they may be wrong: incomplete, old, or from several clusters.
    Partial,
    /// The last read gave no bytes.
    Failing,
    /// The bytes are the demo's sample data.
    Sample,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TrafficSummary {
    pub state: TrafficState,
    pub problem: Option<SourceError>,
    /// `None` without bytes from Prometheus.
    pub age_seconds: Option<i64>,
    pub max_age_seconds: Option<u64>,
    pub price_source: Option<String>,
    #[serde(flatten)]
    pub savings: Savings,
}

impl TrafficSummary {
    /// Why bytes are missing, old or in doubt, and what to do, as a lowercase clause.
    pub fn warning(&self) -> Option<String> {
        let what = match (self.state, self.age_seconds) {
            (TrafficState::Pending, _) => {
                return Some(
                    "the replica's first query for bytes is running; try again soon".into(),
                );
            }
            (TrafficState::Partial, _) => "the bytes may be wrong".into(),
            (_, Some(age)) => {
                let age = HumanDuration(Duration::from_secs(age.unsigned_abs()));
                format!("the bytes are {age} old")
            }
            (_, None) => "the replica has no bytes".into(),
        };

        let problem = self.problem.as_ref()?;
        Some(format!("{what}: {problem}"))
    }
}
