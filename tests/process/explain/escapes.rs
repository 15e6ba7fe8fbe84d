//! Text from the cluster can't steer the terminal, whatever the command and its output are.

use serde_json::{Value, json};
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
fn a_document_keeps_the_value() {
    let mut web = Workload::new("shop/web", [2, 2, 2], 200);
    web.annotations = json!({"note": text()});
    let folder = Folder::with("a", dump(&nodes([4; 3]), &[web]));
    let printed = folder.run("explain -f a -o slices");
    assert!(!stdout(&printed).contains(STEERING));
    let slices: Vec<Value> = serde_saphyr::from_multiple(stdout(&printed)).unwrap();
    assert_eq!(slices[0]["metadata"]["annotations"]["note"], text());
}
