//! Keeps the index current: updates the rows of changed Services. Pauses limit its CPU use.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread::sleep;
use std::time::{Duration, Instant};

use zonewise_client::webhook_configuration::scope::Scope;
use zonewise_hints::cluster::store::changes::Subscriber;
use zonewise_report::{ServiceRow, TrafficTable};

use super::index::{IndexedService, SharedValues};
use super::inputs::ReportInputs;
use super::state::StatusState;

/// Each step may spend this long on rows, and as long again on loads.
const STEP_TIME: Duration = Duration::from_millis(40);

/// The ratio of pause to work: a step of 80 ms is followed by a pause of 240 ms.
const PAUSE_FACTOR: u32 = 3;

/// The shortest pause. A Service that changes several times during a pause is updated once.
const MIN_PAUSE: Duration = Duration::from_millis(200);

type IndexedServices = BTreeMap<Arc<str>, Arc<IndexedService>>;

/// The only writer of a [`StatusState`]'s rows.
pub struct Indexer {
    state: Arc<StatusState>,
    services: IndexedServices,
    /// The webhook selectors that the rows are based on. `None` before the first step.
    scopes: Option<Arc<Vec<Scope>>>,
    /// The Services to update. Refilled only when empty, so that a busy Service can't starve the others.
    outdated: Vec<Arc<str>>,
    /// The bytes that the rows have.
    traffic: Option<Arc<TrafficTable>>,
    shared: SharedValues,
}

impl Indexer {
    /// Blocks until the cache has synced.
    pub fn new(state: Arc<StatusState>) -> Self {
        while !state.cluster.all_synced() {
            sleep(MIN_PAUSE);
        }
        let controller = state.controller.clone();
        let wake = move || controller.changed().notify_one();
        state.cluster.changes().subscribe(Subscriber::Status, wake);
        Self {
            state,
            services: IndexedServices::new(),
            scopes: None,
            outdated: Vec::new(),
            traffic: None,
            shared: SharedValues::default(),
        }
    }

    pub(super) fn run(mut self) -> ! {
        loop {
            let began = Instant::now();
            let has_more = self.step();
            sleep((began.elapsed() * PAUSE_FACTOR).max(MIN_PAUSE));
            if !has_more {
                futures::executor::block_on(self.state.controller.changed().notified());
            }
        }
    }

    /// Does some of the pending work and publishes the result. Returns whether work remains.
    pub fn step(&mut self) -> bool {
        if self.outdated.is_empty() {
            self.take_changes();
            self.update_traffic();
        }
        self.update_rows();
        let has_loads = self.update_loads();
        // The first index must have a row for every Service. Later ones may be published halfway.
        if self.outdated.is_empty() || self.state.index.load().is_synced() {
            self.publish();
        }
        has_loads || !self.outdated.is_empty()
    }

    /// Puts newly read bytes on the rows.
    ///
    /// That needs no planning, so all rows get them in one step, and the totals never mix two reads. Advice is computed
    /// again only where it depends on the bytes: if they show the zones of clients, or if they decide whether the
    /// Service's traffic may bypass hints.
    fn update_traffic(&mut self) {
        let traffic = self.state.traffic_table();
        if traffic.as_ref().map(Arc::as_ptr) == self.traffic.as_ref().map(Arc::as_ptr) {
            return;
        }

        // Whether the bytes come from a query for each Service, and not from the counters of pods.
        let is_by_service = |rows: &[ServiceRow]| {
            let mut reports = rows.iter().flat_map(|row| &row.traffic);
            reports.any(|report| report.pods.is_none())
        };
        let has_zones = |rows: &[ServiceRow]| {
            let mut reports = rows.iter().flat_map(|row| &row.traffic);
            reports.any(|report| report.has_client_zones)
        };
        for (name, service) in &mut self.services {
            let was_by_service = is_by_service(&service.rows);
            let was_zoned = has_zones(&service.rows);
            for row in &mut Arc::make_mut(service).rows {
                *row = row.with_traffic(traffic.as_deref());
            }

            let has_other_source = was_by_service != is_by_service(&service.rows);
            if was_zoned || has_zones(&service.rows) || has_other_source {
                self.outdated.push(name.clone());
            }
        }
        self.traffic = traffic;
        self.outdated.sort_unstable();
        self.outdated.dedup();
    }

    fn update_rows(&mut self) {
        let began = Instant::now();
        while began.elapsed() < STEP_TIME
            && let Some(name) = self.outdated.pop()
        {
            self.update(&name);
        }
    }

    /// A load changes in every window, but the rest of its row rarely does. Returns whether work may remain.
    fn update_loads(&mut self) -> bool {
        let began = Instant::now();
        while began.elapsed() < STEP_TIME {
            let Some(name) = self.state.controller.loads.take_outdated() else {
                return false;
            };
            let Some(service) = self.services.get_mut(&name) else {
                continue;
            };
            match self.state.inputs().remeasured(&service.rows) {
                Some(rows) => Arc::make_mut(service).rows = rows,
                None => self.update(&name),
            }
        }
        true
    }

    /// Refills `outdated` with the Services that have changed since the last call.
    fn take_changes(&mut self) {
        let changes = self.state.cluster.changes().take(Subscriber::Status);
        let names = changes.services.keys();
        self.outdated = names
            .map(|name| self.state.cluster.shared_name(name))
            .collect();

        // The capacity and the selectors affect every Service.
        let scopes = Some(self.state.controller.scopes.load_full());
        let has_new_scopes = scopes != self.scopes;
        self.scopes = scopes;
        if changes.capacity || has_new_scopes {
            self.outdated.extend(self.state.cluster.service_names());
            self.outdated.sort_unstable();
            self.outdated.dedup();
        }
    }

    /// Builds the entry of a Service again, or removes it if the Service is gone.
    fn update(&mut self, name: &Arc<str>) {
        let before = self.services.get(name).cloned().unwrap_or_default();
        // The row gets the bytes that all other rows have, even if a newer read has arrived.
        let inputs = ReportInputs {
            traffic: self.traffic.clone(),
            ..self.state.inputs()
        };
        match before.next(&inputs, name, &mut self.shared) {
            Some(next) => self.services.insert(name.clone(), Arc::new(next)),
            None => self.services.remove(name),
        };
    }

    fn publish(&self) {
        let next = self
            .state
            .index
            .load()
            .next(self.services.values().cloned().collect());
        self.state.index.store(Arc::new(next));
    }
}

#[cfg(test)]
mod tests;
