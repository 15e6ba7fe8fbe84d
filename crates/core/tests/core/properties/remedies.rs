//! The remedies that `explain` suggests work.

use std::collections::BTreeMap;
use std::sync::Arc;

use proptest::prelude::*;
use proptest::sample::select;
use serde_json::Value;
use zonewise_files::{Objects, typed_slice};
use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::decide::input::stored::StoredHints;
use zonewise_hints::decide::{Snapshot, decide};
use zonewise_hints::patch::patch;
use zonewise_hints::settings::Settings;
use zonewise_report::{Filter, RemedyReport, Report, ServiceReport};

use super::cluster::{CLEAR_DUPS, SERVICE, World, small_worlds};
use crate::builders::{Build as _, endpoint};
use crate::decisions::annotate;
use crate::dice::Dice;
use crate::for_all::for_all;
use crate::geography::{Geography, SOURCES};
use crate::now;
use crate::reports::assert_routing_adds_up;
use crate::tally::Tally;

pub const TOPOLOGY_MODE: &str = "service.kubernetes.io/topology-mode";
pub const THRESHOLD: &str = "zonewise.dev/overload-threshold";

/// A world, its topology mode and its threshold.
type RemedyCase = (World, &'static str, &'static str);

fn cases() -> impl Strategy<Value = RemedyCase> {
    let modes = [
        "Auto",
        "zonewise.dev/Overlap",
        "zonewise.dev/PreferZone",
        "",
    ];
    let thresholds = ["0.2", "0", "0.07"];
    (
        small_worlds(CLEAR_DUPS),
        select(modes.to_vec()),
        select(thresholds.to_vec()),
    )
}

fn objects((world, mode, threshold): RemedyCase) -> Objects {
    let mut objects = world.objects();
    let service = &mut objects.services[0];
    annotate(service, THRESHOLD, threshold);
    if mode.is_empty() {
        let metadata = service["metadata"].as_object_mut().expect("metadata");
        metadata.remove("annotations");
    } else {
        annotate(service, TOPOLOGY_MODE, mode);
    }
    objects
}

/// Applies each remedy. Returns the kind of each.
fn check_remedies(objects: &Objects) -> Result<Vec<&'static str>, TestCaseError> {
    let mut seen = Vec::new();
    for service in report(objects).services {
        assert_routing_adds_up(&service);
        for remedy in &service.remedies {
            seen.push("Endpoints");
            let helped = report(&settle(applied(remedy, &service, objects.clone())));
            let of_type =
                |other: &&ServiceReport| other.row.address_type == service.row.address_type;
            let helped = helped.services.iter().find(of_type).expect("it is there");
            prop_assert_eq!(
                helped.row.decision.as_str(),
                "Hints",
                "{:?}: {}",
                remedy,
                helped.message
            );
        }
    }
    Ok(seen)
}

#[test]
fn every_remedy_gives_the_hints_that_it_promises() {
    let tally = Tally::default();
    for_all(10_000, cases(), |case| {
        tally.add(check_remedies(&objects(case))?);
        Ok(())
    });
    tally.assert_often(&["Endpoints"], 500);
}

#[test]
fn every_remedy_gives_its_hints_with_regions_and_callers() {
    let tally = Tally::default();
    for_all(1500, (cases(), any::<u64>()), |(case, seed)| {
        let mut objects = objects(case);
        let geography = Geography::random(&mut objects, &mut Dice(seed));
        let seen = check_remedies(&objects);
        let seen = seen.map_err(|error| TestCaseError::fail(format!("{error}\n{geography}")))?;
        if geography.has_regions() && !seen.is_empty() {
            tally.add(seen.into_iter().chain([geography.source]));
        }
        Ok(())
    });
    tally.assert_often(&SOURCES, 30);
}

/// Leaves the control plane out by a selector. The capacity is the same, and pods on those nodes withhold no advice.
pub fn without_doubts() -> StoreRules {
    let mut rules = StoreRules::default();
    let labels = std::mem::take(&mut rules.nodes.excluded_labels);
    let selector = Selector::parse(&format!("!{}", labels.join(",!")));
    rules.nodes.selector = Some(selector.expect("a selector"));
    rules
}

/// The report on the Service, without its callers.
pub fn report(objects: &Objects) -> Report {
    report_under(&Settings::default(), objects)
}

pub fn report_under(settings: &Settings, objects: &Objects) -> Report {
    let cluster = objects.load(without_doubts(), now()).cluster();
    let mut report = Report::new(&cluster, settings, objects, &Filter::default());
    report
        .services
        .retain(|service| &*service.row.name == "web");
    report
}

fn read(slice: &Value) -> Arc<SliceRecord> {
    Arc::new(SliceRecord::read(&typed_slice(slice).expect("a slice")))
}

/// The slices of the Service, which come before its callers' slices.
pub fn records(objects: &Objects) -> Vec<Arc<SliceRecord>> {
    let records = objects.slices.iter().map(read);
    records
        .take_while(|slice| slice.name.starts_with("web"))
        .collect()
}

/// Decides and patches the slices until none changes.
pub fn settle(mut objects: Objects) -> Objects {
    let cluster = objects.load(StoreRules::default(), now()).cluster();
    let settings = Settings::default();
    let mut records = records(&objects);
    let snapshot = Snapshot::take(&cluster, Some(SERVICE));
    for _ in 0..8 {
        let mut stable = true;
        for (index, slice) in objects.slices[..records.len()].iter_mut().enumerate() {
            let snapshot = snapshot.with_slices(records.clone());
            let decision = decide(
                &snapshot,
                Some(SERVICE),
                &records[index],
                &StoredHints::AsSent,
                &settings,
            );
            let typed = typed_slice(slice).expect("a slice");
            if let Some(patch) = patch(&decision, &typed, None, None).finish() {
                let patch: json_patch::Patch = serde_json::from_slice(&patch).expect("a patch");
                json_patch::patch(slice, &patch).expect("the patch fits");
                records[index] = read(slice);
                stable = false;
            }
        }
        if stable {
            return objects;
        }
    }
    panic!(
        "the slices do not converge: {:#?}",
        objects.services[0]["metadata"]
    );
}

fn applied(remedy: &RemedyReport, service: &ServiceReport, mut objects: Objects) -> Objects {
    if remedy.behind.is_empty() {
        add(&mut objects.slices, service, None, &remedy.zones);
    }
    for each in &remedy.behind {
        add(&mut objects.slices, service, Some(&each.ports), &each.zones);
    }
    objects
}

/// Adds `zones[zone]` endpoints per zone to a slice with `ports`, or with any port if that is `None`.
fn add<Z: std::fmt::Display>(
    slices: &mut [Value],
    service: &ServiceReport,
    ports: Option<&[String]>,
    zones: &BTreeMap<Z, u32>,
) {
    let ports_of = |slice: &Value| -> Vec<String> {
        let ports = slice["ports"].as_array().into_iter().flatten();
        let ports = ports.filter(|port| port["port"].is_number());
        let mut ports: Vec<String> = ports
            .map(|port| {
                let name = port["name"].as_str().unwrap_or_default();
                match port["protocol"].as_str() {
                    None | Some("TCP") => name.to_owned(),
                    Some(protocol) => format!("{name}/{protocol}"),
                }
            })
            .collect();
        ports.sort();
        ports
    };
    let fits = |slice: &&mut Value| {
        let own = ports_of(slice);
        slice["addressType"] == *service.row.address_type
            && !own.is_empty()
            && ports.is_none_or(|ports| own == ports)
    };
    let endpoints_of = |slice: &Value| slice["endpoints"].as_array().map_or(0, Vec::len);
    let mut number: usize = slices.iter().map(endpoints_of).sum();
    let slice = slices.iter_mut().find(fits).expect("a slice has the ports");
    let endpoints = slice["endpoints"].as_array_mut().expect("endpoints");
    for (zone, count) in zones {
        for _ in 0..*count {
            number += 1;
            let address = match &*service.row.address_type {
                "IPv4" => format!("10.200.0.{number}"),
                _ => format!("fd99::{number}"),
            };
            endpoints.push(endpoint(address).in_zone(zone).ready(true));
        }
    }
}
