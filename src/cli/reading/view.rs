//! Reads a cluster or files for `explain` and `recommend`: the objects, the installation's
//! settings, the data plane, and later the samples and the history.

pub(in crate::cli) mod bytes;
pub(in crate::cli) mod data_plane;
pub(in crate::cli) mod input;
mod listing;
pub(in crate::cli) mod refusals;
pub(in crate::cli) mod releases;
mod zones;

use std::borrow::Cow;
use std::rc::Rc;
use std::time::Duration;

use zonewise_client::api::Progress;
use zonewise_client::data_plane::Detection;
use zonewise_client::kubelets::{self, Kubelets};
use zonewise_client::prometheus::peaks::{self, Peaks};
use zonewise_client::prometheus::traffic::TrafficSource;
use zonewise_client::routes::Routes;
use zonewise_client::samples::metrics_api::MetricsApi;
use zonewise_client::samples::source::{SampleSource, SourceError};
use zonewise_files::{Input, Objects, Retention};
use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Writer;
use zonewise_hints::picks::Picks;
use zonewise_hints::settings::Mode;
use zonewise_report::{Filter, Price, Recommendation, Recommended, SourceObjects};

use self::bytes::ByteStatus;
use self::input::InputReport;
use self::listing::Listing;
use self::refusals::Refusals;
use self::releases::Releases;
use super::installed::Discovery;
use super::invalid;
use crate::cli::flags::bytes::{ByteSource, BytesArgs};
use crate::cli::flags::connect::{ApiConnection, ClusterArgs};
use crate::cli::flags::decisions::{DecisionArgs, RecommendDecisionArgs};
use crate::cli::flags::files::FileArgs;
use crate::cli::flags::prometheus::{PrometheusArgs, Sources};
use crate::cli::flags::repeat::Invocation;
use crate::cli::flags::replicas::ReplicaArgs;
use crate::cli::flags::selection::SelectionArgs;
use crate::cli::support::Failure;
use crate::survey::Surveyor;
use crate::survey::metrics::{Purpose, reads_all_limits};
use crate::warning::warn;

/// The arguments that say what to read.
pub(in crate::cli) struct Request<'a> {
    pub selection: &'a SelectionArgs,
    pub cluster: &'a ClusterArgs,
    pub files: &'a FileArgs,
    pub replicas: &'a ReplicaArgs,
    pub prometheus: &'a PrometheusArgs,
    /// `None` if the command has no such flags. The chart's defaults then stand in for a missing
    /// installation.
    pub decisions: Option<&'a DecisionArgs>,
    /// For a command that has only these of the decision flags.
    pub some_decisions: Option<&'a RecommendDecisionArgs>,
    pub retention: Retention,
    /// Whether the output shows whole slices.
    pub shows_slices: bool,
    /// If not, a user who may read only one namespace gets a report with equal zones.
    pub needs_nodes: bool,
}

/// A cluster, and how zonewise decides in it.
pub(in crate::cli) struct View {
    pub origin: Origin,
    pub surveyor: Surveyor,
    pub detection: Detection,
    pub own_namespace: String,
    /// `None` if no settings of an installation were found.
    pub installed: Option<InstalledFlags>,
    /// Whether the installation may decide by other settings or selectors than the surveyor has.
    pub lacks_settings: bool,
    /// Whether Ingresses or other routes may exist that this run has not seen.
    lacks_routes: bool,
    /// An error only leaves out what Prometheus would add.
    sources: Result<Option<Sources>, SourceError>,
}

/// Where the objects come from.
pub(in crate::cli) enum Origin {
    Cluster(Box<ListedCluster>),
    Files(Box<Input>),
}

/// What a command has read from the API server, beside the cache.
pub(in crate::cli) struct ListedCluster {
    connection: ApiConnection,
    pub refusals: Refusals,
    objects: Objects,
    nodes: Vec<String>,
    kubelet_timeout: Duration,
    proxied: ProxiedServices,
    releases: Releases,
}

/// What the installation has, whatever the flags of this run say.
#[derive(Clone, Copy)]
pub(in crate::cli) struct InstalledFlags {
    has_controller: bool,
}

impl View {
    pub(in crate::cli) async fn read(request: &Request<'_>) -> Result<Self, Failure> {
        let view = if request.files.is_empty() {
            Box::pin(Self::of_cluster(request)).await?
        } else {
            Self::of_files(request).await?
        };
        // Beyond the limit on zones, the command refuses to run. Any other obstacle is a part of
        // the report.
        let capacity = &view.surveyor.cluster.capacity().capacity;
        if capacity.has_too_many_zones()
            && let Some(reason) = capacity.obstacle()
        {
            return Err(Failure::usage(reason.message()));
        }
        Ok(view)
    }

    async fn of_files(request: &Request<'_>) -> Result<Self, Failure> {
        let sources = bytes::sources_for_files(request.prometheus, request.cluster).await?;
        let of_chart = DecisionArgs::of_chart();
        let decisions = request.decisions.unwrap_or(&of_chart);
        let mut options = decisions.assumed_options(&request.replicas.zonewise_namespace);
        if let Some(flags) = request.some_decisions {
            flags.replace_given(&mut options);
        }
        let own_namespace = options.store.own_namespace.clone().unwrap_or_default();
        let mut writer = Writer::with_options(options);
        let namespace = request.selection.namespace();
        let mut input = request
            .files
            .load(namespace, request.retention, &mut writer)?;
        // The writer's own tables are large, and nothing changes the cluster from here on.
        let cluster = writer.cluster();
        drop(writer);
        let (detection, kubelet) = Detection::of_files(&mut input).await;
        let mut surveyor = Surveyor::new(cluster, decisions.settings(), detection.data_plane());
        surveyor.platform = detection.platform(kubelet, true);
        surveyor.steady = std::mem::take(&mut input.steady);
        surveyor.sampling = input.sampling.clone().map(Rc::new);
        Ok(Self {
            surveyor,
            detection,
            own_namespace,
            installed: None,
            lacks_settings: false,
            lacks_routes: input.proxied.is_empty(),
            sources,
            origin: Origin::Files(Box::new(input)),
        })
    }

    /// Lists the cluster, with the installation's settings if there is one.
    async fn of_cluster(request: &Request<'_>) -> Result<Self, Failure> {
        let selection = request.selection;
        let connection = request.cluster.connect().await;
        let connection = connection.map_err(|failure| selection.suggest_file(failure))?;
        let client = &connection.client;
        let sources = bytes::sources(request.prometheus, Some(&connection))?;
        let of_chart = DecisionArgs::of_chart();
        let own = request.decisions.unwrap_or(&of_chart);
        let search = request.replicas.search(own.own_service());
        let discovery = match request.decisions {
            Some(_) => Discovery::run(client, &search).await,
            None => Discovery::without_own_flags(client, &search).await,
        };
        let decisions = discovery.args_or(own);
        let mut options = discovery.options(decisions, &request.replicas.zonewise_namespace);
        if let Some(flags) = request.some_decisions {
            flags.replace_given(&mut options);
        }
        let own_namespace = options.store.own_namespace.clone().unwrap_or_default();

        let mut writer = Writer::with_options(options);
        let only_namespace = selection.only_namespace(&connection.namespace);
        let only_namespace = only_namespace.as_deref();
        let listing = Listing::read(&connection, only_namespace, &mut writer, request).await?;
        let cluster = writer.cluster();
        drop(writer);
        let namespace = only_namespace.unwrap_or(&connection.namespace);
        let kubelet = listing.kubelets.first().copied();
        let (routes, detection) = tokio::join!(
            Routes::read(client, Some(namespace)),
            Detection::of_cluster(client, async || kubelet)
        );
        for (kind, error) in &routes.failed {
            warn(&format!(
                "the gains of the routes' backends may be too high, because listing {kind} failed: {error}"
            ));
        }
        let lacks_routes =
            routes.lacks_fallback || (only_namespace.is_none() && !routes.refused.is_empty());
        discovery.announce();
        discovery.warn_if_absent(&request.replicas.zonewise_namespace);

        let scopes = discovery.scopes_or_warn(client, None).await;
        let lacks_settings = discovery.lacks_settings(&scopes);
        let mut surveyor = Surveyor::new(cluster, decisions.settings(), detection.data_plane());
        surveyor.set_scopes(scopes);
        surveyor.lacks_routes = lacks_routes || !routes.failed.is_empty();
        surveyor.installation = discovery.net_installation(client).await;
        surveyor.platform = detection.platform(kubelet, false);
        surveyor.steady = listing.steady;
        let installed = discovery.installed().map(|installed| InstalledFlags {
            has_controller: installed.flag("controller") != Some("false"),
        });
        Ok(Self {
            surveyor,
            detection,
            own_namespace,
            installed,
            lacks_settings,
            lacks_routes,
            sources: Ok(sources),
            origin: Origin::Cluster(Box::new(ListedCluster {
                connection,
                refusals: listing.refusals,
                objects: listing.objects,
                nodes: listing.nodes,
                kubelet_timeout: request.cluster.request_timeout_or(kubelets::TIMEOUT),
                proxied: routes.proxied,
                releases: listing.releases,
            })),
        })
    }

    pub(in crate::cli) fn files(&self) -> Option<&Input> {
        match &self.origin {
            Origin::Cluster(_) => None,
            Origin::Files(input) => Some(input),
        }
    }

    fn objects(&self) -> &Objects {
        match &self.origin {
            Origin::Cluster(listed) => &listed.objects,
            Origin::Files(input) => &input.objects,
        }
    }

    /// The mistakes in the annotations of the selected objects. It needs more than
    /// [`Retention::Rows`].
    pub(in crate::cli) fn mistakes(&self, filter: &Filter) -> Vec<invalid::Mistake> {
        let objects = self.objects();
        let services: Box<dyn Iterator<Item = _>> = match self.files() {
            Some(input) => Box::new(input.services()),
            None => Box::new(objects.services.iter().map(Cow::Borrowed)),
        };
        invalid::find(
            services,
            &objects.namespaces,
            &self.surveyor.cluster,
            filter,
            &self.own_namespace,
        )
    }

    /// The Helm releases of the Services. It needs more than [`Retention::Rows`].
    pub(in crate::cli) fn releases(&self) -> Cow<'_, Releases> {
        match &self.origin {
            Origin::Cluster(listed) => Cow::Borrowed(&listed.releases),
            Origin::Files(input) => Cow::Owned(Releases::of_files(input)),
        }
    }

    /// Files have none.
    pub(in crate::cli) fn connection(&self) -> Option<&ApiConnection> {
        match &self.origin {
            Origin::Cluster(listed) => Some(&listed.connection),
            Origin::Files(_) => None,
        }
    }

    /// Warns of what the input lacks. `None` if a whole cluster was read.
    pub(in crate::cli) fn announce_input(&self, filter: &Filter) -> Option<InputReport> {
        let survey = &self.surveyor.survey(None);
        match &self.origin {
            Origin::Cluster(listed) => InputReport::announce_refusals(&listed.refusals),
            Origin::Files(input) => Some(InputReport::announce(input, filter, survey)),
        }
    }

    /// Takes one sample of the selected Services' pods. `timeout` is that of the metrics API.
    pub(in crate::cli) async fn sample(
        &mut self,
        filter: &Filter,
        purpose: Purpose,
        timeout: Duration,
    ) {
        if let Some(source) = self.load_source(timeout) {
            self.surveyor.sample(&*source, filter, purpose).await;
        }
    }

    /// `None` for files without a load query: their PodMetrics are the samples.
    fn load_source(&self, timeout: Duration) -> Option<Box<dyn SampleSource>> {
        /// The default scrape interval of Prometheus.
        const SPAN: Duration = Duration::from_mins(1);
        if let Ok(Some(sources)) = &self.sources
            && let Some(query) = sources.load(SPAN)
        {
            return Some(Box::new(query));
        }
        let api = MetricsApi::new(self.connection()?.client.clone(), timeout);
        let api = api.with_timeout_flag("--metrics-timeout");
        Some(Box::new(api.with_signs()))
    }

    /// Reads the week's peaks of the selected Services.
    pub(in crate::cli) async fn read_peaks(&mut self, filter: &Filter) {
        self.surveyor.peaks = self.peaks(filter).await.into();
    }

    /// Whether the objects and the samples are those of `recommend`.
    pub(in crate::cli) fn can_recommend(&self, filter: &Filter) -> bool {
        let has_limits = self.files().is_some() || reads_all_limits(&self.surveyor.cluster, filter);
        let lacks_nodes = match &self.origin {
            Origin::Cluster(listed) => listed.refusals.hides_nodes(),
            Origin::Files(_) => false,
        };
        self.surveyor.sampling.is_some() && has_limits && !lacks_nodes
    }

    /// Adds the picks of an inherited Overlap to the cluster, once the samples and bytes are read.
    pub(in crate::cli) fn pick(&mut self) {
        // Without a controller, only the webhook's rules apply.
        if self.installed.is_some_and(|it| !it.has_controller) {
            return;
        }
        let source = self.source();
        let survey = &self.surveyor.survey(Some(&source));
        let cluster = &self.surveyor.cluster;
        // For an installation that only observes, a report shows what mode Active would do.
        let observes = self.surveyor.installation.mode == Some(Mode::Observe);
        let picked = if cluster.options().leader_picks && !observes {
            survey.picking(Picks::of).with_reasons(cluster)
        } else {
            survey.picking(Picks::forecast)
        };
        self.surveyor.cluster = picked.into();
    }

    /// Lets the reports repeat what `recommend` says.
    pub(in crate::cli) fn ask_recommend(&mut self, filter: &Filter) {
        let mut advisor = self.surveyor.clone();
        // Only files have the pods of the Services that are not selected.
        let filter = &match self.files() {
            Some(_) => Recommendation::scope(&advisor.cluster, filter),
            None => filter.clone(),
        };
        advisor.measure(filter);
        let actions = Recommendation::for_reports(&advisor.survey(Some(&self.source())), filter);
        if let Some(problem) = advisor.peaks.problem()
            && actions.values().any(Recommended::has_action)
        {
            warn(&format!("the actions may miss the week's peak: {problem}"));
        }
        self.surveyor.recommended = Some(actions);
    }

    /// Keeps a report without actions from promising more than `recommend` would.
    pub(in crate::cli) fn ask_forecasts(&mut self, filter: &Filter) {
        let forecasts = {
            let source = self.source();
            Recommendation::forecasts(&self.surveyor.survey(Some(&source)), filter)
        };
        self.surveyor.recommended = Some(forecasts);
    }

    /// The status is `None` without a source. If the kubelets give no bytes, the `invocation` loses
    /// their flag, so that no printed command repeats it.
    pub(in crate::cli) async fn read_bytes(
        &mut self,
        args: &BytesArgs,
        price: Option<Price>,
        invocation: &mut Invocation,
    ) -> Option<ByteStatus> {
        let kubelets = match (&self.origin, args.bytes_from) {
            (Origin::Cluster(listed), Some(ByteSource::Kubelets)) => Some(Kubelets {
                client: &listed.connection.client,
                nodes: &listed.nodes,
                timeout: listed.kubelet_timeout,
            }),
            _ => None,
        };
        let Surveyor {
            cluster, settings, ..
        } = &self.surveyor;
        let status = bytes::read(kubelets, &self.sources, cluster, settings, price).await?;
        if status.kubelets_failed() {
            invocation.remove("bytes_from");
        }
        self.surveyor.traffic.clone_from(&status.table);
        Some(status)
    }

    /// `None` without a usable `--prometheus-url`.
    pub(in crate::cli) fn traffic_source(&self) -> Option<TrafficSource> {
        Some(self.sources.as_ref().ok()?.as_ref()?.traffic.clone())
    }

    async fn peaks(&self, filter: &Filter) -> Peaks {
        let (sources, sampling) = match (&self.sources, &self.surveyor.sampling) {
            (Err(problem), _) => return Peaks::failed(problem.clone()),
            (Ok(Some(sources)), Some(sampling)) => (sources, sampling),
            _ => return Peaks::NotAsked,
        };
        let services = filter.services(&self.surveyor.cluster);
        let mut only_namespace = services.first().map(|name| split(name).0);
        only_namespace.take_if(|first| services.iter().any(|name| split(name).0 != *first));

        let matchers = &sources.traffic.matchers;
        let days = peaks::read(&sources.prometheus, matchers, only_namespace, sampling);
        let mut progress = Progress::start();
        progress.during(days, "reading the daily peaks").await
    }

    /// What the objects show beyond the cache.
    pub(in crate::cli) fn source(&self) -> SourceObjects<'_> {
        let listed = match &self.origin {
            Origin::Cluster(listed) => listed,
            Origin::Files(input) => return SourceObjects::of_files(input),
        };
        let mut source = SourceObjects::new(&listed.objects);
        if listed.refusals.hides_callers() && !self.surveyor.settings.callers_in_namespace_only {
            source = source.only_in(&listed.refusals.namespace);
        }
        if listed.refusals.hides_nodes() {
            source = source.with_guessed_nodes();
        }
        source.with_signs(&listed.proxied, self.surveyor.sampling.as_deref())
    }

    /// The caveat that the backends of routes may be unknown.
    pub(in crate::cli) fn unseen_routes(&self) -> Option<String> {
        if !self.lacks_routes {
            return None;
        }
        let cause = match self.origin {
            Origin::Cluster(_) => "You may not list all",
            Origin::Files(_) => "The files have no",
        };
        Some(format!(
            "{cause} Ingresses or routes. Hints may not help their backends."
        ))
    }
}
