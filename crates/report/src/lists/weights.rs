//! Weighs the Services against each other, for the totals of every report.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_hints::picks::Sizes;

use crate::input::survey::Survey;
use crate::records::row::ServiceRow;

/// The traffic of those Services of the `rows` that have a share in zone.
pub(crate) fn sizes<'a>(rows: impl Iterator<Item = &'a ServiceRow>) -> Sizes {
    let counted = main_rows(rows.filter(|row| row.can_have_cost()));
    let with_pods = counted.iter().map(|row| (row.key(), row.ready_endpoints));
    let with_pods: Vec<_> = with_pods.collect();
    let names = with_pods.iter().map(|(name, _)| &**name);
    let by_name: HashMap<&str, &ServiceRow> = names.zip(counted.iter().copied()).collect();
    Sizes::of(
        &with_pods,
        |name| by_name[name].size.bytes_per_second,
        || counted.iter().map(|row| row.size.cores).collect(),
    )
}

/// The [main](ServiceRow::main) row of each Service.
pub(super) fn main_rows<'a>(rows: impl Iterator<Item = &'a ServiceRow>) -> Vec<&'a ServiceRow> {
    let mut rows: Vec<_> = rows.collect();
    rows.sort_by_key(|row| (&row.namespace, &row.name));
    let services = rows.chunk_by(|a, b| (&a.namespace, &a.name) == (&b.namespace, &b.name));
    services
        .filter_map(|it| ServiceRow::main(it.iter().copied()))
        .collect()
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
