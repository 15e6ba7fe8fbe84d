//! Nodes whose status a test writes. They must be unmanaged from their creation: on a busy
//! machine, KWOK sees a new label late, and makes the node Ready again.

use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use kube::api::{Api, ListParams, Patch, PatchParams};
use kube::{Client, ResourceExt as _};
use serde_json::{Value, json};
use tokio_util::task::AbortOnDropHandle;

use super::objects::UNMANAGED;

/// A patch for a new node, which makes it Ready and keeps KWOK away from it.
#[must_use]
pub fn ready() -> Value {
    json!({
        "metadata": {"labels": {UNMANAGED: ""}},
        "status": {"conditions": [{"type": "Ready", "status": "True"}]},
    })
}

/// Sends heartbeats for all unmanaged nodes until the handle is dropped. Without them,
/// Kubernetes marks a node as lost after 50 s.
pub fn heartbeats(client: &Client) -> AbortOnDropHandle<()> {
    AbortOnDropHandle::new(tokio::spawn(send_heartbeats(Api::all(client.clone()))))
}

async fn send_heartbeats(nodes: Api<Node>) {
    let unmanaged = ListParams::default().labels(UNMANAGED);
    loop {
        tokio::time::sleep(Duration::from_secs(10)).await;
        let condition =
            json!({"type": "Ready", "lastHeartbeatTime": jiff::Timestamp::now().to_string()});
        let patch = Patch::Strategic(json!({"status": {"conditions": [condition]}}));
        for node in nodes.list(&unmanaged).await.into_iter().flatten() {
            let _ = nodes
                .patch_status(&node.name_any(), &PatchParams::default(), &patch)
                .await;
        }
    }
}
