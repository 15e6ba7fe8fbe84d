//! Properties over random Services: advice holds when it is followed, and every view of it agrees.

use std::sync::Arc;

use zonewise_hints::cluster::facts::data_plane::{IgnoringNodes, Requirement};
use zonewise_hints::settings::WeightsFrom;
use zonewise_hints::words::looks_even;
use zonewise_load::{MARGIN, TOLERANCE};
use zonewise_report::{Depth, Filter, LoadRemedy, QualityReport, ServiceReport, Sort};

use super::scene::{Scene, Seen, WEB};
use crate::dice::Dice;
use crate::for_all::cases;
use crate::loads::Loads;
use crate::tally::Tally;

const ROUNDING: f64 = 1e-9;

/// Measured shares and the weights that follow from them are rounded.
const SLACK: f64 = 0.002;

fn numbers<T: From<u8>>(dice: &mut Dice, count: usize, from: &[u8]) -> Vec<T> {
    (0..count).map(|_| dice.pick(from).into()).collect()
}

/// The data plane of each case: first kube-proxy, and then half as many cases for the others in turn.
fn data_planes(count: u32) -> impl Iterator<Item = Requirement> {
    let others = [
        Requirement::Annotation,
        Requirement::AnnotationOrPreferClose,
        Requirement::AnnotationOrSameZone,
        Requirement::Auto,
    ];
    let others = cases(count / 2).zip(others.into_iter().cycle());
    let kube_proxy = cases(count).map(|_| Requirement::None);
    kube_proxy.chain(others.map(|(_, needs)| needs))
}

/// Returns a scene that is `seen` in one of these ways, its weights, and its description.
fn random(dice: &mut Dice, seen: &[Seen], needs: Requirement) -> (Scene, Vec<u64>, String) {
    let zones = 2 + dice.below(3);
    let cpus: Vec<u32> = numbers(dice, zones, &[4, 4, 4, 6, 8]);
    let mut pods: Vec<u32> = numbers(dice, zones, &[0, 1, 1, 2, 2, 3, 4]);
    pods[0] += 1;
    let setup = dice.pick(&["", "PreferSameZone", "Auto", "Overlap", "Following"]);
    let weights: Vec<u64> = cpus.iter().copied().map(u64::from).collect();
    let demand = if dice.one_in(3) {
        weights.clone()
    } else {
        numbers(dice, zones, &[1, 4, 5, 6, 8, 12])
    };
    let seen = dice.pick(seen);
    let mut scene = Scene::new(&cpus, &pods, setup).under(&demand, seen);
    let stored = dice.pick(&["decided", "decided", "decided", "own zones", "none"]);
    match stored {
        "own zones" => scene.hint_own_zones(),
        "none" => scene.remove_hints(),
        _ => {}
    }
    let source = dice.pick(&[WeightsFrom::Capacity, WeightsFrom::Load]);
    scene.settings.weights_from = source;
    let case = format!("{cpus:?} {pods:?} {setup:?} {demand:?} {seen:?} {stored:?} {source:?}");
    scene.data_plane.requirement = needs;
    let has_old_name = needs != Requirement::None && setup == "PreferSameZone" && dice.one_in(2);
    if has_old_name {
        scene.objects.services[0]["spec"]["trafficDistribution"] = "PreferClose".into();
    }
    (scene, weights, format!("{case} {needs} {has_old_name}"))
}

#[track_caller]
fn assert_gives(loads: &Loads, printed: QualityReport, tolerance: f64, case: &str) {
    let found = (loads.in_zone(), loads.worst_overload());
    let has_load = match printed.worst_overload {
        Some(printed) => (found.1 - printed).abs() <= tolerance,
        // The report leaves out an even load under the hints of Kubernetes.
        None => looks_even(found.1),
    };
    let is_met = has_load && (found.0 - printed.in_zone_share.unwrap()).abs() <= tolerance;
    assert!(is_met, "{case}: {found:?} is not {printed:?}");
}

/// The other pods keep their hints if those are nearly as good as a fresh plan.
#[track_caller]
fn assert_pods_give(changed: Scene, demand: &[u64], printed: QualityReport, case: &str) {
    let keep = changed.settings.keep;
    let loads = changed.decided().loads(demand);
    let found = (loads.in_zone(), loads.worst_overload());
    let is_met = found.0 >= printed.in_zone_share.unwrap() - keep.in_zone - SLACK
        && found.1 <= printed.worst_overload.unwrap() + keep.overload + SLACK;
    assert!(is_met, "{case}: {found:?} is not {printed:?}");
}

#[test]
fn every_gain_keeps_the_printed_share_in_zone_and_no_less_than_today() {
    let (mut dice, tally) = (Dice(41), Tally::default());
    for needs in data_planes(3000) {
        let (mut scene, weights, case) = random(&mut dice, &Seen::ALL, needs);
        if scene.seen == Seen::Bytes {
            scene.bytes = Some(scene.demand.clone());
        } else if dice.one_in(5) {
            scene.bytes = Some(numbers(&mut dice, weights.len(), &[4, 5, 6]));
        }
        let case = format!("{case} {:?}", scene.bytes);
        let record = scene.record();
        let today = scene.loads(&weights);
        assert_gives(&today, record.row.now, ROUNDING, &case);
        let Some(placement) = &record.row.placement else {
            continue;
        };
        tally.add(["Placement"]);
        tally.add(record.row.changes.then_some("from other hints"));
        let mut changed = scene.clone();
        changed.change_pods(&record.placement_steps[0].message);
        let in_zone = changed.clone().decided().loads(&weights).in_zone();
        assert!(in_zone >= today.in_zone() - ROUNDING, "{case}: {in_zone}");
        // The figures are those of a fresh plan.
        assert_pods_give(changed.clone(), &weights, placement.result, &case);
        changed.remove_hints();
        let changed = changed.decided();
        assert_gives(&changed.loads(&weights), placement.result, ROUNDING, &case);
        let ceiling = record.threshold + ROUNDING;
        assert!(
            placement.result.worst_overload.unwrap() <= ceiling,
            "{case}"
        );
        if let Some(bytes) = &scene.bytes {
            tally.add(["under bytes"]);
            let (before, after) = (scene.loads(bytes), changed.loads(bytes));
            assert!(after.in_zone() >= before.in_zone() - SLACK, "{case}");
            assert!(after.worst_overload() <= ceiling + MARGIN + SLACK, "{case}");
        }
    }
    tally.assert_often(&["Placement", "from other hints", "under bytes"], 60);
}

#[test]
fn every_planned_step_gives_its_figure_and_loses_locality_only_for_a_problem() {
    let (mut dice, tally) = (Dice(43), Tally::default());
    for needs in data_planes(2000) {
        let (scene, weights, case) = random(&mut dice, &Seen::ALL, needs);
        let record = scene.record();
        let today = scene.loads(&weights).in_zone();
        let mut shares = Vec::new();
        for remedy in &record.remedies {
            tally.add(["Endpoints"]);
            let mut changed = scene.clone();
            for (zone, more) in &remedy.zones {
                changed.add(zone, *more);
            }
            assert_pods_give(
                changed,
                &weights,
                remedy.result,
                &format!("{case}: {remedy:?}"),
            );
            shares.extend(remedy.result.in_zone_share);
        }
        if let Some(step) = record.placement_steps.first() {
            tally.add(["Move"]);
            let mut changed = scene.clone();
            changed.change_pods(&step.message);
            assert_pods_give(changed, &weights, step.result, &case);
            shares.extend(step.result.in_zone_share);
        }
        if shares.iter().any(|it| *it < today - ROUNDING) {
            assert!(record.row.problem, "{case}");
        }
    }
    tally.assert_often(&["Endpoints", "Move"], 60);
}

/// The demand that the measurement shows. Samples can leave a part of the true one open.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn measured_demand(scene: &Scene, record: &ServiceReport) -> Vec<u64> {
    let Some(measured) = &record.row.measured else {
        return scene.demand.clone();
    };
    let shares = measured.weights.as_ref().unwrap().0.iter();
    shares.map(|it| (it.1 * 1e6).round() as u64).collect()
}

/// Follows a step that answers a measurement, and returns its kind.
fn check_step(
    scene: &Scene,
    record: &ServiceReport,
    step: &LoadRemedy,
    case: &str,
) -> &'static str {
    let mut changed = scene.clone();
    match &*step.kind {
        "Pods" => {
            changed.change_pods(&step.message);
            assert_pods_give(changed, &measured_demand(scene, record), step.result, case);
            "Pods"
        }
        _ if step.conditional => {
            let start = changed.decided();
            let at_first = start.loads(&scene.demand).worst_overload();
            let (learned, is_paused) = start.after_the_loop();
            let busiest = learned.loads(&scene.demand).worst_overload();
            let bound = record.threshold + TOLERANCE + SLACK;
            let printed = step.result.worst_overload;
            assert!(printed.is_none_or(|it| it <= bound), "{case}");
            // A known limit: where zones share pods, the first weights can be so far off that they fail their trial.
            if is_paused {
                assert!(busiest <= bound.max(at_first + SLACK), "{case}: {busiest}");
                return "Paused";
            }
            assert!(busiest <= bound, "{case}: {busiest}");
            "Loop"
        }
        _ => {
            assert_eq!(step.result, QualityReport::default(), "{case}");
            "without a result"
        }
    }
}

#[test]
fn every_measured_step_gives_its_figure_and_one_sample_promises_nothing() {
    let (mut dice, tally) = (Dice(44), Tally::default());
    let seen = [Seen::OneSample, Seen::Window, Seen::Lasting, Seen::Bytes];
    let mut kinds = Vec::new();
    for needs in data_planes(2000) {
        let (scene, _, case) = random(&mut dice, &seen, needs);
        let record = scene.record();
        for step in &record.load_remedies {
            let case = format!("{case}: {step:?}");
            let kind = check_step(&scene, &record, step, &case);
            tally.add([kind]);
            kinds.push(kind);
            if kind == "Pods" {
                assert!(matches!(scene.seen, Seen::Lasting | Seen::Bytes), "{case}");
            }
        }
    }
    tally.assert_often(&["Loop"], 60);
    tally.assert_often(&["Pods"], 10);
    let count = |kind| kinds.iter().filter(|it| **it == kind).count();
    let paused = count("Paused");
    assert!(paused <= 1 + count("Loop") / 50, "{paused} loops paused");
}

#[test]
fn the_row_the_record_and_the_totals_agree_also_after_a_new_measurement() {
    let (mut dice, tally) = (Dice(42), Tally::default());
    for needs in data_planes(2000) {
        let (scene, _, case) = random(&mut dice, &Seen::ALL, needs);
        let row = scene.with_survey(|survey| {
            let mut list = survey.list(&Filter::default(), Sort::Name, Depth::Remedies);
            let mut full =
                survey.record_list(&Filter::default(), Sort::Name, Depth::Remedies, true);
            assert_eq!(list.totals, full.totals, "{case}");
            let row = list.services.remove(0);
            let mut record = full.services.remove(0);
            if let Some(measured) = &mut record.row.measured {
                Arc::make_mut(measured).details = None;
            }
            assert_eq!(row, record.row, "{case}");
            let is_misplaced = row.placement.is_some();
            assert_eq!(list.totals.misplaced, usize::from(is_misplaced), "{case}");
            row
        });
        if scene.seen == Seen::Bytes {
            continue;
        }
        let demand = numbers(&mut dice, scene.demand.len(), &[4, 5, 6, 8]);
        let seen = dice.pick(&[Seen::Never, Seen::Window, Seen::Window]);
        scene.under(&demand, seen).with_survey(|survey| {
            let updated = row.remeasured(&survey);
            tally.add([updated.as_ref().map_or("built again", |_| "kept")]);
            if let Some(updated) = updated {
                let built = survey.rows(WEB, Depth::Remedies).remove(0);
                assert_eq!(updated, built, "{case} {demand:?} {seen:?}");
            }
        });
    }
    tally.assert_often(&["kept", "built again"], 100);
}

#[test]
fn where_all_nodes_ignore_hints_no_gain_is_firm_and_no_overload_is_planned() {
    let mut dice = Dice(45);
    for needs in data_planes(300) {
        let (mut scene, weights, case) = random(&mut dice, &Seen::ALL, needs);
        scene.data_plane.ignoring = IgnoringNodes::All;
        let row = scene.record().row;
        for printed in [row.now, row.after] {
            assert_gives(&scene.loads(&weights), printed, ROUNDING, &case);
        }
        assert!(row.may_bypass_hints() && !row.lacks_ceiling(), "{case}");
    }
}
