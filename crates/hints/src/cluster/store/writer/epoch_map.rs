//! Finds the objects that a full list omits.

use std::collections::HashMap;
use std::sync::Arc;

/// Objects by name. Each full list starts a new epoch, so the objects that it omits are left with an old epoch.
#[derive(Debug)]
pub(super) struct EpochMap<V> {
    epoch: u32,
    /// Each value with the epoch in which it was last inserted.
    entries: HashMap<Arc<str>, (V, u32)>,
}

impl<V> Default for EpochMap<V> {
    fn default() -> Self {
        Self {
            epoch: 0,
            entries: HashMap::new(),
        }
    }
}

impl<V> EpochMap<V> {
    pub fn begin(&mut self) {
        self.epoch = self.epoch.wrapping_add(1);
    }

    pub fn insert(&mut self, name: Arc<str>, value: V) -> Option<V> {
        let before = self.entries.insert(name, (value, self.epoch));
        before.map(|(value, _)| value)
    }

    pub fn get(&self, name: &str) -> Option<&V> {
        self.entries.get(name).map(|(value, _)| value)
    }

    pub fn remove(&mut self, name: &str) -> Option<V> {
        self.entries.remove(name).map(|(value, _)| value)
    }

    pub fn values(&self) -> impl Iterator<Item = &V> + Clone {
        self.entries.values().map(|(value, _)| value)
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.entries.values_mut().map(|(value, _)| value)
    }

    /// The names that were not inserted since [`Self::begin`].
    pub fn unseen(&self) -> Vec<Arc<str>> {
        let mut names = Vec::new();
        for (name, (_, epoch)) in &self.entries {
            if *epoch != self.epoch {
                names.push(name.clone());
            }
        }
        names
    }
}
