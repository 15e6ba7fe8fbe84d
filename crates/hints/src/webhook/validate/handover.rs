//! Warns about a write that ends a borrowing, or hands an opted-in Service to Kubernetes' hints. It
//! never denies one.
//!
//! It compares the decisions before and after the write, so it needs no list of the settings that
//! can do that.

use super::Fault;
use crate::cluster::metadata::isolation::Isolation;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::wire::{Namespace, Wire as _};
use crate::cluster::records::namespace::NamespaceRecord;
use crate::cluster::records::slice::SliceRecord;
use crate::cluster::split;
use crate::cluster::store::Cluster;
use crate::cluster::store::routed::routed_endpoints;
use crate::decide::input::fallback::Fallback;
use crate::decide::input::same_zone::lends;
use crate::decide::policy::Policy;
use crate::decide::{Snapshot, decide_all};
use crate::planner::heuristic::Heuristic;
use crate::settings::{Mode, Settings};
use crate::words;

/// So many Services get a warning of their own. One more counts the rest.
const MAX_NAMED: usize = 10;

const UNDO: &str = "undo this change, and add pods in the zone that borrows before you repeat it";

const EVEN_INSTEAD: &str =
    "if the Service is slow, undo this and set zonewise.dev/spread=100%, which evens its load";

/// What a write takes from a Service.
enum Loss {
    /// A zone borrows pods under the safety net, and returns to its own.
    Borrowing,
    /// Kubernetes' hints replace those of an opt-in.
    Ceiling { ends_borrowing: bool },
}

/// For a write that changes the Service `name` from `old` to `new`.
pub(super) fn of_service(
    name: &str,
    [new, old]: [&Snapshot<'_>; 2],
    settings: &Settings,
) -> Vec<Fault> {
    // Whoever stops zonewise for one Service is often in an incident, which that can make worse.
    let is_stopped = Policy::of(new, name, settings).mode != Mode::Active;
    match loss(name, [new, old], settings) {
        Some(
            Loss::Borrowing
            | Loss::Ceiling {
                ends_borrowing: true,
            },
        ) if is_stopped => ended_borrowings(&[name.to_owned()], EVEN_INSTEAD),
        Some(Loss::Borrowing) => ended_borrowings(&[name.to_owned()], UNDO),
        Some(Loss::Ceiling { ends_borrowing }) => {
            let cause = if new.annotations().says_auto() {
                "topology-mode: Auto"
            } else {
                "spec.trafficDistribution"
            };
            let sentence = format!(
                "Kubernetes now hints this Service without a ceiling; for no hints, remove {cause}"
            );
            if ends_borrowing {
                return ended_borrowings(&[name.to_owned()], &sentence);
            }
            vec![handed_over(sentence)]
        }
        None => Vec::new(),
    }
}

/// For a write of a Namespace. `versions` has the new one, and then the old one.
pub(super) fn of_namespace(
    versions: [&Namespace<Box<str>>; 2],
    cluster: &Cluster,
    settings: &Settings,
) -> Vec<Fault> {
    let namespace = versions[0].full_name();
    let versions = versions.map(NamespaceRecord::read);
    // Most writes change none of zonewise's annotations, and need no pass over the Services.
    if versions[0] == versions[1] {
        return Vec::new();
    }

    let mut borrowing = Vec::new();
    let mut opted_in = Vec::new();
    for name in cluster.service_names() {
        if split(&name).0 != namespace {
            continue;
        }
        let cached = Snapshot::take(cluster, Some(&name));
        let [new, old] = versions.clone().map(|record| cached.with_namespace(record));
        match loss(&name, [&new, &old], settings) {
            Some(
                Loss::Borrowing
                | Loss::Ceiling {
                    ends_borrowing: true,
                },
            ) => {
                borrowing.push(name.to_string());
            }
            Some(Loss::Ceiling { .. }) => opted_in.push(split(&name).1.to_owned()),
            None => {}
        }
    }

    let mut faults = ended_borrowings(&borrowing, UNDO);
    if !opted_in.is_empty() {
        let count = words::count(opted_in.len(), "Service");
        let names = words::short_list(&opted_in);
        faults.push(handed_over(format!(
            "Kubernetes now hints {count} without a ceiling, by trafficDistribution or Auto: {names}"
        )));
    }
    faults
}

/// For a write that changes the isolations from `old` to `new`. An isolated zone that has pods
/// can't borrow others.
pub(super) fn of_isolation(
    [new, old]: [&Isolation; 2],
    cluster: &Cluster,
    settings: &Settings,
) -> Vec<Fault> {
    let changed = new
        .zones()
        .filter(|(zone, until)| old.until(zone) != Some(*until));
    let zones: Vec<NameHash> = changed.map(|(zone, _)| NameHash::of(zone)).collect();
    if zones.is_empty() {
        return Vec::new();
    }

    let mut borrowing = Vec::new();
    for name in cluster.service_names() {
        let snapshot = Snapshot::take(cluster, Some(&name));
        let policy = Policy::of(&snapshot, &name, settings);
        if policy.net.is_some()
            && is_managed(&policy)
            && zones.iter().any(|zone| borrows(&snapshot, *zone))
        {
            borrowing.push(name.to_string());
        }
    }
    let remedy = "an isolated zone can't borrow pods; shift its clients, or add pods there";
    ended_borrowings(&borrowing, remedy)
}

/// Whether the `zone` has pods of its own, and also uses those of another.
fn borrows(snapshot: &Snapshot<'_>, zone: NameHash) -> bool {
    let Some(state) = snapshot.service() else {
        return false;
    };
    let ready = || routed_endpoints(state).filter(|it| it.is_ready());
    ready().any(|it| it.zone == Some(zone))
        && ready().any(|it| it.zone != Some(zone) && it.hints.zones().contains(&zone))
}

fn loss(name: &str, [new, old]: [&Snapshot<'_>; 2], settings: &Settings) -> Option<Loss> {
    let state = new.service()?;
    let service = state.service.as_deref()?;
    let before = Policy::of(old, name, settings);
    let after = Policy::of(new, name, settings);
    if !is_managed(&before) || service.hints_unused.is_some() {
        return None;
    }
    // Without a fallback, the Service loses all hints, which evens its load.
    let is_handed_over = !is_managed(&after) && Fallback::of(service).is_some();
    let lends_a_pod = state.slices.iter().any(|slice| lends(slice));
    if before.cover.is_none() {
        // Kubernetes' Auto lends pods too.
        let ends_borrowing = lends_a_pod && Fallback::of(service) != Some(Fallback::Auto);
        return is_handed_over.then_some(Loss::Ceiling { ends_borrowing });
    }

    // Few Services lend a pod, and only those are planned.
    if !lends_a_pod || plans_own_zones(old, name, settings) {
        return None;
    }
    if is_handed_over {
        return Some(Loss::Borrowing);
    }
    // Overlap takes over the measured demand, and has a ceiling of its own.
    let is_overlap = after.net.is_none()
        && after
            .params()
            .is_some_and(|it| it.heuristic == Heuristic::Overlap);
    if !is_overlap && plans_own_zones(new, name, settings) {
        return Some(Loss::Borrowing);
    }
    None
}

/// Whether zonewise writes the hints of the Service.
fn is_managed(policy: &Policy) -> bool {
    policy.source.is_some() && policy.mode == Mode::Active
}

/// Whether zonewise decides on hints under which each pod serves only its own zone.
fn plans_own_zones(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> bool {
    let slices = snapshot.slices();
    let decided = slices.zip(decide_all(snapshot, Some(name), settings));
    let planned: Vec<SliceRecord> = decided.map(|(slice, it)| it.apply(slice)).collect();
    planned.iter().any(SliceRecord::has_zone_hints) && !planned.iter().any(lends)
}

fn ended_borrowings(services: &[String], remedy: &str) -> Vec<Fault> {
    if services.is_empty() {
        return Vec::new();
    }
    let mut sentences = Vec::new();
    for name in services.iter().take(MAX_NAMED) {
        sentences.push(format!(
            "this ends the borrowing of {name}, so its pods can run out of CPU"
        ));
    }
    if services.len() > MAX_NAMED {
        let more = words::count(services.len() - MAX_NAMED, "more Service");
        sentences.push(format!("this also ends the borrowing of {more}"));
    }
    sentences.push(remedy.to_owned());
    let fault = |sentence| Fault::warning("BorrowingEnds", sentence);
    sentences.into_iter().map(fault).collect()
}

fn handed_over(sentence: String) -> Fault {
    Fault::warning("HandedToKubernetes", sentence)
}
