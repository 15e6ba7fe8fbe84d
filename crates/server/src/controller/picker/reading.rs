//! Reads what the picks need beside the cache: the routes, the data plane and the pods.
//!
//! An API server can refuse a read for a while after its restart. So the last successful read stands
//! in for a refused one, and for a missing metrics API. Without any, the objects count as absent.
//!
//! Any other error changes no pick. If it concerns the pods of a namespace, it affects no other.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use tokio::time::Instant;
use zonewise_client::routes::Routes;
use zonewise_client::samples::metrics_api::not_installed;
use zonewise_client::samples::source::{Cause, SampleSource as _, SourceError};
use zonewise_client::samples::wanted_pods::WantedPods;
use zonewise_client::status_api::summary::PickingSummary;
use zonewise_hints::cluster::by_namespace;
use zonewise_hints::cluster::facts::protocol::SeenProbes;
use zonewise_hints::cluster::store::ServiceState;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::picks::{SeenPods, Sightings};

use super::{PICKS_IN_WINDOW, Picker};
use crate::controller::data_plane::{DataPlaneRead, REFRESH_WINDOWS};
use crate::controller::state::Picking;

/// The Services that the leader reads for.
pub(super) type Subjects = BTreeMap<Arc<str>, Subject>;

/// What the leader reads for a Service, beside the routes and the data plane.
#[derive(PartialEq, Eq)]
pub(super) enum Subject {
    /// It inherits Overlap, and needs its PodMetrics and its pods.
    Inheriting,
    /// It needs only its PodMetrics, which show a sidecar.
    MeasuredOptIn,
    /// It needs nothing more.
    UnmeasuredOptIn,
}

/// What the reads of this term have shown.
#[derive(Default)]
pub(super) struct Reads {
    /// Whether the pods of every namespace have been asked for.
    pub is_complete: bool,
    by_service: HashMap<Arc<str>, SeenPods>,
    by_namespace: BTreeMap<Box<str>, NamespaceRead>,
}

struct NamespaceRead {
    at: Instant,
    /// A success has the resource that zonewise may not read there, if any.
    outcome: Result<Option<&'static str>, SourceError>,
}

impl Picker {
    /// Reads all that the picks and the reports need. `None` if no pick may change.
    pub(super) async fn read(
        &self,
        reads: &mut Reads,
        subjects: &Subjects,
        waiting: &BTreeSet<Arc<str>>,
        summary: &mut PickingSummary,
    ) -> Option<Picking> {
        // The pods can take long, so the routes come last, and are fresh.
        self.read_pods(reads, subjects, waiting, summary).await;

        let DataPlaneRead {
            data_plane,
            platform,
            error,
        } = self.data_plane.read(self.window / PICKS_IN_WINDOW).await;
        match error {
            Some(error) if error.is_refusal() => {
                summary.refused.push("the data plane's settings".to_owned());
            }
            Some(error) => {
                summary.problem = Some(format!("reading the data plane failed: {error}"));
                return None;
            }
            None => {}
        }

        let mut routes = Routes::read(&self.client, None).await;
        let lacks_routes = !routes.refused.is_empty();
        summary.refused.extend(routes.refused);
        if let Some((kind, error)) = routes.failed.first() {
            summary.problem = Some(format!("listing {kind} failed: {error}"));
            return None;
        }
        let earlier = self.state.picking.load_full();
        let kinds = &routes.refused_kinds;
        routes.proxied.keep(&earlier.sightings.proxied, kinds);
        let examined = subjects.iter().filter(|&(name, kind)| {
            *kind == Subject::UnmeasuredOptIn || reads.by_service.contains_key(name)
        });
        Some(Picking {
            sightings: Arc::new(Sightings::new(routes.proxied, reads.by_service.clone())),
            examined: examined.map(|(name, _)| name.clone()).collect(),
            lacks_routes,
            data_plane,
            platform,
            ..Picking::default()
        })
    }

    async fn read_pods(
        &self,
        reads: &mut Reads,
        subjects: &Subjects,
        waiting: &BTreeSet<Arc<str>>,
        summary: &mut PickingSummary,
    ) {
        let mut names: Vec<_> = subjects.keys().cloned().collect();
        names.retain(|name| subjects[name] != Subject::UnmeasuredOptIn);
        reads
            .by_service
            .retain(|name, _| names.binary_search(name).is_ok());
        let mut earlier = std::mem::take(&mut reads.by_namespace);
        let mut due = Vec::new();
        for (namespace, services) in by_namespace(&names) {
            let read = earlier.remove(namespace);
            let is_new = |it: &Arc<str>| waiting.contains(it) && !reads.by_service.contains_key(it);
            let is_fresh = read.as_ref().is_some_and(|it| {
                it.outcome.is_ok() && it.at.elapsed() < self.window * REFRESH_WINDOWS
            });
            if !is_fresh || services.iter().any(is_new) {
                due.push((read.as_ref().map(|it| it.at), namespace, services));
            }
            reads
                .by_namespace
                .extend(read.map(|it| (namespace.into(), it)));
        }

        // A slow namespace ends the pass, because each further one could take the whole timeout.
        // The oldest read comes first, so that the others get their turn in the next pass.
        due.sort_by_key(|(read_at, ..)| *read_at);
        for (_, namespace, services) in &due {
            let at = Instant::now();
            let outcome = self.read_namespace(namespace, services, subjects, &mut reads.by_service);
            let outcome = outcome.await;
            let is_slow = outcome.as_ref().is_err_and(|it| it.cause == Cause::Slow);
            let read = NamespaceRead { at, outcome };
            reads.by_namespace.insert((*namespace).into(), read);
            if is_slow {
                break;
            }
        }

        reads.is_complete = due.iter().all(|it| reads.by_namespace.contains_key(it.1));
        let mut refused = BTreeSet::<&str>::new();
        for (namespace, read) in &reads.by_namespace {
            match &read.outcome {
                Ok(resource) => refused.extend(*resource),
                Err(error) if summary.problem.is_none() => {
                    summary.problem = Some(format!("in the namespace {namespace}, {error}"));
                }
                Err(_) => {}
            }
        }
        summary
            .refused
            .extend(refused.into_iter().map(String::from));
    }

    /// Adds what the pods of the `services` show to `seen`. It leaves out a Service whose pods have
    /// no sample yet. Returns the resource that zonewise may not read, if any.
    async fn read_namespace(
        &self,
        namespace: &str,
        services: &[Arc<str>],
        subjects: &Subjects,
        seen: &mut HashMap<Arc<str>, SeenPods>,
    ) -> Result<Option<&'static str>, SourceError> {
        let mut samples = match self.metrics.read(Some(namespace)).await {
            Ok(mut all) => all.remove(namespace).unwrap_or_default(),
            Err(error) if error.cause == Cause::Forbidden || error == not_installed() => {
                for name in services {
                    seen.entry(name.clone()).or_insert_with(|| SeenPods {
                        probes: SeenProbes::Missing,
                        ..SeenPods::default()
                    });
                }
                return Ok((error.cause == Cause::Forbidden).then_some("pods.metrics.k8s.io"));
            }
            Err(error) => return Err(error),
        };

        let with_state = |name: &Arc<str>| Some((name.clone(), self.cluster.service(name)?));
        let all = services.iter().filter_map(with_state);
        let (states, others): (Vec<_>, Vec<_>) =
            all.partition(|(name, _)| subjects[name] == Subject::Inheriting);
        let mut wanted = WantedPods::default();
        for (_, state) in &states {
            wanted.add_pods(state, &samples, false);
        }
        // One call reads pods for only a short time. The Services that it has not reached must not
        // lose their places to the others.
        let mut shown = 0;
        let may_read_pods = loop {
            let added = self.metrics.add_resources(namespace, &wanted, &mut samples);
            match added.await {
                Ok(()) => {}
                Err(error) if error.cause == Cause::Forbidden => break false,
                Err(error) => return Err(error),
            }
            let now_shown = states.iter().filter(|it| shows_pods(&it.1, &samples, true));
            let now_shown = now_shown.count();
            if now_shown == shown || now_shown == states.len() {
                break true;
            }
            shown = now_shown;
        };

        for (name, state) in states {
            if shows_pods(&state, &samples, may_read_pods) {
                let mut pods = SeenPods::of(&state, &samples);
                if !may_read_pods && pods.probes == SeenProbes::Missing {
                    // A refusal takes back nothing that an earlier read has shown.
                    pods.probes = match seen.get(&name).map(|it| &it.probes) {
                        Some(read @ SeenProbes::Read(_)) => read.clone(),
                        _ => SeenProbes::Forbidden,
                    };
                }
                seen.insert(name, pods);
            }
        }
        for (name, state) in others {
            if shows_pods(&state, &samples, false) {
                seen.insert(name, SeenPods::of(&state, &samples));
            }
        }
        Ok((!may_read_pods).then_some("pods"))
    }
}

/// Whether the `samples` show all that can be known of one pod. Endpoints without pods show nothing.
fn shows_pods(state: &ServiceState, samples: &Samples, may_read_pods: bool) -> bool {
    let endpoints = || state.slices.iter().flat_map(|slice| &slice.endpoints);
    if endpoints().all(|it| it.pod.is_none()) {
        return endpoints().next().is_some();
    }
    let mut found = endpoints().filter_map(|it| samples.of(it.pod?));
    found.any(|sample| !may_read_pods || samples.resources(sample).is_some())
}
