//! Prints the preview of an isolation.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use zonewise_hints::words;
use zonewise_report::{Dependence, Exposure};

use crate::cli::render::{
    BOLD, Column, DIM, Indent, PLAIN, RED, Table, UNLIMITED, YELLOW, change, paragraph, wrapped,
};
use crate::isolate::preview::Preview;

/// The Services that one paragraph names.
const MAX_NAMES: usize = 20;

/// The worst case, who borrows from the zone, the loads afterwards, and the Services that hints can't help.
pub(super) fn start(out: &mut impl Write, preview: &Preview) -> io::Result<()> {
    let zone = &preview.zone;
    let helped: Vec<_> = preview
        .services
        .iter()
        .filter(|it| it.is_helped())
        .collect();
    filled_pods(out, preview)?;
    worst_case(out, preview)?;
    if preview.services.is_empty() {
        wrapped(
            out,
            PLAIN,
            &format!("No other zone uses the endpoints that are known to be in {zone}."),
        )?;
    } else if !helped.is_empty() {
        let count = count(helped.iter().copied());
        wrapped(out, BOLD, &format!("Isolating {zone} changes {count}"))?;
        table(out, &helped, "BORROWERS TODAY", |service| &service.now)?;
        let legend = format!(
            "INSIDE: ready endpoints in {zone}. BUSIEST: the load above the Service's average, outside and inside \
             {zone}. BORROWERS: the share of a zone's connections that goes to {zone}."
        );
        wrapped(out, DIM, &legend)?;
    }
    if let Some(pods) = pod_list(preview, Option::is_none) {
        let text = format!("It is unknown whether the isolation would fill a pod of {pods}.");
        wrapped(out, YELLOW, &text)?;
    }
    obstacles(out, preview)?;
    reservations(out, preview)?;
    writes(out, preview)
}

/// Names the Services whose pods would run short of CPU.
pub(super) fn filled_pods(out: &mut impl Write, preview: &Preview) -> io::Result<()> {
    let Some(pods) = pod_list(preview, Option::is_some) else {
        return Ok(());
    };
    let text = format!("The isolation would fill a pod of {pods}.");
    wrapped(out, RED, &text)
}

/// The filled pods whose share `matches`. `None` if there are none.
fn pod_list(preview: &Preview, matches: fn(&Option<f64>) -> bool) -> Option<String> {
    let mut names = Vec::new();
    for pods in preview.filled_pods.iter().filter(|it| matches(&it.fullest)) {
        let side = if pods.inside { "in" } else { "outside" };
        let name = format!("{} {side} {}", pods.service, preview.zone);
        names.push(match pods.fullest {
            None => name,
            share => format!("{name} ({} of its CPU)", words::share(share)),
        });
    }
    if names.is_empty() {
        return None;
    }
    Some(listed(&names))
}

/// Prints the Services that fail with the zone, and the highest load outside it afterwards.
fn worst_case(out: &mut impl Write, preview: &Preview) -> io::Result<()> {
    let zone = &preview.zone;
    let (confined, others): (Vec<_>, Vec<_>) = preview
        .services
        .iter()
        .partition(|service| service.is_confined());
    let mut parts = Vec::new();
    if !confined.is_empty() {
        let names = listed(
            &confined
                .iter()
                .map(|service| name(service))
                .collect::<Vec<_>>(),
        );
        let count = count(confined.into_iter());
        parts.push(format!(
            "{zone} has every endpoint of {count}, which no isolation can help: {names}."
        ));
    }
    // The Services are sorted by their load outside the zone, so the first one that changes has the highest.
    if let Some(service) = others.iter().find(|service| service.is_helped())
        && let Some(overload) = service.after.overload_outside
    {
        let name = name(service);
        let load = signed(Some(overload));
        parts.push(if words::looks_even(overload) {
            format!("In the Services that change, no endpoint outside {zone} gets more than the average load.")
        } else {
            format!("The busiest endpoint outside {zone} becomes {load}, in {name}.")
        });
    }
    if parts.is_empty() {
        return Ok(());
    }
    wrapped(out, YELLOW, &format!("Worst case: {}", parts.join(" ")))?;
    writeln!(out)
}

/// After a zonal shift, the zone's clients are gone, but its nodes still give it a share of the traffic.
fn reservations(out: &mut impl Write, preview: &Preview) -> io::Result<()> {
    if preview.reservations.is_empty() {
        return Ok(());
    }
    // A Service with two address types gets one command.
    let mut seen = BTreeSet::new();
    let mut all = Vec::new();
    for reservation in &preview.reservations {
        if seen.insert(&reservation.service) {
            all.push(reservation);
        }
    }

    let zone = &preview.zone;
    writeln!(out)?;
    let heading = format!(
        "Pods in other zones stay reserved for the clients in {zone}, in {}. If those clients are gone, these pods are \
         idle and the others carry their load. An isolation does not free them. Deleting the zone's nodes does, or:",
        words::count(all.len(), "Service")
    );
    wrapped(out, YELLOW, &heading)?;
    for reservation in &all {
        let reserved = reservation.reserved_endpoints;
        let ready = reservation.ready_endpoints;
        writeln!(
            out,
            "  {}  # {reserved} of {ready} pods",
            reservation.command
        )?;
    }
    wrapped(out, PLAIN, &format!("When {zone} is back, undo that:"))?;
    for reservation in &all {
        writeln!(out, "  {}", reservation.undo_command)?;
    }
    Ok(())
}

fn listed(names: &[String]) -> String {
    let shown = &names[..names.len().min(MAX_NAMES)];
    shown.join(", ") + &words::and_more(names.len() - shown.len())
}

/// Who borrows from the zone once its isolation ends.
pub(super) fn end(out: &mut impl Write, preview: &Preview) -> io::Result<()> {
    let changed: Vec<_> = preview
        .services
        .iter()
        .filter(|service| service.writes > 0)
        .collect();
    if !changed.is_empty() {
        let zone = &preview.zone;
        let count = count(changed.iter().copied());
        wrapped(
            out,
            BOLD,
            &format!("Ending the isolation of {zone} changes {count}"),
        )?;
        table(out, &changed, "BORROWERS AFTERWARDS", |service| {
            &service.after
        })?;
    }
    writes(out, preview)
}

/// A Service with two address types counts once.
fn count<'a>(services: impl Iterator<Item = &'a Exposure>) -> String {
    let names: BTreeSet<_> = services.map(|service| &service.service).collect();
    words::count(names.len(), "Service")
}

fn table(
    out: &mut impl Write,
    services: &[&Exposure],
    heading: &str,
    shown: fn(&Exposure) -> &Dependence,
) -> io::Result<()> {
    Table::of(services)
        .with(Column::left("NAMESPACE/NAME"), |service| name(service))
        .with(Column::left("INSIDE"), |service| {
            format!("{} of {}", service.ready_inside, service.ready_endpoints)
        })
        .with(Column::left("BUSIEST OUT"), |it| {
            change(it.now.overload_outside, it.after.overload_outside, signed)
        })
        .with(Column::left("BUSIEST IN"), |it| {
            change(it.now.overload_inside, it.after.overload_inside, signed)
        })
        .with(Column::left(heading), |service| borrowers(shown(service)))
        .print(out, UNLIMITED)
}

fn borrowers(dependence: &Dependence) -> String {
    if dependence.borrowers.is_empty() {
        return "-".to_owned();
    }
    let mut parts = Vec::new();
    for borrower in &dependence.borrowers {
        let share = words::share(Some(borrower.share));
        parts.push(format!("{} {share}", borrower.zone));
    }
    words::short_list(&parts)
}

/// Unlike the busiest of all endpoints, the busiest on one side can be below the average.
fn signed(overload: Option<f64>) -> String {
    let shortfall = -overload.unwrap_or_default();
    if words::looks_even(shortfall) {
        return words::busiest(overload);
    }
    // `share` drops the sign.
    format!("-{}", words::share(overload))
}

fn name(exposure: &Exposure) -> String {
    match &*exposure.address_type {
        "IPv4" => exposure.service.clone(),
        other => format!("{} {other}", exposure.service),
    }
}

/// Names the Services for which other zones keep using the zone, grouped by the cause.
fn obstacles(out: &mut impl Write, preview: &Preview) -> io::Result<()> {
    // `worst_case` names the Services that have all their endpoints in the zone.
    let others = || {
        preview
            .services
            .iter()
            .filter(|service| !service.is_confined())
    };
    let mut groups: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for service in others() {
        if let Some(obstacle) = &service.obstacle {
            groups
                .entry(&obstacle.summary)
                .or_default()
                .push(name(service));
        }
    }
    if groups.is_empty() {
        return Ok(());
    }
    let count = count(others().filter(|service| service.obstacle.is_some()));
    writeln!(out)?;
    wrapped(
        out,
        YELLOW,
        &format!("Other zones keep using {} for {count}", preview.zone),
    )?;
    for (summary, names) in &groups {
        let text = format!("{summary}: {}", listed(names));
        paragraph(out, PLAIN, Indent::HANGING, &text)?;
    }
    Ok(())
}

fn writes(out: &mut impl Write, preview: &Preview) -> io::Result<()> {
    if !preview.services.is_empty() || !preview.reservations.is_empty() {
        writeln!(out)?;
    }
    if preview.writes == 0 {
        return writeln!(out, "No slice needs a write.");
    }
    let slices = words::count(preview.writes, "slice");
    let seconds = preview.write_seconds;
    writeln!(out, "zonewise needs about {seconds} s to write {slices}.")
}
