//! Each pod's share of every size that the need counts. The need keeps only the mean of the highest.

use std::collections::BTreeMap;

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::pod_resources::Usage;

use super::fullness::NEARLY_BUSY;
use super::need::{SizedPods, settled};
use crate::sample::namespace::CachedService;
use crate::state::net_reading::Scale;

/// What one pod uses of each [`Scale`]. The share of a scale that does not apply is 0.
pub(crate) struct PodShares {
    capacity: f64,
    one_core: f64,
    target: f64,
}

impl PodShares {
    /// Those of the settled `pods`. Empty unless the Service is under the safety net.
    pub(crate) fn all(service: &CachedService<'_>, pods: &SizedPods<'_>) -> BTreeMap<PodId, Self> {
        let mut all = BTreeMap::new();
        if service.net.is_none() {
            return all;
        }
        for cpu in settled(pods.pods) {
            let mut shares = Self {
                capacity: pods.telling(cpu).map(Usage::fullness).fold(0.0, f64::max),
                one_core: pods.share_of_thread(cpu),
                target: 0.0,
            };
            if let Some(target) = service.snapshot.cpu_target() {
                shares.target = pods.size.share_for_target(cpu) / target;
            }
            all.insert(PodId::of(&cpu.sample.pod), shares);
        }
        all
    }

    /// The share of each scale beyond which a pod of the Service needs help.
    pub(crate) fn targets(service: &CachedService<'_>) -> [(Scale, f64); 3] {
        let target = if service.has_cpu_target() {
            NEARLY_BUSY
        } else {
            service.target_share()
        };
        [
            (Scale::Capacity, target),
            (Scale::OneCore, target),
            (Scale::Target, 1.0),
        ]
    }

    pub(crate) fn of(&self, scale: Scale) -> f64 {
        match scale {
            Scale::Capacity => self.capacity,
            Scale::OneCore => self.one_core,
            Scale::Target => self.target,
        }
    }
}
