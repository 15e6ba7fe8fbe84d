//! The library's way to build reports: a [`Survey`] with few inputs.

use std::sync::LazyLock;

use zonewise_files::Objects;
use zonewise_hints::cluster::facts::data_plane::{DataPlane, Platform};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::settings::Settings;
use zonewise_load::{NetInstallation, ServiceLoad, Utilizations};

use crate::input::filter::Filter;
use crate::input::source::SourceObjects;
use crate::input::survey::{Depth, Loads, Observer, Survey};
use crate::input::traffic::TrafficTable;
use crate::lists::document::Report;
use crate::lists::sort::Sort;
use crate::records::exposure::{Exposure, Reservation};
use crate::records::row::ServiceRow;
use crate::records::service::ServiceReport;

static UNMEASURED: LazyLock<Utilizations> = LazyLock::new(Utilizations::default);

/// Builds reports from the cache.
#[derive(Clone, Copy)]
pub struct Reporter<'a> {
    /// The cache.
    pub cluster: &'a Cluster,
    /// The settings for decisions.
    pub settings: &'a Settings,
    /// How much to compute.
    pub depth: Depth,
    /// The objects that `cluster` was loaded from. They add details such as patches and notes.
    pub source: Option<&'a SourceObjects<'a>>,
    /// Whether the webhook's selectors exclude a slice of the Service `namespace/name`. Such a slice does not change.
    pub excludes: &'a dyn Fn(&str, &SliceRecord) -> bool,
    /// The measured load of the Service `namespace/name`; `None` if nothing measures it.
    pub loads: &'a dyn Fn(&str) -> Option<ServiceLoad>,
    /// How much of their CPU capacity the pods of each Service use.
    pub cpu: &'a Utilizations,
    /// The measured bytes. They rank and price Services, and change no decision.
    pub traffic: Option<&'a TrafficTable>,
}

impl Report {
    /// Builds a report with remedies, sorted by name. `cluster` must be loaded from `objects`.
    pub fn new(cluster: &Cluster, settings: &Settings, objects: &Objects, filter: &Filter) -> Self {
        let reporter = Reporter {
            source: Some(&SourceObjects::new(objects)),
            ..Reporter::new(cluster, settings, Depth::Remedies)
        };
        reporter.full(filter, Sort::Name)
    }
}

/// A reporter assumes that zonewise runs, and that the data plane follows every hint.
impl<'a> From<Reporter<'a>> for Survey<'a> {
    fn from(reporter: Reporter<'a>) -> Self {
        Self {
            cluster: reporter.cluster,
            settings: reporter.settings,
            source: reporter.source,
            excludes: reporter.excludes,
            data_plane: DataPlane::default(),
            observer: Observer::Command(NetInstallation::default()),
            loads: Loads::Followed(reporter.loads, reporter.cpu),
            traffic: reporter.traffic,
            cores: &|_| None,
            lacks_routes: false,
            sampling: None,
            history: None,
            platform: Platform::default(),
            recommended: None,
            sightings: None,
        }
    }
}

impl<'a> Reporter<'a> {
    /// A reporter that has no source objects and no measurements, and excludes no slice.
    pub fn new(cluster: &'a Cluster, settings: &'a Settings, depth: Depth) -> Self {
        Self {
            cluster,
            settings,
            depth,
            source: None,
            excludes: &|_, _| false,
            loads: &|_| None,
            cpu: &UNMEASURED,
            traffic: None,
        }
    }

    /// One row for each address type of the Service `namespace/name`; empty if it is unknown.
    pub fn rows(&self, service: &str) -> Vec<ServiceRow> {
        Survey::from(*self).rows(service, self.depth)
    }

    /// Like [`Self::rows`], with full records. Their advice assumes that a measured overload may not last.
    pub fn records(&self, service: &str) -> Vec<ServiceReport> {
        Survey::from(*self).records(service, self.depth, false)
    }

    /// Like [`Self::records`], for a Service whose measured overload has lasted. They may advise more pods.
    pub fn records_of_lasting_overload(&self, service: &str) -> Vec<ServiceReport> {
        Survey::from(*self).records(service, self.depth, true)
    }

    /// `row` with the newest measurement, without planning. `None` if the measurement can change
    /// other fields too, so that [`Self::rows`] must build the row again.
    pub fn remeasured(&self, row: &ServiceRow) -> Option<ServiceRow> {
        row.remeasured(&Survey::from(*self))
    }

    /// The rows of all matching Services.
    pub fn list(&self, filter: &Filter, sort: Sort) -> Report<ServiceRow> {
        Survey::from(*self).list(filter, sort, self.depth)
    }

    /// The full records of all matching Services.
    pub fn full(&self, filter: &Filter, sort: Sort) -> Report {
        Survey::from(*self).record_list(filter, sort, self.depth, true)
    }

    /// Whether the Service `namespace/name` is opted in, even by an invalid annotation.
    pub fn is_opted_in(&self, service: &str) -> bool {
        Survey::from(*self).is_opted_in(service)
    }

    /// One entry for each address type whose decided hints reserve endpoints for `zone`.
    pub fn reservations(&self, service: &str, zone: &str) -> Vec<Reservation> {
        Survey::from(*self).reservations(service, zone)
    }

    /// One entry for each address type that has ready endpoints in `zone`, or whose slices change.
    /// To preview an isolation, let the store assume it first.
    pub fn exposures(&self, service: &str, zone: &str) -> Vec<Exposure> {
        Survey::from(*self).exposures(service, zone)
    }
}
