//! Exports the planned in-zone share and overload as metrics. They come from the same rows as the API.

mod load;
mod money;
mod savings;

use std::cmp::Reverse;
use std::fmt;
use std::sync::Arc;

use jiff::Timestamp;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use zonewise_report::{QualityReport, ServiceRow};

use super::index::{IndexedService, ServiceIndex};
use super::state::StatusState;
use crate::admin::{gauge, gauges, number, service_gauges};

/// Bounds the series when many Services borrow at once, as after the loss of a zone's nodes.
const MAX_BORROWERS: usize = 100;

/// A figure that is exported for the cluster and for each Service.
struct OutcomeMetric {
    cluster_name: &'static str,
    cluster_help: &'static str,
    service_name: &'static str,
    service_help: &'static str,
    read: fn(QualityReport) -> Option<f64>,
}

const OVERLOAD_HELP: &str = "Planned load of the busiest endpoint above the average: 0.2 is 20%";

const METRICS: [OutcomeMetric; 2] = [
    OutcomeMetric {
        cluster_name: "zonewise_planned_in_zone_ratio",
        cluster_help: "Planned share in zone, with each Service weighed by its bytes, or else by its CPU or its pods; hints is stored or decided",
        service_name: "zonewise_service_planned_in_zone_ratio",
        service_help: "Planned share of traffic that stays in its zone; hints is stored or decided",
        read: |quality| quality.in_zone_share,
    },
    OutcomeMetric {
        cluster_name: "zonewise_planned_overload_ratio",
        cluster_help: OVERLOAD_HELP,
        service_name: "zonewise_service_planned_overload_ratio",
        service_help: OVERLOAD_HELP,
        read: |quality| quality.worst_overload,
    },
];

impl OutcomeMetric {
    /// Each known value with its `hints` label: `stored` or `decided`.
    fn values(
        &self,
        now: QualityReport,
        after: QualityReport,
    ) -> impl Iterator<Item = (&'static str, f64)> {
        let both = [("stored", now), ("decided", after)].into_iter();
        both.filter_map(|(hints, quality)| Some((hints, (self.read)(quality)?)))
    }

    fn encode_services(
        &self,
        encoder: &mut DescriptorEncoder<'_>,
        services: &[&Arc<IndexedService>],
    ) -> fmt::Result {
        let mut family = encoder.encode_descriptor(
            self.service_name,
            self.service_help,
            None,
            MetricType::Gauge,
        )?;
        for row in services.iter().flat_map(|service| &service.rows) {
            for (hints, value) in self.values(row.now, row.after) {
                let [namespace, name, address_type] = labels(row);
                let labels = [namespace, name, address_type, ("hints", hints)];
                ConstGauge::new(value).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}

/// Avoids the labels `namespace` and `service`: Prometheus Operator uses them for zonewise itself.
fn labels(row: &ServiceRow) -> [(&'static str, &str); 3] {
    [
        ("service_namespace", &row.namespace),
        ("service_name", &row.name),
        ("address_type", &row.address_type),
    ]
}

/// At most `max_services` Services get their own series.
pub(crate) fn register(registry: &mut Registry, state: Arc<StatusState>, max_services: usize) {
    registry.register_collector(Box::new(OutcomeCollector {
        state,
        max_services,
    }));
}

#[derive(Debug)]
struct OutcomeCollector {
    state: Arc<StatusState>,
    max_services: usize,
}

impl OutcomeCollector {
    fn encode_of_leader(
        &self,
        encoder: &mut DescriptorEncoder<'_>,
        index: &ServiceIndex,
    ) -> fmt::Result {
        if self.state.controller.is_follower() {
            return Ok(());
        }
        let name = "zonewise_safety_net_services";
        let help = "Services that the safety net covers: Watching, Borrowing, Unprotected, or Unknown until their required pod count and their hints are stored. Absent on a follower";
        let counts = index.safety_net.unwrap_or_default().by_state();
        let counts = counts.map(|(state, count)| (state.into(), number(count as u64)));
        gauges(encoder, name, help, "state", counts)?;
        encode_borrowers(encoder, index)?;
        savings::encode(encoder, index, &self.state.controller)
    }
}

/// Names the Services that borrow. They are few, so their series don't need `--service-metrics`.
fn encode_borrowers(encoder: &mut DescriptorEncoder<'_>, index: &ServiceIndex) -> fmt::Result {
    let mut borrowers = Vec::new();
    for service in &index.services {
        if let Some(pods) = service.borrowed_pods() {
            borrowers.push((&service.name, pods));
        }
    }
    if borrowers.is_empty() {
        return Ok(());
    }
    borrowers.sort_by_key(|(_, pods)| Reverse(*pods));
    borrowers.truncate(MAX_BORROWERS);

    let name = "zonewise_service_borrowed_pods";
    let help = "Pods that a zone borrows under the safety net, for the 100 Services that borrow most. If several zones borrow, the one that would be fullest counts. Absent on a follower";
    let pods = borrowers
        .iter()
        .map(|&(it, pods)| (it, number(pods as u64)));
    service_gauges(encoder, name, help, pods)
}

impl Collector for OutcomeCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let index = self.state.index.load_full();
        for metric in &METRICS {
            let values = metric.values(index.totals.now, index.totals.after);
            gauges(
                &mut encoder,
                metric.cluster_name,
                metric.cluster_help,
                "hints",
                values,
            )?;
        }

        self.encode_of_leader(&mut encoder, &index)?;
        encode_without_hints(&mut encoder, &index)?;
        let name = "zonewise_services_with_problems";
        let help = "Services whose verdict is a problem. Only the leader knows those of load";
        let problems = number(index.totals.problems as u64);
        gauge(&mut encoder, name, help, problems)?;
        encode_placement(&mut encoder, &index)?;
        let name = "zonewise_slices_rewritten_at_restart";
        let help =
            "Slices that the EndpointSlice controller of Kubernetes would rewrite after a restart";
        let rewrites = number(index.rewrites.slices.into());
        gauge(&mut encoder, name, help, rewrites)?;

        let traffic = self.state.traffic.load_full();
        if let Some(traffic) = &traffic {
            money::encode_source(&mut encoder, traffic)?;
        }
        if let Some(totals) = &index.totals.traffic {
            let savings = index.savings(&self.state.controller);
            money::encode_totals(&mut encoder, totals, savings)?;
        }
        if self.max_services == 0 {
            return Ok(());
        }

        // If the limit cuts the list, opted-in Services stay, and among them those with the most bytes.
        let mut services: Vec<_> = index.services.iter().collect();
        services.sort_by(|one, other| {
            let by_bytes = other.priced_bytes().total_cmp(&one.priced_bytes());
            other.is_opted_in.cmp(&one.is_opted_in).then(by_bytes)
        });
        services.truncate(self.max_services);

        for metric in &METRICS {
            metric.encode_services(&mut encoder, &services)?;
        }
        encode_placement_by_service(&mut encoder, &services)?;
        load::encode_services(&mut encoder, &services, &self.state.controller.loads)?;
        if traffic.is_some() {
            money::encode_services(&mut encoder, &services)?;
        }

        let name = "zonewise_service_metrics_omitted";
        let help = "Services beyond the limit of --service-metrics";
        let omitted = index.services.len() - services.len();
        gauge(&mut encoder, name, help, number(omitted as u64))
    }
}

const PLACEMENT_HELP: &str = "Planned in-zone share that placing pods by the weights would add";

fn encode_placement(encoder: &mut DescriptorEncoder<'_>, index: &ServiceIndex) -> fmt::Result {
    let totals = &index.totals;
    let name = "zonewise_services_misplaced";
    let help = "Services that would gain from moving pods to other zones";
    gauge(encoder, name, help, number(totals.misplaced as u64))?;

    if let Some(placed) = totals.possible.in_zone_share
        && let Some(start) = totals.after.in_zone_share
    {
        let name = "zonewise_placement_gain_ratio";
        gauge(encoder, name, PLACEMENT_HELP, placed - start)?;
    }
    Ok(())
}

/// Only misplaced Services have a series.
fn encode_placement_by_service(
    encoder: &mut DescriptorEncoder<'_>,
    services: &[&Arc<IndexedService>],
) -> fmt::Result {
    let name = "zonewise_service_placement_gain_ratio";
    let mut family = encoder.encode_descriptor(name, PLACEMENT_HELP, None, MetricType::Gauge)?;
    for row in services.iter().flat_map(|service| &service.rows) {
        if let Some(placement) = &row.placement
            && let Some(placed) = placement.result.in_zone_share
            && let Some(start) = row.after.in_zone_share
        {
            let rise = placed - start;
            ConstGauge::new(rise).encode(family.encode_family(&labels(row))?)?;
        }
    }
    Ok(())
}

fn encode_without_hints(encoder: &mut DescriptorEncoder<'_>, index: &ServiceIndex) -> fmt::Result {
    let times = index
        .services
        .iter()
        .filter_map(|service| service.without_hints_since);
    let name = "zonewise_services_without_hints";
    let help = "Opted-in Services in mode Active with ready endpoints but no hints, except those with one pod or all pods in one zone";
    gauge(encoder, name, help, number(times.clone().count() as u64))?;

    let name = "zonewise_longest_without_hints_seconds";
    let help = "The longest time that an opted-in Service has had no hints";
    let time = times
        .min()
        .map(|since| Timestamp::now().duration_since(since));
    gauge(encoder, name, help, time.unwrap_or_default().as_secs_f64())
}
