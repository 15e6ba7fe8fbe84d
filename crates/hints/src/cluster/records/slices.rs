//! The slices of one Service, sorted by name.

use std::sync::Arc;

use super::slice::SliceRecord;

/// An immutable list of slices, sorted by name.
///
/// Each change creates a new list. To keep that cheap, a list of more than 128 slices is split into chunks, and a
/// change copies only one chunk.
#[derive(Debug, Clone)]
pub struct Slices(Chunks);

#[derive(Debug, Clone)]
enum Chunks {
    One(Box<[Arc<SliceRecord>]>),
    /// No chunk is empty.
    Many(Box<[Arc<[Arc<SliceRecord>]>]>),
}

const MAX_CHUNK_LEN: usize = 128;

impl Default for Slices {
    fn default() -> Self {
        Self(Chunks::One(Box::default()))
    }
}

impl From<Vec<Arc<SliceRecord>>> for Slices {
    fn from(mut slices: Vec<Arc<SliceRecord>>) -> Self {
        slices.sort_by(|a, b| a.name.cmp(&b.name));
        if slices.len() <= MAX_CHUNK_LEN {
            return Self(Chunks::One(slices.into()));
        }
        // Chunks start half full, so that inserts do not split them at once.
        let chunks = slices.chunks(MAX_CHUNK_LEN / 2).map(Arc::from);
        Self(Chunks::Many(chunks.collect()))
    }
}

impl Slices {
    /// Iterates in name order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<SliceRecord>> {
        // Both variants must give the same type of iterator, so one of its two parts is always empty.
        let (one, many) = match &self.0 {
            Chunks::One(slices) => (&**slices, &[][..]),
            Chunks::Many(chunks) => (&[][..], &**chunks),
        };
        one.iter().chain(many.iter().flat_map(|chunk| chunk.iter()))
    }

    /// The slice with this name.
    pub fn get(&self, name: &str) -> Option<&SliceRecord> {
        let (_, chunk) = self.chunk_for(name);
        Some(&chunk[index_in(chunk, name).ok()?])
    }

    /// The number of slices.
    pub fn len(&self) -> usize {
        match &self.0 {
            Chunks::One(slices) => slices.len(),
            Chunks::Many(chunks) => chunks.iter().map(|chunk| chunk.len()).sum(),
        }
    }

    /// Whether there are no slices.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns a copy with `record` inserted or updated, or `None` if the list already has an equal record.
    pub fn with(&self, record: impl Into<Arc<SliceRecord>>) -> Option<Self> {
        let record = record.into();
        let (number, chunk) = self.chunk_for(&record.name);
        let index = index_in(chunk, &record.name);
        if index.is_ok_and(|index| chunk[index] == record) {
            return None;
        }
        let mut slices = Vec::with_capacity(chunk.len() + 1);
        slices.extend_from_slice(chunk);
        match index {
            Ok(index) => slices[index] = record,
            Err(index) => slices.insert(index, record),
        }
        Some(self.with_chunk(number, slices))
    }

    /// Returns a copy without the named slice, or `None` if there is no such slice.
    pub fn without(&self, name: &str) -> Option<Self> {
        let (number, chunk) = self.chunk_for(name);
        let index = index_in(chunk, name).ok()?;
        let slices = [&chunk[..index], &chunk[index + 1..]].concat();
        Some(self.with_chunk(number, slices))
    }

    /// Finds the chunk that `name` sorts into. Returns its index and its slices.
    fn chunk_for(&self, name: &str) -> (usize, &[Arc<SliceRecord>]) {
        match &self.0 {
            Chunks::One(slices) => (0, slices),
            Chunks::Many(chunks) => {
                // It is the last chunk that starts at or before `name`. A name before all chunks goes into the first.
                let after = chunks.partition_point(|chunk| *chunk[0].name <= *name);
                let number = after.saturating_sub(1);
                (number, &chunks[number])
            }
        }
    }

    /// Returns a copy in which `slices` replace the chunk `number`.
    fn with_chunk(&self, number: usize, slices: Vec<Arc<SliceRecord>>) -> Self {
        let Chunks::Many(chunks) = &self.0 else {
            return slices.into();
        };
        // A chunk that has grown too long is split in half. An empty one disappears.
        let chunk_len = if slices.len() > MAX_CHUNK_LEN {
            slices.len().div_ceil(2)
        } else {
            MAX_CHUNK_LEN
        };
        let mut next = Vec::with_capacity(chunks.len() + 1);
        next.extend_from_slice(&chunks[..number]);
        next.extend(slices.chunks(chunk_len).map(Arc::from));
        next.extend_from_slice(&chunks[number + 1..]);
        match next.as_slice() {
            [] => Self::default(),
            [only] => Self(Chunks::One(only.to_vec().into())),
            _ => Self(Chunks::Many(next.into())),
        }
    }
}

fn index_in(chunk: &[Arc<SliceRecord>], name: &str) -> Result<usize, usize> {
    chunk.binary_search_by(|slice| (*slice.name).cmp(name))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::cluster::records::slice::AddressType;

    fn record(number: usize, address_type: AddressType) -> SliceRecord {
        SliceRecord {
            name: format!("web-{number:05}").into(),
            ..SliceRecord::empty(address_type)
        }
    }

    /// The numbers from 0 to 999, shuffled.
    fn scattered() -> impl Iterator<Item = usize> {
        (0..1000).map(|i| i * 617 % 1000)
    }

    fn state(slices: &Slices) -> Vec<(&str, AddressType)> {
        slices.iter().map(|s| (&*s.name, s.address_type)).collect()
    }

    #[test]
    fn slices_stay_sorted_through_inserts_updates_and_removals() {
        let mut slices = Slices::default();
        let mut expected = BTreeMap::new();
        let check = |slices: &Slices, expected: &BTreeMap<Box<str>, AddressType>| {
            let expected: Vec<_> = expected
                .iter()
                .map(|(name, kind)| (&**name, *kind))
                .collect();
            assert_eq!(state(slices), expected);
            assert_eq!(slices.len(), expected.len());
        };
        for kind in [AddressType::Ipv4, AddressType::Ipv6] {
            for number in scattered() {
                let record = record(number, kind);
                expected.insert(record.name.clone(), kind);
                slices = slices.with(record).expect("it is new or changed");
            }
            check(&slices, &expected);
        }
        for (gone, number) in scattered().enumerate() {
            let name = record(number, AddressType::Ipv4).name;
            expected.remove(&name);
            slices = slices.without(&name).expect("it is there");
            if gone % 100 == 0 {
                check(&slices, &expected);
            }
        }
        assert!(slices.is_empty());
    }

    #[test]
    fn redundant_inserts_and_removals_change_nothing() {
        for count in [1, 1000] {
            let all = (0..count).map(|i| Arc::new(record(i, AddressType::Ipv4)));
            let slices = Slices::from(all.rev().collect::<Vec<_>>());
            assert!(slices.with(record(0, AddressType::Ipv4)).is_none());
            assert!(slices.without("other").is_none());
            assert!(state(&slices).is_sorted());
        }
    }

    #[test]
    fn a_change_among_many_shares_all_chunks_but_one() {
        let all = (0..20_000).map(|i| Arc::new(record(i, AddressType::Ipv4)));
        let slices = Slices::from(all.collect::<Vec<_>>());
        let changed = slices.with(record(7, AddressType::Ipv6)).unwrap();
        let (Chunks::Many(before), Chunks::Many(after)) = (&slices.0, &changed.0) else {
            panic!("expected several chunks");
        };
        let shared = before.iter().zip(after).filter(|(a, b)| Arc::ptr_eq(a, b));
        assert_eq!(shared.count(), before.len() - 1);
    }
}
