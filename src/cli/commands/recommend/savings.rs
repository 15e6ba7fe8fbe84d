//! Prints what the present hints save against no hints, and zonewise's part in that.

use std::io::{self, Write};

use zonewise_hints::words;
use zonewise_load::Health;
use zonewise_report::{Gain, Gains, SavingReport};

use super::Answer;
use super::comparison::differ;
use crate::cli::render::{self, Column, Overflow, Table};

type Figure = fn(&Gains) -> Gain;

const COLUMNS: [(&str, Figure); 6] = [
    ("SAVED", |it| it.past.unwrap_or_default()),
    ("SAVES NOW", |it| it.now),
    ("NOT COUNTED", |it| it.uncounted),
    ("+AGE LIMIT", |it| it.connection_age),
    ("+DATA PLANE", |it| it.data_plane),
    ("+PODS", |it| it.more_pods),
];

pub(super) fn print(out: &mut impl Write, answer: &Answer, is_wide: bool) -> io::Result<()> {
    let report = &answer.recommendation.savings;
    let comparison = &answer.recommendation.comparison;
    let stand_in = render::stand_in(report.basis);
    let rate = |gain| rate(gain, stand_in);

    let mut sentences = Vec::new();
    let (unhinted, today) = (&comparison.without_hints, &comparison.today);
    if differ(unhinted, today) {
        let costs = unhinted.monthly_cost.zip(today.monthly_cost);
        let is_loss = today.in_zone < unhinted.in_zone;
        let size = Gain {
            in_zone: (today.in_zone - unhinted.in_zone).abs(),
            dollars: costs.map(|(unhinted, today)| (unhinted - today).abs()),
        };
        let amount = cell(size, size);
        sentences.push(match (size.dollars, is_loss) {
            (Some(_), false) => format!("Today's hints save {amount} a month."),
            (Some(_), true) => format!("Today's hints add {amount} a month."),
            (None, false) => format!("Today's hints keep {amount} more in zone."),
            (None, true) => format!("Today's hints keep {amount} less in zone."),
        });
    }
    if report.total.uncounted.is_any() {
        sentences.push(format!(
            "A saving of {} is planned, not yet counted. {}",
            rate(report.total.uncounted),
            render::WHEN_COUNTED
        ));
    }
    sentences.extend(about_past(report, stand_in));
    render::wrapped(out, render::BOLD, &sentences.join(" "))?;

    if !comparison.protected.is_empty() {
        let text = format!(
            "Protection costs {}. It evens the load of {}: {}.",
            rate(comparison.protection_cost),
            words::count(comparison.protected.len(), "Service"),
            words::short_list(&comparison.protected)
        );
        render::wrapped(out, render::PLAIN, &text)?;
    }
    if is_wide && !report.namespaces.is_empty() {
        print_namespaces(out, report)?;
    }
    render::wrapped(out, render::DIM, &note(answer, is_wide))
}

/// The metrics have only zonewise's own part, from which the cost of protection is taken.
fn about_past(report: &SavingReport, stand_in: Option<&str>) -> Option<String> {
    let (past, seconds) = report.total.past.zip(report.past_seconds)?;
    let size = Gain {
        in_zone: past.in_zone.abs(),
        dollars: past.dollars.map(f64::abs),
    };
    let amount = cell(size, size);
    let is_cost = past.dollars.unwrap_or(past.in_zone) < 0.0;
    let result = match (past.dollars, stand_in) {
        (Some(_), _) if is_cost => {
            format!("Protection has cost {amount} more than zonewise has saved")
        }
        (None, _) if is_cost => format!("Protection has kept {amount} less in zone"),
        (Some(_), _) => format!("zonewise itself has saved {amount}"),
        (None, Some(weights)) => {
            format!("zonewise itself has kept {amount} more in zone ({weights})")
        }
        (None, None) => format!("zonewise itself has kept {amount} more of the traffic in zone"),
    };
    Some(format!("{result} in {}.", period(seconds)))
}

fn print_namespaces(out: &mut impl Write, report: &SavingReport) -> io::Result<()> {
    writeln!(out)?;
    let title = "zonewise's own part of the saving, less the cost of protection:";
    render::wrapped(out, render::PLAIN, title)?;
    let names = Column::left("NAMESPACE").overflow(Overflow::OwnLine);
    let mut table = Table::of(&report.namespaces).with(names, |it| words::printable(&it.namespace));
    for (heading, figure) in COLUMNS {
        if report
            .namespaces
            .iter()
            .any(|it| figure(&it.gains).is_any())
        {
            table = table.with(Column::right(heading), |it| {
                cell(figure(&it.gains), figure(&report.total))
            });
        }
    }
    table.print(out, render::width())
}

/// What the sum of the past rests on, or why there is none.
fn note(answer: &Answer, is_wide: bool) -> String {
    let report = &answer.recommendation.savings;
    let saves_now = report.namespaces.iter().any(|it| it.gains.now.is_any());
    let may_be_installed = match answer.view.surveyor.installation.health {
        Health::NotInstalled => false,
        Health::Assumed => is_wide,
        _ => true,
    };
    if !may_be_installed && !saves_now {
        return String::new();
    }
    if let Some(problem) = &answer.past_problem {
        format!("The past saving is unknown: {problem}.")
    } else if is_wide && report.past_by_present_bytes {
        "The present bytes price the past, except where zonewise had prometheus.url.".into()
    } else if is_wide && saves_now && report.past_seconds.is_none() {
        "--prometheus-url adds the sum for the last 30 days.".into()
    } else {
        String::new()
    }
}

/// In dollars if the `total` of the column has them, and else as a share.
pub(super) fn cell(gain: Gain, total: Gain) -> String {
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
        (None, Some(weights)) => format!("{amount} in zone ({weights})"),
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
