//! Measures all Services from samples that were read once.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::measured::ServiceLoad;
use super::split;
use crate::cluster::samples::Samples;
use crate::cluster::sampling::Sampling;
use crate::cluster::store::Cluster;
use crate::decide::Snapshot;
use crate::decide::policy::Cover;
use crate::load::NamespaceLoad;
use crate::settings::Settings;

/// The load of each Service, by `namespace/name`.
pub type ServiceLoads = BTreeMap<Arc<str>, ServiceLoad>;

/// Measures every Service under its stored hints. The result is empty without a `sampling`.
///
/// It also records in `cluster` how much of their capacity the pods use.
pub fn measure_once(
    cluster: &Cluster,
    settings: &Settings,
    sampling: Option<&Sampling>,
) -> ServiceLoads {
    let mut loads = ServiceLoads::new();
    let Some(sampling) = sampling else {
        return loads;
    };

    let no_samples = Samples::default();
    // The names are sorted, so each chunk has the Services of one namespace.
    let names = cluster.service_names();
    for services in names.chunk_by(|one, other| split(one).0 == split(other).0) {
        let samples = sampling.samples.get(split(&services[0]).0);
        let samples = samples.unwrap_or(&no_samples);
        let namespace = NamespaceLoad::new(cluster, settings, services, samples);
        for service in services {
            let moment = namespace.timing(service, sampling).moment;
            let load = ServiceLoad {
                measurement: namespace.measure(service, moment),
                hold: None,
                is_one_sample: true,
            };
            let utilization = namespace.utilization(service, sampling.now);
            cluster.utilizations().set(service, utilization);
            let mut reading = None;
            if Cover::of(&Snapshot::take(cluster, Some(service)), service, settings).is_some() {
                reading = namespace.net_reading(service, moment.steady_since, moment.now);
            }
            cluster.utilizations().set_net_reading(service, reading);
            loads.insert(service.clone(), load);
        }
    }
    loads
}
