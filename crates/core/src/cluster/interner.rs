//! Shares equal values between records.

use std::collections::HashSet;
use std::hash::Hash;
use std::sync::Arc;

/// One shared copy of each value in use.
#[derive(Debug)]
pub struct Interner<T: ?Sized>(HashSet<Arc<T>>);

impl<T: ?Sized> Default for Interner<T> {
    fn default() -> Self {
        Self(HashSet::new())
    }
}

impl<T: ?Sized + Eq + Hash> Interner<T> {
    /// Replaces `value` with the shared copy. Unused values are dropped before the set grows.
    pub fn share(&mut self, value: &mut Arc<T>) {
        if let Some(shared) = self.0.get(value) {
            return value.clone_from(shared);
        }
        if self.0.len() == self.0.capacity() {
            self.0.retain(|shared| Arc::strong_count(shared) > 1);
            self.0.reserve(self.0.len());
        }
        self.0.insert(value.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_in_use_stay() {
        let (mut interner, mut used, mut equal) = (Interner::default(), Arc::new(0), Arc::new(0));
        interner.share(&mut used);
        (1..1000).for_each(|unused| interner.share(&mut Arc::new(unused)));
        interner.share(&mut equal);
        assert!(Arc::ptr_eq(&used, &equal));
        assert!(interner.0.len() < 10);
    }
}
