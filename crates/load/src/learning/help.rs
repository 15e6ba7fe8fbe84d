//! The changes that can't wait for a window. A spread is only what Kubernetes does without hints, and it ends by itself. So in
//! doubt, the loop helps first, and takes that back if it was wrong.

use zonewise_hints::cluster::metadata::need::Need;
use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::parse::name_hash::NameHash;

use super::change::{Comparison, WeightsUpdate};
use super::shared::Shared;
use super::{Reading, spread};
use crate::judge::fullness::would_be_busy;
use crate::judge::response::lag::Response;
use crate::sample::namespace::CachedService;
use crate::state::cause::ChangeCause;

impl Shared {
    /// What can't wait: a wider spread, a higher need, or hints that were lost. `estimate` has
    /// each zone's share. The mode gives the `need` of the widest spread, and its rule to `raise` one.
    pub(super) fn react(
        &mut self,
        reading: Reading<'_>,
        estimate: &[f64],
        need: Option<Need>,
        raise: impl Fn(&Self, Reading<'_>, &[f64]) -> Option<WeightsUpdate>,
    ) -> Option<WeightsUpdate> {
        let service = reading.service;
        let demand = match self.holds.hold(service) {
            Some(_) => &service.present,
            None => estimate,
        };
        if reading.busy.cause_of_help.is_some() {
            self.patience.restart(reading.window);
            self.response.end_pause(reading.window);
        }
        if let Some((tuning, cause)) = self.wider_tuning(reading, demand, need)
            && tuning != service.tuning()
            && let Some(update) = Comparison::new(service, demand).lend(tuning, cause)
        {
            return Some(update);
        }
        // Pods whose samples have just ended may be dead, and a higher need would lend them.
        if reading.busy.newly_silent_zone(reading.window).is_none()
            && let Some(update) = raise(self, reading, demand)
        {
            return Some(update);
        }
        // Without samples, nothing shows that other weights are safer than no hints.
        if service.net.is_none() && reading.lacks_samples() {
            return None;
        }
        restore_hints(service)
    }

    /// The spread that the Service needs at once, and why.
    fn wider_tuning(
        &self,
        reading: Reading<'_>,
        demand: &[f64],
        need: Option<Need>,
    ) -> Option<(Tuning, ChangeCause)> {
        let service = reading.service;
        // Without hints, the traffic is spread already. But the hints return with pods that have failed their probes.
        if service.lacks_hints() && !reading.pods.has_lost_pods() {
            return None;
        }
        let present = service.tuning();
        let fixed = service.fixed_spread();
        let widest = |unlent: Option<&str>| Tuning {
            spread: spread::WIDEST,
            need,
            unlent: unlent.map(NameHash::of),
            ..Tuning::default()
        };

        // A fixed spread promises a bound for every zone, so all are lent. A mere doubt does not
        // change the widest spread.
        let mut collapsed = None;
        let mut doubtful = None;
        if fixed == 0 {
            collapsed = self.collapsed_zone(service).filter(|zone| {
                let tuning = widest(Some(zone));
                // A zone that has collapsed in other Services too has no sound pods.
                tuning.unlent == present.unlent
                    || service.failing(zone).is_some()
                    || may_unlend(tuning, demand, reading)
            });
            if present != widest(None) {
                doubtful = doubtful_zone(reading);
            }
        }
        // A collapse does not show where the clients are, so a start goes on after it.
        let lending = |unlent| Tuning {
            is_start: service.tuning().is_before_first_step(),
            ..widest(unlent)
        };
        if collapsed.is_some() && present.spread > 0 {
            return Some((lending(collapsed), ChangeCause::Collapse));
        }
        if let Some(cause) = reading.busy.cause_of_help {
            return Some((widest(collapsed.or(doubtful)), cause));
        }
        if present.unlent.is_some() && doubtful.is_none() && reading.is_new {
            return Some((lending(None), ChangeCause::LendAgain));
        }

        // The loop stores a fixed spread as its own, so that it narrows in steps once the user lowers it.
        let is_measured = reading.pod_loads.is_some() || reading.busy.utilization.is_some();
        if fixed > present.spread && is_measured && !self.response.is_paused() {
            let tuning = Tuning {
                spread: fixed,
                is_start: false,
                is_first_step: false,
                ..present
            };
            return Some((tuning, ChangeCause::FixedSpread));
        }
        None
    }

    /// The zone whose pods do no work for this Service.
    fn collapsed_zone<'a>(&'a self, service: &CachedService<'a>) -> Option<&'a str> {
        if let Response::Unlent { lag, .. } = &self.response {
            return Some(&lag.zone);
        }
        Some(&self.failing_zone(service)?.zone)
    }
}

/// Whether the `tuning` with an unlent zone is safe if that zone's pods are sound. Its clients
/// then have only those pods, and the other clients only the rest.
///
/// Example: zone a sends 80 % of the traffic, and its only pod of three is new. Kept connections
/// leave that pod idle, but the clients' next rollout would give it 2.4 times the average load.
fn may_unlend(tuning: Tuning, demand: &[f64], reading: Reading<'_>) -> bool {
    let comparison = || Comparison::new(reading.service, demand);
    let update = comparison().lend(tuning, ChangeCause::Collapse);
    let overload = update.and_then(|it| comparison().worst_overload(it.stored, None));
    // A collapsed zone makes the other pods look slow, so the average pod counts, and not the weakest.
    let mean = reading.busy.utilization.and_then(|it| it.mean_fullness());
    !would_be_busy(mean.unwrap_or(0.0), overload.unwrap_or(0.0))
}

/// A zone that must get no more traffic, because it fails in other Services or its samples have just ended. A zone that needs
/// more than its own pods gets less from a spread, so its pods are lent.
fn doubtful_zone(reading: Reading<'_>) -> Option<&str> {
    let service = reading.service;
    let silent = reading.busy.newly_silent_zone(reading.window);
    for (number, zone) in service.zones().iter().enumerate() {
        let is_doubtful = silent == Some(number) || service.failing(&zone.name).is_some();
        let needs_pods = service.has_borrowed(number) || reading.busy.is_busy_in(number);
        if is_doubtful && !needs_pods {
            return Some(&zone.name);
        }
    }
    None
}

/// Other pods or nodes can leave learned weights without a plan. The loop would then see no demand any more.
fn restore_hints(service: &CachedService<'_>) -> Option<WeightsUpdate> {
    let present = service.learned_shares()?;
    if !service.lacks_hints() {
        return None;
    }
    let comparison = Comparison::new(service, present);
    if comparison.with(Some(present))?.has_plan {
        return None;
    }
    let nearest = comparison.nearest_with_plan(present)?;
    comparison.update_to(Some(&nearest), ChangeCause::NoPlan)
}
