//! Fills the [`Survey`] of a replica, builds the reports of one Service, and catches panics.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use zonewise_client::webhook_configuration::scope::{self, Scope};
use zonewise_hints::cluster::facts::data_plane::DataPlane;
use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::settings::Settings;
use zonewise_report::{
    Depth, Exposure, Loads, Observer, PodGroup, ServiceFallback, ServiceReport, ServiceRow, Survey,
    TrafficTable,
};

use super::response::HttpError;
use crate::controller::load::store::LoadStore;
use crate::controller::state::Picking;

pub(super) struct ReportInputs<'a> {
    pub cluster: &'a Cluster,
    pub settings: &'a Settings,
    /// The webhook's selectors; empty if they are unknown.
    pub scopes: Arc<Vec<Scope>>,
    pub loads: &'a LoadStore,
    pub traffic: Option<Arc<TrafficTable>>,
    pub picking: Arc<Picking>,
    /// That of a request. The default stands for the one in `picking`.
    pub data_plane: DataPlane,
}

impl ReportInputs<'_> {
    /// Empty if the Service `namespace/name` is unknown.
    pub(super) fn rows(&self, service: &str) -> Vec<ServiceRow> {
        let rows = self.report(service, |survey| survey.rows(service, Depth::Remedies));
        rows.unwrap_or_else(|| vec![ServiceRow::panicked(service, self.settings.mode)])
    }

    /// `rows` with the newest load, without planning. `None` if that is not enough.
    pub(super) fn remeasured(&self, rows: &[ServiceRow]) -> Option<Box<[ServiceRow]>> {
        if let Some(row) = rows.first()
            && self.loads.take_outdated_advice(&row.key())
        {
            return None;
        }
        self.with_survey(|survey| rows.iter().map(|row| row.remeasured(&survey)).collect())
    }

    /// Fails after a panic.
    pub(super) fn records(&self, service: &str) -> Result<Vec<ServiceReport>, HttpError> {
        let lasts = self.loads.overload_lasts(service);
        let build = |survey: Survey<'_>| survey.records(service, Depth::Remedies, lasts);
        self.report(service, build).ok_or_else(|| panicked(service))
    }

    /// Fails after a panic.
    pub(super) fn pod_groups(&self, service: &str) -> Result<Vec<PodGroup>, HttpError> {
        let readings = self.loads.pods(service);
        let build = |survey: Survey<'_>| survey.pod_groups(service, &readings);
        self.report(service, build).ok_or_else(|| panicked(service))
    }

    /// `None` unless zonewise writes the hints of the Service, and after a panic.
    pub(super) fn fallback(&self, service: &str) -> Option<ServiceFallback> {
        let build = |survey: Survey<'_>| Vec::from_iter(survey.fallback(service));
        self.report(service, build)?.pop()
    }

    /// `None` after a panic.
    pub(super) fn exposures(&self, service: &str, zone: &str) -> Option<Vec<Exposure>> {
        self.report(service, |it| it.exposures(service, zone))
    }

    /// Calls `build` with a survey for `service`. Empty if the Service is unknown, and `None` after a panic.
    fn report<T>(&self, service: &str, build: impl FnOnce(Survey<'_>) -> Vec<T>) -> Option<Vec<T>> {
        let Some(state) = self.cluster.service(service) else {
            return Some(Vec::new());
        };
        let with_reason = self.picking.reasons.get(service).map(|skip| {
            let skipped = state.with_pick(Pick::Skipped(*skip));
            self.cluster.assuming([(service.into(), Arc::new(skipped))])
        });
        let cluster = with_reason.as_ref().unwrap_or(self.cluster);
        let report = || {
            self.settings.inject_panic(service);
            self.with_survey(|survey| build(Survey { cluster, ..survey }))
        };
        catch_unwind(AssertUnwindSafe(report)).ok()
    }

    pub(super) fn with_survey<T>(&self, read: impl FnOnce(Survey<'_>) -> T) -> T {
        let cluster = self.cluster;
        let mut data_plane = self.data_plane;
        if data_plane == DataPlane::default() {
            data_plane = self.picking.data_plane;
        }
        read(Survey {
            cluster,
            settings: self.settings,
            source: None,
            sightings: Some(&self.picking.sightings),
            excludes: &|service, slice| scope::is_excluded(&self.scopes, cluster, service, slice),
            data_plane,
            observer: Observer::Replica(&|service| self.loads.facts(service)),
            loads: Loads::Followed(&|service| self.loads.get(service), &self.loads.cpu),
            traffic: self.traffic.as_deref(),
            cores: &|service| self.loads.cores(service),
            lacks_routes: self.picking.lacks_routes,
            sampling: None,
            history: None,
            platform: self.picking.platform,
            recommended: None,
        })
    }
}

fn panicked(service: &str) -> HttpError {
    HttpError::internal(format!("deciding for Service {service} panicked"))
}
