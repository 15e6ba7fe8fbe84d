//! What the leader remembers about the Services of one namespace. It reads no clock and makes no API calls.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;

use super::gaps::Gaps;
use super::notices;
use super::proposals::Proposal;
use super::state::{HoldReason, LoopState};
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
            .map(|service| service.observe(&load, window))
            .collect()
    }

    pub(super) fn trackers(&self) -> impl Iterator<Item = &Tracker> {
        self.0.iter().map(|service| &service.tracker)
    }

    /// Adds the new Services of `wanted`, and drops all others.
    fn keep_only(&mut self, wanted: &[Arc<str>]) {
        if self.0.iter().map(|service| &service.name).eq(wanted) {
            return;
        }

        // Both lists are sorted, so one pass merges them.
        let mut before = std::mem::take(&mut self.0).into_iter().peekable();
        self.0.reserve_exact(wanted.len());
        for name in wanted {
            while before.next_if(|old| old.name < *name).is_some() {}
            let history = match before.next_if(|old| old.name == *name) {
                Some(known) => known,
                None => ServiceHistory::new(name.clone(), None),
            };
            self.0.push(history);
        }
    }

    /// What the samples reveal about their source. `remedy` is its advice for missing or stale samples.
    pub(super) fn defect(&self, remedy: &str) -> Option<SourceError> {
        let with_pods = || self.0.iter().filter(|service| service.has_pods);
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

    /// Measures the Service for one window, and returns its entry for the status API and any new weights.
    fn observe(&mut self, load: &NamespaceLoad<'_>, window: &Window<'_>) -> Outcome {
        let snapshot = Snapshot::take(window.cluster, Some(&self.name));
        let state = snapshot.service();
        let uid = NameHash::of_present(state.and_then(|state| state.uid.as_deref()));
        if uid != self.uid {
            *self = Self::new(self.name.clone(), uid);
        }
        let mut slices = state.into_iter().flat_map(|state| state.slices.iter());
        self.has_pods = slices.any(|slice| slice.endpoints.iter().any(|it| it.pod.is_some()));

        let policy = Policy::of(&snapshot, &self.name, window.settings);
        let is_active = policy.mode == Mode::Active;
        let params = policy.params();
        let stored = state.and_then(|state| state.stored_weights());
        let had_learned = match (&params, &stored) {
            (Some(params), Some(stored)) => params.has_learned(stored),
            _ => false,
        };
        let threshold = match params {
            Some(params) => params.threshold,
            None => window.settings.threshold,
        };

        let observation = self.tracker.observe(load, &self.name, window.now);
        self.gaps.observe(&observation.measurement);
        let is_overloaded = matches!(&observation.measurement, Ok(fit) if fit.exceeds(threshold));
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
            // Only leaving the starting weights, or returning to them, gets an Event. The steps in between are only logged.
            proposal = Some(Proposal {
                weights,
                is_learned,
                message: notices::describe(change, is_learned),
                needs_event: is_learned != had_learned,
            });
        }

        let paused_until = self.update_pause(window);
        let own_reason = match paused_until {
            Some(until) => Some(HoldReason::Paused(until)),
            None if is_overloaded => self.why_overload_stays(threshold, is_active),
            None => None,
        };
        // Nobody needs to act on an overload that the loop tolerates.
        let is_lasting = self.tracker.lasting_overload().is_some()
            && own_reason != Some(HoldReason::WithinTolerance);
        // The state of the cluster outranks the loop's own reasons.
        let reason = match &observation.hold {
            Some(hold) => Some(HoldReason::Cluster(hold.clone())),
            None => own_reason,
        };
        let announces_hold = is_active && self.announce(reason.as_ref(), is_overloaded);

        // Only a Service whose weights follow its load has a stance.
        let mut state = None;
        if self.tracker.stance().is_some() {
            state = Some(LoopState { is_learned, reason });
        }
        let entry = Entry {
            load: ServiceLoad {
                measurement: observation.measurement,
                hold: observation.hold,
                is_one_sample: false,
            },
            is_lasting,
            state,
        };
        Outcome {
            service: self.name.clone(),
            announces_hold,
            entry,
            proposal,
        }
    }

    /// Returns the end of the present pause, which is fixed when the pause begins.
    fn update_pause(&mut self, window: &Window<'_>) -> Option<Timestamp> {
        let Some(Stance::Paused { windows, .. }) = self.tracker.stance() else {
            self.paused_until = None;
            return None;
        };
        if self.paused_until.is_none() {
            let length = window.length * u32::try_from(*windows).ok()?;
            self.paused_until = window.now.checked_add(length).ok();
        }
        self.paused_until
    }

    /// Why the weights of an overloaded Service stay; `None` if the loop corrects them, or the overload is new.
    fn why_overload_stays(&self, threshold: Threshold, is_active: bool) -> Option<HoldReason> {
        let stance = self.tracker.stance()?;
        if !is_active {
            return Some(HoldReason::ModeObserve);
        }
        match stance {
            Stance::Doubting { .. } => Some(HoldReason::Suspect),
            Stance::Content => {
                // The estimate sees no need for other weights. So a higher overload is one that hints do not explain.
                if self.tracker.lasting_overload()? > threshold.as_fraction() + TOLERANCE {
                    return Some(HoldReason::Suspect);
                }
                Some(HoldReason::WithinTolerance)
            }
            _ => None,
        }
    }

    /// Returns whether `reason` needs an Event now, and remembers that it got one.
    ///
    /// A hold or a pause gets one Event, and none while the Service is not overloaded: a freeze would otherwise cause an
    /// Event for every Service.
    fn announce(&mut self, reason: Option<&HoldReason>, is_overloaded: bool) -> bool {
        let name = match reason {
            // A failing zone has one Event for the whole cluster.
            Some(HoldReason::Cluster(Hold::ZoneCollapsed { .. })) => None,
            Some(reason) if reason.is_hold_or_pause() => Some(reason.as_str()),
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
