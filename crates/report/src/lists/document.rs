//! The report on all selected Services.

use serde::{Deserialize, Serialize};
use zonewise_files::Problem;
use zonewise_hints::planner::reason::ReasonName;

use super::list::Totals;
use super::sort::Sort;
use crate::facts::capacity::CapacityReport;
use crate::facts::notes;
use crate::input::filter::Filter;
use crate::input::survey::{Depth, Survey};
use crate::records::row::ServiceRow;
use crate::records::service::ServiceReport;

/// The version of the JSON schema.
pub const SCHEMA_VERSION: u32 = 1;

/// The zone capacity and the decision for each Service. `S` is [`ServiceReport`] or [`ServiceRow`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Report<S = ServiceReport> {
    /// [`SCHEMA_VERSION`].
    pub schema_version: u32,
    /// The zones' shares.
    pub capacity: CapacityReport,
    /// The number of opted-in Services, before filtering.
    pub opted_in_services: usize,
    /// The totals after filtering.
    pub totals: Totals,
    /// One entry for each Service and address type.
    pub services: Vec<S>,
}

impl<S> Report<S> {
    /// The same report with other entries.
    pub fn map<T>(self, change: impl FnOnce(Vec<S>) -> Vec<T>) -> Report<T> {
        Report {
            schema_version: self.schema_version,
            capacity: self.capacity,
            opted_in_services: self.opted_in_services,
            totals: self.totals,
            services: change(self.services),
        }
    }
}

impl Survey<'_> {
    /// The rows of all matching Services.
    pub fn list(&self, filter: &Filter, sort: Sort, depth: Depth) -> Report<ServiceRow> {
        self.report(filter, sort, |it| self.rows(it, depth), |row| row)
    }

    /// The full records of all matching Services. They have their slices only if `keeps_stored`.
    pub fn record_list(
        &self,
        filter: &Filter,
        sort: Sort,
        depth: Depth,
        keeps_stored: bool,
    ) -> Report<ServiceReport> {
        let build = |service: &str| {
            let mut records = self.records(service, depth, false);
            if !keeps_stored {
                for record in &mut records {
                    record.stored = Vec::new();
                }
            }
            records
        };
        self.report(filter, sort, build, |record| &record.row)
    }

    /// Builds the entries of the matching Services with `build`, and adds the capacity and the totals. `row` gives an entry's
    /// row.
    fn report<S>(
        &self,
        filter: &Filter,
        sort: Sort,
        build: impl Fn(&str) -> Vec<S>,
        row: fn(&S) -> &ServiceRow,
    ) -> Report<S> {
        let names = self.cluster.service_names();
        // The empty name stands for the slices without a Service.
        let all = names.iter().map(|name| &**name).chain([""]);
        let selected = all.filter(|name| filter.selects(self.cluster, name));
        let entries = selected.flat_map(build);
        let mut services: Vec<S> = entries
            .filter(|service| filter.keeps(row(service)))
            .collect();
        services.sort_by(|a, b| sort.compare(row(a), row(b)));

        let mut capacity = CapacityReport::of(self.cluster);
        if let Some(source) = self.source {
            capacity
                .notes
                .extend(notes::empty_labels(&source.objects.nodes));
            if source.gaps.has_guessed_nodes {
                capacity.zones.clear();
            }
            // The capacity is then unusable only because of the files.
            if source.gaps.no_nodes {
                capacity.reason = Some(ReasonName::IncompleteInput.as_str().into());
                capacity.message = Some(Problem::NoNodes.sentence(""));
            }
        }

        Report {
            schema_version: SCHEMA_VERSION,
            capacity,
            opted_in_services: names.iter().filter(|name| self.is_opted_in(name)).count(),
            totals: Totals::of(services.iter().map(row)),
            services,
        }
    }
}
