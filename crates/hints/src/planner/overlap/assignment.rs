//! Chooses which endpoints get which hints. The input is a list of groups, such as "two endpoints in zone a serve zones
//! a and b". The first goal is to change few hints. The second is to put foreign hints in few slices.
//!
//! A hint is foreign unless it names only the endpoint's own zone. The EndpointSlice controller rewrites a slice with
//! foreign hints at every sync.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::population::{Group, UNCOUNTED, ZoneMask, is_foreign};

/// An endpoint to assign to a group. The group must have the same `home`: the zone in which the endpoint runs.
#[derive(Debug, Clone, Copy)]
pub(super) struct Assignee {
    pub(super) home: usize,
    /// The current hints.
    pub(super) mask: ZoneMask,
    pub(super) slice: u32,
    /// Whether the hints may change.
    pub(super) free: bool,
}

/// Returns the hints of each endpoint. `groups` covers only the free endpoints, whose hints may change.
pub(super) fn assign(groups: &[Group], endpoints: &[Assignee]) -> Vec<ZoneMask> {
    let mut homes: Vec<&[Group]> = groups.chunk_by(|a, b| a.home == b.home).collect();
    let mut assignment = Assignment::new(groups, endpoints);
    // If all endpoints of a zone get foreign hints, there is no choice of slices. Assign such zones first.
    homes.sort_by_key(|home| home.iter().any(|group| !group.is_foreign()));
    for home in homes {
        assignment.assign_zone(home);
    }

    let given = assignment.given.into_iter().zip(endpoints);
    given
        .map(|(given, endpoint)| given.unwrap_or(endpoint.mask))
        .collect()
}

struct Assignment<'a> {
    endpoints: &'a [Assignee],
    /// The hints that each endpoint has been given so far.
    given: Vec<Option<ZoneMask>>,
    /// Slices that have foreign hints.
    foreign_slices: BTreeSet<u32>,
    /// For each slice, the home zones of its free endpoints. Only zones with foreign hints to assign are listed.
    giving: BTreeMap<u32, BTreeSet<usize>>,
}

impl<'a> Assignment<'a> {
    fn new(groups: &[Group], endpoints: &'a [Assignee]) -> Self {
        let gives = |home: usize| {
            groups
                .iter()
                .any(|group| group.home == home && group.is_foreign())
        };
        let giving_homes: BTreeSet<usize> = (0..=UNCOUNTED).filter(|&home| gives(home)).collect();
        let mut assignment = Self {
            endpoints,
            given: vec![None; endpoints.len()],
            foreign_slices: BTreeSet::new(),
            giving: BTreeMap::new(),
        };

        for (index, endpoint) in endpoints.iter().enumerate() {
            if !endpoint.free {
                assignment.give(index, endpoint.mask);
            } else if giving_homes.contains(&endpoint.home) {
                let homes = assignment.giving.entry(endpoint.slice).or_default();
                homes.insert(endpoint.home);
            }
        }
        assignment
    }

    /// Assigns the groups of one home zone to the endpoints of that zone.
    fn assign_zone(&mut self, groups: &[Group]) {
        let mut order = self.foreign_first(groups[0].home);
        let mut groups: Vec<&Group> = groups.iter().collect();
        // Foreign groups pick first, so that they get the endpoints at the front of `order`.
        groups.sort_by_key(|group| !group.is_foreign());

        // 1. Endpoints that already have a group's hints keep them.
        let mut left = Vec::with_capacity(groups.len());
        for group in &groups {
            left.push(self.keep(group, &order));
        }

        // 2. The other endpoints get the remaining hints.
        order.retain(|&index| self.given[index].is_none());
        let mut others = order.into_iter();
        for (group, left) in groups.into_iter().zip(left) {
            for index in others.by_ref().take(left) {
                self.give(index, group.mask);
            }
        }
    }

    /// Lets endpoints keep hints that match `group`. Returns how many more endpoints the group needs.
    fn keep(&mut self, group: &Group, foreign_first: &[usize]) -> usize {
        let indices = foreign_first.iter().copied();
        let mut keeping: Vec<usize> = indices
            .filter(|&index| self.endpoints[index].mask == group.mask)
            .collect();
        // Same-zone hints stay with the endpoints at the back. Those at the front are the best place for foreign hints.
        if !group.is_foreign() {
            keeping.reverse();
        }
        keeping.truncate(group.count as usize);

        for &index in &keeping {
            self.give(index, group.mask);
        }
        group.count as usize - keeping.len()
    }

    fn give(&mut self, index: usize, mask: ZoneMask) {
        let endpoint = self.endpoints[index];
        self.given[index] = Some(mask);
        if is_foreign(endpoint.home, mask) {
            self.foreign_slices.insert(endpoint.slice);
        }
    }

    /// Sorts a zone's free endpoints so that foreign hints end up in few slices. Slices that already have foreign hints
    /// come first. Ties go to the slice with more zones in `giving`, then with more of these endpoints.
    fn foreign_first(&self, home: usize) -> Vec<usize> {
        let is_free = |endpoint: &Assignee| endpoint.free && endpoint.home == home;
        let mut indices: Vec<usize> = (0..self.endpoints.len())
            .filter(|&index| is_free(&self.endpoints[index]))
            .collect();
        let mut in_slice: BTreeMap<u32, u32> = BTreeMap::new();
        for &index in &indices {
            *in_slice.entry(self.endpoints[index].slice).or_default() += 1;
        }

        indices.sort_by_cached_key(|&index| {
            let slice = self.endpoints[index].slice;
            let is_clean = !self.foreign_slices.contains(&slice);
            let homes = self.giving.get(&slice).map_or(0, BTreeSet::len);
            (is_clean, Reverse(homes), Reverse(in_slice[&slice]), slice)
        });
        indices
    }
}
