//! Evaluates every stored version of a namespace's slices against the default ceiling, without zonewise's code.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use k8s_openapi::api::core::v1::{Namespace, Node};
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};
use kube::api::{WatchEvent, WatchParams};
use kube::{Api, ResourceExt as _};
use tokio_util::task::AbortOnDropHandle;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;

use super::loads::Loads;
use super::objects::{SERVICE_NAME, ZONES};
use super::slices::{is_ready, zone_hints};
use super::wait::PAUSE;

/// An endpoint as [`Loads`] takes it.
type Hinted = (Option<usize>, u32);

/// The ready endpoints of a Service, by slice name.
type StoredSlices<'h> = BTreeMap<&'h str, &'h [Hinted]>;

/// Earlier values, oldest first, each with the time when it was replaced.
type Replaced<T> = Vec<(Instant, T)>;

enum StoredChange {
    Capacity([u64; 3]),
    /// The ceiling does not apply from this change until that time.
    Isolation(Instant),
    Slice {
        service: String,
        name: String,
        ready: Vec<Hinted>,
        is_deletion: bool,
    },
}

/// A stored version that left its Service above the ceiling.
#[derive(Debug)]
pub struct ExcessVersion {
    pub service: String,
    /// No webhook sees a deletion.
    pub is_deletion: bool,
    /// The age of the newest siblings, capacity or isolation that allow the version; `None` if none exist.
    pub lag: Option<Duration>,
}

#[derive(Debug, Default)]
pub struct CeilingReport {
    /// The number of evaluated slice versions.
    pub versions: usize,
    pub excesses: Vec<ExcessVersion>,
    /// The longest time that a Service was above the ceiling, after a write, a change of capacity or an isolation.
    pub longest: Duration,
    /// The Services that are still above the ceiling, and since when.
    pub above: BTreeMap<String, Instant>,
}

/// Changes by resourceVersion, which one etcd orders across resources. Slices must have one port and no duplicates.
/// Slices with weights of their own are left out.
#[derive(Clone, Default)]
pub struct SliceHistory(Arc<Mutex<BTreeMap<u64, (Instant, StoredChange)>>>);

impl SliceHistory {
    /// Records watched versions until the handle is dropped. A watch skips versions while it reconnects, so writers
    /// should also [`Self::record`] their results.
    pub fn watch(&self, slices: Api<EndpointSlice>) -> AbortOnDropHandle<()> {
        let history = self.clone();
        AbortOnDropHandle::new(tokio::spawn(async move {
            loop {
                let events = slices.watch(&WatchParams::default(), "0").await;
                let mut events = futures::stream::iter(events).flatten().boxed();
                while let Some(Ok(event)) = events.next().await {
                    match event {
                        WatchEvent::Added(slice) | WatchEvent::Modified(slice) => {
                            history.record(&slice);
                        }
                        WatchEvent::Deleted(slice) => history.record_change(&slice, true),
                        _ => {}
                    }
                }
                tokio::time::sleep(PAUSE).await;
            }
        }))
    }

    pub fn record(&self, slice: &EndpointSlice) {
        self.record_change(slice, false);
    }

    fn record_change(&self, slice: &EndpointSlice, is_deletion: bool) {
        if slice.annotations().contains_key(WEIGHTS) {
            return;
        }
        let hinted = |endpoint: &Endpoint| {
            let bit = |name| {
                1 << ZONES
                    .iter()
                    .position(|zone| *zone == name)
                    .expect("a known zone")
            };
            (
                None,
                zone_hints(endpoint)
                    .into_iter()
                    .map(bit)
                    .fold(0, |all, bit: u32| all | bit),
            )
        };
        let change = StoredChange::Slice {
            service: slice.labels()[SERVICE_NAME].clone(),
            name: slice.name_any(),
            ready: slice
                .endpoints
                .iter()
                .filter(|it| !is_deletion && is_ready(it))
                .map(hinted)
                .collect(),
            is_deletion,
        };
        self.insert(slice.resource_version(), change);
    }

    /// Records the CPUs of the zones from this version of a node on.
    pub fn record_capacity(&self, node: &Node, cpus: [u64; 3]) {
        self.insert(node.resource_version(), StoredChange::Capacity(cpus));
    }

    /// Records an isolation from this version of the Namespace on. It outranks the ceiling.
    pub fn record_isolation(&self, namespace: &Namespace, until: Instant) {
        self.insert(namespace.resource_version(), StoredChange::Isolation(until));
    }

    fn insert(&self, version: Option<String>, change: StoredChange) {
        let version = version
            .and_then(|it| it.parse().ok())
            .expect("a stored object");
        self.changes()
            .entry(version)
            .or_insert((Instant::now(), change));
    }

    fn changes(&self) -> MutexGuard<'_, BTreeMap<u64, (Instant, StoredChange)>> {
        self.0.lock().expect("no thread panicked")
    }

    /// Replays the history, starting with equal zones.
    pub fn evaluate(&self) -> CeilingReport {
        let changes = self.changes();
        let mut report = CeilingReport::default();
        let (mut cpus, mut old_cpus) = ([1; 3], Replaced::new());
        let mut services = BTreeMap::<&str, (StoredSlices, Replaced<StoredSlices>)>::new();
        let (mut isolated_until, mut expired) = (None, None);
        for (time, change) in changes.values() {
            if let Some(until) = isolated_until.take_if(|until| *until <= *time) {
                expired = Some(until);
                for (service, (slices, _)) in &services {
                    report.track(service, fits(slices, cpus), until);
                }
            }
            match change {
                StoredChange::Isolation(until) => isolated_until = Some(*until),
                StoredChange::Capacity(next) => {
                    old_cpus.push((*time, std::mem::replace(&mut cpus, *next)));
                    for (service, (slices, _)) in &services {
                        report.track(service, fits(slices, cpus), *time);
                    }
                }
                StoredChange::Slice {
                    service,
                    name,
                    ready,
                    is_deletion,
                } => {
                    let (slices, old_slices) = services.entry(service).or_default();
                    old_slices.push((*time, slices.clone()));
                    slices.insert(name, ready);
                    let fits_now = isolated_until.is_some() || fits(slices, cpus);
                    report.versions += 1;
                    report.track(service, fits_now, *time);
                    let lag_with = |(cpus_until, cpus): (Instant, [u64; 3])| {
                        let (slices_until, _) = old_slices.iter().rfind(|(_, siblings)| {
                            let mut cached = siblings.clone();
                            cached.insert(name, ready);
                            fits(&cached, cpus)
                        })?;
                        Some(time.duration_since(cpus_until.min(*slices_until)))
                    };
                    let capacities = old_cpus.iter().copied().chain([(*time, cpus)]);
                    let since_isolation = expired.map(|at| time.duration_since(at));
                    report.excesses.extend((!fits_now).then(|| ExcessVersion {
                        service: service.clone(),
                        is_deletion: *is_deletion,
                        lag: capacities.filter_map(lag_with).chain(since_isolation).min(),
                    }));
                }
            }
        }
        report
    }
}

impl CeilingReport {
    fn track(&mut self, service: &str, fits: bool, time: Instant) {
        if !fits {
            self.above.entry(service.to_owned()).or_insert(time);
        } else if let Some(since) = self.above.remove(service) {
            self.longest = self.longest.max(time.duration_since(since));
        }
    }
}

/// kube-proxy ignores all hints if a ready endpoint has none.
fn fits(slices: &StoredSlices, cpus: [u64; 3]) -> bool {
    let ready: Vec<Hinted> = slices.values().flat_map(|ready| *ready).copied().collect();
    ready.is_empty()
        || ready.iter().any(|(_, hints)| *hints == 0)
        || Loads::of(&cpus, &ready).meets(200_000)
}
