//! The preview of the safety net: `explain --safety-net`, or `--traffic-distribution` with a CPU
//! target.

mod candidates;
mod history;
mod risks;

use std::collections::HashMap;
use std::io::{self, Write};

use zonewise_hints::words;
use zonewise_report::{Filter, NetPreview, Survey, WithoutForecast};

use super::{ExplainArgs, ExplainOutput};
use crate::cli::flags::given::is_given;
use crate::cli::reading::view::View;
use crate::cli::render::{self, by_text};

/// The table of risks gives up rows, down to the fewest, while the answer has more lines.
const SCREEN: usize = 24;
const MOST_ROWS: usize = 10;
const FEWEST_ROWS: usize = 5;

const BY_HISTORY: &str = "Headroom is that at the highest daily peak, with today's number of pods.";
const BY_SAMPLE: &str = "Headroom is that in one sample, so take it at the peak.";

impl ExplainArgs {
    /// Whether the user asks what the safety net would do, and not what an installation does.
    pub(super) fn asks_for_preview(&self) -> bool {
        is_given("safety_net") && self.decisions.cluster_options().safety_net
    }

    /// Makes the preview of the selected Services. The `view` then has a cluster with what the
    /// leader would have stored.
    pub(super) fn preview(view: &mut View, filter: &Filter) -> NetPreview {
        let seeks_candidates = view.surveyor.platform.field.is_some();
        // The preview is the same whether or not the output shows bytes.
        let source = view.source();
        let survey = Survey {
            traffic: None,
            ..view.surveyor.survey(Some(&source))
        };
        let mut preview = NetPreview::new(&survey, filter, seeks_candidates);
        preview.history_problem = view.surveyor.peaks.problem().map(ToString::to_string);
        view.surveyor.cluster = preview.after_window(&view.surveyor.cluster).into();
        preview
    }

    /// Whether the preview is the whole answer, because no argument asks for the usual
    /// report.
    pub(super) fn wants_only_preview(&self, filter: &Filter) -> bool {
        let wants_list = filter.problems || self.services.sort.is_some();
        let is_table = matches!(self.output, ExplainOutput::Table) && self.is_list();
        self.asks_for_preview() && is_table && !wants_list
    }

    /// Prints the preview as text. Other formats get only the warnings.
    pub(super) fn show_preview(
        &self,
        preview: &NetPreview,
        view: &View,
        is_alone: bool,
    ) -> io::Result<()> {
        let mut warnings = without_forecast(
            "Not enough data",
            &preview.not_judged,
            !self.files.is_empty(),
        );
        warnings.extend(caveats(preview));
        warnings.extend(just_changed(preview));
        warnings.extend(without_effect(preview));
        warnings.extend(history::warnings(preview));
        let has_risk = preview
            .services
            .iter()
            .any(|it| it.is_at_risk() && !it.has_traffic_caveat);
        if has_risk || !preview.candidates.is_empty() {
            warnings.extend(view.unseen_routes());
        }
        if !self.is_text() {
            for warning in &warnings {
                crate::cli::support::warn(warning);
            }
            return Ok(());
        }

        let mut below = Vec::new();
        candidates::print(&mut below, preview, view, is_alone)?;
        if is_alone {
            self.point_to_recommend(&mut below, &[])?;
        }
        let with_rows = |rows| -> io::Result<String> {
            let mut text = Vec::new();
            if is_alone && has_no_field(preview) {
                let none =
                    "No selected Service has a PreferSameZone that the safety net would cover.";
                render::wrapped(&mut text, render::PLAIN, none)?;
            }
            risks::print(&mut text, preview, &warnings, rows)?;
            render::wrapped(&mut text, render::DIM, method(preview))?;
            if !text.is_empty() && !below.is_empty() {
                writeln!(text)?;
            }
            text.extend(&below);
            Ok(String::from_utf8_lossy(&text).into_owned())
        };
        let limit = self.services.limit;
        let mut rows = limit.unwrap_or(MOST_ROWS);
        let mut text = with_rows(rows)?;
        while limit.is_none() && rows > FEWEST_ROWS && text.lines().count() > SCREEN {
            rows -= 1;
            text = with_rows(rows)?;
        }
        if !is_alone && !text.is_empty() {
            text.push('\n');
        }
        anstream::stdout().write_all(text.as_bytes())
    }
}

/// Whether the preview names no Service with `PreferSameZone`.
fn has_no_field(preview: &NetPreview) -> bool {
    preview.services.is_empty()
        && preview.not_judged.is_empty()
        && preview.too_small.is_empty()
        && preview.caveats.is_empty()
        && preview.without_effect.is_empty()
}

/// What the figures rest on. It is empty without any.
fn method(preview: &NetPreview) -> &'static str {
    if preview
        .services
        .iter()
        .any(|it| it.if_pod_lost_at_peak.is_some())
    {
        "Figures are shares of a pod's CPU capacity. PEAK LOSS is without the net, at the \
         third-highest daily peak, and assumes today's number of pods."
    } else if preview.has_history {
        BY_HISTORY
    } else if !preview.services.is_empty() {
        "Figures are shares of a pod's CPU capacity in one sample. Take it at the peak."
    } else if !preview.candidates.is_empty() {
        BY_SAMPLE
    } else {
        ""
    }
}

/// Names the Services after a `label`, in one paragraph for each cause.
fn without_forecast(label: &str, all: &[WithoutForecast], is_from_files: bool) -> Vec<String> {
    let causes = all
        .iter()
        .map(|it| (it.reason.cause(is_from_files), &*it.service));
    by_text(causes)
        .map(|(cause, names)| format!("{label}: {names}, because {cause}."))
        .collect()
}

/// One paragraph for each kind of caveat. Its names begin with those at the top of the table.
fn caveats(preview: &NetPreview) -> Vec<String> {
    let rows: HashMap<_, usize> = preview
        .services
        .iter()
        .map(|it| &it.service)
        .zip(0..)
        .collect();
    let mut all = Vec::from_iter(&preview.caveats);
    all.sort_by_key(|it| rows.get(&it.service));

    let texts = all
        .iter()
        .map(|it| ((it.is_about_traffic, &it.message), &*it.service));
    let mut paragraphs = Vec::new();
    for ((is_about_traffic, message), names) in by_text(texts) {
        if is_about_traffic {
            paragraphs.push(format!("? {names}: {message}."));
        } else {
            paragraphs.push(format!("Check {names}. {message}"));
        }
    }
    paragraphs
}

fn just_changed(preview: &NetPreview) -> Option<String> {
    if preview.just_changed.is_empty() {
        return None;
    }
    Some(format!(
        "Just changed: {}. If the change affected over one pod in 20 of any zone, take another \
         sample in two minutes.",
        words::short_list(&preview.just_changed)
    ))
}

fn without_effect(preview: &NetPreview) -> Option<String> {
    let causes = preview
        .without_effect
        .iter()
        .map(|it| (&it.message, &*it.service));
    let groups = by_text(causes).map(|(cause, names)| format!("{names} ({cause})"));
    let names = groups.reduce(|all, next| format!("{all} and {next}"))?;
    Some(format!("PreferSameZone does nothing on {names}."))
}
