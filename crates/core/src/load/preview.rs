//! What the safety net would do with the first sample of each Service.

use std::sync::Arc;

use super::namespace::NamespaceLoad;
use super::tracker::Tracker;
use crate::cluster::samples::Samples;
use crate::cluster::sampling::Sampling;
use crate::cluster::split;
use crate::cluster::store::Cluster;
use crate::decide::policy::Policy;
use crate::decide::removal::with_kubernetes_hints;
use crate::decide::{Snapshot, decide_all};
use crate::settings::Settings;

/// Services are named as `namespace/name`.
#[derive(Debug, Default)]
pub struct NetPreview {
    /// How many Services are under the safety net.
    pub services: usize,
    /// Those that would get other hints than Kubernetes' own.
    pub borrowing: Vec<Arc<str>>,
    /// Those whose ready pods lack samples or readable resources.
    pub unmeasured: Vec<Arc<str>>,
}

impl NetPreview {
    /// Plays one window of the load loop for these `services`. The `cluster` then has what the leader would have stored, so
    /// reports show the result. Only a command's own copy of a cluster may be passed.
    pub fn assume<'a>(
        cluster: &Cluster,
        settings: &Settings,
        services: impl Iterator<Item = &'a Arc<str>>,
        sampling: Option<&Sampling>,
    ) -> Self {
        let mut preview = Self::default();
        let no_samples = Samples::default();
        let now = sampling.map(|it| it.now).unwrap_or_default();
        for name in services {
            let policy = Policy::of(&Snapshot::take(cluster, Some(name)), name, settings);
            if policy.net.is_none() || policy.is_reserved {
                continue;
            }
            preview.services += 1;

            let samples = sampling.and_then(|it| it.samples.get(split(name).0));
            let load = NamespaceLoad::new(cluster, settings, &[], samples.unwrap_or(&no_samples));
            let mut tracker = Tracker::default();
            for (_, weights) in tracker.observe(&load, name, now).writes {
                cluster.assume_weights(name, &weights);
            }
            if borrows(cluster, settings, name) {
                preview.borrowing.push(name.clone());
            } else if !tracker.knows_need() && load.service(name, now).ready_pods() > 0 {
                preview.unmeasured.push(name.clone());
            }
        }
        preview
    }
}

fn borrows(cluster: &Cluster, settings: &Settings, name: &str) -> bool {
    let snapshot = Snapshot::take(cluster, Some(name));
    let slices = snapshot
        .service()
        .into_iter()
        .flat_map(|it| it.slices.iter());
    let mut decided = slices.zip(decide_all(&snapshot, Some(name), settings));
    decided.any(|(slice, decision)| {
        let own = with_kubernetes_hints(slice);
        let planned = decision.apply(&own);
        let mut endpoints = own.endpoints.iter().zip(&planned.endpoints);
        endpoints.any(|(own, planned)| own.ready && own.hints != planned.hints)
    })
}
