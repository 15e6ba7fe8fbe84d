//! Errors of files, with their position.

use std::path::{Path, PathBuf};

use zonewise_hints::words::{printable, truncate};

use super::decode::label;

/// The most levels of maps and lists in a document. `serde_json` has this limit built in.
pub(super) const MAX_DEPTH: usize = 127;

pub(super) const NOTHING_FOUND: &str = "no Node, Service or EndpointSlice found";

/// Joining files that Windows has saved leaves such a mark. Editors do not show it.
pub const INNER_MARK: &str = "a byte order mark is allowed only at the start of a file; remove it";

/// Why objects could not be read from files.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// An I/O error, or a file that can't be decoded.
    #[error("{}: {source}", label(path))]
    Read {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        source: std::io::Error,
    },
    /// A document is not valid YAML or JSON, or is not a valid Kubernetes object.
    #[error("{}:{line}: document {document}: {problem}", label(path))]
    Content {
        /// The file.
        path: PathBuf,
        /// The line, starting at 1. For an invalid object, this is its first line.
        line: u64,
        /// The document number, starting at 1.
        document: usize,
        /// The error message.
        problem: String,
    },
    /// The files contain no Node, Service or EndpointSlice.
    #[error("{files}: {NOTHING_FOUND}")]
    Empty {
        /// The paths, separated by commas.
        files: String,
    },
}

pub(super) fn unreadable(path: &Path, source: std::io::Error) -> FileError {
    let path = path.to_owned();
    FileError::Read { path, source }
}

/// An error in the content of a file. `line` and `document` start at 1.
pub(super) struct ContentError {
    pub(super) line: u64,
    pub(super) document: usize,
    pub(super) problem: String,
}

impl ContentError {
    /// Finds the document by counting the `---` lines up to `line`.
    pub(super) fn at(text: &str, line: u64, problem: String) -> Self {
        let mut document = 1;
        // A `---` before any content starts the first document, not the second. Comments and directives are no content.
        let mut has_begun = false;
        for (text, _) in text.lines().zip(0..line) {
            if is_separator(text) {
                if has_begun {
                    document += 1;
                }
                has_begun = true;
            } else if !text.trim_start().is_empty() && !text.starts_with(['#', '%']) {
                has_begun = true;
            }
        }
        Self {
            line,
            document,
            problem,
        }
    }

    pub(super) fn in_file(self, path: &Path) -> FileError {
        FileError::Content {
            path: path.to_owned(),
            line: self.line,
            document: self.document,
            problem: printable(&self.problem),
        }
    }
}

/// The error names the line of the first byte that is not UTF-8.
pub(super) fn as_text(bytes: &[u8]) -> Result<&str, ContentError> {
    str::from_utf8(bytes).map_err(|invalid| {
        let before = String::from_utf8_lossy(&bytes[..invalid.valid_up_to()]);
        let line = before.matches('\n').count() as u64 + 1;
        let problem = "not UTF-8 or UTF-16 text; save the whole file as UTF-8";
        ContentError::at(&before, line, problem.to_owned())
    })
}

/// Whether a line starts a YAML document.
fn is_separator(line: &str) -> bool {
    line.trim_end() == "---" || line.starts_with("--- ")
}

pub(super) fn too_deep() -> String {
    format!("the nesting exceeds the limit of {MAX_DEPTH} levels")
}

/// Shortens text from a file for a message.
pub(super) fn excerpt(text: &str) -> String {
    const MAX_CHARS: usize = 64;
    truncate(text, MAX_CHARS)
}

/// The line with this `number`, starting at 1. It is empty if the text has no such line.
fn line_at(text: &str, number: u64) -> &str {
    match text.lines().zip(1..).find(|(_, at)| *at == number) {
        Some((line, _)) => line,
        None => "",
    }
}

/// Adds the part of a line around `column` to `problem`. Both numbers start at 1.
pub(super) fn quoting(problem: &str, text: &str, (line, column): (u64, u64)) -> String {
    const CHARS_BEFORE: u64 = 48;
    let found = line_at(text, line);
    // Compact JSON is one long line, so the excerpt starts shortly before the error.
    let skipped = usize::try_from(column.saturating_sub(CHARS_BEFORE)).unwrap_or(0);
    let start = found.char_indices().nth(skipped).map_or(0, |(at, _)| at);
    match found[start..].trim() {
        "" => problem.to_owned(),
        part => format!("{problem}: `{}`", excerpt(part)),
    }
}
