//! Summarizes the hints of a Service, in one sentence for each group of ports with the same endpoints.

use super::traffic::{PortTraffic, by_port};
use super::{Decision, Snapshot};
use crate::cluster::slice::SliceRecord;
use crate::cluster::store::MeasuredCapacity;
use crate::planner::capacity::Measure;
use crate::words;

/// The summary of a Service that gets hints. `slices` are its slices of one address type that are not ignored, each
/// [as decided](Decision::carried_out); `decision` is the one for any of them.
#[must_use]
pub fn hinted(snapshot: &Snapshot<'_>, decision: &Decision, slices: &[&SliceRecord]) -> String {
    let weights = decision.weights();
    let ports = by_port(snapshot, slices, &weights, |_, _| Vec::new());
    of_ports(&ports, &weights, &decision.capacity)
}

/// The same for traffic that is known, in zones of these weights.
pub(crate) fn of_ports(
    ports: &[PortTraffic],
    weights: &[u64],
    capacity: &MeasuredCapacity,
) -> String {
    let measure = match capacity.capacity.rules.measure {
        _ if *weights != *capacity.weights => "weights",
        Measure::Cpu => "CPU",
        Measure::Nodes => "nodes",
    };
    let zones = weights.iter().filter(|weight| **weight > 0).count();
    let of_port = |port: &PortTraffic| {
        let endpoints = &port.endpoints;
        let serve = if endpoints.len() == 1 {
            "serves"
        } else {
            "serve"
        };
        format!(
            "{} {serve} {} by their {measure}, {}; {}.",
            words::count(endpoints.len(), "ready endpoint"),
            words::count(zones, "zone"),
            zones_served(port),
            load(port.traffic.worst_overload.unwrap_or_default())
        )
    };
    if let [all] = ports {
        return of_port(all);
    }
    let used = ports.iter().filter(|port| !port.endpoints.is_empty());
    let sentences = used.map(|port| format!("Behind {}, {}", behind(&port.ports), of_port(port)));
    sentences.collect::<Vec<_>>().join(" ")
}

fn zones_served(port: &PortTraffic) -> String {
    let endpoints = port.endpoints.iter();
    let several = endpoints.clone().filter(|e| e.hints.len() > 1).count();
    let away = endpoints.filter(|e| e.zone.is_none_or(|zone| !e.hints.contains(&zone)));
    match away.count() {
        _ if several > 0 => format!("{several} of them several zones"),
        0 => "each its own".to_owned(),
        1 => "1 of them another zone than its own".to_owned(),
        away => format!("{away} of them another zone than their own"),
    }
}

/// Describes the load of the busiest endpoint.
#[must_use]
pub fn load(overload: f64) -> String {
    if overload < 0.005 {
        return "load is even".to_owned();
    }
    format!(
        "the busiest carries {:.0}% above the average",
        overload * 100.0
    )
}

/// Formats ports as `port http` or `ports a, b`.
#[must_use]
pub fn behind(ports: &[String]) -> String {
    let shown = |port: &String| {
        if port.is_empty() {
            "\"\"".to_owned()
        } else {
            port.clone()
        }
    };
    let names: Vec<String> = ports.iter().map(shown).collect();
    let plural = if ports.len() == 1 { "" } else { "s" };
    format!("port{plural} {}", words::first(&names))
}
