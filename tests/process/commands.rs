//! Runs commands that exit by themselves, and checks how they end.

use std::io::Read as _;
use std::path::Path;
use std::process::{Output, Stdio};

use serde_json::Value;
use tempfile::TempDir;

use crate::binary::{replace, stderr, stdout};
use crate::builders::Build as _;
use crate::cluster::{self, balanced, endpoints, hinted, slice_of};
use crate::program::zonewise;

/// The sample cluster with a slice that is hinted and one that is not.
pub fn cluster_with_slices() -> String {
    let few = slice_of("api", endpoints(&["zone-a"]));
    format!(
        "{}---\n{}---\n{}",
        cluster::sample(),
        yaml(&balanced()),
        yaml(&few)
    )
}

pub fn yaml(value: &Value) -> String {
    serde_saphyr::to_string(value).unwrap()
}

pub struct Folder(pub TempDir);

impl Folder {
    pub fn with(name: &str, text: &str) -> Self {
        let folder = Self(TempDir::new().unwrap());
        replace(&folder.0.path().join(name), text);
        folder
    }

    pub fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }
}

/// A file of the repository.
pub fn repository(path: &str) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    root.join(path).display().to_string()
}

pub fn assert_success(output: &Output) -> &str {
    assert!(output.status.success(), "{}", stderr(output));
    assert_eq!(stderr(output), "");
    let text = stdout(output);
    assert!(!text.contains('\u{1b}'), "no colours in a pipe: {text}");
    text
}

pub fn assert_failure(output: &Output, code: i32, parts: &[&str]) {
    let text = stderr(output);
    assert_eq!(
        (output.status.code(), stdout(output)),
        (Some(code), ""),
        "{text}"
    );
    assert!(
        text.starts_with("error: ") && !text.contains('\u{1b}'),
        "{text:?}"
    );
    for part in parts {
        assert!(text.contains(part), "{part:?} in {text}");
    }
}

/// Undoes line wrapping.
pub fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The list of `explain` in a terminal of 80 columns.
pub fn narrow_list(arguments: &str) -> String {
    let mut command = zonewise();
    let command = command.arg("explain").args(arguments.split(' '));
    assert_success(&command.env("COLUMNS", "80").output().unwrap()).to_owned()
}

/// Asserts that a command exits cleanly when its standard output is closed.
pub fn assert_ok_with_closed_pipe(arguments: &[&str]) {
    let mut command = zonewise();
    command
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    drop(child.stdout.take());
    let status = child.wait().unwrap();
    let mut message = String::new();
    child
        .stderr
        .take()
        .unwrap()
        .read_to_string(&mut message)
        .unwrap();
    assert!(
        status.success() && message.is_empty(),
        "{arguments:?}: {status}: {message}"
    );
}

/// A slice with such skewed hints that no sibling can compensate.
pub fn web_in_b(name: &str) -> Value {
    let endpoints = (10..16).map(|number| cluster::endpoint(number, "zone-b"));
    let slice = cluster::web(endpoints.collect()).with("/metadata/name", name);
    hinted(&slice, &["zone-b"; 6])
}
