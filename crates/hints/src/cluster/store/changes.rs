//! Notifies subscribers of changes in the store, the cache of cluster objects.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Mutex, OnceLock, PoisonError};

use crate::cluster::parse::name_hash::NameHash;

/// A reader of [`Changes`].
#[derive(Debug, Clone, Copy)]
pub enum Subscriber {
    /// The drift controller.
    Controller,
    /// The status API.
    Status,
}

/// Collects changes separately for each [`Subscriber`]. Nothing is collected before [`Self::subscribe`].
#[derive(Debug, Default)]
pub struct Changes {
    subscriptions: [Subscription; 2],
    edited: Mutex<Vec<NameHash>>,
}

#[derive(Debug, Default)]
struct Subscription {
    wake: OnceLock<Wake>,
    pending: Mutex<ChangeSet>,
}

/// The subscriber's callback.
struct Wake(Box<dyn Fn() + Send + Sync>);

impl fmt::Debug for Wake {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Wake")
    }
}

/// The changes between two calls of [`Changes::take`].
#[derive(Debug, Default)]
pub struct ChangeSet {
    /// Changes to Services and their slices, by `namespace/name`.
    pub services: HashMap<Box<str>, ServiceChange>,
    /// Whether capacity, an isolation or the zone of a node changed.
    pub capacity: bool,
}

/// The changes to one Service.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct ServiceChange {
    /// Slice writes in order: the slice's name and its new resourceVersion, or `None` for a deletion.
    pub written: Vec<(Box<str>, Option<NameHash>)>,
}

impl Changes {
    /// Starts to collect changes, and calls `wake` after each change. Subscribing again has no effect.
    pub fn subscribe(&self, subscriber: Subscriber, wake: impl Fn() + Send + Sync + 'static) {
        let _ = self.subscriptions[subscriber as usize]
            .wake
            .set(Wake(Box::new(wake)));
    }

    /// Returns and clears the pending changes.
    pub fn take(&self, subscriber: Subscriber) -> ChangeSet {
        let pending = &self.subscriptions[subscriber as usize].pending;
        std::mem::take(&mut *pending.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns and clears the Services of which something other than a slice has changed. A
    /// [`ServiceChange`] hides that if a slice was written too. Only the controller may call this.
    pub fn take_edited(&self) -> Vec<NameHash> {
        std::mem::take(&mut *self.edited.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn note(&self, change: impl Fn(&mut ChangeSet)) {
        for subscription in &self.subscriptions {
            subscription.note(&change);
        }
    }

    pub(super) fn note_capacity(&self) {
        self.note(|changed| changed.capacity = true);
    }

    /// No decision depends on this capacity, so the controller need not know.
    pub(super) fn note_kubernetes_capacity(&self) {
        self.subscriptions[Subscriber::Status as usize].note(|changed| changed.capacity = true);
    }

    /// Only the advice for this Service can have changed, so the controller need not know.
    pub fn note_advice(&self, service: &str) {
        self.subscriptions[Subscriber::Status as usize].note(|changed| {
            changed.service(service);
        });
    }

    pub(super) fn note_service(&self, service: &str) {
        let controller = &self.subscriptions[Subscriber::Controller as usize];
        if controller.wake.get().is_some() {
            let mut edited = self.edited.lock().unwrap_or_else(PoisonError::into_inner);
            edited.push(NameHash::of(service));
        }
        self.note(|changed| {
            changed.service(service);
        });
    }

    pub(super) fn note_slice(&self, service: &str, slice: &str, version: Option<NameHash>) {
        self.note(|changed| {
            let written = &mut changed.service(service).written;
            written.push((slice.into(), version));
        });
    }
}

impl Subscription {
    fn note(&self, change: impl Fn(&mut ChangeSet)) {
        if let Some(Wake(wake)) = self.wake.get() {
            change(&mut self.pending.lock().unwrap_or_else(PoisonError::into_inner));
            wake();
        }
    }
}

impl ChangeSet {
    fn service(&mut self, service: &str) -> &mut ServiceChange {
        self.services.entry(service.into()).or_default()
    }
}
