//! Plays the Service shop/web under true demand. The real planner sets its hints, its pods' load follows them, and a
//! leader sees only that load.
//!
//! | file | job |
//! |---|---|
//! | `pod.rs` | pods and their containers |
//! | `workload.rs` | probes and rollouts |
//! | `autoscaler.rs` | the number of pods |
//! | `chance.rs` | the noise and the bursts of recorded load |
//! | `outage.rs` | nodes that go dark, and return |
//! | `hints.rs` | the slice and its hints |
//! | `traffic.rs` | routing, connections and CPU. This is the truth, so it uses no code of zonewise |
//! | `kept.rs` | connections that last until their client rolls out |
//! | `metrics.rs` | the samples, and the pods' resources as the leader knows them |
//! | `leader.rs` | the clock and the source of the loop's driver |
//! | `recommend.rs` | the action that `recommend` gives the Service |
//! | `reports.rs` | the leader's state and rescues |
//!
//! Time passes in steps. In [`World::tick`], a step lasts 5 s and samples are late. `windows.rs` takes a whole window as
//! one step, with exact samples, for the tests of single rules.

mod autoscaler;
mod chance;
mod hints;
mod kept;
mod leader;
mod metrics;
mod outage;
mod pod;
mod recommend;
mod reports;
mod traffic;
mod windows;
mod workload;

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;
use zonewise_hints::cluster::facts::data_plane::Platform;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_hints::cluster::store::{StoreRules, Writer};
use zonewise_hints::settings::Settings;
use zonewise_load::{Driver, Observation, Rescues, Stance, Tracker, Utilizations, ZoneWatch};

pub use self::autoscaler::Autoscaler;
pub use self::chance::Variability;
pub use self::hints::Router;
use self::kept::KeptConnections;
pub use self::leader::Reading;
use self::metrics::KnownResources;
pub use self::metrics::Scrapes;
pub use self::outage::NodeState;
pub use self::pod::{Container, Pod};
pub use self::workload::Workload;
use super::Scene;
use crate::dice::Dice;

pub const NINE: &str = "a a a b b b c c c";
pub const SIX: &str = "a a b b c c";
pub const EVEN: &[f64] = &[1., 1., 1.];

pub const TICK: SignedDuration = SignedDuration::from_secs(5);
pub const TICKS_IN_WINDOW: usize = 12;

pub const NAME: &str = "shop/web";

#[expect(
    clippy::struct_excessive_bools,
    reason = "they are independent settings"
)]
pub struct World {
    pub scene: Scene,
    pub tracker: Tracker,
    /// What the tracker has told the reports.
    cpu: Utilizations,
    pub now: Timestamp,
    pub router: Router,
    /// In the order of the first slice's endpoints.
    pub pods: Vec<Pod>,
    pub workload: Workload,
    /// The traffic of each zone's clients, from zone a on.
    pub demand: Vec<f64>,
    /// Connections follow new hints evenly over so many windows. With 0, they follow at once.
    pub connection_minutes: usize,
    /// A pod needs up to this fraction more or less CPU for its traffic, for as long as it lives.
    pub pod_variation: f64,
    /// The standard deviation of a pod's measured CPU in one step, as a fraction.
    pub noise: f64,
    pub scrapes: Scrapes,
    pub is_cpu: bool,
    pub is_sampled: bool,
    /// The port of the pods' readiness probe. The Service's target port is 8080.
    pub probed_port: Option<u16>,
    pub platform: Platform,
    pub dice: Dice,
    /// How often the leader has stored weights, without Overlap's bookkeeping.
    pub changes: usize,
    /// The same with that bookkeeping.
    pub writes: usize,

    // Only `windows.rs` reads the following settings. It applies them to the pods before each step.
    /// The zone whose pods do no work.
    pub dead: Option<char>,
    /// The zone whose pods have no samples.
    pub silent: Option<char>,
    /// The load of a pod without work. A demand of 1 in each zone makes the average load 1.
    pub idle: f64,
    pub has_canary: bool,
    pub sidecar: Option<Container>,
    /// A sample is the mean of so many windows.
    pub sample_minutes: usize,
    /// The factor on the load of each of the first pods.
    pub bias: Vec<f64>,
    /// The pods' CPU limit and request, in the unit of the load. No sample exceeds the limit.
    /// Without both, the leader can't read the pods, so that it guesses no capacity either.
    pub limit: Option<f64>,
    pub request: Option<f64>,
    /// Whether the leader may not read the pods, whatever they have.
    pub refuses_pods: bool,
    /// The first so many pods belong to another Deployment, with half the limit.
    pub small_pods: usize,

    /// The standard deviation of a pod's true CPU, which wanders within minutes.
    drift: f64,
    bursts_in_day: usize,
    /// The factor of the last burst, and its end.
    burst: Option<(f64, Timestamp)>,
    /// The leader's cache of `scene`.
    cache: Writer,
    settings: Settings,
    /// In each step, each pod's share of each zone's new connections.
    splits: Vec<Vec<Vec<f64>>>,
    /// If set, it applies in place of `connection_minutes`.
    kept: Option<KeptConnections>,
    known_resources: KnownResources,
    can_read_pods: bool,
    /// The names of the nodes that are cut off.
    dark_nodes: Vec<String>,
    name: Arc<str>,
    driver: Driver,
    rescues: Rescues,
    weights: Vec<u64>,
    last: Option<Observation>,
}

pub fn annotations(object: &mut Value) -> &mut Value {
    &mut object["metadata"]["annotations"]
}

pub fn float(count: usize) -> f64 {
    f64::from(u32::try_from(count).unwrap())
}

/// A number between -1 and 1.
fn draw(dice: &mut Dice) -> f64 {
    float(dice.below(2001)) / 1000.0 - 1.0
}

fn store_rules() -> StoreRules {
    StoreRules {
        own_namespace: Some("shop".into()),
        ..StoreRules::default()
    }
}

impl World {
    /// `pods` lists the zone of each pod.
    pub fn new(pods: &str) -> Self {
        let mut world = Self {
            scene: Scene::new(pods),
            tracker: Tracker::default(),
            cpu: Utilizations::default(),
            now: crate::now(),
            router: Router::Zonewise,
            pods: Vec::new(),
            workload: Workload::default(),
            demand: Vec::new(),
            connection_minutes: 1,
            pod_variation: 0.0,
            noise: 0.0,
            scrapes: Scrapes::METRICS_SERVER,
            is_cpu: true,
            is_sampled: true,
            probed_port: None,
            platform: Platform::default(),
            dice: Dice(0),
            changes: 0,
            writes: 0,
            dead: None,
            silent: None,
            idle: 0.35,
            has_canary: false,
            sidecar: None,
            sample_minutes: 1,
            bias: Vec::new(),
            limit: None,
            request: None,
            refuses_pods: false,
            small_pods: 0,
            drift: 0.0,
            bursts_in_day: 0,
            burst: None,
            cache: Writer::new(store_rules()),
            settings: Settings::default(),
            splits: Vec::new(),
            kept: None,
            known_resources: KnownResources::default(),
            can_read_pods: true,
            dark_nodes: Vec::new(),
            name: NAME.into(),
            driver: Driver::default(),
            rescues: Rescues::default(),
            weights: Vec::new(),
            last: None,
        };
        world.set_pods(pods);
        world
    }

    /// Plays 5 s, at whose end a window may end. Returns what the leader then read.
    pub fn tick(&mut self, ends_window: bool, zones: &ZoneWatch) -> Option<Reading> {
        self.serve(TICK, self.connection_minutes * TICKS_IN_WINDOW);
        let has_new_slice = self.run_controllers();
        if has_new_slice {
            self.publish();
        }
        if self.router != Router::Zonewise {
            return None;
        }
        self.lead(ends_window, zones)
    }

    pub fn change_leader(&mut self) {
        self.tracker = Tracker::default();
        self.driver = Driver::default();
        self.known_resources.clear();
    }

    pub fn isolate(&mut self, zone: char) {
        let value = format!("{zone} until 2026-01-02T00:00:00Z");
        annotations(&mut self.scene.namespace)["zonewise.dev/isolate"] = value.into();
    }

    pub fn end_isolation(&mut self) {
        annotations(&mut self.scene.namespace)["zonewise.dev/isolate"].take();
    }

    pub fn isolated(&self) -> Option<char> {
        let value = &self.scene.namespace["metadata"]["annotations"]["zonewise.dev/isolate"];
        value.as_str()?.chars().next()
    }

    /// The stored spread, in percent.
    pub fn spread(&self) -> u8 {
        let service = self.cache.cluster().service(NAME);
        let stored = service.and_then(|service| service.stored_weights());
        stored.map_or(0, |stored| stored.tuning().spread)
    }

    /// The shares of the weights that apply.
    pub fn shares(&self) -> Vec<f64> {
        let total = self.weights.iter().sum();
        self.weights
            .iter()
            .map(|it| zonewise_hints::planner::counts::ratio(*it, total))
            .collect()
    }

    /// The stored weights, without their time.
    pub fn stored(&self) -> Option<String> {
        self.stored_annotation(WEIGHTS)
    }

    /// An annotation of the slice, without its time.
    pub fn stored_annotation(&self, key: &str) -> Option<String> {
        let value = self.scene.slices[0]["metadata"]["annotations"][key].as_str()?;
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
