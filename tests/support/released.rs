//! Reads and records what each release offered. `tests/released/README.md` describes the files.
//!
//! The folder of a release holds only what differs from the release before it in `order.txt`. A file that it lacks is
//! unchanged. Each of the [`LISTS`] has blocks of subjects, followed by the facts that all of them gain or lose:
//!
//! ```text
//! explain
//! serve
//!   accepts --new-flag
//! - accepts --flag-that-is-hidden-now
//! ```
//!
//! A lost fact is still checked, for the releases that had it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use tempfile::TempDir;

use super::program::folder;
use super::text_of;

/// What a release showed of one subject, such as the JSON keys of a command.
pub type Facts = BTreeSet<String>;

/// The facts of each subject.
pub type List = BTreeMap<String, Facts>;

/// The files that hold a [`List`]. Any other file is stored whole.
const LISTS: [&str; 10] = [
    "alerts.txt",
    "calls.txt",
    "check.txt",
    "flags.txt",
    "links.txt",
    "logs.txt",
    "make-targets.txt",
    "metrics.txt",
    "rejections.txt",
    "routes.txt",
];
const GAINED: &str = "  ";
const LOST: &str = "- ";

/// A release, with those before it.
#[derive(Clone)]
pub struct Released {
    pub name: String,
    previous: Option<Box<Released>>,
}

impl fmt::Debug for Released {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "release {}", self.name)
    }
}

fn recordings() -> PathBuf {
    super::root().join("tests/released")
}

/// The release that `make record-release` is recording, if any.
pub fn recording() -> Option<Released> {
    let name = std::env::var("ZONEWISE_RECORD_RELEASE").ok()?;
    let previous = releases().pop().map(Box::new);
    Some(Released { name, previous })
}

/// All releases, the oldest first.
pub fn releases() -> Vec<Released> {
    let mut releases: Vec<Released> = Vec::new();
    for name in text_of(recordings().join("order.txt")).split_whitespace() {
        let release = Released {
            name: name.to_owned(),
            previous: releases.last().cloned().map(Box::new),
        };
        assert!(release.own_folder().is_dir(), "{release:?} has no folder");
        releases.push(release);
    }
    assert!(!releases.is_empty(), "tests/released has no release");
    releases
}

impl Released {
    fn own_folder(&self) -> PathBuf {
        recordings().join(&self.name)
    }

    /// Where this release's version of `file` is stored, if it has one.
    pub fn find(&self, file: &str) -> Option<PathBuf> {
        assert!(!LISTS.contains(&file), "read {file} with `facts`");
        let own = self.own_folder().join(file);
        if own.exists() {
            return Some(own);
        }
        self.previous.as_ref()?.find(file)
    }

    pub fn path(&self, file: &str) -> PathBuf {
        let path = self.find(file);
        path.unwrap_or_else(|| panic!("{self:?} has no {file}"))
    }

    pub fn read(&self, file: &str) -> String {
        text_of(self.path(file))
    }

    pub fn write(&self, file: &str, text: &str) {
        fs::write(self.own_folder().join(file), text).expect("the file can be written");
    }

    /// A temporary folder with the files that the release's calls read.
    pub fn inputs(&self) -> TempDir {
        let inputs = folder();
        for file in [
            "cluster.yaml",
            "measured-load.yaml",
            "demo.yaml",
            "trace.jsonl",
        ] {
            if let Some(path) = self.find(file) {
                fs::copy(path, inputs.path().join(file)).expect("the file can be copied");
            }
        }
        inputs
    }

    /// All that the release had in the list `file`.
    pub fn facts(&self, file: &str) -> List {
        let list = self.changed(self.previous_facts(file), file);
        assert!(!list.is_empty(), "{self:?} has nothing in {file}");
        list
    }

    /// The facts of a list that has one subject.
    pub fn names(&self, file: &str) -> Facts {
        self.facts(file).into_values().flatten().collect()
    }

    fn previous_facts(&self, file: &str) -> List {
        let previous = self.previous.as_ref();
        previous.map(|it| it.facts(file)).unwrap_or_default()
    }

    /// Applies the changes in the release's own `file`.
    fn changed(&self, mut list: List, file: &str) -> List {
        let path = self.own_folder().join(file);
        if path.exists() {
            apply(&text_of(path), &mut list);
        }
        list
    }

    /// Writes a whole list. It omits subjects without facts.
    pub fn write_facts(
        &self,
        file: &str,
        subjects: &[&str],
        mut observe: impl FnMut(&str) -> Facts,
    ) {
        let list = subjects.iter().map(|it| ((*it).to_owned(), observe(it)));
        self.write(file, &changes(&List::new(), &list.collect()));
    }

    /// Ends a recording, in which every file is whole: removes all that the previous release has too.
    pub fn remove_repeats(&self) {
        for file in LISTS {
            let whole = self.changed(List::new(), file);
            assert!(!whole.is_empty(), "{self:?} has nothing in {file}");
            self.write(file, &changes(&self.previous_facts(file), &whole));
        }
        for file in self.own_files() {
            if self.smallest_form(&file).is_empty() {
                fs::remove_file(self.own_folder().join(file)).expect("the file can be removed");
            }
        }
    }

    /// The files in the release's folder that hold more than its changes.
    pub fn repeats(&self) -> Vec<String> {
        let mut files = self.own_files();
        files.retain(|file| text_of(self.own_folder().join(file)) != self.smallest_form(file));
        files
    }

    fn own_files(&self) -> Vec<String> {
        let entries = fs::read_dir(self.own_folder()).expect("the folder exists");
        let names = entries.map(|entry| entry.expect("it can be listed").file_name());
        names.map(|name| name.display().to_string()).collect()
    }

    /// What the folder must store of `file`. It is empty if the previous release has the same.
    fn smallest_form(&self, file: &str) -> String {
        if LISTS.contains(&file) {
            return changes(&self.previous_facts(file), &self.facts(file));
        }
        let text = self.read(file);
        let previous = self.previous.as_ref().and_then(|it| it.find(file));
        if previous.is_some_and(|path| text_of(path) == text) {
            return String::new();
        }
        text
    }
}

/// Applies the text of [`changes`] to a list.
fn apply(text: &str, list: &mut List) {
    let mut block = Vec::new();
    let mut follows_fact = false;
    for line in text.lines() {
        let gained = line.strip_prefix(GAINED);
        let Some(fact) = gained.or(line.strip_prefix(LOST)) else {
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
            if gained.is_some() {
                facts.insert(fact.to_owned());
            } else {
                facts.remove(fact);
            }
        }
    }
    list.retain(|_, facts| !facts.is_empty());
}

/// The text that turns one list into another. Each change is in it once, below all subjects that it applies to.
fn changes(before: &List, after: &List) -> String {
    let mut subjects_of: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (mark, list, other) in [(GAINED, after, before), (LOST, before, after)] {
        for (subject, facts) in list {
            for fact in facts.difference(other.get(subject).unwrap_or(&Facts::new())) {
                let subjects = subjects_of.entry(format!("{mark}{fact}")).or_default();
                subjects.push(subject);
            }
        }
    }
    let mut blocks: BTreeMap<&[&str], Vec<&str>> = BTreeMap::new();
    for (change, subjects) in &subjects_of {
        blocks.entry(subjects).or_default().push(change);
    }
    let mut text = String::new();
    for (subjects, changes) in &blocks {
        for line in subjects.iter().chain(changes) {
            text.push_str(line);
            text.push('\n');
        }
    }
    text
}

/// Asserts that `observe` finds every fact that a release has in `file`. A recording writes the facts of `subjects`.
pub fn assert_kept(
    file: &str,
    subjects: &[&str],
    mut observe: impl FnMut(&Released, &str) -> Facts,
) {
    if let Some(release) = recording() {
        return release.write_facts(file, subjects, |subject| observe(&release, subject));
    }
    let mut lost = Vec::new();
    for release in releases() {
        for (subject, facts) in release.facts(file) {
            let found = observe(&release, &subject);
            let missing = facts.difference(&found).filter(|it| !it.starts_with(DATA));
            lost.extend(missing.map(|fact| format!("{release:?}, {file}: {subject}: {fact}")));
        }
    }
    assert!(lost.is_empty(), "a release offered:\n{}", lost.join("\n"));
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
