//! Text from the cluster can't steer the terminal, whatever the command and its output are.

use serde_json::Value;
use zonewise_test_support::workloads::{TOPOLOGY_MODE, Workload, dump, nodes};

use crate::binary::{stderr, stdout};
use crate::dumps::Folder;

const STEERING: [char; 7] = [
    '\u{1b}', '\u{7f}', '\u{9b}', '\u{61c}', '\u{200f}', '\u{202e}', '\u{2066}',
];

fn text() -> String {
    format!("a{}z", String::from_iter(STEERING))
}

fn folder() -> Folder {
    let text = text();
    let workload = |name: &str| Workload::new(&format!("shop/{name}"), [2, 2, 2], 200);
    let workloads = [
        workload("other").annotated(TOPOLOGY_MODE, &text),
        workload("typo").annotated("zonewise.dev/heuristic", &text),
        workload("key").annotated(&format!("zonewise.dev/{text}"), "1"),
    ];
    Folder::with("a", dump(&nodes([4; 3]), &workloads))
}

#[test]
fn no_output_has_a_control_or_bidirectional_character() {
    let folder = folder();
    let explain = ["table", "wide", "json", "yaml", "slices"].map(|it| format!("explain -o {it}"));
    let recommend = ["table", "wide", "json", "kubectl", "kustomize"];
    let recommend = recommend.map(|it| format!("recommend -o {it}"));
    let others = ["explain shop/typo", "explain --fail-on invalid"].map(String::from);
    for command in explain.iter().chain(&recommend).chain(&others) {
        let output = folder.run(&format!("{command} -f a"));
        let printed = [stdout(&output), stderr(&output)].concat();
        assert_ne!(stdout(&output), "", "{command}: {printed}");
        assert!(!printed.contains(STEERING), "{command}: {printed:?}");
    }
}

#[test]
fn json_and_yaml_keep_the_value() {
    let folder = folder();
    for output in ["json", "yaml"] {
        let printed = folder.run(&format!("explain -f a -o {output}"));
        let report: Value = serde_saphyr::from_str(stdout(&printed)).unwrap();
        let mut services = report["services"].as_array().unwrap().iter();
        let other = services.find(|it| it["name"] == "other").unwrap();
        let message = other["message"].as_str().unwrap();
        assert!(message.contains('\u{202e}'), "{output}: {message}");
    }
}
