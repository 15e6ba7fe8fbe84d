//! The question and the progress bar of the commands that write to the cluster.

use std::io::IsTerminal as _;

use indicatif::{ProgressBar, ProgressStyle};

use crate::cli::support::Failure;

/// Fails if [`confirm`] can't ask. `dry_run_shows` completes "--dry-run to see".
pub(in crate::cli) fn require_terminal(dry_run_shows: &str) -> Result<(), Failure> {
    if std::io::stdin().is_terminal() && std::io::stderr().is_terminal() {
        return Ok(());
    }
    Err(Failure::usage(format!(
        "confirmation needs a terminal: pass --yes to skip it, or --dry-run to see {dry_run_shows}"
    )))
}

/// Asks on the terminal, and fails unless the answer is yes.
pub(in crate::cli) fn confirm(question: &str) -> Result<(), Failure> {
    anstream::eprint!("{question} [y/N] ");
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    if matches!(answer.trim(), "y" | "Y" | "yes" | "Yes") {
        Ok(())
    } else {
        Err(Failure::failed("nothing was changed"))
    }
}

/// The bar is drawn on standard error, and only if that is a terminal.
pub(in crate::cli) fn progress(slices: usize) -> ProgressBar {
    let style = ProgressStyle::with_template("{bar:40} {pos} of {len} slices, {eta} left")
        .expect("the template is valid");
    ProgressBar::new(slices as u64).with_style(style)
}
