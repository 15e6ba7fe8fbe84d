//! Whether hints suit a Service, whatever its load is. An inherited Overlap skips a Service for its
//! first objection, `recommend` refuses it for that, and the reports' caveats word all of them.
//!
//! The webhook knows neither signs nor the data plane, so it finds what Services and Namespaces
//! show. The leader and the commands also know the routes, the pods and the data plane.

use std::collections::BTreeSet;

use super::data_plane::{DataPlane, IgnoringNodes, Platform};
use super::signs::ServiceSigns;
use crate::cluster::metadata::annotations::{Annotations, TopologyMode};
use crate::cluster::records::slice::{Manager, SliceRecord};
use crate::cluster::split;
use crate::cluster::store::routed::routed_endpoints;
use crate::cluster::store::{Bypass, Cluster, ServiceState};
use crate::cluster::usage::pod_signs::{DATA_PLANE_MODE, PodSign};
use crate::planner::reason::Skip;

/// One Service, with what is known about it.
#[derive(Clone, Copy)]
pub struct Suitability<'a> {
    pub cluster: &'a Cluster,
    /// `namespace/name`.
    pub name: &'a str,
    pub state: &'a ServiceState,
    pub signs: &'a ServiceSigns,
    pub data_plane: DataPlane,
    pub platform: Platform,
}

/// What speaks against hints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Objection {
    Mesh(Mesh),
    Accelerator,
    Bypass(Bypass),
    SessionAffinity,
    /// No endpoint is a pod, so neither a safe start nor the load loop protects them.
    Machines,
    /// Without hints, some pods work while others are idle.
    Standby,
    OpenConnections,
    ResourceClaim,
    /// Whatever manages the Service would revert a change.
    Owner(Skip),
    /// These nodes ignore all hints.
    IgnoredHints(IgnoringNodes),
    /// The data plane needs a setting on the Service itself.
    UnseenOptIn,
    /// The data plane is known to reset connections when hints change. It has the remedy.
    Resets(&'static str),
    /// The data plane refuses the clients of a zone without pods, which no hint names.
    RefusedZone,
    MostlyWindows,
    /// A pod has stayed full under equal hints, and the leader has stored that.
    FullPod,
    /// Nothing shows that it speaks HTTP/1.1.
    UnknownProtocol,
}

/// A service mesh whose proxies ignore hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mesh {
    Istio,
    Kuma,
    Consul,
    Cilium,
}

impl Objection {
    /// `None` for a mere doubt, which only the reports name.
    pub fn skip(&self) -> Option<Skip> {
        Some(match self {
            Self::Bypass(Bypass::Twin(_)) | Self::IgnoredHints(IgnoringNodes::Unknown) => {
                return None;
            }
            Self::Mesh(_) => Skip::Mesh,
            Self::Accelerator => Skip::Accelerator,
            Self::Bypass(Bypass::Route(_)) => Skip::RouteBackend,
            Self::Bypass(Bypass::MetricsPorts | Bypass::HeadlessTwin(_)) => Skip::DirectClients,
            Self::Bypass(_) => Skip::Bypass,
            Self::SessionAffinity => Skip::SessionAffinity,
            Self::Machines => Skip::Machines,
            Self::Standby => Skip::Standby,
            Self::OpenConnections => Skip::OpenConnections,
            Self::ResourceClaim => Skip::ResourceClaim,
            Self::Owner(skip) => *skip,
            Self::FullPod => Skip::FullPod,
            Self::UnknownProtocol => Skip::UnknownProtocol,
            Self::IgnoredHints(_)
            | Self::UnseenOptIn
            | Self::Resets(_)
            | Self::RefusedZone
            | Self::MostlyWindows => Skip::DataPlane,
        })
    }
}

impl Suitability<'_> {
    /// Like [`Self::skip`], by the cache alone.
    pub fn skip_by_cache(cluster: &Cluster, name: &str, state: &ServiceState) -> Option<Skip> {
        let suitability = Suitability {
            cluster,
            name,
            state,
            signs: &ServiceSigns::default(),
            data_plane: DataPlane::default(),
            platform: Platform::default(),
        };
        suitability.skip()
    }

    /// Why an inherited Overlap skips the Service.
    pub fn skip(&self) -> Option<Skip> {
        self.objections().iter().find_map(Objection::skip)
    }

    /// All that speaks against hints. Facts about the Service come first, then the guesses that its
    /// owner can overrule, and then what holds for the whole cluster. A missing sign comes last,
    /// because to add one helps only if nothing else is in the way.
    pub fn objections(&self) -> Vec<Objection> {
        let facts = &self.state.facts;
        let mut all = Vec::from_iter(self.mesh().map(Objection::Mesh));
        if self.has(PodSign::Accelerator) {
            all.push(Objection::Accelerator);
        }
        // A sign in the cache comes before one in a route.
        let cached = self.cluster.bypass(self.name);
        let mut bypass = cached.or_else(|| self.signs.bypass.clone());
        all.extend(bypass.take_if(|it| !it.is_guess()).map(Objection::Bypass));
        if self
            .state
            .service
            .as_ref()
            .is_some_and(|it| it.policies.sticky)
        {
            all.push(Objection::SessionAffinity);
        }
        if self.has_only_machines() {
            all.push(Objection::Machines);
        }
        if self.state.skip() == Some(Skip::FullPod) && !self.asks_for_hints() {
            all.push(Objection::FullPod);
        }

        if !facts.follows_hints {
            if self.state.stays_open() {
                all.push(Objection::OpenConnections);
            }
            all.extend(bypass.map(Objection::Bypass));
            if self.has(PodSign::ResourceClaim) {
                all.push(Objection::ResourceClaim);
            }
        }
        if self.has(PodSign::Standby) && self.was_never_hinted() {
            all.push(Objection::Standby);
        }
        all.extend(other_owner(self.name, self.state).map(Objection::Owner));

        if self.data_plane.ignoring != IgnoringNodes::None {
            all.push(Objection::IgnoredHints(self.data_plane.ignoring));
        }
        if !self.data_plane.requirement.is_met(self.state) {
            all.push(Objection::UnseenOptIn);
        }
        if self.is_mostly_windows() {
            all.push(Objection::MostlyWindows);
        }
        if self.platform.refuses_unnamed_zones && self.lacks_a_zone() {
            all.push(Objection::RefusedZone);
        }
        all.extend(self.platform.resets(self.state).map(Objection::Resets));
        if self.has_unknown_protocol() {
            all.push(Objection::UnknownProtocol);
        }
        all
    }

    fn has_unknown_protocol(&self) -> bool {
        let namespace = || self.cluster.namespace(split(self.name).0);
        self.signs.probes.leave_protocol_unknown(self.state)
            && !self.asks_for_hints()
            && !self.state.facts.follows_hints
            && !self.state.stays_open()
            && !namespace().is_some_and(|it| it.annotations.follows_hints == Some(Ok(true)))
    }

    /// Whether a setting of the Service itself shows that its owner has chosen hints.
    fn asks_for_hints(&self) -> bool {
        let has_opt_in = |own: &Annotations| {
            own.heuristic.is_some()
                || matches!(own.topology_mode, Some((_, TopologyMode::Heuristic(_))))
        };
        self.state.facts.has_distribution || self.state.annotations().is_some_and(has_opt_in)
    }

    fn mesh(&self) -> Option<Mesh> {
        if self.is_in_istio_mesh() {
            Some(Mesh::Istio)
        } else if self.has(PodSign::KumaSidecar) {
            Some(Mesh::Kuma)
        } else if self.has(PodSign::ConsulProxy) {
            Some(Mesh::Consul)
        } else if self.state.facts.asks_for_envoy
            || (self.signs.has_mesh_route && self.platform.has_cilium_mesh)
        {
            Some(Mesh::Cilium)
        } else {
            None
        }
    }

    /// By the pods' sidecars, or by the labels that enable injection or ambient mode.
    /// `istio-injection` overrides `istio.io/rev`.
    fn is_in_istio_mesh(&self) -> bool {
        const INJECTION: &str = "istio-injection";
        if self.has(PodSign::IstioSidecar) || self.has(PodSign::Ambient) {
            return true;
        }
        let Some(labels) = self.cluster.namespace_labels(split(self.name).0) else {
            return false;
        };
        let has_value = |key, value: &str| labels.has(key, Some(&[value.to_owned()]));
        has_value(INJECTION, "enabled")
            || (has_value(DATA_PLANE_MODE, "ambient") && !self.has(PodSign::NotAmbient))
            || (labels.has("istio.io/rev", None) && !labels.has(INJECTION, None))
    }

    /// Kubernetes' controller lists only pods. A shortened slice in a file may name just their nodes.
    fn has_only_machines(&self) -> bool {
        let lists_machines = |slice: &SliceRecord| {
            let is_foreign = slice.manager.is_foreign();
            let mut endpoints = slice.endpoints.iter();
            slice.manager != Manager::EndpointSliceController
                && endpoints.all(|it| it.pod.is_none() && (is_foreign || it.node.is_none()))
        };
        let slices = self.state.slices.iter();
        let mut slices = slices.filter(|it| !it.endpoints.is_empty()).peekable();
        slices.peek().is_some() && slices.all(|it| lists_machines(it))
    }

    /// Hints can explain an idle pod, also for a while after a write has missed the webhook.
    fn was_never_hinted(&self) -> bool {
        let stored = self.state.stored_weights();
        stored.is_none_or(|it| it.skip().is_some())
            && !self.state.slices.iter().any(|it| it.has_zone_hints())
    }

    /// Whether Windows nodes, which ignore hints, have as much capacity as all others.
    fn is_mostly_windows(&self) -> bool {
        let capacity = self.cluster.capacity();
        // Callers show where the clients run. Without usable zones, hints are no question.
        capacity.facts.windows_weight >= capacity.weights.iter().sum()
            && !matches!(self.state.callers(), Some(Ok(_)))
            && capacity.capacity.obstacle_by_load().is_none()
    }

    /// Clients can also run in a zone whose nodes don't count toward the capacity.
    fn lacks_a_zone(&self) -> bool {
        let ready = routed_endpoints(self.state).filter(|it| it.is_ready());
        let zones = ready.filter_map(|it| it.zone.or_else(|| self.cluster.zone_of_node(it.node?)));
        let zones: BTreeSet<_> = zones.collect();
        !self
            .cluster
            .node_zones()
            .iter()
            .all(|it| zones.contains(it))
    }

    fn has(&self, sign: PodSign) -> bool {
        self.signs.pods.contains(&sign)
    }
}

/// Who else manages the Service `namespace/name`, and would revert a change. An owner that has left
/// `follows-hints` in place would probably leave a change too.
pub fn other_owner(name: &str, state: &ServiceState) -> Option<Skip> {
    if state.facts.follows_hints {
        None
    } else if split(name).0 == "kube-system" {
        Some(Skip::KubeSystem)
    } else if state.facts.has_owner {
        Some(Skip::Owned)
    } else {
        None
    }
}
