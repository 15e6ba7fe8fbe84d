//! Kubernetes objects, typed and as a user would write them.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::{Node, Pod, Service};
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};
use kube::Client;
use kube::api::{Api, Patch, PatchParams};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::builders::{self, Build as _, MANAGED_BY};
pub use super::builders::{SERVICE_NAME, TOPOLOGY_MODE};

/// The zones of the cluster.
pub const ZONES: [&str; 3] = ["zone-a", "zone-b", "zone-c"];

/// KWOK ignores nodes with this label.
pub const UNMANAGED: &str = "zonewise.test/unmanaged";

/// Deserializes an object.
///
/// # Panics
/// If the JSON is not a `T`.
pub fn from_json<T: DeserializeOwned>(json: Value) -> T {
    serde_json::from_value(json)
        .unwrap_or_else(|error| panic!("not a {}: {error}", std::any::type_name::<T>()))
}

/// Applies merge patches one after another. The request's path gives the namespace.
fn to_create<T: DeserializeOwned>(base: Value, changes: &[Value]) -> T {
    let base = base.without("/metadata/namespace");
    from_json(changes.iter().fold(base, Value::merged))
}

/// A node, with the merge patches in `changes` applied.
#[must_use]
pub fn node(name: &str, zone: &str, cpus: u32, pod_networks: &[&str], changes: &[Value]) -> Node {
    let resources = json!({"cpu": cpus.to_string(), "memory": "64Gi", "pods": "1000"});
    // Without conditions, which are the kubelet's to report.
    let status = json!({"allocatable": resources, "capacity": resources});
    let spec = json!({"podCIDR": pod_networks.first(), "podCIDRs": pod_networks});
    let base = builders::node(name, zone, cpus)
        .labelled("kubernetes.io/hostname", name)
        .labelled("kubernetes.io/os", "linux")
        .with("/spec", spec)
        .with("/status", status);
    to_create(base, changes)
}

/// A Service that selects `app: {name}`, with the merge patches in `changes` applied.
#[must_use]
pub fn service(name: &str, changes: &[Value]) -> Service {
    let ports = json!([{"name": "http", "port": 80, "targetPort": "http"}]);
    let spec = json!({"selector": {"app": name}, "ports": ports});
    to_create(builders::service(name).with("/spec", spec), changes)
}

/// A patch that removes the selector, so that Kubernetes does not manage the slices.
#[must_use]
pub fn no_selector() -> Value {
    json!({"spec": {"selector": null}})
}

/// A patch that sets the topology mode annotation.
#[must_use]
pub fn mode(value: &str) -> Value {
    json!({}).mode(value)
}

/// A patch that sets `trafficDistribution`. Only `PreferClose` works on all versions of `make compat`.
#[must_use]
pub fn traffic(value: &str) -> Value {
    json!({}).distribution(value)
}

/// A pod of the app, bound to a node.
#[must_use]
pub fn pod(app: &str, node: &str, port: u16) -> Pod {
    let mut spec = pod_spec(port);
    spec["nodeName"] = node.into();
    from_json(
        json!({"metadata": {"generateName": format!("{app}-{node}-"), "labels": {"app": app}}, "spec": spec}),
    )
}

/// A Deployment of the app, for the scheduler to place.
#[must_use]
pub fn deployment(app: &str, replicas: u32) -> Deployment {
    from_json(json!({
        "metadata": {"name": app},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": app}},
            "template": {"metadata": {"labels": {"app": app}}, "spec": pod_spec(8080)},
        },
    }))
}

fn pod_spec(port: u16) -> Value {
    json!({
        "terminationGracePeriodSeconds": 0,
        "containers": [{
            "name": "main",
            "image": "none",
            "ports": [{"name": "http", "containerPort": port}],
            "livenessProbe": {"httpGet": {"port": 9090}},
        }],
    })
}

/// A hand-written slice with one port, with the merge patches in `changes` applied.
#[must_use]
pub fn slice(
    name: &str,
    service: &str,
    endpoints: &[Endpoint],
    changes: &[Value],
) -> EndpointSlice {
    let base = builders::slice(name, service, endpoints.iter().map(|it| json!(it)));
    to_create(base.labelled(MANAGED_BY, "by-hand.zonewise.test"), changes)
}

/// Releases a killed leader's Lease, so that the next leader need not wait for it to expire.
pub async fn free_lease(client: &Client, namespace: &str) {
    let lease = json!({
        "apiVersion": "coordination.k8s.io/v1",
        "kind": "Lease",
        "metadata": {"name": "zonewise"},
        "spec": {"holderIdentity": "", "leaseDurationSeconds": 1},
    });
    let leases: Api<Lease> = Api::namespaced(client.clone(), namespace);
    let params = PatchParams::apply("zonewise-tests").force();
    let written = leases
        .patch("zonewise", &params, &Patch::Apply(lease))
        .await;
    written.expect("the Lease is written");
}
