//! Notifies the controller of changes in the store.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Mutex, OnceLock, PoisonError};

use super::key::Key;

/// What changed since it was last asked. Nothing is gathered until somebody asks for the first time.
#[derive(Debug, Default)]
pub struct Changes {
    wake: OnceLock<Wake>,
    gathered: Mutex<Changed>,
}

/// The subscriber's callback.
struct Wake(Box<dyn Fn() + Send + Sync>);

impl fmt::Debug for Wake {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Wake")
    }
}

/// Changes of some time.
#[derive(Debug, Default)]
pub struct Changed {
    /// Services (`namespace/name`) that changed, or slices of theirs.
    pub services: HashMap<Box<str>, ServiceChange>,
    /// Whether capacity changed.
    pub capacity: bool,
}

/// The changes to one Service.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct ServiceChange {
    /// Writes of slices, in order: the name of each, and the version that it got; nothing where it was deleted.
    pub written: Vec<(Box<str>, Option<Key>)>,
}

impl Changes {
    /// Gathers changes from now on, and calls `wake` after each. Only the first call has an effect.
    pub fn want(&self, wake: impl Fn() + Send + Sync + 'static) {
        let _ = self.wake.set(Wake(Box::new(wake)));
    }

    /// Takes what was gathered.
    pub fn take(&self) -> Changed {
        std::mem::take(&mut *self.gathered.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn note(&self, change: impl FnOnce(&mut Changed)) {
        if let Some(Wake(wake)) = self.wake.get() {
            change(&mut self.gathered.lock().unwrap_or_else(PoisonError::into_inner));
            wake();
        }
    }

    pub(super) fn note_capacity(&self) {
        self.note(|changed| changed.capacity = true);
    }

    pub(super) fn note_service(&self, service: &str) {
        self.note(|changed| {
            changed.service(service);
        });
    }

    pub(super) fn note_slice(&self, service: &str, slice: &str, version: Option<Key>) {
        self.note(|changed| {
            let written = &mut changed.service(service).written;
            written.push((slice.into(), version));
        });
    }
}

impl Changed {
    fn service(&mut self, service: &str) -> &mut ServiceChange {
        self.services.entry(service.into()).or_default()
    }
}
