//! Takes the downloads at the start of pods out of averages that cover a short time.
//!
//! A pod is judged by the longest window that began after its start. If that is the window of its
//! average, nothing changes. A shorter one could fall between the bursts of a client.

use std::collections::BTreeSet;
use std::time::Duration;

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::byte_rates::{Flow, PodFlows};

use super::average::{ByPod, Workloads, each};
use crate::downloads::{self, Download};
use crate::workload::Workload;

/// The windows for the pods that have started within that of their average, in minutes.
const SHORTER_WINDOWS: [u64; 4] = [120, 30, 15, 5];

/// A pod whose average may have a download.
pub(super) struct Suspect<'a> {
    pub download: Download<'a>,
    pod: &'a str,
    average: Flow,
    /// Zero if the average covers the pod's own life.
    window: Duration,
}

/// `ages` has zero for the pods that are younger than all windows.
pub(super) fn suspects<'a>(
    workloads: &Workloads<'a>,
    flows: &PodFlows,
    recent: &'a ByPod<Flow>,
    ages: &ByPod<f64>,
) -> Vec<Suspect<'a>> {
    let mut suspects = Vec::new();
    for entry in each(recent) {
        let (namespace, pod) = (entry.namespace, entry.pod);
        let id = PodId::of(pod);
        let age = ages.get(namespace).and_then(|it| it.get(pod));
        let (serving, average, window) = if let Some(window) = workloads.window_of(namespace, pod)
            && let Some(average) = flows.serving.get(namespace).and_then(|it| it.get(&id))
        {
            (Some(id), *average, window)
        } else if age == Some(&0.0)
            && !entry.value.only_reads()
            && !workloads.is_on_host(namespace, pod)
        {
            (None, entry.value, Duration::ZERO)
        } else {
            continue;
        };
        if let Some(bytes_per_second) = downloads::possible(average, window.as_secs_f64()) {
            let workload = Workload::of(pod).name();
            let download = Download {
                namespace,
                workload,
                serving,
                bytes_per_second,
            };
            suspects.push(Suspect {
                download,
                pod,
                average,
                window,
            });
        }
    }
    suspects
}

/// The windows by which the `suspects` can be judged, longest first.
pub(super) fn windows(suspects: &[Suspect<'_>]) -> Vec<Duration> {
    let mut windows: BTreeSet<_> = suspects.iter().map(|it| it.window).collect();
    let longest = windows.last().copied().unwrap_or_default();
    for shorter in SHORTER_WINDOWS.map(Duration::from_mins) {
        // A pod without a window is under 30 minutes old.
        if shorter < longest.max(Duration::from_mins(30)) {
            windows.insert(shorter);
        }
    }
    windows
        .into_iter()
        .rev()
        .filter(|it| !it.is_zero())
        .collect()
}

impl Suspect<'_> {
    /// Its rate among the `rates` of one window.
    pub(super) fn rate_in(&self, rates: &ByPod<Flow>) -> Option<Flow> {
        rates.get(self.download.namespace)?.get(self.pod).copied()
    }

    /// Corrects `flows` by the pod's `usual` rate in this `window`. Returns whether that rate has
    /// settled the doubt.
    pub(super) fn correct(&self, flows: &mut PodFlows, window: Duration, usual: Flow) -> bool {
        // The pod started before the time that its average covers.
        if !self.window.is_zero() && window >= self.window {
            return true;
        }
        let Some(corrected) = downloads::corrected(self.average, usual) else {
            return false;
        };
        self.download
            .take_out(flows, self.average.received - corrected.received);
        true
    }
}
