//! Pins the misses, so that none gets worse unseen. The figures are in `tests/golden/`.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use super::super::world::{Router, Scrapes};
use super::counts::Counts;
use super::judge::Plays;
use super::play::WayIn;
use super::random::RandomScene;
use super::table::misses_of_net;
use super::{scenes, variable};
use crate::dice::Dice;
use crate::for_all::cases;

const KNOWN_MISSES: &str = "known-misses.txt";
const NET_MISSES: &str = "net-misses.txt";
const RANDOM_MISSES: &str = "random-misses.txt";

fn path(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/golden")
        .join(file)
}

pub fn assert_pinned(file: &str, figures: &str) {
    if variable("GOLDEN_WRITE") == "1" {
        std::fs::write(path(file), figures).unwrap();
    }
    let pinned = std::fs::read_to_string(path(file)).unwrap();
    assert!(
        figures == pinned,
        "{file} has:\n{pinned}\nThe scenes give:\n{figures}\n\
         To accept that, run this test with GOLDEN_WRITE=1 CASES=1"
    );
}

/// Plays the small cases, the known misses, and the share `CASES` of the other scenes.
#[test]
fn named_scenes_are_within_their_bounds_or_miss_them_as_pinned() {
    let known = std::fs::read_to_string(path(KNOWN_MISSES)).unwrap();
    let mut others = scenes::others();
    Dice(1).shuffle(&mut others);
    let drawn = cases(others.len().try_into().unwrap()).count();
    let mut scenes = scenes::cases();
    for (index, scene) in others.into_iter().enumerate() {
        if index < drawn || known.contains(&scene.name) {
            scenes.push(scene);
        }
    }
    scenes.sort_by(|a, b| a.name.cmp(&b.name));

    let mut misses = String::new();
    for scene in &scenes {
        for miss in scene.check() {
            writeln!(misses, "{}: {miss}", scene.name).unwrap();
        }
    }
    assert_pinned(KNOWN_MISSES, &misses);
}

#[test]
fn under_the_net_small_cases_do_no_more_harm_than_prefer_same_zone_or_as_pinned() {
    let mut misses = String::new();
    for scene in scenes::cases() {
        let scene = scene.under(WayIn::SafetyNet);
        let play = |router| [scene.play(router, Scrapes::METRICS_SERVER, 1)];
        for miss in misses_of_net(&play(Router::Zonewise), &play(Router::PreferSameZone)) {
            writeln!(misses, "{}: {miss}", scene.name).unwrap();
        }
    }
    assert_pinned(NET_MISSES, &misses);
}

#[test]
fn a_hundred_random_scenes_miss_as_pinned() {
    let mut counts = Counts::default();
    for scene in (1..=100).map(RandomScene::draw) {
        counts.add(&Plays::of(scene, Scrapes::METRICS_SERVER));
    }
    assert_pinned(RANDOM_MISSES, &counts.to_string());
}
