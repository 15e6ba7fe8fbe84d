//! Builds the rows of one Service from a survey.

use zonewise_hints::settings::Mode;

use super::row::ServiceRow;
use super::service::ServiceReport;
use crate::input::survey::{Depth, Survey};
use crate::outages::outage::ServiceFallback;

impl Survey<'_> {
    /// One row for each address type of the Service `namespace/name`; empty if it is unknown.
    pub fn rows(&self, service: &str, depth: Depth) -> Vec<ServiceRow> {
        self.by_address_type(service, |run| self.analyze(run, depth).row)
    }

    /// Like [`Self::rows`], with full records. `lasts` if the measured overload has lasted.
    pub fn records(&self, service: &str, depth: Depth, lasts: bool) -> Vec<ServiceReport> {
        self.by_address_type(service, |run| {
            let mut record = self.analyze(run, depth).into_report(run, lasts);
            if let Some(source) = self.source {
                source.complete(&mut record, run);
            }
            record
        })
    }

    /// What Kubernetes would do with the Service `namespace/name` without zonewise. `None` unless zonewise writes its hints.
    pub fn fallback(&self, service: &str) -> Option<ServiceFallback> {
        if !self.is_opted_in(service) {
            return None;
        }
        let all = self.by_address_type(service, |run| {
            if run.overall.mode != Mode::Active || run.is_excluded {
                return None;
            }
            let measured = self.analyze(run, Depth::Decisions).measured_weights();
            let is_outdated = self.loads.are_outdated(service);
            Some(ServiceFallback::of(run, &measured, is_outdated))
        });
        let all = all.into_iter().flatten();
        all.reduce(|one, other| one.or_worse(&other))
    }
}

/// The slices that Kubernetes rewrites once zonewise has stored the decisions of the `rows`. It
/// rewrites the `stored` ones now. In mode Off, zonewise stores none.
pub fn rewrites_when_decided<'a>(
    stored: u32,
    rows: impl IntoIterator<Item = &'a ServiceRow>,
) -> u32 {
    let mut pending = 0;
    for row in rows.into_iter().filter(|row| row.mode != Mode::Off) {
        pending += row.added_rewrites.map_or(0, |it| i32::from(it.by_decision));
    }
    stored.saturating_add_signed(pending)
}
