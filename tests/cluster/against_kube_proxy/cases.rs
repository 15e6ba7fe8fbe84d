//! Random nodes and Services, including hints that zonewise would never plan.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use proptest::collection::{btree_set, vec};
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use crate::support::builders::{self, Build as _, endpoint, zoneless_node};
use crate::support::kube_proxy::Node;

pub const NAMESPACE: &str = "shop";
pub const NAME: &str = "web";

#[derive(Clone, PartialEq)]
pub struct Case {
    pub nodes: Vec<Node>,
    pub slices: Vec<Slice>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Slice {
    /// `None` is `null`.
    pub ports: Option<Vec<Port>>,
    pub endpoints: Vec<Endpoint>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Port {
    pub name: Option<&'static str>,
    pub protocol: Option<&'static str>,
    pub number: Option<i64>,
}

#[derive(Clone, PartialEq)]
pub struct Endpoint {
    pub address: String,
    pub conditions: Conditions,
    pub zone: Option<String>,
    pub node: Option<String>,
    /// Zone hints. `None` omits the list.
    pub zones: Option<Vec<String>>,
    /// Node hints.
    pub nodes: Option<Vec<String>>,
}

/// `None` omits the condition.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Conditions {
    pub ready: Option<bool>,
    pub serving: Option<bool>,
    pub terminating: Option<bool>,
}

/// Name and protocol. They default to `""` and `TCP`.
pub type PortName = (String, String);

/// A slice index and an endpoint index.
pub type Position = (usize, usize);

/// One line per slice and endpoint, to keep failures readable.
impl fmt::Debug for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for node in &self.nodes {
            let zone = node.zone.as_deref().unwrap_or("no zone");
            write!(f, "\n{} in {zone}", node.name)?;
        }
        for (slice, name) in self.slices.iter().zip(0..) {
            write!(f, "\n{}", slice_name(name))?;
            let ports = slice.ports.as_deref().unwrap_or_default();
            for Port {
                name,
                protocol,
                number,
            } in ports
            {
                write!(f, " {name:?} {protocol:?} {number:?};")?;
            }
            for endpoint in &slice.endpoints {
                write!(f, "\n    {}", endpoint.to_json())?;
            }
        }
        Ok(())
    }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_json().fmt(f)
    }
}

impl Port {
    /// Name, protocol and number, or `None` if kube-proxy can't use the port.
    pub fn usable(&self) -> Option<(PortName, i64)> {
        let number = self.number.filter(|&number| number != 0)?;
        let name = self.name.unwrap_or_default().to_owned();
        Some(((name, self.protocol.unwrap_or("TCP").to_owned()), number))
    }

    fn to_json(self) -> Value {
        json!({"name": self.name, "protocol": self.protocol, "port": self.number})
    }
}

impl Endpoint {
    /// Running, ready and without hints.
    pub fn new(address: &str) -> Self {
        Self {
            address: address.to_owned(),
            conditions: Conditions {
                ready: None,
                serving: None,
                terminating: None,
            },
            zone: None,
            node: None,
            zones: None,
            nodes: None,
        }
    }

    pub fn for_zones(mut self, zones: &[&str]) -> Self {
        self.zones = Some(zones.iter().map(|&zone| zone.to_owned()).collect());
        self
    }

    pub fn is_terminating(&self) -> bool {
        self.conditions.terminating == Some(true)
    }

    fn is_ready(&self) -> bool {
        self.conditions.ready != Some(false)
    }

    /// The fields that kube-proxy uses. Duplicates that agree on them are interchangeable.
    fn meaning(&self) -> (bool, BTreeSet<&String>, BTreeSet<&String>) {
        let (zones, nodes) = (self.zones.iter(), self.nodes.iter());
        (
            self.is_ready(),
            zones.flatten().collect(),
            nodes.flatten().collect(),
        )
    }

    fn to_json(&self) -> Value {
        let endpoint = endpoint(&self.address)
            .with("/conditions", json!({}))
            .with_some("/conditions/ready", self.conditions.ready)
            .with_some("/conditions/serving", self.conditions.serving)
            .with_some("/conditions/terminating", self.conditions.terminating)
            .with_some("/zone", self.zone.as_deref())
            .with_some("/nodeName", self.node.as_deref())
            .with_some("/hints", self.zones.as_ref().map(builders::hints));
        match &self.nodes {
            Some(nodes) => endpoint.hinted_for_nodes(nodes),
            None => endpoint,
        }
    }
}

fn slice_name(number: usize) -> String {
    format!("{NAME}-{number}")
}

impl Slice {
    fn to_json(&self, number: usize) -> Value {
        let ports = self
            .ports
            .as_ref()
            .map(|ports| ports.iter().map(|port| port.to_json()).collect::<Vec<_>>());
        let endpoints = self.endpoints.iter().map(Endpoint::to_json);
        let slice = builders::slice(slice_name(number), NAME, endpoints);
        slice.in_namespace(NAMESPACE).with("/ports", ports)
    }

    /// The number of a port that kube-proxy can use.
    fn number_of(&self, name: &PortName) -> Option<i64> {
        let usable = self.ports.iter().flatten().filter_map(Port::usable);
        let mut named = usable.filter(|(known, _)| known == name);
        named.next().map(|(_, number)| number)
    }
}

impl Case {
    pub fn slices_json(&self) -> Vec<Value> {
        let slices = self.slices.iter().zip(0..);
        slices
            .map(|(slice, number)| slice.to_json(number))
            .collect()
    }

    /// A minimal Service.
    pub fn service_json() -> Value {
        builders::service(NAME).in_namespace(NAMESPACE)
    }

    pub fn nodes_json(&self) -> Vec<Value> {
        let node = |node: &Node| match &node.zone {
            Some(zone) => builders::node(&node.name, zone, 4),
            None => zoneless_node(&node.name, 4),
        };
        self.nodes.iter().map(node).collect()
    }

    /// One variant of the case for each way that kube-proxy may merge a port's duplicates. In a variant, each address
    /// and port number appears once.
    ///
    /// A non-terminating duplicate wins over a terminating one. Within a slice, the last non-terminating duplicate
    /// wins, or the first if all terminate. Between slices, the winner depends on Go's map order.
    pub fn merge_variants(&self, port: &PortName) -> Vec<Self> {
        let mut cases = vec![self.clone()];
        for duplicates in self.duplicates(port).into_values() {
            let mut candidates = self.winners_per_slice(&duplicates);
            let terminates = |&(s, e): &Position| self.slices[s].endpoints[e].is_terminating();
            if !candidates.iter().all(terminates) {
                candidates.retain(|position| !terminates(position));
            }
            let meaning = |&(s, e): &Position| self.slices[s].endpoints[e].meaning();
            candidates.sort_by(|a, b| meaning(a).cmp(&meaning(b)));
            candidates.dedup_by(|a, b| meaning(a) == meaning(b));
            let with_one = |case: &Self| {
                let one = candidates.iter().map(|kept| {
                    case.without(duplicates.iter().filter(|&position| position != kept))
                });
                one.collect::<Vec<_>>()
            };
            cases = cases.iter().flat_map(with_one).collect();
        }
        cases
    }

    /// Drops duplicates that lose to another in the same slice.
    fn winners_per_slice(&self, duplicates: &[Position]) -> Vec<Position> {
        let mut seen: BTreeMap<usize, Position> = BTreeMap::new();
        for &(s, e) in duplicates {
            let terminates = self.slices[s].endpoints[e].is_terminating();
            if !terminates || !seen.contains_key(&s) {
                seen.insert(s, (s, e));
            }
        }
        seen.into_values().collect()
    }

    /// The positions of each address and port number behind a port.
    fn duplicates(&self, port: &PortName) -> BTreeMap<(&str, i64), Vec<Position>> {
        let mut duplicates: BTreeMap<(&str, i64), Vec<Position>> = BTreeMap::new();
        for (s, slice) in self.slices.iter().enumerate() {
            let Some(number) = slice.number_of(port) else {
                continue;
            };
            for (e, endpoint) in slice.endpoints.iter().enumerate() {
                duplicates
                    .entry((&*endpoint.address, number))
                    .or_default()
                    .push((s, e));
            }
        }
        duplicates
    }

    /// Disables endpoints without shifting positions: each gets a unique address and is neither ready nor serving.
    fn without<'a>(&self, positions: impl Iterator<Item = &'a Position>) -> Self {
        let mut case = self.clone();
        for &(s, e) in positions {
            let mut gone = Endpoint::new(&format!("10.9.{s}.{e}"));
            gone.conditions.ready = Some(false);
            case.slices[s].endpoints[e] = gone;
        }
        case
    }
}

// === Random cases ===

/// How endpoints of a Service are hinted.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Style {
    /// No endpoint has hints.
    Bare,
    /// Random endpoints have hints.
    Mixed,
    /// All endpoints have hints.
    All,
}

/// Upper bounds. Hints may also name zones and nodes that don't exist.
const ZONES: usize = 8;
const HINTED_ZONES: usize = 10;
const HINTED_NODES: usize = 8;

/// Up to 7 nodes in 8 zones or without one, and up to 5 slices with 16 endpoints.
pub fn cases() -> impl Strategy<Value = Case> {
    let style = |bare, whole| {
        prop_oneof![
            bare => Just(Style::Bare),
            1 => Just(Style::Mixed),
            whole => Just(Style::All),
        ]
    };
    let zone = prop_oneof![30 => (0..ZONES).prop_map(Some), 1 => Just(None)];
    // With few zones, some hints match a node's zone and some don't.
    let zones = (1..=ZONES, 1..=HINTED_ZONES);
    let slices = (ports(), vec(option::weighted(0.25, ports()), 1..=5));
    (
        zones,
        vec(zone, 1..=7),
        slices,
        (style(1, 5), style(4, 2)),
        vec(pod(), 0..=12),
    )
        .prop_map(
            |((zones, hinted_zones), nodes, (ports, slices), styles, pods)| {
                let node = |(i, zone): (usize, Option<usize>)| Node {
                    name: node_name(i),
                    zone: zone.map(|zone| zone_name(zone % zones)),
                };
                let slice = |own: Option<Option<Vec<Port>>>| Slice {
                    ports: own.unwrap_or_else(|| ports.clone()),
                    endpoints: Vec::new(),
                };
                let mut case = Case {
                    nodes: nodes.into_iter().enumerate().map(node).collect(),
                    slices: slices.into_iter().map(slice).collect(),
                };
                for (number, pod) in pods.into_iter().enumerate() {
                    pod.add_to(&mut case.slices, number, styles, hinted_zones);
                }
                case
            },
        )
}

fn zone_name(number: usize) -> String {
    format!("zone-{number}")
}

fn node_name(number: usize) -> String {
    format!("node-{number}")
}

/// Ports of different names, or `null`.
fn ports() -> impl Strategy<Value = Option<Vec<Port>>> {
    let port = |names: &'static [Option<&'static str>]| {
        let number = prop_oneof![
            6 => Just(Some(80)),
            2 => Just(Some(8080)),
            1 => select(vec![None, Some(0)]),
        ];
        let protocol = prop_oneof![4 => select(vec![None, Some("TCP")]), 1 => Just(Some("UDP"))];
        (select(names), protocol, number).prop_map(|(name, protocol, number)| Port {
            name,
            protocol,
            number,
        })
    };
    let http = port(&[Some("http")]);
    let unnamed = port(&[None, Some("")]);
    let two = (port(&[Some("http")]), port(&[Some("grpc"), Some(""), None]));
    prop_oneof![
        8 => http.prop_map(|port| Some(vec![port])),
        2 => unnamed.prop_map(|port| Some(vec![port])),
        6 => two.prop_map(|(one, other)| Some(vec![one, other])),
        1 => select(vec![None, Some(Vec::new())]),
    ]
}

#[derive(Debug, Clone)]
struct Pod {
    slice: usize,
    /// An index into a small pool of shared addresses. `None` means a unique address.
    shared_address: Option<usize>,
    /// A second slice with an identical endpoint, as during a move between slices.
    moves_to: Option<usize>,
    conditions: Conditions,
    zone: Option<usize>,
    node: Option<usize>,
    hinted_zones: BTreeSet<usize>,
    hinted_nodes: BTreeSet<usize>,
}

fn pod() -> impl Strategy<Value = Pod> {
    let hinted_zones = prop_oneof![
        3 => btree_set(0..HINTED_ZONES, 0..=2),
        1 => btree_set(0..HINTED_ZONES, 0..=8),
    ];
    (
        (
            0usize..5,
            option::weighted(0.2, 0usize..3),
            option::weighted(0.1, 0usize..5),
        ),
        conditions(),
        (option::of(0..HINTED_ZONES), option::of(0..HINTED_NODES)),
        (hinted_zones, btree_set(0..HINTED_NODES, 0..=2)),
    )
        .prop_map(
            |((slice, shared_address, moves_to), conditions, (zone, node), hinted)| Pod {
                slice,
                shared_address,
                moves_to,
                conditions,
                zone,
                node,
                hinted_zones: hinted.0,
                hinted_nodes: hinted.1,
            },
        )
}

fn conditions() -> impl Strategy<Value = Conditions> {
    let odds = |yes, no, absent| prop_oneof![yes => Just(Some(true)), no => Just(Some(false)), absent => Just(None)];
    (odds(5, 2, 3), odds(3, 2, 3), odds(2, 3, 4)).prop_map(|(ready, serving, terminating)| {
        Conditions {
            ready,
            serving,
            terminating,
        }
    })
}

impl Pod {
    fn add_to(
        self,
        slices: &mut [Slice],
        number: usize,
        (zones, nodes): (Style, Style),
        hinted_zones: usize,
    ) {
        let address = self.shared_address.map_or_else(
            || format!("10.0.1.{number}"),
            |shared| format!("10.0.0.{shared}"),
        );
        let some_zone = number % hinted_zones;
        let hinted_zones: BTreeSet<usize> = self
            .hinted_zones
            .iter()
            .map(|zone| zone % hinted_zones)
            .collect();
        let endpoint = Endpoint {
            address,
            conditions: self.conditions,
            zone: self.zone.map(zone_name),
            node: self.node.map(node_name),
            zones: hints(zones, &hinted_zones, some_zone, zone_name),
            nodes: hints(nodes, &self.hinted_nodes, number % HINTED_NODES, node_name),
        };
        if let Some(slice) = self.moves_to {
            slices[slice % slices.len()]
                .endpoints
                .push(endpoint.clone());
        }
        slices[self.slice % slices.len()].endpoints.push(endpoint);
    }
}

/// If the style hints all endpoints, an endpoint without hints gets `instead`.
fn hints(
    style: Style,
    numbers: &BTreeSet<usize>,
    instead: usize,
    name: impl Fn(usize) -> String,
) -> Option<Vec<String>> {
    match style {
        Style::Bare => None,
        Style::All if numbers.is_empty() => Some(vec![name(instead)]),
        Style::Mixed | Style::All => Some(numbers.iter().map(|&number| name(number)).collect()),
    }
}
