//! Exports what the leader's timelines know about each Service. A follower has no series.

use std::fmt;
use std::sync::Arc;

use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;

use crate::admin::{service_gauges, service_labels};
use crate::controller::load::store::LoadStore;
use crate::status::index::IndexedService;

pub(super) fn encode_services(
    encoder: &mut DescriptorEncoder<'_>,
    services: &[&Arc<IndexedService>],
    loads: &LoadStore,
) -> fmt::Result {
    let mut measured = Vec::new();
    for service in services {
        if let Some(recent) = loads.recent(&service.name) {
            measured.push((&service.name, recent));
        }
    }
    if measured.is_empty() {
        return Ok(());
    }

    let name = "zonewise_service_cpu_peak_ratio";
    let help = "Highest share of its CPU capacity that a pod used in any sample read in the last five windows";
    let peaks = measured
        .iter()
        .filter_map(|&(service, recent)| Some((service, recent.peak_cpu?)));
    service_gauges(encoder, name, help, peaks)?;

    let name = "zonewise_service_spread_ratio";
    let help =
        "Least share of the pods that the load loop makes each zone use; 0 under the usual plan";
    let spreads = measured.iter().map(|&(service, it)| (service, it.spread));
    service_gauges(encoder, name, help, spreads)?;

    let name = "zonewise_service_helps";
    let help = "Times that this leader spread the traffic of a Service because pods were busy";
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    for (service, recent) in &measured {
        let labels = service_labels(service);
        ConstCounter::new(u64::from(recent.helps)).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}
