//! `Input::load` keeps little of each object, and must report the same as `Input::read`.

use std::path::PathBuf;

use serde_json::{Value, json};
use zonewise_files::{FolderRules, Input, Retention, expand};
use zonewise_hints::cluster::store::{StoreRules, Writer};
use zonewise_hints::settings::Settings;
use zonewise_load::Utilizations;
use zonewise_report::{Depth, Filter, Reporter, Sort, SourceObjects, measure_once};

use crate::builders::{Build as _, SERVICE_NAME, node, service};
use crate::cluster::balanced;
use crate::dumps::{Folder, list, objects};

/// The list, the full records, and the slices as they would be stored.
fn reports(input: &Input, writer: &Writer) -> [Value; 3] {
    let (cluster, settings) = (writer.cluster(), Settings::default());
    let cpu = Utilizations::default();
    let loads = measure_once(&cluster, &settings, input.sampling.as_ref(), &cpu);
    let reporter = Reporter {
        source: Some(&SourceObjects::of_files(input)),
        loads: &|service| loads.get(service).cloned(),
        cpu: &cpu,
        ..Reporter::new(&cluster, &settings, Depth::Remedies)
    };
    let full = reporter.full(&Filter::default(), Sort::Name);
    let stored = full.services.iter().map(|it| json!(it.stored)).collect();
    [
        json!(reporter.list(&Filter::default(), Sort::Name)),
        json!(full),
        stored,
    ]
}

/// The objects of which a list needs more than the cache has, and those that change after they are parsed.
fn odd_objects() -> Vec<Value> {
    let orphan = balanced()
        .with("/metadata/name", "orphan")
        .labelled(SERVICE_NAME, "");
    let mut all = objects();
    all.extend([
        node("unlabelled", "", 4).readiness("False"),
        orphan,
        service("web").with("/spec/loadBalancerClass", "eks.amazonaws.com/nlb"),
        service("selecting")
            .mode("Auto")
            .with("/spec/selector/app", "a"),
        service("misspelt").annotated("zonewise.dev/heuristik", "Overlap"),
        service("misspelt")
            .annotated("zonewise.dev/heuristc", "Overlap")
            .without("/metadata/namespace"),
        balanced().without("/metadata/namespace"),
    ]);
    all
}

#[test]
fn loaded_and_whole_objects_give_the_same_reports() {
    let folder = Folder::new();
    let mut files: Vec<PathBuf> = vec![folder.add("odd", list("List", &odd_objects()).to_string())];
    for folder in ["../../examples", "tests/cases"] {
        files.extend(expand(folder.as_ref()).unwrap());
    }

    let (rules, namespace) = (FolderRules::default(), Some("shop"));
    for file in files {
        let paths = [file];
        let whole = Input::read(&paths, rules, namespace).unwrap();
        let expected = reports(
            &whole,
            &whole.objects.load(StoreRules::default(), crate::now()),
        );
        for (retention, equal) in [(Retention::Rows, 1), (Retention::Records, 3)] {
            let mut writer = Writer::new(StoreRules::default());
            let input = Input::load(
                &paths,
                rules,
                namespace,
                retention,
                &mut writer,
                crate::now(),
            )
            .unwrap();
            assert_eq!(input.warnings, whole.warnings, "{paths:?}");
            assert_eq!(
                reports(&input, &writer)[..equal],
                expected[..equal],
                "{paths:?}"
            );
            assert!(
                input.objects.slices.len() <= 1,
                "only a slice without a Service stays whole"
            );
        }
    }
}
