//! Rules 2 to 4 of the safety net: when it stores a higher or a lower need, with the zones' shares.

use zonewise_hints::cluster::metadata::need::{Need, RESERVE};
use zonewise_hints::cluster::usage::utilization::BUSY;
use zonewise_hints::decide::policy::Net;
use zonewise_hints::decide::policy::headroom::EARLIEST;

use crate::judge::need::MeasuredNeed;
use crate::learning::Reading;
use crate::learning::change::{Comparison, WeightsUpdate};
use crate::learning::needs::{has_outgrown, is_far_too_high, misses_target};
use crate::learning::safe_step::makes_pods_nearly_busy;
use crate::learning::shared::Shared;
use crate::sample::namespace::CachedService;
use crate::sample::routing::float;
use crate::sample::shares::normalize;
use crate::state::cause::ChangeCause;

/// Stored shares, needs and thresholds are rounded. Together, they are off by less than this factor.
const ROUNDED: f64 = 1.02;

/// Help begins at the target, and ends only if this multiple of the traffic stays under it.
const TO_SPARE: f64 = 1.04;

/// The traffic that a write would describe.
struct Traffic {
    shares: Vec<f64>,
    /// How many pods it needs, without a reserve.
    pods: f64,
    collapsed_zone: Option<usize>,
}

/// What an update does to the hints.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    SameHints,
    MoreInZone,
    /// Other hints, which keep no more traffic in its zone.
    Lends,
}

/// The update to a higher need, or to shares under which a zone needs more.
pub(super) fn raise(
    shared: &Shared,
    reading: Reading<'_>,
    demand: &[f64],
) -> Option<WeightsUpdate> {
    let service = reading.service;
    let measured = reading.busy.measured_need.as_ref()?;
    let is_quiet = measured.is_quiet();
    // The spread of Overlap's start helps no pod, so a quiet Service need not wait for its steps.
    let is_start = service.net == Some(Net::Inherited) && service.tuning().is_start;
    let ends_start = is_start && is_quiet && service.fixed_spread() == 0;
    // Pods whose load lags may be dead, and must not be lent.
    if shared.response.is_lagging() || (service.has_own_spread() && !ends_start) {
        return None;
    }

    let has_learned = reading.revealing_loads().is_some() && shared.holds.hold(service).is_none();
    // No sample can show the shares while all pods are in one zone. The nodes' guess then
    // stands in for them, so that the first pod of another zone gets help.
    let is_in_one_zone = reading.pod_loads.is_some() && service.is_in_one_zone();
    let knows_shares = has_learned || service.is_learned() || is_in_one_zone;
    match service.net? {
        Net::Unmeasured if is_quiet => return None,
        // Pods that warm up are not counted, so the need could be far too low.
        Net::Inherited if reading.pods.has_young_pods() => return None,
        // Kubernetes' hints could fill pods, and a sample will show the shares without them.
        Net::Inherited if !is_quiet && reading.pod_loads.is_none() && !service.lacks_hints() => {
            return None;
        }
        // Kubernetes' hints suit a quiet Service, and they show the shares of any other.
        Net::Inherited if (is_quiet || !knows_shares) && service.fixed_spread() == 0 => {
            let comparison = Comparison::new(service, demand);
            return comparison.change_to(None, ChangeCause::SpareCpu).ok()?;
        }
        // These samples can't move the shares, and the old ones may not fit the new need.
        Net::Measured if reading.pod_loads.is_none() => return None,
        _ if !knows_shares => return None,
        _ => {}
    }

    // Load that ignores the hints, as from an ingress, passes for the demand of the zone that
    // borrows. So only a pod beyond the target moves the shares of such a Service.
    let mut zone_shares = demand;
    if service.is_helped() && measured.hot_zones.is_empty() {
        zone_shares = &service.present;
    }
    let collapsed_zone = held_zone(shared, reading);
    let traffic = Traffic::new(service, zone_shares, measured.pods, collapsed_zone);
    let comparison = Comparison::new(service, &traffic.shares);
    let recent = stored_need(service).min(shared.needs.highest());
    let with_reserve = RESERVE * traffic.pods;
    let wanted = recent.max(with_reserve);
    let harmless = highest_need_for_hints(service, &comparison)?;

    // A full thread hides a part of an overload, so the usual tolerance does not apply to it.
    let has_grown = traffic.has_grown(service, traffic.pods);
    let is_short = misses_target(service, &comparison, with_reserve)
        || ((has_grown || measured.has_full_thread) && with_reserve > harmless);
    if is_short
        && !shared.response.is_paused()
        && let Some(help) = traffic.help(service, measured, wanted)
        && !risks_help(&comparison, &help, reading)
    {
        return Some(help);
    }

    if !traffic.has_grown(service, traffic.pods.min(harmless)) {
        return None;
    }
    let (update, _) = traffic.store(service, wanted.min(harmless))?;
    if risks_help(&comparison, &update, reading) {
        return None;
    }
    Some(update)
}

/// Kubernetes' hints suit a quiet Service, so a fixed spread that was removed needs no steps.
pub(super) fn end_spread_if_quiet(reading: Reading<'_>) -> Option<WeightsUpdate> {
    let service = reading.service;
    let is_quiet = reading.busy.measured_need.as_ref()?.is_quiet();
    // Pods that warm up are not counted, so the need could be far too low.
    if !is_quiet || service.fixed_spread() > 0 || reading.pods.has_young_pods() {
        return None;
    }
    let comparison = Comparison::new(service, &service.present);
    comparison.change_to(None, ChangeCause::SpareCpu).ok()?
}

/// The update to a lower need, once it is due.
pub(super) fn lower(shared: &Shared, reading: Reading<'_>) -> Option<WeightsUpdate> {
    let service = reading.service;
    if service.net != Some(Net::Measured) || shared.patience.windows_left(reading.window) > 0 {
        return None;
    }
    // Pods that do no work understate the need. If that lasts, a pause ends the help.
    if shared.response.is_lagging() {
        return None;
    }
    // Without usable loads, the need could not rise again. It then falls only to end a borrowing.
    if reading.pod_loads.is_none() && service.keeps_to_own_zones() {
        return None;
    }
    let highest = shared.needs.upper_bound()?;
    let demand = shared.demand.shares();
    let traffic = Traffic::new(service, &demand, highest, held_zone(shared, reading));
    let spare = if service.keeps_to_own_zones() {
        1.0
    } else {
        TO_SPARE
    };
    let pods = Need::of(spare * RESERVE * traffic.pods).pods();
    let is_due = is_far_too_high(service, &traffic.shares, pods);
    if !is_due && service.keeps_to_own_zones() {
        return None;
    }
    let (mut update, mut effect) = traffic.store(service, pods)?;
    // As when the need rises, a Service that goes on borrowing keeps its shares.
    if is_due && effect == Effect::SameHints && service.is_helped() {
        let as_stored = Traffic {
            shares: service.present.clone(),
            ..traffic
        };
        (update, effect) = as_stored.store(service, pods)?;
    }
    let comparison = Comparison::new(service, &traffic.shares);
    match effect {
        Effect::MoreInZone if !makes_pods_nearly_busy(&comparison, &update, reading) => {
            Some(update)
        }
        Effect::SameHints if is_due => Some(update),
        _ => None,
    }
}

/// The zone whose load has collapsed, for as long as its pods count as possibly broken.
fn held_zone(shared: &Shared, reading: Reading<'_>) -> Option<usize> {
    shared.collapse_hold(reading)?;
    reading
        .service
        .zone_number(shared.baseline.collapsed_zone()?)
}

impl Traffic {
    /// The measured `shares` of so many `pods`. Broken pods use no CPU although their clients
    /// remain, so a `collapsed_zone` counts with what is stored for it.
    ///
    /// Example: without the reserve, one pod is stored for each of three zones. The samples show
    /// 2, 1 and 0. The traffic then needs four pods, with the shares 50, 25 and 25 %.
    fn new(
        service: &CachedService<'_>,
        shares: &[f64],
        pods: f64,
        collapsed_zone: Option<usize>,
    ) -> Self {
        if let Some(collapsed) = collapsed_zone
            && pods > 0.0
        {
            let mut by_zone: Vec<f64> = shares.iter().map(|share| share * pods).collect();
            let stored = service.present[collapsed] * stored_need(service) / RESERVE;
            by_zone[collapsed] = by_zone[collapsed].max(stored);
            return Self {
                shares: normalize(by_zone.iter().copied()),
                pods: by_zone.iter().sum(),
                collapsed_zone,
            };
        }
        Self {
            shares: shares.to_vec(),
            pods,
            collapsed_zone: None,
        }
    }

    /// Whether so many `pods` exceed the stored need, or any zone needs clearly more than its part.
    fn has_grown(&self, service: &CachedService<'_>, pods: f64) -> bool {
        if service.net != Some(Net::Measured) || pods > stored_need(service) {
            return true;
        }
        let mut zones = service.present.iter().zip(&self.shares);
        zones.any(|(before, now)| has_outgrown(before * stored_need(service), now * pods))
    }

    /// The update to a need of so many `pods`, if its hints help a pod that is beyond the target.
    fn help(
        &self,
        service: &CachedService<'_>,
        measured: &MeasuredNeed,
        pods: f64,
    ) -> Option<WeightsUpdate> {
        if measured.hot_zones.is_empty() {
            return None;
        }
        let (mut update, effect) = self.store(service, pods)?;
        if effect == Effect::SameHints {
            return None;
        }
        // The estimate is slow, so it can blame another zone than the sample does.
        if service.keeps_to_own_zones() {
            let comparison = Comparison::new(service, &self.shares);
            let planned = comparison.predict(update.stored.clone());
            let mut hot_zones = measured.hot_zones.iter();
            if !hot_zones.any(|zone| comparison.sends_less_to(usize::from(*zone), &planned)) {
                return None;
            }
        }
        // Hints that relieve a pod can also keep more traffic in its zone.
        update.cause = ChangeCause::NoSpareCpu;
        Some(update)
    }

    /// The update to these shares and a need of so many `pods`. `None` if it would send more
    /// traffic to the collapsed zone.
    fn store(&self, service: &CachedService<'_>, pods: f64) -> Option<(WeightsUpdate, Effect)> {
        let comparison = Comparison::new(service, &self.shares).with_need(Some(Need::of(pods)));
        let mut update = comparison
            .change_to(Some(&self.shares), ChangeCause::Measured)
            .ok()??;
        let planned = comparison.predict(update.stored.clone());
        if comparison.has_same_hints(&planned) {
            return Some((update, Effect::SameHints));
        }
        if self
            .collapsed_zone
            .is_some_and(|zone| comparison.sends_more_to(zone, &planned))
        {
            return None;
        }
        if planned.quality()?.in_zone > comparison.now()?.in_zone {
            update.cause = ChangeCause::SpareCpu;
            return Some((update, Effect::MoreInZone));
        }
        update.cause = ChangeCause::NoSpareCpu;
        Some((update, Effect::Lends))
    }
}

/// Whether the `update` replaces help with hints that are safe only if a zone without pods sends
/// its guessed share. A Service without help must store its need anyway, for the next loss.
fn risks_help(comparison: &Comparison<'_>, update: &WeightsUpdate, reading: Reading<'_>) -> bool {
    let service = reading.service;
    if !service.is_helped() || !comparison.has_guessed_share() {
        return false;
    }
    let worst = |stored| comparison.worst_overload(stored, reading.pod_loads);
    let present = service.to_store(Some(&service.present), service.tuning());
    let is_worse = worst(update.stored.clone()) > present.and_then(worst);
    is_worse && makes_pods_nearly_busy(comparison, update, reading)
}

/// In pods; 0 before the first measurement.
fn stored_need(service: &CachedService<'_>) -> f64 {
    match service.tuning().need {
        Some(need) if service.net == Some(Net::Measured) => need.pods(),
        _ => 0.0,
    }
}

/// The highest need under which the stored hints keep their threshold.
///
/// Example: they put one of six pods 50 % above the average, so it carries a quarter of the
/// traffic. It is within the target while the traffic needs four pods, which is stored as 4.4.
fn highest_need_for_hints(service: &CachedService<'_>, comparison: &Comparison<'_>) -> Option<f64> {
    let overload = comparison.now()?.worst_overload;
    let within_target = RESERVE * float(service.ready_pods()) / (1.0 + overload) / ROUNDED;
    if overload >= service.configured_threshold().as_fraction() {
        return Some(within_target);
    }
    // Within the configured threshold, only a pod that would be busy gets help.
    if overload >= EARLIEST.as_fraction() {
        return Some(within_target * (BUSY / service.target_share()).max(1.0));
    }
    Some(f64::INFINITY)
}
