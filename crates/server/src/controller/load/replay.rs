//! Runs the loop on a clock and on samples that the caller makes up, for the demo.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use zonewise_hints::cluster::facts::data_plane::Platform;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::settings::Settings;
use zonewise_load::{Sighting, ZoneWatch};

use super::history::{NamespaceHistory, NamespaceRead};
use super::store::LoadStore;

/// Follows one Service, and writes its timeline.
pub struct Replay {
    service: Arc<str>,
    history: NamespaceHistory,
    loads: Arc<LoadStore>,
}

impl Replay {
    pub const WINDOW: Duration = Duration::from_mins(1);

    pub(crate) fn new(service: &str, loads: Arc<LoadStore>) -> Self {
        Self {
            service: service.into(),
            history: NamespaceHistory::default(),
            loads,
        }
    }

    /// Ends a window at `now`. The caller must store the weights that it returns.
    pub fn observe(
        &mut self,
        cluster: &Cluster,
        samples: &Samples,
        now: Timestamp,
    ) -> Option<StoredWeights> {
        let read = NamespaceRead {
            cluster,
            settings: &Settings::default(),
            samples,
            zones: &ZoneWatch::default(),
            platform: Platform::default(),
            loads: &self.loads,
            now,
            window: Self::WINDOW,
        };
        let seen = Sighting::of(cluster, read.settings, &self.loads.cpu, &self.service, now);
        if let Some(change) = self.loads.observe_rescue(&self.service, seen) {
            self.loads.add_rescue(&self.service, change);
        }
        let services = std::slice::from_ref(&self.service);
        let proposal = self.history.observe(services, &read).pop()?.proposal?;
        if let Some(change) = proposal.change {
            self.loads.add_change(&self.service, change);
        }
        Some(proposal.weights)
    }
}
