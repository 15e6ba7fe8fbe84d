use std::time::Duration;

use super::*;
use zonewise_core::cluster::tuning::Tuning;
use zonewise_core::cluster::utilization::Basis;
use zonewise_core::load::ChangeCause;

const START: i64 = 1_800_000_000;
const DAY: i64 = 24 * 60;

fn at(minute: i64) -> Timestamp {
    time(START + 60 * minute).0
}

/// A window in which the average pod uses 40%, and all traffic stays in its zone.
fn window(minute: i64, busiest: f64) -> Reading {
    Reading {
        time: at(minute),
        window: Duration::from_mins(1),
        in_zone_share: Some(1.0),
        mean_cpu: Some(0.4),
        busiest_cpu: Some(busiest),
        ..Reading::default()
    }
}

fn timeline() -> Timeline {
    Timeline::new(&window(0, 0.5))
}

fn change(minute: i64, cause: ChangeCause, percent: u8) -> LoopChange {
    let mut after = Tuning::default();
    after.spread = percent;
    LoopChange::new(at(minute), cause, [Tuning::default(), after])
}

#[test]
fn a_spike_in_one_glance_stays_for_a_day_wherever_it_falls() {
    for spike in (0..2 * DAY).step_by(97) {
        let mut timeline = timeline();
        for minute in 0..=spike + DAY {
            timeline.add_reading(window(minute, 0.5));
            if minute == spike {
                timeline.add_reading(Reading {
                    is_glance: true,
                    in_zone_share: Some(1.0 / 3.0),
                    mean_cpu: Some(0.9),
                    ..window(minute, 4.2)
                });
            }
        }

        let report = timeline.report();
        assert_eq!((report.since.0, report.step_seconds), (at(0), 960));
        let (high, usual): (Vec<_>, Vec<_>) =
            report.points.iter().partition(|it| it.peak_cpu > Some(0.5));
        let [point] = high[..] else {
            panic!("minute {spike}: {high:?}");
        };
        let age = at(spike).duration_since(point.time.0).as_secs();
        assert!((0..960).contains(&age), "minute {spike}: {point:?}");
        let figures = [point.peak_cpu, point.mean_cpu, point.in_zone_share];
        assert_eq!(figures, [4.2, 0.4, 0.33].map(Some));
        assert!(usual.len() >= 90 && usual.iter().all(|it| it.in_zone_share == Some(1.0)));
    }
}

#[test]
fn a_young_timeline_has_a_point_for_each_window_and_none_for_a_gap() {
    let mut timeline = timeline();
    for minute in [0, 1, 5] {
        timeline.add_reading(window(minute, 0.5));
    }
    let times: Vec<_> = timeline
        .report()
        .points
        .iter()
        .map(|it| it.time.0)
        .collect();
    assert_eq!(times, [0, 1, 5].map(at));
}

#[test]
fn a_clock_that_jumps_loses_no_reading() {
    let mut timeline = timeline();
    timeline.add_reading(window(10, 0.5));
    timeline.add_reading(window(-DAY, 0.7));
    let peaks = |timeline: &Timeline| {
        let points = timeline.report().points.into_iter();
        points.map(|it| it.peak_cpu.unwrap()).collect::<Vec<_>>()
    };
    assert_eq!(peaks(&timeline), [0.7]);
    timeline.add_reading(window(400 * DAY, 0.6));
    assert_eq!(peaks(&timeline), [0.6]);
    assert_eq!(timeline.report().points[0].time.0, at(400 * DAY));
}

#[test]
fn the_recent_peak_lasts_five_windows() {
    let mut timeline = timeline();
    timeline.add_reading(Reading {
        is_glance: true,
        ..window(0, 0.98)
    });
    for minute in 1..=6 {
        assert_eq!(timeline.recent().peak_cpu, Some(0.98));
        timeline.add_reading(window(minute, 0.5));
    }
    assert_eq!(timeline.recent().peak_cpu, Some(0.5));
}

#[test]
fn the_steps_of_a_return_never_evict_the_last_help() {
    let mut timeline = timeline();
    let minutes = |timeline: &Timeline| {
        let changes = timeline.report().changes.into_iter();
        let seconds = changes.map(|it| it.time.0.as_second() - START);
        seconds.map(|second| second / 60).collect::<Vec<_>>()
    };
    timeline.add_change(change(1, ChangeCause::Busy, 100));
    timeline.add_change(change(2, ChangeCause::Busy, 100));
    for minute in 3..=20 {
        timeline.add_change(change(minute, ChangeCause::Calm, 65));
    }
    assert_eq!(minutes(&timeline), [20, 19, 18, 17, 16, 15, 14, 2]);
    assert_eq!(timeline.report().spread.unwrap().since.0, at(1));
    let recent = timeline.recent();
    assert_eq!((recent.helps, recent.spread), (2, 0.65));

    timeline.add_change(change(21, ChangeCause::Busy, 100));
    timeline.add_change(change(22, ChangeCause::Calm, 0));
    assert_eq!(minutes(&timeline), [22, 21, 20, 19, 18, 17, 16, 15]);
    assert!(timeline.report().spread.is_none());
}

#[test]
fn a_help_names_the_pod_and_its_cpu() {
    let mut help = change(1, ChangeCause::Busy, 100);
    help.set_trigger("web-3", 0.984, Basis::Limit);
    let report = help.report();
    assert_eq!((&*report.cause, report.cpu), ("Busy", Some(0.98)));
    let end = ", each zone now uses all pods. Pod web-3 used 98% of its CPU limit.";
    assert!(report.message.ends_with(end), "{report:?}");
}

/// The rest of 1 KiB is for the names of pods, and for the map of the timelines.
#[test]
fn a_full_timeline_is_small() {
    let size = size_of::<Timeline>() + MAX_CHANGES * size_of::<LoopChange>();
    assert!(size <= 870, "{size} bytes");
}
