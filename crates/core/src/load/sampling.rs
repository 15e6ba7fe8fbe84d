//! Selects the samples that describe a Service's present pods and hints.

use jiff::Timestamp;

use super::routing::Routing;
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

/// The sample of each pod, if enough of them describe the present routing.
pub(super) fn current_samples<'a>(
    routing: &Routing,
    samples: &'a Samples,
    moment: Moment,
) -> Result<Vec<Option<&'a Sample>>, Silence> {
    let found = routing.pods.iter().map(|pod| samples.of(pod.id?));
    let mut found: Vec<Option<&Sample>> = found.collect();
    if !are_enough(routing, &found) {
        return Err(Silence::MissingSamples {
            missing: found.iter().filter(|sample| sample.is_none()).count(),
            pods: found.len(),
        });
    }

    // Two templates can differ in their CPU for each request, which would look like a difference in demand.
    if Revision::are_mixed(found.iter().flatten().filter_map(|sample| sample.revision)) {
        return Err(Silence::Rollout);
    }

    if let Ok(oldest) = moment.now.checked_sub(Samples::MAX_AGE) {
        for slot in &mut found {
            if slot.is_some_and(|sample| sample.to < oldest) {
                *slot = None;
            }
        }
    }
    // Enough samples existed above, so only their age can be the cause now.
    if !are_enough(routing, &found) {
        return Err(Silence::StaleSamples);
    }

    if let Some(since) = moment.steady_since
        && found.iter().flatten().any(|sample| sample.from < since)
    {
        return Err(Silence::RecentChange);
    }
    Ok(found)
}

/// Whether few samples are missing, and each set of hints has one.
fn are_enough(routing: &Routing, samples: &[Option<&Sample>]) -> bool {
    let missing = samples.iter().filter(|sample| sample.is_none()).count();
    missing * PODS_PER_GAP <= samples.len()
        && routing
            .by_peers(samples)
            .all(|peers| peers.iter().any(Option::is_some))
}
