//! `zonewise demo`.

mod burst;
mod by_cpu;
mod comparison;
mod demand;
mod overload;
mod recommendation;
mod rescue;
mod sample;
mod sample_bytes;
mod server;

use std::io::{self, Write};
use std::sync::Arc;

use clap::builder::BoolishValueParser;
use jiff::Timestamp;
use json_patch::Patch;
use serde_json::{Value, json};
use zonewise_client::data_plane::Detection;
use zonewise_files::{Input, Objects, typed_slice};
use zonewise_hints::cluster::facts::data_plane::DataPlane;
use zonewise_hints::cluster::store::{Cluster, Writer};
use zonewise_hints::decide::Verdict;
use zonewise_hints::decide::repair::rounds::Rounds;
use zonewise_hints::settings::{Mode, Settings};
use zonewise_hints::words;
use zonewise_report::{
    Depth, Filter, NetReports, Recommendation, Report, Savings, ServiceRow, Sort, SourceObjects,
    slice_name, uneven_services,
};
use zonewise_server::file_sync;
use zonewise_server::status::StatusState;

use self::by_cpu::ByCpu;
use self::rescue::Rescue;
use self::server::DemoServer;
use crate::cli::flags::decisions::DecisionArgs;
use crate::cli::flags::files::{self, FileArgs};
use crate::cli::reading::view::data_plane::{self, Interest};
use crate::cli::render;
use crate::cli::support::{Failure, warn};
use crate::survey::Surveyor;

/// Run a demo without a cluster
///
/// Starts the webhook on loopback, and calls it as an API server would. A sample Service with PreferSameZone loses a pod, and
/// the safety net helps it. Another gets hints from the zones' CPU, and is then stripped. With -f, sends each EndpointSlice
/// of the files instead. Serves /metrics, /healthz and the status page until Ctrl-C.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise demo
  zonewise demo --port 9000
  zonewise demo --once -f cluster.yaml

Exit status:
  0  every response matches its plan
  1  a response differs from its plan
  2  a file can't be read, the server can't start, or the arguments are wrong")]
pub(in crate::cli) struct DemoArgs {
    /// Exit after the report instead of continuing to serve
    #[arg(long, value_parser = BoolishValueParser::new())]
    once: bool,
    /// Port of the status page on loopback; without it, 8081 or else a free one
    #[arg(long)]
    port: Option<u16>,
    #[command(flatten)]
    files: FileArgs,
}

pub(super) fn run(args: &DemoArgs) -> Result<(), Failure> {
    if args.files.is_empty() {
        return crate::cli::support::block_on(play_sample(args));
    }
    crate::cli::support::block_on(play_files(args, args.files.read()?))
}

/// zonewise runs in the sample cluster, so the page shows the webhook's own cache.
async fn play_sample(args: &DemoArgs) -> Result<(), Failure> {
    // 1. Send the example reviews, and lose a pod.
    let by_cpu = ByCpu::play().await?;
    let before = sample::read(&[])?;
    let rescue = Rescue::play(&before).await?;

    // 2. Serve the cluster as it is then, and check the webhook's answer for every slice.
    let after = rescue.aftermath()?;
    let mut writer = sample::load(&after.objects);
    let settings = Arc::new(settings(Mode::Active));
    let traffic = sample_bytes::table(&after.objects);
    let page = StatusState::new(writer.cluster(), settings);
    // The samples of the file then replace the made-up ones as the present.
    overload::play(&after.objects, &writer.cluster(), &page);
    file_sync::measure(&page, after.proxied.clone(), after.sampling.as_ref());
    page.set_sample_traffic(traffic);
    if !args.once {
        rescue.record(&mut writer, &page);
        burst::play(&before.objects, &page);
    }
    let demo = DemoServer::start(page, &writer, args.port)?;
    submit_all(&after.objects, &demo, &mut writer).await?;

    // 3. Print the results.
    let print = |out: &mut anstream::Stdout| {
        rescue.show(out)?;
        by_cpu.show(out)?;
        show_proof(out, after.objects.slices.len(), &demo)?;
        writeln!(out)?;
        recommendation::show(out, &before)
    };
    print(&mut anstream::stdout()).or_else(crate::cli::support::ignore_closed_pipe)?;
    if args.once {
        return Ok(());
    }
    let url = demo.page_url();
    let links = format!(
        "The page shows the sample later, with the net on and the pod lost. It counts\n\
         each Service by made-up bytes, not by CPU use, so its totals differ.\n\
         The rescue: {url}#/services/{}\nA burst and the return: {url}#/services/{}\nStatus page: {url}",
        rescue::SERVICE,
        burst::SERVICE
    );
    demo.wait_for_exit(Some(&rescue.sent), &links).await
}

/// A user's files appear as a new installation in mode Observe would show them. So the report and
/// the page have a cache of their own, which the webhook's patches do not reach.
async fn play_files(args: &DemoArgs, mut input: Input) -> Result<(), Failure> {
    let (detection, _) = Detection::of_files(&mut input).await;
    let objects = &input.objects;
    let of_chart = DecisionArgs::of_chart();
    let load = || {
        let mut writer = Writer::with_options(of_chart.cluster_options());
        objects.apply(&mut writer, Timestamp::now());
        writer
    };
    let unpatched = load().cluster();
    let settings = Arc::new(Settings {
        weights_from: of_chart.settings().weights_from,
        ..settings(Mode::Observe)
    });
    let report = report(&input, &unpatched, &settings, detection.data_plane());
    let rows = report.services.iter().cloned();
    for warning in data_plane::warnings(&detection, rows, Interest::Figures, true) {
        warn(&warning);
    }
    let page = StatusState::new(unpatched, settings);
    file_sync::measure(&page, input.proxied.clone(), input.sampling.as_ref());
    file_sync::set_data_plane(&page, detection.data_plane());
    page.set_input_warnings(&input.warnings);

    let mut writer = load();
    let demo = DemoServer::start(page, &writer, args.port)?;
    let patched = submit_all(objects, &demo, &mut writer).await?;

    let print = |out: &mut anstream::Stdout| {
        render::capacity(out, &report.capacity)?;
        writeln!(out)?;
        show_services(out, &report)?;
        writeln!(out)?;
        let text = "The report shows what zonewise would do, as in mode Observe. To check it, a \
                    webhook in mode Active got copies of the slices.";
        render::wrapped(out, render::PLAIN, text)?;
        show_proof(out, objects.slices.len(), &demo)
    };
    print(&mut anstream::stdout()).or_else(crate::cli::support::ignore_closed_pipe)?;
    if args.once {
        return Ok(());
    }
    // The curl example prints a patch, so it prefers a slice that gets one.
    let example = patched.first().copied().or(objects.slices.first());
    let link = format!("Status page: {}", demo.page_url());
    demo.wait_for_exit(example, &link).await
}

fn settings(mode: Mode) -> Settings {
    Settings {
        replica: "demo".to_owned(),
        mode,
        ..Settings::default()
    }
}

/// Also prints the warnings about the input that the report does not repeat.
fn report(
    input: &Input,
    cluster: &Arc<Cluster>,
    settings: &Settings,
    data_plane: DataPlane,
) -> Report<ServiceRow> {
    let mut surveyor = Surveyor::new(cluster.clone(), settings.clone(), data_plane);
    surveyor.measure_files(input.sampling.as_ref());
    // `ask` knows no data plane, so its actions would not suit any other than the usual one.
    if input.sampling.is_some() && data_plane == DataPlane::default() {
        surveyor.recommended = Some(recommendation::ask(input, Recommendation::for_reports));
    }
    let source = SourceObjects::of_files(input);
    let survey = surveyor.survey(Some(&source));
    let mut warnings = input.warnings.clone();
    warnings.retain(|warning| !survey.repeats(warning));
    files::warn(&warnings);
    survey.list(&Filter::default(), Sort::Problems, Depth::Remedies)
}

/// Submits the slices in the order of the plan, because each result depends on the earlier ones. Fails unless they end as
/// planned. Returns those that got a patch.
async fn submit_all<'a>(
    objects: &'a Objects,
    demo: &DemoServer,
    writer: &mut Writer,
) -> Result<Vec<&'a Value>, Failure> {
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
            if !comparison::is_as_planned(stored, expected) {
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
    patched: &mut Vec<&'a Value>,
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
                patched.push(slice);
            }
        }
    }
    Ok(all)
}

fn show_services(out: &mut impl Write, report: &Report<ServiceRow>) -> io::Result<()> {
    let rows = &report.services;
    let width = render::width();
    render::rows(out, rows, &NetReports::of(rows), width)?;
    let uneven = uneven_services(rows).len();
    render::totals(out, &report.totals, uneven, Savings::default(), width)?;
    render::point_to_recommend(out, "zonewise recommend -f FILE", width)
}

fn show_proof(out: &mut impl Write, slices: usize, demo: &DemoServer) -> io::Result<()> {
    let verb = if slices == 1 { "was" } else { "were" };
    let text = format!(
        "{} {verb} sent to {} and answered as planned.",
        words::count(slices, "slice"),
        demo.webhook_url()
    );
    render::wrapped(out, render::PLAIN, &text)?;
    let url = demo.metrics_url();
    let text = format!("Also served: {url}metrics and {url}healthz");
    render::wrapped(out, render::PLAIN, &text)
}

/// Prints one operation on each line.
fn show_patch(out: &mut impl Write, title: &str, patch: &Patch) -> io::Result<()> {
    render::wrapped(out, render::PLAIN, title)?;
    for operation in json!(patch).as_array().into_iter().flatten() {
        let op = operation["op"].as_str().unwrap_or_default();
        let pointer = operation["path"].as_str().unwrap_or_default();
        match operation.get("value") {
            Some(value) => writeln!(out, "  {op} {pointer} {value}")?,
            None => writeln!(out, "  {op} {pointer}")?,
        }
    }
    Ok(())
}
