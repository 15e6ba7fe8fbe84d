//! No help begins where the data plane resets the connections to a pod that stops serving a zone.

use zonewise_hints::cluster::facts::data_plane::{BrokenConnections, Platform};
use zonewise_hints::cluster::metadata::annotations::HEURISTIC;
use zonewise_hints::cluster::metadata::tuning::TUNING;

use super::{Case, GUARANTEED, NOTHING};
use crate::load::world::annotations;

const LOADED: [f64; 3] = [0.84; 3];
const SKEWED: [f64; 3] = [2.2, 0.5, 0.5];

fn resetting(broken_connections: BrokenConnections) -> Platform {
    Platform {
        broken_connections,
        remedy_for_resets: Some("use the socket balancer"),
        ..Platform::default()
    }
}

/// Returns the seconds of borrowing while a pod is replaced.
fn evict(case: &mut Case) -> usize {
    case.scale(&[2, 1, 2]);
    let seen = case.send(1, &LOADED);
    case.scale(&[2, 2, 2]);
    assert_eq!(seen.full, 0);
    seen.borrowing
}

#[test]
fn an_eviction_lends_no_pod_and_busy_pods_get_no_spread() {
    let mut case = Case::net(&[2, 2, 2], &[GUARANTEED]);
    case.world.platform = resetting(BrokenConnections::All);
    case.send(5, &LOADED);
    assert_eq!(evict(&mut case), 0);
    assert_eq!(case.send(10, &SKEWED).borrowing, 0);
    assert_eq!(case.world.writes, 0);
}

#[test]
fn resets_that_are_unknown_or_spare_the_service_cost_no_help() {
    let unknown = Platform {
        remedy_for_resets: None,
        ..resetting(BrokenConnections::All)
    };
    for platform in [unknown, resetting(BrokenConnections::AtNodePorts)] {
        let mut case = Case::net(&[2, 2, 2], &[GUARANTEED]);
        case.world.platform = platform;
        case.send(5, &LOADED);
        assert!(evict(&mut case) > 0, "{platform:?}");
    }
}

#[test]
fn a_need_that_an_earlier_leader_has_stored_is_removed() {
    let mut case = Case::net(&[2, 2, 2], &[GUARANTEED]);
    case.send(5, &LOADED);
    let has_need = |case: &Case| {
        let tuning = case.world.stored_annotation(TUNING);
        tuning.is_some_and(|it| it.contains("need="))
    };
    assert!(has_need(&case));
    case.world.platform = resetting(BrokenConnections::All);
    case.world.change_leader();
    assert_eq!(case.send(1, &LOADED), NOTHING);
    assert!(!has_need(&case));
    assert_eq!(evict(&mut case), 0);
}

#[test]
fn help_in_progress_ends_once_and_when_it_would_without_resets() {
    let [usual, with_resets] = [Platform::default(), resetting(BrokenConnections::All)].map(|it| {
        let mut case = Case::net(&[2, 2, 2], &[GUARANTEED]);
        case.send(5, &LOADED);
        case.send(12, &SKEWED);
        assert!(case.borrows());
        case.world.platform = it;
        assert_eq!(case.send(10, &SKEWED).full, 0);
        let lasted = case.send(30, &[0.5; 3]).borrowing;
        assert!(!case.borrows());
        (lasted, case.send(5, &SKEWED).borrowing > 0)
    });
    assert_eq!(with_resets, (usual.0, false));
    assert!(usual.1);
}

#[test]
fn auto_gets_no_spread() {
    for (platform, spread) in [
        (Platform::default(), 100),
        (resetting(BrokenConnections::All), 0),
    ] {
        let mut case = Case::opted_in(&[2, 2, 2], &[GUARANTEED]);
        annotations(&mut case.world.scene.services[0])[HEURISTIC] = "Auto".into();
        case.world.publish();
        case.world.platform = platform;
        case.send(5, &LOADED);
        case.send(2, &SKEWED);
        assert_eq!(case.world.spread(), spread);
    }
}
