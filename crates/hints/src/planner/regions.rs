//! The region of each zone, and the load of each region when traffic stays in its region.
//!
//! A region's endpoints carry its own traffic. They also share the traffic of regions without a ready endpoint, which
//! kube-proxy spreads over all endpoints. A region's ceiling is `1 + threshold` times its average load.
//! Without a [`RegionLimit`], the cluster's ceiling holds too.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::allocation::{MILLION, Threshold};
use super::counts::{count, ratio};

/// The default of `--region-label` (k8s.io/api/core/v1 `LabelTopologyRegion`).
pub const REGION_LABEL: &str = "topology.kubernetes.io/region";

/// The region of all zones without a labelled node. It is not a valid label value, so no other region has this name.
const UNLABELLED: &str = "(unlabelled)";

/// Two or more regions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Regions {
    /// Sorted. All region indices refer to this list.
    pub names: Vec<Arc<str>>,
    /// The region of each zone, in zone order.
    pub by_zone: Vec<u16>,
    /// The indices of the zones whose nodes have different region labels.
    pub mixed_zones: Vec<usize>,
}

/// The millicores of a zone's counted nodes, by region label.
pub(super) type CpuByRegion<'a> = BTreeMap<&'a str, u64>;

impl Regions {
    /// Assigns each zone to the region that has most of its CPU; the first name wins a tie. Returns `None` if the
    /// result is a single region.
    pub(super) fn of(zones: &[&CpuByRegion<'_>]) -> Option<Self> {
        let majorities = zones.iter().map(|labels| {
            // `max_by_key` would let the last name win a tie.
            let largest = labels.iter().min_by_key(|(_, cpu)| Reverse(**cpu));
            largest.map_or(UNLABELLED, |(name, _)| *name)
        });
        let mut names: Vec<&str> = majorities.clone().collect();
        names.sort_unstable();
        names.dedup();
        if names.len() < 2 {
            return None;
        }

        let indices: BTreeMap<&str, u16> = names.iter().copied().zip(0..).collect();
        Some(Self {
            by_zone: majorities.map(|name| indices[name]).collect(),
            mixed_zones: (0..zones.len()).filter(|&i| zones[i].len() > 1).collect(),
            names: names.into_iter().map(Arc::from).collect(),
        })
    }

    /// The index of a region; `None` if no counted zone belongs to it.
    pub fn index(&self, name: &str) -> Option<u16> {
        let index = self.names.binary_search_by_key(&name, |name| name);
        index.ok()?.try_into().ok()
    }

    /// The name of the region that contains the zone with this index.
    pub fn name_of_zone(&self, zone: usize) -> &Arc<str> {
        &self.names[usize::from(self.by_zone[zone])]
    }

    /// The load of each region, given the weight of each zone and the region of each ready endpoint.
    pub fn loads(&self, weights: &[u64], endpoints: impl Iterator<Item = u16>) -> Vec<RegionLoad> {
        let counts = count(endpoints, self.names.len());
        let mut by_region = vec![0; counts.len()];
        for (&region, weight) in self.by_zone.iter().zip(weights) {
            by_region[usize::from(region)] += weight;
        }
        let regions = || by_region.iter().copied().zip(counts.iter().copied());
        let unserved = regions().filter(|(_, endpoints)| *endpoints == 0);
        let unserved_weight = unserved.map(|(weight, _)| weight).sum();
        let total_weight = weights.iter().sum();
        let total_endpoints = counts.iter().sum();

        let load = |((weight, endpoints), name): (_, &Arc<str>)| RegionLoad {
            name: name.clone(),
            weight,
            endpoints,
            total_weight,
            total_endpoints,
            unserved_weight,
        };
        regions().zip(&self.names).map(load).collect()
    }
}

/// How far a region's average load may exceed the cluster's: `--region-overload`.
///
/// The default of 0 allows a region nothing extra: an opted-in Service keeps one ceiling for all
/// its endpoints, and its traffic leaves a region that has too few.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RegionLimit(pub Threshold);

impl Default for RegionLimit {
    fn default() -> Self {
        Self(Threshold::from_millionths(0))
    }
}

impl RegionLimit {
    /// Whether the user lets a region's endpoints exceed the cluster's ceiling.
    pub fn is_set(self) -> bool {
        self != Self::default()
    }

    /// The limit for hints that always stay in their region, such as those of `PreferSameZone`.
    /// Unless the user has set one, reports name a region with over twice the average load.
    #[must_use]
    pub fn or_twice_the_average(self) -> Self {
        if self.is_set() {
            return self;
        }
        Self(Threshold::from_millionths(MILLION))
    }
}

/// The traffic and the ready endpoints of one region, behind one port of a Service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegionLoad {
    /// The value of the region label, or `(unlabelled)`.
    pub name: Arc<str>,
    /// The sum of its zones' weights.
    pub weight: u64,
    /// The ready endpoints in the region.
    pub endpoints: u32,
    /// The ready endpoints in all regions.
    pub total_endpoints: u32,
    total_weight: u64,
    /// The weight of the regions without a ready endpoint.
    unserved_weight: u64,
}

impl RegionLoad {
    /// The share of all traffic that starts in the region, from 0 to 1.
    pub fn share(&self) -> f64 {
        ratio(self.weight, self.total_weight)
    }

    /// The average load of its endpoints as a multiple of the cluster's average; `None` without endpoints.
    pub fn average(&self) -> Option<f64> {
        if self.endpoints == 0 {
            return None;
        }
        // Traffic from regions without endpoints is spread over all endpoints, so each gets that share of the average.
        let remote = ratio(self.unserved_weight, self.total_weight);
        Some(self.local_average() + remote)
    }

    /// Converts `load` from a multiple of the cluster's average to a multiple of the region's; `None` if that is zero.
    pub fn relative(&self, load: f64) -> Option<f64> {
        Some(load / self.average().filter(|average| *average > 0.0)?)
    }

    /// The part of [`Self::average`] that comes from the region's own traffic.
    pub(super) fn local_average(&self) -> f64 {
        self.share() * ratio(self.total_endpoints.into(), self.endpoints.into())
    }

    /// Converts `threshold` from all of the region's traffic to its local traffic. If half of the traffic is local,
    /// 20 % becomes 40 %.
    ///
    /// Local traffic can use all of the headroom, because traffic from other regions is spread evenly.
    pub fn local_threshold(&self, threshold: Threshold) -> Threshold {
        let (local, remote) = self.traffic();
        // Without local traffic, the factor would divide by zero. Without remote traffic, it is 1.
        if local == 0 || remote == 0 {
            return threshold;
        }
        threshold.scaled(local + remote, local)
    }

    /// The highest threshold for its local traffic that keeps the region's endpoints within the
    /// cluster's `threshold`. With an average of 1.1, 20 % leave 9 %, because 1.1 · 1.09 is 1.2.
    pub(crate) fn room_under(&self, threshold: Threshold) -> Threshold {
        let (local, remote) = self.traffic();
        if local == 0 {
            return Threshold::MAX;
        }
        let (ceiling, unit) = threshold.ceiling();
        let allowed = self.fair_traffic() * u128::from(ceiling);
        let room = allowed.saturating_sub((local + remote) * u128::from(unit));
        Threshold::from_millionths(MILLION).scaled(room, local * u128::from(unit))
    }

    /// Whether [`Self::average`] is above `1 + limit`. The comparison is exact.
    pub fn exceeds(&self, limit: RegionLimit) -> bool {
        self.endpoints > 0 && self.excess(limit) > 0
    }

    /// The fewest additional endpoints that bring the region within `limit`; `None` if no number is enough.
    pub fn missing_endpoints(&self, limit: RegionLimit) -> Option<usize> {
        let (ceiling, unit) = limit.0.ceiling();
        // Each new endpoint lowers the excess by this much. It raises the allowed traffic, but it also raises the
        // region's traffic, because that is measured against the cluster's average.
        let relief = u128::from(ceiling) * u128::from(self.total_weight)
            - u128::from(unit) * u128::from(self.weight + self.unserved_weight);
        // This happens only if the limit is 0 and no other region with endpoints has traffic.
        if relief == 0 {
            return None;
        }
        self.excess(limit).div_ceil(relief).try_into().ok()
    }

    /// The traffic from the region itself and from other regions, in units of `1 / (total_weight · total_endpoints)`.
    fn traffic(&self) -> (u128, u128) {
        let local = u128::from(self.weight) * u128::from(self.total_endpoints);
        let remote = u128::from(self.unserved_weight) * u128::from(self.endpoints);
        (local, remote)
    }

    /// The traffic above `limit`, in the units of [`Self::traffic`] times the limit's denominator.
    fn excess(&self, limit: RegionLimit) -> u128 {
        let (local, remote) = self.traffic();
        let (ceiling, unit) = limit.0.ceiling();
        let allowed = self.fair_traffic() * u128::from(ceiling);
        ((local + remote) * u128::from(unit)).saturating_sub(allowed)
    }

    /// The traffic that the region's endpoints would get at the cluster's average load.
    fn fair_traffic(&self) -> u128 {
        u128::from(self.total_weight) * u128::from(self.endpoints)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn regions(zones: &[&[(&str, u64)]]) -> Option<Regions> {
        let zones: Vec<CpuByRegion<'_>> =
            zones.iter().map(|z| z.iter().copied().collect()).collect();
        Regions::of(&zones.iter().collect::<Vec<_>>())
    }

    /// The first of three regions with one zone each.
    fn load(weights: [u64; 3], endpoints: [usize; 3]) -> RegionLoad {
        let regions = regions(&[&[("a", 1)], &[("b", 1)], &[("c", 1)]]).unwrap();
        let endpoints = (0..)
            .zip(endpoints)
            .flat_map(|(region, n)| std::iter::repeat_n(region, n));
        regions.loads(&weights, endpoints).remove(0)
    }

    #[test]
    fn a_zone_belongs_to_the_region_with_most_of_its_cpu() {
        let found = regions(&[&[("eu", 1), ("us", 2)], &[("us", 2), ("eu", 2)], &[], &[]]).unwrap();
        let names = [0, 1, 2, 3].map(|zone| &**found.name_of_zone(zone));
        assert_eq!(names, ["us", "eu", UNLABELLED, UNLABELLED]);
        assert_eq!(found.mixed_zones, [0, 1]);
        assert_eq!(regions(&[&[("eu", 2), ("us", 1)], &[("eu", 1)]]), None);
        assert_eq!(regions(&[&[], &[]]), None);
    }

    #[test]
    fn traffic_from_a_region_without_endpoints_raises_the_average_and_the_local_threshold() {
        let load = load([3, 3, 2], [2, 2, 0]);
        assert_eq!(load.average(), Some(1.0));
        let (ceiling, unit) = load.local_threshold(Threshold::KUBERNETES).ceiling();
        assert_eq!((ceiling, unit), (19, 15));
    }

    #[test]
    fn the_missing_endpoints_are_the_fewest_that_meet_the_limit() {
        let limit = RegionLimit(Threshold::from_millionths(MILLION));
        assert!(!load([1, 1, 0], [1, 3, 0]).exceeds(limit));
        for others in 4..40 {
            let with = |more: usize| load([5, 1, 2], [1 + more, others, 0]);
            let missing = with(0).missing_endpoints(limit).unwrap();
            assert!(with(missing - 1).exceeds(limit) && !with(missing).exceeds(limit));
        }
        let even = RegionLimit(Threshold::from_millionths(0));
        assert_eq!(load([1, 0, 0], [1, 1, 0]).missing_endpoints(even), None);
    }
}
