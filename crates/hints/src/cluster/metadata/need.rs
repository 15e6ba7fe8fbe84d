//! How many pods the traffic of a Service needs at its CPU target, or at that of the safety net.
//!
//! Unlike a threshold, this stays true when pods come and go. Example: the traffic needs three pods. Of six, the busiest may
//! then be 100 % above the average, and of four, 33 %.

use std::fmt;
use std::num::NonZeroU32;

use crate::planner::allocation::Threshold;
use crate::planner::counts::ROUNDING;

/// A stored need is this multiple of the measured one, and is outdated once it is off by as much.
/// So noise causes no write.
pub const RESERVE: f64 = 1.1;

/// In hundredths of a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Need(NonZeroU32);

impl Need {
    /// Rounds up, and to at least one pod: that already lets a pod have all the traffic.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the cast saturates"
    )]
    pub fn of(pods: f64) -> Self {
        let hundredths = (100.0 * pods.max(1.0) - ROUNDING).ceil() as u32;
        Self(NonZeroU32::new(hundredths).expect("it is at least 100"))
    }

    /// `None` unless the text is a number above zero.
    pub fn parse(text: &str) -> Option<Self> {
        let pods: f64 = text.parse().ok()?;
        if !pods.is_finite() || pods <= 0.0 {
            return None;
        }
        Some(Self::of(pods))
    }

    pub fn pods(self) -> f64 {
        f64::from(self.0.get()) / 100.0
    }

    /// The highest threshold, in whole percent, that keeps each of so many `ready` pods within the target.
    pub fn threshold(self, ready: usize) -> Threshold {
        let ceiling_percent = ready as u64 * 10_000 / u64::from(self.0.get());
        let millionths = ceiling_percent.saturating_sub(100) * 10_000;
        Threshold::from_millionths(millionths.try_into().unwrap_or(u32::MAX))
    }
}

impl fmt::Display for Need {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.pods().fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_need_reads_as_it_was_written() {
        for hundredths in 100..1_000_000 {
            let need = Need(NonZeroU32::new(hundredths).unwrap());
            assert_eq!(Need::of(need.pods()), need);
        }
        assert_eq!(Need::parse("4.35").unwrap().to_string(), "4.35");
        for text in ["", "0", "-1", "NaN", "inf", "3 pods"] {
            assert_eq!(Need::parse(text), None, "{text}");
        }
    }
}
