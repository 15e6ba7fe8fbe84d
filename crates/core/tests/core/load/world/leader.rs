//! Gives the loop's driver its clock and its samples, and stores what it returns.

use std::time::Duration;

use jiff::Timestamp;
use zonewise_load::{Driven, Driver, NamespaceLoad, ZoneWatch};

use super::{TICK, World};

pub(super) const WINDOW: Duration = Duration::from_mins(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reading {
    Window,
    Glance,
}

impl World {
    /// Does what has become due during a tick. The leader's own ticks are shorter, and all see the world as it is now.
    pub(super) fn lead(&mut self, ends_window: bool, zones: &ZoneWatch) -> Option<Reading> {
        let cluster = self.cache.cluster();
        let mut reading = None;
        let mut time = self.now - TICK;
        while time < self.now {
            time += Driver::tick(WINDOW);
            let service = Driven {
                name: &self.name,
                tracker: &mut self.tracker,
                is_active: true,
            };
            if self.driver.due([service], &cluster, time).is_some() && !ends_window {
                reading = Some(Reading::Glance);
                self.read(Reading::Glance, zones, time);
            }
        }
        if ends_window {
            reading = Some(Reading::Window);
            self.read(Reading::Window, zones, self.now);
        }
        reading
    }

    /// Shows new samples to the driver, and stores the weights that it returns.
    pub(super) fn read(&mut self, reading: Reading, zones: &ZoneWatch, time: Timestamp) {
        let samples = self.samples();
        let (cluster, settings) = (self.cache.cluster(), self.settings.clone());
        let load = NamespaceLoad::new(&cluster, &settings, &samples);
        let load = load.avoiding(zones).on(self.platform);
        let service = Driven {
            name: &self.name,
            tracker: &mut self.tracker,
            is_active: true,
        };
        match reading {
            Reading::Window => {
                let mut observations = self.driver.end_window([service], &load, WINDOW, time);
                let observation = observations.remove(0);
                self.tracker.publish(&self.cpu, &self.name);
                for (_, weights) in &observation.writes {
                    self.store(weights);
                }
                self.last = Some(observation);
            }
            Reading::Glance => {
                let glances = self.driver.glance([service], &load, WINDOW, time);
                if !glances.is_empty() {
                    self.tracker.publish(&self.cpu, &self.name);
                }
                for (_, weights) in glances.into_iter().filter_map(|it| it.change) {
                    self.store(&weights);
                }
            }
        }
    }
}
