//! The RBAC rules in docs/security.md.

use serde_json::{Value, json};

use super::text_of;

/// A `ClusterRole` or `Role` named `zonewise`, with the rules that these sections give that kind.
pub fn role(kind: &str, headings: &[&str]) -> Value {
    let documents = headings.iter().flat_map(|heading| roles_under(heading));
    let rules: Vec<Value> = documents
        .filter(|role| role["kind"] == kind)
        .flat_map(|role| role["rules"].as_array().expect("a role has rules").clone())
        .collect();
    json!({"metadata": {"name": "zonewise"}, "rules": rules})
}

/// The documents of the first YAML block after a heading.
fn roles_under(heading: &str) -> Vec<Value> {
    let page = text_of("docs/security.md");
    let (_, section) = page
        .split_once(&format!("# {heading}\n"))
        .unwrap_or_else(|| panic!("docs/security.md has no {heading:?}"));
    let (_, block) = section.split_once("```yaml\n").expect("a block follows");
    let (block, _) = block.split_once("```").expect("the block ends");
    serde_saphyr::from_multiple(block).expect("the block is YAML")
}
