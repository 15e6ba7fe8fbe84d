//! Derives zone weights from the ready endpoints of a Service's callers: the Services listed in its
//! `zonewise.dev/callers` annotation.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::snapshot::{EndpointZone, Snapshot};
use crate::cluster::metadata::callers::Callers;
use crate::cluster::metadata::weights::{MAX_TOTAL, StoredWeights};
use crate::planner::zone_weights::ZoneWeights;
use crate::settings::Settings;

/// Ready endpoints by zone, sorted by name. No count is zero.
pub type ReadyByZone = Vec<(Arc<str>, u32)>;

/// The callers of a Service as they are in the cache.
#[derive(Debug, Clone)]
pub struct CallerCounts {
    /// The Service's annotation. A name like `svc/front` is replaced by the Service that it means.
    pub callers: Callers,
    /// One entry for each caller, in the order of their names.
    pub counts: Vec<CallerCount>,
    /// The newest weights on the Service's slices.
    pub stored: Option<StoredWeights>,
}

/// The ready endpoints of one caller.
#[derive(Debug, Clone, Default)]
pub struct CallerCount {
    /// Why the caller has no endpoints to count, if it has none.
    pub problem: Option<CallerProblem>,
    /// Endpoints in zones that have capacity. Only these endpoints have weight.
    pub zones: ReadyByZone,
    /// Endpoints in other zones.
    pub without_capacity: u32,
    /// Endpoints without a known zone.
    pub without_zone: u32,
    /// Endpoints on Windows nodes, where kube-proxy ignores hints. The other counts exclude them.
    pub on_windows: u32,
}

/// Why a caller adds no weight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum CallerProblem {
    /// `--callers-across-namespaces=false` excludes the caller. Its existence is not checked.
    OtherNamespace,
    /// The Service does not exist.
    NotFound,
    /// The Service has no ready endpoint.
    NoReadyEndpoints,
}

impl CallerProblem {
    /// A clause that follows the caller's name.
    pub fn message(self) -> &'static str {
        match self {
            Self::OtherNamespace => {
                "is in another Namespace, so no caller counts without callersAcrossNamespaces=true"
            }
            Self::NotFound => {
                "does not exist and weighs nothing; create the Service or correct the name"
            }
            Self::NoReadyEndpoints => "has no ready endpoint and weighs nothing",
        }
    }
}

impl CallerCounts {
    /// Counts the `callers` of `service` (`namespace/name`).
    pub fn take(
        snapshot: &Snapshot<'_>,
        service: &str,
        callers: &Callers,
        settings: &Settings,
    ) -> Self {
        let callers = resolve(snapshot, service, callers, settings);
        let counts = callers.names().map(|caller| {
            count(snapshot, service, caller, settings).unwrap_or_else(|problem| CallerCount {
                problem: Some(problem),
                ..CallerCount::default()
            })
        });
        Self {
            counts: counts.collect(),
            callers,
            stored: snapshot.weights.clone(),
        }
    }

    /// Computes zone weights from the current counts.
    pub fn weights(&self) -> ZoneWeights {
        weigh(&self.callers, self.counts.iter().map(|count| &count.zones))
    }
}

/// Resolves names like `svc/front`. An excluded Namespace is not searched, so that the result reveals nothing about it.
pub fn resolve(
    snapshot: &Snapshot<'_>,
    service: &str,
    callers: &Callers,
    settings: &Settings,
) -> Callers {
    callers.resolve(|caller| {
        let state = snapshot.cluster.service(caller);
        !is_excluded(service, caller, settings)
            && state.is_some_and(|state| state.service.is_some())
    })
}

/// The first caller of `service` that the settings exclude. The others alone would not show where
/// the clients are, so no caller counts then.
pub fn excluded_caller(
    snapshot: &Snapshot<'_>,
    service: &str,
    settings: &Settings,
) -> Option<String> {
    let own = snapshot.annotations();
    // The Service's own weights override its callers.
    if !settings.callers_in_namespace_only || own.zone_weights.is_some() {
        return None;
    }
    let callers = resolve(
        snapshot,
        service,
        own.callers.as_ref()?.as_ref().ok()?,
        settings,
    );
    let excluded = callers
        .names()
        .find(|it| is_excluded(service, it, settings));
    excluded.map(str::to_owned)
}

fn is_excluded(service: &str, caller: &str, settings: &Settings) -> bool {
    settings.callers_in_namespace_only && caller.split('/').next() != service.split('/').next()
}

/// Counts the ready endpoints of one `caller` of `service` by zone.
fn count(
    snapshot: &Snapshot<'_>,
    service: &str,
    caller: &str,
    settings: &Settings,
) -> Result<CallerCount, CallerProblem> {
    // This check comes first, so that the result does not reveal whether an excluded Service exists.
    if is_excluded(service, caller, settings) {
        return Err(CallerProblem::OtherNamespace);
    }
    let state = snapshot.cluster.service(caller);
    let state = state.ok_or(CallerProblem::NotFound)?;
    let spread = state.spread().ok_or(CallerProblem::NotFound)?;
    if spread.is_empty() {
        return Err(CallerProblem::NoReadyEndpoints);
    }

    let zones = snapshot.capacity.capacity.zones.iter();
    let mut count = CallerCount {
        zones: zones.map(|zone| (zone.name.clone(), 0)).collect(),
        ..CallerCount::default()
    };
    let windows = state.spread_on_windows(&snapshot.capacity);
    for &(location, ready) in spread {
        // kube-proxy on Windows ignores hints, so clients there add no weight to their zone.
        let found = windows.binary_search_by_key(&location, |(location, _)| *location);
        let on_windows = found.map_or(0, |index| windows[index].1);
        count.on_windows += on_windows;
        let ready = ready - on_windows;
        match snapshot.zone_at(location) {
            EndpointZone::Counted(zone) => count.zones[usize::from(zone)].1 += ready,
            EndpointZone::NoCapacity => count.without_capacity += ready,
            EndpointZone::Unknown => count.without_zone += ready,
        }
    }
    count.zones.retain(|(_, ready)| *ready > 0);
    Ok(count)
}

/// Computes each zone's weight: ready endpoints times the caller's factor, summed over all callers. If the total is too
/// large, scales all weights down.
pub(in crate::decide) fn weigh<'a>(
    callers: &Callers,
    counts: impl Iterator<Item = &'a ReadyByZone>,
) -> ZoneWeights {
    let mut sums: BTreeMap<&str, u128> = BTreeMap::new();
    for (factor, zones) in callers.factors().zip(counts) {
        for (zone, ready) in zones {
            *sums.entry(zone).or_default() += u128::from(factor) * u128::from(*ready);
        }
    }
    // Weights are rounded up so that none becomes zero. Scaling to half the limit leaves a margin for rounding.
    let divisor = sums.values().sum::<u128>().div_ceil((MAX_TOTAL / 2).into());
    let scale = |sum: u128| u64::try_from(sum.div_ceil(divisor)).expect("it is scaled to fit");
    sums.into_iter()
        .map(|(zone, sum)| (zone, scale(sum)))
        .collect()
}
