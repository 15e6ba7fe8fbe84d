//! What a Service's bytes cost. The bytes are measured; the share of them that crosses zones is planned.

mod credit;
mod totals;

use std::sync::Arc;

pub use self::credit::kubernetes_in_zone;
pub use self::totals::{Savings, TrafficTotals};
use super::advice::output::DoubtReport;
use super::input::traffic::{Price, ServiceBytes, Stages, TrafficReport, TrafficTable};
use super::records::row::ServiceRow;
use crate::advice::findings::METRICS_PORTS;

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
            with_overlap: row.with_overlap().and_then(|it| it.in_zone_share),
            possible: row.possible().and_then(|it| it.in_zone_share),
        };
        Some(in_zone.map(complement))
    }

    /// The fall of this figure from now to the result of the first step of the gain of `row`.
    pub fn first_saving(self, row: &ServiceRow) -> Option<f64> {
        let result = match row.overlap_command() {
            Some(_) => self.with_overlap?,
            None => self.possible?,
        };
        Some(self.now? - result)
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
            with_overlap: join(self.with_overlap, other.with_overlap),
            possible: join(self.possible, other.possible),
        }
    }

    /// The saving of all gains, counted from the decided hints. Only `monthlySaving` uses it; others count from now.
    fn saving_from_decision(self) -> Option<f64> {
        Some(self.after? - self.possible?)
    }

    /// What moving pods adds to the other gains.
    fn placement_saving(self) -> Option<f64> {
        Some(self.with_overlap? - self.possible?)
    }
}

/// 1 minus `share`. It is exactly 0 for shares whose sum misses 1 by a rounding error.
fn complement(share: f64) -> f64 {
    let rest = 1.0 - share;
    if rest > 1e-12 { rest } else { 0.0 }
}

impl TrafficReport {
    /// The cost without hints. `None` if no byte counts, as for a gateway.
    fn counted_cost(&self) -> Option<f64> {
        self.monthly_cost.without_hints.filter(|it| *it > 0.0)
    }
}

impl ServiceBytes {
    /// The report, with the costs that follow from the shares of `row`.
    fn priced(&self, row: &ServiceRow) -> TrafficReport {
        let all = Price(self.report.price_per_gb).monthly(self.served);
        let mut crossing = Stages::crossing(row).unwrap_or_default();
        // Either can know of a bypass: the row is newer than the table, but has its caveats only once its gain is computed.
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
            placement_saving: monthly_cost.placement_saving().unwrap_or(0.0),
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
    /// The same row with the bytes in `table`. It plans nothing and does not read the cache. The gain depends on the
    /// zones of clients, so a row that has them, before or after, also needs [`Reporter::rows`](super::Reporter::rows).
    #[must_use]
    pub fn with_traffic(&self, table: Option<&TrafficTable>) -> Self {
        let mut row = Self {
            traffic: None,
            ..self.clone()
        };
        let bytes = table.and_then(|table| table.bytes(&self.key()));
        row.traffic = bytes.map(|it| Arc::new(it.priced(&row)));
        row
    }

    /// The estimated monthly cost if the traffic followed the hints. `None` unless the row has a cost, and
    /// [may bypass hints](Self::may_bypass_hints). A Service with only metrics ports has none: its pods' bytes do not pass it.
    pub fn cost_if_followed(&self) -> Option<Stages> {
        if !self.may_bypass_hints() || self.caveat(METRICS_PORTS).is_some() {
            return None;
        }

        let traffic = self.traffic.as_ref()?;
        let crossing = Stages::crossing(self)?;
        // This is the cost if all bytes crossed zones. If none of them count, as for a gateway, half of its pods' bytes
        // stand in, because the counters have each byte at both ends.
        let all = match traffic.counted_cost() {
            Some(cost) => cost / crossing.without_hints?,
            None => Price(traffic.price_per_gb).monthly(traffic.bytes_per_second / 2.0),
        };
        Some(crossing.map(|share| all * share))
    }

    /// Dollars a month by which the first step of the gain lowers today's cost. `None` without bytes.
    pub(super) fn first_saving(&self) -> Option<f64> {
        let cost = self.traffic.as_ref()?.monthly_cost;
        Some(cost.first_saving(self).unwrap_or(0.0))
    }

    /// The measured bytes a second, times the share by which the listed gain lowers the traffic across zones. `None` without
    /// bytes.
    pub fn saved_bytes(&self) -> Option<f64> {
        let bytes = self.traffic.as_ref()?.bytes_per_second;
        if !self.would_gain() {
            return Some(0.0);
        }
        let share = Stages::crossing(self).and_then(Stages::saving);
        Some(bytes * share.unwrap_or(0.0))
    }
}
