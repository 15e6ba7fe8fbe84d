//! Pods and their containers. All CPU figures are cores.

use serde_json::{Value, json};

use super::NodeState;
use crate::builders::{Build as _, endpoint};

/// The steps from a pod's deletion to its end, as with a `preStop` sleep.
const TERMINATION: usize = 2;

#[derive(Debug, Clone, Copy)]
pub struct Container {
    pub name: &'static str,
    pub request: Option<f64>,
    pub limit: Option<f64>,
    /// A limit that only the spec has, because the resize is pending.
    pub pending_limit: Option<f64>,
    /// What its node and its threads let it get.
    pub most: f64,
    /// Its CPU for each unit of traffic.
    pub work: f64,
    /// Its CPU without traffic.
    pub base: f64,
    /// What it uses besides, while the pod warms up.
    pub warm_up: f64,
    /// The pod warms up from its start until it has been ready for so many steps.
    pub warm_up_steps: usize,
    pub is_native_sidecar: bool,
}

impl Container {
    /// A proxy without resources.
    pub const SIDECAR: Self = Self {
        work: 0.05,
        ..Self::named("proxy")
    };

    /// A container without resources that does no work.
    pub const fn named(name: &'static str) -> Self {
        Self {
            name,
            request: None,
            limit: None,
            pending_limit: None,
            most: f64::INFINITY,
            work: 0.0,
            base: 0.002,
            warm_up: 0.0,
            warm_up_steps: 12,
            is_native_sidecar: false,
        }
    }

    /// What it can really get.
    pub fn capacity(&self) -> f64 {
        self.most.min(self.limit.unwrap_or(f64::INFINITY))
    }

    fn resources(&self, limit: Option<f64>) -> Value {
        let cpu = |cores: Option<f64>| json!({"cpu": cores.map(|it| it.to_string())});
        json!({"requests": cpu(self.request), "limits": cpu(limit)})
    }
}

/// What a pod did in one step.
#[derive(Debug, Clone, Default)]
pub struct Usage {
    /// The measured CPU of each container.
    pub cores: Vec<f64>,
    /// What the first container would use if all ready pods had the same traffic.
    pub even_cores: f64,
    /// The CPU that all containers would use if they could.
    pub wanted: f64,
    /// Whether a container with traffic wanted more than it can get.
    pub is_full: bool,
}

#[derive(Debug, Clone, Default)]
pub struct Pod {
    pub name: String,
    /// Gives the address.
    pub number: usize,
    pub zone: char,
    pub node: Option<String>,
    pub revision: usize,
    pub containers: Vec<Container>,
    /// Where between -1 and 1 the pod is in `World::pod_variation`.
    pub variation: f64,
    /// The fraction by which it needs more CPU for its traffic at present.
    pub drift: f64,
    /// The zones that it serves.
    pub hints: Vec<char>,

    pub is_ready: bool,
    /// The steps since it was first ready.
    pub ready_steps: Option<usize>,
    /// The steps until a terminating pod is gone.
    pub ends_in: Option<usize>,
    /// The steps until its probe changes its readiness, unless its load changes first.
    pub probe_due_in: Option<usize>,
    /// Whether it does no work, so that its requests are lost.
    pub is_broken: bool,
    /// Whether it has no samples.
    pub is_silent: bool,
    pub node_state: NodeState,

    /// The traffic of its open connections from each zone, in the last step.
    pub traffic: Vec<f64>,
    /// Its share of each group of kept connections.
    pub connections: Vec<f64>,
    /// One for each step of its life.
    pub usages: Vec<Usage>,
}

impl Pod {
    pub fn is_full(&self) -> bool {
        self.usages.last().is_some_and(|usage| usage.is_full)
    }

    pub fn is_terminating(&self) -> bool {
        self.ends_in.is_some()
    }

    pub fn terminate(&mut self) {
        self.is_ready = false;
        self.ends_in = Some(TERMINATION);
    }

    pub fn all_traffic(&self) -> f64 {
        self.traffic.iter().sum()
    }

    pub(super) fn endpoint(&self) -> Value {
        let address = format!("10.0.{}.{}", self.number / 256, self.number % 256);
        let endpoint = endpoint(address).in_zone(self.zone).hinted(&self.hints);
        endpoint
            .of_pod(&self.name)
            .with_some("/nodeName", self.node.clone())
            .ready(self.is_ready)
            .with(
                "/conditions/serving",
                self.is_ready || self.is_terminating(),
            )
            .terminating(self.is_terminating())
    }

    /// The Pod as the API server returns it.
    pub(super) fn object(&self, probed_port: Option<u16>) -> Value {
        let mut pod = json!({
            "metadata": {"name": self.name},
            "spec": {"containers": [], "initContainers": []},
            "status": {"containerStatuses": [], "initContainerStatuses": []},
        });
        for container in &self.containers {
            let wanted = container.resources(container.pending_limit.or(container.limit));
            let mut spec = json!({"name": container.name, "resources": wanted});
            let actual = container.resources(container.limit);
            let status = json!({"name": container.name, "resources": actual});

            let mut lists = ["containers", "containerStatuses"];
            if container.is_native_sidecar {
                spec["restartPolicy"] = "Always".into();
                lists = ["initContainers", "initContainerStatuses"];
            }
            pod["spec"][lists[0]].as_array_mut().unwrap().push(spec);
            pod["status"][lists[1]].as_array_mut().unwrap().push(status);
        }
        if let Some(port) = probed_port {
            pod["spec"]["containers"][0]["readinessProbe"] = json!({"httpGet": {"port": port}});
        }
        pod
    }
}
