//! The endpoints of a Service as kube-proxy merges them from its slices.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::Snapshot;
use super::ports::{self, Links, PortGroup};
use crate::cluster::slice::{Address, EndpointRecord, SliceRecord};
use crate::planner::zone_set::ZoneSet;

/// A ready endpoint, after merging duplicates.
#[derive(Debug, Clone)]
pub struct Member<'a> {
    /// The entry that represents the member.
    pub record: &'a EndpointRecord,
    /// Where it stands.
    pub stand: Stand,
    /// The number of the slice that has this copy.
    pub slice: usize,
    /// Its place in that slice.
    pub place: usize,
    /// Whether the request's slice has a ready copy of it, which needs a hint.
    pub needs_hint: bool,
    /// The best running copy in another slice, one with hints before one without: kube-proxy may use any of them as well
    /// as the request's, so they should all say the same.
    pub elsewhere: Option<&'a EndpointRecord>,
    /// Whether the copy that counts is in the request's slice.
    pub in_request: bool,
    /// Where all copies of its address are.
    copies: std::ops::Range<usize>,
}

/// The zone in which an endpoint runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stand {
    /// In a zone with counted capacity, by its number.
    Zone(u16),
    /// In a zone without.
    Homeless,
    /// Nobody knows.
    Unknown,
}

/// An endpoint in one of the slices.
#[derive(Debug, Clone, Copy)]
pub struct AddressCopy<'a> {
    /// The endpoint.
    pub record: &'a EndpointRecord,
    /// The index of the slice.
    pub slice: usize,
    /// Its place in that slice.
    pub place: usize,
    /// That of its slice: tells apart what has one address and several numbers of a port.
    variant: usize,
    /// Whether that is the request's slice.
    in_request: bool,
}

impl AddressCopy<'_> {
    fn key(&self) -> (Address, usize) {
        (self.record.address, self.variant)
    }

    /// Orders duplicates, best first: non-terminating (as in kube-proxy), then ready, then in the request's slice.
    fn rank(&self) -> (bool, bool, bool) {
        let (terminating, unready) = self.rank_for_anyone();
        (terminating, unready, !self.in_request)
    }

    /// Orders duplicates within one slice, best first. kube-proxy uses the last non-terminating entry, or the first
    /// entry if all terminate.
    fn rank_in_slice(&self) -> (bool, Reverse<usize>, usize) {
        let terminating = self.record.terminating;
        let last_first = Reverse(if terminating { 0 } else { self.place });
        (terminating, last_first, self.place)
    }

    /// The same whichever slice is the request's.
    fn rank_for_anyone(&self) -> (bool, bool) {
        (self.record.terminating, !self.record.ready)
    }
}

/// A member behind one port, or behind all ports.
#[derive(Debug, Clone, Copy)]
pub struct Backend<'g> {
    /// The member.
    pub member: usize,
    /// The port group and the ID of the port number; `None` for all ports.
    port: Option<(&'g PortGroup<'g>, usize)>,
}

impl Backend<'_> {
    /// A backend for all ports. Use it if ports are even.
    pub fn behind_all(member: usize) -> Self {
        Self { member, port: None }
    }

    /// Whether `slice` has this backend's port and port number.
    fn may_be_in(&self, slice: usize) -> bool {
        self.port
            .is_none_or(|(group, number)| group.number_in(slice) == Some(number))
    }
}

/// The source of the hint for an endpoint of the request's slice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum HintOf {
    /// Nobody's: it is not ready.
    Nobody,
    /// The member that it is.
    Member(usize),
    /// Anybody's: it is ready, so that the slice is not complete without, but kube-proxy does not see it.
    Anybody,
}

/// The merged endpoints, sorted by address so that plans do not depend on the order of slices or endpoints.
#[derive(Debug)]
pub struct EndpointSet<'a> {
    copies: Vec<AddressCopy<'a>>,
    members: Vec<Member<'a>>,
    /// For each endpoint of the request's slice, whose hint it gets.
    of_request: Vec<HintOf>,
    has_twins: bool,
}

impl<'a> EndpointSet<'a> {
    /// Merges the slices that have a usable port. The first slice is the request's.
    ///
    /// An address that stands twice counts once, by the rank of its copies, and then by where they stand. In slices that
    /// [`ports::variants`] tells apart it counts once in each kind, since kube-proxy then sends traffic to each number of
    /// the port. A ready copy in the request's slice counts in any case, since it needs a hint, unless another one in
    /// there hides it.
    pub fn gather(slices: &[&'a SliceRecord], snapshot: &Snapshot<'_>) -> Self {
        Self::merged(slices, Some(0), snapshot)
    }

    /// The same of slices that are all stored, as kube-proxy has them.
    pub fn gather_stored(slices: &[&'a SliceRecord], snapshot: &Snapshot<'_>) -> Self {
        Self::merged(slices, None, snapshot)
    }

    fn merged(slices: &[&'a SliceRecord], request: Option<usize>, snapshot: &Snapshot<'_>) -> Self {
        let variants = ports::variants(slices);
        let mut copies = Vec::with_capacity(slices.iter().map(|s| s.endpoints.len()).sum());
        for (number, slice) in slices.iter().enumerate() {
            if slice.ports.is_empty() {
                continue;
            }
            let copy = |(place, record): (usize, &'a EndpointRecord)| AddressCopy {
                record,
                variant: variants.get(number).copied().unwrap_or_default(),
                slice: number,
                place,
                in_request: request == Some(number),
            };
            copies.extend(slice.endpoints.iter().enumerate().map(copy));
        }
        let hints = |copy: &AddressCopy<'_>| {
            let zones = copy.record.hints.zones().iter();
            let numbers = zones.map(|zone| snapshot.capacity().zone_number(*zone));
            numbers.collect::<Vec<_>>()
        };
        copies.sort_unstable_by(|a, b| {
            (a.key(), a.rank())
                .cmp(&(b.key(), b.rank()))
                .then_with(|| snapshot.stand(a.record).cmp(&snapshot.stand(b.record)))
                .then_with(|| hints(a).cmp(&hints(b)))
        });
        let of_request = request.and_then(|number| slices.get(number));
        let of_request = of_request.map_or(0, |slice| slice.endpoints.len());
        let hidden = take_hidden(&mut copies);
        let mut set = Self {
            members: Vec::with_capacity(copies.len()),
            of_request: vec![HintOf::Nobody; of_request],
            copies,
            has_twins: !hidden.is_empty(),
        };
        set.merge(slices, snapshot);
        set.give_to_hidden(&hidden);
        set
    }

    fn merge(&mut self, slices: &[&SliceRecord], snapshot: &Snapshot<'_>) {
        // A Service with too many ports gets no plan anyway.
        let groups = LazyCell::new(|| ports::uneven(slices).unwrap_or_default());
        let mut start = 0;
        while let Some(first) = self.copies.get(start) {
            let more = self.copies[start + 1..].iter();
            let end = start + 1 + more.take_while(|c| c.key() == first.key()).count();
            let copies = &self.copies[start..end];
            self.has_twins |= copies.len() > 1;
            let ours = copies.iter().find(|c| c.in_request && c.record.ready);
            let runs_elsewhere =
                |c: &&AddressCopy<'_>| c.record.ready && !c.record.terminating && !c.in_request;
            let is_bare = |c: &&AddressCopy<'_>| c.record.hints.zones().is_empty();
            let elsewhere = copies.iter().filter(runs_elsewhere).min_by_key(is_bare);
            let counting = if first.record.ready {
                Some(first)
            } else if copies.iter().any(|c| c.record.ready) {
                used_behind_some_port(copies, &groups).or(ours)
            } else {
                None
            };
            if let Some(counting) = counting {
                for copy in copies.iter().filter(|c| c.in_request && c.record.ready) {
                    self.of_request[copy.place] = HintOf::Member(self.members.len());
                }
                self.members.push(Member {
                    record: counting.record,
                    stand: snapshot.stand(counting.record),
                    slice: counting.slice,
                    place: counting.place,
                    in_request: counting.in_request,
                    needs_hint: ours.is_some(),
                    elsewhere: elsewhere.map(|copy| copy.record),
                    copies: start..end,
                });
            }
            start = end;
        }
    }

    /// Hidden copies in the request's slice get the hint of the member that hides them, where that is ready.
    fn give_to_hidden(&mut self, hidden: &[AddressCopy<'_>]) {
        for copy in hidden.iter().filter(|c| c.in_request && c.record.ready) {
            let key_of = |member: &Member<'_>| self.copies[member.copies.start].key();
            let member = self.members.binary_search_by_key(&copy.key(), key_of);
            self.of_request[copy.place] = member.map_or(HintOf::Anybody, HintOf::Member);
            if let Ok(member) = member {
                self.members[member].needs_hint = true;
            }
        }
    }

    /// The ready endpoints, sorted by address.
    pub fn members(&self) -> &[Member<'a>] {
        &self.members
    }

    /// Whether an address stands more than once.
    pub fn has_twins(&self) -> bool {
        self.has_twins
    }

    /// The copies that kube-proxy may have there, the best first.
    fn copies(&self, backend: Backend<'_>) -> impl Iterator<Item = &AddressCopy<'a>> + Clone {
        let copies = self.copies[self.members[backend.member].copies.clone()].iter();
        copies.filter(move |copy| backend.may_be_in(copy.slice))
    }

    /// The ready copies of which kube-proxy uses one: those that do not terminate, or where all do, all. Each comes with
    /// whether it is in the request's slice.
    pub fn usable_copies(
        &self,
        backend: Backend<'_>,
    ) -> impl Iterator<Item = (bool, &'a EndpointRecord)> {
        let ready = self.copies(backend).filter(|copy| copy.record.ready);
        let some_run = ready.clone().any(|copy| !copy.record.terminating);
        ready
            .filter(move |copy| !some_run || !copy.record.terminating)
            .map(|copy| (copy.in_request, copy.record))
    }

    /// Whether the backend has an unready, non-terminating duplicate. If kube-proxy picks it, the endpoint gets no
    /// traffic.
    pub fn may_be_absent(&self, backend: Backend<'_>) -> bool {
        let mut copies = self.copies(backend);
        copies.any(|copy| !copy.record.ready && !copy.record.terminating)
    }

    /// The copy that kube-proxy uses behind a port, the first of several; where it has none there, the one that counts.
    pub fn used_copy(&self, backend: Backend<'_>) -> &AddressCopy<'a> {
        let member = &self.members[backend.member];
        let counts = |copy: &&AddressCopy<'_>| std::ptr::eq(copy.record, member.record);
        let used = self.copies(backend).find(|copy| copy.record.ready);
        let all = &self.copies[member.copies.clone()];
        used.or_else(|| all.iter().find(counts)).unwrap_or(&all[0])
    }

    /// The port set ID of the member's best entry; the lowest ID wins a tie. `ports` holds the ID of each slice.
    ///
    /// The result does not depend on which slice is in the request.
    pub fn part_of(&self, member: usize, ports: &[usize]) -> usize {
        let copies = self.copies[self.members[member].copies.clone()].iter();
        let by_rank = copies.map(|copy| (copy.rank_for_anyone(), ports[copy.slice]));
        by_rank.min().map_or(0, |(_, part)| part)
    }

    /// The backends of a port group: one for each member and port number. A ready entry in the request's slice always
    /// counts.
    pub fn behind<'g>(&self, group: &'g PortGroup<'_>) -> Vec<Backend<'g>> {
        let mut backends = Vec::with_capacity(self.members.len());
        let mut numbers = Vec::new();
        for (member, copies) in self.members.iter().map(|m| m.copies.clone()).enumerate() {
            find_numbers(&self.copies[copies], group, &mut numbers);
            let counting = numbers.iter().filter(|(_, counts)| *counts);
            backends.extend(counting.map(|&(number, _)| Backend {
                member,
                port: Some((group, number)),
            }));
        }
        backends
    }

    /// Links slices that have non-terminating duplicates with the same port and port number.
    pub fn links(&self, slices: usize, groups: &[PortGroup<'_>]) -> Links {
        let mut links = Links::none(slices);
        let copies = self.members.iter().map(|m| &self.copies[m.copies.clone()]);
        for copies in copies.filter(|copies| copies.len() > 1) {
            for group in groups {
                let mut known: BTreeMap<usize, usize> = BTreeMap::new();
                for copy in copies.iter().filter(|copy| !copy.record.terminating) {
                    if let Some(number) = group.number_in(copy.slice) {
                        let first = known.entry(number).or_insert(copy.slice);
                        links.join(*first, copy.slice);
                    }
                }
            }
        }
        links
    }

    /// Maps hints from member order to the endpoint order of the request's slice.
    pub fn project(&self, hints: &[ZoneSet]) -> Vec<ZoneSet> {
        let first_zone = |zones: &ZoneSet| zones.zones().first().copied();
        let anybodys = hints.iter().find_map(first_zone).into();
        let hint = |of: &HintOf| match *of {
            HintOf::Nobody => ZoneSet::EMPTY,
            HintOf::Member(member) => hints[member],
            HintOf::Anybody => anybodys,
        };
        self.of_request.iter().map(hint).collect()
    }
}

/// Takes away the copies that kube-proxy does not see behind another one in the same slice.
fn take_hidden<'a>(copies: &mut Vec<AddressCopy<'a>>) -> Vec<AddressCopy<'a>> {
    if copies.windows(2).all(|pair| pair[0].key() != pair[1].key()) {
        return Vec::new();
    }
    let mut seen = BTreeMap::new();
    for copy in copies.iter() {
        let rank = seen
            .entry((copy.record.address, copy.slice))
            .or_insert(copy.rank_in_slice());
        *rank = copy.rank_in_slice().min(*rank);
    }
    let is_hidden = |copy: &mut AddressCopy<'_>| {
        seen[&(copy.record.address, copy.slice)] != copy.rank_in_slice()
    };
    copies.extract_if(.., is_hidden).collect()
}

/// Collects the port number IDs of one address, and whether the address is ready on each. `entries` is sorted best
/// first.
fn find_numbers(
    copies: &[AddressCopy<'_>],
    group: &PortGroup<'_>,
    numbers: &mut Vec<(usize, bool)>,
) {
    numbers.clear();
    for copy in copies {
        let Some(number) = group.number_in(copy.slice) else {
            continue;
        };
        match numbers.iter_mut().find(|(known, _)| *known == number) {
            Some((_, counts)) => *counts |= copy.in_request && copy.record.ready,
            None => numbers.push((number, copy.record.ready)),
        }
    }
}

/// The best ready copy of an address that no better one hides behind one of its ports.
fn used_behind_some_port<'c, 'a>(
    copies: &'c [AddressCopy<'a>],
    uneven_ports: &[PortGroup<'_>],
) -> Option<&'c AddressCopy<'a>> {
    let used_behind = |group: &PortGroup<'_>| {
        let mut known = Vec::new();
        copies.iter().position(|copy| {
            let number = group.number_in(copy.slice);
            let number = number.filter(|number| !known.contains(number));
            known.extend(number);
            number.is_some() && copy.record.ready
        })
    };
    let used = uneven_ports.iter().filter_map(used_behind);
    used.min().map(|best| &copies[best])
}
