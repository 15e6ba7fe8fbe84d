//! Finds the pods that speak against `cpu.zonewise.dev/threads=several`.
//!
//! The statement looks false if a container stays at one core although it has headroom, and the
//! same container has never used more in any pod of its template. Threads whose traffic needs just
//! one core look the same. So this finding informs reports, and changes no decision.

use std::collections::{BTreeMap, BTreeSet};

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::samples::{Revision, Sample, Samples};
use zonewise_hints::cluster::usage::threads::{PINNED, PinnedPods, SEVERAL};
use zonewise_hints::cluster::usage::utilization::BUSY;

/// Traffic that rises or falls seldom keeps threads at one core for so many windows in a row.
const PINNED_WINDOWS: usize = 5;

/// Follows the containers of a Service with the statement from window to window.
#[derive(Debug, Default)]
pub(crate) struct StatementCheck {
    /// The containers that have used several cores, by their pod's template.
    proven: BTreeSet<(Revision, NameHash)>,
    /// The first window in a row in which each container was at one core.
    pinned_since: BTreeMap<(PodId, NameHash), usize>,
    /// The result of the last window.
    pub pinned_pods: Option<PinnedPods>,
}

impl StatementCheck {
    /// `pods` has the current sample of each pod, and whether the pod is ready and has warmed up.
    /// Only such a pod proves threads or begins a streak. But a full thread can fail its probes, so
    /// the streak of any pod goes on.
    pub(crate) fn observe(&mut self, samples: &Samples, pods: &[(&Sample, bool)], window: usize) {
        // A gap in the samples must not erase a proof.
        if !pods.is_empty() {
            let templates: BTreeSet<_> = pods.iter().map(|(it, _)| it.template()).collect();
            self.proven.retain(|(it, _)| templates.contains(it));
        }
        for (sample, is_settled) in pods {
            for (container, cores) in samples.containers(PodId::of(&sample.pod)) {
                if *is_settled && cores > SEVERAL {
                    self.proven.insert((sample.template(), container));
                }
            }
        }

        let before = std::mem::take(&mut self.pinned_since);
        let mut names = BTreeSet::new();
        for (sample, is_settled) in pods {
            let pod = PodId::of(&sample.pod);
            for (container, cores) in samples.containers(pod) {
                if !PINNED.contains(&cores)
                    || self.proven.contains(&(sample.template(), container))
                    || may_be_at_limit(samples, sample, container)
                {
                    continue;
                }
                let since = match before.get(&(pod, container)) {
                    Some(since) => *since,
                    None if *is_settled => window,
                    None => continue,
                };
                self.pinned_since.insert((pod, container), since);
                if window + 1 - since >= PINNED_WINDOWS {
                    names.insert(sample.pod.clone());
                }
            }
        }

        self.pinned_pods = None;
        if !names.is_empty() {
            let names = names.into_iter().collect();
            self.pinned_pods = Some(PinnedPods { names });
        }
    }
}

/// Whether a limit of the `container` or of its pod may be what keeps it from using more.
fn may_be_at_limit(samples: &Samples, sample: &Sample, container: NameHash) -> bool {
    let Some(resources) = samples.resources(sample) else {
        return true;
    };
    let containers = samples.containers(PodId::of(&sample.pod));
    let usages = resources.usages_or_guesses(sample.load, containers);
    usages.iter().any(|usage| {
        let applies = usage.container.is_none_or(|it| it == container);
        applies && !usage.basis.is_guess() && usage.fullness() > BUSY
    })
}
