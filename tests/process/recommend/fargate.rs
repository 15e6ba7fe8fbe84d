//! A pod on Fargate has the CPU that its annotation names, whatever its node reports.

use super::installed::{ask_json, serving_objects};
use super::*;

/// Each pod uses 150m, so all of the traffic in one zone would need 450m of a pod.
fn on_fargate(provisioned: &str) -> Vec<Value> {
    let mut objects = Workload::new("shop/web", TWO_EACH, 150).objects();
    for pod in objects.iter_mut().filter(|it| it["kind"] == "Pod") {
        pod["metadata"]["annotations"] = json!({"CapacityProvisioned": provisioned});
        pod["spec"]["containers"][0]["resources"] = json!({"requests": {"cpu": "250m"}});
    }
    objects
}

#[tokio::test]
async fn a_pod_without_a_limit_is_judged_by_what_fargate_gave_it() {
    for (provisioned, expected) in [("0.25vCPU 0.5GB", "need 180%"), ("0.5vCPU 3GB", "need 90%")] {
        let objects = on_fargate(provisioned);
        let of_files = recommend(&cluster(&objects, &[]), "");
        let of_cluster = ask_json(serving_objects(&objects)).await;
        for report in [of_files, of_cluster] {
            let message = report["services"][0]["message"].to_string();
            assert!(message.contains(expected), "{message}");
        }
    }
}
