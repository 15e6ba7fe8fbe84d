//! Exports bytes and money. No replica has any of these series without Prometheus.

use std::fmt;
use std::sync::Arc;

use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use strum::VariantArray as _;
use zonewise_client::samples::source::Cause;
use zonewise_report::{Savings, Stages, TrafficReport, TrafficTotals};

use super::labels;
use crate::admin::{gauge, gauges};
use crate::status::index::IndexedService;
use crate::status::traffic::Traffic;

pub(super) fn encode_source(encoder: &mut DescriptorEncoder<'_>, traffic: &Traffic) -> fmt::Result {
    let name = "zonewise_traffic_source_failing";
    let help = "1 if the last read of bytes from Prometheus had this problem";
    let present = traffic.problem.as_ref().map(|problem| problem.cause);
    let causes = Cause::VARIANTS
        .iter()
        .map(|cause| (cause.into(), f64::from(present == Some(*cause))));
    gauges(encoder, name, help, "cause", causes)?;

    let name = "zonewise_traffic_last_success_timestamp_seconds";
    let help = "Unix time at which Prometheus last gave bytes";
    if let Some(at) = traffic.read_at {
        gauge(encoder, name, help, at.as_duration().as_secs_f64())?;
    }
    Ok(())
}

pub(super) fn encode_totals(
    encoder: &mut DescriptorEncoder<'_>,
    totals: &TrafficTotals,
    savings: Savings,
) -> fmt::Result {
    let name = "zonewise_traffic_bytes_per_second";
    let help = "Measured traffic of all eligible Services, with each pod counted once";
    gauge(encoder, name, help, totals.bytes_per_second)?;

    let name = "zonewise_traffic_upper_bound";
    let help = "1 if the bytes come from pod counters. They are then an upper bound, and the dollars are an estimate";
    gauge(encoder, name, help, f64::from(totals.upper_bound))?;

    let name = "zonewise_traffic_in_zone_ratio";
    let help = "Planned share of the measured bytes that stays in its zone, at each stage of zonewise_monthly_cost_dollars";
    gauges(encoder, name, help, "stage", stages(&totals.in_zone_share))?;

    let name = "zonewise_monthly_cost_dollars";
    let help = "Bytes, each counted once, times the planned cross-zone share and the price: withoutHints, now (stored hints), after (pending \
                hints) and possible (also with moved pods)";
    gauges(encoder, name, help, "stage", stages(&totals.monthly_cost))?;

    let name = "zonewise_monthly_saved_dollars";
    let help = "What the Services that zonewise hints save against the hints that Kubernetes would set for them. Absent on a follower";
    if let Some(dollars) = savings.monthly_saved_by_zonewise {
        gauge(encoder, name, help, dollars)?;
    }
    Ok(())
}

/// The known figures, by their keys in JSON.
fn stages(stages: &Stages) -> impl Iterator<Item = (&'static str, f64)> {
    let all = [
        ("withoutHints", stages.without_hints),
        ("now", stages.now),
        ("after", stages.after),
        ("possible", stages.possible),
    ];
    all.into_iter()
        .filter_map(|(name, figure)| Some((name, figure?)))
}

type Figure = fn(&TrafficReport) -> Option<f64>;

const BY_SERVICE: [(&str, &str, Figure); 3] = [
    (
        "zonewise_service_traffic_bytes_per_second",
        "Measured traffic of a Service. Address types and Services that share pods repeat it, so do not sum it",
        |it| Some(it.bytes_per_second),
    ),
    (
        "zonewise_service_monthly_cost_dollars",
        "A Service's part of zonewise_monthly_cost_dollars, with its stored hints",
        |it| it.monthly_cost.now,
    ),
    (
        "zonewise_service_monthly_saving_dollars",
        "Planned fall of a Service's cost from now, by moved pods; 0 without such advice, or if its traffic may bypass hints",
        |it| {
            let saving = it.monthly_cost.saving()?;
            let has_gain = it.monthly_saving > 0.0;
            Some(if has_gain { saving } else { 0.0 })
        },
    ),
];

pub(super) fn encode_services(
    encoder: &mut DescriptorEncoder<'_>,
    services: &[&Arc<IndexedService>],
) -> fmt::Result {
    for (name, help, read) in BY_SERVICE {
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for row in services.iter().flat_map(|service| &service.rows) {
            if let Some(value) = row.traffic.as_deref().and_then(read) {
                ConstGauge::new(value).encode(family.encode_family(&labels(row))?)?;
            }
        }
    }
    Ok(())
}
