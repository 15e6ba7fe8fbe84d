//! Warnings for the user of a command.

use zonewise_hints::words;

/// Prints a warning on standard error. The text may come from the cluster or a file, so control characters are escaped.
pub(crate) fn warn(text: &str) {
    anstream::eprintln!("warning: {}", words::printable(text));
}
