//! Overloads and thresholds as percentages in messages.

use crate::planner::allocation::Threshold;

/// An endpoint's load above the average, rounded up to thousandths for messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Overload {
    thousandths: u32,
}

impl Overload {
    /// From a fraction of the average load.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    pub fn of(fraction: f64) -> Self {
        Self {
            // Without the tolerance, a rounding error could turn 20% into 20.1%.
            thousandths: (fraction * 1000.0 - 1e-6).ceil().max(0.0) as u32,
        }
    }

    pub(crate) fn thousandths(self) -> u32 {
        self.thousandths
    }

    /// The overload times `factor`.
    pub(super) fn scaled(self, factor: f64) -> Self {
        Self::of(f64::from(self.thousandths) / 1000.0 * factor)
    }

    /// Formats the overload as in `12.5%`.
    pub fn percent(self) -> String {
        format!("{}%", f64::from(self.thousandths) / 10.0)
    }
}

/// Formats a threshold as in `33.4%`. It rounds up, so that a suggested threshold works.
pub fn percent(threshold: Threshold) -> String {
    let tenths = threshold.millionths().div_ceil(1_000);
    format!("{}%", f64::from(tenths) / 10.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thresholds_are_formatted_as_unsigned_percentages() {
        assert_eq!(percent(Threshold::from_millionths(0)), "0%");
        assert_eq!(percent(Threshold::from_millionths(333_334)), "33.4%");
    }
}
