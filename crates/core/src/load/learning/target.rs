//! The rules that store the [need](crate::cluster::need) of a Service with a CPU target.
//!
//! The need rises with one sample. Full pods understate it, so it falls only after several windows without full or starting
//! pods. Each write makes kube-proxy sync on every node, so small changes are stored only if the hints depend on them.
//!
//! | | with an opt-in of its own | under the safety net |
//! |---|---|---|
//! | without a need | the configured threshold | Kubernetes' hints |
//! | the first need is stored | once it raises the threshold | once one pod could not carry the traffic |
//! | the weights | follow the rules of `weights.rs` | are the estimate, stored with each need |
//! | without samples, the need ends | after two windows | after three hours, about when learned weights have faded |

use super::weights::{TOLERANCE, makes_pods_busy, tolerance};
use super::{Learner, ServiceReading};
use crate::cluster::need::Need;
use crate::decide::policy::Net;
use crate::load::cause::ChangeCause;
use crate::load::change::{Comparison, WeightsUpdate};
use crate::load::lag::Response;
use crate::load::measurement::is_overload;
use crate::load::namespace::CachedService;
use crate::load::spread::HOUR;

/// The need falls to the highest of so many windows in a row.
pub(crate) const FALL_WINDOWS: usize = 3;

/// A stored need is this multiple of the measured one, and is outdated once it is off by as much. So noise causes no write.
const STEP: f64 = 1.1;

/// Under the safety net, a need that does not affect the hints stays until it is this multiple of what would be stored now.
const SURPLUS: f64 = 2.0;

/// The needs of the last windows.
#[derive(Debug)]
pub(super) struct RecentNeeds {
    /// In pods, the newest first. A window that gives no upper bound has infinity.
    pods: [f64; FALL_WINDOWS],
    /// The last window with samples.
    sampled_in: usize,
}

impl RecentNeeds {
    pub(super) fn new(window: usize) -> Self {
        Self {
            pods: [f64::INFINITY; FALL_WINDOWS],
            sampled_in: window,
        }
    }

    pub(super) fn add(&mut self, service: &CachedService<'_>, reading: ServiceReading<'_>) {
        self.pods.rotate_right(1);
        self.pods[0] = f64::INFINITY;
        let Some(measured) = reading.busy.measured_need else {
            return;
        };
        self.sampled_in = reading.window;
        if !measured.may_be_higher && !reading.busy.is_busy() && !is_spread(service) {
            self.pods[0] = measured.pods;
        }
    }

    fn highest(&self) -> f64 {
        self.pods.into_iter().fold(0.0, f64::max)
    }
}

impl Learner {
    /// The update to a higher need, which can't wait. `demand` has each zone's share.
    pub(super) fn raise_need(
        &self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
        demand: &[f64],
    ) -> Option<WeightsUpdate> {
        // The pods of a zone whose load or samples have just ended may be dead, and a higher need would lend them.
        let is_silent = reading.busy.newly_silent_zone(reading.window).is_some();
        if is_silent || self.idle_hold(service, reading).is_some() {
            return None;
        }
        match service.net {
            Some(net) => self.raise_under_net(service, reading, demand, net),
            None => self.raise_under_opt_in(service, reading, demand),
        }
    }

    fn raise_under_opt_in(
        &self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
        demand: &[f64],
    ) -> Option<WeightsUpdate> {
        if !service.tuning().raises_threshold() {
            return None;
        }
        // Busy pods end a raised threshold, even if they can't have more pods.
        if service.cpu_target().is_none() || reading.busy.need.is_some() {
            return lower_threshold(service, demand, None, ChangeCause::NoSpareCpu);
        }
        let Some(measured) = reading.busy.measured_need else {
            // One failed read must not move the traffic of all Services.
            if reading.window - self.needs.sampled_in < 2 {
                return None;
            }
            return lower_threshold(service, demand, None, ChangeCause::Unmeasured);
        };

        // A threshold of 0.1.4 has no need, so the first sample replaces it.
        if service.tuning().need >= Some(Need::of(measured.pods)) {
            return None;
        }
        let mut need = Some(Need::of(STEP * measured.pods));
        need.take_if(|need| service.threshold_for(*need) == service.configured_threshold());
        lower_threshold(service, demand, need, ChangeCause::NoSpareCpu)
    }

    fn raise_under_net(
        &self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
        demand: &[f64],
        net: Net,
    ) -> Option<WeightsUpdate> {
        let measured = reading.busy.measured_need?;
        if is_spread(service) || matches!(self.response, Response::Paused { .. }) {
            return None;
        }
        let comparison = Comparison::new(service, demand);
        let mut pods = measured.pods;
        let mut is_outdated = true;
        let reveals_demand = reading.pod_loads.is_some_and(|it| it.fit.reveals_demand);
        let has_just_learned =
            reveals_demand && reading.is_new && self.measured_in == reading.window;
        // Kubernetes' hints suit a Service that one pod could carry, and they show the demand of any other.
        let can_start_anew = pods <= 1.0 || !(reveals_demand || service.is_learned());
        match net {
            Net::Unmeasured if pods <= 1.0 => return None,
            // Pods that warm up are not counted, so the need could be far too low.
            Net::Inherited if reading.pods.has_young_pods() => return None,
            Net::Inherited if can_start_anew && service.fixed_spread() == 0 => {
                return comparison.change_to(None, ChangeCause::SpareCpu).ok()?;
            }
            Net::Unmeasured | Net::Inherited => {
                if !has_just_learned && !service.is_learned() {
                    return None;
                }
            }
            Net::Measured => {
                let stored = service.tuning().need?.pods();
                is_outdated = has_grown(service, stored, pods, demand);
                pods = pods.max(stored.min(self.needs.highest()));
            }
        }
        let is_short = misses_target(service, &comparison, measured.pods);
        if !is_outdated && !is_short {
            return None;
        }

        // The reserve alone must not displace hints that meet the target.
        let with_reserve = pods.max(STEP * measured.pods);
        let allowed = service.threshold_for(Need::of(with_reserve)).as_fraction();
        if is_short || comparison.now()?.worst_overload <= allowed {
            pods = with_reserve;
        }
        let mut update = store_with_demand(service, demand, pods)?;
        match update.cause {
            ChangeCause::Measured if !is_outdated => return None,
            // Hints that relieve a pod can also keep more traffic in its zone.
            ChangeCause::SpareCpu if is_short => update.cause = ChangeCause::NoSpareCpu,
            _ => {}
        }
        Some(update)
    }

    /// The update to a lower need, once it is due.
    pub(super) fn lower_need(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> Option<WeightsUpdate> {
        if service.net.is_some() {
            return self.lower_under_net(service, reading);
        }
        let need = self.lowest_safe_need()?;
        let is_due = match service.tuning().need {
            Some(stored) => {
                STEP * need.pods() < stored.pods()
                    && service.threshold_for(need) > service.threshold()
            }
            // The loop tolerates this much anyway.
            None => {
                service.threshold_for(need).as_fraction()
                    >= service.threshold().as_fraction() + TOLERANCE
            }
        };
        if !is_due {
            return None;
        }
        let comparison = Comparison::new(service, &service.present).with_need(Some(need));
        comparison
            .change_to(service.learned_shares(), ChangeCause::SpareCpu)
            .ok()?
    }

    fn lower_under_net(
        &mut self,
        service: &CachedService<'_>,
        reading: ServiceReading<'_>,
    ) -> Option<WeightsUpdate> {
        if service.net == Some(Net::Unmeasured) {
            return None;
        }
        let demand = self.demand.shares();
        let comparison = Comparison::new(service, &demand);
        let known_in = self.measured_in.min(self.needs.sampled_in);
        if reading.window - known_in >= 3 * HOUR
            && service.fixed_spread() == 0
            && let Ok(Some(update)) = comparison.change_to(None, ChangeCause::Unmeasured)
        {
            if !makes_pods_busy(&comparison, &update, reading) {
                return Some(update);
            }
            // No sample corrects the estimate, so it would refuse the return for ever.
            self.demand.distrust();
            return None;
        }

        let pods = self.lowest_safe_need()?.pods();
        let stored = service.tuning().need?.pods();
        // Reports judge the load by the stored need, and must not call a load within the target an overload.
        let is_misleading = STEP * pods < stored && misses_target(service, &comparison, stored);
        let is_outdated = is_misleading || SURPLUS * pods < stored;
        if self.patience.windows_left(reading.window) > 0
            || (!is_outdated && service.has_kubernetes_hints())
        {
            return None;
        }
        let update = store_with_demand(service, &demand, pods)?;
        match update.cause {
            ChangeCause::SpareCpu => Some(update),
            ChangeCause::Measured if is_outdated => Some(update),
            _ => None,
        }
    }

    fn lowest_safe_need(&self) -> Option<Need> {
        let highest = self.needs.highest();
        if highest.is_infinite() {
            return None;
        }
        Some(Need::of(STEP * highest))
    }
}

/// The need to store with a step of a spread. Under the safety net, it must cover the pods that were added since the help.
pub(super) fn need_for_step(
    service: &CachedService<'_>,
    reading: ServiceReading<'_>,
) -> Option<Need> {
    let stored = service.tuning().need;
    match reading.busy.measured_need {
        Some(measured) if service.net.is_some() => stored.max(Some(Need::of(STEP * measured.pods))),
        _ => stored,
    }
}

/// Whether a spread keeps the need from following the load. Under the safety net, a fixed spread does not, because no other rule
/// would store the demand.
fn is_spread(service: &CachedService<'_>) -> bool {
    match service.net {
        Some(_) => service.tuning().spread > service.fixed_spread(),
        None => service.tuning().spread > 0,
    }
}

/// Whether the traffic of any zone needs clearly more pods than is stored. A small zone gets the margin of a whole pod.
fn has_grown(service: &CachedService<'_>, stored: f64, measured: f64, demand: &[f64]) -> bool {
    let mut zones = service.present.iter().zip(demand);
    zones.any(|(before, now)| {
        let margin = (STEP - 1.0) * (stored * before).max(1.0);
        measured * now > stored * before + margin
    })
}

/// Whether the stored hints take a pod beyond the target, if the traffic needs so many `pods`.
fn misses_target(service: &CachedService<'_>, comparison: &Comparison<'_>, pods: f64) -> bool {
    let threshold = service.threshold_for(Need::of(pods));
    comparison
        .now()
        .is_some_and(|now| is_overload(now.worst_overload, threshold))
}

/// The update to this demand and need. Its cause says what happens to the hints.
fn store_with_demand(
    service: &CachedService<'_>,
    demand: &[f64],
    pods: f64,
) -> Option<WeightsUpdate> {
    let comparison = Comparison::new(service, demand).with_need(Some(Need::of(pods)));
    let mut update = comparison
        .change_to(Some(demand), ChangeCause::Measured)
        .ok()??;
    let planned = comparison.predict(update.stored.clone());
    if !comparison.has_same_hints(&planned) {
        let gains = planned.quality()?.in_zone > comparison.now()?.in_zone;
        update.cause = if gains {
            ChangeCause::SpareCpu
        } else {
            ChangeCause::NoSpareCpu
        };
    }
    Some(update)
}

/// While the threshold was high, no overload made the weights follow the estimate. So they do now, if they need to. The
/// threshold stays if a lower one would send more traffic to a failing zone.
fn lower_threshold(
    service: &CachedService<'_>,
    demand: &[f64],
    need: Option<Need>,
    cause: ChangeCause,
) -> Option<WeightsUpdate> {
    let comparison = Comparison::new(service, demand).with_need(need);
    let mut same_weights = comparison.update_to(service.learned_shares(), cause)?;

    let raised = same_weights.stored.tuning().raised_threshold();
    let limit = raised.max(service.configured_threshold()).as_fraction() + tolerance(service);
    let prediction = comparison.predict(same_weights.stored.clone());
    let overloads = prediction
        .quality()
        .is_some_and(|it| it.worst_overload > limit);
    if overloads && let Ok(Some(update)) = comparison.change_to(Some(demand), cause) {
        return Some(update);
    }
    if comparison.burdens_failing_zone(&prediction) {
        return None;
    }
    if need.is_some() && comparison.has_same_hints(&prediction) {
        same_weights.cause = ChangeCause::Measured;
    }
    Some(same_weights)
}
