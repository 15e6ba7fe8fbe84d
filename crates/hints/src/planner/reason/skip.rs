//! Why an inherited Overlap skips a Service.

use serde::Serialize;
use strum::{EnumString, IntoStaticStr};

use crate::words::Explanation;

const IF_FOLLOWED: &str = "if hints can move its traffic, annotate the Service with \
                           recommend.zonewise.dev/follows-hints=true";
const ASK: &str = "zonewise recommend says what would help";

/// Why a Service gets no hints, although its Namespace or the default mode selects Overlap.
///
/// The slices store these names, in `zonewise.dev/tuning`. A replica that does not know a name
/// stores `Waiting` in its place, so that variant must stay the greatest.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, EnumString, IntoStaticStr,
)]
pub enum Skip {
    /// It is in `kube-system`.
    KubeSystem,
    /// It has an `ownerReference`.
    Owned,
    /// A port suggests gRPC, a database or a broker.
    OpenConnections,
    /// It has `sessionAffinity: ClientIP`.
    SessionAffinity,
    /// Its own settings send traffic past the hints, as `externalTrafficPolicy: Local` does.
    Bypass,
    /// It has only ports for metrics or administration, or a headless Service has its pods.
    DirectClients,
    /// An Ingress or another route names it.
    RouteBackend,
    /// Its pods are in a service mesh.
    Mesh,
    /// Its pods have a GPU or a similar device.
    Accelerator,
    /// Its pods claim a device of any kind.
    ResourceClaim,
    /// The data plane would ignore its hints, or break its connections.
    DataPlane,
    /// Hints would keep no more of its traffic in zone.
    NoGain,
    /// Other Services have used up the limit on rewrites.
    RewriteLimit,
    /// Its endpoints are not pods.
    Machines,
    /// Some of its pods work while others are idle.
    // Slices store this name, and reports show it.
    #[serde(rename = "IdlePods")]
    #[strum(serialize = "IdlePods")]
    Standby,
    /// Neither its ports nor the probes of its pods show HTTP/1.1.
    UnknownProtocol,
    /// A pod has stayed full under equal hints, beside pods with room.
    FullPod,
    /// The leader has not given it a place.
    Waiting,
}

impl Skip {
    /// The name on the slices and in JSON.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// The cause in a few words.
    pub fn brief(self) -> &'static str {
        match self {
            Self::KubeSystem => "in kube-system",
            Self::Owned => "a controller owns it",
            Self::OpenConnections => "open connections",
            Self::SessionAffinity => "session affinity",
            Self::Bypass => "its traffic bypasses hints",
            Self::DirectClients => "clients may pick pods themselves",
            Self::RouteBackend => "backend of an Ingress or a route",
            Self::Mesh => "in a service mesh",
            Self::Accelerator => "its pods have an accelerator",
            Self::ResourceClaim => "its pods claim a device",
            Self::DataPlane => "hints don't suit the data plane",
            Self::NoGain => "no gain",
            Self::RewriteLimit => "limit on rewrites",
            Self::Machines => "its endpoints are not pods",
            Self::Standby => "some pods are idle",
            Self::UnknownProtocol => "unknown protocol",
            Self::FullPod => "a pod stayed full",
            Self::Waiting => "not picked yet",
        }
    }

    pub(super) fn explanation(self) -> Explanation {
        let (cause, remedy) = match self {
            Self::KubeSystem => ("it is in kube-system", IF_FOLLOWED),
            Self::Owned => ("a controller owns it", IF_FOLLOWED),
            Self::OpenConnections => (
                "a port suggests connections that stay open, which hints can't move",
                IF_FOLLOWED,
            ),
            Self::SessionAffinity => (
                "new hints would move clients that rely on session affinity",
                ASK,
            ),
            Self::Bypass => (
                "a load balancer, Knative or a Local traffic policy sends traffic past its hints",
                ASK,
            ),
            Self::DirectClients => (
                "it has only ports for metrics or administration, or the pods of a headless \
                 Service, so clients may pick pods themselves",
                IF_FOLLOWED,
            ),
            Self::RouteBackend => (
                "it is the backend of an Ingress or a route, whose proxy may pick pods itself",
                IF_FOLLOWED,
            ),
            Self::Mesh => (
                "its pods are in a service mesh, whose proxies ignore hints",
                ASK,
            ),
            Self::Accelerator => (
                "its pods have an accelerator, and zonewise measures only their CPU",
                ASK,
            ),
            Self::ResourceClaim => (
                "its pods claim a device, and zonewise measures only their CPU",
                IF_FOLLOWED,
            ),
            Self::DataPlane => (
                "the data plane would ignore its hints or break its connections",
                ASK,
            ),
            Self::NoGain => ("hints would keep no more of its traffic in zone", ASK),
            Self::RewriteLimit => (
                "other Services have used up the limit on rewritten slices",
                "it gets a place once one is free, or once it would have saved twice as much as \
                 another for 30 windows",
            ),
            Self::Machines => (
                "its endpoints are not pods, so their load can't be measured",
                ASK,
            ),
            Self::Standby => (
                "some of its pods work while others are idle, so hints could leave a zone with \
                 only pods that do not listen",
                "if only an elected pod listens, leave it without hints; if clients keep their \
                 connections, limit the age of those",
            ),
            Self::UnknownProtocol => (
                "nothing that was read shows HTTP/1.1",
                "if it speaks HTTP/1.1, set appProtocol: http on its ports, or annotate it or its \
                 Namespace with recommend.zonewise.dev/follows-hints=true",
            ),
            Self::FullPod => (
                "a pod stayed full under equal hints, beside pods with room",
                "it tries again once half of its pods have been replaced; if clients keep their \
                 connections, limit the age of those",
            ),
            Self::Waiting => (
                "the leader has not picked it",
                "the leader picks a Service once it has a sample of its pods, if hints suit it and \
                 the limit on rewritten slices has room",
            ),
        };
        let cause = format!("The inherited Overlap skips this Service, because {cause}");
        Explanation::new(cause, remedy)
    }
}
