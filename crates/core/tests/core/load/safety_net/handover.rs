//! A Service with `PreferSameZone` under its Namespace's Overlap.

use zonewise_hints::settings::WeightsFrom;

use super::super::world::float;
use super::*;

/// Under Kubernetes' hints, the pods of zones b and c use 40 % of their limit.
const UNEVEN_PODS: &str = "a a a a b c";
const EVEN_CLIENTS: [f64; 3] = [0.2; 3];

fn annotated(pods: &str) -> World {
    let mut world = net(pods);
    world.scene.nodes = ["a", "b", "c"].map(|zone| node(zone, zone, 4)).into();
    world.inherit_overlap_beside_same_zone();
    world
}

impl World {
    /// Excludes the net while the test acts, so that the Service has Overlap.
    fn under_overlap(&mut self, act: impl FnOnce(&mut Self)) {
        const SWITCH: &str = "zonewise.dev/safety-net";
        annotations(&mut self.scene.services[0])[SWITCH] = "false".into();
        act(self);
        annotations(&mut self.scene.services[0])[SWITCH].take();
    }

    fn is_marked(&self) -> bool {
        let tuning = self.stored_annotation(TUNING);
        tuning.is_some_and(|it| it.ends_with("by=net"))
    }

    /// The share of its limit that the busiest pod needs.
    fn fullest(&self, cores: [f64; 3]) -> f64 {
        let ready = self.pods.iter().filter(|it| it.is_ready).count();
        cores.iter().sum::<f64>() / float(ready) * (1.0 + self.overload()) / 0.5
    }
}

#[test]
fn it_keeps_kubernetes_hints_while_its_pods_have_room() {
    let mut world = annotated(UNEVEN_PODS);
    assert_eq!(world.send(60, EVEN_CLIENTS), 0);
}

#[test]
fn a_lost_pod_fills_no_other_although_the_net_of_the_chart_is_off() {
    let clients = [0.6; 3];
    let mut world = annotated(SIX);
    assert_eq!(world.send(10, clients), 0);
    world.set_first_pod_ready(false);
    assert!(world.fullest(clients) < 0.9, "{}", world.fullest(clients));
}

#[test]
fn the_move_from_overlap_to_the_net_fills_no_pod() {
    for (pods, clients, ends_in_zone) in [
        (UNEVEN_PODS, EVEN_CLIENTS, true),
        (UNEVEN_PODS, [0.001; 3], true),
        (UNEVEN_PODS, [0.6; 3], false),
        (SIX, [1.2, 0.3, 0.3], false),
    ] {
        // The move comes during the safe start, or long after it.
        for windows_before in [2, 90] {
            let mut world = annotated(pods);
            world.under_overlap(|it| {
                it.publish();
                it.send(windows_before, clients);
            });
            world.change_leader();
            for window in 0..90 {
                world.send(1, clients);
                let fullest = world.fullest(clients);
                assert!(fullest < 1.0, "{pods}, {clients:?}, {window}: {fullest}");
            }
            assert!(world.is_marked(), "{pods}, {clients:?}");
            assert_eq!(world.has_kubernetes_hints(), ends_in_zone, "{clients:?}");
        }
    }
}

#[test]
fn it_has_overlap_while_the_capacity_of_its_pods_is_unknown() {
    let mut world = annotated(UNEVEN_PODS);
    world.refuses_pods = true;
    world.send(60, EVEN_CLIENTS);
    assert!(
        !world.is_marked() && world.overload() < 0.25,
        "{}",
        world.overload()
    );

    world.refuses_pods = false;
    world.send(60, EVEN_CLIENTS);
    assert!(world.is_marked() && world.has_kubernetes_hints());
}

#[test]
fn with_even_pods_and_an_unknown_capacity_it_moves_once() {
    for weights_from in [WeightsFrom::Load, WeightsFrom::Capacity] {
        let mut world = annotated(SIX);
        world.use_weights_from(weights_from);
        world.refuses_pods = true;
        assert_eq!(world.send(20, EVEN_CLIENTS), 0);
        let writes = world.writes;
        assert_eq!(world.send(200, EVEN_CLIENTS), 0);
        assert_eq!(world.writes, writes);

        world.set_first_pod_ready(false);
        assert!(!world.has_kubernetes_hints() && !world.is_marked());
    }
}

#[test]
fn hints_without_stored_weights_move_to_the_net_and_fill_no_pod() {
    for (clients, ends_in_zone) in [([0.001; 3], true), ([0.6; 3], false)] {
        let mut world = annotated(UNEVEN_PODS);
        for (pod, hint) in world.pods.iter_mut().zip("aabcbc".chars()) {
            pod.hints = vec![hint];
        }
        world.write_endpoints();
        world.use_no_safe_start();
        for _ in 0..60 {
            world.send(1, clients);
            assert!(world.fullest(clients) < 1.0);
        }
        assert!(world.is_marked());
        assert_eq!(world.has_kubernetes_hints(), ends_in_zone);
    }
}

#[test]
fn without_any_sample_it_keeps_kubernetes_hints() {
    let mut world = annotated(UNEVEN_PODS);
    world.is_sampled = false;
    assert_eq!(world.send(60, EVEN_CLIENTS), 0);
}
