//! How many cores a pod counts as having.

use super::{Case, Container, NOTHING, app};

/// A program that can get at `most` so many cores, whatever its limit says.
fn bound(request: f64, limit: f64, most: f64) -> Container {
    Container {
        most,
        ..app(Some(request), Some(limit))
    }
}

#[test]
fn pods_that_ask_for_several_cores_count_as_threaded() {
    let mut case = Case::net(&[2, 2, 2], &[app(Some(2.0), Some(4.0)), Container::SIDECAR]);
    case.send(4, &[1.5; 3]);
    case.scale(&[2, 2, 1]);
    assert_eq!(case.send(15, &[1.5; 3]), NOTHING);
}

#[test]
fn a_sidecar_adds_no_thread() {
    let proxy = Container {
        request: Some(0.1),
        limit: Some(2.0),
        ..Container::SIDECAR
    };
    let mut case = Case::net(&[2, 2, 2], &[bound(1.0, 2.0, 1.0), proxy]);
    case.send(4, &[1.2; 3]);
    case.scale(&[2, 2, 1]);
    assert_eq!(case.send(5, &[1.2; 3]).full, 0);
}

#[test]
fn a_large_pod_that_is_full_at_one_core_gets_help_and_keeps_it_under_a_new_leader() {
    let mut case = Case::net(&[2, 2, 2], &[bound(2.0, 4.0, 1.0)]);
    case.send(4, &[1.1; 3]);
    case.scale(&[2, 2, 1]);
    case.send(2, &[1.1; 3]);
    assert_eq!(case.send(70, &[1.1; 3]).full, 0);
    case.world.change_leader();
    assert_eq!(case.send(10, &[1.1; 3]).full, 0);
}

#[test]
fn one_burst_is_no_proof_of_threads() {
    let one_thread = bound(1.0, 2.0, 1.0);
    let mut case = Case::net(&[2, 2, 2], &[one_thread]);
    case.send(4, &[1.2; 3]);
    case.world.pods[0].containers[0] = Container {
        base: 0.8,
        most: 2.0,
        ..one_thread
    };
    case.send(1, &[1.2; 3]);
    case.world.pods[0].containers[0] = one_thread;
    case.send(8, &[1.2; 3]);
    case.scale(&[2, 2, 1]);
    assert_eq!(case.send(12, &[1.2; 3]).full, 0);
}

#[test]
fn a_limit_above_the_four_cores_of_the_node_counts_as_those() {
    let mut case = Case::net(&[2, 2, 2], &[bound(1.0, 8.0, 3.8)]);
    case.send(4, &[5.2; 3]);
    case.scale(&[2, 2, 1]);
    assert_eq!(case.send(10, &[5.2; 3]).full, 0);
}
