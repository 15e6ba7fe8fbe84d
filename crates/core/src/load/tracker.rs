//! Follows a Service from window to window, and decides which samples are news.
//!
//! Decisions use the stored weights, never this history. A new leader continues from the stored weights.

use std::collections::HashSet;
use std::sync::Arc;

use jiff::Timestamp;

use super::change::{Change, Outcome};
use super::failing::{ServiceFall, ZoneWatch};
use super::fall::UsualLoad;
use super::hold::Hold;
use super::lasting::OverloadedPods;
use super::learning::{Learner, Stance, Window};
use super::measurement::{Evidence, Measurement};
use super::namespace::{CachedService, NamespaceLoad};
use crate::cluster::samples::Samples;
use crate::cluster::weights::StoredWeights;

/// A sample is news if at most one part in this many was counted before. Scrapes and reads are never quite regular.
const OVERLAP: i32 = 4;

/// The leader's history of one Service.
#[derive(Debug, Default)]
pub struct Tracker {
    /// The time, the pods and hints, and the stored weights of the last window.
    observed_at: Option<Timestamp>,
    fingerprint: u64,
    weights: Option<StoredWeights>,
    /// When new weights last changed the hints. A sample that began earlier says nothing about them.
    replanned_at: Option<Timestamp>,
    /// The end of the last sample that counted.
    counted: Option<Timestamp>,
    is_news: bool,
    overloaded: OverloadedPods,
    following: Option<Box<Following>>,
}

/// The part of the history that needs weights that follow the load.
#[derive(Debug)]
struct Following {
    origin: u64,
    learner: Learner,
    usual: UsualLoad,
    /// `None` if the last window was not measured.
    last_window: Option<ServiceFall>,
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
        let evidence = service.evidence(self.replanned_at);
        self.is_news = evidence.as_ref().is_ok_and(|it| self.count(it));
        match &evidence {
            Ok(it) => self
                .overloaded
                .observe(it, service.threshold(), self.is_news),
            Err(_) => self.overloaded.skip(),
        }
        let (step, hold) = match self.follow(&service, evidence.as_ref().ok()) {
            Ok(step) => (step, None),
            Err(hold) => (None, Some(hold)),
        };
        let write = step.as_ref().map(|it| (name.clone(), it.stored.clone()));
        let mut measurement = evidence.map(|it| it.fit);
        // The fit would take pods that do no work for spare capacity, and so would advice that relies on it.
        if let Ok(fit) = &mut measurement
            && self.stance().is_some_and(|it| !it.follows_hints())
        {
            fit.reveals_demand = false;
        }
        Observation {
            measurement,
            hold,
            writes: write.into_iter().collect(),
            change: step.map(|it| it.change),
        }
    }

    /// Whether the last window had samples that did not mostly repeat earlier ones.
    pub fn has_news(&self) -> bool {
        self.is_news
    }

    /// The overload that each of the last [`WINDOWS`](super::WINDOWS) measured windows has reached; `None` unless that is
    /// more than [`MARGIN`](super::MARGIN) above the threshold. An overload that noise could cause must be that of one pod.
    pub fn lasting_overload(&self) -> Option<f64> {
        self.overloaded.lasting()
    }

    /// What the loop does; `None` unless the weights follow the load.
    pub fn stance(&self) -> Option<&Stance> {
        Some(&self.following.as_ref()?.learner.stance)
    }

    /// Whether the Service has learned weights, once the change of the last window is stored.
    pub fn has_learned(&self) -> bool {
        self.following.as_ref().is_some_and(|it| it.is_learned)
    }

    fn notice_weights(&mut self, service: &CachedService<'_>) {
        let fingerprint = service.fingerprint();
        if service.stored != self.weights && fingerprint != self.fingerprint {
            // The stored time has whole seconds, and may come from another clock.
            let stored = service.stored.as_ref().and_then(StoredWeights::timestamp);
            self.replanned_at = stored.map(|it| it.min(service.now)).max(self.observed_at);
        }
        self.weights.clone_from(&service.stored);
        self.fingerprint = fingerprint;
        self.observed_at = Some(service.now);
    }

    /// A source may repeat its samples, or average over several windows. One burst must count once.
    fn count(&mut self, evidence: &Evidence<'_>) -> bool {
        let from = evidence.span.start;
        let to = evidence.span.end;
        let is_news = self.counted.is_none_or(|counted| {
            let overlaps = counted.duration_since(from) > to.duration_since(from) / OVERLAP;
            let clock_fell_back = to
                .checked_add(Samples::MAX_AGE)
                .is_ok_and(|it| it < counted);
            to > counted && !overlaps || clock_fell_back
        });
        if is_news {
            self.counted = Some(to);
        }
        is_news
    }

    fn follow(&mut self, service: &CachedService<'_>, evidence: Option<&Evidence<'_>>) -> Outcome {
        let Some(origin) = service.origin() else {
            self.following = None;
            return Ok(None);
        };
        let following = self.following.get_or_insert_with(|| {
            Box::new(Following {
                origin,
                learner: Learner::new(service),
                usual: UsualLoad::default(),
                last_window: None,
                is_learned: false,
                cordon: None,
            })
        });
        following.is_learned = service.is_learned();
        // New callers or zone-weights replace the old assumption, and what was learned about its error.
        if following.origin != origin {
            following.origin = origin;
            following.learner = Learner::new(service);
            following.learner.drop_weights();
        }
        let outcome = following.observe(service, evidence, self.is_news);
        // Only a window with news judges the weights. In between, a cordon goes on holding them.
        let cordoned = &service.snapshot.capacity().facts.cordoned_zones;
        match &outcome {
            Err(hold @ Hold::ZoneCordoned(_)) => following.cordon = Some(hold.clone()),
            Ok(None) if !self.is_news && !cordoned.is_empty() => {
                return following.cordon.clone().map_or(Ok(None), Err);
            }
            _ => following.cordon = None,
        }
        let step = outcome?;
        if let Some(step) = &step {
            following.is_learned = step.is_learned;
            // New hints move the load themselves, which is no fall. A fall that has begun goes on.
            if following
                .last_window
                .as_ref()
                .is_none_or(|it| it.fall.is_none())
            {
                following.usual = UsualLoad::default();
            }
        }
        Ok(step)
    }
}

impl Following {
    fn observe(
        &mut self,
        service: &CachedService<'_>,
        evidence: Option<&Evidence<'_>>,
        is_news: bool,
    ) -> Outcome {
        self.last_window = None;
        if let Some(hold) = Hold::of_cluster(service.snapshot.capacity()) {
            return self.learner.observe_hold(service, hold);
        }
        let Some(evidence) = evidence else {
            return self.learner.observe(service, Window::Unmeasured);
        };
        let fall = self.usual.observe(service, evidence);
        let failing = fall.as_ref().and_then(|it| service.failing(&it.zone));
        self.last_window = Some(ServiceFall {
            pod_set: evidence.layout.pod_set(service.namespace()),
            fall,
        });
        let window = if !is_news {
            Window::Repeated
        } else if failing.is_some() {
            Window::ZoneFails(evidence)
        } else {
            Window::Measured(evidence)
        };
        match (self.learner.observe(service, window)?, failing) {
            (None, Some(failing)) => Err(failing.hold()),
            (step, _) => Ok(step),
        }
    }
}

impl ZoneWatch {
    /// Ends a window. `trackers` are those of all Services in the cluster.
    pub fn observe<'a>(&mut self, trackers: impl Iterator<Item = &'a Tracker>, now: Timestamp) {
        let measured = trackers.filter_map(|it| it.following.as_ref()?.last_window.as_ref());
        self.count(measured, now);
    }
}

/// Withdraws each change that would also apply to a Service with a hold. A [`Tracker`] proposes no such change.
#[doc(hidden)]
pub fn respect_holds<'a>(observations: impl Iterator<Item = (&'a Arc<str>, &'a mut Observation)>) {
    let (held, others): (Vec<_>, Vec<_>) = observations.partition(|(_, it)| it.hold.is_some());
    let held: HashSet<&Arc<str>> = held.into_iter().map(|(service, _)| service).collect();
    for (_, observation) in others {
        if observation.writes.iter().any(|(it, _)| held.contains(it)) {
            (observation.change, observation.writes) = (None, Vec::new());
        }
    }
}
