//! Generates docs/reference.md. `make reference` writes it.

mod annotations;
mod flags;
mod metrics;

use std::collections::BTreeSet;
use std::path::Path;

use zonewise_test_support::assert_generated;

use super::repository::{files, read, word};
use crate::prometheus_server::{Prometheus, cadvisor};

/// A Markdown table. Its cells are not padded.
fn table<const N: usize>(header: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let head = [header, ["---"; N]].map(|row| row.map(String::from));
    let line = |row: [String; N]| format!("|{}|", row.map(|it| it.replace('|', "\\|")).join("|"));
    let lines: Vec<_> = head.into_iter().chain(rows).map(line).collect();
    lines.join("\n")
}

/// Escapes what Markdown would read as markup. Code spans stay.
fn plain(text: &str) -> String {
    let escape = |(number, part): (usize, &str)| match number % 2 {
        0 => part.replace('*', "\\*").replace('<', "\\<"),
        _ => part.to_owned(),
    };
    let parts: Vec<_> = text.split('`').enumerate().map(escape).collect();
    parts.join("`")
}

/// The names that follow `prefix` in the Rust code of all crates, outside comments and tests.
fn names_in_code(prefix: &str) -> BTreeSet<String> {
    let is_test = |path: &Path| path.iter().any(|it| it == "tests" || it == "tests.rs");
    let mut paths = files(&["src", "crates"]);
    paths.retain(|path| path.iter().any(|it| it == "src"));
    paths.retain(|path| path.extension().is_some_and(|it| it == "rs") && !is_test(path));
    let mut names = BTreeSet::new();
    for text in paths.iter().map(read) {
        let lines = text.lines().take_while(|it| !it.ends_with("mod tests {"));
        let lines = lines.filter(|line| !line.trim_start().starts_with("//"));
        let rests = lines.flat_map(|line| line.split(prefix).skip(1));
        names.extend(rests.map(|rest| word(rest, "-_").to_owned()));
    }
    assert!(!names.is_empty(), "the code does not contain {prefix}");
    names
}

#[tokio::test]
async fn the_page_matches_the_code() {
    let Some(prometheus) = Prometheus::with(&cadvisor("shop", "web-0", 1e6)).start() else {
        return;
    };
    let page = format!(
        include_str!("reference/page.txt"),
        flags = flags::table(),
        decisions = flags::decisions(),
        connection = flags::connection(),
        annotations = annotations::table(),
        metrics = metrics::table(prometheus.url()).await,
    );
    assert_generated("docs/reference.md", &page, "reference");
}
