//! Which Services without hints can take `PreferSameZone`.
//!
//! Without hints, the load does not show the clients' zones. So a *candidate* must have room
//! wherever they are: the zone with the fewest pods could carry all of the traffic.
//!
//! Example: 3/2/2 pods use 25 % each, which is 1.75 pods in all. Two pods would be at 88 %.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Serialize;

use super::demand::Demand;
use super::history::Peaks;
use super::loss::ZonePods;
use super::{FULL, NetPreview, PreviewInput, Protection, Unjudged, caveats};
use crate::cluster::service::TrafficDistribution;
use crate::cluster::slice::SliceRecord;
use crate::cluster::store::{Cluster, ServiceState};
use crate::decide::Snapshot;
use crate::decide::headroom::MARK;
use crate::decide::policy::{Cover, NetSwitch, Policy};
use crate::decide::removal::with_kubernetes_hints;
use crate::load::sample::routing::float;
use crate::planner::reason::Reason;
use crate::settings::Settings;

/// A Service without hints that has room for `PreferSameZone`.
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

/// The share of the traffic that stays in its zone, if the zones send in proportion to their nodes.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct InZoneGain {
    /// Without hints.
    pub in_zone_now: f64,
    /// With `PreferSameZone`.
    pub in_zone_after: f64,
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
        && NetSwitch::of(&snapshot, name) != NetSwitch::Excluded
        && Policy::of(&snapshot, name, settings).obstacle() == Some(Reason::NotOptedIn)
}

/// The `trafficDistribution` of the Service `namespace/name`, as its owner has spelled it.
pub fn traffic_distribution(cluster: &Cluster, name: &str) -> Option<&'static str> {
    let state = cluster.service(name)?;
    Some(match state.service.as_ref()?.traffic_distribution? {
        TrafficDistribution::SameNode => "PreferSameNode",
        TrafficDistribution::SameZone if state.facts.says_prefer_close => "PreferClose",
        TrafficDistribution::SameZone => "PreferSameZone",
    })
}

impl NetPreview {
    /// Adds the Service if it is a candidate, or if only its samples are lacking.
    pub(super) fn try_candidate(&mut self, input: &PreviewInput<'_>, name: &Arc<str>) {
        let cluster = input.cluster;
        // The pods of an isolated zone are idle, and zonewise gives no advice meanwhile.
        if cluster.capacity().isolation.is_empty()
            && may_be_candidate(cluster, name, input.settings)
        {
            cluster.assuming(name, with_field, || self.judge_with_field(input, name));
        }
    }

    /// The cluster has the Service as it would be with the field.
    fn judge_with_field(&mut self, input: &PreviewInput<'_>, name: &Arc<str>) {
        let snapshot = Snapshot::take(input.cluster, Some(name));
        if Cover::of(&snapshot, name, input.settings) != Some(Cover::Protected) {
            return;
        }
        let outlook = (input.outlook)(name);
        if outlook.protection != Protection::Possible || !outlook.doubts.is_empty() {
            return;
        }
        let Some(gain) = outlook.gain else {
            return;
        };
        let pods = ZonePods::counts(&ZonePods::all(&snapshot));
        // Clients can also run in a zone whose nodes don't count toward the capacity.
        let named_zones = pods.values().filter(|count| **count > 0).count();
        if input.refuses_unnamed_zones && named_zones < input.cluster.node_zones().len() {
            return;
        }

        // Each caveat means that the pods may have less room than the sample shows.
        let load = input.load(name);
        let timing = input.timing(name);
        let moment = timing.moment;
        if caveats::of_annotations(input.cluster, name, input.settings).is_some()
            || caveats::of_pods(&load.service(name, moment.now)).is_some()
        {
            return;
        }
        let service = name.clone();
        let demand = match Demand::measure(&load, name, moment) {
            Ok(demand) => demand,
            Err(reason) => {
                self.candidates_not_judged
                    .push(Unjudged { service, reason });
                return;
            }
        };

        if !has_room(&demand, &pods, &Peaks::default()) {
            return;
        }
        if let Some(peaks) = self.peaks(input, name, &demand)
            && !has_room(&demand, &pods, &peaks)
        {
            self.no_room_at_peak.push(service);
            return;
        }
        if timing.assumes_small_change {
            self.just_changed.push(name.clone());
        }
        self.candidates.push(Candidate {
            service,
            cores: demand.mean_cores * float(pods.values().sum()),
            capacity_assumed: demand.is_capacity_assumed,
            pods,
            gain,
        });
    }
}

/// The Service with `PreferClose`, which the patch writes wherever the name matters, and with the
/// hints that Kubernetes then gives it.
fn with_field(state: &ServiceState) -> ServiceState {
    let hinted = |slice: &Arc<SliceRecord>| {
        Arc::new(SliceRecord {
            weights: None,
            ..with_kubernetes_hints(slice)
        })
    };
    let slices: Vec<_> = state.slices.iter().map(hinted).collect();
    let mut state = state.with_slices(slices.into());
    Arc::make_mut(&mut state.facts).says_prefer_close = true;
    if let Some(service) = &mut state.service {
        Arc::make_mut(service).traffic_distribution = Some(TrafficDistribution::SameZone);
    }
    state
}

fn has_room(demand: &Demand, pods: &BTreeMap<Arc<str>, usize>, peaks: &Peaks) -> bool {
    let Some(fewest) = pods.values().filter(|count| **count > 0).min() else {
        return false;
    };
    let crowding = float(pods.values().sum()) / float(*fewest);
    let fullest = demand.highest(|container| {
        // Idle pods don't show how even the load is, so all count as the busiest one.
        let mean = if demand.is_idle {
            peaks.cores(container)
        } else {
            container.mean_cores * peaks.growth(container)
        };
        mean * crowding / container.counted_capacity
    });
    // A pod that is beyond the mark without any hints has work or connections of its own.
    fullest < FULL && demand.highest(|it| peaks.cores(it) / it.counted_capacity) < MARK
}
