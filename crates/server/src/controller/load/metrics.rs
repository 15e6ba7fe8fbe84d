//! Exports the leader's measurements. On a follower, they are zero or absent.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use strum::VariantArray as _;
use zonewise_client::samples::source::Cause;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::utilization::{Basis, Pressure};
use zonewise_load::{Hold, Utilizations};

use super::store::{LoadStore, Loads};
use super::summary::MAX_LISTED;
use crate::admin::{gauge, gauges, number, service_gauges};

#[derive(Debug)]
pub(crate) struct LoadCollector {
    pub loads: Arc<LoadStore>,
    pub cluster: Arc<Cluster>,
}

impl Collector for LoadCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let loads = &*self.loads.lock();
        encode_counts(&mut encoder, loads)?;
        encode_zones(&mut encoder, loads, &self.cluster)?;
        encode_overloads(&mut encoder, &loads.overloaded())?;
        encode_timelines(&mut encoder, loads, &self.loads.cpu)?;
        encode_utilization(&mut encoder, loads)
    }
}

fn encode_counts(encoder: &mut DescriptorEncoder<'_>, loads: &Loads) -> fmt::Result {
    let name = "zonewise_load_source_failing";
    let help = "1 if the source of load has this problem in some namespace: Absent, Forbidden, Slow, Failed, Stale or Partial";
    let causes = Cause::VARIANTS.iter().map(|cause| {
        let is_present = loads.problems().any(|problem| problem.cause == *cause);
        (cause.into(), f64::from(is_present))
    });
    gauges(encoder, name, help, "cause", causes)?;

    let name = "zonewise_load_services";
    let help = "Services by the result of their last window: Measured, or why not, such as NoHints or Idle";
    let results = loads
        .services
        .values()
        .map(|entry| match &entry.load.measurement {
            Ok(_) => "Measured",
            Err(why) => why.as_str(),
        });
    gauges(encoder, name, help, "result", count(results, "Measured"))?;

    let name = "zonewise_load_holds";
    let help = "Services whose weights are held or limited: ZoneCollapsed, Freeze, ZoneIsolated, ZoneNotReady, \
                ZoneCordoned or Paused";
    let reasons = loads
        .services
        .values()
        .filter_map(|entry| entry.hold_reason())
        .filter(|reason| reason.applies_at_any_load())
        .map(Hold::as_str);
    let counts = count(reasons, "ZoneCollapsed");
    gauges(encoder, name, help, "reason", counts)
}

fn encode_zones(
    encoder: &mut DescriptorEncoder<'_>,
    loads: &Loads,
    cluster: &Cluster,
) -> fmt::Result {
    let name = "zonewise_load_failing_zone";
    let help = "1 for a zone whose load fell far below that of the other zones in at least three measured Services that follow their load, and in half of them";
    let measured = cluster.capacity();
    let zones = measured.capacity.zones.iter().map(|zone| {
        let fails = loads.failing_zones.iter().any(|it| *it.zone == *zone.name);
        (&*zone.name, f64::from(fails))
    });
    gauges(encoder, name, help, "zone", zones)
}

/// Counts how often each name occurs. `always` is listed even at zero, so that the metric has a series.
fn count<'a>(names: impl Iterator<Item = &'a str>, always: &'a str) -> BTreeMap<&'a str, f64> {
    let mut counts = BTreeMap::from([(always, 0.0)]);
    for name in names {
        *counts.entry(name).or_default() += 1.0;
    }
    counts
}

fn encode_overloads(encoder: &mut DescriptorEncoder<'_>, all: &[(&Arc<str>, f64)]) -> fmt::Result {
    let name = "zonewise_load_overloaded_services";
    let help = "Services with a lasting overload: five measured windows in a row more than 5 points above the threshold";
    gauge(encoder, name, help, number(all.len() as u64))?;

    let name = "zonewise_service_measured_overload_ratio";
    let help = "Measured load of the busiest endpoint above the average, for the 100 worst lasting overloads";
    service_gauges(encoder, name, help, all.iter().copied().take(MAX_LISTED))
}

fn encode_utilization(encoder: &mut DescriptorEncoder<'_>, loads: &Loads) -> fmt::Result {
    let name = "zonewise_load_busy_services";
    let help = "Services whose pods have been short of CPU for three windows: Some while others have headroom, or All";
    let pressures = loads.services.values().filter_map(|it| it.lasting_pressure);
    let names = pressures.map(|it| if it == Pressure::Full { "All" } else { "Some" });
    gauges(encoder, name, help, "pods", count(names, "Some"))?;

    let name = "zonewise_service_cpu_utilization_ratio";
    let help = "Share of its CPU capacity that the busiest pod uses, for the 100 Services where it is highest";
    let fullest = loads.by_utilization().into_iter().take(MAX_LISTED);
    service_gauges(encoder, name, help, fullest)
}

/// The totals of the metrics that `--service-metrics` exports for each Service.
fn encode_timelines(
    encoder: &mut DescriptorEncoder<'_>,
    loads: &Loads,
    cpu: &Utilizations,
) -> fmt::Result {
    let mut highest: f64 = 0.0;
    let mut spread = 0;
    for (service, timeline) in &loads.timelines {
        let recent = timeline.recent();
        if recent.spread > 0.0 {
            spread += 1;
        }
        // Pods that always run above a guessed capacity would hide every other peak.
        let pods = cpu.get(service);
        if !pods
            .is_some_and(|it| matches!(it.basis, Basis::Request | Basis::Assumed) && it.mean > 1.0)
        {
            highest = highest.max(recent.peak_cpu.unwrap_or_default());
        }
    }

    let name = "zonewise_load_cpu_peak_ratio";
    let help = "The highest zonewise_service_cpu_peak_ratio, except of Services whose average pod exceeds a guessed CPU capacity";
    gauge(encoder, name, help, highest)?;

    let name = "zonewise_load_spread_services";
    let help = "Services whose traffic the load loop spreads at present";
    gauge(encoder, name, help, number(spread))?;

    let name = "zonewise_safety_net_rescues";
    let help =
        "Times that a Service under the safety net began to borrow pods, after ten windows without";
    let rescues = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    ConstCounter::new(loads.rescues_started).encode(rescues)?;

    let name = "zonewise_load_helps";
    let help = "Times that the load loop spread the traffic of a Service because pods were busy";
    let helps = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    ConstCounter::new(loads.helps).encode(helps)
}
