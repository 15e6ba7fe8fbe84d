//! Predicts the load of the Services that Kubernetes takes over. It must run before the stored weights are stripped.

use std::collections::BTreeMap;

use kube::Client;

use super::selection::StripPlan;
use zonewise_client::api::ApiError;
use zonewise_client::api::loader::load;
use zonewise_core::cluster::sampling::{Sampling, SteadySlice};
use zonewise_core::cluster::store::{Cluster, ClusterOptions, Resource, Writer};
use zonewise_core::load::Silence;
use zonewise_core::report::{Depth, Filter, Reporter, ServiceFallback, measure_once};
use zonewise_core::settings::{Settings, WeightsFrom};

/// The fallbacks of the Services that are handed over, and of the returning ones that borrow pods or
/// should. They are all in `namespace`, unless that is `None`. `sample` reads the CPU of the latter.
pub(crate) async fn predict(
    client: &Client,
    namespace: Option<&str>,
    plan: &StripPlan,
    settings: Settings,
    options: ClusterOptions,
    sample: impl AsyncFnOnce(&Cluster, &Filter, Vec<SteadySlice>, &Settings) -> Option<Sampling>,
) -> Result<BTreeMap<String, ServiceFallback>, ApiError> {
    let mut writer = Writer::with_options(options);
    let mut steady = Vec::new();
    for resource in Resource::ALL {
        let namespace = match resource {
            Resource::Nodes | Resource::Namespaces => None,
            Resource::Services | Resource::EndpointSlices => namespace,
        };
        load(client, &mut writer, resource, namespace, |object| {
            if resource == Resource::EndpointSlices {
                steady.extend(SteadySlice::read(&object.read()));
            }
        })
        .await?;
    }

    // Learned weights are the best that is known of the demand, also if the installation's settings are gone.
    let settings = Settings {
        weights_from: WeightsFrom::Load,
        ..settings
    };
    let cluster = writer.cluster();
    let decider = Reporter::new(&cluster, &settings, Depth::Decisions);
    let mut helped = Filter::default();
    for name in plan.may_have_help() {
        // A webhook that can't be reached leaves the decided help out, and is a likely cause of a stop.
        if plan.hinted_by_zonewise.contains(name) || decider.rows(name).iter().any(|it| it.changes)
        {
            helped.names.push(name.clone());
        }
    }
    let mut sampling = None;
    if !helped.names.is_empty() {
        sampling = sample(&cluster, &helped, steady, &settings).await;
    }
    let loads = measure_once(&cluster, &settings, sampling.as_ref());
    for (service, load) in &loads {
        // Samples from before the loss of a pod would understate what the others need.
        if !matches!(load.measurement, Ok(_) | Err(Silence::Idle)) {
            cluster.utilizations().set(service, None);
        }
    }
    let reporter = Reporter {
        loads: &|service| loads.get(service).cloned(),
        ..decider
    };
    let services = plan.handed_over.keys().chain(&helped.names);
    let fallbacks = services.filter_map(|name| Some((name.clone(), reporter.fallback(name)?)));
    Ok(fallbacks.collect())
}
