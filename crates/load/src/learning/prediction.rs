//! What a Service's hints do under some demand.

use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::traffic::{PortTraffic, quality};
use zonewise_hints::planner::keep::Quality;

use crate::sample::routing::{ADDRESS_TYPES, ports};

/// The traffic of every port of every address type.
pub(crate) struct Prediction<'a> {
    demand: &'a [f64],
    ports: Vec<PortTraffic>,
    /// Whether zonewise sets hints at all.
    pub has_plan: bool,
}

impl<'a> Prediction<'a> {
    /// `demand` has each zone's share.
    pub(crate) fn of(snapshot: &Snapshot<'_>, demand: &'a [f64], has_plan: bool) -> Self {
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
    pub(crate) fn quality(&self) -> Option<Quality> {
        quality(&self.ports)
    }

    /// The zones that each ready endpoint serves.
    pub(crate) fn hints(&self) -> impl Iterator<Item = &[usize]> {
        let endpoints = self.ports.iter().flat_map(|port| &port.endpoints);
        endpoints.map(|endpoint| &endpoint.hints[..])
    }

    /// The part of each zone's traffic that a pod gets, once for each port and set of hints.
    pub(crate) fn parts_of_pods(&self) -> impl Iterator<Item = Vec<f64>> {
        self.ports.iter().flat_map(PortTraffic::parts_of_endpoints)
    }

    /// The share of the traffic that the pods of `zone` get, on the worst port.
    pub(crate) fn received(&self, zone: usize) -> f64 {
        let by_port = self
            .ports
            .iter()
            .map(|port| port.received(self.demand, zone));
        by_port.fold(0.0, f64::max)
    }
}
