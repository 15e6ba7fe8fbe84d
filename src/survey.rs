//! Fills the [`Survey`] of every command.
//!
//! A command lists what it needs and may read, and hands that to [`Surveyor::new`]. The load stays
//! unknown until the command takes a sample.

pub(crate) mod metrics;

use std::sync::Arc;
use std::time::Duration;

use kube::Client;

use crate::warning::warn;
use zonewise_client::api::loader::{Listed, load};
use zonewise_client::api::{ApiError, PAGE_TIMEOUT};
use zonewise_client::samples::metrics_api::MetricsApi;
use zonewise_client::webhook_configuration::scope::{Scope, is_excluded};
use zonewise_core::cluster::sampling::{Sampling, SteadySlice};
use zonewise_core::cluster::slice::SliceRecord;
use zonewise_core::cluster::store::{Cluster, ClusterOptions, Resource, Writer};
use zonewise_core::internal::{DataPlane, Loads, NetInstallation, Observer, OneSample, Survey};
use zonewise_core::report::{Depth, Filter, ServiceFallback};
use zonewise_core::settings::Settings;

/// An emergency can't wait long for the pods' CPU. Without it, the load is unknown.
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(5);

/// The lists of a cluster, and from when on samples fit its slices.
pub(crate) struct Lists {
    pub writer: Writer,
    pub steady: Vec<SteadySlice>,
}

impl Lists {
    pub(crate) fn new(options: ClusterOptions) -> Self {
        Self {
            writer: Writer::with_options(options),
            steady: Vec::new(),
        }
    }

    /// Lists one resource. A `namespace` limits only Services and slices.
    pub(crate) async fn read(
        &mut self,
        client: &Client,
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
        load(client, &mut self.writer, resource, namespace, keep).await
    }
}

/// What a command knows beyond the listed objects.
#[derive(Clone)]
pub(crate) struct Context {
    pub settings: Settings,
    /// The webhook's selectors; empty if they are unknown.
    pub scopes: Vec<Scope>,
    pub installation: NetInstallation,
    pub data_plane: DataPlane,
}

impl Context {
    /// For a report on what would happen if zonewise ran and saw every slice.
    pub(crate) fn assumed(settings: Settings, data_plane: DataPlane) -> Self {
        Self {
            settings,
            scopes: Vec::new(),
            installation: NetInstallation::default(),
            data_plane,
        }
    }
}

type Excludes = dyn Fn(&str, &SliceRecord) -> bool;

/// Owns the facts that a [`Survey`] refers to.
pub(crate) struct Surveyor {
    cluster: Arc<Cluster>,
    context: Context,
    excludes: Box<Excludes>,
    sample: Option<OneSample>,
}

impl Surveyor {
    pub(crate) fn new(cluster: Arc<Cluster>, context: Context) -> Self {
        let scopes = context.scopes.clone();
        Self {
            cluster: cluster.clone(),
            context,
            excludes: Box::new(move |name, slice| is_excluded(&scopes, &cluster, name, slice)),
            sample: None,
        }
    }

    /// A command that keeps the source objects or reads bytes adds those.
    pub(crate) fn survey(&self, depth: Depth) -> Survey<'_> {
        Survey {
            cluster: &self.cluster,
            settings: &self.context.settings,
            depth,
            source: None,
            excludes: &*self.excludes,
            data_plane: self.context.data_plane,
            observer: Observer::Command(self.context.installation),
            loads: self.sample.as_ref().map_or(Loads::Unknown, Loads::Sampled),
            traffic: None,
        }
    }

    /// Takes the load of the `filter`'s Services from samples that were read already.
    pub(crate) fn measure(&mut self, sampling: Option<&Sampling>, filter: &Filter) {
        let settings = &self.context.settings;
        self.sample = sampling.map(|it| OneSample::of(&self.cluster, settings, it, filter));
    }

    /// Reads the load of these Services, or warns that it can't.
    pub(crate) async fn sample(
        &mut self,
        client: &Client,
        names: Vec<String>,
        steady: Vec<SteadySlice>,
    ) {
        if names.is_empty() {
            return;
        }
        let filter = Filter {
            names,
            ..Filter::default()
        };
        let source = MetricsApi::new(client.clone(), PAGE_TIMEOUT);
        let survey = self.survey(Depth::Decisions);
        let read = metrics::read(&source, &survey, &filter, steady, metrics::Purpose::Report);
        match tokio::time::timeout(SAMPLE_TIMEOUT, read).await {
            Ok(sampling) => self.measure(sampling.as_ref(), &filter),
            Err(_) => warn("no load is measured, because reading the pods' CPU takes too long"),
        }
    }

    /// What happens to these Services without zonewise. This samples only those that borrow pods.
    pub(crate) async fn fallbacks(
        &mut self,
        client: &Client,
        names: &[impl AsRef<str>],
        steady: Vec<SteadySlice>,
    ) -> Vec<ServiceFallback> {
        let survey = self.survey(Depth::Decisions);
        let all = names.iter().filter_map(|it| survey.fallback(it.as_ref()));
        let (borrowers, mut all): (Vec<_>, Vec<_>) = all.partition(|it| it.borrows);
        let borrowers: Vec<String> = borrowers.into_iter().map(|it| it.service).collect();
        self.sample(client, borrowers.clone(), steady).await;
        let survey = self.survey(Depth::Decisions);
        all.extend(borrowers.iter().filter_map(|name| survey.fallback(name)));
        all
    }
}
