//! The totals of a list of Services.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use zonewise_hints::picks::{Weighing, WeightBasis};
use zonewise_hints::planner::counts::ROUNDING;

use super::bypassed::counted;
use super::weights::{main_rows, sizes};
use crate::cost::TrafficTotals;
use crate::input::filter::Filter;
use crate::input::traffic::Stages;
use crate::records::category::Category;
use crate::records::row::ServiceRow;
use crate::trials::figures::QualityReport;

/// A Service is *local* if it keeps at least this share in zone.
pub const LOCAL_SHARE: f64 = 0.95;

pub(crate) fn is_local(in_zone: f64) -> bool {
    in_zone + ROUNDING >= LOCAL_SHARE
}

impl Filter {
    /// Checks the conditions that need a decision.
    pub fn keeps(&self, row: &ServiceRow) -> bool {
        !self.problems || row.problem
    }
}

/// The sums of a list. In-zone shares are weighted averages. Overloads are maxima.
/// Services that are not eligible count in neither.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Totals {
    /// The number of Services. All counts treat a dual-stack Service as one.
    pub services: usize,
    /// The number of Services in each non-empty category. A dual-stack Service counts in its more urgent one.
    pub categories: BTreeMap<Category, usize>,
    /// How many of the `Hinted` and `Stripped` Services are only [previews](ServiceRow::is_preview).
    pub previews: BTreeMap<Category, usize>,
    /// Services with a problem.
    pub problems: usize,
    /// Services that have drifted.
    pub drifted: usize,
    /// Services that would gain from moving pods.
    pub misplaced: usize,
    /// Services that keep [`LOCAL_SHARE`] in zone now. Unlike the shares, this needs no weights.
    #[serde(default)]
    pub local_services: usize,
    /// What the in-zone shares rest on.
    #[serde(flatten)]
    pub basis: WeightBasis,
    /// If no Service had hints.
    pub without_hints: QualityReport,
    /// With the stored hints.
    pub now: QualityReport,
    /// The traffic in zone that those hints plan beyond `now`, and that does not count yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncounted_in_zone: Option<f64>,
    /// With the decided hints.
    pub after: QualityReport,
    /// With moved pods wherever that is advised.
    pub possible: QualityReport,
    /// `None` if no Service has a measured load.
    pub measured: Option<MeasuredTotals>,
    /// `None` if no eligible Service has measured bytes.
    pub traffic: Option<TrafficTotals>,
}

/// The sums over the Services with a measured load.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MeasuredTotals {
    /// The number of these Services.
    pub services: usize,
    /// How many of them are overloaded.
    pub overloaded: usize,
    /// The highest load above the mean.
    pub worst_overload: f64,
    /// Whether the samples were read once.
    pub one_sample: bool,
}

impl Totals {
    /// Adds up the rows, in any order. Each Service counts by its bytes. Without any, it counts by
    /// its CPU if at least half of the Services have samples, and else by its ready endpoints.
    pub fn of<'a>(rows: impl Iterator<Item = &'a ServiceRow>) -> Self {
        let counted: Vec<_> = rows.map(counted).collect();
        let rows = counted.iter().map(AsRef::<ServiceRow>::as_ref);
        let weights = sizes(rows.clone());
        let mut named: Vec<_> = rows.clone().filter(|row| !row.name.is_empty()).collect();
        named.sort_by_key(|row| (&row.namespace, &row.name));
        let services = named.chunk_by(|a, b| (&a.namespace, &a.name) == (&b.namespace, &b.name));

        // All figures cover the same rows, so that they are comparable.
        let known = rows.filter(|row| {
            row.category != Category::Ineligible
                && row.now != QualityReport::default()
                && row.after != QualityReport::default()
        });
        let main = main_rows(known.clone().filter(|row| row.has_in_zone_shares()));
        let shares: Vec<_> = main
            .iter()
            .map(|row| (*row, weights.share(&row.key())))
            .collect();
        let sum = |quality: fn(&ServiceRow) -> QualityReport| {
            let overloads = known.clone().filter_map(|row| quality(row).worst_overload);
            QualityReport {
                worst_overload: overloads.reduce(f64::max),
                in_zone_share: weighted_mean(&shares, |row| quality(row).in_zone_share),
            }
        };
        let uncounted = weighted_mean(&shares, |row| row.uncounted_in_zone.or(Some(0.0)));
        let in_zone = main.iter().filter(|row| !row.name.is_empty());
        let in_zone = in_zone.filter_map(|row| row.now.in_zone_share);
        let mut totals = Self {
            local_services: in_zone.filter(|it| is_local(*it)).count(),
            basis: weights.basis,
            without_hints: sum(|row| row.without_hints),
            now: sum(|row| row.now),
            uncounted_in_zone: uncounted.filter(|it| *it > 0.0),
            after: sum(|row| row.after),
            possible: sum(ServiceRow::possible),
            traffic: TrafficTotals::of(services.clone()),
            ..Self::default()
        };
        for rows in services {
            totals.count_service(rows);
        }
        if let Some(traffic) = &mut totals.traffic
            && weights.basis.weighed_by == Weighing::Bytes
        {
            traffic.in_zone_share = Stages {
                without_hints: totals.without_hints.in_zone_share,
                now: totals.now.in_zone_share,
                after: totals.after.in_zone_share,
                possible: totals.possible.in_zone_share,
            };
        }
        totals
    }

    /// `rows` are those of one Service, one for each address type.
    fn count_service(&mut self, rows: &[&ServiceRow]) {
        let categories = rows.iter().map(|row| row.category);
        let category = categories.fold(rows[0].category, Category::min);
        *self.categories.entry(category).or_default() += 1;
        if rows
            .iter()
            .any(|row| row.category == category && row.is_preview())
        {
            *self.previews.entry(category).or_default() += 1;
        }

        let one_if_any =
            |test: fn(&ServiceRow) -> bool| usize::from(rows.iter().any(|row| test(row)));
        self.services += 1;
        self.misplaced += one_if_any(|row| row.placement.is_some());
        self.problems += one_if_any(|row| row.problem);
        self.drifted += one_if_any(|row| row.drifted);

        // All rows of a Service have the same measured load.
        if let Some(report) = &rows[0].measured
            && let Some(overload) = report.worst_overload
        {
            let measured = self.measured.get_or_insert_default();
            measured.services += 1;
            measured.overloaded += usize::from(report.overloaded);
            measured.worst_overload = measured.worst_overload.max(overload);
            measured.one_sample |= report.one_sample;
        }
    }
}

/// The mean `figure` of the rows, each of which comes with its weight. `None` if a row lacks it.
fn weighted_mean(
    rows: &[(&ServiceRow, f64)],
    figure: impl Fn(&ServiceRow) -> Option<f64>,
) -> Option<f64> {
    let mut total = 0.0;
    let mut sum = 0.0;
    for (row, weight) in rows {
        total += weight;
        sum += weight * figure(row)?;
    }
    if total == 0.0 {
        return None;
    }
    Some(sum / total)
}

/// The `namespace/name` of the Services whose load is only uneven.
pub fn uneven_services<'a>(rows: impl IntoIterator<Item = &'a ServiceRow>) -> BTreeSet<String> {
    let uneven = rows.into_iter().filter(|row| row.uneven);
    uneven.map(ServiceRow::key).collect()
}
