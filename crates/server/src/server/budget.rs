//! The memory budget for request and response bodies in flight.
//!
//! A request reserves memory just before it allocates, never based on Content-Length alone. It never waits for memory:
//! a full [`Pool`] evicts. A quarter of the budget is reserved for small bodies.

use std::sync::Arc;

use super::pool::{Peer, Pool, PoolClaim, PoolFull};

/// A body above this size is large. A review with the old and new slice of 100 endpoints is far smaller.
pub(super) const LARGE: usize = 256 * 1024;

/// The value of the `limit` label in metrics.
pub(super) const LIMIT: &str = "in-flight-bytes";

/// The budget that all requests share.
///
/// Working memory is extra: up to about 20 MiB plus 2.5 times the body size, while a request is processed. At most one
/// small request per CPU and one large request per two CPUs are processed at once.
#[derive(Debug, Clone)]
pub(super) struct MemoryBudget {
    all: Arc<Pool>,
    large: Arc<Pool>,
}

impl MemoryBudget {
    /// `bytes` is the total budget, and `largest` the maximum size of one body.
    pub(super) fn new(bytes: usize, largest: usize) -> Self {
        Self {
            all: Pool::new(LIMIT, bytes),
            large: Pool::new(LIMIT, (bytes - bytes / 4).max(largest)),
        }
    }

    /// Returns an empty reservation for a body of `length` bytes and its response.
    pub(super) fn reserve(&self, peer: &Arc<Peer>, length: usize) -> Reservation {
        let large = if length > LARGE {
            Some(self.large.claim(peer))
        } else {
            None
        };
        Reservation {
            all: self.all.claim(peer),
            large,
        }
    }
}

/// One request's part of the budget, released on drop.
#[derive(Debug)]
pub(super) struct Reservation {
    all: PoolClaim,
    large: Option<PoolClaim>,
}

impl Reservation {
    /// Grows or shrinks the reservation to `bytes`. After an error, the caller must reject the request.
    pub(super) fn resize(&mut self, bytes: usize) -> Result<(), PoolFull> {
        if let Some(large) = &mut self.large {
            large.resize(bytes)?;
        }
        self.all.resize(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_bodies_leave_a_quarter_to_small_ones() {
        let budget = MemoryBudget::new(4 * LARGE, LARGE + 1);
        let [mut small, mut large, mut next] =
            [LARGE, LARGE + 1, LARGE + 1].map(|length| budget.reserve(&Arc::default(), length));
        assert_eq!(large.resize(3 * LARGE + 1), Err(PoolFull));
        assert_eq!(large.resize(3 * LARGE), Ok(()));
        assert_eq!(small.resize(LARGE), Ok(()));
        assert_eq!(next.resize(3 * LARGE), Ok(()));
        assert_eq!((small.resize(1), large.resize(1)), (Ok(()), Err(PoolFull)));
    }

    #[test]
    fn the_largest_body_may_use_the_entire_budget() {
        let mut large = MemoryBudget::new(2 * LARGE, 2 * LARGE).reserve(&Arc::default(), 2 * LARGE);
        assert_eq!(large.resize(2 * LARGE), Ok(()));
    }
}
