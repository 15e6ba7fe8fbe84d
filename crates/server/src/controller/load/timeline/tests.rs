use std::time::Duration;

use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::usage::utilization::Basis;
use zonewise_hints::planner::zone_weights::ZoneWeights;
use zonewise_load::{Change, ChangeCause};

use super::*;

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
    let after = Tuning {
        spread: percent,
        ..Tuning::default()
    };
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
        assert_eq!(figures, [4.2, 0.9, 0.33].map(Some));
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

#[test]
fn pods_that_fill_alike_have_an_average_as_high_as_their_peak() {
    let mut timeline = timeline();
    for minute in 0..DAY {
        let cpu = if minute == 21 { 1.0 } else { 0.1 };
        timeline.add_reading(Reading {
            mean_cpu: Some(cpu),
            ..window(minute, cpu)
        });
    }
    let points = timeline.report().points;
    assert!(points.iter().any(|it| it.peak_cpu == Some(1.0)));
    assert!(points.iter().all(|it| it.mean_cpu == it.peak_cpu));
}

#[test]
fn a_help_or_lasting_busy_pods_count_once_and_for_a_day() {
    let mut all = [timeline(), timeline(), timeline()];
    all[0].add_change(change(1, ChangeCause::Busy, 100));
    all[0].add_change(change(5, ChangeCause::Unready, 100));
    all[0].add_change(change(30, ChangeCause::Calm, 0));
    all[1].add_reading(Reading {
        stays_busy: true,
        ..window(20, 1.0)
    });
    all[2].add_change(change(1, ChangeCause::FixedSpread, 100));
    let count = |minute| {
        let count = count_needed_help(all.iter(), at(minute)).unwrap();
        (count.services, count.since.0, count.whole_day)
    };
    assert_eq!(count(40), (2, at(0), false));
    assert_eq!(count(DAY + 5), (2, at(5), true));
    assert_eq!(count(DAY + 6), (1, at(6), true));
    assert_eq!(count(DAY + 21), (0, at(21), true));
    assert!(count_needed_help(all[..0].iter(), at(40)).is_none());
}

#[test]
fn weights_are_rounded_and_named_only_if_a_share_moves_by_a_point() {
    let describe = |cause, spread, before: &str, after: &str| {
        let weights = Change {
            before: ZoneWeights::parse(before).unwrap(),
            weights: ZoneWeights::parse(after).unwrap(),
            overload: 0.0,
        };
        let mut record = change(1, cause, spread);
        record.set_weights(&weights, true);
        (record.is_noticeable(), record.describe(&weights))
    };
    let (is_noticeable, help) = describe(ChangeCause::Busy, 100, "p=50,q=50", "p=49.99,q=50");
    assert!(is_noticeable && !help.contains("weights"), "{help}");
    // These would round to different figures.
    assert!(!describe(ChangeCause::Locality, 0, "p=49.4,q=50.6", "p=49.6,q=50.4").0);

    let (is_noticeable, text) = describe(ChangeCause::Locality, 0, "p=49.99,q=50", "p=64.2,q=35.8");
    let end = "from p=50%,q=50% to p=64%,q=36%";
    assert!(is_noticeable && text.ends_with(end), "{text}");
    assert!(describe(ChangeCause::Locality, 0, "p=50,q=50", "p=99.99").0);
}

#[test]
fn a_return_of_everything_repeats_no_phrase() {
    let before = Tuning {
        spread: 50,
        threshold: 10,
        ..Tuning::default()
    };
    let mut record = LoopChange::new(at(1), ChangeCause::Calm, [before, Tuning::default()]);
    let weights = Change {
        before: ZoneWeights::parse("p=80,q=20").unwrap(),
        weights: ZoneWeights::parse("p=50,q=50").unwrap(),
        overload: 0.0,
    };
    record.set_weights(&weights, false);
    let message = record.report().message;
    assert_eq!(message.matches(", and ").count(), 2, "{message}");
    assert!(!message.contains("again"), "{message}");
}

/// The rest of 1 KiB is for the names of pods, and for the map of the timelines.
#[test]
fn a_full_timeline_is_small() {
    let size = size_of::<Timeline>() + MAX_CHANGES * size_of::<LoopChange>();
    assert!(size <= 870, "{size} bytes");
}
