//! Under `zonewise.dev/spread`, no demand loads an endpoint above `1 / spread` times the average of its region.

use std::sync::Arc;

use serde_json::json;
use zonewise_files::typed_slice;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::planner::heuristic::Heuristic;

use super::convergence::Run;
use super::floor::{learn, worst_load};
use crate::builders::{Build as _, service};
use crate::decisions::annotate;
use crate::dice::Dice;
use crate::for_all::cases;
use crate::sample::{SERVICE, Sample, Shape};
use crate::tally::Tally;

const SPREAD: &str = "zonewise.dev/spread";

/// Settles the sample under the spread, and checks the bound on each port, whichever duplicates kube-proxy picks.
fn check(mut sample: Sample, percent: u8, dice: &mut Dice, tally: &Tally) {
    let value = format!("{percent}%");
    if dice.one_in(3) {
        let namespace = json!({"kind": "Namespace", "metadata": {"name": "shop"}});
        let namespace = namespace.annotated(SPREAD, value).to_string();
        let added = sample.objects.add_text("shop".as_ref(), &namespace);
        added.unwrap();
    } else {
        annotate(&mut sample.objects.services[0], SPREAD, &value);
    }
    let cluster = sample.load();
    let mut run = Run {
        snapshot: Snapshot::take(&cluster, Some(SERVICE)),
        sample,
        log: Vec::new(),
    };
    run.settle(dice);
    let bound = 100.0 / f64::from(percent) + 1e-9;
    assert!(worst_load(&run) <= bound, "{percent}%: {}", run.describe());

    if run.is_hinted() {
        let geography = &run.sample.geography;
        tally.add([run.sample.heuristic.as_str()]);
        tally.add(geography.has_regions().then_some("regions"));
        tally.add(geography.weights.contains(&0).then_some("no weight"));
    }
}

#[test]
fn the_widest_spread_evens_the_load_of_every_opted_in_service() {
    let tally = Tally::default();
    for (seed, shape) in cases(6000).zip(Shape::ALL.into_iter().cycle()) {
        let mut dice = Dice(u64::from(seed) << 20);
        let mut sample = Sample::random(shape, &mut dice);
        sample.sometimes_expose(seed);
        check(sample, 100, &mut dice, &tally);
    }
    let kinds = ["Auto", "Overlap", "PreferZone", "regions", "no weight"];
    tally.assert_often(&kinds, 100);
}

#[test]
fn a_lower_spread_bounds_the_load_of_overlap_for_any_demand() {
    let tally = Tally::default();
    for (seed, shape) in cases(8000).zip(Shape::ALL.into_iter().cycle()) {
        let mut dice = Dice(u64::from(seed) << 20);
        let mut sample = Sample::random(shape, &mut dice);
        sample.sometimes_expose(seed);
        sample.heuristic = Heuristic::Overlap;
        sample.settings.traffic_distribution = Some(Heuristic::Overlap);
        let service = &mut sample.objects.services[0];
        if service["spec"]["trafficDistribution"].is_null() {
            annotate(service, "zonewise.dev/heuristic", "Overlap");
        }
        let percent = dice.pick(&[20, 34, 50, 66, 75, 90]);
        check(sample, percent, &mut dice, &tally);
    }
    tally.assert_often(&["Overlap", "regions", "no weight"], 100);
}

#[test]
fn the_larger_of_the_fixed_and_the_stored_spread_applies() {
    for (fixed, stored) in [(66, 50), (50, 66), (66, 0), (0, 66)] {
        let mut sample = super::floor::two_pods_in_each_zone([16; 3]);
        sample.objects.services[0] = service("web")
            .mode(Heuristic::Overlap.annotation())
            .annotated("zonewise.dev/weights-from", "load")
            .annotated(SPREAD, format!("{fixed}%"));
        let tuning = format!("2026-01-01T00:00:00Z spread={stored}");
        let slice = &mut sample.objects.slices[0];
        annotate(slice, "zonewise.dev/tuning", &tuning);
        sample.slices[0] = Arc::new(SliceRecord::read(&typed_slice(slice).unwrap()));
        let cluster = sample.load();
        let mut run = Run {
            snapshot: Snapshot::take(&cluster, Some(SERVICE)),
            sample,
            log: Vec::new(),
        };
        run.settle(&mut Dice(1));
        // Four of the six pods serve each zone.
        assert!((worst_load(&run) - 1.5).abs() < 1e-9, "{}", run.describe());
    }
}

#[test]
fn the_uneven_hints_of_a_first_step_come_to_rest_within_their_spread() {
    let tally = Tally::default();
    for (seed, shape) in cases(4000).zip(Shape::ALL.into_iter().cycle()) {
        let mut dice = Dice(u64::from(seed) << 20);
        let mut sample = Sample::random(shape, &mut dice);
        let weights = vec![10; sample.geography.zones.len()];
        learn(&mut sample, weights);
        let percent = dice.pick(&[83, 90, 95]);
        let tuning = format!("2026-01-01T00:00:00Z spread={percent},cause=start,hints=test");
        for (object, record) in sample.objects.slices.iter_mut().zip(&mut sample.slices) {
            annotate(object, "zonewise.dev/tuning", &tuning);
            *record = Arc::new(SliceRecord::read(&typed_slice(object).unwrap()));
        }
        sample.objects.services[0] = service("web")
            .mode(Heuristic::Overlap.annotation())
            .annotated("zonewise.dev/weights-from", "load");
        sample.sometimes_expose(seed);

        let cluster = sample.load();
        let mut run = Run {
            snapshot: Snapshot::take(&cluster, Some(SERVICE)),
            sample,
            log: Vec::new(),
        };
        run.settle(&mut dice);
        let worst = worst_load(&run);
        assert!(
            worst <= 100.0 / f64::from(percent) + 1e-9,
            "{}",
            run.describe()
        );
        if worst > 1.01 {
            tally.add(["uneven"]);
            tally.add(run.sample.geography.has_regions().then_some("regions"));
        }
    }
    tally.assert_often(&["uneven", "regions"], 20);
}
