//! The preview's answer for the Services with `PreferSameZone`: a headline, a table, and notes.

use std::collections::BTreeSet;
use std::io::{self, Write};

use zonewise_hints::words;
use zonewise_report::{LossForecast, NetPreview, Risk};

use super::by_text;
use crate::cli::render::{self, Cell, Column, Table};

/// Prints at most so many `rows`.
pub(super) fn print(
    out: &mut impl Write,
    preview: &NetPreview,
    warnings: &[String],
    rows: usize,
) -> io::Result<()> {
    let all = &preview.services;
    let (shown, rest) = all.split_at(rows.min(all.len()));
    let has_history = all.iter().any(|it| it.if_pod_lost_at_peak.is_some());
    if !all.is_empty() {
        render::wrapped(out, render::BOLD, &headline(preview, has_history))?;
        writeln!(out)?;
        print_table(out, shown, has_history)?;
        if !rest.is_empty() {
            let text = format!(
                "… and {} more; --limit {} shows all.",
                rest.len(),
                all.len()
            );
            render::wrapped(out, render::DIM, &text)?;
        }
        writeln!(out)?;
    }
    for text in findings(all).iter().chain(warnings) {
        render::wrapped(out, render::YELLOW, text)?;
    }
    if !preview.too_small.is_empty() {
        let names = words::short_list(&preview.too_small);
        let text = format!("Fewer than two ready pods, or no EndpointSlices: {names}.");
        render::wrapped(out, render::PLAIN, &text)?;
    }
    if shown.iter().any(|it| it.capacity_assumed) {
        let text = "* No CPU limit, so the capacity is a guess. zonewise.dev/cpu-capacity sets it.";
        render::wrapped(out, render::DIM, text)?;
    }
    Ok(())
}

fn headline(preview: &NetPreview, has_history: bool) -> String {
    let all = preview.services.iter();
    let at_risk = all.clone().filter(|it| it.is_at_risk());
    let when = if has_history {
        " at the week's peak"
    } else {
        ""
    };
    let mut sentences = vec![format!(
        "{} of {} with PreferSameZone would have a full pod if one pod were lost{when}.",
        at_risk.clone().count(),
        words::count(all.len(), "Service")
    )];
    let with_caveat = at_risk.filter(|it| it.has_traffic_caveat).count();
    if with_caveat > 0 {
        sentences.push(format!("Hints may not help {with_caveat} of them (?)."));
    }
    let by_node = all.filter(|it| it.is_at_risk_only_by_node()).count();
    if by_node > 0 {
        sentences.push(format!("A lost node puts {by_node} more at risk."));
    }
    let unknown = preview.not_judged.len() + uncovered(preview);
    if unknown > 0 {
        sentences.push(format!("There is not enough data for {unknown} more."));
    }
    sentences.join(" ")
}

/// Counts the Services that only a caveat names, because an annotation keeps the net from them.
fn uncovered(preview: &NetPreview) -> usize {
    let mut covered = BTreeSet::new();
    covered.extend(preview.services.iter().map(|it| &it.service));
    covered.extend(preview.not_judged.iter().map(|it| &it.service));
    covered.extend(&preview.too_small);
    let named = preview.caveats.iter().map(|it| &it.service);
    named.filter(|name| !covered.contains(name)).count()
}

fn print_table(out: &mut impl Write, rows: &[LossForecast], has_history: bool) -> io::Result<()> {
    let share = |share| words::share(Some(share));
    let mut table = Table::of(rows)
        .with(Column::left("NAMESPACE/NAME"), |row| &*row.service)
        .with(Column::left("PODS"), |row| {
            // As in `3/2/2`.
            let counts: Vec<String> = row.pods.values().map(usize::to_string).collect();
            counts.join("/")
        })
        .with(Column::left("FULLEST NOW"), |row| {
            let mark = if row.capacity_assumed { "*" } else { "" };
            format!("{}{mark}", share(row.fullest_now))
        })
        .with(Column::left("IF ONE POD IS LOST"), |row| {
            let style = match row.risk {
                Risk::None => render::PLAIN,
                _ => render::RED,
            };
            let mut text = share(row.if_pod_lost);
            // Otherwise, the fullest pod is as full without any loss.
            if row.if_pod_lost > row.fullest_now {
                text = format!("{text} in {}", row.lost_in);
            }
            Cell::styled(style, text)
        })
        .with(Column::left("WITH THE NET"), |row| {
            let style = match row.risk {
                Risk::None => render::PLAIN,
                Risk::NeedsNet if row.has_traffic_caveat => render::YELLOW,
                Risk::NeedsNet => render::GREEN,
                Risk::NeedsPods | Risk::HotPod | Risk::Unprotected => render::RED,
            };
            let mark = if row.has_traffic_caveat { "?" } else { "" };
            Cell::styled(style, format!("{}{mark}", share(row.with_net)))
        });
    if has_history {
        table = table.with(Column::left("PEAK LOSS"), |row| {
            let style = if row.is_at_risk() {
                render::RED
            } else {
                render::PLAIN
            };
            Cell::styled(style, words::share(row.if_pod_lost_at_peak))
        });
    }
    table.print(out, render::list_width())
}

/// One paragraph for each thing that the figures don't say.
fn findings(all: &[LossForecast]) -> Vec<String> {
    // Each has the text before the names, and the text after them.
    let mut findings = Vec::new();
    for forecast in all {
        let mut add = |before, after| findings.push(((before, after), &*forecast.service));
        match forecast.risk {
            Risk::NeedsPods => add("Needs more pods, even with the net", ""),
            Risk::HotPod => add(
                "One pod is full while its peers have headroom",
                "Hints can't change that.",
            ),
            Risk::None | Risk::NeedsNet | Risk::Unprotected => {}
        }
        if let Some(why) = &forecast.unprotected {
            add("Unprotected", why);
        }
        if forecast.borrows_already {
            add("Borrows pods already", "");
        } else if forecast.borrows_now {
            add("Would borrow pods now", "");
        }
    }
    let mut paragraphs = Vec::from_iter(lost_nodes(all));
    paragraphs.extend(highest_days(all));
    for ((before, after), names) in by_text(findings) {
        paragraphs.push(format!("{before}: {names}. {after}"));
    }
    paragraphs
}

/// Names the Services that only a day above that of `PEAK LOSS` puts at risk.
fn highest_days(all: &[LossForecast]) -> Option<String> {
    let mut entries = Vec::new();
    for forecast in all.iter().filter(|it| it.is_at_risk_only_on_highest_days()) {
        let share = words::share(forecast.if_pod_lost_at_highest_peak);
        entries.push(format!("{} ({share})", forecast.service));
    }
    if entries.is_empty() {
        return None;
    }
    let names = words::short_list(&entries);
    Some(format!(
        "At risk if a pod is lost on the week's highest day: {names}."
    ))
}

/// Names the Services that only the loss of a node puts at risk, the worst first.
fn lost_nodes(all: &[LossForecast]) -> Option<String> {
    let mut at_risk: Vec<_> = all
        .iter()
        .filter(|it| it.is_at_risk_only_by_node())
        .collect();
    if at_risk.is_empty() {
        return None;
    }
    let figure = |it: &LossForecast| it.if_node_lost.unwrap_or(f64::INFINITY);
    at_risk.sort_by(|one, other| figure(other).total_cmp(&figure(one)));
    let entries = at_risk.iter().map(|it| match it.if_node_lost {
        Some(_) => format!("{} ({})", it.service, words::share(it.if_node_lost)),
        None => format!("{} (no pod is left)", it.service),
    });
    let names = words::short_list(&entries.collect::<Vec<_>>());
    Some(format!(
        "At risk if a node with several pods is lost: {names}."
    ))
}
