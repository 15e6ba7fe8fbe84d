//! Checks an endpoint's load against the ceiling, exactly.

use super::allocation::Threshold;
use super::counts::ROUNDING;

/// The load limit for a Service's endpoints: `1 + threshold` times the average.
///
/// A zone sends `weight / total` of the traffic, split evenly among the endpoints that serve it (`served_by`). An
/// endpoint's load is the traffic that it receives from all zones, scaled so that the average is 1. The check uses
/// floats, and falls back to [`sum_is_at_most`] if the load is within rounding error of the ceiling.
#[derive(Debug, Clone, Copy)]
pub(super) struct Ceiling {
    total: u64,
    endpoints: u32,
    threshold: Threshold,
}

impl Ceiling {
    /// `total` is the sum of the zones' weights.
    pub(super) fn new(total: u64, endpoints: u32, threshold: Threshold) -> Self {
        Self {
            total,
            endpoints,
            threshold,
        }
    }

    /// The ceiling as a multiple of the average load.
    pub(super) fn limit(&self) -> f64 {
        1.0 + self.threshold.as_fraction()
    }

    /// The load that a zone of `weight` puts on each of its `served_by` endpoints; 1 is the average load.
    #[expect(clippy::cast_precision_loss)]
    pub(super) fn part(&self, weight: u64, served_by: u32) -> f64 {
        if weight == 0 {
            return 0.0;
        }
        weight as f64 * f64::from(self.endpoints) / (self.total as f64 * f64::from(served_by))
    }

    /// The load of an endpoint. `zones` yields `(weight, served_by)` for each zone that it serves.
    pub(super) fn load(&self, zones: impl Iterator<Item = (u64, u32)>) -> f64 {
        zones
            .map(|(weight, served_by)| self.part(weight, served_by))
            .sum()
    }

    /// Whether an endpoint stays under the ceiling. `load` is its approximate load. `zones` yields `(weight,
    /// served_by)` for each zone that it serves.
    pub(super) fn allows(&self, load: f64, zones: impl Iterator<Item = (u64, u32)>) -> bool {
        let limit = self.limit();
        if (load - limit).abs() > ROUNDING * limit {
            return load < limit;
        }

        // The exact condition is `Σ weight · endpoints / (total · served_by) ≤ ceiling / unit`. Multiplying both sides
        // by `total · unit` leaves `served_by` as the only denominator.
        let (ceiling, unit) = self.threshold.ceiling();
        let scale = u128::from(self.endpoints) * u128::from(unit);
        let fractions = zones.map(|(weight, served_by)| (u128::from(weight) * scale, served_by));
        sum_is_at_most(fractions, u128::from(self.total) * u128::from(ceiling))
    }
}

/// Whether the sum of `(numerator, denominator)` fractions is at most `limit`. Numerators must be below 2^120.
///
/// This is long division in base 2^64. It stops once further digits can't change the answer. With `n` fractions and
/// 32-bit denominators, the sum either equals `limit` or differs from it by at least `2^(-32 n)`. So `n / 2 + 1` digits
/// are always enough.
fn sum_is_at_most(fractions: impl Iterator<Item = (u128, u32)>, limit: u128) -> bool {
    // `left` is the limit minus the digits of the sum that are known so far. The integer parts come first.
    let mut left = signed(limit);
    let mut remainders: Vec<(u128, u128)> = Vec::new();
    for (numerator, denominator) in fractions {
        let denominator = u128::from(denominator);
        left -= signed(numerator / denominator);
        remainders.push((numerator % denominator, denominator));
    }

    // Each round adds one digit. The division rounds down, so it takes `+ 2` to reach `n / 2 + 1` for an odd `n`.
    for _ in 0..remainders.len() / 2 + 2 {
        // Each remaining fraction is below 1, so they can't use up a `left` of at least their number.
        if left < 0 || left >= signed(remainders.len() as u128) {
            break;
        }
        left <<= 64;
        for (rest, denominator) in &mut remainders {
            let shifted = *rest << 64;
            left -= signed(shifted / *denominator);
            *rest = shifted % *denominator;
        }
    }
    left >= 0
}

fn signed(number: u128) -> i128 {
    i128::try_from(number).unwrap_or(i128::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HUGE: u64 = 1_000_000_000_000_000_000;

    fn at_most(fractions: &[(u128, u32)], limit: u128) -> bool {
        sum_is_at_most(fractions.iter().copied(), limit)
    }

    #[test]
    fn fractions_that_sum_up_to_the_limit_are_not_above_it() {
        let sevenths = [(1, 7), (2, 7), (4, 7)];
        assert!(at_most(&sevenths, 1));
        assert!(at_most(&[(1, 3), (1, 6), (1, 2)], 1) && at_most(&[], 0));
        assert!(!at_most(&[(1, 3), (1, 6), (1, 2), (1, u32::MAX)], 1));
    }

    #[test]
    fn a_near_miss_by_the_largest_denominators_is_seen() {
        // For adjacent p and q near 2^32, 1/p - 1/q is about 2^-64. Floats lose that next to integers near 2^119.
        let p = u32::MAX;
        let q = u32::MAX - 1;
        let below = |denominator: u32| u128::from(denominator) - 1;
        let integer = 1 << 86;
        let above = [(integer * u128::from(p) + below(p), p), (1, q)];
        let under = [(integer * u128::from(q) + below(q), q), (1, p)];
        assert!(!at_most(&above, integer + 1));
        assert!(at_most(&under, integer + 1));
    }

    #[test]
    fn loads_at_the_ceiling_are_allowed_and_a_hair_above_are_not() {
        let ceiling = Ceiling::new(HUGE, 6, Threshold::KUBERNETES);
        let allows = |weight, served_by| {
            let load = ceiling.part(weight, served_by);
            ceiling.allows(load, std::iter::once((weight, served_by)))
        };
        assert!(allows(HUGE / 5, 1));
        assert!(!allows(HUGE / 5 + 1, 1));
    }
}
