//! Prints measured bytes and what they cost.

use std::collections::BTreeSet;
use std::io::{self, Write};

use zonewise_hints::words;
use zonewise_hints::words::{busiest, byte_rate, dollars, in_percent, share};
use zonewise_report::{
    DemandReport, QualityReport, Savings, ServiceReport, ServiceRow, Stages, TrafficReport,
    TrafficTotals,
};

use super::stages::stages;
use super::{
    BOLD, Column, DIM, Figures, Indent, PLAIN, Table, YELLOW, figures, lines, list_width,
    paragraph, width, wrapped,
};

/// Names the Services that have no bytes, although others have some.
pub(in crate::cli) fn without_bytes(
    out: &mut impl Write,
    services: &[ServiceReport],
) -> io::Result<()> {
    let rows = services.iter().map(|record| &record.row);
    // The row of slices without a Service has no name.
    let rows = rows.filter(|row| row.traffic.is_none() && !row.name.is_empty());
    let names: BTreeSet<String> = rows.map(ServiceRow::key).collect();
    if names.is_empty() {
        return Ok(());
    }
    let names = words::short_list(&Vec::from_iter(names));
    let text = format!(
        "No bytes for {names}: the pods have no counters, or are new, not ready or on the host network."
    );
    wrapped(out, YELLOW, &text)
}

/// The bytes of a row, or `-`. The counters of its pods are an upper bound for the Service's own bytes, but only if every
/// pod has one.
pub(super) fn rate(row: &ServiceRow) -> String {
    let Some(traffic) = &row.traffic else {
        return "-".to_owned();
    };
    let is_bound = traffic.upper_bound && !traffic.is_partial();
    bytes(traffic.bytes_per_second, is_bound)
}

fn bytes(per_second: f64, is_bound: bool) -> String {
    let sign = if is_bound { "≤" } else { "" };
    format!("{sign}{}", byte_rate(per_second))
}

/// The costs of a row. `None` if it has none, or the price is zero.
fn costs(row: &ServiceRow) -> Option<Stages> {
    let traffic = row.traffic.as_ref()?;
    if traffic.price_per_gb > 0.0 && traffic.monthly_cost.now.is_some() {
        return Some(traffic.monthly_cost);
    }
    None
}

/// The monthly cost with the stored hints. `None` if the row shows no dollars.
pub(super) fn cost(row: &ServiceRow) -> Option<String> {
    let now = costs(row)?.now?;
    // If the traffic may bypass hints, a cost of zero can mean that none of its bytes count, as for a gateway.
    if now <= 0.0 && row.may_bypass_hints() {
        return None;
    }
    Some(dollars(now))
}

/// How much more a month costs if the row keeps only `in_zone` of its traffic in zone. `None` without dollars.
pub(super) fn price_of(row: &ServiceRow, in_zone: f64) -> Option<f64> {
    if row.may_bypass_hints() {
        return None;
    }
    // Example: without hints, two thirds of the traffic cross zones and cost $200. So all of it would cost $300, and a fall
    // from 90% to 80% in zone costs $30.
    let crossing = 1.0 - row.without_hints.in_zone_share?;
    let of_all_bytes = costs(row)?.without_hints? / crossing;
    let price = of_all_bytes * (row.now.in_zone_share? - in_zone);
    // If no traffic crosses zones without hints, the division has no result.
    if price.is_finite() { Some(price) } else { None }
}

/// The planned figures from now to a result, and the price if less traffic stays in its zone. `scope` follows the load.
pub(in crate::cli) fn change(row: &ServiceRow, result: QualityReport, scope: &str) -> String {
    let Figures { in_zone, busiest } = figures(row.now, result, true);
    let text = format!("in zone {in_zone}, busiest {busiest}{scope}");
    let Some((now, then)) = row.now.in_zone_share.zip(result.in_zone_share) else {
        return text;
    };
    // The shares are rounded first, so that the difference matches the two printed figures.
    let points = in_percent(now).round_ties_even() - in_percent(then).round_ties_even();
    // A result that keeps as much traffic in its zone, or more, has no price.
    if points < 1.0 {
        return text;
    }
    let unit = if points < 2.0 { "point" } else { "points" };
    match amount(price_of(row, then)) {
        Some(price) => format!("{text}; it costs {points} {unit}, or {price} a month"),
        None => format!("{text}; it costs {points} {unit}"),
    }
}

/// Why a row's bytes are incomplete, or not its own, as lowercase clauses.
pub(super) fn caveats(traffic: &TrafficReport) -> Vec<String> {
    let mut caveats = Vec::new();
    if traffic.is_partial()
        && let Some(pods) = traffic.pods
    {
        caveats.push(format!(
            "bytes of only {} of {} pods",
            pods.measured, pods.ready
        ));
    }
    let others = words::printable(&traffic.shared_with.join(", "));
    if !others.is_empty() {
        caveats.push(format!("shares pods with {others}"));
    }
    caveats
}

/// The figure in dollars. `None` if it rounds to zero cents.
pub(in crate::cli) fn amount(figure: Option<f64>) -> Option<String> {
    figure.filter(|figure| figure.abs() >= 0.005).map(dollars)
}

fn cost_line(costs: Stages) -> Option<String> {
    let format = |cost| amount(Some(cost)).unwrap_or_else(|| "$0".to_owned());
    let costs = stages(costs, format)?;
    Some(format!("Cost a month: {costs}"))
}

/// The line of the totals: what the traffic costs, and what its hints save. At a price of zero,
/// there are only bytes.
pub(super) fn money(totals: &TrafficTotals, savings: Savings) -> Option<String> {
    if totals.price_per_gb <= 0.0 {
        // The sum is no upper bound if some pods have no counter.
        let is_bound = totals.upper_bound && totals.partial == 0;
        return Some(format!(
            "Bytes: {}",
            bytes(totals.bytes_per_second, is_bound)
        ));
    }
    Some(cost_line(totals.monthly_cost)? + &present_saving(totals, savings))
}

/// The clauses that say what the stored hints save, and what protection costs. They continue a line.
fn present_saving(totals: &TrafficTotals, savings: Savings) -> String {
    let mut clauses = Vec::new();
    if let Some(saved) = totals.monthly_saved
        && let Some(size) = amount(Some(saved.abs()))
    {
        let verb = if saved < 0.0 { "add" } else { "save" };
        clauses.push(format!("; present hints {verb} {size}"));
    }
    if let Some(cost) = amount(savings.monthly_protection_cost) {
        clauses.push(format!("; protecting pods costs {cost}"));
    }
    clauses.concat()
}

/// Says how the figures come about, and which bytes they lack.
pub(in crate::cli) fn method(
    out: &mut impl Write,
    totals: &TrafficTotals,
    price_source: Option<&str>,
    exact_flags: &str,
) -> io::Result<()> {
    let source = match price_source {
        Some(source) => format!(" ({source})"),
        None => String::new(),
    };
    let price = format!("${} a GB{source}", totals.price_per_gb);
    let method = match (totals.price_per_gb > 0.0, totals.upper_bound) {
        (true, true) => format!(
            "Estimated from pod counters at {price}. One row can be far off, or be a caller's; {exact_flags} gives exact bytes."
        ),
        (true, false) => {
            format!("Measured bytes, times the planned share that crosses zones, at {price}.")
        }
        (false, true) => format!(
            "Traffic between zones is free{source}. Bytes include the pods' own calls; {exact_flags} gives exact ones."
        ),
        (false, false) => format!("Traffic between zones is free{source}."),
    };
    let mut sentences = vec![method];
    for (count, which) in [
        (totals.without_bytes, "without bytes"),
        (totals.partial, "with bytes of only some pods"),
    ] {
        if count > 0 {
            sentences.push(format!("{} {which}.", words::count(count, "Service")));
        }
    }
    let is_complete = totals.without_bytes + totals.partial == 0;
    let style = if is_complete { DIM } else { YELLOW };
    lines(out, style, &sentences.join(" "), list_width())
}

/// Prints the bytes and the cost in the long form of a Service.
pub(in crate::cli) fn service(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    let row = &service.row;
    let Some(traffic) = row.traffic.as_deref() else {
        return Ok(());
    };
    let mut print = |text: String| paragraph(out, BOLD, Indent::BLOCK, &text);
    let parts = [vec![rate(row)], caveats(traffic)].concat();
    print(format!("Bytes: {}", parts.join("; ")))?;
    let Some(costs) = costs(row) else {
        return Ok(());
    };
    if cost(row).is_some()
        && let Some(line) = cost_line(costs)
    {
        print(line)?;
    }
    Ok(())
}

/// Comes last in the long form, because it can overrule the advice that assumes the weights.
pub(in crate::cli) fn demand(out: &mut impl Write, demand: &DemandReport) -> io::Result<()> {
    let indent = Indent::BLOCK;
    if demand.zones.iter().any(|zone| zone.share.is_some()) {
        Table::of(&demand.zones)
            .indented()
            .with(Column::names("zone"), |zone| &zone.name)
            .with(Column::right("planned share"), |zone| {
                share(Some(zone.planned_share))
            })
            .with(Column::right("share of bytes"), |zone| share(zone.share))
            .print(out, width())?;
    }
    let effect = |quality: QualityReport| {
        let in_zone = share(Some(quality.in_zone_share?));
        let load = busiest(quality.worst_overload);
        Some(format!("in zone {in_zone}, busiest {load}"))
    };
    let now = effect(demand.now);
    let mut after = effect(demand.after);
    if after == now {
        after = None;
    }
    for (effect, when) in [(now, "now"), (after, "with pending hints")] {
        if let Some(effect) = effect {
            let text = format!("Under this demand, {when}: {effect}.");
            paragraph(out, PLAIN, indent, &text)?;
        }
    }

    paragraph(out, YELLOW, indent, &demand.message)
}
