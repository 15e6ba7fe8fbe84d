//! Selects the samples that describe a Service's present pods and hints.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use jiff::Timestamp;
use zonewise_hints::cluster::usage::samples::{Revision, Sample, Samples};

use super::pods::PodHistory;
use super::routing::Routing;
use super::silence::Silence;

/// At most one pod in this many may lack a current sample.
const PODS_PER_GAP: usize = 5;

/// A sample is new if at most one part in this many of its interval was counted before. Some overlap must pass, because
/// scrapes and reads are never quite regular.
const OVERLAP: i32 = 4;

/// The times that decide which samples count.
#[derive(Debug, Clone, Copy)]
pub struct Moment {
    /// A sample that ended [`Samples::MAX_AGE`] before this is stale.
    pub now: Timestamp,
    /// Since when the pods and hints are as they are, if that is known. A sample must begin later.
    pub steady_since: Option<Timestamp>,
}

/// The sample of each pod, if enough of them describe the present routing.
pub(crate) fn current_samples<'a>(
    routing: &Routing,
    samples: &'a Samples,
    moment: Moment,
    history: &PodHistory,
) -> Result<Vec<Option<&'a Sample>>, Silence> {
    let found = routing.pods.iter().map(|pod| samples.possible(pod.id?));
    let mut found: Vec<Option<&Sample>> = found.collect();
    if !are_enough(routing, &found) {
        return Err(Silence::MissingSamples {
            missing: found.iter().filter(|sample| sample.is_none()).count(),
            pods: found.len(),
        });
    }

    for slot in &mut found {
        slot.take_if(|sample| !is_current(sample, moment.now));
    }
    // Enough samples existed above, so only their age can be the cause now.
    if !are_enough(routing, &found) {
        return Err(Silence::StaleSamples);
    }

    // A young pod may still warm up, and may not have its share of the connections yet.
    for (slot, pod) in found.iter_mut().zip(&routing.pods) {
        let is_young = pod.id.is_some_and(|pod| history.is_young(pod));
        slot.take_if(|sample| is_young || Some(sample.from) < moment.steady_since);
    }
    if !are_enough(routing, &found) {
        return Err(Silence::RecentChange);
    }
    Ok(found)
}

/// Two templates can differ in their CPU for each request, which would look like a difference in demand. So only the revision
/// with most pods counts for each workload, unless no pod with the same hints has it.
pub(crate) fn without_canaries<'a>(
    routing: &Routing,
    found: &[Option<&'a Sample>],
) -> Vec<Option<&'a Sample>> {
    let mut pods: BTreeMap<Revision, usize> = BTreeMap::new();
    for revision in found.iter().flatten().filter_map(|sample| sample.revision) {
        *pods.entry(revision).or_default() += 1;
    }
    let mut by_size: Vec<(Revision, usize)> = pods.into_iter().collect();
    by_size.sort_by_key(|(_, pods)| *pods);
    // The map keeps the last revision of each workload.
    let main = by_size.into_iter().map(|(it, _)| (it.workload(), it));
    let main: BTreeMap<_, Revision> = main.collect();
    let is_main = |sample: &&Sample| sample.revision.is_none_or(|it| main[&it.workload()] == it);

    let mut kept = Vec::with_capacity(found.len());
    for peers in routing.by_peers(found) {
        if peers.iter().flatten().any(is_main) {
            kept.extend(peers.iter().map(|sample| sample.filter(is_main)));
        } else {
            kept.extend(peers);
        }
    }
    kept
}

/// Whether the sample is neither stale nor as far in the future.
pub(crate) fn is_current(sample: &Sample, now: Timestamp) -> bool {
    now.duration_since(sample.to).unsigned_abs() <= Samples::MAX_AGE
}

/// A source may repeat its samples, or average over several windows. One burst must count once.
///
/// Example: the last sample that counted ended at 60 s. A sample from 50 s to 110 s is new, because only a sixth of it
/// was counted. One from 30 s to 90 s is not.
pub(crate) fn is_new(span: &Range<Timestamp>, counted_until: Option<Timestamp>) -> bool {
    let Some(counted_until) = counted_until else {
        return true;
    };
    let from = span.start;
    let to = span.end;

    // After the source's clock is set back, no sample would count until it has caught up.
    let clock_fell_back = to
        .checked_add(Samples::MAX_AGE)
        .is_ok_and(|stale_at| stale_at < counted_until);
    let overlaps = counted_until.duration_since(from) > to.duration_since(from) / OVERLAP;
    clock_fell_back || (to > counted_until && !overlaps)
}

/// Of how many windows only one has a new sample, if each sample covers `length`.
pub fn windows_per_sample(length: Duration, window: Duration) -> u32 {
    let new_part = length.saturating_sub(length / OVERLAP.unsigned_abs());
    let windows = new_part.as_millis().div_ceil(window.as_millis().max(1));
    u32::try_from(windows).unwrap_or(u32::MAX).max(1)
}

/// Whether few samples are missing, and each set of hints has one.
fn are_enough(routing: &Routing, samples: &[Option<&Sample>]) -> bool {
    let missing = samples.iter().filter(|sample| sample.is_none()).count();
    missing * PODS_PER_GAP <= samples.len()
        && routing
            .by_peers(samples)
            .all(|peers| peers.iter().any(Option::is_some))
}
