//! Where the traffic goes, and how much CPU it takes.

use jiff::SignedDuration;

use super::chance::deviation;
use super::pod::Usage;
use super::{Pod, World, float};

impl World {
    /// Plays one step. A connection lives for `connection_steps`.
    pub(super) fn serve(&mut self, length: SignedDuration, connection_steps: usize) {
        self.now += length;
        self.connect(connection_steps.max(1));
        self.vary(length);
        let burst = self.burst_factor();
        let ready = self.pods.iter().filter(|pod| pod.is_ready).count();
        let even_traffic = self.demand.iter().sum::<f64>() / float(ready.max(1));
        for pod in &mut self.pods {
            let error = 1.0 + self.noise * deviation(&mut self.dice);
            let factor = burst * (1.0 + self.pod_variation * pod.variation + pod.drift);
            let even = usage(pod, even_traffic * factor, error);
            let usage = Usage {
                even_cores: even.cores[0],
                ..usage(pod, pod.all_traffic() * factor, error)
            };
            pod.usages.push(usage);
        }
    }

    /// Each pod's share of each zone's new connections, by kube-proxy's rule.
    fn split(&self) -> Vec<Vec<f64>> {
        let mut ready: Vec<usize> = (0..self.pods.len()).collect();
        ready.retain(|pod| self.pods[*pod].is_ready);
        let has_hints = ready.iter().all(|pod| !self.pods[*pod].hints.is_empty());

        let mut split = vec![vec![0.0; self.demand.len()]; self.pods.len()];
        for (index, zone) in ('a'..='z').take(self.demand.len()).enumerate() {
            let mut used = ready.clone();
            used.retain(|pod| self.pods[*pod].hints.contains(&zone));
            if used.is_empty() || !has_hints {
                used.clone_from(&ready);
            }
            for pod in &used {
                split[*pod][index] = 1.0 / float(used.len());
            }
        }
        split
    }

    /// Replaces the oldest connections, and sets each pod's traffic from those that are open.
    fn connect(&mut self, steps: usize) {
        let new = self.split();
        self.splits.push(new.clone());
        for pod in &mut self.pods {
            pod.traffic = vec![0.0; self.demand.len()];
        }
        if let Some(mut kept) = self.kept.take() {
            self.renew(&mut kept, &new);
            self.kept = Some(kept);
            return;
        }

        let first = self.splits.len().saturating_sub(steps);
        let open = &mut self.splits[first..];
        // The first step stands for all that came before it.
        let mut stands_for = 1 + steps - open.len();
        for split in open {
            for (zone, demand) in self.demand.iter().enumerate() {
                // The clients of a pod that is gone connect again at once.
                let closed = 1.0 - split.iter().map(|shares| shares[zone]).sum::<f64>();
                let traffic = demand * float(stands_for) / float(steps);
                for (index, pod) in self.pods.iter_mut().enumerate() {
                    split[index][zone] += closed * new[index][zone];
                    pod.traffic[zone] += split[index][zone] * traffic;
                }
            }
            stands_for = 1;
        }
    }

    pub(super) fn add_pod(&mut self, pod: Pod) {
        self.pods.push(pod);
        for split in &mut self.splits {
            split.push(vec![0.0; self.demand.len()]);
        }
    }

    pub fn remove_pod(&mut self, index: usize) {
        self.pods.remove(index);
        for split in &mut self.splits {
            split.remove(index);
        }
    }

    /// The share of the new connections that belong to the pairs of a pod and a client zone that `counts`.
    fn share(&self, counts: impl Fn(&Pod, char) -> bool) -> f64 {
        let mut sent = 0.0;
        for (pod, shares) in self.pods.iter().zip(self.split()) {
            for ((zone, demand), share) in ('a'..='z').zip(&self.demand).zip(shares) {
                if counts(pod, zone) {
                    sent += demand * share;
                }
            }
        }
        sent / self.demand.iter().sum::<f64>()
    }

    /// The same for the connections that were open in the last step.
    pub fn open_share(&self, counts: impl Fn(&Pod, char) -> bool) -> f64 {
        let mut sent = 0.0;
        for pod in &self.pods {
            for (zone, traffic) in ('a'..='z').zip(&pod.traffic) {
                if counts(pod, zone) {
                    sent += traffic;
                }
            }
        }
        sent / self.demand.iter().sum::<f64>()
    }

    /// By how much the new connections of the busiest pod exceed the average of the ready pods.
    pub fn overload(&self) -> f64 {
        let mut most = 0.0_f64;
        for shares in self.split() {
            let parts = shares.iter().zip(&self.demand);
            most = most.max(parts.map(|(share, demand)| share * demand).sum());
        }
        let ready = self.pods.iter().filter(|pod| pod.is_ready).count();
        most * float(ready) / self.demand.iter().sum::<f64>() - 1.0
    }

    /// The overload in the last window, in which old connections still followed earlier hints.
    pub fn overload_of_open_connections(&self) -> f64 {
        let loads = self.pods.iter().map(|it| it.usages.last().unwrap().wanted);
        let mean = loads.clone().sum::<f64>() / float(self.pods.len());
        loads.fold(0.0, f64::max) / mean - 1.0
    }

    pub fn in_zone(&self) -> f64 {
        self.share(|pod, zone| pod.zone == zone)
    }

    /// Whether a client in `zone` would reach a pod of another.
    pub fn lends_to(&self, zone: char) -> bool {
        let index = ('a'..zone).count();
        let mut pods = self.pods.iter().zip(self.split());
        pods.any(|(pod, shares)| pod.zone != zone && shares[index] > 0.0)
    }

    pub fn received(&self, zone: char) -> f64 {
        self.share(|pod, _| pod.zone == zone)
    }
}

/// `error` is the factor between the true CPU and the measured one.
fn usage(pod: &Pod, mut traffic: f64, error: f64) -> Usage {
    if pod.is_broken {
        traffic = 0.0;
    }
    let mut usage = Usage::default();
    for container in &pod.containers {
        let work = traffic * container.work;
        let mut wanted = container.base + work;
        if pod
            .ready_steps
            .is_none_or(|steps| steps < container.warm_up_steps)
        {
            wanted += container.warm_up;
        }
        usage.cores.push(container.capacity().min(wanted * error));
        usage.wanted += wanted;
        usage.is_full |= work > 1e-9 && wanted > container.capacity();
    }
    usage
}
