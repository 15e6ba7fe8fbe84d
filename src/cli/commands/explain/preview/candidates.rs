//! The Services that can take `PreferSameZone`.

use std::io::{self, Write};

use zonewise_hints::words;
use zonewise_report::NetPreview;

use super::without_forecast;
use crate::cli::reading::view::View;
use crate::cli::render;

const TOO_OLD: &str = "No Service can take PreferSameZone before Kubernetes 1.31.";
const NONE: &str = "Found no candidate for PreferSameZone.";

/// Counts the candidates. If the preview `is_alone`, it also says what is unknown about them.
pub(super) fn print(
    out: &mut impl Write,
    preview: &NetPreview,
    view: &View,
    is_alone: bool,
) -> io::Result<()> {
    let all = &preview.candidates;
    if !all.is_empty() {
        let count = words::count(all.len(), "Service");
        let text =
            format!("{count} would have headroom under PreferSameZone, wherever the clients are.");
        render::wrapped(out, render::BOLD, &text)?;
    }
    if !is_alone {
        return Ok(());
    }
    for text in notes(preview, view.files().is_some()) {
        render::wrapped(out, render::YELLOW, &text)?;
    }
    if all.is_empty() && preview.candidates_not_judged.is_empty() {
        let why = match view.surveyor.platform.field {
            Some(_) => NONE,
            None => TOO_OLD,
        };
        render::wrapped(out, render::PLAIN, why)?;
    }
    Ok(())
}

/// Names the Services whose headroom is unknown, guessed, or gone at the peak.
fn notes(preview: &NetPreview, is_from_files: bool) -> Vec<String> {
    let mut notes = without_forecast(
        "Headroom unknown",
        &preview.candidates_not_judged,
        is_from_files,
    );
    let guessed = preview.candidates.iter().filter(|it| it.capacity_assumed);
    let guessed: Vec<&str> = guessed.map(|it| &*it.service).collect();
    if !guessed.is_empty() {
        let names = words::short_list(&guessed);
        notes.push(format!(
            "No CPU limit, so the headroom is a guess: {names}."
        ));
    }
    if !preview.no_headroom_at_peak.is_empty() {
        let names = words::short_list(&preview.no_headroom_at_peak);
        notes.push(format!(
            "Headroom now, but not at the week's peak: {names}."
        ));
    }
    if !preview.no_headroom_in_one_core.is_empty() {
        let names = words::short_list(&preview.no_headroom_in_one_core);
        notes.push(format!(
            "No headroom if the pods have one thread: {names}. If they can use several cores, \
             set cpu.zonewise.dev/threads=several or zonewise.dev/cpu-capacity."
        ));
    }
    notes
}
