//! Distributes a number of pods over zones. All counts and weights are in zone order.

use std::cmp::Reverse;

use zonewise_hints::planner::allocation::{Threshold, neediest_zone, neediest_zones};
use zonewise_hints::planner::counts::{ROUNDING, ratio};
use zonewise_hints::planner::regions::{RegionLimit, Regions};

/// The limit on [`even_spreads`], each of which costs a plan. Six zones have at most 20.
const MAX_SPREADS: usize = 20;

/// The limit on pods to add, unless the Service has more already.
const MAX_ADDED: u32 = 100;

/// The ways to place `pods` by `weights`, without repetition. Neither is always better: for weights 8/1/1 and six pods,
/// 5/1/0 is closest to the weights, but 4/1/1 keeps all traffic in its zone.
pub(crate) fn by_weights(weights: &[u64], pods: &[u32]) -> Vec<Vec<u32>> {
    let ways = [closest(weights, pods), least_loaded(weights, pods)];
    let mut ways: Vec<_> = ways.into_iter().flatten().collect();
    ways.dedup();
    ways
}

/// Rounds each zone's share of the pods by the largest remainder. Ties move the fewest pods.
fn closest(weights: &[u64], pods: &[u32]) -> Option<Vec<u32>> {
    let count: u32 = pods.iter().sum();
    let total: u128 = weights.iter().copied().map(u128::from).sum();
    let scaled = |zone: usize| u128::from(weights[zone]) * u128::from(count);

    let mut placed = Vec::new();
    for zone in 0..weights.len() {
        let rounded_down = scaled(zone).checked_div(total)?;
        placed.push(u32::try_from(rounded_down).ok()?);
    }

    let mut zones: Vec<usize> = (0..weights.len()).collect();
    zones.sort_by_key(|&zone| {
        let needs_move = pods[zone] <= placed[zone];
        (Reverse(scaled(zone) % total), needs_move)
    });
    let rest = count - placed.iter().sum::<u32>();
    for zone in zones.into_iter().take(rest as usize) {
        placed[zone] += 1;
    }
    Some(placed)
}

/// Minimizes the highest load if each zone uses only its own pods. `None` if there are fewer pods than sending zones.
fn least_loaded(weights: &[u64], pods: &[u32]) -> Option<Vec<u32>> {
    // Each sending zone needs one pod to serve itself.
    let mut placed: Vec<u32> = weights.iter().map(|it| u32::from(*it > 0)).collect();
    let senders: u32 = placed.iter().sum();
    if senders == 0 {
        return None;
    }

    let rest = pods.iter().sum::<u32>().checked_sub(senders)?;
    // Counted from zero, the zones rank by their load before the next pod arrives.
    for zone in neediest_zones(weights, &vec![0; weights.len()]).take(rest as usize) {
        placed[zone] += 1;
    }
    Some(placed)
}

/// Every result of a topology spread constraint with `maxSkew: 1`: the scheduler chooses which zones get one more pod.
/// `None` if there are too many.
pub(crate) fn even_spreads(zones: usize, pods: u32) -> Option<Vec<Vec<u32>>> {
    let count = u32::try_from(zones).ok()?;
    let each = pods.checked_div(count)?;
    let extra = (pods % count) as usize;

    // Each entry has the pods of the first zones, and the number of extra pods that are left.
    let mut spreads = vec![(Vec::new(), extra)];
    for later_zones in (0..zones).rev() {
        let mut longer = Vec::new();
        for (start, left) in spreads {
            // This zone can go without an extra pod only if the later zones can take the rest, one each.
            if left <= later_zones {
                longer.push(([&start[..], &[each]].concat(), left));
            }
            if left > 0 {
                longer.push(([&start[..], &[each + 1]].concat(), left - 1));
            }
        }
        if longer.len() > MAX_SPREADS {
            return None;
        }
        spreads = longer;
    }
    Some(spreads.into_iter().map(|(spread, _)| spread).collect())
}

/// The fewest pods to add so that each zone with weight can use only its own pods, and stay under the ceiling of its region.
/// For weights 3/1/1 and pods 2/2/2, that is 2/0/0: four of eight pods carry 60 %. `None` if no pod is needed, or too many.
pub(crate) fn more_for_own_zones(
    weights: &[u64],
    pods: &[u32],
    regions: Option<&Regions>,
    threshold: Threshold,
) -> Option<Vec<u32>> {
    let region_of = |zone: usize| match regions {
        Some(regions) => usize::from(regions.by_zone[zone]),
        None => 0,
    };
    let region_count = regions.map_or(1, |regions| regions.names.len());
    let mut region_weights = vec![0; region_count];
    let mut region_pods = vec![0; region_count];
    for zone in 0..pods.len() {
        region_weights[region_of(zone)] += weights[zone];
        region_pods[region_of(zone)] += pods[zone];
    }

    // Each new pod goes to the busiest zone. It also lowers the average of its region, so the loads are computed anew.
    let mut more = vec![0; pods.len()];
    for added in 0..=MAX_ADDED.max(pods.iter().sum()) {
        let load = |zone: usize| {
            let own_pods = pods[zone] + more[zone];
            // A sending zone without a pod can't serve itself, so it gets the next one.
            if own_pods == 0 {
                return f64::INFINITY;
            }
            let region = region_of(zone);
            let share = ratio(weights[zone], region_weights[region]);
            share * f64::from(region_pods[region]) / f64::from(own_pods)
        };
        let senders = (0..pods.len()).filter(|zone| weights[*zone] > 0);
        let busiest = senders.max_by(|a, b| load(*a).total_cmp(&load(*b)))?;
        if load(busiest) <= 1.0 + threshold.as_fraction() + ROUNDING {
            return if added > 0 { Some(more) } else { None };
        }
        more[busiest] += 1;
        region_pods[region_of(busiest)] += 1;
    }
    None
}

/// The pods of each zone once the fewest are added with which no region exceeds `limit`. `None` if that takes too many.
pub(crate) fn more_for_regions(
    weights: &[u64],
    pods: &[u32],
    regions: &Regions,
    limit: RegionLimit,
) -> Option<Vec<u32>> {
    let mut grown = pods.to_vec();
    for _ in 0..=MAX_ADDED {
        let zones = regions.by_zone.iter().zip(&grown);
        let pod_regions =
            zones.flat_map(|(region, pods)| std::iter::repeat_n(*region, *pods as usize));
        let loads = regions.loads(weights, pod_regions);
        let Some(overloaded) = loads.iter().position(|it| it.exceeds(limit)) else {
            return Some(grown);
        };

        // Without the weights of the other regions, the neediest zone is in the overloaded one.
        let mut own_weights = weights.to_vec();
        for (weight, region) in own_weights.iter_mut().zip(&regions.by_zone) {
            if usize::from(*region) != overloaded {
                *weight = 0;
            }
        }
        let zone = neediest_zone(&own_weights, &grown);
        grown[zone] += 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pods_follow_the_weights() {
        assert_eq!(by_weights(&[1, 1, 1], &[4, 1, 1]), [[2, 2, 2]]);
        assert_eq!(by_weights(&[8, 1, 1], &[2, 2, 2]), [[5, 1, 0], [4, 1, 1]]);
        assert_eq!(by_weights(&[1, 0, 1], &[1, 3, 0]), [[2, 0, 2]]);
        assert_eq!(by_weights(&[1, 1, 1], &[0, 0, 5])[0], [2, 1, 2]);
        assert_eq!(by_weights(&[0, 0], &[1, 1]), [] as [Vec<u32>; 0]);
    }

    #[test]
    fn a_hot_zone_gets_the_fewest_pods_that_keep_the_ceiling() {
        let threshold = Threshold::from_millionths(200_000);
        let more = |weights: [u64; 3], pods: [u32; 3]| {
            more_for_own_zones(&weights, &pods, None, threshold)
        };
        assert_eq!(more([3, 1, 1], [2, 2, 2]).unwrap(), [2, 0, 0]);
        assert_eq!(more([1, 1, 0], [0, 2, 0]).unwrap(), [2, 0, 0]);
        assert_eq!(more([1, 1, 1], [2, 2, 2]), None);
    }

    #[test]
    fn the_scheduler_chooses_the_zones_with_one_more_pod() {
        assert_eq!(even_spreads(3, 6).unwrap(), [[2, 2, 2]]);
        assert_eq!(
            even_spreads(3, 5).unwrap(),
            [[1, 2, 2], [2, 1, 2], [2, 2, 1]]
        );
        assert_eq!(even_spreads(6, 9).unwrap().len(), 20);
        assert_eq!(even_spreads(7, 10), None);
    }
}
