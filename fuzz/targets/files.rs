//! Files: an error names a line of the file. Objects give the same report when they are read again as JSON or YAML.
#![cfg_attr(fuzzing, no_main)]

use std::path::Path;

use serde_json::{Value, json};
use zonewise_files::{FileError, Objects};
use zonewise_fuzz::harness::next_operation;
use zonewise_hints::settings::Settings;
use zonewise_report::{Depth, Filter, Reporter, Sort, SourceObjects};
use zonewise_test_support::fuzz::choices::Choices;
use zonewise_test_support::fuzz::cluster::{ChosenCluster, load};

zonewise_fuzz::target!(check);

fn check(data: &[u8]) {
    let text = match &mut Choices::of(data) {
        Some(choices) => {
            let mut list = to_list(&ChosenCluster::new(choices).objects);
            choices.corrupt(&mut list["items"]);
            list.to_string()
        }
        None => String::from_utf8_lossy(data).into_owned(),
    };
    match read(&text) {
        Ok(objects) => check_round_trip(&objects),
        Err(FileError::Content { line, problem, .. }) => {
            // The end of the file may count as a line.
            let lines = text.split(['\n', '\r']).count() as u64 + 1;
            assert!((1..=lines).contains(&line), "line {line}: {problem}");
            assert!(
                !problem.is_empty() && !problem.contains(char::is_control),
                "{problem:?}"
            );
        }
        Err(error) => panic!("{error} names no line"),
    }
}

fn check_round_trip(objects: &Objects) {
    if objects.nodes.is_empty() && objects.services.is_empty() && objects.slices.is_empty() {
        return;
    }
    let (json, expected) = (to_list(objects).to_string(), report(objects));
    // JSON is YAML, except for some characters that YAML must escape.
    let escape = |c: char| {
        if c > '~' {
            format!("\\U{:08x}", u32::from(c))
        } else {
            c.to_string()
        }
    };
    let yaml = format!("--- {}", json.chars().map(escape).collect::<String>());
    let yaml = (!has_long_key(&to_list(objects))).then_some(yaml);
    for text in [json].into_iter().chain(yaml) {
        next_operation();
        let mut again = match read(&text) {
            Ok(again) => again,
            // The Lists around the objects add levels.
            Err(error) if error.to_string().contains("the nesting exceeds") => continue,
            Err(error) => panic!("{error}: {text}"),
        };
        again.namespaces.clone_from(&objects.namespaces);
        assert_eq!(report(&again), expected, "{text}");
    }
}

/// YAML limits a key to 1,024 characters, and an escape takes up to ten.
fn has_long_key(value: &Value) -> bool {
    match value {
        Value::Object(map) => map
            .iter()
            .any(|(key, value)| key.chars().count() > 100 || has_long_key(value)),
        Value::Array(items) => items.iter().any(has_long_key),
        _ => false,
    }
}

fn read(text: &str) -> Result<Objects, FileError> {
    let mut objects = Objects::default();
    objects.add_text(Path::new("input"), text).map(|()| objects)
}

fn to_list(objects: &Objects) -> Value {
    json!({"kind": "List", "items": [{"kind": "NodeList", "items": objects.nodes},
        {"kind": "ServiceList", "items": objects.services}, {"kind": "EndpointSliceList", "items": objects.slices}]})
}

fn report(objects: &Objects) -> String {
    let (cluster, settings) = (load(objects).cluster(), Settings::default());
    let reporter = Reporter {
        source: Some(&SourceObjects::new(objects)),
        ..Reporter::new(&cluster, &settings, Depth::Decisions)
    };
    serde_json::to_string(&reporter.full(&Filter::default(), Sort::Name)).expect("a report is JSON")
}
