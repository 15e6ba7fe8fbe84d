//! Notices that one zone's pods keep losing and regaining readiness, while the others stay ready.
//! Something other than CPU can limit them, such as their workers, so no sample may show that.
//!
//! Example: a zone has two of six pods, and 70 % of the clients. Both pods fail their probes, rest
//! while the other four take the traffic, and fail again.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::ServiceState;
use zonewise_hints::decide::Snapshot;

use crate::sample::pods::{PodHistory, pods, should_be_ready};

/// A pod's losses of readiness count until it has had none for so many windows.
const MEMORY_WINDOWS: usize = 10;

#[derive(Debug, Default)]
pub(crate) struct FlapWatch {
    /// The state of the Service in the last look. It is only compared.
    seen: Weak<ServiceState>,
    /// The pods that are unready, or lately were.
    losses: BTreeMap<PodId, Losses>,
    /// The zone whose pods began to flap while it used only some pods.
    pub zone: Option<Arc<str>>,
}

#[derive(Debug, Default)]
struct Losses {
    count: usize,
    last_in: usize,
    is_unready: bool,
}

impl FlapWatch {
    /// Whether the last look saw this state of the Service.
    pub(crate) fn has_seen(&self, state: &Arc<ServiceState>) -> bool {
        self.seen.as_ptr() == Arc::as_ptr(state)
    }

    /// A pod can fail and recover within a window, so this must see each state of the slices.
    pub(crate) fn look(&mut self, snapshot: &Snapshot<'_>, history: &PodHistory, window: usize) {
        self.seen = snapshot.service().map_or_default(Arc::downgrade);
        let mut earlier = std::mem::take(&mut self.losses);
        // For each zone, how many more of its pods flap than don't.
        let mut majorities: BTreeMap<Option<u16>, i64> = BTreeMap::new();
        for (pod, endpoint) in pods(snapshot) {
            if !should_be_ready(snapshot, endpoint) || !history.has_been_ready(pod) {
                continue;
            }
            let mut losses = earlier.remove(&pod).unwrap_or_default();
            if window - losses.last_in > MEMORY_WINDOWS {
                losses.count = 0;
            }
            if !endpoint.is_ready() && !losses.is_unready {
                losses.count += 1;
                losses.last_in = window;
            }
            losses.is_unready = !endpoint.is_ready();

            let zone = snapshot.zone_of(endpoint).counted();
            *majorities.entry(zone).or_default() += if losses.count > 1 { 1 } else { -1 };
            if losses.count > 0 || losses.is_unready {
                self.losses.insert(pod, losses);
            }
        }

        majorities.retain(|_, majority| *majority > 0);
        let earlier = self.zone.take();
        if let [Some(zone)] = Vec::from_iter(majorities.into_keys())[..] {
            let zone = &snapshot.capacity().capacity.zones[usize::from(zone)].name;
            if earlier.as_ref() == Some(zone) || uses_some_pods(snapshot, NameHash::of(zone)) {
                self.zone = Some(zone.clone());
            }
        }
    }
}

/// Whether the hints keep the clients of the `zone` from a ready pod.
fn uses_some_pods(snapshot: &Snapshot<'_>, zone: NameHash) -> bool {
    pods(snapshot).into_iter().any(|(_, endpoint)| {
        let hints = endpoint.hints.zones();
        endpoint.is_ready() && !hints.is_empty() && !hints.contains(&zone)
    })
}
