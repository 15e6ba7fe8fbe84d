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
//! | `advice` | caveats, gains and remedies |
//! | `records` | the rows and full records of one Service |
//! | `cost` | dollars |
//! | `lists` | the order and the totals of many Services |
//! | `preview` | what the safety net would do |
//! | `recommend` | one action for each Service |
//! | `released` | the adapters for released programs |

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
pub use self::input::filter::Filter;
pub use self::input::survey::Depth;
pub use self::lists::document::{Report, SCHEMA_VERSION};
pub use self::lists::list::{Sort, Totals};
pub use self::records::category::Category;
pub use self::records::row::ServiceRow;
pub use self::records::service::ServiceReport;
pub use self::released::reporter::Reporter;
pub use self::trials::figures::QualityReport;

// The parts of the records, and what only zonewise's own programs need.
#[doc(hidden)]
pub use self::{
    advice::LOOP_VALUES,
    advice::output::{
        AnnotationValues, DemandReport, DemandZone, DoubtReport, EndpointsBehind, LoadRemedy,
        PatchStep, Placement, PlacementStep, RemedyReport, TradeOffReport, ZonePods,
    },
    cost::{Savings, TrafficTotals, kubernetes_in_zone},
    facts::capacity::{IgnoredNodeReport, InsufficientNodeReport},
    facts::isolation::IsolatedZoneReport,
    facts::measured::{MeasuredDetails, MeasuredReport, MeasuredZone, Shares},
    facts::slices::{EndpointReport, SliceReport},
    facts::weights,
    input::observer::{HoldReport, ServiceLoad},
    input::one_sample::{ServiceLoads, measure_once},
    input::source::{SourceObjects, slice_name},
    input::traffic::{
        PodCoverage, Price, ServingPods, SharedPods, Stages, TrafficReport, TrafficTable,
    },
    lists::list::MeasuredTotals,
    outages::dependence::{Borrower, Dependence},
    outages::outage::{OutageReport, ServiceFallback, fallback_removal},
    records::exposure::{Exposure, Obstacle, Reservation},
    records::full_record::FullRecord,
    records::patch::ServicePatch,
    records::row::RowDetails,
    records::spread::{SafeSpread, SpreadReport},
    trials::endpoint_loads::EndpointLoad,
    trials::figures::{PortsReport, ZoneReport},
    trials::regions::{RegionReport, RegionalReport},
    trials::routing::{PortGroupReport, RoutingReport, ZoneFlow},
    trials::summary,
    trials::summary::port_list,
    trials::trial,
};
#[doc(hidden)]
pub use crate::words::Keyword;
