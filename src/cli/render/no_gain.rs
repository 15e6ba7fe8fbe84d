//! Says why Services are not among the gains.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use super::{DIM, Indent, PLAIN, YELLOW, paragraph, wrapped};
use zonewise_core::planner::reason::ReasonName;
use zonewise_core::report::{CapacityReport, Category, ServiceRow};
use zonewise_core::settings::Mode;
use zonewise_core::words;

/// The names of the Services that have a `cause`, for each cause.
fn grouped<'a>(
    rows: &'a [ServiceRow],
    cause: impl Fn(&'a ServiceRow) -> Option<&'a str>,
) -> impl Iterator<Item = (&'a str, String)> {
    let mut groups: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for row in rows.iter().filter(|row| !row.name.is_empty()) {
        if let Some(cause) = cause(row) {
            groups.entry(cause).or_default().insert(row.key());
        }
    }
    let listed = |names| words::short_list(&Vec::from_iter(names));
    groups
        .into_iter()
        .map(move |(cause, names)| (cause, listed(names)))
}

/// Names the Services that a doubt keeps out of the gains, with one paragraph for each kind of doubt.
pub(in crate::cli) fn withheld(out: &mut impl Write, rows: &[ServiceRow]) -> io::Result<()> {
    if rows.iter().all(|row| row.doubt_against_opt_in().is_none()) {
        return Ok(());
    }
    for (summary, names) in grouped(rows, |row| Some(&row.doubt_against_opt_in()?.summary)) {
        wrapped(out, YELLOW, &format!("No advice for {names} ({summary})."))?;
    }
    let text = "`zonewise explain NAMESPACE/NAME` gives the details and the next step.";
    wrapped(out, DIM, text)
}

/// Explains an empty list of gains. It leaves out the Services that [`withheld`] names.
pub(in crate::cli) fn no_gains(
    out: &mut impl Write,
    rows: &[ServiceRow],
    capacity: &CapacityReport,
) -> io::Result<()> {
    let groups = grouped(rows, |row| {
        let is_named = row.doubt_against_opt_in().is_some();
        (!is_named).then(|| cause(row, capacity))
    });
    for (cause, names) in groups {
        paragraph(out, PLAIN, Indent::HANGING, &format!("{names}: {cause}"))?;
    }
    Ok(())
}

fn cause<'a>(row: &'a ServiceRow, capacity: &CapacityReport) -> &'a str {
    let doubt = row.doubts.iter().find(|doubt| doubt.withholds_advice);
    let in_zone = row.after.in_zone_share.map(|it| words::share(Some(it)));
    match (row.category, row.reason_name()) {
        _ if row.mode == Mode::Off => "the mode is Off",
        (Category::Kept, _) => "zonewise can't decide",
        (Category::Ineligible | Category::Excluded, _) => row.category.label(),
        (_, Some(ReasonName::OptedOut)) => "opted out",
        (_, Some(ReasonName::OtherHeuristic)) => "topology-mode names another implementation",
        _ if row.ready_endpoints == 0 => "no endpoint is ready",
        _ if !capacity.usable => "the nodes allow no hints",
        _ if !capacity.isolated_zones.is_empty() => "a zone is isolated",
        _ if row.is_overloaded() || row.lacks_ceiling() => {
            "it has an overload; `zonewise explain NAMESPACE/NAME` shows the ways out"
        }
        _ => match (doubt, in_zone.as_deref()) {
            (Some(doubt), _) => &doubt.summary,
            (_, None) => "the share of traffic in zone is unknown",
            (_, Some("100%")) => "the decision already keeps all traffic in zone",
            _ if row.ready_endpoints == 1 => "one pod serves all zones, whatever the hints",
            _ => "no step keeps more traffic in zone under the ceiling",
        },
    }
}
