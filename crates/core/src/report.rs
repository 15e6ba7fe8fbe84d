//! The report that `explain`, `demo` and the status API show: the decision for each Service, and its reason.
//!
//! A [`Reporter`] reads the cache. For each Service and address type, it builds a small [`ServiceRow`] or a full
//! [`ServiceReport`]. The JSON keys are stable: keys may be added, but not renamed.

#[doc(hidden)]
pub mod advice;
mod cost;
pub(crate) mod facts;
pub(crate) mod input;
pub(crate) mod lists;
mod outages;
pub(crate) mod preview;
pub(crate) mod recommend;
pub(crate) mod records;
mod released;
pub(crate) mod safety_net;
mod trials;

pub use self::advice::output::Gain;
pub use self::facts::capacity::{CapacityReport, ZoneCapacityReport};
#[doc(hidden)]
pub use self::facts::weights;
pub use self::input::filter::Filter;
pub use self::input::survey::Depth;
pub use self::lists::document::{Report, SCHEMA_VERSION};
pub use self::lists::list::{Sort, Totals};
pub use self::records::row::{Category, ServiceRow};
pub use self::records::service::ServiceReport;
pub use self::released::reporter::Reporter;
pub use self::trials::figures::QualityReport;
#[doc(hidden)]
pub use self::trials::summary;
#[doc(hidden)]
pub use self::trials::trial;

// The parts of the records, and what only zonewise's own programs need.
#[doc(hidden)]
pub use self::advice::LOOP_VALUES;
#[doc(hidden)]
pub use self::advice::output::{
    AnnotationValues, DemandReport, DemandZone, DoubtReport, EndpointsBehind, LoadRemedy,
    PatchStep, Placement, PlacementStep, RemedyReport, TradeOffReport, ZonePods,
};
#[doc(hidden)]
pub use self::cost::{Savings, TrafficTotals, kubernetes_in_zone};
#[doc(hidden)]
pub use self::facts::capacity::{IgnoredNodeReport, InsufficientNodeReport};
#[doc(hidden)]
pub use self::facts::isolation::IsolatedZoneReport;
#[doc(hidden)]
pub use self::facts::measured::{MeasuredDetails, MeasuredReport, MeasuredZone, Shares};
#[doc(hidden)]
pub use self::facts::slices::{EndpointReport, SliceReport};
#[doc(hidden)]
pub use self::input::observer::{HoldReport, ServiceLoad};
#[doc(hidden)]
pub use self::input::one_sample::{ServiceLoads, measure_once};
#[doc(hidden)]
pub use self::input::source::{SourceObjects, slice_name};
#[doc(hidden)]
pub use self::input::traffic::{
    PodCoverage, Price, ServingPods, SharedPods, Stages, TrafficReport, TrafficTable,
};
#[doc(hidden)]
pub use self::lists::list::MeasuredTotals;
#[doc(hidden)]
pub use self::outages::dependence::{Borrower, Dependence};
#[doc(hidden)]
pub use self::outages::outage::{OutageReport, ServiceFallback, fallback_removal};
#[doc(hidden)]
pub use self::records::exposure::{Exposure, Obstacle, Reservation};
#[doc(hidden)]
pub use self::records::full_record::FullRecord;
#[doc(hidden)]
pub use self::records::patch::ServicePatch;
#[doc(hidden)]
pub use self::records::row::RowDetails;
#[doc(hidden)]
pub use self::records::spread::{SafeSpread, SpreadReport};
#[doc(hidden)]
pub use self::trials::endpoint_loads::EndpointLoad;
#[doc(hidden)]
pub use self::trials::figures::{PortsReport, ZoneReport};
#[doc(hidden)]
pub use self::trials::regions::{RegionReport, RegionalReport};
#[doc(hidden)]
pub use self::trials::routing::{PortGroupReport, RoutingReport, ZoneFlow};
#[doc(hidden)]
pub use self::trials::summary::port_list;
#[doc(hidden)]
pub use crate::words::Keyword;
