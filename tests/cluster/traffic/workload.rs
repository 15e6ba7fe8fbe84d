//! Descriptions of pods and of the Services that select them.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Service;
use serde_json::json;
use zonewise_hints::cluster::metadata::annotations::CALLERS;

use super::counts::{ONE_REGION, RegionNames};
use crate::support::objects::{mode, service, traffic};

/// The webhook's object selector excludes the slices of a Service with this label.
pub const WITHOUT_ZONEWISE: &str = "zonewise.test/excluded";

/// A way to set hints. Each variant is a Service, and all select the same pods.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Variant {
    NoHints,
    KubernetesAuto,
    PreferSameZone,
    Auto,
    Overlap,
}

impl Variant {
    pub const BASELINES: [Self; 3] = [Self::NoHints, Self::KubernetesAuto, Self::PreferSameZone];
    pub const ZONEWISE: [Self; 2] = [Self::Auto, Self::Overlap];
    pub const ALL: [Self; 5] = [
        Self::NoHints,
        Self::KubernetesAuto,
        Self::PreferSameZone,
        Self::Auto,
        Self::Overlap,
    ];

    pub fn title(self) -> &'static str {
        match self {
            Self::NoHints => "no hints",
            Self::KubernetesAuto => "Kubernetes Auto",
            Self::PreferSameZone => "PreferSameZone",
            Self::Auto => "zonewise Auto",
            Self::Overlap => "zonewise Overlap",
        }
    }

    pub fn service_name(self, app: &str) -> String {
        format!("{app}-{self:?}").to_lowercase()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PodState {
    Ready,
    /// Does not answer.
    Unready,
    /// Still answers.
    Terminating,
}

/// Pods that differ only in their zone.
#[derive(Debug, Clone, Copy)]
pub struct PodGroup {
    pub per_zone: [u32; 3],
    pub ports: &'static [(&'static str, u16)],
    pub state: PodState,
}

impl PodGroup {
    pub fn ready(per_zone: [u32; 3]) -> Self {
        Self {
            per_zone,
            ports: &[("http", 8080)],
            state: PodState::Ready,
        }
    }

    /// Kubernetes puts pods with other ports into another slice.
    pub fn on(self, ports: &'static [(&'static str, u16)]) -> Self {
        Self { ports, ..self }
    }

    pub fn but(self, state: PodState) -> Self {
        Self { state, ..self }
    }
}

/// A port of a Service in one address family. kube-proxy balances each separately.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct BalancedPort {
    pub name: &'static str,
    /// 0 is IPv4, and 1 is IPv6.
    pub family: usize,
}

impl BalancedPort {
    pub const HTTP: Self = Self {
        name: "http",
        family: 0,
    };

    pub fn number(self) -> u16 {
        if self.name == Self::HTTP.name { 80 } else { 90 }
    }

    pub fn address_type(self) -> &'static str {
        ["IPv4", "IPv6"][self.family]
    }
}

pub struct Workload {
    pub pods: Vec<PodGroup>,
    /// Nodes per zone, all with the same CPU.
    pub nodes: [u32; 3],
    pub regions: RegionNames,
    /// Caller pods per zone. Without callers, each node sends the same traffic.
    pub callers: Option<[u32; 3]>,
    pub dual_stack: bool,
}

impl Workload {
    pub fn new(pods: &[PodGroup]) -> Self {
        Self {
            pods: pods.to_vec(),
            nodes: [1; 3],
            regions: ONE_REGION,
            callers: None,
            dual_stack: false,
        }
    }

    pub fn ready(per_zone: [u32; 3]) -> Self {
        Self::new(&[PodGroup::ready(per_zone)])
    }

    /// The traffic that each zone sends.
    pub fn clients(&self) -> [u32; 3] {
        self.callers.unwrap_or(self.nodes)
    }

    pub fn ports(&self) -> BTreeSet<BalancedPort> {
        let ports = self.pods.iter().flat_map(|group| group.ports);
        let families = 0..=usize::from(self.dual_stack);
        ports
            .flat_map(|&(name, _)| {
                families
                    .clone()
                    .map(move |family| BalancedPort { name, family })
            })
            .collect()
    }

    pub fn service(&self, app: &str, variant: Variant) -> Service {
        let ports = self.ports().into_iter().filter(|port| port.family == 0);
        let ports = ports
            .map(|port| json!({"name": port.name, "port": port.number(), "targetPort": port.name}));
        let common = json!({
            "metadata": {
                "name": variant.service_name(app),
                "labels": {WITHOUT_ZONEWISE: Variant::BASELINES.contains(&variant).then_some("")},
                "annotations": {CALLERS: self.callers.map(|_| caller_name(app))},
            },
            "spec": {"ports": ports.collect::<Vec<_>>(), "ipFamilyPolicy": self.dual_stack.then_some("RequireDualStack")},
        });
        let opt_in = match variant {
            Variant::NoHints => json!({}),
            Variant::KubernetesAuto | Variant::Auto => mode("Auto"),
            Variant::PreferSameZone => traffic("PreferSameZone"),
            Variant::Overlap => mode("zonewise.dev/Overlap"),
        };
        service(app, &[common, opt_in])
    }
}

pub fn caller_name(app: &str) -> String {
    format!("{app}-caller")
}
