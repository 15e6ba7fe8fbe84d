//! State shared by the handlers of the webhook server and the admin server.

use std::sync::Arc;

use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::settings::Settings;

use super::request::BodyLimits;
use crate::telemetry::{Metrics, Readiness};

#[derive(Debug, Clone)]
pub(crate) struct App {
    pub cluster: Arc<Cluster>,
    pub settings: Arc<Settings>,
    pub metrics: Metrics,
    pub readiness: Readiness,
    pub bodies: BodyLimits,
}
