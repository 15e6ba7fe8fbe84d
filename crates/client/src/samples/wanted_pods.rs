//! Picks the pods whose CPU requests and limits are read: one of each template, and those that stand out.

use std::collections::{BTreeMap, BTreeSet};

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_hints::cluster::store::{Cluster, ServiceState};
use zonewise_hints::cluster::usage::samples::{Revision, Samples};

/// The pods whose figures are wanted.
#[derive(Debug, Default)]
pub struct WantedPods {
    /// The name of one pod of each template.
    pub(super) by_template: BTreeMap<Revision, Box<str>>,
    /// The templates whose figures must be recent.
    pub(super) recent: BTreeSet<Revision>,
    /// The pods of each Service, which are compared with each other.
    pub(super) by_service: Vec<Vec<PodId>>,
}

impl WantedPods {
    /// Adds the pods of the Service `namespace/name` that have a sample, unless an annotation gives their capacity. A pod that
    /// is not ready counts, because it may be full.
    pub fn add(
        &mut self,
        cluster: &Cluster,
        service: &str,
        samples: &Samples,
        must_be_recent: bool,
    ) {
        if let Some(state) = cluster.service(service)
            && state.cpu_capacity().is_none()
        {
            self.add_pods(&state, samples, must_be_recent);
        }
    }

    /// Like [`Self::add`], whatever the annotations say.
    pub fn add_pods(&mut self, state: &ServiceState, samples: &Samples, must_be_recent: bool) {
        let staying = routed_endpoints(state).filter(|endpoint| !endpoint.terminating);
        let pods: Vec<PodId> = staying.filter_map(|endpoint| endpoint.pod).collect();
        for sample in pods.iter().filter_map(|pod| samples.of(*pod)) {
            let template = sample.template();
            self.by_template
                .entry(template)
                .or_insert_with(|| sample.pod.clone());
            if must_be_recent {
                self.recent.insert(template);
            }
        }
        self.by_service.push(pods);
    }
}
