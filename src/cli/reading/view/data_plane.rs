//! Warns if the data plane ignores hints or could not be read.

use std::collections::BTreeSet;

use zonewise_client::data_plane::Detection;
use zonewise_client::finding::Finding;
use zonewise_hints::cluster::facts::data_plane::{IgnoringNodes, Requirement};
use zonewise_report::ServiceRow;

use crate::check::data_plane::unmet_by;

const UNKNOWN: &str = "the data plane is unknown, so it may ignore hints";

/// What the user asks for. Each level needs the warnings of the earlier ones too.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::cli) enum Interest {
    /// Figures alone.
    Figures,
    /// The remedies of single Services.
    Remedies,
    /// What the safety net would do.
    Net,
}

/// It reads the `rows` only if the data plane needs a setting on each Service. The risks of a
/// data plane that follows hints are named only beside advice.
pub(in crate::cli) fn warnings(
    detection: &Detection,
    rows: impl IntoIterator<Item = ServiceRow>,
    interest: Interest,
    is_from_files: bool,
) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some(error) = detection.unread()
        && (interest == Interest::Net || detection.has_failed())
    {
        warnings.push(format!("{UNKNOWN}: {error}"));
    }
    let Ok(guess) = &detection.0 else {
        return warnings;
    };
    let mut findings = Vec::new();
    if guess.ignoring != IgnoringNodes::None {
        findings.push(guess.finding.clone());
    } else if let Some(advice) = &guess.finding.advice {
        if guess.is_replacement && interest >= Interest::Remedies {
            warnings.push(format!("{}. Fix: {advice}", guess.finding.message));
        } else if interest == Interest::Net {
            let remedy = if is_from_files {
                "The files should include all DaemonSets"
            } else {
                "zonewise check says more"
            };
            warnings.push(format!("{UNKNOWN}: no DaemonSet shows it. {remedy}"));
        }
    }
    if let Some(needs) = &guess.needs {
        let missed = rows.into_iter().filter(ServiceRow::has_unseen_opt_in);
        let names: BTreeSet<String> = missed.map(|row| row.key()).collect();
        if !names.is_empty() {
            let mut finding = unmet_by(needs, names.into_iter().collect());
            if needs.requirement == Requirement::Auto {
                finding =
                    finding.noting("with Auto, hints can overload pods while zonewise is down");
            }
            findings.push(finding);
        }
    }

    let Some(finding) = findings.into_iter().reduce(Finding::and) else {
        return warnings;
    };
    let effect = match guess.ignoring {
        IgnoringNodes::None => "The hints of these Services save nothing",
        IgnoringNodes::Some | IgnoringNodes::Unknown => "No share below is firm",
        IgnoringNodes::All => "Hints save nothing",
    };
    let advice = finding.advice.unwrap_or_default();
    warnings.push(format!("{}. {effect}. Fix: {advice}", finding.message));
    warnings
}
