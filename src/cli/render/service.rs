//! Prints one Service: its numbers by zone, remedies, and threshold trade-offs.

use std::io::{self, Write};

use super::{
    BOLD, CYAN, Columns, DIM, GREEN, INDENT, PLAIN, WIDTH, YELLOW, length, notes, paragraph,
};
use zonewise_core::planner::heuristic::Heuristic;
use zonewise_core::planner::kube_proxy::TrafficMode;
use zonewise_core::report::{
    PortsReport, RegionalReport, RemedyReport, ServiceReport, TradeOffReport, ZoneReport, load,
    port_list,
};
use zonewise_core::words;

/// Statistics for a group of endpoints with the same ports.
struct GroupStats<'a> {
    service: &'a ServiceReport,
    zones: &'a [ZoneReport],
    regional: Option<&'a RegionalReport>,
    ready: usize,
    in_zone: Option<f64>,
    worst_overload: Option<f64>,
}

impl<'a> GroupStats<'a> {
    fn of_all(service: &'a ServiceReport) -> Self {
        Self {
            service,
            zones: &service.zones,
            regional: service.regional.as_ref(),
            ready: service.ready_endpoints,
            in_zone: service.in_zone_share,
            worst_overload: service.worst_overload,
        }
    }

    fn of_ports(service: &'a ServiceReport, ports: &'a PortsReport) -> Self {
        Self {
            service,
            zones: &ports.zones,
            regional: ports.regional.as_ref(),
            ready: ports.ready_endpoints,
            in_zone: ports.in_zone_share,
            worst_overload: ports.worst_overload,
        }
    }

    /// Whether any endpoint is hinted, or kube-proxy follows hints in any zone.
    fn has_hints(&self) -> bool {
        let mut zones = self.zones.iter();
        zones.any(|zone| zone.hinted > 0 || !matches!(zone.mode, TrafficMode::Cluster(_)))
    }
}

pub(super) fn service(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    heading(out, service)?;
    paragraph(out, PLAIN, (INDENT, INDENT), &service.message)?;
    for sentence in service.weights.sentences() {
        paragraph(out, DIM, (INDENT, "    "), &sentence)?;
    }
    let is_used = service.kube_proxy_chooses && service.ready_endpoints > 0;
    if is_used && service.decision != "Kept" {
        if service.ports.is_empty() {
            stats(out, &GroupStats::of_all(service))?;
        }
        for ports in &service.ports {
            writeln!(
                out,
                "{INDENT}{BOLD}Behind {}{BOLD:#}",
                port_list(&ports.ports)
            )?;
            stats(out, &GroupStats::of_ports(service, ports))?;
        }
        remedies(out, service)?;
        trade_offs(out, &service.trade_offs)?;
    }
    notes(out, &service.notes)
}

fn stats(out: &mut impl Write, stats: &GroupStats<'_>) -> io::Result<()> {
    if stats.ready == 0 {
        return writeln!(out, "{INDENT}{DIM}no ready endpoint{DIM:#}");
    }
    if stats.has_hints() {
        zones(out, stats, true)?;
        exceptions(out, stats.zones)?;
    } else if stats.service.decision == "Strip" {
        zones(out, stats, false)?;
        stats
            .regional
            .map_or(Ok(()), |regional| regions(out, regional))?;
    }
    let summary = summary(stats);
    paragraph(out, DIM, (INDENT, INDENT), &summary.unwrap_or_default())
}

fn remedies(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    let first = match service.decision {
        "Hints" => "Would keep more: ",
        "Untouched" => "To opt in: ",
        _ => "Would help: ",
    };
    let width = first.len();
    for (index, remedy) in service.remedies.iter().enumerate() {
        let prefix = if index == 0 { first } else { "or: " };
        let (prefix, rest) = (
            format!("{INDENT}{prefix:>width$}"),
            " ".repeat(INDENT.len() + width),
        );
        paragraph(out, PLAIN, (&prefix, &rest), &describe_remedy(remedy))?;
    }
    Ok(())
}

fn describe_remedy(remedy: &RemedyReport) -> String {
    let effect = |in_zone: f64, overload: f64| {
        let at = if overload < 0.005 {
            String::new()
        } else {
            format!(" at {:.0}% above the average", overload * 100.0)
        };
        format!(
            "which keeps {:.0}% of the traffic in its zone{at}",
            in_zone * 100.0
        )
    };
    match remedy {
        RemedyReport::Endpoints {
            endpoints,
            zones,
            behind: by_ports,
        } => {
            let more = words::count(*endpoints as usize, "more ready endpoint");
            let mut parts: Vec<String> = Vec::new();
            for entry in by_ports {
                let names = port_list(&entry.ports);
                let zones = entry.zones.iter();
                parts.extend(zones.map(|(zone, more)| format!("{more} in {zone} behind {names}")));
            }
            if by_ports.is_empty() {
                parts.extend(zones.iter().map(|(zone, more)| format!("{more} in {zone}")));
            }
            format!("{more}: {}", parts.join(", "))
        }
        RemedyReport::Threshold {
            threshold,
            in_zone_share,
            worst_overload,
        } => format!(
            "the annotation zonewise.dev/overload-threshold: \"{threshold}\", {}",
            effect(*in_zone_share, *worst_overload)
        ),
        RemedyReport::Overlap {
            in_zone_share,
            worst_overload,
        } => format!(
            "the annotation service.kubernetes.io/topology-mode: zonewise.dev/Overlap, {}",
            effect(*in_zone_share, *worst_overload)
        ),
    }
}

/// Prints the in-zone share and the worst overload for each threshold.
fn trade_offs(out: &mut impl Write, trade_offs: &[TradeOffReport]) -> io::Result<()> {
    if trade_offs.len() < 2 {
        return Ok(());
    }
    writeln!(out, "{INDENT}{DIM}threshold  in zone  busiest{DIM:#}")?;
    for entry in trade_offs {
        let percent = |fraction: f64| format!("{:.0}%", fraction * 100.0);
        let mark = if entry.current { "  now" } else { "" };
        writeln!(
            out,
            "{INDENT}{:>9}  {:>7}  {:>+6.0}%{mark}",
            percent(entry.threshold),
            percent(entry.in_zone_share),
            entry.worst_overload.max(0.0) * 100.0,
        )?;
    }
    Ok(())
}

fn heading(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    let style = match service.decision {
        "Hints" => GREEN,
        "Strip" => YELLOW,
        "Kept" => CYAN,
        _ => DIM,
    };
    let name = if service.name.is_empty() {
        "(slices of no Service)".to_owned()
    } else {
        format!("{}/{}", service.namespace, service.name)
    };
    let reason = service
        .reason
        .map(|reason| format!(" {reason}"))
        .unwrap_or_default();
    let (address_type, decision) = (service.address_type, service.decision);
    let width = length(&format!("{name} {address_type}  {decision}{reason}"));
    let gap = if width <= WIDTH { "  " } else { "\n  " };
    writeln!(
        out,
        "{BOLD}{name}{BOLD:#} {address_type}{gap}{style}{decision}{style:#}{reason}",
    )
}

/// Prints one row per zone. The hint columns appear only if `has_hints` is set.
fn zones(out: &mut impl Write, stats: &GroupStats<'_>, has_hints: bool) -> io::Result<()> {
    const WITH_HINTS: usize = 59;
    const WITHOUT_HINTS: usize = 24;
    let names = stats.zones.iter().map(|zone| &*zone.name);
    let columns = Columns::new(names, if has_hints { WITH_HINTS } else { WITHOUT_HINTS });
    let (zone, gap) = (columns.name("zone"), columns.bar_padding());
    write!(out, "{zone}{DIM}   share  ready  minimum")?;
    if has_hints {
        write!(out, "  hinted{gap}  overload  kube-proxy uses")?;
    }
    writeln!(out, "{DIM:#}")?;
    let max = stats.zones.iter().map(|zone| zone.hinted).max();
    for zone in stats.zones {
        let (name, share) = (columns.name(&zone.name), zone.share * 100.0);
        let (ready, minimum) = (zone.endpoints, minimum(stats.service, zone));
        write!(out, "{name}  {share:>5.1}%  {ready:>5}  {minimum:>7}")?;
        if has_hints {
            #[expect(clippy::cast_precision_loss)]
            let bar = columns.bar(zone.hinted as f64 / max.unwrap_or(0).max(1) as f64);
            let (hinted, overload, used) = (zone.hinted, overload(zone), used(zone));
            write!(out, "  {hinted:>6}{bar}  {overload:>8}  {used}")?;
        }
        writeln!(out)?;
    }
    Ok(())
}

/// Prints the load that hints would give each region. For a hinted Service, its message already has these figures.
fn regions(out: &mut impl Write, regional: &RegionalReport) -> io::Result<()> {
    const HEADINGS: &str = "   share  ready  overload if hinted";
    let names = regional.regions.iter().map(|region| &*region.name);
    let columns = Columns::new(names.chain(["region"]), HEADINGS.len());
    writeln!(out, "{}{DIM}{HEADINGS}{DIM:#}", columns.name("region"))?;
    for region in &regional.regions {
        let (name, share) = (columns.name(&region.name), region.share * 100.0);
        let load = region
            .average_load
            .map(|load| format!("{:+.0}%", (load * 100.0).round() - 100.0));
        let (ready, load) = (region.endpoints, load.as_deref().unwrap_or("-"));
        writeln!(out, "{name}  {share:>5.1}%  {ready:>5}  {load:>18}")?;
    }
    Ok(())
}

/// The minimum does not apply to Overlap, which shares endpoints between zones.
fn minimum(service: &ServiceReport, zone: &ZoneReport) -> String {
    if service.heuristic == Some(Heuristic::Overlap.as_str()) {
        return "-".to_owned();
    }
    zone.minimum.to_string()
}

fn overload(zone: &ZoneReport) -> String {
    zone.overload.map_or_else(
        || "-".to_owned(),
        |overload| format!("{:+.0}%", overload * 100.0),
    )
}

fn used(zone: &ZoneReport) -> String {
    match zone.mode {
        TrafficMode::PreferSameNode => "its own node's".to_owned(),
        TrafficMode::PreferSameZone => format!("its {} hinted", zone.hinted),
        TrafficMode::Cluster(_) => "all endpoints".to_owned(),
    }
}

/// Explains the zones where kube-proxy ignores hints, or follows node hints on only some nodes.
fn exceptions(out: &mut impl Write, zones: &[ZoneReport]) -> io::Result<()> {
    let mut groups: Vec<(String, Vec<&str>)> = Vec::new();
    for zone in zones {
        let Some(sentence) = exception(zone) else {
            continue;
        };
        match groups.iter_mut().find(|(other, _)| *other == sentence) {
            Some((_, names)) => names.push(&zone.name),
            None => groups.push((sentence, vec![&zone.name])),
        }
    }
    for (sentence, names) in groups {
        let text = format!("{}: {sentence}", words::short_list(&names));
        paragraph(out, DIM, (INDENT, "    "), &text)?;
    }
    Ok(())
}

fn exception(zone: &ZoneReport) -> Option<String> {
    if let Some(because) = zone.mode.because() {
        return Some(format!("hints are not followed, since {because}"));
    }
    let elsewhere = match zone.mode_elsewhere {
        _ if zone.mode != TrafficMode::PreferSameNode => return None,
        TrafficMode::PreferSameZone => "the zone's hinted endpoints",
        TrafficMode::PreferSameNode | TrafficMode::Cluster(_) => "all endpoints",
    };
    Some(format!("nodes without a node hint use {elsewhere}"))
}

/// Summarizes where traffic goes. `None` if there are hints but the in-zone share is unknown.
fn summary(stats: &GroupStats<'_>) -> Option<String> {
    let in_region = stats
        .regional
        .map(|regional| regional.in_region_share * 100.0);
    let in_region =
        in_region.map_or_else(String::new, |share| format!(", {share:.0}% in its region"));
    let local = stats.in_zone.map(|share| {
        format!(
            "{:.0}% of traffic stays in its zone{in_region}",
            share * 100.0
        )
    });
    if !stats.has_hints() {
        let local = local.map(|local| format!("; {local}")).unwrap_or_default();
        return Some(format!("kube-proxy uses all ready endpoints{local}."));
    }
    // For `Hints`, the Service's message already includes the overload.
    let worst = stats
        .worst_overload
        .filter(|_| stats.service.decision != "Hints");
    let worst = worst.map(|worst| format!("; {}", load(worst)));
    local.map(|local| format!("{local}{}.", worst.unwrap_or_default()))
}
