//! Writes `released.rs` from rustdoc's JSON (format 57). `make record-release` runs it.

mod hidden;

use std::collections::BTreeSet;

use serde_json::{Value, json};

const HEAD: &str = r#"//! This file stops compiling if a public item of `zonewise-core` is gone, or if an exhaustive type has grown.
//! `make record-release` writes it. Do not edit it: keep the item, if need be with a `#[doc(hidden)] pub use`.
#![allow(unused, clippy::all, clippy::pedantic, reason = "the code is generated, and compiling it is the test")]

fn any<T>() -> T { unreachable!() }
macro_rules! items { ($type:ty: $($item:ident)*) => { $(let _ = <$type>::$item;)* }; }
macro_rules! variants {
    ($type:ty: $($name:ident $(($($at:tt)*))? $({$($field:tt)*})?),* $(; $more:pat)?) => {{
        type Enum = $type;
        match any::<Enum>() { $(Enum::$name $(($($at)*))? $({$($field)*})? => {})* $($more => {})? }
    }};
}
"#;

const RECORDING: &str = "tests/core/released.rs";

/// It meets the bounds of all generic types and traits of the crate.
const TEXT: &str = "Box<str>";

#[test]
#[ignore = "make record-release runs it"]
fn record_the_public_api() {
    let path = std::env::var("ZONEWISE_RUSTDOC_JSON").expect("the variable names rustdoc's output");
    let docs: Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    let mut api = Api {
        index: &docs["index"],
        described: BTreeSet::new(),
        text: HEAD.to_owned(),
    };
    let root = api.item(&docs["root"]);

    let recorded = std::fs::read_to_string(RECORDING).unwrap();
    let refused = Vec::from_iter(hidden::new_items(&api, root, &recorded));
    assert!(
        refused.is_empty(),
        "A release would freeze these new hidden items:\n{}\n\
         Export each only from the module `internal`, or make it private, or show it in the documentation.",
        refused.join("\n")
    );

    api.module("zonewise_core", root);
    std::fs::write(RECORDING, api.text).unwrap();
}

struct Api<'a> {
    index: &'a Value,
    /// The IDs of the items whose members are written. A re-export needs only its import.
    described: BTreeSet<String>,
    text: String,
}

/// A name in a module.
struct Child<'a> {
    name: &'a str,
    item: &'a Value,
    /// The `pub use`, or else the item itself.
    declaration: &'a Value,
}

impl<'a> Api<'a> {
    fn item(&self, id: &Value) -> &'a Value {
        &self.index[id.to_string()]
    }

    fn items(&self, ids: &Value) -> Vec<&'a Value> {
        list(ids).iter().map(|id| self.item(id)).collect()
    }

    /// What a release promises of the module at `path`, sorted by name.
    fn children(&self, path: &str, module: &Value) -> Vec<Child<'a>> {
        let mut children = Vec::new();
        for declaration in self.items(&module["inner"]["module"]["items"]) {
            let (name, item) = match declaration["inner"].get("use") {
                Some(export) => (name(export), self.item(&export["id"])),
                None => (name(declaration), declaration),
            };
            children.push(Child {
                name,
                item,
                declaration,
            });
        }
        // That module is no promise.
        children.retain(|it| (path, it.name) != ("zonewise_core", "internal"));
        children.sort_by_key(|it| it.name);
        children
    }

    /// Writes a block for the module, and then one for each module in it.
    fn module(&mut self, path: &str, module: &Value) {
        let children = self.children(path, module);
        let names: Vec<&str> = children.iter().map(|it| it.name).collect();
        self.text.push_str("\nconst _: fn() = || {\n");
        self.line(&format!("use {path}::{{{}}};", names.join(", ")));
        for Child { name, item, .. } in &children {
            if self.described.insert(item["id"].to_string()) {
                self.members(name, item);
            }
        }
        self.text.push_str("};\n");
        for Child { name, item, .. } in children {
            if item["inner"].get("module").is_some() {
                self.module(&format!("{path}::{name}"), item);
            }
        }
    }

    fn members(&mut self, named: &str, item: &Value) {
        let inner = &item["inner"];
        if let Some(it) = inner.get("struct") {
            let typed = with_arguments(named, it);
            let fields = self.fields(item, &it["kind"]);
            if fields != " { .. }" {
                self.line(&format!("let {named}{fields} = any::<{typed}>();"));
            }
            self.methods(named, it);
        } else if let Some(it) = inner.get("enum") {
            let typed = with_arguments(named, it);
            let variant = |it: &Value| {
                name(it).to_owned() + &self.fields(it, &it["inner"]["variant"]["kind"])
            };
            let variants: Vec<_> = self
                .items(&it["variants"])
                .into_iter()
                .map(variant)
                .collect();
            let more = if is_exhaustive(item) { "" } else { "; _" };
            self.line(&format!(
                "variants!({typed}: {}{more});",
                variants.join(", ")
            ));
            self.methods(named, it);
        } else if let Some(it) = inner.get("trait") {
            let mut uses = Vec::new();
            for member in self.items(&it["items"]) {
                uses.push(match member["inner"].get("assoc_type") {
                    Some(_) => format!("let _: Option<&T::{}>;", name(member)),
                    None => format!("let _ = T::{};", name(member)),
                });
            }
            let uses = uses.join(" ");
            self.line(&format!("{{ fn uses<T: {named}>() {{ {uses} }} }}"));
        }
    }

    /// The pattern for the fields of a struct or a variant. It has a `..` only if new fields break no user.
    fn fields(&self, item: &Value, kind: &Value) -> String {
        let mut is_open = !is_exhaustive(item);
        let mut fields = Vec::new();
        if let Some(named) = kind.get("plain").or(kind.get("struct")) {
            is_open |= named["has_stripped_fields"] == true;
            fields.extend(
                self.items(&named["fields"])
                    .into_iter()
                    .map(|it| name(it).to_owned()),
            );
        } else if let Some(numbered) = kind.get("tuple") {
            for (index, id) in list(numbered).iter().enumerate() {
                is_open |= id.is_null();
                if !id.is_null() {
                    fields.push(format!("{index}: _"));
                }
            }
        } else if !is_open {
            return String::new();
        }
        if is_open {
            fields.push("..".to_owned());
        }
        format!(" {{ {} }}", fields.join(", "))
    }

    /// Names the methods and constants of a type. A generic method is called, so that its types can be inferred.
    fn methods(&mut self, named: &str, inner: &Value) {
        for block in self.items(&inner["impls"]) {
            let block = &block["inner"]["impl"];
            if !block["trait"].is_null() {
                continue;
            }
            let typed = example_of(named, &block["for"]["resolved_path"]);
            let mut plain = Vec::new();
            for member in self.items(&block["items"]) {
                let function = &member["inner"]["function"];
                if type_parameters(function).is_empty() {
                    plain.push(name(member));
                } else {
                    self.line(&format!("<{typed}>::{};", call(name(member), function)));
                }
            }
            if !plain.is_empty() {
                self.line(&format!("items!({typed}: {});", plain.join(" ")));
            }
        }
    }

    fn line(&mut self, code: &str) {
        const WIDTH: usize = 140;
        let mut line = " ".repeat(3);
        for word in code.split(' ') {
            if line.len() + word.len() >= WIDTH {
                self.text += &(line + "\n");
                line = " ".repeat(7);
            }
            line = line + " " + word;
        }
        self.text += &(line + "\n");
    }
}

fn call(name: &str, function: &Value) -> String {
    let argument = |input: &Value| {
        let written = input[1]
            .get("borrowed_ref")
            .map_or(&input[1], |it| &it["type"]);
        let borrow = if written == &input[1] { "" } else { "&" };
        let bound = &written["impl_trait"][0]["trait_bound"]["trait"];
        match bound["path"].as_str() {
            None => "any()".to_owned(),
            Some("Iterator" | "IntoIterator") => format!("{borrow}std::iter::empty()"),
            Some("Into") => "std::sync::Arc::new(any())".to_owned(),
            Some("Fn" | "FnMut" | "FnOnce") => {
                let count = list(&bound["args"]["parenthesized"]["inputs"]).len();
                format!("|{}| any()", vec!["_"; count].join(", "))
            }
            Some(other) => panic!("{name} needs an example of an impl {other}"),
        }
    };
    let arguments: Vec<_> = list(&function["sig"]["inputs"])
        .iter()
        .map(argument)
        .collect();
    let mut types = Vec::new();
    for parameter in type_parameters(function) {
        let parameter = &parameter["kind"]["type"];
        if parameter["is_synthetic"] == false {
            let is_path = parameter["bounds"][0]["trait_bound"]["trait"]["path"] == "AsRef";
            types.push(if is_path { "String" } else { TEXT });
        }
    }
    if types.is_empty() {
        return format!("{name}({})", arguments.join(", "));
    }
    format!("{name}::<{}>({})", types.join(", "), arguments.join(", "))
}

fn with_arguments(name: &str, inner: &Value) -> String {
    let mut arguments = Vec::new();
    for parameter in list(&inner["generics"]["params"]) {
        let is_type = parameter["kind"].get("type").is_some();
        arguments.push(if is_type { TEXT } else { "'static" });
    }
    if arguments.is_empty() {
        return name.to_owned();
    }
    format!("{name}<{}>", arguments.join(", "))
}

/// A type that an `impl` block applies to: `Loose<Vec<Box<str>>>` for `Loose<Vec<T>>`.
fn example_of(name: &str, path: &Value) -> String {
    let mut arguments = Vec::new();
    for argument in list(&path["args"]["angle_bracketed"]["args"]) {
        let inner = &argument["type"]["resolved_path"];
        arguments.push(match inner["path"].as_str() {
            Some(name) => example_of(name, inner),
            None if argument.get("lifetime").is_some() => "'static".to_owned(),
            None => TEXT.to_owned(),
        });
    }
    if arguments.is_empty() {
        return name.to_owned();
    }
    format!("{name}<{}>", arguments.join(", "))
}

fn type_parameters(function: &Value) -> Vec<&Value> {
    let all = list(&function["generics"]["params"]).iter();
    all.filter(|it| it["kind"].get("type").is_some()).collect()
}

fn is_exhaustive(item: &Value) -> bool {
    !list(&item["attrs"]).contains(&"non_exhaustive".into())
}

fn name(item: &Value) -> &str {
    item["name"].as_str().expect("a public item has a name")
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

#[test]
fn the_internal_module_is_not_recorded() {
    let module = |id: u32, name: &str, items: &[u32]| json!({"id": id, "name": name, "inner": {"module": {"items": items}}});
    let index = json!({
        "0": module(0, "zonewise_core", &[1, 2]),
        "1": module(1, "internal", &[]),
        "2": module(2, "report", &[]),
    });
    let mut api = Api {
        index: &index,
        described: BTreeSet::new(),
        text: String::new(),
    };
    api.module("zonewise_core", &index["0"]);
    assert!(api.text.contains("use zonewise_core::{report};"));
    assert!(!api.text.contains("internal"), "{}", api.text);
}
