//! Merges the endpoints of a Service's slices as kube-proxy does.
//!
//! A [`SliceEntry`] is one endpoint in one slice. Entries with the same address are duplicates and merge into one
//! [`Member`]. A [`Backend`] is a member behind a specific port.
//!
//! Duplicates get the same hint, because kube-proxy may use any that is not terminating. If one is not ready, kube-proxy
//! may skip the address. Unless the guarantee holds both with and without it, no slice gets hints (`DuplicatesDisagree`).
//!
//! zonewise picks among duplicates in a fixed order: not terminating, then ready, then by zone and slice name. Every slice
//! must arrive at the same plan, or slices would keep changing each other's hints.
//!
//! If an address serves one named port on two port numbers, it counts as two endpoints, because kube-proxy identifies
//! endpoints by address and port number.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::ops::Range;

use super::ports::{self, PortGroup};
use super::snapshot::{EndpointZone, Snapshot};
use crate::cluster::records::slice::{Address, EndpointRecord, SliceRecord};
use crate::planner::zone_set::ZoneSet;

/// A ready endpoint, after merging duplicates.
#[derive(Debug, Clone)]
pub struct Member<'a> {
    /// The entry that represents the member.
    pub record: &'a EndpointRecord,
    /// The zone of `record`.
    pub zone: EndpointZone,
    /// The region of `record`; `None` if it is unknown or the cluster is one region.
    pub region: Option<u16>,
    /// The index of the slice that contains `record`.
    pub slice: usize,
    /// The index of `record` in that slice.
    pub index: usize,
    /// The member's range in `EndpointSet::entries`.
    entries: Range<usize>,
}

/// An endpoint in one of the slices.
#[derive(Debug, Clone, Copy)]
pub struct SliceEntry<'a> {
    /// As it appears in this slice; a duplicate in another slice may differ.
    pub record: &'a EndpointRecord,
    /// The index of the slice.
    pub slice: usize,
    /// The index of the endpoint in the slice.
    pub index: usize,
    /// Separates entries with the same address but different port numbers. See [`ports::variants`].
    variant: usize,
}

impl SliceEntry<'_> {
    fn key(&self) -> (Address, usize) {
        (self.record.address, self.variant)
    }

    /// Orders duplicates within one slice, best first. kube-proxy uses the last non-terminating entry, or the first
    /// entry if all are terminating.
    fn rank_in_slice(&self) -> (bool, Reverse<usize>, usize) {
        let terminating = self.record.terminating;
        let last_first = Reverse(if terminating { 0 } else { self.index });
        (terminating, last_first, self.index)
    }
}

/// Orders the duplicates in different slices, best first: not terminating (as in kube-proxy), then ready.
pub fn duplicate_rank(record: &EndpointRecord) -> (bool, bool) {
    (record.terminating, !record.is_ready())
}

/// A member behind one port, or behind all ports.
#[derive(Debug, Clone, Copy)]
pub struct Backend<'g> {
    /// An index into [`EndpointSet::members`].
    pub member: usize,
    /// The port group (ports with the same endpoints) and the ID of the port number. `None` means all ports.
    port: Option<(&'g PortGroup<'g>, usize)>,
}

impl<'g> Backend<'g> {
    /// A backend for all ports. Use it if every port has the same endpoints.
    pub fn behind_all(member: usize) -> Self {
        Self { member, port: None }
    }

    /// A backend of a port group. `number` is the ID of its port number.
    pub(in crate::decide) fn behind(
        member: usize,
        group: &'g PortGroup<'g>,
        number: usize,
    ) -> Self {
        let port = Some((group, number));
        Self { member, port }
    }

    /// Whether `slice` has this backend's port and port number.
    fn may_be_in(&self, slice: usize) -> bool {
        self.port
            .is_none_or(|(group, number)| group.number_in(slice) == Some(number))
    }
}

/// The source of the hint for an endpoint of a slice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum HintSource {
    /// The endpoint is not ready and gets no planned hint.
    NotReady,
    /// The endpoint gets this member's hint.
    Member(usize),
    /// The endpoint is ready and needs a hint. A duplicate hides it from kube-proxy, so any planned hint works.
    AnyZone,
}

/// The merged endpoints, sorted by address so that plans do not depend on the order of slices or endpoints.
#[derive(Debug)]
pub struct EndpointSet<'a> {
    entries: Vec<SliceEntry<'a>>,
    members: Vec<Member<'a>>,
    /// One item for each endpoint of each slice.
    sources: Vec<Vec<HintSource>>,
    has_duplicates: bool,
}

impl<'a> EndpointSet<'a> {
    /// Merges the slices that have a usable port.
    ///
    /// To kube-proxy, 10.0.0.1:80 and 10.0.0.1:8080 are different endpoints, so they are two members (see
    /// [`ports::variants`]). Among duplicates, a member is represented by one that is not terminating, then by a ready
    /// one. The zone, then the name of the slice, break a tie.
    pub fn gather_stored(slices: &[&'a SliceRecord], snapshot: &Snapshot<'_>) -> Self {
        let all = sorted_entries(slices);
        let not_ready = |slice: &&SliceRecord| vec![HintSource::NotReady; slice.endpoints.len()];
        let mut set = Self {
            entries: Vec::with_capacity(all.len()),
            members: Vec::with_capacity(all.len()),
            sources: slices.iter().map(not_ready).collect(),
            has_duplicates: false,
        };
        // A Service with too many ports gets no plan anyway.
        let groups = LazyCell::new(|| ports::uneven(slices).unwrap_or_default());

        for same in all.chunk_by(|a, b| a.key() == b.key()) {
            let start = set.entries.len();
            if let [only] = same {
                set.entries.push(*only);
            } else {
                set.has_duplicates = true;
                set.entries.extend(rank(same, slices, snapshot));
            }

            // Even if the best duplicate is not ready, kube-proxy may use a ready one on a port that the best lacks.
            let used = match &set.entries[start..] {
                [best, ..] if best.record.is_ready() => Some(*best),
                ranked => used_behind_some_port(ranked, &groups).copied(),
            };
            let source = match used {
                Some(used) => set.add(used, start, snapshot),
                // kube-proxy uses none of these entries, so they form no member.
                None => HintSource::AnyZone,
            };
            for entry in same.iter().filter(|entry| entry.record.is_ready()) {
                set.sources[entry.slice][entry.index] = source;
            }
        }
        set
    }

    /// Adds the member for the entries from `start` on.
    fn add(&mut self, used: SliceEntry<'a>, start: usize, snapshot: &Snapshot<'_>) -> HintSource {
        let zone = snapshot.zone_of(used.record);
        self.members.push(Member {
            record: used.record,
            zone,
            region: (snapshot.capacity()).region_of(zone.counted(), used.record.node),
            slice: used.slice,
            index: used.index,
            entries: start..self.entries.len(),
        });
        HintSource::Member(self.members.len() - 1)
    }

    /// Only the members with these ascending indexes. The result can be planned, but not projected.
    pub(in crate::decide) fn part(&self, members: &[usize]) -> Self {
        Self {
            entries: self.entries.clone(),
            members: members
                .iter()
                .map(|member| self.members[*member].clone())
                .collect(),
            sources: Vec::new(),
            ..*self
        }
    }

    /// The ready endpoints, sorted by address.
    pub fn members(&self) -> &[Member<'a>] {
        &self.members
    }

    /// Whether any address appears more than once.
    pub fn has_duplicates(&self) -> bool {
        self.has_duplicates
    }

    /// The backend's entries, best first.
    fn entries(&self, backend: Backend<'_>) -> impl Iterator<Item = &SliceEntry<'a>> + Clone {
        let entries = self.entries[self.members[backend.member].entries.clone()].iter();
        // A backend has at least one entry, so an only entry needs no search for its port.
        let is_only = entries.len() == 1;
        entries.filter(move |entry| is_only || backend.may_be_in(entry.slice))
    }

    /// The ready entries that kube-proxy may pick, best first. Skips terminating entries unless every ready entry is
    /// terminating.
    pub fn usable(&self, backend: Backend<'_>) -> impl Iterator<Item = &SliceEntry<'a>> {
        let mut first_is_terminating = None;
        let ready = self
            .entries(backend)
            .filter(|entry| entry.record.is_ready());
        // Terminating entries are sorted last, so the usable ones end where that flag changes.
        ready.take_while(move |entry| {
            let first_is_terminating =
                *first_is_terminating.get_or_insert(entry.record.terminating);
            entry.record.terminating == first_is_terminating
        })
    }

    /// The member's entries in all slices, best first.
    pub(in crate::decide) fn records_of(
        &self,
        member: usize,
    ) -> impl Iterator<Item = &'a EndpointRecord> {
        let entries = &self.entries[self.members[member].entries.clone()];
        entries.iter().map(|entry| entry.record)
    }

    /// Whether kube-proxy may pick an unready duplicate of the backend. The endpoint then gets no traffic.
    pub fn may_be_absent(&self, backend: Backend<'_>) -> bool {
        let mut records = self.entries(backend).map(|entry| entry.record);
        let Some(best) = records.next() else {
            return false;
        };
        // kube-proxy prefers entries that are not terminating, but it does not prefer ready ones.
        records.any(|other| !other.is_ready() && other.terminating == best.terminating)
    }

    /// The best ready entry behind the backend's port, or else the entry that represents the member.
    pub fn used_entry(&self, backend: Backend<'_>) -> &SliceEntry<'a> {
        if let Some(ready) = self.entries(backend).find(|entry| entry.record.is_ready()) {
            return ready;
        }
        let member = &self.members[backend.member];
        let all = &self.entries[member.entries.clone()];
        let represents = |entry: &&SliceEntry<'_>| std::ptr::eq(entry.record, member.record);
        all.iter().find(represents).unwrap_or(&all[0])
    }

    /// The ready backends of a port group: one for each member and port number. A backend is ready if its best entry
    /// is.
    pub fn behind<'g>(&self, group: &'g PortGroup<'_>) -> Vec<Backend<'g>> {
        let backends = self.numbered_behind(group);
        (backends.map(|(member, number)| Backend::behind(member, group, number))).collect()
    }

    /// Like [`Self::behind`], as each backend's member and the ID of its port number.
    pub(in crate::decide) fn numbered_behind(
        &self,
        group: &PortGroup<'_>,
    ) -> impl Iterator<Item = (usize, usize)> {
        self.members
            .iter()
            .enumerate()
            .flat_map(move |(index, member)| {
                let used = used_behind(&self.entries[member.entries.clone()], group);
                used.map(move |(_, number)| (index, number))
            })
    }

    /// Maps hints from member order to the endpoint order of the slice with this index.
    pub(in crate::decide) fn project_onto(&self, slice: usize, hints: &[ZoneSet]) -> Vec<ZoneSet> {
        let any_hint = hints.iter().find(|zones| !zones.is_empty());
        let hint = |source: &HintSource| match *source {
            HintSource::NotReady => ZoneSet::EMPTY,
            HintSource::Member(member) => hints[member],
            HintSource::AnyZone => any_hint.copied().unwrap_or_default(),
        };
        self.sources[slice].iter().map(hint).collect()
    }
}

/// The entries of the slices that have a usable port, with duplicates next to each other.
fn sorted_entries<'a>(slices: &[&'a SliceRecord]) -> Vec<SliceEntry<'a>> {
    let variants = ports::variants(slices);
    let mut entries = Vec::with_capacity(slices.iter().map(|slice| slice.endpoints.len()).sum());
    let usable = slices.iter().enumerate();
    for (number, slice) in usable.filter(|(_, slice)| !slice.ports.is_empty()) {
        let entry = |(index, record): (usize, &'a EndpointRecord)| SliceEntry {
            record,
            variant: variants.get(number).copied().unwrap_or_default(),
            slice: number,
            index,
        };
        entries.extend(slice.endpoints.iter().enumerate().map(entry));
    }
    entries.sort_unstable_by(|a, b| {
        let by_address = a.record.address.cmp(&b.record.address);
        by_address.then(a.variant.cmp(&b.variant))
    });
    entries
}

/// The `duplicates` that kube-proxy may see, best first. Within a slice, one hides the others.
fn rank<'a>(
    duplicates: &[SliceEntry<'a>],
    slices: &[&SliceRecord],
    snapshot: &Snapshot<'_>,
) -> Vec<SliceEntry<'a>> {
    let mut ranked = duplicates.to_vec();
    ranked.sort_unstable_by_key(|entry| (entry.slice, entry.rank_in_slice()));
    ranked.dedup_by_key(|entry| entry.slice);

    // The zone and the slice's name break ties, so that every write of every slice picks the same duplicate.
    ranked.sort_by_key(|entry| {
        let zone = snapshot.zone_of(entry.record);
        (
            duplicate_rank(entry.record),
            zone,
            &slices[entry.slice].name,
        )
    });
    ranked
}

/// For each number of a port, the best of one address's `entries`, if that is ready. Yields its index and the number's
/// ID.
fn used_behind(
    entries: &[SliceEntry<'_>],
    group: &PortGroup<'_>,
) -> impl Iterator<Item = (usize, usize)> {
    let number = |entry: &SliceEntry<'_>| group.number_in(entry.slice);
    let ready = entries
        .iter()
        .enumerate()
        .filter(|(_, entry)| entry.record.is_ready());
    ready.filter_map(move |(index, entry)| {
        let own = number(entry)?;
        let is_hidden = entries[..index]
            .iter()
            .any(|better| number(better) == Some(own));
        if is_hidden { None } else { Some((index, own)) }
    })
}

/// The best ready entry that kube-proxy uses on at least one port.
fn used_behind_some_port<'e, 'a>(
    entries: &'e [SliceEntry<'a>],
    uneven_ports: &[PortGroup<'_>],
) -> Option<&'e SliceEntry<'a>> {
    let used = uneven_ports
        .iter()
        .flat_map(|group| used_behind(entries, group));
    used.min().map(|(best, _)| &entries[best])
}
