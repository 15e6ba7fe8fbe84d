//! Prints reports for an 80-column terminal.

mod service;

use std::collections::BTreeMap;
use std::io::{self, Write};

use anstyle::{AnsiColor, Color, Style};
use serde::Serialize;

use self::service::service;
use zonewise_core::planner::capacity::Measure;
use zonewise_core::report::{CapacityReport, IgnoredNodeReport, Report};
use zonewise_core::words;

const fn colour(colour: AnsiColor) -> Style {
    Style::new().fg_color(Some(Color::Ansi(colour)))
}

/// For errors.
pub(super) const RED: Style = colour(AnsiColor::Red).bold();
/// For success.
pub(super) const GREEN: Style = colour(AnsiColor::Green);
/// For warnings.
pub(super) const YELLOW: Style = colour(AnsiColor::Yellow);
/// For advice and bars.
pub(super) const CYAN: Style = colour(AnsiColor::Cyan);
/// For notes.
pub(super) const DIM: Style = Style::new().dimmed();
/// For headings.
pub(super) const BOLD: Style = Style::new().bold();
pub(super) const PLAIN: Style = Style::new();

#[derive(Debug, Clone, Copy, Default, clap::ValueEnum)]
pub(super) enum Output {
    #[default]
    Table,
    Json,
}

pub(super) fn json(value: &impl Serialize) -> io::Result<()> {
    let mut out = io::stdout().lock();
    serde_json::to_writer_pretty(&mut out, value)?;
    writeln!(out)
}

/// In characters.
const WIDTH: usize = 80;
const INDENT: &str = "  ";

pub(super) fn report(out: &mut impl Write, report: &Report) -> io::Result<()> {
    if report.opted_in_services == 0 && !report.services.is_empty() {
        paragraph(out, YELLOW, ("", ""), NONE_OPTED_IN)?;
        writeln!(out)?;
    }
    capacity(out, &report.capacity)?;
    for report in &report.services {
        writeln!(out)?;
        service(out, report)?;
    }
    Ok(())
}

const NONE_OPTED_IN: &str = "No Service is opted in, so zonewise changes nothing. Below, \"To opt in\" says what a Service would gain; \
                             `zonewise explain -A` shows all.";

/// Prints wrapped text. The first line has the prefix `first`, all others the prefix `rest`.
pub(super) fn paragraph(
    out: &mut impl Write,
    style: Style,
    (first, rest): (&str, &str),
    text: &str,
) -> io::Result<()> {
    let mut indent = first;
    for line in wrap(text, WIDTH - rest.len()) {
        writeln!(out, "{indent}{style}{line}{style:#}")?;
        indent = rest;
    }
    Ok(())
}

/// Wraps at whitespace. A word longer than `width` gets its own line.
fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if length(line) + 1 + length(word) <= width => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

fn length(text: &str) -> usize {
    text.chars().count()
}

/// Shortens a long name by cutting out the middle, because zone names differ at the start or the end.
fn shortened(name: &str, max: usize) -> String {
    let name: Vec<char> = name.chars().collect();
    if name.len() <= max {
        return name.iter().collect();
    }
    let end = max / 2;
    let beginning = name[..max - 1 - end].iter();
    beginning
        .chain(&['…'])
        .chain(&name[name.len() - end..])
        .collect()
}

/// Widths of a table's zone name column and bar column.
struct Columns {
    name: usize,
    bar: usize,
}

impl Columns {
    const MAX_BAR: usize = 16;
    const MIN_BAR: usize = 4;

    /// `others` is the total width of the other columns and their gaps, without the gap before the bar.
    fn new<'a>(names: impl Iterator<Item = &'a str>, others: usize) -> Self {
        let free = WIDTH - INDENT.len() - others;
        let name = names.map(length).max().unwrap_or(0);
        let name = name.clamp("zone".len(), free);
        let bar = (free - name).saturating_sub(GAP.len()).min(Self::MAX_BAR);
        Self {
            name,
            bar: if bar < Self::MIN_BAR { 0 } else { bar },
        }
    }

    fn name(&self, name: &str) -> String {
        format!("{INDENT}{:w$}", shortened(name, self.name), w = self.name)
    }

    /// A gap and a bar, or an empty string if bars don't fit.
    fn bar(&self, fraction: f64) -> String {
        if self.bar == 0 {
            return String::new();
        }
        format!("{GAP}{CYAN}{}{CYAN:#}", bar(fraction, self.bar))
    }

    fn bar_padding(&self) -> String {
        if self.bar == 0 {
            return String::new();
        }
        format!("{GAP}{:w$}", "", w = self.bar)
    }
}

const GAP: &str = "  ";

/// Lists the zones of each region, if there are several regions.
fn regions(out: &mut impl Write, capacity: &CapacityReport) -> io::Result<()> {
    let mut regions: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for zone in &capacity.zones {
        if let Some(region) = &zone.region {
            regions.entry(region).or_default().push(&zone.name);
        }
    }
    regions.iter().try_for_each(|(region, zones)| {
        let text = format!("region {region}: {}", zones.join(", "));
        paragraph(out, PLAIN, (INDENT, "    "), &text)
    })
}

/// Prints the zones' shares, the nodes without zone or CPU, and the ignored nodes.
fn capacity(out: &mut impl Write, capacity: &CapacityReport) -> io::Result<()> {
    const OTHER_COLUMNS_WIDTH: usize = 36;
    let measure = match capacity.measure {
        Measure::Cpu => "allocatable CPU",
        Measure::Nodes => "their nodes",
    };
    writeln!(out, "{BOLD}Zones by {measure}{BOLD:#}")?;
    let names = capacity.zones.iter().map(|zone| &*zone.name);
    let columns = Columns::new(names, OTHER_COLUMNS_WIDTH);
    for zone in &capacity.zones {
        writeln!(
            out,
            "{}{} {:5.1}%  {} on {}",
            columns.name(&zone.name),
            columns.bar(zone.share),
            zone.share * 100.0,
            cores(zone.milli_cpu),
            words::count(zone.nodes as usize, "node"),
        )?;
    }
    regions(out, capacity)?;
    if capacity.frozen {
        let frozen = "capacity is frozen: too many nodes are NotReady at once";
        paragraph(out, YELLOW, (INDENT, INDENT), frozen)?;
    }
    if let Some(message) = &capacity.message {
        paragraph(out, RED, (INDENT, INDENT), message)?;
    } else if !capacity.insufficient_nodes.is_empty() {
        let names: Vec<&str> = capacity
            .insufficient_nodes
            .iter()
            .map(|node| &*node.name)
            .collect();
        let tolerated = format!(
            "without zone or CPU, as --node-info-tolerance allows: {}",
            words::short_list(&names)
        );
        paragraph(out, YELLOW, (INDENT, INDENT), &tolerated)?;
    }
    ignored_nodes(out, &capacity.ignored_nodes)?;
    notes(out, &capacity.notes)
}

fn notes(out: &mut impl Write, notes: &[String]) -> io::Result<()> {
    for note in notes {
        paragraph(out, DIM, (INDENT, INDENT), note)?;
    }
    Ok(())
}

/// Lists the ignored nodes, grouped by reason.
fn ignored_nodes(out: &mut impl Write, nodes: &[IgnoredNodeReport]) -> io::Result<()> {
    const REASONS: [(&str, &str); 4] = [
        ("ControlPlane", "ControlPlane"),
        ("NotSelected", "NotSelected by --capacity-node-selector"),
        ("NotReady", "NotReady"),
        ("Settling", "Settling: new, and still without zone or CPU"),
    ];
    let mut heading = "  Left out: ";
    for (because, label) in REASONS {
        let names: Vec<&str> = nodes
            .iter()
            .filter(|node| node.because == because)
            .map(|node| &*node.name)
            .collect();
        if !names.is_empty() {
            let text = format!("{} ({label})", words::short_list(&names));
            paragraph(out, DIM, (heading, "            "), &text)?;
            heading = "            ";
        }
    }
    Ok(())
}

/// `fraction` is between 0 and 1.
fn bar(fraction: f64, width: usize) -> String {
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        clippy::cast_precision_loss
    )]
    let full = (fraction.clamp(0.0, 1.0) * width as f64).round() as usize;
    format!("{}{}", "█".repeat(full), "·".repeat(width - full))
}

fn cores(milli: u64) -> String {
    let (cores, rest) = (milli / 1000, milli % 1000);
    match (cores, rest) {
        (1, 0) => "1 core".to_owned(),
        (cores, 0) => format!("{cores} cores"),
        (cores, rest) => {
            let decimal = format!("{cores}.{rest:03}");
            format!("{} cores", decimal.trim_end_matches('0'))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_between_words() {
        assert_eq!(wrap("one two three", 8), ["one two", "three"]);
        assert_eq!(wrap("a-long-word b", 4), ["a-long-word", "b"]);
        assert_eq!(wrap("", 4), [""; 0]);
    }

    #[test]
    fn a_long_name_keeps_both_its_ends() {
        assert_eq!(
            shortened("us-east-1-wl1-nyc-wlz-1", 19),
            "us-east-1…nyc-wlz-1"
        );
        assert_eq!(shortened("zone-a", 6), "zone-a");
    }

    #[test]
    fn bars_shrink_for_long_names() {
        let columns = |name: &str| {
            let columns = Columns::new([name].into_iter(), 59);
            (columns.name, columns.bar)
        };
        assert_eq!(columns("zone-a"), (6, 11));
        assert_eq!(columns("europe-west4"), (12, 5));
        assert_eq!(columns("us-east-1-wl1-nyc-wlz-1"), (19, 0));
    }

    #[test]
    fn cores_are_pluralized() {
        assert_eq!(
            [1000, 500, 4000, 3920].map(cores),
            ["1 core", "0.5 cores", "4 cores", "3.92 cores"]
        );
    }
}
