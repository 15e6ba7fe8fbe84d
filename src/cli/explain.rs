//! `zonewise explain`.

mod bytes;
mod fail_on;
mod input;
mod invalid;
mod listing;
mod live;
mod metrics;
mod patch;
mod routes;
mod services;

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde::Serialize;

use self::bytes::ByteStatus;
use self::fail_on::{Basis, FailOn};
use self::input::InputReport;
use self::listing::Listing;
use self::patch::PatchFile;
use self::services::ServiceArgs;
use super::connect::{ApiConnection, ClusterArgs};
use super::decisions::DecisionArgs;
use super::files::FileArgs;
use super::installed::Learned;
use super::price::PriceArgs;
use super::prometheus::{PrometheusArgs, Sources};
use super::replicas::ReplicaArgs;
use super::{Failure, render, values};
use crate::replicas::live::LiveReplica;
use zonewise_client::samples::metrics_api::MetricsApi;
use zonewise_client::samples::source::{SampleSource, SourceError};
use zonewise_client::status_api::list::Detail;
use zonewise_client::status_api::traffic::TrafficSummary;
use zonewise_client::webhook_configuration::scope::{self, Scope};
use zonewise_core::cluster::files::{Input, Objects};
use zonewise_core::cluster::sampling::SteadySlice;
use zonewise_core::cluster::signs::ProxiedServices;
use zonewise_core::cluster::store::{Cluster, Writer};
use zonewise_core::report::{
    CapacityReport, Depth, Filter, Report, Reporter, Savings, ServicePatch, ServiceReport,
    ServiceRow, Sort, SourceObjects, Totals, measure_once,
};
use zonewise_core::settings::{Mode, Settings};
use zonewise_core::words;

/// Explain the decision for each Service
///
/// Lists each Service with its decision, the traffic that stays in its zone and its busiest endpoint: now, and after the
/// decision. With a name, also shows the zones, the reason and what to do. With the pods' metrics, also
/// shows the measured load. Reads a cluster or files, and changes nothing. In a cluster, the settings of the installation
/// are the defaults of the decision flags, except for --mode.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise explain -A
  zonewise explain shop/web
  zonewise explain -A --gains
  zonewise explain -A --gains --limit 5 --prometheus-url monitoring/prometheus-operated:9090
  zonewise explain -A --gains -o patch > hints.yaml
  zonewise explain -f manifests/ --fail-on invalid
  zonewise explain -A --sort overload
  zonewise explain -A --live
  zonewise explain -A --problems --fail-on strip,kept,drift
  zonewise explain -A -o json | jq '.services[] | select(.decision == \"Strip\") | .message'
  kubectl get nodes,namespaces,services,endpointslices -A -o yaml | zonewise explain -f -

Exit status:
  0  success
  1  a Service meets a condition of --fail-on
  2  the cluster or a file can't be read, --fail-on lacks objects or metrics, there is no such
     Service, or the arguments are wrong")]
pub(super) struct ExplainArgs {
    #[command(flatten)]
    services: ServiceArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    files: FileArgs,
    /// How long to wait for the metrics API. Without an answer, no load is measured
    #[arg(long, default_value = "5s", value_parser = values::duration, value_name = "DURATION")]
    #[arg(conflicts_with_all = ["files", "live"])]
    metrics_timeout: Duration,
    /// Query a running replica through a port-forward. It answers with its own settings and selectors, so decision flags
    /// do not apply
    #[arg(long, conflicts_with_all = ["files", "PrometheusArgs", "price_per_gb"])]
    live: bool,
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
    /// With --gains or names: the wanted annotations of each Service, in a patch file for Kustomize
    Patch,
}

impl ExplainArgs {
    fn is_list(&self, filter: &Filter) -> bool {
        match self.output {
            ExplainOutput::Table => filter.names.is_empty(),
            ExplainOutput::Patch => true,
            _ => false,
        }
    }

    fn is_text(&self) -> bool {
        matches!(self.output, ExplainOutput::Table | ExplainOutput::Wide)
    }

    /// Whether a list replaces the long form: without a gain, only the other Services' rows tell why there is none.
    fn needs_causes(&self, filter: &Filter, records: &[ServiceReport]) -> bool {
        filter.gains && self.is_text() && !records.iter().any(|it| it.row.would_gain())
    }

    fn show(
        &self,
        reporter: &Reporter<'_>,
        filter: &Filter,
        if_empty: &str,
        basis: Basis,
    ) -> Result<(), Failure> {
        if let ExplainOutput::Patch = self.output {
            let report = reporter.patch_list(&with_all_gains(filter), self.sort());
            return self.show_patch(&report, filter, if_empty, &basis);
        }
        if !self.is_list(filter) {
            let report = reporter.full(filter, self.sort());
            if !self.needs_causes(filter, &report.services) {
                return self.show_full(report, if_empty, basis);
            }
        }
        let report = reporter.list(&with_all_gains(filter), self.sort());
        self.show_list(report, filter, if_empty, reporter.settings.mode, basis)
    }

    /// `report` has the rows of [`with_all_gains`].
    fn show_list(
        &self,
        mut report: Report<ServiceRow>,
        filter: &Filter,
        if_empty: &str,
        mode: Mode,
        mut basis: Basis,
    ) -> Result<(), Failure> {
        let others = report.services.extract_if(.., |row| !filter.keeps(row));
        let others: Vec<ServiceRow> = others.collect();
        report.totals = Totals::of(report.services.iter());
        basis.input = basis
            .input
            .map(|input| input.with_rows(report.services.iter()));
        basis.bytes = basis
            .bytes
            .map(|it| it.with_rows(report.services.iter(), &report.totals));
        let rest = self.services.cut(&mut report.services, |row| row);
        print_list(&report, savings(&basis), filter.gains, if_empty, mode)
            .or_else(super::ignore_closed_pipe)?;
        let selected = report.services.iter().chain(&rest).chain(&others);
        render::losses(&mut anstream::stdout(), selected).or_else(super::ignore_closed_pipe)?;
        self.show_bytes(&report.totals, basis.bytes.as_ref())?;
        let has_no_gain = filter.gains && report.services.is_empty();
        explain_absent(&others, &report.capacity, has_no_gain)?;
        if filter.gains && !report.services.is_empty() {
            self.cluster.warn_about_commands();
        }
        fail_on::check(&self.fail_on, report.services.iter().chain(&rest), &basis)
    }

    /// `report` has the rows of [`with_all_gains`].
    fn show_patch(
        &self,
        report: &Report<ServicePatch>,
        filter: &Filter,
        if_empty: &str,
        basis: &Basis,
    ) -> Result<(), Failure> {
        let file = PatchFile::new(
            &report.services,
            !filter.names.is_empty(),
            self.services.limit(),
        );
        let printed = file.print(&mut io::stdout().lock());
        printed.or_else(super::ignore_closed_pipe)?;
        let rows: Vec<ServiceRow> = report.services.iter().map(|it| it.row.clone()).collect();
        let has_no_gain = !file.has_steps() && !rows.iter().any(ServiceRow::would_gain);
        if has_no_gain && (filter.gains || rows.is_empty()) {
            anstream::eprintln!("{}", words::printable(if_empty));
        }
        explain_absent(&rows, &report.capacity, has_no_gain)?;
        let printed = file.print_notes(&mut anstream::stderr());
        printed.or_else(super::ignore_closed_pipe)?;
        fail_on::check(&self.fail_on, rows.iter(), basis)
    }

    /// Ends a text with where its bytes come from, or with how to get bytes.
    fn show_bytes(&self, totals: &Totals, bytes: Option<&ByteStatus>) -> Result<(), Failure> {
        let out = &mut anstream::stdout();
        let printed = match bytes {
            _ if !self.is_text() => Ok(()),
            Some(bytes) => bytes.print(out, totals),
            None if totals.now.in_zone_share.is_some() => render::how_to_get_bytes(out),
            None => Ok(()),
        };
        printed.or_else(super::ignore_closed_pipe)
    }

    fn show_full(
        &self,
        mut report: Report,
        if_empty: &str,
        mut basis: Basis,
    ) -> Result<(), Failure> {
        let rest = self.services.cut(&mut report.services, |it| &it.row);
        let rows = || report.services.iter().chain(&rest).map(|it| &it.row);
        basis.input = basis.input.map(|input| input.with_rows(rows()));
        basis.bytes = basis.bytes.map(|it| it.with_rows(rows(), &report.totals));
        print_full(&report, self.output, if_empty, &basis).or_else(super::ignore_closed_pipe)?;
        self.show_bytes(&report.totals, basis.bytes.as_ref())?;
        let is_text = self.is_text();
        if is_text && basis.bytes.as_ref().is_some_and(ByteStatus::has_bytes) {
            render::without_bytes(&mut anstream::stdout(), &report.services)
                .or_else(super::ignore_closed_pipe)?;
        }
        let has_advice = |it: &ServiceReport| {
            let by_demand = it.demand.as_ref().is_some_and(|it| it.remedy.is_some());
            by_demand || !it.remedies.is_empty() || !it.load_remedies.is_empty()
        };
        if is_text && report.services.iter().any(has_advice) {
            self.cluster.warn_about_commands();
        }
        fail_on::check(&self.fail_on, rows(), &basis)
    }

    fn sort(&self) -> Sort {
        self.services.sort().unwrap_or(match self.output {
            ExplainOutput::Table | ExplainOutput::Wide => Sort::Problems,
            _ => Sort::Name,
        })
    }
}

/// Says on standard error why these Services are not among the gains. Unless there is no gain at all, it names only those
/// whose advice a doubt withholds.
fn explain_absent(
    rows: &[ServiceRow],
    capacity: &CapacityReport,
    has_no_gain: bool,
) -> Result<(), Failure> {
    let out = &mut anstream::stderr();
    if has_no_gain {
        render::no_gains(out, rows, capacity).or_else(super::ignore_closed_pipe)?;
    }
    render::withheld(out, rows).or_else(super::ignore_closed_pipe)
}

fn savings(basis: &Basis) -> Savings {
    basis
        .bytes
        .as_ref()
        .map(ByteStatus::savings)
        .unwrap_or_default()
}

/// Also selects the Services that do not gain, so that a list can say why.
fn with_all_gains(filter: &Filter) -> Filter {
    Filter {
        gains: false,
        ..filter.clone()
    }
}

pub(super) fn run(mut args: ExplainArgs) -> Result<(), Failure> {
    let names = args.files.take_names(services::is_name);
    args.services.add_names(names);
    let args = &args;
    if matches!(args.output, ExplainOutput::Patch) && !args.services.selects_patches() {
        return Err(Failure::usage(
            "-o patch prints the gains; add --gains, or name a Service",
        ));
    }
    if args.live {
        return super::block_on(explain_live(args));
    }
    if args.files.is_empty() {
        return super::block_on(explain_cluster(args));
    }
    super::block_on(async {
        let sources = bytes::sources_for_files(&args.prometheus, &args.cluster).await?;
        let input = args.files.read(args.services.namespace())?;
        let rules = args
            .decisions
            .store_rules_in(&args.replicas.zonewise_namespace);
        let view = View {
            origin: Origin::Files(&input),
            own_namespace: rules.own_namespace.clone().unwrap_or_default(),
            cluster: input.objects.load(rules, Timestamp::now()).cluster(),
            objects: &input.objects,
            proxied: &input.proxied,
            steady: input
                .objects
                .slices
                .iter()
                .filter_map(SteadySlice::read)
                .collect(),
            settings: args.decisions.settings(),
            scopes: Vec::new(),
        };
        explain(args, view, sources).await
    })
}

async fn explain_cluster(args: &ExplainArgs) -> Result<(), Failure> {
    let connection = args.cluster.connect().await?;
    let sources = bytes::sources(&args.prometheus, Some(&connection))?;
    let search = args.replicas.search(args.decisions.own_service());
    let learned = Learned::from(&connection.client, &search).await;
    let decisions = learned.args_or(&args.decisions);
    let rules = decisions.store_rules_in(learned.namespace_or(&args.replicas.zonewise_namespace));
    let own_namespace = rules.own_namespace.clone().unwrap_or_default();
    let mut writer = Writer::new(rules);
    let shown = |cluster: &Cluster| {
        let (namespace, known) = (connection.namespace.clone(), cluster.service_names());
        let filter = args.services.filter(Some(namespace), Some(&known));
        filter.ok().filter(|filter| !args.is_list(filter))
    };
    let mut listing = Listing::read(&connection, &mut writer, shown).await?;
    let namespace = args.services.namespace().unwrap_or(&connection.namespace);
    routes::read(&connection.client, namespace, &mut listing.proxied).await;
    learned.announce();
    learned.warn_if_absent(&args.replicas.zonewise_namespace);
    let view = View {
        origin: Origin::Cluster(&connection),
        own_namespace,
        cluster: writer.cluster(),
        objects: &listing.objects,
        proxied: &listing.proxied,
        steady: listing.steady,
        settings: decisions.settings(),
        scopes: learned.scopes_or_warn(&connection.client, None).await,
    };
    explain(args, view, Ok(sources)).await
}

/// A cluster, and how zonewise decides in it.
struct View<'a> {
    origin: Origin<'a>,
    own_namespace: String,
    cluster: Arc<Cluster>,
    objects: &'a Objects,
    proxied: &'a ProxiedServices,
    steady: Vec<SteadySlice>,
    settings: Settings,
    /// The webhook's selectors; empty if they are unknown.
    scopes: Vec<Scope>,
}

/// Where the objects come from.
#[derive(Clone, Copy)]
enum Origin<'a> {
    Cluster(&'a ApiConnection),
    Files(&'a Input),
}

async fn explain(
    args: &ExplainArgs,
    view: View<'_>,
    sources: Result<Option<Sources>, SourceError>,
) -> Result<(), Failure> {
    let (origin, objects) = (view.origin, view.objects);
    let (cluster, settings) = (view.cluster, view.settings);
    let (default_namespace, files) = match origin {
        Origin::Cluster(connection) => (Some(connection.namespace.clone()), None),
        Origin::Files(input) => (None, Some(input)),
    };
    let capacity = &cluster.capacity().capacity;
    if let Some(reason) = capacity
        .obstacle()
        .filter(|_| capacity.has_too_many_zones())
    {
        return Err(Failure::usage(reason.message()));
    }
    let known = cluster.service_names();
    let filter = args.services.filter(default_namespace, Some(&known))?;
    let input = files.map(|files| InputReport::announce(files, &filter, &cluster));
    args.services.check_exist(&filter, &known)?;
    let depth = match args.output {
        ExplainOutput::Slices => Depth::Remedies,
        _ => Depth::TradeOffs,
    };
    let needs_load = depth == Depth::TradeOffs || args.fail_on.contains(&FailOn::Overload);
    let sampling = match load_source(args, origin, sources.iter().flatten().next()) {
        Some(it) if needs_load => metrics::read(&*it, &cluster, &filter, view.steady).await,
        _ => files.and_then(|input| input.sampling.clone()),
    };
    let source = match files {
        Some(input) => SourceObjects::of_files(input),
        None => SourceObjects::new(objects).with_signs(view.proxied, sampling.as_ref()),
    };
    let loads = measure_once(&cluster, &settings, sampling.as_ref());
    let (traffic, status) = bytes::read(sources, &cluster, &settings, args.price.price()).await;
    let reporter = Reporter {
        traffic: traffic.as_ref(),
        source: Some(&source),
        excludes: &|service, slice| scope::is_excluded(&view.scopes, &cluster, service, slice),
        loads: &|service| loads.get(service).cloned(),
        ..Reporter::new(&cluster, &settings, depth)
    };
    let is_complete = input.as_ref().is_none_or(|input| input.complete);
    let if_empty = services::empty_message(&filter, &known, is_complete);
    let basis = Basis {
        input,
        has_samples: sampling.is_some(),
        bytes: status,
        mistakes: if args.fail_on.contains(&FailOn::Invalid) {
            invalid::find(objects, &cluster, &filter, &view.own_namespace)
        } else {
            Vec::new()
        },
        has_zones: !capacity.zones.is_empty(),
    };
    args.show(&reporter, &filter, &if_empty, basis)
}

/// `None` for files without a load query: their PodMetrics are the samples.
fn load_source(
    args: &ExplainArgs,
    origin: Origin<'_>,
    sources: Option<&Sources>,
) -> Option<Box<dyn SampleSource>> {
    /// The default scrape interval of Prometheus.
    const SPAN: Duration = Duration::from_mins(1);
    if let Some(query) = sources.and_then(|it| it.load(SPAN)) {
        return Some(Box::new(query));
    }
    let Origin::Cluster(connection) = origin else {
        return None;
    };
    let client = connection.client.clone();
    let api = MetricsApi::new(client, args.metrics_timeout);
    Some(Box::new(api.with_signs()))
}

async fn explain_live(args: &ExplainArgs) -> Result<(), Failure> {
    if matches!(args.output, ExplainOutput::Slices) {
        return Err(Failure::usage(
            "-o slices needs complete EndpointSlices, which replicas do not keep; remove --live",
        ));
    }
    if args.fail_on.contains(&FailOn::Invalid) {
        return Err(Failure::usage(
            "--fail-on invalid needs all annotations, which replicas do not keep; remove --live",
        ));
    }
    let connection = args.cluster.connect().await?;
    let filter = args.services.filter(Some(connection.namespace), None)?;
    let replica = LiveReplica::find(&args.replicas.installation(), &connection.client).await?;
    let known = live::known_names(&replica, &args.services, &filter).await?;
    let if_empty = services::empty_message(&filter, &known, true);
    let warnings = replica.warnings();
    live::warn_of_failing_load(&replica.summary);
    let traffic = replica.summary.traffic.as_ref();
    if let Some(warning) = traffic.and_then(TrafficSummary::warning) {
        anstream::eprintln!("warning: {}", words::printable(&warning));
    }
    let basis = Basis {
        input: None,
        has_samples: replica.summary.totals.measured.is_some(),
        bytes: traffic.map(|it| ByteStatus::of_replica(it, &replica.summary.totals)),
        mistakes: Vec::new(),
        has_zones: !replica.summary.capacity.zones.is_empty(),
    };
    let explained = show_live(args, replica, &filter, &if_empty, basis).await;
    for (problem, advice) in warnings {
        anstream::eprintln!("warning: {}; {advice}", words::printable(&problem));
    }
    explained
}

async fn show_live(
    args: &ExplainArgs,
    replica: LiveReplica,
    filter: &Filter,
    if_empty: &str,
    basis: Basis,
) -> Result<(), Failure> {
    let all = with_all_gains(filter);
    if let ExplainOutput::Patch = args.output {
        let patches: Vec<ServicePatch> = replica.services(&all, Detail::Patches).await?;
        let report = live::report(replica.summary, patches, &all, args.sort(), |it| &it.row);
        return args.show_patch(&report, filter, if_empty, &basis);
    }
    if !args.is_list(filter) {
        let mut records = replica.services(filter, Detail::Full).await?;
        if !args.needs_causes(filter, &records) {
            for record in &mut records {
                live::explain_unmeasured(&replica.summary.totals, &mut record.row);
            }
            let report = live::report(replica.summary, records, filter, args.sort(), |it| &it.row);
            return args.show_full(report, if_empty, basis);
        }
    }
    let mut rows = replica.services(&all, Detail::Gains).await?;
    for row in &mut rows {
        live::explain_unmeasured(&replica.summary.totals, row);
    }
    let mode = replica.summary.mode;
    let report = live::report(replica.summary, rows, &all, args.sort(), |row| row);
    args.show_list(report, filter, if_empty, mode, basis)
}

fn print_list(
    report: &Report<ServiceRow>,
    savings: Savings,
    gains: bool,
    if_empty: &str,
    mode: Mode,
) -> io::Result<()> {
    let out = &mut anstream::stdout().lock();
    if report.services.is_empty() {
        print_empty(out, report, if_empty)?;
    } else if gains {
        render::gains(out, report, savings)?;
    } else {
        render::list(out, report, savings)?;
    }
    let note = match mode {
        Mode::Active => return Ok(()),
        Mode::Observe => {
            "The mode is Observe: zonewise applies its decisions only in Namespaces that set mode Active."
        }
        Mode::Off => "The mode is Off: zonewise leaves every slice alone.",
    };
    render::wrapped(out, render::YELLOW, note)
}

fn print_full(
    report: &Report,
    output: ExplainOutput,
    if_empty: &str,
    basis: &Basis,
) -> io::Result<()> {
    #[derive(Serialize)]
    struct Document<'a> {
        #[serde(flatten)]
        report: &'a Report,
        #[serde(skip_serializing_if = "Option::is_none")]
        input: Option<&'a InputReport>,
        #[serde(skip_serializing_if = "Option::is_none")]
        traffic: Option<&'a ByteStatus>,
    }
    let document = Document {
        report,
        input: basis.input.as_ref(),
        traffic: basis.bytes.as_ref(),
    };
    let out = &mut anstream::stdout().lock();
    match output {
        ExplainOutput::Json => render::json(&document),
        ExplainOutput::Yaml => print_yaml(out, &document),
        ExplainOutput::Slices => {
            let mut slices = report.services.iter().flat_map(|service| &service.stored);
            slices.try_for_each(|slice| print_yaml(out, slice))
        }
        _ if report.services.is_empty() => print_empty(out, report, if_empty),
        ExplainOutput::Table | ExplainOutput::Patch => render::details(out, report),
        ExplainOutput::Wide => render::wide(out, report, savings(basis)),
    }
}

/// Prints `message`. Also prints the zones if they allow no hints, because that may explain the empty list.
fn print_empty<S>(out: &mut impl Write, report: &Report<S>, message: &str) -> io::Result<()> {
    anstream::eprintln!("{}", words::printable(message));
    for zone in &report.capacity.isolated_zones {
        let text = words::printable(&zone.message());
        anstream::eprintln!("{text}; zonewise gives no advice meanwhile");
    }
    if report.capacity.usable {
        return Ok(());
    }
    render::capacity(out, &report.capacity)
}

fn print_yaml(out: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    let text = serde_saphyr::to_string(value).map_err(io::Error::other)?;
    writeln!(out, "---\n{}", text.trim_end())
}
