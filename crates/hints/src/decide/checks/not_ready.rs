//! Hints for endpoints that are not ready, including terminating endpoints.
//!
//! An unready endpoint is hinted only for zones that a ready endpoint serves. Under the rule of `own_zone.rs`, these include
//! its own zone, if that is served.
//!
//! kube-proxy ignores these hints, but Cilium 1.19.1 and 1.20.1 also select backends that are still starting. One such
//! backend without a hint disables the Service's hints. A zone with only such backends has no usable backend.

use std::cell::OnceCell;

use crate::cluster::records::slice::EndpointRecord;
use crate::decide::input::endpoint_set::Backend;
use crate::decide::input::snapshot::EndpointZone;
use crate::decide::merge::merged::{Merged, Port};
use crate::planner::allocation::neediest_zone;
use crate::planner::counts::count;
use crate::planner::zone_set::ZoneSet;

/// The zones that ready endpoints serve under a plan, behind each port.
pub(in crate::decide) struct ServedByPort<'a> {
    merged: &'a Merged<'a>,
    plan: &'a [ZoneSet],
    /// The counts without terminating endpoints, and with them. Most Services never need these.
    counts: [OnceCell<Counts>; 2],
}

/// The number of ready endpoints that serve each zone.
struct Counts {
    all: Vec<u32>,
    by_port: Vec<Vec<u32>>,
}

impl<'a> ServedByPort<'a> {
    pub fn new(merged: &'a Merged<'a>, plan: &'a [ZoneSet]) -> Self {
        Self {
            merged,
            plan,
            counts: Default::default(),
        }
    }

    /// The plan's hints for all endpoints of the slice with this index, ready or not.
    pub fn project_onto(&self, index: usize) -> Vec<ZoneSet> {
        let mut hints = self.merged.set.project_onto(index, self.plan);
        self.hint_not_ready(index, &mut hints);
        hints
    }

    /// Fills in `hints` for the unready endpoints of the slice with this index.
    ///
    /// Cilium does not treat terminating endpoints as active, even if they are ready. They count here only if the other
    /// ready endpoints serve no zone.
    pub fn hint_not_ready(&self, index: usize, hints: &mut [ZoneSet]) {
        let Merged {
            snapshot, zones, ..
        } = self.merged;
        let slice = self.merged.slices[index];
        // A slice without ports carries no traffic, so its unready endpoints need no hint.
        if slice.ports.is_empty() || slice.endpoints.iter().all(EndpointRecord::is_ready) {
            return;
        }

        let mut served = self.served(index, false);
        if served.busiest().is_none() {
            served = self.served(index, true);
        }
        let keeps_own_zones = self.merged.keeps_own_zones();
        for (endpoint, hint) in slice.endpoints.iter().zip(hints) {
            if endpoint.is_ready() {
                continue;
            }
            let own = snapshot.zone_of(endpoint);
            let stored = zones.zone_set(&endpoint.hints);
            *hint = served.hint(stored, own).unwrap_or_default();

            if keeps_own_zones
                && let Some(own) = own.counted()
                && served.is_named(own)
            {
                let fits = hint.insert(own);
                if !fits {
                    *hint = ZoneSet::one(own);
                }
            }
        }
    }

    /// A zone must be served on every port of the slice that has ready endpoints.
    fn served(&self, slice: usize, with_terminating: bool) -> ServedZones {
        let counts = &self.counts[usize::from(with_terminating)];
        let counts = counts.get_or_init(|| self.count(with_terminating));
        let mut served = ServedZones::new(&self.merged.zones.weights, &counts.all);
        for (port, serving) in self.merged.ports.iter().zip(&counts.by_port) {
            if !port.members.is_empty() && self.merged.has_port(slice, port) {
                served.keep_served(serving);
            }
        }
        served
    }

    /// Counts the ready endpoints that the plan gives each zone, for the whole Service and for each port.
    fn count(&self, with_terminating: bool) -> Counts {
        let set = &self.merged.set;
        let zones = self.merged.zones.weights.len();
        let serving = |backends: &mut dyn Iterator<Item = Backend<'_>>| {
            let counted = backends
                .filter(|backend| with_terminating || !set.used_entry(*backend).record.terminating);
            let named = counted.flat_map(|backend| self.plan[backend.member].zones());
            count(named.copied(), zones)
        };
        let on_port = |port: &Port<'_>| serving(&mut port.backends());
        Counts {
            all: serving(&mut (0..self.plan.len()).map(Backend::behind_all)),
            by_port: self.merged.ports.iter().map(on_port).collect(),
        }
    }
}

/// The zones that ready endpoints serve. An unready endpoint may be hinted only for these.
pub(in crate::decide) struct ServedZones {
    /// Zone weights, with 0 for unserved zones.
    weights: Vec<u64>,
    /// The number of ready endpoints that serve each zone, behind any port. It is 0 for unserved zones.
    serving: Vec<u32>,
    busiest: OnceCell<Option<u16>>,
}

impl ServedZones {
    pub fn new(weights: &[u64], serving: &[u32]) -> Self {
        let mut served = Self {
            weights: weights.to_vec(),
            serving: serving.to_vec(),
            busiest: OnceCell::new(),
        };
        served.keep_served(serving);
        served
    }

    /// Whether ready endpoints name the zone, even if it has no weight.
    fn is_named(&self, zone: u16) -> bool {
        self.serving[usize::from(zone)] > 0
    }

    /// Picks the hint for an unready endpoint, using only served zones. Tries its `stored` hint, then its own zone,
    /// then the busiest zone. Returns `None` if no zone is served.
    pub fn hint(&self, stored: ZoneSet, own: EndpointZone) -> Option<ZoneSet> {
        let own = ZoneSet::from(own.counted());
        for choice in [stored, own] {
            let served = self.filter(choice);
            if !served.is_empty() {
                return Some(served);
            }
        }
        self.busiest().map(ZoneSet::one)
    }

    /// Marks the zones for which `serving` counts no endpoint as unserved.
    fn keep_served(&mut self, serving: &[u32]) {
        self.busiest.take();
        for (zone, &serving) in serving.iter().enumerate() {
            if serving == 0 {
                self.weights[zone] = 0;
                self.serving[zone] = 0;
            }
        }
    }

    /// Drops unserved zones from `zones`.
    fn filter(&self, zones: ZoneSet) -> ZoneSet {
        let zones = zones.zones().iter().copied();
        zones
            .filter(|zone| self.weights[usize::from(*zone)] > 0)
            .collect()
    }

    /// The zone with the highest load per endpoint. The first zone wins a tie.
    fn busiest(&self) -> Option<u16> {
        *self.busiest.get_or_init(|| {
            // `neediest_zone` adds one endpoint to each count.
            let others: Vec<u32> = self.serving.iter().map(|n| n.saturating_sub(1)).collect();
            let busiest = neediest_zone(&self.weights, &others);
            let is_served = self.weights.get(busiest).is_some_and(|weight| *weight > 0);
            if !is_served {
                return None;
            }
            u16::try_from(busiest).ok()
        })
    }
}
