//! Weighs the Services against each other, for the totals of `explain` and of `recommend`.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_hints::planner::counts::ratio;

use crate::advice::findings::METRICS_PORTS;
use crate::input::survey::Survey;
use crate::records::row::ServiceRow;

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
#[serde(default, rename_all = "camelCase")]
pub struct WeightBasis {
    /// What the shares are shares of.
    pub weighed_by: Weighing,
    /// The Services that have an in-zone share, but no such figure. The total leaves them out.
    pub unweighed: usize,
}

/// The traffic of each Service that has a share in zone.
pub(crate) struct Weights {
    pub basis: WeightBasis,
    pub total: f64,
    by_service: HashMap<String, f64>,
}

impl Weights {
    /// For the Services of these `rows`.
    pub(crate) fn of<'a>(survey: &Survey<'_>, rows: impl Iterator<Item = &'a ServiceRow>) -> Self {
        let counted = main_rows(rows.filter(|row| row.can_have_cost()));
        let cores = || match survey.sampling {
            Some(_) => cores(survey, &counted),
            None => Vec::new(),
        };
        Self::of_services(survey, &with_pods(&counted), cores)
    }

    /// Takes the bytes if any Service has them, else the CPU if most have it, and else the pods.
    /// Each of the `services` has its ready pods, and `cores` gives their CPU in the same order.
    pub(crate) fn of_services(
        survey: &Survey<'_>,
        services: &[(String, usize)],
        cores: impl FnOnce() -> Vec<Option<f64>>,
    ) -> Self {
        let bytes = services
            .iter()
            .map(|(name, _)| Some(survey.traffic?.bytes(name)?.served));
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

    pub(crate) fn by_pods<'a>(rows: impl Iterator<Item = &'a ServiceRow>) -> Self {
        let counted = main_rows(rows.filter(|row| row.can_have_cost()));
        Self::of_pods(&with_pods(&counted))
    }

    fn of_pods(services: &[(String, usize)]) -> Self {
        let pods = services.iter().map(|(_, pods)| ratio(*pods as u64, 1));
        Self::new(Weighing::Pods, services, pods.map(Some))
    }

    fn new(
        weighed_by: Weighing,
        services: &[(String, usize)],
        values: impl IntoIterator<Item = Option<f64>>,
    ) -> Self {
        let mut weights = Self {
            basis: WeightBasis {
                weighed_by,
                unweighed: 0,
            },
            total: 0.0,
            by_service: HashMap::new(),
        };
        for ((name, _), value) in services.iter().zip(values) {
            let Some(value) = value else {
                weights.basis.unweighed += 1;
                continue;
            };
            weights.total += value;
            weights.by_service.insert(name.clone(), value);
        }
        weights
    }

    /// The part of all traffic that the Service `namespace/name` has.
    pub(crate) fn share(&self, service: &str) -> f64 {
        match self.by_service.get(service) {
            Some(weight) if *weight > 0.0 => weight / self.total,
            _ => 0.0,
        }
    }
}

fn with_pods(rows: &[&ServiceRow]) -> Vec<(String, usize)> {
    let services = rows.iter().map(|row| (row.key(), row.ready_endpoints));
    services.collect()
}

/// The row that stands for each Service: that of the first address type with the most endpoints.
pub(super) fn main_rows<'a>(rows: impl Iterator<Item = &'a ServiceRow>) -> Vec<&'a ServiceRow> {
    let mut by_name: BTreeMap<_, &ServiceRow> = BTreeMap::new();
    for row in rows {
        let main = by_name.entry((&row.namespace, &row.name)).or_insert(row);
        let by_type = main.address_type.cmp(&row.address_type);
        let order = row.ready_endpoints.cmp(&main.ready_endpoints).then(by_type);
        if order.is_gt() {
            *main = row;
        }
    }
    by_name.into_values().collect()
}

/// A pod with its namespace.
pub(crate) type Pod = (Arc<str>, PodId);

pub(crate) fn ready_pods(survey: &Survey<'_>, row: &ServiceRow) -> BTreeSet<Pod> {
    let state = survey.cluster.service(&row.key()).unwrap_or_default();
    let mut endpoints: Vec<_> = routed_endpoints(&state).collect();
    // A headless Service needs no port.
    if endpoints.is_empty() {
        endpoints.extend(state.slices.iter().flat_map(|it| &it.endpoints));
    }
    let pods = endpoints
        .iter()
        .filter(|it| it.is_ready())
        .filter_map(|it| it.pod);
    pods.map(|pod| (row.namespace.clone(), pod)).collect()
}

pub(crate) fn cores_of(survey: &Survey<'_>, (namespace, pod): &Pod) -> Option<f64> {
    let samples = survey.sampling?.samples.get(&**namespace);
    Some(samples.filter(|it| it.is_cpu())?.possible(*pod)?.load)
}

/// The cores of each Service's ready pods, or `None` if none has a sample. Services that have the
/// same pod divide its CPU evenly, but one with only metrics ports takes no part from the others.
fn cores(survey: &Survey<'_>, rows: &[&ServiceRow]) -> Vec<Option<f64>> {
    let is_for_metrics = |row: &ServiceRow| row.caveat(METRICS_PORTS).is_some();
    let others = rows.iter().filter(|it| !is_for_metrics(it));
    let served: BTreeSet<Pod> = others.flat_map(|it| ready_pods(survey, it)).collect();
    let mut pods_of = Vec::new();
    for row in rows {
        let mut pods = ready_pods(survey, row);
        let has_samples = pods.iter().any(|pod| cores_of(survey, pod).is_some());
        if is_for_metrics(row) {
            pods.retain(|pod| !served.contains(pod));
        }
        pods_of.push(has_samples.then_some(pods));
    }
    let mut services_of: HashMap<&Pod, u64> = HashMap::new();
    for pod in pods_of.iter().flatten().flatten() {
        *services_of.entry(pod).or_default() += 1;
    }
    let part = |pod: &Pod| Some(cores_of(survey, pod)? * ratio(1, services_of[pod]));
    let sum = |pods: &Option<BTreeSet<Pod>>| Some(pods.as_ref()?.iter().filter_map(part).sum());
    pods_of.iter().map(sum).collect()
}
