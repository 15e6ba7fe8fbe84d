//! What the objects of a cluster suggest about its data plane.

use zonewise_hints::cluster::facts::data_plane::{
    BrokenConnections, DataPlane, IgnoringNodes, Requirement,
};

use crate::api::ApiError;
use crate::finding::Finding;

/// What the DaemonSets and their settings show.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Guess {
    /// It says nothing about single Services.
    pub finding: Finding,
    pub ignoring: IgnoringNodes,
    /// `None` if the data plane follows the hints of any Service.
    pub needs: Option<Needs>,
    /// Whether a node drops external traffic if its pods are hinted only for other zones.
    pub drops_lent_pods: bool,
    /// Whether a node refuses connections if no hint names its zone.
    pub refuses_unnamed_zones: bool,
    pub broken_connections: BrokenConnections,
    /// How to end those breaks. `None` unless the objects that were read show them.
    pub remedy_for_resets: Option<&'static str>,
    /// Whether Cilium's Envoy serves the routes whose parent is a Service.
    pub has_cilium_mesh: bool,
    /// Whether the finding is about another program than kube-proxy.
    pub is_replacement: bool,
    /// Whether kube-proxy has a DaemonSet.
    pub has_kube_proxy: bool,
    /// A failed read that could have changed the guess.
    pub unread: Option<ApiError>,
}

/// What a program needs on a Service to follow its hints.
pub struct Needs {
    pub program: String,
    pub requirement: Requirement,
}

impl Guess {
    /// A data plane that is not known to ignore any hint.
    pub(super) fn new(finding: Finding) -> Self {
        Self {
            finding,
            ..Self::default()
        }
    }

    /// A data plane that ignores all hints.
    pub(super) fn ignoring(finding: Finding) -> Self {
        Self {
            ignoring: IgnoringNodes::All,
            ..Self::new(finding)
        }
    }

    /// What a report needs of the guess.
    pub fn data_plane(&self) -> DataPlane {
        let requirement = self.needs.as_ref().map(|needs| needs.requirement);
        DataPlane {
            ignoring: self.ignoring,
            requirement: requirement.unwrap_or_default(),
            drops_lent_pods: self.drops_lent_pods,
        }
    }

    pub(super) fn with_unread(self, unread: Option<ApiError>) -> Self {
        Self { unread, ..self }
    }

    pub(super) fn needing(self, program: impl Into<String>, requirement: Requirement) -> Self {
        let needs = Needs {
            program: program.into(),
            requirement,
        };
        Self {
            needs: Some(needs),
            ..self
        }
    }
}
