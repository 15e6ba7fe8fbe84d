//! Follows each pod that became nearly full while it was ready, until it has headroom or ends.
//!
//! Help overlooks a pod whose hints give it no more than the average traffic, as with kept
//! connections. That pod can also fail its probes and stay full, because its connections stay open.

use std::collections::BTreeMap;

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;

use super::fullness::{Assessment, NEARLY_BUSY};
use super::size::{PodCpu, PodSize};
use crate::sample::namespace::CachedService;
use crate::sample::pods::{PodHistory, pods};
use crate::state::full_pod::FullPod;

#[derive(Debug, Default)]
pub(super) struct FullPods {
    /// The full container of each pod, and the first window in which the pod was no longer young.
    since: BTreeMap<PodId, (Option<NameHash>, usize)>,
    /// Whether the last reading shows one that is not ready.
    pub has_unready: bool,
}

impl FullPods {
    /// Returns the pods that their hints don't explain, each with its first window.
    pub(super) fn observe(
        &mut self,
        service: &CachedService<'_>,
        history: &PodHistory,
        size: &PodSize,
        assessment: Option<&Assessment<'_>>,
        window: usize,
    ) -> Vec<(FullPod, usize)> {
        let before = std::mem::take(self).since;
        let mut unexplained = Vec::new();
        for (pod, endpoint) in pods(&service.snapshot) {
            if endpoint.terminating {
                continue;
            }
            let found = assessment.and_then(|it| it.full.iter().find(|(id, _)| *id == pod));
            let (container, mut since) = match (found, before.get(&pod)) {
                (Some((_, container)), earlier) => (*container, earlier.map_or(window, |it| it.1)),
                (None, Some(earlier)) if !endpoint.is_ready() => *earlier,
                _ => continue,
            };
            if history.is_young(pod) {
                since = window + 1;
            }
            // An unready pod can't begin anew, so neither a gap nor a slight dip ends its streak.
            self.since.insert(pod, (container, since));
            let Some(mut cpu) = PodCpu::of(service, endpoint) else {
                continue;
            };
            size.cap_pinned(service, &mut cpu);
            let usage = cpu.usages.iter().find(|it| it.container == container);
            let Some(usage) = usage.filter(|it| it.fullness() > NEARLY_BUSY) else {
                self.since.remove(&pod);
                continue;
            };

            self.has_unready |= !endpoint.is_ready();
            // If its whole group is busy, its hints are the likely cause, unless others share them.
            let is_busy = assessment.is_some_and(|it| it.busy.iter().any(|it| it.pod == pod));
            if !endpoint.is_ready() || !is_busy || service.hides_demand() {
                let pod = FullPod {
                    name: (*cpu.sample.pod).into(),
                    is_ready: endpoint.is_ready(),
                    share: usage.share(),
                    capacity: usage.basis.noun(),
                    assumes_one_thread: usage.assumes_one_thread(),
                };
                unexplained.push((pod, since));
            }
        }
        unexplained
    }
}
