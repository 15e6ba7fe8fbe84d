//! Counts of connections, and the figures that follow from them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The region of each zone.
pub type RegionNames = [&'static str; 3];

pub const ONE_REGION: RegionNames = ["east"; 3];

/// The IPv4 and IPv6 address of a pod. Both contain the index of its zone.
pub fn pod_addresses(zone: usize, number: u16) -> [IpAddr; 2] {
    let zone = u8::try_from(zone).expect("there are three zones");
    let [high, low] = number.to_be_bytes();
    [
        [10, zone, high, low].into(),
        [0xfd00, zone.into(), 0, 0, 0, 0, 0, number].into(),
    ]
}

pub fn zone_of(pod: IpAddr) -> usize {
    match pod {
        IpAddr::V4(address) => address.octets()[1].into(),
        IpAddr::V6(address) => address.segments()[1].into(),
    }
}

#[derive(Debug, Default)]
pub struct ConnectionCounts {
    /// By the zone of the client and the endpoint that answered.
    pub answers: BTreeMap<(usize, IpAddr), u32>,
    pub failed: u32,
    /// Endpoints that count towards the average even if they get no connection.
    pub expected: BTreeSet<IpAddr>,
}

/// The connections of an endpoint, and the average of the endpoints in its region.
#[derive(Debug, Clone, Copy)]
pub struct CountedLoad {
    pub count: f64,
    pub average: f64,
}

impl ConnectionCounts {
    pub fn add(&mut self, zone: usize, answer: Option<IpAddr>) {
        match answer {
            Some(endpoint) => *self.answers.entry((zone, endpoint)).or_default() += 1,
            None => self.failed += 1,
        }
    }

    pub fn answered(&self) -> u32 {
        self.answers.values().sum()
    }

    /// The answered connections for which `matches(zone of the client, zone of the endpoint)` holds.
    pub fn between(&self, matches: impl Fn(usize, usize) -> bool) -> u32 {
        let answers = self.answers.iter();
        let matching = answers.filter(|((zone, pod), _)| matches(*zone, zone_of(*pod)));
        matching.map(|(_, count)| count).sum()
    }

    pub fn percent_in_zone(&self) -> f64 {
        100.0 * f64::from(self.between(|from, to| from == to)) / f64::from(self.answered())
    }

    pub fn across_regions(&self, regions: RegionNames) -> u32 {
        self.between(|from, to| regions[from] != regions[to])
    }

    /// The load of each endpoint that answered or is expected.
    pub fn loads(&self, regions: RegionNames) -> BTreeMap<IpAddr, CountedLoad> {
        let mut counts: BTreeMap<IpAddr, f64> =
            self.expected.iter().map(|pod| (*pod, 0.0)).collect();
        for ((_, pod), count) in &self.answers {
            *counts.entry(*pod).or_default() += f64::from(*count);
        }
        let load = |(&pod, &count): (&IpAddr, &f64)| {
            let region = regions[zone_of(pod)];
            let peers = counts
                .iter()
                .filter(|(peer, _)| regions[zone_of(**peer)] == region);
            let (sum, pods) = peers.fold((0.0, 0.0), |(sum, pods), (_, count)| {
                (sum + count, pods + 1.0)
            });
            (
                pod,
                CountedLoad {
                    count,
                    average: sum / pods,
                },
            )
        };
        counts.iter().map(load).collect()
    }

    /// How far the busiest endpoint is above the average.
    pub fn percent_overload(&self, regions: RegionNames) -> f64 {
        let loads = self.loads(regions).into_values();
        loads
            .map(|load| 100.0 * (load.count / load.average - 1.0))
            .fold(0.0, f64::max)
    }
}
