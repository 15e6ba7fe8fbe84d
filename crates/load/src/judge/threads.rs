//! Whether the program in a Service's pods can use more than one core. One thread is full at one
//! core, whatever its limit is.
//!
//! | the samples have shown | a container counts as having |
//! |---|---|
//! | more than one core, in this window or in three in a row within the last hour | its capacity |
//! | else about one core, at any time since; or only help that an earlier leader began | one core |
//! | neither | its capacity if it [asks for several cores](Threads::may_be_one), else one core |
//!
//! For Overlap, one sample with more than one core is enough. A spread evens
//! the load out before a second could come.

use std::ops::RangeInclusive;

use zonewise_hints::cluster::usage::threads::{PINNED, SEVERAL};
use zonewise_hints::cluster::usage::utilization::BUSY;

/// A garbage collector can use several cores for a moment, but not in so many windows in a row.
const PROOF_WINDOWS: usize = 3;

/// For so many windows, the loop remembers what pods have shown of their size.
pub(super) const MEMORY_WINDOWS: usize = 60;

#[derive(Debug, Default)]
pub(crate) struct Threads {
    /// The window of the last reading with pods.
    window: Option<usize>,
    /// The last windows in a row with several cores. Once they are a proof, they may have gaps.
    several_in: Option<RangeInclusive<usize>>,
    was_full_at_one_core: bool,
    /// Help hides a full thread, and a new leader can't know whether that was its cause.
    has_inherited_help: bool,
    /// The last window in which one sample was a proof, or a spread kept that from expiring.
    trusted_in: Option<usize>,
}

impl Threads {
    /// `cores` are those of the Service's busiest container.
    pub(crate) fn observe(&mut self, cores: f64, is_helped: bool, window: usize) {
        if self.window.is_none() || !is_helped {
            self.has_inherited_help = is_helped;
        }
        self.trusted_in = None;
        if (BUSY..PINNED.end).contains(&cores) {
            self.was_full_at_one_core = true;
        }
        self.window = Some(window);

        let memory = if self.is_proven() { MEMORY_WINDOWS } else { 1 };
        self.several_in.take_if(|seen| window - seen.end() > memory);
        if cores > SEVERAL {
            let first = self.several_in.as_ref().map_or(window, |it| *it.start());
            self.several_in = Some(first..=window);
        }
        if self.is_proven() {
            self.was_full_at_one_core = false;
            self.has_inherited_help = false;
        }
    }

    /// Like [`Self::observe`], if one sample is enough.
    pub(crate) fn trust(&mut self, cores: f64, is_spread: bool, window: usize) {
        if cores > SEVERAL || (is_spread && self.trusted_in.is_some()) {
            self.trusted_in = Some(window);
        }
        let mut trusted_in = self.trusted_in;
        trusted_in.take_if(|seen| window - *seen > MEMORY_WINDOWS);
        *self = Self {
            trusted_in,
            ..Self::default()
        };
    }

    fn is_proven(&self) -> bool {
        let seen = self.several_in.clone();
        seen.is_some_and(|it| it.count() >= PROOF_WINDOWS)
    }

    /// A pod `asks_for_several` cores if a container's request and limit both exceed one.
    pub(crate) fn may_be_one(&self, asks_for_several: bool) -> bool {
        if self.trusted_in.is_some() {
            return false;
        }
        if let Some(seen) = &self.several_in
            && (self.is_proven() || self.window == Some(*seen.end()))
        {
            return false;
        }
        self.was_full_at_one_core || self.has_inherited_help || !asks_for_several
    }
}
