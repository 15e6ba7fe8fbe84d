//! The safe start: a Service's first hints have a spread of 100 %, because nothing has shown yet
//! where its clients are.
//!
//! The webhook stores that spread in the same write as the hints, as if the load loop had set it.
//! The value needs no clock, so all replicas write the same one, and any value of the leader
//! replaces it. `learning/opt_in/start.rs` in `zonewise-load` says when the loop narrows it.
//!
//! A Service gets a start if no weights say where its clients are, and:
//!
//! - it has no hints, as after an opt-in or a scale from zero;
//! - its slices store nothing, and Overlap would change which pods it lends;
//! - it was skipped until now, so that any hints are only those of an incident;
//! - its stored weights name only zones without nodes; or
//! - its stored weights are the pod counts of callers that the settings exclude.
//!
//! The weights of removed callers stay, and count as learned.

use jiff::Timestamp;

use super::decision::Decision;
use super::slice::{decide, decide_all};
use crate::cluster::metadata::pick::Pick;
use crate::cluster::metadata::tuning::Tuning;
use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::records::slice::SliceRecord;
use crate::decide::input::callers::excluded_caller;
use crate::decide::input::same_zone::{is_hinted_elsewhere, lends};
use crate::decide::input::siblings::is_ignored;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::stored::StoredHints;
use crate::decide::policy::{OptInSource, Policy};
use crate::decide::verdict::Verdict;
use crate::planner::zone_weights::ZoneWeights;
use crate::settings::{Mode, Settings};

/// Like [`decide`], for the webhook. If the write begins a safe start, gives hints to a skipped
/// Service, or lends a pod under the safety net before any sample, the `snapshot` gets the value
/// that the slice must store.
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
        && let Some(value) = first_value(snapshot, &snapshot.capacity().weights)
    {
        *snapshot = snapshot.with_stored(Some(value));
        return decide(snapshot, service, sent, stored, settings);
    }
    // Without this value, the hints of an incident would count as a place once it is over.
    let previous = snapshot.weights.as_ref();
    if let Some(name) = service
        && snapshot.cluster.options().leader_picks
        && let Some(params) = &decision.params
        && params.is_inherited_overlap()
        && !params.stores_weights()
        && decision.verdict() == Verdict::Hints
        && previous.is_none_or(|it| it.skip().is_none())
        && let Some(Pick::Skipped(skip)) = Policy::of(snapshot, name, settings).pick
    {
        let value = StoredWeights::skipping(previous, Timestamp::UNIX_EPOCH, skip);
        *snapshot = snapshot.with_stored(value);
    }
    // Without this value, they would pass for the hints of a Namespace's Overlap.
    let previous = snapshot.weights.as_ref();
    if let Some(name) = service
        && snapshot.cluster.options().leader_picks
        && let Some(params) = &decision.params
        && params.source == OptInSource::TrafficDistribution
        && previous.is_none_or(|it| !it.is_by_net() && !it.has_zones())
        && lends(&decision.apply(sent))
        && Policy::of(snapshot, name, settings).net.is_some()
    {
        let value = StoredWeights::after(previous, Timestamp::UNIX_EPOCH, &ZoneWeights::default());
        *snapshot = snapshot.with_stored(value.map(StoredWeights::by_net));
    }
    decision
}

/// Whether the Service `name` gets a safe start once its cached slices pass the webhook.
pub fn would_start(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> bool {
    // These checks spare most Services the plan below.
    if !snapshot.cluster.options().safe_start
        || has_started(snapshot, name, cached(snapshot), settings)
    {
        return false;
    }
    let mut decided = cached(snapshot).zip(decide_all(snapshot, Some(name), settings));
    let stored = StoredHints::AsSent;
    decided.any(|(slice, decision)| starts(snapshot, name, slice, &stored, &decision, settings))
}

/// Whether the `decision` for `sent` would give the Service new hints, by a mere guess.
fn starts(
    snapshot: &Snapshot<'_>,
    name: &str,
    sent: &SliceRecord,
    stored: &StoredHints,
    decision: &Decision,
    settings: &Settings,
) -> bool {
    // 1. Callers and all weights say where the clients are. The leader ends stored weights once the
    // pods are gone.
    let Some(params) = &decision.params else {
        return false;
    };
    let has_weights =
        params.zone_weights.is_some() && !has_foreign_weights(snapshot, name, settings);
    let is_guess = !has_weights && params.callers.is_none();
    let is_planned = decision.mode == Mode::Active && decision.verdict() == Verdict::Hints;
    if !snapshot.cluster.options().safe_start || !params.learns() || !is_guess || !is_planned {
        return false;
    }

    // 2. The cache can lag behind the stored slice, so the hints of both count.
    let before = stored.apply_to(sent);
    if has_started(snapshot, name, cached(snapshot).chain([&*before]), settings) {
        return false;
    }

    // 3. Only pods have samples, and the safety net begins with Kubernetes' hints.
    let mut endpoints = cached(snapshot).chain([sent]).flat_map(|it| &it.endpoints);
    let has_pods = endpoints.any(|it| it.pod.is_some());
    if !has_pods || Policy::of(snapshot, name, settings).net.is_some() {
        return false;
    }

    // 4. Hints from Kubernetes, or from annotations that are gone, count as a start only if Overlap
    // would keep them. The cached pods decide that, so that a lost pod begins no start.
    let mut slices = cached(snapshot).filter(|it| !is_ignored(it, settings));
    let has_hints = before.has_zone_hints() || slices.any(SliceRecord::has_zone_hints);
    if !has_hints || has_void_value(snapshot, name, settings) {
        return true;
    }
    let involves_lending = cached(snapshot).any(lends) || lends(&decision.apply(sent));
    involves_lending && plans_other_hints(snapshot, name, settings)
}

fn cached<'a>(snapshot: &'a Snapshot<'_>) -> impl Iterator<Item = &'a SliceRecord> {
    snapshot.slices().map(|slice| &**slice)
}

/// Whether the load loop has stored a value, and one of `slices` has hints that must be zonewise's.
/// Under a `trafficDistribution`, hints that lend no pod may be Kubernetes' own.
fn has_started<'a>(
    snapshot: &Snapshot<'_>,
    name: &str,
    slices: impl Iterator<Item = &'a SliceRecord>,
    settings: &Settings,
) -> bool {
    if snapshot.weights.is_none() || has_void_value(snapshot, name, settings) {
        return false;
    }
    let service = snapshot.record();
    let mut slices = slices.filter(|it| !is_ignored(it, settings));
    if service.is_some_and(|it| it.traffic_distribution.is_some()) {
        return slices.any(lends);
    }
    slices.any(SliceRecord::has_zone_hints)
}

/// Whether the stored value says nothing about the safety of the present hints.
fn has_void_value(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> bool {
    was_skipped(snapshot) || has_foreign_weights(snapshot, name, settings)
}

/// Whether a slice still stores a skip, and no weights have followed it.
fn was_skipped(snapshot: &Snapshot<'_>) -> bool {
    let mut zones = snapshot.weights.iter().flat_map(StoredWeights::zones);
    let mut values = cached(snapshot).filter_map(|it| it.weights.as_ref());
    zones.next().is_none() && values.any(|it| it.skip().is_some())
}

/// Whether the stored weights name only zones without nodes, as after a restore from another
/// cluster, or count the pods of a caller that the Service may not see.
fn has_foreign_weights(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> bool {
    let Some(stored) = &snapshot.weights else {
        return false;
    };
    if stored.has_counts() && excluded_caller(snapshot, name, settings).is_some() {
        return true;
    }
    let zones = &snapshot.capacity().capacity.zones;
    let has_nodes = |name| zones.iter().any(|it| it.nodes > 0 && &*it.name == name);
    stored.has_zones() && !stored.zones().any(|(name, _)| has_nodes(name))
}

/// Whether the plan for the cached slices changes where a ready endpoint is lent.
fn plans_other_hints(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> bool {
    for (slice, decision) in cached(snapshot).zip(decide_all(snapshot, Some(name), settings)) {
        let planned = decision.apply(slice);
        for (now, then) in slice.endpoints.iter().zip(&planned.endpoints) {
            let is_lent = is_hinted_elsewhere(now) || is_hinted_elsewhere(then);
            if now.is_ready() && is_lent && now.hints != then.hints {
                return true;
            }
        }
    }
    false
}

/// The zones' shares of the `weights`, with the widest spread. Only learned weights can have a
/// spread, so the value has their form.
pub fn first_value(snapshot: &Snapshot<'_>, weights: &[u64]) -> Option<StoredWeights> {
    /// 100 %, in the millionths of a weight.
    const WHOLE: u128 = 100_000_000;
    let capacity = snapshot.capacity();
    let total: u128 = weights.iter().copied().map(u128::from).sum();

    let mut percentages = Vec::new();
    for (zone, weight) in capacity.capacity.zones.iter().zip(weights) {
        let percentage = (WHOLE * u128::from(*weight)).checked_div(total)?;
        if percentage > 0 {
            percentages.push((&*zone.name, u64::try_from(percentage).ok()?));
        }
    }
    let percentages = percentages.into_iter().collect();

    let previous = snapshot.weights.as_ref();
    let weights = StoredWeights::learned(previous, Timestamp::UNIX_EPOCH, &percentages)?;
    Some(weights.with_tuning(Tuning::START))
}
