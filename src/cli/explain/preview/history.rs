//! Reads the week's peaks for the preview, and says where it has to keep to the sample.

use super::by_text;
use crate::cli::prometheus::Sources;
use zonewise_client::api::Progress;
use zonewise_client::prometheus::peaks;
use zonewise_client::samples::source::SourceError;
use zonewise_core::cluster::sampling::Sampling;
use zonewise_core::internal::{History, NetPreview, NoHistory};

/// `None` without Prometheus, or without a sample to scale.
pub(super) async fn read(
    sources: &Result<Option<Sources>, SourceError>,
    namespace: Option<&str>,
    sampling: Option<&Sampling>,
) -> Result<Option<History>, SourceError> {
    let sources = sources.as_ref().map_err(Clone::clone)?;
    let (Some(sources), Some(sampling)) = (sources, sampling) else {
        return Ok(None);
    };
    let matchers = &sources.traffic.matchers;
    let days = peaks::read(&sources.prometheus, matchers, namespace, sampling);
    let history = Progress::start()
        .during(days, "reading the daily peaks")
        .await?;
    Ok(Some(history))
}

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
