//! `zonewise explain`.

mod events;
mod fail_on;
mod live;
mod long_form;
mod needed_help;
mod preview;
mod rewrites;
mod services;
mod show;
mod timeline;

use std::io::{self, Write};
use std::time::Duration;

use zonewise_client::api::PAGE_TIMEOUT;
use zonewise_client::data_plane::Detection;
use zonewise_files::Retention;
use zonewise_load::NetInstallation;
use zonewise_report::{Depth, Filter, ServiceRow, Survey};

use self::fail_on::{Basis, FailOn, Loads};
use self::services::ServiceArgs;
use crate::cli::flags::bytes::BytesArgs;
use crate::cli::flags::connect::ClusterArgs;
use crate::cli::flags::decisions::DecisionArgs;
use crate::cli::flags::files::FileArgs;
use crate::cli::flags::given::is_given;
use crate::cli::flags::price::PriceArgs;
use crate::cli::flags::prometheus::PrometheusArgs;
use crate::cli::flags::repeat::Invocation;
use crate::cli::flags::replicas::ReplicaArgs;
use crate::cli::flags::{selection, values};
use crate::cli::reading::view::data_plane::{self, Interest};
use crate::cli::reading::view::{Request, View};
use crate::cli::render;
use crate::cli::support::{Failure, ignore_closed_pipe, warn};
use crate::survey::metrics::Purpose;

/// Explain the decision for each Service
///
/// Lists each Service with its decision, the traffic that stays in its zone and its busiest endpoint: now, and after the
/// decision. With a name, begins with the verdict, and also shows the zones and the reason. With the pods' metrics, also
/// shows the measured load. Reads a cluster or files, and changes nothing. In a cluster, the settings of the installation
/// are the defaults of the decision flags, except for --mode.
///
/// --safety-net shows which Services with PreferSameZone would have a full pod if one pod were
/// lost, and what the safety net would make of that. It also counts the Services that have headroom
/// for PreferSameZone. With --prometheus-url, it uses the week's peak. It needs no installation.
///
/// explain proposes no settings of its own. To see what to annotate, use zonewise
/// recommend.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise explain -A
  zonewise explain shop/web
  zonewise explain -A --safety-net
  zonewise explain -A --prometheus-url monitoring/prometheus-operated:9090
  kubectl kustomize . | zonewise explain -f - --fail-on invalid
  zonewise explain -A --sort overload
  zonewise explain -A --live
  zonewise explain -A --problems --fail-on strip,kept,drift
  zonewise explain -A -o json | jq '.services[] | select(.decision == \"Strip\") | .message'
  kubectl get nodes,namespaces,services,endpointslices -A -o yaml | zonewise explain -f -

Exit status:
  0  success
  1  a Service meets a condition of --fail-on
  2  the cluster or a file can't be read, --fail-on can't judge a Service or selects none, there is
     no such Service, or the arguments are wrong")]
pub(in crate::cli) struct ExplainArgs {
    #[command(flatten)]
    services: ServiceArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    files: FileArgs,
    /// How long to wait for the metrics API; with --safety-net, the default is 1m. Without an
    /// answer, no load is measured
    #[arg(long, default_value = "5s", value_parser = values::duration, value_name = "DURATION")]
    #[arg(conflicts_with_all = ["files", "live"])]
    metrics_timeout: Duration,
    /// Query a running replica through a port-forward. It answers with its own settings and selectors, so decision flags
    /// do not apply
    #[arg(long, conflicts_with_all = ["files", "PrometheusArgs", "bytes_from", "price_per_gb"])]
    live: bool,
    /// With --live, show only Services that had busy pods or a rescue in the last day
    #[arg(long, conflicts_with = "problems")]
    needed_help: bool,
    #[command(flatten)]
    bytes: BytesArgs,
    #[command(flatten)]
    replicas: ReplicaArgs,
    /// Exit with status 1 if a listed Service meets one of these conditions
    #[arg(long, value_enum, value_delimiter = ',', value_name = "CONDITION,...")]
    fail_on: Vec<FailOn>,
    /// Output format
    #[arg(short, long, value_enum, default_value_t)]
    output: ExplainOutput,
    #[command(flatten)]
    decisions: DecisionArgs,
    #[command(flatten)]
    prometheus: PrometheusArgs,
    #[command(flatten)]
    price: PriceArgs,
    #[arg(skip)]
    invocation: Invocation,
}

#[derive(Debug, Clone, Copy, Default, clap::ValueEnum)]
enum ExplainOutput {
    /// One line for each Service; the long form for named Services
    #[default]
    Table,
    /// The long form of each Service
    Wide,
    /// The full record of each Service
    Json,
    /// The same as json, in YAML
    Yaml,
    /// The EndpointSlices as they would be stored, in YAML
    Slices,
}

impl ExplainArgs {
    /// How much of the objects the output and `--fail-on` need.
    fn retention(&self) -> Retention {
        if self.fail_on.contains(&FailOn::Invalid) {
            Retention::Manifests
        } else if self.is_list() {
            Retention::Rows
        } else {
            Retention::Records
        }
    }

    fn request(&self) -> Request<'_> {
        Request {
            selection: &self.services.selection,
            cluster: &self.cluster,
            files: &self.files,
            replicas: &self.replicas,
            prometheus: &self.prometheus,
            decisions: Some(&self.decisions),
            some_decisions: None,
            retention: self.retention(),
            shows_slices: !self.is_list(),
            needs_nodes: self.asks_for_preview(),
        }
    }

    /// Warns if the data plane ignores the hints of the `rows`, or is unknown.
    fn announce_data_plane(&self, detection: &Detection, rows: impl Iterator<Item = ServiceRow>) {
        let interest = if self.asks_for_preview() {
            Interest::Net
        } else if self.is_text() && !self.is_list() {
            Interest::Remedies
        } else {
            Interest::Figures
        };
        for warning in data_plane::warnings(detection, rows, interest, !self.files.is_empty()) {
            warn(&warning);
        }
    }

    /// Leads from this report to the advice for the same Services, or only for the `named` ones.
    fn point_to_recommend(&self, out: &mut impl Write, named: &[&str]) -> io::Result<()> {
        let mut omitted = vec!["all_namespaces"];
        if self.asks_for_preview() {
            omitted.push("safety_net");
        }
        // With -A, explain ignores -n.
        if self.services.selection.namespace().is_none() {
            omitted.push("namespace");
        }
        if let Some(note) = self.invocation.note() {
            render::wrapped(out, render::DIM, &note)?;
        }
        let command = self.invocation.command("recommend", &omitted, named);
        render::point_to_recommend(out, &command, render::list_width())
    }
}

pub(super) fn run(mut args: ExplainArgs, matches: &clap::ArgMatches) -> Result<(), Failure> {
    // `-f` takes several values, so in `explain -f cluster.yaml web` clap counts the Service as a file.
    let names = args.files.take_names(selection::is_name);
    args.invocation = Invocation::read(matches, &names);
    args.services.selection.add_names(names);
    // The preview has no answer without metrics, so it waits as long as for any other list.
    if is_given("safety_net") && !is_given("metrics_timeout") {
        args.metrics_timeout = PAGE_TIMEOUT;
    }
    // clap would drop a requirement of `--live` beside any flag that conflicts with it.
    if args.needed_help && !args.live {
        return Err(Failure::usage(
            "--needed-help needs what the leader remembers; add --live",
        ));
    }
    args.services.selection.check_no_file()?;
    if args.live {
        crate::cli::support::block_on(live::explain(&args))
    } else {
        crate::cli::support::block_on(explain(&mut args))
    }
}

async fn explain(args: &mut ExplainArgs) -> Result<(), Failure> {
    let mut view = View::read(&args.request()).await?;
    let is_preview = args.asks_for_preview();
    if is_preview {
        // A preview assumes that zonewise runs.
        view.surveyor.installation = NetInstallation::default();
    }

    // 1. Select the Services.
    let known = view.surveyor.cluster.service_names();
    let namespace = view.connection().map(|it| it.namespace.clone());
    let filter = args.services.filter(namespace, Some(&known))?;
    let input = view.announce_input(&filter);
    // Manifests need no Service, even in the namespace of `-n`.
    let are_manifests = view.files().is_some() && args.retention() == Retention::Manifests;
    let selection = &args.services.selection;
    if !are_manifests || !known.is_empty() || selection.has_names() {
        selection.check_exist(&filter, &known)?;
    }

    // 2. Read the load, the week's peaks and the bytes.
    let prints_slices = matches!(args.output, ExplainOutput::Slices);
    let judges_loads = args.fail_on.contains(&FailOn::Overload);
    if is_preview || !prints_slices || judges_loads {
        let purpose = if judges_loads {
            Purpose::Gate
        } else if is_preview {
            Purpose::Preview
        } else {
            Purpose::Report
        };
        view.sample(&filter, purpose, args.metrics_timeout).await;
    }
    // The preview shows neither bytes nor actions.
    let shows_rows = !args.wants_only_preview(&filter);
    let shows_actions = shows_rows
        && !DecisionArgs::is_any_given_beyond_recommend()
        && !prints_slices
        && view.can_recommend(&filter);
    if is_preview || shows_actions {
        view.read_peaks(&filter).await;
    }
    let mut bytes = None;
    if shows_rows {
        let price = args.price.price_per_gb;
        bytes = view
            .read_bytes(&args.bytes, price, &mut args.invocation)
            .await;
    }

    // 3. Decide and print.
    view.pick();
    if shows_actions {
        view.ask_recommend(&filter);
    }
    let mut preview = None;
    if is_preview {
        preview = Some(ExplainArgs::preview(&mut view, &filter));
    }
    view.surveyor.measure(&Filter::default());
    if shows_rows && !shows_actions && !prints_slices {
        view.ask_forecasts(&filter);
    }
    let source = view.source();
    let survey = view.surveyor.survey(Some(&source));
    let selected = filter.services(survey.cluster).into_iter();
    let rows = selected.flat_map(|name| survey.rows(&name, Depth::Decisions));
    args.announce_data_plane(&view.detection, rows);
    // The preview has this caveat itself, and a long form has it in its verdict.
    if args.is_list()
        && !is_preview
        && view.files().is_none()
        && let Some(caveat) = view.unseen_routes()
    {
        warn(&caveat);
    }
    let if_empty = services::empty_message(&filter, &known, input.as_ref());
    let mut basis = Basis {
        input,
        has_samples: survey.sampling.is_some(),
        bytes,
        preview,
        lacks_settings: view.lacks_settings,
        health: view.surveyor.installation.health,
        has_zones: !survey.cluster.capacity().capacity.zones.is_empty(),
        stored_rewrites: survey.cluster.all_rewrites().slices,
        selects_nothing: filter.services(survey.cluster).is_empty(),
        ..Basis::default()
    };
    if let Some(connection) = view.connection()
        && args.services.selection.has_names()
    {
        basis.events = events::read(&connection.client, &filter.services(survey.cluster)).await;
    }
    if judges_loads {
        basis.loads = Loads::of_survey(&survey, &filter);
    }
    if args.fail_on.contains(&FailOn::Invalid) {
        basis.mistakes = view.mistakes(&filter);
    }
    answer(args, &survey, &filter, &if_empty, basis, &view)
}

/// Prints the preview, the report or both, and checks `--fail-on`.
fn answer(
    args: &ExplainArgs,
    survey: &Survey<'_>,
    filter: &Filter,
    if_empty: &str,
    mut basis: Basis,
    view: &View,
) -> Result<(), Failure> {
    let is_alone = args.wants_only_preview(filter);
    if let Some(preview) = &basis.preview {
        let printed = args.show_preview(preview, view, is_alone);
        printed.or_else(ignore_closed_pipe)?;
    }
    if !is_alone {
        return args.show(survey, filter, if_empty, basis);
    }
    if args.fail_on.is_empty() {
        return Ok(());
    }
    let report = survey.list(filter, args.sort(), Depth::Remedies);
    let rows = report.services.iter();
    basis.set_facts(rows.clone());
    basis.add_rows(rows.clone(), &report.totals);
    fail_on::check(&args.fail_on, rows, &basis)
}
