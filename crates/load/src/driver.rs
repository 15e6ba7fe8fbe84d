//! Decides when the trackers of one namespace read samples, and which of them do. The server, the simulator and the tests
//! all run the loop through this, each with its own clock and source.
//!
//! The caller:
//!
//! 1. reads the samples at the end of each window, and passes them to [`Driver::end_window`];
//! 2. asks [`Driver::due`] after each [`Driver::tick`]; and
//! 3. if a glance is due, reads the samples again, and passes them to [`Driver::glance`].
//!
//! After each reading, [`Tracker::publish`] passes it on to the reports.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::samples::Samples;

use super::learning::change::Change;
use super::sample::namespace::NamespaceLoad;
use super::tracker::{Observation, Tracker};

/// A glance comes at least a window divided by this after the last read: 10 s by default.
const MAX_READS_IN_WINDOW: u32 = 6;

/// How often in each window the leader looks for glances that are due.
const TICKS: u32 = 60;

/// The schedule of one namespace.
#[derive(Debug, Default)]
pub struct Driver {
    /// When to read the namespace again, if that can't wait for the next window.
    next_glance: Option<Timestamp>,
}

/// A Service of the namespace.
#[derive(Debug)]
pub struct Driven<'a> {
    /// As `namespace/name`.
    pub name: &'a Arc<str>,
    /// Its history.
    pub tracker: &'a mut Tracker,
    /// Whether its mode lets the loop store changes. Otherwise, it needs no glances.
    pub is_active: bool,
}

impl Driven<'_> {
    /// Whether its pods could fill up before the next window.
    pub fn needs_glances(&self) -> bool {
        self.is_active && self.tracker.needs_glances()
    }
}

/// Why a glance is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Due {
    /// The source should have new samples. If the read fails, only the next window tries again.
    Samples,
    /// Pods have lost readiness or have started. They get help even if the read fails.
    Pods,
}

/// The result of a glance at one Service.
#[derive(Debug)]
pub struct Glance {
    /// The place of the Service among those that were passed.
    pub index: usize,
    /// A change that can't wait for the next window, and its value.
    pub change: Option<(Change, StoredWeights)>,
}

impl Driver {
    /// The time between two calls of [`Self::due`].
    pub fn tick(window: Duration) -> Duration {
        window / TICKS
    }

    /// Looks at the slices and the time, which is cheap. Each glance is returned once.
    pub fn due<'a>(
        &mut self,
        services: impl IntoIterator<Item = Driven<'a>>,
        cluster: &Cluster,
        now: Timestamp,
    ) -> Option<Due> {
        let mut due = None;
        if self.next_glance.is_some_and(|at| at <= now) {
            due = Some(Due::Samples);
        }
        for service in services {
            if service.is_active && service.tracker.watch_pods(cluster, service.name, now) {
                due = Some(Due::Pods);
            }
        }
        if due.is_some() {
            self.next_glance = None;
        }
        due
    }

    /// Ends a window for all `services`, and returns their results in the same order.
    pub fn end_window<'a>(
        &mut self,
        services: impl IntoIterator<Item = Driven<'a>>,
        load: &NamespaceLoad<'_>,
        window: Duration,
        now: Timestamp,
    ) -> Vec<Observation> {
        let mut observations = Vec::new();
        let mut needs_glance = false;
        for service in services {
            observations.push(service.tracker.observe(load, service.name, now));
            needs_glance |= service.needs_glances();
        }
        self.schedule(needs_glance, load.samples, window, now);
        observations
    }

    /// Shows new samples to the `services` that can't wait for the next window.
    pub fn glance<'a>(
        &mut self,
        services: impl IntoIterator<Item = Driven<'a>>,
        load: &NamespaceLoad<'_>,
        window: Duration,
        now: Timestamp,
    ) -> Vec<Glance> {
        let mut glances = Vec::new();
        let mut needs_glance = false;
        for (index, service) in services.into_iter().enumerate() {
            if service.needs_glances() {
                let change = service.tracker.glance(load, service.name, now);
                glances.push(Glance { index, change });
                needs_glance |= service.needs_glances();
            }
        }
        self.schedule(needs_glance, load.samples, window, now);
        glances
    }

    /// The kubelets' own rhythm makes a sample a little longer than the time between two scrapes. So the reads come somewhat
    /// more often than the samples' length suggests, and miss none.
    fn schedule(
        &mut self,
        needs_glance: bool,
        samples: &Samples,
        window: Duration,
        now: Timestamp,
    ) {
        self.next_glance = None;
        if !needs_glance {
            return;
        }
        // The first samples of a new Service can come at any time.
        let length = samples.usual_length().unwrap_or(window / 2);
        if length <= window {
            let interval = (length * 3 / 4).max(window / MAX_READS_IN_WINDOW);
            self.next_glance = now.checked_add(interval).ok();
        }
    }
}
