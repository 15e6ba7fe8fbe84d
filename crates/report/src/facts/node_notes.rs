//! Sentences about nodes whose traffic may not match their capacity.

use std::collections::BTreeSet;

use zonewise_hints::cluster::metadata::annotations::ZONE_WEIGHTS;
use zonewise_hints::cluster::store::{Cluster, MeasuredCapacity};
use zonewise_hints::decide::Snapshot;
use zonewise_hints::planner::capacity::{Exclusion, Measure, ZONE_LABEL};
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::words::{share, short_list};

use crate::trials::command::{quoted, weights_value};
use crate::trials::figures::shares_differ;

/// The true cause if no node counts and all nodes together span fewer than two zones. Counting them would allow no hints either.
pub(crate) fn too_few_zones(cluster: &Cluster, capacity: &MeasuredCapacity) -> Option<String> {
    let nodes = &capacity.capacity;
    // A counted node without a zone or CPU has a message of its own, which names the node.
    if !nodes.zones.is_empty() || !nodes.insufficient.is_empty() {
        return None;
    }
    let node_count = nodes.ignored.len();
    let zone_count = cluster.node_zones().len();
    let cause = match (node_count, zone_count) {
        (0, _) | (_, 2..) => return None,
        (1, 0) => format!("The only node has no label {ZONE_LABEL}"),
        (_, 0) => format!("No node has the label {ZONE_LABEL}"),
        (_, 1) => "The nodes are in only one zone".to_owned(),
    };
    Some(format!(
        "{cause}. Hints need Ready nodes in at least two zones."
    ))
}

/// Advises to isolate `zones`, which still have pods. Weights that omit them would lend those pods to the other zones.
pub(crate) fn isolation(capacity: &MeasuredCapacity, zones: &[u16]) -> String {
    let zone = match zones {
        [only] => quoted(&capacity.capacity.zones[usize::from(*only)].name),
        _ => "ZONE".to_owned(),
    };
    format!(
        "To keep the other zones' traffic away from them, run `zonewise isolate {zone} --for 1h`."
    )
}

/// Notes on the nodes whose traffic may not match their capacity.
pub(crate) fn about_nodes(cluster: &Cluster, capacity: &MeasuredCapacity) -> Vec<String> {
    let notes = [
        windows_nodes(capacity),
        tainted_nodes(capacity),
        cordoned_nodes(cluster, capacity),
    ];
    notes.into_iter().flatten().collect()
}

/// The note for a Service whose weights come from capacity.
pub(crate) fn about_windows(capacity: &MeasuredCapacity) -> Option<String> {
    let part = windows_share(capacity)?;
    Some(format!(
        "The figures leave out the {part} of the traffic that comes from Windows nodes. It spreads evenly over all endpoints."
    ))
}

fn windows_share(capacity: &MeasuredCapacity) -> Option<String> {
    let weight = capacity.facts.windows_weight;
    if weight == 0 {
        return None;
    }
    let all = weight.saturating_add(total(capacity));
    Some(share(Some(ratio(weight, all))))
}

fn windows_nodes(capacity: &MeasuredCapacity) -> Option<String> {
    let part = windows_share(capacity)?;
    let ignored = capacity.capacity.ignored.iter();
    let windows = ignored.filter(|(_, cause)| *cause == Exclusion::Windows);
    let names: Vec<&str> = windows.map(|(name, _)| &**name).collect();
    Some(format!(
        "kube-proxy on Windows ignores hints, so the shares leave out {}. By {}, that is {part} of the traffic, which spreads \
         over all endpoints.",
        short_list(&names),
        match capacity.capacity.rules.measure {
            Measure::Cpu => "CPU",
            Measure::Nodes => "node count",
        }
    ))
}

fn tainted_nodes(capacity: &MeasuredCapacity) -> Option<String> {
    let untainted = capacity.facts.without_tainted.as_ref()?;
    if !shares_differ(
        (capacity, &capacity.weights),
        (untainted, &untainted.weights),
    ) {
        return None;
    }
    Some(format!(
        "{} If no clients run there, leave these nodes out with --capacity-node-selector.",
        tainted_share(capacity)
    ))
}

pub(crate) fn tainted_share(capacity: &MeasuredCapacity) -> String {
    let untainted = capacity.facts.without_tainted.as_deref().map_or(0, total);
    let part = share(Some(1.0 - ratio(untainted, total(capacity))));
    match capacity.capacity.rules.measure {
        Measure::Cpu => {
            format!("{part} of the CPU is on nodes with a NoSchedule or NoExecute taint.")
        }
        Measure::Nodes => format!("{part} of the nodes have a NoSchedule or NoExecute taint."),
    }
}

fn cordoned_nodes(cluster: &Cluster, capacity: &MeasuredCapacity) -> Option<String> {
    let nodes = &capacity.facts.cordoned;
    let zones = &capacity.facts.cordoned_zones;
    if nodes.is_empty() {
        return None;
    }
    let counted = format!(
        "Cordoned nodes still count as capacity: {}.",
        short_list(nodes)
    );
    if zones.is_empty() {
        return Some(counted);
    }
    let with_pods = zones_with_pods(cluster, capacity, zones);
    Some(if with_pods.is_empty() {
        format!(
            "{counted} To reserve no endpoints for {}, annotate Services with {ZONE_WEIGHTS}: \"{}\".",
            zone_names(capacity, zones),
            capacity_as_weights(capacity, zones)
        )
    } else {
        format!(
            "{counted} Pods still run in {}. The long form of a Service advises an isolation if \
             that would keep other zones away from them.",
            zone_names(capacity, &with_pods)
        )
    })
}

/// Those of `zones` that have a ready endpoint of a Service that hints can affect.
fn zones_with_pods(cluster: &Cluster, capacity: &MeasuredCapacity, zones: &[u16]) -> Vec<u16> {
    let snapshot = Snapshot::take(cluster, None);
    let mut found = BTreeSet::new();
    for name in cluster.service_names() {
        let Some(state) = cluster.service(&name) else {
            continue;
        };
        let service = state.service.as_ref();
        if service.is_none_or(|service| service.hints_unused.is_some()) {
            continue;
        }
        for endpoint in state.slices.iter().flat_map(|slice| &slice.endpoints) {
            if endpoint.is_ready()
                && let Some(zone) = snapshot.zone_of(endpoint).counted()
            {
                // The snapshot can be newer than `capacity`, and number the zones differently.
                found.insert(snapshot.capacity().zone_hash(zone));
            }
        }
    }

    let mut zones = zones.to_vec();
    zones.retain(|zone| found.contains(&capacity.zone_hash(*zone)));
    zones
}

fn total(capacity: &MeasuredCapacity) -> u64 {
    capacity.weights.iter().sum()
}

pub(crate) fn zone_names(capacity: &MeasuredCapacity, zones: &[u16]) -> String {
    let name = |zone: &u16| &*capacity.capacity.zones[usize::from(*zone)].name;
    short_list(&zones.iter().map(name).collect::<Vec<_>>())
}

/// Formats the capacity of all zones but the `omitted` as a `zone-weights` value.
fn capacity_as_weights(capacity: &MeasuredCapacity, omitted: &[u16]) -> String {
    let mut weights = Vec::new();
    for (number, zone) in (0..=u16::MAX).zip(&capacity.capacity.zones) {
        if !omitted.contains(&number) {
            weights.push((&*zone.name, capacity.weights[usize::from(number)]));
        }
    }
    weights_value(&weights)
}
