//! Encodings of a trace, and YAML that was appended.

use serde_json::Value;

use crate::binary::{run_with_input, stderr, stdout};
use crate::dumps::{Folder, documents, gzip, objects, utf16};

#[test]
fn traces_may_have_the_same_encodings() {
    let trace = include_str!("../../../examples/trace.jsonl").repeat(2);
    let marked = format!("\u{feff}{trace}");
    let measure = |bytes: &[u8]| {
        let output = Folder::with("a", bytes).run("simulate -o json --trace a");
        serde_json::from_str::<Value>(stdout(&output)).unwrap()
    };
    let expected = measure(trace.as_bytes());
    assert_eq!(expected["traces"], 2);
    for bytes in [marked.as_bytes(), &utf16(&trace), &gzip(utf16(&trace))] {
        assert_eq!(measure(bytes), expected);
    }
}

#[test]
fn a_mark_inside_a_trace_is_named() {
    let folder = Folder::with("a", "\n\u{feff}{}\n");
    let output = folder.run("simulate --trace a");
    let error = stderr(&output);
    assert!(error.contains("a:2: a byte order mark"), "{error}");
}

#[test]
fn appended_yaml_loses_no_object_in_silence() {
    let node = "apiVersion: v1\nkind: Node\nmetadata: {name: a}\n";
    let list = "apiVersion: v1\nitems: [{kind: Node, metadata: {name: b}}]\nkind: List\n";
    for (first, second) in [(node, node), (list, list), (node, list), (list, node)] {
        let text = format!("{first}{second}");
        let folder = Folder::with("in/a.yaml", &text);
        folder.add("in/rest.yaml", documents(&objects()));
        folder.add("a.gz", gzip(&text));
        for output in [
            folder.run("explain -f in/a.yaml"),
            folder.run("explain -f a.gz"),
            folder.run("explain -f in --fail-on strip"),
            run_with_input(&["explain", "-f", "-"], &text),
        ] {
            let error = stderr(&output);
            assert_eq!(output.status.code(), Some(2), "{error}");
            assert!(error.contains(":4: ") && error.contains("`---`"), "{error}");
        }
    }
}
