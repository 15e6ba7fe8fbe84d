//! The Services that have no work left, but whose recent writes may still be reverted.
//!
//! A leader can write thousands of Services within minutes, and a whole entry for each would take
//! four times the memory.

use std::collections::HashMap;
use std::sync::Arc;

use tokio::time::Instant;

use super::{MAX_BACKOFF, RevertBackoff, ServiceEntry};

#[derive(Debug, Default)]
pub(super) struct Resting {
    services: HashMap<Arc<str>, Remembered>,
    /// When the writes that are no longer recent were last dropped.
    swept_at: Option<Instant>,
}

/// What outlasts a [`ServiceEntry`].
#[derive(Debug)]
struct Remembered {
    stored: Box<[(Box<str>, RevertBackoff)]>,
    spread: u8,
}

impl Resting {
    pub(super) fn add(&mut self, name: &Arc<str>, entry: ServiceEntry, now: Instant) {
        if self.swept_at.is_none_or(|at| at + MAX_BACKOFF <= now) {
            self.swept_at = Some(now);
            self.services
                .retain(|_, it| it.stored.iter().any(|(_, write)| write.is_recent(now)));
        }
        if !entry.stored.is_empty() {
            let mut stored = Vec::with_capacity(entry.stored.len());
            stored.extend(entry.stored);
            let remembered = Remembered {
                stored: stored.into(),
                spread: entry.spread,
            };
            self.services.insert(name.clone(), remembered);
        }
    }

    /// The entry of a Service among the `active` ones. A new one gets what is remembered.
    pub(super) fn wake<'a>(
        &mut self,
        active: &'a mut HashMap<Arc<str>, Box<ServiceEntry>>,
        name: &Arc<str>,
    ) -> &'a mut ServiceEntry {
        active.entry(name.clone()).or_insert_with(|| {
            let mut entry = Box::<ServiceEntry>::default();
            if let Some(remembered) = self.services.remove(name) {
                entry.stored.extend(remembered.stored);
                entry.spread = remembered.spread;
            }
            entry
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_is_remembered_only_while_it_is_recent() {
        let start = Instant::now();
        for (minutes, writes) in [(1, 1), (3, 0)] {
            let [web, other] = ["shop/web", "shop/other"].map(Arc::from);
            let mut entry = ServiceEntry::default();
            let write = RevertBackoff::after(None, start);
            entry.stored.insert("web-1".into(), write);
            let mut resting = Resting::default();
            resting.add(&web, entry, start);
            resting.add(
                &other,
                ServiceEntry::default(),
                start + MAX_BACKOFF * minutes,
            );
            assert_eq!(resting.wake(&mut HashMap::new(), &web).stored.len(), writes);
            assert!(resting.services.is_empty());
        }
    }
}
