//! What the other tests expect of KWOK, which plays the kubelets.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};

use crate::controller::env::ControllerEnv;
use crate::support::wait::eventually;

/// The nodes in each zone. A node gets two pods.
const NODES: usize = 20;

/// The duplicates come from a race between KWOK's workers, so not every run would show them.
#[test]
fn pods_that_start_together_get_different_addresses() {
    crate::run(async {
        let env = ControllerEnv::start([0; 3]).await;
        // The pods come first, so that KWOK finds both pods of a node at once.
        env.pods("web", [2 * NODES; 3], NODES).await;
        env.add_nodes([NODES; 3], 0).await;

        let pods: Api<Pod> = Api::default_namespaced(env.client.clone());
        let addresses = eventually("each pod has an address", async || {
            let list = pods.list(&ListParams::default()).await;
            let list = list.map_err(|error| error.to_string())?;
            let addresses: Option<Vec<String>> =
                list.into_iter().map(|pod| pod.status?.pod_ip).collect();
            addresses.ok_or_else(|| "some have none".to_owned())
        })
        .await;
        let distinct: BTreeSet<&String> = addresses.iter().collect();
        assert_eq!(distinct.len(), 3 * 2 * NODES, "{addresses:?}");
    });
}
