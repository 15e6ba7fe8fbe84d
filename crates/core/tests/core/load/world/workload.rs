//! What Kubernetes does to the pods: the Deployment, the scheduler and the probes. All counts of
//! time are ticks.

use super::{Autoscaler, Container, NodeState, Pod, World, draw};
use crate::builders::ZONE;

/// A readiness probe fails after about 30 s in a full pod, and passes about as long after that ends.
const PROBE: [usize; 5] = [4, 5, 6, 7, 8];

const AUTOSCALER_INTERVAL: usize = 3;

#[derive(Debug, Default)]
pub struct Workload {
    /// The start of its pods' names.
    pub name: String,
    pub replicas: usize,
    /// Pods of a lower revision are replaced.
    pub revision: usize,
    pub containers: Vec<Container>,
    /// From a pod's start until it is ready.
    pub start_up: usize,
    pub has_probes: bool,
    /// Whether the scheduler also counts the pods of earlier revisions. A rollout can then leave the zones uneven.
    pub counts_old_pods: bool,
    pub autoscaler: Option<Autoscaler>,
    /// How many pods it has ever had.
    pub created: usize,
}

impl World {
    /// Returns whether an endpoint has changed.
    pub(super) fn run_controllers(&mut self) -> bool {
        let endpoints = |world: &Self| -> Vec<_> {
            let pods = world.pods.iter();
            pods.map(|it| (it.number, it.is_ready, it.is_terminating()))
                .collect()
        };
        let before = endpoints(self);
        self.run_kubelets();
        if self.splits.len().is_multiple_of(AUTOSCALER_INTERVAL) {
            self.autoscale();
        }
        self.end_surplus_pods();
        self.start_missing_pods();
        endpoints(self) != before
    }

    fn run_kubelets(&mut self) {
        while let Some(index) = self.pods.iter().position(|pod| pod.ends_in == Some(1)) {
            self.remove_pod(index);
        }
        for pod in self
            .pods
            .iter_mut()
            .filter(|it| it.node_state == NodeState::Up)
        {
            if let Some(ticks) = &mut pod.ends_in {
                *ticks -= 1;
                continue;
            }
            let Some(ticks) = &mut pod.ready_steps else {
                if pod.usages.len() >= self.workload.start_up {
                    pod.ready_steps = Some(0);
                    pod.is_ready = true;
                }
                continue;
            };
            *ticks = ticks.saturating_add(1);

            let should_be_ready = !(self.workload.has_probes && pod.is_full());
            if pod.is_ready == should_be_ready {
                pod.probe_due_in = None;
                continue;
            }
            let due_in = pod
                .probe_due_in
                .get_or_insert_with(|| self.dice.pick(&PROBE));
            *due_in -= 1;
            if *due_in == 0 {
                pod.is_ready = should_be_ready;
                pod.probe_due_in = None;
            }
        }
    }

    /// Pods of the lowest revision go first, in any order.
    fn end_surplus_pods(&mut self) {
        loop {
            let mut started: Vec<&mut Pod> = self.pods.iter_mut().collect();
            started.retain(|pod| pod.ready_steps.is_some() && !pod.is_terminating());
            if started.len() <= self.workload.replicas {
                return;
            }
            self.dice.shuffle(&mut started);
            let oldest = started.into_iter().min_by_key(|pod| pod.revision);
            oldest.unwrap().terminate();
        }
    }

    /// A rollout surges by a quarter.
    fn start_missing_pods(&mut self) {
        let Workload {
            replicas, revision, ..
        } = self.workload;
        loop {
            let live = self.pods.iter().filter(|pod| !pod.is_terminating());
            let current = live.clone().filter(|pod| pod.revision >= revision).count();
            if current >= replicas || live.count() >= replicas + replicas.div_ceil(4) {
                return;
            }
            let (zone, node) = self.schedule();
            self.start_pod(zone, node);
        }
    }

    /// Any usable node in a zone with the fewest pods.
    pub(super) fn schedule(&mut self) -> (char, String) {
        let mut nodes = Vec::new();
        for node in &self.scene.nodes {
            if node["spec"]["unschedulable"] != true
                && node["status"]["conditions"][0]["status"] == "True"
            {
                let zone = node["metadata"]["labels"][ZONE].as_str().unwrap();
                let name = node["metadata"]["name"].as_str().unwrap();
                nodes.push((zone.parse().unwrap(), name.to_owned()));
            }
        }
        nodes.retain(|(_, name)| !self.dark_nodes.contains(name));
        self.dice.shuffle(&mut nodes);

        let mut counted: Vec<&Pod> = self.pods.iter().filter(|it| !it.is_terminating()).collect();
        if !self.workload.counts_old_pods {
            counted.retain(|pod| pod.revision >= self.workload.revision);
        }
        let pods_in = |zone: char| counted.iter().filter(|pod| pod.zone == zone).count();
        nodes
            .into_iter()
            .min_by_key(|(zone, _)| pods_in(*zone))
            .unwrap()
    }

    /// Adds a pod that is not ready yet.
    pub fn start_pod(&mut self, zone: char, node: String) {
        let Workload {
            name,
            revision,
            created,
            ..
        } = &self.workload;
        let pod = Pod {
            name: format!("{name}-{revision}-{created}"),
            number: *created,
            zone,
            node: Some(node),
            revision: *revision,
            containers: self.workload.containers.clone(),
            variation: draw(&mut self.dice),
            ..Pod::default()
        };
        self.workload.created += 1;
        self.add_pod(pod);
    }

    /// Adds a pod that has just become ready.
    pub fn start_ready_pod(&mut self, zone: char, node: String) {
        self.start_pod(zone, node);
        let pod = self.pods.last_mut().unwrap();
        pod.is_ready = true;
        pod.ready_steps = Some(0);
    }

    pub fn cordon(&mut self, name: &str) {
        for node in &mut self.scene.nodes {
            if node["metadata"]["name"] == name {
                node["spec"]["unschedulable"] = true.into();
            }
        }
    }

    /// Cordons a node, and evicts its pods.
    pub fn drain(&mut self, name: &str) {
        self.cordon(name);
        for pod in &mut self.pods {
            if pod.node.as_deref() == Some(name) {
                pod.terminate();
            }
        }
    }
}
