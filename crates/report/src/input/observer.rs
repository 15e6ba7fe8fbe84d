//! What a report knows of the load, and of the zonewise that would have to help. Only the state of
//! the safety net takes the installation into account. Decisions show what zonewise would do.

use std::sync::Arc;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use zonewise_hints::settings::Mode;
use zonewise_hints::words::Keyword;
use zonewise_load::{Hold, Measurement};

/// What a [`Reporter`](crate::Reporter) knows about the load of a Service.
#[derive(Debug, Clone, PartialEq)]
pub struct ServiceLoad {
    /// What the newest samples say.
    pub measurement: Measurement,
    /// Why weights that follow the load stay as they are.
    pub hold: Option<Hold>,
    /// Whether the samples were read once. Otherwise they are the newest window of the leader.
    pub is_one_sample: bool,
}

impl ServiceLoad {
    /// The zone whose load fell far below that of the others.
    pub(crate) fn failing_zone(&self) -> Option<&Arc<str>> {
        match &self.hold {
            Some(Hold::ZoneCollapsed { zone, .. }) => Some(zone),
            _ => None,
        }
    }
}

/// Why the weights stay.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct HoldReport {
    /// A name such as `ZoneCollapsed`.
    pub reason: Keyword,
    /// A lowercase clause.
    pub message: String,
}

/// What only a running replica knows about a Service.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ReplicaFacts {
    /// What the leader could not read in its last window.
    pub sample_problem: Option<SampleProblem>,
    /// When the replica saw the present rescue begin.
    pub borrowing_since: Option<Timestamp>,
    /// A command knows a part of this too.
    pub installation: NetInstallation,
}

/// Why samples can't show how many pods each zone needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
pub enum SampleProblem {
    /// The samples are missing or stale.
    NoMetrics,
    /// zonewise may not get pods.
    NoPermission,
    /// Reading pods fails otherwise.
    UnreadPods,
    /// The ports have different endpoints.
    UnevenPorts,
    /// Pods run in a zone without counted nodes.
    UncountedZone,
}

/// The default suits files and the preview.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct NetInstallation {
    /// The installed mode, if it can differ from that of the report's settings.
    pub mode: Option<Mode>,
    /// Whether zonewise can change hints.
    pub health: Health,
}

/// Whether an installation can change the hints of a Service.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Health {
    /// The report describes what would happen.
    #[default]
    Assumed,
    /// A replica runs, and no fault is known.
    Running,
    /// The installation can't be read.
    Unknown,
    /// No installation was found.
    NotInstalled,
    /// No replica is ready.
    NoReplica,
    /// The mutating webhook configuration does not exist.
    NoWebhook,
    /// The leader's writes to the Service's slices keep failing, or change nothing.
    RepairsFail,
    /// The leader's dry runs succeed without an answer from the webhook.
    WebhookUnreachable,
}
