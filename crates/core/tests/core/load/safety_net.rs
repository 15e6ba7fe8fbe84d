//! Tests the safety net, whose mark is 80 %. All loads are in cores.

mod cases;
mod handover;
mod population;

use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;

use super::world::{NINE, SIX, World, annotations};
use crate::builders::{node, zoneless_node};

/// Six pods then use 37 % of their limit on average, and those of zone a 56 %.
const HALF_FROM_A: [f64; 3] = [0.56, 0.28, 0.28];

/// Pods with a request and a limit of half a core, on nodes of 3:2:1.
fn net(pods: &str) -> World {
    let mut world = World::new(pods);
    world.scene.nodes = vec![node("a", "a", 12), node("b", "b", 8), node("c", "c", 4)];
    world.idle = 0.0;
    world.request = Some(0.5);
    world.limit = Some(0.5);
    world.use_safety_net();
    world
}

impl World {
    /// Each zone sends traffic for so many `cores`. Returns the windows in which the hints were not Kubernetes' own.
    fn send(&mut self, windows: usize, cores: [f64; 3]) -> usize {
        let demand = self.demand_for(cores);
        let mut others = 0;
        for _ in 0..windows {
            self.play(1, &demand);
            others += usize::from(!self.has_kubernetes_hints());
        }
        others
    }

    fn set_target(&mut self, target: &str) {
        annotations(&mut self.scene.services[0])["zonewise.dev/target-cpu-utilization"] =
            target.into();
    }

    fn set_first_pod_ready(&mut self, is_ready: bool) {
        self.pods[0].is_ready = is_ready;
        self.publish();
    }
}

#[test]
fn even_pods_and_clients_keep_their_hints_on_uneven_nodes_for_one_write() {
    let mut world = net(NINE);
    assert_eq!(world.send(60, [1.05; 3]), 0);
    assert_eq!(world.writes, 1);
}

#[test]
fn a_service_that_one_pod_could_carry_costs_no_write() {
    let sizes = [
        (Some(0.5), None),
        (None, None),
        (Some(0.01), None),
        (Some(0.01), Some(0.5)),
    ];
    for (request, limit) in sizes {
        let mut world = net("a b b c c");
        world.request = request;
        world.limit = limit;
        assert_eq!(world.send(20, [0.1, 0.01, 0.01]), 0, "{request:?}");
        assert_eq!(world.writes, 0, "{request:?}");
    }
}

#[test]
fn without_samples_no_node_and_no_pod_changes_the_hints() {
    let mut world = net("a a b c c c c d");
    world.scene.nodes.push(zoneless_node("bare", 4));
    world.scene.nodes.push(node("d", "d", 0));
    world.is_sampled = false;
    assert_eq!(world.send(10, HALF_FROM_A), 0);
    world.set_first_pod_ready(false);
    assert!(world.has_kubernetes_hints() && world.pods[0].hints.is_empty());
    assert_eq!(world.writes, 0);
}

#[test]
fn the_write_that_loses_a_pod_lends_others_even_without_samples() {
    let mut world = net(SIX);
    assert_eq!(world.send(2, HALF_FROM_A), 0);
    world.is_sampled = false;
    world.change_leader();
    assert_eq!(world.send(200, HALF_FROM_A), 0);

    world.set_first_pod_ready(false);
    let busiest = 1.12 / 5.0 * (1.0 + world.overload());
    assert!(busiest <= 0.4, "{busiest}");
    world.set_first_pod_ready(true);
    assert!(world.has_kubernetes_hints());
    assert_eq!(world.writes, 1);
}

#[test]
fn without_samples_a_borrowing_stays_and_is_spread_after_three_hours() {
    let mut world = net("a b b c c c");
    world.send(10, HALF_FROM_A);
    let writes = world.writes;

    world.is_sampled = false;
    assert_eq!(world.send(175, HALF_FROM_A), 175);
    assert_eq!(world.writes, writes);
    assert_eq!(world.send(200, HALF_FROM_A), 200);
    assert_eq!(world.writes, writes + 1);
    assert!(world.pods.iter().all(|pod| pod.hints.len() == 3));

    world.is_sampled = true;
    assert_eq!(world.send(30, HALF_FROM_A), 30);
    assert!(world.in_zone() > 0.6, "{}", world.in_zone());
}

#[test]
fn the_stored_demand_follows_clients_that_move_within_the_target() {
    let mut world = net(SIX);
    world.send(5, [0.28, 0.28, 0.56]);
    assert_eq!(world.send(5, HALF_FROM_A), 0);
    world.set_first_pod_ready(false);
    assert!(world.overload() < 0.8, "{}", world.overload());
}

#[test]
fn kubernetes_hints_stay_up_to_the_target_and_return_in_spite_of_the_floor() {
    let mut world = net("a a a a a b b b c");
    assert_eq!(world.send(10, [0.39; 3]), 0);
    assert_eq!(world.send(10, [0.43; 3]), 10);
    world.send(4, [0.3; 3]);
    assert_eq!(world.send(30, [0.3; 3]), 0);
}

#[test]
fn the_end_of_a_spread_returns_to_kubernetes_hints() {
    let mut world = net(SIX);
    world.send(5, [0.6; 3]);
    world.send(1, [1.2, 0.3, 0.3]);
    assert_eq!(world.spread(), 100);
    world.send(15, [0.6; 3]);
    assert_eq!(world.send(200, [0.6; 3]), 0);
}

#[test]
fn a_load_that_wavers_around_the_request_moves_no_hints() {
    let mut world = net("a b b c c c");
    world.set_target("80%");
    world.request = Some(0.05);
    world.limit = None;
    for _ in 0..5 {
        assert_eq!(world.send(8, [0.105; 3]) + world.send(8, [0.095; 3]), 0);
    }
}

#[test]
fn a_pod_counts_as_one_core_until_it_shows_more() {
    let lends = |cores: f64, capacity: Option<&str>| {
        let mut world = net("a b b c c c");
        world.request = Some(4.0);
        world.limit = None;
        annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = capacity.into();
        world.send(5, [cores; 3]) > 0
    };
    assert!(lends(1.0, None));
    assert!(!lends(1.0, Some("4")));
    assert!(!lends(1.5, None));
}

#[test]
fn a_pod_that_has_exceeded_a_large_request_counts_as_no_less() {
    let mut world = net("a b b c c c");
    world.request = Some(4.0);
    world.limit = None;
    world.set_target("80%");
    world.send(2, [4.1, 8.2, 12.3]);
    world.send(20, [2.0; 3]);
    assert_eq!(world.send(10, [2.0; 3]), 0);
}

#[test]
fn a_spread_and_an_isolation_apply_without_samples() {
    let mut world = net("a b b c c c");
    world.is_sampled = false;
    annotations(&mut world.scene.services[0])["zonewise.dev/spread"] = "66%".into();
    assert_eq!(world.send(1, HALF_FROM_A), 1);

    let mut world = net("b b c c");
    world.is_sampled = false;
    world.isolate('c');
    world.send(1, [0.1, 0.1, 0.0]);
    assert!(world.received('c') < 0.001);
}

#[test]
fn what_the_last_release_stored_applies_until_the_next_sample() {
    for cores in [0.02, 0.5] {
        let mut world = net(SIX);
        let stored = annotations(&mut world.scene.slices[0]);
        stored[WEIGHTS] = "2025-12-31T00:00:00Z a=0.12,b=0.08,c=0.04".into();
        stored[TUNING] = "2025-12-31T00:00:00Z threshold=35".into();
        world.is_sampled = false;
        assert_eq!(world.send(3, [cores; 3]), 3);
        world.is_sampled = true;
        assert_eq!(world.send(10, [cores; 3]), 0);
    }
}

#[test]
fn the_need_is_stored_beside_a_threshold_that_the_last_release_reads() {
    let mut world = net(NINE);
    world.send(1, [0.2; 3]);
    assert_eq!(
        world.stored_annotation(TUNING).unwrap(),
        "threshold=200,need=1.66,by=net"
    );
}

#[test]
fn while_no_sample_shows_the_demand_only_a_lower_load_ends_the_help() {
    let mut world = net("a b");
    world.scene.nodes.truncate(2);
    world.play(15, &[0.49, 0.15]);
    assert!(world.pods.iter().all(|pod| pod.hints == ['a', 'b']));
    world.play(200, &[0.32, 0.32]);
    assert!(!world.has_kubernetes_hints());
    world.play(15, &[0.25, 0.25]);
    assert!(world.has_kubernetes_hints());
}

#[test]
fn a_spread_ends_after_a_scale_out() {
    let mut world = net(SIX);
    world.send(2, [1.2, 0.6, 0.6]);
    assert_eq!(world.spread(), 100);
    world.set_pods("a a a a b b b b c c c c");
    world.send(15, [1.95, 0.975, 0.975]);
    assert!(world.spread() == 0 && world.overload() < 0.25);
}

#[test]
fn a_full_thread_gets_help_under_any_target() {
    let mut world = net(SIX);
    world.request = Some(2.0);
    world.limit = None;
    world.set_target("100%");
    assert_eq!(world.send(5, [1.99, 0.6, 0.6]), 5);
}

#[test]
fn idle_pods_just_below_a_tiny_request_keep_their_hints() {
    for limit in [None, Some(1.0)] {
        let mut world = net("a b b c c c");
        world.set_target("80%");
        world.request = Some(0.01);
        world.limit = limit;
        assert_eq!(world.send(12, [0.015; 3]), 0, "{limit:?}");
    }
}

#[test]
fn a_zone_that_falls_idle_while_all_traffic_dips_is_not_lent() {
    let mut world = net(NINE);
    world.send(10, [1.0; 3]);
    world.send(5, [0.6, 0.0, 0.6]);
    assert_eq!(world.send(10, [1.27, 0.0, 1.27]), 0);
}

#[test]
fn an_idle_service_returns_at_once_after_a_fixed_spread_but_not_after_help() {
    const SPREAD: &str = "zonewise.dev/spread";
    let mut world = net(SIX);
    world.send(10, HALF_FROM_A);
    annotations(&mut world.scene.services[0])[SPREAD] = "100%".into();
    world.send(3, HALF_FROM_A);
    assert_eq!(world.send(2, [0.0; 3]), 2);
    annotations(&mut world.scene.services[0])[SPREAD].take();
    assert!(world.send(20, [0.0; 3]) <= 2);

    // Its traffic may come in bursts.
    let mut world = net(SIX);
    world.send(10, HALF_FROM_A);
    world.send(1, [1.5, 0.28, 0.28]);
    assert_eq!(world.spread(), 100);
    assert_eq!(world.send(20, [0.0; 3]), 20);
}
