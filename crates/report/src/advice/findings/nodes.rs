//! The findings about nodes whose capacity may not match their traffic.

use std::sync::Arc;

use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::cluster::metadata::annotations::CALLERS;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::decide::input::dead_pods::DeadPods;
use zonewise_hints::decide::policy::Net;
use zonewise_hints::planner::capacity::Exclusion;
use zonewise_hints::words::short_list;
use zonewise_load::is_overload;

use super::figures;
use crate::advice::Advice;
use crate::advice::demand::{nodes_left_out, ready};
use crate::advice::judge::{ChangeVerdict, Source};
use crate::facts::node_notes;
use crate::facts::node_notes::{isolation, tainted_share, zone_names};
use crate::facts::unfit_nodes::without_unfit;
use crate::outages::dependence::Dependence;

pub(super) fn no_zones(advice: &Advice<'_>) -> Option<String> {
    node_notes::too_few_zones(advice.run.cluster, advice.run.snapshot.capacity())
}

pub(super) fn pods_on_not_ready_nodes(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    run.overall.params.as_ref()?;
    let slices: Vec<_> = run.before.iter().map(|slice| &**slice).collect();
    let pods = DeadPods::among(run.snapshot, &slices)?;
    let addresses: Vec<String> = pods.dead().map(|it| it.address.to_string()).collect();
    let effect = if run.net() == Some(Net::Unmeasured) {
        "Their own zone still uses them."
    } else {
        "zonewise plans without them, and hints them for no other zone."
    };
    Some(format!(
        "Some endpoints fail their probes or have no Ready node, but Kubernetes has not marked them unready: {}. {effect}",
        short_list(&addresses)
    ))
}

/// Applies if a ready pod runs in a zone whose nodes are all cordoned.
pub(super) fn pods_in_cordoned_zone(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    let capacity = run.snapshot.capacity();
    let mut zones = capacity.facts.cordoned_zones.clone();
    zones.retain(|zone| ready(run).any(|pod| run.snapshot.zone_of(pod).counted() == Some(*zone)));
    if zones.is_empty() {
        return None;
    }
    let names = zone_names(capacity, &zones);
    let state =
        format!("Every node in {names} is cordoned, but pods of this Service still run there.");
    // An isolation also keeps the zone from borrowing, so one without a benefit can only harm.
    zones.retain(|zone| Dependence::falls_by_isolation(run, *zone));
    if zones.is_empty() {
        return Some(state);
    }
    Some(format!("{state} {}", isolation(capacity, &zones)))
}

pub(super) fn control_plane(advice: &Advice<'_>) -> Option<String> {
    // Counting these nodes would not give the cluster two zones.
    if no_zones(advice).is_some() {
        return None;
    }
    let nodes = node_names(advice, Exclusion::ControlPlane)?;
    let figures = figures_under(advice, Source::ControlPlane, "With those nodes counted");
    let figures = figures.unwrap_or_default();
    Some(format!(
        "Pods of this Service run on nodes that are left out as control plane: {nodes}.{figures} If clients run there too, count \
         these nodes with --excluded-node-labels ''."
    ))
}

pub(super) fn pods_on_unselected_nodes(advice: &Advice<'_>) -> Option<String> {
    let nodes = node_names(advice, Exclusion::NotSelected)?;
    Some(format!(
        "Pods of this Service run on nodes that --capacity-node-selector leaves out: {nodes}. If clients run there too, select these \
         nodes as well."
    ))
}

/// Applies if leaving out the tainted nodes gives the zones clearly other shares.
pub(super) fn tainted_nodes(advice: &Advice<'_>) -> Option<String> {
    let figures = figures_under(advice, Source::Untainted, "Without those nodes")?;
    let capacity = advice.run.snapshot.capacity();
    Some(format!(
        "{}{figures} If clients run only on the other nodes, select those with \
         --capacity-node-selector.",
        tainted_share(capacity)
    ))
}

/// Applies if the decided hints or a suggestion count on a zone that takes no new pods.
pub(super) fn cordoned_zone(advice: &Advice<'_>) -> Option<String> {
    let mut rejected = advice.rejected.iter();
    let rejects_suggestion =
        rejected.any(|it| matches!(it.verdict, ChangeVerdict::Rejected(Source::Uncordoned, _)));
    if !rejects_suggestion && !overloads_without_cordoned_zones(advice) {
        return None;
    }
    // That finding says more.
    if pods_in_cordoned_zone(advice).is_some() {
        return None;
    }

    let capacity = advice.run.snapshot.capacity();
    let zones = &capacity.facts.cordoned_zones;
    let figures = figures_under(advice, Source::Uncordoned, "Once its clients are gone");
    Some(format!(
        "Every node in {} is cordoned, so no pod can start there.{}",
        zone_names(capacity, zones),
        figures.unwrap_or_default()
    ))
}

/// Whether the decided hints overload a pod once the clients have left the cordoned zones.
fn overloads_without_cordoned_zones(advice: &Advice<'_>) -> bool {
    // There is no proposer during an isolation, or if the webhook's selectors exclude the Service.
    if advice.proposer.is_some()
        && let Some(demand) = advice.demand_of(Source::Uncordoned)
        && let Some(decided) = demand.decided
    {
        return is_overload(decided.worst_overload, advice.run.threshold());
    }
    false
}

/// The result of excluding the nodes that are unfit for a zone label, if the Service then gets hints.
pub(super) fn without_unfit_nodes(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    // Without a proposer, the files are incomplete, a zone is isolated, or the webhook does not see the Service.
    let trial = &advice.proposer.as_ref()?.trial;
    let (names, capacity) = without_unfit(run.snapshot.capacity())?;
    let snapshot = run.snapshot.with_capacity(Arc::new(capacity));
    let result = trial.in_snapshot(&snapshot).quality()?;
    Some(format!(
        "With {} excluded: {}.",
        short_list(&names),
        figures(result)
    ))
}

pub(super) fn windows_nodes(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    let is_by_capacity = run.params.is_some() && run.is_by_capacity();
    if advice.ready == 0 || !run.is_proxied() || !is_by_capacity {
        return None;
    }
    // That caveat says the same.
    if mostly_windows(advice).is_some() {
        return None;
    }
    node_notes::about_windows(run.snapshot.capacity())
}

/// Applies if the figures leave out at least as much traffic as they describe.
pub(super) fn mostly_windows(advice: &Advice<'_>) -> Option<String> {
    if !advice.objects(&Objection::MostlyWindows) {
        return None;
    }
    Some(format!(
        "{} If the clients run only on Linux, list them in {CALLERS}.",
        node_notes::about_windows(advice.run.snapshot.capacity())?
    ))
}

/// Applies if the numbers of nodes give the zones clearly other shares than their CPU.
pub(super) fn load_balancer(advice: &Advice<'_>) -> Option<String> {
    let figures = figures_under(advice, Source::LoadBalancer, "By the number of nodes")?;
    Some(format!(
        "A load balancer that sends to node ports gives each node the same traffic, whatever its \
         CPU.{figures}"
    ))
}

/// A sentence with the result of the decided hints under a demand, after a space. It is empty if the
/// decided hints have no result. `None` if there is no such demand.
fn figures_under(advice: &Advice<'_>, source: Source, condition: &str) -> Option<String> {
    let demand = advice.demand_of(source)?;
    let Some(decided) = demand.decided else {
        return Some(String::new());
    };
    Some(format!(" {condition}: {}.", figures(decided)))
}

/// The nodes of ready endpoints that are left out for this `cause`. `None` if there are none.
fn node_names(advice: &Advice<'_>, cause: Exclusion) -> Option<String> {
    let nodes = nodes_left_out(advice.run, cause);
    if nodes.is_empty() {
        return None;
    }

    // An endpoint has only the hash of its node's name.
    let mut names = Vec::new();
    for (name, _) in &advice.run.snapshot.capacity().capacity.ignored {
        if nodes.binary_search(&NameHash::of(name)).is_ok() {
            names.push(&**name);
        }
    }
    Some(short_list(&names))
}
