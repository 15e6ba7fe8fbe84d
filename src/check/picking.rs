//! Checks that the leader can tell which Services an inherited Overlap suits.

use zonewise_client::docs::doc_url;
use zonewise_client::finding::{Finding, warning};
use zonewise_client::status_api::summary::PickingSummary;

/// Adds what the leader can't read to the `finding` about the Services.
pub(super) fn add_to(mut finding: Finding, picking: &PickingSummary) -> Finding {
    if !picking.refused.is_empty() {
        let refused = picking.refused.join(", ");
        finding = finding.and(warning(
            format!(
                "the leader may not read {refused}, so an inherited Overlap can hint Services that \
                 it should skip"
            ),
            concat!(
                "grant the missing rules, or opt in single Services instead: ",
                doc_url!("security.md#permissions")
            ),
        ));
    }
    if let Some(problem) = &picking.problem {
        finding = finding.and(warning(
            format!("new Services wait for their hints, because {problem}"),
            "mend that; the leader tries again in each window",
        ));
    }
    finding
}
