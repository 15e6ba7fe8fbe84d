//! Tests that the loop does not make a Service worse, and does not get stuck.

use serde_json::json;
use zonewise_load::Hold;

use super::world::{EVEN, NINE, SIX, World};
use crate::builders::node;
use crate::dice::Dice;
use crate::for_all::cases;

const SKEWED: &[f64] = &[3., 1., 1.];
const MOVED: &[f64] = &[1., 1., 3.];

/// The windows for which a NotReady zone holds the weights.
const NOT_READY_WINDOWS: usize = 15;

#[test]
fn a_reading_that_mixes_the_time_before_and_after_a_move_leaves_no_zone_alone() {
    // A sample can cover two short windows.
    let mixes = [[35., 29., 36.], [40., 20., 40.], [33., 22., 45.]];
    for (mixed, windows) in mixes.into_iter().flat_map(|it| [(it, 1), (it, 2)]) {
        let mut world = World::new(SIX);
        world.idle = 0.0;
        world.play(20, SKEWED);
        world.play(windows, &mixed);
        world.is_sampled = false;
        world.play(1, MOVED);
        assert!(
            world.overload() <= 0.5,
            "{mixed:?}, {windows}: {}",
            world.overload()
        );

        world.is_sampled = true;
        world.play(20, MOVED);
        assert!(world.overload() <= 0.3 && world.in_zone() > 0.49);
    }
}

#[test]
fn slow_pools_come_to_rest_after_a_move() {
    for minutes in [3, 5] {
        for phase in [12, 18] {
            let mut world = World::new(SIX);
            world.idle = 0.0;
            world.connection_minutes = minutes;
            world.play(phase, &[30., 10., 10.]);
            for demand in [[10., 10., 30.], [45., 8., 8.], [10., 10., 40.]] {
                let mut overloads = Vec::new();
                for _ in 0..phase {
                    world.play(1, &demand);
                    overloads.push(world.overload_of_open_connections());
                }
                // Old connections mislead the estimate, so the overload can return, but never as high as the move made it.
                let later = overloads[minutes..].iter().copied().fold(0.0, f64::max);
                assert!(
                    later <= overloads[0].max(0.5) && overloads[phase - 1] <= 0.5,
                    "{minutes}, {phase}, {demand:?}: {overloads:.2?}"
                );
            }
        }
    }
}

/// Zones named from `a` on, with equal CPU. `regions` has the region of each, and `pods` the number of its pods.
fn in_regions(regions: &[usize], pods: &[usize]) -> World {
    let mut world = World::new(&placement(pods));
    world.scene.nodes.clear();
    for (zone, region) in ('a'..='z').zip(regions) {
        let mut node = node(zone, zone, 4);
        node["metadata"]["labels"]["topology.kubernetes.io/region"] = format!("r{region}").into();
        world.scene.nodes.push(node);
    }
    world
}

fn placement(pods: &[usize]) -> String {
    let zones = ('a'..='z').zip(pods);
    let all = zones.flat_map(|(zone, pods)| vec![zone.to_string(); *pods]);
    all.collect::<Vec<_>>().join(" ")
}

/// A Service in its safe start, whose pods have a limit of one core.
fn starting_in_regions(regions: &[usize], pods: &[usize]) -> World {
    let mut world = in_regions(regions, pods);
    world.idle = 0.0;
    world.limit = Some(1.0);
    world.use_safe_start();
    for endpoint in world.scene.slices[0]["endpoints"].as_array_mut().unwrap() {
        endpoint.as_object_mut().unwrap().remove("hints");
    }
    world.publish();
    assert_eq!(world.spread(), 100);
    world
}

#[test]
fn a_start_in_three_regions_of_three_zones_fills_no_pod_and_ends_for_even_clients() {
    let even = [1.0 / 9.0; 9];
    let mut one_region = [0.05; 9];
    one_region[..3].fill(0.7 / 3.0);
    let mut one_zone = [0.025; 9];
    one_zone[4] = 0.8;
    for load in [0.3, 0.5, 0.7] {
        for (shares, is_even) in [(even, true), (one_region, false), (one_zone, false)] {
            let mut world = starting_in_regions(&[0, 0, 0, 1, 1, 1, 2, 2, 2], &[2; 9]);
            let demand = shares.map(|share| share * 9.0 * load);
            let fullest = super::start::fullest(&mut world, 40, &demand);
            assert!(fullest < 0.9, "{load}, {shares:?}: {fullest}");
            if is_even && load <= 0.5 {
                assert_eq!(world.spread(), 0, "{load}");
            }
        }
    }
}

#[test]
fn a_safe_start_fills_no_pod_whatever_the_regions_send() {
    for pods in [[2, 2, 1, 1], [2; 4]] {
        for shares in [[0.25; 4], [0.05, 0.05, 0.45, 0.45], [0.5, 0.5, 0., 0.]] {
            let mut world = starting_in_regions(&[0, 0, 1, 1], &pods);

            // The average pod uses 70 % of its core.
            let demand = shares.map(|share| share * 4.0 * 0.7);
            for window in 0..40 {
                world.play(1, &demand);
                let fullest = 0.7 * (1.0 + world.overload());
                assert!(fullest < 0.95, "{pods:?}, {shares:?}, {window}: {fullest}");
            }
            assert!(world.spread() < 100, "{pods:?}, {shares:?}");
        }
    }
}

#[test]
fn a_region_whose_clients_grow_borrows_until_they_leave() {
    let mut world = in_regions(&[0, 0, 1, 1], &[3; 4]);
    world.idle = 0.0;
    world.play(20, &[2., 2., 0.5, 0.5]);
    assert!(world.overload() < 0.25, "{:?}", world.stored());
    world.play(120, &[1.25; 4]);
    assert!(world.in_zone() > 0.99, "{:?}", world.stored());
}

#[test]
fn an_estimate_beyond_the_limit_for_a_region_keeps_the_hints() {
    let mut world = in_regions(&[0, 0, 1, 1, 2, 2], &[2; 6]);
    world.use_own_ceilings();
    world.idle = 0.0;
    for window in 0..60 {
        world.play(1, &[49., 15., 9., 9., 9., 9.]);
        assert!(world.has_hints(), "{window}: {:?}", world.stored());
    }
    let shares = world.shares();
    assert!(shares[0] > 2.5 * shares[1], "{shares:?}");
    assert_eq!(world.play(30, &[49., 15., 9., 9., 9., 9.]), 0);
}

#[test]
fn learned_weights_that_lose_their_plan_with_a_pod_change_in_the_next_window() {
    let mut world = in_regions(&[0, 0, 1, 1, 2, 2], &[2; 6]);
    world.use_own_ceilings();
    let demand = [45., 15., 10., 10., 10., 10.];
    world.play(20, &demand);
    assert!(world.has_learned());
    world.set_pods(&placement(&[2, 1, 2, 2, 2, 2]));
    world.play(1, &demand);
    assert!(world.has_hints(), "{:?}", world.stored());
}

/// Adds a NotReady node in a zone that has no other.
fn add_dead_node(world: &mut World, zone: char) {
    let mut node = node(zone, zone, 4);
    node["status"]["conditions"][0]["status"] = "Unknown".into();
    world.scene.nodes.push(node);
}

/// Adds an endpoint that is not ready.
fn add_dead_pod(world: &mut World, zone: char) {
    let mut slice = super::slice("web", "IPv4", &zone.to_string());
    slice["metadata"]["name"] = format!("web-z{zone}").into();
    slice["endpoints"][0]["addresses"] = json!([format!("10.1.0.{}", u32::from(zone))]);
    slice["endpoints"][0]["conditions"] = json!({"ready": false});
    world.scene.slices.push(slice);
}

#[test]
fn a_not_ready_zone_without_pods_of_the_service_holds_nothing() {
    let mut world = World::new(SIX);
    world.play(20, SKEWED);
    add_dead_node(&mut world, 'd');
    world.play(3, MOVED);
    assert_eq!(world.last().hold, None);
    assert!(world.overload() <= 0.35, "{}", world.overload());
}

#[test]
fn each_not_ready_zone_holds_the_weights_for_a_limited_time() {
    let mut world = World::new(SIX);
    world.play(20, SKEWED);
    for (zone, demand) in [('e', MOVED), ('d', SKEWED)] {
        add_dead_node(&mut world, zone);
        add_dead_pod(&mut world, zone);
        assert_eq!(world.play(NOT_READY_WINDOWS, demand), 0);
        let hold = Hold::ZoneNotReady(zone.to_string().into());
        assert_eq!(world.last().hold, Some(hold));
        world.play(20, demand);
        assert_eq!(world.last().hold, None);
        assert!(world.overload() <= 0.35, "{}", world.overload());
    }
}

#[test]
fn an_isolation_holds_the_weights_until_it_ends() {
    let mut world = World::new(SIX);
    world.isolate('c');
    assert_eq!(world.play(400, SKEWED), 0);
    assert_eq!(world.last().hold, Some(Hold::ZoneIsolated("c".into())));
}

#[test]
fn five_windows_in_a_row_start_again_after_a_gap_or_a_hold() {
    let interruptions: [fn(&mut World); 2] = [|it| it.is_sampled = false, |it| it.isolate('c')];
    for interrupt in interruptions {
        let mut world = World::new(NINE);
        assert_eq!(world.play(4, &[4., 1., 1.]), 0);
        interrupt(&mut world);
        world.play(30, &[4., 1., 1.]);
        world.is_sampled = true;
        world.end_isolation();
        assert_eq!(world.play(4, &[4., 1., 1.]), 0);
        assert_eq!(world.play(2, &[4., 1., 1.]), 1);
    }
}

#[test]
fn windows_with_lag_do_not_add_up_to_a_pause_across_a_gap() {
    let mut world = World::new(NINE);
    world.play(20, SKEWED);
    world.dead = Some('c');
    world.play(6, SKEWED);
    world.is_sampled = false;
    world.play(10, SKEWED);
    world.is_sampled = true;
    world.play(2, SKEWED);
    assert!(world.has_learned());
}

/// The pods of each zone, of which there is at least one.
fn draw_pods(dice: &mut Dice, zones: usize) -> Vec<usize> {
    (0..zones).map(|_| 1 + dice.below(4)).collect()
}

#[test]
fn in_a_random_closed_loop_the_hints_stay_and_every_hold_ends() {
    for case in cases(80) {
        let mut dice = Dice(case.into());
        let mut regions = Vec::new();
        for region in 0..=dice.below(3) {
            regions.extend(vec![region; 2 + dice.below(2)]);
        }
        let mut pods = draw_pods(&mut dice, regions.len());
        let mut world = in_regions(&regions, &pods);
        world.idle = dice.pick(&[0.0, 0.2, 0.5]);
        world.connection_minutes = dice.pick(&[1, 1, 5]);
        world.limit = dice.pick(&[None, Some(1.3), Some(3.0)]);

        // The windows since the dead node appeared.
        let mut dead_for = None;
        for _ in 0..4 {
            let demand: Vec<f64> = (0..regions.len())
                .map(|_| dice.pick(&[0.05, 0.5, 1., 1., 2., 6.]))
                .collect();
            if dice.one_in(3) {
                pods = draw_pods(&mut dice, regions.len());
                world.set_pods(&placement(&pods));
            }
            if dead_for.is_none() && dice.one_in(3) {
                add_dead_node(&mut world, 'z');
                add_dead_pod(&mut world, 'z');
                dead_for = Some(0);
            }
            let is_isolated = dice.one_in(5);
            if is_isolated {
                world.isolate('b');
            }

            let mut without_loop = in_regions(&regions, &pods);
            without_loop.play(1, &EVEN.repeat(3)[..regions.len()]);
            for _ in 0..6 + dice.below(20) {
                world.play(1, &demand);
                dead_for = dead_for.map(|windows| windows + 1);
                assert!(
                    world.has_hints() || !without_loop.has_hints(),
                    "{regions:?}, {pods:?}, {demand:?}: {:?}",
                    world.stored()
                );
                match &world.last().hold {
                    // Busy pods get help during a hold too.
                    None => assert!(!is_isolated || world.last().change.is_some()),
                    Some(Hold::ZoneIsolated(_)) => assert!(is_isolated),
                    Some(Hold::ZoneNotReady(_)) => {
                        assert!(dead_for.is_some_and(|it| it <= NOT_READY_WINDOWS));
                    }
                    // Only pods with a limit are known to have room beside an idle zone. `failing.rs` tests the end of that hold.
                    Some(Hold::ZoneCollapsed { remaining, .. }) => {
                        assert!(world.limit.is_some() && *remaining < 0.5);
                    }
                    Some(other) => panic!("nothing causes {other:?}"),
                }
            }
            world.end_isolation();
        }
    }
}
