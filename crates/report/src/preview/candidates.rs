//! Which Services without hints can take `PreferSameZone`.
//!
//! Without hints, the load does not show the clients' zones. So a *candidate* must have headroom
//! wherever they are: the zone with the fewest pods could carry all of the traffic.
//!
//! Example: 3/2/2 pods use 25 % each, which is 1.75 pods in all. Two pods would be at 88 %.
//!
//! Hints can't move open connections away from a full pod. So a Service with gRPC or an unknown
//! protocol is a candidate only if its smallest pod could carry all of the traffic. Idle pods show
//! nothing of that. Other lasting protocols get no such exception, because CPU is rarely what
//! limits a database or a broker.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::cluster::store::{Bypass, Cluster};
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::headroom::NET_TARGET;
use zonewise_hints::decide::policy::{Cover, NetSwitch, Policy};
use zonewise_hints::planner::reason::{Reason, Skip};
use zonewise_hints::settings::Settings;
use zonewise_load::{fits_one_pod, float};

use super::assumption::with_field;
use super::demand::{Container, Demand};
use super::history::{Peaks, Week};
use super::loss::ZonePods;
use super::outlook::{InZoneGain, Protection, keeps_only_grpc, outlook};
use super::peak_load::{Fullness, usable_cores};
use super::zoneless::require_zones;
use super::{FULL, NetPreview, NoForecast, WithoutForecast, caveats};
use crate::input::survey::Survey;

/// A Service without hints that has headroom for `PreferSameZone`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Candidate {
    /// `namespace/name`.
    pub service: Arc<str>,
    /// The ready pods of each zone.
    pub pods: BTreeMap<Arc<str>, usize>,
    /// What those pods use in all.
    pub cores: f64,
    /// Whether their capacity is a guess.
    pub capacity_assumed: bool,
    /// What the field would gain.
    #[serde(flatten)]
    pub gain: InZoneGain,
}

/// Whether the Service `namespace/name` has pods in several zones, and neither hints nor a setting
/// that asks for them or rules them out. It takes no samples to tell.
pub fn may_be_candidate(cluster: &Cluster, name: &str, settings: &Settings) -> bool {
    let snapshot = Snapshot::take(cluster, Some(name));
    let Some(state) = snapshot.service() else {
        return false;
    };
    if state.service.is_none()
        || state.facts.has_distribution
        || state.slices.iter().any(|it| it.has_zone_hints())
    {
        return false;
    }
    let pods = ZonePods::counts(&ZonePods::all(&snapshot));
    pods.values().filter(|count| **count > 0).count() > 1
        && NetSwitch::of(&snapshot) != NetSwitch::Excluded
        && match Policy::of(&snapshot, name, settings).obstacle() {
            Some(Reason::NotOptedIn) => true,
            Some(Reason::Skipped(skip)) => skip != Skip::Waiting,
            _ => false,
        }
}

impl Survey<'_> {
    /// A pod's load under `PreferSameZone` as a multiple of the average, if all clients of the
    /// Service `namespace/name` are in its zone with the fewest pods.
    pub(crate) fn crowding(&self, name: &str) -> Option<f64> {
        let snapshot = Snapshot::take(self.cluster, Some(name));
        crowding(&ZonePods::counts(&ZonePods::all(&snapshot)))
    }
}

impl NetPreview {
    /// Adds the Service if it is a candidate, or if only its samples are lacking.
    pub(crate) fn try_candidate(&mut self, survey: &Survey<'_>, name: &Arc<str>) {
        let cluster = survey.cluster;
        // The pods of an isolated zone are idle, and zonewise gives no advice meanwhile.
        if !cluster.capacity().isolation.is_empty()
            || !may_be_candidate(cluster, name, survey.settings)
        {
            return;
        }
        // The field would hide these objections, which only a Service without hints has.
        let objections = survey.objections(name);
        if objections.contains(&Objection::Standby) || objections.contains(&Objection::FullPod) {
            return;
        }
        let is_unknown = objections.contains(&Objection::UnknownProtocol);
        survey.assuming(name, with_field, |survey| {
            if let Err(reason) = self.judge_with_field(survey, name, is_unknown) {
                let service = name.clone();
                self.candidates_not_judged
                    .push(WithoutForecast { service, reason });
            }
        });
    }

    /// The cluster has the Service as it would be with the field.
    fn judge_with_field(
        &mut self,
        survey: &Survey<'_>,
        name: &Arc<str>,
        is_unknown: bool,
    ) -> Result<(), NoForecast> {
        let snapshot = Snapshot::take(survey.cluster, Some(name));
        if Cover::of(&snapshot, name, survey.settings) != Some(Cover::Protected) {
            return Ok(());
        }
        let state = survey.cluster.service(name).unwrap_or_default();
        let may_be_grpc = is_unknown || keeps_only_grpc(&state);
        if may_be_grpc && survey.platform.broken_connections.affect(&state) {
            return Ok(());
        }
        let is_harmless = |objection: &Objection| match objection {
            Objection::OpenConnections | Objection::UnknownProtocol => may_be_grpc,
            // The preview changes no Service.
            Objection::Owner(_) | Objection::Bypass(Bypass::Twin(_)) => true,
            _ => false,
        };
        if !survey.objections(name).iter().all(is_harmless) {
            return Ok(());
        }
        let outlook = outlook(survey, name);
        if outlook.protection != Protection::Possible {
            return Ok(());
        }
        let load = survey.load(name);
        let timing = survey.timing(name);
        let service = load.service(name, timing.moment.now);
        require_zones(&service)?;
        let Some(gain) = outlook.gain else {
            return Ok(());
        };
        let pods = ZonePods::counts(&ZonePods::all(&snapshot));

        // A caveat means that the pods may have less headroom than the sample shows.
        if caveats::of_annotations(survey.cluster, name, survey.settings).is_some()
            || caveats::hiding_load(&service).is_some()
        {
            return Ok(());
        }
        let demand = Demand::measure(&load, name, timing.moment)?;
        if may_be_grpc && demand.is_idle {
            return Ok(());
        }
        let week = Week::of(survey, name, &demand);
        let no_peaks = Peaks::default();
        let peaks = week.as_ref().map_or(&no_peaks, |it| &it.highest);
        let usable = |it: &Container| usable_cores(&demand, peaks, it);
        let has_headroom = |peaks, usable: &dyn Fn(&Container) -> f64| {
            let fullness = Fullness::of(&demand, peaks, usable);
            // Open connections explain an uneven load, so only their sum counts.
            if may_be_grpc {
                return fits_into_one_pod(&fullness, &pods);
            }
            has_headroom(&fullness, &pods)
        };
        if !has_headroom(peaks, &usable) {
            if has_headroom(peaks, &|_| f64::INFINITY) {
                self.no_headroom_in_one_core.push(name.clone());
            }
            if has_headroom(&no_peaks, &usable) {
                self.has_history = true;
                self.no_headroom_at_peak.push(name.clone());
            }
            return Ok(());
        }
        if let Some(week) = &week {
            self.note_history(name, week.gap);
        }
        if timing.assumes_small_change {
            self.just_changed.push(name.clone());
        }
        self.candidates.push(Candidate {
            service: name.clone(),
            cores: demand.mean_cores * float(pods.values().sum()),
            capacity_assumed: demand.is_capacity_assumed,
            pods,
            gain,
        });
        Ok(())
    }
}

fn crowding(pods: &BTreeMap<Arc<str>, usize>) -> Option<f64> {
    let fewest = pods.values().filter(|count| **count > 0).min()?;
    Some(float(pods.values().sum()) / float(*fewest))
}

fn has_headroom(fullness: &Fullness, pods: &BTreeMap<Arc<str>, usize>) -> bool {
    let Some(crowding) = crowding(pods) else {
        return false;
    };
    // A pod that is beyond the target without any hints has work or connections of its own.
    (fullness.counted + fullness.unready) * crowding < FULL && fullness.busiest < NET_TARGET
}

/// Whether no placement of the connections takes a pod beyond the safety net's target.
fn fits_into_one_pod(fullness: &Fullness, pods: &BTreeMap<Arc<str>, usize>) -> bool {
    fits_one_pod((fullness.mean + fullness.unready) * float(pods.values().sum()) / NET_TARGET)
}
