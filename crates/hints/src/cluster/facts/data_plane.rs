//! Which hints a cluster's data plane follows. It is an input of the picks and of reports.
//!
//! A data plane reads Kubernetes' settings on the Service itself, but not `zonewise.dev/heuristic`, the Namespace or
//! zonewise's flags.

use serde::Deserialize;

use crate::cluster::metadata::annotations::TopologyMode;
use crate::cluster::records::service::{ServiceRecord, TrafficDistribution};
use crate::cluster::store::ServiceState;

/// The default follows every hint, as a current kube-proxy does.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DataPlane {
    /// The nodes that ignore the hints of every Service.
    pub ignoring: IgnoringNodes,
    /// What the other nodes need on a Service.
    pub requirement: Requirement,
    /// Whether a node drops external traffic if its pods are hinted only for other zones.
    pub drops_lent_pods: bool,
}

/// What the cache does not show about a cluster. The default knows nothing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Platform {
    /// The `trafficDistribution` that keeps traffic in zone. `None` if Kubernetes is too old.
    pub field: Option<&'static str>,
    /// Whether the data plane refuses connections from a zone that no hint names.
    pub refuses_unnamed_zones: bool,
    /// Which open connections the data plane breaks when hints change.
    pub broken_connections: BrokenConnections,
    /// How to end that, as a lowercase clause. `None` unless the data plane is known to break them.
    pub remedy_for_resets: Option<&'static str>,
    /// Whether Cilium's Envoy serves the routes whose parent is a Service.
    pub has_cilium_mesh: bool,
    /// Whether the objects come from files, which changes the remedy for missing data.
    pub is_from_files: bool,
}

impl Platform {
    /// The remedy, if new hints are known to reset open connections to this Service.
    pub fn resets(self, state: &ServiceState) -> Option<&'static str> {
        if !self.broken_connections.affect(state) {
            return None;
        }
        self.remedy_for_resets
    }
}

/// The open TCP connections that a data plane breaks if their pod stops serving their zone.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum BrokenConnections {
    /// None is known to break.
    #[default]
    None,
    /// Those that come through a node port.
    AtNodePorts,
    /// Any of them. A data plane that can't be read counts as such.
    All,
}

impl BrokenConnections {
    /// Whether new hints could make the data plane break open connections to this Service.
    pub fn affect(self, state: &ServiceState) -> bool {
        match self {
            Self::None => false,
            Self::AtNodePorts => state.facts.has_node_port,
            Self::All => true,
        }
    }
}

/// The nodes whose data plane ignores all hints. The names are those of the status API.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, strum::Display)]
pub enum IgnoringNodes {
    /// None is known to.
    #[default]
    None,
    /// The objects that would show it could not be read.
    Unknown,
    /// The nodes may have different settings.
    Some,
    /// No hint has an effect.
    All,
}

/// What a data plane needs on a Service to follow its hints. The names are those of the status API.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, strum::Display)]
pub enum Requirement {
    /// It follows the hints of any Service.
    #[default]
    None,
    /// A `topology-mode` other than `Disabled`.
    Annotation,
    /// That annotation, or `trafficDistribution: PreferClose`.
    AnnotationOrPreferClose,
    /// That annotation, `PreferClose`, or its newer name `PreferSameZone`.
    AnnotationOrSameZone,
    /// `topology-mode: Auto`.
    Auto,
}

impl Requirement {
    /// Whether the data plane follows the hints of this Service. It is true if the Service does not exist.
    pub fn is_met(self, state: &ServiceState) -> bool {
        let service = state.service.as_deref();
        service.is_none_or(|it| self.for_annotations(state).accepts_annotations(it))
    }

    /// What the annotations must still meet, given the Service's `trafficDistribution`. No advice changes that field.
    #[must_use]
    pub fn for_annotations(self, state: &ServiceState) -> Self {
        let field = state
            .service
            .as_ref()
            .and_then(|it| it.traffic_distribution);
        match self {
            Self::AnnotationOrPreferClose if state.facts.says_prefer_close => Self::None,
            Self::AnnotationOrSameZone if field == Some(TrafficDistribution::SameZone) => {
                Self::None
            }
            _ => self,
        }
    }

    /// Whether the annotations of `service` are enough.
    pub fn accepts_annotations(self, service: &ServiceRecord) -> bool {
        match (self, &service.annotations.topology_mode) {
            (Self::Auto, _) => service.annotations.says_auto(),
            (Self::None, _) | (_, Some((_, TopologyMode::Heuristic(_)))) => true,
            (_, Some((_, TopologyMode::Other(value)))) => !value.is_empty(),
            (_, Some((_, TopologyMode::Disabled)) | None) => false,
        }
    }
}
