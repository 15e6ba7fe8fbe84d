//! Hints leave no zone without a usable backend in Cilium. The model follows `DefaultSelectBackends` in
//! pkg/loadbalancer/writer/writer.go of each release.

use std::cell::Cell;
use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::sample::select;
use serde_json::Value;

use super::cluster::worlds;
use super::remedies::settle;
use crate::decisions::annotate;
use crate::for_all::{for_all, is_often};
use zonewise_core::cluster::files::Objects;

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
    let endpoints = slices.flat_map(|slice| slice["endpoints"].as_array().into_iter().flatten());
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

#[test]
fn no_zone_is_left_without_a_usable_backend_while_there_is_one() {
    let modes = vec!["Auto", "zonewise.dev/Overlap", "zonewise.dev/PreferZone"];
    let (followed, gaps): (Cell<u32>, Cell<u32>) = Default::default();
    for_all(20_000, (worlds(&[]), select(modes)), |(world, mode)| {
        let mut objects: Objects = world.objects();
        annotate(
            &mut objects.services[0],
            "service.kubernetes.io/topology-mode",
            mode,
        );
        let slices = settle(objects).slices;
        let all = backends(slices.iter().filter(|slice| ports(slice).next().is_some()));
        let zones = world.nodes.iter().filter_map(|node| node.zone.clone());
        let zones: BTreeSet<String> = zones.chain(["zone-gone".to_owned()]).collect();
        for slice in &slices {
            let family = slice["addressType"].as_str().expect("it is text");
            for port in ports(slice) {
                let behind = slices.iter().filter(|slice| is_behind(slice, family, port));
                let backends = backends(behind);
                let any_usable = backends.iter().any(|backend| backend.usable);
                for release in [Release::V1_19_1, Release::V1_20_1, Release::V1_20_2] {
                    for zone in &zones {
                        let used = release.select(&backends, &all, zone);
                        followed.set(followed.get() + u32::from(used.len() < backends.len()));
                        let is_usable = used.iter().any(|backend| backend.usable);
                        if !is_usable && release.follows_other_ports(&backends, zone) {
                            gaps.set(gaps.get() + 1);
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
                }
            }
        }
        Ok(())
    });
    assert!(is_often(followed.get(), 20_000), "{}", followed.get());
    assert!(
        gaps.get() > 0,
        "the gap is closed: update this test and the docs"
    );
}
