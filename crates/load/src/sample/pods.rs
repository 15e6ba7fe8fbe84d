//! Follows the pods of one Service in its slices: which are young, which have lost readiness, and since when the samples
//! describe the present pods and hints.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher as _;
use std::num::NonZeroU64;
use std::sync::{Arc, Weak};

use jiff::{SignedDuration, Timestamp};
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::EndpointRecord;
use zonewise_hints::cluster::store::ServiceState;
use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_hints::cluster::usage::samples::Sample;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::snapshot::EndpointZone;

/// For so many windows after it is first ready, a pod is *young*: it may use CPU to fill caches and compile code.
const YOUNG_WINDOWS: f64 = 1.5;

/// If at most one pod in this many comes, goes or gets other hints, the load of the others barely changes.
const PODS_PER_CHANGE: usize = 20;

/// Full pods fail their probes together. Among many pods, a few fail for reasons of their own, so at least one in this many
/// must fail.
const PODS_PER_LOSS: usize = 4;

/// The pods that have been ready, for as long as the slices list them.
#[derive(Debug, Default)]
pub struct PodHistory {
    /// Sorted. `None` before the first look.
    known: Option<Box<[(PodId, State)]>>,
    /// The state of the Service in the last look. It is only compared.
    seen: Weak<ServiceState>,
    /// The zones that had a ready pod in the last look.
    zones: Box<[EndpointZone]>,
    young: BTreeMap<PodId, Youth>,
    /// The pods that lost readiness within the last window without terminating, and when.
    lost: BTreeMap<PodId, Timestamp>,
    /// Whether a listed pod has never been ready.
    pub has_starting_pods: bool,
    /// A sample that began earlier describes other pods or hints.
    pub steady_since: Option<Timestamp>,
}

#[derive(Debug)]
struct Youth {
    /// When the pod was first seen ready.
    since: Timestamp,
    /// Whether only other zones had ready pods until then.
    is_first_in_zone: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    /// With a hash of the pod's hints. A collision would hide a change for the life of the process.
    Ready(NonZeroU64),
    NotReady,
}

impl State {
    fn of(endpoint: &EndpointRecord) -> Self {
        if !endpoint.is_ready() {
            return Self::NotReady;
        }
        Self::ready(endpoint.hints.zones())
    }

    fn ready(hints: &[NameHash]) -> Self {
        let hash = foldhash::quality::FixedState::default().hash_one(hints);
        Self::Ready(NonZeroU64::new(hash).unwrap_or(NonZeroU64::MIN))
    }
}

impl PodHistory {
    /// Compares the slices with the last look. `window` is the length of a window. `replanned_at` is when new weights were
    /// stored, if that has happened since.
    pub(crate) fn look(
        &mut self,
        snapshot: &Snapshot<'_>,
        now: Timestamp,
        window: SignedDuration,
        replanned_at: Option<Timestamp>,
    ) {
        self.lost.retain(|_, at| now.duration_since(*at) < window);

        let listed = pods(snapshot);

        // A new leader can't know how old the pods are, and takes them for old. But those of a
        // Service that is starting have often just been created.
        let is_first_look = self.known.is_none();
        let are_old = is_first_look && !snapshot.tuning().is_start;
        let before = self.known.take().unwrap_or_default();
        let mut known = Vec::with_capacity(listed.len());
        let mut unchanged = 0;
        self.has_starting_pods = false;
        let mut zones = BTreeSet::new();
        for (pod, endpoint) in listed {
            let zone = snapshot.zone_of(endpoint);
            if endpoint.is_ready() {
                zones.insert(zone);
            }
            let state = State::of(endpoint);
            let index = before.binary_search_by_key(&pod, |(id, _)| *id);
            match (index.map(|index| before[index].1), state) {
                (Err(_), State::NotReady) => {
                    self.has_starting_pods = true;
                    continue;
                }
                (Err(_), State::Ready(_)) if !are_old => {
                    let youth = Youth {
                        since: now,
                        is_first_in_zone: !self.zones.is_empty() && !self.zones.contains(&zone),
                    };
                    self.young.insert(pod, youth);
                }
                (Ok(State::Ready(_)), State::NotReady) if !endpoint.terminating => {
                    self.lost.insert(pod, now);
                }
                (Ok(old @ State::Ready(_)), new) if old == new => unchanged += 1,
                _ => {}
            }
            known.push((pod, state));
        }

        let pods = count_ready(&before).max(count_ready(&known));
        let changed = pods - unchanged;
        if changed > 0 && replanned_at.is_some() {
            self.steady_since = self.steady_since.max(replanned_at);
        } else if !is_small_change(changed, pods) && !is_first_look {
            self.steady_since = Some(now);
        }
        self.known = Some(known.into());
        self.zones = Vec::from_iter(zones).as_slice().into();
        self.seen = snapshot.service().map_or_default(Arc::downgrade);
    }

    /// Samples arrive late, so a pod stays young for as long as its sample began while it was.
    pub(crate) fn age(
        &mut self,
        window: SignedDuration,
        sample_start: impl Fn(PodId) -> Timestamp,
    ) {
        let youth = window.mul_f64(YOUNG_WINDOWS);
        self.young
            .retain(|pod, it| sample_start(*pod).duration_since(it.since) < youth);
    }

    /// Whether the last look saw this state of the Service.
    pub(crate) fn has_seen(&self, state: &Arc<ServiceState>) -> bool {
        self.seen.as_ptr() == Arc::as_ptr(state)
    }

    pub(crate) fn has_been_ready(&self, pod: PodId) -> bool {
        let known = self.known.as_deref().unwrap_or_default();
        known.binary_search_by_key(&pod, |(id, _)| *id).is_ok()
    }

    pub(crate) fn is_young(&self, pod: PodId) -> bool {
        self.young.contains_key(&pod)
    }

    /// Whether the pod is young, and came into a zone without ready pods.
    pub(crate) fn is_first_in_zone(&self, pod: PodId) -> bool {
        self.young.get(&pod).is_some_and(|it| it.is_first_in_zone)
    }

    pub(crate) fn has_young_pods(&self) -> bool {
        !self.young.is_empty()
    }

    pub(crate) fn has_lost_pods(&self) -> bool {
        !self.lost.is_empty()
    }

    /// Whether the pod has just lost readiness, and was still ready when `sample` began.
    pub(crate) fn was_lost_after(&self, pod: PodId, sample: &Sample) -> bool {
        self.lost.get(&pod).is_some_and(|at| sample.from < *at)
    }

    /// A zone in which several pods have just lost readiness, although their nodes work.
    pub(crate) fn zone_with_losses(&self, snapshot: &Snapshot<'_>) -> Option<EndpointZone> {
        if self.lost.len() < 2 {
            return None;
        }
        let mut by_zone = Vec::new();
        for (pod, endpoint) in pods(snapshot) {
            let is_lost = self.lost.contains_key(&pod);
            if should_be_ready(snapshot, endpoint) {
                by_zone.push((snapshot.zone_of(endpoint), is_lost));
            }
        }
        by_zone.sort_unstable();

        let mut zones = by_zone.chunk_by(|(one, ..), (other, ..)| one == other);
        let pods = zones.find(|pods| {
            let lost = pods.iter().filter(|(.., is_lost)| *is_lost).count();
            lost >= 2 && lost * PODS_PER_LOSS >= pods.len()
        })?;
        Some(pods[0].0)
    }
}

/// Whether the load of so many `pods` barely changes if some of them have `changed`.
pub fn is_small_change(changed: usize, pods: usize) -> bool {
    changed * PODS_PER_CHANGE <= pods
}

fn count_ready(pods: &[(PodId, State)]) -> usize {
    let ready = pods.iter().filter(|(_, state)| *state != State::NotReady);
    ready.count()
}

/// The pods that have a port, ready or not, sorted. A pod has an endpoint for each address type,
/// and the first stands for it.
pub fn pods<'a>(snapshot: &'a Snapshot<'_>) -> Vec<(PodId, &'a EndpointRecord)> {
    let state = snapshot.service().into_iter();
    let endpoints = state.flat_map(|state| routed_endpoints(state));
    let mut pods: Vec<_> = endpoints.filter_map(|it| Some((it.pod?, it))).collect();
    pods.sort_by_key(|(pod, _)| *pod);
    pods.dedup_by_key(|(pod, _)| *pod);
    pods
}

/// Whether neither its end nor its node would explain that a pod is unready.
pub(crate) fn should_be_ready(snapshot: &Snapshot<'_>, endpoint: &EndpointRecord) -> bool {
    !endpoint.terminating && !endpoint.node.is_some_and(|it| snapshot.is_node_down(it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pods_with_different_hints_have_different_states() {
        let zones = (0..5_000).map(|number| NameHash::of(&format!("zone-{number}")));
        let states: BTreeSet<State> = zones.map(|zone| State::ready(&[zone])).collect();
        assert_eq!(states.len(), 5_000);
    }
}
