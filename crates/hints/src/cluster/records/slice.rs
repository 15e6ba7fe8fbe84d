//! Compact records of EndpointSlices.

use std::hash::{DefaultHasher, Hasher as _};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;

use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::parse::loose::{Loose, WireText};
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::pod_id::PodId;
use crate::cluster::parse::selector::HashedLabels;
use crate::cluster::parse::wire::{Endpoint, EndpointSlice, Wire};

/// The label that ties a slice to its Service.
pub const SERVICE_NAME_LABEL: &str = "kubernetes.io/service-name";

/// The label that names the controller of a slice.
pub const MANAGED_BY_LABEL: &str = "endpointslice.kubernetes.io/managed-by";

/// The annotation that the EndpointSlice controller changes with each of its writes.
pub const TRIGGER_TIME: &str = "endpoints.kubernetes.io/last-change-trigger-time";

/// The controller of a slice, from [`MANAGED_BY_LABEL`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Manager {
    /// The label is absent or empty.
    #[default]
    Unknown,
    /// `endpointslice-controller.k8s.io`, which writes the slices of Services with a selector.
    EndpointSliceController,
    /// `endpointslicemirroring-controller.k8s.io`, which copies Endpoints objects.
    EndpointSliceMirroringController,
    /// Any other value.
    Other(Box<str>),
}

impl Manager {
    /// Whether another controller than Kubernetes' EndpointSlice controller writes the slice.
    pub fn is_foreign(&self) -> bool {
        matches!(
            self,
            Self::EndpointSliceMirroringController | Self::Other(_)
        )
    }

    /// The value for Kubernetes' EndpointSlice controller.
    pub const CONTROLLER: &str = "endpointslice-controller.k8s.io";
    const MIRRORING_CONTROLLER: &str = "endpointslicemirroring-controller.k8s.io";

    /// Reads the label's value.
    pub fn read(label: Option<&str>) -> Self {
        match label {
            None | Some("") => Self::Unknown,
            Some(Self::CONTROLLER) => Self::EndpointSliceController,
            Some(Self::MIRRORING_CONTROLLER) => Self::EndpointSliceMirroringController,
            Some(other) => Self::Other(other.into()),
        }
    }

    /// The value of the label.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Self::Unknown => None,
            Self::EndpointSliceController => Some(Self::CONTROLLER),
            Self::EndpointSliceMirroringController => Some(Self::MIRRORING_CONTROLLER),
            Self::Other(manager) => Some(manager),
        }
    }
}

/// The kind of addresses in a slice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AddressType {
    /// `IPv4`.
    Ipv4,
    /// `IPv6`.
    Ipv6,
    /// `FQDN` or anything else: kube-proxy does not use it.
    Other,
}

impl AddressType {
    fn read(text: Option<&str>) -> Self {
        match text {
            Some("IPv4") => Self::Ipv4,
            Some("IPv6") => Self::Ipv6,
            _ => Self::Other,
        }
    }

    /// The value of `addressType`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Ipv4 => "IPv4",
            Self::Ipv6 => "IPv6",
            Self::Other => "FQDN",
        }
    }
}

/// An address as a number: an IPv6 address, an IPv4-mapped address, or the hash of any other string.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
// The alignment of u128 would pad each endpoint record.
#[repr(Rust, packed(8))]
pub struct Address(u128);

impl Address {
    /// Reads an address.
    pub fn of(text: &str) -> Self {
        match text.parse() {
            Ok(IpAddr::V4(ip)) => Self(ip.to_ipv6_mapped().to_bits()),
            Ok(IpAddr::V6(ip)) => Self(ip.to_bits()),
            // The multicast prefix avoids collisions with real endpoints. Plans depend on the order of addresses, so
            // the hash must be the same on every replica.
            Err(_) => {
                let mut hasher = DefaultHasher::new();
                hasher.write(text.as_bytes());
                Self((0xff << 120) | u128::from(hasher.finish()))
            }
        }
    }
}

impl std::fmt::Display for Address {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        Ipv6Addr::from_bits(self.0).to_canonical().fmt(f)
    }
}

/// The location of an endpoint, according to its slice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Location {
    /// The endpoint has a `zone`.
    Zone(NameHash),
    /// The endpoint has a `nodeName` but no `zone`.
    Node(NameHash),
    /// The endpoint has neither field.
    Unknown,
}

/// The zones that an endpoint is hinted for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HintSet {
    /// No zone hints.
    Empty,
    /// One zone: the common case, which needs no allocation.
    One(NameHash),
    /// Several zones, in their original order. The second box keeps the enum at two words.
    Several(Box<Box<[NameHash]>>),
}

impl HintSet {
    /// Builds the set from zone names.
    pub fn of<'a>(names: impl Iterator<Item = &'a str>) -> Self {
        names.map(NameHash::of).collect()
    }

    /// The zones.
    pub fn zones(&self) -> &[NameHash] {
        match self {
            Self::Empty => &[],
            Self::One(zone) => std::slice::from_ref(zone),
            Self::Several(zones) => zones,
        }
    }
}

impl FromIterator<NameHash> for HintSet {
    fn from_iter<I: IntoIterator<Item = NameHash>>(zones: I) -> Self {
        let mut zones = zones.into_iter();
        match (zones.next(), zones.next()) {
            (None, _) => Self::Empty,
            (Some(only), None) => Self::One(only),
            (Some(first), Some(second)) => {
                Self::Several(Box::new([first, second].into_iter().chain(zones).collect()))
            }
        }
    }
}

/// The fields of an endpoint that affect decisions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EndpointRecord {
    /// The first address; kube-proxy ignores the others.
    pub address: Address,
    /// The `zone` field, unless it is empty.
    pub zone: Option<NameHash>,
    /// The `nodeName` field, unless it is empty.
    pub node: Option<NameHash>,
    /// The name in `targetRef`.
    pub pod: Option<PodId>,
    /// The zones in `hints.forZones`.
    pub hints: HintSet,
    /// The `ready` and `serving` conditions.
    pub readiness: Readiness,
    /// The `terminating` condition; false if absent.
    pub terminating: bool,
}

// docs/performance.md and benches/memory.sh rely on this size.
const _: () = assert!(size_of::<EndpointRecord>() <= 56);

/// Whether kube-proxy sends to an endpoint, and whether its pod can answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Readiness {
    Unready,
    /// An absent `ready` condition counts as true, as in kube-proxy.
    Ready,
    /// Ready but not `serving`, as with `publishNotReadyAddresses`.
    FailsProbes,
}

impl Readiness {
    fn of<T: WireText>(endpoint: &Endpoint<T>) -> Self {
        let serving = endpoint.conditions.get().and_then(|it| it.serving.get());
        if !endpoint.is_ready() {
            Self::Unready
        } else if serving == Some(&false) {
            Self::FailsProbes
        } else {
            Self::Ready
        }
    }
}

impl EndpointRecord {
    /// Whether kube-proxy counts the endpoint as ready.
    pub fn is_ready(&self) -> bool {
        self.readiness != Readiness::Unready
    }

    /// Whether it is ready only because its Service has `publishNotReadyAddresses`.
    pub fn fails_probes(&self) -> bool {
        self.readiness == Readiness::FailsProbes
    }

    /// The zone, or else the node.
    pub fn location(&self) -> Location {
        match (self.zone, self.node) {
            (Some(zone), _) => Location::Zone(zone),
            (None, Some(node)) => Location::Node(node),
            (None, None) => Location::Unknown,
        }
    }
}

/// Identifies a port. kube-proxy merges endpoints by port name and protocol, regardless of the number.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PortKey {
    /// Empty for an unnamed port.
    pub name: Box<str>,
    /// Defaults to `TCP`.
    pub protocol: Box<str>,
}

impl PortKey {
    /// Whether its name suggests metrics or administration, as `http-metrics` does.
    pub(crate) fn is_for_metrics(&self) -> bool {
        const WORDS: [&str; 3] = ["prometheus", "exporter", "monitoring"];
        // Only a whole name counts, because `admin-api` can be the main port of a program.
        #[rustfmt::skip]
        const NAMES: [&str; 11] = [
            "admin", "debug", "health", "healthz", "management", "mgmt", "actuator", "pprof",
            "status", "stats", "jmx",
        ];
        let mut words = self.name.split('-');
        words.any(|word| word.ends_with("metrics") || WORDS.contains(&word))
            || NAMES.contains(&self.name.trim_start_matches("http-"))
    }
}

/// The fields of an EndpointSlice that zonewise caches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SliceRecord {
    /// Empty while a slice is being created with `generateName`.
    pub name: Box<str>,
    /// Each address type of a Service is planned separately.
    pub address_type: AddressType,
    /// The ports that have a number, sorted. kube-proxy ignores a slice without such ports.
    pub ports: Arc<[PortKey]>,
    /// The number of each port in `ports`.
    pub port_numbers: Arc<[i64]>,
    /// One record per endpoint, in the slice's order.
    pub endpoints: Box<[EndpointRecord]>,
    /// Label keys and values, for matching a webhook's `objectSelector`.
    pub labels: HashedLabels,
    /// The controller that writes the slice.
    pub manager: Manager,
    /// The hash of the UID, which a slice in a file may lack.
    pub uid: Option<NameHash>,
    /// The hash of the resourceVersion, used to detect writes.
    pub version: NameHash,
    /// The annotation `zonewise.dev/weights`, if it is valid.
    pub weights: Option<StoredWeights>,
    /// Each node hint with the index of its endpoint, sorted by index; `None` if no endpoint has `hints.forNodes`.
    /// zonewise never plans node hints.
    pub node_hints: Option<Box<[(usize, NameHash)]>>,
    /// The path of the first malformed field. If set, the slice can't be planned.
    pub malformed_field: Option<&'static str>,
}

impl SliceRecord {
    /// Reads a slice, without checking that its zones exist.
    ///
    /// An endpoint without an address gets a record too, although the API server rejects it. Records and endpoints
    /// therefore have the same indices.
    pub fn read<T: WireText>(wire: &EndpointSlice<T>) -> Self {
        let (ports, port_numbers) = read_ports(wire);
        let metadata = wire.metadata();
        let name = metadata.and_then(|m| m.name.text());
        let version = metadata.and_then(|m| m.resource_version.text());
        let endpoints = wire.endpoints.items().iter();
        Self {
            name: name.unwrap_or_default().into(),
            address_type: AddressType::read(wire.address_type.text()),
            ports,
            port_numbers,
            endpoints: endpoints.map(read_endpoint).collect(),
            labels: HashedLabels::read(metadata.and_then(|m| m.labels.get())),
            manager: Manager::read(metadata.and_then(|m| m.label(MANAGED_BY_LABEL))),
            uid: NameHash::of_present(metadata.and_then(|m| m.uid.text())),
            version: NameHash::of(version.unwrap_or_default()),
            weights: StoredWeights::read(wire),
            node_hints: read_node_hints(wire),
            malformed_field: wire.malformed_field(),
        }
    }

    /// A slice that has nothing but an address type.
    pub fn empty(address_type: AddressType) -> Self {
        Self {
            name: "".into(),
            address_type,
            ports: Arc::default(),
            port_numbers: Arc::default(),
            endpoints: Box::default(),
            labels: HashedLabels::default(),
            uid: None,
            version: NameHash::of(""),
            manager: Manager::default(),
            weights: None,
            node_hints: None,
            malformed_field: None,
        }
    }

    /// Returns a copy with other zone hints. `hints` receives the index and the record of each endpoint.
    #[must_use]
    pub fn with_zone_hints(&self, hints: impl Fn(usize, &EndpointRecord) -> HintSet) -> Self {
        let mut slice = self.clone();
        for (index, endpoint) in slice.endpoints.iter_mut().enumerate() {
            endpoint.hints = hints(index, endpoint);
        }
        slice
    }

    /// The endpoints that kube-proxy counts as ready.
    pub(crate) fn ready(&self) -> impl Iterator<Item = &EndpointRecord> {
        self.endpoints.iter().filter(|endpoint| endpoint.is_ready())
    }

    /// Whether any endpoint, ready or not, is hinted for a zone.
    pub fn has_zone_hints(&self) -> bool {
        self.endpoints
            .iter()
            .any(|endpoint| !endpoint.hints.zones().is_empty())
    }

    /// The nodes that the endpoint at `index` is hinted for.
    pub fn hinted_nodes(&self, index: usize) -> impl Iterator<Item = NameHash> {
        let all = self.node_hints.as_deref().unwrap_or_default();
        let start = all.partition_point(|(endpoint, _)| *endpoint < index);
        let own = all[start..]
            .iter()
            .take_while(move |(endpoint, _)| *endpoint == index);
        own.map(|(_, node)| *node)
    }
}

fn read_node_hints<T: WireText>(wire: &EndpointSlice<T>) -> Option<Box<[(usize, NameHash)]>> {
    if !wire.endpoints().any(Endpoint::has_node_hints) {
        return None;
    }

    // The indexes count malformed endpoints too, as those of the records do.
    let mut hints = Vec::new();
    for (index, endpoint) in wire.endpoints.items().iter().enumerate() {
        if let Some(endpoint) = endpoint.get() {
            hints.extend(
                endpoint
                    .node_hints()
                    .map(|node| (index, NameHash::of(node))),
            );
        }
    }
    Some(hints.into())
}

/// The Service that a slice belongs to, as `namespace/name`.
pub fn service_of<T: WireText>(wire: &EndpointSlice<T>) -> Option<String> {
    service_in("", wire)
}

/// Like [`service_of`], but a non-empty `namespace` overrides the slice's namespace.
pub fn service_in<T: WireText>(namespace: &str, wire: &EndpointSlice<T>) -> Option<String> {
    let metadata = wire.metadata()?;
    let service = metadata
        .label(SERVICE_NAME_LABEL)
        .filter(|name| !name.is_empty())?;
    let namespace = match namespace {
        "" => metadata.namespace.text().unwrap_or_default(),
        namespace => namespace,
    };
    Some([namespace, service].join("/"))
}

fn read_ports<T: WireText>(wire: &EndpointSlice<T>) -> (Arc<[PortKey]>, Arc<[i64]>) {
    let mut ports = Vec::new();
    for port in wire.ports.items().iter().filter_map(Loose::get) {
        if let Some(&number) = port.port.get()
            && number != 0
        {
            let key = PortKey {
                name: port.name.text().unwrap_or_default().into(),
                protocol: port.protocol.text().unwrap_or("TCP").into(),
            };
            ports.push((key, number));
        }
    }

    // Of ports with the same name and protocol, the one with the lowest number stays.
    ports.sort_unstable();
    ports.dedup_by(|(later, _), (first, _)| later == first);
    let (keys, numbers): (Vec<PortKey>, Vec<i64>) = ports.into_iter().unzip();
    (keys.into(), numbers.into())
}

/// An item that is not a JSON object becomes an unready endpoint.
fn read_endpoint<T: WireText>(wire: &Loose<Endpoint<T>>) -> EndpointRecord {
    let endpoint = wire.get();
    let zone = endpoint.and_then(|e| e.zone.text());
    let node = endpoint.and_then(|e| e.node_name.text());
    let pod = endpoint.and_then(|e| e.target_ref.get()?.name.text());
    EndpointRecord {
        address: Address::of(endpoint.and_then(Endpoint::address).unwrap_or_default()),
        zone: NameHash::of_present(zone),
        node: NameHash::of_present(node),
        pod: pod.map(PodId::of),
        hints: HintSet::of(endpoint.into_iter().flat_map(Endpoint::zone_hints)),
        readiness: endpoint.map_or(Readiness::Unready, Readiness::of),
        terminating: endpoint.is_some_and(Endpoint::is_terminating),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(json: &str) -> SliceRecord {
        SliceRecord::read::<Box<str>>(&serde_json::from_str(json).unwrap())
    }

    #[test]
    fn ready_is_true_when_absent() {
        let slice = read(
            r#"{"endpoints":[{"addresses":["10.0.0.1"]},{"addresses":["10.0.0.2"],"conditions":{"ready":false}}]}"#,
        );
        assert_eq!(
            slice
                .endpoints
                .iter()
                .map(EndpointRecord::is_ready)
                .collect::<Vec<_>>(),
            [true, false]
        );
    }

    #[test]
    fn an_empty_zone_and_node_name_give_an_unknown_location() {
        let slice = read(r#"{"endpoints":[{"addresses":["10.0.0.1"],"zone":"","nodeName":""}]}"#);
        assert_eq!(
            (slice.endpoints[0].zone, slice.endpoints[0].node),
            (None, None)
        );
    }

    #[test]
    fn ports_without_a_number_are_not_usable() {
        assert!(read(r#"{"ports":null}"#).ports.is_empty());
        assert!(
            read(r#"{"ports":[{"name":"http","port":null}]}"#)
                .ports
                .is_empty()
        );
        assert_eq!(
            read(r#"{"ports":[{"name":"http","port":80}]}"#).ports[0].name,
            "http".into()
        );
    }

    #[test]
    fn addresses_are_read_as_numbers_and_shown_as_addresses() {
        assert_eq!(Address::of("10.0.0.1").to_string(), "10.0.0.1");
        assert_eq!(Address::of("FD00::1"), Address::of("fd00:0::1"));
        assert_ne!(Address::of("a.example"), Address::of("b.example"));
    }
}
