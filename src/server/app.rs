//! State shared by the handlers of the webhook server and the admin server.

use std::sync::Arc;

use super::request::Bodies;
use crate::telemetry::{Metrics, Readiness};
use zonewise_core::cluster::store::Cluster;
use zonewise_core::settings::Settings;

/// What the handlers share.
#[derive(Debug, Clone)]
pub(crate) struct App {
    /// What is known.
    pub cluster: Arc<Cluster>,
    /// How to decide.
    pub settings: Arc<Settings>,
    /// Where to count.
    pub metrics: Metrics,
    /// Whether the process is ready.
    pub readiness: Readiness,
    /// Limits on bodies.
    pub bodies: Bodies,
}
