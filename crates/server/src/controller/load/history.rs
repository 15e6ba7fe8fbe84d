//! What the leader remembers about the Services of one namespace. The rules are in each Service's [`Tracker`]; this
//! file adds what has been reported. It reads no clock and makes no API calls.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use zonewise_client::samples::source::{Cause, SourceError};
use zonewise_hints::cluster::facts::data_plane::Platform;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::cluster::usage::threads::PinnedPods;
use zonewise_hints::cluster::usage::utilization::Pressure;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::decide::policy::{Cover, PlanParams, Policy};
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::settings::{Mode, Settings};
use zonewise_hints::words;
use zonewise_load::{
    Change, ChangeCause, Driven, Driver, Due, FullPod, Glance, Hold, NamespaceLoad, Observation,
    OverloadLimit, ServiceLoad, Silence, SlowSamples, SpreadWait, Stance, TOLERANCE, Tracker,
    ZoneWatch, assumes_one_thread, has_headroom,
};

use super::gaps::Gaps;
use super::proposals::{Proposal, ProposalEvent};
use super::store::{Entry, LoadStore};
use super::timeline::{LoopChange, Reading};

#[derive(Debug, Default)]
pub(super) struct NamespaceHistory {
    /// Sorted by name. A map would take twice the memory.
    services: Vec<ServiceHistory>,
    driver: Driver,
}

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct ServiceHistory {
    name: Arc<str>,
    /// A Service that is created again starts without history.
    uid: Option<NameHash>,
    /// Endpoints that are not pods never have samples, which is no fault of the source.
    has_pods: bool,
    tracker: Tracker,
    gaps: Gaps,
    /// The length of the present pause in windows, and its end.
    pause: Option<(usize, Timestamp)>,
    /// The name of the present hold or pause, once it has an Event.
    announced: Option<&'static str>,
    /// Whether the mode allowed writes in the last window.
    is_active: bool,
    /// Whether pods had been busy for long in the last window.
    was_busy: bool,
    /// The name of the full pod in the last window.
    full_pod: Option<Arc<str>>,
    /// The pods that spoke against the statement of several threads in the last window.
    pinned_pods: Option<PinnedPods>,
    has_named_weak_pod: bool,
    has_asked_for_metrics: bool,
}

/// One read of the source, in one namespace.
pub(super) struct NamespaceRead<'a> {
    pub cluster: &'a Cluster,
    pub settings: &'a Settings,
    pub samples: &'a Samples,
    pub zones: &'a ZoneWatch,
    pub platform: Platform,
    /// Gets the readings for the timelines.
    pub loads: &'a LoadStore,
    pub now: Timestamp,
    pub window: Duration,
}

/// One window of one Service.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct ServiceWindow {
    pub service: Arc<str>,
    pub entry: Entry,
    pub proposal: Option<Proposal>,
    /// Whether the hold or pause needs an Event.
    pub announces_hold: bool,
    /// Whether pods have just been busy for long enough to need one, or another pod stays full.
    pub announces_busy_pods: bool,
    /// Whether the spread has just waited long enough for the load to need one.
    pub announces_wait: bool,
    /// Set if pods have just begun to speak against the statement of several threads.
    pub newly_pinned_pods: Option<PinnedPods>,
    /// Whether the safety net covers the Service, whose row then also shows a missing source.
    pub is_covered: bool,
}

impl NamespaceHistory {
    /// `wanted` is sorted.
    pub(super) fn observe(
        &mut self,
        wanted: &[Arc<str>],
        read: &NamespaceRead<'_>,
    ) -> Vec<ServiceWindow> {
        self.keep_only(wanted);
        let load = NamespaceLoad::new(read.cluster, read.settings, read.samples);
        let load = load.avoiding(read.zones).on(read.platform);
        for service in &mut self.services {
            service.begin_window(read);
        }
        let driven = self.services.iter_mut().map(ServiceHistory::driven);
        let observations = self.driver.end_window(driven, &load, read.window, read.now);
        let results = self.services.iter_mut().zip(observations);
        results
            .map(|(service, observation)| service.report(observation, read))
            .collect()
    }

    /// Looks at the Services that can't wait for the next window, and returns the changes that they need.
    pub(super) fn glance(&mut self, read: &NamespaceRead<'_>) -> Vec<(Arc<str>, Proposal)> {
        let load = NamespaceLoad::new(read.cluster, read.settings, read.samples);
        let load = load.avoiding(read.zones).on(read.platform);
        let mut proposals = Vec::new();
        let driven = self.services.iter_mut().map(ServiceHistory::driven);
        for Glance { index, change } in self.driver.glance(driven, &load, read.window, read.now) {
            let service = &self.services[index];
            service.share_reading(read, true);
            if let Some((change, weights)) = change
                && let Some(proposal) = service.propose(&change, weights, read)
            {
                proposals.push((service.name.clone(), proposal));
            }
        }
        proposals
    }

    /// Whether a Service needs a glance now.
    pub(super) fn due(&mut self, cluster: &Cluster, now: Timestamp) -> Option<Due> {
        let driven = self.services.iter_mut().map(ServiceHistory::driven);
        self.driver.due(driven, cluster, now)
    }

    pub(super) fn names(&self) -> Vec<Arc<str>> {
        self.services.iter().map(|it| it.name.clone()).collect()
    }

    /// The Services whose pods could fill up before the next window, sorted.
    pub(super) fn at_risk(&mut self) -> impl Iterator<Item = &Arc<str>> {
        let driven = self.services.iter_mut().map(ServiceHistory::driven);
        driven.filter(Driven::needs_glances).map(|it| it.name)
    }

    pub(super) fn trackers(&self) -> impl Iterator<Item = &Tracker> {
        self.services.iter().map(|service| &service.tracker)
    }

    /// Adds the new Services of `wanted`, and drops all others.
    fn keep_only(&mut self, wanted: &[Arc<str>]) {
        if self.services.iter().map(|service| &service.name).eq(wanted) {
            return;
        }

        // Both lists are sorted, so one pass merges them.
        let mut before = std::mem::take(&mut self.services).into_iter().peekable();
        self.services.reserve_exact(wanted.len());
        for name in wanted {
            while before.next_if(|old| old.name < *name).is_some() {}
            let history = match before.next_if(|old| old.name == *name) {
                Some(known) => known,
                None => ServiceHistory::new(name.clone(), None),
            };
            self.services.push(history);
        }
    }

    /// What the samples reveal about their source. `remedy` is its advice for missing or stale samples.
    pub(super) fn defect(&self, remedy: &str) -> Option<SourceError> {
        let with_pods = || self.services.iter().filter(|service| service.has_pods);
        // Causes sort by severity, the worst first.
        let cause = with_pods()
            .filter_map(|service| service.gaps.defect())
            .min()?;
        let affected: Vec<_> = with_pods()
            .filter(|service| service.gaps.defect() == Some(cause))
            .map(|service| &service.name)
            .collect();

        let names = words::short_list(&affected);
        let symptom = match cause {
            Cause::Stale => "are stale",
            _ => "are missing for too many pods",
        };
        Some(SourceError::new(
            cause,
            format!("the metrics of {names} {symptom}"),
            remedy,
        ))
    }
}

impl ServiceHistory {
    fn new(name: Arc<str>, uid: Option<NameHash>) -> Self {
        Self {
            name,
            uid,
            ..Self::default()
        }
    }

    fn driven(&mut self) -> Driven<'_> {
        Driven {
            name: &self.name,
            tracker: &mut self.tracker,
            is_active: self.is_active,
        }
    }

    /// Takes note of what the cache says about the Service, before its window ends.
    fn begin_window(&mut self, read: &NamespaceRead<'_>) {
        let snapshot = Snapshot::take(read.cluster, Some(&self.name));
        let state = snapshot.service();
        let uid = NameHash::of_present(state.and_then(|state| state.uid.as_deref()));
        if uid != self.uid {
            *self = Self::new(self.name.clone(), uid);
        }
        let mut slices = state.into_iter().flat_map(|state| state.slices.iter());
        self.has_pods = slices.any(|slice| slice.endpoints.iter().any(|it| it.pod.is_some()));
        self.is_active = Policy::of(&snapshot, &self.name, read.settings).mode == Mode::Active;
    }

    /// Turns the result of a window into an entry for the status API, and any new weights.
    fn report(&mut self, observation: Observation, read: &NamespaceRead<'_>) -> ServiceWindow {
        let snapshot = Snapshot::take(read.cluster, Some(&self.name));
        let is_active = self.is_active;
        let params = Policy::of(&snapshot, &self.name, read.settings).params();
        let had_learned = has_learned(&snapshot, params.as_ref());
        let threshold = match &params {
            Some(params) => params.threshold,
            None => read.settings.threshold,
        };

        self.share_reading(read, false);
        let lasting_pressure = self.tracker.lasting_pressure();
        let full_pod = self.tracker.full_pod().cloned();
        let announces_busy_pods = self.note_busy_pods(full_pod.as_ref()) && is_active;
        self.gaps.observe(&observation.measurement);
        let utilization = self.tracker.utilization();
        let limit = OverloadLimit::of(&snapshot, &self.name, read.settings, threshold, utilization);
        let is_overloaded =
            matches!(&observation.measurement, Ok(fit) if limit.is_exceeded_by(fit));
        // Only mode Active stores what the tracker learns. In the other modes, the stored weights stay in force.
        let is_learned = if is_active {
            self.tracker.has_learned()
        } else {
            had_learned
        };

        let mut proposal = None;
        if is_active
            && let Some(change) = &observation.change
            && let Some((_, weights)) = observation.writes.into_iter().next()
        {
            proposal = self.propose(change, weights, read);
        }

        let is_covered = Cover::of(&snapshot, &self.name, read.settings).is_some();
        let own_reason = match self.update_pause(read) {
            Some(pause) => Some(pause),
            None if is_overloaded && is_covered && utilization.is_none() => {
                Some(Hold::UnknownCapacity)
            }
            None if is_overloaded => self.why_overload_stays(limit.threshold, is_active),
            None => None,
        };
        // Nobody needs to act on an overload that the loop tolerates.
        let is_lasting =
            self.tracker.lasting_overload().is_some() && own_reason != Some(Hold::WithinTolerance);
        // The state of the cluster outranks the loop's own reasons.
        let reason = observation.hold.or(own_reason);
        let announces_hold = is_active && self.announce(reason.as_ref(), is_overloaded, read.zones);

        // Only a Service whose weights follow its load has a stance.
        let mut learned = None;
        let mut hold = None;
        if self.tracker.stance().is_some() {
            learned = Some(is_learned);
            hold = reason;
        }
        // A new pod's first samples are missing for a moment, which has nothing to do with the gaps of other Services.
        let is_missing = matches!(observation.measurement, Err(Silence::MissingSamples { .. }));
        let has_none = read.samples.iter().next().is_none();
        let lacks_samples = self.gaps.defect().is_some() || (is_missing && has_none);
        let mut slow_samples = None;
        if let Some(params) = &params
            && let Some(pods) = utilization
        {
            slow_samples = SlowSamples::of(&snapshot, params, pods);
        }
        let entry = Entry {
            slow_samples,
            pods_problem: None,
            is_source_at_fault: false,
            lacks_samples: lacks_samples && self.has_pods,
            load: ServiceLoad {
                measurement: observation.measurement,
                hold,
                is_one_sample: false,
            },
            is_lasting,
            has_headroom: utilization.is_some_and(has_headroom),
            is_learned: learned,
            // Without a ready pod, there is no utilization.
            busiest_share: utilization
                .map(|it| it.busiest)
                .or(full_pod.as_ref().map(|it| it.share)),
            mean_share: utilization.map(|it| it.mean),
            lacks_capacity: utilization.is_none() && !self.tracker.is_warming_up(),
            lasting_pressure,
            assumes_one_thread: match &full_pod {
                Some(pod) => pod.assumes_one_thread,
                None => utilization.is_some_and(assumes_one_thread),
            },
            full_pod: full_pod.map(Box::new),
            long_wait: self.long_wait().map(Box::new),
        };
        ServiceWindow {
            service: self.name.clone(),
            announces_hold,
            announces_busy_pods,
            announces_wait: is_active && self.announce_wait(entry.long_wait.as_deref()),
            newly_pinned_pods: self.note_pinned_pods(),
            is_covered,
            entry,
            proposal,
        }
    }

    /// Returns whether pods have just been busy for long, or `full_pod` is news.
    fn note_busy_pods(&mut self, full_pod: Option<&FullPod>) -> bool {
        let is_busy = self.tracker.lasting_pressure() == Some(Pressure::Busy);
        let name = full_pod.map(|it| it.name.clone());
        let is_news = (is_busy && !self.was_busy) || (name.is_some() && name != self.full_pod);
        self.was_busy = is_busy;
        self.full_pod = name;
        is_news
    }

    /// Returns the pods that need an Event now. Further pods bring no further Event.
    fn note_pinned_pods(&mut self) -> Option<PinnedPods> {
        let was_announced = self.pinned_pods.take().is_some();
        if self.is_active {
            self.pinned_pods = self.tracker.pinned_pods().cloned();
        }
        if was_announced {
            return None;
        }
        self.pinned_pods.clone()
    }

    /// Returns whether the wait needs an Event now. Each cause gets one for the whole spread, even
    /// if it holds each step in turn.
    fn announce_wait(&mut self, long_wait: Option<&SpreadWait>) -> bool {
        let has_spread = self.tracker.spread().is_some();
        self.has_named_weak_pod &= has_spread;
        self.has_asked_for_metrics &= has_spread;
        let was_announced = match long_wait {
            Some(SpreadWait::WeakPod(_)) => &mut self.has_named_weak_pod,
            Some(_) => &mut self.has_asked_for_metrics,
            None => return false,
        };
        !std::mem::replace(was_announced, true)
    }

    /// The wait that the Event `SpreadStays` and `check` report.
    fn long_wait(&self) -> Option<SpreadWait> {
        let wait = self.tracker.spread()?.wait;
        let is_long = matches!(wait, SpreadWait::Metrics { .. } | SpreadWait::WeakPod(_));
        if self.is_active && is_long {
            return Some(wait);
        }
        None
    }

    /// Lets the reports and the timeline know how full the pods are.
    fn share_reading(&self, read: &NamespaceRead<'_>, is_glance: bool) {
        self.tracker.publish(&read.loads.cpu, &self.name);
        let load = NamespaceLoad::new(read.cluster, read.settings, read.samples);
        let pods = self
            .tracker
            .pod_readings(&load.service(&self.name, read.now));
        read.loads.set_pods(&self.name, pods);
        let reading = Reading {
            time: read.now,
            window: read.window,
            is_glance,
            ..Reading::of(&self.name, &self.tracker, read.cluster, read.settings)
        };
        read.loads.add_reading(&self.name, reading);
    }

    /// The proposal for the change that the tracker has just returned.
    fn propose(
        &self,
        change: &Change,
        weights: StoredWeights,
        read: &NamespaceRead<'_>,
    ) -> Option<Proposal> {
        let cause = self.tracker.last_cause()?;
        let snapshot = Snapshot::take(read.cluster, Some(&self.name));
        let params = params_for(&snapshot, &self.name, read.settings);
        let stored = snapshot.service()?.stored_weights();
        let old_tuning = stored.as_ref().map(StoredWeights::tuning);
        let tunings = [old_tuning.unwrap_or_default(), weights.tuning()];

        let is_learned = self.tracker.has_learned();
        // Bookkeeping changes no hints, so only the log has it.
        let is_reported = !cause.is_bookkeeping();
        let mut record = LoopChange::new(read.now, cause, tunings);
        record.set_weights(change, is_learned);
        if let Some((pod, cpu)) = self.tracker.last_trigger()
            && let Some(utilization) = self.tracker.utilization()
        {
            record.set_trigger(pod, cpu, utilization.basis);
        }
        if weights.spared_zone().is_some() {
            record.note_unlent_zone();
        }
        // The small steps between these changes are only logged.
        let [was_starting, is_starting] = tunings.map(|it| it.is_start);
        let starts_or_ends_learning =
            !was_starting && is_learned != has_learned(&snapshot, params.as_ref());
        let needs_event = (starts_or_ends_learning && record.is_noticeable())
            || cause.is_help()
            || cause == ChangeCause::Collapse;
        let mut event = None;
        if was_starting && !is_starting {
            event = Some(ProposalEvent::StartEnded);
        } else if needs_event && is_reported {
            event = Some(ProposalEvent::WeightsChanged);
        }
        Some(Proposal {
            message: record.describe(change),
            change: is_reported.then_some(record),
            cluster_hold: Hold::of_cluster(snapshot.capacity()),
            weights,
            is_learned,
            event,
            is_pick: false,
            is_withdrawn: false,
        })
    }

    /// Returns the present pause. Its end is fixed when it begins.
    fn update_pause(&mut self, read: &NamespaceRead<'_>) -> Option<Hold> {
        let earlier = self.pause.take();
        let Stance::Paused { zone, windows, .. } = self.tracker.stance()? else {
            return None;
        };
        let until = match earlier {
            Some((length, until)) if length == *windows => until,
            _ => {
                let length = read.window * u32::try_from(*windows).ok()?;
                read.now.checked_add(length).ok()?
            }
        };
        self.pause = Some((*windows, until));
        if self.tracker.spread().is_some() {
            return Some(Hold::Unlent(zone.clone(), until));
        }
        Some(Hold::Paused(until))
    }

    /// Why the weights of an overloaded Service stay; `None` if the loop corrects them, or the overload is new.
    fn why_overload_stays(&self, threshold: Threshold, is_active: bool) -> Option<Hold> {
        let stance = self.tracker.stance()?;
        if !is_active {
            return Some(Hold::ModeObserve);
        }
        match stance {
            Stance::Doubting { .. } => Some(Hold::Suspect),
            Stance::NoSafeWeights => Some(Hold::NoSafeWeights),
            Stance::Content => {
                // The estimate sees no need for other weights. So a higher overload is one that hints do not explain.
                if self.tracker.lasting_overload()? > threshold.as_fraction() + TOLERANCE {
                    return Some(Hold::Suspect);
                }
                Some(Hold::WithinTolerance)
            }
            _ => None,
        }
    }

    /// Returns whether `reason` needs an Event now, and remembers that it got one.
    ///
    /// A hold or a pause gets one Event, and none while the Service is not overloaded: a freeze would otherwise cause an
    /// Event for every Service.
    fn announce(&mut self, reason: Option<&Hold>, is_overloaded: bool, zones: &ZoneWatch) -> bool {
        let fails = |zone: &Arc<str>| zones.failing().iter().any(|it| it.zone == *zone);
        let name = match reason {
            // A failing zone has one Event for the whole cluster.
            Some(Hold::ZoneCollapsed { zone, .. }) if fails(zone) => None,
            Some(reason) if reason.applies_at_any_load() => Some(reason.as_str()),
            _ => None,
        };
        // The announced hold has ended or changed, so the next one gets an Event again.
        if self.announced != name {
            self.announced = None;
        }
        if name.is_none() || !is_overloaded || self.announced.is_some() {
            return false;
        }
        self.announced = name;
        true
    }
}

/// Whether the slices store learned weights.
fn has_learned(snapshot: &Snapshot<'_>, params: Option<&PlanParams>) -> bool {
    let stored = snapshot.service().and_then(|state| state.stored_weights());
    match (params, &stored) {
        (Some(params), Some(stored)) => params.has_learned(stored),
        _ => false,
    }
}
