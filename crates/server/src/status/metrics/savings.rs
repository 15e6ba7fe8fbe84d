//! Exports what each Service saves, from which `recommend` and the page add up the last 30 days.
//! Only the leader does, because a follower knows neither the data plane nor the routes.

use std::fmt;

use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use zonewise_client::prometheus::savings::{DOLLARS, SERVICES, SHARE};
use zonewise_hints::cluster::split;
use zonewise_report::Credit;

use crate::admin::{Descriptor, gauge, number};
use crate::status::index::{IndexedService, ServiceIndex};

/// Bounds the series. The limit on rewrites gives an inherited Overlap about 200 Services.
const MAX_SERVICES: usize = 500;

type Figure = fn(&IndexedService, Credit) -> Option<f64>;

const FIGURES: [(&str, &str, Figure); 2] = [
    (
        SHARE,
        "Share of a Service's traffic that zonewise keeps in zone beyond Kubernetes' own routing, \
         for the 500 largest Services for which it is not 0. Absent on a follower",
        |_, credit| Some(credit.in_zone),
    ),
    (
        DOLLARS,
        "The dollars a month for zonewise_service_saved_ratio, if the Service has bytes with a price",
        dollars,
    ),
];

/// Zero bytes save $0. Without that sample, a reader would price the time by later bytes.
fn dollars(service: &IndexedService, credit: Credit) -> Option<f64> {
    let traffic = service.rows.iter().find_map(|row| row.traffic.as_ref())?;
    if traffic.price_per_gb == 0.0 {
        return None;
    }
    credit.monthly_dollars
}

/// Only a replica that `has_controller` can examine Services.
pub(super) fn encode(
    encoder: &mut DescriptorEncoder<'_>,
    index: &ServiceIndex,
    has_controller: bool,
) -> fmt::Result {
    // An empty index would look like a time without savings.
    if !index.is_synced() {
        return Ok(());
    }
    let mut services: Vec<_> = index.services.iter().map(|it| (it, it.credit())).collect();
    services.retain(|(_, credit)| credit.in_zone != 0.0);
    // Prometheus would keep a saving for traffic that has bypassed the hints.
    if has_controller {
        services.retain(|(service, credit)| service.is_examined || credit.in_zone < 0.0);
    }
    let count = Descriptor {
        name: SERVICES,
        help: "Services that keep more or less in zone than under Kubernetes' own routing. Absent on a follower",
    };
    gauge(encoder, count, number(services.len() as u64))?;

    let pods = |service: &IndexedService| service.rows.iter().map(|it| it.ready_endpoints).max();
    services.sort_by(|(one, _), (other, _)| {
        let by_bytes = other.priced_bytes().total_cmp(&one.priced_bytes());
        by_bytes.then(pods(other).cmp(&pods(one)))
    });
    services.truncate(MAX_SERVICES);
    for (name, help, read) in FIGURES {
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for (service, credit) in &services {
            if let Some(value) = read(service, *credit) {
                let (namespace, name) = split(&service.name);
                let labels = [("service_namespace", namespace), ("service_name", name)];
                ConstGauge::new(value).encode(family.encode_family(&labels)?)?;
            }
        }
    }
    Ok(())
}
