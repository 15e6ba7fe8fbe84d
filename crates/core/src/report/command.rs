//! The shell commands that reports print.

use super::split;
use crate::cluster::selector::is_name;
use crate::words::printable;

/// The command that changes annotations of the Service `namespace/name`.
pub(super) fn annotate(service: &str, arguments: &str) -> String {
    let (namespace, name) = split(service);
    let (namespace, name) = (quoted(namespace), quoted(name));
    format!("kubectl annotate --overwrite -n {namespace} svc/{name} {arguments}")
}

/// Quotes a word for a POSIX shell. Valid names, and annotations made of them, need no quotes.
pub(super) fn quoted(word: &str) -> String {
    if word.split(['/', '=', ',']).all(is_name) {
        return word.to_owned();
    }
    format!("'{}'", printable(word).replace('\'', r"'\''"))
}

/// The annotations that a command of [`annotate`] sets. It removes those without a value.
pub(super) fn annotations(command: &str) -> Vec<(String, Option<String>)> {
    let words = shlex::split(command).unwrap_or_default().into_iter();
    let changes = words.skip_while(|word| !word.starts_with("svc/")).skip(1);
    let change = |word: String| match word.split_once('=') {
        Some((key, value)) => (key.to_owned(), Some(value.to_owned())),
        None => (word.trim_end_matches('-').to_owned(), None),
    };
    changes.map(change).collect()
}
