//! No crate has a dependency cycle between modules. The check compares sibling modules, each including its
//! submodules, so it also finds cycles between folders.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

type Module = Vec<String>;
type Uses = BTreeMap<Module, BTreeSet<Module>>;
/// Dependencies between sibling modules, each with the imports that cause it.
type Edges = BTreeMap<(Module, Module), Vec<String>>;

#[test]
fn modules_form_no_cycle() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let crates = [
        "client",
        "files",
        "hints",
        "load",
        "report",
        "server",
        "simulator",
    ];
    let crates = crates.map(|it| format!("crates/{it}/src"));
    for source in crates.iter().map(String::as_str).chain(["src"]) {
        let mut texts = BTreeMap::new();
        read(&root.join(source), &Vec::new(), &mut texts);
        assert!(texts.len() > 10, "{source} has {} modules", texts.len());
        let cycles = cycles(&uses(&texts));
        assert!(
            cycles.is_empty(),
            "in {source} these use each other:\n{}",
            cycles.join("\n")
        );
    }
}

#[test]
fn a_cycle_is_found_with_each_of_its_edges() {
    let texts = [
        ("a", "use super::b::{C, d::E};"),
        ("b", "fn f() { crate::c::g() } // crate::d::h()"),
        (
            "c",
            "use crate::a::T;\n#[cfg(test)]\nmod tests { use crate::d::h; }",
        ),
        ("d", "use super::{a, c::x};"),
    ];
    let cycles = cycles(&uses(&modules(&texts)));
    assert_eq!(cycles, ["a -> b", "b -> c", "c -> a"]);
}

#[test]
fn a_cycle_between_folders_is_found() {
    let texts = [
        ("a", "use x::T;"),
        ("a::x", "use crate::b::{*, c::D};"),
        ("a::y", "use super::x::T;"),
        ("b", "use crate::a::y::*;"),
    ];
    let cycles = cycles(&uses(&modules(&texts)));
    assert_eq!(cycles, ["a::x -> b", "b -> a::y"]);
}

#[test]
fn each_part_of_the_cluster_uses_only_those_above_it_in_its_table() {
    assert_order("hints/src", "cluster.rs", &["split"]);
}

#[test]
fn each_part_of_decide_uses_only_those_above_it_in_its_table() {
    assert_order("hints/src", "decide.rs", &[]);
}

#[test]
fn each_part_of_the_reports_uses_only_those_above_it_in_their_table() {
    assert_order("report/src", "lib.rs", &[]);
}

#[test]
fn each_part_of_the_command_line_uses_only_those_above_it_in_their_table() {
    assert_order("../src", "cli.rs", &["command"]);
}

/// The comment of the file `parent` has the table. Its parts may use only its items that are
/// `allowed`.
fn assert_order(source: &str, parent: &str, allowed: &[&str]) {
    let source = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("..")
        .join(source);
    let mut texts = BTreeMap::new();
    read(&source, &Vec::new(), &mut texts);
    let root = match parent.trim_end_matches(".rs") {
        "lib" => Vec::new(),
        name => vec![name.to_owned()],
    };
    let table = fs::read_to_string(source.join(parent)).unwrap();
    let rows = table.lines().filter_map(|it| it.strip_prefix("//! | `"));
    let order: Vec<&str> = rows.map(|row| row.split('`').next().unwrap()).collect();
    let rank = |module: &Module| {
        if !module.starts_with(&root) {
            return None;
        }
        let part = module
            .get(root.len())
            .filter(|it| !allowed.contains(&it.as_str()))?;
        let rank = order.iter().position(|it| it == part);
        Some(rank.unwrap_or_else(|| panic!("{module:?} is not in the table of {parent}")))
    };

    let mut compared = 0;
    for (module, text) in &texts {
        let Some(own) = rank(module) else { continue };
        // A re-export of the parent would hide its part, so it is no row either.
        for path in paths(&code(text), module) {
            if let Some(other) = rank(&path) {
                assert!(other <= own, "{module:?} imports {path:?}");
                compared += 1;
            }
        }
    }
    assert!(compared > 200, "{compared}");
}

fn modules(texts: &[(&str, &str)]) -> BTreeMap<Module, String> {
    let path = |name: &str| name.split("::").map(str::to_owned).collect();
    let texts = texts.iter();
    texts
        .map(|(name, text)| (path(name), (*text).to_owned()))
        .collect()
}

/// The modules under a folder and their text, without tests.
fn read(folder: &Path, module: &Module, texts: &mut BTreeMap<Module, String>) {
    for entry in fs::read_dir(folder).expect("the folder can be read") {
        let path = entry.expect("it can be read").path();
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        let inner = [&module[..], &[name.into_owned()]].concat();
        if path.is_dir() {
            read(&path, &inner, texts);
        } else if !matches!(
            inner.last().map(String::as_str),
            Some("tests" | "lib" | "main")
        ) {
            let text = fs::read_to_string(&path).expect("it is text");
            texts.insert(inner, text);
        }
    }
}

/// The modules that each module refers to, except its ancestors and descendants.
fn uses(texts: &BTreeMap<Module, String>) -> Uses {
    let of_module = |(module, text): (&Module, &String)| {
        let paths = paths(&code(text), module);
        let used = paths.iter().filter_map(|path| module_of(path, texts));
        let is_apart = |other: &Module| !other.starts_with(module) && !module.starts_with(other);
        (module.clone(), used.filter(is_apart).collect())
    };
    texts.iter().map(of_module).collect()
}

/// The text without tests and comments.
fn code(text: &str) -> String {
    let code = text.split("#[cfg(test)]\nmod tests").next();
    let lines = code.unwrap_or_default().lines();
    let code: Vec<&str> = lines.map(|l| l.split("//").next().unwrap_or("")).collect();
    code.join("\n")
}

/// The innermost module that contains `path`.
fn module_of(path: &Module, texts: &BTreeMap<Module, String>) -> Option<Module> {
    let mut prefixes = (1..=path.len()).rev().map(|length| &path[..length]);
    let module = prefixes.find(|prefix| texts.contains_key(*prefix));
    module.map(<[_]>::to_vec)
}

/// All `crate::` and `super::` paths in the code, resolved from the crate root.
fn paths(code: &str, module: &Module) -> Vec<Module> {
    let mut paths = Vec::new();
    let words = code.split(|c: char| !(c.is_alphanumeric() || "_:{},*\n ".contains(c)));
    for text in words {
        for (at, start) in text
            .match_indices("crate::")
            .chain(text.match_indices("super::"))
        {
            let before = text[..at].chars().next_back();
            if before.is_some_and(|c| c.is_alphanumeric() || "_:".contains(c)) {
                continue;
            }
            let (mut from, mut rest) = (module.clone(), &text[at..]);
            if start == "crate::" {
                from.clear();
                rest = &rest[start.len()..];
            }
            while let Some(inner) = rest.strip_prefix("super::") {
                from.pop();
                rest = inner;
            }
            tree(&from, &mut rest, &mut paths);
        }
    }
    paths
}

/// Parses a use tree (`a::b`, `a::*` or `a::{b, c::d}`) that follows the prefix `before`.
fn tree(before: &Module, rest: &mut &str, paths: &mut Vec<Module>) {
    let mut path = before.clone();
    loop {
        if let Some(mut inner) = rest.strip_prefix('{') {
            loop {
                inner = inner.trim_start_matches([' ', '\n', ',']);
                if inner.is_empty() || inner.starts_with('}') {
                    break;
                }
                let length = inner.len();
                tree(&path, &mut inner, paths);
                // Not a path, so it ends the list.
                if inner.len() == length {
                    break;
                }
            }
            *rest = inner.strip_prefix('}').unwrap_or(inner);
            return;
        }
        if let Some(after) = rest.strip_prefix('*') {
            *rest = after;
            return paths.push(path);
        }
        let end = rest.find(|c: char| !(c.is_alphanumeric() || c == '_'));
        let (name, after) = rest.split_at(end.unwrap_or(rest.len()));
        if name.is_empty() {
            return;
        }
        path.push(name.to_owned());
        *rest = after;
        match after.strip_prefix("::") {
            Some(inner) => *rest = inner,
            None => return paths.push(path),
        }
    }
}

/// The imports that are part of a cycle.
fn cycles(uses: &Uses) -> Vec<String> {
    let edges = between_siblings(uses);
    let leads_back = |from: &Module, to: &Module| {
        let (mut seen, mut next) = (BTreeSet::new(), vec![to]);
        while let Some(module) = next.pop() {
            if module == from {
                return true;
            }
            if seen.insert(module) {
                let onward = edges.keys().filter(|(start, _)| start == module);
                next.extend(onward.map(|(_, end)| end));
            }
        }
        false
    };
    let in_cycles = edges.iter().filter(|((from, to), _)| leads_back(from, to));
    in_cycles.flat_map(|(_, uses)| uses.clone()).collect()
}

/// Lifts imports to siblings: if `a::b` uses `a::c::d`, it depends on `a::c`.
fn between_siblings(uses: &Uses) -> Edges {
    let mut edges = Edges::new();
    for (from, used) in uses {
        for to in used {
            let common = from.iter().zip(to).take_while(|(a, b)| a == b).count();
            let siblings = (from[..=common].to_vec(), to[..=common].to_vec());
            let edge = format!("{} -> {}", from.join("::"), to.join("::"));
            edges.entry(siblings).or_default().push(edge);
        }
    }
    edges
}
