//! Reads JSON documents, one after the other, as `kubectl get -o json` writes them.

use std::io::{self, BufReader, Read};
use std::path::Path;

use serde::Deserialize;
use serde_json::Deserializer;
use serde_json::value::RawValue;

use super::decode::DensityChecked;
use super::entry::{Contents, Entry, EntryError, FromObject};
use super::error::{ContentError, FileError, INNER_MARK, as_text, quoting, too_deep, unreadable};
use super::source::Source;

/// Parses the documents while the `stream` of `source` arrives. Only an error needs the whole text.
/// `item_kind` is the kind of array items that have none; it may be empty.
pub(super) fn read<T: FromObject>(
    path: &Path,
    stream: impl Read,
    source: Source<'_>,
    item_kind: &str,
) -> Result<Contents<T>, FileError> {
    let stream = BufReader::new(Unindented::new(DensityChecked::new(stream)));
    let mut entries = Deserializer::from_reader(stream).into_iter::<Entry<T>>();
    let mut contents = Contents::default();
    for document in 1.. {
        let entry = match entries.next() {
            None => break,
            Some(Ok(entry)) => entry,
            Some(Err(error)) if error.is_io() => return Err(unreadable(path, error.into())),
            Some(Err(error)) => {
                let text = source.whole().map_err(|error| unreadable(path, error))?;
                return Err(syntax_error(&text, document, &error).in_file(path));
            }
        };
        let locate = |invalid: EntryError| ContentError {
            // If the file has changed since, the problem still matters more than its line.
            line: line_of_item(source, document, &invalid.items).unwrap_or(1),
            document,
            problem: invalid.problem,
        };
        let added = contents.add(entry, item_kind, locate);
        added.map_err(|error| error.in_file(path))?;
    }
    Ok(contents)
}

/// Drops the spaces at the start of lines. They are over half of what kubectl prints, and the
/// parser would take them one by one. No JSON string has a line break, so no value changes.
struct Unindented<R> {
    inner: R,
    is_at_line_start: bool,
}

impl<R> Unindented<R> {
    fn new(inner: R) -> Self {
        Self {
            inner,
            is_at_line_start: true,
        }
    }

    /// Moves what stays of the `text` to its start, and returns the length of that.
    fn compact(&mut self, text: &mut [u8]) -> usize {
        let (mut start, mut kept) = (0, 0);
        loop {
            if self.is_at_line_start {
                start += indentation(&text[start..]);
            }
            if start == text.len() {
                return kept;
            }
            let line_break = memchr::memchr(b'\n', &text[start..]);
            self.is_at_line_start = line_break.is_some();
            let end = line_break.map_or(text.len(), |at| start + at + 1);
            text.copy_within(start..end, kept);
            kept += end - start;
            start = end;
        }
    }
}

impl<R: Read> Read for Unindented<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.inner.read(buffer)?;
            let kept = self.compact(&mut buffer[..count]);
            // Only the end of the stream may return 0.
            if kept > 0 || count == 0 {
                return Ok(kept);
            }
        }
    }
}

fn indentation(line: &[u8]) -> usize {
    line.iter().take_while(|it| **it == b' ').count()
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

fn syntax_error(bytes: &[u8], document: usize, error: &serde_json::Error) -> ContentError {
    let text = match as_text(bytes) {
        Ok(text) => text,
        Err(invalid) => {
            return ContentError {
                document,
                ..invalid
            };
        }
    };
    let line = error.line().max(1) as u64;
    let of_line = text.lines().nth(error.line().saturating_sub(1));
    let of_line = of_line.unwrap_or_default();
    // The parser has seen the line without its indentation.
    let column = indentation(of_line.as_bytes()) + error.column();
    let quoted = |problem: &str| quoting(problem, text, (line, column as u64));
    let found = of_line.get(column.saturating_sub(1)..).unwrap_or_default();
    // An earlier document was JSON, and no YAML separator follows it.
    let is_known_as_json = document > 1 && !text.contains("\n---");
    let problem = if found.starts_with("//") || found.starts_with("/*") {
        quoted("JSON has no comments; remove it")
    } else if found.starts_with('\u{feff}') {
        INNER_MARK.to_owned()
    } else if error.is_eof() || is_too_deep(error) || is_known_as_json {
        quoted(&json_problem(error))
    } else {
        let problem = quoted(&json_problem(error));
        format!("{problem}; if this is YAML that starts with a bracket, add a first line `---`")
    };
    ContentError {
        line,
        document,
        problem,
    }
}

/// The first line of an object of the document with this `number`, starting at 1.
fn line_of_item(source: Source<'_>, number: usize, indexes: &[usize]) -> Option<u64> {
    let bytes = source.whole().ok()?;
    // Invalid bytes in a later document must not hide the line.
    let text = bytes.utf8_chunks().next()?.valid();
    let mut documents = Deserializer::from_str(text).into_iter::<&RawValue>();
    let document = documents.nth(number - 1)?.ok()?.get();
    Some(line_of(text, item(document, indexes).unwrap_or(document)))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comment_is_named_with_its_line() {
        for (text, line) in [("// a\n{}", 1), ("{\n    /* a */\n}", 2)] {
            let error = crate::Objects::default()
                .add_text(Path::new("a"), text)
                .unwrap_err();
            let expected = format!("a:{line}: document 1: JSON has no comments");
            assert!(error.to_string().starts_with(&expected), "{error}");
        }
    }

    #[test]
    fn only_indentation_goes_wherever_a_read_ends() {
        let text = "  {\r\n    \"a b\":  \" c\",\n\n   \t 1\n}  \n  ";
        for end in 0..text.len() {
            let (first, rest) = text.as_bytes().split_at(end);
            let read = io::read_to_string(Unindented::new(first.chain(rest))).unwrap();
            assert_eq!(read, "{\r\n\"a b\":  \" c\",\n\n\t 1\n}  \n", "{end}");
        }
    }
}
