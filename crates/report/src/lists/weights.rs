//! Weighs the Services against each other, for the totals of `explain` and of `recommend`.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_hints::picks::Sizes;
use zonewise_hints::planner::counts::ratio;

use crate::advice::findings::METRICS_PORTS;
use crate::input::survey::Survey;
use crate::records::row::ServiceRow;

impl Survey<'_> {
    /// The traffic of those Services of the `rows` that have a share in zone.
    pub(crate) fn sizes<'a>(&self, rows: impl Iterator<Item = &'a ServiceRow>) -> Sizes {
        let counted = main_rows(rows.filter(|row| row.can_have_cost()));
        let cores = || match self.sampling {
            Some(_) => cores(self, &counted),
            None => Vec::new(),
        };
        Sizes::of(&with_pods(&counted), |name| self.served(name), cores)
    }
}

/// The same if only the pods are known.
pub(crate) fn sizes_by_pods<'a>(rows: impl Iterator<Item = &'a ServiceRow>) -> Sizes {
    let counted = main_rows(rows.filter(|row| row.can_have_cost()));
    Sizes::of_pods(&with_pods(&counted))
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
