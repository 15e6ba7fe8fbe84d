//! Selects the samples that describe a Service's present pods and hints.

use jiff::Timestamp;

use super::layout::Layout;
use super::silence::Silence;
use crate::cluster::samples::{Revision, Sample, Samples};

/// At most one pod in this many may lack a current sample.
const PODS_PER_GAP: usize = 5;

/// The times that decide which samples count.
#[derive(Debug, Clone, Copy)]
pub struct Moment {
    /// A sample that ended [`Samples::MAX_AGE`] before this is stale.
    pub now: Timestamp,
    /// Since when the pods and hints are as they are, if that is known. Every sample must begin later.
    pub steady_since: Option<Timestamp>,
}

/// The sample of each pod, if enough of them describe the present layout.
pub(super) fn current_samples<'a>(
    layout: &Layout,
    samples: &'a Samples,
    moment: Moment,
) -> Result<Vec<Option<&'a Sample>>, Silence> {
    let found = layout.pods.iter().map(|pod| samples.of(pod.id?));
    let mut found: Vec<Option<&Sample>> = found.collect();
    if !are_enough(layout, &found) {
        return Err(Silence::MissingSamples {
            missing: found.iter().filter(|it| it.is_none()).count(),
            pods: found.len(),
        });
    }
    if Revision::are_mixed(found.iter().flatten().filter_map(|it| it.revision)) {
        return Err(Silence::Rollout);
    }
    let oldest = moment.now.checked_sub(Samples::MAX_AGE).ok();
    for sample in &mut found {
        sample.take_if(|it| Some(it.to) < oldest);
    }
    if !are_enough(layout, &found) {
        return Err(Silence::StaleSamples);
    }
    let mut all = found.iter().flatten();
    if all.any(|it| Some(it.from) < moment.steady_since) {
        return Err(Silence::RecentChange);
    }
    Ok(found)
}

/// Whether few samples are missing, and each set of hints has one.
fn are_enough(layout: &Layout, samples: &[Option<&Sample>]) -> bool {
    let missing = samples.iter().filter(|it| it.is_none()).count();
    missing * PODS_PER_GAP <= samples.len()
        && layout
            .by_peers(samples)
            .all(|peers| peers.iter().any(Option::is_some))
}
