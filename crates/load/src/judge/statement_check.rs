//! Finds the pods that speak against `cpu.zonewise.dev/threads=several`.
//!
//! The statement looks false if a container stays at one core although it has headroom, and the
//! same container has never used more in any pod of its template. Threads whose traffic needs just
//! one core look the same, but a wrong doubt only costs traffic in zone. So this finding lifts the
//! statement, and the guess of `threads.rs` applies again.
//!
//! Help takes the container below one core, and a rollout seldom adds threads. So the finding lasts
//! until that container has used more, or the user withdraws the statement.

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
    /// The containers that have stayed at one core, and have not used more since.
    doubted: BTreeSet<NameHash>,
    /// The last pods in which they did. While it is set, the statement does not apply.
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

        if !pods.is_empty() {
            self.end_doubts(samples, pods);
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
                    self.doubted.insert(container);
                }
            }
        }

        if !names.is_empty() {
            let names = names.into_iter().collect();
            self.pinned_pods = Some(PinnedPods { names });
        } else if self.doubted.is_empty() {
            self.pinned_pods = None;
        }
    }

    /// Keeps only the doubts about containers that some pod runs without a proof.
    fn end_doubts(&mut self, samples: &Samples, pods: &[(&Sample, bool)]) {
        let doubted = std::mem::take(&mut self.doubted);
        for (sample, _) in pods {
            for (container, _) in samples.containers(PodId::of(&sample.pod)) {
                let is_proven = self.proven.contains(&(sample.template(), container));
                if doubted.contains(&container) && !is_proven {
                    self.doubted.insert(container);
                }
            }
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
