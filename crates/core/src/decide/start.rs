//! The safe start: a Service's first hints have a spread of 100 %, because nothing has shown yet
//! where its clients are.
//!
//! The webhook stores that spread in the same write as the hints, as if the load loop had set it.
//! The value needs no clock, so all replicas write the same one, and any value of the leader
//! replaces it. `load/learning/start.rs` says when the loop narrows it.

use jiff::Timestamp;

use super::decision::Decision;
use super::policy::{Policy, uses_confirmed};
use super::removal::lends;
use super::siblings::is_ignored;
use super::slice::{decide, decide_all};
use super::snapshot::Snapshot;
use super::stored::StoredHints;
use super::verdict::Verdict;
use crate::cluster::slice::SliceRecord;
use crate::cluster::tuning::Tuning;
use crate::cluster::weights::StoredWeights;
use crate::planner::floor::EVEN;
use crate::settings::{Mode, Settings};

/// Like [`decide`], for the webhook. If the write begins a safe start, the `snapshot` gets the
/// value that the slice must store.
pub fn decide_write(
    snapshot: &mut Snapshot<'_>,
    service: Option<&str>,
    sent: &SliceRecord,
    stored: &StoredHints,
    settings: &Settings,
) -> Decision {
    let decision = decide(snapshot, service, sent, stored, settings);
    if let Some(name) = service
        && starts(snapshot, name, sent, stored, &decision, settings)
        && let Some(value) = starting_value(snapshot)
    {
        *snapshot = snapshot.with_stored(Some(value));
        return decide(snapshot, service, sent, stored, settings);
    }
    decision
}

/// Whether the Service `name` gets a safe start once its cached slices pass the webhook.
pub(crate) fn would_start(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> bool {
    // These checks spare most Services the plan below.
    if !snapshot.cluster.options().safe_start || has_own_hints(snapshot, cached(snapshot), settings)
    {
        return false;
    }
    let mut decided = cached(snapshot).zip(decide_all(snapshot, Some(name), settings));
    let stored = StoredHints::AsSent;
    decided.any(|(slice, decision)| starts(snapshot, name, slice, &stored, &decision, settings))
}

/// Whether the `decision` for `sent` would give the Service its first hints, by a mere guess.
fn starts(
    snapshot: &Snapshot<'_>,
    name: &str,
    sent: &SliceRecord,
    stored: &StoredHints,
    decision: &Decision,
    settings: &Settings,
) -> bool {
    // 1. Callers, annotated weights and learned weights all say where the clients are. A confirmed
    // capacity never expires, so it may be far older than the pods.
    let Some(params) = &decision.params else {
        return false;
    };
    let is_by_nodes = params.zone_weights.is_none() || uses_confirmed(params, snapshot);
    let is_guess = is_by_nodes && params.callers.is_none();
    let is_planned = decision.mode == Mode::Active && decision.verdict() == Verdict::Hints;
    if !snapshot.cluster.options().safe_start || !params.learns() || !is_guess || !is_planned {
        return false;
    }

    // 2. A Service that has hints has started, perhaps under an earlier release. The cache can lag
    // behind the stored slice, so both count.
    if has_own_hints(snapshot, cached(snapshot), settings) {
        return false;
    }
    let before = stored.apply_to(sent);
    if has_own_hints(snapshot, [&*before].into_iter(), settings) {
        return false;
    }

    // 3. Only pods have samples, and the safety net begins with Kubernetes' hints.
    let has_pods = sent.endpoints.iter().any(|it| it.pod.is_some());
    if !has_pods || Policy::of(snapshot, name, settings).net.is_some() {
        return false;
    }

    // 4. Kubernetes' hints count as a start only if Overlap would keep them. The cached pods
    // decide that, so that a lost pod begins no start.
    let mut slices = cached(snapshot).filter(|it| !is_ignored(it, settings));
    if !before.has_zone_hints() && !slices.any(SliceRecord::has_zone_hints) {
        return true;
    }
    lends(&decision.apply(sent)) && plans_to_lend(snapshot, name, settings)
}

fn cached<'a>(snapshot: &'a Snapshot<'_>) -> impl Iterator<Item = &'a SliceRecord> {
    let state = snapshot.service().into_iter();
    state.flat_map(|state| state.slices.iter().map(|slice| &**slice))
}

/// Whether one of `slices` has hints that must be zonewise's. Hints that lend no pod may be
/// Kubernetes' own, also if the opt-in has just replaced the setting that asked for them.
fn has_own_hints<'a>(
    snapshot: &Snapshot<'_>,
    slices: impl Iterator<Item = &'a SliceRecord>,
    settings: &Settings,
) -> bool {
    let service = snapshot.service().and_then(|it| it.service.as_deref());
    let mut slices = slices.filter(|it| !is_ignored(it, settings));
    let has_distribution = service.is_some_and(|it| it.traffic_distribution.is_some());
    if has_distribution || snapshot.weights.is_none() {
        return slices.any(lends);
    }
    slices.any(SliceRecord::has_zone_hints)
}

/// Whether the plan for the cached slices lets a pod serve another zone than its own.
fn plans_to_lend(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> bool {
    let mut decided = cached(snapshot).zip(decide_all(snapshot, Some(name), settings));
    decided.any(|(slice, decision)| lends(&decision.apply(slice)))
}

/// The zones' shares of the capacity, with the widest spread. Only learned weights can have a
/// spread, so the value has their form, and 0.1.8 narrows it like any other.
fn starting_value(snapshot: &Snapshot<'_>) -> Option<StoredWeights> {
    /// 100 %, in the millionths of a weight.
    const WHOLE: u128 = 100_000_000;
    let capacity = snapshot.capacity();
    let total: u128 = capacity.weights.iter().copied().map(u128::from).sum();

    let mut percentages = Vec::new();
    for (zone, weight) in capacity.capacity.zones.iter().zip(&capacity.weights[..]) {
        let percentage = (WHOLE * u128::from(*weight)).checked_div(total)?;
        if percentage > 0 {
            percentages.push((&*zone.name, u64::try_from(percentage).ok()?));
        }
    }
    let percentages = percentages.into_iter().collect();

    let previous = snapshot.weights.as_ref();
    let weights = StoredWeights::learned(previous, Timestamp::UNIX_EPOCH, &percentages)?;
    Some(weights.with_tuning(Tuning {
        spread: EVEN,
        is_start: true,
        ..Tuning::default()
    }))
}
