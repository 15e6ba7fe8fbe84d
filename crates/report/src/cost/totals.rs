//! Adds up bytes and costs.
//!
//! The dollars are the sum of the rows, so they do not depend on which other Services a list has. The rows of a dual-stack
//! Service each show its whole cost, and count as their mean. Each row has all bytes of shared pods, and the totals have them
//! once.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use zonewise_hints::planner::counts::ratio;

use super::credit::saving;
use super::{Credit, complement};
use crate::input::traffic::{Stages, TrafficReport};
use crate::records::row::ServiceRow;

/// The sums over the eligible Services with measured bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TrafficTotals {
    /// The number of these Services.
    pub services: usize,
    /// Eligible Services that have an in-zone share, but no bytes. No sum includes them.
    pub without_bytes: usize,
    /// Services of which only some pods are measured.
    pub partial: usize,
    /// Measured. Each pod counts once.
    pub bytes_per_second: f64,
    /// Whether the bytes are those of pods. They are then an upper bound, and the dollars are an estimate.
    pub upper_bound: bool,
    /// Dollars for a GB that crosses zones.
    pub price_per_gb: f64,
    /// Those of [`Totals`](crate::Totals), if they are weighed by bytes.
    pub in_zone_share: Stages,
    /// In dollars.
    pub monthly_cost: Stages,
    /// The [`Stages::saving`] of `monthly_cost`.
    pub monthly_saving_from_now: Option<f64>,
    /// Dollars that the stored hints save.
    pub monthly_saved: Option<f64>,
    /// Dollars that moving pods would take off the cost as decided. [`Stages::saving`] counts from now.
    pub monthly_saving: Option<f64>,
    /// The same as `monthly_saving`.
    pub placement_saving: Option<f64>,
}

/// The saving that [`TrafficTotals`] leaves out, in dollars a month.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Savings {
    /// What the Services that zonewise hints save against Kubernetes' own hints. `None` if it is unknown.
    pub monthly_saved_by_zonewise: Option<f64>,
    /// What the Services that keep less in zone than under those hints cost on top. It is absent if
    /// there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub monthly_protection_cost: Option<f64>,
}

impl Savings {
    /// Each row comes with the [`kubernetes_in_zone`](super::kubernetes_in_zone) of its Service.
    pub fn of<'a>(rows: impl Iterator<Item = (&'a ServiceRow, Option<f64>)>) -> Self {
        let mut rows: Vec<_> = rows.filter(|(row, _)| row.traffic.is_some()).collect();
        rows.sort_by_key(|(row, _)| (&row.namespace, &row.name));
        let services =
            rows.chunk_by(|(a, _), (b, _)| a.namespace == b.namespace && a.name == b.name);
        let credits = services.map(|rows| Credit::of(rows.iter().map(|(row, _)| *row), rows[0].1));
        Self::sum(credits)
    }

    /// Takes one credit for each Service.
    pub fn sum(credits: impl Iterator<Item = Credit>) -> Self {
        let mut savings = Self::default();
        for dollars in credits.filter_map(|it| it.monthly_dollars) {
            *savings.monthly_saved_by_zonewise.get_or_insert_default() += dollars;
            if dollars < 0.0 {
                *savings.monthly_protection_cost.get_or_insert_default() -= dollars;
            }
        }
        savings
    }
}

impl TrafficTotals {
    /// All but the shares in zone. `services` yields the rows of each Service. `None` if no Service
    /// has a cost.
    pub(crate) fn of<'a>(services: impl Iterator<Item = &'a [&'a ServiceRow]>) -> Option<Self> {
        let mut priced = Vec::new();
        let mut without_bytes = 0;
        for rows in services {
            let traffic = rows.iter().find_map(|row| row.traffic.as_deref());
            match (traffic, mean(rows, Stages::crossing)) {
                (Some(traffic), Some(_)) => priced.push((rows, traffic)),
                (None, Some(_)) => without_bytes += 1,
                (_, None) => {}
            }
        }

        let costs = priced
            .iter()
            .filter_map(|(rows, _)| mean(rows, cost_of_row));
        let cost = costs.reduce(sum)?;

        let counted_cost = |row: &ServiceRow| {
            let mut cost = cost_of_row(row)?;
            let without_hints = cost.without_hints?;
            cost.now = Some(without_hints - saving(row, without_hints - cost.now?));
            Some(cost)
        };
        let counted = priced
            .iter()
            .filter_map(|(rows, _)| mean(rows, counted_cost));
        let counted = counted.reduce(sum).unwrap_or_default();

        let reports = || priced.iter().map(|(_, traffic)| *traffic);
        let all = owners(reports());
        Some(Self {
            services: priced.len(),
            without_bytes,
            partial: reports().filter(|it| it.is_partial()).count(),
            bytes_per_second: reports().map(|it| own_bytes(it, &all)).sum(),
            upper_bound: reports().any(|it| it.upper_bound),
            price_per_gb: reports().next()?.price_per_gb,
            in_zone_share: Stages::default(),
            monthly_cost: cost,
            monthly_saving_from_now: cost.saving(),
            monthly_saved: counted.without_hints.zip(counted.now).map(|(a, b)| a - b),
            monthly_saving: cost.saving_from_decision(),
            placement_saving: cost.saving_from_decision(),
        })
    }
}

fn cost_of_row(row: &ServiceRow) -> Option<Stages> {
    if !row.can_have_cost() {
        return None;
    }
    Some(row.traffic.as_ref()?.monthly_cost)
}

fn sum(a: Stages, b: Stages) -> Stages {
    a.zip(b, |a, b| a + b)
}

/// The mean over the address types of one Service.
fn mean(rows: &[&ServiceRow], figures: fn(&ServiceRow) -> Option<Stages>) -> Option<Stages> {
    let known = rows.iter().filter_map(|row| figures(row));
    let part = ratio(1, known.clone().count() as u64);
    Some(known.reduce(sum)?.map(|figure| figure * part))
}

/// How many of `reports` have each set of shared pods.
fn owners<'a>(reports: impl Iterator<Item = &'a TrafficReport>) -> HashMap<&'a str, u64> {
    let mut owners = HashMap::new();
    for pods in reports.flat_map(|traffic| &traffic.shared_pods) {
        *owners.entry(&*pods.id).or_default() += 1;
    }
    owners
}

/// A Service's bytes without the parts of the other `owners` of its pods.
fn own_bytes(traffic: &TrafficReport, owners: &HashMap<&str, u64>) -> f64 {
    let shared = traffic.shared_pods.iter();
    let others = shared.map(|pods| pods.bytes_per_second * complement(ratio(1, owners[&*pods.id])));
    traffic.bytes_per_second - others.sum::<f64>()
}
