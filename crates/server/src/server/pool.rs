//! Shares a limited resource, such as connections or memory, between clients.
//!
//! A full pool evicts instead of rejecting the newcomer. Otherwise a client could fill the pool, stall, and shut the API
//! server out. A quota per address would not prevent that: behind SNAT, both have the same address.
//!
//! The pool evicts the connection that has waited longest. If one address holds more than half of the pool, its
//! connections go first. The same applies to unfinished TLS handshakes. Authenticated clients go last.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use tokio::sync::SetOnce;

/// Returns a number above all earlier ones.
fn next_sequence() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// A connection that pools can evict.
#[derive(Debug)]
pub(super) struct Peer {
    address: IpAddr,
    /// The sequence number of the latest progress.
    progressed: AtomicU64,
    /// Unset until a TLS handshake ends.
    authenticated: OnceLock<bool>,
    evicted: SetOnce<&'static str>,
}

impl Peer {
    pub(super) fn new(address: IpAddr) -> Self {
        Self {
            address,
            progressed: AtomicU64::new(next_sequence()),
            authenticated: OnceLock::new(),
            evicted: SetOnce::new(),
        }
    }

    pub(super) fn record_handshake(&self, is_authenticated: bool) {
        let _ = self.authenticated.set(is_authenticated);
    }

    /// Records that a request began or ended. Single bytes don't count, because a client can trickle them.
    pub(super) fn record_progress(&self) {
        self.progressed.store(next_sequence(), Ordering::Relaxed);
    }

    /// Completes with the `limit` metric label of the evicting pool. The caller must then drop the connection.
    pub(super) async fn evicted(&self) -> &'static str {
        self.evicted.wait().await
    }
}

impl Default for Peer {
    fn default() -> Self {
        Self::new(Ipv4Addr::UNSPECIFIED.into())
    }
}

/// The pool is full, and the requester itself is the next to evict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PoolFull;

#[derive(Debug)]
pub(super) struct Pool {
    /// The value of the `limit` label in metrics.
    limit: &'static str,
    capacity: usize,
    holders: Mutex<Holders>,
}

impl Pool {
    pub(super) fn new(limit: &'static str, capacity: usize) -> Arc<Self> {
        Arc::new(Self {
            limit,
            capacity,
            holders: Mutex::default(),
        })
    }

    /// Returns an empty claim.
    pub(super) fn claim(self: &Arc<Self>, peer: &Arc<Peer>) -> PoolClaim {
        PoolClaim {
            pool: self.clone(),
            peer: peer.clone(),
            id: next_sequence(),
        }
    }

    fn holders(&self) -> MutexGuard<'_, Holders> {
        self.holders.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Debug, Default)]
struct Holders {
    /// The owner and amount of each claim, by ID.
    claims: BTreeMap<u64, (Arc<Peer>, usize)>,
    used: usize,
}

impl Holders {
    fn remove(&mut self, id: u64) -> Option<Arc<Peer>> {
        let (peer, amount) = self.claims.remove(&id)?;
        self.used -= amount;
        Some(peer)
    }

    /// The IDs of all claims, starting with the first to evict.
    fn eviction_order(&self, capacity: usize) -> impl Iterator<Item = u64> + use<> {
        let mut by_address = BTreeMap::<IpAddr, usize>::new();
        let mut in_handshake = 0;
        for (peer, amount) in self.claims.values() {
            *by_address.entry(peer.address).or_default() += amount;
            if peer.authenticated.get().is_none() {
                in_handshake += amount;
            }
        }

        let ranked = self.claims.iter().map(|(id, (peer, _))| {
            let rank = EvictionRank {
                is_evicted: peer.evicted.initialized(),
                is_anonymous: peer.authenticated.get() != Some(&true),
                address_has_most: by_address[&peer.address] > capacity / 2,
                handshakes_have_most: peer.authenticated.get().is_none()
                    && in_handshake > capacity / 2,
                waited: Reverse(peer.progressed.load(Ordering::Relaxed)),
            };
            (rank, *id)
        });
        let mut ranked: BinaryHeap<_> = ranked.collect();
        std::iter::from_fn(move || Some(ranked.pop()?.1))
    }
}

/// The claim with the highest rank is evicted first. Earlier fields outweigh later ones.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "they are independent sort keys"
)]
struct EvictionRank {
    /// Another pool has evicted the connection, so it is closing anyway.
    is_evicted: bool,
    is_anonymous: bool,
    /// Its address holds more than half of the pool.
    address_has_most: bool,
    /// It has not finished a TLS handshake, and such connections hold more than half of the pool.
    handshakes_have_most: bool,
    /// Higher for a connection whose last progress is older.
    waited: Reverse<u64>,
}

/// One connection's part of a pool, released on drop.
#[derive(Debug)]
pub(super) struct PoolClaim {
    pool: Arc<Pool>,
    peer: Arc<Peer>,
    id: u64,
}

impl PoolClaim {
    /// Grows or shrinks the claim, and evicts other connections if necessary. It does not wait for them to close.
    pub(super) fn resize(&mut self, amount: usize) -> Result<(), PoolFull> {
        let capacity = self.pool.capacity;
        let mut holders = self.pool.holders();
        holders.remove(self.id);
        // A claim that can never fit, or whose connection is closing, must not evict others.
        if amount > capacity || self.peer.evicted.initialized() {
            return Err(PoolFull);
        }

        holders.claims.insert(self.id, (self.peer.clone(), amount));
        holders.used += amount;
        if holders.used <= capacity {
            return Ok(());
        }
        // The new claim is ranked with the others. If its turn comes, it is refused.
        let mut order = holders.eviction_order(capacity);
        while holders.used > capacity {
            let id = order.next().unwrap_or(self.id);
            match holders.remove(id) {
                Some(other) if id != self.id => {
                    // This fails only if another pool has evicted the connection already.
                    let _ = other.evicted.set(self.pool.limit);
                }
                _ => return Err(PoolFull),
            }
        }
        Ok(())
    }
}

impl Drop for PoolClaim {
    fn drop(&mut self) {
        self.pool.holders().remove(self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn take(pool: &Arc<Pool>, host: u8, amount: usize) -> PoolClaim {
        let mut claim = pool.claim(&Arc::new(Peer::new([10, 0, 0, host].into())));
        assert_eq!(claim.resize(amount), Ok(()));
        claim
    }

    fn evicted<const N: usize>(claims: &[PoolClaim; N]) -> [bool; N] {
        claims.each_ref().map(|it| it.peer.evicted.initialized())
    }

    #[test]
    fn claims_grow_and_shrink() {
        let pool = Pool::new("test", 100);
        let mut claims = [take(&pool, 1, 1), take(&pool, 1, 60)];
        assert_eq!(claims[0].resize(41), Err(PoolFull));
        assert_eq!(claims[0].resize(40), Ok(()));
        assert_eq!(claims[1].resize(11), Ok(()));
        assert_eq!(claims[0].resize(90), Err(PoolFull));
        assert_eq!(claims[0].resize(89), Ok(()));
        assert_eq!(claims[1].resize(101), Err(PoolFull));
        assert_eq!(evicted(&claims), [false, false]);
        drop(claims);
        assert_eq!(pool.holders().used, 0);
    }

    #[test]
    fn a_newcomer_evicts_those_that_waited_longest() {
        let pool = Pool::new("test", 4);
        let mut claims = [1, 2, 3, 3].map(|host| take(&pool, host, 1));
        claims[0].peer.record_progress();
        let _new = take(&pool, 4, 2);
        assert_eq!(evicted(&claims), [false, true, true, false]);
        claims[1].peer.record_progress();
        assert_eq!(claims[1].resize(1), Err(PoolFull));
    }

    #[test]
    fn an_address_with_more_than_half_evicts_only_itself() {
        let pool = Pool::new("test", 4);
        let claims = [1, 1, 2, 2, 2, 2].map(|host| take(&pool, host, 1));
        assert_eq!(evicted(&claims), [false, false, true, true, false, false]);
    }

    #[test]
    fn an_anonymous_client_cannot_evict_an_authenticated_one() {
        let pool = Pool::new("test", 2);
        let claims = [true, false, false, false].map(|is_authenticated| {
            let claim = take(&pool, 1, 1);
            claim.peer.record_handshake(is_authenticated);
            claim
        });
        assert_eq!(evicted(&claims), [false, true, true, false]);
    }
}
