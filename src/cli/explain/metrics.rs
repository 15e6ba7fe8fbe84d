//! Reads one sample of each pod from the cluster. If that fails, `explain` says why and works without it.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::try_join_all;
use jiff::Timestamp;

use zonewise_client::samples::source::{Cause, SampleSource, SamplesByNamespace};
use zonewise_client::samples::wanted_pods::WantedPods;
use zonewise_core::cluster::sampling::{Sampling, SteadySlice};
use zonewise_core::cluster::split;
use zonewise_core::cluster::store::Cluster;
use zonewise_core::decide::Snapshot;
use zonewise_core::internal::Cover;
use zonewise_core::report::Filter;
use zonewise_core::settings::Settings;

/// For more namespaces, one list of all namespaces is faster.
const MAX_LISTS: usize = 3;

/// For more Services, pods are read only under the safety net: each workload takes a call.
const MAX_WITH_RESOURCES: usize = 50;

/// Reads the namespaces of the selected Services that have pods or hints. `None` if there are no samples.
pub(super) async fn read(
    source: &dyn SampleSource,
    cluster: &Cluster,
    filter: &Filter,
    slices: Vec<SteadySlice>,
    settings: &Settings,
) -> Option<Sampling> {
    let names = cluster.service_names();
    let selected = names.iter().filter(|name| filter.selects(cluster, name));
    let measurable = selected.filter(|name| has_pods_or_hints(cluster, name));
    let mut measurable: Vec<&Arc<str>> = measurable.collect();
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
    let lists = try_join_all(scopes.into_iter().map(|scope| source.read(scope))).await;
    let samples = lists.map(|lists| lists.into_iter().flatten().collect::<SamplesByNamespace>());
    let problem = match samples {
        Ok(mut samples) if !samples.is_empty() => {
            if measurable.len() > MAX_WITH_RESOURCES {
                measurable.retain(|name| {
                    Cover::of(&Snapshot::take(cluster, Some(name)), name, settings).is_some()
                });
            }
            add_resources(source, cluster, &measurable, &mut samples).await;
            return Some(Sampling::new(samples, Timestamp::now(), slices));
        }
        Ok(_) => "the metrics API lists no pods; if metrics-server has just started, try again in a minute".into(),
        Err(error) => error.to_string(),
    };
    crate::cli::warn(&format!("no load is measured: {problem}"));
    None
}

/// Adds the requests and limits of the pods of `services`, which are sorted.
async fn add_resources(
    source: &dyn SampleSource,
    cluster: &Cluster,
    services: &[&Arc<str>],
    all: &mut SamplesByNamespace,
) {
    for services in services.chunk_by(|one, other| split(one).0 == split(other).0) {
        let (namespace, _) = split(services[0]);
        let Some(samples) = all.get_mut(namespace) else {
            continue;
        };
        let mut wanted = WantedPods::default();
        for service in services {
            wanted.add(cluster, service, samples, false);
        }
        if let Err(error) = source.add_resources(namespace, &wanted, samples).await {
            // Many users may not read pods.
            if error.cause != Cause::Forbidden {
                crate::cli::warn(&format!("busy pods may go unnoticed: {error}"));
            }
            return;
        }
    }
}

fn has_pods_or_hints(cluster: &Cluster, service: &str) -> bool {
    let state = cluster.service(service).unwrap_or_default();
    state.slices.iter().any(|slice| {
        let mut endpoints = slice.endpoints.iter();
        slice.has_zone_hints() || endpoints.any(|endpoint| endpoint.pod.is_some())
    })
}
