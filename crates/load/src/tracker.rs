//! Follows a Service from window to window, and decides which samples are new.
//!
//! Decisions use the stored weights, never this history. A new leader continues from the stored weights.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::threads::PinnedPods;
use zonewise_hints::cluster::usage::utilization::{Pressure, Utilization};
use zonewise_hints::decide::Snapshot;

use super::judge::busy::BusyWatch;
use super::judge::lasting::OverloadedPods;
use super::judge::net_meter::NetMeter;
use super::judge::overload_limit::OverloadLimit;
use super::judge::pod_readings::PodReadings;
use super::judge::reading::Reading;
use super::learning::Learner;
use super::learning::change::Change;
use super::learning::handover::Handover;
use super::learning::relief::Relief;
use super::sample::measurement::{Measurement, PodLoads};
use super::sample::namespace::{CachedService, NamespaceLoad};
use super::sample::pods::{PodHistory, pods};
use super::sample::sampling;
use super::sample::silence::Silence;
use super::state::cause::ChangeCause;
use super::state::failing::ZoneWatch;
use super::state::hold::Hold;
use super::state::spread::{SpreadState, SpreadWait};
use super::state::stance::Stance;
use crate::judge::statement_check::StatementCheck;
use crate::published::Utilizations;
use crate::state::full_pod::FullPod;

/// Until a second window shows the true length.
const DEFAULT_WINDOW: SignedDuration = SignedDuration::from_mins(1);

/// The leader's history of one Service. There may be 10,000, so what few need is boxed.
#[derive(Debug, Default)]
pub struct Tracker {
    /// The number of the present window. Every wait stores the window in which it began.
    window: usize,
    /// When the last window ended, and how long it was.
    last_window: Option<(Timestamp, SignedDuration)>,
    /// The time of the last reading.
    observed_at: Option<Timestamp>,
    /// The stored weights in the last reading.
    weights: Option<StoredWeights>,
    pods: PodHistory,
    /// The end of the last sample that counted.
    counted_until: Option<Timestamp>,
    /// `None` unless the last measured window showed an overload.
    overloaded: Option<Box<OverloadedPods>>,
    busy: BusyWatch,
    meter: NetMeter,
    /// Only a Service that states several threads has one.
    statement: Option<Box<StatementCheck>>,
    lasting_pressure: Option<Pressure>,
    /// The busiest pod and its share of its capacity, when the last change was made.
    last_trigger: Option<(Box<str>, f64)>,
    /// Only a Service whose weights follow its load has one.
    learner: Option<Box<Learner>>,
    relief: Relief,
    handover: Handover,
}

/// The result of one window.
#[derive(Debug, Clone)]
pub struct Observation {
    /// What the samples say.
    pub measurement: Measurement,
    /// Why the weights stay. It is set only if they follow the load.
    pub hold: Option<Hold>,
    /// New weights.
    pub change: Option<Change>,
    /// The Service and its value of `zonewise.dev/weights`, if there is a change.
    pub writes: Vec<(Arc<str>, StoredWeights)>,
}

impl Tracker {
    /// Measures the Service `name` (`namespace/name`) at the end of a window. If the source failed, call this without samples.
    pub fn observe(
        &mut self,
        load: &NamespaceLoad<'_>,
        name: &Arc<str>,
        now: Timestamp,
    ) -> Observation {
        let mut service = load.service(name, now);
        let length = match self.last_window {
            Some((ended, _)) => now.duration_since(ended),
            None => DEFAULT_WINDOW,
        };
        self.last_window = Some((now, length));
        self.look(&service);

        let window = self.window;
        self.window += 1;
        self.check_statement(&service, window);
        self.lift_false_statement(&mut service);
        let shares = self.busy.observe(&service, &self.pods, window, length);
        self.lasting_pressure = self.busy.end_window(window);

        let pod_loads = self.pod_loads(&service);
        let mut is_new = false;
        if let Ok(pod_loads) = &pod_loads {
            is_new = sampling::is_new(&pod_loads.span, self.counted_until);
            if is_new {
                self.counted_until = Some(pod_loads.span.end);
            }
            let limit = OverloadLimit::in_loop(&service, self.busy.utilization);
            if limit.is_exceeded_by(&pod_loads.fit) {
                let overloaded = self.overloaded.get_or_insert_default();
                overloaded.observe(pod_loads, limit.threshold, is_new);
            } else {
                self.overloaded = None;
            }
        } else if let Some(overloaded) = &mut self.overloaded {
            overloaded.skip();
        }

        let reading = Reading::new(&service, window, &pod_loads, is_new, &self.busy, &self.pods);
        self.meter.observe(reading, &shares);
        let review = if let Some(config_hash) = service.config_hash() {
            let new = || Box::new(Learner::new(&service, config_hash, window));
            let learner = self.learner.get_or_insert_with(new);
            learner.observe(config_hash, reading, &mut self.handover)
        } else {
            Ok(self.relief.observe(&mut self.learner, reading))
        };

        let mut measurement = pod_loads.map(|pod_loads| pod_loads.fit);
        // The fit would take pods that do no work for spare capacity, and so would advice that relies on it.
        if let Ok(fit) = &mut measurement
            && let Some(learner) = &self.learner
            && !learner.stance.follows_hints()
        {
            fit.reveals_demand = false;
        }

        let mut observation = Observation {
            measurement,
            hold: None,
            change: None,
            writes: Vec::new(),
        };
        match review {
            Ok(Some(update)) => {
                self.last_trigger.clone_from(&self.busy.fullest);
                observation.change = Some(update.change);
                observation.writes.push((name.clone(), update.stored));
            }
            Ok(None) => {}
            Err(hold) => observation.hold = Some(hold),
        }
        observation
    }

    /// Looks at new samples between two windows, and returns a change that can't wait for the next, with its value.
    pub fn glance(
        &mut self,
        load: &NamespaceLoad<'_>,
        name: &str,
        now: Timestamp,
    ) -> Option<(Change, StoredWeights)> {
        let mut service = load.service(name, now);
        self.look(&service);
        self.lift_false_statement(&mut service);
        let window = self.window;
        let length = self.window_length();
        let shares = self.busy.observe(&service, &self.pods, window, length);

        let pod_loads = self.pod_loads(&service);
        let is_new = false;
        let reading = Reading::new(&service, window, &pod_loads, is_new, &self.busy, &self.pods);
        self.meter.observe(reading, &shares);
        let update = match service.config_hash_for_relief() {
            Some(_) => self.relief.observe(&mut self.learner, reading)?,
            None => self.learner.as_mut()?.glance(reading)?,
        };
        self.last_trigger.clone_from(&self.busy.fullest);
        Some((update.change, update.stored))
    }

    /// Looks at the slices alone, which is cheap. Returns whether they call for a [`Self::glance`]
    /// at once: several pods have just lost readiness, or new ones have become ready.
    pub fn watch_pods(&mut self, cluster: &Cluster, name: &str, now: Timestamp) -> bool {
        let Some(state) = cluster.service(name) else {
            return false;
        };
        let was_watched = self.needs_glances();
        let flaps = &mut self.busy.flaps;
        if !flaps.has_seen(&state) {
            let was_flapping = flaps.zone.is_some();
            let snapshot = Snapshot::take(cluster, Some(name));
            flaps.look(&snapshot, &self.pods, self.window);
            if flaps.zone.is_some() && !was_flapping {
                return self.needs_glances();
            }
        }
        if (!was_watched && !self.pods.has_starting_pods) || self.pods.has_seen(&state) {
            return false;
        }
        let snapshot = Snapshot::take(cluster, Some(name));
        let had_lost_pods = self.pods.zone_with_losses(&snapshot).is_some();
        self.pods.look(&snapshot, now, self.window_length(), None);
        if !was_watched {
            return self.needs_glances();
        }
        !had_lost_pods && self.pods.zone_with_losses(&snapshot).is_some()
    }

    /// Whether the Service needs a [`Self::glance`] at each new sample, because its pods could fill up within a window.
    pub fn needs_glances(&self) -> bool {
        let Some(learner) = &self.learner else {
            return self.relief.is_possible && self.busy.is_at_risk(&self.pods, self.window);
        };
        // The first samples of young pods can look quiet, because they began before the pods had traffic.
        learner.has_raised_threshold
            || self.pods.has_young_pods()
            || self.busy.is_at_risk(&self.pods, self.window)
    }

    /// How much of their capacity the pods used in the last reading, if it is known.
    pub fn utilization(&self) -> Option<Utilization> {
        self.busy.utilization
    }

    /// The pod that stays nearly full although hints don't explain it.
    pub fn full_pod(&self) -> Option<&FullPod> {
        self.busy.full_pod.as_deref()
    }

    /// The pods that speak against the statement of several threads.
    pub fn pinned_pods(&self) -> Option<&PinnedPods> {
        self.statement.as_ref()?.pinned_pods.as_ref()
    }

    /// Lets the reports know the last reading.
    pub fn publish(&self, all: &Utilizations, name: &str) {
        all.set(name, self.utilization());
        all.set_full_pod(name, self.full_pod().cloned());
        all.set_pinned_pods(name, self.pinned_pods().cloned());
        all.set_flapping_zone(name, self.busy.flaps.zone.clone());
        all.set_net_reading(name, self.meter.reading.clone());
    }

    /// Each pod's CPU, by the sizes that this tracker knows. `service` has the newest samples.
    pub fn pod_readings(&self, service: &CachedService<'_>) -> PodReadings {
        PodReadings::of(service, self.utilization(), Some(&self.busy.size))
    }

    /// The busiest pod and its share of its capacity, when this tracker returned its last change.
    pub fn last_trigger(&self) -> Option<(&str, f64)> {
        let (pod, share) = self.last_trigger.as_ref()?;
        Some((pod, *share))
    }

    /// The loop's spread and why it stays, once the last change is stored.
    pub fn spread(&self) -> Option<SpreadState> {
        self.learner.as_ref()?.spread.as_deref().cloned()
    }

    /// Whether a spread stays only because the pods have long had no samples.
    pub fn waits_for_metrics(&self) -> bool {
        self.spread()
            .is_some_and(|it| matches!(it.wait, SpreadWait::Metrics { .. }))
    }

    /// Whether the utilization is unknown while pods have just started.
    pub fn is_warming_up(&self) -> bool {
        self.busy.is_warming_up(&self.pods)
    }

    /// Whether pods have been short of CPU for longer than new hints need to work. Only a window changes the answer.
    pub fn lasting_pressure(&self) -> Option<Pressure> {
        self.lasting_pressure
    }

    /// The reason for the last change that this tracker returned.
    pub fn last_cause(&self) -> Option<ChangeCause> {
        self.learner.as_ref()?.last_cause
    }

    /// The overload that each of the last [`WINDOWS`](super::WINDOWS) measured windows has reached; `None` unless that is
    /// more than [`MARGIN`](super::MARGIN) above the threshold. An overload that noise could cause must be that of one pod.
    pub fn lasting_overload(&self) -> Option<f64> {
        self.overloaded.as_ref()?.lasting()
    }

    /// What the loop does; `None` unless the weights follow the load.
    pub fn stance(&self) -> Option<&Stance> {
        Some(&self.learner.as_ref()?.stance)
    }

    /// Whether the Service has learned weights, once the change of the last window is stored.
    pub fn has_learned(&self) -> bool {
        self.learner.as_ref().is_some_and(|it| it.is_learned)
    }

    fn pod_loads<'a>(&self, service: &'a CachedService<'_>) -> Result<PodLoads<'a>, Silence> {
        let mut pod_loads = service.pod_loads(self.pods.steady_since, &self.pods)?;
        let busy = &self.busy;
        for pod in busy.pod_with_own_work().into_iter().chain(busy.bursting) {
            pod_loads.leave_out(pod);
        }
        Ok(pod_loads)
    }

    fn check_statement(&mut self, service: &CachedService<'_>, window: usize) {
        if !service.states_threads {
            self.statement = None;
            return;
        }
        let mut sampled = Vec::new();
        for (pod, endpoint) in pods(&service.snapshot) {
            let is_settled = endpoint.is_ready() && !self.pods.is_young(pod);
            sampled.extend(service.current_sample(pod).map(|it| (it, is_settled)));
        }
        let statement = self.statement.get_or_insert_default();
        statement.observe(service.samples(), &sampled, window);
    }

    fn lift_false_statement(&self, service: &mut CachedService<'_>) {
        if self.pinned_pods().is_some() {
            service.states_threads = false;
        }
    }

    fn window_length(&self) -> SignedDuration {
        self.last_window
            .map_or(DEFAULT_WINDOW, |(_, length)| length)
    }

    /// Takes note of new weights, pods and hints.
    fn look(&mut self, service: &CachedService<'_>) {
        let mut replanned_at = None;
        if service.stored != self.weights {
            if let Some(learner) = &mut self.learner {
                learner.notice_weights(service, self.window);
            }
            // The stored time has whole seconds, and may come from another clock. But the change happened between the
            // last reading and this one, so the time is clamped to that range.
            let stored_at = service.stored.as_ref().and_then(StoredWeights::timestamp);
            let at_most_now = stored_at.map(|time| time.min(service.now));
            replanned_at = at_most_now.max(self.observed_at);
        }
        let window = self.window_length();
        let sample_start = |pod| match service.current_sample(pod) {
            Some(sample) => sample.from,
            None => service.now,
        };
        self.pods.age(window, sample_start);
        self.pods
            .look(&service.snapshot, service.now, window, replanned_at);
        self.weights.clone_from(&service.stored);
        self.observed_at = Some(service.now);
    }
}

impl ZoneWatch {
    /// Ends a window. `trackers` are those of all Services in the cluster.
    pub fn observe<'a>(&mut self, trackers: impl Iterator<Item = &'a Tracker>, now: Timestamp) {
        let reports =
            trackers.filter_map(|tracker| tracker.learner.as_ref()?.shared.last_report.as_ref());
        self.update(reports, now);
    }
}
