//! Prints what the safety net does for one Service, and for a list of them.

use std::io::{self, Write};

use zonewise_hints::words::{busiest, share};
use zonewise_report::{NetReport, NetReports, NetState, ServiceReport, ServiceRow};

use super::{BOLD, Indent, PLAIN, RED, YELLOW, lines, list_width, paragraph};

/// Whether the long form compares loads with the average pod. Beside a share of the pods' CPU
/// capacity, 117% of the average would read as a full pod.
pub(in crate::cli) fn is_relative(service: &ServiceReport) -> bool {
    service
        .row
        .safety_net
        .as_deref()
        .is_none_or(|net| net.fullest.is_none())
}

/// Prints the state and the fullest pod. They take the place of the threshold, which the net does
/// not promise.
pub(in crate::cli) fn state(
    out: &mut impl Write,
    row: &ServiceRow,
    net: &NetReport,
) -> io::Result<()> {
    let state: &str = net.state.into();
    let mut heading = format!("Safety net: {state}");
    if net.state == NetState::Borrowing
        && let Some(since) = net.borrowing.as_ref().and_then(|it| it.since.as_ref())
    {
        heading = format!("{heading} since {since}");
    }
    let style = if net.state == NetState::Unprotected {
        YELLOW
    } else {
        BOLD
    };
    paragraph(
        out,
        style,
        Indent::BLOCK,
        &format!("{heading}. {}", net.message),
    )?;
    if let Some(remedy) = &net.remedy {
        paragraph(out, PLAIN, Indent::BLOCK, &format!("Fix: {remedy}."))?;
    }

    let load = if let Some(sidecar) = &net.sidecar
        && net.fullest.is_some()
    {
        format!(
            "In the fullest pod, the container {sidecar} uses {} of its CPU capacity.",
            share(net.fullest)
        )
    } else if net.fullest.is_some() {
        format!(
            "The fullest pod uses {} of its CPU capacity.",
            share(net.fullest)
        )
    } else if row.measured_overload().is_some() {
        let load = busiest(row.measured_overload());
        format!("The pods' CPU capacity is unknown. Measured against the average: busiest {load}.")
    } else {
        return Ok(());
    };
    if row.is_overloaded() {
        return paragraph(out, RED, Indent::BLOCK, &format!("Overloaded. {load}"));
    }
    paragraph(out, BOLD, Indent::BLOCK, &load)
}

/// Prints the counts, and the remedy for the first unprotected Service.
pub(super) fn counts(out: &mut impl Write, nets: &NetReports) -> io::Result<()> {
    let Some(counts) = nets.counts() else {
        return Ok(());
    };
    let text = format!("Of these, under the safety net: {counts}");
    lines(out, BOLD, &text, list_width())?;
    if let Some((service, net)) = nets.in_state(NetState::Unprotected).next()
        && let Some(remedy) = &net.remedy
    {
        let text = format!("{service} is unprotected. {} Fix: {remedy}.", net.message);
        lines(out, YELLOW, &text, list_width())?;
    }
    Ok(())
}
