//! Advice on the clusters in `tests/cases` whose facts speak against it. Each step that a note names is applied.

mod answers;
mod doubts;
mod followed;
mod opt_in;
mod outage;
mod own_zone;
mod placement;
mod scene;
mod situations;
mod spare_cpu;
mod spread;
mod totals;
mod windows;

use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::settings::Settings;
use zonewise_hints::words::{busiest, share};
use zonewise_report::{Depth, Filter, QualityReport, Report, Reporter, ServiceReport, Sort};

const MODE: &str = "service.kubernetes.io/topology-mode";
const KEY: &str = "zonewise.dev/heuristic";
/// The recommended value of [`MODE`].
const OVERLAP: &str = "zonewise.dev/Overlap";

fn case(name: &str) -> Objects {
    Objects::read(&[format!("tests/cases/{name}.yaml").into()]).unwrap()
}

/// The report from the cache alone, as the status API builds it.
fn report_with(objects: &Objects, rules: StoreRules) -> Report {
    let (cluster, settings) = (
        objects.load(rules, crate::now()).cluster(),
        Settings::default(),
    );
    Reporter::new(&cluster, &settings, Depth::Remedies).full(&Filter::default(), Sort::Name)
}

fn report(objects: &Objects) -> Report {
    report_with(objects, StoreRules::default())
}

/// The last Service by name.
fn web(objects: &Objects) -> ServiceReport {
    report(objects).services.pop().unwrap()
}

fn figures(quality: QualityReport) -> String {
    format!(
        "{} {}",
        share(quality.in_zone_share),
        busiest(quality.worst_overload)
    )
}

fn doubts(service: &ServiceReport) -> Vec<&str> {
    service.row.doubts.iter().map(|it| &*it.kind).collect()
}

fn load_steps(service: &ServiceReport) -> Vec<&str> {
    service.load_remedies.iter().map(|it| &*it.kind).collect()
}

/// The kind and the figures of each remedy.
fn remedies(service: &ServiceReport) -> Vec<String> {
    let describe = |remedy: Value| {
        let result = serde_json::from_value(remedy.clone()).unwrap();
        format!("{} {}", remedy["kind"].as_str().unwrap(), figures(result))
    };
    service
        .remedies
        .iter()
        .map(|it| describe(json!(it)))
        .collect()
}

fn label(object: &mut Value, key: &str, value: &str) {
    object["metadata"]["labels"][key] = value.into();
}

/// Three equal zones with 2, 2 and 1 endpoints of a Service that is not opted in.
fn plain() -> Objects {
    let mut objects = case("sticky");
    objects.services[0]["spec"]["sessionAffinity"] = "None".into();
    objects
}

#[track_caller]
fn assert_names(text: &str, facts: &[&str]) {
    for fact in facts {
        assert!(text.contains(fact), "{fact} in {text}");
    }
}
