//! Builds the report for one Service. Applies the webhook's selectors and catches panics.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use crate::controller::load::store::LoadStore;
use zonewise_client::webhook_configuration::scope::{self, Scope};
use zonewise_core::cluster::store::Cluster;
use zonewise_core::files::Objects;
use zonewise_core::internal::{
    DataPlane, FullRow, NetInstallation, ReplicaFacts, RowFacts, records_of_replica,
};
use zonewise_core::report::{
    Depth, FullRecord, Reporter, ServiceFallback, ServicePatch, ServiceRow, SourceObjects,
    TrafficTable,
};
use zonewise_core::settings::Settings;

pub struct ReportInputs<'a> {
    pub cluster: &'a Cluster,
    pub settings: &'a Settings,
    /// The webhook's selectors; empty if they are unknown.
    pub scopes: Arc<Vec<Scope>>,
    pub loads: Option<&'a LoadStore>,
    /// What a command has found. The `loads` of a replica take its place.
    pub installation: NetInstallation,
    pub traffic: Option<Arc<TrafficTable>>,
    /// A replica does not read it, so only a request can name another than the default.
    pub data_plane: DataPlane,
}

impl ReportInputs<'_> {
    /// Empty if the Service `namespace/name` is unknown.
    pub fn rows(&self, service: &str, depth: Depth) -> Vec<ServiceRow> {
        let rows = self.full_rows(service, depth).into_iter();
        rows.map(|full| full.row).collect()
    }

    /// Like [`Self::rows`], with their facts.
    pub fn full_rows(&self, service: &str, depth: Depth) -> Vec<FullRow> {
        let build =
            |reporter: Reporter<'_>| FullRow::of_replica(&reporter, service, self.facts(service));
        let mut rows = self.report(service, depth, build).unwrap_or_else(|| {
            vec![FullRow {
                row: ServiceRow::panicked(service, self.settings.mode),
                facts: RowFacts::default(),
            }]
        });
        self.complete(rows.iter_mut().map(|full| &mut full.row));
        rows
    }

    /// `rows` with the newest load, without planning. `None` if that is not enough.
    pub(super) fn remeasured(&self, rows: &[FullRow]) -> Option<Box<[FullRow]>> {
        if let Some(loads) = self.loads
            && let Some(row) = rows.first()
            && loads.take_outdated_advice(&row.key())
        {
            return None;
        }
        let reporter = Reporter {
            loads: &|service| self.loads?.get(service),
            ..Reporter::new(self.cluster, self.settings, Depth::Decisions)
        };
        let rows = rows
            .iter()
            .map(|row| row.remeasured(&reporter, self.facts(&row.key())));
        let mut rows: Box<[FullRow]> = rows.collect::<Option<_>>()?;
        self.complete(rows.iter_mut().map(|full| &mut full.row));
        Some(rows)
    }

    /// `None` after a panic.
    pub(super) fn records(&self, service: &str) -> Option<Vec<FullRecord>> {
        let lasts = self
            .loads
            .is_some_and(|loads| loads.overload_lasts(service));
        let mut records = self.report(service, Depth::TradeOffs, |reporter| {
            records_of_replica(&reporter, service, lasts, self.facts(service))
        })?;
        self.complete(records.iter_mut().map(|record| &mut record.row));
        Some(records)
    }

    /// `None` after a panic.
    pub(super) fn patches(&self, service: &str) -> Option<Vec<ServicePatch>> {
        self.report(service, Depth::Remedies, |reporter| {
            reporter.patches(service)
        })
    }

    /// `None` unless zonewise writes the hints of the Service, and after a panic.
    pub fn fallback(&self, service: &str) -> Option<ServiceFallback> {
        let build = |reporter: Reporter<'_>| Vec::from_iter(reporter.fallback(service));
        self.report(service, Depth::Decisions, build)?.pop()
    }

    fn facts(&self, service: &str) -> ReplicaFacts {
        match self.loads {
            Some(loads) => loads.facts(service),
            None => ReplicaFacts {
                installation: self.installation,
                ..ReplicaFacts::default()
            },
        }
    }

    /// Adds what only the load loop knows: why the weights stay.
    fn complete<'r>(&self, rows: impl IntoIterator<Item = &'r mut ServiceRow>) {
        if let Some(loads) = self.loads {
            for row in rows {
                loads.complete(row);
            }
        }
    }

    /// Calls `build` with a reporter for `service`. Empty if the Service is unknown, and `None` after a panic.
    fn report<T>(
        &self,
        service: &str,
        depth: Depth,
        build: impl FnOnce(Reporter<'_>) -> Vec<T>,
    ) -> Option<Vec<T>> {
        let Some(state) = self.cluster.service(service) else {
            return Some(Vec::new());
        };

        let excluded = scope::excluded(&self.scopes, self.cluster, service, &state.slices);
        let no_objects = Objects::default();
        let mut source = None;
        if self.data_plane != DataPlane::default() {
            self.data_plane
                .add_to(source.insert(SourceObjects::new(&no_objects)));
        }
        let report = || {
            self.settings.inject_panic(service);
            build(Reporter {
                source: source.as_ref(),
                excludes: &|_, slice| excluded.contains(&*slice.name),
                loads: &|service| self.loads?.get(service),
                traffic: self.traffic.as_deref(),
                ..Reporter::new(self.cluster, self.settings, depth)
            })
        };
        catch_unwind(AssertUnwindSafe(report)).ok()
    }
}
