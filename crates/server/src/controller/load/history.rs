//! What the leader remembers about the Services of one namespace. It reads no clock and makes no API calls.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;

use super::gaps::Gaps;
use super::notices;
use super::proposals::Proposal;
use super::state::{LoopState, Restraint};
use super::store::Entry;
use zonewise_client::samples::source::{Cause, SourceError};
use zonewise_core::cluster::name_hash::NameHash;
use zonewise_core::cluster::samples::Samples;
use zonewise_core::cluster::store::Cluster;
use zonewise_core::decide::Snapshot;
use zonewise_core::decide::policy::Policy;
use zonewise_core::load::{Hold, NamespaceLoad, Stance, TOLERANCE, Tracker, ZoneWatch};
use zonewise_core::planner::allocation::Threshold;
use zonewise_core::report::ServiceLoad;
use zonewise_core::settings::{Mode, Settings};
use zonewise_core::words;

/// Sorted by name. A map would take twice the memory.
#[derive(Debug, Default)]
pub(super) struct NamespaceHistory(Vec<ServiceHistory>);

#[derive(Debug, Default)]
struct ServiceHistory {
    name: Arc<str>,
    /// A Service that is created again starts without history.
    uid: Option<NameHash>,
    /// Endpoints that are not pods never have samples, which is no fault of the source.
    has_pods: bool,
    tracker: Tracker,
    gaps: Gaps,
    paused_until: Option<Timestamp>,
    /// The name of the present hold or pause, once it has an Event.
    announced: Option<&'static str>,
}

/// The end of a window, in one namespace.
pub(super) struct Window<'a> {
    pub cluster: &'a Cluster,
    pub settings: &'a Settings,
    pub samples: &'a Samples,
    pub zones: &'a ZoneWatch,
    pub now: Timestamp,
    pub length: Duration,
}

/// One window of one Service.
pub(super) struct Outcome {
    pub service: Arc<str>,
    pub entry: Entry,
    pub proposal: Option<Proposal>,
    /// Whether the hold or pause needs an Event.
    pub announces_hold: bool,
}

impl NamespaceHistory {
    /// `wanted` is sorted.
    pub(super) fn observe(&mut self, wanted: &[Arc<str>], window: &Window<'_>) -> Vec<Outcome> {
        self.keep_only(wanted);
        let load = NamespaceLoad::new(window.cluster, window.settings, wanted, window.samples);
        let load = load.avoiding(window.zones);
        self.0
            .iter_mut()
            .map(|it| it.observe(&load, window))
            .collect()
    }

    pub(super) fn trackers(&self) -> impl Iterator<Item = &Tracker> {
        self.0.iter().map(|it| &it.tracker)
    }

    /// Adds the new Services of `wanted`, and drops all others.
    fn keep_only(&mut self, wanted: &[Arc<str>]) {
        if self.0.iter().map(|it| &it.name).eq(wanted) {
            return;
        }
        let mut before = std::mem::take(&mut self.0).into_iter().peekable();
        let history = |name: &Arc<str>| {
            while before.next_if(|it| it.name < *name).is_some() {}
            let known = before.next_if(|it| it.name == *name);
            known.unwrap_or_else(|| ServiceHistory::new(name.clone(), None))
        };
        self.0 = wanted.iter().map(history).collect();
    }

    /// What the samples reveal about their source. `remedy` is its advice for missing or stale samples.
    pub(super) fn defect(&self, remedy: &str) -> Option<SourceError> {
        let with_pods = || self.0.iter().filter(|it| it.has_pods);
        let cause = with_pods().filter_map(|it| it.gaps.defect()).min()?;
        let affected = with_pods().filter(|it| it.gaps.defect() == Some(cause));
        let names = words::short_list(&affected.map(|it| &it.name).collect::<Vec<_>>());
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

    fn observe(&mut self, load: &NamespaceLoad<'_>, window: &Window<'_>) -> Outcome {
        let snapshot = Snapshot::take(window.cluster, Some(&self.name));
        let state = snapshot.service();
        let uid = NameHash::of_present(state.and_then(|it| it.uid.as_deref()));
        if uid != self.uid {
            *self = Self::new(self.name.clone(), uid);
        }
        let mut slices = state.into_iter().flat_map(|it| it.slices.iter());
        self.has_pods = slices.any(|slice| slice.endpoints.iter().any(|it| it.pod.is_some()));
        let policy = Policy::of(&snapshot, &self.name, window.settings);
        let is_active = policy.mode == Mode::Active;
        let params = policy.params();
        let stored = state.and_then(|it| it.stored_weights());
        let had_learned = params
            .as_ref()
            .zip(stored.as_ref())
            .is_some_and(|(params, it)| params.has_learned(it));
        let threshold = params.map_or(window.settings.threshold, |it| it.threshold);

        let observation = self.tracker.observe(load, &self.name, window.now);
        self.gaps.observe(&observation.measurement);
        let is_overloaded = matches!(&observation.measurement, Ok(fit) if fit.exceeds(threshold));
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
            proposal = Some(Proposal {
                weights,
                is_learned,
                message: notices::describe(change, is_learned),
                needs_event: is_learned != had_learned,
            });
        }
        let mut restraint = self.pause(window);
        if restraint.is_none() && is_overloaded {
            restraint = self.restraint(threshold, is_active);
        }
        let lasts = self.tracker.lasting_overload().is_some();
        let entry = Entry {
            load: ServiceLoad {
                measurement: observation.measurement,
                hold: observation.hold,
                is_one_sample: false,
            },
            // Nobody needs to act on an overload that the loop tolerates.
            is_lasting: lasts && restraint != Some(Restraint::WithinTolerance),
            state: self.tracker.stance().map(|_| LoopState {
                is_learned,
                restraint,
            }),
        };
        Outcome {
            service: self.name.clone(),
            announces_hold: is_active && self.announces(entry.load.hold.as_ref(), is_overloaded),
            entry,
            proposal,
        }
    }

    /// The present pause. Its end is fixed when it begins.
    fn pause(&mut self, window: &Window<'_>) -> Option<Restraint> {
        let Some(Stance::Paused { windows, .. }) = self.tracker.stance() else {
            self.paused_until = None;
            return None;
        };
        if self.paused_until.is_none() {
            let length = window.length * u32::try_from(*windows).ok()?;
            self.paused_until = window.now.checked_add(length).ok();
        }
        self.paused_until.map(Restraint::Paused)
    }

    /// Why the weights of an overloaded Service stay; `None` if the loop corrects them, or the overload is new.
    fn restraint(&self, threshold: Threshold, is_active: bool) -> Option<Restraint> {
        let stance = self.tracker.stance()?;
        if !is_active {
            return Some(Restraint::ModeObserve);
        }
        match stance {
            Stance::Doubting { .. } => Some(Restraint::Suspect),
            Stance::Content => {
                // The estimate sees no need for other weights. So a higher overload is one that hints do not explain.
                if self.tracker.lasting_overload()? > threshold.as_fraction() + TOLERANCE {
                    return Some(Restraint::Suspect);
                }
                Some(Restraint::WithinTolerance)
            }
            _ => None,
        }
    }

    /// A hold or a pause gets one Event, and none while the Service is not overloaded: a freeze would otherwise cause an
    /// Event for every Service. A failing zone has one Event for the whole cluster.
    fn announces(&mut self, hold: Option<&Hold>, is_overloaded: bool) -> bool {
        let name = match hold {
            Some(Hold::ZoneCollapsed { .. }) => None,
            Some(hold) => Some(hold.as_str()),
            None => self.paused_until.map(|_| "Paused"),
        };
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
