//! Prints reports for a terminal. All text from the input passes through `words::printable`.

mod data;
pub(super) mod interaction;
mod list;
pub(super) mod measured;
pub(super) mod safety_net;
mod stages;
mod table;
mod totals;
pub(super) mod traffic;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::sync::LazyLock;

use anstyle::{AnsiColor, Color, Style};
use zonewise_hints::decide::Verdict;
use zonewise_hints::planner::capacity::{Exclusion, Measure};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::reason::ReasonName;
use zonewise_hints::settings::Mode;
use zonewise_hints::words;
use zonewise_report::{
    CapacityReport, Category, IgnoredNodeReport, QualityReport, ServiceRow, Totals,
};

pub(super) use self::data::{json, json_line, yaml};
pub(super) use self::list::{list, losses, rows};
pub(super) use self::table::{Cell, Column, Overflow, Table, UNLIMITED};
pub(super) use self::totals::{
    WHEN_COUNTED, bypassed, local_services, stand_in, totals, uncounted, unweighed,
};
pub(super) use self::traffic::{amount, method as traffic_method, without_bytes};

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

/// Prints the one line that leads from a report to the advice. A long command gets its own line.
pub(super) fn point_to_recommend(
    out: &mut impl Write,
    recommend: &str,
    width: usize,
) -> io::Result<()> {
    const TEXT: &str = "For the changes that are safe:";
    let line = words::printable(&format!("{TEXT} {recommend}"));
    if line.chars().count() <= width {
        return writeln!(out, "{line}");
    }
    writeln!(out, "{TEXT}")?;
    command(out, "  ", recommend, width)
}

pub(super) const INDENT: &str = "  ";

/// The prefixes of a paragraph's lines.
#[derive(Clone, Copy)]
pub(super) struct Indent {
    pub first: &'static str,
    pub rest: &'static str,
}

impl Indent {
    const NONE: Self = Self::all("");
    pub(super) const BLOCK: Self = Self::all(INDENT);
    pub(super) const HANGING: Self = Self {
        first: INDENT,
        rest: "    ",
    };
    pub(super) const BULLET: Self = Self {
        first: "  - ",
        rest: "    ",
    };

    pub(super) const fn all(prefix: &'static str) -> Self {
        Self {
            first: prefix,
            rest: prefix,
        }
    }
}

/// `COLUMNS`, or else the width of the terminal; `None` for a pipe and in unit tests.
fn terminal_width() -> Option<usize> {
    const MIN: usize = 40;
    static WIDTH: LazyLock<Option<usize>> = LazyLock::new(|| {
        if let Ok(text) = std::env::var("COLUMNS")
            && let Ok(columns) = text.parse()
            && columns > 0
        {
            return Some(columns);
        }
        let (width, _) = terminal_size::terminal_size_of(io::stdout())?;
        Some(width.0.into())
    });
    if cfg!(test) {
        return None;
    }
    WIDTH.map(|width| width.max(MIN))
}

/// The width for text, in characters.
pub(super) fn width() -> usize {
    terminal_width().unwrap_or(80)
}

/// The width for a list and its totals. In a pipe, their lines do not wrap, so that they can be filtered.
pub(super) fn list_width() -> usize {
    terminal_width().unwrap_or(UNLIMITED)
}

/// Says how many Services of the totals are not among `rows`.
pub(super) fn omitted<'a>(
    out: &mut impl Write,
    totals: &Totals,
    rows: impl Iterator<Item = &'a ServiceRow>,
) -> io::Result<()> {
    // The totals count a Service once, although it has a row for each address type.
    let named = rows.filter(|row| !row.name.is_empty());
    let shown: BTreeSet<_> = named.map(|row| (&row.namespace, &row.name)).collect();
    let more = totals.services.saturating_sub(shown.len());
    if more == 0 {
        return Ok(());
    }
    let more = words::count(more, "more Service");
    wrapped(out, DIM, &format!("… and {more}, counted in the totals."))
}

/// Each text once, in their order, with a short list of the Services that have it.
pub(super) fn by_text<T: Ord, S: AsRef<str>>(
    all: impl IntoIterator<Item = (T, S)>,
) -> impl Iterator<Item = (T, String)> {
    let mut groups: BTreeMap<T, Vec<S>> = BTreeMap::new();
    for (text, service) in all {
        groups.entry(text).or_default().push(service);
    }
    groups
        .into_iter()
        .map(|(text, names)| (text, words::short_list(&names)))
}

/// The values of each key, in the order in which the keys first appear.
pub(super) fn groups<K: PartialEq, V>(all: impl IntoIterator<Item = (K, V)>) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in all {
        match groups.iter_mut().find(|(other, _)| *other == key) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}

pub(super) fn service_name(row: &ServiceRow) -> String {
    if row.name.is_empty() {
        return "(slices of no Service)".to_owned();
    }
    words::printable(&row.key())
}

/// The name of a heuristic for the terminal. Auto is qualified, because Kubernetes has a heuristic of that name too.
pub(super) fn heuristic(name: &str) -> &str {
    if name == Heuristic::Auto.as_str() {
        "zonewise's Auto"
    } else {
        name
    }
}

pub(super) fn decision(row: &ServiceRow) -> &'static str {
    match row.decision {
        Verdict::Hints if row.is_preview() => "Would hint",
        Verdict::Strip if !row.changes => "No hints",
        Verdict::Strip if row.mode != Mode::Active => "Would strip",
        decision => decision.as_str(),
    }
}

pub(super) fn decision_style(row: &ServiceRow) -> Style {
    if row.is_preview() {
        return PLAIN;
    }
    match row.category {
        Category::Hinted => GREEN,
        Category::Stripped | Category::Excluded => YELLOW,
        Category::Kept => CYAN,
        _ => DIM,
    }
}

/// The in-zone share and the busiest endpoint's load, as text.
pub(super) struct Figures {
    pub in_zone: String,
    pub busiest: String,
}

/// Each figure is `33%`, or `33% → 83%` if new hints change it.
pub(super) fn figures(now: QualityReport, after: QualityReport, changes: bool) -> Figures {
    let after = if changes { after } else { now };
    Figures {
        in_zone: change(now.in_zone_share, after.in_zone_share, words::share),
        busiest: change(now.worst_overload, after.worst_overload, words::busiest),
    }
}

/// Two figures with an arrow between them, or one if they read alike.
pub(super) fn change<T>(now: T, after: T, format: fn(T) -> String) -> String {
    let [now, after] = [now, after].map(format);
    if now == after {
        return now;
    }
    format!("{now} → {after}")
}

/// Prints a shell command, with a backslash at each line break.
pub(super) fn command(
    out: &mut impl Write,
    indent: &str,
    command: &str,
    width: usize,
) -> io::Result<()> {
    let words = shell_words(command).into_iter();
    let lines = wrap_words(words, width - indent.len() - INDENT.len() - " \\".len());
    let text = lines.join(&format!(" \\\n{indent}{INDENT}"));
    writeln!(out, "{indent}{CYAN}{text}{CYAN:#}")
}

/// Splits a command at the spaces outside quotes, because a line break inside would change the
/// argument. The words keep their quotes. A flag or a redirection stays with its value.
fn shell_words(command: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut start = 0;
    for (end, _) in command.match_indices(' ') {
        let word = &command[start..end];
        let next = command[end + 1..].split(' ').next().unwrap_or_default();
        let is_flag = |word: &str| word.starts_with('-') && word != "-";
        let takes_next = is_flag(word) && !word.contains([' ', '=']) && !is_flag(next);
        if shlex::split(word).is_some() && !takes_next && word != ">" {
            words.push(word);
            start = end + 1;
        }
    }
    words.push(&command[start..]);
    words
}

/// Prints one line of comment, for YAML or a shell.
pub(super) fn comment(out: &mut impl Write, text: &str) -> io::Result<()> {
    writeln!(out, "# {}", words::printable(text))
}

/// A [`paragraph`] without indentation.
pub(super) fn wrapped(out: &mut impl Write, style: Style, text: &str) -> io::Result<()> {
    lines(out, style, text, width())
}

/// Like [`wrapped`], for another width than that of text.
fn lines(out: &mut impl Write, style: Style, text: &str, width: usize) -> io::Result<()> {
    for line in wrap(text, width) {
        writeln!(out, "{style}{line}{style:#}")?;
    }
    Ok(())
}

/// Prints wrapped text. An empty text prints nothing.
pub(super) fn paragraph(
    out: &mut impl Write,
    style: Style,
    Indent { first, rest }: Indent,
    text: &str,
) -> io::Result<()> {
    let mut indent = first;
    for line in wrap(text, width().saturating_sub(rest.len())) {
        writeln!(out, "{indent}{style}{line}{style:#}")?;
        indent = rest;
    }
    Ok(())
}

/// Wraps at whitespace. A word longer than `width` gets its own line.
fn wrap(text: &str, width: usize) -> Vec<String> {
    wrap_words(text.split_whitespace(), width)
}

fn wrap_words<'a>(all: impl Iterator<Item = &'a str>, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in all.map(words::printable) {
        match lines.last_mut() {
            Some(line) if length(line) + 1 + length(&word) <= width => {
                line.push(' ');
                line.push_str(&word);
            }
            _ => lines.push(word),
        }
    }
    lines
}

pub(super) fn length(text: &str) -> usize {
    text.chars().count()
}

/// Lists the zones of each region, if there are several regions.
fn regions(out: &mut impl Write, capacity: &CapacityReport) -> io::Result<()> {
    let mut regions: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for zone in &capacity.zones {
        if let Some(region) = &zone.region {
            regions.entry(region).or_default().push(&zone.name);
        }
    }
    for (region, zones) in &regions {
        let text = format!("region {region}: {}", zones.join(", "));
        paragraph(out, PLAIN, Indent::HANGING, &text)?;
    }
    Ok(())
}

/// Prints the zones' shares, the nodes without zone or CPU, and the ignored nodes.
pub(super) fn capacity(out: &mut impl Write, capacity: &CapacityReport) -> io::Result<()> {
    // Without the Nodes, there are no zones to show.
    if capacity.is_guessed() || capacity.reason_name() == Some(ReasonName::IncompleteInput) {
        return Ok(());
    }
    let measure = match capacity.measure {
        Measure::Cpu => "allocatable CPU",
        Measure::Nodes => "their nodes",
    };
    writeln!(out, "{BOLD}Zones by {measure}{BOLD:#}")?;
    // The last column has the nodes and their CPU. A narrow terminal shrinks the bars and names before it gets less room than this.
    let details_width = 27;
    Table::of(&capacity.zones)
        .indented()
        .with(Column::names("").at_least("zone".len()), |zone| &zone.name)
        .with(Column::left(""), |zone| Cell::Bar(zone.share))
        .with(Column::right("").gap(1).at_least("100.0%".len()), |zone| {
            exact_share(zone.share)
        })
        .with(Column::left("").at_least(details_width), |zone| {
            let is_cordoned = capacity.cordoned_zones.contains(&zone.name);
            let state = if is_cordoned { ", cordoned" } else { "" };
            let nodes = words::count(zone.nodes as usize, "node");
            format!("{} on {nodes}{state}", cores(zone.milli_cpu))
        })
        .print(out, width())?;
    regions(out, capacity)?;
    node_problems(out, capacity, Indent::BLOCK)?;
    ignored_nodes(out, &capacity.ignored_nodes)
}

/// Prints the findings that affect every Service.
pub(super) fn node_problems(
    out: &mut impl Write,
    capacity: &CapacityReport,
    indent: Indent,
) -> io::Result<()> {
    for zone in &capacity.isolated_zones {
        paragraph(out, YELLOW, indent, &zone.message())?;
    }
    if let Some(problem) = &capacity.invalid_isolation {
        paragraph(out, RED, indent, problem)?;
    }
    if capacity.frozen {
        let frozen = "Capacity is frozen: too many nodes are NotReady at once";
        paragraph(out, YELLOW, indent, frozen)?;
    }
    if !capacity.not_ready_zones.is_empty() {
        let zones = words::short_list(&capacity.not_ready_zones);
        let text = format!("Every node in {zones} is NotReady.");
        paragraph(out, YELLOW, indent, &text)?;
    }
    if let (Some(reason), Some(message)) = (&capacity.reason, &capacity.message) {
        // A warning about the files has already said that they lack the Nodes.
        if capacity.reason_name() != Some(ReasonName::IncompleteInput) {
            paragraph(out, RED, indent, &format!("{reason}: {message}"))?;
        }
    } else if !capacity.insufficient_nodes.is_empty() {
        let nodes = capacity.insufficient_nodes.iter();
        let names: Vec<&str> = nodes.map(|node| &*node.name).collect();
        let tolerated = format!(
            "Nodes without zone or CPU, as --node-info-tolerance allows: {}",
            words::short_list(&names)
        );
        paragraph(out, YELLOW, indent, &tolerated)?;
    }
    notes(out, &capacity.notes, indent)
}

pub(super) fn notes(out: &mut impl Write, notes: &[String], indent: Indent) -> io::Result<()> {
    for note in notes {
        paragraph(out, DIM, indent, note)?;
    }
    Ok(())
}

/// Lists the ignored nodes, grouped by reason.
pub(super) fn ignored_nodes(out: &mut impl Write, nodes: &[IgnoredNodeReport]) -> io::Result<()> {
    let mut indent = Indent {
        first: "  Left out: ",
        rest: "            ",
    };
    for exclusion in Exclusion::ALL {
        let code = exclusion.as_str();
        let excluded = nodes.iter().filter(|node| node.because == code);
        let names: Vec<&str> = excluded.map(|node| &*node.name).collect();
        if names.is_empty() {
            continue;
        }
        let detail = match exclusion {
            Exclusion::NotSelected => " by --capacity-node-selector",
            Exclusion::Settling => ": new, and still without zone or CPU",
            Exclusion::ControlPlane | Exclusion::NotReady | Exclusion::Windows => "",
        };
        let text = format!("{} ({code}{detail})", words::short_list(&names));
        paragraph(out, DIM, indent, &text)?;
        indent.first = indent.rest;
    }
    Ok(())
}

/// As in `33.3%`.
pub(super) fn exact_share(fraction: f64) -> String {
    format!("{:.1}%", words::in_percent(fraction))
}

fn cores(milli: u64) -> String {
    match (milli / 1000, milli % 1000) {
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
    fn cores_are_pluralized() {
        assert_eq!(
            [1000, 500, 4000, 3920].map(cores),
            ["1 core", "0.5 cores", "4 cores", "3.92 cores"]
        );
    }
}
