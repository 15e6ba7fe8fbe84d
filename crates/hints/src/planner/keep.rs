//! Decides when a fresh plan replaces the current hints.

use super::counts::ROUNDING;

/// How much better a fresh plan must be to replace the current hints. Exceeding either margin is enough.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct KeepRules {
    /// The required drop in the worst overload, as a fraction of the average load.
    pub overload: f64,
    /// The required gain in the in-zone share.
    pub in_zone: f64,
}

impl Default for KeepRules {
    fn default() -> Self {
        Self {
            overload: 0.10,
            in_zone: 0.05,
        }
    }
}

/// The effect of hints on traffic.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Quality {
    /// The busiest endpoint's load above the average, as a fraction of the average.
    pub worst_overload: f64,
    /// The share of the traffic that stays in its zone.
    pub in_zone: f64,
}

impl KeepRules {
    /// Whether `fresh` beats `kept` by one of the margins.
    pub fn prefers_fresh(&self, kept: &Quality, fresh: &Quality) -> bool {
        kept.worst_overload - fresh.worst_overload > self.overload + ROUNDING
            || fresh.in_zone - kept.in_zone > self.in_zone + ROUNDING
    }
}
