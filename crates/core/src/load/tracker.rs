//! Follows a Service from window to window, and decides which samples are new.
//!
//! Decisions use the stored weights, never this history. A new leader continues from the stored weights.

use std::collections::HashSet;
use std::sync::Arc;

use jiff::Timestamp;

use super::baseline::Baseline;
use super::change::{Change, Outcome};
use super::failing::{ServiceReport, ZoneWatch};
use super::hold::Hold;
use super::lasting::OverloadedPods;
use super::learning::{Learner, Stance, Window};
use super::measurement::{Measurement, PodLoads};
use super::namespace::{CachedService, NamespaceLoad};
use crate::cluster::samples::Samples;
use crate::cluster::weights::StoredWeights;

/// A sample is new if at most one part in this many of its interval was counted before. Some overlap must pass, because
/// scrapes and reads are never quite regular.
const OVERLAP: i32 = 4;

/// The leader's history of one Service.
#[derive(Debug, Default)]
pub struct Tracker {
    /// The time of the last window.
    observed_at: Option<Timestamp>,
    /// A hash of the pods and hints in the last window.
    fingerprint: u64,
    /// The stored weights in the last window.
    weights: Option<StoredWeights>,
    /// When new weights last changed the hints. A sample that began earlier says nothing about them.
    replanned_at: Option<Timestamp>,
    /// The end of the last sample that counted.
    counted_until: Option<Timestamp>,
    has_new_samples: bool,
    overloaded: OverloadedPods,
    loop_state: Option<Box<LoopState>>,
}

/// The state of the load loop. Only a Service whose weights follow its load has one.
#[derive(Debug)]
struct LoopState {
    config_hash: u64,
    learner: Learner,
    baseline: Baseline,
    /// `None` if the last window was not measured.
    last_report: Option<ServiceReport>,
    is_learned: bool,
    /// The cordon that held the last change that was due.
    cordon: Option<Hold>,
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
        let service = load.service(name, now);
        self.notice_weights(&service);

        let pod_loads = service.pod_loads(self.replanned_at);
        if let Ok(pod_loads) = &pod_loads {
            self.has_new_samples = self.is_new(pod_loads);
            if self.has_new_samples {
                self.counted_until = Some(pod_loads.span.end);
            }
            self.overloaded
                .observe(pod_loads, service.threshold(), self.has_new_samples);
        } else {
            self.has_new_samples = false;
            self.overloaded.skip();
        }

        let outcome = self.run_loop(&service, pod_loads.as_ref().ok());

        let mut measurement = pod_loads.map(|pod_loads| pod_loads.fit);
        // The fit would take pods that do no work for spare capacity, and so would advice that relies on it.
        if let Ok(fit) = &mut measurement
            && self.stance().is_some_and(|stance| !stance.follows_hints())
        {
            fit.reveals_demand = false;
        }

        let mut observation = Observation {
            measurement,
            hold: None,
            change: None,
            writes: Vec::new(),
        };
        match outcome {
            Ok(Some(update)) => {
                observation.change = Some(update.change);
                observation.writes.push((name.clone(), update.stored));
            }
            Ok(None) => {}
            Err(hold) => observation.hold = Some(hold),
        }
        observation
    }

    /// Whether the last window had samples that did not mostly repeat earlier ones.
    pub fn has_news(&self) -> bool {
        self.has_new_samples
    }

    /// The overload that each of the last [`WINDOWS`](super::WINDOWS) measured windows has reached; `None` unless that is
    /// more than [`MARGIN`](super::MARGIN) above the threshold. An overload that noise could cause must be that of one pod.
    pub fn lasting_overload(&self) -> Option<f64> {
        self.overloaded.lasting()
    }

    /// What the loop does; `None` unless the weights follow the load.
    pub fn stance(&self) -> Option<&Stance> {
        Some(&self.loop_state.as_ref()?.learner.stance)
    }

    /// Whether the Service has learned weights, once the change of the last window is stored.
    pub fn has_learned(&self) -> bool {
        self.loop_state
            .as_ref()
            .is_some_and(|state| state.is_learned)
    }

    /// Records when new weights changed the hints. Other changes of pods or hints do not make the loop skip samples.
    fn notice_weights(&mut self, service: &CachedService<'_>) {
        let fingerprint = service.fingerprint();
        // New weights that change no hint leave the samples valid.
        if service.stored != self.weights && fingerprint != self.fingerprint {
            // The stored time has whole seconds, and may come from another clock. But the change happened between the
            // last window and this one, so the time is clamped to that range.
            let stored_at = service.stored.as_ref().and_then(StoredWeights::timestamp);
            let at_most_now = stored_at.map(|time| time.min(service.now));
            self.replanned_at = at_most_now.max(self.observed_at);
        }
        self.weights.clone_from(&service.stored);
        self.fingerprint = fingerprint;
        self.observed_at = Some(service.now);
    }

    /// A source may repeat its samples, or average over several windows. One burst must count once.
    ///
    /// Example: the last sample that counted ended at 60 s. A sample from 50 s to 110 s is new, because only a sixth of it
    /// was counted. One from 30 s to 90 s is not.
    fn is_new(&self, pod_loads: &PodLoads<'_>) -> bool {
        let Some(counted_until) = self.counted_until else {
            return true;
        };
        let from = pod_loads.span.start;
        let to = pod_loads.span.end;

        // After the source's clock is set back, no sample would count until it has caught up.
        let clock_fell_back = to
            .checked_add(Samples::MAX_AGE)
            .is_ok_and(|stale_at| stale_at < counted_until);
        let overlaps = counted_until.duration_since(from) > to.duration_since(from) / OVERLAP;
        clock_fell_back || (to > counted_until && !overlaps)
    }

    /// Runs one window of the load loop, if the Service's weights follow its load.
    fn run_loop(
        &mut self,
        service: &CachedService<'_>,
        pod_loads: Option<&PodLoads<'_>>,
    ) -> Outcome {
        let Some(config_hash) = service.config_hash() else {
            self.loop_state = None;
            return Ok(None);
        };
        let state = self.loop_state.get_or_insert_with(|| {
            Box::new(LoopState {
                config_hash,
                learner: Learner::new(service),
                baseline: Baseline::default(),
                last_report: None,
                is_learned: false,
                cordon: None,
            })
        });
        state.is_learned = service.is_learned();

        // New callers or zone-weights replace the old assumption, and what was learned about its error.
        if state.config_hash != config_hash {
            state.config_hash = config_hash;
            state.learner = Learner::new(service);
            state.learner.drop_weights();
        }

        let outcome = state.observe(service, pod_loads, self.has_new_samples);

        // Only a window with new samples reviews the weights. In between, a cordon goes on holding them.
        let cordoned = &service.snapshot.capacity().facts.cordoned_zones;
        match &outcome {
            Err(hold @ Hold::ZoneCordoned(_)) => state.cordon = Some(hold.clone()),
            Ok(None) if !self.has_new_samples && !cordoned.is_empty() => {
                if let Some(hold) = &state.cordon {
                    return Err(hold.clone());
                }
            }
            _ => state.cordon = None,
        }

        if let Ok(Some(update)) = &outcome {
            state.is_learned = update.is_learned;
            // New hints move the load, which must not count as a drop, so the baseline starts again. A drop that has
            // already begun needs the old baseline to go on.
            let has_drop = state
                .last_report
                .as_ref()
                .is_some_and(|report| report.load_drop.is_some());
            if !has_drop {
                state.baseline = Baseline::default();
            }
        }
        outcome
    }
}

impl LoopState {
    /// Classifies the window and passes it to the learner. A hold on the whole cluster comes first.
    fn observe(
        &mut self,
        service: &CachedService<'_>,
        pod_loads: Option<&PodLoads<'_>>,
        is_new: bool,
    ) -> Outcome {
        self.last_report = None;
        if let Some(hold) = Hold::of_cluster(service.snapshot.capacity()) {
            return self.learner.observe_hold(service, hold);
        }
        let Some(pod_loads) = pod_loads else {
            return self.learner.observe(service, Window::Unmeasured);
        };

        // A failing zone spoils the window only if its load has dropped in this Service too.
        let load_drop = self.baseline.observe(service, pod_loads);
        let failing = match &load_drop {
            Some(load_drop) => service.failing(&load_drop.zone),
            None => None,
        };
        self.last_report = Some(ServiceReport {
            pod_set: pod_loads.routing.pod_set(service.namespace()),
            load_drop,
        });

        let window = if !is_new {
            Window::Repeated
        } else if failing.is_some() {
            Window::ZoneFails(pod_loads)
        } else {
            Window::Measured(pod_loads)
        };
        let update = self.learner.observe(service, window)?;
        // The failing zone is reported as the reason why the weights stay, so only a window without an update has this hold.
        if update.is_none()
            && let Some(failing) = failing
        {
            return Err(failing.hold());
        }
        Ok(update)
    }
}

impl ZoneWatch {
    /// Ends a window. `trackers` are those of all Services in the cluster.
    pub fn observe<'a>(&mut self, trackers: impl Iterator<Item = &'a Tracker>, now: Timestamp) {
        let reports =
            trackers.filter_map(|tracker| tracker.loop_state.as_ref()?.last_report.as_ref());
        self.update(reports, now);
    }
}

/// Withdraws each change that would also apply to a Service with a hold. A [`Tracker`] proposes no such change.
#[doc(hidden)]
pub fn respect_holds<'a>(observations: impl Iterator<Item = (&'a Arc<str>, &'a mut Observation)>) {
    let mut held = HashSet::new();
    let mut others = Vec::new();
    for (service, observation) in observations {
        if observation.hold.is_some() {
            held.insert(service);
        } else {
            others.push(observation);
        }
    }

    for observation in others {
        if observation
            .writes
            .iter()
            .any(|(service, _)| held.contains(service))
        {
            observation.change = None;
            observation.writes.clear();
        }
    }
}
