//! Every link to a page, an image or an anchor of the repository resolves.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::repository::{files, read, word};

/// The folders and files that may hold pages, or name them.
const PLACES: [&str; 17] = [
    ".ci",
    ".github",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "Dockerfile",
    "Makefile",
    "README.md",
    "SECURITY.md",
    "benches",
    "charts",
    "crates",
    "docs",
    "examples",
    "fuzz",
    "make",
    "src",
    "tests",
];

/// The lines outside fenced code.
fn prose(page: &str) -> impl Iterator<Item = &str> {
    let mut is_code = false;
    page.lines().filter(move |line| {
        let is_fence = line.trim_start().starts_with("```");
        is_code ^= is_fence;
        !is_code && !is_fence
    })
}

/// What stands between each `start` and the next of `ends`.
fn between<'a>(text: &'a str, start: &'a str, ends: &'a [char]) -> impl Iterator<Item = &'a str> {
    let rests = text.split(start).skip(1);
    rests.filter_map(move |rest| rest.split(ends).next())
}

/// The anchors that GitHub gives a page. It numbers repeated headings.
fn anchors(page: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for line in prose(page) {
        let heading = line.trim_start_matches('#').strip_prefix(' ');
        if let Some(heading) = heading.filter(|_| line.starts_with('#')) {
            let text = without(&without(heading.trim(), "<a ", "</a>"), "](", ")");
            let mut name = text.to_lowercase().replace(' ', "-");
            name.retain(|c| c.is_alphanumeric() || "-_".contains(c));
            let (mut anchor, mut repeats) = (name.clone(), 0);
            while !anchors.insert(anchor) {
                repeats += 1;
                anchor = format!("{name}-{repeats}");
            }
        }
    }
    let explicit = prose(page).flat_map(|line| between(line, "<a id=\"", &['"']));
    anchors.extend(explicit.map(str::to_owned));
    anchors
}

/// Removes each part from `start` to `end`.
fn without(text: &str, start: &str, end: &str) -> String {
    let mut parts = text.split(start);
    let first = parts.next().into_iter();
    let rests = parts.map(|part| part.split_once(end).map_or(part, |(_, rest)| rest));
    first.chain(rests).collect()
}

/// The targets of a page's links and images, in Markdown or HTML.
fn links(page: &str) -> Vec<String> {
    let text = prose(page).collect::<Vec<_>>().join("\n");
    // A code span ends with its paragraph at the latest.
    let paragraphs = text.split("\n\n");
    let text: String = paragraphs.flat_map(|it| it.split('`').step_by(2)).collect();
    let starts = ["](", "]: ", " src=\"", " href=\"", " srcset=\""];
    let ends = [')', '"', ' ', '\n'];
    let targets = starts.iter().flat_map(|start| between(&text, start, &ends));
    targets.map(str::to_owned).collect()
}

/// The pages under `docs/` that code or a comment names, each with its anchor.
fn mentions(text: &str) -> Vec<String> {
    // The script that packages a release puts its address before the pages.
    let text = text.replace("$address/", " ");
    let mut found = Vec::new();
    for start in ["docs/", "doc_url!(", "doc_link!("] {
        for (at, _) in text.match_indices(start) {
            let before = text[..at].trim_end_matches("../");
            let is_elsewhere = before.len() == at && before.ends_with('/');
            let rest = text[at + start.len()..].trim_start_matches(['"', ' ', '\n']);
            let address = word(rest, "-_.#");
            // The rest of an anchor such as `#check-{name}` is not known here.
            let is_partial = rest[address.len()..].starts_with('{');
            let address = address.trim_end_matches('.');
            let page = address.split('#').next().unwrap_or_default();
            if !is_elsewhere && is_page(Path::new(page)) {
                found.push(format!("docs/{}", if is_partial { page } else { address }));
            }
        }
    }
    found
}

fn is_page(path: &Path) -> bool {
    path.extension().is_some_and(|it| it == "md")
}

/// Whether a link resolves. It is relative to the file `from`. Links to other sites are not checked.
fn resolves(from: &Path, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let path = match file {
        "" => from.to_owned(),
        _ if file.contains(':') => return true,
        _ => from.with_file_name(file),
    };
    let has_anchor = || anchors(&read(&path)).contains(anchor);
    path.exists() && (anchor.is_empty() || !is_page(&path) || has_anchor())
}

/// Checks the links that `find` finds in each file. Outside pages, they are relative to the repository's root.
fn assert_resolve(paths: impl Iterator<Item = PathBuf>, find: fn(&str) -> Vec<String>) {
    let (mut count, mut broken) = (0, BTreeSet::new());
    for path in paths {
        let from = Some(&*path).filter(|path| is_page(path));
        for link in find(&read(&path)) {
            count += 1;
            if !resolves(from.unwrap_or(Path::new("README.md")), &link) {
                broken.insert(format!("\n{}: {link}", path.display()));
            }
        }
    }
    assert!(count > 20, "found only {count} links");
    let broken: String = broken.into_iter().collect();
    assert!(broken.is_empty(), "these links do not resolve:{broken}");
}

#[test]
fn links_in_pages_resolve() {
    let pages = files(&PLACES).into_iter().filter(|path| is_page(path));
    assert_resolve(pages, links);
}

#[test]
fn pages_that_the_sources_name_exist() {
    let is_source = |path: &PathBuf| {
        !is_page(path) && !path.starts_with("tests/released") && !path.ends_with("docs/links.rs")
    };
    assert_resolve(files(&PLACES).into_iter().filter(is_source), mentions);
}

/// Anyone could register that name. The chart has it only to recognize it in reused values.
#[test]
fn nothing_that_users_get_links_to_an_address_that_the_project_does_not_own() {
    for path in files(&["Dockerfile", "README.md", "charts", "crates", "docs", "src"]) {
        let has_address = read(&path).contains("://github.com/zonewise");
        let is_expected = path.ends_with("templates/_helpers.tpl");
        assert_eq!(has_address, is_expected, "{}", path.display());
    }
}

#[test]
fn anchors_come_from_headings_and_ids() {
    let page =
        "# Who can `strip`?\n## A [b](c.md)\n## A b\n```\n# comment\n```\n<a id=\"Old\"></a>\n#1";
    let expected = ["who-can-strip", "a-b", "a-b-1", "Old"];
    assert_eq!(anchors(page), expected.map(String::from).into());
}

#[test]
fn code_has_no_links() {
    let page = "[`a`](a.md#x) `b[0](c)` ![d](d.svg \"D\")\n```\n[e](e)\n```\n<img src=\"f.png\">";
    assert_eq!(links(page), ["a.md#x", "d.svg", "f.png"]);
}

#[test]
fn sources_name_pages_by_path_address_or_macro() {
    let text = "docs/a.md#x. $address/docs/b.md ../docs/c.md#y-{z} other/docs/d.md doc_url!(\n \"e.md#z\")";
    let expected = ["docs/a.md#x", "docs/b.md", "docs/c.md", "docs/e.md#z"];
    assert_eq!(mentions(text), expected);
}

#[test]
fn a_missing_file_or_anchor_does_not_resolve() {
    let resolves = |link: &str| resolves(Path::new("tests/released/README.md"), link);
    assert!(resolves("#releases") && resolves("record") && resolves("README.md#releases"));
    assert!(!resolves("#nothing") && !resolves("nothing.md") && !resolves("README.md#nothing"));
}
