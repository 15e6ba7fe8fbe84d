//! Prints the scores of scenes.

use std::fmt::Write as _;
use std::ops::Range;

use super::super::world::{Router, Scrapes, float};
use super::play::WayIn;
use super::scene::Scene;
use super::score::{Figure, Score};

const OWN: &[Figure] = &[
    Figure::InZone,
    Figure::InZoneEnd,
    Figure::Harm,
    Figure::Lost,
    Figure::Lent,
    Figure::Over35,
    Figure::Changes,
    Figure::Spreads,
];
const OTHERS: &[Figure] = &[Figure::InZone, Figure::Harm, Figure::Lost];
const COLUMNS: [(Router, &[Figure]); 3] = [
    (Router::Zonewise, OWN),
    (Router::NoHints, OTHERS),
    (Router::PreferSameZone, OTHERS),
];

const NAME_WIDTH: usize = 43;
const WIDTH: usize = 8;

struct Row {
    /// The mean of each column over the seeds.
    cells: Vec<f64>,
    misses: Vec<String>,
}

fn row(scene: &Scene, scrapes: Scrapes, seeds: &Range<u64>) -> Row {
    let mut cells = Vec::new();
    let mut misses = Vec::new();
    let mut own_scores = Vec::new();
    for (router, figures) in COLUMNS {
        let play = |seed| scene.play(router, scrapes, seed);
        let scores: Vec<Score> = seeds.clone().map(play).collect();
        for figure in figures {
            cells.push(mean(&scores, *figure));
        }
        match (scene.way_in, router) {
            (WayIn::OptIn, Router::Zonewise) if has_bounds(scrapes) => {
                misses = scene.misses(&scores);
            }
            (WayIn::SafetyNet, Router::Zonewise) => own_scores = scores,
            (WayIn::SafetyNet, Router::PreferSameZone) => {
                misses = misses_of_net(&own_scores, &scores);
            }
            _ => {}
        }
    }
    Row { cells, misses }
}

fn mean(scores: &[Score], figure: Figure) -> f64 {
    let total: f64 = scores.iter().map(|score| score.get(figure)).sum();
    total / float(scores.len())
}

/// The safety net's bound is what `PreferSameZone` does in the same scene.
pub fn misses_of_net(own: &[Score], same_zone: &[Score]) -> Vec<String> {
    let mut misses = Vec::new();
    for figure in [Figure::Harm, Figure::Lost] {
        let value = mean(own, figure).round();
        let most = mean(same_zone, figure).round();
        if value > most {
            misses.push(format!("{figure:?} {value} > {most}"));
        }
    }
    misses
}

/// The opt-in's bounds are those for samples every 15 s.
fn has_bounds(scrapes: Scrapes) -> bool {
    scrapes.interval == Scrapes::METRICS_SERVER.interval
}

fn heading(figure: Figure) -> String {
    match figure {
        Figure::InZone => "in zone".into(),
        Figure::InZoneEnd => "at end".into(),
        _ => format!("{figure:?}").to_lowercase(),
    }
}

/// `cell` gets each column's number and figure.
fn line(name: &str, cell: impl Fn(usize, Figure) -> String) -> String {
    let mut line = format!("{name:NAME_WIDTH$}");
    let mut column = 0;
    for (_, figures) in COLUMNS {
        line += " |";
        for figure in figures {
            write!(line, "{:>WIDTH$}", cell(column, *figure)).unwrap();
            column += 1;
        }
    }
    line
}

fn number(value: f64, figure: Figure) -> String {
    match figure {
        Figure::InZone | Figure::InZoneEnd | Figure::Changes | Figure::Spreads => {
            format!("{value:.1}")
        }
        _ => format!("{value:.0}"),
    }
}

pub fn print(scenes: &[Scene], scrapes: Scrapes, seeds: &Range<u64>) {
    let cores = std::thread::available_parallelism().unwrap().get();
    let rows_of = |part: &[Scene]| -> Vec<Row> {
        part.iter()
            .map(|scene| row(scene, scrapes, seeds))
            .collect()
    };
    let rows: Vec<Row> = std::thread::scope(|scope| {
        let parts = scenes.chunks(scenes.len().div_ceil(cores));
        let threads: Vec<_> = parts
            .map(|part| scope.spawn(move || rows_of(part)))
            .collect();
        threads
            .into_iter()
            .flat_map(|it| it.join().unwrap())
            .collect()
    });
    let way_in = scenes[0].way_in;

    println!(
        "\n{way_in:?}, with samples every {} s; means of the seeds {seeds:?}. Traffic in zone is in percent; harm, lost and lent are seconds (see score.rs).",
        scrapes.seconds()
    );
    print!("{:NAME_WIDTH$}", "");
    for (router, figures) in COLUMNS {
        print!(" | {:1$}", format!("{router:?}"), WIDTH * figures.len() - 1);
    }
    println!("\n{}", line("scene", |_, figure| heading(figure)));
    for (scene, row) in scenes.iter().zip(&rows) {
        print!(
            "{}",
            line(&scene.name, |column, figure| number(
                row.cells[column],
                figure
            ))
        );
        if !row.misses.is_empty() {
            print!("  MISSED {}", row.misses.join(", "));
        }
        println!();
    }

    let total = |column: usize, figure: Figure| {
        let mut total: f64 = rows.iter().map(|row| row.cells[column]).sum();
        if matches!(figure, Figure::InZone | Figure::InZoneEnd) {
            total /= float(rows.len());
        }
        number(total, figure)
    };
    println!("{}", line("all (mean of shares, sum of the rest)", total));
    if has_bounds(scrapes) || way_in == WayIn::SafetyNet {
        let missed = rows.iter().filter(|row| !row.misses.is_empty()).count();
        println!("{missed} of {} scenes miss a bound.", rows.len());
    }
}
