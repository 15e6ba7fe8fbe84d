//! Weighs the Services against each other, for the places and for the totals of the reports.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};

use crate::planner::counts::ratio;

/// What stands for the traffic of a Service.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Weighing {
    /// The measured bytes.
    Bytes,
    /// The CPU of its pods.
    Cpu,
    /// Its ready pods, because too little is measured.
    #[default]
    Pods,
}

/// What a total of the traffic in zone rests on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct WeightBasis {
    /// What the shares are shares of.
    pub weighed_by: Weighing,
    /// The Services that have an in-zone share, but no such figure. The total leaves them out.
    pub unweighed: usize,
}

/// The traffic of each Service that has a share in zone.
pub struct Sizes {
    pub basis: WeightBasis,
    pub total: f64,
    by_service: HashMap<String, f64>,
}

impl Sizes {
    /// Takes the `bytes` if any Service has them, else the CPU if most have it, and else the pods.
    /// Each of the `services` has its ready pods, and `cores` gives their CPU in the same order.
    pub fn of(
        services: &[(String, usize)],
        bytes: impl Fn(&str) -> Option<f64>,
        cores: impl FnOnce() -> Vec<Option<f64>>,
    ) -> Self {
        let bytes = services.iter().map(|(name, _)| bytes(name));
        let by_bytes = Self::new(Weighing::Bytes, services, bytes);
        if by_bytes.total > 0.0 {
            return by_bytes;
        }
        let by_cpu = Self::new(Weighing::Cpu, services, cores());
        if by_cpu.total > 0.0 && 2 * by_cpu.basis.unweighed <= services.len() {
            return by_cpu;
        }
        Self::of_pods(services)
    }

    /// Each of the `services` counts by its ready pods.
    fn of_pods(services: &[(String, usize)]) -> Self {
        let pods = services.iter().map(|(_, pods)| ratio(*pods as u64, 1));
        Self::new(Weighing::Pods, services, pods.map(Some))
    }

    fn new(
        weighed_by: Weighing,
        services: &[(String, usize)],
        values: impl IntoIterator<Item = Option<f64>>,
    ) -> Self {
        let mut sizes = Self {
            basis: WeightBasis {
                weighed_by,
                unweighed: 0,
            },
            total: 0.0,
            by_service: HashMap::new(),
        };
        for ((name, _), value) in services.iter().zip(values) {
            let Some(value) = value else {
                sizes.basis.unweighed += 1;
                continue;
            };
            sizes.total += value;
            sizes.by_service.insert(name.clone(), value);
        }
        sizes
    }

    /// The part of all traffic that the Service `namespace/name` has.
    pub fn share(&self, service: &str) -> f64 {
        match self.by_service.get(service) {
            Some(weight) if *weight > 0.0 => weight / self.total,
            _ => 0.0,
        }
    }
}
