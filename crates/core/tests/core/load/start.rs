//! Tests the safe start of Overlap, and the steps that narrow a spread. An even load is 1 core.

use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_load::{ChangeCause, SpreadWait};

use super::world::{EVEN, NINE, SIX, World, annotations};
use crate::builders::{Build as _, node};

const START: Option<&str> = Some("spread=100,cause=start");

/// Half a core for the average pod.
pub const HALF_EVEN: &[f64] = &[0.5, 0.5, 0.5];
pub const HALF_IN_A: &[f64] = &[1.2, 0.15, 0.15];
pub const IDLE: &[f64] = &[0.001, 0.001, 0.001];

/// A Service without hints, whose pods have a limit of one core.
fn unhinted(pods: &str) -> World {
    let mut world = World::new(pods);
    // New pods must not get the addresses of these.
    world.workload.created = world.pods.len();
    world.idle = 0.0;
    world.limit = Some(1.0);
    world.use_safe_start();
    world.write_kubernetes_hints();
    world
}

pub fn starting(pods: &str) -> World {
    let mut world = unhinted(pods);
    world.publish();
    world
}

fn with_same_zone(pods: &str) -> World {
    let mut world = unhinted(pods);
    let service = world.scene.services[0].take();
    world.scene.services[0] = service.with("/spec/trafficDistribution", "PreferSameZone");
    world.write_kubernetes_hints();
    world
}

pub fn is_starting(world: &World) -> bool {
    world.stored_annotation(TUNING).as_deref() == START
}

pub fn wait(world: &World) -> SpreadWait {
    world.tracker.spread().unwrap().wait
}

/// Plays so many `windows`, and returns the most cores that the traffic has asked of a pod.
pub fn fullest(world: &mut World, windows: usize, demand: &[f64]) -> f64 {
    let mean = demand.iter().sum::<f64>() / super::world::float(demand.len());
    let mut fullest: f64 = 0.0;
    for _ in 0..windows {
        world.play(1, demand);
        fullest = fullest.max(mean * (1.0 + world.overload()));
    }
    fullest
}

#[test]
fn first_hints_share_all_pods_and_store_a_value_that_needs_no_clock() {
    let mut world = starting(SIX);
    assert!(world.pods.iter().all(|pod| pod.hints == ['a', 'b', 'c']));
    let stored = annotations(&mut world.scene.slices[0]);
    let weights = "1970-01-01T00:00:00Z a=33.333333,b=33.333333,c=33.333333";
    assert_eq!(stored[WEIGHTS], weights);
    let tuning = "1970-01-01T00:00:00Z spread=100,cause=start";
    assert_eq!(stored[TUNING], tuning);
}

#[test]
fn a_service_does_not_start_if_its_weights_are_no_guess_or_stay_as_they_are() {
    for (key, value) in [
        ("zonewise.dev/zone-weights", "a=1,b=1,c=1"),
        ("zonewise.dev/callers", "web"),
        ("zonewise.dev/weights-from", "capacity"),
        ("zonewise.dev/heuristic", "Auto"),
    ] {
        let mut world = unhinted(SIX);
        annotations(&mut world.scene.services[0])[key] = value.into();
        world.publish();
        assert!(
            world.has_kubernetes_hints() && !is_starting(&world),
            "{key}"
        );
    }
}

#[test]
fn a_service_with_hints_does_not_start_again_even_if_one_write_replaces_all_pods() {
    let mut world = World::new(SIX);
    world.use_safe_start();
    world.publish();
    world.scale_to(5);
    world.rename_pods(1);
    world.publish();
    assert!(world.has_hints());
    assert_eq!(world.stored(), None);
}

#[test]
fn kubernetes_hints_count_as_a_start_only_if_overlap_would_keep_them() {
    let mut uneven = with_same_zone("a a a a b c");
    uneven.publish();
    assert!(is_starting(&uneven));

    let mut even = with_same_zone(SIX);
    even.publish();
    assert!(even.has_kubernetes_hints() && !is_starting(&even));
}

#[test]
fn the_safety_net_ends_an_inherited_start_at_once_only_if_the_service_is_quiet() {
    for (demand, is_quiet) in [(IDLE, true), (&[0.05; 3], true), (HALF_IN_A, false)] {
        let mut world = with_same_zone("a a a a b c");
        world.scene.slices[0] = world.scene.slices[0].take().by_controller();
        world.publish();
        world.play(1, demand);
        assert!(is_starting(&world), "{demand:?}");

        world.leave_to_safety_net();
        world.publish();
        let windows = (1..=30).find(|_| {
            world.play(1, demand);
            world.has_kubernetes_hints()
        });
        // The pods of a start count as warming up for the first samples.
        let is_at_once = windows.is_some_and(|it| it <= 3);
        assert_eq!(is_at_once, is_quiet, "{demand:?}: {windows:?}");
    }
}

#[test]
fn an_opt_in_that_removes_the_traffic_distribution_starts_too() {
    let mut world = World::new("a a a a b c");
    world.use_safe_start();
    assert!(world.has_kubernetes_hints());
    world.publish();
    assert!(is_starting(&world));
}

#[test]
fn a_scale_from_zero_starts_although_the_load_once_confirmed_the_weights() {
    let mut world = starting(SIX);
    world.play(15, HALF_EVEN);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Confirmed));
    world.scale_to(0);
    world.play(2, IDLE);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::NoPods));

    world.set_pods(SIX);
    world.write_kubernetes_hints();
    world.publish();
    assert!(is_starting(&world));
    assert!(fullest(&mut world, 12, HALF_IN_A) < 0.9);
    assert_eq!(world.spread(), 0);
}

#[test]
fn a_service_that_inherits_overlap_starts_anew_after_a_time_without_pods() {
    let mut world = unhinted(SIX);
    world.inherit_overlap();
    world.publish();
    world.play(15, HALF_EVEN);
    assert_eq!(world.spread(), 0);
    world.scale_to(0);
    world.play(8, IDLE);

    world.set_pods(SIX);
    world.write_kubernetes_hints();
    world.publish();
    assert!(is_starting(&world));
    assert!(fullest(&mut world, 12, HALF_IN_A) < 0.9);
}

#[test]
fn a_start_takes_no_step_while_only_an_elected_pod_works() {
    for (pods, millicores) in [
        ("a b", vec![50.0, 0.0]),
        ("a c", vec![13.0, 6.0]),
        ("a c", vec![15.0, 8.0]),
        ("a b c", vec![150.0, 10.0, 10.0]),
        ("a a b c", vec![20.0, 22.0, 8.0, 8.0]),
        ("a a b c", vec![60.0, 9.0, 17.0, 22.0]),
    ] {
        let mut world = starting(pods);
        for minute in 1..=30 {
            let now = crate::now() + minute * super::MINUTE;
            let observation = world.observe_without_write(&super::samples(&millicores, now), now);
            assert!(
                observation.writes.is_empty(),
                "{millicores:?}: {observation:?}"
            );
        }
        assert_eq!(wait(&world), SpreadWait::Standby, "{millicores:?}");
    }
}

#[test]
fn quiet_pods_that_differ_by_degrees_all_work() {
    let mut world = starting(SIX);
    let millicores = [11.4, 10.4, 7.4, 6.3, 17.7, 15.4];
    let mut has_stepped = false;
    for minute in 1..=10 {
        let now = crate::now() + minute * super::MINUTE;
        let observation = world.observe_without_write(&super::samples(&millicores, now), now);
        has_stepped |= !observation.writes.is_empty();
    }
    assert!(has_stepped, "{:?}", wait(&world));
}

#[test]
fn a_new_pod_that_gets_no_connections_teaches_no_weights() {
    let mut world = World::new("a b c");
    world.play(10, HALF_EVEN);
    world.pods[0].name = "p3".into();
    world.publish();
    for minute in 1..=30 {
        let now = world.now + minute * super::MINUTE;
        let idle = super::samples(&[0.0, 750.0, 750.0, 20.0], now);
        world.observe_without_write(&idle, now);
        assert!(!world.tracker.has_learned(), "{minute}");
    }
}

#[test]
fn the_leader_stores_nothing_that_would_replace_a_start_which_is_due() {
    let mut world = with_same_zone("a a a a b c");
    annotations(&mut world.scene.services[0])["zonewise.dev/spread"] = "50%".into();
    let millicores = [600.0; 6];
    for minute in 0..3 {
        let now = crate::now() + minute * super::MINUTE;
        let observation = world.observe_without_write(&super::samples(&millicores, now), now);
        assert_eq!(observation.writes, []);
    }
}

#[test]
fn a_start_ends_three_samples_after_its_first_step() {
    let mut world = starting(SIX);
    world.set_default_threshold();
    // The sample of the fourth window is the first to begin after the pods' warm-up.
    assert_eq!(world.play(3, HALF_EVEN), 0);
    assert_eq!(wait(&world), SpreadWait::Samples(1));
    assert_eq!(
        world.tracker.spread().unwrap().since,
        crate::now() + super::MINUTE
    );

    assert_eq!(world.play(1, HALF_EVEN), 0);
    assert_eq!(wait(&world), SpreadWait::Samples(2));
    assert_eq!(world.play(1, HALF_EVEN), 0);
    assert_eq!(world.play(1, HALF_EVEN), 1);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Start));
    let tuning = world.stored_annotation(TUNING).unwrap();
    assert_eq!(tuning, "spread=83,cause=start,hints=test,unanswered=10");
    assert_eq!(world.play(2, HALF_EVEN), 0);
    assert_eq!(wait(&world), SpreadWait::Samples(1));
    world.play(1, HALF_EVEN);
    assert!(world.has_kubernetes_hints());
    let tuning = world.stored_annotation(TUNING).unwrap();
    assert_eq!(tuning, "spread=0,unanswered=70");
}

#[test]
fn no_step_of_a_start_makes_a_pod_busy_wherever_the_clients_are() {
    for pods in [SIX, NINE, "a a a a b b b c c c c c"] {
        for load in [0.3, 0.5, 0.6, 0.7, 0.8] {
            for shares in [[0.8, 0.1, 0.1], [0.0, 0.5, 0.5], [0.0, 0.0, 1.0]] {
                let mut world = starting(pods);
                let fullest = fullest(&mut world, 20, &shares.map(|it| 3.0 * load * it));
                assert!(fullest < 0.9, "{pods} at {load}, {shares:?}: {fullest}");
                let has_gained = world.spread() < 100;
                assert!(has_gained || load > 0.7, "{pods} at {load}, {shares:?}");
            }
        }
    }
}

#[test]
fn no_step_fills_the_pods_of_a_zone_with_slower_cpus() {
    let mut world = starting(SIX);
    // These pods are at 82 % under even hints, although the average pod is at 69 %.
    world.bias = vec![1.3, 1.3];
    assert_eq!(world.play(20, &[0.63; 3]), 0);
    assert!(matches!(wait(&world), SpreadWait::WeakPod(pod) if ["p0", "p1"].contains(&&*pod)));
}

#[test]
fn no_step_gives_up_traffic_in_zone_and_the_demand_that_it_has_revealed() {
    let pods = ["a"; 11].iter().chain(&["b"; 10]).chain(&["c"; 10]);
    let mut world = starting(&pods.copied().collect::<Vec<_>>().join(" "));
    assert!(fullest(&mut world, 12, &[0.33, 0.33, 0.99]) < 0.9);
    assert!(world.spread() == 0 && world.in_zone() > 0.5);
}

#[test]
fn the_start_lasts_while_the_pods_are_idle_and_through_a_gap_in_the_samples() {
    let mut world = starting(SIX);
    assert_eq!(world.play(200, IDLE), 0);
    assert_eq!(wait(&world), SpreadWait::Traffic);
    world.is_sampled = false;
    assert_eq!(world.play(30, IDLE), 0);

    world.is_sampled = true;
    assert_eq!(world.play(1, HALF_IN_A), 0);
    assert!(fullest(&mut world, 15, HALF_IN_A) < 0.9);
    assert!(world.spread() == 0 && world.in_zone() > 0.4);
}

#[test]
fn without_any_samples_a_start_waits_under_any_leader_until_they_come() {
    let mut world = starting(SIX);
    world.is_sampled = false;
    assert_eq!(world.play(5, HALF_IN_A), 0);
    assert_eq!(wait(&world), SpreadWait::Samples(1));
    for _ in 0..2 {
        assert_eq!(world.play(300, HALF_IN_A), 0);
        assert!(is_starting(&world));
        assert_eq!(wait(&world), SpreadWait::Metrics { is_start: true });
        world.change_leader();
    }

    world.is_sampled = true;
    assert!(fullest(&mut world, 20, HALF_IN_A) < 0.9);
    assert_eq!(world.spread(), 0);
}

#[test]
fn weights_from_the_capacity_end_a_start_without_samples() {
    let mut world = starting(SIX);
    world.is_sampled = false;
    world.play(10, EVEN);
    annotations(&mut world.scene.services[0])["zonewise.dev/weights-from"] = "capacity".into();
    world.play(1, EVEN);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn a_new_leader_without_samples_takes_no_step_of_a_start() {
    for windows in 1..10 {
        let mut world = starting(SIX);
        world.set_default_threshold();
        world.play(windows, HALF_IN_A);
        world.is_sampled = false;
        world.change_leader();
        assert_eq!(world.play(170, HALF_IN_A), 0, "{windows}");
    }
}

#[test]
fn a_new_leader_without_samples_keeps_the_start_of_pods_that_lack_headroom() {
    let mut world = starting(SIX);
    let hot = [1.92, 0.24, 0.24];
    world.play(8, &hot);
    world.is_sampled = false;
    world.change_leader();
    assert!(fullest(&mut world, 90, &hot) < 0.9);
}

#[test]
fn the_samples_of_one_pod_end_no_start() {
    let mut world = starting(SIX);
    world.scale_to(1);
    assert_eq!(world.play(20, &[0.3; 3]), 0);
    assert!(is_starting(&world));
}

#[test]
fn busy_pods_soon_after_the_start_are_no_relapse() {
    let mut world = starting(SIX);
    world.play(9, HALF_EVEN);
    world.play(1, HALF_IN_A);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Busy));
    // After a relapse, the first step alone would wait for ten windows.
    world.play(8, HALF_EVEN);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn a_start_ends_at_a_fixed_spread() {
    let mut world = unhinted(SIX);
    world.set_default_threshold();
    annotations(&mut world.scene.services[0])["zonewise.dev/spread"] = "66%".into();
    world.publish();
    world.play(10, HALF_EVEN);
    let tuning = world.stored_annotation(TUNING);
    assert_eq!(tuning.as_deref(), Some("spread=66,unanswered=20"));
}

#[test]
fn only_the_guess_of_one_thread_holds_a_spread_until_the_capacity_is_set() {
    let mut world = starting(SIX);
    world.limit = Some(4.0);
    let demand = [0.8; 3];
    assert_eq!(world.play(20, &demand), 0);
    assert_eq!(wait(&world), SpreadWait::OneCore);

    annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = "4".into();
    world.play(4, &demand);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn with_over_eight_zones_no_step_reveals_the_clients_so_loaded_pods_stay_shared() {
    let mut world = unhinted("a a b b c c d d e e f f g g h h i i j j");
    world.scene.nodes = ('a'..='j').map(|it| node(it, it, 4)).collect();
    world.publish();
    let mut demand = [0.25; 10];
    demand[0] = 2.4;
    assert!(fullest(&mut world, 20, &demand) < 0.6);
    assert_eq!(wait(&world), SpreadWait::NoRoom);
}

#[test]
fn a_rollout_begins_no_start_once_the_load_has_confirmed_the_weights() {
    let mut world = with_same_zone(SIX);
    world.play(8, HALF_EVEN);
    world.scale_to(7);
    world.publish();
    assert_eq!(world.spread(), 0);

    // Three pods in two zones get no hints.
    let mut world = starting("a b");
    world.scene.nodes.pop();
    world.play(15, &[0.2, 0.2]);
    world.scale_to(3);
    world.scale_to(2);
    assert_eq!(world.spread(), 0);
}

#[test]
fn learned_weights_end_with_the_last_endpoint_but_not_with_the_last_ready_one() {
    let mut world = starting(SIX);
    world.set_default_threshold();
    world.play(20, HALF_IN_A);
    let weights = world.stored();
    for pod in &mut world.pods {
        pod.is_ready = false;
    }
    world.publish();
    world.play(10, IDLE);
    assert_eq!(world.stored(), weights);

    world.scale_to(0);
    world.play(1, IDLE);
    assert_eq!(world.stored(), weights);
    world.play(1, IDLE);
    world.set_pods(SIX);
    world.write_kubernetes_hints();
    world.publish();
    assert!(is_starting(&world));
}

#[test]
fn a_start_waits_while_any_pod_has_a_sample_and_when_the_samples_end() {
    let mut world = starting("a a a a b c");
    world.silent = Some('a');
    assert_eq!(world.play(20, HALF_IN_A), 0);
    world.is_sampled = false;
    assert_eq!(world.play(90, HALF_IN_A), 0);
}

#[test]
fn a_request_that_fits_the_load_does_not_stop_the_start() {
    let mut world = starting("a b c");
    world.limit = None;
    world.request = Some(0.2);
    world.play(12, &[0.174; 3]);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn removed_zone_weights_lead_to_a_start() {
    let mut world = unhinted(SIX);
    annotations(&mut world.scene.services[0])["zonewise.dev/zone-weights"] = "a=8,b=1,c=1".into();
    world.publish();
    world.play(3, HALF_IN_A);
    annotations(&mut world.scene.services[0])["zonewise.dev/zone-weights"].take();
    world.publish();
    assert!(is_starting(&world));
}

#[test]
fn the_weights_of_removed_callers_stay() {
    let mut world = starting(SIX);
    world.scene.add("front", "a a a a a a a a b c");
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"] = "front".into();
    world.play(1, HALF_IN_A);
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"] = "front=2".into();
    world.play(3, HALF_IN_A);
    annotations(&mut world.scene.services[0])["zonewise.dev/callers"].take();
    world.publish();
    assert!(fullest(&mut world, 20, HALF_IN_A) < 0.9);
    assert_eq!(world.spread(), 0);
}

#[test]
fn restored_weights_of_zones_without_nodes_lead_to_a_start() {
    let mut world = starting(SIX);
    let restored = "2026-01-01T00:00:00Z x=75.59,y=12.21,z=12.21";
    annotations(&mut world.scene.slices[0])[WEIGHTS] = restored.into();
    world.publish();
    assert!(is_starting(&world));
}

#[test]
fn kubernetes_hints_pass_for_a_start_only_under_traffic() {
    let mut idle = with_same_zone(SIX);
    idle.play(2, IDLE);
    assert!(is_starting(&idle));
    assert!(fullest(&mut idle, 20, HALF_IN_A) < 0.9);

    let mut loaded = with_same_zone(SIX);
    loaded.set_default_threshold();
    assert_eq!(loaded.play(10, HALF_EVEN), 0);
    assert_eq!(loaded.play(10, IDLE), 0);

    // Without the field or `Auto`, hints come from zonewise, perhaps from an earlier release.
    let mut upgraded = World::new(SIX);
    upgraded.idle = 0.0;
    upgraded.use_safe_start();
    assert_eq!(upgraded.play(10, IDLE), 0);

    let mut without_safe_start = World::new(SIX);
    without_safe_start.scene.services[0]["spec"]["trafficDistribution"] = "PreferSameZone".into();
    without_safe_start.idle = 0.0;
    assert_eq!(without_safe_start.play(10, IDLE), 0);
}

#[test]
fn a_lowered_fixed_spread_narrows_in_safe_steps() {
    for (before, after) in [("100%", "30%"), ("66%", "30%"), ("66%", "0%")] {
        let mut world = unhinted(SIX);
        world.set_default_threshold();
        annotations(&mut world.scene.services[0])["zonewise.dev/spread"] = before.into();
        world.publish();
        world.play(15, HALF_IN_A);
        annotations(&mut world.scene.services[0])["zonewise.dev/spread"] = after.into();
        assert!(fullest(&mut world, 60, HALF_IN_A) < 0.9);
        assert!(world.spread() <= 30, "{before} to {after}");
    }
}

#[test]
fn a_fixed_spread_that_leaves_no_room_for_the_first_step_needs_none() {
    let mut world = unhinted("a b c");
    annotations(&mut world.scene.services[0])["zonewise.dev/spread"] = "66%".into();
    world.publish();
    world.play(10, &[0.3; 3]);
    assert_eq!(world.spread(), 66);
}

#[test]
fn removed_zone_weights_of_a_namespace_lead_to_a_start() {
    for weights_from in ["load", "capacity"] {
        let mut world = unhinted(SIX);
        annotations(&mut world.scene.services[0])["zonewise.dev/weights-from"].take();
        let inherited = annotations(&mut world.scene.namespace);
        inherited["zonewise.dev/zone-weights"] = "a=8,b=1,c=1".into();
        inherited["zonewise.dev/weights-from"] = weights_from.into();
        world.publish();
        // Pods that are over half full make the loop store a need.
        let demand = [1.44, 0.18, 0.18];
        world.play(10, &demand);

        let inherited = annotations(&mut world.scene.namespace);
        inherited["zonewise.dev/zone-weights"].take();
        inherited["zonewise.dev/weights-from"] = "load".into();
        world.publish();
        assert!(world.overload() < 0.21, "{weights_from}");
        world.play(1, &demand);
        assert!(world.tracker.spread().is_some(), "{weights_from}");
        assert_eq!(world.spread(), 100, "{weights_from}");
        assert!(fullest(&mut world, 20, &demand) < 0.9, "{weights_from}");
    }
}

#[test]
fn a_spread_for_busy_pods_stays_while_their_samples_are_missing() {
    let mut world = starting(SIX);
    world.play(15, HALF_EVEN);
    world.play(1, HALF_IN_A);
    world.is_sampled = false;
    assert_eq!(world.play(200, HALF_IN_A), 0);
    assert_eq!(
        (world.spread(), wait(&world)),
        (100, SpreadWait::Metrics { is_start: false })
    );
}

#[test]
fn without_samples_a_fixed_spread_widens_only_if_its_weights_were_learned() {
    for (demand, spread) in [(HALF_EVEN, 66), (HALF_IN_A, 100)] {
        let mut world = unhinted(SIX);
        annotations(&mut world.scene.services[0])["zonewise.dev/spread"] = "66%".into();
        world.publish();
        world.play(20, demand);
        assert_eq!(world.spread(), 66);
        world.is_sampled = false;
        world.play(200, demand);
        assert_eq!(world.spread(), spread, "{demand:?}");
    }
}

#[test]
fn the_required_pod_count_outlasts_an_hour_without_samples() {
    let mut world = starting(SIX);
    world.set_default_threshold();
    world.play(20, &[0.6; 3]);
    let tuning = world.stored_annotation(TUNING);
    assert!(tuning.as_ref().unwrap().contains("need="));
    world.is_sampled = false;
    world.play(170, &[0.6; 3]);
    assert_eq!(world.stored_annotation(TUNING), tuning);
}
