//! The Auto heuristic, on endpoint counts: each endpoint starts in its own zone, then as few as possible move.
//!
//! First, endpoints in zones without capacity go to the zones that need them most. Next, endpoints move as in
//! Kubernetes' topology cache (k8s.io/endpointslice/topologycache), but zone names break ties. Finally, each zone gets
//! its minimum: enough endpoints to stay under the load ceiling. Kubernetes has only the second step.

use super::allocation::Needs;
use super::ranking::Ranking;

/// Where an endpoint runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// In the zone with this index, which has capacity.
    Zone(u16),
    /// In a zone whose nodes do not count toward capacity. No hint may name that zone.
    Uncounted,
}

/// Returns how many free endpoints should serve each zone, so that every zone has at least its minimum. An endpoint is
/// free if the plan may change its hint.
///
/// `own` counts the free ready endpoints in each zone, and `uncounted` the ones in zones without capacity. `fixed`
/// counts each zone's unchangeable hints; the result excludes them. `needs` must be computed for the sum of `own`,
/// `uncounted` and `fixed`.
///
/// Returns `None` only if the fixed hints make a minimum unreachable.
pub fn allocate(needs: &Needs, own: &[u32], uncounted: u32, fixed: &[u32]) -> Option<Vec<u32>> {
    let mut allocation = Allocation {
        needs,
        fixed,
        hinted: own
            .iter()
            .zip(fixed)
            .map(|(own, fixed)| own + fixed)
            .collect(),
    };

    // 1. An endpoint in a zone without capacity can't serve its own zone, so it goes where it is needed most.
    let mut receivers = needs.furthest_below(&allocation.hinted);
    for _ in 0..uncounted {
        let neediest = receivers.best().map_or(0, |(zone, _)| zone);
        allocation.hinted[neediest] += 1;
        receivers.set(neediest, Some(-allocation.surplus(neediest)));
    }

    // 2. Move endpoints as Kubernetes does.
    allocation.redistribute(receivers);

    // 3. Kubernetes' rule ignores small differences, which can leave a zone below its minimum.
    if !allocation.fill_minima() {
        return None;
    }

    let by_zone = allocation.hinted.into_iter().zip(fixed);
    Some(by_zone.map(|(hinted, fixed)| hinted - fixed).collect())
}

/// How many endpoints Kubernetes hints for each zone, if `own` of them run there.
pub(crate) fn as_kubernetes(needs: &Needs, own: Vec<u32>) -> Vec<u32> {
    let receivers = needs.furthest_below(&own);
    let mut allocation = Allocation {
        needs,
        fixed: &vec![0; own.len()],
        hinted: own,
    };
    allocation.redistribute(receivers);
    allocation.hinted
}

struct Allocation<'a> {
    needs: &'a Needs,
    /// Hints that can't be changed, by zone.
    fixed: &'a [u32],
    /// All hints, by zone.
    hinted: Vec<u32>,
}

impl Allocation<'_> {
    fn surplus(&self, zone: usize) -> i128 {
        self.needs.surplus(zone, self.hinted[zone])
    }

    /// The surplus of a zone that can give an endpoint.
    fn to_give(&self, zone: usize) -> Option<i128> {
        if self.hinted[zone] <= self.fixed[zone] {
            return None;
        }
        Some(self.surplus(zone))
    }

    /// Moves endpoints from the zone furthest above its target to the zone furthest below, while the gap is worth a
    /// move.
    ///
    /// Example: two equal zones with 6 and 5 endpoints are each half an endpoint from their target of 5.5. A move would
    /// only swap their roles, so none happens. With 7 and 4, one endpoint moves.
    fn redistribute(&mut self, mut receivers: Ranking<i128>) {
        let one = self.needs.unit();
        let mut givers = Ranking::new(self.needs.zones(), |zone| self.to_give(zone));
        while let Some((giver, to_give)) = givers.best()
            && let Some((receiver, to_receive)) = receivers.best()
        {
            let both_less_than_one = to_give < one && to_receive < one;
            let either_less_than_half = 2 * to_give < one || 2 * to_receive < one;
            if both_less_than_one || either_less_than_half {
                return;
            }

            self.shift(giver, receiver);
            for zone in [giver, receiver] {
                givers.set(zone, self.to_give(zone));
                receivers.set(zone, Some(-self.surplus(zone)));
            }
        }
    }

    /// Moves endpoints from the zone with the largest surplus until every zone has its minimum. Returns false on
    /// failure.
    fn fill_minima(&mut self) -> bool {
        // Usually no zone is below its minimum, so the ranking is built on first use.
        let mut givers = None;
        for receiver in self.needs.below_minimum(&self.hinted) {
            let givers = givers.get_or_insert_with(|| {
                Ranking::new(self.needs.zones(), |zone| self.to_spare(zone))
            });
            let Some((giver, _)) = givers.best() else {
                return false;
            };
            self.shift(giver, receiver);
            givers.set(giver, self.to_spare(giver));
        }
        true
    }

    /// The surplus of a zone that can give an endpoint and keep its minimum.
    fn to_spare(&self, zone: usize) -> Option<i128> {
        if self.hinted[zone] <= self.needs.minimum()[zone] {
            return None;
        }
        self.to_give(zone)
    }

    fn shift(&mut self, giver: usize, receiver: usize) {
        self.hinted[giver] -= 1;
        self.hinted[receiver] += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::super::allocation::Threshold;
    use super::*;

    fn counts_around(
        weights: &[u64],
        own: &[u32],
        uncounted: u32,
        fixed: &[u32],
    ) -> Option<Vec<u32>> {
        let endpoints = own.iter().chain(fixed).sum::<u32>() + uncounted;
        let needs = Needs::new(weights, endpoints, Threshold::KUBERNETES).unwrap();
        let free = allocate(&needs, own, uncounted, fixed)?;
        Some(
            free.iter()
                .zip(fixed)
                .map(|(free, fixed)| free + fixed)
                .collect(),
        )
    }

    fn counts(weights: &[u64], own: &[u32], uncounted: u32) -> Vec<u32> {
        counts_around(weights, own, uncounted, &vec![0; own.len()]).unwrap()
    }

    #[test]
    fn three_equal_zones_share_nine_endpoints() {
        assert_eq!(counts(&[1, 1, 1], &[4, 4, 1], 0), [3, 3, 3]);
    }

    #[test]
    fn nothing_moves_for_less_than_half_an_endpoint() {
        assert_eq!(counts(&[1, 1], &[6, 5], 0), [6, 5]);
    }

    #[test]
    fn the_repair_brings_a_zone_to_its_minimum() {
        // The first zone is 0.34 of an endpoint above its share, so Kubernetes leaves the second with nothing.
        assert_eq!(counts(&[54_418, 4000], &[5, 0], 0), [4, 1]);
    }

    #[test]
    fn fixed_hints_stay_and_the_rest_goes_around_them() {
        // 4 hints are fixed. The 5 free endpoints must bring every zone to its minimum of 3.
        assert_eq!(
            counts_around(&[1, 1, 1], &[2, 2, 1], 0, &[3, 1, 0]),
            Some(vec![3, 3, 3])
        );
        assert_eq!(counts_around(&[1, 1, 1], &[1, 0, 0], 0, &[8, 0, 0]), None);
    }

    #[test]
    fn an_endpoint_in_a_zone_without_capacity_is_given_to_the_neediest() {
        assert_eq!(counts(&[1, 1, 1], &[3, 3, 1], 2), [3, 3, 3]);
    }
}
