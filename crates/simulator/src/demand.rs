//! Plays Services whose true traffic is known, and compares weights from capacity with weights from measured load.

mod connections;
mod day;
mod leader;
mod outcome;
mod population;
mod service;
mod steady;

use jiff::Timestamp;
use serde::Serialize;
use zonewise_hints::settings::WeightsFrom;
use zonewise_load::{ZoneWatch, float};

use self::day::{Day, MINUTES_PER_DAY, WARM_UP};
use self::leader::{Leader, Usage, WINDOW};
pub use self::outcome::Outcome;
use self::outcome::Tally;
use self::population::ZONES;
use self::service::SimulatedService;
use self::steady::{Steady, Window};
use super::ReplayConfig;
use super::random::SplitMix64;

/// A larger population is played as several clusters, which bounds the memory.
const WINDOWS_PER_CLUSTER: usize = 400 * MINUTES_PER_DAY;
const CHAINS_PER_CLUSTER: usize = 400;

const NEW_LEADERS_PER_DAY: usize = 4;

/// How the true demand arises, and what else happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, clap::ValueEnum, strum::Display)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Scenario {
    /// A life-like day of 1440 windows: autoscaling, rollouts, moving callers, dead zones and new leaders
    Day,
    /// Each Service has one to three callers, whose pods send the traffic
    Callers,
    /// Traffic follows the zones' CPU, so the starting weights are right
    Cpu,
    /// Like callers, but the callers are placed again after a third and two thirds of the time
    Moving,
    /// Like callers, but each Service calls a second, which calls a third
    Chain,
    /// Each Service has two pods in each zone. After an hour like cpu, the clients of all send 3:1:1, then 1:1:3, then 45:8:8
    Together,
    /// Like cpu, but after half the time the pods of one zone stop working and stay Ready
    DeadZone,
    /// Like dead-zone, but the clients leave that zone too
    LostZone,
    /// Like cpu, but the pods of one zone need 40% more CPU for each request
    SlowZone,
}

/// The population, and how its CPU follows its traffic.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Model {
    pub seed: u64,
    pub services: usize,
    pub windows: usize,
    /// The share of an average pod's CPU that does not depend on traffic.
    #[serde(rename = "idle")]
    pub background: f64,
    /// The standard deviation of each pod's lasting factor on its CPU.
    pub bias: f64,
    /// The standard deviation of each sample's factor.
    pub noise: f64,
    /// How many minutes a connection lasts; `None` for the scenario's default.
    #[serde(rename = "connectionMinutes")]
    pub connection_minutes: Option<usize>,
    /// The pods' CPU limit, as a multiple of their usual CPU. Without it, their capacity is unknown.
    #[serde(rename = "cpuLimit")]
    pub cpu_limit: Option<f64>,
    /// Whether to fill [`Outcome::windows`].
    #[serde(skip)]
    pub lists_windows: bool,
}

/// The CPU of each zone.
pub fn zone_cpu() -> [u32; ZONES.len()] {
    ZONES.map(|(_, cpu)| cpu)
}

/// Plays `model.services` Services, rounded up to whole chains. The population depends only on the seed. Returns the
/// outcomes with weights from capacity and from load.
pub fn compare(scenario: Scenario, model: Model, config: &ReplayConfig) -> [Outcome; 2] {
    // Each chain has its own seed, so both kinds of weights meet the same pods and the same demand.
    let mut random = SplitMix64(model.seed);
    let chains = model.services.div_ceil(scenario.chain_length());
    let seeds: Vec<u64> = (0..chains).map(|_| random.next()).collect();
    let play = |seeds: &[u64], weights_from| {
        let mut config = config.clone();
        config.settings.weights_from = weights_from;
        play_cluster(scenario, model, seeds, &config)
    };

    let mut capacity = Tally::new(scenario, model);
    let mut load = Tally::new(scenario, model);
    let chains_per_cluster = (WINDOWS_PER_CLUSTER / model.windows).min(CHAINS_PER_CLUSTER);
    for seeds in seeds.chunks(chains_per_cluster) {
        let by_capacity = play(seeds, WeightsFrom::Capacity);
        let by_load = play(seeds, WeightsFrom::Load);
        for (by_capacity, by_load) in by_capacity.iter().zip(&by_load) {
            capacity.add(by_capacity, by_capacity);
            load.add(by_load, by_capacity);
        }
    }
    [capacity.finish(), load.finish()]
}

/// Plays one chain for each seed, under one leader.
fn play_cluster(
    scenario: Scenario,
    model: Model,
    seeds: &[u64],
    config: &ReplayConfig,
) -> Vec<SimulatedService> {
    let mut chains: Vec<Chain> = seeds
        .iter()
        .map(|seed| Chain::new(scenario, model, *seed, config))
        .collect();

    let mut new_leaders = Vec::new();
    if scenario == Scenario::Day {
        // The first seed differs between clusters, so each changes its leader at other times.
        let mut random = SplitMix64(model.seed ^ seeds[0]);
        for _ in 0..NEW_LEADERS_PER_DAY * model.windows / MINUTES_PER_DAY {
            new_leaders.push(random.between(WARM_UP, model.windows - 1));
        }
    }

    let mut zones = ZoneWatch::default();
    let mut now = Timestamp::UNIX_EPOCH;
    for window in 0..model.windows {
        if new_leaders.contains(&window) {
            zones = ZoneWatch::default();
            for leader in chains.iter_mut().flat_map(|chain| &mut chain.leaders) {
                leader.replace();
            }
        }
        for chain in &mut chains {
            let usages = chain.play(scenario, window, model.windows);
            if config.settings.weights_from == WeightsFrom::Load {
                let led = chain.leaders.iter_mut().zip(&mut chain.services);
                for ((leader, service), usage) in led.zip(usages) {
                    leader.play(service, usage, &config.settings, &zones, now);
                }
            }
        }
        now += WINDOW;
        let leaders = chains.iter().flat_map(|chain| &chain.leaders);
        zones.observe(leaders.map(|leader| &leader.tracker), now);
    }
    chains
        .into_iter()
        .flat_map(|chain| chain.services)
        .collect()
}

impl Scenario {
    fn chain_length(self) -> usize {
        if self == Self::Chain { 3 } else { 1 }
    }

    /// The day has pools that are recycled each minute. In the other scenarios, each request has a new connection.
    fn connection_minutes(self) -> usize {
        usize::from(self == Self::Day)
    }
}

/// The first Service gets the scenario's demand. Each other one is called by the pods of the one before.
struct Chain {
    services: Vec<SimulatedService>,
    /// One for each Service.
    leaders: Vec<Leader>,
    world: World,
    random: SplitMix64,
}

/// The source of a chain's pods, demand and CPU.
enum World {
    Day(Day),
    /// The Services of the chain, and what the first one faces.
    Steady(Vec<Steady>, Window),
}

impl Chain {
    /// Draws the pods of a chain from `seed`, and starts a simulated cluster for each of its Services.
    fn new(scenario: Scenario, model: Model, seed: u64, config: &ReplayConfig) -> Self {
        let mut random = SplitMix64(seed);
        let (pods, world) = if scenario == Scenario::Day {
            let day = Day::new(&mut random, model);
            (vec![day.pods(0)], World::Day(day))
        } else {
            let mut all = Vec::new();
            for _ in 0..scenario.chain_length() {
                all.push(Steady::new(scenario, &mut random, model));
            }
            let pods = all.iter().map(Steady::pods).collect();
            (pods, World::Steady(all, Window::default()))
        };
        let default_lifetime = scenario.connection_minutes();
        let lifetime = model.connection_minutes.unwrap_or(default_lifetime);
        let mut services = Vec::new();
        for (pods, link) in pods.iter().zip(0..) {
            // The id is part of each pod's name, so it must differ between the Services of a chain.
            services.push(SimulatedService::new(seed ^ link, pods, lifetime, config));
        }
        Self {
            leaders: services.iter().map(|it| Leader::new(it, model)).collect(),
            services,
            world,
            random,
        }
    }

    /// Plays the window `number` of `windows`, and returns what the CPU of each Service's pods depends on.
    fn play(&mut self, scenario: Scenario, number: usize, windows: usize) -> Vec<Usage> {
        let random = &mut self.random;
        match &mut self.world {
            World::Day(day) => vec![day.play(number, &mut self.services[0], random)],
            World::Steady(all, first) => {
                first.advance(scenario, number, windows, random);
                let mut window = *first;
                let mut usages = Vec::new();
                for (steady, service) in all.iter().zip(&mut self.services) {
                    usages.push(steady.play(window, service));
                    // The pods that receive the requests send them on to the next Service.
                    window.demand = service.truths[number].received;
                }
                usages
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn model(services: usize, windows: usize) -> Model {
        Model {
            seed: 1,
            services,
            windows,
            background: 0.2,
            bias: 0.05,
            noise: 0.1,
            connection_minutes: None,
            cpu_limit: None,
            lists_windows: false,
        }
    }

    fn play(scenario: Scenario, services: usize, windows: usize) -> [Outcome; 2] {
        let config = ReplayConfig::with_slice_size(100);
        compare(scenario, model(services, windows), &config)
    }

    #[test]
    fn measured_load_removes_most_overload_that_callers_cause() {
        let [capacity, load] = play(Scenario::Callers, 40, 40);
        assert!(capacity.above_35 >= 0.15, "{capacity:?}");
        assert!(load.above_35 <= 0.05 && load.above_50 == 0.0, "{load:?}");
        assert!(load.mean_plan_changes <= 2.0, "{load:?}");
    }

    #[test]
    fn without_hints_equal_pods_keep_a_third_in_zone_whatever_the_demand() {
        for outcome in play(Scenario::Together, 2, 2) {
            assert!(
                (outcome.in_zone_share_without_hints - 1.0 / 3.0).abs() < 1e-9,
                "{outcome:?}"
            );
        }
    }

    #[test]
    fn zones_that_are_quiet_in_different_services_hold_nothing() {
        let [_, load] = play(Scenario::Chain, 150, 3);
        assert!(load.held < 0.01, "{}", load.held);
    }

    #[test]
    fn pools_follow_clients_that_move_in_all_services_at_once() {
        let [_, load] = compare(
            Scenario::Together,
            Model {
                background: 0.0,
                connection_minutes: Some(1),
                ..model(20, 105)
            },
            &ReplayConfig::with_slice_size(100),
        );
        assert!(load.above_35 <= 0.05 && load.held == 0.0, "{load:?}");
        assert!(load.peak_overload <= 2.0 + 1e-9, "{load:?}");
    }

    #[test]
    fn the_json_names_the_background_cpu_as_its_flag_does() {
        assert_eq!(serde_json::to_value(model(1, 1)).unwrap()["idle"], 0.2);
    }

    #[test]
    fn pods_with_mostly_background_cpu_that_differ_are_rarely_overloaded() {
        let model = Model {
            background: 0.9,
            bias: 0.25,
            ..model(60, 200)
        };
        let [_, load] = compare(Scenario::Cpu, model, &ReplayConfig::with_slice_size(100));
        assert!(load.windows_above_35.unwrap() <= 0.02, "{load:?}");
    }

    #[test]
    fn right_weights_stay_in_spite_of_noise() {
        let [capacity, load] = play(Scenario::Cpu, 40, 40);
        assert_eq!((capacity.above_20, capacity.most_plan_changes), (0.0, 0));
        assert!(load.mean_plan_changes <= 0.1, "{load:?}");
    }

    #[test]
    fn a_zone_that_fails_as_a_whole_attracts_no_traffic() {
        for scenario in [Scenario::DeadZone, Scenario::LostZone] {
            let [capacity, load] = play(scenario, 40, 40);
            assert!(load.held > 0.7, "{load:?}");
            let more = load.share_into_dead_pods.unwrap() - capacity.share_into_dead_pods.unwrap();
            assert!(more < 0.005, "{capacity:?} {load:?}");
        }
    }

    #[test]
    fn over_a_day_measured_load_ends_most_overloads_and_causes_few() {
        let [capacity, load] = play(Scenario::Day, 16, MINUTES_PER_DAY / 2);
        assert!(capacity.windows_above_35.unwrap() > 0.25, "{capacity:?}");
        assert!(
            load.windows_above_35.unwrap() < capacity.windows_above_35.unwrap() / 3.0,
            "{load:?}"
        );
        assert!(
            load.windows_harmed.unwrap() < 0.03 && load.in_zone_of_limit.unwrap() > 0.85,
            "{load:?}"
        );
    }
}
