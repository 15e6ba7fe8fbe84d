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
        let borders = borders(text);
        if borders.is_empty() {
            return None;
        }

        let mut borders = borders.into_iter().peekable();
        let mut separated = String::with_capacity(text.len());
        let mut added = Vec::new();
        for (line, number) in text.split_inclusive('\n').zip(1..) {
            if borders.peek() == Some(&number) {
                borders.next();
                separated.push_str("---\n");
                // Each earlier separator has moved this line down by one.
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
        if !is_top_level {
            continue;
        }
        let Some((key, value)) = line.split_once(':') else {
            continue;
        };

        if object.ends_before(key) {
            let keys = object.take_keys_of_next(key);
            let border = match keys.first() {
                Some((_, first_line)) => *first_line,
                None => number,
            };
            borders.push(border);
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
    /// Whether `key` starts another object: this one has its kind, and already has that key.
    fn ends_before(&self, key: &str) -> bool {
        self.kind.is_some()
            && LEADING_KEYS.contains(&key)
            && self.keys.iter().any(|(other, _)| *other == key)
    }

    /// Takes the last keys if they belong to the next object, which is the one with the `repeated` key.
    fn take_keys_of_next(&mut self, repeated: &str) -> Vec<(&'a str, u64)> {
        let kind = self.kind.unwrap_or_default();
        let is_own = |(key, _): &(&str, u64)| match *key {
            "addressType" | "endpoints" => kind.contains("EndpointSlice"),
            "items" => kind.contains("List"),
            // In sorted keys, `apiVersion` comes before `items` and `kind`. If one of those is the first to repeat, a last
            // `apiVersion` belongs to the next object.
            "apiVersion" => matches!(repeated, "apiVersion" | "addressType"),
            _ => true,
        };
        let own_count = match self.keys.iter().rposition(is_own) {
            Some(last) => last + 1,
            None => 0,
        };
        self.keys.split_off(own_count)
    }
}
