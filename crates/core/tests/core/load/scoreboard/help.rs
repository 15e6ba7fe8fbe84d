//! A full pod gets help, whatever else is going on.

use super::super::world::Container;
use super::play::APP;
use super::scene::{Scene, scene};
use super::score::Figure;
use crate::dice::Dice;
use crate::for_all::cases;

/// The clients crowd into zone a or b, twice. The working pods together always have room for them.
pub fn crowd_scene(case: u32) -> Scene {
    let mut dice = Dice(case.into());
    let zones = 2 + dice.below(2);
    let pods = vec![2 + dice.below(3); zones];
    let mut scene = scene(format!("crowd/{case}"), &pods, dice.pick(&[0.6, 0.65, 0.7]));
    scene = scene.beside(dice.pick(&[0, 3]), 0.5);
    if zones == 3 {
        scene = scene.beside_without_c(dice.pick(&[0, 3]));
    }
    let warm_up = dice.pick(&[0.0, 0.15]);
    scene = scene.containers(&[Container { warm_up, ..APP }]);
    if dice.one_in(2) {
        scene = scene.probes();
    }
    scene = scene.wait(4);

    let has_hold = zones == 3 && dice.one_in(2);
    if has_hold {
        scene = scene.traffic_times(2.0 / 3.0).all_clients(&[1, 1, 0]);
        scene = if dice.one_in(2) {
            scene.everywhere(|world| world.fail_nodes("c"))
        } else {
            scene.everywhere(|world| world.isolate('c'))
        };
    }

    scene = scene.watch(dice.below(3));
    let mut has_new_leader = false;
    for _ in 0..2 {
        // In a hold, a rollout would move the pods between the zones that count and the one that does not.
        if !has_hold && dice.one_in(2) {
            scene = scene.rollout().seconds(5 * dice.below(30));
        }
        if dice.one_in(6) {
            scene = scene.new_leader();
            has_new_leader = true;
        }
        let mut shares = if zones == 2 || has_hold {
            dice.pick(&[[80, 20, 0], [90, 10, 0]])
        } else {
            dice.pick(&[[60, 20, 20], [60, 30, 10], [80, 10, 10]])
        };
        dice.shuffle(&mut shares[..2]);
        if shares[1] < shares[0] && dice.one_in(3) {
            scene = scene.b_falls_first();
        }
        scene = scene.clients(&shares[..zones]).wait(4 + dice.below(10));
    }
    // A new leader can't tell pods that have just failed their probes from those that are starting.
    if !has_new_leader {
        scene = scene.at_most(Figure::SaysCalm, 0.0);
    }
    scene.at_most(Figure::Wait, 120.0)
}

#[test]
fn full_pods_get_help_within_two_windows_and_are_reported_until_then() {
    let mut missed = Vec::new();
    for case in cases(120) {
        let scene = crowd_scene(case);
        for miss in scene.check() {
            missed.push(format!("{}: {miss}", scene.name));
        }
    }
    assert!(
        missed.is_empty(),
        "`make scoreboard TRACE=1 SCENES=NAME` shows one of {missed:#?}"
    );
}
