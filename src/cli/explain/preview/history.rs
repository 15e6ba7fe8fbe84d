//! Says where the preview lacks the week's peaks, and has to keep to the sample.

use super::by_text;
use zonewise_core::internal::{NetPreview, NoHistory};

/// One paragraph for each reason.
pub(super) fn warnings(preview: &NetPreview) -> Vec<String> {
    if let Some(problem) = &preview.history_problem {
        return vec![format!("No history, so only the sample counts: {problem}")];
    }
    let causes = preview.without_history.iter().map(|it| {
        let cause = match it.reason {
            NoHistory::TooShort => "Prometheus has under three days of their CPU",
            NoHistory::NoContainerLabel => "their series in Prometheus lack the label container",
            NoHistory::Idle => "the pods are idle now",
            NoHistory::PartOfWorkload => "only part of a workload is selected",
        };
        (cause, &*it.service)
    });
    by_text(causes)
        .map(|(cause, names)| format!("No history for {names}: {cause}."))
        .collect()
}
