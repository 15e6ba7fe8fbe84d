//! The lines that state the protocol of a Service, each with what it would save.

use std::io::{self, Write};

use zonewise_hints::words;
use zonewise_report::{ProtocolGain, ServiceAction};

use super::Answer;
use crate::cli::render;
use crate::cli::support::shell_line;

const HEADING: &str = "These Services don't show their protocol. If one speaks only HTTP/1.1, \
                       and neither gRPC nor WebSockets, run its line and ask again.";

/// The Services that the report names, unless it is wide.
const MAX_SERVICES: usize = 1;

/// The largest gain comes first.
fn all(answer: &Answer) -> Vec<(&ServiceAction, &ProtocolGain)> {
    let services = answer.recommendation.services.iter();
    let with_gain = services.filter_map(|it| Some((it, it.protocol_gain.as_ref()?)));
    let mut all: Vec<_> = with_gain.collect();
    let size = |(service, gain): &(&ServiceAction, &ProtocolGain)| service.share * gain.in_zone;
    all.sort_by(|one, other| size(other).total_cmp(&size(one)));
    all
}

fn title(service: &ServiceAction, gain: &ProtocolGain) -> String {
    let points = 100.0 * gain.in_zone;
    let text = format!("{} gains up to {points:.0} points in zone", service.key());
    match render::amount(gain.monthly_saving) {
        Some(saving) => format!("{text} ({saving} a month):"),
        None => format!("{text}:"),
    }
}

/// The command, for the cluster that the `answer` is about.
fn command(answer: &Answer, gain: &ProtocolGain) -> String {
    let mut line = gain.command.clone();
    for flag in answer.invocation.kubectl_flags() {
        line = format!("{line} {}", shell_line(&[&flag]));
    }
    line
}

pub(super) fn print(out: &mut impl Write, answer: &Answer, is_wide: bool) -> io::Result<()> {
    let all = all(answer);
    if all.is_empty() {
        return Ok(());
    }
    writeln!(out)?;
    render::wrapped(out, render::BOLD, HEADING)?;
    if let Some(note) = answer.invocation.cluster_note() {
        render::wrapped(out, render::YELLOW, &note)?;
    }
    let limit = if is_wide { usize::MAX } else { MAX_SERVICES };
    for (service, gain) in all.iter().take(limit) {
        render::wrapped(out, render::PLAIN, &title(service, gain))?;
        render::command(out, "  ", &command(answer, gain), render::width())?;
    }
    if all.len() > limit {
        let more = words::count(all.len() - limit, "more Service");
        render::wrapped(out, render::DIM, &format!("-o wide shows {more}."))?;
    }
    Ok(())
}

/// For a script or a file, which must not state what only the user knows.
pub(super) fn comment(out: &mut impl Write, answer: &Answer) -> io::Result<()> {
    let all = all(answer);
    if !all.is_empty() {
        render::comment(out, HEADING)?;
    }
    for (service, gain) in all {
        render::comment(out, &title(service, gain))?;
        render::comment(out, &format!("  {}", command(answer, gain)))?;
    }
    Ok(())
}
