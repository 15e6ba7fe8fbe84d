//! Prints the measured load of a Service beside the planned load, and the steps that follow from it.

use std::io::{self, Write};

use zonewise_hints::words::{busiest, in_percent, share};
use zonewise_load::Silence;
use zonewise_report::{LoadRemedy, MeasuredDetails, ServiceReport, ServiceRow};

use super::safety_net::is_relative;
use super::{BOLD, Column, DIM, Indent, PLAIN, RED, Table, YELLOW, paragraph, width};

pub(in crate::cli) fn measured(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    let indent = Indent::BLOCK;
    if let Some(measured) = &service.row.measured {
        if let Some(details) = &measured.details {
            if is_relative(service) {
                figures(out, details)?;
            }
            let style = if measured.outliers > 0 { YELLOW } else { DIM };
            paragraph(out, style, indent, &details.message)?;
        }
        if is_idle(&service.row) {
            paragraph(out, DIM, indent, "The pods are nearly idle.")?;
        } else if let Some(why) = &measured.why {
            // If the load is known, only the demand that would explain it can be missing.
            let subject = match measured.worst_overload {
                Some(_) => "demand",
                None => "load",
            };
            let text = format!("The {subject} is not measured: {why}.");
            paragraph(out, DIM, indent, &text)?;
        }
        if let Some(hold) = &measured.hold {
            let text = format!("The weights stay: {}.", hold.message);
            paragraph(out, YELLOW, indent, &text)?;
        }
    }
    if service.row.is_overloaded() && service.load_remedies.len() > 1 {
        let text = if service.row.uneven {
            "To even the load, choose one:"
        } else {
            "Against the overload, choose one:"
        };
        paragraph(out, PLAIN, indent, text)?;
    }
    for remedy in &service.load_remedies {
        step(out, remedy)?;
    }
    Ok(())
}

/// Whether the pods were measured, and do too little to compare them.
pub(super) fn is_idle(row: &ServiceRow) -> bool {
    let reason = row.measured.as_ref().and_then(|it| it.reason.as_deref());
    reason == Some(Silence::Idle.as_str())
}

/// Prints one remedy for a measured load, with its result.
fn step(out: &mut impl Write, remedy: &LoadRemedy) -> io::Result<()> {
    // A conditional result holds only if the measured load is the demand of the zones, so only the JSON has it.
    let text = if remedy.conditional || remedy.result.in_zone_share.is_none() {
        remedy.message.clone()
    } else {
        let in_zone = share(remedy.result.in_zone_share);
        let load = busiest(remedy.result.worst_overload);
        format!(
            "{} Result: in zone {in_zone}, busiest {load}, under the measured demand.",
            remedy.message
        )
    };
    paragraph(out, PLAIN, Indent::BULLET, &text)
}

/// Where measured figures come from.
pub(super) fn source(is_one_sample: bool) -> &'static str {
    if is_one_sample {
        "one sample"
    } else {
        "the last window"
    }
}

/// Prints the measured load of the busiest pod, if there is one. `scope` says which pods it is compared with.
pub(in crate::cli) fn headline(
    out: &mut impl Write,
    service: &ServiceReport,
    scope: &str,
) -> io::Result<()> {
    let Some(measured) = &service.row.measured else {
        return Ok(());
    };
    if measured.worst_overload.is_none() {
        return Ok(());
    }
    let source = source(measured.one_sample);
    let load = busiest(measured.worst_overload);
    let text = format!("Measured in {source}: busiest {load}{scope}");
    if !measured.overloaded {
        return paragraph(out, BOLD, Indent::BLOCK, &format!("{text}."));
    }
    let threshold = in_percent(service.threshold);
    let text = format!("{text}, above the threshold of {threshold}%.");
    if service.row.uneven {
        let text = format!("{text} The load is uneven, but every pod has headroom.");
        return paragraph(out, YELLOW, Indent::BLOCK, &text);
    }
    paragraph(out, RED, Indent::BLOCK, &text)
}

/// Prints the planned and the measured figures of each zone. A load of 100% is the average.
fn figures(out: &mut impl Write, details: &MeasuredDetails) -> io::Result<()> {
    let load = |overload: Option<f64>| share(overload.map(|overload| 1.0 + overload));
    Table::of(&details.zones)
        .indented()
        .with(Column::names("zone"), |zone| &zone.name)
        .with(Column::right("planned share"), |zone| {
            share(zone.planned_share)
        })
        .with(Column::right("demand"), |zone| share(zone.share))
        .with(Column::right("planned load"), |zone| {
            load(zone.planned_overload)
        })
        .with(Column::right("measured load"), |zone| {
            load(Some(zone.overload))
        })
        .print(out, width())
}
