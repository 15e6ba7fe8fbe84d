//! `-o kubectl`: the changes as a shell script, with their undo in comments.

use std::io::{self, Write};

use super::{Answer, caveats};
use crate::cli::{render, shell_line, warn};
use zonewise_core::internal::ChangeCommands;

const HEADING: &str = "\
# Written by zonewise recommend. Run it with sh -e, and keep it for the undo.
# An undo ends any borrowing, so first look for Services that borrow: zonewise explain -A --live
# Undo later scripts first. This undoes a whole script: sed -n 's/^# undo: //p' FILE | sh -e
# Don't mix this script with a file for Kustomize. The script keeps owning its fields, so removing
# the file would undo nothing. Undo the script first.
";

pub(super) fn print(out: &mut impl Write, answer: &Answer) -> io::Result<()> {
    let recommendation = &answer.recommendation;
    let view = &answer.view;
    if !recommendation.has_changes() {
        return render::comment(out, "There is nothing to change.");
    }
    // The script must reach the cluster that it was written for, also after the current context
    // has changed.
    let mut invocation = answer.invocation.clone();
    if let Some(connection) = view.connection()
        && !connection.context.is_empty()
    {
        invocation.set_context(&connection.context);
    }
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
    if let Some(version) = caveats::of_version(view) {
        render::comment(out, version)?;
    }
    if flags.is_empty() {
        render::comment(
            out,
            "The commands name no context, so check kubectl's current one.",
        )?;
    }
    for service in recommendation.changed() {
        let name = service.key();
        let ChangeCommands { apply, find, undo } =
            service.change.commands(&view.surveyor.cluster, &name);
        writeln!(out)?;
        render::comment(out, &format!("{}: {name}", service.action))?;
        writeln!(out, "{apply}{suffix}")?;
        // The undo skips a Service that is gone. Under `sh -e`, any other error still stops it.
        let undo = format!(r#"found=$({find}{suffix}); [ -z "$found" ] || {undo}{suffix}"#);
        render::comment(out, &format!("undo: {undo}"))?;
    }
    Ok(())
}
