//! Measures all Services from samples that were read once.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::SignedDuration;
use zonewise_hints::cluster::by_namespace;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::Cover;
use zonewise_hints::settings::Settings;
use zonewise_load::{NamespaceLoad, ServiceLoad, Silence, Utilizations};

use super::filter::Filter;

/// How long a new pod may lack a sample: two scrapes at metrics-server's default resolution.
const FIRST_SAMPLE: SignedDuration = SignedDuration::from_mins(2);

/// The load of each Service, by `namespace/name`.
pub type ServiceLoads = BTreeMap<Arc<str>, ServiceLoad>;

/// What one sample of each pod shows under the stored hints.
#[derive(Debug)]
pub struct OneSample {
    pub(crate) loads: ServiceLoads,
    pub(crate) cpu: Utilizations,
}

impl OneSample {
    /// Measures the Services of the `filter`. The load of the others stays unknown.
    pub fn of(
        cluster: &Cluster,
        settings: &Settings,
        sampling: &Sampling,
        filter: &Filter,
    ) -> Self {
        let cpu = Utilizations::default();
        let loads = measure(cluster, settings, sampling, filter, &cpu);
        Self { loads, cpu }
    }
}

/// Measures every Service under its stored hints. The result is empty without a `sampling`.
///
/// It also records in `cpu` how much of their capacity the pods use.
pub fn measure_once(
    cluster: &Cluster,
    settings: &Settings,
    sampling: Option<&Sampling>,
    cpu: &Utilizations,
) -> ServiceLoads {
    let Some(sampling) = sampling else {
        return ServiceLoads::new();
    };
    let all = Filter::default();
    measure(cluster, settings, sampling, &all, cpu)
}

fn measure(
    cluster: &Cluster,
    settings: &Settings,
    sampling: &Sampling,
    filter: &Filter,
    cpu: &Utilizations,
) -> ServiceLoads {
    let mut loads = ServiceLoads::new();

    let no_samples = Samples::default();
    let names = cluster.service_names();
    for (name, services) in by_namespace(&names) {
        let samples = sampling.samples.get(name);
        let samples = samples.unwrap_or(&no_samples);
        let namespace = NamespaceLoad::new(cluster, settings, samples);
        for service in services.iter().filter(|it| filter.selects(cluster, it)) {
            let moment = namespace.timing(service, sampling).moment;
            let mut measurement = namespace.measure(service, moment);
            let utilization = namespace.utilization(service, moment.now);
            cpu.set(service, utilization);
            let mut reading = None;
            if Cover::of(&Snapshot::take(cluster, Some(service)), service, settings).is_some() {
                reading = namespace.net_reading(service, moment.steady_since, moment.now);
                // New pods lack samples even if the source works, so that is no obstacle.
                if let Err(Silence::MissingSamples { .. }) = measurement
                    && let Some(since) = moment.steady_since
                    && moment.now.duration_since(since) < FIRST_SAMPLE
                {
                    measurement = Err(Silence::RecentChange);
                }
            }
            cpu.set_net_reading(service, reading);
            let load = ServiceLoad {
                measurement,
                hold: None,
                is_one_sample: true,
            };
            loads.insert(service.clone(), load);
        }
    }
    loads
}
