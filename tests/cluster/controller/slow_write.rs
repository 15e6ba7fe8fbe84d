//! A write that takes longer than the leader waits for it.

use serde_json::json;

use super::env::{ControllerEnv, metric_is, names, number};
use crate::support::wait::at_least;

pub async fn a_write_that_times_out_is_sent_again() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let replica = env.replica("z-1");
    env.launch(&replica).await;
    // Full-size runs give the webhook less time than the leader waits. The API server would then
    // store the slice without the webhook.
    env.change_webhook(json!({"timeoutSeconds": 30})).await;
    env.leader(&[&replica]).await;
    let services = names(1);
    env.services_by_hand(&services, [7, 7, 7]).await;
    env.is_fresh(&services, [4; 3]).await;
    metric_is(&replica, "zonewise_slices_drifted", &[], 0.0).await;

    let mark = env.audit().writes();
    env.proxy.black_hole(Some(replica.webhook_port));
    env.add_nodes([1, 0, 0], 1).await;
    at_least("abandoned writes", 1, || {
        let writes = env.audit().writes_from(mark);
        writes.iter().filter(|it| it.is_abandoned()).count()
    })
    .await;
    env.proxy.black_hole(None);

    env.is_fresh(&services, [8, 4, 4]).await;
    metric_is(&replica, "zonewise_slices_drifted", &[], 0.0).await;
    let failed = [("result", "failed")];
    assert!(number(&replica, "zonewise_drift_patches_total", &failed) >= 1.0);
    let patches = env.answered_patches_from(mark);
    assert!(patches.len() <= 1, "{patches:?}");
    assert_eq!(env.write_faults(), Vec::<String>::new());
}
