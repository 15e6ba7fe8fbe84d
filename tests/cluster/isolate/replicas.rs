//! `zonewise isolate` asks the replicas whether they can isolate a zone.

use crate::support::command::run;
use crate::support::env::TestEnv;
use crate::support::namespace::TestNamespace;
use crate::support::wait::eventually;

pub async fn a_replica_that_cannot_isolate_is_named() {
    let env = TestEnv::shared().await;
    let replica = env.another_replica("unaware").with("--controller", "false");
    replica.start().await;
    let ns = TestNamespace::begin(&env, "unaware").await;
    ns.replica_pod("z", replica.status_port).await;
    let viewer = format!("--kubeconfig={}", ns.viewer().await.display());
    let namespace = "--zonewise-namespace=unaware";
    eventually("the command names the remedy", async || {
        let output = run(&["isolate", "zone-c", "--yes", &viewer, namespace]).await;
        let is_refused = output.code == Some(2) && output.err.contains("--own-service");
        is_refused.then_some(()).ok_or(output.err)
    })
    .await;
}
