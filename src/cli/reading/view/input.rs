//! What a report says about its input, if that is files or only a part of a cluster.

use serde::Serialize;
use zonewise_files::{Input, Problem, Warning};
use zonewise_hints::planner::reason::ReasonName;
use zonewise_hints::words;
use zonewise_report::{Filter, ServiceRow, Survey};

use super::refusals::Refusals;
use crate::cli::support::Failure;

/// The key `input` of the JSON output.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(in crate::cli) struct InputReport {
    /// Whether the input has all that the selected Services need.
    pub complete: bool,
    warnings: Vec<String>,
    skipped_files: usize,
    skipped_folders: usize,
    /// The listed Services for which the input allows no decision.
    #[serde(skip)]
    undecided: Vec<String>,
    /// A broken file, a failed request, or a Namespace that the user may not get. Each can hide an invalid annotation.
    #[serde(skip)]
    pub has_unread_object: bool,
    /// If false, the input is what the user may read of a cluster.
    #[serde(skip)]
    pub is_from_files: bool,
}

impl InputReport {
    /// Prints the warnings, except those about Services that the filter does not select.
    pub(in crate::cli) fn announce(input: &Input, filter: &Filter, survey: &Survey<'_>) -> Self {
        let is_selected = |service: String| filter.selects(survey.cluster, &service);
        let mut warnings = input.warnings.clone();
        warnings.retain(|warning| warning.service().is_none_or(is_selected));
        warnings.retain(|warning| !survey.repeats(warning));
        crate::cli::flags::files::warn(&warnings);
        Self {
            complete: !warnings.iter().any(|warning| warning.problem.is_gap()),
            warnings: Warning::sentences(&warnings),
            skipped_files: input.skipped.files.len(),
            skipped_folders: input.skipped.folders.len(),
            undecided: Vec::new(),
            has_unread_object: warnings
                .iter()
                .any(|it| matches!(it.problem, Problem::BrokenFile | Problem::FailedRequest)),
            is_from_files: true,
        }
    }

    /// Prints what the report lacks. `None` if the whole cluster was read.
    pub(in crate::cli) fn announce_refusals(refusals: &Refusals) -> Option<Self> {
        let warnings = refusals.warnings();
        if warnings.is_empty() {
            return None;
        }
        for warning in &warnings {
            crate::cli::support::warn(warning);
        }
        Some(Self {
            complete: !refusals.lacks_namespace && !refusals.hides_nodes(),
            warnings,
            has_unread_object: refusals.lacks_namespace,
            ..Self::default()
        })
    }

    /// Notes the Services for which the input allows no decision.
    pub(in crate::cli) fn add_rows<'a>(&mut self, rows: impl Iterator<Item = &'a ServiceRow>) {
        let rows = rows.filter(|row| row.reason_name() == Some(ReasonName::IncompleteInput));
        self.undecided = rows.map(ServiceRow::key).collect();
        if !self.undecided.is_empty() {
            self.complete = false;
        }
    }

    /// Incomplete input can hide a problem or suggest a false one, so `--fail-on` has no answer.
    pub(in crate::cli) fn require_complete(&self) -> Result<(), Failure> {
        if self.complete {
            return Ok(());
        }
        let services = match &self.undecided[..] {
            [] => String::new(),
            names => format!(" for {}", words::short_list(names)),
        };
        Err(Failure::usage(format!(
            "--fail-on can't be checked, because the input is incomplete{services}"
        )))
    }
}
