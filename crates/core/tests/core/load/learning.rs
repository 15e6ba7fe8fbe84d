//! Tests when measured load changes the weights, and which weights a decision uses.

use serde_json::json;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::pipeline::slice::decide_stored;
use zonewise_hints::decide::pipeline::weights::WeightsAction;
use zonewise_hints::settings::{Settings, WeightsFrom};
use zonewise_load::{ChangeCause, Hold, Silence, Stance};

use super::world::{EVEN, NINE, SIX, World, annotations};
use super::{Scene, slice};
use crate::builders::node;

const SKEWED: &[f64] = &[3., 1., 1.];
const FROM: &str = "zonewise.dev/weights-from";

fn learned(demand: &[f64]) -> World {
    let mut world = World::new(NINE);
    world.play(20, demand);
    assert!(world.has_learned() && world.overload() <= 0.3);
    world
}

#[test]
fn the_starting_weights_are_left_after_five_windows_beyond_the_tolerance() {
    let mut world = World::new(NINE);
    assert_eq!(world.play(60, &[1.34, 0.83, 0.83]), 0);
    assert_eq!(world.stance(), Some(Stance::Content));

    let mut world = World::new(NINE);
    assert_eq!(world.play(4, &[4., 1., 1.]), 0);
    assert_eq!(world.stance(), Some(Stance::Correcting));
    assert_eq!(world.play(1, &[4., 1., 1.]), 1);
}

#[test]
fn a_surge_that_ends_leaves_no_overload() {
    let mut world = World::new(NINE);
    world.play(10, EVEN);
    world.play(8, &[5., 1., 1.]);
    assert!(world.has_learned());
    world.play(6, EVEN);
    assert!(world.overload() <= 0.35, "{}", world.overload());
    world.play(30, EVEN);
    assert!(world.in_zone() > 0.85, "{}", world.in_zone());
}

#[test]
fn the_weights_follow_clients_that_move() {
    let mut world = learned(SKEWED);
    world.play(8, &[1., 1., 3.]);
    assert!(world.overload() <= 0.3, "{}", world.overload());
}

#[test]
fn a_move_is_followed_in_one_step_although_most_pods_serve_several_zones() {
    let mut world = World::new(SIX);
    world.idle = 0.0;
    world.play(20, SKEWED);
    world.play(2, &[1., 1., 3.]);
    assert!(world.overload() <= 0.3, "{}", world.overload());
    assert!(world.shares()[2] > 0.5, "{:?}", world.shares());
}

#[test]
fn changes_of_pods_reset_nothing() {
    let mut world = World::new(NINE);
    for pods in [NINE, "a a a b b b c c c c", "a a a b b b c c"].repeat(3) {
        world.set_pods(pods);
        world.play(2, SKEWED);
    }
    assert!(world.has_learned() && world.overload() <= 0.3);
}

#[test]
fn clients_that_jump_into_a_zone_without_any_overload_no_pod_beyond_the_bound() {
    let mut world = learned(&[2., 1., 0.]);
    assert!(world.shares()[2] > 0.0);
    world.is_sampled = false;
    world.play(1, &[0., 0., 3.]);
    assert!(world.overload() <= 2.0 + 1e-9, "{}", world.overload());
    world.is_sampled = true;
    world.play(40, EVEN);
    assert!(!world.has_learned() && world.in_zone() > 0.999);
}

#[test]
fn pods_without_idle_cpu_leave_every_zone_a_share_and_keep_their_hints() {
    let mut world = World::new(SIX);
    world.idle = 0.0;
    world.play(30, &[74., 13., 13.]);
    let shares = world.shares();
    assert!(shares[0] < 0.85 && shares[1] > 0.07, "{shares:?}");
    assert!(world.overload() <= 0.3 && world.in_zone() > 0.45);
}

#[test]
fn a_change_names_the_weights_as_they_are_stored() {
    let mut world = World::new(SIX);
    world.is_cpu = false;
    world.idle = 0.0;
    let mut before = None;
    for demand in [[[3., 0., 0.]; 10], [[0., 0., 3.]; 10]].concat() {
        world.play(1, &demand);
        if let Some(change) = &world.last().change {
            assert_eq!(Some(change.weights.to_string()), world.stored());
            assert!(before.is_none_or(|it| it == change.before));
            before = Some(change.weights.clone());
        }
    }
    assert!(before.is_some());
}

#[test]
fn without_samples_learned_weights_stay_for_three_hours_and_then_get_a_spread() {
    for changes_leader in [false, true] {
        let mut world = learned(SKEWED);
        let before = world.stored();
        world.is_sampled = false;
        if changes_leader {
            world.change_leader();
        }
        assert_eq!(world.play(180, SKEWED), 0);
        assert_eq!(world.stored(), before);
        assert_eq!(world.play(300, SKEWED), 1);
        assert_eq!(world.spread(), 100);

        world.is_sampled = true;
        world.play(40, SKEWED);
        assert_eq!(world.spread(), 0);
        assert!(world.overload() <= 0.3, "{}", world.overload());
    }
}

#[test]
fn a_new_leader_continues_from_the_stored_weights() {
    let mut world = learned(SKEWED);
    world.change_leader();
    assert_eq!(world.play(20, SKEWED), 0);
    assert!(world.has_learned());
}

#[test]
fn learned_weights_stay_if_their_slice_is_restored_after_the_service() {
    let mut world = learned(SKEWED);
    let before = world.stored();
    world.change_leader();
    world.is_sampled = false;
    world.play_without_slices();
    assert_eq!(world.play(20, SKEWED), 0);
    assert_eq!(world.stored(), before);
}

#[test]
fn restored_weights_replace_what_the_leader_has_learned() {
    let mut backup = learned(SKEWED);
    for demand in [&[1., 3., 1.], EVEN] {
        let mut world = learned(&[1., 3., 1.]);
        world.play(60, demand);
        world.is_sampled = false;
        *annotations(&mut world.scene.slices[0]) = annotations(&mut backup.scene.slices[0]).clone();
        assert_eq!(world.play(20, SKEWED), 0, "{demand:?}");
        assert_eq!(world.stored(), backup.stored());
    }
}

#[test]
fn a_restore_can_bring_back_weights_that_this_leader_has_ended() {
    let mut world = learned(SKEWED);
    let backup = annotations(&mut world.scene.slices[0]).clone();
    world.play(60, EVEN);
    assert!(!world.has_learned());
    world.is_sampled = false;
    *annotations(&mut world.scene.slices[0]) = backup;
    assert_eq!(world.play(20, SKEWED), 0);
}

#[test]
fn a_restore_can_be_undone() {
    let mut backup = learned(&[1., 3., 1.]);
    let mut world = World::new(&[NINE, NINE].join(" "));
    world.play(20, SKEWED);
    world.is_sampled = false;
    let own = annotations(&mut world.scene.slices[0]).clone();
    for restored in [annotations(&mut backup.scene.slices[0]).clone(), own] {
        *annotations(&mut world.scene.slices[0]) = restored;
        assert_eq!(world.play(15, SKEWED), 0, "{:?}", world.stored());
    }
}

#[test]
fn a_proposal_that_is_stored_after_the_next_was_made_does_not_turn_the_estimate_back() {
    let mut world = World::new(&[NINE, NINE].join(" "));
    let first = world.play_without_writes(10, SKEWED);
    let second = world.play_without_writes(10, &[1., 3., 1.]);

    // Without samples, later weights come from the estimate alone.
    world.is_sampled = false;
    for weights in [first, second] {
        world.store(&weights);
        assert_eq!(world.play(1, EVEN), 0);
    }
    assert_eq!(world.play(15, EVEN), 0, "{:?}", world.stored());
}

#[test]
fn requests_have_no_idle_share() {
    // Read as CPU, +30 % would be +45 % of the work.
    let changes = |is_cpu| {
        let mut world = World::new(NINE);
        (world.idle, world.is_cpu) = (0.0, is_cpu);
        world.play(30, &[1.3, 0.85, 0.85])
    };
    assert_eq!((changes(false), changes(true) > 0), (0, true));
}

#[test]
fn overlapping_samples_count_a_burst_once() {
    let changes = |minutes| {
        let mut world = World::new(NINE);
        world.sample_minutes = minutes;
        world.play(10, EVEN) + world.play(1, &[60., 1., 1.]) + world.play(20, EVEN)
    };
    assert_eq!((changes(1), changes(5)), (0, 0));
    let mut world = World::new(NINE);
    world.sample_minutes = 5;
    world.play(60, SKEWED);
    assert!(world.overload() <= 0.3, "{}", world.overload());
}

#[test]
fn a_sample_that_began_before_new_weights_says_nothing() {
    let mut world = World::new(NINE);
    world.sample_minutes = 3;
    while world.play(1, &[4., 1., 1.]) == 0 {}
    for silence in [
        Some(Silence::RecentChange),
        Some(Silence::RecentChange),
        None,
    ] {
        world.play(1, &[4., 1., 1.]);
        assert_eq!(world.last().measurement.clone().err(), silence);
    }
}

#[test]
fn a_canary_is_no_demand_and_hides_none() {
    let mut world = World::new(NINE);
    world.has_canary = true;
    world.bias = vec![1.45];
    assert_eq!(world.play(20, &[1.25, 0.9, 0.85]), 0);
    world.play(10, SKEWED);
    assert!(world.overload() <= 0.3, "{}", world.overload());
}

#[test]
fn samples_of_other_pods_and_hints_teach_nothing() {
    let mut world = learned(SKEWED);
    let before = world.stored();
    world.rename_pods(1);
    // The pods that started first have most of the connections.
    world.bias = vec![0.3, 0.3, 0.3, 2.0, 2.0, 2.0];
    for _ in 0..2 {
        world.play(1, SKEWED);
        assert_eq!(world.last().measurement, Err(Silence::RecentChange));
    }
    world.bias.clear();
    world.play(10, SKEWED);
    assert_eq!(world.stored(), before);
}

fn cordon_c(scene: &mut Scene) {
    scene.nodes[2]["spec"] = json!({"unschedulable": true});
}

fn with_callers(pods: &str) -> World {
    let mut world = World::new(NINE);
    world.scene.add("front", pods);
    annotations(&mut world.scene.services[1])[FROM] = "capacity".into();
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"] = "front".into();
    world
}

#[test]
fn learned_weights_move_with_the_callers_at_once_and_without_samples() {
    let mut world = with_callers("a a a b b c");
    world.play(20, &[7., 1.5, 1.5]);
    let before = world.shares();
    assert!(world.has_learned() && before[0] > 0.6, "{before:?}");
    world.is_sampled = false;
    world.scene.slices[1] = slice("front", "IPv4", "a b b c c c");
    assert_eq!(world.play(1, EVEN), 1);
    let moved = world.shares()[2] - before[2];
    assert!((moved - 1. / 3.).abs() < 0.05, "{moved}");
}

#[test]
fn weights_that_the_load_ignores_give_way_to_callers_that_have_moved() {
    let demand = [7., 1.5, 1.5];
    let mut world = with_callers("a b c");
    world.connection_minutes = 1000;
    assert_eq!(world.play(6, &demand), 1);
    assert!(matches!(world.stance(), Some(Stance::Doubting { .. })));
    world.scene.slices[1] = slice("front", "IPv4", "a b c c c");
    assert_eq!(world.play(6, &demand), 1);
    assert_eq!(world.stored().unwrap(), "a=1,b=1,c=3");
}

#[test]
fn callers_that_move_during_a_hold_end_learned_weights() {
    let mut world = with_callers("a a a b b c");
    world.play(20, &[7., 1.5, 1.5]);
    world.isolate('c');
    assert_eq!(world.play(5, &[7., 1.5, 1.5]), 0);
    world.scene.slices[1] = slice("front", "IPv4", "a a a b b b");
    assert_eq!(world.play(5, &[1., 1., 0.]), 1);
    assert_eq!(world.stored().unwrap(), "a=3,b=3");
}

#[test]
fn other_callers_during_a_hold_drop_what_was_learned() {
    let mut world = with_callers("a a a b b c");
    world.scene.add("batch", "a a a b b c");
    world.play(20, &[7., 1.5, 1.5]);
    world.isolate('c');
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"] = "batch".into();
    assert_eq!(world.play(5, &[7., 1.5, 1.5]), 1);
    assert_eq!(world.stored().unwrap(), "a=3,b=2,c=1");
}

#[test]
fn new_callers_replace_what_was_learned() {
    let mut world = with_callers("a a a b c");
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"].take();
    world.play(20, SKEWED);
    assert!(world.has_learned());
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"] = "front".into();
    assert_eq!(world.play(20, SKEWED), 1);
    assert_eq!(world.stored().unwrap(), "a=3,b=1,c=1");

    annotations(&mut world.scene.services[0])["zonewise.dev/callers"].take();
    world.play(1, SKEWED);
    assert_eq!(world.stored().unwrap(), "a=3,b=1,c=1");
}

#[test]
fn weights_that_are_stored_late_end_if_they_were_learned_for_other_annotations() {
    let mut world = with_callers("a b c");
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"].take();
    world.play(20, SKEWED);
    let late = annotations(&mut world.scene.slices[0]).take();
    world.is_sampled = false;
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"] = "front".into();
    assert_eq!(world.play(1, SKEWED), 0);

    *annotations(&mut world.scene.slices[0]) = late;
    assert_eq!(world.play(20, SKEWED), 1);
    assert_eq!(world.stored().unwrap(), "a=1,b=1,c=1");
}

#[test]
fn a_return_restores_the_weights_of_the_namespace() {
    let mut world = World::new(NINE);
    annotations(&mut world.scene.namespace)["zonewise.dev/zone-weights"] = "a=1,b=1,c=2".into();
    world.play(20, SKEWED);
    assert!(world.has_learned());
    world.dead = Some('c');
    world.play(10, SKEWED);
    assert_eq!(world.shares(), [0.25, 0.25, 0.5]);
}

#[test]
fn with_many_zones_each_keeps_a_share() {
    let mut world = World::new("a a b b c c d d e e");
    world
        .scene
        .nodes
        .extend("de".chars().map(|zone| node(zone, zone, 4)));
    world.play(30, &[45., 22., 22., 9., 2.]);
    let shares = world.shares();
    assert!(shares[4] > 0.0 && world.overload() <= 0.3, "{shares:?}");
}

#[test]
fn each_region_learns_by_its_own_mean_and_no_zone_loses_its_weight() {
    let mut world = World::new("a a a b b b c c c d d d");
    world.scene.nodes.push(node("d", "d", 4));
    for (node, region) in world.scene.nodes.iter_mut().zip(["eu", "eu", "us", "us"]) {
        node["metadata"]["labels"]["topology.kubernetes.io/region"] = region.into();
    }
    world.play(30, &[5.5, 0., 2.25, 2.25]);
    let shares = world.shares();
    assert!(shares[0] > 3.0 * shares[1] && shares[1] > 0.0, "{shares:?}");
    assert!((shares[2] / shares[3] - 1.0).abs() < 0.05, "{shares:?}");
}

#[test]
fn the_weights_follow_the_clients_beside_a_cordoned_zone_and_send_it_no_more_traffic() {
    for pods in ["a a a b b b", SIX, NINE, "a a a a b b b b c"] {
        // The loop spares the zone by its estimate. With requests instead of CPU, that is exact.
        let mut world = World::new(pods);
        world.is_cpu = false;
        world.idle = 0.0;
        world.play(20, SKEWED);
        cordon_c(&mut world.scene);
        let moved = [1., 3., 1.];
        world.is_sampled = false;
        world.play(1, &moved);
        let (before, overload) = (world.received('c'), world.overload());
        world.is_sampled = true;
        for _ in 0..15 {
            world.play(1, &moved);
            let after = world.received('c');
            assert!(after <= before + 0.02, "{pods}: {before} to {after}");
        }
        assert!(
            world.overload() <= overload.min(0.6),
            "{pods}: {}",
            world.overload()
        );
    }
}

#[test]
fn a_cordoned_zone_holds_the_weights_if_only_its_pods_could_help() {
    let mut world = World::new(SIX);
    cordon_c(&mut world.scene);
    assert_eq!(world.play(10, &[1.5, 1.5, 0.]), 0);
    for is_sampled in [true, false] {
        world.is_sampled = is_sampled;
        world.play(1, &[1.5, 1.5, 0.]);
        assert_eq!(world.last().hold, Some(Hold::ZoneCordoned("c".into())));
    }
}

#[test]
fn an_overload_lasts_once_the_same_pod_has_had_it_in_five_windows() {
    // A letter is a window in which that zone is busy, and a capital one very busy. `.` is even, and `-` has no samples.
    for (windows, lasts) in [
        ("aaaa", false),
        ("aaaaa", true),
        ("aabaa", false),
        ("AABAA", true),
        ("aaaaa.", false),
        ("aaa--aa", true),
        ("aaaaa-", false),
        ("aaaaa-----a", true),
        ("aaaaa------a", false),
    ] {
        let mut world = World::new(NINE);
        annotations(&mut world.scene.services[0])[FROM] = "capacity".into();
        for window in windows.chars() {
            world.is_sampled = window != '-';
            let busy = if window.is_uppercase() { 9. } else { 3. };
            let is_busy = |zone: char| window.eq_ignore_ascii_case(&zone);
            let demand = ['a', 'b', 'c'].map(|zone| if is_busy(zone) { busy } else { 1. });
            world.play(1, &demand);
        }
        assert_eq!(
            world.tracker.lasting_overload().is_some(),
            lasts,
            "{windows}"
        );
    }
}

#[test]
fn only_overlap_without_its_own_zone_weights_learns() {
    for (key, value) in [
        ("zonewise.dev/heuristic", "Auto"),
        ("zonewise.dev/heuristic", "PreferZone"),
        ("zonewise.dev/zone-weights", "a=1,b=1,c=1"),
        (FROM, "capacity"),
    ] {
        let mut world = World::new(NINE);
        annotations(&mut world.scene.services[0])[key] = value.into();
        assert_eq!((world.play(10, SKEWED), world.stance()), (0, None));
        assert!(world.last().measurement.is_ok());
    }
}

#[test]
fn a_decision_uses_and_keeps_learned_weights_only_while_the_service_learns() {
    let decide = |scene: &Scene, weights_from| {
        let cluster = scene.cluster();
        let snapshot = Snapshot::take(&cluster, Some("shop/web"));
        let slice = snapshot.service().unwrap().slices.iter().next().unwrap();
        let settings = Settings {
            weights_from,
            ..Settings::default()
        };
        let decision = decide_stored(&snapshot, Some("shop/web"), slice, &settings);
        let is_kept = WeightsAction::of(&snapshot, &decision) != WeightsAction::Set(None);
        (decision.weights(), is_kept)
    };
    let learned = (vec![3_000_000, 1_000_000, 0], true);
    let by_cpu = (vec![4000; 3], false);
    let mut scene = Scene::new("a b c");
    annotations(&mut scene.namespace)["zonewise.dev/zone-weights"] = "c=1".into();
    assert_eq!(decide(&scene, WeightsFrom::Capacity).0, [0, 0, 1_000_000]);
    annotations(&mut scene.slices[0])["zonewise.dev/weights"] =
        "2026-01-01T00:00:00Z a=3,b=1".into();
    assert_eq!(decide(&scene, WeightsFrom::Capacity), learned);

    *annotations(&mut scene.services[0]) = json!({"zonewise.dev/heuristic": "Overlap"});
    let pinned = (vec![0, 0, 1_000_000], false);
    assert_eq!(
        decide(&scene, WeightsFrom::Load),
        pinned,
        "the default yields"
    );
    *annotations(&mut scene.namespace) = json!({});
    assert_eq!(decide(&scene, WeightsFrom::Capacity), by_cpu);
    assert_eq!(decide(&scene, WeightsFrom::Load), learned);
    annotations(&mut scene.namespace)[FROM] = "capacity".into();
    assert_eq!(decide(&scene, WeightsFrom::Load), by_cpu);
    annotations(&mut scene.namespace)[FROM] = " Load ".into();
    assert_eq!(decide(&scene, WeightsFrom::Capacity), learned);
    // A misspelt value must not lose what was learned.
    annotations(&mut scene.namespace)[FROM] = "laod".into();
    assert!(decide(&scene, WeightsFrom::Capacity).1);
}

/// Plays steady clients until the weights change for more traffic in zone.
fn changed_for_locality(demand: &[f64]) -> World {
    let mut world = World::new("a b c a b");
    world.idle = 0.09;
    for _ in 0..120 {
        world.play(1, demand);
        if world.tracker.last_cause() == Some(ChangeCause::Locality) {
            return world;
        }
    }
    panic!("the weights did not change for locality");
}

#[test]
fn only_a_clear_overload_undoes_a_change_for_more_traffic_in_zone() {
    let steady = [0.9, 1.53, 0.57];
    let mut world = changed_for_locality(&steady);
    assert_eq!(world.play(120, &steady), 0);
    assert!(world.overload() <= 0.35, "{}", world.overload());

    world.play(5, &[0.5, 2.0, 0.5]);
    assert!(world.overload() <= 0.35, "{}", world.overload());
}
