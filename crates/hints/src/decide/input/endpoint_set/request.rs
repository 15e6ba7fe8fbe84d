//! The merged endpoints as one admission request sees them, for users of the library. Plans do not depend on this view.

use std::collections::BTreeMap;

use super::{Backend, EndpointSet, HintSource, SliceEntry, duplicate_rank};
use crate::cluster::records::slice::{EndpointRecord, SliceRecord};
use crate::decide::input::ports::{Links, PortGroup};
use crate::decide::input::snapshot::Snapshot;
use crate::planner::zone_set::ZoneSet;

impl<'a> EndpointSet<'a> {
    /// Like [`Self::gather_stored`]. The first slice is the request's, and the others are its siblings.
    pub fn gather(slices: &[&'a SliceRecord], snapshot: &Snapshot<'_>) -> Self {
        let mut set = Self::gather_stored(slices, snapshot);
        if !slices.is_empty() {
            set.request = Some(0);
        }
        for source in set.sources.first().into_iter().flatten() {
            if let HintSource::Member(member) = source {
                set.members[*member].needs_hint = true;
            }
        }

        let runs_in_sibling = |entry: &&SliceEntry<'_>| {
            entry.record.is_ready() && !entry.record.terminating && entry.slice > 0
        };
        for member in &mut set.members {
            let entries = set.entries[member.entries.clone()].iter();
            let records = entries.filter(runs_in_sibling).map(|entry| entry.record);
            // `false` sorts first, so an entry with hints wins.
            member.in_sibling = records.min_by_key(|record| record.hints.zones().is_empty());
            member.in_request = member.slice == 0;
        }
        set
    }

    /// The ready entries that kube-proxy may pick, as `(in_request, record)`. Skips terminating entries unless every
    /// ready entry is terminating.
    pub fn usable_entries(
        &self,
        backend: Backend<'_>,
    ) -> impl Iterator<Item = (bool, &'a EndpointRecord)> {
        let usable = self.usable(backend);
        usable.map(|entry| (Some(entry.slice) == self.request, entry.record))
    }

    /// Maps hints from member order to the endpoint order of the request's slice.
    pub fn project(&self, hints: &[ZoneSet]) -> Vec<ZoneSet> {
        match self.request {
            Some(slice) => self.project_onto(slice, hints),
            None => Vec::new(),
        }
    }

    /// The port set ID of the member's best entry. `ports` holds each slice's ID. The lowest ID wins a tie.
    pub fn port_set_of(&self, member: usize, ports: &[usize]) -> usize {
        let entries = self.entries(Backend::behind_all(member));
        let by_rank = entries.map(|entry| (duplicate_rank(entry.record), ports[entry.slice]));
        by_rank.min().map_or(0, |(_, part)| part)
    }

    /// Links slices that have non-terminating duplicates with the same port and port number.
    pub fn links(&self, slices: usize, groups: &[PortGroup<'_>]) -> Links {
        let mut links = Links::none(slices);
        for member in self
            .members
            .iter()
            .filter(|member| member.entries.len() > 1)
        {
            for group in groups {
                let mut known = BTreeMap::new();
                let entries = self.entries[member.entries.clone()].iter();
                for entry in entries.filter(|entry| !entry.record.terminating) {
                    if let Some(number) = group.number_in(entry.slice) {
                        let first = *known.entry(number).or_insert(entry.slice);
                        links.join(first, entry.slice);
                    }
                }
            }
        }
        links
    }
}
