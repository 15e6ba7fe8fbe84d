//! Connections that outlive the hints under which they were opened. They end only with their pod,
//! or in a rollout of the clients. A *pool*, as of HTTP/1.1, also leaves a full pod, because it
//! opens new connections while the old ones are slow.
//!
//! The clients of a zone form equal groups. A group has either one connection, or so many that
//! they are split exactly as kube-proxy's rule says.

use super::{World, float};

/// A rollout of the clients takes two minutes.
const ROLLOUT_TICKS: usize = 24;

/// The groups in each zone, if each has countless connections.
const GROUPS: usize = 6;

/// Pools leave a full pod with this share of what it can serve.
const POOLED_LOAD: f64 = 0.95;

pub struct KeptConnections {
    groups: Vec<Group>,
    are_single: bool,
    are_pools: bool,
    /// The steps from one rollout of the clients to the next.
    period: usize,
    steps: usize,
}

struct Group {
    zone: usize,
    /// Its part of the zone's traffic.
    part: f64,
    /// The step of a rollout in which it is replaced.
    turn: usize,
}

impl World {
    /// The clients keep their connections, and roll out once in each `period` of steps. They have
    /// so many `connections` in all, or else countless ones.
    pub fn keep_connections(&mut self, connections: Option<usize>, period: usize) {
        let total: f64 = self.demand.iter().sum();
        let mut groups = Vec::new();
        for (zone, demand) in self.demand.iter().enumerate() {
            let mut count = GROUPS;
            if let Some(all) = connections {
                let fits = |it: &usize| float(*it) < float(all) * demand / total;
                count = (0..all).filter(fits).count().max(1);
            }
            groups.extend((0..count).map(|number| Group {
                zone,
                part: 1.0 / float(count),
                turn: number * ROLLOUT_TICKS / count,
            }));
        }
        self.kept = Some(KeptConnections {
            groups,
            are_single: connections.is_some(),
            are_pools: false,
            period,
            steps: 0,
        });
    }

    /// Like [`Self::keep_connections`], with countless connections in pools.
    pub fn keep_pools(&mut self, period: usize) {
        self.keep_connections(None, period);
        self.kept.as_mut().unwrap().are_pools = true;
    }

    /// From now on, the server closes each connection after so many windows.
    pub fn limit_connections(&mut self, windows: usize) {
        self.kept = None;
        self.connection_minutes = windows;
    }

    /// Replaces the connections that have ended by those of the `new` split, and sets each pod's
    /// traffic.
    pub(super) fn renew(&mut self, kept: &mut KeptConnections, new: &[Vec<f64>]) {
        kept.steps += 1;
        for pod in &mut self.pods {
            pod.connections.resize(kept.groups.len(), 0.0);
            if kept.are_pools && pod.is_full() {
                let served = pod.containers[0].capacity() / pod.usages.last().unwrap().wanted;
                for share in &mut pod.connections {
                    *share *= POOLED_LOAD * served;
                }
            }
        }
        for (index, group) in kept.groups.iter().enumerate() {
            if kept.steps >= kept.period && kept.steps % kept.period == group.turn {
                for pod in &mut self.pods {
                    pod.connections[index] = 0.0;
                }
            }

            let open: f64 = self.pods.iter().map(|pod| pod.connections[index]).sum();
            if !kept.are_single {
                for (pod, shares) in self.pods.iter_mut().zip(new) {
                    pod.connections[index] += (1.0 - open) * shares[group.zone];
                }
            } else if open < 1.0 {
                let mut used: Vec<usize> = (0..new.len()).collect();
                used.retain(|pod| new[*pod][group.zone] > 0.0);
                self.pods[self.dice.pick(&used)].connections[index] = 1.0;
            }

            let traffic = group.part * self.demand[group.zone];
            for pod in &mut self.pods {
                pod.traffic[group.zone] += pod.connections[index] * traffic;
            }
        }
    }
}
