//! Helpers for per-zone counts and ratios.

/// How many endpoints are hinted for each zone.
pub fn count(hints: impl IntoIterator<Item = u16>, zones: usize) -> Vec<u32> {
    let mut counts = vec![0; zones];
    for zone in hints {
        counts[usize::from(zone)] += 1;
    }
    counts
}

/// The tolerance for comparing sums of floats.
pub const ROUNDING: f64 = 1e-9;

/// `part / total` as a float; 0 if `total` is 0.
#[expect(clippy::cast_precision_loss)]
pub fn ratio(part: u64, total: u64) -> f64 {
    if total == 0 {
        0.0
    } else {
        part as f64 / total as f64
    }
}

/// The greatest common divisor; 0 if both numbers are 0.
pub fn gcd<T: Copy + Default + PartialEq + std::ops::Rem<Output = T>>(a: T, b: T) -> T {
    if b == T::default() { a } else { gcd(b, a % b) }
}

/// Each weight as a share of their sum.
pub fn fractions(weights: &[u64]) -> Vec<f64> {
    let total = weights.iter().sum();
    weights.iter().map(|weight| ratio(*weight, total)).collect()
}
