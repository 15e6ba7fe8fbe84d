//! Reads and records the interface of the last release, and the data that each release stored.
//! `tests/released/README.md` describes the files.
//!
//! A list has blocks of subjects, each followed by the facts that all of them have:
//!
//! ```text
//! explain
//! serve
//!   accepts --mode=Off
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;

use super::program::folder;
use super::text_of;

/// What a release showed of one subject, such as the JSON keys of a command.
pub type Facts = BTreeSet<String>;

/// The facts of each subject.
pub type List = BTreeMap<String, Facts>;

const STORED: &str = "stored";
const INDENT: &str = "  ";

fn recordings() -> PathBuf {
    super::root().join("tests/released")
}

fn folders_in(parent: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(parent).expect("the folder exists");
    let paths = entries.map(|entry| entry.expect("it can be listed").path());
    let mut folders: Vec<PathBuf> = paths.filter(|path| path.is_dir()).collect();
    folders.sort();
    folders
}

/// The version that `make record-release` is recording, if any.
pub fn recording() -> Option<String> {
    std::env::var("ZONEWISE_RECORD_RELEASE").ok()
}

/// This `file` of every release that has stored one.
pub fn stored(file: &str) -> Vec<PathBuf> {
    let folders = folders_in(&recordings().join(STORED));
    let mut paths: Vec<PathBuf> = folders.iter().map(|it| it.join(file)).collect();
    paths.retain(|path| path.exists());
    assert!(!paths.is_empty(), "no release has stored {file}");
    paths
}

/// Records data that a version has stored.
pub fn store(version: &str, file: &str, text: &str) {
    let path = recordings().join(STORED).join(version).join(file);
    fs::write(path, text).expect("the file can be written");
}

/// What a release offers to its users.
pub struct Interface {
    version: String,
}

impl Interface {
    /// That of the last release, or of the one that is being recorded.
    pub fn last() -> Self {
        if let Some(version) = recording() {
            return Self { version };
        }
        let mut folders = folders_in(&recordings());
        folders.retain(|path| !path.ends_with(STORED));
        let [folder] = &folders[..] else {
            panic!("tests/released must have the interface of one release: {folders:?}");
        };
        let name = folder.file_name().expect("a folder has a name");
        let version = name.display().to_string();
        Self { version }
    }

    pub fn path(&self, file: &str) -> PathBuf {
        recordings().join(&self.version).join(file)
    }

    pub fn read(&self, file: &str) -> String {
        text_of(self.path(file))
    }

    /// A temporary folder with the files that the recorded calls read.
    pub fn inputs(&self) -> TempDir {
        let inputs = folder();
        for file in [
            "cluster.yaml",
            "measured-load.yaml",
            "demo.yaml",
            "trace.jsonl",
        ] {
            fs::copy(self.path(file), inputs.path().join(file)).expect("the file can be copied");
        }
        inputs
    }

    pub fn facts(&self, file: &str) -> List {
        let list = parse(&self.read(file));
        assert!(!list.is_empty(), "{file} is empty");
        list
    }

    /// Asserts that `observe` finds every fact in the list `file`, except those that have an
    /// upgrade step. A recording writes the facts of `subjects` instead.
    pub fn assert_kept(
        &self,
        file: &str,
        subjects: &[&str],
        mut observe: impl FnMut(&str) -> Facts,
    ) {
        if recording().is_some() {
            let list = subjects.iter().map(|it| ((*it).to_owned(), observe(it)));
            fs::write(self.path(file), print(&list.collect())).expect("the file can be written");
            return;
        }
        let recorded = self.facts(file);
        let mut lost = Vec::new();
        for (subject, facts) in &recorded {
            let found = observe(subject);
            let missing = facts.iter().filter(|fact| !found.contains(*fact));
            lost.extend(missing.map(|fact| (subject.as_str(), fact.as_str())));
        }
        self.assert_announced(lost);
    }

    /// Asserts that the changelog has an upgrade step for each subject's `lost` fact.
    pub fn assert_announced<'a>(&self, lost: impl IntoIterator<Item = (&'a str, &'a str)>) {
        let version = &self.version;
        let changelog = text_of("CHANGELOG.md");
        let lost = Vec::from_iter(lost);
        let is_named = |name: &str| has_upgrade_step(&changelog, version, name);
        let mut announced = Vec::new();
        for &(subject, fact) in &lost {
            if is_named(&name_of(subject, fact)) || exact_name(fact).is_some_and(is_named) {
                announced.push((subject, path_of(fact)));
            }
        }
        let mut problems = Vec::new();
        for (subject, fact) in lost {
            // The step for a lost JSON key covers what was inside it.
            let covers = |&(other, key): &(&str, &str)| {
                let rest = path_of(fact).strip_prefix(key);
                other == subject
                    && rest.is_some_and(|it| it.is_empty() || it.starts_with(['.', '[']))
            };
            if !announced.iter().any(covers) {
                problems.push(format!("`{}` ({subject}: {fact})", name_of(subject, fact)));
            }
        }
        assert!(
            problems.is_empty(),
            "{version} offered these. Keep them, or name them in CHANGELOG.md under \
             \"Upgrade from {version}\":\n{}",
            problems.join("\n")
        );
    }
}

/// Whether the section "Upgrade from `version`" has the `name` alone in backticks.
pub fn has_upgrade_step(changelog: &str, version: &str, name: &str) -> bool {
    let heading = format!("### Upgrade from {version}");
    let lines = changelog.lines().skip_while(|line| *line != heading);
    let is_next_section = |line: &str| line.starts_with("## ") || line.starts_with("### ");
    let mut section = lines.skip(1).take_while(|line| !is_next_section(line));
    section.any(|line| line.contains(&format!("`{name}`")))
}

/// The path of a JSON key without its type, or else the whole fact.
fn path_of(fact: &str) -> &str {
    match fact.split_once(' ') {
        Some((path, _)) if path.starts_with('.') => path,
        _ => fact,
    }
}

/// A name that excuses less than [`name_of`]: one choice of a flag, or the whole path of a key.
fn exact_name(fact: &str) -> Option<&str> {
    fact.strip_prefix("accepts ")
        .or_else(|| path_of(fact).strip_prefix('.'))
}

/// The name by which users know what a fact describes.
pub fn name_of(subject: &str, fact: &str) -> String {
    let words: Vec<&str> = fact.split(' ').collect();
    let name = match words[..] {
        ["exit", "code", _] => Some(subject),
        ["status", _] => subject.rsplit(' ').next(),
        ["accepts" | "default" | "reads", setting] => setting.split('=').next(),
        ["check", name] => Some(name.trim_matches('"')),
        [path, ..] if path.starts_with('.') => path.trim_end_matches("[]").rsplit('.').next(),
        [family, "counter"] => return format!("{family}_total"),
        // Another metric, an alert or a chart value.
        _ => fact.split([' ', '{']).next(),
    };
    name.unwrap_or(fact).to_owned()
}

/// Reads the text of a list.
pub fn parse(text: &str) -> List {
    let mut list = List::new();
    let mut block = Vec::new();
    let mut follows_fact = false;
    for line in text.lines() {
        let Some(fact) = line.strip_prefix(INDENT) else {
            if follows_fact {
                block.clear();
            }
            block.push(line);
            follows_fact = false;
            continue;
        };
        follows_fact = true;
        assert!(!block.is_empty(), "{line:?} has no subject");
        for &subject in &block {
            let facts = list.entry(subject.to_owned()).or_default();
            facts.insert(fact.to_owned());
        }
    }
    list
}

/// The text of a list. Each fact is in it once, below all subjects that have it.
pub fn print(list: &List) -> String {
    let mut subjects_of: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (subject, facts) in list {
        for fact in facts {
            let subjects = subjects_of.entry(format!("{INDENT}{fact}")).or_default();
            subjects.push(subject);
        }
    }
    let mut blocks: BTreeMap<&[&str], Vec<&str>> = BTreeMap::new();
    for (fact, subjects) in &subjects_of {
        blocks.entry(subjects).or_default().push(fact);
    }
    let mut text = String::new();
    for (subjects, facts) in &blocks {
        for line in subjects.iter().chain(facts) {
            text.push_str(line);
            text.push('\n');
        }
    }
    text
}

/// The keys under this path are data: the annotations that `recommend` sets for a given input.
const DATA: &str = ".services[].change.annotations.";

/// The path of each key, with the type of its value, such as `.services[].name string`. A null has only its path.
pub fn json_keys(value: &Value) -> Facts {
    fn collect(path: &str, value: &Value, facts: &mut Facts) {
        let kind = match value {
            Value::Null => "",
            Value::Bool(_) => " boolean",
            Value::Number(_) => " number",
            Value::String(_) => " string",
            Value::Array(items) => {
                for item in items {
                    collect(&format!("{path}[]"), item, facts);
                }
                " array"
            }
            Value::Object(map) => {
                for (key, value) in map {
                    collect(&format!("{path}.{key}"), value, facts);
                }
                " object"
            }
        };
        if !path.is_empty() && !path.starts_with(DATA) {
            facts.insert(format!("{path}{kind}"));
            if recording().is_none() {
                facts.insert(path.to_owned());
            }
        }
    }
    let mut facts = Facts::new();
    collect("", value, &mut facts);
    facts
}

/// The type of each family, and the names of the labels of each series.
pub fn series(text: &str) -> Facts {
    let describe = |line: &str| {
        if line.starts_with('#') {
            return line.strip_prefix("# TYPE ").map(str::to_owned);
        }
        let (name, labels) = line.split_once('{')?;
        let labels = labels.split(',').filter_map(|pair| pair.split_once('='));
        let labels: Vec<&str> = labels.map(|(label, _)| label).collect();
        Some(format!("{name}{{{}}}", labels.join(",")))
    };
    text.lines().filter_map(describe).collect()
}
