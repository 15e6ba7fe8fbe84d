//! What a Service's hints do under some demand.

use crate::decide::Snapshot;
use crate::decide::input::traffic::{PortTraffic, quality};
use crate::load::sample::routing::{ADDRESS_TYPES, ports};
use crate::planner::keep::Quality;

/// The traffic of every port of every address type.
pub(in crate::load) struct Prediction<'a> {
    demand: &'a [f64],
    ports: Vec<PortTraffic>,
    /// Whether zonewise sets hints at all.
    pub has_plan: bool,
}

impl<'a> Prediction<'a> {
    /// `demand` has each zone's share.
    pub(in crate::load) fn of(snapshot: &Snapshot<'_>, demand: &'a [f64], has_plan: bool) -> Self {
        // The planner takes integer weights, so the shares become millionths.
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
        let weights: Vec<u64> = demand.iter().map(|share| (share * 1e6) as u64).collect();
        let mut all_ports = Vec::new();
        for address_type in ADDRESS_TYPES {
            all_ports.extend(ports(snapshot, address_type, &weights));
        }
        Self {
            demand,
            ports: all_ports,
            has_plan,
        }
    }

    /// `None` without ready endpoints, or with node hints.
    pub(in crate::load) fn quality(&self) -> Option<Quality> {
        quality(&self.ports)
    }

    /// The zones that each ready endpoint serves.
    pub(in crate::load) fn hints(&self) -> impl Iterator<Item = &[usize]> {
        let endpoints = self.ports.iter().flat_map(|port| &port.endpoints);
        endpoints.map(|endpoint| &endpoint.hints[..])
    }

    /// The part of each zone's traffic that a pod gets, once for each port and set of hints.
    pub(in crate::load) fn parts_of_pods(&self) -> impl Iterator<Item = Vec<f64>> {
        self.ports.iter().flat_map(PortTraffic::parts_of_endpoints)
    }

    /// The share of the traffic that the pods of `zone` get, on the worst port.
    pub(in crate::load) fn received(&self, zone: usize) -> f64 {
        let by_port = self
            .ports
            .iter()
            .map(|port| port.received(self.demand, zone));
        by_port.fold(0.0, f64::max)
    }
}
