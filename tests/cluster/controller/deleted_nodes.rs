//! Under `publishNotReadyAddresses`, Kubernetes keeps the pods of a deleted Node, without a zone.

use serde_json::json;

use super::env::ControllerEnv;
use crate::support::builders::Build as _;
use crate::support::objects::{mode, service};
use crate::support::slices;
use crate::support::wait::eventually;

pub async fn no_zone_uses_the_pods_of_a_deleted_node() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let replica = env.replica("z-1");
    env.launch(&replica).await;
    env.leader(&[&replica]).await;
    let publishes = json!({"spec": {"publishNotReadyAddresses": true}});
    env.create(&service("web", &[mode("zonewise.dev/Overlap"), publishes]))
        .await;
    env.pods("web", [2; 3], 1).await;
    eventually("each zone has its own pods", async || {
        slices::exactly([2; 3])(&env.slices("web").await)
    })
    .await;

    env.delete_nodes("zone-c", 0..1).await;
    let mut round = 0;
    eventually("the pods without a zone serve no zone", async || {
        // The controller drops the zone only when something else makes it sync the Service.
        round += 1;
        let sync = json!({}).annotated("round", round.to_string());
        env.patch_service("web", &sync).await;

        let stored = env.slices("web").await;
        let zoneless = slices::endpoints(&stored).filter(|it| it.zone.is_none());
        let hints: Vec<&str> = zoneless.flat_map(slices::zone_hints).collect();
        if hints != ["zonewise-nowhere"; 2] || slices::serving(&stored) != [2, 2, 0] {
            return Err(slices::describe(&stored));
        }
        env.has_no_drift(&stored).await
    })
    .await;
    assert_eq!(env.write_faults(), Vec::<String>::new());
}
