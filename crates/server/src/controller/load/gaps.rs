//! Decides whether the gaps in a Service's samples are a fault of their source.

use zonewise_client::samples::source::Cause;
use zonewise_load::{Measurement, Silence};

/// A new pod has no sample until its second scrape, which can take two windows.
const MISSING_WINDOWS: u8 = 3;

#[derive(Debug, Default)]
pub(super) struct Gaps {
    /// The windows in a row in which too many samples were missing.
    missing: u8,
    is_stale: bool,
}

impl Gaps {
    pub(super) fn observe(&mut self, measurement: &Measurement) {
        if matches!(measurement, Err(Silence::MissingSamples { .. })) {
            self.missing = self.missing.saturating_add(1);
        } else {
            self.missing = 0;
        }
        self.is_stale = *measurement == Err(Silence::StaleSamples);
    }

    /// What the samples of the Service reveal about their source.
    pub(super) fn defect(&self) -> Option<Cause> {
        if self.is_stale {
            return Some(Cause::Stale);
        }
        if self.missing >= MISSING_WINDOWS {
            return Some(Cause::Partial);
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `m` is a window that lacks samples, and `.` one that has them.
    fn after(windows: &str) -> Option<Cause> {
        let mut gaps = Gaps::default();
        for window in windows.chars() {
            gaps.observe(&Err(match window {
                'm' => Silence::MissingSamples {
                    missing: 2,
                    pods: 4,
                },
                _ => Silence::Idle,
            }));
        }
        gaps.defect()
    }

    #[test]
    fn new_pods_do_not_make_the_source_partial() {
        assert_eq!(after("mm.mm"), None);
        assert_eq!(after("mmm"), Some(Cause::Partial));
        assert_eq!(after("mmm."), None);
    }
}
