//! What a Service's bytes cost. The bytes are measured; the share of them that crosses zones is planned.

mod credit;
mod totals;

use std::sync::Arc;

pub use self::credit::{Credit, kubernetes_in_zone};
pub use self::totals::{Savings, TrafficTotals};
use super::advice::output::DoubtReport;
use super::input::traffic::{Price, ServiceBytes, Stages, TrafficReport, TrafficTable};
use super::records::row::ServiceRow;

impl Stages {
    /// The share of a row's traffic that crosses zones. `None` if it has no cost to show.
    pub(super) fn crossing(row: &ServiceRow) -> Option<Self> {
        if !row.can_have_cost() {
            return None;
        }
        let in_zone = Self {
            without_hints: row.without_hints.in_zone_share,
            now: row.now.in_zone_share,
            after: row.after.in_zone_share,
            possible: row.possible().in_zone_share,
        };
        Some(in_zone.map(complement))
    }

    pub(super) fn map(self, change: impl Fn(f64) -> f64) -> Self {
        self.zip(self, |figure, _| change(figure))
    }

    fn zip(self, other: Self, join: impl Fn(f64, f64) -> f64) -> Self {
        let join = |a: Option<f64>, b: Option<f64>| Some(join(a?, b?));
        Self {
            without_hints: join(self.without_hints, other.without_hints),
            now: join(self.now, other.now),
            after: join(self.after, other.after),
            possible: join(self.possible, other.possible),
        }
    }

    /// The saving of moved pods, counted from the decided hints.
    fn saving_from_decision(self) -> Option<f64> {
        Some(self.after? - self.possible?)
    }
}

/// 1 minus `share`. It is exactly 0 for shares whose sum misses 1 by a rounding error.
fn complement(share: f64) -> f64 {
    let rest = 1.0 - share;
    if rest > 1e-12 { rest } else { 0.0 }
}

impl ServiceBytes {
    /// The report, with the costs that follow from the shares of `row`.
    fn priced(&self, row: &ServiceRow) -> TrafficReport {
        let all = Price(self.report.price_per_gb).monthly(self.served);
        let mut crossing = Stages::crossing(row).unwrap_or_default();
        // Either can know of a bypass: the row can be newer than the table.
        let bypasses = self.bypasses
            || row.doubts.iter().any(DoubtReport::is_about_ignored_hints)
            || (self.report.upper_bound && row.may_bypass_hints());
        if bypasses && let Some(without_hints) = crossing.without_hints {
            // Traffic that ignores hints costs the same under all of them.
            crossing = crossing.map(|_| without_hints);
        }
        let monthly_cost = crossing.map(|share| all * share);
        TrafficReport {
            monthly_cost,
            monthly_saving_from_now: monthly_cost.saving(),
            monthly_saving: monthly_cost.saving_from_decision().unwrap_or(0.0),
            placement_saving: monthly_cost.saving_from_decision().unwrap_or(0.0),
            ..self.report.clone()
        }
    }
}

impl TrafficTable {
    /// The `row` with the costs of the upper estimate. `None` unless that is much higher.
    pub fn at_upper_estimate(&self, row: &ServiceRow) -> Option<ServiceRow> {
        let bytes = self.bytes(&row.key())?;
        let upper = ServiceBytes {
            served: bytes.upper?,
            ..bytes.clone()
        };
        Some(ServiceRow {
            traffic: Some(Arc::new(upper.priced(row))),
            ..row.clone()
        })
    }
}

impl ServiceRow {
    /// The same row with the bytes in `table`. It plans nothing and does not read the cache. The advice depends on the
    /// zones of clients, so a row that has them, before or after, also needs [`Reporter::rows`](super::Reporter::rows).
    #[must_use]
    pub fn with_traffic(&self, table: Option<&TrafficTable>) -> Self {
        let mut row = Self {
            traffic: None,
            ..self.clone()
        };
        let bytes = table.and_then(|table| table.bytes(&self.key()));
        row.size.bytes_per_second = bytes.map(|it| it.served);
        row.traffic = bytes.map(|it| Arc::new(it.priced(&row)));
        row
    }
}
