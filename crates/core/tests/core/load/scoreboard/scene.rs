//! The words that scenes are written in.

use super::super::world::{
    Autoscaler, Container, Pod, Router, Scrapes, TICKS_IN_WINDOW, World, annotations,
};
use super::moment::Moment;
use super::play::{APP, Play, WayIn};
use super::score::{Figure, Score};

/// The safe start of Overlap and its steps take about so many windows.
const START_WINDOWS: usize = 12;

/// A test plays a scene with so many seeds if a bound is on the median.
const MEDIAN_SEEDS: u64 = 15;

type Step = Box<dyn Fn(&mut Play) + Sync>;

pub struct Scene {
    pub name: String,
    pub way_in: WayIn,
    /// Under Overlap, so many windows pass before the scene's first.
    start_windows: usize,
    /// The count in each zone.
    pods: Vec<usize>,
    steps: Vec<Step>,
    /// The least and the most that is right for the opt-in, with samples every 15 s.
    bounds: Vec<(Figure, f64, f64)>,
    /// The most that is right for the median of several seeds.
    median_bounds: Vec<(Figure, f64)>,
}

/// A Service with so many `pods` in each zone, each with [`APP`] and on average `load` cores of traffic.
/// The clients are even, and their connections follow the hints at once.
pub fn scene(name: impl Into<String>, pods: &[usize], load: f64) -> Scene {
    let scene = Scene {
        name: name.into(),
        way_in: WayIn::OptIn,
        start_windows: START_WINDOWS,
        pods: pods.to_vec(),
        steps: Vec::new(),
        bounds: Vec::new(),
        median_bounds: Vec::new(),
    };
    scene.beside(1, load)
}

impl Scene {
    /// All Services of the scene take this way in.
    pub fn under(self, way_in: WayIn) -> Self {
        Self { way_in, ..self }
    }

    /// The scene does not wait for the steps of Overlap's safe start.
    pub fn without_warm_up(self) -> Self {
        Self {
            start_windows: 0,
            ..self
        }
    }

    pub fn play(&self, router: Router, scrapes: Scrapes, seed: u64) -> Score {
        self.run(self.begin(router, scrapes, seed)).score
    }

    /// A scene is about a Service that has started. The sweep judges the start.
    fn begin(&self, router: Router, scrapes: Scrapes, seed: u64) -> Play {
        let mut play = Play::new(router, self.way_in, scrapes, seed);
        if self.way_in == WayIn::OptIn {
            play.warm_up = self.start_windows;
        }
        play
    }

    /// Every tick from the first [`Self::phase`] on.
    pub fn record(&self, router: Router, scrapes: Scrapes, seed: u64) -> Vec<Moment> {
        let play = self.run(self.begin(router, scrapes, seed));
        play.recording.unwrap().moments
    }

    /// The scored Service at the end of the scene.
    pub fn world_after(&self, router: Router, scrapes: Scrapes, seed: u64) -> World {
        let mut play = self.run(self.begin(router, scrapes, seed));
        play.services.remove(0)
    }

    pub fn trace(&self, scrapes: Scrapes, seed: u64) {
        println!("=== {}, seed {seed}", self.name);
        let mut play = self.begin(Router::Zonewise, scrapes, seed);
        play.is_traced = true;
        self.run(play);
    }

    fn run(&self, mut play: Play) -> Play {
        for step in &self.steps {
            step(&mut play);
        }
        play
    }

    /// Describes each bound that zonewise misses with the first seed, or with several for a median.
    pub fn check(&self) -> Vec<String> {
        let mut seeds = 1..=MEDIAN_SEEDS;
        if self.median_bounds.is_empty() {
            seeds = 1..=1;
        }
        let play = |seed| self.play(Router::Zonewise, Scrapes::METRICS_SERVER, seed);
        let scores: Vec<Score> = seeds.map(play).collect();
        self.misses(&scores)
    }

    /// Describes each bound that one of the `scores` misses, or their median.
    pub fn misses(&self, scores: &[Score]) -> Vec<String> {
        let mut misses = Vec::new();
        for &(figure, least, most) in &self.bounds {
            let values: Vec<f64> = scores.iter().map(|it| it.get(figure).round()).collect();
            if values.iter().any(|value| *value < least) {
                misses.push(format!("{figure:?} {values:.0?} < {least}"));
            } else if values.iter().any(|value| *value > most) {
                misses.push(format!("{figure:?} {values:.0?} > {most}"));
            }
        }
        for &(figure, most) in &self.median_bounds {
            let mut values: Vec<f64> = scores.iter().map(|it| it.get(figure).round()).collect();
            values.sort_by(f64::total_cmp);
            if values[values.len() / 2] > most {
                misses.push(format!("median of {figure:?} {values:.0?} > {most}"));
            }
        }
        misses
    }

    // === Bounds ===

    pub fn at_least(mut self, figure: Figure, least: f64) -> Self {
        self.bounds.push((figure, least, f64::INFINITY));
        self
    }

    pub fn at_most(mut self, figure: Figure, most: f64) -> Self {
        self.bounds.push((figure, f64::NEG_INFINITY, most));
        self
    }

    /// For a figure that chance decides in a single play.
    pub fn median_at_most(mut self, figure: Figure, most: f64) -> Self {
        self.median_bounds.push((figure, most));
        self
    }

    // === Time ===

    fn step(mut self, step: impl Fn(&mut Play) + Sync + 'static) -> Self {
        self.steps.push(Box::new(step));
        self
    }

    pub fn seconds(self, seconds: usize) -> Self {
        self.step(move |play| play.run(seconds * TICKS_IN_WINDOW / 60))
    }

    pub fn wait(self, windows: usize) -> Self {
        self.seconds(60 * windows)
    }

    /// The score covers these windows, and all time after them.
    pub fn watch(self, windows: usize) -> Self {
        self.step(|play| play.is_watched = true).wait(windows)
    }

    /// Names the time from here on, for the causes of misses.
    pub fn phase(self, name: &'static str) -> Self {
        self.step(move |play| {
            play.recording.get_or_insert_default().phase = name;
            if play.is_traced {
                println!("--- {name}");
            }
        })
    }

    /// Waits until all pods have the newest revision.
    pub fn finish_rollout(self) -> Self {
        self.step(|play| {
            let is_rolling = |it: &World| {
                it.pods
                    .iter()
                    .any(|pod| pod.revision < it.workload.revision)
            };
            while is_rolling(&play.services[0]) {
                play.run(1);
            }
        })
    }

    pub fn repeat(self, times: usize, steps: impl Fn(Self) -> Self) -> Self {
        (0..times).fold(self, |scene, _| steps(scene))
    }

    // === The cluster ===

    /// Adds Services with as many pods.
    pub fn beside(self, services: usize, load: f64) -> Self {
        let pods = self.pods.clone();
        self.step(move |play| (0..services).for_each(|_| play.add_service(&pods, load)))
    }

    /// Adds Services without pods in zone c, which its failure therefore does not hold.
    pub fn beside_without_c(self, services: usize) -> Self {
        self.step(move |play| (0..services).for_each(|_| play.add_service(&[3, 3, 0], 0.5)))
    }

    /// Changes the nodes, or every Service.
    pub fn everywhere(self, change: impl Fn(&mut World) + Sync + 'static) -> Self {
        self.step(move |play| {
            for world in &mut play.services {
                change(world);
                world.publish();
            }
        })
    }

    /// The clients of every Service take these shares.
    pub fn all_clients(self, shares: &[u32]) -> Self {
        let shares = shares.to_vec();
        self.everywhere(move |world| move_clients(world, &shares))
    }

    /// In every Service, the pods of zone c stay Ready but do no work.
    pub fn zone_c_dies(self, has_samples: bool) -> Self {
        self.everywhere(move |world| {
            for pod in world.pods.iter_mut().filter(|pod| pod.zone == 'c') {
                pod.is_broken = true;
                pod.is_silent = !has_samples;
            }
        })
    }

    pub fn new_leader(self) -> Self {
        self.step(Play::change_leader)
    }

    // === The scored Service ===

    pub fn then(self, change: impl Fn(&mut World) + Sync + 'static) -> Self {
        self.step(move |play| {
            change(&mut play.services[0]);
            play.services[0].publish();
        })
    }

    /// The zones take these shares of the same traffic.
    pub fn clients(self, shares: &[u32]) -> Self {
        let shares = shares.to_vec();
        self.then(move |world| move_clients(world, &shares))
    }

    /// For 20 s, most clients of zone b send nothing, as they do while they move. They are back for the next step.
    pub fn b_falls_first(self) -> Self {
        let fallen = self.then(|world| world.demand[1] *= 0.4).seconds(20);
        fallen.then(|world| world.demand[1] /= 0.4)
    }

    pub fn remember_clients(self) -> Self {
        self.step(|play| play.remembered_demand.clone_from(&play.services[0].demand))
    }

    pub fn clients_return(self) -> Self {
        self.step(|play| play.services[0].demand.clone_from(&play.remembered_demand))
    }

    pub fn even_clients(self) -> Self {
        let shares = vec![1; self.pods.len()];
        self.clients(&shares)
    }

    /// Multiplies the traffic of all zones.
    pub fn traffic_times(self, factor: f64) -> Self {
        self.then(move |world| world.demand.iter_mut().for_each(|it| *it *= factor))
    }

    /// All pods are alike, and samples have no noise.
    pub fn exact(self) -> Self {
        self.then(|world| {
            world.pod_variation = 0.0;
            world.noise = 0.0;
        })
    }

    pub fn connections(self, minutes: usize) -> Self {
        self.then(move |world| world.connection_minutes = minutes)
    }

    pub fn probes(self) -> Self {
        self.then(|world| world.workload.has_probes = true)
    }

    /// The pods' request equals their limit, and their CPU target is 80 % of it.
    pub fn cpu_target(self) -> Self {
        let request = APP.limit;
        let guaranteed = self.containers(&[Container { request, ..APP }]);
        guaranteed.annotated("zonewise.dev/target-cpu-utilization", "80%")
    }

    pub fn annotated(self, key: &'static str, value: &'static str) -> Self {
        self.then(move |world| annotations(&mut world.scene.services[0])[key] = value.into())
    }

    /// Sets the containers of the template and of all pods, in place.
    pub fn containers(self, containers: &[Container]) -> Self {
        let containers = containers.to_vec();
        self.then(move |world| {
            world.workload.containers.clone_from(&containers);
            for pod in &mut world.pods {
                pod.containers.clone_from(&containers);
            }
        })
    }

    /// Changes the pod at this place in the slice.
    pub fn pod(self, index: usize, change: impl Fn(&mut Pod) + Sync + 'static) -> Self {
        self.then(move |world| change(&mut world.pods[index]))
    }

    pub fn pods_in(self, zone: char, change: impl Fn(&mut Pod) + Sync + 'static) -> Self {
        self.then(move |world| {
            world
                .pods
                .iter_mut()
                .filter(|pod| pod.zone == zone)
                .for_each(&change);
        })
    }

    pub fn rollout(self) -> Self {
        self.then(|world| world.workload.revision += 1)
    }

    /// The Service has no pods yet. They take so many seconds to be ready.
    pub fn starts_in(self, seconds: usize) -> Self {
        let replicas = self.pods.iter().sum();
        let without_pods = self.then(|world| {
            world.pods.clear();
            world.workload.replicas = 0;
        });
        without_pods.wait(1).then(move |world| {
            world.workload.replicas = replicas;
            world.workload.start_up = seconds * TICKS_IN_WINDOW / 60;
        })
    }

    /// `target` is a share of the request. The present pods are the fewest.
    pub fn autoscaler(self, target: f64) -> Self {
        self.then(move |world| {
            world.workload.autoscaler = Some(Autoscaler::new(target, world.workload.replicas));
        })
    }
}

fn move_clients(world: &mut World, shares: &[u32]) {
    let unit = world.demand.iter().sum::<f64>() / f64::from(shares.iter().sum::<u32>());
    world.demand = shares.iter().map(|it| unit * f64::from(*it)).collect();
}
