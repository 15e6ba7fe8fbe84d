//! Shares equal values between records.

use std::collections::HashSet;
use std::hash::Hash;
use std::sync::Arc;

/// One shared copy of each value in use.
#[derive(Debug)]
pub struct Interner<T: ?Sized> {
    values: HashSet<Arc<T>>,
    /// Unused values are dropped when the set reaches this size.
    sweep_at: usize,
}

impl<T: ?Sized> Default for Interner<T> {
    fn default() -> Self {
        Self {
            values: HashSet::new(),
            sweep_at: 0,
        }
    }
}

impl<T: ?Sized + Eq + Hash> Interner<T> {
    /// Replaces `value` with the shared copy.
    pub fn share(&mut self, value: &mut Arc<T>) {
        if let Some(shared) = self.values.get(value) {
            value.clone_from(shared);
            return;
        }

        // Sweep often: a client that edits one object repeatedly must not leave many large values behind.
        if self.values.len() >= self.sweep_at {
            // A count of one is the set's own reference.
            self.values.retain(|shared| Arc::strong_count(shared) > 1);
            // A sweep visits every value. The next one waits until the set has grown by 1/64, so the average cost of an insert is
            // constant.
            self.sweep_at = self.values.len() + (self.values.len() / 64).max(8);
        }
        self.values.insert(value.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_in_use_stay() {
        let mut interner = Interner::default();
        let mut used = Arc::new(0);
        let mut equal = Arc::new(0);
        interner.share(&mut used);
        (1..1000).for_each(|unused| interner.share(&mut Arc::new(unused)));
        interner.share(&mut equal);
        assert!(Arc::ptr_eq(&used, &equal));
        assert!(interner.values.len() <= 9);
    }
}
