//! What the load loop, or one sample, tells the reports about each Service.

use std::collections::HashSet;
use std::sync::Arc;

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::usage::threads::PinnedPods;
use zonewise_hints::cluster::usage::utilization::Utilization;

use crate::sample::measurement::Measurement;
use crate::state::full_pod::FullPod;
use crate::state::hold::Hold;
use crate::state::net_reading::NetReading;

/// What a report knows about the load of a Service.
#[derive(Debug, Clone, PartialEq)]
pub struct ServiceLoad {
    /// What the newest samples say.
    pub measurement: Measurement,
    /// Why weights that follow the load stay as they are.
    pub hold: Option<Hold>,
    /// Whether the samples were read once. Otherwise they are the newest window of the leader.
    pub is_one_sample: bool,
}

impl ServiceLoad {
    /// The zone whose load fell far below that of the others.
    pub fn failing_zone(&self) -> Option<&Arc<str>> {
        match &self.hold {
            Some(Hold::ZoneCollapsed { zone, .. }) => Some(zone),
            _ => None,
        }
    }
}

/// What is known about the CPU of one Service. The default knows nothing.
#[derive(Debug, Default)]
pub struct ServiceCpu {
    pub pods: Option<Utilization>,
    pub full_pod: Option<FullPod>,
    pub pinned_pods: Option<PinnedPods>,
    /// The zone whose pods keep losing and regaining readiness.
    pub flapping_zone: Option<Arc<str>>,
    pub net: Arc<NetReading>,
}

/// The newest [`Utilization`] of each Service, by `namespace/name`. Whoever measures the load keeps it up to date. It
/// informs reports and advice, and changes no decision.
#[derive(Debug, Default)]
pub struct Utilizations {
    pods: ByService<Utilization>,
    full_pods: ByService<FullPod>,
    pinned_pods: ByService<PinnedPods>,
    flapping_zones: ByService<Arc<str>>,
    nets: ByService<Arc<NetReading>>,
}

type ByService<T> = papaya::HashMap<NameHash, T, foldhash::fast::RandomState>;

impl Utilizations {
    /// `None` if the Service is not measured, or the capacity of its pods is unknown.
    pub fn get(&self, service: &str) -> Option<Utilization> {
        self.pods.pin().get(&NameHash::of(service)).copied()
    }

    pub fn of_service(&self, service: &str) -> ServiceCpu {
        let name = NameHash::of(service);
        ServiceCpu {
            pods: self.get(service),
            full_pod: self.full_pods.pin().get(&name).cloned(),
            pinned_pods: self.pinned_pods.pin().get(&name).cloned(),
            flapping_zone: self.flapping_zones.pin().get(&name).cloned(),
            net: self.net_reading(service),
        }
    }

    /// Replaces or forgets what is known about a Service.
    pub fn set(&self, service: &str, utilization: Option<Utilization>) {
        replace(&self.pods, service, utilization);
    }

    pub(crate) fn set_full_pod(&self, service: &str, pod: Option<FullPod>) {
        replace(&self.full_pods, service, pod);
    }

    pub(crate) fn set_pinned_pods(&self, service: &str, pods: Option<PinnedPods>) {
        replace(&self.pinned_pods, service, pods);
    }

    pub fn set_flapping_zone(&self, service: &str, zone: Option<Arc<str>>) {
        replace(&self.flapping_zones, service, zone);
    }

    /// Empty unless the Service is measured.
    pub fn net_reading(&self, service: &str) -> Arc<NetReading> {
        let all = self.nets.pin();
        all.get(&NameHash::of(service)).cloned().unwrap_or_default()
    }

    pub fn set_net_reading(&self, service: &str, reading: Option<Arc<NetReading>>) {
        replace(&self.nets, service, reading);
    }

    /// Forgets all other Services.
    pub fn keep_only<'a>(&self, services: impl Iterator<Item = &'a str>) {
        let kept: HashSet<NameHash> = services.map(NameHash::of).collect();
        retain(&self.pods, &kept);
        retain(&self.full_pods, &kept);
        retain(&self.pinned_pods, &kept);
        retain(&self.flapping_zones, &kept);
        retain(&self.nets, &kept);
    }
}

fn retain<T>(all: &ByService<T>, kept: &HashSet<NameHash>) {
    all.pin().retain(|service, _| kept.contains(service));
}

fn replace<T>(all: &ByService<T>, service: &str, value: Option<T>) {
    let all = all.pin();
    match value {
        Some(value) => all.insert(NameHash::of(service), value),
        None => all.remove(&NameHash::of(service)),
    };
}
