//! What a Service's hints do under some demand.

use super::layout::{ADDRESS_TYPES, float, ports};
use crate::decide::Snapshot;
use crate::decide::traffic::{PortTraffic, quality};
use crate::planner::keep::Quality;
use crate::planner::kube_proxy::TrafficMode;

/// The traffic of every port of every address type.
pub(super) struct Effect<'a> {
    demand: &'a [f64],
    ports: Vec<PortTraffic>,
}

impl<'a> Effect<'a> {
    /// `demand` has each zone's share.
    pub(super) fn of(snapshot: &Snapshot<'_>, demand: &'a [f64]) -> Self {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
        let weights: Vec<u64> = demand.iter().map(|share| (share * 1e6) as u64).collect();
        let ports = ADDRESS_TYPES
            .iter()
            .flat_map(|it| ports(snapshot, *it, &weights));
        Self {
            demand,
            ports: ports.collect(),
        }
    }

    /// `None` without ready endpoints, or with node hints.
    pub(super) fn quality(&self) -> Option<Quality> {
        quality(&self.ports)
    }

    /// The share of the traffic that the pods of `zone` get, on the worst port.
    pub(super) fn received(&self, zone: usize) -> f64 {
        let of_port = |port: &PortTraffic| -> f64 {
            let senders = self.demand.iter().enumerate();
            let parts = senders.map(|(from, share)| {
                let uses_all = port.traffic.modes[from] != TrafficMode::PreferSameZone;
                let used = port
                    .endpoints
                    .iter()
                    .filter(|it| uses_all || it.hints.contains(&from));
                let inside = used.clone().filter(|it| it.zone == Some(zone));
                share * float(inside.count()) / float(used.count())
            });
            parts.sum()
        };
        self.ports.iter().map(of_port).fold(0.0, f64::max)
    }
}
