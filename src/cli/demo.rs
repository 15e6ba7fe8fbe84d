//! `zonewise demo`.

mod burst;
mod comparison;
mod sample_bytes;
mod server;

use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;

use clap::builder::BoolishValueParser;
use jiff::Timestamp;
use json_patch::Patch;
use serde_json::{Value, json};

use self::server::DemoServer;
use super::files::{self, FileArgs};
use super::{Failure, render};
use zonewise_core::cluster::store::{StoreRules, Writer};
use zonewise_core::decide::Verdict;
use zonewise_core::decide::rounds::Rounds;
use zonewise_core::files::{Input, Objects, typed_slice};
use zonewise_core::report::{
    Depth, Filter, Report, Reporter, Savings, ServicePatch, ServiceRow, Sort, SourceObjects,
    TrafficTable, measure_once, slice_name,
};
use zonewise_core::settings::{Mode, Settings};
use zonewise_core::words;
use zonewise_server::file_sync;
use zonewise_server::status::StatusState;

/// Run a demo without a cluster
///
/// Shows a sample cluster, and what its Services would gain. Then opts them in, starts the webhook on loopback, and
/// sends it each EndpointSlice as an API server would. Serves the status page until Ctrl-C.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise demo
  zonewise demo --port 9000
  zonewise demo --once -f cluster.yaml

Exit status:
  0  every response matches its plan
  1  a response differs from its plan
  2  a file can't be read, the server can't start, or the arguments are wrong")]
pub(super) struct DemoArgs {
    /// Exit after the report instead of continuing to serve
    #[arg(long, value_parser = BoolishValueParser::new())]
    once: bool,
    /// Port of the status page on loopback; without it, 8081 or else a free one
    #[arg(long)]
    port: Option<u16>,
    #[command(flatten)]
    files: FileArgs,
}

const SAMPLE: &str = include_str!("../../examples/demo.yaml");

pub(super) fn run(args: &DemoArgs) -> Result<(), Failure> {
    if args.files.is_empty() {
        let input = Input::parse(Path::new("examples/demo.yaml"), SAMPLE)?;
        return super::block_on(run_demo(args, &input));
    }
    let input = args.files.read(None)?;
    super::block_on(run_demo(args, &input))
}

async fn run_demo(args: &DemoArgs, input: &Input) -> Result<(), Failure> {
    // 1. Look at the cluster as it is. Only the sample has bytes.
    let is_sample = args.files.is_empty();
    let traffic = if is_sample {
        Some(sample_bytes::table(&input.objects))
    } else {
        None
    };
    let settings = preview_settings(is_sample);
    let before = report(input, &settings, traffic.as_ref());

    // 2. Opt in those Services of the sample that would gain. A user's files keep their own annotations.
    let mut objects = input.objects.clone();
    if is_sample {
        apply_gains(&mut objects, &before.services);
    }

    // 3. Send each slice to the webhook.
    let mut writer = objects.load(StoreRules::default(), Timestamp::now());
    let page = page_state(input, settings, traffic);
    if is_sample && !args.once {
        burst::play(&input.objects, &page);
    }
    let demo = DemoServer::start(page, &writer, args.port)?;
    let patched = submit_all(&objects, &demo, &mut writer).await?;

    // 4. Print the results.
    let out = &mut anstream::stdout();
    show_cluster(out, &before, is_sample).or_else(super::ignore_closed_pipe)?;
    if is_sample {
        let settings = Settings::default();
        let after = Report::new(&writer.cluster(), &settings, &objects, &Filter::default());
        comparison::show(out, &after.services).or_else(super::ignore_closed_pipe)?;
        if let Some(first) = patched.first() {
            show_patch(out, first).or_else(super::ignore_closed_pipe)?;
        }
    }
    show_proof(out, objects.slices.len(), &demo).or_else(super::ignore_closed_pipe)?;
    if !args.once {
        // The curl example prints a patch, so it prefers a slice that gets one.
        let example = match patched.first() {
            Some(first) => Some(first.slice),
            None => objects.slices.first(),
        };
        let links = links(&demo.page_url(), is_sample);
        demo.wait_for_exit(example, &links).await?;
    }
    Ok(())
}

/// The printed report and the status page both show the unpatched objects. zonewise runs in the sample cluster already.
/// A user's files appear as a new installation in mode Observe would show them.
fn preview_settings(is_sample: bool) -> Settings {
    Settings {
        replica: "demo".to_owned(),
        mode: if is_sample {
            Mode::Active
        } else {
            Mode::Observe
        },
        ..Settings::default()
    }
}

/// Also prints the warnings about the input that the report does not repeat.
fn report(
    input: &Input,
    settings: &Settings,
    traffic: Option<&TrafficTable>,
) -> Report<ServicePatch> {
    let writer = input.objects.load(StoreRules::default(), Timestamp::now());
    let cluster = writer.cluster();
    let loads = measure_once(&cluster, settings, input.sampling.as_ref());
    let reporter = Reporter {
        source: Some(&SourceObjects::of_files(input)),
        loads: &|service| loads.get(service).cloned(),
        traffic,
        ..Reporter::new(&cluster, settings, Depth::Remedies)
    };
    let mut warnings = input.warnings.clone();
    warnings.retain(|warning| !reporter.repeats(warning));
    files::warn(&warnings);
    reporter.patch_list(&Filter::default(), Sort::Problems)
}

/// The state of the status page. It has a cache of its own, which the webhook's patches do not reach.
fn page_state(
    input: &Input,
    settings: Settings,
    traffic: Option<TrafficTable>,
) -> Arc<StatusState> {
    let unpatched = input.objects.load(StoreRules::default(), Timestamp::now());
    let state = StatusState::new(unpatched.cluster(), Arc::new(settings));
    file_sync::measure(&state, input.sampling.as_ref());
    if let Some(traffic) = traffic {
        state.set_sample_traffic(traffic);
    }
    state
}

/// Does what the printed commands do.
fn apply_gains(objects: &mut Objects, patches: &[ServicePatch]) {
    let gains = patches.iter().filter(|patch| patch.row.would_gain());
    for patch in gains {
        let Some(step) = &patch.step else { continue };
        for service in &mut objects.services {
            if service["metadata"]["name"] == *patch.row.name {
                let change = json!({"metadata": {"annotations": step.annotations}});
                json_patch::merge(service, &change);
            }
        }
    }
}

/// A slice as it was, and the webhook's first patch for it.
struct Patched<'a> {
    slice: &'a Value,
    patch: Patch,
}

/// Submits the slices in the order of the plan, because each result depends on the earlier ones. Fails unless they end as
/// planned.
async fn submit_all<'a>(
    objects: &'a Objects,
    demo: &DemoServer,
    writer: &mut Writer,
) -> Result<Vec<Patched<'a>>, Failure> {
    // The webhook treats the files as a complete cluster, so this plan must do the same. Only the printed report
    // accounts for objects that the files lack.
    let settings = Settings::default();
    let plan = Report::new(&writer.cluster(), &settings, objects, &Filter::default());
    let mut patched = Vec::new();
    let mut wrong = Vec::new();
    for service in &plan.services {
        let indexes = service.input_indexes.iter();
        let slices: Vec<&Value> = indexes.map(|index| &objects.slices[*index]).collect();
        let stored = settle(&slices, demo, writer, &mut patched).await?;

        // Only the controller removes stale hints, and the demo has no controller.
        let is_untouched =
            service.row.decision == Verdict::Untouched && service.row.opt_in.is_none();
        let is_applied = service.row.mode == Mode::Active && !is_untouched;
        for ((slice, stored), planned) in slices.into_iter().zip(&stored).zip(&service.stored) {
            // If zonewise does not apply the plan, the slice must come back unchanged.
            let expected = if is_applied { planned } else { slice };
            if stored != expected {
                wrong.push(slice_name(slice));
            }
        }
    }
    if wrong.is_empty() {
        return Ok(patched);
    }
    Err(Failure::failed(format!(
        "the responses for these slices differ from the plan: {}",
        wrong.join(", ")
    )))
}

/// Submits the slices of one Service until they stop changing, and returns them as they are then stored.
async fn settle<'a>(
    slices: &[&'a Value],
    demo: &DemoServer,
    writer: &mut Writer,
    patched: &mut Vec<Patched<'a>>,
) -> Result<Vec<Value>, Failure> {
    let mut all: Vec<Value> = slices.iter().copied().cloned().collect();
    let mut rounds = Rounds::default();
    while rounds
        .needs_another()
        .map_err(|error| Failure::Failed(error.into()))?
    {
        for (stored, slice) in all.iter_mut().zip(slices.iter().copied()) {
            let before = stored.clone();
            let patch = demo.patch_for(stored).await?;
            json_patch::patch(stored, &patch)?;
            // Update the cache as the watch would.
            writer.apply_slice(&typed_slice(stored).unwrap_or_default());
            if *stored == before {
                continue;
            }
            rounds.note_change();
            // Later patches apply to an already patched slice, which the user has not seen.
            if before == *slice {
                patched.push(Patched { slice, patch });
            }
        }
    }
    Ok(all)
}

/// The last lines of the output.
fn links(page: &str, is_sample: bool) -> String {
    let status = format!("Status page: {page}");
    if !is_sample {
        return status;
    }
    let service = burst::SERVICE;
    format!("A burst and the return: {page}#/services/{service}\n{status}")
}

/// Prints the list of Services, and their gains.
fn show_cluster(
    out: &mut impl Write,
    report: &Report<ServicePatch>,
    is_sample: bool,
) -> io::Result<()> {
    let mut rows: Vec<ServiceRow> = report
        .services
        .iter()
        .map(|patch| patch.row.clone())
        .collect();
    if is_sample {
        let text = "A cluster with three equal zones. Its load, weights and bytes are sample data.";
        render::wrapped(out, render::BOLD, text)?;
        // The sample leads with the Services that only zonewise helps.
        rows.sort_by(|a, b| Sort::Gain.compare(a, b));
    } else {
        render::capacity(out, &report.capacity)?;
    }
    writeln!(out)?;
    // The table of gains below shows the bytes. In this table, they would leave too little room for the column WHY.
    let plain: Vec<_> = rows.iter().map(|row| row.with_traffic(None)).collect();
    render::rows(out, &plain, render::width())?;
    render::totals(out, &report.totals, Savings::default(), render::width())?;
    rows.retain(ServiceRow::would_gain);
    if rows.is_empty() {
        return Ok(());
    }
    rows.sort_by(|a, b| Sort::Gain.compare(a, b));
    writeln!(out)?;
    let text = "What would gain, as `zonewise explain -A --gains` shows it:";
    render::wrapped(out, render::BOLD, text)?;
    render::gain_rows(out, &rows, render::Moves::All, render::width())
}

/// Prints one patch as an example.
fn show_patch(out: &mut impl Write, Patched { slice, patch }: &Patched<'_>) -> io::Result<()> {
    writeln!(out)?;
    let text = format!("The webhook's patch for the slice {}:", slice_name(slice));
    render::wrapped(out, render::BOLD, &text)?;
    for operation in json!(patch).as_array().into_iter().flatten() {
        let op = operation["op"].as_str().unwrap_or_default();
        let path = operation["path"].as_str().unwrap_or_default();
        writeln!(out, "  {op} {path} {}", operation["value"])?;
    }
    Ok(())
}

fn show_proof(out: &mut impl Write, slices: usize, demo: &DemoServer) -> io::Result<()> {
    let verb = if slices == 1 { "was" } else { "were" };
    let text = format!(
        "{} {verb} sent to {}, certificate verified, and patched as planned.",
        words::count(slices, "slice"),
        demo.webhook_url()
    );
    writeln!(out)?;
    render::wrapped(out, render::PLAIN, &text)
}
