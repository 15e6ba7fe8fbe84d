//! The newest measurements, for the status API and the metrics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jiff::Timestamp;
use tokio::sync::Notify;
use zonewise_client::samples::source::{Cause, SourceError};
use zonewise_client::status_api::timeline::TimelineReport;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::utilization::Pressure;
use zonewise_load::{
    FailingZone, FullPod, Health, Hold, MARGIN, NetInstallation, PodReadings, ReplicaFacts,
    RescueChange, Rescues, SampleProblem, ServiceLoad, Sighting, SlowSamples, SpreadWait,
    Utilizations, ZoneLoad,
};
use zonewise_report::ServiceCores;

use super::timeline::{LoopChange, Reading, Recent, Timeline};

#[derive(Debug, Default)]
pub(crate) struct LoadStore {
    loads: Mutex<Loads>,
    /// The newest reading of each Service, which can be newer than its last window.
    pub cpu: Utilizations,
    /// Wakes the status indexer. Changes of scopes, failing slices and bytes use it too.
    pub changed: Notify,
}

#[derive(Debug, Default)]
pub(super) struct Loads {
    /// `None` if no loop runs.
    pub window: Option<Duration>,
    /// How many Services the leader measures. Followers count them too.
    pub wanted: usize,
    pub services: BTreeMap<Arc<str>, Box<Entry>>,
    pub timelines: BTreeMap<Arc<str>, Box<Timeline>>,
    /// The newest reading of each pod, by Service.
    pods: BTreeMap<Arc<str>, Arc<PodReadings>>,
    /// By namespace. Unlike the loads, they cover all Services.
    pub cores: BTreeMap<Arc<str>, ServiceCores>,
    /// How many helps this process has stored, in all its terms.
    pub helps: u64,
    /// How many rescues have begun while this process led.
    pub rescues_started: u64,
    /// They outlast a term.
    rescues: Rescues,
    /// The Services whose hints the leader can't change.
    failing_repairs: BTreeSet<Arc<str>>,
    /// Whether the webhook configuration is known to be missing.
    lacks_webhook: bool,
    /// Whether the leader's probes of the webhook go unanswered.
    is_unreachable: bool,
    /// Each namespace that was read.
    pub namespaces: BTreeMap<Arc<str>, SourceReport>,
    /// Why the cluster has no source of load, if no Service asks for one.
    pub unavailable: Option<SourceError>,
    pub failing_zones: Vec<FailingZone>,
    /// Whether the source has ever answered this process.
    pub has_answered: bool,
    /// The Services whose rows show an older load.
    outdated: BTreeSet<Arc<str>>,
    /// Those of them whose advice assumes another share of the pods' CPU capacity.
    outdated_advice: BTreeSet<Arc<str>>,
}

/// How the source worked for a namespace in the last window.
#[derive(Debug)]
pub(super) struct SourceReport {
    pub problem: Option<Box<SourceError>>,
    /// Why the requests and limits of some pods are unknown.
    pub capacity_problem: Option<Box<SourceError>>,
    pub sample_length: Option<Duration>,
}

/// The last window of a Service.
#[derive(Debug, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Entry {
    pub load: ServiceLoad,
    /// Whether the weights are learned. `None` unless they follow the load.
    pub is_learned: Option<bool>,
    /// Whether the window shows an overload that lasts.
    pub is_lasting: bool,
    pub has_headroom: bool,
    /// The share of its CPU capacity that the busiest pod uses.
    pub busiest_share: Option<f64>,
    /// The mean share, as of the last time that it moved far enough to change the advice.
    pub mean_share: Option<f64>,
    pub lacks_capacity: bool,
    /// Why some pods of its namespace could not be read.
    pub pods_problem: Option<Cause>,
    /// Whether the samples of its pods are missing or stale.
    pub lacks_samples: bool,
    /// Whether the source has a problem in its namespace. Otherwise, pods without samples are new.
    pub is_source_at_fault: bool,
    pub slow_samples: Option<SlowSamples>,
    pub lasting_pressure: Option<Pressure>,
    pub full_pod: Option<Box<FullPod>>,
    /// Whether the capacity of the full or busiest pod is only the guess of one thread.
    pub assumes_one_thread: bool,
    /// Why the spread stays, if the owner should hear of that.
    pub long_wait: Option<Box<SpreadWait>>,
}

impl Entry {
    /// Why weights that follow the load stay.
    pub(super) fn hold_reason(&self) -> Option<&Hold> {
        self.load.hold.as_ref()
    }

    fn sample_problem(&self) -> Option<SampleProblem> {
        if self.lacks_samples && self.is_source_at_fault {
            return Some(SampleProblem::NoMetrics);
        }
        if self.busiest_share.is_some() {
            return None;
        }
        match self.pods_problem? {
            Cause::Forbidden => Some(SampleProblem::NoPermission),
            _ => Some(SampleProblem::UnreadPods),
        }
    }

    /// Keeps the `known` shares of the demand until one of them has moved by [`MARGIN`], relative to its size.
    ///
    /// Shares differ a little in every window, and each change makes the indexer plan the Service's advice again. Only
    /// reports read these shares; the loop has its own.
    fn keep_close_shares(&mut self, known: &Self) {
        let (Ok(new), Ok(old)) = (&mut self.load.measurement, &known.load.measurement) else {
            return;
        };
        // A share below 10% gets the margin of 10%. Otherwise the noise of an almost idle zone would always count.
        let is_close = |(new, old): (&ZoneLoad, &ZoneLoad)| {
            new.name == old.name && (new.share - old.share).abs() <= MARGIN * old.share.max(0.1)
        };
        // Shares that revealed no demand were never reported, so they are not worth keeping.
        if old.reveals_demand
            && new.zones.len() == old.zones.len()
            && new.zones.iter().zip(&old.zones).all(is_close)
        {
            for (new, old) in new.zones.iter_mut().zip(&old.zones) {
                new.share = old.share;
            }
        }
    }
}

impl LoadStore {
    /// The load of the Service `namespace/name`, if something measures it.
    pub(crate) fn get(&self, service: &str) -> Option<ServiceLoad> {
        Some(self.lock().services.get(service)?.load.clone())
    }

    pub(crate) fn overload_lasts(&self, service: &str) -> bool {
        let loads = self.lock();
        loads
            .services
            .get(service)
            .is_some_and(|entry| entry.is_lasting)
    }

    /// Empty unless the pods of the Service have samples.
    pub(crate) fn pods(&self, service: &str) -> Arc<PodReadings> {
        self.lock().pods.get(service).cloned().unwrap_or_default()
    }

    /// Call this after each change of `cpu`. If all pods get busier alike, or between two windows,
    /// the entry of the Service stays the same, and only these readings show that its rows are old.
    pub(crate) fn set_pods(&self, service: &Arc<str>, readings: PodReadings) {
        if *self.pods(service) == readings {
            return;
        }
        if readings.is_empty() {
            self.lock().pods.remove(service);
        } else {
            self.lock().pods.insert(service.clone(), Arc::new(readings));
        }
        self.mark_outdated(service);
    }

    /// The CPU that stands for the traffic of a Service.
    pub(crate) fn cores(&self, service: &str) -> Option<f64> {
        self.lock()
            .cores
            .get(split(service).0)?
            .get(service)
            .copied()
    }

    /// Replaces the cores of the Services of a `namespace`, and has the rows updated that differ.
    pub(crate) fn set_cores(&self, namespace: &str, new: ServiceCores) {
        let loads = &mut *self.lock();
        let old = loads.cores.remove(namespace).unwrap_or_default();
        let names = old.keys().chain(new.keys());
        let changed = names.filter(|name| old.get(*name) != new.get(*name));
        loads.outdated.extend(changed.cloned());
        loads.cores.insert(namespace.into(), new);
        if !loads.outdated.is_empty() {
            self.changed.notify_one();
        }
    }

    /// Forgets the cores of the namespaces that have none of these `services`.
    pub(crate) fn retain_cores(&self, services: &[Arc<str>]) {
        let kept: BTreeSet<&str> = services.iter().map(|name| split(name).0).collect();
        let loads = &mut *self.lock();
        for (_, gone) in loads
            .cores
            .extract_if(.., |name, _| !kept.contains(&**name))
        {
            loads.outdated.extend(gone.into_keys());
            self.changed.notify_one();
        }
    }

    /// Adds to the timeline of a Service. Without a source of load, there are no timelines.
    pub(super) fn add_reading(&self, service: &Arc<str>, reading: Reading) {
        let mut loads = self.lock();
        if loads.unavailable.is_some() {
            return;
        }
        let is_needed = loads.rescues.is_needed(service);
        let rescue = loads.rescues.start_of(service).cloned();
        let start = || {
            let mut timeline = Box::new(Timeline::new(&reading));
            // A rescue can begin before this leader's first reading.
            if let Some(rescue) = &rescue {
                timeline.add_rescue(rescue.clone());
            }
            timeline
        };
        let timeline = loads.timelines.entry(service.clone()).or_insert_with(start);
        if timeline.uid != reading.uid {
            *timeline = start();
        }
        if is_needed {
            timeline.note_need(reading.time);
        }
        timeline.add_reading(reading);
    }

    /// Returns the start or the end of a rescue, if the slices show one.
    pub(crate) fn observe_rescue(
        &self,
        service: &Arc<str>,
        seen: Sighting,
    ) -> Option<RescueChange> {
        let mut loads = self.lock();
        let window = loads.window.unwrap_or(Duration::from_mins(1));
        let change = loads.rescues.observe(service, seen, window)?;
        drop(loads);
        self.mark_outdated(service);
        Some(change)
    }

    /// When a rescue can start or end without a change of the slices: with the next measurement if
    /// the Service `has_help`, and else after its quiet windows.
    pub(crate) fn next_sighting(
        &self,
        service: &str,
        has_help: bool,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let loads = self.lock();
        let window = loads.window?;
        if has_help {
            return now.checked_add(window).ok();
        }
        loads.rescues.end(service, window)
    }

    /// Counts a rescue, and adds it to the timeline.
    pub(crate) fn add_rescue(&self, service: &str, change: RescueChange) {
        let mut loads = self.lock();
        if change.is_start {
            loads.rescues_started += 1;
        }
        if let Some(timeline) = loads.timelines.get_mut(service) {
            timeline.add_rescue(change);
            self.changed.notify_one();
        }
    }

    /// What the state of the safety net needs beyond the load.
    pub(crate) fn facts(&self, service: &str) -> ReplicaFacts {
        let loads = self.lock();
        let mut sample_problem = loads
            .services
            .get(service)
            .and_then(|entry| entry.sample_problem());
        if loads.unavailable.is_some() {
            sample_problem = Some(SampleProblem::NoMetrics);
        }
        let health = if loads.lacks_webhook {
            Health::NoWebhook
        } else if loads.failing_repairs.contains(service) {
            Health::RepairsFail
        } else if loads.is_unreachable {
            Health::WebhookUnreachable
        } else if loads.window.is_some() {
            Health::Running
        } else {
            // Without a loop, the samples come from files.
            Health::Assumed
        };
        ReplicaFacts {
            installation: NetInstallation { mode: None, health },
            sample_problem,
            borrowing_since: loads.rescues.start_of(service).map(|it| it.time),
        }
    }

    pub(crate) fn set_failing_repair(&self, service: &Arc<str>, fails: bool) {
        let has_changed = if fails {
            self.lock().failing_repairs.insert(service.clone())
        } else {
            self.lock().failing_repairs.remove(service)
        };
        if has_changed {
            self.mark_outdated(service);
        }
    }

    /// Returns whether that is news.
    pub(crate) fn set_lacks_webhook(&self, lacks_webhook: bool) -> bool {
        std::mem::replace(&mut self.lock().lacks_webhook, lacks_webhook) != lacks_webhook
    }

    /// Returns whether that is news.
    pub(super) fn set_unreachable(&self, is_unreachable: bool) -> bool {
        std::mem::replace(&mut self.lock().is_unreachable, is_unreachable) != is_unreachable
    }

    pub(crate) fn mark_all_outdated(&self, cluster: &Cluster) {
        for service in cluster.service_names() {
            self.mark_outdated(&service);
        }
    }

    /// Has the rows of a Service updated.
    pub(crate) fn mark_outdated(&self, service: &Arc<str>) {
        self.lock().outdated.insert(service.clone());
        self.changed.notify_one();
    }

    /// Records a change that a slice has stored.
    pub(crate) fn add_change(&self, service: &str, change: LoopChange) {
        let mut loads = self.lock();
        if change.is_help() {
            loads.helps += 1;
        }
        if let Some(timeline) = loads.timelines.get_mut(service) {
            timeline.add_change(change);
            // The page reads a timeline again only after the index has changed.
            self.changed.notify_one();
        }
    }

    pub(crate) fn timeline(&self, service: &str) -> Option<TimelineReport> {
        Some(self.lock().timelines.get(service)?.report())
    }

    /// The Services that needed help in the last day, and when. `None` if this replica has no timelines, and so can't know.
    pub(crate) fn needed_help(&self) -> Option<BTreeMap<Arc<str>, Timestamp>> {
        let loads = self.lock();
        if loads.timelines.is_empty() {
            return None;
        }
        let now = Timestamp::now();
        let mut needs = BTreeMap::new();
        for (service, timeline) in &loads.timelines {
            if let Some(time) = timeline.last_need(now) {
                needs.insert(service.clone(), time);
            }
        }
        Some(needs)
    }

    pub(crate) fn recent(&self, service: &str) -> Option<Recent> {
        Some(self.lock().timelines.get(service)?.recent())
    }

    /// The problem of the source that leaves this Service without samples.
    pub(crate) fn problem_of(&self, service: &str) -> Option<SourceError> {
        let loads = self.lock();
        if !loads.services.get(service)?.lacks_samples {
            return None;
        }
        let report = loads.namespaces.get(split(service).0)?;
        report.problem.as_deref().cloned()
    }

    /// Sets the load of a Service that no loop follows.
    pub(crate) fn set(&self, service: &Arc<str>, load: ServiceLoad) {
        let entry = Entry {
            load,
            is_learned: None,
            is_lasting: false,
            has_headroom: false,
            busiest_share: None,
            mean_share: self.cpu.get(service).map(|it| it.mean),
            lacks_capacity: false,
            pods_problem: None,
            lacks_samples: false,
            is_source_at_fault: false,
            slow_samples: None,
            lasting_pressure: None,
            full_pod: None,
            assumes_one_thread: false,
            long_wait: None,
        };
        self.set_entry(service, entry);
    }

    /// Replaces the last window of a Service, and has its rows updated.
    pub(super) fn set_entry(&self, service: &Arc<str>, mut entry: Entry) {
        let mut loads = self.lock();
        let known_mean = loads
            .services
            .get(service)
            .and_then(|known| known.mean_share);
        match (known_mean, entry.mean_share) {
            (None, None) => {}
            (Some(old), Some(new)) if (new - old).abs() <= MARGIN => entry.mean_share = known_mean,
            _ => {
                loads.outdated_advice.insert(service.clone());
            }
        }

        if let Some(known) = loads.services.get_mut(service) {
            entry.keep_close_shares(known);
            // An equal entry would only make the indexer build the same rows again.
            if **known == entry {
                return;
            }
            **known = entry;
        } else {
            loads.services.insert(service.clone(), Box::new(entry));
        }

        loads.outdated.insert(service.clone());
        self.changed.notify_one();
    }

    /// Forgets the other Services, and the problems of namespaces that have none left. This has
    /// their rows built again, so `cpu` must have forgotten them before.
    pub(crate) fn retain(&self, keep: impl Fn(&str) -> bool) {
        let loads = &mut *self.lock();
        let gone = loads.services.extract_if(.., |name, _| !keep(name));
        loads.outdated.extend(gone.map(|(name, _)| name));
        loads.outdated_advice.retain(|name| keep(name));
        loads.pods.retain(|name, _| keep(name));

        let left: BTreeSet<&str> = loads.services.keys().map(|name| split(name).0).collect();
        loads.namespaces.retain(|name, _| left.contains(&**name));
        if !loads.outdated.is_empty() {
            self.changed.notify_one();
        }
    }

    /// Ends the timelines of the Services that are no longer measured. Whoever stops zonewise in an
    /// incident still asks what happened, so one that shows help stays for its day.
    pub(super) fn end_timelines(&self, is_measured: impl Fn(&str) -> bool, cluster: &Cluster) {
        let now = Timestamp::now();
        self.lock().timelines.retain(|name, timeline| {
            if is_measured(name) {
                return true;
            }
            timeline.forget_present();
            let uid = cluster
                .service(name)
                .map(|it| NameHash::of_present(it.uid.as_deref()));
            timeline.last_need(now).is_some() && uid == Some(timeline.uid)
        });
    }

    /// Takes a Service whose load changed since it was last taken.
    pub(crate) fn take_outdated(&self) -> Option<Arc<str>> {
        self.lock().outdated.pop_first()
    }

    /// Whether the pods' spare CPU has changed enough for other advice since the last call.
    pub(crate) fn take_outdated_advice(&self, service: &str) -> bool {
        self.lock().outdated_advice.remove(service)
    }

    pub(super) fn begin_window(&self, window: Duration, wanted: usize) {
        let mut loads = self.lock();
        loads.window = Some(window);
        loads.wanted = wanted;
    }

    /// Forgets the results of a leader's term.
    pub(super) fn clear(&self) {
        self.cpu.keep_only(std::iter::empty());
        self.retain(|_| false);
        self.retain_cores(&[]);
        let mut loads = self.lock();
        loads.timelines.clear();
        loads.unavailable = None;
        loads.failing_zones = Vec::new();
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Loads> {
        self.loads.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Loads {
    pub(super) fn problems(&self) -> impl Iterator<Item = &SourceError> {
        let reports = self.namespaces.values();
        reports.filter_map(|report| report.problem.as_deref())
    }

    /// The most severe problem of the source.
    pub(super) fn problem(&self) -> Option<SourceError> {
        self.problems().min_by_key(|problem| problem.cause).cloned()
    }

    /// The Services whose pods' capacity is known, with the share that the busiest pod uses. The fullest come first.
    pub(super) fn by_utilization(&self) -> Vec<(&Arc<str>, f64)> {
        let services = self.services.iter();
        let known = services.filter_map(|(name, entry)| Some((name, entry.busiest_share?)));
        let mut all: Vec<_> = known.collect();
        all.sort_by(|(_, one), (_, other)| other.total_cmp(one));
        all
    }

    /// The lasting overloads, the worst first.
    pub(super) fn overloaded(&self) -> Vec<(&Arc<str>, f64)> {
        let mut all = Vec::new();
        for (name, entry) in &self.services {
            if entry.is_lasting
                && let Ok(fit) = &entry.load.measurement
            {
                all.push((name, fit.worst_overload));
            }
        }
        all.sort_by(|(_, one), (_, other)| other.total_cmp(one));
        all
    }
}
