//! Reads JSON documents, one after the other, as `kubectl get -o json` writes them.

use std::io::{BufRead, BufReader};

use serde::Deserialize;
use serde_json::Deserializer;
use serde_json::value::RawValue;

use super::decode::{DensityChecked, without_marks};
use super::entry::{Contents, Entry, EntryError, FromObject};
use super::error::{ContentError, quoting, too_deep};

pub(super) enum JsonError {
    /// The text may still be YAML.
    Syntax(ContentError),
    Other(ContentError),
}

/// Reads all documents of `text`. `item_kind` is the kind of array items that have none; it may be empty.
pub(super) fn read<T: FromObject>(text: &str, item_kind: &str) -> Result<Contents<T>, JsonError> {
    let mut contents = Contents::default();
    let mut rest = text;
    for document in 1.. {
        // Each part of a concatenated file can start with a byte order mark.
        rest = rest.trim_start_matches([' ', '\t', '\r', '\n', '\u{feff}']);
        let mut entries = Deserializer::from_str(rest).into_iter::<Entry<T>>();
        let Some(entry) = entries.next() else {
            break;
        };
        let entry = entry.map_err(|error| syntax_error(text, rest, document, &error))?;

        let added = contents.add(entry, item_kind, |invalid| ContentError {
            line: line_of(text, item(rest, &invalid.items).unwrap_or(rest)),
            document,
            problem: invalid.problem,
        });
        added.map_err(JsonError::Other)?;
        rest = &rest[entries.byte_offset()..];
    }
    Ok(contents)
}

/// Reads the documents while their text arrives, so that it is never in memory. `None` unless the text is JSON with only
/// valid objects: it takes the whole text to skip other lines, to try YAML, or to locate an error.
pub(super) fn stream<T: FromObject>(
    mut text: impl BufRead,
    item_kind: &str,
) -> Option<Contents<T>> {
    let head = text.fill_buf().ok()?;
    let marks = head.len() - without_marks(head).len();
    text.consume(marks);

    let mut contents = Contents::default();
    let text = BufReader::new(DensityChecked::new(text));
    for entry in Deserializer::from_reader(text).into_iter::<Entry<T>>() {
        let unlocated = |invalid: EntryError| ContentError::at("", 1, invalid.problem);
        contents.add(entry.ok()?, item_kind, unlocated).ok()?;
        if contents.unrelated.is_some() {
            return None;
        }
    }
    Some(contents)
}

/// The cause of a syntax error, without its position.
pub fn json_problem(error: &serde_json::Error) -> String {
    if is_too_deep(error) {
        return too_deep();
    }
    let cause = serde_cause(error);
    let cause = match cause.as_str() {
        _ if error.is_eof() => "it ends before all brackets and quotes are closed",
        "expected value" | "expected ident" => "expected a value",
        other if other.starts_with("control character") => "a string has no closing quote",
        other => other,
    };
    format!("invalid JSON: {cause}")
}

/// `serde_json` keeps its error codes private, so only its message tells the causes apart.
fn serde_cause(error: &serde_json::Error) -> String {
    let message = error.to_string();
    message
        .split(" at line ")
        .next()
        .unwrap_or_default()
        .to_owned()
}

fn is_too_deep(error: &serde_json::Error) -> bool {
    serde_cause(error) == "recursion limit exceeded"
}

/// Whether `serde_json` stopped at the start of a comment.
fn is_at_comment(document: &str, error: &serde_json::Error) -> bool {
    let Some(line) = document.lines().nth(error.line().saturating_sub(1)) else {
        return false;
    };
    let at_error = line.get(error.column().saturating_sub(1)..);
    at_error.is_some_and(|text| text.starts_with("//") || text.starts_with("/*"))
}

/// `rest` is the end of `text`, from the start of the document.
fn syntax_error(text: &str, rest: &str, document: usize, error: &serde_json::Error) -> JsonError {
    let is_comment = is_at_comment(rest, error);
    let problem = if is_comment {
        "JSON has no comments; remove it".to_owned()
    } else {
        json_problem(error)
    };
    let line = error.line().max(1) as u64;
    let column = error.column() as u64;
    let located = ContentError {
        line: line_of(text, rest) + line - 1,
        document,
        problem: quoting(&problem, rest, (line, column)),
    };

    // These are not tried as YAML. It would take a comment for a part of the next key or value, and it can't read a text
    // that is cut off or too deep either.
    if is_comment || error.is_eof() || is_too_deep(error) {
        JsonError::Other(located)
    } else {
        JsonError::Syntax(located)
    }
}

/// Finds an object in a document, given its index in each nested list. `serde_json` only reports where it stopped.
fn item<'a>(document: &'a str, indexes: &[usize]) -> Option<&'a str> {
    #[derive(Deserialize)]
    struct List<'a> {
        #[serde(borrow)]
        items: Vec<&'a RawValue>,
    }

    let mut found = document;
    for &index in indexes {
        let mut parser = Deserializer::from_str(found);
        let items: Vec<&RawValue> = if found.starts_with('[') {
            Vec::deserialize(&mut parser).ok()?
        } else {
            List::deserialize(&mut parser).ok()?.items
        };
        found = items.get(index).copied()?.get();
    }
    Some(found)
}

/// The line of `text` on which its substring `part` starts.
fn line_of(text: &str, part: &str) -> u64 {
    let start = part.as_ptr() as usize - text.as_ptr() as usize;
    text[..start].matches('\n').count() as u64 + 1
}
