//! Finds the pod that the average traffic fills most, because it is slow or small.
//!
//! Without a spread, a zone's slow pods look like more clients in that zone. Only a pod that was
//! there before can show that clients have come. So a new pod that exceeds the plan gets a
//! *suspected cost*. The estimate of the demand ignores that, but a change must be safe with it.
//!
//! Example: the hints plan an even load. Zone a gets new pods at 1.29 times the average, and the
//! others are at 0.86. The new pods may cost 1.5.

use std::collections::{BTreeMap, BTreeSet};

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::planner::floor::EVEN;

use super::pod_means::{CHANGE, ERROR, PodMeans, divided, of_peers, with_traffic};
use super::reading::{Reading, Weakest};
use crate::sample::measurement::{MARGIN, PodLoads, planned_overloads};
use crate::sample::routing::mean;

/// An old CPU, or one hyperthread of a core, needs up to so many times the CPU for the same work.
const SLOWEST: f64 = 1.75;

/// The weight of each new window in a pod's lasting factor.
const SMOOTHING: f64 = 0.1;

/// Follows the pods of one Service.
#[derive(Debug, Default)]
pub(crate) struct WeaknessWatch {
    /// The pods that have had a sample.
    judged: Box<[PodId]>,
    /// The suspected cost of those among them that exceeded the plan.
    suspected: BTreeMap<PodId, f64>,
    /// An exponential moving average of each pod's factor.
    lasting: BTreeMap<PodId, f64>,
    pub weakest: Option<Weakest>,
}

impl WeaknessWatch {
    /// Ends a window that the `means` have seen.
    pub fn observe(&mut self, reading: Reading<'_>, means: &PodMeans) {
        let Some(pod_loads) = reading.pod_loads.filter(|_| reading.is_new) else {
            return;
        };
        self.suspect_new_pods(reading, pod_loads, means);
        if !means.are_known() {
            return;
        }
        // A step is tried in every window, so it would wait for a weak pod's lowest samples.
        let mut all = self.weaknesses(reading, pod_loads, means);
        let earlier = std::mem::take(&mut self.lasting);
        for Weakest { pod, factor } in &mut all {
            let before = earlier.get(pod).unwrap_or(factor);
            let lasting = before + SMOOTHING * (*factor - before);
            self.lasting.insert(*pod, lasting);
            *factor = factor.max(lasting).max(1.0);
        }
        self.weakest = all
            .into_iter()
            .max_by(|one, other| one.factor.total_cmp(&other.factor));
    }

    fn suspect_new_pods(
        &mut self,
        reading: Reading<'_>,
        pod_loads: &PodLoads<'_>,
        means: &PodMeans,
    ) {
        let routing = pod_loads.routing;
        let loads = means.traffic(routing, &means.means(pod_loads));
        let planned = planned_overloads(routing, &reading.service.present);
        let excess = |pod: usize| Some(loads[pod]? / (1.0 + planned[pod]?));
        let excesses: Vec<_> = (0..loads.len()).map(excess).collect();
        let least = of_peers(routing, &excesses).into_iter().fold(1.0, f64::min);

        // Under a spread, the weights may be far from the demand. Equal hints show the true costs.
        let spread = reading.service.tuning().spread;
        let listed: BTreeSet<PodId> = routing.pods.iter().filter_map(|it| it.id).collect();
        let stays = |id: &PodId| spread != EVEN && listed.contains(id);
        self.suspected.retain(|id, _| stays(id));
        let mut judged: BTreeSet<PodId> = self.judged.iter().copied().filter(stays).collect();
        for ((pod, load), excess) in routing.pods.iter().zip(&loads).zip(&excesses) {
            let (Some(id), Some(load), Some(excess)) = (pod.id, load, excess) else {
                continue;
            };
            let is_new = judged.insert(id);
            let cost = SLOWEST.min(excess / least);
            let is_usual = spread > 0 || *load < 1.0 + MARGIN || cost < 1.0 + CHANGE;
            if is_new && !is_usual {
                self.suspected.insert(id, cost);
            }
        }
        self.judged = Vec::from_iter(judged).as_slice().into();
    }

    /// Peers get the same traffic, so they also show the weakness of a pod that has no cost.
    fn weaknesses(
        &self,
        reading: Reading<'_>,
        pod_loads: &PodLoads<'_>,
        means: &PodMeans,
    ) -> Vec<Weakest> {
        let routing = pod_loads.routing;
        let fullness = &reading.busy.fullness_by_pod;
        let loads = means.means(pod_loads);
        let average = mean(pod_loads.by_pod.iter().flatten().copied());
        let traffic = of_peers(routing, &self.traffic(pod_loads, means));
        let mean_traffic = mean(traffic.iter().copied());
        // Among several pods, chance alone puts the mean of one two errors above the others.
        let usual = mean(fullness.values().copied()) * (1.0 + MARGIN.min(2.0 * means.error()));

        let mut all = Vec::new();
        for (index, pod) in routing.pods.iter().enumerate() {
            let Some((&pod, fullness)) = pod.id.and_then(|id| fullness.get_key_value(&id)) else {
                continue;
            };
            let mut factor = fullness * mean_traffic / traffic[index] / usual;
            // The pod's mean is steadier than the sample behind its fullness. A canary has none.
            if let (Some(load), Some(sample)) = (loads[index], pod_loads.by_pod[index]) {
                factor *= load * average / sample;
            }
            // The ratios of pods that do next to nothing are noise.
            if traffic[index] > ERROR && factor.is_finite() {
                all.push(Weakest { pod, factor });
            }
        }
        all
    }

    /// Like [`PodMeans::steady`], if the suspected costs are true.
    pub fn loads_if_slow<'a>(&self, pod_loads: &PodLoads<'a>, means: &PodMeans) -> PodLoads<'a> {
        with_traffic(pod_loads, &self.traffic(pod_loads, means))
    }

    fn traffic(&self, pod_loads: &PodLoads<'_>, means: &PodMeans) -> Vec<Option<f64>> {
        let traffic = means.traffic(pod_loads.routing, &means.means(pod_loads));
        divided(pod_loads.routing, &traffic, &self.suspected)
    }
}
