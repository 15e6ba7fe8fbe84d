//! The steps of docs/cli.md#move-pods, with the real scheduler and the real controllers.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use serde_json::{Value, json};

use crate::support::namespace::TestNamespace;
use crate::support::objects::{deployment, from_json, mode, service};
use crate::support::program::zonewise;
use crate::support::rollout;
use crate::support::slices::endpoints;

const ZONES: [&str; 3] = ["zone-a", "zone-b", "zone-c"];

async fn pods_are(ns: &TestNamespace<'_>, counts: [usize; 3]) -> Vec<EndpointSlice> {
    let slices = rollout::complete(&ns.env.client, &ns.namespace, "web").await;
    let located = |zone| {
        endpoints(&slices)
            .filter(|it| it.zone.as_deref() == Some(zone))
            .count()
    };
    assert_eq!(ZONES.map(located), counts);
    slices
}

fn explain(ns: &TestNamespace<'_>) -> Value {
    let mut command = zonewise();
    command.args([
        "explain",
        "web",
        "-ojson",
        "-n",
        &ns.namespace,
        "--kubeconfig",
    ]);
    let output = command.arg(ns.env.kubeconfig()).output().unwrap();
    serde_json::from_slice::<Value>(&output.stdout).unwrap()["services"][0].take()
}

async fn change(ns: &TestNamespace<'_>, spec: Value) {
    ns.patch::<Deployment>("web", &json!({"spec": spec})).await;
}

pub async fn spread_steps(ns: &TestNamespace<'_>) {
    ns.service(&service("web", &[mode("zonewise.dev/Overlap")]))
        .await;
    let mut pinned = json!(deployment("web", 6));
    pinned["spec"]["template"]["spec"]["nodeSelector"] =
        json!({"topology.kubernetes.io/zone": ZONES[0]});
    ns.create::<Deployment>(&from_json(pinned)).await;
    pods_are(ns, [6, 0, 0]).await;

    let step = explain(ns)["placementSteps"][1].take();
    let mut spec: Value = serde_saphyr::from_str(step["snippet"].as_str().unwrap()).unwrap();
    spec["nodeSelector"] = Value::Null;
    change(ns, json!({"template": {"spec": spec}})).await;
    pods_are(ns, [2, 2, 2]).await;
    assert_eq!(
        [&explain(ns)["inZoneShare"], &step["inZoneShare"]],
        [1.0; 2]
    );

    // A scale-down follows the deletion cost, and ignores the constraint.
    change(ns, json!({"replicas": 12})).await;
    let slices = pods_are(ns, [4, 4, 4]).await;
    let cost =
        json!({"metadata": {"annotations": {"controller.kubernetes.io/pod-deletion-cost": "-1"}}});
    for zone in &ZONES[1..] {
        for endpoint in endpoints(&slices)
            .filter(|it| it.zone.as_deref() == Some(zone))
            .take(3)
        {
            let pod = endpoint
                .target_ref
                .as_ref()
                .and_then(|it| it.name.as_deref());
            ns.patch::<Pod>(pod.unwrap(), &cost).await;
        }
    }
    // The controllers share one cache of pods. Once a later pod is in a slice, that cache has the costs.
    ns.auto("later").await;
    ns.pods("later", &[("node-a", 1)]).await;
    ns.slices_with_ready("later", 1).await;
    change(ns, json!({"replicas": 6})).await;
    pods_are(ns, [4, 1, 1]).await;

    let step = explain(ns)["placementSteps"][1].take();
    let restart = json!({"kubectl.kubernetes.io/restartedAt": "2026-01-01T00:00:00Z"});
    change(
        ns,
        json!({"template": {"metadata": {"annotations": restart}}}),
    )
    .await;
    pods_are(ns, [2, 2, 2]).await;
    assert_eq!(
        [&explain(ns)["inZoneShare"], &step["inZoneShare"]],
        [1.0; 2]
    );
}
