//! Prints one Service: its verdict, its numbers by zone, and the advice on its pods.

mod placement;

use std::io::{self, Write};

use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::kube_proxy::TrafficMode;
use zonewise_hints::planner::reason::ReasonName;
use zonewise_hints::settings::Mode;
use zonewise_hints::words;
use zonewise_hints::words::{in_percent, share};
use zonewise_report::summary::port_list;
use zonewise_report::weights::WeightsSource;
use zonewise_report::{
    CapacityReport, Category, Condition, Diagnosis, QualityReport, RegionalReport, RemedyReport,
    Report, Savings, ServiceReport, ServiceRow, ZoneFlow, ZoneReport,
};

use self::placement::{goal, placement};
use crate::cli::render::measured::{self, measured};
use crate::cli::render::safety_net::is_relative;
use crate::cli::render::{
    self, BOLD, Cell, Column, DIM, Figures, GREEN, INDENT, Indent, PLAIN, RED, Table, YELLOW,
    command, decision, decision_style, exact_share, figures, heuristic, length, notes, paragraph,
    safety_net, service_name, traffic, width,
};

/// Prints the long form of each Service, and then the findings about nodes.
pub(super) fn details(out: &mut impl Write, report: &Report<ServiceReport>) -> io::Result<()> {
    services(out, report)?;
    // The heading is printed only if something follows it, so the findings are collected first.
    let mut findings = Vec::new();
    render::node_problems(&mut findings, &report.capacity, Indent::BLOCK)?;
    render::ignored_nodes(&mut findings, &report.capacity.ignored_nodes)?;
    if !findings.is_empty() {
        writeln!(out, "\n{BOLD}Nodes{BOLD:#}")?;
    }
    out.write_all(&findings)
}

/// Prints the long form of each Service, the zones, the totals and the legend.
pub(super) fn wide(
    out: &mut impl Write,
    report: &Report<ServiceReport>,
    uneven: usize,
    savings: Savings,
) -> io::Result<()> {
    services(out, report)?;
    let rows = report.services.iter().map(|record| &record.row);
    render::omitted(out, &report.totals, rows)?;
    writeln!(out)?;
    render::capacity(out, &report.capacity)?;
    render::totals(out, &report.totals, uneven, savings, width())?;
    let mut legend = vec![
        "An arrow leads from the stored hints to a result. Busiest: the busiest pod's load above the average.",
    ];
    if report.totals.drifted > 0 {
        legend.push("Drifted: only a running zonewise writes its decision.");
    }
    // With bytes, a last line says how the figures come about.
    if report.totals.traffic.is_none() {
        legend.push("The shares are planned.");
    }
    render::wrapped(out, DIM, &legend.join(" "))
}

fn services(out: &mut impl Write, report: &Report<ServiceReport>) -> io::Result<()> {
    for (index, record) in report.services.iter().enumerate() {
        if index > 0 {
            writeln!(out)?;
        }
        service(out, record, &report.capacity)?;
    }
    Ok(())
}

/// Prints the long form. Omits a cluster-wide reason, which is printed with the nodes.
fn service(
    out: &mut impl Write,
    service: &ServiceReport,
    capacity: &CapacityReport,
) -> io::Result<()> {
    let row = &service.row;
    let is_cluster_wide = row.reason.is_some() && row.reason == capacity.reason;
    let reason = match row.reason_name() {
        Some(ReasonName::IncompleteInput) if is_cluster_wide => "(input lacks Nodes)",
        _ if is_cluster_wide => "(nodes allow no hints)",
        _ => row.reason.as_deref().unwrap_or_default(),
    };

    if let Some(verdict) = &service.verdict {
        print_verdict(out, row, verdict)?;
    }
    heading(out, row, reason)?;
    answer(out, service)?;
    if !is_cluster_wide {
        cause_and_figures(out, service)?;
        advice(out, service)?;
    }
    // The message of `recommend` has the finding that rules an action out.
    let mut findings = service.notes.clone();
    if let Some(recommended) = service.row.recommended.as_deref()
        && !is_cluster_wide
    {
        findings.retain(|it| !recommended.message.contains(it));
    }
    notes(out, &findings, Indent::BLOCK)?;
    if let Some(if_down) = &service.if_down {
        paragraph(out, DIM, Indent::BLOCK, &if_down.message)?;
    }
    Ok(())
}

fn print_verdict(out: &mut impl Write, row: &ServiceRow, verdict: &Diagnosis) -> io::Result<()> {
    let style = match verdict.state {
        Condition::ShortOfCpu | Condition::HintsOverload | Condition::HotPod => RED,
        Condition::Problem => YELLOW,
        Condition::NotMeasured => BOLD,
        Condition::Healthy => GREEN,
    };
    let text = format!("{}: {}", service_name(row), verdict.message);
    render::wrapped(out, style, &text)?;
    if let Some(line) = &verdict.command {
        command(out, INDENT, line, width())?;
    }
    Ok(())
}

/// Prints the reason for the decision, the weights, the zones, the measured load and the bytes.
fn cause_and_figures(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    let category = service.row.category;
    // Categories are ordered by how much attention they need.
    let style = if category <= Category::Hinted {
        PLAIN
    } else {
        DIM
    };
    // The state of the safety net has said why Kubernetes' hints stay.
    if is_relative(service) || category != Category::LeftToKubernetes {
        paragraph(out, style, Indent::BLOCK, &service.cause)?;
    }
    // The input may lack the callers that the weights would come from.
    let is_incomplete = service.row.reason_name() == Some(ReasonName::IncompleteInput);
    // The safety net has no starting weights.
    let is_unused =
        service.row.safety_net.is_some() && service.weights.source != WeightsSource::Stored;
    if !is_incomplete && !is_unused {
        for sentence in service.weights_sentences() {
            paragraph(out, DIM, Indent::HANGING, &sentence)?;
        }
    }

    if !matches!(category, Category::NoReadyEndpoint | Category::Ineligible) {
        if category != Category::Kept {
            port_groups(out, service)?;
        }
        measured(out, service)?;
    }
    traffic::service(out, service)
}

fn advice(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    let mut is_answered = false;
    if let Some(recommended) = service.row.recommended.as_deref() {
        let text = format!("zonewise {}. {}", recommended.brief(), recommended.message);
        paragraph(out, BOLD, Indent::BLOCK, &text)?;
        let is_remedy = recommended.has_action() && !recommended.is_incidental;
        is_answered = is_remedy || recommended.is_warning;
    }
    if !is_answered {
        changes(out, service)?;
    }
    if let Some(demand) = &service.demand {
        traffic::demand(out, demand)?;
    }
    Ok(())
}

fn changes(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    // Against an overload, moving pods keeps both locality and the ceiling, so it comes first.
    let placement_first = service.row.lacks_ceiling();
    if placement_first {
        placement(out, service)?;
    }
    remedies(out, service)?;
    if !placement_first {
        placement(out, service)?;
    }
    Ok(())
}

/// Prints the measured load, the effect of the decision, the opt-in, and whether the decision is applied.
fn answer(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    let row = &service.row;
    let scope = scope(service);
    let net = service.row.safety_net.as_deref();
    match net {
        Some(net) => safety_net::state(out, row, net)?,
        None => measured::headline(out, service, scope)?,
    }
    let label = match row.uncounted_in_zone {
        Some(_) => "Counted",
        None => "Planned",
    };
    let mut sentences = Vec::new();
    if !is_relative(service) {
        let in_zone = figures(row.now, row.after, row.changes).in_zone;
        sentences.push(format!("{label}: in zone {in_zone}."));
    } else if let Some(effect) = effect(row, row.now, row.after) {
        sentences.push(format!("{label}: {effect}{scope}."));
    }
    if let Some(name) = &row.heuristic
        && let Some(source) = &row.opt_in
        && net.is_none()
    {
        let name = heuristic(name);
        let threshold = in_percent(service.threshold);
        sentences.push(format!("{name}, set by {source}; threshold {threshold}%."));
    }
    let one_line = sentences.join(" ");
    if INDENT.len() + length(&one_line) <= width() {
        paragraph(out, BOLD, Indent::BLOCK, &one_line)?;
    } else {
        for sentence in &sentences {
            paragraph(out, BOLD, Indent::BLOCK, sentence)?;
        }
    }

    render::uncounted(out, row.uncounted_in_zone, Indent::BLOCK)?;

    if let Some(caveat) = row.ignored_hints_caveat() {
        let summary = &caveat.summary;
        let text = format!(
            "Note: {summary}. The zones and results below assume that it follows the hints."
        );
        paragraph(out, YELLOW, Indent::BLOCK, &text)?;
    }

    // The share without hints is left out if the lines above already print that figure.
    let baseline = share(row.without_hints.in_zone_share);
    let differs = |quality: QualityReport| {
        quality.in_zone_share.is_some() && share(quality.in_zone_share) != baseline
    };
    if differs(row.now) && differs(row.after) {
        let text = format!("Without hints: in zone {baseline}.");
        paragraph(out, DIM, Indent::BLOCK, &text)?;
    }

    let pending = if row.drifted {
        "Drifted: the stored slices differ from this decision."
    } else if row.mode == Mode::Observe {
        "Mode Observe: zonewise does not apply this decision."
    } else {
        return Ok(());
    };
    paragraph(out, YELLOW, Indent::BLOCK, pending)
}

/// What the busiest pod is compared with. While hints keep regions apart, each has its own average.
fn scope(service: &ServiceReport) -> &'static str {
    if service.regional.is_some() && service.zones.iter().any(|zone| zone.hinted > 0) {
        return " in its region";
    }
    ""
}

/// `None` if the traffic is unknown.
fn effect(row: &ServiceRow, now: QualityReport, after: QualityReport) -> Option<String> {
    if now.in_zone_share.is_none() && after.in_zone_share.is_none() {
        return None;
    }
    let Figures { in_zone, busiest } = figures(now, after, row.changes);
    if now.worst_overload.is_none() && after.worst_overload.is_none() {
        return Some(format!("in zone {in_zone}, load unknown"));
    }
    Some(format!("in zone {in_zone}, busiest {busiest}"))
}

/// Prints the tables of each group of ports, or one set of tables if the Service lists no separate groups.
fn port_groups(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    let row = &service.row;
    if service.ports.is_empty() {
        let flows: &[ZoneFlow] = match service.port_groups.first() {
            Some(group) => &group.after.matrix,
            None => &[],
        };
        let all = PortGroup {
            zones: &service.zones,
            flows,
            regional: service.regional.as_ref(),
        };
        return tables(out, service, &all);
    }
    for (ports, group) in service.ports.iter().zip(&service.port_groups) {
        let effect = match effect(row, group.now.quality, group.after.quality) {
            Some(effect) if is_relative(service) => effect,
            _ => words::count(ports.ready_endpoints, "ready endpoint"),
        };
        let text = format!("Behind {}: {effect}", port_list(&ports.ports));
        paragraph(out, BOLD, Indent::BLOCK, &text)?;
        if ports.ready_endpoints > 0 {
            let group = PortGroup {
                zones: &ports.zones,
                flows: &group.after.matrix,
                regional: ports.regional.as_ref(),
            };
            tables(out, service, &group)?;
        }
    }
    Ok(())
}

/// The figures of ports that have the same endpoints.
struct PortGroup<'a> {
    zones: &'a [ZoneReport],
    flows: &'a [ZoneFlow],
    regional: Option<&'a RegionalReport>,
}

/// Prints the zones and regions of a port group, if the Service has or requests hints.
fn tables(out: &mut impl Write, service: &ServiceReport, group: &PortGroup<'_>) -> io::Result<()> {
    let zones = group.zones;
    let is_hinted =
        |zone: &ZoneReport| zone.hinted > 0 || !matches!(zone.mode, TrafficMode::Cluster(_));
    let has_hints = zones.iter().any(is_hinted);
    // A stripped Service has no hints, but its table shows which zones lack endpoints.
    if !has_hints && service.row.category != Category::Stripped {
        return Ok(());
    }
    zone_table(out, service, zones, has_hints)?;
    if has_hints {
        exceptions(out, zones)?;
        borrowing(out, service, group.flows)?;
    }
    if let Some(regional) = group.regional
        && is_relative(service)
    {
        regions(out, regional)?;
    }
    Ok(())
}

/// Names the zones whose endpoints each zone uses, because their failure reaches its clients.
fn borrowing(out: &mut impl Write, service: &ServiceReport, flows: &[ZoneFlow]) -> io::Result<()> {
    // The flows are the decided ones, while the state of the safety net describes the stored hints.
    let borrows = if service.row.changes && service.row.safety_net.is_some() {
        "would borrow"
    } else {
        "borrows"
    };
    // A zone that sends no traffic borrows nothing.
    for flow in flows.iter().filter(|flow| flow.share > 0.0) {
        // The matrix is square: `to` has an entry for each zone, in the order of `flows`.
        let zones = flows.iter().map(|other| &*other.from);
        let elsewhere = ("zones without counted nodes", &flow.elsewhere);
        let mut lenders = Vec::new();
        for (zone, &part) in zones.zip(&flow.to).chain([elsewhere]) {
            if zone != &*flow.from && part > 0.0 {
                lenders.push(format!("{zone} ({})", share(Some(part))));
            }
        }
        if !lenders.is_empty() {
            let text = format!(
                "{} {borrows} from {}.",
                flow.from,
                words::short_list(&lenders)
            );
            paragraph(out, PLAIN, Indent::HANGING, &text)?;
        }
    }
    Ok(())
}

fn remedies(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    // With an overload, the steps that move pods come first, so this remedy is an alternative.
    let prefix = if !service.row.lacks_ceiling() {
        "To get hints,"
    } else if service.placement_steps.is_empty() {
        goal(service)
    } else {
        "Or"
    };
    for remedy in &service.remedies {
        let text = format!("{prefix} {}", describe_remedy(service, remedy));
        paragraph(out, PLAIN, Indent::BLOCK, &text)?;
    }
    Ok(())
}

/// The remedy and its planned result, as the rest of a sentence.
fn describe_remedy(service: &ServiceReport, remedy: &RemedyReport) -> String {
    let more = words::count(remedy.endpoints as usize, "ready endpoint");
    let mut parts: Vec<String> = Vec::new();
    for entry in &remedy.behind {
        let names = port_list(&entry.ports);
        let zones = entry.zones.iter();
        parts.extend(zones.map(|(zone, more)| format!("{more} in {zone} behind {names}")));
    }
    if remedy.behind.is_empty() {
        let zones = remedy.zones.iter();
        parts.extend(zones.map(|(zone, more)| format!("{more} in {zone}")));
    }
    let mut result = String::new();
    if remedy.result.in_zone_share.is_some() {
        let change = traffic::change(&service.row, remedy.result, scope(service));
        result = format!(" ({change})");
    }
    format!("add {more}{result}: {}.", parts.join(", "))
}

fn heading(out: &mut impl Write, row: &ServiceRow, reason: &str) -> io::Result<()> {
    let name = service_name(row);
    let style = decision_style(row);
    let address_type = words::printable(&row.address_type);
    let decision = words::printable(format!("{} {reason}", decision(row)).trim_end());
    let fits = length(&format!("{name} {address_type}  {decision}")) <= width();
    let gap = if fits { "  " } else { "\n  " };
    writeln!(
        out,
        "{BOLD}{name}{BOLD:#} {address_type}{gap}{style}{decision}{style:#}"
    )
}

/// Prints one row per zone. The hint columns appear only if `has_hints` is set.
fn zone_table(
    out: &mut impl Write,
    service: &ServiceReport,
    zones: &[ZoneReport],
    has_hints: bool,
) -> io::Result<()> {
    let mut table = Table::of(zones)
        .indented()
        .with(Column::names("zone"), |zone| &zone.name)
        .with(share_column(), |zone| exact_share(zone.share))
        .with(Column::right("ready"), |zone| zone.endpoints.to_string());
    // The minimum does not apply to Overlap, which shares endpoints between zones.
    if service.row.heuristic.as_deref() != Some(Heuristic::Overlap.as_str()) && is_relative(service)
    {
        table = table.with(Column::right("minimum"), |zone| zone.minimum.to_string());
    }
    if has_hints {
        // The longest bar fills the column. The lower limit avoids a division by zero.
        let most_hinted = zones.iter().map(|zone| zone.hinted).max();
        let max = most_hinted.unwrap_or(0).max(1);
        #[expect(clippy::cast_precision_loss)]
        let bar = |zone: &ZoneReport| Cell::Bar(zone.hinted as f64 / max as f64);
        let load = |zone: &ZoneReport| share(zone.overload.map(|overload| 1.0 + overload));
        table = table
            .with(Column::right("hinted"), |zone| zone.hinted.to_string())
            .with(Column::left("(pods)"), bar);
        if is_relative(service) {
            table = table.with(Column::right("load").at_least(5), load);
        }
        table = table.with(Column::left("kube-proxy uses"), used);
    }
    table.print(out, width())
}

fn share_column() -> Column {
    Column::right("share").at_least("100.0%".len())
}

/// Prints the load that hints would give each region.
fn regions(out: &mut impl Write, regional: &RegionalReport) -> io::Result<()> {
    Table::of(&regional.regions)
        .indented()
        .with(Column::names("region"), |region| &region.name)
        .with(share_column(), |region| exact_share(region.share))
        .with(Column::right("ready"), |region| {
            region.endpoints.to_string()
        })
        .with(Column::right("load with hints"), |region| {
            share(region.average_load)
        })
        .print(out, width())?;
    let in_region = share(Some(regional.in_region_share));
    writeln!(
        out,
        "{INDENT}{DIM}{in_region} of traffic stays in its region.{DIM:#}"
    )
}

fn used(zone: &ZoneReport) -> &'static str {
    match zone.mode {
        TrafficMode::PreferSameNode => "its own node's",
        TrafficMode::PreferSameZone => "the hinted ones",
        TrafficMode::Cluster(_) => "all endpoints",
    }
}

/// Explains the zones where kube-proxy ignores hints, or follows node hints on only some nodes.
fn exceptions(out: &mut impl Write, zones: &[ZoneReport]) -> io::Result<()> {
    let zones = zones.iter();
    let sentences = zones.filter_map(|zone| Some((exception(zone)?, &zone.name)));
    for (sentence, names) in render::groups(sentences) {
        let text = format!("{}: {sentence}", words::short_list(&names));
        paragraph(out, DIM, Indent::HANGING, &text)?;
    }
    Ok(())
}

/// How kube-proxy departs from the zone's hints. `None` if it follows them.
fn exception(zone: &ZoneReport) -> Option<String> {
    if let Some(because) = zone.mode.because() {
        return Some(format!("hints are not followed, since {because}"));
    }
    if zone.mode != TrafficMode::PreferSameNode {
        return None;
    }
    let elsewhere = match zone.mode_elsewhere {
        TrafficMode::PreferSameZone => "the zone's hinted endpoints",
        TrafficMode::PreferSameNode | TrafficMode::Cluster(_) => "all endpoints",
    };
    Some(format!("nodes without a node hint use {elsewhere}"))
}

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;
    use zonewise_files::{Objects, expand};
    use zonewise_hints::cluster::store::StoreRules;
    use zonewise_hints::settings::Settings;
    use zonewise_report::{Depth, Filter, NetReports, Reporter, Sort};

    use super::*;
    use crate::cli::render::list;

    fn assert_round_trip<T: serde::Serialize + DeserializeOwned>(
        report: &T,
        print: fn(&mut Vec<u8>, &T, Savings) -> io::Result<()>,
    ) {
        let parsed = serde_json::from_str(&serde_json::to_string(report).unwrap()).unwrap();
        let [direct, parsed] = [report, &parsed].map(|report| {
            let mut out = Vec::new();
            print(&mut out, report, Savings::default()).unwrap();
            String::from_utf8(out).unwrap()
        });
        assert_eq!(direct, parsed);
    }

    #[test]
    fn a_report_prints_the_same_after_a_json_round_trip() {
        let files =
            ["examples", "crates/core/tests/cases"].map(|folder| expand(folder.as_ref()).unwrap());
        for file in files.concat() {
            let objects = Objects::read(&[file]).unwrap();
            let writer = objects.load(StoreRules::default(), jiff::Timestamp::now());
            let cluster = writer.cluster();
            let settings = Settings::default();
            let reporter = Reporter::new(&cluster, &settings, Depth::Remedies);
            let records = reporter.full(&Filter::default(), Sort::Name);
            assert_round_trip(&records, |out, it, savings| wide(out, it, 0, savings));
            let rows = reporter.list(&Filter::default(), Sort::Problems);
            assert_round_trip(&rows, |out, rows, savings| {
                list(out, rows, &NetReports::default(), 0, savings)
            });
        }
    }
}
