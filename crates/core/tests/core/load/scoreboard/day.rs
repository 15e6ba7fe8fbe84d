//! Plays an ordinary day for autoscaled Services, each in the mode that `recommend` gives it.

use std::collections::BTreeMap;
use std::ops::Range;

use zonewise_report::{Action, ServiceAction};

use super::super::world::{Router, Scrapes, TICKS_IN_WINDOW};
use super::event::DAILY_SWING;
use super::judge::Plays;
use super::play::WayIn;
use super::random::RandomScene;
use super::scene::{Scene, scene};
use super::sums::Comparison;
use super::{MIXED_VARIATION, has_mixed_pods, variable};

/// The autoscaler has followed the traffic after so many minutes.
const MINUTES_AT_PEAK: usize = 15;

/// Clients that keep their connections roll out so often.
const FOUR_HOURS: usize = 4 * 60 * TICKS_IN_WINDOW;

/// The manual asks users to run `recommend` at the peak of their traffic.
fn ask_at_peak(service: Scene, scrapes: Scrapes, seed: u64) -> ServiceAction {
    let at_peak = service.traffic_times(1.0 + DAILY_SWING);
    let settled = at_peak.wait(MINUTES_AT_PEAK);
    let world = settled.world_after(Router::NoHints, scrapes, seed);
    world.recommendation()
}

/// `None` if the Service stays without hints.
fn way_in_of(recommended: &ServiceAction) -> Option<WayIn> {
    match recommended.action {
        Action::PreferSameZone => Some(WayIn::SafetyNet),
        Action::Overlap if recommended.needs_safe_start => Some(WayIn::OptIn),
        Action::None => None,
        _ => panic!("the model can't play this action: {recommended:?}"),
    }
}

/// A Service without a `way_in` has no hints under zonewise either.
fn play_day(service: RandomScene, way_in: Option<WayIn>, scrapes: Scrapes) -> Plays {
    let mut day = service.on_an_ordinary_day();
    let mut router = Router::NoHints;
    if let Some(way_in) = way_in {
        day.way_in = way_in;
        router = Router::Zonewise;
    }
    // The Service has just got its mode, so the steps of the safe start are a part of the day.
    let mut steps = day.at_start().without_warm_up();
    if has_mixed_pods() {
        steps = steps.then(|world| world.pod_variation = MIXED_VARIATION);
    }
    match variable("TRAFFIC").as_str() {
        "" => {}
        "kept" => steps = steps.then(|world| world.keep_connections(None, FOUR_HOURS)),
        "pools" => {
            steps = steps.then(|world| {
                world.probed_port = Some(8080);
                world.keep_pools(FOUR_HOURS);
            });
        }
        other => panic!("TRAFFIC must be kept or pools, not {other}"),
    }
    let steps = day.add_events(steps);
    Plays::of_steps(day, &steps, router, scrapes)
}

/// A `chosen` way in replaces the actions of `recommend`.
pub fn print(seeds: Range<u64>, chosen: Option<WayIn>, scrapes: Scrapes) {
    println!("\nA day for each autoscaled Service of the seeds {seeds:?}.");
    println!("Pods with room can use at least twice their request. The others are tight.");
    println!("{}", Comparison::HEADING);
    let mut groups: BTreeMap<String, (usize, Comparison)> = BTreeMap::new();
    let mut all = Comparison::default();
    for service in seeds.map(RandomScene::draw) {
        if !service.is_autoscaled() {
            continue;
        }
        let cpu = if service.cpu.has_room() {
            "with room"
        } else {
            "tight"
        };
        let mut names = vec![cpu.to_owned()];
        let mut way_in = chosen;
        if chosen.is_none() {
            let recommended = ask_at_peak(service.at_start(), scrapes, service.seed);
            way_in = way_in_of(&recommended);
            names.push(format!("{}: {}", recommended.action, recommended.reason));
        }

        let plays = play_day(service, way_in, scrapes);
        all.add(&plays);
        for name in names {
            let (count, comparison) = groups.entry(name).or_default();
            *count += 1;
            comparison.add(&plays);
        }
    }
    for (name, (count, comparison)) in groups {
        println!("{name}");
        comparison.print(&format!("{count} Services"));
    }
    all.print("all");
}

#[test]
fn a_service_gets_overlap_wherever_hints_can_gain() {
    let way_in = |pods: &[usize], load| {
        let service = scene("a day", pods, load);
        way_in_of(&ask_at_peak(service, Scrapes::METRICS_SERVER, 1))
    };
    assert_eq!(way_in(&[2, 2, 2], 0.15), Some(WayIn::OptIn));
    assert_eq!(way_in(&[2, 2, 2], 0.25), Some(WayIn::OptIn));
    assert_eq!(way_in(&[1, 0, 0], 0.15), None);
}
