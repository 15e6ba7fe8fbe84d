//! What the load loop asks of a plan besides its weights. It is stored on the slices, so that all replicas plan alike.
//!
//! The annotation repeats the time of `zonewise.dev/weights`, and counts only beside weights with that time. So a
//! release that does not know it ends it with its next weights.

use std::fmt;
use std::str::Split;

use super::need::Need;
use crate::cluster::parse::name_hash::NameHash;
use crate::planner::floor::EVEN;
use crate::planner::reason::Skip;

/// The annotation that stores a [`Tuning`], such as `2026-01-01T00:00:00Z spread=65`.
pub const TUNING: &str = "zonewise.dev/tuning";

/// The key of the unlent zone, as in `spread=100,except=eu-1c`. Only the weights have the zone's name, so they write it.
pub(in crate::cluster) const UNLENT: &str = "except";

/// The key that takes the place of a Service away, as in `spread=0,skip=RouteBackend`.
pub(in crate::cluster) const SKIP: &str = "skip";

/// The item that marks a value of the safety net, as in `spread=0,need=3,by=net`.
pub(in crate::cluster) const BY_NET: &str = "by=net";

/// The key of the gain that reports do not count yet, as in `spread=50,unanswered=15`. No plan uses
/// it.
pub(in crate::cluster) const UNANSWERED: &str = "unanswered";

/// The loop's demands on the plan of one Service. The default demands nothing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tuning {
    /// Each zone is served by at least this percentage of its region's endpoints.
    pub spread: u8,
    /// The threshold in percent that the CPU target allowed when this was stored, or 0 for the configured one. Plans use it only
    /// without a need. Beside one, it shows the loop what to undo once the target is removed.
    pub threshold: u8,
    /// Without a CPU target, the threshold in percent up to which the need may raise it, or 0. A
    /// need alone raises nothing, because the loop also stores one to prepare for a loss.
    pub spare: u8,
    /// The zone whose endpoints the spread does not lend to other zones.
    pub unlent: Option<NameHash>,
    pub need: Option<Need>,
    /// Whether the spread is that of the Service's safe start, or one of its steps.
    pub is_start: bool,
    /// Whether the hints are those of the first step from equal hints. They are uneven on purpose,
    /// so that the load shows each zone's demand.
    pub is_first_step: bool,
}

impl Tuning {
    /// What a safe start begins with.
    pub const START: Self = Self {
        spread: EVEN,
        threshold: 0,
        spare: 0,
        unlent: None,
        need: None,
        is_start: true,
        is_first_step: false,
    };

    /// Reads the annotation beside weights of this `time`. A malformed value counts as absent.
    pub(in crate::cluster) fn parse(text: &str, time: &str) -> Option<Self> {
        let mut tuning = Self::default();
        for item in items(text, time)? {
            match item.split_once('=')? {
                ("spread", value) => tuning.spread = value.parse().ok()?,
                ("threshold", value) => tuning.threshold = value.parse().ok()?,
                ("spare", value) => tuning.spare = value.parse().ok()?,
                ("need", value) => tuning.need = Some(Need::parse(value)?),
                (UNLENT, zone) => tuning.unlent = Some(NameHash::of(zone)),
                ("cause", value) => tuning.is_start = value == "start",
                ("hints", value) => tuning.is_first_step = value == "test",
                // A later release may store more.
                _ => {}
            }
        }
        if tuning.spread > 100 {
            return None;
        }
        Some(tuning)
    }

    #[must_use]
    pub fn without_spread(self) -> Self {
        Self {
            spread: 0,
            unlent: None,
            is_start: false,
            is_first_step: false,
            ..self
        }
    }

    /// Whether these are the equal hints with which a safe start begins. The weights beside them
    /// are the zones' capacity, although they have the form of learned ones.
    pub fn is_before_first_step(self) -> bool {
        self.is_start && self.spread == EVEN
    }

    /// The percentage to which the loop has raised the threshold, or 0.
    pub fn raised(self) -> u8 {
        self.threshold.max(self.spare)
    }
}

/// The items of the annotation, if it belongs to weights of this `time`.
pub(in crate::cluster) fn items<'a>(text: &'a str, time: &str) -> Option<Split<'a, char>> {
    Some(text.strip_prefix(time)?.strip_prefix(' ')?.split(','))
}

/// Reads [`SKIP`] in the annotation beside weights of this `time`. A cause that only a later
/// release knows is still a skip.
pub(in crate::cluster) fn parse_skip(text: &str, time: &str) -> Option<Skip> {
    Some(value(text, time, SKIP)?.parse().unwrap_or(Skip::Waiting))
}

/// The value of the item with this `key`, if the annotation belongs to weights of this `time`.
pub(in crate::cluster) fn value<'a>(text: &'a str, time: &str, key: &str) -> Option<&'a str> {
    items(text, time)?.find_map(|item| item.strip_prefix(key)?.strip_prefix('='))
}

impl fmt::Display for Tuning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            spread, threshold, ..
        } = self;
        match (spread, threshold) {
            (_, 0) => write!(f, "spread={spread}"),
            (0, _) => write!(f, "threshold={threshold}"),
            _ => write!(f, "spread={spread},threshold={threshold}"),
        }?;
        if self.is_start {
            f.write_str(",cause=start")?;
        }
        if self.is_first_step {
            f.write_str(",hints=test")?;
        }
        if let Some(need) = self.need {
            write!(f, ",need={need}")?;
        }
        if self.spare > 0 {
            write!(f, ",spare={}", self.spare)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIME: &str = "2026-01-01T00:00:00Z";

    #[test]
    fn a_value_reads_as_it_was_written() {
        for (spread, threshold, is_start, is_first_step) in [
            (100, 0, true, false),
            (83, 0, true, true),
            (0, 200, false, false),
            (65, 35, false, true),
        ] {
            let tuning = Tuning {
                spread,
                threshold,
                spare: spread,
                is_start,
                is_first_step,
                ..Tuning::default()
            };
            let text = format!("{TIME} {tuning},later=1");
            assert_eq!(Tuning::parse(&text, TIME), Some(tuning));
        }
    }

    #[test]
    fn a_malformed_value_or_one_of_other_weights_counts_as_absent() {
        for rest in [
            "",
            " ",
            " spread",
            " spread=101",
            " spread=-1",
            " threshold=1000",
        ] {
            assert_eq!(
                Tuning::parse(&format!("{TIME}{rest}"), TIME),
                None,
                "{rest}"
            );
        }
        assert_eq!(Tuning::parse("2025-01-01T00:00:00Z spread=80", TIME), None);
    }
}
