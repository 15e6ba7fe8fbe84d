//! Turns shares of the demand into zone weights.

use jiff::Timestamp;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::planner::zone_weights::ZoneWeights;

/// An estimate is near the starting weights if no share exceeds its starting share by more than this fraction.
pub(crate) const NEAR: f64 = 0.1;

/// The least share that counts in fixed weights, among so many zones. They have no floor, so a zone with a tiny weight
/// would get one pod, which is overwhelmed when its demand returns.
fn least_share(zones: f64) -> f64 {
    (1.0 / (3.0 * zones)).min(0.1)
}

/// Scales the values so that they add up to 1.
pub(crate) fn normalize(values: impl Iterator<Item = f64> + Clone) -> Vec<f64> {
    let total: f64 = values.clone().sum();
    values.map(|value| value / total).collect()
}

/// Sets shares under [`least_share`] to zero. The result adds up to 1.
///
/// With several regions, a zone without weight would use the endpoints of all regions. A tiny share is therefore raised
/// to that limit within its region.
fn without_tiny_shares(demand: &[f64], capacity: &MeasuredCapacity) -> Vec<f64> {
    let regions = capacity.regions();
    // Without regions, all zones are in region 0.
    let region = |zone: usize| regions.map_or(0, |regions| usize::from(regions.by_zone[zone]));
    let region_count = regions.map_or(1, |regions| regions.names.len());
    let mut totals = vec![(0.0, 0.0); region_count];
    for (zone, demand) in demand.iter().enumerate() {
        let (sum, zones) = &mut totals[region(zone)];
        *sum += demand;
        *zones += 1.0;
    }

    let counted = demand.iter().enumerate().map(|(zone, demand)| {
        let (sum, zones): (f64, f64) = totals[region(zone)];
        let least = sum * least_share(zones);
        match regions {
            // In a region without demand, `least` is 0 too. Any share above 0 gets a weight from `in_percent`.
            Some(_) => demand.max(least).max(f64::EPSILON),
            None if *demand < least => 0.0,
            None => *demand,
        }
    });
    normalize(counted)
}

/// The shares as weights in percent, with two decimals and at least 0.01. A zone without a share is left out.
pub(crate) fn in_percent(shares: &[f64], capacity: &MeasuredCapacity) -> ZoneWeights {
    /// A hundredth of a percent, in the millionths of a weight.
    const STEP: u64 = 10_000;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    // A share of 1 is 10,000 hundredths of a percent.
    let weight = |share: f64| ((share * 10_000.0).round() as u64).max(1) * STEP;
    let zones = capacity.capacity.zones.iter().zip(shares);
    let zones = zones.filter(|(_, share)| **share > 0.0);
    zones
        .map(|(zone, share)| (&*zone.name, weight(*share)))
        .collect()
}

/// The value of `zonewise.dev/weights` that the loop stores for these shares.
pub fn learned_weights(
    shares: &[f64],
    capacity: &MeasuredCapacity,
    previous: Option<&StoredWeights>,
    now: Timestamp,
) -> Option<StoredWeights> {
    StoredWeights::learned(previous, now, &in_percent(shares, capacity))
}

/// The shares that the loop may learn for `demand`, the nearest first. It takes the first that have a plan.
///
/// They approach the `starting` shares. With several regions, only a region's total can rule out a plan, so the zones of a
/// region keep their proportions. Example: a region has two zones and a third of the pods, so its limit is 2/3 of the
/// traffic. Of a demand of 56 % and 14 %, the loop learns 53 % and 13 %.
pub fn learnable<'a>(
    demand: &'a [f64],
    starting: &[f64],
    capacity: &MeasuredCapacity,
) -> impl Iterator<Item = Vec<f64>> + use<'a> {
    const STEPS: u8 = 20;
    let mut farthest = starting.to_vec();
    if let Some(regions) = capacity.regions() {
        let mut totals = vec![(0.0, 0.0); regions.names.len()];
        for (zone, region) in regions.by_zone.iter().enumerate() {
            let (of_demand, of_start) = &mut totals[usize::from(*region)];
            *of_demand += demand[zone];
            *of_start += starting[zone];
        }
        for (zone, region) in regions.by_zone.iter().enumerate() {
            let (of_demand, of_start) = totals[usize::from(*region)];
            if of_demand > 0.0 {
                farthest[zone] = demand[zone] * of_start / of_demand;
            }
        }
    }

    (0..=STEPS).map(move |step| {
        let way = f64::from(step) / f64::from(STEPS);
        let zones = demand.iter().zip(&farthest);
        zones.map(|(from, to)| from + way * (to - from)).collect()
    })
}

/// The value of `zonewise.dev/zone-weights` for these shares of the demand, which are in zone order.
///
/// Example: the demand is 66 %, 27 % and 7 %. The last share is under 10 % and counts as zero, so that zone uses all
/// endpoints. The weights become 71 and 29.
pub fn suggested_weights(shares: &[f64], capacity: &MeasuredCapacity) -> ZoneWeights {
    in_percent(&without_tiny_shares(shares, capacity), capacity)
}
