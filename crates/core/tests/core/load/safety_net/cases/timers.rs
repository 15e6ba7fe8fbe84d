//! Work of its own in a zone's only pod looks like traffic, but no spread relieves that pod.

use zonewise_hints::cluster::metadata::annotations::HEURISTIC;

use super::{Case, GUARANTEED};
use crate::load::world::{TICKS_IN_WINDOW, annotations, float};

const QUIET: [f64; 3] = [0.12; 3];

impl Case {
    /// Every five minutes, the timer of the next pod fills it for so many `ticks`. Returns the mean
    /// share in zone.
    fn run_timers(&mut self, minutes: usize, ticks: usize) -> f64 {
        let mut in_zone = Vec::new();
        for pod in (0..3).cycle().take(minutes / 5) {
            for tick in 0..5 * TICKS_IN_WINDOW {
                self.world.pods[pod].containers[0].base = if tick < ticks { 0.9 } else { 0.0 };
                self.send_for_ticks(1, &QUIET);
                in_zone.push(self.world.in_zone());
            }
        }
        in_zone.iter().sum::<f64>() / float(in_zone.len())
    }
}

/// `phase` is the tick of a window at which the timers begin.
fn net_at(phase: usize) -> Case {
    let mut case = Case::net(&[1, 1, 1], &[GUARANTEED]);
    case.send_for_ticks(5 * TICKS_IN_WINDOW + phase, &QUIET);
    case
}

#[test]
fn a_spread_that_brought_no_relief_is_not_repeated() {
    for (ticks, minutes_to_learn) in [(9, 30), (24, 60)] {
        for phase in 0..TICKS_IN_WINDOW {
            let mut case = net_at(phase);
            case.run_timers(minutes_to_learn, ticks);
            let in_zone = case.run_timers(60, ticks);
            assert!(in_zone > 0.85, "{ticks} ticks from {phase}: {in_zone}");
        }
    }
}

#[test]
fn a_real_overload_beside_timers_gets_help_at_once() {
    let full_seconds = |minutes_of_timers, ticks, demand: [f64; 3]| {
        let mut case = net_at(6);
        case.run_timers(minutes_of_timers, ticks);
        assert!(!case.borrows());
        case.send(10, &demand).full
    };
    let surge = [1.3, 0.4, 0.4];
    let in_one_zone = [1.3, 0.12, 0.12];
    for (ticks, longest_wait) in [(9, 60), (24, 240)] {
        assert!(full_seconds(90, ticks, surge) <= full_seconds(0, ticks, surge));
        // Only its length tells a surge in one zone from a timer.
        let without_timers = full_seconds(0, ticks, in_one_zone);
        assert!(full_seconds(90, ticks, in_one_zone) <= without_timers + longest_wait);
    }
}

#[test]
fn a_spread_that_brings_relief_ends_the_waits() {
    let mut case = net_at(6);
    case.run_timers(60, 9);
    let waited = case.send(6, &[1.3, 0.12, 0.12]).full;
    case.send(100, &QUIET);
    assert!(case.send(6, &[1.3, 0.12, 0.12]).full < waited);
}

#[test]
fn a_spread_that_brought_relief_delays_no_later_one() {
    let mut case = net_at(0);
    let mut full_seconds = Vec::new();
    for _ in 0..3 {
        full_seconds.push(case.send(4, &[1.3, 0.12, 0.12]).full);
        case.send(100, &QUIET);
    }
    assert!(
        full_seconds.iter().all(|it| *it <= full_seconds[0]),
        "{full_seconds:?}"
    );
}

#[test]
fn auto_returns_to_its_zones_as_soon_as_the_net_does() {
    let loaded = [0.6; 3];
    let [net, auto] = [false, true].map(|is_auto| {
        let mut case = Case::opted_in(&[1, 1, 1], &[GUARANTEED]);
        if is_auto {
            annotations(&mut case.world.scene.services[0])[HEURISTIC] = "Auto".into();
        } else {
            case.world.use_safety_net();
        }
        case.world.publish();
        case.send(15, &loaded);
        case.change_apps_in('a', |it| it.base = 0.39);
        assert!(case.send(2, &loaded).borrowing > 0);
        case.change_apps_in('a', |it| it.base = 0.0);
        case.send(120, &loaded)
    });
    assert_eq!(auto.full, 0);
    assert!(
        auto.borrowing <= net.borrowing.min(6 * 60),
        "{auto:?} {net:?}"
    );
}
