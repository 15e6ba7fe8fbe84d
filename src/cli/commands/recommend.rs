//! `zonewise recommend`. `zonewise-report` chooses the actions.

mod caveats;
mod chart_values;
pub(super) mod comparison;
mod kubectl;
mod kustomize;
mod namespaces;
mod next_step;
mod protocols;
pub(super) mod report;
mod savings;
mod to_do;

use std::io::{self, Write};
use std::time::Duration;

use serde::Serialize;
use zonewise_client::prometheus::{self, peaks::Peaks};
use zonewise_client::samples::source::SourceError;
use zonewise_files::Retention;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::words;
use zonewise_report::{Action, Filter, Recommendation, SCHEMA_VERSION, ServiceAction, WhyNoAction};

use crate::cli::flags::bytes::BytesArgs;
use crate::cli::flags::connect::ClusterArgs;
use crate::cli::flags::decisions::RecommendDecisionArgs;
use crate::cli::flags::files::FileArgs;
use crate::cli::flags::given::is_given;
use crate::cli::flags::price::PriceArgs;
use crate::cli::flags::prometheus::PrometheusArgs;
use crate::cli::flags::repeat::Invocation;
use crate::cli::flags::replicas::ReplicaArgs;
use crate::cli::flags::selection::{self, SelectionArgs};
use crate::cli::flags::values;
use crate::cli::reading::view::bytes::ByteStatus;
use crate::cli::reading::view::input::InputReport;
use crate::cli::reading::view::{Request, View};
use crate::cli::render;
use crate::cli::support::{Failure, ignore_closed_pipe, warn};
use crate::survey::metrics::Purpose;

/// Show what zonewise would save, and what to annotate
///
/// Compares the cost and the risks of the cluster as it is, of PreferSameZone on every Service, and of
/// one plan: an annotation for whole Namespaces, and a setting of their own for the Services
/// that it can't reach. A Service gets Overlap, PreferSameZone, the safety net, or nothing. At the
/// measured load and with short connections, the plan fills no pod, wherever the clients are. With
/// --prometheus-url, that load is the week's peak. With that flag or with --bytes-from kubelets,
/// the rows have dollars. If that Prometheus scrapes zonewise, the report also has the saving of the
/// last 30 days.
///
/// A name selects a Service from the plan for its Namespace, and gives its reason in full. With
/// names or a selector, each change is a setting on the Service.
///
/// Reads all namespaces of a cluster, or files, and changes nothing. It needs no installation.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise recommend
  zonewise recommend shop/web
  zonewise recommend --bytes-from kubelets
  zonewise recommend --fail-on actions
  (set -C; zonewise recommend -o kubectl > recommended.sh)
  zonewise recommend -n shop -o kustomize > hints.tmp && mv hints.tmp shop-hints.yaml
  zonewise recommend shop/web -o values
  zonewise recommend --prometheus-url monitoring/prometheus-operated:9090

Exit status:
  0  success
  1  with --fail-on actions, a Service has an action
  2  the cluster or a file can't be read, --fail-on can't judge a Service, there is no such
     Service, -o values finds no change, or the arguments are wrong")]
#[command(mut_arg("names", |it| it.help("Explain the action for these Services; NAMESPACE/NAME replaces -n")))]
#[command(mut_arg("namespace", |it| it.help("Cover only this namespace")))]
#[command(mut_arg("all_namespaces", |it| it.help("Cover all namespaces, which is the default")))]
pub(in crate::cli) struct RecommendArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    files: FileArgs,
    /// How long to wait for the metrics API
    #[arg(long, default_value = "1m", value_parser = values::duration, value_name = "DURATION")]
    #[arg(conflicts_with = "files")]
    metrics_timeout: Duration,
    #[command(flatten)]
    bytes: BytesArgs,
    #[command(flatten)]
    replicas: ReplicaArgs,
    /// Exit with status 1 if this condition holds
    #[arg(long, value_enum, value_name = "CONDITION")]
    fail_on: Option<FailOn>,
    /// Output format
    #[arg(short, long, value_enum, default_value_t)]
    output: RecommendOutput,
    /// With -o kubectl, kustomize or values, omit the changes that the Namespaces' annotation makes
    #[arg(long)]
    own_settings: bool,
    #[command(flatten)]
    prometheus: PrometheusArgs,
    #[command(flatten)]
    price: PriceArgs,
    #[command(flatten)]
    decisions: RecommendDecisionArgs,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
enum RecommendOutput {
    /// One screen: the comparison with PreferSameZone, the largest changes, what to do, and the commands
    #[default]
    Table,
    /// The same with all Services, the names of those at risk, and all caveats
    Wide,
    /// The action and the reason of every Service
    Json,
    /// A file for the transformers of a kustomization
    Kustomize,
    /// A command for each Service, with their undo in comments
    Kubectl,
    /// The change of one Service, as values for its Helm chart
    Values,
}

impl RecommendOutput {
    fn is_for_applying(self) -> bool {
        matches!(self, Self::Kustomize | Self::Kubectl | Self::Values)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum FailOn {
    /// A selected Service has an action
    Actions,
}

/// The JSON output.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Document<'a> {
    schema_version: u32,
    #[serde(flatten)]
    recommendation: &'a Recommendation,
    /// Why Prometheus has given no past saving.
    #[serde(skip_serializing_if = "Option::is_none")]
    past_problem: Option<&'a SourceError>,
    caveats: &'a [String],
    #[serde(skip_serializing_if = "Option::is_none")]
    input: Option<&'a InputReport>,
}

/// What the command has found out.
struct Answer {
    view: View,
    filter: Filter,
    input: Option<InputReport>,
    bytes: Option<ByteStatus>,
    recommendation: Recommendation,
    past_problem: Option<SourceError>,
    invocation: Invocation,
}

impl Answer {
    /// How many Services have no action for this reason.
    fn count(&self, why: WhyNoAction) -> usize {
        let services = self.recommendation.services.iter();
        services.filter(|it| it.why_no_action == Some(why)).count()
    }
}

pub(super) fn run(mut args: RecommendArgs, matches: &clap::ArgMatches) -> Result<(), Failure> {
    let names = args.files.take_names(selection::is_name);
    let invocation = Invocation::read(matches, &names);
    args.selection.add_names(names);
    args.selection.check_no_file()?;
    args.selection.default_to_all_namespaces();
    if args.own_settings && !args.output.is_for_applying() {
        return Err(Failure::usage(
            "--own-settings needs -o kubectl, kustomize or values",
        ));
    }
    let mut answer = crate::cli::support::block_on(answer(&args, invocation))?;
    if args.own_settings {
        answer.recommendation.keep_own_settings();
    }

    if args.output.is_for_applying() {
        // Standard output is the file, so the caveats go to standard error.
        for caveat in caveats::all(&answer) {
            warn(&caveat);
        }
    }
    if args.output == RecommendOutput::Values {
        chart_values::check_one_change(&answer.recommendation)?;
    } else if args.output.is_for_applying() && args.selection.has_names() {
        // The file has no word about these Services, although the user has asked for them.
        let services = answer.recommendation.services.iter();
        for service in services.filter(|it| it.action == Action::None) {
            warn(&caveats::of_refusal(service));
        }
    }
    let out = &mut anstream::stdout().lock();
    print(out, &args, &answer).or_else(ignore_closed_pipe)?;
    if args.fail_on == Some(FailOn::Actions) {
        check_no_actions(&answer)?;
    }
    Ok(())
}

/// A scheduled job must not pass only because it can't see the Services or their load.
fn check_no_actions(answer: &Answer) -> Result<(), Failure> {
    let changed = answer.recommendation.changed();
    let pending: Vec<_> = changed.map(ServiceAction::key).collect();
    if !pending.is_empty() {
        let message = format!("an action is pending for {}", words::short_list(&pending));
        return Err(Failure::failed(message));
    }
    if answer.input.as_ref().is_some_and(|it| !it.complete) {
        return Err(Failure::usage(
            "--fail-on could miss an action, because the input is incomplete; see the warnings above",
        ));
    }
    if answer.view.lacks_settings && !is_given("safety_net") {
        return Err(Failure::usage(
            "--fail-on could miss an action, because the installation's settings are unknown; pass \
             --safety-net or --safety-net=false",
        ));
    }
    let lacks_data = |it: &ServiceAction| it.why_no_action == Some(WhyNoAction::NoData);
    let mut unjudged = answer.recommendation.names(lacks_data);
    let surveyor = &answer.view.surveyor;
    if surveyor.sampling.is_some() {
        unjudged.retain(|service| !has_only_machines(&surveyor.cluster, service));
    }
    if unjudged.is_empty() {
        return Ok(());
    }
    Err(Failure::usage(format!(
        "--fail-on could miss an action, because data is missing for {}; name a Service to see \
         what it lacks",
        words::short_list(&unjudged)
    )))
}

/// Whether the endpoints of the Service are no pods. No sample can ever give it an action.
fn has_only_machines(cluster: &Cluster, service: &str) -> bool {
    let state = cluster.service(service).unwrap_or_default();
    let is_of_machines = |slice: &SliceRecord| {
        slice.malformed_field.is_none() && slice.endpoints.iter().all(|it| it.pod.is_none())
    };
    let mut slices = state.slices.iter().peekable();
    slices.peek().is_some() && slices.all(|slice| is_of_machines(slice))
}

async fn answer(args: &RecommendArgs, mut invocation: Invocation) -> Result<Answer, Failure> {
    // 1. Read the objects, and select the Services.
    let request = Request {
        selection: &args.selection,
        cluster: &args.cluster,
        files: &args.files,
        replicas: &args.replicas,
        prometheus: &args.prometheus,
        decisions: None,
        some_decisions: Some(&args.decisions),
        retention: Retention::Records,
        shows_slices: false,
        needs_nodes: true,
    };
    let mut view = View::read(&request).await?;
    let cluster = view.surveyor.cluster.clone();
    let known = cluster.service_names();
    let filter = args.selection.filter(None, Some(&known))?;
    let input = view.announce_input(&filter);
    args.selection.check_exist(&filter, &known)?;
    // An empty file would undo an earlier one, so a wrong selection must fail. A name is also
    // known if only its slices exist.
    let (known, mut missing): (Vec<_>, Vec<_>) = known
        .into_iter()
        .partition(|name| cluster.service(name).is_some_and(|it| it.service.is_some()));
    if !known.iter().any(|name| filter.selects(&cluster, name)) {
        let message = if known.is_empty() {
            "found no Service at all"
        } else {
            "no Service matches the selection"
        };
        return Err(Failure::usage(message));
    }
    missing.retain(|name| filter.selects(&cluster, name));
    if args.output == RecommendOutput::Kustomize && view.files().is_some() && !missing.is_empty() {
        return Err(Failure::usage(format!(
            "the input has only the slices of {}, so the file could undo an earlier one; add those \
             Services to the input, or remove their slices",
            words::short_list(&missing)
        )));
    }

    // 2. Read the load, the week's peaks, the bytes and the past saving.
    let scope = Recommendation::scope(&cluster, &filter);
    view.sample(&scope, Purpose::Advice, args.metrics_timeout)
        .await;
    view.read_peaks(&scope).await;
    if args.output.is_for_applying()
        && let Some(risk) = risk_of_applying(input.as_ref(), &view.surveyor.peaks)
    {
        return Err(Failure::usage(risk));
    }
    let price = args.price.price_per_gb;
    let source = view.traffic_source();
    let read_history = async {
        if args.output.is_for_applying() {
            return None;
        }
        let source = source?;
        Some(prometheus::savings::read(&source.prometheus, &source.matchers).await)
    };
    let (bytes, history) = tokio::join!(
        view.read_bytes(&args.bytes, price, &mut invocation),
        read_history
    );
    let (history, past_problem) = match history.transpose() {
        Ok(history) => (history, None),
        Err(problem) => (None, Some(problem)),
    };
    view.pick();
    view.surveyor.measure(&scope);

    // 3. Choose the actions.
    let recommendation = Recommendation::with_history(
        &view.surveyor.survey(Some(&view.source())),
        &filter,
        history.as_ref(),
    );
    Ok(Answer {
        view,
        filter,
        input,
        bytes,
        recommendation,
        past_problem,
        invocation,
    })
}

/// Why no script or file may be written, as a lowercase clause.
fn risk_of_applying(input: Option<&InputReport>, peaks: &Peaks) -> Option<String> {
    // An object that the input lacks may be an exclusion, or have a setting that a file must keep.
    if input.is_some_and(|it| !it.complete) {
        let risk = "the changes could miss an exclusion or undo an earlier file, because the input \
                    is incomplete; see the warnings above";
        return Some(risk.to_owned());
    }
    // A day that was not read may have the peak that rules out a change.
    let Peaks::Failed { problem, .. } = peaks else {
        return None;
    };
    Some(format!(
        "the changes could fill pods at the week's peak, because the history can't be read: \
         {problem}"
    ))
}

fn print(out: &mut impl Write, args: &RecommendArgs, answer: &Answer) -> io::Result<()> {
    let recommendation = &answer.recommendation;
    match args.output {
        RecommendOutput::Json => {
            let mut caveats = caveats::all(answer);
            caveats.extend(answer.bytes.iter().flat_map(ByteStatus::caveats));
            render::json(&Document {
                schema_version: SCHEMA_VERSION,
                recommendation,
                past_problem: answer.past_problem.as_ref(),
                caveats: &caveats,
                input: answer.input.as_ref(),
            })
        }
        RecommendOutput::Kubectl => {
            kubectl::print(out, answer, args.cluster.kubeconfig())?;
            protocols::comment(out, answer)
        }
        RecommendOutput::Kustomize => {
            kustomize::print(out, answer)?;
            protocols::comment(out, answer)
        }
        RecommendOutput::Values => chart_values::print(out, answer),
        RecommendOutput::Table | RecommendOutput::Wide => print_report(out, args, answer),
    }
}

fn print_report(out: &mut impl Write, args: &RecommendArgs, answer: &Answer) -> io::Result<()> {
    let recommendation = &answer.recommendation;
    let is_wide = args.output == RecommendOutput::Wide;
    let in_full = is_wide || args.selection.has_names();
    if args.selection.has_names() {
        report::print_in_full(out, recommendation)?;
        report::print_totals(out, recommendation)?;
        savings::print(out, answer, is_wide)?;
    } else {
        comparison::print(out, recommendation, is_wide)?;
        savings::print(out, answer, is_wide)?;
        // What is left to do comes first.
        if recommendation.has_changes() {
            writeln!(out)?;
            report::print_rows(out, recommendation, is_wide)?;
            to_do::print(out, recommendation, is_wide)?;
        } else {
            to_do::print(out, recommendation, is_wide)?;
            writeln!(out)?;
            report::print_rows(out, recommendation, is_wide)?;
        }
    }

    let mut caveats = caveats::deciding(answer);
    if in_full {
        caveats.extend(caveats::of_statements(recommendation));
    }
    // A source can answer without the counters of some pods, and no warning shows that.
    let bytes = answer.bytes.as_ref();
    let lacks_counters = bytes.is_some_and(|it| !it.without_counters.is_empty());
    if lacks_counters || args.bytes.bytes_from.is_some() {
        caveats.extend(caveats::of_missing_bytes(answer));
    }
    report::print_caveats(out, &caveats)?;
    report::print_basis(out, recommendation, bytes, in_full)?;
    render::wrapped(out, render::DIM, caveats::of_dollars(answer))?;
    answer.print_next_step(out, in_full)?;
    if in_full || !recommendation.has_changes() {
        protocols::print(out, answer, in_full)?;
    }
    Ok(())
}
