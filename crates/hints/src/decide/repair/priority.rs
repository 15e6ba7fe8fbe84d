//! The order in which the leader repairs Services. Its writes have a rate limit, so hundreds can wait after nodes join.

use std::cmp::Reverse;

use super::breach::{Breach, find_in_stored};
use crate::decide::checks::limits;
use crate::decide::checks::overloaded::{self, Overloaded};
use crate::decide::input::siblings::has_partial_hints;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::merge::merged::{Merged, Port};
use crate::decide::policy::Policy;
use crate::settings::{Mode, Settings};

/// Why a Service's slices need a write, most urgent first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// Other zones use an isolated zone.
    Isolation,
    /// Clients depend on a dead pod.
    DeadPod,
    /// The load loop has found a full pod. Only the leader knows that, so [`Self::of`] never returns this.
    Help,
    /// Only some ready endpoints have hints, as between the writes of two slices. kube-proxy then ignores all hints, but
    /// Calico with eBPF sends a zone's traffic to the few that name it.
    PartialHints,
    /// A zone has fewer endpoints than a spread demands.
    Spread,
    /// Some data planes have no backend for a zone or a node.
    NoBackend,
    /// An endpoint exceeds the ceiling. This has its load in thousandths of the ceiling, so that the worst comes first.
    Overload(Reverse<u64>),
    /// New weights or a new tuning take load off a pod. As with [`Self::Help`], only the leader knows that.
    Relief,
    /// The stored hints do no harm.
    #[default]
    Drift,
}

impl Priority {
    /// Judges the stored hints of the Service `name` (`namespace/name`). `breach` is what [`Breach::find`] returns.
    pub fn of(
        snapshot: &Snapshot<'_>,
        name: &str,
        settings: &Settings,
        breach: Option<&Breach>,
    ) -> Self {
        let priority = match breach {
            Some(Breach::EntersIsolatedZone { .. }) => Self::Isolation,
            Some(Breach::UsesNotReadyNode { .. }) => Self::DeadPod,
            Some(Breach::ZoneNotNamed { .. } | Breach::LosesOwnZone { .. }) => Self::NoBackend,
            Some(Breach::Overloaded(overloaded)) => Self::Overload(Reverse(severity(overloaded))),
            None => Self::Drift,
        };
        if let Some(state) = snapshot.service()
            && has_partial_hints(state, settings)
            && Policy::of(snapshot, name, settings).mode == Mode::Active
        {
            return priority.min(Self::PartialHints);
        }
        if lacks_spread(snapshot, name, settings) {
            return priority.min(Self::Spread);
        }
        priority
    }

    /// Whether the write goes ahead although the Service is still changing.
    pub fn is_urgent(self) -> bool {
        self != Self::Drift
    }
}

/// A high threshold says that the pods have headroom, so +205 % under a threshold of 200 % is milder than +50 % under 20 %.
fn severity(overloaded: &Overloaded) -> u64 {
    let load = 1_000 + u64::from(overloaded.worst_overload.thousandths());
    let ceiling = 1_000_000 + u64::from(overloaded.threshold.millionths());
    load * 1_000_000 / ceiling
}

/// Whether the stored hints are narrower than the spread of the user or of the load loop.
fn lacks_spread(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> bool {
    let weights = snapshot.weights.as_ref();
    let is_spread_by_loop = weights.is_some_and(|weights| weights.tuning().spread > 0);
    // Most Services have no spread, and this saves merging their slices.
    if !is_spread_by_loop && snapshot.fixed_spread() == 0 {
        return false;
    }
    let narrow = find_in_stored(snapshot, name, settings, |merged| {
        let mut ports = merged.ports.iter();
        ports.position(|port| is_below_floor(merged, port))
    });
    narrow.is_some()
}

fn is_below_floor(merged: &Merged<'_>, port: &Port<'_>) -> bool {
    // If kube-proxy ignores the hints, each zone uses all endpoints.
    match overloaded::evaluate_followed(merged, port, None) {
        Some(evaluation) => !limits::meets_floor(merged, port, &evaluation),
        None => false,
    }
}
