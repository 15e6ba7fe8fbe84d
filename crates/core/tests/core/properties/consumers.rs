//! Hints leave no zone without a usable backend, in any program that reads them. The models follow:
//!
//! - Cilium: `DefaultSelectBackends` in pkg/loadbalancer/writer/writer.go of each release
//! - ingress-nginx: `getEndpointsFromSlices` in internal/ingress/controller/endpointslices.go
//! - Linkerd: `filterAddresses` in controller/api/destination

use std::cell::Cell;
use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::TestCaseResult;
use serde_json::Value;
use zonewise_files::Objects;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::decide::Snapshot;

use super::cluster::{SERVICE, World, worlds};
use super::regions::{Convergence, beside_auto, cases, hinted_objects};
use super::remedies::{records, report, settle};
use crate::decisions::annotate;
use crate::dice::Dice;
use crate::for_all::{for_all, is_often};
use crate::geography::{Geography, SOURCES, set_region};
use crate::tally::Tally;

/// Cilium releases that differ in backend selection.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Release {
    V1_19_1,
    V1_20_1,
    V1_20_2,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum State {
    Active,
    /// Not ready, and not terminating.
    Starting,
    Terminating,
}

/// An endpoint behind one port.
#[derive(Debug)]
struct Backend {
    state: State,
    /// Whether it is ready. A ready, terminating backend gets traffic only if no other backend does.
    usable: bool,
    /// Empty for an endpoint without a zone: Cilium does not read its hints.
    zones: BTreeSet<String>,
}

impl Release {
    /// Whether a backend in this state affects the decision to follow hints.
    fn counts(self, state: State) -> bool {
        match self {
            Self::V1_19_1 => true,
            Self::V1_20_1 => state != State::Terminating,
            Self::V1_20_2 => state == State::Active,
        }
    }

    /// Selects the `backends` of one port for a node in `zone`. `all` holds every backend of the Service.
    fn select<'b>(self, backends: &'b [Backend], all: &[Backend], zone: &str) -> Vec<&'b Backend> {
        let scope = match self {
            Self::V1_19_1 => all,
            Self::V1_20_1 | Self::V1_20_2 => backends,
        };
        let counted = || scope.iter().filter(|backend| self.counts(backend.state));
        let any_names_it = counted().any(|backend| backend.zones.contains(zone));
        let any_is_bare = counted().any(|backend| backend.zones.is_empty());
        let follows_hints = any_names_it && !any_is_bare;
        let is_used = |backend: &&Backend| !follows_hints || backend.zones.contains(zone);
        backends.iter().filter(is_used).collect()
    }

    /// The known gap in 1.19.1 (docs/data-planes.md): a zone is hinted on another port or address family, but not on
    /// this port.
    fn follows_other_ports(self, backends: &[Backend], zone: &str) -> bool {
        let mut zones = backends.iter().flat_map(|backend| &backend.zones);
        self == Self::V1_19_1 && zones.all(|named| named != zone)
    }
}

fn ports(slice: &Value) -> impl Iterator<Item = &Value> {
    slice["ports"].as_array().into_iter().flatten()
}

/// Whether the slice has this address family and this port.
fn is_behind(slice: &Value, family: &str, port: &Value) -> bool {
    let key = |port: &Value| {
        let protocol = port["protocol"].as_str().unwrap_or("TCP").to_owned();
        (port["name"].clone(), protocol, port["port"].is_null())
    };
    slice["addressType"] == family && ports(slice).any(|other| key(other) == key(port))
}

fn backends<'v>(slices: impl Iterator<Item = &'v Value>) -> Vec<Backend> {
    let endpoints = slices.flat_map(endpoints);
    let backend = |endpoint: &Value| {
        let conditions = &endpoint["conditions"];
        let state = match (&conditions["terminating"], &conditions["ready"]) {
            (Value::Bool(true), _) => State::Terminating,
            (_, Value::Bool(false)) => State::Starting,
            _ => State::Active,
        };
        let has_zone = endpoint["zone"]
            .as_str()
            .is_some_and(|zone| !zone.is_empty());
        let hints = endpoint["hints"]["forZones"]
            .as_array()
            .into_iter()
            .flatten();
        let hints = hints
            .filter(|_| has_zone)
            .filter_map(|hint| hint["name"].as_str());
        Backend {
            state,
            usable: conditions["ready"] != Value::Bool(false),
            zones: hints.map(str::to_owned).collect(),
        }
    };
    endpoints.map(backend).collect()
}

fn endpoints(slice: &Value) -> impl Iterator<Item = &Value> + Clone {
    slice["endpoints"].as_array().into_iter().flatten()
}

fn ready(slice: &Value) -> impl Iterator<Item = &Value> + Clone {
    endpoints(slice).filter(|endpoint| endpoint["conditions"]["ready"] != false)
}

fn hints(endpoint: &Value) -> &[Value] {
    endpoint["hints"]["forZones"]
        .as_array()
        .map_or(&[], Vec::as_slice)
}

fn names(endpoint: &Value, zone: &str) -> bool {
    hints(endpoint).iter().any(|hint| hint["name"] == zone)
}

/// ingress-nginx follows the hints of each slice in which all endpoints have one, and has no fallback.
fn backends_of_ingress_nginx(slices: &[&Value], zone: &str) -> usize {
    let used = slices.iter().map(|slice| {
        let is_followed = endpoints(slice).all(|endpoint| !hints(endpoint).is_empty());
        let ready = ready(slice);
        ready
            .filter(|endpoint| !is_followed || names(endpoint, zone))
            .count()
    });
    used.sum()
}

/// Linkerd uses all ready endpoints if one has no hint, or if none names the zone.
fn backends_of_linkerd(slices: &[&Value], zone: &str) -> usize {
    let ready = slices.iter().flat_map(|slice| ready(slice));
    let naming = ready
        .clone()
        .filter(|endpoint| names(endpoint, zone))
        .count();
    if naming == 0 || ready.clone().any(|endpoint| hints(endpoint).is_empty()) {
        return ready.count();
    }
    naming
}

/// How often Cilium followed hints, and how often it ran into its known gap.
#[derive(Default)]
pub struct Seen {
    followed: Cell<u32>,
    gaps: Cell<u32>,
}

/// Checks every port from every zone. ingress-nginx reads hints only with `Auto`, and is checked from `ingress_zones`.
pub fn check_backends(
    world: &World,
    slices: &[Value],
    ingress_zones: &[String],
    seen: &Seen,
) -> TestCaseResult {
    let all = backends(slices.iter().filter(|slice| ports(slice).next().is_some()));
    let zones = world.nodes.iter().filter_map(|node| node.zone.clone());
    let zones: BTreeSet<String> = zones.chain(["zone-gone".to_owned()]).collect();
    for slice in slices {
        let family = slice["addressType"].as_str().expect("it is text");
        for port in ports(slice) {
            let behind = slices.iter().filter(|slice| is_behind(slice, family, port));
            let behind: Vec<&Value> = behind.collect();
            let backends = backends(behind.iter().copied());
            let any_usable = backends.iter().any(|backend| backend.usable);
            for zone in &zones {
                for release in [Release::V1_19_1, Release::V1_20_1, Release::V1_20_2] {
                    let used = release.select(&backends, &all, zone);
                    seen.followed
                        .update(|count| count + u32::from(used.len() < backends.len()));
                    let is_usable = used.iter().any(|backend| backend.usable);
                    if !is_usable && release.follows_other_ports(&backends, zone) {
                        seen.gaps.update(|count| count + 1);
                        continue;
                    }
                    prop_assert!(
                        is_usable || !any_usable,
                        "{:?} in {}: {:?}",
                        release,
                        zone,
                        backends
                    );
                }
                prop_assert_eq!(
                    backends_of_linkerd(&behind, zone) > 0,
                    any_usable,
                    "Linkerd in {}",
                    zone
                );
            }
            for zone in ingress_zones {
                let has_backend = backends_of_ingress_nginx(&behind, zone) > 0;
                prop_assert_eq!(
                    has_backend,
                    any_usable,
                    "ingress-nginx in {}: {:?}",
                    zone,
                    backends
                );
            }
        }
    }
    Ok(())
}

#[test]
fn no_zone_is_left_without_a_usable_backend_while_there_is_one() {
    let modes = vec!["Auto", "zonewise.dev/Overlap", "zonewise.dev/PreferZone"];
    let seen = Seen::default();
    for_all(20_000, (worlds(&[]), select(modes)), |(world, mode)| {
        let mut objects: Objects = world.objects();
        annotate(
            &mut objects.services[0],
            "service.kubernetes.io/topology-mode",
            mode,
        );
        check_backends(&world, &settle(objects).slices, &[], &seen)
    });
    assert!(
        is_often(seen.followed.get(), 20_000),
        "{}",
        seen.followed.get()
    );
    assert!(
        seen.gaps.get() > 0,
        "the gap is closed: update this test and the docs"
    );
}

/// A Service that says `Auto`, with random hints and weights. Every second cluster has one region.
pub fn with_auto(world: &World, mode: &str, dice: &mut Dice) -> (Objects, Geography) {
    let mut objects = hinted_objects(world, mode, dice);
    beside_auto(&mut objects, mode);
    let mut geography = Geography::random(&mut objects, dice);
    if dice.one_in(2) {
        objects
            .nodes
            .iter_mut()
            .for_each(|node| set_region(node, 0));
        let (weights, source) = (geography.weights, geography.source);
        geography = Geography::of(&objects.nodes);
        (geography.weights, geography.source) = (weights, source);
    }
    (objects, geography)
}

#[test]
pub fn with_auto_every_zone_with_capacity_has_a_backend_and_every_write_keeps_the_ceiling() {
    let tally = Tally::default();
    for_all(20_000, cases(&[]), |(world, mode, seed)| {
        let dice = &mut Dice(seed);
        let (objects, geography) = with_auto(&world, mode, dice);
        let cluster = objects.load(StoreRules::default(), crate::now()).cluster();
        let snapshot = Snapshot::take(&cluster, Some(SERVICE));
        let slices = records(&objects);
        let mut service = Convergence {
            world,
            objects,
            geography,
            slices,
        };
        let mut is_at_rest = false;
        for _ in 0..6 {
            let before = service.slices.clone();
            service.run_round(&snapshot, dice)?;
            is_at_rest = service.slices == before;
            if is_at_rest {
                break;
            }
        }
        let Convergence {
            world,
            objects,
            geography,
            slices,
        } = service;
        prop_assert!(is_at_rest, "{}", geography);
        let settled = settle(objects);
        let own = &settled.slices[..slices.len()];
        let own: Vec<Value> = own
            .iter()
            .filter(|it| it["addressType"] != "FQDN")
            .cloned()
            .collect();
        let checked = check_backends(&world, &own, &geography.zones, &Seen::default());
        checked.map_err(|error| TestCaseError::fail(format!("{error}\n{geography}")))?;
        let mut hinted = own.iter().flat_map(endpoints).flat_map(hints).peekable();
        if hinted.peek().is_some() {
            let regions = if geography.has_regions() {
                "regions"
            } else {
                "one region"
            };
            let idle = geography
                .weights
                .contains(&0)
                .then_some("a zone without traffic");
            tally.add([mode, geography.source, regions].into_iter().chain(idle));
        }
        prop_assert!(hinted.all(|hint| geography.zones.iter().any(|zone| hint["name"] == *zone)));
        Ok(())
    });
    let others = [
        "Auto",
        "zonewise.dev/Overlap",
        "zonewise.dev/PreferZone",
        "regions",
        "one region",
        "a zone without traffic",
    ];
    tally.assert_often(&[&SOURCES[..], &others].concat(), 300);
}

#[test]
fn naming_every_zone_changes_no_figure_of_a_new_slice() {
    let compared = Cell::new(0);
    for_all(4000, cases(&[]), |(mut world, mode, seed)| {
        world.slices.truncate(1);
        let (mut objects, _) = with_auto(&world, mode, &mut Dice(seed));
        let endpoints = objects.slices[0]["endpoints"]
            .as_array_mut()
            .expect("a list");
        for endpoint in endpoints {
            endpoint["hints"] = Value::Null;
        }
        let figures = |objects: &Objects| -> Vec<_> {
            let services = report(objects).services.into_iter();
            let rounded = |figure: Option<f64>| figure.map(|it| (it * 1e6).round() as i64);
            services
                .map(|it| {
                    (
                        it.row.decision.as_str(),
                        rounded(it.in_zone_share),
                        rounded(it.worst_overload),
                    )
                })
                .collect()
        };
        let with = figures(&objects);
        annotate(
            &mut objects.services[0],
            "service.kubernetes.io/topology-mode",
            "zonewise.dev/Overlap",
        );
        prop_assert_eq!(&with, &figures(&objects));
        compared.update(|count| count + u32::from(with.iter().any(|it| it.0 == "Hints")));
        Ok(())
    });
    assert!(is_often(compared.get(), 400), "{}", compared.get());
}
