//! The report that `explain`, `demo` and the status API show: the decision for each Service, and its reason.
//!
//! A [`Reporter`] reads the cache. For each Service and address type, it builds a small [`ServiceRow`] or a full
//! [`ServiceReport`]. The JSON keys are stable: keys may be added, but not renamed.

#[doc(hidden)]
pub mod advice;
pub(crate) mod bypassed;
mod capacity;
mod command;
mod cost;
mod dependence;
mod dry_run;
mod endpoint_loads;
mod exposure;
pub(crate) mod facts;
mod figures;
pub(crate) mod filled_pods;
mod from_text;
pub(crate) mod full_record;
pub(crate) mod full_row;
mod gaps;
pub(crate) mod history;
mod isolation;
mod list;
mod measured;
pub(crate) mod net_totals;
mod node_notes;
mod notes;
pub(crate) mod one_sample;
mod outage;
mod patch;
pub(crate) mod preview;
pub(crate) mod recommend;
pub(crate) mod recommended;
mod regions;
mod remeasure;
mod replay;
mod reporter;
mod routing;
mod row;
pub(crate) mod safety_net;
mod service;
mod signs;
mod slices;
pub(crate) mod slow_samples;
mod source;
mod spread;
#[doc(hidden)]
pub mod summary;
pub(crate) mod survey;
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
use self::full_row::{FullRow, rewrites_when_decided};
use self::measured::Measured;
use self::safety_net::Evidence;
use self::service::ServiceAnalysis;
use self::survey::Survey;
use crate::cluster::slice::AddressType;
use crate::cluster::split;
use crate::cluster::store::Cluster;
use crate::decide::Snapshot;
use crate::decide::policy::Policy;
use crate::files::{Objects, Problem, Warning};
use crate::settings::{Mode, Settings};

pub use self::advice::output::Gain;
pub use self::capacity::{CapacityReport, ZoneCapacityReport};
pub use self::figures::QualityReport;
pub use self::list::{Filter, Sort, Totals};
pub use self::reporter::Reporter;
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
    dependence::{Borrower, Dependence},
    endpoint_loads::EndpointLoad,
    exposure::{Exposure, Obstacle, Reservation},
    figures::{PortsReport, ZoneReport},
    full_record::FullRecord,
    isolation::IsolatedZoneReport,
    list::MeasuredTotals,
    measured::{HoldReport, MeasuredDetails, MeasuredReport, MeasuredZone, ServiceLoad, Shares},
    one_sample::{ServiceLoads, measure_once},
    outage::{OutageReport, ServiceFallback, fallback_removal},
    patch::ServicePatch,
    regions::{RegionReport, RegionalReport},
    routing::{PortGroupReport, RoutingReport, ZoneFlow},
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

impl<S> Report<S> {
    /// The same report with other entries.
    #[doc(hidden)]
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

impl Survey<'_> {
    /// One row for each address type of the Service `namespace/name`; empty if it is unknown.
    pub fn rows(&self, service: &str, depth: Depth) -> Vec<FullRow> {
        // A row has no trade-offs, so a higher depth would add nothing.
        let depth = depth.min(Depth::Remedies);
        self.by_address_type(service, |run| self.analyze(run, depth).into_row())
    }

    /// Like [`Self::rows`], with the annotations for a patch.
    pub fn patches(&self, service: &str) -> Vec<ServicePatch> {
        self.by_address_type(service, |run| {
            self.analyze(run, Depth::Remedies).into_patch(run)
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
            let analysis = self.analyze(run, Depth::Decisions);
            Some(analysis.fallback(run, self.loads.are_outdated(service)))
        });
        let all = all.into_iter().flatten();
        all.reduce(|one, other| one.or_worse(&other))
    }

    /// [`rewrites_when_decided`] for the whole cluster.
    pub fn rewrites_when_decided(&self) -> u32 {
        let names = self.cluster.service_names();
        let rows: Vec<_> = names
            .iter()
            .flat_map(|it| self.rows(it, Depth::Decisions))
            .collect();
        rewrites_when_decided(self.cluster.all_rewrites().slices, &rows)
    }

    /// The rows of all matching Services.
    pub fn list(&self, filter: &Filter, sort: Sort, depth: Depth) -> Report<FullRow> {
        self.report(filter, sort, |it| self.rows(it, depth), |full| &full.row)
    }

    /// The full records of all matching Services. They have their slices only if `keeps_stored`.
    pub fn full_record_list(
        &self,
        filter: &Filter,
        sort: Sort,
        depth: Depth,
        keeps_stored: bool,
    ) -> Report<FullRecord> {
        let build = |service: &str| {
            let mut records = self.full_records(service, depth, false);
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
        self.report(filter, sort, |it| self.patches(it), |patch| &patch.row)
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
        }
        if let Some(table) = self.traffic {
            let bytes = table.get(run.service);
            // Only bytes that are summed from pods have a pod count.
            measurements.has_own_bytes = bytes.is_some_and(|bytes| bytes.pods.is_none());
            measurements.clients = table.clients(run.service);
        }
        measurements.recommended = self.recommended.and_then(|it| it.get(run.service));
        let load = self.loads.load(run.service);
        let evidence = Evidence::of(&run.cpu, load.as_ref(), self.observer.facts(run.service));
        let hold = self.observer.hold(run.service);
        measurements.load = load.map(|load| Measured::new(run, load, hold, gap));

        ServiceAnalysis::new(run, measurements, evidence, self.traffic, depth)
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
        services.sort_by(|a, b| sort.compare_with(self.traffic, row(a), row(b)));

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
            totals: bypassed::command_totals(services.iter().map(row)),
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
            let mut run = DryRun::new(self.run_input(service), &snapshot, group);
            if let Some(source) = self.source {
                source.gaps.withdraw_decision(&mut run);
            }
            results.push(build(&run));
        }
        results
    }

    /// Whether a decision says the same as `warning`, so that a report makes it needless.
    pub fn repeats(&self, warning: &Warning) -> bool {
        // Only this kind is worth the cost of deciding.
        if warning.problem != Problem::Malformed {
            return false;
        }
        let Some(service) = warning.service() else {
            return false;
        };
        let named = self.by_address_type(&service, |run| gaps::is_named_by_decision(warning, run));
        named.contains(&true)
    }
}
