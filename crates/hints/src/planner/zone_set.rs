//! The zones that one endpoint is hinted for.

/// A sorted set of zone indices, limited to the size that the API allows for one endpoint.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ZoneSet {
    len: u8,
    zones: [u16; Self::MAX],
}

impl ZoneSet {
    /// How many zones a hint may name (`maxZoneHints` of k8s.io/kubernetes/pkg/apis/discovery/validation).
    pub const MAX: usize = 8;

    /// The empty set, which means no hint.
    pub const EMPTY: Self = Self {
        len: 0,
        zones: [0; Self::MAX],
    };

    /// One zone.
    pub const fn one(zone: u16) -> Self {
        let mut zones = [0; Self::MAX];
        zones[0] = zone;
        Self { len: 1, zones }
    }

    /// Adds a zone. Returns false if the zone is new and the set is full.
    pub fn insert(&mut self, zone: u16) -> bool {
        let Err(index) = self.zones().binary_search(&zone) else {
            return true;
        };
        let len = usize::from(self.len);
        if len == Self::MAX {
            return false;
        }
        self.zones.copy_within(index..len, index + 1);
        self.zones[index] = zone;
        self.len += 1;
        true
    }

    /// The zones in ascending order.
    pub fn zones(&self) -> &[u16] {
        &self.zones[..usize::from(self.len)]
    }

    /// Whether the set contains `zone`.
    pub fn contains(&self, zone: u16) -> bool {
        self.zones().contains(&zone)
    }

    /// Whether the set has no zone.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The zone, if the set has exactly one.
    pub fn only(&self) -> Option<u16> {
        match self.zones() {
            [zone] => Some(*zone),
            _ => None,
        }
    }
}

impl FromIterator<u16> for ZoneSet {
    /// Keeps the first [`ZoneSet::MAX`] distinct zones.
    fn from_iter<I: IntoIterator<Item = u16>>(zones: I) -> Self {
        let mut set = Self::EMPTY;
        for zone in zones {
            set.insert(zone);
        }
        set
    }
}

impl From<Option<u16>> for ZoneSet {
    fn from(zone: Option<u16>) -> Self {
        zone.map_or(Self::EMPTY, Self::one)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zones_are_sorted_and_distinct() {
        let mut set = ZoneSet::one(5);
        for zone in [9, 1, 5, 7] {
            assert!(set.insert(zone));
        }
        assert_eq!(set.zones(), [1, 5, 7, 9]);
        assert!(set.contains(7) && !set.contains(2));
    }

    #[test]
    fn a_ninth_zone_does_not_fit() {
        let mut set = ZoneSet::EMPTY;
        assert!((0..8).all(|zone| set.insert(zone)));
        assert!(!set.insert(8) && set.insert(3));
        assert_eq!(set.zones().len(), ZoneSet::MAX);
    }

    #[test]
    fn only_requires_exactly_one_zone() {
        let mut set = ZoneSet::one(3);
        assert_eq!(set.only(), Some(3));
        set.insert(4);
        assert_eq!((set.only(), ZoneSet::EMPTY.only()), (None, None));
    }
}
