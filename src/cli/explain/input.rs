//! What `explain -f` says about the files themselves.

use serde::Serialize;

use crate::cli::Failure;
use zonewise_core::files::{Input, Problem, Warning};
use zonewise_core::planner::reason::ReasonName;
use zonewise_core::report::{Filter, Reporter, ServiceRow};
use zonewise_core::words;

/// The key `input` of the JSON output.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct InputReport {
    /// Whether the files have all that the selected Services need.
    pub complete: bool,
    warnings: Vec<String>,
    skipped_files: usize,
    skipped_folders: usize,
    /// The listed Services for which the files allow no decision.
    #[serde(skip)]
    undecided: Vec<String>,
    #[serde(skip)]
    pub has_broken_file: bool,
}

impl InputReport {
    /// Prints the warnings, except those about Services that the filter does not select.
    pub(super) fn announce(input: &Input, filter: &Filter, reporter: &Reporter<'_>) -> Self {
        let is_selected = |service: String| filter.selects(reporter.cluster, &service);
        let mut warnings = input.warnings.clone();
        warnings.retain(|warning| warning.service().is_none_or(is_selected));
        warnings.retain(|warning| !reporter.repeats(warning));
        crate::cli::files::warn(&warnings);
        Self {
            complete: !warnings.iter().any(|warning| warning.problem.is_gap()),
            warnings: Warning::sentences(&warnings),
            skipped_files: input.skipped.files.len(),
            skipped_folders: input.skipped.folders.len(),
            undecided: Vec::new(),
            has_broken_file: warnings
                .iter()
                .any(|warning| warning.problem == Problem::BrokenFile),
        }
    }

    /// Notes the Services for which the files allow no decision.
    pub(super) fn add_rows<'a>(&mut self, rows: impl Iterator<Item = &'a ServiceRow>) {
        let rows = rows.filter(|row| row.reason_name() == Some(ReasonName::IncompleteInput));
        self.undecided = rows.map(ServiceRow::key).collect();
        if !self.undecided.is_empty() {
            self.complete = false;
        }
    }

    /// Incomplete input can hide a problem or suggest a false one, so `--fail-on` has no answer.
    pub(super) fn require_complete(&self) -> Result<(), Failure> {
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
