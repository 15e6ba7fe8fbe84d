//! Checks that the leader can tell which Services hints suit.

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
                 it should skip, and a saving can be too high"
            ),
            concat!(
                "grant the missing rules: ",
                doc_url!("security.md#permissions")
            ),
        ));
    }
    if let Some(problem) = &picking.problem {
        finding = finding.and(warning(
            format!("new Services wait for an inherited Overlap, and savings can be missing, because {problem}"),
            "mend that; the leader keeps trying",
        ));
    }
    finding
}
