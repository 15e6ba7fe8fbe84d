//! What is known of the zonewise that would have to help a Service. Only the state of the safety
//! net takes the installation into account. Decisions show what zonewise would do.

use jiff::Timestamp;
use strum::IntoStaticStr;
use zonewise_hints::settings::Mode;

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
