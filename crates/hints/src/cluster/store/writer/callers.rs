//! Reports a Service as changed when one of its callers scales or moves.

use std::sync::Arc;

use super::Writer;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::store::ServiceState;

impl Writer {
    /// Keeps `dependencies` in step with the callers that the Service `name` lists.
    pub(super) fn index_callers(
        &mut self,
        name: &str,
        before: &ServiceState,
        after: &ServiceState,
    ) {
        if before.callers() == after.callers() {
            return;
        }

        let callee: Arc<str> = name.into();
        if let Some(Ok(callers)) = before.callers() {
            for caller in callers.candidates() {
                self.dependencies
                    .remove(&(NameHash::of(caller), callee.clone()));
            }
        }
        if let Some(Ok(callers)) = after.callers() {
            for caller in callers.candidates() {
                self.dependencies
                    .insert((NameHash::of(caller), callee.clone()));
            }
        }
    }

    /// If the endpoint counts of Service `name` changed, marks the Services that it calls as changed. zonewise's own
    /// writes never change these counts, so Services that call each other cause no loop.
    pub(super) fn notify_callees(&self, name: &str, before: &ServiceState, after: &ServiceState) {
        // The pairs are sorted by caller, and the empty name sorts before every callee.
        let hash = NameHash::of(name);
        let from_caller = self.dependencies.range((hash, Arc::default())..);
        let mut dependents = from_caller
            .take_while(|(caller, _)| *caller == hash)
            .peekable();
        // Counting endpoints is costly, and most Services are nobody's caller.
        if dependents.peek().is_none() {
            return;
        }

        let capacity = self.cluster.capacity();
        let has_moved = before.spread() != after.spread()
            || before.spread_on_windows(&capacity) != after.spread_on_windows(&capacity);
        if has_moved {
            for (_, callee) in dependents {
                self.cluster.tables.changes.note_service(callee);
            }
        }
    }
}
