//! Statistical bounds on counted connections.
//!
//! kube-proxy picks endpoints at random, so a correct plan of +20 % often measures +21 %. If an endpoint has `x`
//! connections and the average is `m`, the evidence for a load of 1.25 against 1.2 is
//! `E = (1.25 / 1.2)^x * exp(-0.05 * m)`.
//!
//! `x` is a sum of independent draws. If its mean is `u`, the mean of `r^x` is at most `exp(u * (r - 1))`. So at a load
//! of 1.2 or less, more connections never raise the mean of `E`. By Ville's inequality, the chance that `E` ever
//! reaches `k` is then at most `1 / k`. The same holds for `1 / E` at a load of 1.25 or more.

use super::counts::CountedLoad;

/// The highest correct load, relative to the average.
const CEILING: f64 = 1.2;
/// The load that the test must reject.
const TOO_HIGH: f64 = 1.25;
/// The chance that one check fails although the hints are right. A run has fewer than 1,000 checks.
const FALSE_ALARM: f64 = 1e-7;
/// The chance that a load of [`TOO_HIGH`] passes.
const MISS: f64 = 1e-6;

/// Wald's sequential test of the busiest endpoint. `None` means that it needs more connections.
pub fn meets_ceiling(loads: impl IntoIterator<Item = CountedLoad>) -> Option<bool> {
    let evidence = |load: CountedLoad| {
        load.count * (TOO_HIGH / CEILING).ln() - load.average * (TOO_HIGH - CEILING)
    };
    let evidence = loads.into_iter().map(evidence).reduce(f64::max)?;
    (evidence <= MISS.ln() || evidence >= -FALSE_ALARM.ln()).then_some(evidence < 0.0)
}

/// How many percentage points a share of `connections` may differ from its plan, by Hoeffding's inequality.
pub fn share_tolerance(connections: u32) -> f64 {
    100.0 * ((2.0 / FALSE_ALARM).ln() / (2.0 * f64::from(connections))).sqrt()
}
