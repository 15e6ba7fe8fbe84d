//! What the leader says about the Service under the safety net.

use std::sync::Arc;

use zonewise_hints::decide::Snapshot;
use zonewise_load::{Borrowing, Health, NetInstallation, Sighting};
use zonewise_report::{Depth, NetState, Observer, Reporter, Survey};

use super::leader::WINDOW;
use super::{NAME, World};

impl World {
    /// What the reports say about a false statement of several threads.
    pub fn pinned_pods(&self) -> Option<String> {
        let pods = self.cpu.of_service(&self.name).pinned_pods?;
        Some(pods.message())
    }

    pub fn flapping_zone(&self) -> Option<Arc<str>> {
        self.cpu.of_service(&self.name).flapping_zone
    }

    pub fn is_called_watching(&self) -> bool {
        let cluster = self.cache.cluster();
        let reporter = Reporter {
            cpu: &self.cpu,
            ..Reporter::new(&cluster, &self.settings, Depth::Decisions)
        };
        let installation = NetInstallation {
            mode: None,
            health: Health::Running,
        };
        let survey = Survey {
            observer: Observer::Command(installation),
            ..reporter.into()
        };
        let rows = survey.rows(NAME, Depth::Decisions);
        rows[0].safety_net.as_ref().unwrap().state == NetState::Watching
    }

    /// Lets the leader look at the slice. Returns the borrowing if that begins a rescue.
    pub fn new_rescue(&mut self) -> Option<Borrowing> {
        let cluster = self.cache.cluster();
        let seen = Sighting::of(&cluster, &self.settings, &self.cpu, NAME, self.now);
        if !self.rescues.observe(&self.name, seen, WINDOW)?.is_start {
            return None;
        }
        let snapshot = Snapshot::take(&cluster, Some(NAME));
        Borrowing::of(&snapshot, NAME, &self.settings, &self.cpu.net_reading(NAME))
    }
}
