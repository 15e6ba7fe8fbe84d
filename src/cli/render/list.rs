//! Prints one line for each Service. In a pipe, lines are never cut or wrapped.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use zonewise_hints::decide::Verdict;
use zonewise_hints::words;
use zonewise_report::{Category, NetReports, Report, Savings, ServiceRow, bypass_caveat};

use super::measured::is_idle;
use super::table::Overflow;
use super::{
    Cell, Column, DIM, Indent, PLAIN, RED, Table, YELLOW, by_text, decision, decision_style,
    figures, heuristic, list_width, node_problems, omitted, safety_net, service_name, totals,
    traffic, wrapped,
};

const NONE_OPTED_IN: &str = "No Service is opted in.";

const IN_REGIONS: &str =
    "If hints keep traffic in its region, a pod's load is compared with that region's average.";

// The headings of the columns that a narrow terminal or a lack of data can remove.
const OPT_IN: &str = "OPT-IN";
const MEASURED: &str = "MEASURED";
const BUSIEST: &str = "BUSIEST";
const BYTES: &str = "BYTES";
const COST: &str = "COST/MO";
const WHY: &str = "WHY";

/// Prints the rows, the totals and the findings about nodes.
pub(in crate::cli) fn list(
    out: &mut impl Write,
    report: &Report<ServiceRow>,
    nets: &NetReports,
    uneven: usize,
    savings: Savings,
) -> io::Result<()> {
    rows(out, &report.services, nets, list_width())?;
    omitted(out, &report.totals, report.services.iter())?;
    totals(out, &report.totals, uneven, savings, list_width())?;
    safety_net::counts(out, nets)?;
    ignored_hints(out, &report.services)?;
    let zones = report.capacity.zones.iter();
    let regions: BTreeSet<_> = zones.filter_map(|zone| zone.region.as_ref()).collect();
    if regions.len() > 1 {
        wrapped(out, DIM, IN_REGIONS)?;
    }
    if report.opted_in_services == 0 && nets.counts().is_none() {
        wrapped(out, YELLOW, NONE_OPTED_IN)?;
    }
    node_problems(out, &report.capacity, Indent::NONE)
}

/// Says once that the data plane ignores hints. A table that is saved to a file lacks the warning on standard error.
fn ignored_hints(out: &mut impl Write, rows: &[ServiceRow]) -> io::Result<()> {
    let mut caveats = rows.iter().flat_map(|row| &row.doubts);
    let Some(caveat) = caveats.find(|caveat| caveat.is_about_data_plane()) else {
        return Ok(());
    };
    wrapped(
        out,
        YELLOW,
        &format!("The shares in zone may be lower: {}.", caveat.summary),
    )
}

/// Warns of the Services whose cost rises once zonewise writes its decisions.
pub(in crate::cli) fn losses<'a>(
    out: &mut impl Write,
    rows: impl Iterator<Item = &'a ServiceRow>,
) -> io::Result<()> {
    // The row of each address type has the whole cost of its Service, so the map keeps one price for each Service.
    let mut prices = BTreeMap::new();
    for row in rows.filter(|row| row.loses_by_decision()) {
        let in_zone = row.after.in_zone_share;
        let price = in_zone.and_then(|in_zone| traffic::price_of(row, in_zone));
        prices.insert(service_name(row), price.unwrap_or(0.0));
    }
    if prices.is_empty() {
        return Ok(());
    }
    let names = words::short_list(&prices.keys().collect::<Vec<_>>());
    let price = match traffic::amount(Some(prices.values().sum())) {
        Some(amount) => format!(", for {amount} a month"),
        None => String::new(),
    };
    let text = format!(
        "Warning: once zonewise is active, more traffic crosses zones for {names}{price}. `zonewise recommend` says whether a setting limits that."
    );
    wrapped(out, YELLOW, &text)
}

/// Prints the table. To leave space for the WHY column, it hides OPT-IN first and BUSIEST second. Then it moves bytes
/// and cost into that column.
pub(in crate::cli) fn rows(
    out: &mut impl Write,
    rows: &[ServiceRow],
    nets: &NetReports,
    width: usize,
) -> io::Result<()> {
    /// OPT-IN stays only if it leaves this many characters for WHY.
    const USUAL_WHY: usize = 30;
    let mut table = list_table(rows, nets);
    let mut hidden = Vec::new();
    if !table.fits_wrapping_at(USUAL_WHY, width) {
        table.remove(OPT_IN);
        hidden.push(OPT_IN);
    }
    if !table.fits(width) {
        table.remove(BUSIEST);
        hidden.push(BUSIEST);
    }
    if !table.fits(width) {
        for heading in [BYTES, COST, WHY] {
            table.remove(heading);
        }
        table = table.with(why_column(), |row| why(row, money(row)));
    }
    table.print(out, width)?;
    let mut notes = unmeasured(rows, table.has(MEASURED));
    if !hidden.is_empty() {
        notes.push(format!(
            "A wider terminal also shows {}.",
            hidden.join(" and ")
        ));
    }
    wrapped(out, DIM, &notes.join(" "))
}

/// A sentence for each reason why Services with hints have no measured load. Unless the table `has_loads`, it has no dashes
/// to explain, so only idle pods are named.
fn unmeasured(rows: &[ServiceRow], has_loads: bool) -> Vec<String> {
    let mut idle = BTreeSet::new();
    let mut reasons: BTreeSet<(&str, String)> = BTreeSet::new();
    for row in rows {
        let has_hints = matches!(row.category, Category::Hinted | Category::LeftToKubernetes);
        if is_idle(row) {
            idle.insert(service_name(row));
        } else if has_loads
            && has_hints
            && row.measured_overload().is_none()
            && let Some(measured) = &row.measured
            && let Some(why) = &measured.why
        {
            reasons.insert((why, service_name(row)));
        }
    }
    let mut sentences = Vec::new();
    if !idle.is_empty() {
        let names = words::short_list(&Vec::from_iter(idle));
        sentences.push(format!("The pods of {names} are nearly idle."));
    }
    for (why, names) in by_text(reasons) {
        sentences.push(format!("No measured load for {names}: {why}."));
    }
    sentences
}

/// Every column that some row has a figure for.
fn list_table<'a>(rows: &'a [ServiceRow], nets: &NetReports) -> Table<'a, ServiceRow> {
    let fullest = |row: &ServiceRow| nets.get(&row.key())?.fullest;
    let planned = |row: &ServiceRow| figures(row.now, row.after, row.changes);
    let names = Column::left("NAMESPACE/NAME").overflow(Overflow::OwnLine);
    let mut table = Table::of(rows)
        .with(names, name)
        .with(Column::left(OPT_IN), |row| match &row.requested {
            _ if nets.get(&row.key()).is_some() => "safety net",
            Some(name) => heuristic(name),
            None => "-",
        })
        .with(Column::left("DECISION"), decision_cell)
        .with(Column::left("IN ZONE"), |row| planned(row).in_zone);
    if rows
        .iter()
        .any(|row| row.measured_overload().is_some() || fullest(row).is_some())
    {
        table = table.with(Column::left(MEASURED), |row| {
            let style = if row.is_overloaded() { RED } else { PLAIN };
            let load = match fullest(row) {
                None => words::busiest(row.measured_overload()),
                share => format!("{} CPU", words::share(share)),
            };
            Cell::styled(style, load)
        });
    }
    // Under the safety net, a load above the average does no harm while the pod has headroom.
    table = table.with(Column::left(BUSIEST), |row| match fullest(row) {
        Some(_) => "-".to_owned(),
        None => planned(row).busiest,
    });
    if rows.iter().any(|row| row.traffic.is_some()) {
        table = table.with(Column::left(BYTES), traffic::rate);
    }
    if rows.iter().any(|row| traffic::cost(row).is_some()) {
        table = table.with(Column::left(COST), |row| or_dash(traffic::cost(row)));
    }
    table.with(why_column(), |row| why(row, None))
}

fn why_column() -> Column {
    Column::left(WHY).overflow(Overflow::Wrap)
}

fn decision_cell(row: &ServiceRow) -> Cell {
    let is_decided = matches!(
        row.category,
        Category::Hinted | Category::Stripped | Category::Kept
    );
    // A Service that opts out or has no ready endpoint loses its hints too, but has another category.
    let loses_hints = row.changes && row.decision == Verdict::Strip;
    let text = if is_decided || loses_hints {
        decision(row)
    } else {
        "-"
    };
    Cell::styled(decision_style(row), text)
}

fn or_dash(amount: Option<String>) -> String {
    amount.unwrap_or_else(|| "-".to_owned())
}

/// The bytes and the cost in words.
fn money(row: &ServiceRow) -> Option<String> {
    row.traffic.as_ref()?;
    let bytes = traffic::rate(row);
    Some(match traffic::cost(row) {
        Some(cost) => format!("{bytes}, {cost} a month"),
        None => bytes,
    })
}

fn why(row: &ServiceRow, money: Option<String>) -> Cell {
    let mut parts = Vec::from_iter(money);
    if !row.why.is_empty() {
        parts.push(row.why.clone());
    }
    // A row names only one of its caveats, and this one changes the totals.
    if let Some(caveat) = bypass_caveat(row)
        && !row.why.contains(&*caveat.summary)
    {
        parts.push(caveat.summary.to_string());
    }
    if let Some(report) = &row.traffic {
        parts.extend(traffic::caveats(report));
    }
    let style = if row.problem { PLAIN } else { DIM };
    Cell::styled(style, parts.join("; "))
}

fn name(row: &ServiceRow) -> String {
    match &*row.address_type {
        "IPv4" => service_name(row),
        other => format!("{} {}", service_name(row), words::printable(other)),
    }
}

#[cfg(test)]
mod tests {
    use zonewise_files::Objects;
    use zonewise_hints::cluster::parse::pod_id::PodId;
    use zonewise_hints::cluster::store::StoreRules;
    use zonewise_hints::cluster::usage::byte_rates::ByteRates;
    use zonewise_hints::settings::Settings;
    use zonewise_load::{ServiceLoad, Silence};
    use zonewise_report::{Depth, Price, Reporter, TrafficTable};

    use super::*;
    use crate::cli::render::length;

    #[test]
    fn idle_pods_are_always_named() {
        let objects = Objects::read(&["examples/cluster.yaml".into()]).unwrap();
        let writer = objects.load(StoreRules::default(), jiff::Timestamp::now());
        let cluster = writer.cluster();
        let settings = Settings::default();
        let reporter = Reporter::new(&cluster, &settings, Depth::Decisions);
        let load = ServiceLoad {
            measurement: Err(Silence::Idle),
            hold: None,
            is_one_sample: true,
        };
        let reporter = Reporter {
            loads: &|_| Some(load.clone()),
            ..reporter
        };
        for has_loads in [false, true] {
            let sentences = unmeasured(&reporter.rows("shop/api"), has_loads);
            assert_eq!(sentences, ["The pods of shop/api are nearly idle."]);
        }
    }

    #[test]
    fn bytes_and_money_show_at_every_width() {
        let mut objects = Objects::read(&["examples/cluster.yaml".into()]).unwrap();
        for slice in &mut objects.slices {
            if slice["metadata"]["labels"]["kubernetes.io/service-name"] == "blog" {
                slice["endpoints"][0]["targetRef"] = serde_json::json!({"name": "blog-1"});
            }
        }
        let writer = objects.load(StoreRules::default(), jiff::Timestamp::now());
        let cluster = writer.cluster();
        let settings = Settings::default();
        let pods = [(PodId::of("blog-1"), 12e6)];
        let rates = ByteRates::Pods([("shop".into(), pods.into())].into());
        let table = TrafficTable::new(&cluster, &rates, Price::default());
        let reporter = Reporter {
            traffic: Some(&table),
            ..Reporter::new(&cluster, &settings, Depth::Remedies)
        };
        let blog = reporter.rows("shop/blog");
        for width in [60, 80, 200] {
            let mut out = Vec::new();
            rows(&mut out, &blog, &NetReports::default(), width).unwrap();
            let text = String::from_utf8(out).unwrap();
            let text = anstream::adapter::strip_str(&text).to_string();
            let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
            // Half of 12 MB/s would cost $315.36, and two thirds cross zones.
            for fact in [" 12.0 MB/s", "$210", "1 of 6 pods"] {
                assert!(words.contains(fact), "{fact} in\n{text}");
            }
            assert!(text.lines().take(2).all(|it| length(it) <= width), "{text}");
        }
    }
}
