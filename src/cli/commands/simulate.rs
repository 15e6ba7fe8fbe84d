//! `zonewise simulate`.

mod demand;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use indicatif::{ProgressBar, ProgressStyle};
use serde::Serialize;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::words;
use zonewise_simulator as simulate;
use zonewise_simulator::generate::{MAX_REGIONS, NodeChanges, TraceShape, generate};
use zonewise_simulator::measurements::Measurements;
use zonewise_simulator::svg::ChartLine;
use zonewise_simulator::trace::{self, Trace};
use zonewise_simulator::{Point, ReplayConfig, chart};

use self::demand::DemandArgs;
use crate::cli::flags::controller::SettlingArgs;
use crate::cli::flags::decisions::PlanArgs;
use crate::cli::flags::values;
use crate::cli::render::{self, BOLD, Column, Output, Table};
use crate::cli::support::Failure;

/// Simulate cluster changes and measure their effect on hints
///
/// Replays a trace of pod, node and zone changes through the webhook's decision logic. The trace is generated from a
/// seed or read from a file. Shows how often hints change or turn on and off, the worst overload, threshold violations,
/// and how much traffic stays in its zone and region. If a trace has caller pods, they send the traffic and set the
/// zone weights. It needs no cluster.
///
/// The model of --demand has three zones with CPU 110:100:90, and workloads of 2 to 24 pods. Half of them were scaled down
/// from twice their size, without regard to zones. The load loop runs as in a cluster, with a new sample every 15 s.
/// --connection-minutes delays only the samples: the results count where new connections go at the start of each minute.
///
/// The scenario day adds a daily wave of traffic, autoscalers for 60% of the workloads, two rollouts a day, and four new
/// leaders. Pods warm up, and connections last a minute. The callers of 30% of the Services move twice, 20% have a dead
/// zone for one to three hours, and 5% have a pod with twice the CPU.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise simulate
  zonewise simulate --seed 7 --svg week.svg
  zonewise simulate --seeds 60 -o json | jq '.heuristics[].meanInZoneShare'
  zonewise simulate --seed 7 --write-trace seven.jsonl
  zonewise simulate --trace seven.jsonl --overload-threshold 0.3
  zonewise simulate --regions 2 --heuristic Auto,Overlap
  zonewise simulate --trace examples/callers/ingress.jsonl --ignore-callers
  zonewise simulate --demand callers,cpu --noise 0.2

Exit status:
  0  success, regardless of the results
  2  a trace can't be read, a file can't be written, or the arguments are wrong")]
pub(in crate::cli) struct SimulateArgs {
    /// Seed of the first generated trace
    #[arg(
        long,
        default_value_t = 1,
        allow_negative_numbers = true,
        value_name = "NUMBER"
    )]
    seed: u64,
    /// Number of traces to generate from consecutive seeds; their results are combined
    #[arg(long, default_value_t = 1, value_name = "NUMBER", value_parser = values::up_to::<usize>(100_000), allow_negative_numbers = true)]
    seeds: usize,
    /// Number of events per trace
    #[arg(long, default_value_t = 200, value_name = "NUMBER", value_parser = values::up_to::<usize>(1_000_000), allow_negative_numbers = true)]
    events: usize,
    /// How often nodes and zones change in a generated trace
    #[arg(long, value_enum, default_value_t, value_name = "HOW_MANY")]
    node_changes: NodeChanges,
    /// Minimum and maximum number of pods in a generated trace, such as 2-14
    #[arg(long, default_value = "6-90", value_parser = values::pods, value_name = "MIN-MAX")]
    pods: (usize, usize),
    /// Number of regions in a generated trace; with two or more, each has 1 to 3 zones
    #[arg(long, default_value_t = 1, value_name = "NUMBER", value_parser = values::up_to::<usize>(MAX_REGIONS), allow_negative_numbers = true)]
    regions: usize,
    /// Replay the traces in these files instead of generating traces; - is standard input
    #[arg(long, num_args = 1.., value_delimiter = ',', value_name = "FILE", conflicts_with_all = ["seed", "seeds", "events", "node_changes", "pods", "regions"])]
    trace: Vec<PathBuf>,
    /// Weigh zones by CPU, as without zonewise.dev/callers. The trace's callers still send the traffic and determine
    /// the overload, but violations assume that traffic follows CPU
    #[arg(long)]
    ignore_callers: bool,
    #[command(flatten)]
    settling: SettlingArgs,
    /// Write the traces to this file, for use with --trace
    #[arg(long, value_name = "FILE")]
    write_trace: Option<PathBuf>,
    /// zonewise's heuristics to compare, separated by commas: Auto, Overlap, PreferZone
    #[arg(long, value_delimiter = ',', default_value = "Auto", value_parser = values::heuristic, value_name = "NAME")]
    heuristic: Vec<Heuristic>,
    /// Maximum number of endpoints per slice
    #[arg(long, default_value_t = 100, value_name = "NUMBER", value_parser = values::up_to::<usize>(1000), allow_negative_numbers = true)]
    slice_size: usize,
    /// Write an SVG chart of one trace over time to this file
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    /// Output format
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
    #[command(flatten)]
    demand: DemandArgs,
    #[command(flatten)]
    plans: PlanArgs,
}

impl SimulateArgs {
    fn config(&self) -> ReplayConfig {
        ReplayConfig {
            slice_size: self.slice_size,
            settings: self.plans.settings(),
            options: self.plans.cluster_options(),
            callers_settle: self.settling.callers_settle,
            ignore_callers: self.ignore_callers,
        }
    }
}

/// The JSON output. Keys may be added, but not renamed.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct SimulationReport {
    schema_version: u32,
    traces: usize,
    /// `None` if the first trace has no seed.
    first_seed: Option<u64>,
    slice_size: usize,
    overload_threshold: f64,
    keep_overload: f64,
    keep_in_zone: f64,
    heuristics: Vec<HeuristicReport>,
}

#[derive(Debug, Serialize)]
struct HeuristicReport {
    heuristic: &'static str,
    #[serde(flatten)]
    measurements: Measurements,
    /// Empty without `--svg`.
    #[serde(skip)]
    points: Vec<Point>,
}

pub(super) fn run(args: &SimulateArgs) -> Result<(), Failure> {
    if args.demand.is_set() {
        return demand::run(&args.demand, args.seed, args.config(), args.output);
    }
    check_files(args)?;
    let traces = Traces::of(args)?;
    if args.svg.is_some() && traces.count > 1 {
        return Err(Failure::usage(format!(
            "--svg draws one trace, but there are {}",
            traces.count
        )));
    }
    let report = replay(args, traces)?;
    if let Some(path) = &args.svg {
        let lines: Vec<_> = report
            .heuristics
            .iter()
            .map(|entry| ChartLine {
                name: render::heuristic(entry.heuristic),
                points: &entry.points,
            })
            .collect();
        let chart = chart::draw(&title(&report), &lines);
        write_chart(path, &chart)?;
    }
    let printed = match args.output {
        Output::Table => table(&mut anstream::stdout().lock(), &report),
        Output::Json => render::json(&report),
    };
    printed.or_else(crate::cli::support::ignore_closed_pipe)
}

/// Checks that `--svg` and `--write-trace` name different files. Neither may be `-`, because the results go to standard
/// output.
fn check_files(args: &SimulateArgs) -> Result<(), Failure> {
    let files = [("--svg", &args.svg), ("--write-trace", &args.write_trace)];
    for (flag, path) in files {
        if path.as_ref().is_some_and(|path| path.as_os_str() == "-") {
            return Err(Failure::usage(format!(
                "{flag} needs a file name: the results go to standard output"
            )));
        }
    }
    if args.svg.is_some() && args.svg == args.write_trace {
        return Err(Failure::usage(
            "--svg and --write-trace name the same file: one would overwrite the other",
        ));
    }
    Ok(())
}

/// Many paths can lead to the file of `--trace` or `--write-trace`, so this judges a file by its content.
fn write_chart(path: &Path, chart: &str) -> Result<(), Failure> {
    if path.is_file() && read(path).is_ok() {
        return Err(Failure::usage(format!(
            "the chart would overwrite the trace in {}: give --svg another file",
            path.display()
        )));
    }
    fs::write(path, chart).map_err(write_failure(path))
}

struct Traces {
    count: usize,
    /// Total number of events, without the start events.
    steps: u64,
    iter: Box<dyn Iterator<Item = Trace>>,
}

impl Traces {
    fn of(args: &SimulateArgs) -> Result<Self, Failure> {
        if args.trace.is_empty() {
            let shape = TraceShape {
                events: args.events,
                node_changes: args.node_changes,
                pods: args.pods,
                regions: args.regions,
            };
            // Each trace is generated when it is replayed, so that many seeds need no more memory than one.
            let first = args.seed;
            let seeds = (0..args.seeds as u64).map(move |number| first.wrapping_add(number));
            return Ok(Self {
                count: args.seeds,
                steps: (args.seeds as u64).saturating_mul(args.events as u64),
                iter: Box::new(seeds.map(move |seed| generate(seed, shape))),
            });
        }
        let mut traces = Vec::new();
        for path in &args.trace {
            traces.extend(read(path)?);
        }
        // The first event of a trace is its start, which is not a step.
        let steps_of = |trace: &Trace| trace.events.len() as u64 - 1;
        Ok(Self {
            count: traces.len(),
            steps: traces.iter().map(steps_of).sum(),
            iter: Box::new(traces.into_iter()),
        })
    }
}

fn read(path: &Path) -> Result<Vec<Trace>, Failure> {
    let name = zonewise_files::label(path);
    if path.as_os_str() != zonewise_files::STANDARD_INPUT && path.is_dir() {
        return Err(Failure::usage(format!("{name} is a folder; name a file")));
    }
    let file = zonewise_files::open(path)
        .map_err(|error| Failure::usage(format!("can't read {name}: {error}")))?;
    Ok(trace::read(&name, file)?)
}

fn write_failure(path: &Path) -> impl Fn(io::Error) -> Failure {
    move |error| Failure::usage(format!("can't write {}: {error}", path.display()))
}

/// Replays each trace with each heuristic, and handles `--write-trace`.
fn replay(args: &SimulateArgs, traces: Traces) -> Result<SimulationReport, Failure> {
    let config = args.config();
    let heuristics = args.heuristic.iter().map(|heuristic| HeuristicReport {
        heuristic: heuristic.as_str(),
        measurements: Measurements::default(),
        points: Vec::new(),
    });
    let mut report = SimulationReport {
        schema_version: 1,
        traces: traces.count,
        first_seed: None,
        slice_size: config.slice_size,
        overload_threshold: config.settings.threshold.as_fraction(),
        keep_overload: config.settings.keep.overload,
        keep_in_zone: config.settings.keep.in_zone,
        heuristics: heuristics.collect(),
    };
    let mut file = None;
    if let Some(path) = &args.write_trace {
        let created = File::create(path).map_err(write_failure(path))?;
        file = Some((path, BufWriter::new(created)));
    }
    let progress = progress(traces.steps.saturating_mul(args.heuristic.len() as u64));
    for (index, trace) in traces.iter.enumerate() {
        if index == 0 {
            report.first_seed = trace.header.seed;
        }
        if let Some((path, file)) = &mut file {
            trace::write(file, &trace).map_err(write_failure(path))?;
        }
        for (heuristic, entry) in args.heuristic.iter().zip(&mut report.heuristics) {
            let on_point = |point| {
                progress.inc(1);
                if args.svg.is_some() {
                    entry.points.push(point);
                }
            };
            simulate::replay(
                &trace,
                *heuristic,
                &config,
                &mut entry.measurements,
                on_point,
            );
        }
    }
    progress.finish_and_clear();
    if let Some((path, mut file)) = file {
        file.flush().map_err(write_failure(path))?;
    }
    Ok(report)
}

/// Draws on standard error, and only if that is a terminal.
fn progress(steps: u64) -> ProgressBar {
    let style = ProgressStyle::with_template("{wide_bar} {pos} of {len} events, {eta} left")
        .expect("the template is valid");
    ProgressBar::new(steps).with_style(style)
}

/// Every heuristic sees the same events, so this counts only the events of the first heuristic.
fn events(report: &SimulationReport) -> String {
    count(report.heuristics[0].measurements.total.events, "event")
}

fn count(number: u64, noun: &str) -> String {
    words::count(usize::try_from(number).unwrap_or(usize::MAX), noun)
}

fn title(report: &SimulationReport) -> String {
    let events = events(report);
    match report.first_seed {
        Some(seed) => format!("{events} of seed {seed}"),
        None => format!("{events} of a trace"),
    }
}

fn table(out: &mut impl Write, report: &SimulationReport) -> io::Result<()> {
    let traces = words::count(report.traces, "trace");
    let events = events(report);
    match report.first_seed {
        Some(seed) if report.traces == 1 => writeln!(out, "{traces} of seed {seed}, {events}")?,
        Some(seed) => writeln!(out, "{traces} from seed {seed} on, {events}")?,
        None => writeln!(out, "{traces}, {events}")?,
    }
    let heuristics = &report.heuristics;
    let kinds: BTreeSet<&str> = heuristics
        .iter()
        .flat_map(|entry| entry.measurements.by_event.keys().copied())
        .collect();
    if kinds.is_empty() {
        return writeln!(out, "There are no events to measure.");
    }

    // All columns need the same rows, so one heuristic with unsettled hints adds that row to all.
    let has_unsettled = heuristics
        .iter()
        .any(|entry| entry.measurements.unsettled_states > 0);
    let mut names = Vec::new();
    let mut totals = Vec::new();
    let mut by_event = Vec::new();
    for entry in heuristics {
        let mut column = rows(&entry.measurements);
        if has_unsettled {
            let states = entry.measurements.unsettled_states.to_string();
            column.push(("events whose hints did not settle", states));
        }
        names.push(render::heuristic(entry.heuristic));
        totals.push(column);
        by_event.push(rows_by_event(&entry.measurements, &kinds));
    }

    writeln!(out)?;
    comparison(out, "", &names, &totals)?;
    writeln!(
        out,
        "\n{BOLD}hint changes on existing endpoints, by event{BOLD:#}"
    )?;
    comparison(out, "", &[], &by_event)
}

/// The label and the hint changes of each kind of event, for one heuristic.
fn rows_by_event(measurements: &Measurements, kinds: &BTreeSet<&str>) -> Vec<(String, String)> {
    let mut rows = Vec::new();
    for kind in kinds {
        let counts = measurements.by_event.get(kind).copied().unwrap_or_default();
        let events = count(counts.events, "event");
        let changes = format!("{} in {events}", counts.hint_changes);
        rows.push((format!("  {kind}"), changes));
    }
    rows
}

/// The label and value of each table row, for one heuristic.
fn rows(measurements: &Measurements) -> Vec<(&'static str, String)> {
    let total = measurements.total;
    let toggled = total.hint_changes - total.moved_hints;
    let percent = |share: f64, digits: usize| format!("{:.digits$}%", 100.0 * share);
    let mut rows = vec![
        (
            "hint changes on existing endpoints",
            total.hint_changes.to_string(),
        ),
        ("  from one zone to another", total.moved_hints.to_string()),
        ("  added or removed", toggled.to_string()),
        (
            "events that changed hints",
            measurements.plan_changes.to_string(),
        ),
        ("hints turned on or off", total.flips.to_string()),
        ("events with hints", measurements.hinted_states.to_string()),
        (
            "violations of the guarantee",
            measurements.violations.to_string(),
        ),
        ("worst overload", percent(measurements.worst_overload, 1)),
        ("overload, mean", percent(measurements.mean_overload, 1)),
        (
            "traffic in its zone, mean",
            percent(measurements.mean_in_zone_share, 2),
        ),
        (
            "  without hints",
            percent(measurements.mean_in_zone_share_without_hints, 2),
        ),
    ];
    if let Some(share) = measurements.mean_in_region_share {
        rows.push(("traffic in its region, mean", percent(share, 2)));
    }
    rows.extend([
        (
            "slices written by Kubernetes",
            measurements.controller_writes.to_string(),
        ),
        (
            "slices resubmitted after drift",
            measurements.drift_writes.to_string(),
        ),
    ]);
    rows
}

/// Prints `columns` side by side, below their `names`. Each has the same labels, and a value for each.
fn comparison(
    out: &mut impl Write,
    title: &str,
    names: &[&str],
    columns: &[Vec<(impl AsRef<str>, String)>],
) -> io::Result<()> {
    // The minimum widths below let tables that follow each other line up.
    let rows: Vec<_> = (0..columns[0].len()).collect();
    let mut table = Table::of(&rows)
        .heading_style(BOLD)
        .with(Column::left(title).at_least(38), |row| &columns[0][*row].0);
    for (index, column) in columns.iter().enumerate() {
        let values = Column::right(names.get(index).unwrap_or(&""));
        table = table.with(values.gap(1).at_least(20), |row| &column[*row].1);
    }
    table.print(out, render::UNLIMITED)
}
