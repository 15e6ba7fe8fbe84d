//! Says why Services are not among the gains.

use std::collections::BTreeSet;
use std::io::{self, Write};

use zonewise_hints::planner::reason::ReasonName;
use zonewise_hints::settings::Mode;
use zonewise_hints::words;
use zonewise_report::{CapacityReport, Category, ServiceRow};

use crate::cli::render::{DIM, Indent, PLAIN, YELLOW, by_text, paragraph, wrapped};

/// The row of slices without a Service has no name.
fn named(rows: &[ServiceRow]) -> impl Iterator<Item = &ServiceRow> {
    rows.iter().filter(|row| !row.name.is_empty())
}

/// Names the Services that a caveat keeps out of the gains, with one paragraph for each kind of caveat.
pub(super) fn withheld(out: &mut impl Write, rows: &[ServiceRow]) -> io::Result<()> {
    if rows.iter().all(|row| row.doubt_against_opt_in().is_none()) {
        return Ok(());
    }
    let caveats =
        named(rows).filter_map(|row| Some((&*row.doubt_against_opt_in()?.summary, row.key())));
    for (summary, names) in by_text(caveats.collect::<BTreeSet<_>>()) {
        wrapped(out, YELLOW, &format!("No advice for {names} ({summary})."))?;
    }
    let text = "`zonewise explain NAMESPACE/NAME` gives the details and the next step.";
    wrapped(out, DIM, text)
}

/// Explains an empty list of gains. It leaves out the Services that [`withheld`] names.
pub(super) fn no_gains(
    out: &mut impl Write,
    rows: &[ServiceRow],
    capacity: &CapacityReport,
) -> io::Result<()> {
    let rows = named(rows).filter(|row| row.doubt_against_opt_in().is_none());
    let causes: BTreeSet<_> = rows.map(|row| (cause(row, capacity), row.key())).collect();
    for (cause, names) in by_text(causes) {
        paragraph(out, PLAIN, Indent::HANGING, &format!("{names}: {cause}"))?;
    }
    Ok(())
}

/// Why a Service does not gain. If several causes apply, it names the first.
fn cause<'a>(row: &'a ServiceRow, capacity: &CapacityReport) -> &'a str {
    let reason = row.reason_name();
    let in_zone = row.after.in_zone_share;
    if row.mode == Mode::Off {
        "the mode is Off"
    } else if row.category == Category::Kept {
        "zonewise can't decide"
    } else if matches!(row.category, Category::Ineligible | Category::Excluded) {
        row.category.label()
    } else if reason == Some(ReasonName::OptedOut) {
        "opted out"
    } else if reason == Some(ReasonName::OtherHeuristic) {
        "topology-mode names another implementation"
    } else if let Some(fault) = row.fault {
        fault.brief()
    } else if row.ready_endpoints == 0 {
        "no port has a ready endpoint"
    } else if !capacity.usable {
        "the nodes allow no hints"
    } else if !capacity.isolated_zones.is_empty() {
        "a zone is isolated"
    } else if row.uneven {
        "its load is uneven; `zonewise explain NAMESPACE/NAME` shows the ways out"
    } else if row.is_overloaded() || row.lacks_ceiling() {
        "it has an overload; `zonewise explain NAMESPACE/NAME` shows the ways out"
    } else if let Some(caveat) = row.doubts.iter().find(|caveat| caveat.withholds_advice) {
        &caveat.summary
    } else if let Some(caveat) = row.one_more_pod() {
        &caveat.summary
    } else if in_zone.is_none() {
        "the share of traffic in zone is unknown"
    } else if in_zone.is_some_and(words::looks_complete) {
        "the decision already keeps all traffic in zone"
    } else if row.ready_endpoints == 1 {
        "one pod serves all zones, whatever the hints"
    } else if row.after == row.without_hints
        && let Some(caveat) = row.ignored_hints_caveat()
    {
        &caveat.summary
    } else if row.category == Category::Stripped {
        // It names what would give the Service hints, such as one more pod.
        &row.why
    } else {
        "no change keeps more traffic in zone under the ceiling"
    }
}
