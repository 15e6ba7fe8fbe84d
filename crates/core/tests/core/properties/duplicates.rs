//! Duplicate addresses that are ready in one slice and not ready in another. kube-proxy may use either.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use zonewise_files::{Objects, typed_slice};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::decide::input::stored::StoredHints;
use zonewise_hints::decide::{Snapshot, decide};
use zonewise_hints::settings::Settings;

use super::cluster::SERVICE;
use super::model;
use crate::builders::{Build as _, endpoint, node, service, slice};
use crate::for_all::{for_all, is_often};
use crate::now;

const ZONES: [&str; 3] = ["a", "b", "c"];

/// An address and whether it is ready.
type Entry = (u8, bool);

/// The zones' CPU, the zone of each address, and the slices.
type Case = (Vec<u64>, Vec<u8>, Vec<Vec<Entry>>);

fn cases() -> impl Strategy<Value = Case> {
    let cpus = vec(select(vec![4u64, 4, 8]), ZONES.len());
    let zones = vec(0..ZONES.len() as u8, 7);
    let entry = (0..7u8, prop::bool::weighted(0.8));
    (cpus, zones, vec(vec(entry, 1..5), 2..4))
}

fn objects((cpus, zones, slices): &Case, mode: &str) -> Objects {
    let endpoint = |(address, ready): Entry| {
        let zone = ZONES[usize::from(zones[usize::from(address)])];
        endpoint(format!("10.0.0.{address}"))
            .in_zone(zone)
            .ready(ready)
    };
    let slice = |(number, entries): (usize, &Vec<Entry>)| {
        let first_of_each: BTreeMap<u8, bool> = entries.iter().rev().copied().collect();
        let endpoints = first_of_each.into_iter().map(endpoint);
        slice(format!("web-{number}"), "web", endpoints)
    };
    let node = |(zone, cpu)| node(zone, zone, cpu);
    Objects {
        namespaces: Vec::new(),
        nodes: ZONES.iter().zip(cpus).map(node).collect(),
        services: vec![service("web").mode(mode)],
        slices: slices.iter().enumerate().map(slice).collect(),
    }
}

/// Every view that kube-proxy may have: it picks one duplicate per address. A view lists the zone and hints of each
/// ready endpoint.
fn views(slices: &[Arc<SliceRecord>]) -> Vec<Vec<(u8, BTreeSet<u8>)>> {
    let mut entries: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for endpoint in slices.iter().flat_map(|slice| &slice.endpoints) {
        entries.entry(endpoint.address).or_default().push(endpoint);
    }
    let number = |key| {
        let mut zones = (0..).zip(ZONES);
        let found = zones
            .find(|(_, zone)| key == zonewise_hints::cluster::parse::name_hash::NameHash::of(zone));
        found.expect("there is no other zone").0
    };
    let mut views = vec![Vec::new()];
    for entries in entries.into_values() {
        let with = |view: &Vec<(u8, BTreeSet<u8>)>| {
            let entries = entries.iter().map(|entry| {
                let zone = number(entry.zone.expect("it has a zone"));
                let hints = entry.hints.zones().iter().map(|zone| number(*zone));
                entry.is_ready().then(|| (zone, hints.collect()))
            });
            let entries: BTreeSet<Option<(u8, BTreeSet<u8>)>> = entries.collect();
            let view = view.clone();
            entries
                .into_iter()
                .map(move |entry| view.iter().cloned().chain(entry).collect())
                .collect::<Vec<_>>()
        };
        views = views.iter().flat_map(with).collect();
    }
    views
}

#[test]
fn no_endpoint_is_overloaded_whichever_duplicate_kube_proxy_uses() {
    let modes = vec!["Auto", "zonewise.dev/Overlap", "zonewise.dev/PreferZone"];
    let followed: Cell<u32> = Cell::default();
    for_all(6000, (cases(), select(modes)), |(case, mode)| {
        let objects = objects(&case, mode);
        let cluster = objects.load(StoreRules::default(), now()).cluster();
        let settings = Settings::default();
        let snapshot = Snapshot::take(&cluster, Some(SERVICE));
        let read = |slice| Arc::new(SliceRecord::read(&typed_slice(slice).expect("a slice")));
        let mut slices: Vec<Arc<SliceRecord>> = objects.slices.iter().map(read).collect();
        let mut rounds = 0;
        loop {
            let mut stable = true;
            for index in 0..slices.len() {
                let snapshot = snapshot.with_slices(slices.clone());
                let sent = &slices[index];
                let stored = &StoredHints::AsSent;
                let decision = decide(&snapshot, Some(SERVICE), sent, stored, &settings);
                if !decision.differs(sent) {
                    continue;
                }
                slices[index] = Arc::new(decision.apply(sent));
                stable = false;
                for view in views(&slices) {
                    let (loads, _) = model::traffic(&case.0, &view);
                    let most = loads.into_iter().fold(0.0, f64::max);
                    prop_assert!(most < 1.2 + 1e-9, "{} in {:?} of {:?}", most, view, slices);
                    let hinted = view.iter().all(|(_, hints)| !hints.is_empty());
                    followed.set(followed.get() + u32::from(hinted));
                }
            }
            if stable {
                return Ok(());
            }
            rounds += 1;
            prop_assert!(rounds < 6, "no convergence: {:?}", slices);
        }
    });
    assert!(is_often(followed.get(), 2000), "{}", followed.get());
}
