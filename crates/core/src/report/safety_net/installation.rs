//! What a report knows of the zonewise that would have to help. Only the state of the safety net
//! takes this into account. Decisions show what zonewise would do if it ran.

use crate::settings::Mode;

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
