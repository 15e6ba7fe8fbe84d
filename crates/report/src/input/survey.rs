//! The one input of every report: a cache, and all that is known about it.
//!
//! A new fact is a field of [`Survey`], with a value that says "unknown". The type has no default,
//! so neither the commands' reader nor the server builds until it says what it knows.

use std::sync::Arc;

use zonewise_hints::cluster::facts::data_plane::{DataPlane, Platform};
use zonewise_hints::cluster::facts::signs::ServiceSigns;
use zonewise_hints::cluster::facts::suitability::{Objection, Suitability};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::{Bypass, Cluster, ServiceState};
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::Policy;
use zonewise_hints::picks::{PickInput, Sightings, ready_cores};
use zonewise_hints::planner::reason::Skip;
use zonewise_hints::settings::Settings;
use zonewise_load::{
    NetInstallation, ReplicaFacts, ServiceCpu, ServiceLoad, Silence, Utilizations,
};

use super::history::History;
use super::one_sample::OneSample;
use super::recommended::RecommendedActions;
use super::source::SourceObjects;
use super::traffic::TrafficTable;

/// All facts that a report needs. Services are named as `namespace/name`.
#[derive(Clone, Copy)]
pub struct Survey<'a> {
    /// The cache.
    pub cluster: &'a Cluster,
    /// The settings for decisions.
    pub settings: &'a Settings,
    /// The objects that `cluster` was loaded from; `None` if they were not kept.
    pub source: Option<&'a SourceObjects<'a>>,
    /// What a leader has read in place of those objects.
    pub sightings: Option<&'a Sightings>,
    /// Whether the webhook's selectors exclude a slice of a Service.
    pub excludes: &'a dyn Fn(&str, &SliceRecord) -> bool,
    /// Which hints the nodes follow.
    pub data_plane: DataPlane,
    /// Who reports.
    pub observer: Observer<'a>,
    /// The load and the CPU of the pods.
    pub loads: Loads<'a>,
    /// The [CPU](crate::service_cores) that stands for the traffic of a Service.
    pub cores: &'a dyn Fn(&str) -> Option<f64>,
    /// Whether the cluster has Ingresses or other routes that could not be read.
    pub lacks_routes: bool,
    /// The measured bytes; `None` if they are unknown.
    pub traffic: Option<&'a TrafficTable>,
    /// One sample of each pod; `None` unless a command has read them.
    pub sampling: Option<&'a Sampling>,
    /// The week's peaks; `None` without Prometheus.
    pub history: Option<&'a History>,
    /// What advice must know beyond the cache.
    pub platform: Platform,
    /// What `recommend` says; `None` unless a command has asked it.
    pub recommended: Option<&'a RecommendedActions>,
}

/// Who reports, and what it knows of the zonewise that would have to act.
#[derive(Clone, Copy)]
pub enum Observer<'a> {
    /// It sees the installation from outside.
    Command(NetInstallation),
    /// It knows its own state for each Service.
    Replica(&'a dyn Fn(&str) -> ReplicaFacts),
}

/// What is known about the load of the pods.
#[derive(Clone, Copy)]
pub enum Loads<'a> {
    /// No samples were read.
    Unknown,
    /// A command has read samples once.
    Sampled(&'a OneSample),
    /// The load of each Service and the CPU of its pods, which the load loop keeps up to date.
    Followed(&'a dyn Fn(&str) -> Option<ServiceLoad>, &'a Utilizations),
}

impl Survey<'_> {
    /// Whether the Service `namespace/name` is opted in, even by an invalid annotation.
    pub fn is_opted_in(&self, service: &str) -> bool {
        let snapshot = Snapshot::take(self.cluster, Some(service));
        if snapshot.service().is_none_or(|it| it.service.is_none()) {
            return false;
        }
        let policy = Policy::of(&snapshot, service, self.settings);
        policy.source.is_some()
    }

    /// What the routes, and the pods of these `slices`, show about the Service.
    pub(crate) fn signs<'s>(
        &self,
        service: &str,
        slices: impl Iterator<Item = &'s Arc<SliceRecord>>,
    ) -> ServiceSigns {
        let mut signs = match (self.source, self.sightings) {
            (Some(source), _) => source.signs.of(self.cluster, service, slices),
            (None, Some(sightings)) => sightings.signs(self.cluster, service, slices),
            (None, None) => ServiceSigns::default(),
        };
        // The leader may have read the routes that this report can't.
        if self.lacks_routes && signs.bypass.is_none() {
            let state = self.cluster.service(service).unwrap_or_default();
            if state.stored_weights().and_then(|it| it.skip()) == Some(Skip::RouteBackend) {
                signs.bypass = Some(Bypass::Route("an Ingress or a route".into()));
            }
        }
        signs
    }

    /// What speaks against hints for the Service, given these `signs`.
    pub(crate) fn objections_by(&self, name: &str, signs: &ServiceSigns) -> Vec<Objection> {
        let Some(state) = &self.cluster.service(name) else {
            return Vec::new();
        };
        let suitability = Suitability {
            cluster: self.cluster,
            name,
            state,
            signs,
            data_plane: self.data_plane,
            platform: self.platform,
        };
        let mut all = suitability.objections();
        // Bytes that are measured for the Service itself did pass through it. Only those that are
        // summed from pods have a pod count.
        let bytes = self.traffic.and_then(|it| it.bytes(name));
        if bytes.is_some_and(|it| it.report.pods.is_none()) {
            all.retain(|it| !matches!(it, Objection::Bypass(_)));
        }
        all
    }

    /// The same by the signs of all its slices.
    pub(crate) fn objections(&self, name: &str) -> Vec<Objection> {
        let state = self.cluster.service(name).unwrap_or_default();
        self.objections_by(name, &self.signs(name, state.slices.iter()))
    }

    /// Gives `pick` what a command knows for the picks of an inherited Overlap.
    pub fn picking<T>(&self, pick: impl FnOnce(&PickInput<'_>) -> T) -> T {
        pick(&PickInput {
            cluster: self.cluster,
            settings: self.settings,
            data_plane: self.data_plane,
            platform: self.platform,
            excludes: self.excludes,
            signs: &|name, state| self.signs(name, state.slices.iter()),
            is_seen: &|_| true,
            cores: &|name, state| ready_cores(state, self.sampling?.samples.get(split(name).0)?),
            bytes: &|name| self.traffic?.served(name),
        })
    }

    /// Answers "what if" the Service had this `change`. `None` if the Service is unknown.
    pub(crate) fn assuming<T>(
        &self,
        name: &Arc<str>,
        change: impl FnOnce(&ServiceState) -> ServiceState,
        ask: impl FnOnce(&Survey<'_>) -> T,
    ) -> Option<T> {
        let changed = Arc::new(change(&*self.cluster.service(name)?));
        let cluster = &self.cluster.assuming([(name.clone(), changed)]);
        Some(ask(&Survey { cluster, ..*self }))
    }
}

impl Loads<'_> {
    pub(crate) fn load(self, service: &str) -> Option<ServiceLoad> {
        match self {
            Self::Unknown => None,
            Self::Sampled(sample) => sample.loads.get(service).cloned(),
            Self::Followed(load, _) => load(service),
        }
    }

    /// Whether there are samples that do not describe the present pods and hints.
    pub(crate) fn are_outdated(self, service: &str) -> bool {
        let load = self.load(service);
        load.is_some_and(|it| !matches!(it.measurement, Ok(_) | Err(Silence::Idle)))
    }

    pub(crate) fn cpu(self, service: &str) -> ServiceCpu {
        match self {
            Self::Unknown => ServiceCpu::default(),
            Self::Sampled(sample) => sample.cpu.of_service(service),
            Self::Followed(_, cpu) => cpu.of_service(service),
        }
    }
}

impl Observer<'_> {
    pub(crate) fn facts(self, service: &str) -> ReplicaFacts {
        match self {
            Self::Command(installation) => ReplicaFacts {
                sample_problem: None,
                borrowing_since: None,
                installation,
            },
            Self::Replica(facts) => facts(service),
        }
    }
}

/// How much a [`Reporter`](crate::Reporter) computes. Each level includes the earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Depth {
    /// The decision and its effect on traffic. Costs one decision per slice if the hints are up to date.
    Decisions,
    /// Also the caveats, and the advice on pods. That plans a Service several times.
    Remedies,
}
