//! The full record of a Service as the JSON has it. The released [`ServiceReport`] can't get new fields.

use std::ops::{Deref, DerefMut};

use serde::{Deserialize, Serialize};

use super::Report;
use super::service::ServiceReport;
use super::spread::SpreadReport;

/// A [`ServiceReport`] with the keys that it has no field for. It dereferences to that record.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FullRecord {
    /// Its `notes` describe the other fields too.
    #[serde(flatten)]
    pub record: ServiceReport,
    /// `None` unless the Service is opted in.
    #[serde(default)]
    pub spread: Option<SpreadReport>,
}

impl Deref for FullRecord {
    type Target = ServiceReport;

    fn deref(&self) -> &ServiceReport {
        &self.record
    }
}

impl DerefMut for FullRecord {
    fn deref_mut(&mut self) -> &mut ServiceReport {
        &mut self.record
    }
}

impl From<Report<FullRecord>> for Report {
    fn from(report: Report<FullRecord>) -> Self {
        Self {
            schema_version: report.schema_version,
            capacity: report.capacity,
            opted_in_services: report.opted_in_services,
            totals: report.totals,
            services: report.services.into_iter().map(|it| it.record).collect(),
        }
    }
}
