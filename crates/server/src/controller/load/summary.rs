//! Summarizes the state of measuring for the status API.

use std::sync::Arc;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use zonewise_client::status_api::load::{
    BusyService, FailingZone, Held, LoadState, LoadSummary, NamedPod, Overloaded, StayingSpread,
};
use zonewise_hints::cluster::usage::utilization::Pressure;
use zonewise_load::{Hold, HoldReport, SlowSamples};

use super::store::{LoadStore, Loads};
use super::timeline::count_needed_help;
use crate::controller::lease::Leadership;

/// The most Services in a list of the summary, or with a series of their own.
pub(super) const MAX_LISTED: usize = 100;

impl LoadStore {
    /// `None` if the replica has neither a controller nor samples from files.
    pub(crate) fn summary(&self, leadership: Option<&Leadership>) -> Option<LoadSummary> {
        let loads = &*self.lock();
        let problem = loads.problem();
        // The first arm that applies wins. Without a controller, the loads come from files.
        let state = match leadership {
            None if loads.services.is_empty() => return None,
            Some(_) if loads.wanted == 0 || loads.unavailable.is_some() => LoadState::Off,
            Some(leadership) if !leadership.is_leader() => LoadState::Follower,
            Some(_) if problem.is_some() => LoadState::Failing,
            Some(_) if loads.namespaces.is_empty() => LoadState::Pending,
            _ => LoadState::Ok,
        };

        let measured = loads
            .services
            .values()
            .filter(|entry| entry.load.measurement.is_ok());
        let overloaded = loads.overloaded().into_iter().take(MAX_LISTED);
        let overloaded = overloaded.map(|(service, overload)| Overloaded {
            service: service.clone(),
            overload,
            uneven: loads.services[service].has_headroom,
            follows_load: loads.services[service].is_learned.is_some(),
            hold: loads.services[service].hold_reason().map(Hold::report),
        });
        let states = loads.services.values().filter_map(|entry| entry.is_learned);
        let failing = loads.failing_zones.iter().map(|failing| FailingZone {
            zone: failing.zone.clone(),
            until: Time(failing.until),
            message: failing.hold().to_string(),
        });

        let sources = || loads.namespaces.values();
        let sample_length = sources().filter_map(|it| it.sample_length).max();
        let capacity_problem = sources().find_map(|it| it.capacity_problem.as_deref());
        let slow = loads.services.values().filter_map(|it| it.slow_samples);
        let timelines = loads.timelines.values().map(Box::as_ref);

        Some(LoadSummary {
            state,
            problem,
            unavailable: loads.unavailable.clone(),
            learned: states.filter(|is_learned| *is_learned).count(),
            failing_zones: failing.collect(),
            window_seconds: loads.window.map(|it| it.as_secs_f64()),
            // Loads from files have no loop that counts them as wanted.
            services: loads.wanted.max(loads.services.len()),
            measured: measured.clone().count(),
            overloaded: overloaded.collect(),
            holds: holds(loads),
            sample_seconds: sample_length.map(|it| it.as_secs_f64()),
            with_slow_samples: slow.count(),
            slow_cpu_targets: slow_cpu_targets(loads),
            without_capacity: measured.filter(|entry| entry.lacks_capacity).count(),
            capacity_problem: capacity_problem.cloned(),
            busy: busy(loads),
            staying_spreads: staying_spreads(loads),
            needed_help: count_needed_help(timelines, Timestamp::now()),
        })
    }
}

fn slow_cpu_targets(loads: &Loads) -> Vec<Arc<str>> {
    let all = loads.services.iter();
    let slow = all.filter(|(_, entry)| entry.slow_samples == Some(SlowSamples::WithCpuTarget));
    slow.take(MAX_LISTED)
        .map(|(service, _)| service.clone())
        .collect()
}

fn busy(loads: &Loads) -> Vec<BusyService> {
    let services = loads.by_utilization().into_iter();
    let short_of_cpu = services.filter_map(|(service, utilization)| {
        let entry = &loads.services[service];
        let full_pod = entry.full_pod.as_ref().map(|pod| NamedPod {
            name: pod.name.clone(),
            ready: pod.is_ready,
        });
        Some(BusyService {
            service: service.clone(),
            utilization,
            all_full: entry.lasting_pressure? == Pressure::Full,
            full_pod,
            assumes_one_thread: entry.assumes_one_thread,
        })
    });
    short_of_cpu.take(MAX_LISTED).collect()
}

fn staying_spreads(loads: &Loads) -> Vec<StayingSpread> {
    let waiting = loads.services.iter().filter_map(|(service, entry)| {
        Some(StayingSpread {
            service: service.clone(),
            why: entry.long_wait.as_ref()?.to_string(),
        })
    });
    waiting.take(MAX_LISTED).collect()
}

/// The Services whose weights are held or paused.
fn holds(loads: &Loads) -> Vec<Held> {
    let mut all = Vec::new();
    for (service, entry) in &loads.services {
        if let Some(reason) = entry.hold_reason()
            && reason.applies_at_any_load()
        {
            all.push((service, reason));
        }
    }

    // Holds for a failing zone go first, so that the limit cuts off the others.
    all.sort_by_key(|(_, reason)| !matches!(reason, Hold::ZoneCollapsed { .. }));
    all.truncate(MAX_LISTED);

    let held = all.into_iter().map(|(service, reason)| {
        let until = match reason {
            Hold::Paused(until) | Hold::Unlent(_, until) => Some(Time(*until)),
            _ => None,
        };
        let HoldReport { reason, message } = reason.report();
        Held {
            service: service.clone(),
            reason,
            message,
            until,
        }
    });
    held.collect()
}
