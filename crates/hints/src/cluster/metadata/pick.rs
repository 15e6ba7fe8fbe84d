//! What an inherited Overlap does with a Service.

use crate::planner::reason::Skip;

/// Whether a Service that can be skipped gets hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pick {
    /// It gets hints, and its slices count toward the limit on rewrites.
    Placed,
    /// It gets none.
    Skipped(Skip),
}

impl Pick {
    /// `None` for a Service that has a place.
    pub fn skip(self) -> Option<Skip> {
        match self {
            Self::Placed => None,
            Self::Skipped(skip) => Some(skip),
        }
    }
}
