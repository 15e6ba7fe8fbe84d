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
    not_judged: usize,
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
        let names = list(&comparison.not_judged);
        if !names.is_empty() {
            let text = format!("Not judged, because their load or protocol is unknown: {names}.");
            render::paragraph(out, render::PLAIN, Indent::HANGING, &text)?;
        }
    }
    let conclusion = conclusion(comparison, is_wide);
    render::wrapped(out, render::PLAIN, &conclusion)
}

fn rows(comparison: &Comparison) -> Vec<Row<'_>> {
    let row = |name, outcome| Row {
        name,
        outcome,
        not_judged: 0,
    };
    let mut rows = Vec::new();
    if differ(&comparison.without_hints, &comparison.today) {
        rows.push(row("no hints", &comparison.without_hints));
    }
    rows.push(row("today", &comparison.today));
    rows.push(Row {
        not_judged: comparison.not_judged.len(),
        ..row(SAME_ZONE, &comparison.prefer_same_zone)
    });
    rows.push(row("this plan", &comparison.plan));
    rows
}

/// Whether their shares in zone read differently.
pub(super) fn differ(one: &Outcome, other: &Outcome) -> bool {
    words::share(Some(one.in_zone)) != words::share(Some(other.in_zone))
}

fn at_risk(row: &Row<'_>) -> String {
    let lost = row.outcome.at_risk_if_pod_lost.len();
    let open = row.outcome.at_risk_by_connections.len();
    match (lost, open) {
        (0, 0) if row.not_judged > 0 => format!("{} not judged", row.not_judged),
        (0, 0) => "0".to_owned(),
        (_, 0) => format!("{lost} if a pod is lost"),
        (0, _) => format!("{open} by open connections"),
        _ => format!(
            "{}: {lost} if a pod is lost, {open} by connections",
            lost + open
        ),
    }
}

fn name_services(out: &mut impl Write, row: &Row<'_>) -> io::Result<()> {
    for (risk, services) in [
        (
            "a lost pod would fill another",
            &row.outcome.at_risk_if_pod_lost,
        ),
        (
            "open connections could fill a pod",
            &row.outcome.at_risk_by_connections,
        ),
    ] {
        if !services.is_empty() {
            let text = format!("{}: {risk} of {}.", row.name, list(services));
            render::paragraph(out, render::PLAIN, Indent::HANGING, &text)?;
        }
    }
    Ok(())
}

fn list(services: &[Arc<str>]) -> String {
    services.join(", ")
}

/// Whether the field is enough, and when a saving arrives. It is empty if nothing would change.
fn conclusion(comparison: &Comparison, is_wide: bool) -> String {
    let field = &comparison.prefer_same_zone;
    let not_judged = comparison.not_judged.len();
    let mut sentences = Vec::new();
    if field.at_risk() == 0 && not_judged == 0 {
        if gains(field, &comparison.without_hints) {
            sentences.push(ENOUGH.to_owned());
        }
    } else if !is_wide && field.at_risk() > 0 && not_judged > 0 {
        sentences.push(format!(
            "-o wide names those Services, and {not_judged} that it can't judge."
        ));
    } else if !is_wide {
        sentences.push("-o wide names those Services.".to_owned());
    }
    if gains(field, &comparison.today) || gains(&comparison.plan, &comparison.today) {
        sentences.push(ARRIVAL.to_owned());
    }
    sentences.join(" ")
}

fn gains(one: &Outcome, against: &Outcome) -> bool {
    one.in_zone > against.in_zone && differ(one, against)
}
