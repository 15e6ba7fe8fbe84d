//! Generates random clusters with one Service, as API objects.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::parse::wire::EndpointSlice;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::{Cluster, StoreRules, Writer};
use zonewise_hints::decide::input::stored::StoredHints;
use zonewise_hints::decide::pipeline::kept::EndpointHints;
use zonewise_hints::decide::{Decision, Snapshot, decide};
use zonewise_hints::settings::Settings;

use crate::builders::{self, Build as _, hints, node, service, slice, zoneless_node};
use crate::dice::Dice;
use crate::now;

pub const SERVICE: &str = "shop/web";

/// A cluster with the slices of one Service that opted in.
#[derive(Clone, PartialEq)]
pub struct World {
    pub nodes: Vec<Node>,
    pub slices: Vec<Slice>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Node {
    pub name: String,
    pub zone: Option<String>,
    pub millicores: u64,
    pub state: NodeState,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum NodeState {
    Ready,
    NotReady,
    ControlPlane,
}

#[derive(Clone, PartialEq)]
pub struct Slice {
    pub name: String,
    pub family: Family,
    pub ports: Ports,
    pub endpoints: Vec<Endpoint>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Family {
    Ipv4,
    Ipv6,
    Fqdn,
}

/// The value of a slice's `ports` field.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Ports {
    Http,
    HttpOnAnotherNumber,
    HttpOverUdp,
    Grpc,
    HttpAndGrpc,
    HttpAndGrpcOnAnotherNumber,
    Null,
    NoNumber,
    Empty,
}

#[derive(Clone, PartialEq)]
pub struct Endpoint {
    pub address: String,
    pub uid: String,
    /// Absent means ready.
    pub ready: Option<bool>,
    pub terminating: bool,
    pub location: Location,
    /// The zone of its stored hint.
    pub hint: Option<String>,
}

#[derive(Clone, PartialEq)]
pub struct Location {
    pub zone: Option<String>,
    pub node: Option<String>,
}

/// Why an address occurs twice.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Duplicate {
    /// The same pod, which moves from one slice to another.
    Moved,
    /// A terminating pod whose IP was reused.
    Terminating,
    /// Another running pod. This should not happen; kube-proxy uses either.
    Running,
}

/// One line per node and endpoint, to keep failures readable.
impl fmt::Debug for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for node in &self.nodes {
            let zone = node.zone.as_deref().unwrap_or("no zone");
            write!(
                f,
                "\n{} in {zone}: {}m, {:?}",
                node.name, node.millicores, node.state
            )?;
        }
        for slice in &self.slices {
            write!(
                f,
                "\n{} ({:?}, {:?})",
                slice.name, slice.family, slice.ports
            )?;
            slice
                .endpoints
                .iter()
                .try_for_each(|endpoint| write!(f, "\n    {endpoint:?}"))?;
        }
        Ok(())
    }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Location { zone, node } = &self.location;
        write!(
            f,
            "{} of {} in {zone:?} on {node:?}, ready: {:?}",
            self.address, self.uid, self.ready
        )?;
        f.write_str(if self.terminating {
            ", terminating"
        } else {
            ""
        })?;
        self.hint
            .iter()
            .try_for_each(|hint| write!(f, ", hinted for {hint}"))
    }
}

/// Duplicates that kube-proxy resolves unambiguously.
pub const CLEAR_DUPS: &[Duplicate] = &[Duplicate::Moved, Duplicate::Terminating];

/// The hint of each endpoint of each slice.
pub type Hints = Vec<Vec<Option<String>>>;

impl Endpoint {
    pub fn is_ready(&self) -> bool {
        self.ready != Some(false)
    }

    fn to_json(&self) -> Value {
        let pod = json!({"kind": "Pod", "uid": self.uid});
        builders::endpoint(&self.address)
            .with("/conditions/serving", true)
            .with_some("/conditions/ready", self.ready)
            .terminating(self.terminating)
            .with("/targetRef", pod)
            .with_some("/zone", self.location.zone.as_deref())
            .with_some("/nodeName", self.location.node.as_deref())
            .with_some("/hints", self.hint.as_ref().map(|zone| hints([zone])))
    }
}

impl Ports {
    /// Whether kube-proxy can use any of the ports.
    pub fn are_usable(self) -> bool {
        !self.usable().is_empty()
    }

    /// The name and protocol of each port that kube-proxy can use.
    pub fn usable(self) -> Vec<(String, String)> {
        let parts = self.parts().iter();
        parts
            .map(|(name, protocol, _)| ((*name).to_owned(), (*protocol).to_owned()))
            .collect()
    }

    pub fn number(self, (name, protocol): &(String, String)) -> Option<u16> {
        let mut parts = self.parts().iter();
        let found = parts.find(|part| (part.0, part.1) == (name, protocol));
        found.map(|(_, _, number)| *number)
    }

    fn parts(self) -> &'static [(&'static str, &'static str, u16)] {
        match self {
            Self::Http => &[("http", "TCP", 80)],
            Self::HttpOnAnotherNumber => &[("http", "TCP", 8080)],
            Self::HttpOverUdp => &[("http", "UDP", 80)],
            Self::Grpc => &[("grpc", "TCP", 90)],
            Self::HttpAndGrpc => &[("http", "TCP", 80), ("grpc", "TCP", 90)],
            Self::HttpAndGrpcOnAnotherNumber => &[("http", "TCP", 80), ("grpc", "TCP", 9090)],
            Self::Null | Self::NoNumber | Self::Empty => &[],
        }
    }

    fn to_json(self) -> Value {
        match self {
            Self::Null => Value::Null,
            Self::NoNumber => json!([{"name": "http", "port": null}]),
            Self::Http => json!([{"name": "http", "port": 80}]),
            Self::HttpAndGrpc => {
                json!([{"name": "http", "port": 80}, {"name": "grpc", "port": 90}])
            }
            _ => {
                let port = |(name, protocol, number): &(&str, &str, u16)| json!({"name": name, "protocol": protocol, "port": number});
                self.parts().iter().map(port).collect()
            }
        }
    }
}

impl Family {
    fn as_str(self) -> &'static str {
        match self {
            Self::Ipv4 => "IPv4",
            Self::Ipv6 => "IPv6",
            Self::Fqdn => "FQDN",
        }
    }

    fn address(self, pod: usize) -> String {
        match self {
            Self::Ipv4 => format!("10.0.0.{pod}"),
            Self::Ipv6 => format!("fd00::{pod:x}"),
            Self::Fqdn => format!("pod-{pod}.example"),
        }
    }
}

impl Slice {
    pub fn to_wire(&self) -> EndpointSlice<Box<str>> {
        read(&self.to_json())
    }

    fn to_json(&self) -> Value {
        let endpoints = self.endpoints.iter().map(Endpoint::to_json);
        slice(&self.name, "web", endpoints)
            .with("/addressType", self.family.as_str())
            .with("/ports", self.ports.to_json())
    }

    /// Decides the slice, with its siblings from `cluster`.
    pub fn decide(&self, cluster: &Cluster) -> Decision {
        Self::decide_record(&SliceRecord::read(&self.to_wire()), cluster)
    }

    /// Like [`Self::decide`] if `cluster` holds this version of the slice, but does not parse it again.
    pub fn decide_stored(&self, cluster: &Cluster) -> Decision {
        let snapshot = Snapshot::take(cluster, Some(SERVICE));
        let mut slices = snapshot.service().expect("a Service").slices.iter();
        let record = slices.find(|record| *record.name == *self.name);
        Self::decide_record(record.expect("the slice is stored"), cluster)
    }

    fn decide_record(record: &SliceRecord, cluster: &Cluster) -> Decision {
        let snapshot = Snapshot::take(cluster, Some(SERVICE));
        decide(
            &snapshot,
            Some(SERVICE),
            record,
            &StoredHints::AsSent,
            &Settings::default(),
        )
    }

    /// The slice's hints after `decision` is applied.
    pub fn hints_after(&self, decision: &Decision) -> Vec<Option<String>> {
        let zones = &decision.capacity.capacity.zones;
        let hint = |index| match decision.endpoint(index) {
            EndpointHints::Empty => None,
            // Heuristic Auto hints each endpoint for one zone.
            EndpointHints::Zones(hint) => hint
                .only()
                .map(|zone| zones[usize::from(zone)].name.to_string()),
            EndpointHints::Sent(index) | EndpointHints::Stored(index) => {
                self.endpoints[index].hint.clone()
            }
        };
        (0..self.endpoints.len()).map(hint).collect()
    }
}

impl Node {
    fn to_json(&self) -> Value {
        let cpu = format!("{}m", self.millicores);
        let node = match &self.zone {
            Some(zone) => node(&self.name, zone, cpu),
            None => zoneless_node(&self.name, cpu),
        };
        let node = match self.state {
            NodeState::Ready => node,
            NodeState::NotReady => node.readiness("False"),
            NodeState::ControlPlane => node.labelled("node-role.kubernetes.io/control-plane", ""),
        };
        let ready = node["status"]["conditions"][0].clone();
        let conditions = json!([{"type": "DiskPressure", "status": "False"}, ready]);
        node.labelled("kubernetes.io/os", "linux")
            .with("/status/allocatable/memory", "1Gi")
            .with("/status/conditions", conditions)
    }
}

fn read<T: DeserializeOwned>(object: &Value) -> T {
    T::deserialize(object).expect("it is an object")
}

impl World {
    pub fn objects(&self) -> Objects {
        Objects {
            namespaces: Vec::new(),
            nodes: self.nodes.iter().map(Node::to_json).collect(),
            services: vec![service("web").mode("Auto")],
            slices: self.slices.iter().map(Slice::to_json).collect(),
        }
    }

    /// Loads the objects into a new store.
    pub fn load(&self) -> Writer {
        let mut writer = Writer::new(StoreRules::default());
        writer.replace_all(now(), |writer| {
            for node in &self.nodes {
                writer.apply_node(&read(&node.to_json()), now());
            }
            writer.apply_service(&read(&service("web").mode("Auto")));
            for slice in &self.slices {
                writer.apply_slice(&read(&slice.to_json()));
            }
        });
        writer
    }

    /// Decides each slice against the stored siblings, without storing the results.
    pub fn decide_each(&self) -> Vec<Decision> {
        let cluster: Arc<Cluster> = self.load().cluster();
        self.slices
            .iter()
            .map(|slice| slice.decide_stored(&cluster))
            .collect()
    }

    /// The hints of all slices after `decisions` are applied.
    pub fn hints_after(&self, decisions: &[Decision]) -> Hints {
        self.slices
            .iter()
            .zip(decisions)
            .map(|(slice, decision)| slice.hints_after(decision))
            .collect()
    }

    pub fn stored_hints(&self) -> Hints {
        self.slices
            .iter()
            .map(|slice| slice.endpoints.iter().map(|e| e.hint.clone()).collect())
            .collect()
    }

    /// Shuffles nodes, slices and endpoints. Duplicates within a slice keep their order, because kube-proxy uses the
    /// last non-terminating one.
    pub fn shuffled(&self, seed: u64) -> Self {
        let mut world = self.clone();
        let mut dice = Dice(seed);
        dice.shuffle(&mut world.nodes);
        dice.shuffle(&mut world.slices);
        for slice in &mut world.slices {
            let mut by_address: BTreeMap<String, VecDeque<Endpoint>> = BTreeMap::new();
            for endpoint in &slice.endpoints {
                let same = by_address.entry(endpoint.address.clone()).or_default();
                same.push_back(endpoint.clone());
            }
            dice.shuffle(&mut slice.endpoints);
            for endpoint in &mut slice.endpoints {
                let same = by_address.get_mut(&endpoint.address);
                let next = same.and_then(VecDeque::pop_front);
                *endpoint = next.expect("shuffling keeps every duplicate");
            }
        }
        world
    }
}

/// A node in each of `zone-a` and `zone-b`.
pub fn two_equal_nodes() -> Vec<Node> {
    let node = |(zone, number): (&&str, i32)| Node {
        name: format!("node-{number}"),
        zone: Some((*zone).to_owned()),
        millicores: 4000,
        state: NodeState::Ready,
    };
    ZONES[..2].iter().zip(0..).map(node).collect()
}

/// A ready endpoint that is not hinted.
pub fn endpoint(number: usize, zone: &str) -> Endpoint {
    Endpoint {
        address: Family::Ipv4.address(number),
        uid: format!("pod-{number}"),
        ready: Some(true),
        terminating: false,
        location: Location {
            zone: Some(zone.to_owned()),
            node: None,
        },
        hint: None,
    }
}

/// The slice `web-{number}` for port `http` over IPv4.
pub fn http_slice(number: usize, endpoints: Vec<Endpoint>) -> Slice {
    Slice {
        name: format!("web-{number}"),
        family: Family::Ipv4,
        ports: Ports::Http,
        endpoints,
    }
}

/// The last two zones never have a counted node.
const ZONES: [&str; 6] = [
    "zone-a",
    "zone-b",
    "zone-c",
    "zone-d",
    "zone-control-plane",
    "zone-without-nodes",
];

const MAX_PODS: usize = 40;

/// Clusters with two to four zones, rarely one. The Service has up to four slices, up to 40 pods and no hints. Some
/// addresses have a duplicate of one of the given kinds.
pub fn worlds(dups: &'static [Duplicate]) -> impl Strategy<Value = World> {
    worlds_with(ports(), dups, MAX_PODS)
}

/// Like [`worlds`] with few pods, for slow tests.
pub fn small_worlds(dups: &'static [Duplicate]) -> impl Strategy<Value = World> {
    worlds_with(ports(), dups, 12)
}

/// Like [`worlds`], during a change of the Service's ports: slices may agree on one port's number and differ on
/// another's.
pub fn worlds_with_changing_ports(dups: &'static [Duplicate]) -> impl Strategy<Value = World> {
    let ports = vec![
        Ports::Http,
        Ports::HttpOnAnotherNumber,
        Ports::Grpc,
        Ports::HttpAndGrpc,
        Ports::HttpAndGrpcOnAnotherNumber,
    ];
    worlds_with(select(ports), dups, MAX_PODS)
}

fn worlds_with(
    ports: impl Strategy<Value = Ports>,
    dups: &'static [Duplicate],
    max_pods: usize,
) -> impl Strategy<Value = World> {
    (
        nodes(),
        vec((family(), ports), 1..=4),
        any::<bool>(),
        vec(pod(dups), 0..=max_pods),
        0u8..10,
    )
        .prop_map(|((zones, nodes), kinds, all_alike, pods, roll)| {
            let mut slices: Vec<Slice> = (1..)
                .zip(
                    kinds
                        .iter()
                        .map(|&kind| if all_alike { kinds[0] } else { kind }),
                )
                .map(|(i, (family, ports))| Slice {
                    name: format!("web-{i}"),
                    family,
                    ports,
                    endpoints: Vec::new(),
                })
                .collect();
            for (number, mut pod) in (1..).zip(pods) {
                // One pod without a zone strips the Service, so such pods must be rare.
                if roll == 0 && number == 1 {
                    pod.site = Site {
                        zone: None,
                        node: None,
                    };
                }
                pod.add_to(&mut slices, zones, number);
            }
            World { nodes, slices }
        })
}

/// The number of zones, and the nodes.
fn nodes() -> impl Strategy<Value = (usize, Vec<Node>)> {
    let zones = prop_oneof![8 => Just(2usize), 8 => Just(3), 3 => Just(4), 1 => Just(1)];
    let state = prop_oneof![
        12 => Just(NodeState::Ready),
        1 => Just(NodeState::NotReady),
        1 => Just(NodeState::ControlPlane)
    ];
    let size = prop_oneof![3 => Just(4000u64), 1 => 100u64..=16_000];
    (zones, vec((size, state), 2..=9), 0u8..20).prop_map(|(zones, sizes, roll)| {
        let mut nodes: Vec<Node> = sizes
            .into_iter()
            .enumerate()
            .map(|(i, (millicores, state))| Node {
                name: format!("node-{i}"),
                zone: Some(
                    ZONES[if state == NodeState::ControlPlane {
                        4
                    } else {
                        i % zones
                    }]
                    .to_owned(),
                ),
                millicores,
                state,
            })
            .collect();
        // Pods run on the first two nodes. No ceiling counts those of a NotReady node, so they have tests of their own.
        for node in &mut nodes[..2] {
            if node.state == NodeState::NotReady {
                node.state = NodeState::Ready;
            }
        }
        match roll {
            19 => nodes[0].zone = None,
            18 => nodes[0].millicores = 0,
            _ => {}
        }
        (zones, nodes)
    })
}

fn family() -> impl Strategy<Value = Family> {
    prop_oneof![8 => Just(Family::Ipv4), 4 => Just(Family::Ipv6), 1 => Just(Family::Fqdn)]
}

fn ports() -> impl Strategy<Value = Ports> {
    prop_oneof![
        6 => Just(Ports::Http),
        1 => Just(Ports::HttpOnAnotherNumber),
        1 => Just(Ports::HttpOverUdp),
        1 => Just(Ports::Grpc),
        3 => Just(Ports::HttpAndGrpc),
        1 => select(vec![Ports::Null, Ports::NoNumber, Ports::Empty]),
    ]
}

#[derive(Debug, Clone)]
struct Pod {
    slice: usize,
    ready: Option<bool>,
    terminating: bool,
    site: Site,
    dup: Option<(usize, Duplicate, Option<bool>, Site)>,
}

fn pod(dups: &'static [Duplicate]) -> impl Strategy<Value = Pod> {
    let dup = if dups.is_empty() {
        Just(None).boxed()
    } else {
        let dup = (0usize..4, select(dups), ready(), site());
        prop_oneof![9 => Just(None), 1 => dup.prop_map(Some)].boxed()
    };
    (0usize..4, ready(), 0u8..20, site(), dup).prop_map(|(slice, ready, roll, site, dup)| Pod {
        slice,
        ready,
        terminating: roll == 19,
        site,
        dup,
    })
}

fn ready() -> impl Strategy<Value = Option<bool>> {
    prop_oneof![3 => Just(Some(true)), 2 => Just(None), 1 => Just(Some(false))]
}

/// The indices of a pod's zone and node. The zone is `Err` if it has no counted nodes.
#[derive(Debug, Clone, Copy)]
struct Site {
    zone: Option<Result<usize, usize>>,
    node: Option<usize>,
}

fn site() -> impl Strategy<Value = Site> {
    let zone = || {
        prop_oneof![12 => (0usize..4).prop_map(Ok), 1 => (4usize..6).prop_map(Err)].prop_map(Some)
    };
    // The first two nodes are in every world.
    let node = || (0usize..2).prop_map(Some);
    prop_oneof![
        4 => zone().prop_map(|zone| Site { zone, node: None }),
        2 => (zone(), node()).prop_map(|(zone, node)| Site { zone, node }),
        1 => node().prop_map(|node| Site { zone: None, node }),
    ]
}

impl Site {
    fn location(self, zones: usize) -> Location {
        let zone_name = |zone: Result<usize, usize>| {
            ZONES[zone.map_or_else(|outside| outside, |zone| zone % zones)]
        };
        Location {
            zone: self.zone.map(|zone| zone_name(zone).to_owned()),
            node: self.node.map(|node| format!("node-{node}")),
        }
    }
}

impl Pod {
    fn add_to(self, slices: &mut [Slice], zones: usize, number: usize) {
        let home = self.slice % slices.len();
        let family = slices[home].family;
        let endpoint = Endpoint {
            address: family.address(number),
            uid: format!("pod-{number}"),
            ready: self.ready,
            terminating: self.terminating
                && !matches!(self.dup, Some((_, Duplicate::Terminating, ..))),
            location: self.site.location(zones),
            hint: None,
        };
        let dup = self.dup.map(|(slice, dup, ready, site)| {
            let uid = format!("pod-{number}-other");
            let other = Endpoint {
                uid,
                ready,
                location: site.location(zones),
                ..endpoint.clone()
            };
            let second = match dup {
                Duplicate::Moved => endpoint.clone(),
                // A terminating pod is ready only with `publishNotReadyAddresses`, which makes all pods ready.
                Duplicate::Terminating if !endpoint.is_ready() => Endpoint {
                    terminating: true,
                    ready: Some(false),
                    ..other
                },
                Duplicate::Terminating => Endpoint {
                    terminating: true,
                    ..other
                },
                Duplicate::Running => Endpoint {
                    terminating: false,
                    ..other
                },
            };
            (slice % slices.len(), second)
        });
        slices[home].endpoints.push(endpoint);
        if let Some((slice, second)) = dup.filter(|(slice, _)| slices[*slice].family == family) {
            slices[slice].endpoints.push(second);
        }
    }
}
