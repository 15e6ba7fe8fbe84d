//! Prints the choice that opens the report: the cluster as it is, `PreferSameZone`, or the plan.

use std::io::{self, Write};
use std::sync::Arc;

use zonewise_hints::picks::Weighing;
use zonewise_hints::words;
use zonewise_report::{Comparison, Outcome, Recommendation};

use super::report::dollars;
use crate::cli::render::{self, Column, Indent, Overflow, Table};

const SAME_ZONE: &str = "PreferSameZone everywhere";
const ENOUGH: &str = "At this load, Kubernetes' PreferSameZone is enough. zonewise would add that a \
                      zone borrows pods if its load grows or its clients move.";
const ARRIVAL: &str =
    "A saving arrives within minutes for new connections, and else as clients restart.";

struct Row<'a> {
    name: &'static str,
    outcome: &'a Outcome,
}

/// Prints nothing if hints apply to no Service.
pub(in crate::cli) fn print(
    out: &mut impl Write,
    recommendation: &Recommendation,
    is_wide: bool,
) -> io::Result<()> {
    if recommendation.totals.in_zone.is_none() {
        return Ok(());
    }
    let comparison = &recommendation.comparison;
    let rows = rows(comparison);
    let mut table = Table::of(&rows).with(Column::left(""), |it| it.name);
    let in_zone = |it: &Row<'_>| words::share(Some(it.outcome.in_zone));
    let heading = match recommendation.totals.basis.weighed_by {
        Weighing::Bytes => "IN ZONE",
        Weighing::Cpu => "IN ZONE BY CPU",
        Weighing::Pods => "IN ZONE BY PODS",
    };
    if recommendation.totals.basis.weighed_by != Weighing::Bytes {
        let all = recommendation.services.len();
        table = table.with(Column::right("LOCAL"), |it| {
            format!("{} of {all}", it.outcome.local_services)
        });
    }
    table = if comparison.without_hints.monthly_cost.is_some() {
        table.with(Column::right("COST/MO"), |it| {
            dollars(it.outcome.monthly_cost)
        })
    } else {
        table.with(Column::right(heading), in_zone)
    };
    let risks = Column::left("SERVICES AT RISK").overflow(Overflow::Wrap);
    table.with(risks, at_risk).print(out, render::width())?;

    if is_wide {
        for row in &rows {
            name_services(out, row)?;
        }
    }
    let conclusion = conclusion(comparison, is_wide);
    render::wrapped(out, render::PLAIN, &conclusion)
}

fn rows(comparison: &Comparison) -> Vec<Row<'_>> {
    let row = |name, outcome| Row { name, outcome };
    let mut rows = Vec::new();
    if differ(&comparison.without_hints, &comparison.today) {
        rows.push(row("no hints", &comparison.without_hints));
    }
    rows.push(row("today", &comparison.today));
    rows.push(row(SAME_ZONE, &comparison.prefer_same_zone));
    rows.push(row("this plan", &comparison.plan));
    rows
}

/// Whether their shares in zone or their costs read differently.
pub(super) fn differ(one: &Outcome, other: &Outcome) -> bool {
    let figures = |it: &Outcome| (words::share(Some(it.in_zone)), dollars(it.monthly_cost));
    figures(one) != figures(other)
}

/// Each risk with its Services, its words in the table, and a sentence about it.
fn risks(outcome: &Outcome) -> impl Iterator<Item = (&[Arc<str>], &'static str, &'static str)> {
    let all = [
        (&*outcome.at_risk_at_once, "at once", "a pod would be full"),
        (
            &*outcome.at_risk_if_pod_lost,
            "if a pod is lost",
            "a lost pod would fill another",
        ),
        (
            &*outcome.at_risk_by_connections,
            "by connections",
            "open connections could fill a pod, unless you limit their age",
        ),
    ];
    all.into_iter()
        .filter(|(services, ..)| !services.is_empty())
}

fn at_risk(row: &Row<'_>) -> String {
    let parts = risks(row.outcome).map(|(services, risk, _)| format!("{} {risk}", services.len()));
    let parts: Vec<String> = parts.collect();
    let known = match &parts[..] {
        [] => "0".to_owned(),
        [only] => only.clone(),
        _ => format!("{}: {}", row.outcome.at_risk(), parts.join(", ")),
    };
    match row.outcome.not_judged.len() {
        0 => known,
        not_judged if parts.is_empty() => format!("{not_judged} not judged"),
        not_judged => format!("{known}; {not_judged} not judged"),
    }
}

fn name_services(out: &mut impl Write, row: &Row<'_>) -> io::Result<()> {
    let mut all = Vec::from_iter(risks(row.outcome).map(|(services, _, risk)| (services, risk)));
    if !row.outcome.not_judged.is_empty() {
        all.push((
            &row.outcome.not_judged,
            "not judged, because nothing shows that they have headroom",
        ));
    }
    for (services, risk) in all {
        let text = format!("{}, {risk}: {}.", row.name, services.join(", "));
        render::paragraph(out, render::PLAIN, Indent::HANGING, &text)?;
    }
    Ok(())
}

/// Whether the field is enough, and when a saving arrives. It is empty if nothing would change.
fn conclusion(comparison: &Comparison, is_wide: bool) -> String {
    let field = &comparison.prefer_same_zone;
    let mut sentences = Vec::new();
    if field.at_risk() == 0 && field.not_judged.is_empty() {
        if gains(field, &comparison.without_hints) {
            sentences.push(ENOUGH.to_owned());
        }
    } else if !is_wide {
        sentences.push("-o wide names those Services.".to_owned());
    }
    if comparison.today.at_risk() > comparison.plan.at_risk() {
        sentences.push("Today's risks hold unless zonewise runs.".to_owned());
    }
    if gains(field, &comparison.today) || gains(&comparison.plan, &comparison.today) {
        sentences.push(ARRIVAL.to_owned());
    }
    sentences.join(" ")
}

fn gains(one: &Outcome, against: &Outcome) -> bool {
    one.in_zone > against.in_zone && differ(one, against)
}
