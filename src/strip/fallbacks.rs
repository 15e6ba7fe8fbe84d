//! Predicts the load of the Services that Kubernetes takes over. It must run before the stored weights are stripped.

use std::collections::BTreeMap;

use kube::Client;

use zonewise_client::api::ApiError;
use zonewise_client::api::loader::load;
use zonewise_core::cluster::store::{ClusterOptions, Resource, Writer};
use zonewise_core::report::{Depth, Reporter, ServiceFallback};
use zonewise_core::settings::{Settings, WeightsFrom};

/// The fallbacks of these `services`, by `namespace/name`. They are all in `namespace`, unless that is `None`.
pub(crate) async fn predict(
    client: &Client,
    namespace: Option<&str>,
    services: impl Iterator<Item = &String>,
    settings: Settings,
    options: ClusterOptions,
) -> Result<BTreeMap<String, ServiceFallback>, ApiError> {
    let mut writer = Writer::with_options(options);
    for resource in Resource::ALL {
        let namespace = match resource {
            Resource::Nodes | Resource::Namespaces => None,
            Resource::Services | Resource::EndpointSlices => namespace,
        };
        load(client, &mut writer, resource, namespace, |_| {}).await?;
    }

    // Learned weights are the best that is known of the demand, also if the installation's settings are gone.
    let settings = Settings {
        weights_from: WeightsFrom::Load,
        ..settings
    };
    let cluster = writer.cluster();
    let reporter = Reporter::new(&cluster, &settings, Depth::Decisions);
    let fallbacks = services.filter_map(|name| Some((name.clone(), reporter.fallback(name)?)));
    Ok(fallbacks.collect())
}
