//! Replays traces (sequences of pod and node events) through the webhook's decision logic and measures the results.
//!
//! This crate is internal to zonewise, and its API can change in any release. `zonewise-core` is the library.
#![warn(unreachable_pub)]
#![allow(
    clippy::missing_errors_doc,
    rustdoc::private_intra_doc_links,
    reason = "this crate's documentation is for contributors"
)]

pub mod chart;
pub mod demand;
pub(crate) mod event;
pub mod generate;
#[cfg(test)]
mod guarantee;
pub mod measurements;
mod random;
#[cfg(test)]
mod settling;
pub(crate) mod simulator;
pub(crate) mod slices;
pub mod svg;
pub(crate) mod topology;
pub mod trace;

use std::time::Duration;

use zonewise_hints::cluster::store::ClusterOptions;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::settings::Settings;
#[cfg(test)]
use zonewise_test_support::for_all;

use self::measurements::{MeasuredState, Measurements};
use self::simulator::Simulator;
use self::trace::Trace;

#[derive(Debug, Clone)]
pub struct ReplayConfig {
    /// Maximum number of endpoints per slice.
    pub slice_size: usize,
    pub settings: Settings,
    pub options: ClusterOptions,
    pub callers_settle: Duration,
    /// Omits `zonewise.dev/callers` from the Service even if the trace has callers.
    pub ignore_callers: bool,
}

#[cfg(test)]
impl ReplayConfig {
    fn with_slice_size(slice_size: usize) -> Self {
        Self {
            slice_size,
            settings: Settings::default(),
            options: ClusterOptions::default(),
            callers_settle: Duration::from_mins(1),
            ignore_callers: false,
        }
    }
}

/// A chart's data point: the state after one event.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Point {
    /// The fraction of traffic that stays in its zone.
    pub in_zone_share: Option<f64>,
    /// The busiest endpoint's load above the average: 0.2 is 20%.
    pub worst_overload: Option<f64>,
    /// Hint changes on existing endpoints since the start of the trace.
    pub hint_changes: u64,
}

/// Replays a trace and adds its results to `measurements`. Calls `on_point` after each event except the start event.
pub fn replay(
    trace: &Trace,
    heuristic: Heuristic,
    config: &ReplayConfig,
    measurements: &mut Measurements,
    mut on_point: impl FnMut(Point),
) {
    let mut simulator = Simulator::new(trace, heuristic, config.clone());
    let mut before: Option<MeasuredState> = None;
    // `measurements` may already hold earlier traces, but a point counts only the changes of this one.
    let changes_at_start = measurements.total.hint_changes;
    for event in &trace.events {
        let writes = simulator.apply(event).expect("traces are validated");
        let after = simulator.measure();
        if let Some(before) = &before {
            measurements.add(event, before, &after, writes);
            on_point(Point {
                in_zone_share: after.in_zone_share,
                worst_overload: after.worst_overload,
                hint_changes: measurements.total.hint_changes - changes_at_start,
            });
        }
        before = Some(after);
    }
}
