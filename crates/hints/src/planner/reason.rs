//! Why a decision is not `Hints`. Each reason has a machine-readable name, a cause and usually a remedy.
//!
//! A counted node is a node that zonewise includes when it measures zone capacity.

mod name;
mod obstacle;
mod overload;
mod shortfall;
mod skip;
mod wording;

use std::fmt;
use std::sync::Arc;

use strum::{IntoStaticStr, VariantNames};

pub use self::name::ReasonName;
pub use self::overload::{Overload, percent};
pub use self::skip::Skip;
use super::allocation::{Shortfall, Threshold};
use super::capacity::InsufficientNode;
use super::regions::{RegionLimit, RegionLoad};
use super::zoneless::Zoneless;
use crate::words::MAX_LISTED;

/// Why zonewise does not hint a slice.
#[derive(Debug, Clone, PartialEq, Eq, IntoStaticStr, VariantNames)]
pub enum Reason {
    /// A counted node lacks zone or CPU, or no node counts at all.
    InsufficientNodeInfo {
        /// The first few nodes, sorted by name.
        first: Box<[InsufficientNode]>,
        /// The number of further nodes.
        more: usize,
    },
    /// All counted nodes are in one zone.
    NodesReadyInOneZoneOnly {
        /// The zone's name.
        zone: Arc<str>,
        /// The number of counted nodes.
        nodes: u32,
    },
    /// `InsufficientNumberOfEndpoints` or `MinAllocationExceedsOverloadThreshold`.
    Shortfall(Shortfall),
    /// One of several regions has no plan. Reports use the inner reason's name.
    InRegion {
        /// The value of the region label.
        region: Arc<str>,
        /// Why the region has no plan.
        reason: Box<Self>,
    },
    /// Keeping traffic in its region would load one region far above the others.
    RegionOverloaded {
        /// The first such region.
        load: RegionLoad,
        /// The affected port, if ports have different endpoints.
        port: Option<Box<str>>,
        /// `--region-overload`.
        limit: RegionLimit,
    },
    /// With PreferZone, a zone would appear in no hint and would therefore use the endpoints of other regions.
    ZoneWithoutEndpoints {
        /// The first such zone.
        zone: Arc<str>,
        /// The affected port, if ports have different endpoints.
        port: Option<Box<str>>,
    },
    /// The Service says `topology-mode: Auto`, but its hints can't name every zone with capacity.
    ZoneNotNamed {
        /// The first such zone.
        zone: Arc<str>,
        /// The affected port, if ports have different endpoints.
        port: Option<Box<str>>,
    },
    /// Ready endpoints without a known zone.
    NoZoneSpecified(Zoneless),
    /// The plan for all endpoints leaves a zone below its minimum on one port.
    PortBelowMinimum {
        /// The port's name; empty for an unnamed port.
        port: Box<str>,
        /// The zone's name.
        zone: Arc<str>,
        /// Endpoints of the port that serve the zone.
        hinted: u32,
        /// The zone's minimum.
        minimum: u32,
    },
    /// The slices have too many different sets of ports to check them all.
    TooManyPorts,
    /// An address is ready in one slice and not ready in another. If kube-proxy dropped the address, the other
    /// endpoints would exceed the load ceiling.
    DuplicatesDisagree {
        /// The duplicate address.
        address: Box<str>,
        /// True if the duplicates disagree on their region rather than on readiness.
        across_regions: bool,
    },
    /// Given the current hints of the Service's other slices, any hints for this slice would exceed the load ceiling.
    SiblingsOutOfStep {
        /// How many other slices there are.
        siblings: usize,
    },
    /// The annotation says `Disabled`.
    OptedOut,
    /// The Service has not opted in.
    NotOptedIn,
    /// The Service inherits Overlap from its Namespace or the default mode, and that skips it.
    Skipped(Skip),
    /// The annotation names a heuristic that zonewise does not implement.
    OtherHeuristic {
        /// The annotation's value.
        value: Box<str>,
    },
    /// `trafficDistribution: PreferSameZone`, and nothing opts the Service in.
    LeftToKubernetes,
    /// `trafficDistribution: PreferSameNode`.
    PreferSameNode,
    /// kube-proxy uses only endpoints on its own node.
    InternalTrafficPolicyLocal,
    /// The Service has no cluster IP (headless or ExternalName), so traffic bypasses kube-proxy.
    Headless,
    /// The label `service.kubernetes.io/service-proxy-name` hands the Service to another proxy.
    OtherServiceProxy,
    /// The address type is FQDN or unknown.
    UnsupportedAddressType,
    /// The slice names no Service, or one that is not in the cache.
    UnknownService {
        /// Whether the slice has a label with a Service's name.
        has_label: bool,
    },
    /// The slices of `default/kubernetes` and of zonewise itself.
    ReservedService,
    /// `--ignored-slice-managers` names the manager of the slice.
    IgnoredManager {
        /// The value of `endpointslice.kubernetes.io/managed-by`.
        manager: Box<str>,
    },
    /// The mode is `Off`, by flag or by Namespace annotation.
    ModeOff,
    /// An annotation that applies to the Service is invalid.
    InvalidAnnotation {
        /// `Service` or `Namespace`.
        kind: &'static str,
        /// The object's name.
        name: Box<str>,
        /// The annotation's key.
        key: &'static str,
        /// The annotation's value.
        value: Box<str>,
        /// The error, as a lowercase clause.
        problem: Box<str>,
    },
    /// There are more zones than a hint can name, and Auto has no plan. Or the cluster has more than [`MAX_ZONES`](super::capacity::MAX_ZONES).
    TooManyZones {
        /// Zones with weight, or all zones if they exceed [`MAX_ZONES`](super::capacity::MAX_ZONES).
        zones: usize,
    },
    /// Hints would not keep more traffic in its zone.
    NoBetterThanNone {
        /// Set if no ready endpoint has a known zone.
        zoneless: Option<Box<Zoneless>>,
    },
    /// No plan of heuristic Overlap keeps every endpoint under the ceiling.
    NoOverlap {
        /// Ready endpoints.
        endpoints: u32,
        /// The overload threshold.
        threshold: Threshold,
    },
    /// Hinting every endpoint for its own zone would overload an endpoint.
    OwnZonesOverloaded {
        /// How far above the average the busiest endpoint would be loaded.
        worst_overload: Overload,
        /// The overload threshold.
        threshold: Threshold,
    },
    /// The plan for all endpoints overloads an endpoint on one port.
    PortOverloaded {
        /// The port's name; empty for an unnamed port.
        port: Box<str>,
        /// The overload of the port's busiest endpoint.
        worst_overload: Overload,
        /// The overload threshold.
        threshold: Threshold,
    },
    /// No zone in `zonewise.dev/zone-weights` has a counted node.
    WeighedZonesWithoutCapacity,
    /// The caches have not synced yet.
    NotSynced,
    /// The Service or one of its slices is malformed.
    UnreadableObject {
        /// `Service` or `EndpointSlice`.
        kind: &'static str,
        /// The object's name.
        name: Box<str>,
        /// The first field of an unexpected type, or with more items than the API allows.
        field: &'static str,
    },
}

impl Reason {
    /// Builds [`Reason::InsufficientNodeInfo`] from nodes that are sorted by name.
    pub fn insufficient_node_info(nodes: &[InsufficientNode]) -> Self {
        let named = nodes.len().min(MAX_LISTED);
        Self::InsufficientNodeInfo {
            first: nodes[..named].into(),
            more: nodes.len() - named,
        }
    }

    /// Attributes the reason to a region. A region's plan covers only its local traffic, but the message describes all
    /// traffic. So this rescales the overload and restores the `configured` threshold.
    pub(crate) fn in_region(mut self, load: &RegionLoad, configured: Threshold) -> Self {
        match &mut self {
            Self::Shortfall(shortfall) => shortfall.threshold = configured,
            Self::OwnZonesOverloaded {
                worst_overload,
                threshold,
            }
            | Self::PortOverloaded {
                worst_overload,
                threshold,
                ..
            } => {
                let local_share = match load.average() {
                    Some(average) => load.local_average() / average,
                    None => 1.0,
                };
                *worst_overload = worst_overload.scaled(local_share);
                *threshold = configured;
            }
            _ => {}
        }
        Self::InRegion {
            region: load.name.clone(),
            reason: Box::new(self),
        }
    }

    /// The name used in JSON, metrics and logs.
    pub fn as_str(&self) -> &'static str {
        self.name().as_str()
    }

    /// All possible values of [`Self::as_str`].
    pub fn names() -> impl Iterator<Item = &'static str> {
        ReasonName::of_decisions().map(ReasonName::as_str)
    }

    /// Describes the problem, with its numbers, as a sentence.
    pub fn cause(&self) -> String {
        self.explanation().cause + "."
    }

    /// What to do, or why nothing needs doing. It has no final period.
    pub fn remedy(&self) -> Option<String> {
        self.explanation().remedy
    }

    /// The cause, followed by the remedy.
    pub fn message(&self) -> String {
        self.explanation().message()
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message())
    }
}

impl std::error::Error for Reason {}

#[cfg(test)]
mod tests;
