//! `zonewise simulate --demand`.

use std::io::{self, Write};

use clap::builder::RangedU64ValueParser;
use serde::Serialize;
use zonewise_hints::cluster::metadata::annotations::CpuTarget;
use zonewise_hints::words;
use zonewise_simulator::ReplayConfig;
use zonewise_simulator::demand::{Model, Outcome, Scenario, compare, zone_cpu};

use crate::cli::flags::values;
use crate::cli::render::{self, Output};
use crate::cli::support::{Failure, ignore_closed_pipe};

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "True demand")]
pub(super) struct DemandArgs {
    /// Instead of traces, play Overlap Services whose true traffic is known, and compare weights from capacity with
    /// weights from measured load
    #[arg(long, value_enum, value_delimiter = ',', value_name = "SCENARIO", conflicts_with_all = ["seeds", "events", "node_changes", "pods", "regions", "trace", "ignore_callers", "write_trace", "heuristic", "svg"])]
    demand: Vec<Scenario>,
    /// Number of Services
    #[arg(long, default_value_t = 400, requires = "demand", value_name = "NUMBER", value_parser = values::up_to::<usize>(100_000), allow_negative_numbers = true)]
    services: usize,
    /// Number of windows of measured load; with the scenario day, the default is 1440
    #[arg(long, default_value_t = 288, default_value_if("demand", "day", "1440"), requires = "demand", value_name = "NUMBER", value_parser = values::up_to::<usize>(100_000), allow_negative_numbers = true)]
    windows: usize,
    /// Share of an average pod's CPU that does not depend on traffic; in the scenario day, each Service adds up to 0.3
    #[arg(long = "idle", default_value = "0.2", requires = "demand", value_name = "FRACTION", value_parser = values::fraction, allow_negative_numbers = true)]
    background: f64,
    /// How much the pods differ in their CPU for the same traffic, as a standard deviation
    #[arg(long, default_value = "0.05", requires = "demand", value_name = "FRACTION", value_parser = values::fraction, allow_negative_numbers = true)]
    bias: f64,
    /// How much a pod's samples differ for the same traffic, as a standard deviation
    #[arg(long, default_value = "0.1", requires = "demand", value_name = "FRACTION", value_parser = values::fraction, allow_negative_numbers = true)]
    noise: f64,
    /// Minutes that a connection lasts, and so ignores new hints; 1 in the scenario day, otherwise 0
    #[arg(long, requires = "demand", value_name = "NUMBER", value_parser = RangedU64ValueParser::<usize>::new().range(..=100_000), allow_negative_numbers = true)]
    connection_minutes: Option<usize>,
    /// Give the pods a CPU request and an equal limit, of which they usually use this share; without it, their capacity is unknown
    #[arg(long, requires = "demand", value_name = "FRACTION", value_parser = values::share_of_limit, allow_negative_numbers = true)]
    utilization: Option<f64>,
    /// Give every Service this CPU target, as zonewise.dev/target-cpu-utilization does, such as 80%
    #[arg(long, requires = "utilization", value_name = "PERCENT", value_parser = values::cpu_target, allow_negative_numbers = true)]
    target_cpu_utilization: Option<CpuTarget>,
    /// Add each window to the JSON, so that `make simulate-bench` can judge other routers on it
    #[arg(long, hide = true, requires = "demand")]
    list_windows: bool,
}

impl DemandArgs {
    pub(super) fn is_set(&self) -> bool {
        !self.demand.is_empty()
    }
}

/// The JSON output. Keys may be added, but not renamed.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct DemandReport {
    schema_version: u32,
    #[serde(flatten)]
    model: Model,
    zone_cpu: Vec<u32>,
    scenarios: Vec<Comparison>,
}

#[derive(Debug, Serialize)]
struct Comparison {
    scenario: Scenario,
    capacity: Outcome,
    load: Outcome,
}

pub(super) fn run(
    args: &DemandArgs,
    seed: u64,
    mut config: ReplayConfig,
    output: Output,
) -> Result<(), Failure> {
    config.options.cpu_target = args.target_cpu_utilization.unwrap_or_default();
    let model = Model {
        seed,
        services: args.services,
        windows: args.windows,
        background: args.background,
        bias: args.bias,
        noise: args.noise,
        connection_minutes: args.connection_minutes,
        cpu_limit: args.utilization.map(f64::recip),
        lists_windows: args.list_windows,
    };
    let scenarios = args.demand.iter().map(|&scenario| {
        let [capacity, load] = compare(scenario, model, &config);
        Comparison {
            scenario,
            capacity,
            load,
        }
    });
    let report = DemandReport {
        schema_version: 1,
        model,
        zone_cpu: zone_cpu().into(),
        scenarios: scenarios.collect(),
    };
    let printed = match output {
        Output::Table => table(&mut anstream::stdout().lock(), &report),
        Output::Json => render::json(&report),
    };
    printed.or_else(ignore_closed_pipe)
}

fn table(out: &mut impl Write, report: &DemandReport) -> io::Result<()> {
    let model = report.model;
    let background = words::share(Some(model.background));
    let bias = words::share(Some(model.bias));
    let noise = words::share(Some(model.noise));
    writeln!(
        out,
        "{} of seed {}, {}; CPU with {background} idle, {bias} bias and {noise} noise",
        words::count(model.services, "Service"),
        model.seed,
        words::count(model.windows, "window"),
    )?;
    for comparison in &report.scenarios {
        let names = ["weights by capacity", "weights by load"];
        let columns =
            [&comparison.capacity, &comparison.load].map(|outcome| rows(outcome).to_vec());
        writeln!(out)?;
        super::comparison(out, &comparison.scenario.to_string(), &names, &columns)?;
    }
    Ok(())
}

fn rows(outcome: &Outcome) -> [(&'static str, String); 14] {
    let percent = |share: f64| format!("{:.1}%", 100.0 * share);
    let if_known = |share: Option<f64>| match share {
        Some(share) => percent(share),
        None => "-".to_owned(),
    };
    let changes = format!("{:.2}", outcome.mean_plan_changes);
    [
        ("Services above +20% at the end", percent(outcome.above_20)),
        ("  above +35%", percent(outcome.above_35)),
        ("  above +50%", percent(outcome.above_50)),
        ("peak overload", words::busiest(Some(outcome.peak_overload))),
        ("traffic in its zone, mean", percent(outcome.in_zone_share)),
        (
            "  without hints",
            percent(outcome.in_zone_share_without_hints),
        ),
        (
            "traffic into zone-c, mean",
            percent(outcome.share_into_last_zone),
        ),
        ("plan changes of a Service, mean", changes),
        ("  at most", outcome.most_plan_changes.to_string()),
        ("Services held or paused at the end", percent(outcome.held)),
        (
            "traffic into dead pods",
            if_known(outcome.share_into_dead_pods),
        ),
        (
            "windows above +35% after an hour",
            if_known(outcome.windows_above_35),
        ),
        (
            "  above +30% and 10 points worse",
            if_known(outcome.windows_harmed),
        ),
        (
            "in zone then, of any router's limit",
            if_known(outcome.in_zone_of_limit),
        ),
    ]
}
