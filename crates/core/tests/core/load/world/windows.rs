//! Plays a whole window or glance as one step, with pods that the test sets and samples that are neither late nor noisy.

use jiff::{SignedDuration, Timestamp};
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::settings::Settings;
use zonewise_load::{NamespaceLoad, Observation, ZoneWatch};

use super::super::MINUTE;
use super::{Container, NAME, Pod, Reading, Scrapes, World, float};

impl World {
    /// The pods differ from those of any other `number`.
    pub fn with_own_pods(pods: &str, number: usize) -> Self {
        let mut world = Self::new(pods);
        world.rename_pods(number);
        world
    }

    /// Replaces each pod by one with the same zone and hints.
    pub fn rename_pods(&mut self, number: usize) {
        for pod in &mut self.pods {
            pod.name = format!("{}-{number}", pod.name);
        }
        self.write_endpoints();
    }

    pub fn set_pods(&mut self, pods: &str) {
        self.splits.clear();
        self.pods.clear();
        for (number, zone) in pods.split(' ').enumerate() {
            let zone = zone.parse().unwrap();
            self.add_pod(Pod {
                name: format!("p{number}"),
                number,
                zone,
                hints: vec![zone],
                is_ready: true,
                ..Pod::default()
            });
        }
        self.write_endpoints();
    }

    /// Adds ready pods in the zones with the fewest, or removes any pods.
    pub fn scale_to(&mut self, replicas: usize) {
        while self.pods.len() > replicas {
            let index = self.dice.below(self.pods.len());
            self.remove_pod(index);
        }
        while self.pods.len() < replicas {
            let (zone, node) = self.schedule();
            self.start_pod(zone, node);
            self.pods.last_mut().unwrap().is_ready = true;
        }
        self.publish();
    }

    /// Returns how often the weights changed.
    pub fn play(&mut self, windows: usize, demand: &[f64]) -> usize {
        let zones = ZoneWatch::default();
        (0..windows).map(|_| self.window(demand, &zones)).sum()
    }

    pub fn window(&mut self, demand: &[f64], zones: &ZoneWatch) -> usize {
        self.step(MINUTE, Reading::Window, demand, zones)
    }

    /// Plays 15 s, and lets the leader glance if the Service needs that. Returns how often the weights changed.
    pub fn glance(&mut self, demand: &[f64]) -> usize {
        self.glance_beside(demand, &ZoneWatch::default())
    }

    pub fn glance_beside(&mut self, demand: &[f64], zones: &ZoneWatch) -> usize {
        self.step(MINUTE / 4, Reading::Glance, demand, zones)
    }

    /// Lets the leader look at the slice. Returns whether that calls for a glance.
    pub fn watch_pods(&mut self) -> bool {
        let cluster = self.cache.cluster();
        self.tracker.watch_pods(&cluster, NAME, self.now)
    }

    /// Plays windows whose proposals do not reach the slice, and returns that of the last.
    pub fn play_without_writes(&mut self, windows: usize, demand: &[f64]) -> StoredWeights {
        for _ in 0..windows {
            let slices = self.scene.slices.clone();
            self.play(1, demand);
            self.scene.slices = slices;
        }
        self.last().writes[0].1.clone()
    }

    /// Shows `samples` to the leader, although the webhook has not seen the slice.
    pub fn observe_without_write(&mut self, samples: &Samples, now: Timestamp) -> Observation {
        self.fill_cache();
        let cluster = self.cache.cluster();
        let load = NamespaceLoad::new(&cluster, &self.settings, samples);
        self.tracker.observe(&load, &self.name, now)
    }

    /// Plays a window in which the leader sees the Service, but none of its slices.
    pub fn play_without_slices(&mut self) {
        let slices = std::mem::take(&mut self.scene.slices);
        let cluster = self.scene.cluster();
        self.scene.slices = slices;

        self.now += MINUTE;
        let (settings, samples) = (Settings::default(), Samples::default());
        let load = NamespaceLoad::new(&cluster, &settings, &samples);
        self.tracker.observe(&load, &NAME.into(), self.now);
    }

    fn step(
        &mut self,
        length: SignedDuration,
        reading: Reading,
        demand: &[f64],
        zones: &ZoneWatch,
    ) -> usize {
        self.demand = demand.to_vec();
        self.scrapes = Scrapes {
            step: length,
            interval: 1,
            length: self.sample_minutes,
            least_length: 1,
            delays: [0, 0],
        };
        self.apply_settings();
        self.plan();

        let before = self.changes;
        self.serve(length, self.connection_minutes);
        self.read(reading, zones, self.now);
        self.changes - before
    }

    /// The demand under which the traffic of each zone takes so many cores.
    pub fn demand_for(&self, cores: [f64; 3]) -> [f64; 3] {
        cores.map(|it| it / self.work(cores.len()))
    }

    /// The load that a demand of 1 causes.
    fn work(&self, zones: usize) -> f64 {
        (1.0 - self.idle) * float(self.pods.len()) / float(zones)
    }

    fn apply_settings(&mut self) {
        let work = self.work(self.demand.len());
        for (index, pod) in self.pods.iter_mut().enumerate() {
            let bias = self.bias.get(index).unwrap_or(&1.0);
            let size = if index < self.small_pods { 0.5 } else { 1.0 };
            pod.containers = vec![Container {
                request: self.request,
                limit: self.limit.map(|it| size * it),
                work: bias * work,
                base: bias * self.idle,
                ..Container::named("app")
            }];
            pod.containers.extend(self.sidecar.map(|it| Container {
                work: it.work * work,
                ..it
            }));
            pod.revision = usize::from(self.has_canary && index == 0);
            pod.is_broken = self.dead == Some(pod.zone);
            pod.is_silent = self.silent == Some(pod.zone);
        }
        // The leader knows new resources at once.
        self.known_resources.clear();
        let has_size = self.limit.is_some() || self.request.is_some();
        self.can_read_pods = (has_size || self.prefers_same_zone()) && !self.refuses_pods;
    }
}
