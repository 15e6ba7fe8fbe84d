//! `zonewise explain`.

mod bytes;
mod data_plane;
mod fail_on;
mod gains;
mod input;
mod invalid;
mod listing;
mod live;
mod needed_help;
mod offer;
mod patch;
mod preview;
mod refusals;
mod repeat;
mod rewrites;
mod routes;
mod services;
mod show;

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use self::fail_on::{Basis, FailOn};
use self::input::InputReport;
use self::listing::Listing;
use self::offer::Offer;
use self::preview::{Candidates, Platform};
use self::refusals::Refusals;
use self::repeat::Invocation;
use self::rewrites::ClusterRewrites;
use self::services::ServiceArgs;
use super::connect::{ApiConnection, ClusterArgs};
use super::decisions::DecisionArgs;
use super::files::FileArgs;
use super::installed::{Discovery, is_given};
use super::price::PriceArgs;
use super::prometheus::{PrometheusArgs, Sources};
use super::replicas::ReplicaArgs;
use super::{Failure, values};
use crate::check::data_plane::Detection;
use crate::survey::{Context, Surveyor, metrics};
use zonewise_client::api::PAGE_TIMEOUT;
use zonewise_client::samples::metrics_api::MetricsApi;
use zonewise_client::samples::source::{SampleSource, SourceError};
use zonewise_client::webhook_configuration::scope::Scope;
use zonewise_core::cluster::rewrites::Rewrites;
use zonewise_core::cluster::sampling::SteadySlice;
use zonewise_core::cluster::signs::ProxiedServices;
use zonewise_core::cluster::store::{Cluster, Writer};
use zonewise_core::files::{Input, Objects, Retention};
use zonewise_core::internal::{NetInstallation, NetReports, Survey, has_routes};
use zonewise_core::report::{Depth, Filter, SourceObjects};
use zonewise_core::settings::Settings;

/// Explain the decision for each Service
///
/// Lists each Service with its decision, the traffic that stays in its zone and its busiest endpoint: now, and after the
/// decision. With a name, also shows the zones, the reason and what to do. With the pods' metrics, also
/// shows the measured load. Reads a cluster or files, and changes nothing. In a cluster, the settings of the installation
/// are the defaults of the decision flags, except for --mode.
///
/// --safety-net shows which Services with PreferSameZone would have a full pod if one pod were
/// lost, and what the safety net would make of that. It also lists the Services that have room for
/// PreferSameZone, and with -o patch sets it for them. With --prometheus-url, it judges the week's
/// peak. It needs no installation.
///
/// With --gains or names, -o patch writes the wanted annotations for Kustomize. The file has each
/// gain, and repeats the opt-ins that the selected Services have already, so it can replace an
/// earlier file. An uncertain gain, or a change that keeps less traffic in its zone, is included
/// only if you name the Service. If the file removes an annotation, remove it from your manifest
/// too.
///
/// Kustomize refuses an empty file. So if there is nothing to write, the file has one patch that names a Service and
/// changes nothing. It is empty only if no Service is selected.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise explain -A
  zonewise explain -A --safety-net
  zonewise explain -A --safety-net -o patch > same-zone.yaml
  zonewise explain shop/web
  zonewise explain -A --gains
  zonewise explain -A --gains --limit 5 --prometheus-url monitoring/prometheus-operated:9090
  zonewise explain -A --gains -o patch > hints.yaml
  kubectl kustomize . | zonewise explain -f - --fail-on invalid
  zonewise explain -A --sort overload
  zonewise explain -A --live
  zonewise explain -A --problems --fail-on strip,kept,drift
  zonewise explain -A -o json | jq '.services[] | select(.decision == \"Strip\") | .message'
  kubectl get nodes,namespaces,services,endpointslices -A -o yaml | zonewise explain -f -

Exit status:
  0  success
  1  a Service meets a condition of --fail-on
  2  the cluster or a file can't be read, --fail-on lacks objects, settings or metrics, there is
     no such Service, or the arguments are wrong")]
pub(super) struct ExplainArgs {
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
    #[arg(long, conflicts_with_all = ["files", "PrometheusArgs", "price_per_gb"])]
    live: bool,
    /// With --live, show only Services that needed help for busy pods in the last day
    #[arg(long, conflicts_with_all = ["problems", "gains"])]
    needed_help: bool,
    #[command(flatten)]
    replicas: ReplicaArgs,
    /// Exit with status 1 if a listed Service meets one of these conditions
    #[arg(long, value_enum, value_delimiter = ',', value_name = "CONDITION,...")]
    #[arg(conflicts_with = "gains")]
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
    /// A patch file for Kustomize: annotations with --gains or names, and else trafficDistribution with --safety-net
    Patch,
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
}

pub(super) fn run(mut args: ExplainArgs, matches: &clap::ArgMatches) -> Result<(), Failure> {
    args.invocation = Invocation::read(matches);
    // `-f` takes several values, so in `explain -f cluster.yaml web` clap counts the Service as a file.
    let names = args.files.take_names(services::is_name);
    args.services.add_names(names);
    let args = &args;
    if args.wants_candidate_patch() && !args.decisions.cluster_options().safety_net {
        return Err(Failure::usage(
            "-o patch prints the gains; add --gains or --safety-net, or name a Service",
        ));
    }
    if args.wants_candidate_patch() && args.services.has_problems() {
        return Err(Failure::usage(
            "--safety-net -o patch is for Services with room; remove --problems",
        ));
    }
    // clap would drop a requirement of `--live` beside any flag that conflicts with it.
    if args.needed_help && !args.live {
        return Err(Failure::usage(
            "--needed-help needs what the leader remembers; add --live",
        ));
    }
    args.services.check_no_file()?;
    if args.live {
        super::block_on(live::explain(args))
    } else if args.files.is_empty() {
        super::block_on(explain_cluster(args))
    } else {
        super::block_on(explain_files(args))
    }
}

async fn explain_files(args: &ExplainArgs) -> Result<(), Failure> {
    let sources = bytes::sources_for_files(&args.prometheus, &args.cluster).await?;
    let options = args
        .decisions
        .cluster_options_in(&args.replicas.zonewise_namespace);
    let own_namespace = options.store.own_namespace.clone().unwrap_or_default();
    let mut writer = Writer::with_options(options);
    let namespace = args.services.namespace();
    let mut input = args.files.load(namespace, args.retention(), &mut writer)?;
    // The writer's own tables are large, and nothing changes the cluster from here on.
    let cluster = writer.cluster();
    drop(writer);
    let steady = std::mem::take(&mut input.steady);
    let (detection, kubelet) = Detection::of_files(&mut input).await;
    let settings = preview::with_load_loop(args.decisions.settings(), &cluster);
    let view = View {
        platform: Platform {
            field: detection.same_zone_field(kubelet),
            refuses_unnamed_zones: detection.refuses_unnamed_zones(),
            installation: NetInstallation::default(),
            has_net_flag: false,
            lacks_routes: !has_routes(&input.proxied),
        },
        detection,
        origin: Origin::Files(&input),
        own_namespace,
        cluster,
        objects: &input.objects,
        proxied: &input.proxied,
        steady,
        settings,
        scopes: Vec::new(),
        lacks_settings: false,
    };
    explain(args, view, sources).await
}

/// Lists the cluster, and explains it with the installation's settings if there is one.
async fn explain_cluster(args: &ExplainArgs) -> Result<(), Failure> {
    let connection = args.cluster.connect().await;
    let connection = connection.map_err(|failure| args.services.suggest_file(failure))?;
    let sources = bytes::sources(&args.prometheus, Some(&connection))?;
    let search = args.replicas.search(args.decisions.own_service());
    let discovery = Discovery::run(&connection.client, &search).await;
    let decisions = discovery.args_or(&args.decisions);
    let options = discovery.options(decisions, &args.replicas.zonewise_namespace);
    let own_namespace = options.store.own_namespace.clone().unwrap_or_default();
    // Only full records need whole slices, so a list keeps none in memory. If the filter is invalid, `explain` reports that.
    let shown = |cluster: &Cluster| {
        let namespace = connection.namespace.clone();
        let known = cluster.service_names();
        match args.services.filter(Some(namespace), Some(&known)) {
            Ok(filter) if !args.is_list() => Some(filter),
            _ => None,
        }
    };
    let mut writer = Writer::with_options(options);
    let only_namespace = args.services.only_namespace(&connection.namespace);
    let only_namespace = only_namespace.as_deref();
    let listing = Listing::read(
        &connection,
        only_namespace,
        &mut writer,
        args.retention(),
        shown,
    )
    .await?;
    let cluster = writer.cluster();
    drop(writer);
    let namespace = only_namespace.unwrap_or(&connection.namespace);
    let kubelet = listing.kubelets.first().copied();
    let ((proxied, lacks_routes), detection) = tokio::join!(
        routes::read(&connection.client, namespace, only_namespace.is_some()),
        Detection::of_cluster(&connection.client, async || kubelet)
    );
    discovery.announce();
    discovery.warn_if_absent(&args.replicas.zonewise_namespace);
    let mut settings = decisions.settings();
    if discovery.installed().is_none() {
        settings = preview::with_load_loop(settings, &cluster);
    }
    let scopes = discovery.scopes_or_warn(&connection.client, None).await;
    let net_flag = discovery.installed().and_then(|it| it.flag("safety-net"));
    let view = View {
        platform: Platform {
            field: detection.same_zone_field(kubelet),
            refuses_unnamed_zones: detection.refuses_unnamed_zones(),
            installation: discovery.net_installation(&connection.client).await,
            has_net_flag: matches!(net_flag, Some("" | "true")),
            lacks_routes,
        },
        detection,
        origin: Origin::Cluster {
            connection: &connection,
            refusals: &listing.refusals,
        },
        own_namespace,
        cluster,
        objects: &listing.objects,
        proxied: &proxied,
        steady: listing.steady,
        settings,
        lacks_settings: discovery.lacks_settings(&scopes),
        scopes,
    };
    explain(args, view, Ok(sources)).await
}

/// A cluster, and how zonewise decides in it.
struct View<'a> {
    origin: Origin<'a>,
    detection: Detection,
    own_namespace: String,
    cluster: Arc<Cluster>,
    objects: &'a Objects,
    proxied: &'a ProxiedServices,
    steady: Vec<SteadySlice>,
    settings: Settings,
    /// The webhook's selectors; empty if they are unknown.
    scopes: Vec<Scope>,
    lacks_settings: bool,
    platform: Platform,
}

/// Where the objects come from.
#[derive(Clone, Copy)]
enum Origin<'a> {
    Cluster {
        connection: &'a ApiConnection,
        refusals: &'a Refusals,
    },
    Files(&'a Input),
}

/// Reports on the Services of `view`. An error in `sources` only leaves out the bytes.
async fn explain(
    args: &ExplainArgs,
    view: View<'_>,
    mut sources: Result<Option<Sources>, SourceError>,
) -> Result<(), Failure> {
    let View {
        origin,
        objects,
        cluster,
        settings,
        ..
    } = view;
    let (default_namespace, files) = match origin {
        Origin::Cluster { connection, .. } => (Some(connection.namespace.clone()), None),
        Origin::Files(input) => (None, Some(input)),
    };
    let capacity = &cluster.capacity().capacity;
    // Beyond the limit on zones, the command refuses to run. Any other obstacle is a part of the report.
    if capacity.has_too_many_zones()
        && let Some(reason) = capacity.obstacle()
    {
        return Err(Failure::usage(reason.message()));
    }

    // 1. Select the Services.
    let known = cluster.service_names();
    let filter = args.services.filter(default_namespace, Some(&known))?;
    let is_preview = preview::is_asked(&settings, &cluster);
    let mut context = Context::assumed(settings.clone(), view.detection.data_plane());
    context.scopes = view.scopes;
    if !is_preview {
        context.installation = view.platform.installation;
    }
    let mut surveyor = Surveyor::new(cluster.clone(), context);
    let plain = surveyor.survey(Depth::Decisions);
    let input = match origin {
        Origin::Cluster { refusals, .. } => InputReport::announce_refusals(refusals),
        Origin::Files(files) => Some(InputReport::announce(files, &filter, &plain)),
    };
    // Manifests need no Service, even in the namespace of `-n`.
    let are_manifests = files.is_some() && args.retention() == Retention::Manifests;
    if !are_manifests || !known.is_empty() || args.services.has_names() {
        args.services.check_exist(&filter, &known)?;
    }
    // 2. Read the load and the bytes.
    // `-o slices` prints only the slices, so it needs no trade-offs, and the load only for `--fail-on overload`.
    let depth = match args.output {
        ExplainOutput::Slices => Depth::Remedies,
        _ => Depth::TradeOffs,
    };
    let needs_load =
        is_preview || depth == Depth::TradeOffs || args.fail_on.contains(&FailOn::Overload);
    let prometheus = sources.as_ref().ok().and_then(Option::as_ref);
    let sampling = if needs_load && let Some(source) = load_source(args, origin, prometheus) {
        metrics::read(&*source, &plain, &filter, view.steady, is_preview).await
    } else if let Some(input) = files {
        input.sampling.clone()
    } else {
        None
    };
    let selected = || known.iter().filter(|name| filter.selects(&cluster, name));
    let source = match origin {
        Origin::Cluster { refusals, .. } => {
            let mut source = SourceObjects::new(objects);
            if refusals.hides_callers() && !settings.callers_in_namespace_only {
                source = source.only_in(&refusals.namespace);
            }
            source.with_signs(view.proxied, sampling.as_ref())
        }
        Origin::Files(input) => SourceObjects::of_files(input),
    };
    let decider = Survey {
        source: Some(&source),
        ..plain
    };
    let mut preview = None;
    if is_preview {
        let sampling = sampling.as_ref();
        preview = Some(preview::assume(&decider, &filter, sampling, &sources, view.platform).await);
    }
    // The preview shows no bytes.
    if args.wants_only_preview(&cluster, &filter) {
        sources = Ok(None);
    }
    let rows = selected().flat_map(|name| decider.rows(name));
    view.detection.announce(rows, args);
    surveyor.measure(sampling.as_ref(), &Filter::default());
    let (traffic, status) = bytes::read(sources, &cluster, &settings, args.price.price()).await;
    // 3. Decide and print.
    let survey = Survey {
        traffic: traffic.as_ref(),
        source: Some(&source),
        ..surveyor.survey(depth)
    };
    let if_empty = services::empty_message(&filter, &known, input.as_ref());
    let basis = Basis {
        timelines: std::collections::BTreeMap::new(),
        input,
        has_samples: sampling.is_some(),
        bytes: status,
        mistakes: find_mistakes(args, files, objects, &cluster, &filter, &view.own_namespace),
        preview,
        offer: Offer::default(),
        nets: NetReports::default(),
        lacks_settings: view.lacks_settings,
        has_zones: !capacity.zones.is_empty(),
        rewrites: count_rewrites(args, &filter, &survey, origin),
    };
    answer(args, &survey, &filter, &if_empty, basis, view.platform)
}

/// Prints the preview, the report or both, and checks `--fail-on`.
fn answer(
    args: &ExplainArgs,
    survey: &Survey<'_>,
    filter: &Filter,
    if_empty: &str,
    mut basis: Basis,
    platform: Platform,
) -> Result<(), Failure> {
    if args.fail_on.contains(&FailOn::Overload) {
        let decider = Survey {
            depth: Depth::Decisions,
            ..*survey
        };
        basis.nets = NetReports::of(&decider.full_list(filter, args.sort()).services);
    }
    let Some(preview) = &basis.preview else {
        let offer = args.offer_net(survey, filter, platform, basis.has_samples);
        // The gains end with their own command, so they print the offer themselves.
        if filter.gains {
            return args.show(survey, filter, if_empty, Basis { offer, ..basis });
        }
        let result = args.show(survey, filter, if_empty, basis);
        offer
            .print(&mut anstream::stdout())
            .or_else(super::ignore_closed_pipe)?;
        return result;
    };
    let is_alone = args.wants_only_preview(survey.cluster, filter);
    let candidates = Candidates {
        args,
        survey,
        preview,
        platform,
    };
    let printed = if args.wants_candidate_patch() {
        candidates.print_patch(filter)
    } else {
        args.show_preview(&candidates, is_alone)
    };
    printed.or_else(super::ignore_closed_pipe)?;
    if !is_alone {
        return args.show(survey, filter, if_empty, basis);
    }
    if args.fail_on.is_empty() {
        return Ok(());
    }
    let report = survey.list(filter, args.sort());
    basis.add_rows(report.services.iter(), &report.totals);
    fail_on::check(&args.fail_on, report.services.iter(), &basis)
}

/// Empty unless `--fail-on invalid` asks for them.
fn find_mistakes(
    args: &ExplainArgs,
    files: Option<&Input>,
    objects: &Objects,
    cluster: &Cluster,
    filter: &Filter,
    own_namespace: &str,
) -> Vec<invalid::Mistake> {
    if !args.fail_on.contains(&FailOn::Invalid) {
        return Vec::new();
    }
    let services: Box<dyn Iterator<Item = _>> = match files {
        Some(input) => Box::new(input.services()),
        None => Box::new(objects.services.iter().map(Cow::Borrowed)),
    };
    invalid::find(
        services,
        &objects.namespaces,
        cluster,
        filter,
        own_namespace,
    )
}

fn count_rewrites(
    args: &ExplainArgs,
    filter: &Filter,
    survey: &Survey<'_>,
    origin: Origin<'_>,
) -> ClusterRewrites {
    let cluster = survey.cluster;
    let known = cluster.service_names();
    let stored: Rewrites = known.iter().map(|name| cluster.rewrites(name)).collect();
    let mut pending = None;
    if args.services.hides_rewrites(filter) {
        let decider = Survey {
            depth: Depth::Decisions,
            traffic: None,
            ..*survey
        };
        let rows = known.iter().flat_map(|name| decider.full_rows(name));
        pending = Some(rows.map(|row| row.pending_rewrites()).sum());
    }
    let is_whole = match origin {
        Origin::Cluster { refusals, .. } => refusals.lists.is_empty(),
        // Every cluster has Services in several namespaces.
        Origin::Files(_) => {
            let mut namespaces = known
                .iter()
                .filter_map(|name| Some(name.split_once('/')?.0));
            let first = namespaces.next();
            namespaces.any(|namespace| Some(namespace) != first)
        }
    };
    ClusterRewrites {
        stored: stored.slices,
        pending,
        is_whole,
    }
}

/// `None` for files without a load query: their PodMetrics are the samples.
fn load_source(
    args: &ExplainArgs,
    origin: Origin<'_>,
    sources: Option<&Sources>,
) -> Option<Box<dyn SampleSource>> {
    /// The default scrape interval of Prometheus.
    const SPAN: Duration = Duration::from_mins(1);
    if let Some(sources) = sources
        && let Some(query) = sources.load(SPAN)
    {
        return Some(Box::new(query));
    }
    let Origin::Cluster { connection, .. } = origin else {
        return None;
    };
    let client = connection.client.clone();
    let api = MetricsApi::new(client, metrics_timeout(args.metrics_timeout));
    let api = api.with_timeout_flag("--metrics-timeout");
    Some(Box::new(api.with_signs()))
}

/// How long to wait for the metrics API, where `flag` is the value of `--metrics-timeout`.
fn metrics_timeout(flag: Duration) -> Duration {
    // The preview has no answer without metrics, so it waits as long as for any other list.
    if is_given("safety_net") && !is_given("metrics_timeout") {
        return PAGE_TIMEOUT;
    }
    flag
}
