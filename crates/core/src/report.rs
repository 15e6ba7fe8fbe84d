//! The report that `explain`, `demo` and the status API show: the decision for each Service, and its reason.
//!
//! A [`Reporter`] reads the cache. For each Service and address type, it builds a small [`ServiceRow`] or a full
//! [`ServiceReport`]. The JSON keys are stable: keys may be added, but not renamed.

#[doc(hidden)]
pub mod advice;
mod capacity;
mod command;
mod cost;
mod dry_run;
mod exposure;
pub(crate) mod facts;
mod figures;
mod from_text;
pub(crate) mod full_record;
pub(crate) mod full_row;
mod gaps;
mod isolation;
mod list;
mod measured;
pub(crate) mod net_outlook;
pub(crate) mod net_totals;
mod node_notes;
mod notes;
mod one_sample;
mod outage;
mod patch;
mod regions;
mod replay;
mod routing;
mod row;
pub(crate) mod safety_net;
mod service;
mod slices;
pub(crate) mod slow_samples;
mod source;
mod spread;
#[doc(hidden)]
pub mod summary;
mod traffic;
#[doc(hidden)]
pub mod trial;
mod unfit_nodes;
#[doc(hidden)]
pub mod weights;

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use self::advice::Measurements;
use self::dry_run::DryRun;
use self::full_row::FullRow;
use self::measured::Measured;
use self::safety_net::{Evidence, ReplicaFacts};
use self::service::ServiceAnalysis;
use crate::cluster::slice::{AddressType, SliceRecord};
use crate::cluster::split;
use crate::cluster::store::Cluster;
use crate::decide::Snapshot;
use crate::decide::policy::Policy;
use crate::files::{Objects, Problem};
use crate::settings::{Mode, Settings};

pub use self::advice::output::Gain;
pub use self::capacity::{CapacityReport, ZoneCapacityReport};
pub use self::figures::QualityReport;
pub use self::list::{Filter, Sort, Totals};
pub use self::row::{Category, ServiceRow};
pub use self::service::ServiceReport;

// The parts of the records, and what only zonewise's own programs need.
#[doc(hidden)]
pub use self::{
    advice::LOOP_VALUES,
    advice::output::{
        AnnotationValues, DemandReport, DemandZone, DoubtReport, EndpointsBehind, LoadRemedy,
        PatchStep, Placement, PlacementStep, RemedyReport, TradeOffReport, ZonePods,
    },
    capacity::{IgnoredNodeReport, InsufficientNodeReport},
    cost::{Savings, TrafficTotals, kubernetes_in_zone},
    exposure::{Borrower, Dependence, Exposure, Obstacle, Reservation},
    figures::{PortsReport, ZoneReport},
    full_record::FullRecord,
    isolation::IsolatedZoneReport,
    list::MeasuredTotals,
    measured::{HoldReport, MeasuredDetails, MeasuredReport, MeasuredZone, ServiceLoad, Shares},
    one_sample::{ServiceLoads, measure_once},
    outage::{OutageReport, ServiceFallback, fallback_removal},
    patch::ServicePatch,
    regions::{RegionReport, RegionalReport},
    routing::{EndpointLoad, PortGroupReport, RoutingReport, ZoneFlow},
    row::RowDetails,
    slices::{EndpointReport, SliceReport, slice_name},
    source::SourceObjects,
    spread::{SafeSpread, SpreadReport},
    summary::port_list,
    traffic::{PodCoverage, Price, ServingPods, SharedPods, Stages, TrafficReport, TrafficTable},
};

/// The version of the JSON schema.
pub const SCHEMA_VERSION: u32 = 1;

/// A name such as `NotOptedIn`. It is a string, so that an old client can read names that a newer server adds.
#[doc(hidden)]
pub type Keyword = Cow<'static, str>;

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

impl Report {
    /// Builds a report with remedies but no trade-offs, sorted by name. `cluster` must be loaded from `objects`.
    pub fn new(cluster: &Cluster, settings: &Settings, objects: &Objects, filter: &Filter) -> Self {
        let reporter = Reporter {
            source: Some(&SourceObjects::new(objects)),
            ..Reporter::new(cluster, settings, Depth::Remedies)
        };
        reporter.full(filter, Sort::Name)
    }
}

/// How much a [`Reporter`] computes. Each level includes the earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Depth {
    /// The decision and its effect on traffic. Costs one decision per slice if the hints are up to date.
    Decisions,
    /// Remedies, the gain from Overlap, and placement. Computing them plans a Service many times.
    Remedies,
    /// The results at other thresholds. Only full records have them.
    TradeOffs,
}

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
    /// The measured bytes. They rank and price Services, and change no decision.
    pub traffic: Option<&'a TrafficTable>,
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
            traffic: None,
        }
    }

    /// One row for each address type of the Service `namespace/name`; empty if it is unknown.
    pub fn rows(&self, service: &str) -> Vec<ServiceRow> {
        let rows = FullRow::of_service(self, service).into_iter();
        rows.map(|full| full.row).collect()
    }

    /// Like [`Self::rows`], with full records. Their advice assumes that a measured overload may not last.
    pub fn records(&self, service: &str) -> Vec<ServiceReport> {
        self.build_records(service, false)
    }

    /// Like [`Self::records`], for a Service whose measured overload has lasted. They may advise fixed weights or more pods.
    pub fn records_of_lasting_overload(&self, service: &str) -> Vec<ServiceReport> {
        self.build_records(service, true)
    }

    /// Like [`Self::rows`], with the annotations for a patch.
    pub fn patches(&self, service: &str) -> Vec<ServicePatch> {
        self.by_address_type(service, |run| {
            self.analyze(run, Depth::Remedies).into_patch(run)
        })
    }

    /// What Kubernetes would do with the Service `namespace/name` without zonewise. `None` unless zonewise writes its hints.
    #[doc(hidden)]
    pub fn fallback(&self, service: &str) -> Option<ServiceFallback> {
        if !self.is_opted_in(service) {
            return None;
        }
        let all = self.by_address_type(service, |run| {
            if run.overall.mode != Mode::Active || run.is_excluded {
                return None;
            }
            Some(self.analyze(run, Depth::Decisions).fallback(run))
        });
        let all = all.into_iter().flatten();
        all.reduce(|one, other| one.or_worse(&other))
    }

    fn build_records(&self, service: &str, lasts: bool) -> Vec<ServiceReport> {
        let records = self.full_records(service, lasts).into_iter();
        records.map(|full| full.record).collect()
    }

    /// Like [`Self::records`], with all keys of the JSON. `lasts` if the measured overload has lasted.
    #[doc(hidden)]
    pub fn full_records(&self, service: &str, lasts: bool) -> Vec<FullRecord> {
        full_record::records_of_replica(self, service, lasts, ReplicaFacts::default())
    }

    /// The rows of all matching Services.
    pub fn list(&self, filter: &Filter, sort: Sort) -> Report<ServiceRow> {
        self.report(filter, sort, Self::rows, |row| row)
    }

    /// The full records of all matching Services.
    pub fn full(&self, filter: &Filter, sort: Sort) -> Report {
        self.report(filter, sort, Self::records, |record| &record.row)
    }

    /// Like [`Self::full`], without [`ServiceReport::stored`], which takes most of the memory of a record.
    #[doc(hidden)]
    pub fn full_without_stored(&self, filter: &Filter, sort: Sort) -> Report {
        self.full_record_list(filter, sort, false).into()
    }

    /// Like [`Self::full`], with all keys of the JSON. Without `keeps_stored`, like [`Self::full_without_stored`].
    #[doc(hidden)]
    pub fn full_record_list(
        &self,
        filter: &Filter,
        sort: Sort,
        keeps_stored: bool,
    ) -> Report<FullRecord> {
        let build = |reporter: &Self, service: &str| {
            let mut records = reporter.full_records(service, false);
            if !keeps_stored {
                for record in &mut records {
                    record.stored = Vec::new();
                }
            }
            records
        };
        self.report(filter, sort, build, |record| &record.row)
    }

    /// The patches of all matching Services.
    pub fn patch_list(&self, filter: &Filter, sort: Sort) -> Report<ServicePatch> {
        self.report(filter, sort, Self::patches, |patch| &patch.row)
    }

    /// Whether the Service `namespace/name` is opted in, even by an invalid annotation.
    pub fn is_opted_in(&self, service: &str) -> bool {
        let snapshot = Snapshot::take(self.cluster, Some(service));
        if snapshot.service().is_none_or(|it| it.service.is_none()) {
            return false;
        }
        let policy = Policy::of(&snapshot, service, self.settings);
        policy.source.is_some()
    }

    /// Combines the dry run with what the source objects, the bytes and the load show about the Service.
    fn analyze<'r>(&self, run: &'r DryRun<'r>, depth: Depth) -> ServiceAnalysis<'r> {
        self.analyze_with(run, depth, ReplicaFacts::default())
    }

    /// Like [`Self::analyze`], in a replica that knows these `facts`.
    fn analyze_with<'r>(
        &self,
        run: &'r DryRun<'r>,
        depth: Depth,
        mut facts: ReplicaFacts,
    ) -> ServiceAnalysis<'r> {
        let mut measurements = Measurements::default();
        let mut gap = None;
        if let Some(source) = self.source {
            // The load of a Service can be measured without the slices of its callers.
            gap = source
                .gaps
                .find(run)
                .filter(|gap| *gap != Problem::NoCallerSlices);
            measurements.lacks_slice =
                matches!(gap, Some(Problem::OtherVersion | Problem::Malformed));
            measurements.signs = source.signs(run);
            if let Some(installation) = source.installation {
                facts.installation = installation;
            }
        }
        if let Some(table) = self.traffic {
            let bytes = table.get(run.service);
            // Only bytes that are summed from pods have a pod count.
            measurements.has_own_bytes = bytes.is_some_and(|bytes| bytes.pods.is_none());
            measurements.clients = table.clients(run.service);
        }
        let load = (self.loads)(run.service);
        let evidence = Evidence::of(self.cluster, run.service, load.as_ref(), facts);
        measurements.load = load.map(|load| Measured::new(run, load, gap));

        ServiceAnalysis::new(run, measurements, evidence, self.traffic, depth)
    }

    /// Builds the entries of the matching Services with `build`, and adds the capacity and the totals. `row` gives an entry's
    /// row.
    fn report<S>(
        &self,
        filter: &Filter,
        sort: Sort,
        build: impl Fn(&Self, &str) -> Vec<S>,
        row: fn(&S) -> &ServiceRow,
    ) -> Report<S> {
        let names = self.cluster.service_names();
        // The empty name stands for the slices without a Service.
        let all = names.iter().map(|name| &**name).chain([""]);
        let selected = all.filter(|name| filter.selects(self.cluster, name));
        let entries = selected.flat_map(|name| build(self, name));
        let mut services: Vec<S> = entries
            .filter(|service| filter.keeps(row(service)))
            .collect();
        services.sort_by(|a, b| sort.compare(row(a), row(b)));

        let mut capacity = CapacityReport::of(self.cluster);
        if let Some(source) = self.source {
            capacity
                .notes
                .extend(notes::empty_labels(&source.objects.nodes));
            source.gaps.correct(&mut capacity);
        }

        Report {
            schema_version: SCHEMA_VERSION,
            capacity,
            opted_in_services: names.iter().filter(|name| self.is_opted_in(name)).count(),
            totals: Totals::of(services.iter().map(row)),
            services,
        }
    }

    /// An empty `service` selects the slices without a Service. A Service without slices counts as IPv4.
    fn by_address_type<T>(&self, service: &str, build: impl Fn(&DryRun<'_>) -> T) -> Vec<T> {
        let snapshot = Snapshot::take(self.cluster, Some(service));
        let slices = match (snapshot.service(), self.source) {
            (Some(state), _) => state.slices.iter().cloned().collect(),
            (None, Some(source)) if service.is_empty() => source.orphans(),
            (None, _) => Vec::new(),
        };

        let mut groups: BTreeMap<AddressType, Vec<_>> = BTreeMap::new();
        for slice in slices {
            groups.entry(slice.address_type).or_default().push(slice);
        }
        if groups.is_empty() && snapshot.service().is_some() {
            groups.insert(AddressType::Ipv4, Vec::new());
        }

        let mut results = Vec::new();
        for group in groups {
            let mut run = DryRun::new(self, &snapshot, service, group);
            if let Some(source) = self.source {
                source.gaps.withdraw_decision(&mut run);
            }
            results.push(build(&run));
        }
        results
    }
}
