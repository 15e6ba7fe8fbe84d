//! One Service with a true demand. It applies advice as an owner would, and computes the loads without zonewise.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::facts::data_plane::{DataPlane, IgnoringNodes, Requirement};
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::store::{Cluster, StoreRules};
use zonewise_hints::cluster::usage::byte_rates::{ByteRates, ServiceRate};
use zonewise_hints::cluster::usage::pod_metrics::IDLE_CORES;
use zonewise_hints::cluster::usage::samples::{Sample, Samples};
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_hints::settings::Settings;
use zonewise_load::{Hold, Moment, NamespaceLoad, ServiceLoad, Stance, Tracker, Utilizations};
use zonewise_report::{
    Category, Depth, Price, Reporter, ServiceReport, SourceObjects, Survey, TrafficTable,
    measure_once,
};

use super::placement::{ZONES, cluster};
use super::{KEY, MODE};
use crate::builders::{Build as _, endpoint};
use crate::decisions::annotate;
use crate::loads::Loads;
use crate::reports::apply_arguments;

pub const WEB: &str = "shop/web";
pub const WEIGHTS_FROM: &str = "zonewise.dev/weights-from";
const MINUTE: SignedDuration = SignedDuration::from_mins(1);

/// How zonewise learns of the true demand.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Seen {
    Never,
    OneSample,
    /// The leader's newest window.
    Window,
    /// The leader has also seen any overload last.
    Lasting,
    Bytes,
}

impl Seen {
    pub const ALL: [Self; 5] = [
        Self::Never,
        Self::OneSample,
        Self::Window,
        Self::Lasting,
        Self::Bytes,
    ];
}

#[derive(Clone)]
pub struct Scene {
    pub objects: Objects,
    pub settings: Settings,
    pub data_plane: DataPlane,
    pub demand: Vec<u64>,
    pub seen: Seen,
    /// The bytes by client zone, if they are known beside the load.
    pub bytes: Option<Vec<u64>>,
    pub hold: Option<Hold>,
    /// No pod uses more than this multiple of the mean CPU.
    pub cpu_limit: f64,
    added: u32,
}

impl Scene {
    /// `setup` is empty, `PreferSameZone`, `Auto`, `Overlap`, or `Following` for Overlap with weights that follow the load.
    pub fn new(cpus: &[u32], pods: &[u32], setup: &str) -> Self {
        let mut scene = Self {
            objects: cluster(cpus, &[], ""),
            settings: Settings::default(),
            data_plane: DataPlane::default(),
            demand: cpus.iter().copied().map(u64::from).collect(),
            seen: Seen::Never,
            bytes: None,
            hold: None,
            cpu_limit: f64::INFINITY,
            added: 0,
        };
        let service = &mut scene.objects.services[0];
        match setup {
            "" => {}
            "PreferSameZone" => service["spec"]["trafficDistribution"] = setup.into(),
            "Auto" => annotate(service, MODE, setup),
            _ => annotate(service, KEY, "Overlap"),
        }
        if setup == "Following" {
            annotate(service, WEIGHTS_FROM, "load");
        }
        for (zone, pods) in ZONES.iter().zip(pods) {
            scene.add(zone, *pods);
        }
        scene.decided()
    }

    pub fn under(mut self, demand: &[u64], seen: Seen) -> Self {
        (self.demand, self.seen) = (demand.to_vec(), seen);
        self
    }

    pub fn endpoints(&mut self) -> &mut Vec<Value> {
        self.objects.slices[0]["endpoints"].as_array_mut().unwrap()
    }

    pub fn add(&mut self, zone: &str, pods: u32) {
        for _ in 0..pods {
            self.added += 1;
            let endpoint = endpoint(format!("10.0.0.{}", self.added)).in_zone(zone);
            let pod = format!("web-7d4b9-x{}", self.added);
            self.endpoints().push(endpoint.with("/targetRef/name", pod));
        }
    }

    /// Follows the words of a step, such as `Remove 2 pods in a; add 1 pod in b, 1 pod in c.`
    pub fn change_pods(&mut self, message: &str) {
        let words: Vec<&str> = message.split([' ', ',', ';', '.']).collect();
        let mut removes = false;
        for words in words.windows(4) {
            match *words {
                ["Remove", ..] => removes = true,
                ["add", ..] => removes = false,
                [count, "pod" | "pods", "in", zone] if !removes => {
                    self.add(zone, count.parse().unwrap());
                }
                [count, "pod" | "pods", "in", zone] => {
                    for _ in 0..count.parse().unwrap() {
                        let first = self.endpoints().iter().position(|it| it["zone"] == zone);
                        self.endpoints().remove(first.unwrap());
                    }
                }
                _ => {}
            }
        }
    }

    pub fn run(&mut self, command: &str) {
        apply_arguments(&mut self.objects.services[0], command.split(' ').skip(7));
    }

    pub fn hint_own_zones(&mut self) {
        for endpoint in self.endpoints() {
            endpoint["hints"] = json!({"forZones": [{"name": endpoint["zone"]}]});
        }
    }

    pub fn remove_hints(&mut self) {
        for endpoint in self.endpoints() {
            endpoint["hints"].take();
        }
    }

    pub fn cluster(&self) -> Arc<Cluster> {
        let rules = StoreRules {
            own_namespace: self.settings.own_namespace().map(str::to_owned),
            ..StoreRules::default()
        };
        self.objects.load(rules, crate::now()).cluster()
    }

    /// The scene once zonewise or Kubernetes has written the hints.
    pub fn decided(mut self) -> Self {
        let cluster = self.cluster();
        let reporter = Reporter {
            source: Some(&SourceObjects::new(&self.objects)),
            ..Reporter::new(&cluster, &self.settings, Depth::Decisions)
        };
        let record = reporter.records(WEB).remove(0);
        self.objects.slices[0] = record.stored[0].clone();
        if record.row.category == Category::LeftToKubernetes {
            self.hint_own_zones();
        }
        self
    }

    /// Whether the data plane follows the hints, by the Service's JSON.
    pub fn follows_hints(&self) -> bool {
        let service = &self.objects.services[0];
        let mode = &service["metadata"]["annotations"][MODE];
        let field = &service["spec"]["trafficDistribution"];
        let is_seen = match self.data_plane.requirement {
            Requirement::None => true,
            Requirement::Annotation => mode.is_string(),
            Requirement::AnnotationOrPreferClose => mode.is_string() || field == "PreferClose",
            Requirement::AnnotationOrSameZone => mode.is_string() || field.is_string(),
            Requirement::Auto => mode == "Auto",
        };
        is_seen && self.data_plane.ignoring != IgnoringNodes::All
    }

    /// The zone of each endpoint, and its hints if they are followed.
    fn hints(&self) -> Vec<(Option<usize>, u32)> {
        let number = |name: &Value| ZONES.iter().position(|zone| name == zone);
        let endpoints = self.objects.slices[0]["endpoints"]
            .as_array()
            .unwrap()
            .iter();
        let read = |endpoint: &Value| {
            let hints = endpoint["hints"]["forZones"]
                .as_array()
                .into_iter()
                .flatten();
            let hints = hints.filter(|_| self.follows_hints());
            let hints = hints.map(|it| 1 << number(&it["name"]).unwrap()).sum();
            (number(&endpoint["zone"]), hints)
        };
        endpoints.map(read).collect()
    }

    /// What the stored hints give under `demand`.
    pub fn loads(&self, demand: &[u64]) -> Loads {
        Loads::of(demand, &self.hints())
    }

    /// The load of each pod under the true demand, as a multiple of the mean.
    #[expect(clippy::cast_precision_loss)]
    fn pod_loads(&self) -> Vec<f64> {
        let (hints, total) = (self.hints(), self.demand.iter().sum::<u64>());
        let mut cores = vec![0.0; hints.len()];
        for (zone, demand) in self.demand.iter().enumerate() {
            let is_named = |pod: &usize| hints[*pod].1 & (1 << zone) != 0;
            let mut used: Vec<usize> = (0..hints.len()).filter(is_named).collect();
            if used.is_empty() {
                used.extend(0..hints.len());
            }
            for pod in &used {
                cores[*pod] +=
                    (*demand * hints.len() as u64) as f64 / (total * used.len() as u64) as f64;
            }
        }
        cores
    }

    fn samples(&self, to: Timestamp) -> Samples {
        let endpoints = self.objects.slices[0]["endpoints"]
            .as_array()
            .unwrap()
            .iter();
        let samples = endpoints
            .zip(self.pod_loads())
            .map(|(endpoint, cores)| Sample {
                pod: endpoint["targetRef"]["name"].as_str().unwrap().into(),
                load: f64::min(cores, self.cpu_limit),
                from: to - MINUTE / 4,
                to,
                revision: None,
            });
        Samples::new(samples, IDLE_CORES)
    }

    /// Gives `read` a reporter that knows what zonewise has [`Seen`].
    pub fn with_reporter<T>(&self, read: impl FnOnce(Reporter<'_>) -> T) -> T {
        let (cluster, now) = (self.cluster(), crate::now());
        let samples = self.samples(now);
        let namespace = NamespaceLoad::new(&cluster, &self.settings, &samples);
        let has_load = !matches!(self.seen, Seen::Never | Seen::Bytes);
        let cpu = Utilizations::default();
        if has_load {
            // This records how much of their capacity the pods use.
            let sampling = Sampling::new([("shop".into(), samples.clone())].into(), now, []);
            measure_once(&cluster, &self.settings, Some(&sampling), &cpu);
        }
        let load = has_load.then(|| ServiceLoad {
            measurement: namespace.measure(
                WEB,
                Moment {
                    now,
                    steady_since: None,
                },
            ),
            hold: self.hold.clone(),
            is_one_sample: self.seen == Seen::OneSample,
        });
        #[expect(clippy::cast_precision_loss)]
        let bytes = self
            .bytes
            .as_ref()
            .unwrap_or(&self.demand)
            .iter()
            .map(|it| *it as f64 * 1e6);
        let rate = ServiceRate {
            total: bytes.clone().sum(),
            by_client_zone: ZONES.map(Box::from).into_iter().zip(bytes).collect(),
        };
        let rates = ByteRates::Services([(WEB.into(), rate)].into());
        let table = TrafficTable::new(&cluster, &rates, Price::default());
        let no_objects = Objects::default();
        let source = SourceObjects::new(&no_objects);
        read(Reporter {
            source: Some(&source),
            loads: &|service| load.clone().filter(|_| service == WEB),
            cpu: &cpu,
            traffic: (self.seen == Seen::Bytes || self.bytes.is_some()).then_some(&table),
            ..Reporter::new(&cluster, &self.settings, Depth::Remedies)
        })
    }

    /// Like [`Self::with_reporter`], on the scene's data plane.
    pub fn with_survey<T>(&self, read: impl FnOnce(Survey<'_>) -> T) -> T {
        self.with_reporter(|it| {
            read(Survey {
                data_plane: self.data_plane,
                ..it.into()
            })
        })
    }

    pub fn record(&self) -> ServiceReport {
        let lasts = self.seen == Seen::Lasting;
        self.with_survey(|it| it.records(WEB, Depth::Remedies, lasts).remove(0))
    }

    /// The scene after the leader has watched the load for some windows, and whether the loop has paused.
    pub fn after_the_loop(mut self) -> (Self, bool) {
        let (mut tracker, service) = (Tracker::default(), Arc::from(WEB));
        let mut cluster = self.cluster();
        let mut last = 25;
        let mut window = 0;
        while window < last {
            window += 1;
            let now = crate::now() + MINUTE * window;
            let samples = self.samples(now);
            let load = NamespaceLoad::new(&cluster, &self.settings, &samples);
            if let Some((_, weights)) = tracker.observe(&load, &service, now).writes.pop() {
                for (key, value) in StoredWeights::annotations(Some(&weights)) {
                    self.objects.slices[0]["metadata"]["annotations"][key] = value.into();
                }
                self = self.decided();
                cluster = self.cluster();
                // Where zones share pods, the loop may try the starting weights again. It leaves them after five windows.
                if weights.zones().count() == 0 {
                    last = last.max(window + 10);
                }
            }
        }
        (
            self,
            matches!(tracker.stance(), Some(Stance::Paused { .. })),
        )
    }
}
