//! Groups the ports of a Service's slices. kube-proxy merges endpoints separately for each port.
//!
//! Ports are *even* if they all have the same endpoints. Slices without ports are ignored.

use std::collections::BTreeMap;

use crate::cluster::records::slice::{PortKey, SliceRecord};
use crate::planner::reason::Reason;

/// The limit on the total number of ports in a Service's slices. Above it, a Service with uneven ports gets no plan.
const MAX_PORTS: usize = 100_000;

/// The limit on port groups, and on distinct numbers of one port. Each group or number costs a pass over all endpoints.
const MAX_PORT_GROUPS: usize = 256;

/// Ports with the same endpoints, and the slices that have them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PortGroup<'a> {
    /// Sorted; never empty.
    pub ports: Vec<&'a PortKey>,
    /// The indexes of the slices with these ports, ascending.
    pub slices: Vec<usize>,
    /// One ID per entry of `slices`. Equal port numbers get equal IDs: 80, 8080, 80 become 0, 1, 0.
    numbers: Vec<usize>,
}

impl<'a> PortGroup<'a> {
    /// The name of the first port; `""` if it is unnamed.
    pub fn name(&self) -> &'a str {
        &self.ports[0].name
    }

    /// The ID of the port number in `slice`. kube-proxy merges duplicates only if their port numbers match.
    pub fn number_in(&self, slice: usize) -> Option<usize> {
        let at = self.slices.binary_search(&slice).ok()?;
        Some(self.numbers[at])
    }

    fn has_too_many_numbers(&self) -> bool {
        self.numbers.iter().any(|&number| number >= MAX_PORT_GROUPS)
    }
}

/// Whether every port has the same endpoints. All slices must have the same ports. Between two slices, the port numbers
/// must be all equal or all different: (80, 90) and (81, 91) are even, but (80, 90) and (80, 91) are not.
pub fn are_even(slices: &[&SliceRecord]) -> bool {
    if are_identical(slices) {
        return true;
    }
    let Some(first) = usable(slices).next() else {
        return true;
    };
    if usable(slices).any(|slice| slice.ports != first.ports) {
        return false;
    }

    // If two different lists of numbers agree on one port, that port has fewer distinct numbers than there are lists.
    let mut distinct: Vec<&[i64]> = usable(slices).map(|slice| &*slice.port_numbers).collect();
    distinct.sort_unstable();
    distinct.dedup();
    (0..first.ports.len()).all(|port| {
        let mut numbers: Vec<i64> = distinct.iter().map(|numbers| numbers[port]).collect();
        numbers.sort_unstable();
        numbers.dedup();
        numbers.len() == distinct.len()
    })
}

/// The common case: all slices have the same ports and port numbers.
fn are_identical(slices: &[&SliceRecord]) -> bool {
    let mut usable = usable(slices);
    let first = usable.next();
    first.is_none_or(|first| usable.all(|slice| are_same(slice, first)))
}

/// Whether two slices have the same ports and port numbers.
pub fn are_same(one: &SliceRecord, other: &SliceRecord) -> bool {
    one.ports == other.ports && one.port_numbers == other.port_numbers
}

fn usable<'s>(slices: &'s [&SliceRecord]) -> impl Iterator<Item = &'s SliceRecord> {
    let slices = slices.iter().copied();
    slices.filter(|slice| !slice.ports.is_empty())
}

/// Groups ports by the slices that have them. Returns no groups if ports are even.
///
/// # Errors
/// [`Reason::TooManyPorts`].
pub fn uneven<'a>(slices: &[&'a SliceRecord]) -> Result<Vec<PortGroup<'a>>, Reason> {
    if are_even(slices) {
        return Ok(Vec::new());
    }
    if total(slices) > MAX_PORTS {
        return Err(Reason::TooManyPorts);
    }
    let groups = groups(slices);
    if groups.len() > MAX_PORT_GROUPS || groups.iter().any(PortGroup::has_too_many_numbers) {
        return Err(Reason::TooManyPorts);
    }
    Ok(groups)
}

fn total(slices: &[&SliceRecord]) -> usize {
    slices.iter().map(|slice| slice.ports.len()).sum()
}

/// Groups the ports that have the same endpoints. The groups are sorted by their first port.
fn groups<'a>(slices: &[&'a SliceRecord]) -> Vec<PortGroup<'a>> {
    let mut by_port: BTreeMap<&PortKey, Vec<(usize, i64)>> = BTreeMap::new();
    for (index, slice) in slices.iter().enumerate() {
        for (port, number) in slice.ports.iter().zip(&*slice.port_numbers) {
            by_port.entry(port).or_default().push((index, *number));
        }
    }

    // Two ports have the same endpoints if the same slices have them, and their numbers are equal in the same slices.
    let mut by_slices: BTreeMap<(Vec<usize>, Vec<usize>), Vec<&PortKey>> = BTreeMap::new();
    for (port, numbers) in by_port {
        let mut known: BTreeMap<i64, usize> = BTreeMap::new();
        let numbered = numbers.into_iter().map(|(index, number)| {
            let next = known.len();
            (index, *known.entry(number).or_insert(next))
        });
        by_slices.entry(numbered.unzip()).or_default().push(port);
    }

    let group = |((slices, numbers), ports)| PortGroup {
        ports,
        slices,
        numbers,
    };
    let mut groups: Vec<PortGroup<'_>> = by_slices.into_iter().map(group).collect();
    groups.sort_by_key(|group| group.ports[0]);
    groups
}

/// Gives each slice an ID for its set of ports. The IDs do not depend on the order of the slices.
pub fn port_set_ids(slices: &[&SliceRecord]) -> Vec<usize> {
    let mut distinct: Vec<&[PortKey]> = slices.iter().map(|slice| &*slice.ports).collect();
    distinct.sort_unstable();
    distinct.dedup();
    let number = |slice: &&SliceRecord| distinct.partition_point(|ports| *ports < &*slice.ports);
    slices.iter().map(number).collect()
}

/// Gives each slice a variant ID. Endpoints with the same address merge only within a variant.
///
/// Two slices with `http: 80` get the same ID, because kube-proxy merges their duplicates. A slice with `http: 8080`
/// normally gets another ID. If A shares a port and number with B, and B with C, all three get one ID.
///
/// The result is empty if all slices have the same ports and numbers.
pub fn variants<'a>(slices: &[&'a SliceRecord]) -> Vec<usize> {
    if total(slices) > MAX_PORTS || are_identical(slices) {
        return Vec::new();
    }

    let numbered = |(index, slice): (usize, &&'a SliceRecord)| {
        let ports = slice.ports.iter().zip(&*slice.port_numbers);
        ports.map(move |(port, number)| (port, number, index))
    };
    let mut ports: Vec<(&PortKey, &i64, usize)> =
        slices.iter().enumerate().flat_map(numbered).collect();
    ports.sort_unstable();
    let mut links = Links::new(&ports, slices.len());

    // Order linked slices by their ports, so that the result does not depend on slice order.
    let mut order = Vec::new();
    let mut linked: BTreeMap<usize, Vec<&PortKey>> = BTreeMap::new();
    for (port, _, index) in ports {
        let root = links.root(index);
        let ports = linked.entry(root).or_insert_with(|| {
            order.push(root);
            Vec::new()
        });
        ports.push(port);
    }

    // Sets of linked slices that have a port in common differ in its number, so they need different IDs. `next` has the
    // lowest ID that is still free for each port.
    let mut variants = vec![0; slices.len()];
    let mut next: BTreeMap<&PortKey, usize> = BTreeMap::new();
    for root in order {
        let taken = linked[&root].iter().filter_map(|port| next.get(port));
        let variant = taken.max().copied().unwrap_or_default();
        next.extend(linked[&root].iter().map(|port| (*port, variant + 1)));
        variants[root] = variant;
    }
    (0..slices.len())
        .map(|index| variants[links.root(index)])
        .collect()
}

/// A union-find structure over slice indexes.
pub(in crate::decide) struct Links(Vec<usize>);

impl Links {
    /// Starts with no links.
    pub fn none(slices: usize) -> Self {
        Self((0..slices).collect())
    }

    /// Links slices that share a port and its number. `ports` must be sorted.
    fn new(ports: &[(&PortKey, &i64, usize)], slices: usize) -> Self {
        let mut links = Self::none(slices);
        for same in ports.chunk_by(|a, b| (a.0, a.1) == (b.0, b.1)) {
            for port in same {
                links.join(same[0].2, port.2);
            }
        }
        links
    }

    /// The representative of the slice's set.
    pub fn root(&mut self, mut slice: usize) -> usize {
        while self.0[slice] != slice {
            // Pointing at the grandparent halves the path for later calls.
            self.0[slice] = self.0[self.0[slice]];
            slice = self.0[slice];
        }
        slice
    }

    /// Links two slices.
    pub fn join(&mut self, one: usize, other: usize) {
        let one = self.root(one);
        let other = self.root(other);
        self.0[one.max(other)] = one.min(other);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::parse::wire::EndpointSlice;

    fn slice(ports: &[(&str, i64)]) -> SliceRecord {
        let port = |(name, number): &(&str, i64)| serde_json::json!({"name": name, "port": number});
        let ports: Vec<_> = ports.iter().map(port).collect();
        let json = serde_json::json!({"ports": ports});
        SliceRecord::read(&serde_json::from_value::<EndpointSlice<Box<str>>>(json).unwrap())
    }

    fn query_slices<T>(slices: &[&[(&str, i64)]], query: impl Fn(&[&SliceRecord]) -> T) -> T {
        let records: Vec<SliceRecord> = slices.iter().map(|ports| slice(ports)).collect();
        query(&records.iter().collect::<Vec<_>>())
    }

    #[test]
    fn ports_are_even_if_all_have_the_same_endpoints() {
        let even = |slices: &[&[(&str, i64)]]| query_slices(slices, are_even);
        assert!(even(&[]));
        assert!(even(&[&[("http", 80)], &[("http", 80)], &[]]));
        assert!(even(&[&[("http", 80)], &[("http", 8080)]]));
        assert!(even(&[
            &[("http", 80), ("grpc", 90)],
            &[("http", 81), ("grpc", 91)]
        ]));
        assert!(!even(&[&[("http", 80)], &[("http", 80), ("grpc", 90)]]));
        assert!(!even(&[
            &[("http", 80), ("grpc", 90)],
            &[("http", 80), ("grpc", 91)]
        ]));
    }

    #[test]
    fn different_port_numbers_give_different_variants_unless_linked() {
        let variants = |slices: &[&[(&str, i64)]]| query_slices(slices, variants);
        let http: &[_] = &[("http", 80)];
        let other_http: &[_] = &[("http", 8080)];
        assert_eq!(variants(&[other_http, http, other_http]), [1, 0, 1]);
        assert_eq!(variants(&[http, &[("grpc", 90)], other_http]), [0, 0, 1]);
        let both: &[_] = &[("grpc", 90), ("http", 80)];
        let other_both: &[_] = &[("grpc", 90), ("http", 8080)];
        assert_eq!(variants(&[both, other_both]), [0, 0]);
        assert_eq!(variants(&[http, both, other_both, other_http]), [0; 4]);
        assert_eq!(variants(&[other_both, http, &[("grpc", 90)]]), [0, 1, 0]);
    }

    #[test]
    fn ports_with_the_same_endpoints_form_one_group() {
        let slices: [&[_]; 2] = [
            &[("a", 1), ("b", 2), ("c", 3), ("d", 4)],
            &[("a", 1), ("b", 2), ("c", 4), ("d", 5)],
        ];
        let groups = query_slices(&slices, |slices| {
            let groups = uneven(slices).unwrap();
            let shown = |group: &PortGroup<'_>| {
                let ports = group.ports.iter().map(|port| port.name.clone());
                (ports.collect::<Vec<_>>().concat(), group.numbers.clone())
            };
            groups.iter().map(shown).collect::<Vec<_>>()
        });
        assert_eq!(
            groups,
            [("ab".into(), vec![0, 0]), ("cd".into(), vec![0, 1])]
        );
    }
}
