//! Plays the Service shop/web under true demand. The real planner sets its hints, its pods' load follows them, and a
//! leader sees only that load.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use zonewise_core::cluster::pod_metrics::IDLE_CORES;
use zonewise_core::cluster::pod_resources::PodResources;
use zonewise_core::cluster::samples::{Revision, Sample, Samples};
use zonewise_core::cluster::weights::{StoredWeights, WEIGHTS};
use zonewise_core::decide::{EndpointHints, Snapshot, decide_all};
use zonewise_core::load::{NamespaceLoad, Observation, Stance, Tracker, ZoneWatch};
use zonewise_core::settings::Settings;

use super::{MINUTE, Scene, slice};

pub const NINE: &str = "a a a b b b c c c";
pub const SIX: &str = "a a b b c c";
pub const EVEN: &[f64] = &[1., 1., 1.];

pub struct World {
    pub scene: Scene,
    pub tracker: Tracker,
    pub now: Timestamp,
    /// The zone whose pods do no work.
    pub dead: Option<char>,
    /// The zone whose pods have no samples.
    pub silent: Option<char>,
    /// The load of a pod without work. A demand of 1 in each zone makes the average load 1.
    pub idle: f64,
    pub is_cpu: bool,
    pub is_sampled: bool,
    pub has_canary: bool,
    /// A sample is the mean of so many windows.
    pub sample_minutes: usize,
    /// Connections follow new hints evenly over so many windows.
    pub connection_minutes: usize,
    /// The factor on the load of each of the first pods.
    pub bias: Vec<f64>,
    /// The pods' CPU limit and request, in the unit of the load. No sample exceeds the limit.
    pub limit: Option<f64>,
    pub request: Option<f64>,
    /// In each window, each pod's share of each zone's new connections.
    splits: Vec<Vec<Vec<f64>>>,
    /// Each pod's load in each window.
    loads: Vec<Vec<f64>>,
    demand: Vec<f64>,
    weights: Vec<u64>,
    last: Option<Observation>,
}

pub fn annotations(object: &mut Value) -> &mut Value {
    &mut object["metadata"]["annotations"]
}

fn float(count: usize) -> f64 {
    f64::from(u32::try_from(count).unwrap())
}

impl World {
    pub fn new(pods: &str) -> Self {
        Self {
            scene: Scene::new(pods),
            tracker: Tracker::default(),
            now: crate::now(),
            dead: None,
            silent: None,
            idle: 0.35,
            is_cpu: true,
            is_sampled: true,
            has_canary: false,
            sample_minutes: 1,
            connection_minutes: 1,
            bias: Vec::new(),
            limit: None,
            request: None,
            splits: Vec::new(),
            loads: Vec::new(),
            demand: Vec::new(),
            weights: Vec::new(),
            last: None,
        }
    }

    /// The pods differ from those of any other `number`.
    pub fn with_own_pods(pods: &str, number: usize) -> Self {
        let mut world = Self::new(pods);
        world.rename_pods(number);
        world
    }

    /// Replaces each pod by one with the same zone and hints.
    pub fn rename_pods(&mut self, number: usize) {
        for endpoint in self.scene.slices[0]["endpoints"].as_array_mut().unwrap() {
            let name = &mut endpoint["targetRef"]["name"];
            *name = format!("{}-{number}", name.as_str().unwrap()).into();
        }
    }

    pub fn set_pods(&mut self, pods: &str) {
        self.scene.slices[0]["endpoints"] = slice("web", "IPv4", pods)["endpoints"].take();
        self.splits.clear();
        self.loads.clear();
    }

    pub fn change_leader(&mut self) {
        self.tracker = Tracker::default();
    }

    pub fn isolate(&mut self, zone: char) {
        let value = format!("{zone} until 2026-01-02T00:00:00Z");
        annotations(&mut self.scene.namespace)["zonewise.dev/isolate"] = value.into();
    }

    pub fn end_isolation(&mut self) {
        annotations(&mut self.scene.namespace)["zonewise.dev/isolate"].take();
    }

    /// Returns how often the weights changed.
    pub fn play(&mut self, windows: usize, demand: &[f64]) -> usize {
        let zones = ZoneWatch::default();
        (0..windows).map(|_| self.window(demand, &zones)).sum()
    }

    pub fn window(&mut self, demand: &[f64], zones: &ZoneWatch) -> usize {
        self.plan();
        self.demand = demand.to_vec();
        self.now += MINUTE;
        let (cluster, settings, samples) = (
            self.scene.cluster(),
            Settings::default(),
            self.sample(MINUTE),
        );
        let load = NamespaceLoad::new(&cluster, &settings, &[], &samples).avoiding(zones);
        let observation = self.tracker.observe(&load, &"shop/web".into(), self.now);
        for (_, weights) in &observation.writes {
            self.store(weights);
        }
        self.last.insert(observation).writes.len()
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

    /// Plays a window in which the leader sees the Service, but none of its slices.
    pub fn play_without_slices(&mut self) {
        let slices = std::mem::take(&mut self.scene.slices);
        let cluster = self.scene.cluster();
        self.scene.slices = slices;

        self.now += MINUTE;
        let (settings, samples) = (Settings::default(), Samples::default());
        let load = NamespaceLoad::new(&cluster, &settings, &[], &samples);
        self.tracker.observe(&load, &"shop/web".into(), self.now);
    }

    /// Plays 15 s, and lets the leader look between two windows. Returns how often the weights changed.
    pub fn glance(&mut self, demand: &[f64]) -> usize {
        self.glance_beside(demand, &ZoneWatch::default())
    }

    pub fn glance_beside(&mut self, demand: &[f64], zones: &ZoneWatch) -> usize {
        self.plan();
        self.demand = demand.to_vec();
        self.now += MINUTE / 4;
        let samples = self.sample(MINUTE / 4);
        let (cluster, settings) = (self.scene.cluster(), Settings::default());
        let load = NamespaceLoad::new(&cluster, &settings, &[], &samples).avoiding(zones);
        let Some((_, weights)) = self.tracker.glance(&load, "shop/web", self.now) else {
            return 0;
        };
        self.store(&weights);
        1
    }

    pub fn store(&mut self, weights: &StoredWeights) {
        for (key, value) in StoredWeights::annotations(Some(weights)) {
            annotations(&mut self.scene.slices[0])[key] = value.into();
        }
        self.plan();
    }

    /// The stored spread, in percent.
    pub fn spread(&self) -> u8 {
        let stored = self
            .scene
            .cluster()
            .service("shop/web")
            .unwrap()
            .stored_weights();
        stored.map_or(0, |stored| stored.tuning().spread)
    }

    fn plan(&mut self) {
        let cluster = self.scene.cluster();
        let snapshot = Snapshot::take(&cluster, Some("shop/web"));
        let decision = decide_all(&snapshot, Some("shop/web"), &Settings::default()).remove(0);
        let name =
            |zone: &u16| json!({"name": decision.capacity.capacity.zones[usize::from(*zone)].name});
        let endpoints = self.scene.slices[0]["endpoints"].as_array_mut().unwrap();
        for (index, endpoint) in endpoints.iter_mut().enumerate() {
            endpoint["hints"]["forZones"] = match decision.endpoint(index) {
                EndpointHints::Zones(hint) => hint.zones().iter().map(name).collect(),
                _ => json!([]),
            };
        }
        self.weights = decision.weights();
    }

    /// Each pod's load, from the connections that are open.
    fn load(&mut self) -> Vec<f64> {
        let pods = self.endpoints().len();
        let of_pod = |pod: usize| {
            let zones = ('a'..='z').take(self.demand.len());
            zones.map(|zone| self.part(zone, |it| it == pod)).collect()
        };
        self.splits.push((0..pods).map(of_pod).collect());
        let scale = (1.0 - self.idle) * float(pods) / float(self.demand.len());
        let load = |pod: usize| {
            let mut work = 0.0;
            for age in 1..=self.connection_minutes {
                let split = &self.splits[self.splits.len().saturating_sub(age)];
                let sent = split[pod].iter().zip(&self.demand);
                work += sent.map(|(part, demand)| part * demand).sum::<f64>();
            }
            if Some(self.home(pod)) == self.dead {
                work = 0.0;
            }
            let bias = self.bias.get(pod).unwrap_or(&1.0);
            bias * (self.idle + scale * work / float(self.connection_minutes))
        };
        (0..pods).map(load).collect()
    }

    fn sample(&mut self, length: SignedDuration) -> Samples {
        let loads = self.load();
        self.loads.push(loads);
        let recent = &self.loads[self.loads.len().saturating_sub(self.sample_minutes)..];
        let pods = self
            .endpoints()
            .iter()
            .enumerate()
            .filter(|(pod, _)| self.is_sampled && Some(self.home(*pod)) != self.silent);
        let limit = self.limit.unwrap_or(f64::INFINITY);
        let samples = pods.map(|(index, endpoint)| Sample {
            pod: endpoint["targetRef"]["name"].as_str().unwrap().into(),
            load: limit
                .min(recent.iter().map(|loads| loads[index]).sum::<f64>() / float(recent.len())),
            from: self.now - length * i32::try_from(self.sample_minutes).unwrap(),
            to: self.now,
            revision: Some(Revision::new(
                "web",
                if self.has_canary && index == 0 {
                    "new"
                } else {
                    "old"
                },
            )),
        });
        let mut samples = Samples::new(samples, if self.is_cpu { IDLE_CORES } else { 0.0 });

        let cpu = |cores: Option<f64>| json!({"cpu": cores.map(|it| it.to_string())});
        let resources = json!({"limits": cpu(self.limit), "requests": cpu(self.request)});
        let pod = json!({"spec": {"containers": [{"name": "app", "resources": resources}]}});
        samples.set_resources(
            Revision::new("web", "old"),
            Arc::new(PodResources::read(&pod)),
        );
        samples
    }

    fn endpoints(&self) -> &[Value] {
        self.scene.slices[0]["endpoints"].as_array().unwrap()
    }

    fn home(&self, pod: usize) -> char {
        self.endpoints()[pod]["zone"]
            .as_str()
            .unwrap()
            .parse()
            .unwrap()
    }

    /// The share of the new connections from `zone` that go to the pods that `counts`, by kube-proxy's rule.
    fn part(&self, zone: char, counts: impl Fn(usize) -> bool) -> f64 {
        let names_zone = |pod: &usize| {
            let hints = self.endpoints()[*pod]["hints"]["forZones"].as_array();
            hints.unwrap().contains(&json!({"name": zone}))
        };
        let all = 0..self.endpoints().len();
        let mut used: Vec<usize> = all.clone().filter(names_zone).collect();
        if used.is_empty() {
            used = all.collect();
        }
        float(used.iter().filter(|pod| counts(**pod)).count()) / float(used.len())
    }

    /// The new traffic of the pairs of a pod and a client zone that `counts`.
    fn sent(&self, counts: impl Fn(usize, char) -> bool) -> f64 {
        let zones = ('a'..='z').zip(&self.demand);
        let parts = zones.map(|(zone, demand)| demand * self.part(zone, |pod| counts(pod, zone)));
        parts.sum()
    }

    fn share(&self, counts: impl Fn(usize, char) -> bool) -> f64 {
        self.sent(counts) / self.demand.iter().sum::<f64>()
    }

    pub fn overload(&self) -> f64 {
        let pods = self.endpoints().len();
        let shares = (0..pods).map(|index| self.share(|pod, _| pod == index));
        shares.fold(0.0, f64::max) * float(pods) - 1.0
    }

    /// The overload in the last window, in which old connections still followed earlier hints.
    pub fn overload_of_open_connections(&self) -> f64 {
        let loads = self.loads.last().unwrap();
        let mean = loads.iter().sum::<f64>() / float(loads.len());
        loads.iter().copied().fold(0.0, f64::max) / mean - 1.0
    }

    pub fn has_hints(&self) -> bool {
        let mut endpoints = self.endpoints().iter();
        endpoints.all(|it| it["hints"]["forZones"] != json!([]))
    }

    pub fn in_zone(&self) -> f64 {
        self.share(|pod, zone| self.home(pod) == zone)
    }

    pub fn received(&self, zone: char) -> f64 {
        self.share(|pod, _| self.home(pod) == zone)
    }

    /// The shares of the weights that apply.
    pub fn shares(&self) -> Vec<f64> {
        let total = self.weights.iter().sum();
        self.weights
            .iter()
            .map(|it| zonewise_core::planner::counts::ratio(*it, total))
            .collect()
    }

    /// The stored weights, without their time.
    pub fn stored(&self) -> Option<String> {
        let value = self.scene.slices[0]["metadata"]["annotations"][WEIGHTS].as_str()?;
        Some(value.split_once(' ').unwrap_or_default().1.to_owned())
    }

    pub fn has_learned(&self) -> bool {
        self.tracker.has_learned()
    }

    pub fn stance(&self) -> Option<Stance> {
        self.tracker.stance().cloned()
    }

    pub fn last(&self) -> &Observation {
        self.last.as_ref().unwrap()
    }
}
