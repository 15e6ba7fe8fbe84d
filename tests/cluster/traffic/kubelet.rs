//! Acts as the kubelet of all nodes. Unlike KWOK, it can keep a pod unready or terminating, and its pods answer.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, DeleteParams, Patch, PatchParams, PostParams};
use kube::{Client, ResourceExt as _};
use serde_json::json;
use tokio_util::task::AbortOnDropHandle;

use super::counts::pod_addresses;
use super::network::Network;
use super::workload::{PodGroup, PodState};
use crate::controller::env::node_name;
use crate::support::objects::{self, ZONES, from_json};
use crate::support::unmanaged;

pub struct RunningPod {
    pub name: String,
    pub zone: usize,
    pub addresses: [IpAddr; 2],
    pub ports: &'static [(&'static str, u16)],
    pub state: PodState,
}

pub struct Kubelet {
    pods: Api<Pod>,
    network: Arc<Network>,
    next_address: AtomicU16,
    _heartbeats: AbortOnDropHandle<()>,
}

impl Kubelet {
    pub fn new(client: &Client, network: Arc<Network>) -> Self {
        Self {
            pods: Api::default_namespaced(client.clone()),
            network,
            next_address: AtomicU16::new(1),
            _heartbeats: unmanaged::heartbeats(client),
        }
    }

    pub async fn start(&self, app: &str, group: PodGroup) -> Vec<RunningPod> {
        let mut started = Vec::new();
        for zone in (0..3).flat_map(|zone| (0..group.per_zone[zone]).map(move |_| zone)) {
            let mut object = objects::pod(app, &node_name(ZONES[zone], 0), 0);
            let ports = group.ports.iter();
            let ports =
                ports.map(|(name, port)| from_json(json!({"name": name, "containerPort": port})));
            object.spec.get_or_insert_default().containers[0].ports = Some(ports.collect());
            let created = self.pods.create(&PostParams::default(), &object).await;
            let mut pod = RunningPod {
                name: created.expect("the pod is created").name_any(),
                zone,
                addresses: pod_addresses(zone, self.next_address.fetch_add(1, Ordering::Relaxed)),
                ports: group.ports,
                state: group.state,
            };
            self.set_state(&mut pod, group.state).await;
            started.push(pod);
        }
        started
    }

    pub async fn set_state(&self, pod: &mut RunningPod, state: PodState) {
        pod.state = state;
        let serves = state != PodState::Unready;
        self.network.set_serving(pod.addresses, serves);
        let status = Patch::Merge(json!({"status": {
            "phase": "Running",
            "podIP": pod.addresses[0],
            "podIPs": pod.addresses.map(|ip| json!({"ip": ip})),
            "conditions": [{"type": "Ready", "status": if serves { "True" } else { "False" }}],
        }}));
        let parameters = PatchParams::default();
        let patched = self
            .pods
            .patch_status(&pod.name, &parameters, &status)
            .await;
        patched.expect("the pod's status is patched");
        if state == PodState::Terminating {
            self.delete(pod, 30).await;
        }
    }

    pub async fn stop(&self, pod: RunningPod) {
        self.network.set_serving(pod.addresses, false);
        self.delete(&pod, 0).await;
    }

    async fn delete(&self, pod: &RunningPod, grace_seconds: u32) {
        let parameters = DeleteParams::default().grace_period(grace_seconds);
        let deleted = self.pods.delete(&pod.name, &parameters).await;
        deleted.expect("the pod is deleted");
    }
}
