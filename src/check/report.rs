//! The report of all checks.

use serde::Serialize;
use zonewise_client::docs::doc_url;
use zonewise_client::finding::{Finding, Status};
use zonewise_hints::{VERSION, words};

/// A check's name and its finding. The name also forms the anchor in docs/troubleshooting.md.
pub(crate) type NamedFinding = (&'static str, Finding);

fn failed(checks: &[NamedFinding]) -> impl Iterator<Item = &NamedFinding> {
    let all = checks.iter();
    all.filter(|(_, finding)| finding.status == Status::Failure)
}

/// One line for each check that failed.
pub(crate) fn failures(checks: &[NamedFinding]) -> impl Iterator<Item = String> {
    failed(checks).map(summary)
}

/// One line for each check that is inconclusive.
pub(crate) fn inconclusive_lines(checks: &[NamedFinding]) -> impl Iterator<Item = String> {
    let all = checks.iter();
    all.filter(|(_, finding)| finding.is_inconclusive)
        .map(summary)
}

fn summary((name, finding): &NamedFinding) -> String {
    format!("{name}: {}", words::printable(&finding.message))
}

pub(crate) fn failed_names(checks: &[NamedFinding]) -> Vec<String> {
    failed(checks).map(|(name, _)| (*name).to_owned()).collect()
}

#[derive(Debug, Serialize)]
pub(crate) struct Line {
    pub name: &'static str,
    #[serde(flatten)]
    pub finding: Finding,
    /// Where the manual explains the check.
    pub docs: String,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct CheckReport {
    schema_version: u32,
    version: &'static str,
    /// The worst status of all checks.
    status: Status,
    pub checks: Vec<Line>,
}

impl CheckReport {
    pub(crate) fn new(checks: Vec<NamedFinding>) -> Self {
        let worst = checks.iter().map(|(_, finding)| finding.status).max();
        let line = |(name, finding)| Line {
            name,
            finding,
            docs: format!(doc_url!("troubleshooting.md#check-{0}"), name),
        };
        Self {
            schema_version: 1,
            version: VERSION,
            status: worst.unwrap_or(Status::Ok),
            checks: checks.into_iter().map(line).collect(),
        }
    }

    pub(crate) fn count(&self, status: Status) -> usize {
        let lines = self.checks.iter();
        lines.filter(|line| line.finding.status == status).count()
    }
}

pub(super) fn count_and_list(services: &[String]) -> String {
    let count = words::count(services.len(), "Service");
    format!("{count}: {}", words::short_list(services))
}
