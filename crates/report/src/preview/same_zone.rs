//! What `PreferSameZone` alone would do for a Service, whatever hints it has now.
//!
//! Example: six pods at 60 % run in three zones with equal nodes. The last pod of a zone gets a
//! third of the traffic, which is 120 %. Without hints, each of the five would be at 72 %.

use std::sync::Arc;

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::fallback::Fallback;
use zonewise_hints::decide::input::traffic::quality;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::settings::Settings;
use zonewise_load::{MARGIN, float};

use super::FULL;
use super::loss::ZonePods;
use crate::records::row::ServiceRow;

/// When hints fill a pod.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Filling {
    AtOnce,
    IfPodLost,
}

/// One address type of a Service, under Kubernetes' own hints.
pub(crate) struct UnderSameZone<'a> {
    snapshot: &'a Snapshot<'a>,
    row: &'a ServiceRow,
    /// Those that the row's shares in zone rest on.
    weights: Vec<u64>,
}

impl<'a> UnderSameZone<'a> {
    pub(crate) fn new(
        snapshot: &'a Snapshot<'a>,
        row: &'a ServiceRow,
        settings: &Settings,
    ) -> Self {
        let capacity = snapshot.capacity();
        let weights = match params_for(snapshot, &row.key(), settings) {
            Some(params) => params.zones(capacity).weights.into_owned(),
            None => capacity.weights.to_vec(),
        };
        Self {
            snapshot,
            row,
            weights,
        }
    }

    pub(crate) fn in_zone(&self) -> Option<f64> {
        Some(self.quality(None, &self.weights)?.in_zone)
    }

    /// When a pod would be full, and fuller than without hints. `mean` is the average pod's share
    /// of its capacity.
    pub(crate) fn fills_a_pod(&self, mean: f64) -> Option<Filling> {
        let pods = float(self.row.ready_endpoints);
        let all = mean * pods;
        if all < FULL || self.row.ready_endpoints < 2 {
            return None;
        }
        let demand = self.measured_weights();
        let demand = demand.as_deref().unwrap_or(&self.weights);
        let fills = |lost: Option<PodId>, even: f64| {
            let overload = self
                .quality(lost, demand)
                .map_or(0.0, |it| it.worst_overload);
            overload > MARGIN && even * (1.0 + overload) >= FULL
        };
        if fills(None, mean) {
            return Some(Filling::AtOnce);
        }
        let zones = ZonePods::all(self.snapshot);
        let mut lost = zones.iter().filter_map(ZonePods::any_pod);
        if lost.any(|pod| fills(Some(pod), all / (pods - 1.0))) {
            return Some(Filling::IfPodLost);
        }
        None
    }

    /// `None` unless the present hints let the load show where the clients are.
    fn measured_weights(&self) -> Option<Vec<u64>> {
        let shares = &self.row.measured.as_ref()?.weights.as_ref()?.0;
        let zones = self.snapshot.capacity().capacity.zones.iter();
        let weights = zones.map(|zone| {
            let share = shares.iter().find(|(name, _)| *name == zone.name);
            #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
            share.map_or(0, |(_, share)| (share * 1e6) as u64)
        });
        Some(weights.collect())
    }

    fn quality(&self, lost: Option<PodId>, weights: &[u64]) -> Option<Quality> {
        let mut remaining = Vec::new();
        for slice in self.snapshot.slices() {
            if slice.address_type.as_str() == self.row.address_type {
                let mut slice = Arc::unwrap_or_clone(slice.clone());
                let all = slice.endpoints.iter();
                let others = all.filter(|it| lost.is_none() || it.pod != lost);
                slice.endpoints = others.cloned().collect();
                remaining.push(slice);
            }
        }
        let remaining: Vec<&SliceRecord> = remaining.iter().collect();
        quality(&Fallback::SameZone.traffic(self.snapshot, &remaining, weights)?)
    }
}
