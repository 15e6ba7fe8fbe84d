//! Golden tests: hashes of the responses to 10,000 random reviews, and the JSON report of an example cluster.
//!
//! `tests/golden` holds the expected results. A hash covers the effect of a response (allowed, patch, verdict, reason,
//! number of warnings), but no message. So refactoring and rewording do not change it.

mod answers;
mod cluster;
mod reviews;
mod services;
mod slices;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Arguments, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::Value;
use zonewise_files::Objects;
use zonewise_hints::cluster::store::{Cluster, StoreRules};
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::decide::{Snapshot, Verdict};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::reason::Reason;
use zonewise_hints::settings::Settings;
use zonewise_report::{Depth, Filter, Reporter, Sort, SourceObjects};

use self::answers::{of_mutate, of_validate};
use self::cluster::World;
use self::reviews::Review;
use crate::dice::Dice;
use crate::now;

const BATCHES: usize = 100;
const REVIEWS: usize = 100;
const REVIEWS_PER_CLUSTER: usize = 4;

/// Set this variable to a batch number to print its reviews and responses instead of comparing.
const BATCH: &str = "GOLDEN_BATCH";
/// Set this variable to `1` to rewrite the golden files.
const WRITE: &str = "GOLDEN_WRITE";

/// How often each outcome came up.
type Coverage = BTreeMap<String, u32>;

#[test]
fn ten_thousand_reviews_match_the_golden_hashes() {
    if let Some(number) = std::env::var_os(BATCH) {
        let number = number.to_str().and_then(|number| number.parse().ok());
        let number = number.filter(|number| (1..=BATCHES).contains(number));
        let number = number.unwrap_or_else(|| panic!("{BATCH} is a number from 1 to {BATCHES}"));
        Batch::answer(number, &mut Coverage::new(), |line| {
            println!("{}", line.to_string().replace('\n', " "));
        });
        return;
    }
    let mut coverage = Coverage::new();
    let batches: Vec<Batch> = (1..=BATCHES)
        .map(|number| Batch::answer(number, &mut coverage, |_| {}))
        .collect();
    let lines: String = batches.iter().map(Batch::line).collect();
    let covered: String = coverage
        .iter()
        .map(|(outcome, times)| format!("{outcome}: {times}"))
        .collect::<Vec<_>>()
        .join("\n");
    let covered = covered + "\n";
    if update_golden("hashes.txt", &lines) {
        update_golden("coverage.txt", &covered);
    } else {
        compare(&batches, include_str!("../golden/hashes.txt"));
        assert_eq!(
            covered,
            include_str!("../golden/coverage.txt"),
            "the hashes agree, but the coverage differs; {}",
            update_help()
        );
    }
    check_coverage(&coverage);
}

#[test]
fn the_example_report_matches_the_golden_file() {
    let objects =
        Objects::read(&["../../examples/cluster.yaml".into()]).expect("the example can be read");
    let cluster = objects.load(StoreRules::default(), now()).cluster();
    let settings = Settings::default();
    let reporter = Reporter {
        source: Some(&SourceObjects::new(&objects)),
        ..Reporter::new(&cluster, &settings, Depth::Remedies)
    };
    let report = reporter.full(&Filter::default(), Sort::Name);
    let mut report = serde_json::to_value(report).expect("a report is JSON");
    remove_messages(&mut report);
    let text = serde_json::to_string_pretty(&report).expect("a report is JSON") + "\n";
    if update_golden("cluster.json", &text) {
        return;
    }
    let parse = |text: &str| -> Value { serde_json::from_str(text).expect("it is JSON") };
    let (ours, golden) = (parse(&text), parse(include_str!("../golden/cluster.json")));
    if let Some(difference) = difference("", &golden, &ours) {
        panic!(
            "`explain -o json` of examples/cluster.yaml differs at {difference}; {}",
            update_help()
        );
    }
}

/// Messages may be reworded, so they are not compared.
fn remove_messages(json: &mut Value) {
    match json {
        Value::Object(members) => {
            members.retain(|key, _| !["message", "cause", "why"].contains(&key.as_str()));
            members.values_mut().for_each(remove_messages);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_messages),
        _ => {}
    }
}

/// Describes the first difference, with its JSON pointer.
fn difference(path: &str, golden: &Value, ours: &Value) -> Option<String> {
    match (golden, ours) {
        (Value::Object(golden), Value::Object(ours)) => {
            let keys: BTreeSet<&String> = golden.keys().chain(ours.keys()).collect();
            let null = Value::Null;
            let member = |object: &serde_json::Map<String, Value>, key: &str| {
                object.get(key).unwrap_or(&null).clone()
            };
            keys.into_iter().find_map(|key| {
                let path = format!("{path}/{key}");
                if golden.contains_key(key) != ours.contains_key(key) {
                    return Some(format!("{path}: only one has it"));
                }
                difference(&path, &member(golden, key), &member(ours, key))
            })
        }
        (Value::Array(golden), Value::Array(ours)) if golden.len() == ours.len() => {
            let mut pairs = golden.iter().zip(ours).enumerate();
            pairs.find_map(|(i, (golden, ours))| difference(&format!("{path}/{i}"), golden, ours))
        }
        _ if golden == ours => None,
        _ => Some(format!("{path}: was {golden}, is {ours}")),
    }
}

/// The hashed effects of `REVIEWS` reviews.
struct Batch {
    number: usize,
    hash: u64,
    /// Two hexadecimal digits per review, to locate the first difference.
    checks: String,
}

impl Batch {
    /// Generates and answers a batch. `show` receives the inputs and effects line by line.
    fn answer(number: usize, coverage: &mut Coverage, mut show: impl FnMut(Arguments<'_>)) -> Self {
        let mut batch = Self {
            number,
            hash: FNV_OFFSET,
            checks: String::new(),
        };
        let mut world: Option<(World, Arc<Cluster>)> = None;
        for index in 0..REVIEWS {
            let seed = (number as u64) << 32 | index as u64;
            let mut dice = Dice(seed);
            if index % REVIEWS_PER_CLUSTER == 0 {
                let mut new = World::random(&mut dice);
                if dice.one_in(3) {
                    new.settle();
                }
                for object in &new.objects {
                    show(format_args!("{number}/{index} cluster {object}"));
                }
                let cluster = new.load(&[]).cluster();
                world = Some((new, cluster));
            }
            let (world, cluster) = world.as_mut().expect("the first review makes one");
            let review = Review::random(&mut dice, world, cluster);
            let with_stored = review.stored.as_slice();
            let cluster = match with_stored {
                [] => cluster.clone(),
                stored => world.load(stored).cluster(),
            };
            let body = String::from_utf8_lossy(&review.body);
            show(format_args!(
                "{number}/{index} settings {:?}",
                review.settings
            ));
            for stored in with_stored {
                show(format_args!("{number}/{index} stored {stored}"));
            }
            show(format_args!("{number}/{index} review {body}"));
            let line = answer(&review, &cluster, coverage);
            for line in line.lines() {
                show(format_args!("{number}/{index} {line}"));
            }
            batch.hash = fnv(batch.hash, line.as_bytes());
            let check = fnv(FNV_OFFSET, line.as_bytes()).to_be_bytes();
            let check = check.into_iter().fold(0, |all, byte| all ^ byte);
            write!(batch.checks, "{check:02x}").expect("a String can grow");
        }
        batch
    }

    fn line(&self) -> String {
        format!("{} {:016x} {}\n", self.number, self.hash, self.checks)
    }

    /// Compares the batch with its line in `hashes.txt`.
    fn difference(&self, golden: &str) -> Option<String> {
        if golden == self.line().trim_end() {
            return None;
        }
        let checks = golden.split(' ').nth(2).unwrap_or_default().as_bytes();
        let mut pairs = checks.chunks(2).zip(self.checks.as_bytes().chunks(2));
        let first = pairs.position(|(golden, ours)| golden != ours);
        let first = first.map_or_else(
            || "which review differs is not known".to_owned(),
            |index| {
                let seed = (self.number as u64) << 32 | index as u64;
                format!("the first review that differs is number {index}, of seed {seed:#x}")
            },
        );
        Some(format!("batch {}: {first}", self.number))
    }
}

/// Sends a review to `/mutate` and `/validate`, and counts the outcomes.
fn answer(review: &Review, cluster: &Cluster, coverage: &mut Coverage) -> String {
    let mut count = |outcome: String| *coverage.entry(outcome).or_default() += 1;
    let mutated = of_mutate(&review.body, cluster, &review.settings);
    count(format!("mutate {} {}", mutated.verdict, mutated.reason));
    if mutated.verdict == Verdict::Hints.as_str() {
        let snapshot = Snapshot::take(cluster, Some("shop/web"));
        match params_for(&snapshot, "shop/web", &review.settings) {
            Some(params) => count(format!("heuristic {:?}", params.heuristic)),
            None => count("evened by its write, for an invalid annotation".into()),
        }
    }
    let validated = of_validate(&review.body, cluster, &review.settings);
    count(format!(
        "validate {} {}",
        validated.verdict, validated.reason
    ));
    for effect in [&mutated, &validated] {
        for operation in [" CREATE ", " UPDATE ", " OTHER ", " no review"] {
            if effect.line.contains(operation) {
                count(format!("operation {}", operation.trim()));
            }
        }
    }
    format!("{}\n{}\n", mutated.line, validated.line)
}

fn compare(batches: &[Batch], golden: &str) {
    let golden: Vec<&str> = golden.lines().collect();
    assert_eq!(golden.len(), BATCHES, "lines of hashes.txt");
    let differences = batches.iter().zip(golden);
    let differences: Vec<String> = differences
        .filter_map(|(batch, golden)| batch.difference(golden))
        .collect();
    let Some(first) = differences.first() else {
        return;
    };
    let batch = first.split([' ', ':']).nth(1).unwrap_or_default();
    panic!(
        "{} of {BATCHES} batches are answered differently.\n{first}.\nTo see it, run this before and after the change and \
         compare the lines: {BATCH}={batch} cargo test -p zonewise-core --test core golden -- --nocapture | grep ^{batch}/\n{}",
        differences.len(),
        update_help()
    );
}

fn update_help() -> String {
    format!("if the change is intended: {WRITE}=1 cargo test -p zonewise-core --test core golden")
}

/// Rewrites a golden file if `GOLDEN_WRITE=1`, and returns whether it did.
fn update_golden(name: &str, text: &str) -> bool {
    if std::env::var_os(WRITE).is_none_or(|value| value != "1") {
        return false;
    }
    let folder: PathBuf = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden");
    std::fs::write(folder.join(name), text).expect("the file can be written");
    true
}

/// The reviews reach every verdict, heuristic and operation, and every reason.
fn check_coverage(coverage: &Coverage) {
    let verdicts = ["Hints", "Strip", "Kept", "Untouched"].map(|v| format!("mutate {v} "));
    let validations = ["Allowed", "Warned", "Denied"].map(|v| format!("validate {v} "));
    let heuristics = Heuristic::ALL.map(|heuristic| format!("heuristic {heuristic:?}"));
    let operations = ["CREATE", "UPDATE", "OTHER", "no review"].map(|o| format!("operation {o}"));
    let wanted = verdicts.iter().chain(&validations);
    for outcome in wanted.chain(&heuristics).chain(&operations) {
        let times = coverage.iter().filter(|(key, _)| key.starts_with(outcome));
        let times: u32 = times.map(|(_, times)| times).sum();
        assert!(times > 50, "{outcome}: {times}");
    }
    let is_reached = |word: &&str| {
        let matches = |outcome: &String| {
            outcome.starts_with("mutate ") && outcome.ends_with(&format!(" {word}"))
        };
        coverage.keys().any(matches)
    };
    let unreached = Reason::names().filter(|word| !is_reached(word));
    let unreached: Vec<&str> = unreached.collect();
    // The random clusters have one region. `regions.rs` tests these reasons.
    assert_eq!(unreached, ["RegionOverloaded", "ZoneWithoutEndpoints"]);
}

/// FNV-1a, 64 bits.
const FNV_OFFSET: u64 = 0xcbf2_9ce4_8422_2325;

fn fnv(hash: u64, bytes: &[u8]) -> u64 {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3);
    bytes.iter().fold(hash, step)
}
