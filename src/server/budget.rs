//! The memory budget for request and response bodies in flight.
//!
//! A request reserves memory just before it allocates, never based on Content-Length alone. If the budget is exhausted,
//! the request is rejected instead of waiting, so partly read bodies can't block each other. A quarter of the budget is
//! reserved for small bodies.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A body above this size is large. A review with the old and new slice of 100 endpoints is far smaller.
pub(super) const LARGE: usize = 256 * 1024;

/// Bytes per permit, because a semaphore can't count to 4 GiB.
const UNIT: usize = 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct OverBudget;

/// The budget that all requests share.
///
/// Working memory is extra: up to about 20 MiB plus 2.5 times the body size, while a request is processed. At most one
/// small request per CPU and one large request per two CPUs are processed at once.
#[derive(Debug, Clone)]
pub(super) struct MemoryBudget {
    all: Arc<Semaphore>,
    large: Arc<Semaphore>,
}

impl MemoryBudget {
    /// `bytes` is the total budget, and `largest` the maximum size of one body.
    #[must_use]
    pub(super) fn new(bytes: usize, largest: usize) -> Self {
        let all = units(bytes);
        let large = (all - all / 4).max(units(largest)).min(all);
        Self {
            all: Arc::new(Semaphore::new(all)),
            large: Arc::new(Semaphore::new(large)),
        }
    }

    /// Returns an empty reservation for a body of `length` bytes and its response.
    #[must_use]
    pub(super) fn reserve(&self, length: usize) -> Reservation {
        let empty = |semaphore: &Arc<Semaphore>| {
            let permit = semaphore.clone().try_acquire_many_owned(0);
            permit.expect("an open semaphore always grants zero permits")
        };
        Reservation {
            all: empty(&self.all),
            large: (length > LARGE).then(|| empty(&self.large)),
        }
    }
}

fn units(bytes: usize) -> usize {
    bytes.div_ceil(UNIT).min(Semaphore::MAX_PERMITS)
}

/// One request's part of the budget, released on drop.
#[derive(Debug)]
pub(super) struct Reservation {
    all: OwnedSemaphorePermit,
    large: Option<OwnedSemaphorePermit>,
}

impl Reservation {
    /// Grows or shrinks the reservation to `bytes`.
    ///
    /// # Errors
    /// [`OverBudget`] if too little memory is free. The caller must then reject the request.
    pub(super) fn resize(&mut self, bytes: usize) -> Result<(), OverBudget> {
        if let Some(large) = &mut self.large {
            resize(large, units(bytes))?;
        }
        resize(&mut self.all, units(bytes))
    }
}

fn resize(permit: &mut OwnedSemaphorePermit, units: usize) -> Result<(), OverBudget> {
    if let Some(surplus) = permit.num_permits().checked_sub(units) {
        drop(permit.split(surplus));
        return Ok(());
    }
    let missing = u32::try_from(units - permit.num_permits()).map_err(|_| OverBudget)?;
    let more = permit.semaphore().clone().try_acquire_many_owned(missing);
    permit.merge(more.map_err(|_| OverBudget)?);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reservations_grow_and_shrink() {
        let budget = MemoryBudget::new(100 * UNIT, UNIT);
        let (mut first, mut second) = (budget.reserve(0), budget.reserve(0));
        assert_eq!(first.resize(60 * UNIT), Ok(()));
        assert_eq!(second.resize(41 * UNIT), Err(OverBudget));
        assert_eq!(second.resize(40 * UNIT), Ok(()));
        assert_eq!(first.resize(10 * UNIT + 1), Ok(()));
        assert_eq!(second.resize(90 * UNIT), Err(OverBudget));
        assert_eq!(second.resize(89 * UNIT), Ok(()));
        drop((first, second));
        assert_eq!(budget.all.available_permits(), 100);
    }

    #[test]
    fn large_bodies_leave_a_quarter_to_small_ones() {
        let budget = MemoryBudget::new(4 * LARGE, LARGE + 1);
        let (mut large, mut small) = (budget.reserve(LARGE + 1), budget.reserve(LARGE));
        assert_eq!(large.resize(3 * LARGE + 1), Err(OverBudget));
        assert_eq!(large.resize(3 * LARGE), Ok(()));
        assert_eq!(small.resize(LARGE), Ok(()));
    }

    #[test]
    fn the_largest_body_may_use_the_entire_budget() {
        let mut large = MemoryBudget::new(2 * LARGE, 2 * LARGE).reserve(2 * LARGE);
        assert_eq!(large.resize(2 * LARGE), Ok(()));
    }
}
