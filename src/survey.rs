//! Collects and owns the facts that a command's [`Survey`] refers to.
//!
//! A command reads what it needs and may read. Any other fact stays unknown.

pub(crate) mod metrics;

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use zonewise_client::api::loader::{Listed, load};
use zonewise_client::api::{ApiError, PAGE_TIMEOUT};
use zonewise_client::prometheus::peaks::Peaks;
use zonewise_client::samples::metrics_api::MetricsApi;
use zonewise_client::samples::source::SampleSource;
use zonewise_client::webhook_configuration::scope::{Scope, is_excluded};
use zonewise_hints::cluster::facts::data_plane::{DataPlane, Platform};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::{Cluster, Resource, Writer};
use zonewise_hints::cluster::usage::sampling::{Sampling, SteadySlice};
use zonewise_hints::settings::Settings;
use zonewise_load::NetInstallation;
use zonewise_report::{
    Filter, Loads, Observer, OneSample, RecommendedActions, ServiceFallback, SourceObjects, Survey,
    TrafficTable, sampled_cores,
};

use self::metrics::Purpose;
use crate::warning::warn;

/// An emergency can't wait long for the pods' CPU. Without it, the load is unknown.
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(5);

type Excludes = dyn Fn(&str, &SliceRecord) -> bool;
type Cores = dyn Fn(&str) -> Option<f64>;

/// The fields are those of a [`Survey`]. A clone shares the large ones.
#[derive(Clone)]
pub(crate) struct Surveyor {
    pub cluster: Arc<Cluster>,
    pub settings: Settings,
    pub data_plane: DataPlane,
    pub installation: NetInstallation,
    pub platform: Platform,
    /// From when on samples fit the slices.
    pub steady: Vec<SteadySlice>,
    pub sampling: Option<Rc<Sampling>>,
    pub peaks: Rc<Peaks>,
    pub lacks_routes: bool,
    pub traffic: Option<Arc<TrafficTable>>,
    pub recommended: Option<RecommendedActions>,
    excludes: Rc<Excludes>,
    loads: Option<Rc<OneSample>>,
    cores: Rc<Cores>,
}

impl Surveyor {
    /// For a report on what would happen if zonewise ran and saw every slice.
    pub(crate) fn new(cluster: Arc<Cluster>, settings: Settings, data_plane: DataPlane) -> Self {
        Self {
            cluster,
            settings,
            data_plane,
            installation: NetInstallation::default(),
            platform: Platform::default(),
            steady: Vec::new(),
            sampling: None,
            peaks: Rc::new(Peaks::NotAsked),
            traffic: None,
            recommended: None,
            excludes: Rc::new(|_, _| false),
            loads: None,
            cores: Rc::new(|_| None),
            lacks_routes: false,
        }
    }

    /// Takes the webhook's selectors.
    pub(crate) fn set_scopes(&mut self, scopes: Vec<Scope>) {
        let cluster = self.cluster.clone();
        self.excludes = Rc::new(move |name, slice| is_excluded(&scopes, &cluster, name, slice));
    }

    /// The `source` borrows the objects, so its owner passes it.
    pub(crate) fn survey<'a>(&'a self, source: Option<&'a SourceObjects<'a>>) -> Survey<'a> {
        Survey {
            cluster: &self.cluster,
            settings: &self.settings,
            source,
            sightings: None,
            excludes: &*self.excludes,
            data_plane: self.data_plane,
            observer: Observer::Command(self.installation),
            loads: self.loads.as_deref().map_or(Loads::Unknown, Loads::Sampled),
            cores: &*self.cores,
            lacks_routes: self.lacks_routes,
            traffic: self.traffic.as_deref(),
            sampling: self.sampling.as_deref(),
            history: self.peaks.history(),
            platform: self.platform,
            recommended: self.recommended.as_ref(),
        }
    }

    /// Lists one resource into the cluster's `writer`. A `namespace` limits only Services and slices.
    pub(crate) async fn list(
        &mut self,
        client: &Client,
        writer: &mut Writer,
        resource: Resource,
        mut namespace: Option<&str>,
    ) -> Result<(), ApiError> {
        match resource {
            Resource::Nodes | Resource::Namespaces => namespace = None,
            Resource::Services => {}
            Resource::EndpointSlices => self.steady.clear(),
        }
        let keep = |object: &Listed| {
            if resource == Resource::EndpointSlices {
                self.steady.extend(SteadySlice::read(&object.read()));
            }
        };
        load(client, writer, resource, namespace, keep).await
    }

    /// Takes one sample of the selected Services' pods, or warns that it can't.
    pub(crate) async fn sample(
        &mut self,
        source: &dyn SampleSource,
        filter: &Filter,
        purpose: Purpose,
    ) {
        let steady = std::mem::take(&mut self.steady);
        let sampling = metrics::read(source, &self.survey(None), filter, steady, purpose).await;
        self.sampling = sampling.map(Rc::new);
    }

    /// Takes the load of the `filter`'s Services from the samples.
    pub(crate) fn measure(&mut self, filter: &Filter) {
        if let Some(sampling) = &self.sampling {
            let loads = OneSample::of(&self.cluster, &self.settings, sampling, filter);
            self.loads = Some(loads.into());
            let cores = sampled_cores(&self.cluster, sampling);
            self.cores = Rc::new(move |name| cores.get(name).copied());
        }
    }

    /// Like [`Self::measure`], for the samples of files.
    pub(crate) fn measure_files(&mut self, sampling: Option<&Sampling>) {
        self.sampling = sampling.cloned().map(Rc::new);
        self.measure(&Filter::default());
    }

    /// Samples and measures these Services, unless that takes long.
    pub(crate) async fn measure_in_haste(
        &mut self,
        client: &Client,
        names: Vec<String>,
        purpose: Purpose,
    ) {
        if names.is_empty() {
            return;
        }
        let filter = Filter {
            names,
            ..Filter::default()
        };
        let source = MetricsApi::new(client.clone(), PAGE_TIMEOUT);
        let read = self.sample(&source, &filter, purpose);
        match tokio::time::timeout(SAMPLE_TIMEOUT, read).await {
            Ok(()) => self.measure(&filter),
            Err(_) => warn("no load is measured, because reading the pods' CPU takes too long"),
        }
    }

    /// What happens to these Services without zonewise. This samples only those that borrow pods.
    pub(crate) async fn fallbacks(
        &mut self,
        client: &Client,
        names: &[impl AsRef<str>],
    ) -> Vec<ServiceFallback> {
        let survey = self.survey(None);
        let all = names.iter().filter_map(|it| survey.fallback(it.as_ref()));
        let (borrowers, mut all): (Vec<_>, Vec<_>) = all.partition(|it| it.borrows);
        let borrowers: Vec<String> = borrowers.into_iter().map(|it| it.service).collect();
        self.measure_in_haste(client, borrowers.clone(), Purpose::Fallback)
            .await;
        let survey = self.survey(None);
        all.extend(borrowers.iter().filter_map(|name| survey.fallback(name)));
        all
    }
}
