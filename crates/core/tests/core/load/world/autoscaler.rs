//! The autoscaler for pods, with its default settings. It goes by the first container.

use super::{World, float};

/// It keeps the highest of so many results, which cover five minutes.
const MEMORY: usize = 20;
const TOLERANCE: f64 = 0.1;
const MOST: usize = 100;

#[derive(Debug)]
pub struct Autoscaler {
    /// A share of the request.
    target: f64,
    least: usize,
    sees_even_load: bool,
    results: Vec<usize>,
}

impl Autoscaler {
    pub fn new(target: f64, least: usize) -> Self {
        Self {
            target,
            least,
            sees_even_load: false,
            results: Vec::new(),
        }
    }

    /// It sees the CPU that the pods would use without hints, so every router gets the same pods.
    /// A real one adds fewer pods while some are full, because a limit hides what they want.
    pub fn alike_for_all_routers(target: f64, least: usize) -> Self {
        Self {
            sees_even_load: true,
            ..Self::new(target, least)
        }
    }

    /// The new number of replicas, from the `cores` of each pod with a sample. Call it every 15 s.
    pub fn scale(&mut self, replicas: usize, request: f64, cores: &[f64]) -> usize {
        let needed = cores.iter().sum::<f64>() / (self.target * request);

        // Pods without a sample count against the change.
        let is_too_low = needed > (1.0 + TOLERANCE) * float(replicas);
        let is_too_high = cores.len() >= replicas && needed < (1.0 - TOLERANCE) * float(replicas);
        let mut result = replicas;
        if is_too_low || is_too_high {
            let enough = (self.least..MOST).find(|pods| float(*pods) >= needed);
            result = enough.unwrap_or(MOST);
        }

        self.results.push(result);
        let recent = self.results.iter().rev().take(MEMORY);
        result.max(replicas.min(*recent.max().unwrap()))
    }
}

impl World {
    pub(super) fn autoscale(&mut self) {
        let Some(mut autoscaler) = self.workload.autoscaler.take() else {
            return;
        };
        let ready = self.pods.iter().filter(|pod| pod.is_ready);
        let mut cores = Vec::new();
        for (usages, _) in ready.filter_map(|pod| self.scraped(pod)) {
            let total: f64 = if autoscaler.sees_even_load {
                usages.iter().map(|usage| usage.even_cores).sum()
            } else {
                usages.iter().map(|usage| usage.cores[0]).sum()
            };
            cores.push(total / float(usages.len()));
        }
        let request = self.workload.containers[0].request.unwrap();
        self.workload.replicas = autoscaler.scale(self.workload.replicas, request, &cores);
        self.workload.autoscaler = Some(autoscaler);
    }
}
