//! Summarizes the hints of a Service, in one sentence for each group of ports with the same endpoints.

use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::decide::Decision;
use zonewise_hints::decide::input::same_zone::is_hinted_elsewhere;
use zonewise_hints::decide::input::traffic::PortTraffic;
use zonewise_hints::decide::policy::OptInSource;
use zonewise_hints::planner::capacity::Measure;
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::planner::kube_proxy::Traffic;
use zonewise_hints::planner::regions::RegionLoad;
use zonewise_hints::words;

/// The summary of a `PreferSameZone` Service that follows its load and keeps Kubernetes' hints, which suit no weights.
pub(crate) fn as_kubernetes<'a>(
    decision: &Decision,
    slices: impl Iterator<Item = &'a SliceRecord>,
) -> Option<String> {
    let params = decision.params.as_ref()?;
    let mut endpoints = slices.flat_map(|slice| &slice.endpoints);
    if params.source != OptInSource::TrafficDistribution
        || !params.learns()
        || endpoints.any(is_hinted_elsewhere)
    {
        return None;
    }
    Some("Each ready endpoint serves its own zone, as with Kubernetes' own hints.".into())
}

/// Summarizes a Service that gets hints. `ending` completes the sentence of each port group.
pub(crate) fn summarize(
    ports: &[PortTraffic],
    weights: &[u64],
    capacity: &MeasuredCapacity,
    ending: fn(&PortTraffic) -> String,
) -> String {
    // Weights that equal the capacity are named after it, wherever they come from.
    let measure = match capacity.capacity.rules.measure {
        _ if *weights != *capacity.weights => "their weights",
        Measure::Cpu => "CPU",
        Measure::Nodes => "node count",
    };
    let zones = weights.iter().filter(|weight| **weight > 0).count();
    let sentence = |port: &PortTraffic| {
        let endpoints = &port.endpoints;
        let serve = if endpoints.len() == 1 {
            "serves"
        } else {
            "serve"
        };
        format!(
            "{} {serve} {} in proportion to {measure}; {}{}.",
            words::count(endpoints.len(), "ready endpoint"),
            words::count(zones, "zone"),
            zones_served(port),
            ending(port)
        )
    };

    if let [all] = ports {
        return sentence(all);
    }
    let used = ports.iter().filter(|port| !port.endpoints.is_empty());
    let sentences =
        used.map(|port| format!("Behind {}, {}", port_list(&port.ports), sentence(port)));
    sentences.collect::<Vec<_>>().join(" ")
}

/// Describes the busiest endpoint and the regions, for the end of the summary.
pub(crate) fn loads(port: &PortTraffic) -> String {
    let busiest = load(port.traffic.worst_overload.unwrap_or_default());
    format!("; {busiest}{}", regions(&port.traffic))
}

/// Formats each region's average load, for the end of the summary.
fn regions(traffic: &Traffic) -> String {
    let regions = &traffic.regions;
    let Some(in_region) = traffic.in_region_share else {
        return String::new();
    };
    // The regions' averages assume that traffic leaves only a region without endpoints.
    let served = regions.iter().filter(|region| region.endpoints > 0);
    if in_region < served.map(RegionLoad::share).sum::<f64>() - ROUNDING {
        let percent = in_region * 100.0;
        return format!(
            ". The regions share their endpoints, and {percent:.0}% of the traffic stays in its region"
        );
    }
    let describe = |region: &RegionLoad| match region.average() {
        Some(average) => format!("{} {:.0}%", region.name, average * 100.0),
        None => format!("{} has no ready endpoint", region.name),
    };
    let averages: Vec<String> = regions.iter().map(describe).collect();
    let averages = averages.join(", ");
    format!(" within a region. Average load relative to the cluster: {averages}")
}

/// Counts the endpoints that serve several zones, or else those that serve another zone than their own.
fn zones_served(port: &PortTraffic) -> String {
    let endpoints = port.endpoints.iter();
    let several = endpoints.clone().filter(|it| it.hints.len() > 1).count();
    let away = endpoints.filter(|it| it.zone.is_none_or(|zone| !it.hints.contains(&zone)));
    match (several, away.count()) {
        (0, 0) => "each serves its own zone".to_owned(),
        (0, 1) => "1 serves another zone".to_owned(),
        (0, away) => format!("{away} serve another zone"),
        (1, _) => "1 serves several zones".to_owned(),
        (several, _) => format!("{several} serve several zones"),
    }
}

/// Describes the load of the busiest endpoint.
fn load(overload: f64) -> String {
    // A smaller overload would print as 0%.
    if words::looks_even(overload) {
        return "load is even".to_owned();
    }
    format!(
        "the busiest endpoint carries {:.0}% above the average",
        overload * 100.0
    )
}

/// Formats ports as `port http` or `ports a, b`.
pub fn port_list(ports: &[String]) -> String {
    let shown = |port: &String| {
        if port.is_empty() {
            "\"\"".to_owned()
        } else {
            port.clone()
        }
    };
    let names: Vec<String> = ports.iter().map(shown).collect();
    let plural = if ports.len() == 1 { "" } else { "s" };
    format!("port{plural} {}", words::short_list(&names))
}
