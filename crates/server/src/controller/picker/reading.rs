//! Reads what the picks need beside the cache: the routes, the data plane and the pods.
//!
//! A kind that is not installed counts as empty, and so does one that zonewise may not read. After
//! any other error, no Service gets a place, and only a read that succeeded can take one away.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use tokio::time::Instant;
use zonewise_client::data_plane::Detection;
use zonewise_client::routes::Routes;
use zonewise_client::samples::metrics_api::not_installed;
use zonewise_client::samples::source::{Cause, SampleSource as _, SourceError};
use zonewise_client::samples::wanted_pods::WantedPods;
use zonewise_client::status_api::summary::PickingSummary;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::ServiceState;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::picks::{SeenPods, Sightings};

use super::Picker;
use crate::controller::state::Picking;

/// The pods of a namespace are read again after so many windows.
const REFRESH_WINDOWS: u32 = 5;

/// What the pods have shown so far.
#[derive(Default)]
pub(super) struct PodReads {
    by_service: HashMap<Arc<str>, SeenPods>,
    by_namespace: HashMap<Box<str>, NamespaceRead>,
}

struct NamespaceRead {
    at: Instant,
    /// The resource that zonewise may not read there.
    refused: Option<&'static str>,
}

/// What the pods of one namespace show.
struct Seen {
    by_service: Vec<(Arc<str>, SeenPods)>,
    refused: Option<&'static str>,
}

impl Picker {
    /// Reads all that the picks among the sorted `names` need. `None` if no pick may change.
    pub(super) async fn read(
        &self,
        pods: &mut PodReads,
        names: &[Arc<str>],
        waiting: &BTreeSet<Arc<str>>,
        summary: &mut PickingSummary,
    ) -> Option<Picking> {
        // The pods can take long, so the routes come last, and are fresh.
        self.read_pods(pods, names, waiting, summary).await;

        // kube-proxy counts as current unless its image says otherwise, because a list of the nodes
        // in each window would cost too much.
        let detection = Detection::of_cluster(&self.client, async || None).await;
        match detection.unread() {
            Some(error) if error.is_refusal() => {
                summary.refused.push("the data plane's settings".to_owned());
            }
            Some(error) => {
                summary.problem = Some(format!("reading the data plane failed: {error}"));
                return None;
            }
            None => {}
        }

        let routes = Routes::read(&self.client, None).await;
        summary.refused.extend(routes.refused);
        if let Some((kind, error)) = routes.failed.first() {
            summary.problem = Some(format!("listing {kind} failed: {error}"));
            return None;
        }
        Some(Picking {
            sightings: Arc::new(Sightings::new(routes.proxied, pods.by_service.clone())),
            data_plane: detection.data_plane(),
            platform: detection.platform(None, false),
            ..Picking::default()
        })
    }

    async fn read_pods(
        &self,
        pods: &mut PodReads,
        names: &[Arc<str>],
        waiting: &BTreeSet<Arc<str>>,
        summary: &mut PickingSummary,
    ) {
        let refresh = self.window * REFRESH_WINDOWS;
        pods.by_namespace.retain(|_, it| it.at.elapsed() < refresh);
        pods.by_service
            .retain(|name, _| names.binary_search(name).is_ok());

        for services in names.chunk_by(|one, other| split(one).0 == split(other).0) {
            let (namespace, _) = split(&services[0]);
            let is_new = |it: &Arc<str>| waiting.contains(it) && !pods.by_service.contains_key(it);
            if pods.by_namespace.contains_key(namespace) && !services.iter().any(is_new) {
                continue;
            }
            match self.read_namespace(namespace, services).await {
                Ok(seen) => {
                    pods.by_service.extend(seen.by_service);
                    let read = NamespaceRead {
                        at: Instant::now(),
                        refused: seen.refused,
                    };
                    pods.by_namespace.insert(namespace.into(), read);
                }
                Err(error) => {
                    summary.problem = Some(error.to_string());
                    // Each further namespace could take the whole timeout.
                    if error.cause == Cause::Slow {
                        break;
                    }
                }
            }
        }
        let refused = pods.by_namespace.values().filter_map(|it| it.refused);
        let refused: BTreeSet<&str> = refused.collect();
        summary
            .refused
            .extend(refused.into_iter().map(String::from));
    }

    /// What the pods of the `services` show. It leaves out a Service whose pods have no sample yet.
    async fn read_namespace(
        &self,
        namespace: &str,
        services: &[Arc<str>],
    ) -> Result<Seen, SourceError> {
        let mut samples = match self.metrics.read(Some(namespace)).await {
            Ok(mut all) => all.remove(namespace).unwrap_or_default(),
            Err(error) if error.cause == Cause::Forbidden || error == not_installed() => {
                let unseen = |name: &Arc<str>| (name.clone(), SeenPods::default());
                return Ok(Seen {
                    by_service: services.iter().map(unseen).collect(),
                    refused: (error.cause == Cause::Forbidden).then_some("pods.metrics.k8s.io"),
                });
            }
            Err(error) => return Err(error),
        };

        let with_state = |name: &Arc<str>| Some((name.clone(), self.cluster.service(name)?));
        let states: Vec<_> = services.iter().filter_map(with_state).collect();
        let mut wanted = WantedPods::default();
        for (_, state) in &states {
            wanted.add_pods(state, &samples, false);
        }
        let added = self.metrics.add_resources(namespace, &wanted, &mut samples);
        let may_read_pods = match added.await {
            Ok(()) => true,
            Err(error) if error.cause == Cause::Forbidden => false,
            Err(error) => return Err(error),
        };

        let mut seen = Vec::new();
        for (name, state) in states {
            if shows_pods(&state, &samples, may_read_pods) {
                seen.push((name, SeenPods::of(&state, &samples)));
            }
        }
        Ok(Seen {
            by_service: seen,
            refused: (!may_read_pods).then_some("pods"),
        })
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
