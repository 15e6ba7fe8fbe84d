//! Metrics and health over plain HTTP.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use zonewise_hints::VERSION;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::{Cluster, MeasuredCapacity, Resource};
use zonewise_hints::planner::capacity::{Capacity, Exclusion};

use crate::server::app::App;
use crate::server::routes::{healthz, readyz};
use crate::watch::WatchMetrics;

pub(crate) fn routes(app: App, registry: Arc<Registry>) -> Router {
    let metrics = Router::new()
        .route("/metrics", get(serve_metrics))
        .with_state(registry);
    Router::new()
        .route("/healthz", get(healthz))
        .route("/readyz", get(readyz))
        .with_state(app)
        .merge(metrics)
}

async fn serve_metrics(State(registry): State<Arc<Registry>>) -> Response {
    const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    // Metrics for each Service take a while to encode, so keep them off the webhook's threads.
    let encoded = tokio::task::spawn_blocking(move || {
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &registry).map(|()| text)
    });
    match encoded.await {
        Ok(Ok(text)) => ([(header::CONTENT_TYPE, OPEN_METRICS)], text).into_response(),
        _ => (
            StatusCode::INTERNAL_SERVER_ERROR,
            "encoding the metrics failed\n",
        )
            .into_response(),
    }
}

/// Registers the watch metrics, and collectors that read the cache and the process at scrape time.
pub(crate) fn register(registry: &mut Registry, cluster: Arc<Cluster>, watch: &WatchMetrics) {
    // Each series starts at 0, so that `increase` in Prometheus sees the first count.
    for resource in Resource::ALL {
        let labels = [("resource", resource.as_str())];
        drop(watch.errors.get_or_create(&labels));
        drop(watch.last_event.get_or_create(&labels));
    }
    registry.register(
        "zonewise_watch_errors",
        "Failed lists and watches",
        watch.errors.clone(),
    );
    registry.register(
        "zonewise_watch_last_event_timestamp_seconds",
        "Unix time of the last list or watch event of a resource; 0 before the first list and with --from-files",
        watch.last_event.clone(),
    );
    registry.register_collector(Box::new(ClusterCollector(cluster)));
    registry.register_collector(Box::new(ProcessCollector));
}

#[derive(Debug)]
struct ClusterCollector(Arc<Cluster>);

/// Encodes a gauge with one label.
pub(crate) fn gauges<'a>(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    label: &str,
    values: impl IntoIterator<Item = (&'a str, f64)>,
) -> fmt::Result {
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for (value, number) in values {
        ConstGauge::new(number).encode(family.encode_family(&[(label, value)])?)?;
    }
    Ok(())
}

/// Encodes a gauge with a series for each Service, which is given as `namespace/name`.
pub(crate) fn service_gauges<'a>(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    values: impl IntoIterator<Item = (&'a Arc<str>, f64)>,
) -> fmt::Result {
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for (service, value) in values {
        ConstGauge::new(value).encode(family.encode_family(&service_labels(service))?)?;
    }
    Ok(())
}

pub(crate) fn service_labels(service: &str) -> [(&'static str, &str); 2] {
    let (namespace, name) = split(service);
    [("service_namespace", namespace), ("service_name", name)]
}

#[expect(clippy::cast_precision_loss)]
pub(crate) fn number(count: u64) -> f64 {
    count as f64
}

/// Encodes a gauge without labels.
pub(crate) fn gauge(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    value: f64,
) -> fmt::Result {
    let metric = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    ConstGauge::new(value).encode(metric)
}

impl Collector for ClusterCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let measured = self.0.capacity();
        encode_zones(&mut encoder, &measured.capacity)?;
        encode_nodes(&mut encoder, &measured.capacity)?;
        let name = "zonewise_frozen";
        let help = "1 while --freeze-not-ready freezes capacity";
        gauge(&mut encoder, name, help, f64::from(measured.frozen))?;
        encode_isolation(&mut encoder, &measured)?;
        encode_resources(&mut encoder, &self.0)?;
        let name = "zonewise_build_info";
        let help = "The running version";
        gauges(&mut encoder, name, help, "version", [(VERSION, 1.0)])
    }
}

fn encode_resources(encoder: &mut DescriptorEncoder<'_>, cluster: &Cluster) -> fmt::Result {
    let name = "zonewise_cache_synced";
    let help = "1 if the initial list is cached";
    let has_synced =
        Resource::ALL.map(|resource| (resource.as_str(), f64::from(cluster.has_synced(resource))));
    gauges(encoder, name, help, "resource", has_synced)?;

    let name = "zonewise_unreadable_objects";
    let help = "Objects with a field of an unexpected type";
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    for resource in Resource::ALL {
        ConstCounter::new(cluster.unreadable_objects(resource))
            .encode(family.encode_family(&[("resource", resource.as_str())])?)?;
    }
    Ok(())
}

fn encode_zones(encoder: &mut DescriptorEncoder<'_>, capacity: &Capacity) -> fmt::Result {
    let name = "zonewise_zone_capacity_ratio";
    let help = "Capacity share of each zone";
    let zones = capacity.zones.iter().enumerate();
    let shares = zones.map(|(i, zone)| (&*zone.name, capacity.share(i)));
    gauges(encoder, name, help, "zone", shares)
}

/// An isolated zone has a sample even if it has no capacity.
fn encode_isolation(
    encoder: &mut DescriptorEncoder<'_>,
    measured: &MeasuredCapacity,
) -> fmt::Result {
    let name = "zonewise_zone_isolated";
    let help = "1 if the zone is isolated";
    let all = measured
        .capacity
        .zones
        .iter()
        .map(|zone| (&*zone.name, 0.0));
    let mut zones: BTreeMap<_, _> = all.collect();
    zones.extend(measured.isolation.zones().map(|(zone, _)| (zone, 1.0)));
    gauges(encoder, name, help, "zone", zones)
}

fn encode_nodes(encoder: &mut DescriptorEncoder<'_>, capacity: &Capacity) -> fmt::Result {
    let name = "zonewise_nodes";
    let help = "Nodes by state: Counted, Insufficient (lacks a zone or CPU), Settling (within --node-grace), ControlPlane \
                (has an excluded label), NotSelected, NotReady or Windows";
    let ignored = |because: Exclusion| {
        let nodes = capacity
            .ignored
            .iter()
            .filter(|(_, reason)| *reason == because);
        (because.as_str(), number(nodes.count() as u64))
    };
    let counted = [
        ("Counted", number(capacity.sufficient_nodes())),
        ("Insufficient", number(capacity.insufficient.len() as u64)),
    ];
    let states = counted.into_iter().chain(Exclusion::ALL.map(ignored));
    gauges(encoder, name, help, "state", states)
}

/// The standard `process_*` metrics of Prometheus clients.
#[derive(Debug)]
struct ProcessCollector;

impl Collector for ProcessCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let process = metrics_process::collector::collect();
        if let Some(seconds) = process.cpu_seconds_total {
            let name = "process_cpu_seconds";
            let help = "CPU time used";
            let metric = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
            ConstCounter::new(seconds).encode(metric)?;
        }
        #[rustfmt::skip]
        let gauges = [
            ("process_open_fds", "Open file descriptors", process.open_fds),
            ("process_max_fds", "Maximum number of open file descriptors", process.max_fds),
            ("process_virtual_memory_bytes", "Virtual memory", process.virtual_memory_bytes),
            ("process_resident_memory_bytes", "Resident memory", process.resident_memory_bytes),
            ("process_threads", "Threads", process.threads),
            ("process_start_time_seconds", "Start time in Unix seconds", process.start_time_seconds),
        ];
        for (name, help, value) in gauges {
            if let Some(value) = value {
                gauge(&mut encoder, name, help, number(value))?;
            }
        }
        Ok(())
    }
}
