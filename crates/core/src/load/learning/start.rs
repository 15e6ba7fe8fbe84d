//! When the loop narrows the spread of a safe start, which `decide/start.rs` has stored.
//!
//! | the pods | the start |
//! |---|---|
//! | have traffic | takes a step after two samples of mature pods, and then after each |
//! | are idle, or none is ready | lasts, because all traffic may arrive at once |
//! | have never had a sample | ends after five windows |
//!
//! No overload has called for this spread. So its steps need no calm windows, and count toward no
//! relapse.

use super::ServiceReading;
use super::spread::{HOUR, SpreadWait};
use crate::load::judge::lasting::WINDOWS;
use crate::load::sample::namespace::CachedService;
use crate::load::sample::silence::Silence;
use crate::load::state::cause::ChangeCause;

/// The first sample with traffic may cover only a part of it.
const SAMPLES: u8 = 2;

/// What the leader has seen of a Service since its start.
#[derive(Debug)]
pub(super) struct StartWatch {
    /// The new samples with traffic since the pods were last idle.
    samples: u8,
    /// Whether the pods were idle in the last window, or none was ready.
    is_idle: bool,
    /// The window from which on the start gives up waiting for samples.
    gives_up_in: usize,
}

impl StartWatch {
    pub(super) fn new(window: usize) -> Self {
        Self {
            samples: 0,
            is_idle: false,
            gives_up_in: window + WINDOWS,
        }
    }

    /// Ends a window.
    pub(super) fn observe(&mut self, service: &CachedService<'_>, reading: ServiceReading<'_>) {
        if !service.tuning().is_start {
            return;
        }
        if service.ready_pods() == 0 {
            *self = Self::new(reading.window + 1);
            self.is_idle = true;
            return;
        }

        self.is_idle = reading.silence == Some(&Silence::Idle);
        if self.is_idle {
            self.samples = 0;
        } else if reading.is_new {
            self.samples = self.samples.saturating_add(1);
        }
        // A source that has worked will probably work again, so a gap ends no start early.
        if let None | Some(Silence::Idle | Silence::RecentChange) = reading.silence {
            self.gives_up_in = reading.window + HOUR;
        }
    }

    /// Why the spread may narrow now.
    ///
    /// # Errors
    /// What the step waits for.
    pub(super) fn cause_of_step(
        &self,
        reading: ServiceReading<'_>,
    ) -> Result<ChangeCause, SpreadWait> {
        if self.is_idle {
            return Err(SpreadWait::Traffic);
        }
        if reading.is_new && self.samples >= SAMPLES {
            return Ok(ChangeCause::Start);
        }
        if reading.window >= self.gives_up_in {
            return Ok(ChangeCause::Unmeasured);
        }
        let missing = SAMPLES.saturating_sub(self.samples).max(1);
        Err(SpreadWait::Samples(missing.into()))
    }
}
