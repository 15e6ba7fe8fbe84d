//! The load loop under the safety net. It stores each zone's measured share of the traffic and the
//! [need](zonewise_hints::cluster::metadata::need). From those, `decide/pipeline/safety_net.rs` plans each
//! write, so a lost pod waits for no sample.
//!
//! 1. **Learn.** A zone's demand is the CPU of all its pods. Each window moves the estimate a
//!    little, and a sample that calls for a spread replaces it.
//! 2. **Raise.** The need rises with one sample, and with the shares that this sample leads to.
//!    Unless it shows a pod beyond the target, the need rises only as far as leaves the hints alone.
//! 3. **Lower.** The need falls after three windows with headroom.
//! 4. **A collapsed zone** keeps its stored need, and no sample lends its pods, which may be broken.
//! 5. **Busy pods** get a spread, as under an opt-in (`help.rs`). It narrows to 65 %, and then ends.
//! 6. **Help ends** if the load does not follow it (`lag.rs`), or if it hides the zones' shares
//!    and the last ones would make no pod busy. Kubernetes' hints return, but the need stays, so
//!    that a lost pod still gets help.
//! 7. **Without samples,** nothing corrects a plan whose clients have moved. So after three hours,
//!    a Service that borrows is spread fully, which suits any demand.
//! 8. **Where the data plane resets connections,** no help begins. Help that is in progress ends
//!    by the rules above, and only that has a stored need.
//!
//! Auto and PreferZone get only the spread, and store no need (`relief.rs`).
//!
//! When the samples are missing, or can't tell whether a pod still needs its help, the help stays.
//!
//! A Service that one pod could carry costs no write.

mod need;

use zonewise_hints::cluster::metadata::need::{Need, RESERVE};
use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::usage::utilization::BUSY;
use zonewise_hints::decide::policy::Net;
use zonewise_hints::decide::policy::headroom::NET_TARGET;

use super::Reading;
use super::change::{Comparison, Review, WeightsUpdate, return_to_starting_weights};
use super::demand::{DemandEstimate, Learning, is_near};
use super::needs::FALL_WINDOWS;
use super::safe_step::makes_pods_nearly_busy;
use super::shared::{Evidence, Shared};
use super::spread::{self, LONGEST_OUTAGE};
use crate::judge::fullness::NEARLY_BUSY;
use crate::judge::response::lag::Response;
use crate::judge::response::zones::find_lag;
use crate::sample::measurement::PodLoads;
use crate::sample::namespace::CachedService;
use crate::sample::pods::pods;
use crate::sample::routing::float;
use crate::sample::zone_means::mean_load;
use crate::state::cause::ChangeCause;
use crate::state::hold::Hold;
use crate::state::spread::SpreadWait;

/// What only the safety net remembers about a Service.
#[derive(Debug)]
pub(super) struct NetMemory {
    /// The last window in which the hints could show each zone's share.
    revealed_in: usize,
    /// Whether the estimate was given up, so that the next sample replaces it.
    is_estimate_void: bool,
    /// Whether the present pause has ended the help that caused it.
    has_pause_ended_help: bool,
    /// Whether the stored spread is one that the user has asked for, and that no pod needed.
    is_spread_asked_for: bool,
}

impl NetMemory {
    pub(super) fn new(window: usize) -> Self {
        Self {
            revealed_in: window,
            is_estimate_void: false,
            has_pause_ended_help: false,
            is_spread_asked_for: false,
        }
    }

    /// The rules of a window, of which the most urgent wins. Also returns what a spread waits for.
    pub(super) fn window(
        &mut self,
        shared: &mut Shared,
        reading: Reading<'_>,
    ) -> (Review, Option<SpreadWait>) {
        let service = reading.service;
        if let Some(update) = forget_need(service) {
            return (Ok(Some(update)), None);
        }
        if !service.hides_demand() {
            self.revealed_in = reading.window;
        }
        self.is_spread_asked_for |= !service.has_own_spread();
        self.is_spread_asked_for &= service.tuning().spread > 0 && !reading.busy.is_busy();
        // A fixed spread must not keep the need from falling, because no other rule stores the demand.
        shared.needs.add(reading, service.has_own_spread());

        let evidence = shared.take_evidence(reading);
        let review = evidence.and_then(|it| self.review(shared, it, reading));
        let review = shared.add_hold(review, reading);
        if reading.busy.cause_of_help.is_none() && matches!(review, Ok(Some(_))) {
            return (review, None);
        }
        if let Some(urgent) = react(shared, reading, &shared.demand.shares()) {
            return (Ok(Some(urgent)), None);
        }
        if matches!(review, Ok(None))
            && let Some(update) = spread_unmeasured(shared, reading)
        {
            return (Ok(Some(update)), None);
        }
        if matches!(review, Ok(None))
            && self.is_spread_asked_for
            && let Some(update) = need::end_spread_if_quiet(reading)
        {
            return (Ok(Some(update)), None);
        }
        match &review {
            Ok(Some(_)) => (review, None),
            Ok(None) if service.has_own_spread() => match narrow(shared, reading) {
                Ok(step) => (Ok(Some(step)), None),
                Err(wait) => (review, Some(wait)),
            },
            Ok(None) => (Ok(self.relax(shared, reading)), None),
            Err(hold) => {
                // The need of the other zones falls beside a collapsed one, just as it rises.
                if matches!(hold, Hold::ZoneCollapsed { .. })
                    && let Some(update) = need::lower(shared, reading)
                {
                    return (Ok(Some(update)), None);
                }
                let wait = SpreadWait::Hold(hold.clone());
                (review, Some(wait))
            }
        }
    }

    /// A sample between two windows. It moves the estimate only if it leads to a change.
    pub(super) fn glance(
        &self,
        shared: &mut Shared,
        reading: Reading<'_>,
        estimate: &mut DemandEstimate,
    ) -> Option<WeightsUpdate> {
        let service = reading.service;
        // Pods whose load falls or lags may be broken, and only a window can judge that.
        if let Some(pod_loads) = reading.pod_loads
            && reading.busy.cause_of_help.is_none()
        {
            let is_held = shared.baseline.hold(service.now).is_some();
            let falls = !is_held && shared.baseline.is_falling(service, pod_loads);
            if falls || find_lag(service, pod_loads).is_some() {
                return None;
            }
        }
        if let Some(pod_loads) = reading.revealing_loads()
            && shared.holds.hold(service).is_none()
        {
            estimate.learn(service, pod_loads, self.learning(reading));
        }
        react(shared, reading, &estimate.shares())
    }

    /// Checks that the load follows the hints, and learns from it.
    fn review(
        &mut self,
        shared: &mut Shared,
        evidence: Evidence<'_>,
        reading: Reading<'_>,
    ) -> Review {
        let service = reading.service;
        shared.demand.rebase(service);

        if let Evidence::Measured(pod_loads) = evidence {
            shared.check_response(pod_loads, reading, None);
            remember_broken_pods(shared, service, pod_loads);
        }
        if let Some(update) = self.pause(shared, service) {
            return Ok(Some(update));
        }
        if let Evidence::ZoneFails(pod_loads) = evidence
            && find_lag(service, pod_loads).is_some()
        {
            // Under a spread, the other pods need each other, and `help.rs` takes back only those of that zone.
            if service.tuning().spread > 0 {
                return Ok(None);
            }
            return return_to_starting_weights(service, ChangeCause::FailingZone);
        }
        if shared.response.is_lagging() {
            return Ok(None);
        }

        if reading.is_new
            && let Some(pod_loads) = reading.revealing_loads()
        {
            let learning = self.learning(reading);
            shared.demand.learn(service, pod_loads, learning);
            self.is_estimate_void = false;
        }
        match shared.collapse_hold(reading) {
            Some(hold) if !matches!(evidence, Evidence::ZoneFails(_)) => Err(hold),
            _ => Ok(None),
        }
    }

    /// The net asks how much CPU a zone's pods would use, and not how many requests they get. So it
    /// counts their background CPU too. Its first estimate is stored at once, and must owe nothing to the nodes.
    fn learning(&self, reading: Reading<'_>) -> Learning {
        let service = reading.service;
        let is_first = !service.is_learned() || self.is_estimate_void;
        Learning {
            counts_background_cpu: true,
            shares_pods: !service.keeps_to_own_zones(),
            replaces_estimate: is_first || reading.busy.cause_of_help.is_some(),
        }
    }

    /// A change toward Kubernetes' hints, in a window in which nothing else happens.
    fn relax(&mut self, shared: &mut Shared, reading: Reading<'_>) -> Option<WeightsUpdate> {
        let service = reading.service;
        if service.net == Some(Net::Unmeasured) {
            return None;
        }
        if let Some(update) = need::lower(shared, reading) {
            return Some(update);
        }
        if service.fixed_spread() == 0 && self.is_blind_help_over(shared, reading) {
            return self.end_help(shared, service, ChangeCause::SpareCpu);
        }
        None
    }

    /// Help is *blind* if two zones use the same pods. Only Kubernetes' hints can then show that it
    /// is no longer needed. They return if the last shares make no pod busy.
    fn is_blind_help_over(&self, shared: &Shared, reading: Reading<'_>) -> bool {
        let blind_windows = reading.window - self.revealed_in;
        if blind_windows < FALL_WINDOWS || shared.patience.windows_left(reading.window) > 0 {
            return false;
        }
        let Some(fullest) = fullest_without_help(shared, reading) else {
            return false;
        };
        let target = reading.service.target_share();
        fullest < BUSY / target.max(NET_TARGET)
    }

    /// A pause ends the help that the load has not followed. Later help is that for a lost pod. It
    /// ends the pause, so that its own effect is checked.
    fn pause(&mut self, shared: &mut Shared, service: &CachedService<'_>) -> Option<WeightsUpdate> {
        if !shared.response.is_paused() {
            self.has_pause_ended_help = false;
            return None;
        }
        if service.keeps_to_own_zones() || service.fixed_spread() > 0 {
            self.has_pause_ended_help = true;
            return None;
        }
        if self.has_pause_ended_help {
            self.has_pause_ended_help = false;
            shared.response = Response::default();
            return None;
        }
        self.end_help(shared, service, ChangeCause::Pause)
    }

    /// Stores each zone's share of the pods as its demand, which Kubernetes' hints suit under any need.
    /// A zone without pods keeps its share, for the day its first pod appears.
    fn end_help(
        &mut self,
        shared: &mut Shared,
        service: &CachedService<'_>,
        cause: ChangeCause,
    ) -> Option<WeightsUpdate> {
        let mut blank = shared.demand.clone();
        blank.forget_measurable();
        let comparison = Comparison::new(service, &service.present).with_spread(0);
        let demand = blank.shares();
        let weights = if is_relief(service) {
            None
        } else {
            Some(&*demand)
        };
        let update = comparison.update_to(weights, cause)?;
        let planned = comparison.predict(update.stored.clone());
        if comparison.has_same_hints(&planned) || comparison.burdens_failing_zone(&planned) {
            return None;
        }
        shared.demand = blank;
        self.is_estimate_void = true;
        Some(update)
    }
}

/// Whether these rules only lend Auto or PreferZone a spread. Such a Service stores no need, and
/// returns with its own weights.
fn is_relief(service: &CachedService<'_>) -> bool {
    service.net.is_none()
}

/// The next spread does not lend pods that were lent in vain and have lost their own load.
fn remember_broken_pods(
    shared: &mut Shared,
    service: &CachedService<'_>,
    pod_loads: &PodLoads<'_>,
) {
    let fallen = shared.dropped_zone().or(shared.baseline.collapsed_zone());
    if let Some(zone) = fallen.and_then(|it| service.zone_number(it))
        && let Response::Paused {
            lag, former_load, ..
        } = &mut shared.response
        && lag.zone == service.zones()[zone].name
    {
        *former_load = mean_load(pod_loads, zone);
    }
}

/// What can't wait: a spread for busy pods, or a higher need.
fn react(shared: &mut Shared, reading: Reading<'_>, estimate: &[f64]) -> Option<WeightsUpdate> {
    let service = reading.service;
    if !service.would_reset() {
        let need = service.net.map(|_| need_of_busy_pods(service));
        return shared.react(reading, estimate, need, need::raise);
    }
    // A spread in progress must still leave out dead pods, and wait while pods are busy.
    if service.has_own_spread() {
        return shared.react(reading, estimate, service.tuning().need, need::raise);
    }
    // Only this rule ends the hints that an opt-in has left.
    if service.net == Some(Net::Inherited) {
        return need::raise(shared, reading, estimate);
    }
    None
}

/// Removes what is stored where the data plane resets connections, once no zone borrows. With a
/// need, the webhook would begin the next borrowing by itself.
fn forget_need(service: &CachedService<'_>) -> Option<WeightsUpdate> {
    let is_stored = matches!(service.net, Some(Net::Measured | Net::Inherited));
    if !is_stored || !service.would_reset() || !service.keeps_to_own_zones() {
        return None;
    }
    Comparison::new(service, &service.present).update_to(None, ChangeCause::Measured)
}

/// The widest spread, for a Service that borrows and has had no samples for three hours.
fn spread_unmeasured(shared: &Shared, reading: Reading<'_>) -> Option<WeightsUpdate> {
    let service = reading.service;
    let silent_windows = reading.window - shared.measured_in.max(shared.needs.sampled_in);
    if silent_windows < LONGEST_OUTAGE || service.tuning().spread == spread::WIDEST {
        return None;
    }
    let borrows_as_before = service.net == Some(Net::Inherited) && !service.keeps_to_own_zones();
    let is_relieved = is_relief(service) && service.has_own_spread();
    if service.would_reset() || !(service.is_helped() || borrows_as_before || is_relieved) {
        return None;
    }
    let widest = Tuning {
        spread: spread::WIDEST,
        ..service.tuning()
    };
    Comparison::new(service, &service.present).lend(widest, ChangeCause::Unmeasured)
}

/// The next step of a spread.
fn narrow(shared: &mut Shared, reading: Reading<'_>) -> Result<WeightsUpdate, SpreadWait> {
    let service = reading.service;
    // Idle pods show no shares, but they do show their headroom.
    let has_long_idled =
        reading.window - shared.measured_in >= spread::HOUR && reading.busy.measured_need.is_some();
    let cause = match shared.cause_of_step(reading) {
        Err(SpreadWait::Unmeasured) if has_long_idled => ChangeCause::Unmeasured,
        result => result?,
    };
    // So near the limit, any error in the shares would fill a pod.
    let mean = reading.busy.utilization.and_then(|it| it.mean_fullness());
    if mean.is_some_and(|mean| mean > NEARLY_BUSY) {
        return Err(SpreadWait::NoRoom);
    }
    let demand = shared.demand.shares();
    let is_revealed = reading.revealing_loads().is_some();

    // The need must cover the pods that were added since the spread began.
    let mut need = service.tuning().need;
    if !is_relief(service)
        && let Some(measured) = &reading.busy.measured_need
    {
        need = need.max(Some(Need::of(RESERVE * measured.pods)));
    }
    let steps = spread::steps_below(service.tuning().spread);
    for step in steps.filter(|step| *step != spread::NARROWEST) {
        let comparison = Comparison::new(service, &demand)
            .with_need(need)
            .with_spread(step.max(service.fixed_spread()));
        let ends_relief = is_relief(service) && step.max(service.fixed_spread()) == 0;
        let weights = if ends_relief { None } else { Some(&*demand) };
        let review = comparison.change_to(weights, cause);
        if let Some(update) = review.map_err(SpreadWait::Hold)?
            && !makes_pods_nearly_busy(&comparison, &update, reading)
        {
            return Ok(update);
        }
        // While no sample shows the shares, a step is skipped only if the last ones suit the pods.
        if !is_revealed && !is_near(&demand, &service.starting) {
            break;
        }
    }
    Err(SpreadWait::NoRoom)
}

/// The load of the fullest pod as a multiple of the target, under Kubernetes' hints.
fn fullest_without_help(shared: &Shared, reading: Reading<'_>) -> Option<f64> {
    let service = reading.service;
    let mean = shared.needs.upper_bound()? / float(service.ready_pods());
    let demand = shared.demand.shares();
    let nothing = service.to_store(None, service.tuning())?;
    let comparison = Comparison::new(service, &demand);
    Some(mean * (1.0 + comparison.worst_overload(nothing, reading.pod_loads)?))
}

/// Full pods understate the need, so it becomes that of all pods.
fn need_of_busy_pods(service: &CachedService<'_>) -> Need {
    let all = Need::of(float(pods(&service.snapshot).len()));
    let present = service.tuning();
    match present.need {
        // Pods that an autoscaler adds must not cause further writes.
        Some(need) if present.spread == spread::WIDEST => need,
        Some(need) => need.max(all),
        None => all,
    }
}
