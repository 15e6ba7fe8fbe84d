//! Decides from one reading after another when pods need help, and when a Service needs each new sample.
//!
//! Chance makes a pod busy in single samples. So pods need help if:
//!
//! - one pod is busy in two samples in a row;
//! - several are busy at 95 % in one sample;
//! - a busy pod loses readiness;
//! - one zone's pods keep losing and regaining readiness, at any load (`flapping.rs`); or
//! - several pods of one zone lose readiness in a loaded Service. Full pods often fail their probes before a sample shows them.
//!
//! After a spread that relieved nobody, the first rule waits longer (`bursts.rs`).

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::utilization::{BUSY, Basis, Pressure, Utilization};
use zonewise_hints::planner::counts::ROUNDING;

use super::bursts::BurstWatch;
use super::flapping::FlapWatch;
use super::full_pods::FullPods;
use super::fullness::{Assessment, ContainerId, PodUsage, SATURATED, assess};
use super::lasting::WINDOWS;
use super::need::{MeasuredNeed, SizedPods, ready_pods, settled};
use super::pod_shares::PodShares;
use super::size::PodSize;
use crate::sample::namespace::CachedService;
use crate::sample::pods::{PodHistory, pods};
use crate::sample::sampling::is_new;
use crate::state::cause::ChangeCause;
use crate::state::full_pod::FullPod;

/// Above this mean share, a move of the clients can fill pods.
const WATCHED: f64 = 0.4;

/// A pressure lasts if this many windows in a row show it. By then, new hints have had two windows to work.
pub const LASTING_WINDOWS: usize = 3;

/// Kubernetes notices a dead node within this many windows. Samples that are missing for longer have another cause.
const SILENT_WINDOWS: usize = 2;

/// A connection pool can keep one pod busy under even hints, but not for so many windows.
const OWN_WORK_WINDOWS: usize = 10;

/// Very long connections look the same, so after so many windows the pod gets another spread.
const OWN_WORK_EXPIRY: usize = 180;

/// Follows the pods of one Service from reading to reading.
#[derive(Debug, Default)]
pub(crate) struct BusyWatch {
    /// That of the last reading.
    pub utilization: Option<Utilization>,
    /// That of the last reading.
    pub measured_need: Option<MeasuredNeed>,
    /// The average pod's share of its capacity, or of one core if it may have one thread.
    pub fullness: Option<f64>,
    /// The same for each pod that has warmed up.
    pub fullness_by_pod: BTreeMap<PodId, f64>,
    pub size: PodSize,
    /// The name and share of the fullest busy pod, or else of the fullest of all. `None` if only
    /// the slices call for help.
    pub fullest: Option<(Box<str>, f64)>,
    /// Why pods need help.
    pub cause_of_help: Option<ChangeCause>,
    /// The zone of the fullest busy pod, or of the pods that have lost readiness.
    pub zone_to_help: Option<u16>,
    /// A pod that has stayed full. It may be neither busy nor ready.
    pub full_pod: Option<Box<FullPod>>,
    full_pods: FullPods,
    pub flaps: FlapWatch,
    /// Sorted.
    busy: Box<[BusyPod]>,
    spinning: Box<[ContainerId]>,
    suspect: Option<Suspect>,
    bursts: Option<Box<BurstWatch>>,
    /// The pod that is busy in the last reading, but probably only with a timer.
    pub bursting: Option<PodId>,
    /// The last window in which pods could fill up.
    loaded_in: Option<usize>,
    /// A zone whose ready pods have no samples, and the window in which that began.
    silent: Option<(u16, usize)>,
    /// The pressure of the last window, and the first window in a row that showed it.
    pressure: Option<(Pressure, usize)>,
}

/// A container that is full in just one pod, and so may have work of its own.
#[derive(Debug, Clone, Copy)]
struct Suspect {
    container: ContainerId,
    /// The first window in which even hints left it so.
    since: usize,
}

#[derive(Debug)]
struct BusyPod {
    pod: PodId,
    zone: Option<u16>,
    /// The end of the first sample in a row in which it was busy.
    since: Timestamp,
}

impl BusyWatch {
    /// Adds a reading, at the end of `window` or during it. Returns what the safety net reports.
    pub(crate) fn observe(
        &mut self,
        service: &CachedService<'_>,
        history: &PodHistory,
        window: usize,
        window_length: SignedDuration,
    ) -> BTreeMap<PodId, PodShares> {
        let ready = ready_pods(service, history);
        self.size.observe(service, settled(&ready), window);
        let assessment = self.assess(service, history, window, window_length);
        self.utilization = assessment.as_ref().map(|it| it.utilization);
        let full =
            self.full_pods
                .observe(service, history, &self.size, assessment.as_ref(), window);
        self.note_full_pods(full, window);
        let pods = SizedPods {
            pods: &ready,
            size: &self.size,
            assessment: assessment.as_ref(),
        };
        self.measured_need = pods.need(service, history);
        self.fullness = pods.mean_fullness();
        self.fullness_by_pod = pods.fullness_by_pod();
        let shares = PodShares::all(service, &pods);
        self.fullest = assessment
            .as_ref()
            .map(|it| (it.busiest.into(), it.utilization.busiest));
        let busy = assessment.map_or_default(|it| it.busy);

        self.zone_to_help = None;
        // Full pods have equal shares, and their order differs from process to process.
        let by_share = |one: &&PodUsage<'_>, other: &&PodUsage<'_>| {
            one.share
                .total_cmp(&other.share)
                .then(one.pod.cmp(&other.pod))
        };
        if let Some(pod) = busy.iter().max_by(by_share) {
            self.fullest = Some((pod.sample.pod.clone(), pod.share));
            self.zone_to_help = pod.zone;
        }

        let fullness = self.utilization.and_then(|it| it.mean_fullness());
        let has_busy_pod = !busy.is_empty() || self.bursting.is_some();
        if has_busy_pod || fullness.is_some_and(|fullness| fullness > WATCHED) {
            self.loaded_in = Some(window);
        }

        self.flaps.look(&service.snapshot, history, window);
        self.cause_of_help = None;
        if self.is_beyond_chance(&busy) {
            self.cause_of_help = Some(ChangeCause::Busy);
            if let [only] = &busy[..] {
                let bursts = self.bursts.get_or_insert_default();
                bursts.note_help(service, only.pod, window);
            }
        } else if let Some(zone) = &self.flaps.zone {
            self.zone_to_help = service.snapshot.capacity().zone_number(NameHash::of(zone));
            self.cause_of_help = Some(ChangeCause::Flapping);
            self.fullest = None;
        } else if self.is_at_risk(history, window)
            && let Some(zone) = history.zone_with_losses(&service.snapshot)
        {
            self.zone_to_help = zone.counted();
            self.cause_of_help = Some(ChangeCause::Unready);
            self.fullest = None;
            // The pods that remain may look quiet, but the Service is not.
            if let Some(utilization) = &mut self.utilization {
                utilization.pressure.get_or_insert(Pressure::Busy);
            }
        }

        let busy = busy.iter().map(|it| BusyPod {
            pod: it.pod,
            zone: it.zone,
            since: self.busy_since(it.pod).unwrap_or(it.sample.to),
        });
        self.busy = busy.collect();
        self.busy.sort_by_key(|it| it.pod);

        let silent = silent_zone(service, history);
        if silent != self.silent.map(|(zone, _)| zone) {
            self.silent = silent.map(|zone| (zone, window));
        }
        shares
    }

    /// Assesses a reading, in which the containers with work of their own are not busy.
    fn assess<'a>(
        &mut self,
        service: &'a CachedService<'_>,
        history: &PodHistory,
        window: usize,
        window_length: SignedDuration,
    ) -> Option<Assessment<'a>> {
        self.bursting = None;
        let assessment = assess(service, history, &self.spinning, Some(&self.size))?;
        self.note_spinning(&assessment, window);

        self.bursts.take_if(|it| it.is_over(window));
        if let Some(bursts) = &mut self.bursts
            && let Some(burst) = bursts.observe(service, &assessment.busy, window, window_length)
        {
            self.bursting = Some(burst.0);
            let spinning = [&self.spinning[..], &[burst]].concat();
            return assess(service, history, &spinning, Some(&self.size));
        }
        Some(assessment)
    }

    /// A pod that stays full counts in the utilization. An unready one comes first, and then the
    /// oldest.
    fn note_full_pods(&mut self, mut full: Vec<(FullPod, usize)>, window: usize) {
        full.retain(|(_, since)| window + 1 - since >= LASTING_WINDOWS);
        full.sort_by_key(|(pod, since)| (pod.is_ready, *since));
        self.full_pod = full.into_iter().next().map(|(pod, _)| Box::new(pod));
        if let Some(pod) = &self.full_pod
            && let Some(utilization) = &mut self.utilization
        {
            utilization.busiest = utilization.busiest.max(pod.share);
            utilization.pressure.get_or_insert(Pressure::Busy);
        }
    }

    /// One pod that stays full under even hints has work of its own, as a leader does. It then
    /// counts as spinning, and gets no help.
    fn note_spinning(&mut self, assessment: &Assessment<'_>, window: usize) {
        let mut spinning = assessment.spinning.clone();

        // 1. A suspect is cleared once it is not the only full one, unless it spins already.
        if let Some(suspect) = self.suspect {
            let is_full_alone = assessment
                .full_alone
                .is_some_and(|(it, _)| it == suspect.container);
            if !is_full_alone && !spinning.contains(&suspect.container) {
                self.suspect = None;
            }
        }

        // 2. Only even hints rule out traffic as the cause. They begin the wait, and end it.
        if let Some((container, is_even)) = assessment.full_alone
            && is_even
        {
            let suspect = self.suspect.get_or_insert(Suspect {
                container,
                since: window,
            });
            if window - suspect.since >= OWN_WORK_WINDOWS {
                spinning.push(container);
            }
        }

        // 3. The finding expires, so that the pod gets another spread.
        if let Some(suspect) = self.suspect
            && window - suspect.since > OWN_WORK_EXPIRY
        {
            spinning.retain(|it| *it != suspect.container);
            self.suspect = None;
        }
        self.spinning = spinning.into();
    }

    /// The pod whose CPU says nothing about its traffic.
    pub(crate) fn pod_with_own_work(&self) -> Option<PodId> {
        let container = self.suspect?.container;
        if !self.spinning.contains(&container) {
            return None;
        }
        let (pod, _) = container;
        Some(pod)
    }

    fn is_beyond_chance(&self, busy: &[PodUsage<'_>]) -> bool {
        let mut full = BTreeSet::new();
        for PodUsage {
            pod,
            sample,
            usage,
            is_lost,
            ..
        } in busy
        {
            let since = self.busy_since(*pod);
            let is_second_sample = since.is_some() && is_new(&(sample.from..sample.to), since);
            if is_second_sample || *is_lost {
                return true;
            }
            if usage.fullness() > SATURATED - ROUNDING {
                full.insert(*pod);
            }
        }
        full.len() > 1
    }

    fn busy_since(&self, pod: PodId) -> Option<Timestamp> {
        let index = self.busy.binary_search_by_key(&pod, |it| it.pod).ok()?;
        Some(self.busy[index].since)
    }

    /// Counts the last reading as that of a window. Returns its pressure if that lasts.
    pub(crate) fn end_window(&mut self, window: usize) -> Option<Pressure> {
        let pressure = self.utilization.and_then(|it| it.pressure);
        if pressure != self.pressure.map(|(pressure, _)| pressure) {
            self.pressure = pressure.map(|pressure| (pressure, window));
        }
        // A full pod has counted its own windows.
        if self.full_pod.is_some() {
            return pressure.or(Some(Pressure::Busy));
        }
        let (pressure, since) = self.pressure?;
        if window + 1 - since < LASTING_WINDOWS {
            return None;
        }
        Some(pressure)
    }

    /// Whether the last reading shows busy pods, even if only by chance. The other pods look quiet
    /// while a full one is unready, but they lack its traffic.
    pub(crate) fn is_busy(&self) -> bool {
        self.cause_of_help.is_some() || !self.busy.is_empty() || self.full_pods.has_unready
    }

    /// Whether the pods' capacity is known, and none of them needs help.
    pub(crate) fn has_headroom(&self) -> bool {
        if self.cause_of_help.is_some() {
            return false;
        }
        match &self.measured_need {
            Some(measured) => !measured.has_full_thread,
            // A pod above a guessed capacity never counts as busy.
            None => self.utilization.is_some_and(|it| {
                it.mean_fullness().is_some() && (it.basis != Basis::Assumed || it.busiest < BUSY)
            }),
        }
    }

    /// Whether pods in this zone are busy, or have lost readiness under load.
    pub(crate) fn calls_for_help_in(&self, zone: u16) -> bool {
        self.zone_to_help == Some(zone) || self.is_busy_in(zone.into())
    }

    pub(crate) fn is_busy_in(&self, zone: usize) -> bool {
        let mut zones = self.busy.iter().filter_map(|it| it.zone);
        zones.any(|busy| usize::from(busy) == zone)
    }

    /// Whether the utilization is unknown while pods are young, and so may just lack their first sample.
    pub(crate) fn is_warming_up(&self, history: &PodHistory) -> bool {
        self.utilization.is_none() && history.has_young_pods()
    }

    /// Whether pods could fill up before the next window. That lasts for some windows, because the pods that remain look
    /// quiet while full ones fail their probes.
    pub(crate) fn is_at_risk(&self, history: &PodHistory, window: usize) -> bool {
        self.is_warming_up(history)
            || self.flaps.zone.is_some()
            || self.loaded_in.is_some_and(|it| window - it <= WINDOWS)
    }

    /// The zone whose samples have just ended. Pods on nodes that can't be reached stay ready until Kubernetes notices.
    pub(crate) fn newly_silent_zone(&self, window: usize) -> Option<usize> {
        let (zone, since) = self.silent?;
        if window - since > SILENT_WINDOWS {
            return None;
        }
        Some(zone.into())
    }
}

/// A zone in which no ready pod has a current sample, although pods in others have. Young pods may just lack their first.
fn silent_zone(service: &CachedService<'_>, history: &PodHistory) -> Option<u16> {
    let mut is_sampled = BTreeMap::new();
    for (pod, endpoint) in pods(&service.snapshot) {
        let has_sample = service.current_sample(pod).is_some();
        if let Some(zone) = service.snapshot.zone_of(endpoint).counted()
            && endpoint.is_ready()
            && (has_sample || !history.is_young(pod))
        {
            *is_sampled.entry(zone).or_insert(false) |= has_sample;
        }
    }
    if !is_sampled.values().any(|is_sampled| *is_sampled) {
        return None;
    }
    let (zone, _) = is_sampled.into_iter().find(|(_, is_sampled)| !is_sampled)?;
    Some(zone)
}
