//! A model of microservices in three zones. A workload has 2 to 24 pods, and half of all workloads were scaled down from
//! twice their size without regard to zones. It is a model, not a measurement.

use crate::random::SplitMix64;

/// Each zone with its CPU.
pub(super) const ZONES: [(&str, u32); 3] = [("zone-a", 110), ("zone-b", 100), ("zone-c", 90)];

/// Each zone's share of the traffic.
pub(super) type TrueDemand = [f64; ZONES.len()];

/// The number of pods of a workload: from 2 to 24, and uniform in its logarithm, so that small workloads are common.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
pub(super) fn size(random: &mut SplitMix64) -> usize {
    (2.0 * 12f64.powf(random.fraction())).round() as usize
}

/// The zone of each pod of a workload.
pub(super) fn workload(random: &mut SplitMix64) -> Vec<usize> {
    let pods = size(random);
    let peak = pods * random.choose(&[1, 2]);
    let first = random.below(ZONES.len());
    // The pods are spread evenly at the peak. Scaling down then removes random ones.
    let mut zones: Vec<usize> = (0..peak).map(|pod| (first + pod) % ZONES.len()).collect();
    random.shuffle(&mut zones);
    zones.truncate(pods);
    zones
}

/// The demand of one to three callers. All pods of a caller send alike.
pub(super) fn callers(random: &mut SplitMix64) -> TrueDemand {
    let mut demand = TrueDemand::default();
    // A repeated value is twice as likely: half of the Services have one caller, and half of the callers send at the base rate.
    for _ in 0..random.choose(&[1, 1, 2, 3]) {
        let rate = random.choose(&[1.0, 1.0, 2.0, 5.0]);
        for zone in workload(random) {
            demand[zone] += rate;
        }
    }
    shares(demand)
}

pub(super) fn by_cpu() -> TrueDemand {
    shares(ZONES.map(|(_, cpu)| cpu.into()))
}

/// The demand after the clients of `zone` have moved to the other two.
pub(super) fn without(mut demand: TrueDemand, zone: usize) -> TrueDemand {
    let half = demand[zone] / 2.0;
    demand = demand.map(|sent| sent + half);
    demand[zone] = 0.0;
    demand
}

/// The traffic that reaches a pod which gets these `parts` of each zone's `demand`.
pub(super) fn received(parts: TrueDemand, demand: TrueDemand) -> f64 {
    parts
        .iter()
        .zip(demand)
        .map(|(part, sent)| part * sent)
        .sum()
}

pub(super) fn shares(demand: TrueDemand) -> TrueDemand {
    let total: f64 = demand.iter().sum();
    demand.map(|sent| sent / total)
}
