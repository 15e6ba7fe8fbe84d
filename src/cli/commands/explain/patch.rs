//! `-o patch`: the wanted annotations of the selected Services, as a patch file for Kustomize.

use std::collections::BTreeSet;
use std::io::{self, Write};

use serde_json::json;
use zonewise_hints::words::printable;
use zonewise_report::{PatchStep, ServicePatch, ServiceRow};

use crate::cli::render::{self, Figures};

/// Kustomize applies patches before it sets the namespace, and matches them by name and namespace.
const HEADING: &str = "\
# Each Service below must be in the kustomization, or its build fails. Narrow the selection with -n, -l or names.
# Kustomize finds no match for a Service whose own manifest has no namespace: delete that line from its patch.
# To opt a Service out, delete its patch and any topology-aware-hints, and set service.kubernetes.io/topology-mode: Disabled in its manifest.
# Kustomize can delete one of two ports that have the same number, as for DNS.
# Review the build, or use zonewise recommend -o kustomize.
";

/// Whether the file has a step for this row, even if its Service is not named.
pub(super) fn is_safe_step(row: &ServiceRow) -> bool {
    row.overlap_command().is_some() && !row.has_uncertain_gain()
}

/// One Service of the file.
pub(super) struct Entry<'a> {
    patch: &'a ServicePatch,
    /// `None` if the file only repeats the Service's opt-in.
    step: Option<&'a PatchStep>,
}

/// Why the file leaves out a Service, in the order of the notes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
enum LeftOut {
    #[strum(to_string = "Traffic may not follow hints")]
    HasCaveat,
    #[strum(to_string = "Connections may stay open, and hints can't move them")]
    Lasting,
    #[strum(to_string = "CPU may not be what limits the pods")]
    WithDevice,
    #[strum(to_string = "Overlap would make a pod busy")]
    Busy,
    #[strum(
        to_string = "With zonewise, less traffic stays in zone than today, and Overlap only limits that"
    )]
    Losing,
    #[strum(
        to_string = "Overlap would help with a problem, but would keep no more traffic in zone"
    )]
    Costly,
    #[strum(to_string = "Pods must move first, which no annotation does")]
    Moving,
}

/// The contents of the file, and the Services that it leaves out.
#[derive(Default)]
pub(super) struct PatchFile<'a> {
    entries: Vec<Entry<'a>>,
    left_out: BTreeSet<(LeftOut, String)>,
}

impl<'a> PatchFile<'a> {
    /// Takes at most `limit` steps. Unless the Services `are_named`, it takes only gains without a caveat.
    pub(super) fn new(patches: &'a [ServicePatch], are_named: bool, limit: Option<usize>) -> Self {
        let mut file = Self::default();
        // Both address types of a Service share its annotations.
        let mut written = BTreeSet::new();
        for patch in patches {
            let row = &patch.row;
            let Some(step) = &patch.step else {
                if row.would_gain() {
                    file.left_out.insert((LeftOut::Moving, row.key()));
                }
                continue;
            };
            if are_named || is_safe_step(row) {
                let has_room = limit.is_none_or(|limit| written.len() < limit);
                if has_room && written.insert(row.key()) {
                    let step = Some(step);
                    file.entries.push(Entry { patch, step });
                }
            } else if row.overlap_command().is_none() && row.loses_by_decision() {
                file.left_out.insert((LeftOut::Losing, row.key()));
            } else if row.overlap_command().is_none() {
                file.left_out.insert((LeftOut::Costly, row.key()));
            } else if row.has_busy_gain() {
                file.left_out.insert((LeftOut::Busy, row.key()));
            } else if row.has_device() {
                file.left_out.insert((LeftOut::WithDevice, row.key()));
            } else if row.may_bypass_hints() {
                file.left_out.insert((LeftOut::HasCaveat, row.key()));
            } else {
                file.left_out.insert((LeftOut::Lasting, row.key()));
            }
        }
        // A step for one address type changes the whole Service, so that Service is not left out.
        for name in &written {
            for why in [LeftOut::Moving, LeftOut::Losing, LeftOut::Costly] {
                file.left_out.remove(&(why, name.clone()));
            }
        }
        // The file replaces an earlier one, so it repeats the present opt-ins. Otherwise, applying it would remove them.
        for patch in patches {
            if !patch.own_opt_in.is_empty() && written.insert(patch.row.key()) {
                file.entries.push(Entry { patch, step: None });
            }
        }
        // Kustomize refuses an empty file.
        if file.entries.is_empty()
            && let Some(patch) = patches.iter().find(|patch| !patch.row.name.is_empty())
        {
            file.entries.push(Entry { patch, step: None });
        }
        file
    }

    /// The Services that applying the file changes.
    pub(super) fn changed(&self) -> impl Iterator<Item = &ServiceRow> {
        let entries = self.entries.iter().filter(|entry| entry.step.is_some());
        entries.map(|entry| &entry.patch.row)
    }

    pub(super) fn has_steps(&self) -> bool {
        self.changed().next().is_some()
    }

    pub(super) fn print(&self, out: &mut impl Write) -> io::Result<()> {
        if !self.entries.is_empty() {
            out.write_all(HEADING.as_bytes())?;
        }
        for entry in &self.entries {
            manifest(out, entry)?;
        }
        Ok(())
    }

    /// Says what the file leaves out, and whether it changes nothing.
    pub(super) fn print_notes(&self, out: &mut impl Write) -> io::Result<()> {
        for (why, names) in render::by_text(self.left_out.clone()) {
            let names = printable(&names);
            let next = match why {
                LeftOut::Moving => "`zonewise explain NAMESPACE/NAME` shows all advice",
                _ => "`zonewise recommend` has the changes that are safe",
            };
            writeln!(out, "The patch does not change {names}. {why}; {next}.")?;
        }

        let Some(first) = self.entries.first() else {
            return Ok(());
        };
        if self.has_steps() {
            return Ok(());
        }
        if first.patch.own_opt_in.is_empty() {
            let name = printable(&first.patch.row.key());
            return writeln!(
                out,
                "There is nothing to write. Kustomize refuses an empty file, so the patch only names {name}."
            );
        }
        writeln!(out, "The patch only repeats the present annotations.")
    }
}

/// Prints the `comments` on a Service, and the fields that identify it. `metadata` comes last.
pub(super) fn start_document(
    out: &mut impl Write,
    namespace: &str,
    name: &str,
    comments: &[String],
) -> io::Result<()> {
    writeln!(out, "---")?;
    for comment in comments {
        render::comment(out, comment)?;
    }
    // kubectl apply would remove the Service's other fields. It refuses this directive, and
    // Kustomize accepts it.
    writeln!(
        out,
        "apiVersion: v1\nkind: Service\n$patch: merge\nmetadata:"
    )?;
    // JSON's strings are valid YAML, and no parser takes them for numbers or booleans.
    writeln!(out, "  name: {}", json!(name))?;
    writeln!(out, "  namespace: {}", json!(namespace))
}

/// Prints the YAML document for one Service, with comments on what it changes.
fn manifest(out: &mut impl Write, entry: &Entry<'_>) -> io::Result<()> {
    let row = &entry.patch.row;
    start_document(out, &row.namespace, &row.name, &comments(row, entry.step))?;
    let mut annotations = entry.patch.own_opt_in.clone();
    if let Some(step) = entry.step {
        annotations.extend(step.annotations.clone());
    }
    if !annotations.is_empty() {
        writeln!(out, "  annotations:")?;
    }
    for (key, value) in annotations {
        // In a strategic merge patch, null removes the key.
        match value {
            Some(value) => writeln!(out, "    {key}: {}", json!(value))?,
            None => writeln!(
                out,
                "    {key}: null # Remove it from the manifest too: a later patch file lacks this line."
            )?,
        }
    }
    Ok(())
}

/// The lines that say what the step does to the Service.
fn comments(row: &ServiceRow, step: Option<&PatchStep>) -> Vec<String> {
    let name = row.key();
    let Some(step) = step else {
        return vec![format!("{name}: no change")];
    };
    if step.result.in_zone_share.is_none() {
        return vec![format!(
            "{name}: for the load loop, against a measured overload; it can cost traffic in zone"
        )];
    }
    let Figures { in_zone, busiest } = render::figures(row.now, step.result, true);
    let mut comments = vec![format!("{name}: in zone {in_zone}, busiest {busiest}")];
    comments.extend(render::gain_notes(row).map(|note| format!("Note: {note}.")));
    comments
}
