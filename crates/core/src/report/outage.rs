//! What happens to a Service's hints if zonewise is down. The API server then stores slices as their controller writes
//! them (k8s.io/endpointslice `reconciler.go`).

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Keyword;
use super::dry_run::DryRun;
use crate::cluster::service::TrafficDistribution;
use crate::cluster::slice::{Manager, SliceRecord};
use crate::decide::Verdict;
use crate::decide::removal::with_kubernetes_hints;
use crate::decide::traffic::{by_port, quality};
use crate::words::busiest;

/// The routing of a Service while zonewise is down.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OutageReport {
    /// `Unaffected`, `OtherManager`, `KubernetesAuto`, `SameZone`, `SameNode` or `NoHints`.
    pub fallback: Keyword,
    /// For `SameZone`, the busiest endpoint's load above the average.
    pub worst_overload: Option<f64>,
    /// The same as a sentence.
    pub message: String,
}

impl OutageReport {
    /// `None` if the Service does not exist.
    pub(super) fn of(run: &DryRun<'_>) -> Option<Self> {
        let service = run.record()?;
        let is_foreign = |slice: &Arc<SliceRecord>| {
            matches!(
                slice.manager,
                Manager::EndpointSliceMirroringController | Manager::Other(_)
            )
        };
        // A Service whose hints are kept may be opted in, although its decision has no parameters.
        let is_unaffected = run.overall.params.is_none() && run.overall.verdict() != Verdict::Kept;
        let has_other_manager = !run.before.is_empty() && run.before.iter().all(is_foreign);

        let mut worst_overload = None;
        // The order matters: in Kubernetes, `topology-mode: Auto` overrides `trafficDistribution`.
        let (fallback, effect) = match service.traffic_distribution {
            _ if is_unaffected => ("Unaffected", "nothing changes"),
            _ if has_other_manager => ("OtherManager", "hints stay until their slice is rewritten"),
            _ if service.annotations.says_auto() => (
                "KubernetesAuto",
                "Kubernetes' Auto takes over, and often sets no hints",
            ),
            Some(TrafficDistribution::SameZone) => {
                worst_overload = same_zone_overload(run);
                ("SameZone", "own-zone hints, without a ceiling")
            }
            Some(TrafficDistribution::SameNode) => {
                ("SameNode", "own-node hints, without a ceiling")
            }
            None => ("NoHints", "Kubernetes removes the hints at its next sync"),
        };

        let figure = worst_overload.map(|it| format!(" (busiest {})", busiest(Some(it))));
        Some(Self {
            fallback: fallback.into(),
            worst_overload,
            message: format!(
                "If zonewise is down: {effect}{}.",
                figure.unwrap_or_default()
            ),
        })
    }
}

/// The overload of the busiest endpoint under the own-zone hints that Kubernetes would write.
fn same_zone_overload(run: &DryRun<'_>) -> Option<f64> {
    if !run.is_proxied() {
        return None;
    }
    let slices: Vec<_> = run
        .before
        .iter()
        .map(|it| with_kubernetes_hints(it))
        .collect();
    let slices: Vec<_> = slices.iter().collect();
    Some(quality(&by_port(run.snapshot, &slices, &run.weights()))?.worst_overload)
}
