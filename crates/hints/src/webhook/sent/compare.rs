//! Compares the slice in a request with the stored one.

use super::{MAX_MEMBERS, SentSlice};
use crate::cluster::parse::loose::Pairs;
use crate::cluster::records::slice::TRIGGER_TIME;
use crate::webhook::managers;
use crate::webhook::trigger_time::NoOp;

impl<'a> SentSlice<'a> {
    /// Returns `Some` if this slice differs from `stored` only in hints, the trigger time and related metadata. The
    /// trigger time is the annotation `endpoints.kubernetes.io/last-change-trigger-time`.
    ///
    /// Comparing raw JSON is enough, because the API server serializes both slices the same way.
    pub fn no_op(&self, stored: &Self) -> Option<NoOp<'a>> {
        let raw = &self.raw;
        let stored_raw = &stored.raw;
        let is_same = are_same(&raw.members, &stored_raw.members)
            && are_same(&raw.metadata, &stored_raw.metadata)
            && self.has_endpoints_of(stored)
            && self.other_annotations()? == stored.other_annotations()?;
        if !is_same {
            return None;
        }

        // If both slices have a trigger time, a change of its field manager is a real change and must be stored.
        let both_have_time = self.has_trigger_time() && stored.has_trigger_time();
        let ignored = if both_have_time {
            None
        } else {
            Some(TRIGGER_TIME)
        };
        let same_managers = match (raw.managed_fields, stored_raw.managed_fields) {
            (Some(sent), Some(stored)) => managers::agree(sent, stored, ignored),
            (sent, stored) => sent == stored,
        };
        if !same_managers {
            return None;
        }

        Some(NoOp {
            managed_fields: stored_raw.managed_fields,
        })
    }

    /// Whether the endpoints differ from `stored` in their hints and in nothing else.
    pub fn changes_only_hints_of(&self, stored: &Self) -> bool {
        let mut pairs = self.endpoints().iter().zip(stored.endpoints());
        self.has_endpoints_of(stored)
            && pairs
                .any(|(one, other)| one.get().map(|e| &e.hints) != other.get().map(|e| &e.hints))
    }

    /// Whether both slices have the same endpoints in the same order, apart from their hints.
    fn has_endpoints_of(&self, stored: &Self) -> bool {
        let is_read = |sent: &Self| {
            sent.slice
                .get()
                .is_some_and(|slice| !slice.endpoints.is_malformed())
        };
        let ours = &self.raw.endpoints;
        let theirs = &stored.raw.endpoints;
        let mut pairs = ours.iter().zip(theirs);
        is_read(self)
            && is_read(stored)
            && ours.len() == theirs.len()
            && pairs.all(|(one, other)| one.equals(other))
    }

    fn has_trigger_time(&self) -> bool {
        let metadata = self.slice.get().and_then(|slice| slice.metadata.get());
        let annotations = metadata.and_then(|metadata| metadata.annotations.get());
        annotations.is_some_and(|annotations| annotations.has(TRIGGER_TIME))
    }

    /// All annotations except the trigger time, or `None` if any is malformed.
    fn other_annotations(&self) -> Option<Vec<(&str, Option<&str>)>> {
        let annotations = &self.slice.get()?.metadata.get()?.annotations;
        if annotations.is_malformed() || annotations.get().is_some_and(Pairs::has_malformed) {
            return None;
        }
        let all = annotations.get().into_iter().flat_map(Pairs::iter);
        Some(all.filter(|(key, _)| *key != TRIGGER_TIME).collect())
    }
}

fn are_same(members: &[&str], others: &[&str]) -> bool {
    // A longer list was cut off, so it may differ in a member that was not kept.
    members.len() <= MAX_MEMBERS && members == others
}
