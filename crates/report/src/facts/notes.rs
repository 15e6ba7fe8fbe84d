//! Notes about likely misconfiguration of nodes and Services.

use std::cell::LazyCell;
use std::collections::{BTreeMap, HashMap};

use serde_json::Value;
use zonewise_files::{Problem, has_empty_zone, typed_slice};
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::wire::{Endpoint, EndpointSlice};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::{Cluster, MeasuredCapacity};
use zonewise_hints::decide::Verdict;
use zonewise_hints::decide::input::siblings::is_ignored;
use zonewise_hints::decide::repair::rounds::Unsettled;
use zonewise_hints::planner::capacity::{ZONE_LABEL, Zone};
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::settings::Settings;
use zonewise_hints::words;

use crate::trials::dry_run::DryRun;
use crate::trials::figures::ServiceFigures;
use crate::trials::summary::port_list;

/// Reports conflicting region labels and similar zone names.
pub(crate) fn for_zones(capacity: &MeasuredCapacity) -> Vec<String> {
    let similar = similar(&capacity.capacity.zones);
    mixed_regions(capacity).into_iter().chain(similar).collect()
}

/// Reports the zones whose nodes have different region labels.
fn mixed_regions(capacity: &MeasuredCapacity) -> Option<String> {
    let regions = capacity.regions()?;
    if regions.mixed_zones.is_empty() {
        return None;
    }

    let zones = &capacity.capacity.zones;
    let describe = |&zone: &usize| format!("{} ({})", zones[zone].name, regions.name_of_zone(zone));
    let mixed: Vec<String> = regions.mixed_zones.iter().map(describe).collect();
    Some(format!(
        "Nodes of one zone have different region labels, so the zone counts for the region with most of its CPU: {}. \
         Correct the labels, or give each region its own zone names.",
        words::short_list(&mixed)
    ))
}

pub(crate) fn empty_labels(nodes: &[Value]) -> Option<String> {
    let empty = nodes.iter().filter(|node| has_empty_zone(node));
    let names = empty.map(|node| node["metadata"]["name"].as_str());
    let names: Vec<&str> = names.map(Option::unwrap_or_default).collect();
    if names.is_empty() {
        return None;
    }
    let plural = if names.len() == 1 { "" } else { "s" };
    Some(format!(
        "The label {ZONE_LABEL} is empty on node{plural} {}, which counts as no label.",
        words::short_list(&names)
    ))
}

/// Reports zones whose names differ only in case or punctuation.
fn similar(zones: &[Zone]) -> impl Iterator<Item = String> {
    let mut similar: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for zone in zones {
        similar
            .entry(normalize(&zone.name))
            .or_default()
            .push(&zone.name);
    }
    let several = similar.into_values().filter(|names| names.len() > 1);
    several.map(|names| {
        format!(
            "The zones {} differ only in case or punctuation. If they are the same zone, give their nodes the same label.",
            words::short_list(&names)
        )
    })
}

fn normalize(zone: &str) -> String {
    zone.to_lowercase().replace(['-', '_', '.'], "")
}

pub(crate) fn unsettled(run: &DryRun<'_>) -> Option<String> {
    if run.is_settled {
        return None;
    }
    Some(format!(
        "The figures show one of several states, because {Unsettled}. Report this as a bug."
    ))
}

/// Counts the dead endpoints of each port group, and the connections that they get.
pub(crate) fn dead_pods(run: &DryRun<'_>, figures: &ServiceFigures) -> Vec<String> {
    let mut notes = Vec::new();
    let ports = figures.all_ready().iter().zip(&figures.dead);
    for (all, dead) in ports.filter(|(_, dead)| !dead.endpoints.is_empty()) {
        let mut note = format!(
            "Dead pods, which fail their probes or have no Ready node, are {} of {} behind {}.",
            dead.endpoints.len(),
            words::count(all.endpoints.len(), "ready endpoint"),
            port_list(&all.ports)
        );
        let mut shares = Vec::new();
        for (index, zone) in figures.capacity.capacity.zones.iter().enumerate() {
            let used = dead.endpoints.iter().filter(|it| all.is_used(it, index));
            let share = ratio(used.count() as u64, all.used_by(index).count() as u64);
            if share > 0.0 {
                shares.push(format!("{} ({})", zone.name, words::share(Some(share))));
            }
        }
        // The shares hold only if the zone hints decide where connections go.
        let is_known = figures.quality().is_some() && !run.has_ignored_hints();
        if is_known && !shares.is_empty() {
            let zones = words::short_list(&shares);
            note = format!("{note} kube-proxy sends them connections from {zones}.");
        }
        notes.push(note);
    }
    notes
}

/// Names the slices whose ready endpoints get no traffic, beside others whose endpoints do.
pub(crate) fn without_ports(run: &DryRun<'_>) -> Option<String> {
    let mut names = Vec::new();
    for slice in &run.before {
        if zonewise_files::lacks_ports(slice) {
            names.push(format!("EndpointSlice {}", slice.name));
        }
    }
    // A warning about the files says the same.
    let source = run.survey.source;
    let is_named = source.is_some_and(|it| it.gaps.has(run.service, Problem::NoPorts));
    if names.is_empty() || is_named || !run.is_proxied() || run.lacks_ports() {
        return None;
    }
    Some(Problem::NoPorts.sentence(&words::short_list(&names)))
}

/// Reports endpoints whose zone is probably wrong.
pub(crate) fn for_slices(cluster: &Cluster, slices: &[Value]) -> Vec<String> {
    let slices: Vec<_> = slices.iter().filter_map(typed_slice).collect();
    let all: Vec<_> = slices.iter().flat_map(ready).collect();
    let notes = [zone_mismatch(cluster, &all), misspelt_zone(cluster, &all)];
    notes.into_iter().flatten().collect()
}

fn ready(slice: &EndpointSlice<Box<str>>) -> impl Iterator<Item = &Endpoint<Box<str>>> {
    slice.endpoints().filter(|endpoint| endpoint.is_ready())
}

/// Reports that the figures leave out some slices. If all are ignored, the figures include them.
pub(crate) fn ignored(
    slices: &[std::sync::Arc<SliceRecord>],
    settings: &Settings,
) -> Option<String> {
    let ignored: Vec<_> = slices
        .iter()
        .filter(|slice| is_ignored(slice, settings))
        .collect();
    if ignored.is_empty() || ignored.len() == slices.len() {
        return None;
    }

    let mut managers: Vec<&str> = ignored
        .iter()
        .filter_map(|slice| slice.manager.as_str())
        .collect();
    managers.sort_unstable();
    managers.dedup();
    let count = words::count(ignored.len(), "slice");
    let them = if ignored.len() == 1 { "it" } else { "them" };
    Some(format!(
        "These figures are for data planes that do not read the {count} of {}; kube-proxy reads {them}.",
        words::short_list(&managers)
    ))
}

/// Reports the endpoints whose `zone` field differs from the zone of their Node.
fn zone_mismatch(cluster: &Cluster, endpoints: &[&Endpoint<Box<str>>]) -> Option<String> {
    let differing = endpoints
        .iter()
        .filter(|endpoint| zones_differ(cluster, endpoint));
    let differing: Vec<_> = differing.collect();
    let first = differing.first()?;
    Some(format!(
        "The zone of {}, {:?}, differs from the zone of its Node {}; zonewise plans with the endpoint's zone. \
         kube-proxy reads only the hints.",
        first_of(&differing),
        first.zone.text().unwrap_or_default(),
        first.node_name.text().unwrap_or_default()
    ))
}

/// Whether an endpoint's zone differs from its Node's zone.
fn zones_differ(cluster: &Cluster, endpoint: &Endpoint<Box<str>>) -> bool {
    let zone = NameHash::of_present(endpoint.zone.text());
    let node = NameHash::of_present(endpoint.node_name.text());
    let node_zone = node.and_then(|node| cluster.zone_of_node(node));
    zone.zip(node_zone)
        .is_some_and(|(zone, node_zone)| zone != node_zone)
}

/// Reports an endpoint zone that matches a Node zone except for case or punctuation.
fn misspelt_zone(cluster: &Cluster, endpoints: &[&Endpoint<Box<str>>]) -> Option<String> {
    let capacity = cluster.capacity();
    let zones = &capacity.capacity.zones;
    let normalized = LazyCell::new(|| {
        // Of several similar zones, the first wins.
        let zones = zones.iter().rev().map(|zone| (normalize(&zone.name), zone));
        zones.collect::<HashMap<_, _>>()
    });
    let intended = |endpoint: &Endpoint<Box<str>>| {
        let zone = endpoint.zone.text()?;
        if capacity.zone_number(NameHash::of(zone)).is_some() {
            return None;
        }
        normalized.get(&normalize(zone)).copied()
    };

    // `zone_mismatch` reports the endpoints whose Node is in another zone.
    let misspelt = endpoints
        .iter()
        .filter(|endpoint| intended(endpoint).is_some() && !zones_differ(cluster, endpoint));
    let misspelt: Vec<_> = misspelt.collect();
    let first = misspelt.first()?;
    Some(format!(
        "The zone of {}, {:?}, differs from the Node zone {} only in case or punctuation. If they are the same zone, \
         use the value of the Node label.",
        first_of(&misspelt),
        first.zone.text()?,
        intended(first)?.name
    ))
}

fn first_of(endpoints: &[&&Endpoint<Box<str>>]) -> String {
    let first = endpoints.first().and_then(|endpoint| endpoint.address());
    let first = first.unwrap_or_default();
    match endpoints.len() {
        0 | 1 => format!("endpoint {first}"),
        several => format!("endpoint {first} (and {} more)", several - 1),
    }
}

/// Warns that Cilium would ignore the decided hints, because a ready endpoint has no `zone` field.
pub(crate) fn cilium(run: &DryRun<'_>) -> Option<String> {
    if run.overall.verdict() != Verdict::Hints {
        return None;
    }

    let included = run
        .before
        .iter()
        .filter(|slice| !is_ignored(slice, run.settings));
    let mut endpoints = included.flat_map(|slice| &slice.endpoints);
    let first = endpoints.find(|endpoint| endpoint.is_ready() && endpoint.zone.is_none())?;
    Some(format!(
        "Cilium ignores all hints of this Service because the ready endpoint {} has no zone field.",
        first.address
    ))
}
