//! Reads one sample of each pod from the cluster. If that fails, the command says why and works without it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::try_join_all;
use jiff::Timestamp;
use zonewise_client::api::{ApiError, Progress};
use zonewise_client::samples::pods_once::add_resources;
use zonewise_client::samples::source::{SampleSource, SamplesByNamespace};
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_hints::cluster::usage::sampling::{Sampling, SteadySlice};
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::pipeline::safe_start::would_start;
use zonewise_hints::decide::policy::Cover;
use zonewise_hints::words;
use zonewise_report::{Filter, Survey, may_be_candidate};

use crate::warning::warn;

/// For more namespaces, one list of all namespaces is faster.
const MAX_LISTS: usize = 3;

/// For more Services, pods are read only where the purpose needs them: each workload takes a call.
const MAX_WITH_RESOURCES: usize = 50;

const NO_PODS: &str =
    "the metrics API lists no pods; if metrics-server has just started, try again in a minute";

/// What the samples are for. In a large selection, that decides whose pods are read for their
/// limits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The Services under the safety net, and those whose safe start needs a forecast.
    Report,
    /// Those, and the Services that may be candidates.
    Preview,
    /// All Services that hints could help.
    Advice,
    /// All selected Services, because each borrows pods.
    Fallback,
    /// All selected Services, because a gate must judge each.
    Gate,
}

impl Purpose {
    fn needs_limits(self, survey: &Survey<'_>, name: &str) -> bool {
        let cluster = survey.cluster;
        let snapshot = Snapshot::take(cluster, Some(name));
        if Cover::of(&snapshot, name, survey.settings).is_some()
            || would_start(&snapshot, name, survey.settings)
        {
            return true;
        }
        match self {
            Self::Report => false,
            Self::Fallback | Self::Gate => true,
            Self::Preview => may_be_candidate(cluster, name, survey.settings),
            Self::Advice => {
                let state = cluster.service(name).unwrap_or_default();
                routed_endpoints(&state).count() > 1
            }
        }
    }
}

/// Reads the namespaces of the selected Services that have pods or hints. `None` if there are no samples.
pub(crate) async fn read(
    source: &dyn SampleSource,
    survey: &Survey<'_>,
    filter: &Filter,
    slices: Vec<SteadySlice>,
    purpose: Purpose,
) -> Option<Sampling> {
    let cluster = survey.cluster;
    let measurable = measurable(cluster, filter);
    let mut measurable: Vec<&str> = measurable.iter().map(|name| &**name).collect();
    let needed: BTreeSet<&str> = measurable.iter().map(|name| split(name).0).collect();
    if needed.is_empty() {
        return None;
    }
    // The scope `None` reads all namespaces in one list.
    let is_everywhere = filter.namespace.is_none() && filter.names.is_empty();
    let scopes = if is_everywhere || needed.len() > MAX_LISTS || !source.reads_by_namespace() {
        vec![None]
    } else {
        needed.into_iter().map(Some).collect()
    };
    let lists = try_join_all(scopes.into_iter().map(|scope| source.read(scope)));
    let lists = Progress::start()
        .during(lists, "reading the pods' metrics")
        .await;
    // Reading the pods can take minutes, which must not make the samples look stale.
    let read_at = Timestamp::now();
    let samples = lists.map(|lists| lists.into_iter().flatten().collect::<SamplesByNamespace>());
    let problem = match samples {
        Ok(mut samples) if !samples.is_empty() => {
            if measurable.len() > MAX_WITH_RESOURCES {
                measurable.retain(|name| purpose.needs_limits(survey, name));
            }
            match source.pod_client() {
                Ok(client) => {
                    let unread = add_resources(client, cluster, &measurable, &mut samples).await;
                    warn_of_unread(&unread, purpose);
                }
                Err(error) => warn(&format!("busy pods may go unnoticed: {error}")),
            }
            return Some(Sampling::new(samples, read_at, slices));
        }
        Ok(_) => NO_PODS.into(),
        Err(error) => error.to_string(),
    };
    warn(&format!("no load is measured: {problem}"));
    None
}

/// Names the Services whose pods could not be read, in one warning for each kind of cause.
fn warn_of_unread(unread: &BTreeMap<&str, ApiError>, purpose: Purpose) {
    // An error's text can name its pod, so the first error with an HTTP status stands for all.
    let mut by_status: BTreeMap<Option<u16>, Vec<&str>> = BTreeMap::new();
    for (&service, error) in unread {
        let status = match error {
            // Many users may not read pods, and only the preview and advice depend on them.
            ApiError::Forbidden(_) | ApiError::NotFound(_)
                if matches!(purpose, Purpose::Report | Purpose::Fallback) =>
            {
                continue;
            }
            ApiError::Forbidden(_) => Some(403),
            ApiError::NotFound(_) => Some(404),
            ApiError::Busy { code, .. } | ApiError::Status(code, _) => Some(*code),
            _ => None,
        };
        by_status.entry(status).or_default().push(service);
    }
    for services in by_status.values() {
        let names = words::short_list(services);
        let cause = cause(&unread[services[0]]);
        warn(&format!("the CPU limits of {names} are unknown: {cause}"));
    }
}

/// Why a pod could not be read, and the remedy if there is one.
fn cause(error: &ApiError) -> String {
    let failure = format!("reading a pod failed: {error}");
    match error {
        ApiError::Forbidden(_) => {
            "you need the permission to get pods, or zonewise.dev/cpu-capacity".into()
        }
        ApiError::NotFound(_) => "a pod has just ended; try again".into(),
        ApiError::Transport(_) => format!("{failure}; try again, or raise --request-timeout"),
        ApiError::Busy { .. } | ApiError::Status(500.., _) => format!("{failure}; try again"),
        _ => failure,
    }
}

/// Whether a sample for any [`Purpose`] has the limits of all selected pods.
pub(crate) fn reads_all_limits(cluster: &Cluster, filter: &Filter) -> bool {
    measurable(cluster, filter).len() <= MAX_WITH_RESOURCES
}

fn measurable(cluster: &Cluster, filter: &Filter) -> Vec<Arc<str>> {
    let mut names = filter.services(cluster);
    names.retain(|name| has_pods_or_hints(cluster, name));
    names
}

fn has_pods_or_hints(cluster: &Cluster, service: &str) -> bool {
    let state = cluster.service(service).unwrap_or_default();
    state.slices.iter().any(|slice| {
        let mut endpoints = slice.endpoints.iter();
        slice.has_zone_hints() || endpoints.any(|endpoint| endpoint.pod.is_some())
    })
}
