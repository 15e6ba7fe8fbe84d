//! Judges the load loop by traffic in zone and by harm, beside no hints and `PreferSameZone`.
//!
//! `make scoreboard` prints the table of all `scenes`. `SCENES="burst/once hot"` selects those whose names contain one of
//! the words, `SEEDS` sets how often each is played, and `TRACE=1` prints every reading and change of the last seed.

mod help;
mod play;
mod scene;
mod scenes;
mod score;
mod table;

use super::world::Router;

#[test]
#[ignore = "prints a table; see `make scoreboard`"]
fn print() {
    let variable = |name| std::env::var(name).unwrap_or_default();
    let words = variable("SCENES");
    let mut scenes = scenes::all();
    if !words.trim().is_empty() {
        scenes.retain(|scene| words.split_whitespace().any(|it| scene.name.contains(it)));
    }
    for word in words.split_whitespace() {
        if let Some(case) = word.strip_prefix("random/") {
            scenes.push(help::random_scene(case.parse().expect("a case's number")));
        }
    }
    assert!(!scenes.is_empty(), "no scene has a name with {words:?}");

    let is_traced = !variable("TRACE").is_empty();
    let seeds = match variable("SEEDS").as_str() {
        "" if is_traced => 1,
        "" => 3,
        seeds => seeds.parse().expect("SEEDS must be a number"),
    };
    assert!(seeds > 0, "SEEDS must be at least 1");
    if is_traced {
        for scene in &scenes {
            scene.trace(seeds);
        }
    }
    table::print(&scenes, seeds);
}

/// The scenes that miss a bound with the first seed. docs/performance.md says why.
const KNOWN_MISSES: [&str; 5] = [
    "burst/once/2+3+2@65",
    "burst/and-rollout/2+2+2@75",
    "hot/1+1+1@70",
    "rollout/learned/2+2+2@35",
    "autoscaler/surge/2+2+2@60",
];

#[test]
fn every_scene_is_within_its_bounds_or_known_not_to_be() {
    let mut surprises = Vec::new();
    for scene in scenes::all() {
        let misses = scene.misses(&[scene.play(Router::Zonewise, 1)]);
        if misses.is_empty() == KNOWN_MISSES.contains(&&*scene.name) {
            surprises.push(format!("{}: {misses:?}", scene.name));
        }
    }
    assert!(surprises.is_empty(), "{surprises:#?}");
}
