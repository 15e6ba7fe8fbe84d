//! Prints where a Service's pods should run, and the steps that move them.

use std::io::{self, Write};

use zonewise_hints::words::{printable, sentence};
use zonewise_report::ServiceReport;

use crate::cli::render::safety_net::is_relative;
use crate::cli::render::{BOLD, CYAN, Indent, PLAIN, figures, paragraph, traffic};

/// How a step against a load above the threshold begins.
pub(super) fn goal(service: &ServiceReport) -> &'static str {
    if service.row.uneven {
        "To even the load,"
    } else {
        "To end the overload,"
    }
}

pub(super) fn placement(out: &mut impl Write, service: &ServiceReport) -> io::Result<()> {
    if let Some(placement) = &service.row.placement {
        let text = sentence(&placement.summary);
        paragraph(out, BOLD, Indent::BLOCK, &text)?;
    } else if service.row.lacks_ceiling() && !service.placement_steps.is_empty() {
        let text = format!("{} move pods. These results are planned:", goal(service));
        paragraph(out, PLAIN, Indent::BLOCK, &text)?;
    }
    for step in &service.placement_steps {
        let result = if is_relative(service) {
            traffic::change(&service.row, step.result, "")
        } else {
            let in_zone = figures(service.row.now, step.result, true).in_zone;
            format!("in zone {in_zone}")
        };
        let text = format!("{} Result: {result}.", step.message);
        paragraph(out, PLAIN, Indent::BULLET, &text)?;
        for line in step.snippet.iter().flat_map(|snippet| snippet.lines()) {
            let line = printable(line);
            writeln!(out, "      {CYAN}{line}{CYAN:#}")?;
        }
    }
    Ok(())
}
