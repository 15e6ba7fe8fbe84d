//! Judges the load loop by traffic in zone and by harm, beside no hints and `PreferSameZone`.
//!
//! `make scoreboard` prints tables of the named `scenes`: for the opt-in and the safety net, with
//! samples every 15 and 60 s. It then counts the misses of `random` scenes, with samples every 15 s.
//!
//! | variable | effect |
//! |---|---|
//! | `SCENES="burst/once hot"` | selects the named scenes that contain one of the words. All contain `/` |
//! | `SCENES=random`, `RANDOM_SCENES=1000` | selects the random scenes, and sets their number |
//! | `SCENES=random/17` | describes the random scene of this seed, and its misses |
//! | `SCENES=random/day` | plays an ordinary day for the autoscaled Services of 100 random scenes, or of `RANDOM_SCENES`. Without `WAY`, each gets the action of `recommend` |
//! | `TRAFFIC=kept` | lets the clients of that day keep their connections until they roll out, every four hours |
//! | `TRAFFIC=pools` | the same, but a connection leaves a full pod, as in an HTTP/1.1 pool |
//! | `PODS=mixed` | lets the pods of that day differ in speed |
//! | `WAY=net`, `WAY=opt-in` | plays all scenes with this way in, and prints a line for each random one |
//! | `SAMPLES=60` | selects the seconds between samples |
//! | `SEEDS=3` | how often each named scene is played |
//! | `FIRST_SEED=1` | the first seed of the named and the random scenes |
//! | `TRACE=1` | prints every reading and change of a named scene's first seed, or of one random scene |

mod counts;
mod day;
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
mod sums;
mod sweep;
mod table;

use self::counts::Counts;
use self::judge::Plays;
use self::play::WayIn;
use self::random::RandomScene;
use self::scene::Scene;
use self::sums::Comparison;
use super::world::Scrapes;

/// Of pods that differ in speed, the slowest needs up to 40 % more CPU than the fastest.
const MIXED_VARIATION: f64 = 0.167;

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

fn has_mixed_pods() -> bool {
    variable("PODS") == "mixed"
}

fn chosen_way_in() -> Option<WayIn> {
    match variable("WAY").as_str() {
        "" => None,
        "net" => Some(WayIn::SafetyNet),
        "opt-in" => Some(WayIn::OptIn),
        _ => panic!("WAY must be net or opt-in"),
    }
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
    for way_in in [WayIn::OptIn, WayIn::SafetyNet] {
        if !named.is_empty() && chosen_way_in().is_none_or(|it| it == way_in) {
            print_named(&select(&named, way_in), &sources);
        }
    }
    for word in random {
        if word == "random/day" {
            let first = number("FIRST_SEED", 1);
            let seeds = first..first + number("RANDOM_SCENES", 100);
            day::print(seeds, chosen_way_in(), sources[0]);
        } else {
            print_random(word, sources[0]);
        }
    }
}

fn select(words: &[&str], way_in: WayIn) -> Vec<Scene> {
    let mut scenes = scenes::all();
    scenes.retain(|scene| words.iter().any(|it| scene.name.contains(it)));
    for word in words {
        if let Some(case) = word.strip_prefix("crowd/") {
            scenes.push(help::crowd_scene(case.parse().expect("a case's number")));
        }
    }
    assert!(!scenes.is_empty(), "no scene has a name with {words:?}");
    scenes.into_iter().map(|it| it.under(way_in)).collect()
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

fn random_scene(seed: u64) -> RandomScene {
    let mut scene = RandomScene::draw(seed);
    if let Some(way_in) = chosen_way_in() {
        scene.way_in = way_in;
    }
    scene
}

fn print_random(word: &str, scrapes: Scrapes) {
    if let Some(seed) = word.strip_prefix("random/") {
        let seed = seed.parse().expect("a seed after random/");
        if is_traced() {
            random_scene(seed).scene().trace(scrapes, seed);
        }
        counts::describe(&Plays::of(random_scene(seed), scrapes));
        return;
    }
    let first = number("FIRST_SEED", 1);
    let seeds = first..first + number("RANDOM_SCENES", 1000);
    println!(
        "\nRandom scenes of the seeds {seeds:?}, with samples every {} s. SCENES=random/SEED describes one.",
        scrapes.seconds()
    );
    println!("{}", Comparison::HEADING);
    let mut counts = Counts::default();
    let mut all = Comparison::default();
    let mut autoscaled = Comparison::default();
    for seed in seeds {
        let plays = Plays::of(random_scene(seed), scrapes);
        counts.add(&plays);
        all.add(&plays);
        if plays.scene.is_autoscaled() {
            autoscaled.add(&plays);
        }
        if chosen_way_in().is_some() {
            let mut one = Comparison::default();
            one.add(&plays);
            one.print(&format!("random/{seed}"));
        }
    }
    autoscaled.print("all autoscaled");
    all.print("all");
    print!("\n{counts}");
}
