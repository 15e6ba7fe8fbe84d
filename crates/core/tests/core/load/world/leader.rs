//! Drives the tracker as the server's load loop does.

use std::time::Duration;

use zonewise_core::cluster::samples::Samples;
use zonewise_core::load::{NamespaceLoad, ZoneWatch};
use zonewise_core::settings::Settings;

use super::{NAME, World};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reading {
    Window,
    Glance,
}

impl World {
    /// Does what is due at the end of a tick.
    pub(super) fn lead(&mut self, ends_window: bool, zones: &ZoneWatch) -> Option<Reading> {
        let cluster = self.cache.cluster();
        let has_lost_pods = self.tracker.watch_pods(&cluster, NAME, self.now);
        let reading = if ends_window {
            Reading::Window
        } else if has_lost_pods || self.next_glance.is_some_and(|at| at <= self.now) {
            Reading::Glance
        } else {
            return None;
        };
        let samples = self.read(reading, zones);

        self.next_glance = None;
        if self.tracker.needs_glances() {
            let length = samples.usual_length().unwrap_or(Duration::from_secs(30));
            let interval = (length * 3 / 4).max(Duration::from_secs(10));
            // A glance waits for the end of a tick. Chance makes up for that, so that the average interval is right.
            let earlier = Duration::from_secs(self.dice.pick(&[0, 1, 2, 3, 4, 5]));
            self.next_glance = Some(self.now + interval - earlier);
        }
        Some(reading)
    }

    /// Shows new samples to the tracker, and stores the weights that it returns.
    pub(super) fn read(&mut self, reading: Reading, zones: &ZoneWatch) -> Samples {
        let samples = self.samples();
        let (cluster, settings) = (self.cache.cluster(), Settings::default());
        let load = NamespaceLoad::new(&cluster, &settings, &[], &samples).avoiding(zones);
        match reading {
            Reading::Window => {
                let observation = self.tracker.observe(&load, &NAME.into(), self.now);
                for (_, weights) in &observation.writes {
                    self.store(weights);
                }
                self.last = Some(observation);
            }
            Reading::Glance => {
                if let Some((_, weights)) = self.tracker.glance(&load, NAME, self.now) {
                    self.store(&weights);
                }
            }
        }
        samples
    }
}
