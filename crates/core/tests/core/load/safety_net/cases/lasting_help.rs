//! When help begins, and that it stays for as long as a pod needs it.

use super::{Case, GUARANTEED, NOTHING, app};
use crate::builders::{Build as _, ZONE};

#[test]
fn help_that_hides_the_shares_stays_until_the_load_falls() {
    let mut case = Case::net(&[2, 2], &[GUARANTEED]);
    case.send(4, &[1.2; 2]);
    case.scale(&[2, 1]);
    assert_eq!(case.send(110, &[1.2; 2]).full, 0);
    case.send(10, &[0.7; 2]);
    assert!(!case.borrows());
}

#[test]
fn a_spread_remembers_the_shares() {
    let mut case = Case::net(&[4, 4, 4], &[GUARANTEED]);
    case.send(3, &[2.53; 3]);
    case.scale(&[4, 4, 2]);
    case.send(1, &[2.53; 3]);
    case.send(2, &[2.85; 3]);
    assert_eq!(case.send(30, &[2.53; 3]).full, 0);
}

#[test]
fn help_plans_no_busy_pod() {
    let mut case = Case::net(&[2, 2, 2], &[GUARANTEED]);
    case.send(4, &[1.288; 3]);
    case.scale(&[2, 2, 1]);
    for _ in 0..25 {
        assert_eq!(case.send(1, &[1.288; 3]).full, 0);
        assert!(case.world.in_zone() > 0.6);
    }
}

#[test]
fn a_loss_after_a_fifth_of_growth_fills_no_lender() {
    let mut case = Case::net(&[2, 2, 2], &[GUARANTEED]);
    case.send(4, &[1.25; 3]);
    case.send(5, &[1.5; 3]);
    case.scale(&[2, 2, 1]);
    assert_eq!(case.send(4, &[1.5; 3]).full, 0);
}

#[test]
fn a_loss_that_leaves_all_pods_under_the_mark_gets_no_help() {
    let mut case = Case::net(&[4, 4, 4], &[GUARANTEED]);
    case.send(4, &[2.25; 3]);
    case.scale(&[4, 4, 3]);
    assert_eq!(case.send(15, &[2.25; 3]), NOTHING);
}

#[test]
fn even_load_from_an_ingress_keeps_no_borrowing() {
    // The fourth zone has no nodes, so its clients use all pods.
    let demand = [0.16, 0.16, 0.16, 2.4];
    let mut case = Case::net(&[2, 2, 2], &[app(Some(0.6), Some(0.8))]);
    case.send(4, &demand);
    case.scale(&[1, 2, 2]);
    assert!(case.send(3, &demand).borrowing > 0);
    case.scale(&[2, 2, 2]);
    assert_eq!(case.send(20, &demand), NOTHING);
}

#[test]
fn a_zone_without_pods_keeps_all_pods() {
    let mut case = Case::net(&[3, 3, 0], &[GUARANTEED]);
    assert_eq!(case.send(10, &[2.6, 1.2, 0.0]).full, 0);
}

#[test]
fn the_first_pod_outside_the_only_zone_gets_help_in_its_write() {
    let mut case = Case::net(&[4, 0, 0], &[GUARANTEED]);
    assert_eq!(case.send(5, &[0.9; 3]), NOTHING);
    case.scale(&[3, 1, 0]);
    assert_eq!(case.send(5, &[0.9; 3]).full, 0);
}

#[test]
fn the_first_pod_of_a_zone_does_not_wait_for_its_warm_up() {
    let mut case = Case::net(&[0, 2, 2], &[app(Some(0.6), Some(0.75))]);
    case.send(4, &[1.05, 0.18, 0.18]);
    case.scale(&[1, 2, 2]);
    let seen = case.send(5, &[1.05, 0.18, 0.18]);
    assert!(seen.full <= 75, "{seen:?}");
}

#[test]
fn a_spread_for_the_warm_up_of_a_first_pod_ends_by_itself() {
    let mut case = Case::net(&[1, 1, 1], &[GUARANTEED]);
    case.send(4, &[0.4; 3]);
    case.scale(&[0, 1, 1]);
    case.send(1, &[0.4; 3]);
    case.world.workload.containers[0].warm_up = 0.55;
    case.scale(&[1, 1, 1]);
    assert!(case.send(12, &[0.4; 3]).borrowing > 0);
    assert_eq!(case.send(5, &[0.4; 3]), NOTHING);
}

#[test]
fn help_stays_beside_a_zone_that_has_neither_pods_nor_clients() {
    let demand = [2.0, 2.1, 2.0, 0.0];
    let mut case = Case::net(&[3, 3, 3], &[GUARANTEED]);
    let nodes = &mut case.world.scene.nodes;
    let fourth = nodes[0].clone().with("/metadata/name", "d");
    nodes.push(fourth.labelled(ZONE, "d"));
    case.world.publish();
    case.send(5, &demand);
    case.scale(&[3, 2, 4]);
    assert_eq!(case.send(15, &demand).full, 0);
}
