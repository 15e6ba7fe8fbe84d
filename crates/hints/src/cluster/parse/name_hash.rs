//! Fixed-size hashes of names.

use std::fmt;
use std::hash::{BuildHasher, Hasher as _, RandomState};
use std::num::NonZeroU64;
use std::sync::OnceLock;

/// A 64-bit hash of a name, with a random key per process.
///
/// Slice records store zone, node and pod names as hashes, which is enough to compare them. To write a hint, zonewise
/// looks up the zone name in the cluster's `Capacity`. SipHash with a secret key prevents deliberate collisions. The
/// chance of an accidental collision is about three in 10^10 for 100,000 names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NameHash(NonZeroU64);

impl NameHash {
    /// Hashes `name`.
    pub fn of(name: &str) -> Self {
        static STATE: OnceLock<RandomState> = OnceLock::new();
        let mut hasher = STATE.get_or_init(RandomState::new).build_hasher();
        // Hashing a `str` would add a terminator in a second write, which a single name does not need.
        hasher.write(name.as_bytes());
        Self(NonZeroU64::new(hasher.finish()).unwrap_or(NonZeroU64::MIN))
    }

    /// Hashes `name` unless it is absent or empty.
    pub fn of_present(name: Option<&str>) -> Option<Self> {
        name.filter(|name| !name.is_empty()).map(Self::of)
    }

    /// The hash as an integer, never zero.
    pub fn number(self) -> u64 {
        self.0.get()
    }
}

impl fmt::Debug for NameHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NameHash({:x})", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_names_have_equal_hashes() {
        assert_eq!(NameHash::of("zone-a"), NameHash::of("zone-a"));
        assert_ne!(NameHash::of("zone-a"), NameHash::of("zone-b"));
        assert_eq!(NameHash::of_present(Some("")), None);
    }
}
