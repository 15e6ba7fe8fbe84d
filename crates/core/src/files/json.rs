//! Reads JSON documents, one after the other, as `kubectl get -o json` writes them.

use serde::Deserialize;
use serde_json::Deserializer;
use serde_json::value::RawValue;

use super::entry::{Contents, Entry, FromObject};
use super::error::{ContentError, quoting, too_deep};

pub(super) enum JsonError {
    /// The text may still be YAML.
    Syntax(ContentError),
    Other(ContentError),
}

pub(super) fn read<T: FromObject>(text: &str, item_kind: &str) -> Result<Contents<T>, JsonError> {
    let mut contents = Contents::default();
    let mut rest = text;
    for document in 1.. {
        rest = rest.trim_start_matches([' ', '\t', '\r', '\n', '\u{feff}']);
        let mut entries = Deserializer::from_str(rest).into_iter::<Entry<T>>();
        let entry = match entries.next() {
            None => break,
            Some(entry) => entry.map_err(|error| syntax_error(text, rest, document, &error))?,
        };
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

/// The cause of a syntax error, without its position.
pub fn json_problem(error: &serde_json::Error) -> String {
    let message = error.to_string();
    let cause = message.split(" at line ").next().unwrap_or_default();
    let cause = match cause {
        "recursion limit exceeded" => return too_deep(),
        _ if error.is_eof() => "it ends before all brackets and quotes are closed",
        "expected value" | "expected ident" => "expected a value",
        _ if cause.starts_with("control character") => "a string has no closing quote",
        _ => cause,
    };
    format!("invalid JSON: {cause}")
}

/// `rest` is the end of `text`, from the start of the document.
fn syntax_error(text: &str, rest: &str, document: usize, error: &serde_json::Error) -> JsonError {
    let problem = json_problem(error);
    let (line, column) = (error.line().max(1) as u64, error.column() as u64);
    // YAML would take a comment for a part of the next key or value.
    let mut lines = rest.lines().skip(error.line().saturating_sub(1));
    let at_error = lines
        .next()
        .and_then(|line| line.get(error.column().saturating_sub(1)..));
    let is_comment = at_error.is_some_and(|text| text.starts_with("//") || text.starts_with("/*"));
    let is_final = is_comment || error.is_eof() || problem == too_deep();
    let problem = if is_comment {
        "JSON has no comments; remove it"
    } else {
        &problem
    };
    let error = ContentError {
        line: line_of(text, rest) + line - 1,
        document,
        problem: quoting(problem, rest, (line, column)),
    };
    if is_final {
        JsonError::Other(error)
    } else {
        JsonError::Syntax(error)
    }
}

/// Finds an object in a document, given its index in each nested list. `serde_json` only reports where it stopped.
fn item<'a>(document: &'a str, indexes: &[usize]) -> Option<&'a str> {
    #[derive(Deserialize)]
    struct List<'a> {
        #[serde(borrow)]
        items: Vec<&'a RawValue>,
    }
    indexes.iter().try_fold(document, |list, &index| {
        let mut parser = Deserializer::from_str(list);
        let items = if list.starts_with('[') {
            Vec::deserialize(&mut parser).ok()?
        } else {
            List::deserialize(&mut parser).ok()?.items
        };
        Some(RawValue::get(items.get(index)?))
    })
}

/// The line of `text` on which its substring `part` starts.
fn line_of(text: &str, part: &str) -> u64 {
    let start = part.as_ptr() as usize - text.as_ptr() as usize;
    text[..start].matches('\n').count() as u64 + 1
}
