//! The rules by which hints don't suit a Service, whatever its load is. `recommend` refuses such a
//! Service, and an inherited Overlap skips it.
//!
//! The webhook applies them without signs, so it finds what Services and Namespaces show. The
//! leader and the commands also know the routes and the pods.

use super::signs::ServiceSigns;
use crate::cluster::split;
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
}

/// A service mesh whose proxies ignore hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mesh {
    Istio,
    Kuma,
    Consul,
}

impl Suitability<'_> {
    /// Like [`Self::skip`], without signs.
    pub fn skip_by_cache(cluster: &Cluster, name: &str, state: &ServiceState) -> Option<Skip> {
        let suitability = Suitability {
            cluster,
            name,
            state,
            signs: &ServiceSigns::default(),
        };
        suitability.skip()
    }

    /// The first rule that speaks against hints. Facts come before the guesses that the Service's
    /// owner can overrule.
    pub fn skip(&self) -> Option<Skip> {
        let bypass = self.bypass();
        let policies = self.state.service.as_ref().map(|it| it.policies);
        if self.mesh().is_some() {
            Some(Skip::Mesh)
        } else if self.has(PodSign::Accelerator) {
            Some(Skip::Accelerator)
        } else if bypass.as_ref().is_some_and(|it| !it.is_guess()) {
            Some(Skip::Bypass)
        } else if policies.is_some_and(|it| it.sticky) {
            Some(Skip::SessionAffinity)
        } else if self.state.stays_open() {
            Some(Skip::OpenConnections)
        } else if matches!(bypass, Some(Bypass::Route(_))) {
            Some(Skip::RouteBackend)
        } else if matches!(bypass, Some(Bypass::MetricsPorts | Bypass::HeadlessTwin(_))) {
            Some(Skip::DirectClients)
        } else if self.claims_device() {
            Some(Skip::ResourceClaim)
        } else {
            other_owner(self.name, self.state)
        }
    }

    /// Why traffic may not follow hints. A sign in the cache comes before one in a route.
    pub fn bypass(&self) -> Option<Bypass> {
        let cached = self.cluster.bypass(self.name);
        let sign = cached.or_else(|| self.signs.bypass.clone())?;
        if self.state.facts.follows_hints && sign.is_guess() {
            return None;
        }
        Some(sign)
    }

    pub fn mesh(&self) -> Option<Mesh> {
        if self.is_in_istio_mesh() {
            Some(Mesh::Istio)
        } else if self.has(PodSign::KumaSidecar) {
            Some(Mesh::Kuma)
        } else if self.has(PodSign::ConsulProxy) {
            Some(Mesh::Consul)
        } else {
            None
        }
    }

    /// Whether the pods claim a device, unless the owner has said that it does not limit them.
    pub fn claims_device(&self) -> bool {
        self.has(PodSign::ResourceClaim) && !self.state.facts.follows_hints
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
