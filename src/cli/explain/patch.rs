//! `-o patch`: the commands of `--gains` as a patch file for Kustomize.

use std::collections::HashSet;
use std::io::{self, Write};

use serde_json::json;

use crate::cli::render::{Figures, gain, gain_notes};
use zonewise_core::report::ServiceRow;
use zonewise_core::words::{self, printable};

/// Kustomize applies patches before it sets the namespace, and matches them by name and namespace.
const HEADING: &str = "# Kustomize finds no match for a Service whose own manifest has no namespace: delete that line from its patch.\n";

/// Prints a partial Service for each row with a command. Says on standard error which rows have none. Unless the
/// Services `are_named`, leaves out those whose traffic may bypass hints.
pub(super) fn print(out: &mut impl Write, rows: &[ServiceRow], are_named: bool) -> io::Result<()> {
    let (with_command, without): (Vec<_>, Vec<_>) =
        rows.iter().partition(|row| row.overlap_command().is_some());
    // Both address types of a Service share its annotations.
    let (mut seen, mut doubted) = (HashSet::new(), Vec::new());
    let mut heading = Some(HEADING);
    for row in with_command {
        if !seen.insert(row.key()) {
            continue;
        }
        if row.may_bypass_hints() && !are_named {
            doubted.push(row.key());
        } else {
            out.write_all(heading.take().unwrap_or_default().as_bytes())?;
            manifest(out, row)?;
        }
    }
    let moving = without.into_iter().map(ServiceRow::key);
    let moving: Vec<_> = moving.filter(|name| seen.insert(name.clone())).collect();
    for (names, why) in [
        (
            doubted,
            "Traffic may bypass hints; to get a patch, name the Service",
        ),
        (moving, "Only moving pods helps, which no annotation does"),
    ] {
        if !names.is_empty() {
            let names = printable(&words::short_list(&names));
            anstream::eprintln!("Left out {names}. {why}.");
        }
    }
    Ok(())
}

fn manifest(out: &mut impl Write, row: &ServiceRow) -> io::Result<()> {
    let Figures { in_zone, busiest } = gain(row);
    let figures = format!("{}: in zone {in_zone}, busiest {busiest}", row.key());
    // YAML also ends a comment at Unicode's line separators.
    let comment = |text: &str| printable(text).replace(['\u{2028}', '\u{2029}'], " ");
    writeln!(out, "---\n# {}", comment(&figures))?;
    for note in gain_notes(row) {
        writeln!(out, "# Note: {}.", comment(&note))?;
    }
    // JSON's strings are valid YAML, and no parser takes them for numbers or booleans.
    let (name, namespace) = (json!(row.name), json!(row.namespace));
    writeln!(out, "apiVersion: v1\nkind: Service\nmetadata:")?;
    writeln!(
        out,
        "  name: {name}\n  namespace: {namespace}\n  annotations:"
    )?;
    for (key, value) in row.gain_annotations() {
        // In a strategic merge patch, null removes the key.
        writeln!(out, "    {key}: {}", json!(value))?;
    }
    Ok(())
}
