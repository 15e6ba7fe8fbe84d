//! Under learned weights, no demand loads an endpoint above `(1 + threshold) / s` times the average of its region, where `s`
//! is the smallest share of a zone in its region's capacity. Regions that may be joined count as one.

use std::sync::Arc;

use serde_json::json;
use zonewise_files::typed_slice;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::records::slice::{EndpointRecord, SliceRecord};
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::pipeline::slice::decide_stored;
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::planner::heuristic::Heuristic;

use super::convergence::Run;
use crate::builders::{Build as _, endpoint, node, service, slice};
use crate::dice::Dice;
use crate::for_all::cases;
use crate::geography::Geography;
use crate::sample::{SERVICE, Sample, Shape};
use crate::tally::Tally;

/// Stores the sample's `weights` as learned ones, and returns them as in an annotation. Zones without weight are left out.
pub(super) fn learn(sample: &mut Sample, weights: Vec<u64>) -> String {
    let pairs = sample.geography.zones.iter().zip(&weights);
    let pairs = pairs.filter(|(_, weight)| **weight > 0);
    let pairs: Vec<_> = pairs.map(|(zone, it)| format!("{zone}={it}")).collect();
    let text = pairs.join(",");
    sample.geography.weights = weights;
    sample.heuristic = Heuristic::Overlap;
    sample.settings.traffic_distribution = Some(Heuristic::Overlap);
    for (object, record) in sample.objects.slices.iter_mut().zip(&mut sample.slices) {
        object["metadata"]["annotations"] =
            json!({"zonewise.dev/weights": format!("2026-01-01T00:00:00Z {text}")});
        *record = Arc::new(SliceRecord::read(&typed_slice(object).unwrap()));
    }
    text
}

/// The highest load that the floor allows, as a multiple of the average.
fn bound(sample: &Sample) -> f64 {
    let capacity = Geography::of(&sample.objects.nodes);
    let region_of = |zone: usize| {
        if sample.has_one_ceiling() {
            return 0;
        }
        let target = capacity.target(&json!({"zone": capacity.zones[zone]}), |_| false);
        target.region
    };
    let zones = 0..capacity.zones.len();
    let share = |zone: usize| {
        let near = zones.clone().filter(|it| region_of(*it) == region_of(zone));
        ratio(
            capacity.weights[zone],
            near.map(|it| capacity.weights[it]).sum(),
        )
    };
    1.2 / zones.clone().map(share).fold(1.0, f64::min)
}

/// The highest load under the stored hints. Loads are linear in the demand, so the worst has a single zone.
pub(super) fn worst_load(run: &Run<'_>) -> f64 {
    let mut geography = Geography::of(&run.sample.objects.nodes);
    let mut worst: f64 = 0.0;
    for targets in (0..run.sample.slices.len()).flat_map(|it| run.hinted_views(it)) {
        for zone in 0..geography.zones.len() {
            geography.weights.fill(0);
            geography.weights[zone] = 1;
            worst = worst.max(1.0 + geography.loads(&targets).worst_overload());
        }
    }
    worst
}

#[test]
fn hints_settle_within_the_bound_once_the_last_replica_without_a_floor_has_gone() {
    let tally = Tally::default();
    for (seed, shape) in cases(8000).zip(Shape::ALL.into_iter().cycle()) {
        let mut dice = Dice(u64::from(seed) << 20);
        let mut sample = Sample::random(shape, &mut dice);
        let zones = sample.geography.zones.len();
        let mut weights: Vec<u64> = (0..zones).map(|_| dice.pick(&[0, 1, 3, 9, 30])).collect();
        weights[dice.below(zones)] += 10;
        let text = learn(&mut sample, weights);
        let opt_in = match dice.below(3) {
            0 => service("web").distribution("PreferSameZone"),
            1 => service("web").mode(Heuristic::Overlap.annotation()),
            _ => service("web")
                .mode("Auto")
                .annotated("zonewise.dev/heuristic", "Overlap"),
        };
        // A replica without a floor plans learned weights as it plans fixed ones.
        sample.objects.services[0] = opt_in
            .clone()
            .annotated("zonewise.dev/zone-weights", &*text);
        let old = sample.load();
        sample.objects.services[0] = opt_in.annotated("zonewise.dev/weights-from", "load");
        sample.sometimes_expose(seed);
        let new = sample.load();
        let mut run = Run {
            snapshot: Snapshot::take(&new, Some(SERVICE)),
            sample,
            log: Vec::new(),
        };

        let slices = run.sample.slices.len();
        for index in (0..slices).cycle().take(2 * slices) {
            if dice.one_in(4) {
                run.resubmit(index);
                continue;
            }
            let snapshot =
                Snapshot::take(&old, Some(SERVICE)).with_slices(run.sample.slices.clone());
            let stored = &run.sample.slices[index];
            let decision = decide_stored(&snapshot, Some(SERVICE), stored, &run.sample.settings);
            run.sample.slices[index] = Arc::new(decision.apply(stored));
            run.snapshot = run.snapshot.with_slices(run.sample.slices.clone());
        }
        let slices_before = run.sample.slices.clone();
        run.settle(&mut dice);
        if !run.is_hinted() {
            continue;
        }
        let bound = bound(&run.sample) + 1e-9;
        assert!(worst_load(&run) <= bound, "{bound}: {}", run.describe());

        run.sample.slices = slices_before;
        if run.sample.geography.has_regions() {
            tally.add(["regions"]);
        } else if worst_load(&run) > bound {
            tally.add(["repaired"]);
        }
    }
    tally.assert_often(&["regions", "repaired"], 100);
}

#[test]
fn a_service_too_large_for_the_usual_search_keeps_its_floor_and_its_hints() {
    // Auto can plan the first weights above the floor, and not the second.
    for weights in [vec![45, 40, 15], vec![80, 15, 5]] {
        let mut sample = Sample::random(Shape::OneSlice, &mut Dice(1));
        let zones = ["a", "b", "c"];
        let pod =
            |it: usize| endpoint(format!("10.0.{}.{}", it / 200, it % 200)).in_zone(zones[it % 3]);
        sample.objects.nodes = zones.map(|zone| node(zone, zone, "4000m")).into();
        sample.objects.slices = vec![slice("web", "web", (0..1200).map(pod))];
        let opt_in = service("web").mode(Heuristic::Overlap.annotation());
        sample.objects.services = vec![opt_in.annotated("zonewise.dev/weights-from", "load")];
        sample.geography = Geography::of(&sample.objects.nodes);
        learn(&mut sample, weights);
        let cluster = sample.load();
        let snapshot = Snapshot::take(&cluster, Some(SERVICE));
        let stored = &sample.slices[0];
        let hinted =
            decide_stored(&snapshot, Some(SERVICE), stored, &sample.settings).apply(stored);
        for zone in zones {
            let names = |it: &&EndpointRecord| it.hints.zones().contains(&NameHash::of(zone));
            let serving = hinted.endpoints.iter().filter(names).count();
            assert!(serving >= 334 || serving == 0, "{zone}: {serving}");
        }
        assert!(hinted.has_zone_hints());
    }
}

/// Zones a, b and c with these cores, and even learned weights. Each pod is hinted for its own zone.
pub(super) fn two_pods_in_each_zone(cores: [u32; 3]) -> Sample {
    let mut sample = Sample::random(Shape::OneSlice, &mut Dice(1));
    let zones = ["a", "b", "c"];
    let pod = |it: usize| {
        let zone = zones[it / 2];
        endpoint(format!("10.0.0.{it}"))
            .in_zone(zone)
            .hinted([zone])
    };
    let nodes = zones.iter().zip(cores);
    let nodes = nodes.map(|(zone, cores)| node(zone, zone, format!("{cores}000m")));
    sample.objects.nodes = nodes.collect();
    sample.objects.slices = vec![slice("web", "web", (0..6).map(pod))];
    let opt_in = service("web").mode(Heuristic::Overlap.annotation());
    sample.objects.services = vec![opt_in.annotated("zonewise.dev/weights-from", "load")];
    sample.geography = Geography::of(&sample.objects.nodes);
    learn(&mut sample, vec![33; 3]);
    sample
}

#[test]
fn a_large_node_moves_no_hint_under_learned_weights() {
    let sample = two_pods_in_each_zone([80, 16, 16]);
    let cluster = sample.load();
    let snapshot = Snapshot::take(&cluster, Some(SERVICE));
    let stored = &sample.slices[0];
    let decision = decide_stored(&snapshot, Some(SERVICE), stored, &sample.settings);
    assert_eq!(decision.reason, None);
    assert!(!decision.differs(stored));
}
