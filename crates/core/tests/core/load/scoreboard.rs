//! Judges the load loop by traffic in zone and by harm, beside no hints and `PreferSameZone`.
//!
//! `make scoreboard` prints a table of the named `scenes` for samples every 15 s, and one for samples every 60 s. It then counts
//! the misses of `random` scenes, with samples every 15 s.
//!
//! | variable | effect |
//! |---|---|
//! | `SCENES="burst/once hot"` | selects the named scenes that contain one of the words. All contain `/` |
//! | `SCENES=random`, `RANDOM_SCENES=1000` | selects the random scenes, and sets their number |
//! | `SCENES=random/17` | describes the random scene of this seed, and its misses |
//! | `SAMPLES=60` | selects the seconds between samples |
//! | `SEEDS=3` | how often each named scene is played |
//! | `FIRST_SEED=1` | the first seed of the named and the random scenes |
//! | `TRACE=1` | prints every reading and change of a named scene's first seed, or of one random scene |

mod counts;
mod event;
mod help;
mod judge;
mod moment;
mod pinned;
mod play;
mod random;
mod scene;
mod scenes;
mod score;
mod table;

use self::counts::Counts;
use self::random::RandomScene;
use self::scene::Scene;
use super::world::Scrapes;

fn variable(name: &str) -> String {
    std::env::var(name).unwrap_or_default()
}

fn number(name: &str, default: u64) -> u64 {
    match variable(name).as_str() {
        "" => default,
        text => text
            .parse()
            .unwrap_or_else(|_| panic!("{name} must be a number")),
    }
}

fn is_traced() -> bool {
    !variable("TRACE").is_empty()
}

#[test]
#[ignore = "prints a table; see `make scoreboard`"]
fn print() {
    let mut sources = vec![Scrapes::METRICS_SERVER, Scrapes::EACH_MINUTE];
    sources.retain(|it| it.seconds() == number("SAMPLES", it.seconds()));
    assert!(!sources.is_empty(), "SAMPLES must be 15 or 60");

    let selection = variable("SCENES");
    let mut words: Vec<&str> = selection.split_whitespace().collect();
    if words.is_empty() {
        words = vec!["/", "random"];
    }
    let (random, named): (Vec<&str>, _) = words.iter().partition(|it| it.starts_with("random"));
    if !named.is_empty() {
        print_named(&select(&named), &sources);
    }
    for word in random {
        print_random(word, sources[0]);
    }
}

fn select(words: &[&str]) -> Vec<Scene> {
    let mut scenes = scenes::all();
    scenes.retain(|scene| words.iter().any(|it| scene.name.contains(it)));
    for word in words {
        if let Some(case) = word.strip_prefix("crowd/") {
            scenes.push(help::crowd_scene(case.parse().expect("a case's number")));
        }
    }
    assert!(!scenes.is_empty(), "no scene has a name with {words:?}");
    scenes
}

fn print_named(scenes: &[Scene], sources: &[Scrapes]) {
    let first = number("FIRST_SEED", 1);
    let seeds = first..first + number("SEEDS", if is_traced() { 1 } else { 3 });
    assert!(!seeds.is_empty(), "SEEDS must be at least 1");
    for &scrapes in sources {
        if is_traced() {
            for scene in scenes {
                scene.trace(scrapes, first);
            }
        }
        table::print(scenes, scrapes, &seeds);
    }
}

fn print_random(word: &str, scrapes: Scrapes) {
    if let Some(seed) = word.strip_prefix("random/") {
        let seed = seed.parse().expect("a seed after random/");
        if is_traced() {
            RandomScene::draw(seed).scene().trace(scrapes, seed);
        }
        counts::describe(seed, scrapes);
        return;
    }
    let first = number("FIRST_SEED", 1);
    let seeds = first..first + number("RANDOM_SCENES", 1000);
    println!(
        "\nRandom scenes of the seeds {seeds:?}, with samples every {} s. SCENES=random/SEED describes one.",
        scrapes.seconds()
    );
    print!("{}", Counts::of(seeds, scrapes));
}
