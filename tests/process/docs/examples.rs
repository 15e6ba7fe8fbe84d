//! The sample output in the manual.

use serde_json::Value;

use super::repository::read;
use crate::program::zonewise;

/// The blocks of code in this language.
fn blocks<'a>(page: &'a str, language: &str) -> impl Iterator<Item = &'a str> {
    let blocks = page.split("```").skip(1).step_by(2);
    blocks.filter_map(move |block| block.strip_prefix(language))
}

/// The first block of code in this language.
pub(super) fn block<'a>(page: &'a str, language: &str) -> &'a str {
    let found = blocks(page, language).next();
    found.expect("the page has such a block")
}

/// The part of `real` that has the keys of `example`, with its numbers rounded to two places.
fn excerpt(real: &Value, example: &Value) -> Value {
    match (real, example) {
        (Value::Object(real), Value::Object(example)) => {
            let shown = real.iter().filter_map(|(key, value)| {
                let example = example.get(key)?;
                Some((key.clone(), excerpt(value, example)))
            });
            Value::Object(shown.collect())
        }
        (Value::Number(number), _) if number.is_f64() => {
            ((number.as_f64().unwrap() * 100.0).round() / 100.0).into()
        }
        _ => real.clone(),
    }
}

#[test]
fn the_example_record_is_what_its_command_prints() {
    let page = read("docs/api.md");
    let example: Value = serde_json::from_str(block(&page, "json")).unwrap();
    let arguments = block(&page, "sh").split_whitespace().skip(1);
    let output = zonewise().args(arguments).output().unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(excerpt(&report["services"][0], &example), example);
}

#[test]
fn the_sample_list_has_rows_that_explain_prints() {
    let arguments = ["explain", "-f", "examples/cluster.yaml"];
    let output = zonewise().args(arguments).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    let page = read("docs/cli.md");
    for row in block(&page, "text\n").lines() {
        let is_row = |line: &str| line.split_whitespace().eq(row.split_whitespace());
        assert!(printed.lines().any(is_row), "{row}\nis not in\n{printed}");
    }
}

#[test]
fn the_manual_shows_the_preview_of_the_demo() {
    let arguments = ["explain", "-A", "--safety-net", "-f", "examples/demo.yaml"];
    let output = zonewise().args(arguments).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    let page = read("docs/safety-net.md");
    let rows = block(&page, "text\n");
    assert!(printed.starts_with(rows), "{rows}\nis not in\n{printed}");
}

/// `make test-nodes` runs those of the quickstart.
#[test]
fn the_short_way_has_the_commands_of_the_quickstart() {
    let quickstart = read("examples/shop/README.md");
    for (path, start, end) in [
        ("README.md", "## Four steps", "## Results"),
        ("docs/evaluate.md", "## Run recommend", "Next, "),
        ("docs/installation.md", "## Install", "## The image"),
        ("docs/rollout.md", "# Roll out", "## Skipped Services"),
        ("docs/rollout.md", "## Undo", "The Services lose"),
    ] {
        let page = read(path);
        let (_, rest) = page.split_once(start).expect(start);
        let (part, _) = rest.split_once(end).expect(end);
        let commands = blocks(part, "sh\n")
            .flat_map(str::lines)
            .collect::<Vec<_>>();
        assert!(!commands.is_empty(), "{path} has no commands after {start}");
        for command in commands {
            let is_run = quickstart.lines().any(|it| it == command);
            assert!(is_run, "{path}: {command}");
        }
    }
}
