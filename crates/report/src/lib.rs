//! The report that `explain`, `demo` and the status API show: the decision for each Service, and its reason.
//!
//! A [`Reporter`] reads the cache. For each Service and address type, it builds a small [`ServiceRow`] or a full
//! [`ServiceReport`]. The JSON keys are stable: keys may be added, but not renamed.
//!
//! Each part uses only those above it:
//!
//! | part | job |
//! |---|---|
//! | `input` | the `Survey`, which has all facts, and the filter |
//! | `trials` | trials of a decision, and the traffic that results |
//! | `facts` | the facts of one Service, and of the nodes |
//! | `safety_net` | the state under the safety net |
//! | `outages` | what happens if zonewise or a zone is down |
//! | `advice` | caveats, and the advice on pods |
//! | `records` | the rows and full records of one Service |
//! | `cost` | dollars |
//! | `lists` | the order and the totals of many Services |
//! | `preview` | what the safety net would do |
//! | `recommend` | the plan, and its action for each Service |
//! | `reporter` | the library's entry point |
//!
//! This crate is internal to zonewise, and its API can change in any release. `zonewise-core` is
//! the library.
#![allow(
    clippy::missing_errors_doc,
    rustdoc::private_intra_doc_links,
    reason = "this crate's documentation is for contributors"
)]

mod advice;
mod cost;
mod facts;
mod input;
mod lists;
mod outages;
mod preview;
mod recommend;
mod records;
mod reporter;
mod safety_net;
mod trials;

pub use self::advice::findings::LOOP_VALUES;
pub use self::advice::output::{
    DemandReport, DemandZone, DoubtReport, EndpointsBehind, LoadRemedy, Placement, PlacementStep,
    RemedyReport, ZonePods,
};
pub use self::cost::{Credit, Savings, TrafficTotals, kubernetes_in_zone};
pub use self::facts::capacity::{
    CapacityReport, IgnoredNodeReport, InsufficientNodeReport, ZoneCapacityReport,
};
pub use self::facts::isolation::IsolatedZoneReport;
pub use self::facts::measured::{MeasuredDetails, MeasuredReport, MeasuredZone, Shares};
pub use self::facts::slices::{EndpointReport, SliceReport};
pub use self::facts::weights;
pub use self::input::cores::{ServiceCores, sampled_cores, service_cores};
pub use self::input::filter::Filter;
pub use self::input::history::{History, NoHistory};
pub use self::input::one_sample::{OneSample, ServiceLoads, measure_once};
pub use self::input::recommended::{Action, Recommended, RecommendedActions};
pub use self::input::source::{SourceObjects, slice_name};
pub use self::input::survey::{Depth, Loads, Observer, Survey};
pub use self::input::traffic::{
    PodCoverage, Price, ServingPods, SharedPods, Stages, TrafficReport, TrafficTable, is_much_more,
    served_bytes,
};
pub use self::lists::bypassed::bypass_caveat;
pub use self::lists::document::{Report, SCHEMA_VERSION};
pub use self::lists::list::{LOCAL_SHARE, MeasuredTotals, Totals, uneven_services};
pub use self::lists::net_totals::{NetCounts, NetReports};
pub use self::lists::sort::Sort;
pub use self::outages::dependence::{Borrower, Dependence};
pub use self::outages::outage::{OutageReport, ServiceFallback, fallback_removal};
pub use self::preview::{
    Candidate, InZoneGain, LossForecast, NetPreview, NoForecast, Risk, WithoutForecast,
    may_be_candidate,
};
pub use self::recommend::{
    ChangeCommands, Comparison, Gain, GainKind, Gains, InheritedOverlap, NamespaceGains,
    NamespaceOptIn, Outcome, ProtocolGain, Recommendation, SavingHistory, SavingReport,
    ServiceAction, ServiceHistory, ServiceSettings, SkippedService, StepTotals, Steps, WhyNoAction,
    WhyNoAnnotation, WithoutAnnotation,
};
pub use self::records::build::rewrites_when_decided;
pub use self::records::category::Category;
pub use self::records::diagnosis::{Condition, Diagnosis};
pub use self::records::exposure::{Exposure, Obstacle, Reservation};
pub use self::records::facts::{ObjectFault, Size};
pub use self::records::filled_pods::FilledPods;
pub use self::records::pods::PodGroup;
pub use self::records::row::{RowDetails, ServiceRow};
pub use self::records::service::ServiceReport;
pub use self::records::spread::{SafeSpread, SpreadReport};
pub use self::reporter::Reporter;
pub use self::safety_net::stop::{DistributionCommands, has_required_pods};
pub use self::safety_net::{NetReport, NetState};
pub use self::trials::command::ServiceCommands;
pub use self::trials::endpoint_loads::EndpointLoad;
pub use self::trials::figures::{PortsReport, QualityReport, ZoneReport};
pub use self::trials::regions::{RegionReport, RegionalReport};
pub use self::trials::routing::{PortGroupReport, RoutingReport, ZoneFlow};
pub use self::trials::summary;
pub use self::trials::summary::port_list;
