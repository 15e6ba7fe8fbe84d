//! `-o kubectl`: the changes as a shell script, with their undo in comments.

use std::io::{self, Write};

use crate::cli::render;
use crate::cli::repeat::Invocation;
use crate::cli::{shell_line, warn};
use zonewise_core::internal::Recommendation;

const HEADING: &str = "\
# Written by zonewise recommend. Run it with sh -e, and keep it for the undo.
# An undo ends any borrowing, so first look for Services that borrow: zonewise explain -A --live
# Undo later scripts first. This undoes a whole script: sed -n 's/^# undo: //p' FILE | sh -e
";

pub(super) fn print(
    out: &mut impl Write,
    recommendation: &Recommendation,
    invocation: &Invocation,
) -> io::Result<()> {
    if !recommendation.has_changes() {
        return render::comment(out, "There is nothing to change.");
    }
    // The script must reach the cluster that it was written for.
    let flags = invocation.kubectl_flags();
    let mut suffix = String::new();
    if !flags.is_empty() {
        let words: Vec<_> = flags.iter().map(String::as_str).collect();
        suffix = format!(" {}", shell_line(&words));
    }
    if let Some(note) = invocation.cluster_note() {
        warn(&note);
    }

    out.write_all(HEADING.as_bytes())?;
    for service in recommendation.changed() {
        let name = service.key();
        let [command, undo] = service.change.commands(&name);
        writeln!(out)?;
        render::comment(out, &format!("{}: {name}", service.action))?;
        writeln!(out, "{command}{suffix}")?;
        render::comment(out, &format!("undo: {undo}{suffix}"))?;
    }
    Ok(())
}
