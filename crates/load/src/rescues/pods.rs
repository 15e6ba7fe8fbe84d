//! Which zones use the pods of others, and what their own pods would get under Kubernetes' hints.

use zonewise_hints::decide::input::traffic::PortTraffic;
use zonewise_hints::planner::capacity::Zone;
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::planner::kube_proxy::TrafficMode;

use crate::state::net_reading::CpuDemand;

/// The ready pods behind one port. Zones are indexes into the cluster's.
pub struct Pods<'a> {
    port: &'a PortTraffic,
    zones: &'a [Zone],
    pub by_zone: Vec<usize>,
}

impl<'a> Pods<'a> {
    pub fn new(port: &'a PortTraffic, zones: &'a [Zone]) -> Self {
        Self {
            port,
            zones,
            by_zone: port.located(zones.len()),
        }
    }

    pub fn count(&self) -> usize {
        self.port.endpoints.len()
    }

    /// The zone of each pod that serves `zone` from elsewhere.
    pub fn lent_to(&self, zone: usize) -> impl Iterator<Item = usize> {
        // A zone that no hint names uses all pods. Without any of its own, it always does.
        let uses_all = self.by_zone[zone] > 0
            && matches!(self.port.traffic.modes[zone], TrafficMode::Cluster(_));
        let pods = self.port.endpoints.iter();
        pods.filter(move |pod| uses_all || pod.hints.contains(&zone))
            .filter_map(|pod| pod.zone)
            .filter(move |own| *own != zone)
    }

    pub fn borrowers(&self) -> impl Iterator<Item = usize> {
        (0..self.zones.len()).filter(|zone| self.lent_to(*zone).next().is_some())
    }

    /// The load of one pod of each zone under Kubernetes' hints; 0 for a zone without any.
    pub fn without_help(&self, demand: &[f64]) -> Vec<f64> {
        let zones = || demand.iter().zip(&self.by_zone);
        let each = |demand: f64, pods: usize| demand * ratio(1, pods as u64);
        let without_pods = zones().filter(|(_, pods)| **pods == 0);
        let common: f64 = without_pods.map(|(demand, _)| demand).sum();
        let loads = zones().map(|(own, pods)| match pods {
            0 => 0.0,
            _ => each(*own, *pods) + each(common, self.count()),
        });
        loads.collect()
    }

    /// Whether each zone with pods also had some in the measurement. A guess for a zone cancels out
    /// only while that zone uses all pods.
    pub fn are_covered_by(&self, demand: &CpuDemand) -> bool {
        let mut zones = self.zones.iter().zip(&self.by_zone);
        zones.all(|(zone, pods)| *pods == 0 || !demand.empty_zones.contains(&zone.name))
    }

    /// Like [`Self::without_help`], as shares of the measurement's scale.
    pub fn measured_without_help(&self, demand: &CpuDemand) -> Vec<f64> {
        let by_zone = self.zones.iter().map(|zone| demand.of_zone(&zone.name));
        self.without_help(&by_zone.collect::<Vec<_>>())
    }
}
