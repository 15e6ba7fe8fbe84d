//! Finds the new hidden items that a release would freeze. They belong in `internal`.
//!
//! An item is *hidden* if every path to it has a `#[doc(hidden)]`. A new variant of a recorded enum
//! is allowed, because it can't be defined anywhere else.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{Api, list, name};

/// The public paths of one item.
struct Paths<'a> {
    item: &'a Value,
    /// Each has a module and a name.
    all: Vec<(String, &'a str)>,
    is_shown: bool,
}

/// The hidden items under the `root` module that the `recorded` text of `released.rs` lacks.
pub fn new_items(api: &Api<'_>, root: &Value, recorded: &str) -> BTreeSet<String> {
    let recording = Recording::read(recorded);
    let mut by_id = BTreeMap::new();
    collect(api, "zonewise_core", root, true, &mut by_id);

    let mut refused = BTreeSet::new();
    for paths in by_id.values() {
        for (module, name) in &paths.all {
            let path = format!("{module}::{name}");
            if !paths.is_shown && !recording.paths.contains(&path) {
                refused.insert(path);
            }
        }
        for (member, is_shown) in members(api, paths.item) {
            let mut owners = paths.all.iter().map(|(_, owner)| *owner);
            let is_recorded = owners.any(|owner| recording.has_member(owner, member));
            let is_hidden = !paths.is_shown || !is_shown;
            if is_hidden && !is_recorded {
                let (module, owner) = &paths.all[0];
                refused.insert(format!("{module}::{owner}::{member}"));
            }
        }
    }
    refused
}

/// Adds the paths under the `module`. `is_shown` says that the documentation has its own `path`.
fn collect<'a>(
    api: &Api<'a>,
    path: &str,
    module: &Value,
    is_shown: bool,
    by_id: &mut BTreeMap<String, Paths<'a>>,
) {
    for child in api.children(path, module) {
        let is_shown = is_shown && !is_marked(child.declaration) && !is_marked(child.item);
        let paths = by_id.entry(child.item["id"].to_string()).or_insert(Paths {
            item: child.item,
            all: Vec::new(),
            is_shown,
        });
        paths.all.push((path.to_owned(), child.name));
        paths.is_shown |= is_shown;
        if child.item["inner"].get("module").is_some() {
            let path = format!("{path}::{}", child.name);
            collect(api, &path, child.item, is_shown, by_id);
        }
    }
}

/// The named fields, methods and constants of a type or a trait, and whether each lacks the mark.
fn members<'a>(api: &Api<'a>, item: &Value) -> Vec<(&'a str, bool)> {
    let inner = &item["inner"];
    let mut members = Vec::new();
    for ids in [
        &inner["struct"]["kind"]["plain"]["fields"],
        &inner["trait"]["items"],
    ] {
        for member in api.items(ids) {
            members.push((name(member), !is_marked(member)));
        }
    }
    for ids in [&inner["struct"]["impls"], &inner["enum"]["impls"]] {
        for block in api.items(ids) {
            if !block["inner"]["impl"]["trait"].is_null() {
                continue;
            }
            for member in api.items(&block["inner"]["impl"]["items"]) {
                members.push((name(member), !is_marked(block) && !is_marked(member)));
            }
        }
    }
    members
}

fn is_marked(item: &Value) -> bool {
    list(&item["attrs"]).contains(&json!({"other": "#[doc(hidden)]"}))
}

/// The names in `released.rs`.
#[derive(Default)]
struct Recording {
    paths: BTreeSet<String>,
    /// The words of each other statement, which names one type and some of its members.
    statements: Vec<BTreeSet<String>>,
}

impl Recording {
    fn read(text: &str) -> Self {
        let mut recording = Self::default();
        // A statement continues on lines with a deeper indentation.
        for mut line in text.replace("\n        ", " ").lines().map(str::trim) {
            if let Some(import) = line.strip_prefix("use ") {
                let (module, names) = import.split_once('{').expect("an import has a list");
                let paths = words(names).map(|name| format!("{module}{name}"));
                recording.paths.extend(paths);
                continue;
            }
            // The arguments of a call name no member.
            if line.starts_with('<') {
                (line, _) = line.split_once('(').expect("a call has arguments");
            }
            recording
                .statements
                .push(words(line).map(str::to_owned).collect());
        }
        recording
    }

    fn has_member(&self, owner: &str, member: &str) -> bool {
        let mut statements = self.statements.iter();
        statements.any(|it| it.contains(owner) && it.contains(member))
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|it: char| !it.is_alphanumeric() && it != '_');
    words.filter(|it| !it.is_empty())
}

/// A crate with the modules `internal`, `load` and `report`. Only `report` is shown.
fn released_crate() -> Value {
    let module = |items: &[u32]| json!({"module": {"items": items}});
    let structure = |fields: &[u32], block: u32| json!({"struct": {"kind": {"plain": {"fields": fields}}, "impls": [block]}});
    let block = |items: &[u32]| json!({"impl": {"items": items}});
    let mut index = json!({});
    for (id, name, is_hidden, inner) in [
        (0, "zonewise_core", false, module(&[1, 2, 3])),
        (1, "internal", true, module(&[])),
        (2, "load", true, module(&[4])),
        (3, "report", false, module(&[7])),
        (4, "Tracker", false, structure(&[], 5)),
        (5, "", false, block(&[6])),
        (6, "observe", false, json!({"function": {}})),
        (7, "Row", false, structure(&[], 8)),
        (8, "", false, block(&[])),
    ] {
        index[id.to_string()] = example(id, name, is_hidden, &inner);
    }
    index
}

fn example(id: u32, name: &str, is_hidden: bool, inner: &Value) -> Value {
    let mut attrs = Vec::new();
    if is_hidden {
        attrs.push(json!({"other": "#[doc(hidden)]"}));
    }
    json!({"id": id, "name": name, "attrs": attrs, "inner": inner})
}

/// What is refused after a release of [`released_crate`], if the item `new` joins these lists.
fn refused(lists: &[&str], is_hidden: bool) -> Vec<String> {
    let api_of = |index| Api {
        index,
        described: BTreeSet::new(),
        text: String::new(),
    };
    let before = released_crate();
    let mut release = api_of(&before);
    release.module("zonewise_core", &before["0"]);

    let mut now = before.clone();
    now["9"] = example(9, "new", is_hidden, &json!({"function": {}}));
    for pointer in lists {
        let ids = now.pointer_mut(pointer).unwrap();
        ids.as_array_mut().unwrap().push(9.into());
    }
    Vec::from_iter(new_items(&api_of(&now), &now["0"], &release.text))
}

const INTERNAL: &str = "/1/inner/module/items";
const HIDDEN_MODULE: &str = "/2/inner/module/items";
const SHOWN_MODULE: &str = "/3/inner/module/items";
const HIDDEN_FIELDS: &str = "/4/inner/struct/kind/plain/fields";
const HIDDEN_METHODS: &str = "/5/inner/impl/items";
const SHOWN_METHODS: &str = "/8/inner/impl/items";

#[test]
fn a_new_hidden_item_outside_internal_is_refused() {
    for (list, is_hidden, path) in [
        (HIDDEN_MODULE, false, "load::new"),
        (HIDDEN_FIELDS, false, "load::Tracker::new"),
        (HIDDEN_METHODS, false, "load::Tracker::new"),
        (SHOWN_MODULE, true, "report::new"),
        (SHOWN_METHODS, true, "report::Row::new"),
    ] {
        assert_eq!(
            refused(&[list], is_hidden),
            [format!("zonewise_core::{path}")]
        );
    }
}

#[test]
fn recorded_internal_and_shown_items_pass() {
    let cases: [&[&str]; 5] = [
        &[],
        &[INTERNAL],
        &[SHOWN_MODULE],
        &[SHOWN_METHODS],
        &[HIDDEN_MODULE, SHOWN_MODULE],
    ];
    for lists in cases {
        assert_eq!(refused(lists, false), [""; 0], "{lists:?}");
    }
}
