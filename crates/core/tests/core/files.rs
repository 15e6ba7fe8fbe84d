//! Files as people have them.

mod folders;
mod forms;
mod loading;
mod metrics;

use serde_json::{Value, json};
use zonewise_files::{FileError, FolderRules, Input};
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::settings::Settings;
use zonewise_load::Utilizations;
use zonewise_report::{Depth, Filter, Reporter, Sort, SourceObjects, measure_once};

use crate::dumps::{Folder, documents, objects};

fn try_read(folder: &Folder, names: &[&str]) -> Result<Input, FileError> {
    let paths: Vec<_> = names
        .iter()
        .map(|name| folder.0.path().join(name))
        .collect();
    Input::read(&paths, FolderRules::default(), None)
}

fn read(folder: &Folder, names: &[&str]) -> Input {
    try_read(folder, names).unwrap()
}

fn try_read_file(bytes: impl AsRef<[u8]>) -> Result<Input, FileError> {
    try_read(&Folder::with("a", bytes), &["a"])
}

pub fn read_file(bytes: impl AsRef<[u8]>) -> Input {
    try_read_file(bytes).unwrap()
}

/// The full report as JSON.
pub fn report(input: &Input) -> Value {
    let writer = input.objects.load(StoreRules::default(), crate::now());
    let (cluster, settings) = (writer.cluster(), Settings::default());
    let cpu = Utilizations::default();
    let loads = measure_once(&cluster, &settings, input.sampling.as_ref(), &cpu);
    let reporter = Reporter {
        source: Some(&SourceObjects::of_files(input)),
        loads: &|service| loads.get(service).cloned(),
        cpu: &cpu,
        ..Reporter::new(&cluster, &settings, Depth::Remedies)
    };
    json!(reporter.full(&Filter::default(), Sort::Name))
}

/// Asserts that the input gives the report of [`objects`], without warnings.
#[track_caller]
fn assert_clean(input: &Input, case: &str) {
    let clean = report(&read_file(documents(&objects())));
    assert_eq!(clean["services"][0]["decision"], "Hints");
    assert_eq!(input.warnings, [], "{case}");
    assert_eq!(report(input), clean, "{case}");
}
