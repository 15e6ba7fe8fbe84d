//! Exports what each Service saves, from which `recommend` and the page add up the last 30 days.
//! Only the leader does, because a follower knows neither the data plane nor the routes.

use std::fmt;

use prometheus_client::encoding::DescriptorEncoder;
use zonewise_client::prometheus::savings::{DOLLARS, SERVICES, SHARE};
use zonewise_report::Credit;

use crate::admin::{gauge, number, service_gauges};
use crate::controller::state::ControllerState;
use crate::status::index::{IndexedService, ServiceIndex};

/// Bounds the series. The limit on rewrites gives an inherited Overlap about 200 Services.
const MAX_SERVICES: usize = 500;

/// Zero bytes save $0. Without that sample, a reader would price the time by later bytes.
fn dollars(service: &IndexedService, credit: Credit) -> Option<f64> {
    let traffic = service.rows.iter().find_map(|row| row.traffic.as_ref())?;
    if traffic.price_per_gb == 0.0 {
        return None;
    }
    credit.monthly_dollars
}

pub(super) fn encode(
    encoder: &mut DescriptorEncoder<'_>,
    index: &ServiceIndex,
    controller: &ControllerState,
) -> fmt::Result {
    // An empty index would look like a time without savings.
    if !index.is_synced() {
        return Ok(());
    }
    let services = index.services.iter().map(|it| (it, it.credit(controller)));
    let mut services: Vec<_> = services.collect();
    services.retain(|(_, credit)| credit.in_zone != 0.0);
    let help = "Services that keep more or less in zone than under Kubernetes' own routing. Absent on a follower";
    gauge(encoder, SERVICES, help, number(services.len() as u64))?;

    let pods = |service: &IndexedService| service.rows.iter().map(|it| it.ready_endpoints).max();
    services.sort_by(|(one, _), (other, _)| {
        let by_bytes = other.priced_bytes().total_cmp(&one.priced_bytes());
        by_bytes.then(pods(other).cmp(&pods(one)))
    });
    services.truncate(MAX_SERVICES);

    let help = "Share of a Service's traffic that zonewise keeps in zone beyond Kubernetes' own routing, \
                for the 500 largest Services for which it is not 0. Absent on a follower";
    let shares = services
        .iter()
        .map(|(it, credit)| (&it.name, credit.in_zone));
    service_gauges(encoder, SHARE, help, shares)?;

    let help = "The dollars a month for zonewise_service_saved_ratio, if the Service has bytes with a price";
    let priced = services
        .iter()
        .filter_map(|(it, credit)| Some((&it.name, dollars(it, *credit)?)));
    service_gauges(encoder, DOLLARS, help, priced)
}
