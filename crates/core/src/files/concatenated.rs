//! Finds the borders between YAML objects that follow each other without `---`, as after `kubectl get -o yaml >> FILE`.
//!
//! An object ends where one of its leading keys appears again. kubectl sorts keys, so the next object can start earlier:
//!
//! ```text
//! apiVersion: v1
//! kind: Service
//! addressType: IPv4                  <- the border: a Service has no addressType
//! apiVersion: discovery.k8s.io/v1    <- the first repeated key
//! ```

use super::error::is_separator;

/// The keys that an object can start with.
const LEADING_KEYS: [&str; 4] = ["addressType", "apiVersion", "items", "kind"];

/// A text with `---` at each border.
pub(super) struct Separated {
    pub text: String,
    /// The numbers of the added lines, in ascending order.
    added: Vec<u64>,
}

impl Separated {
    /// `None` if the text has no border.
    pub fn of(text: &str) -> Option<Self> {
        let mut borders = borders(text).into_iter().peekable();
        borders.peek()?;
        let (mut separated, mut added) = (String::with_capacity(text.len()), Vec::new());
        for (line, number) in text.split_inclusive('\n').zip(1..) {
            if borders.next_if_eq(&number).is_some() {
                separated.push_str("---\n");
                added.push(number + added.len() as u64);
            }
            separated.push_str(line);
        }
        Some(Self {
            text: separated,
            added,
        })
    }

    /// The number that a line has in the original text.
    pub fn original_line(&self, line: u64) -> u64 {
        line - self.added.partition_point(|added| *added < line) as u64
    }
}

/// The first line of each object that lacks its `---`.
fn borders(text: &str) -> Vec<u64> {
    let mut borders = Vec::new();
    let mut object = Object::default();
    for (line, number) in text.lines().zip(1..) {
        if is_separator(line) {
            object = Object::default();
        }
        let is_top_level = line.starts_with(|c: char| c.is_ascii_alphabetic());
        let Some((key, value)) = line.split_once(':').filter(|_| is_top_level) else {
            continue;
        };
        if object.ends_before(key) {
            let keys = object.keys_of_next(key);
            borders.push(keys.first().map_or(number, |(_, first)| *first));
            object = Object { keys, kind: None };
        }
        object.keys.push((key, number));
        if key == "kind" {
            object.kind = Some(value);
        }
    }
    borders
}

#[derive(Default)]
struct Object<'a> {
    /// The top-level keys with their lines.
    keys: Vec<(&'a str, u64)>,
    kind: Option<&'a str>,
}

impl<'a> Object<'a> {
    fn ends_before(&self, key: &str) -> bool {
        self.kind.is_some()
            && LEADING_KEYS.contains(&key)
            && self.keys.iter().any(|(other, _)| *other == key)
    }

    /// Takes the last keys if they belong to the object that has the `repeated` key.
    fn keys_of_next(&mut self, repeated: &str) -> Vec<(&'a str, u64)> {
        let kind = self.kind.unwrap_or_default();
        let is_own = |(key, _): &(&str, u64)| match *key {
            "addressType" | "endpoints" => kind.contains("EndpointSlice"),
            "items" => kind.contains("List"),
            "apiVersion" => matches!(repeated, "apiVersion" | "addressType"),
            _ => true,
        };
        let last = self.keys.iter().rposition(is_own);
        self.keys.split_off(last.map_or(0, |last| last + 1))
    }
}
