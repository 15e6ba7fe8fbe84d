//! Prints measured bytes and what they cost.

use std::collections::BTreeSet;
use std::io::{self, Write};

use super::measured::step;
use super::stages::stages;
use super::{
    BOLD, Column, DIM, Figures, Indent, PLAIN, Table, YELLOW, figures, lines, paragraph, width,
    wrapped,
};
use zonewise_core::report::{
    DemandReport, QualityReport, Savings, ServiceReport, ServiceRow, Stages, TrafficReport,
    TrafficTotals,
};
use zonewise_core::words::{self, busiest, byte_rate, dollars, in_percent, share};

/// For a report without a source of bytes.
pub(in crate::cli) fn how_to_get_bytes(out: &mut impl Write) -> io::Result<()> {
    let text = "With --prometheus-url, zonewise also shows bytes and dollars a month.";
    wrapped(out, DIM, text)
}

/// Names the Services that have no bytes, although others have some.
pub(in crate::cli) fn without_bytes(
    out: &mut impl Write,
    services: &[ServiceReport],
) -> io::Result<()> {
    let rows = services.iter().map(|it| &it.row);
    let rows = rows.filter(|row| row.traffic.is_none() && !row.name.is_empty());
    let names: BTreeSet<String> = rows.map(ServiceRow::key).collect();
    if names.is_empty() {
        return Ok(());
    }
    let names = words::short_list(&Vec::from_iter(names));
    let text = format!(
        "No bytes for {names}: Prometheus has no series, or the pods are new, not ready or on the host network."
    );
    wrapped(out, YELLOW, &text)
}

/// The bytes of a row, or `-`. Those of all its pods are an upper bound for the Service's own.
pub(super) fn rate(traffic: Option<&TrafficReport>) -> String {
    traffic.map_or_else(
        || "-".to_owned(),
        |it| bytes(it.bytes_per_second, it.upper_bound && !it.is_partial()),
    )
}

fn bytes(per_second: f64, is_bound: bool) -> String {
    format!(
        "{}{}",
        if is_bound { "≤" } else { "" },
        byte_rate(per_second)
    )
}

/// The costs of a row. `None` if it has none, or the price is zero.
fn costs(row: &ServiceRow) -> Option<Stages> {
    let traffic = row.traffic.as_ref().filter(|it| it.price_per_gb > 0.0)?;
    traffic.monthly_cost.now.map(|_| traffic.monthly_cost)
}

/// The monthly cost with the stored hints. `None` if the row shows no dollars.
pub(super) fn cost(row: &ServiceRow) -> Option<String> {
    let now = costs(row)?.now?;
    (now > 0.0 || !row.may_bypass_hints()).then(|| dollars(now))
}

/// What a `step` saves in a month. If the traffic may bypass hints, the amount is marked.
fn saved(row: &ServiceRow, step: impl Fn(Stages) -> Option<f64>) -> Option<String> {
    let costs = costs(row)?;
    match row.cost_if_followed() {
        Some(followed) => Some(format!("maybe {}", amount(step(followed))?)),
        None if row.may_bypass_hints() => None,
        // A step that only prevents a loss saves nothing, and says so.
        None => Some(amount(step(costs)).unwrap_or_else(|| "$0".to_owned())),
    }
}

/// The fall of today's cost by the first step of the row's gain. `None` if the row shows no dollars.
pub(super) fn first_saving(row: &ServiceRow) -> Option<String> {
    saved(row, |it| it.first_saving(row))
}

/// What moving pods adds to the saving of the row's command.
pub(super) fn further_saving(row: &ServiceRow) -> Option<String> {
    saved(row, |it| Some(it.with_overlap? - it.possible?))
}

/// How much more a month costs if the row keeps only `in_zone` of its traffic in zone. `None` without dollars.
pub(super) fn price_of(row: &ServiceRow, in_zone: f64) -> Option<f64> {
    if row.may_bypass_hints() {
        return None;
    }
    let crossing = 1.0 - row.without_hints.in_zone_share?;
    let of_all_bytes = costs(row)?.without_hints? / crossing;
    let price = of_all_bytes * (row.now.in_zone_share? - in_zone);
    price.is_finite().then_some(price)
}

/// The planned figures from now to a result, and the price if less traffic stays in its zone. `scope` follows the load.
pub(super) fn change(row: &ServiceRow, result: QualityReport, scope: &str) -> String {
    let Figures { in_zone, busiest } = figures(row.now, result, true);
    let text = format!("in zone {in_zone}, busiest {busiest}{scope}");
    let Some((now, then)) = row.now.in_zone_share.zip(result.in_zone_share) else {
        return text;
    };
    // The difference is that of the printed shares.
    let points = in_percent(now).round_ties_even() - in_percent(then).round_ties_even();
    if points < 1.0 {
        return text;
    }
    let unit = if points < 2.0 { "point" } else { "points" };
    let price = amount(price_of(row, then));
    let price = price.map(|it| format!(", or {it} a month"));
    format!(
        "{text}; it costs {points} {unit}{}",
        price.unwrap_or_default()
    )
}

/// Why a row's bytes are incomplete, or not its own, as lowercase clauses.
pub(super) fn caveats(traffic: &TrafficReport) -> Vec<String> {
    let pods = traffic.pods.filter(|_| traffic.is_partial());
    let partial = pods.map(|it| format!("bytes of only {} of {} pods", it.measured, it.ready));
    let others = words::printable(&traffic.shared_with.join(", "));
    let shared = (!others.is_empty()).then(|| format!("shares pods with {others}"));
    partial.into_iter().chain(shared).collect()
}

/// `None` for less than a cent.
pub(super) fn amount(figure: Option<f64>) -> Option<String> {
    figure.filter(|it| it.abs() >= 0.005).map(dollars)
}

fn cost_line(costs: Stages) -> Option<String> {
    let format = |it| amount(Some(it)).unwrap_or_else(|| "none".to_owned());
    Some(format!("Cost a month: {}", stages(costs, format)?))
}

/// The fall of the cost from now, and the part of it that needs moved pods. `None` unless it falls.
fn saving_line(costs: Stages) -> Option<String> {
    let saving = costs.saving().filter(|it| *it > 0.0)?;
    let all = amount(Some(saving))?;
    let by_moving = (costs.with_overlap? - costs.possible?).min(saving);
    let part = match amount(Some(by_moving)) {
        None => String::new(),
        Some(part) if part == all => ", all of it by moving pods".to_owned(),
        Some(part) => format!(", {part} of it by moving pods"),
    };
    Some(format!("Possible saving: {all} a month{part}"))
}

/// The lines of the totals: what the traffic costs, and what can be saved. At a price of zero, there are only bytes.
pub(super) fn money(totals: &TrafficTotals, savings: Savings) -> Vec<String> {
    if totals.price_per_gb <= 0.0 {
        let is_bound = totals.upper_bound && totals.partial == 0;
        return vec![format!(
            "Bytes: {}",
            bytes(totals.bytes_per_second, is_bound)
        )];
    }
    let by_hints = |saved: String| match saved.strip_prefix('-') {
        Some(more) => format!("; present hints add {more} against no hints"),
        None => format!("; present hints save {saved} against no hints"),
    };
    let saved = match [totals.monthly_saved, savings.monthly_saved_by_zonewise].map(amount) {
        [Some(all), Some(own)] if all == own => by_hints(all) + ", all of it due to zonewise",
        [all, own] => {
            let all = all.map(by_hints);
            let own = own.map(|it| format!("; zonewise saves {it} against Kubernetes' own hints"));
            all.into_iter().chain(own).collect()
        }
    };
    let costs = Stages {
        without_hints: None,
        ..totals.monthly_cost
    };
    let cost = cost_line(costs).map(|line| line + &saved);
    cost.into_iter()
        .chain(possible_saving(totals, savings))
        .collect()
}

fn possible_saving(totals: &TrafficTotals, savings: Savings) -> Option<String> {
    const BYPASS: &str = "where traffic may bypass hints";
    let doubted = amount(savings.doubted_saving);
    match (saving_line(totals.monthly_cost), doubted) {
        (Some(line), Some(doubted)) => Some(format!("{line}; maybe {doubted} more {BYPASS}")),
        (None, Some(doubted)) => Some(format!(
            "Possible saving: maybe {doubted} a month, {BYPASS}"
        )),
        (line, None) => line,
    }
}

/// Says how the figures come about, and which bytes they lack.
pub(in crate::cli) fn method(
    out: &mut impl Write,
    totals: &TrafficTotals,
    price_source: Option<&str>,
    width: usize,
) -> io::Result<()> {
    let source = price_source
        .map(|it| format!(" ({it})"))
        .unwrap_or_default();
    let price = format!("${} a GB{source}", totals.price_per_gb);
    let method = match (totals.price_per_gb > 0.0, totals.upper_bound) {
        (true, true) => format!(
            "Estimated from pod counters at {price}. One row can be far off; --traffic-query gives exact bytes."
        ),
        (true, false) => {
            format!("Measured bytes, times the planned share that crosses zones, at {price}.")
        }
        (false, true) => format!(
            "Traffic between zones is free{source}. Bytes include the pods' own calls; --traffic-query gives exact ones."
        ),
        (false, false) => format!("Traffic between zones is free{source}."),
    };
    let missing =
        |count, which| (count > 0).then(|| format!(" {} {which}.", words::count(count, "Service")));
    let parts = [
        Some(method),
        missing(totals.without_bytes, "without bytes"),
        missing(totals.partial, "with bytes of only some pods"),
    ];
    let is_complete = totals.without_bytes + totals.partial == 0;
    let text: String = parts.into_iter().flatten().collect();
    lines(out, if is_complete { DIM } else { YELLOW }, &text, width)
}

/// The part of the long form.
pub(super) fn service(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    let row = &service.row;
    let Some(traffic) = row.traffic.as_deref() else {
        return Ok(());
    };
    let mut print = |text: String| paragraph(out, BOLD, Indent::BLOCK, &text);
    let parts = [vec![rate(Some(traffic))], caveats(traffic)].concat();
    print(format!("Bytes: {}", parts.join("; ")))?;
    let Some(costs) = costs(row) else {
        return Ok(());
    };
    if let Some(line) = cost(row).and_then(|_| cost_line(costs)) {
        print(line)?;
    }
    if !row.would_gain() {
        return Ok(());
    }
    let line = match row.cost_if_followed() {
        Some(_) => saved(row, Stages::saving).map(|it| format!("Possible saving: {it} a month")),
        None => saving_line(costs),
    };
    line.map_or(Ok(()), print)
}

/// Comes last in the long form, because it can overrule the advice that assumes the weights.
pub(super) fn demand(out: &mut impl Write, demand: &DemandReport) -> io::Result<()> {
    let indent = Indent::BLOCK;
    if demand.remedy.is_some() {
        let text = "The planned figures assume the weights, but the clients differ from them.";
        paragraph(out, YELLOW, indent, text)?;
    }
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
    let (now, after) = (effect(demand.now), effect(demand.after));
    let after = after.filter(|after| Some(after) != now.as_ref());
    for (effect, when) in [
        (now, "now"),
        (after, "as decided"),
        (effect(demand.with_overlap), "with Overlap alone"),
    ] {
        let text = effect.map(|effect| format!("Under this demand, {when}: {effect}."));
        paragraph(out, PLAIN, indent, &text.unwrap_or_default())?;
    }
    paragraph(out, YELLOW, indent, &demand.message)?;
    demand.remedy.iter().try_for_each(|it| step(out, it))
}
