//! What the loop concludes from load that does not follow the hints, and when it pauses.
//!
//! | the load lags | then |
//! |---|---|
//! | for seven windows | the loop pauses, and the starting weights apply. Busy pods end that |
//! | for two windows under a spread, and the pods' load has collapsed | their zone is *unlent*: its pods serve no other |
//!
//! A window in which the load comes closer does not count, because that is how pools recycle their connections. Nor does one
//! with busy pods count toward a pause: open connections look like that, and the next reconnect ends the overload. If a pause
//! has ended a spread, the next help leaves the zone that lagged unlent. No pause begins if it
//! would fill pods again. Nor does one begin before the first step of a start.

use std::sync::Arc;

use crate::state::spread::SpreadWait;
use crate::state::stance::Stance;

/// The loop pauses once the windows with lag outnumber those without by this many.
const MAX_COUNT: usize = 7;

/// New weights begin with at most this count, so that slow pools do not add up to a pause. The first learned weights begin
/// with just this count, so that one lucky window does not end the check of their effect.
pub(crate) const COUNT_AFTER_CHANGE: usize = 2;

/// The load comes closer if the pods that lag have gained this fraction of the others' load since the last window.
const MIN_PROGRESS: f64 = 0.05;

/// Pods with less than this fraction of the others' load may do no work at all. A faster CPU does not explain so much.
pub(crate) const NO_WORK: f64 = 0.5;

/// The length of a pause.
const PAUSE_WINDOWS: usize = 120;

/// A zone stays unlent for so many windows. Others may need its pods, so a pause is longer.
const UNLENT_WINDOWS: usize = 30;

/// Pods whose load has collapsed work again once it has doubled.
pub(crate) fn works_again(load: f64, former_load: f64) -> bool {
    NO_WORK * load > former_load
}

/// The zone whose pods have the least load, in a window in which the load does not follow the hints.
#[derive(Debug, Clone)]
pub(crate) struct Lag {
    pub zone: Arc<str>,
    /// Their load, as a fraction of that of other pods.
    pub remaining: f64,
}

/// How the load responds to the hints. `count` has the windows with lag, minus those without.
#[derive(Debug)]
pub(crate) enum Response {
    Follows {
        count: usize,
    },
    Lags {
        count: usize,
        lag: Lag,
    },
    Paused {
        since: usize,
        lag: Lag,
        /// The mean load of the zone's pods, if the next spread must not lend them.
        former_load: Option<f64>,
    },
    Unlent {
        since: usize,
        lag: Lag,
        /// The mean load of the zone's pods when it began.
        former_load: f64,
    },
}

impl Default for Response {
    fn default() -> Self {
        Self::Follows { count: 0 }
    }
}

/// What else a window with lag shows.
#[derive(Clone, Copy)]
pub(crate) struct Circumstances {
    pub window: usize,
    /// Whether the loop has a spread of its own. Under a fixed one, it lends every zone.
    pub has_spread: bool,
    /// Whether the starting weights would be worse than the lag.
    pub forbids_pause: bool,
    /// The mean load of the pods that lag.
    pub load: f64,
    pub has_collapsed: bool,
}

impl Response {
    /// Counts a window in which the load does not follow the hints.
    pub fn add_lag(&mut self, lag: Lag, now: Circumstances) {
        let mut has_stayed = false;
        let mut count = self.count() + 1;
        if let Self::Lags { lag: before, .. } = self {
            has_stayed = lag.remaining <= before.remaining + MIN_PROGRESS;
            if !has_stayed {
                count -= 1;
            }
        }
        // A pause would end the spread at once. Pods that work need none, because the spread ends in steps.
        if now.forbids_pause || (now.has_spread && lag.remaining >= NO_WORK) {
            count = 0;
        }

        let since = now.window;
        if now.has_spread && now.has_collapsed && has_stayed {
            let former_load = now.load;
            *self = Self::Unlent {
                since,
                lag,
                former_load,
            };
        } else if count >= MAX_COUNT {
            let former_load = if now.has_spread { Some(now.load) } else { None };
            *self = Self::Paused {
                since,
                lag,
                former_load,
            };
        } else {
            *self = Self::Lags { count, lag };
        }
    }

    /// Counts a window in which it does.
    pub fn add_success(&mut self) {
        let count = self.count().saturating_sub(1);
        *self = Self::Follows { count };
    }

    /// Busy pods can't wait for the end of a pause.
    pub fn end_pause(&mut self, window: usize) {
        if let Self::Paused {
            lag, former_load, ..
        } = self
        {
            *self = match *former_load {
                Some(former_load) => Self::Unlent {
                    since: window,
                    lag: lag.clone(),
                    former_load,
                },
                None => Self::default(),
            };
        }
    }

    /// A pause stays.
    pub fn forget_lag(&mut self) {
        if let Self::Follows { .. } | Self::Lags { .. } = self {
            *self = Self::default();
        }
    }

    pub fn is_paused(&self) -> bool {
        matches!(self, Self::Paused { .. })
    }

    pub fn is_lagging(&self) -> bool {
        matches!(self, Self::Lags { .. } | Self::Unlent { .. })
    }

    /// What a step waits for. Pods that lag a little do work, and may just have a faster CPU.
    pub fn wait(&self) -> Option<SpreadWait> {
        match self {
            Self::Unlent { .. } => Some(SpreadWait::Collapse),
            Self::Lags { lag, .. } if lag.remaining < NO_WORK => Some(SpreadWait::Lag),
            _ => None,
        }
    }

    pub fn count(&self) -> usize {
        match self {
            Self::Follows { count } | Self::Lags { count, .. } => *count,
            Self::Paused { .. } | Self::Unlent { .. } => 0,
        }
    }

    /// Ends a pause whose time is up, or whose pods work again. `load_of` gives a zone's mean load.
    pub fn end_pause_if_due(&mut self, window: usize, load_of: impl Fn(&str) -> Option<f64>) {
        let is_due = match self {
            Self::Paused { since, .. } => window - *since > PAUSE_WINDOWS,
            Self::Unlent {
                since,
                lag,
                former_load,
            } => {
                let works = load_of(&lag.zone).is_some_and(|load| works_again(load, *former_load));
                works || window - *since > UNLENT_WINDOWS
            }
            Self::Follows { .. } | Self::Lags { .. } => false,
        };
        if is_due {
            *self = Self::default();
        }
    }

    /// What users see; `None` while the load follows the hints.
    pub fn stance(&self) -> Option<Stance> {
        let paused = |lag: &Lag, windows| Stance::Paused {
            zone: lag.zone.clone(),
            windows,
        };
        match self {
            Self::Follows { .. } => None,
            Self::Lags { lag, .. } => Some(Stance::Doubting {
                zone: lag.zone.clone(),
            }),
            Self::Paused { lag, .. } => Some(paused(lag, PAUSE_WINDOWS)),
            Self::Unlent { lag, .. } => Some(paused(lag, UNLENT_WINDOWS)),
        }
    }
}
