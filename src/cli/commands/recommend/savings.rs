//! Prints what zonewise has saved in each Namespace, and what more work would save.

use std::io::{self, Write};

use zonewise_hints::words;
use zonewise_load::Health;
use zonewise_report::{Gain, Gains};

use super::Answer;
use crate::cli::render::{self, Column, Overflow, Table};

/// The Namespaces that the table shows, unless it is wide.
const MAX_NAMESPACES: usize = 10;

type Figure = fn(&Gains) -> Gain;

/// Each remedy with its heading, and its words in a sentence.
const REMEDIES: [(&str, &str, Figure); 3] = [
    ("+AGE LIMIT", "a limit on the age of connections", |it| {
        it.connection_age
    }),
    ("+DATA PLANE", "a setting for the data plane", |it| {
        it.data_plane
    }),
    ("+PODS", "more pods", |it| it.more_pods),
];

pub(super) fn print(out: &mut impl Write, answer: &Answer, is_wide: bool) -> io::Result<()> {
    let report = &answer.recommendation.savings;
    let total = &report.total;
    let any = |figure: Figure| {
        report
            .namespaces
            .iter()
            .any(|it| figure(&it.gains).is_any())
    };
    let stand_in = render::stand_in(report.basis);
    let rate = |gain| rate(gain, stand_in);
    let mut columns: Vec<(&str, Figure)> = Vec::new();
    let mut sentences = Vec::new();

    if let Some((past, seconds)) = total.past.zip(report.past_seconds) {
        columns.push(("SAVED", |it| it.past.unwrap_or_default()));
        let amount = cell(past, past);
        let saved = match (past.dollars, stand_in) {
            (Some(_), _) => format!("saved {amount}"),
            (None, Some(weights)) => format!("kept {amount} more in zone ({weights})"),
            (None, None) => format!("kept {amount} more of the traffic in zone"),
        };
        sentences.push(format!(
            "Against Kubernetes' own routing, zonewise has {saved} in {}.",
            period(seconds)
        ));
    }
    if any(|it| it.now) {
        columns.push(("SAVES NOW", |it| it.now));
        let subject = if sentences.is_empty() {
            "Against Kubernetes' own routing, zonewise"
        } else {
            "It"
        };
        sentences.push(format!("{subject} now saves {}.", rate(total.now)));
    }
    if any(|it| it.uncounted) {
        columns.push(("NOT COUNTED", |it| it.uncounted));
        sentences.push(format!(
            "A saving of {} is planned, not yet counted. {}",
            rate(total.uncounted),
            render::WHEN_COUNTED
        ));
    }
    let mut remedies = Vec::new();
    for (heading, work, figure) in REMEDIES {
        if any(figure) {
            columns.push((heading, figure));
            remedies.push(format!("{} with {work}", rate(figure(total))));
        }
    }
    if !remedies.is_empty() {
        sentences.push(format!("More work saves up to {}.", remedies.join("; ")));
    }

    let note = note(answer, any(|it| it.now));
    if sentences.is_empty() && note.is_empty() {
        return Ok(());
    }
    writeln!(out)?;
    render::wrapped(out, render::BOLD, &sentences.join(" "))?;
    // The sentences have all figures of a single Namespace.
    if report.namespaces.len() > 1 {
        let limit = if is_wide { usize::MAX } else { MAX_NAMESPACES };
        let (shown, hidden) = report
            .namespaces
            .split_at(report.namespaces.len().min(limit));
        let names = Column::left("NAMESPACE").overflow(Overflow::OwnLine);
        let mut table = Table::of(shown).with(names, |it| words::printable(&it.namespace));
        for (heading, figure) in columns {
            table = table.with(Column::right(heading), |it| {
                cell(figure(&it.gains), figure(total))
            });
        }
        table.print(out, render::width())?;
        if !hidden.is_empty() {
            let more = words::count(hidden.len(), "more Namespace");
            render::wrapped(out, render::DIM, &format!("-o wide shows {more}."))?;
        }
    }
    render::wrapped(out, render::DIM, &note)
}

/// What the sum of the past rests on, or why there is none.
fn note(answer: &Answer, saves_now: bool) -> String {
    let report = &answer.recommendation.savings;
    if answer.view.surveyor.installation.health == Health::NotInstalled && !saves_now {
        return String::new();
    }
    if let Some(problem) = &answer.past_problem {
        format!("The past saving is unknown: {problem}.")
    } else if report.past_by_present_bytes {
        "The present bytes price the past, except where zonewise had prometheus.url.".into()
    } else if saves_now && report.past_seconds.is_none() {
        "--prometheus-url adds the sum for the last 30 days.".into()
    } else {
        String::new()
    }
}

/// In dollars if the `total` of the column has them, and else as a share.
fn cell(gain: Gain, total: Gain) -> String {
    if total.dollars.is_some() {
        return render::amount(gain.dollars).unwrap_or_else(|| "$0".to_owned());
    }
    let sign = if gain.in_zone < -0.005 { "-" } else { "" };
    format!("{sign}{}", words::share(Some(gain.in_zone)))
}

/// `stand_in` says what was weighed in place of the bytes.
fn rate(gain: Gain, stand_in: Option<&str>) -> String {
    let amount = cell(gain, gain);
    match (gain.dollars, stand_in) {
        (Some(_), _) => format!("{amount} a month"),
        (None, Some(weights)) => format!("{amount} ({weights})"),
        (None, None) => format!("{amount} of the traffic"),
    }
}

/// Rounds as the status page does.
fn period(seconds: f64) -> String {
    let (hours, days) = (seconds / 3600.0, seconds / 86_400.0);
    if days.round() >= 30.0 {
        return "the last 30 days".to_owned();
    }
    let time = if days >= 2.0 {
        format!("{days:.0} days")
    } else if hours >= 2.0 {
        format!("{hours:.0} hours")
    } else {
        format!("{:.0} minutes", seconds / 60.0)
    };
    format!("the {time} for which Prometheus has data")
}
