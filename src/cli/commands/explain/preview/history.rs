//! Says where the preview lacks the week's peaks, and has to keep to the sample.

use zonewise_report::{NetPreview, NoHistory};

use super::by_text;

/// One paragraph for each reason.
pub(super) fn warnings(preview: &NetPreview) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some(problem) = &preview.history_problem {
        if !preview.has_history {
            return vec![format!("No history, so only the sample counts: {problem}")];
        }
        warnings.push(format!(
            "Some days of the history are missing, and may have the peak: {problem}"
        ));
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
    for (cause, names) in by_text(causes) {
        warnings.push(format!("No history for {names}: {cause}."));
    }
    warnings
}
