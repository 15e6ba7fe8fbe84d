//! Exports what the leader's timelines know about each Service. A follower has no series.

use std::fmt;
use std::sync::Arc;

use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use zonewise_hints::cluster::split;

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
            let (namespace, name) = split(&service.name);
            let labels = [("service_namespace", namespace), ("service_name", name)];
            measured.push((labels, recent));
        }
    }
    if measured.is_empty() {
        return Ok(());
    }

    let name = "zonewise_service_cpu_peak_ratio";
    let help = "Highest share of its CPU capacity that a pod used in any sample read in the last five windows";
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for (labels, recent) in &measured {
        if let Some(peak) = recent.peak_cpu {
            ConstGauge::new(peak).encode(family.encode_family(labels)?)?;
        }
    }

    let name = "zonewise_service_spread_ratio";
    let help =
        "Least share of the pods that the load loop makes each zone use; 0 under the usual plan";
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for (labels, recent) in &measured {
        ConstGauge::new(recent.spread).encode(family.encode_family(labels)?)?;
    }

    let name = "zonewise_service_helps";
    let help = "Times that this leader spread the traffic of a Service because pods were busy";
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    for (labels, recent) in &measured {
        ConstCounter::new(u64::from(recent.helps)).encode(family.encode_family(labels)?)?;
    }
    Ok(())
}
