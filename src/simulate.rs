//! Replays traces through the webhook's decision logic and measures the results.

pub(crate) mod chart;
pub(crate) mod event;
pub(crate) mod generate;
#[cfg(test)]
mod guarantee;
pub(crate) mod measures;
pub(crate) mod player;
pub(crate) mod slices;
pub(crate) mod trace;
pub(crate) mod world;

use self::measures::{MeasuredState, Measures};
use self::player::{Player, Writes};
use self::trace::Trace;
use zonewise_core::cluster::store::StoreRules;
use zonewise_core::planner::heuristic::Heuristic;
use zonewise_core::settings::Settings;

/// How traces are played.
#[derive(Debug, Clone)]
pub(crate) struct PlayRules {
    /// How many endpoints a slice holds at most.
    pub slice_size: usize,
    /// How to decide.
    pub settings: Settings,
    /// How to sum nodes up.
    pub store: StoreRules,
}

/// A chart's data point: the state after one event.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Point {
    /// The fraction of traffic that stays in its zone.
    pub in_zone_share: Option<f64>,
    /// The busiest endpoint's load above the average: 0.2 is 20%.
    pub worst_overload: Option<f64>,
    /// Hint changes on existing endpoints since the start of the trace.
    pub hint_changes: u64,
}

/// Plays a trace for a heuristic, counts what happens into `measures`, and tells `each` state after the start.
pub(crate) fn play(
    trace: &Trace,
    heuristic: Heuristic,
    rules: &PlayRules,
    measures: &mut Measures,
    mut each: impl FnMut(Point),
) {
    let mut player = Player::new(&trace.header.zones, heuristic, rules.clone());
    let mut before: Option<MeasuredState> = None;
    let changes_at_start = measures.total.hint_changes;
    for event in &trace.events {
        let writes: Writes = player.play(event).expect("a trace has been tried out");
        let threshold = rules.settings.threshold;
        let after = MeasuredState::of(player.world(), player.endpoints(), heuristic, threshold);
        if let Some(before) = &before {
            measures.add(event, before, &after, writes);
            each(Point {
                in_zone_share: after.in_zone_share,
                worst_overload: after.worst_overload,
                hint_changes: measures.total.hint_changes - changes_at_start,
            });
        }
        before = Some(after);
    }
}
