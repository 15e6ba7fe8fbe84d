//! What the leader remembers about a Service in both modes, and the rules that both modes use.

use super::Reading;
use super::change::{Comparison, Review};
use super::demand::DemandEstimate;
use super::needs::RecentNeeds;
use super::safe_step::{is_safe, makes_pods_nearly_busy};
use super::spread::Patience;
use crate::judge::baseline::Baseline;
use crate::judge::hold_clock::HoldClock;
use crate::judge::lasting::WINDOWS;
use crate::judge::response::first_weights::LoadBefore;
use crate::judge::response::lag::{Circumstances, NO_WORK, Response};
use crate::judge::response::zones;
use crate::sample::measurement::PodLoads;
use crate::sample::namespace::CachedService;
use crate::sample::zone_means::mean_load;
use crate::state::cause::ChangeCause;
use crate::state::failing::{FailingZone, ServiceReport};
use crate::state::hold::Hold;
use crate::state::spread::SpreadWait;

/// What one window brings.
#[derive(Clone, Copy)]
pub(super) enum Evidence<'a> {
    /// No usable samples.
    Unmeasured,
    /// The samples mostly cover time that was already counted.
    Repeated,
    /// The load fell in a zone that fails in the whole cluster, so the samples show only a passing demand.
    ZoneFails(&'a PodLoads<'a>),
    Measured(&'a PodLoads<'a>),
}

/// The state that outlasts a change of the mode.
#[derive(Debug)]
pub(crate) struct Shared {
    /// That of the last update, other than one for reports alone.
    pub last_cause: Option<ChangeCause>,
    pub demand: DemandEstimate,
    /// The last window with usable samples and without a hold.
    pub measured_in: usize,
    pub response: Response,
    pub holds: HoldClock,
    /// The cordon that held the last change that was due.
    cordon: Option<Box<Hold>>,
    pub baseline: Baseline,
    /// `None` if the last window was not measured.
    pub last_report: Option<ServiceReport>,
    pub patience: Patience,
    pub needs: RecentNeeds,
}

impl Shared {
    pub(super) fn new(service: &CachedService<'_>, window: usize) -> Self {
        Self {
            last_cause: None,
            demand: DemandEstimate::new(service, &service.present),
            measured_in: window,
            response: Response::default(),
            holds: HoldClock::default(),
            cordon: None,
            baseline: Baseline::new(window),
            last_report: None,
            patience: Patience::new(window),
            needs: RecentNeeds::new(window),
        }
    }

    /// Whether more windows have had no samples than a rollout or a restart explains. An earlier
    /// overload or lag then says nothing about the present.
    pub(super) fn has_gap(&self, window: usize) -> bool {
        window - self.measured_in > WINDOWS + 1
    }

    /// Records what the window shows, and returns it, unless the cluster holds the weights.
    pub(super) fn take_evidence<'a>(&mut self, reading: Reading<'a>) -> Result<Evidence<'a>, Hold> {
        let service = reading.service;
        self.last_report = None;
        if let Some(hold) = self.holds.hold(service) {
            return Err(hold);
        }
        let Some(pod_loads) = reading.pod_loads else {
            return Ok(Evidence::Unmeasured);
        };
        self.measured_in = reading.window;
        self.last_report = Some(ServiceReport {
            pod_set: pod_loads.routing.pod_set(service.namespace()),
            load_drop: self.baseline.observe(service, pod_loads, reading.window),
        });
        if !reading.is_new {
            Ok(Evidence::Repeated)
        } else if self.failing_zone(service).is_some() {
            Ok(Evidence::ZoneFails(pod_loads))
        } else {
            Ok(Evidence::Measured(pod_loads))
        }
    }

    /// Gives a `review` without an update the hold of a failing or a cordoned zone.
    pub(super) fn add_hold(&mut self, mut review: Review, reading: Reading<'_>) -> Review {
        let service = reading.service;
        if let Ok(None) = review
            && let Some(failing) = self.failing_zone(service)
        {
            review = Err(failing.hold());
        }

        // Only a window with new samples reviews the weights. In between, a cordon goes on holding them.
        let cordoned = &service.snapshot.capacity().facts.cordoned_zones;
        match &review {
            Err(hold @ Hold::ZoneCordoned(_)) => self.cordon = Some(Box::new(hold.clone())),
            Ok(None) if !reading.is_new && !cordoned.is_empty() => {
                if let Some(hold) = self.cordon.as_deref() {
                    return Err(hold.clone());
                }
            }
            _ => self.cordon = None,
        }
        review
    }

    /// A zone that fails in the cluster counts only if its load has dropped in this Service too.
    pub(super) fn failing_zone<'a>(&self, service: &CachedService<'a>) -> Option<&'a FailingZone> {
        service.failing(self.dropped_zone()?)
    }

    /// The zone whose load had dropped in the last window.
    pub(super) fn dropped_zone(&self) -> Option<&str> {
        Some(&self.last_report.as_ref()?.load_drop.as_ref()?.zone)
    }

    /// The pods of a zone that has collapsed may be broken, and new weights would lend them. While the other pods have headroom,
    /// an uneven load is better than lost requests. Under a spread, they are lent already, and `lag.rs` judges them.
    pub(super) fn collapse_hold(&self, reading: Reading<'_>) -> Option<Hold> {
        let service = reading.service;
        if service.tuning().spread > 0 || !reading.busy.has_headroom() {
            return None;
        }
        self.baseline.hold(service.now)
    }

    /// Counts a measured window toward a pause. Only an opt-in knows the load `before` its first
    /// weights.
    pub(super) fn check_response(
        &mut self,
        pod_loads: &PodLoads<'_>,
        reading: Reading<'_>,
        before: Option<&LoadBefore>,
    ) {
        let service = reading.service;
        if let Response::Paused { .. } | Response::Unlent { .. } = self.response {
            return;
        }
        let mut lag = None;
        if let Some(before) = before
            && service.is_learned()
        {
            lag = before.find_lag(service, pod_loads);
        }
        let Some(lag) = lag.or_else(|| zones::find_lag(service, pod_loads)) else {
            self.response.add_success();
            return;
        };
        let zone = service.zone_number(&lag.zone);
        let load = zone.and_then(|zone| mean_load(pod_loads, zone));
        let pods_work = lag.remaining >= NO_WORK;
        let has_collapsed = self.baseline.collapsed_zone() == Some(&*lag.zone);
        // Only pods that may be broken are worth giving up learned weights for the nodes' guess.
        let is_measured = service.net.is_none() && service.is_learned() && before.is_none();
        let keeps_weights = is_measured && !service.has_given_weights() && pods_work;
        let now = Circumstances {
            window: reading.window,
            has_spread: service.tuning().spread > 0 && service.fixed_spread() == 0,
            // A pause would end a start with hints that no sample has shown. If standby pods do not
            // listen, those hints would cut their zone off.
            forbids_pause: reading.busy.is_busy()
                || keeps_weights
                || service.tuning().is_before_first_step(),
            load: load.unwrap_or_default(),
            has_collapsed,
        };
        self.response.add_lag(lag.clone(), now);

        // A pause brings the starting weights back at once, so it does not begin if they would fill pods again. But without a
        // spread, only a pause takes traffic from pods that have stopped working.
        let have_stopped = !pods_work && (has_collapsed || service.net.is_some());
        // The load has never followed the first weights, so it shows what the starting weights do.
        let changes_no_load = before.is_some() && !self.patience.follows_help();
        if (now.has_spread || !(have_stopped || changes_no_load)) && self.response.is_paused() {
            let demand = self.demand.shares();
            let comparison = Comparison::new(service, &demand);
            let Some(update) = comparison.update_to(None, ChangeCause::Pause) else {
                return;
            };
            let fills_pods = match service.net {
                Some(_) => makes_pods_nearly_busy(&comparison, &update, reading),
                None => !is_safe(&demand, &update, reading),
            };
            if fills_pods {
                self.response.end_pause(reading.window);
            }
            // The load still lags, so Overlap must not learn from it.
            if fills_pods && service.net.is_none() && !self.response.is_lagging() {
                self.response.add_lag(lag, now);
            }
        }
    }

    /// Why a spread that is no start may narrow now.
    ///
    /// # Errors
    /// What the step waits for.
    pub(super) fn cause_of_step(
        &mut self,
        reading: Reading<'_>,
    ) -> Result<ChangeCause, SpreadWait> {
        self.count_calm_window(reading)?;
        let windows = self.patience.windows_left(reading.window);
        if windows > 0 {
            return Err(SpreadWait::Calm(windows));
        }
        if reading.is_new {
            return Ok(ChangeCause::Calm);
        }
        Err(SpreadWait::Unmeasured)
    }

    /// Fails if a pod is busy, or if the load lags. After a lag, the calm windows count anew.
    pub(super) fn count_calm_window(&mut self, reading: Reading<'_>) -> Result<(), SpreadWait> {
        if reading.busy.is_busy() {
            return Err(SpreadWait::Busy);
        }
        if let Some(wait) = self.response.wait() {
            self.patience.restart(reading.window);
            return Err(wait);
        }
        Ok(())
    }
}
