//! A snapshot of every Service's rows and recent decisions.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::Serialize;
use zonewise_hints::cluster::parse::interner::Interner;
use zonewise_hints::cluster::records::rewrites::{Rewrites, ServiceRewrites};
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Verdict;
use zonewise_hints::decide::input::same_zone::lends;
use zonewise_hints::settings::Mode;
use zonewise_hints::words::Keyword;
use zonewise_report::{
    Category, Credit, NetCounts, NetReport, QualityReport, RowDetails, Savings, ServiceRow, Totals,
    kubernetes_in_zone,
};

use super::inputs::ReportInputs;
use crate::controller::state::ControllerState;

const MAX_HISTORY: usize = 8;

#[derive(Debug, Default)]
pub(super) struct ServiceIndex {
    /// 0 until every Service has a row.
    pub generation: i64,
    /// Sorted by name. Generations share the entries that did not change.
    pub services: Vec<Arc<IndexedService>>,
    pub totals: Totals,
    pub opted_in: usize,
    pub rewrites: Rewrites,
    pub safety_net: Option<NetCounts>,
}

impl ServiceIndex {
    /// Builds the next index. Its generation is a timestamp, so that a restarted replica does not repeat one.
    pub(super) fn next(&self, services: Vec<Arc<IndexedService>>) -> Self {
        let rows = services.iter().flat_map(|service| &service.rows);
        Self {
            generation: Timestamp::now().as_millisecond().max(self.generation + 1),
            totals: Totals::of(rows),
            opted_in: services
                .iter()
                .filter(|service| service.is_opted_in)
                .count(),
            rewrites: services.iter().map(|service| service.rewrites).collect(),
            safety_net: NetCounts::of(services.iter().filter_map(|it| it.net())),
            services,
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&Arc<IndexedService>> {
        let position = self
            .services
            .binary_search_by_key(&name, |service| &service.name);
        Some(&self.services[position.ok()?])
    }

    /// The sum of all credits, which a follower does not know. It is not stored, because an index
    /// can outlast a term.
    pub(super) fn savings(&self, controller: &ControllerState) -> Savings {
        if controller.is_follower() {
            return Savings::default();
        }
        Savings::sum(self.services.iter().map(|it| it.credit(controller)))
    }

    pub(super) fn is_synced(&self) -> bool {
        self.generation > 0
    }
}

/// The parts that rows have in common.
#[derive(Debug, Default)]
pub(super) struct SharedValues {
    namespaces: Interner<str>,
    details: Interner<RowDetails>,
    outcomes: Interner<PastOutcome>,
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct IndexedService {
    /// `namespace/name`.
    pub name: Arc<str>,
    pub rows: Box<[ServiceRow]>,
    pub is_opted_in: bool,
    /// Whether an isolation is in force that can't help the Service.
    pub is_unprotected: bool,
    /// Whether a stored hint lets a zone use the pods of another.
    pub has_lent_pods: bool,
    /// Whether the rows show what the leader has read of the Service's routes and pods.
    pub is_examined: bool,
    pub rewrites: ServiceRewrites,
    pub kubernetes_in_zone: Option<f64>,
    /// A change of reason does not reset this time.
    pub without_hints_since: Option<Timestamp>,
    /// Newest first.
    pub history: Box<[PastDecision]>,
}

impl IndexedService {
    /// The entry that replaces this one. `None` if the Service is gone.
    pub(super) fn next(
        &self,
        inputs: &ReportInputs<'_>,
        name: &Arc<str>,
        shared: &mut SharedValues,
    ) -> Option<Self> {
        let mut rows = inputs.rows(name);
        if rows.is_empty() {
            return None;
        }
        let now = Timestamp::now();
        for row in &mut rows {
            shared.namespaces.share(&mut row.namespace);
            shared.details.share(&mut row.details);
        }

        let is_opted_in = inputs.with_survey(|survey| survey.is_opted_in(name));
        let mut without_hints_since = None;
        if is_opted_in
            && rows
                .iter()
                .any(|row| lacks_hints(inputs.cluster, name, row))
        {
            without_hints_since = Some(self.without_hints_since.unwrap_or(now));
        }

        let mut history = Vec::new();
        for row in &rows {
            if !self.rows.iter().any(|old| is_same_decision(old, row)) {
                history.push(PastDecision::new(row, now, shared));
            }
        }
        history.extend_from_slice(&self.history);
        history.truncate(MAX_HISTORY);

        let state = inputs.cluster.service(name).unwrap_or_default();
        // The baseline runs outside the reporter, so it needs its own guard against a panic.
        let baseline = || kubernetes_in_zone(inputs.cluster, inputs.settings, name);
        // Copy the vectors: shrinking them in place would fragment the heap.
        Some(Self {
            name: name.clone(),
            rows: rows.as_slice().into(),
            is_opted_in,
            is_unprotected: is_unprotected(inputs, name),
            has_lent_pods: state.slices.iter().any(|slice| lends(slice)),
            rewrites: inputs.cluster.rewrites(name),
            is_examined: inputs.picking.examined.contains(name),
            kubernetes_in_zone: catch_unwind(AssertUnwindSafe(baseline)).unwrap_or_default(),
            without_hints_since,
            history: history.as_slice().into(),
        })
    }

    /// What zonewise saves for the Service. The status API and the metrics take it from here.
    ///
    /// Until the leader has examined the Service, its traffic may bypass the hints, so only a loss
    /// counts. Prometheus would also keep a false saving. A replica without a controller has no
    /// leader to wait for.
    pub(super) fn credit(&self, controller: &ControllerState) -> Credit {
        let mut credit = Credit::of(&self.rows, self.kubernetes_in_zone);
        if controller.leadership.get().is_some() && !self.is_examined {
            credit.in_zone = credit.in_zone.min(0.0);
            credit.monthly_dollars = credit.monthly_dollars.map(|it| it.min(0.0));
        }
        credit
    }

    /// The measured bytes a second, if hints can change their cost. Otherwise 0.
    pub(super) fn priced_bytes(&self) -> f64 {
        for row in &self.rows {
            if let Some(traffic) = &row.traffic
                && traffic.monthly_cost.now.is_some()
            {
                return traffic.bytes_per_second;
            }
        }
        0.0
    }

    /// The most urgent state of its address types; `None` unless the safety net covers it.
    pub(super) fn net(&self) -> Option<&NetReport> {
        let nets = self.rows.iter().flat_map(|row| &row.safety_net);
        nets.map(Box::as_ref).min_by_key(|net| net.state)
    }

    /// `None` unless a zone borrows pods under the safety net. An unprotected Service can, too.
    pub(super) fn borrowed_pods(&self) -> Option<usize> {
        Some(self.net()?.borrowing.as_ref()?.borrowed)
    }
}

/// Whether a problem leaves the Service without hints: its category is `Stripped`, or no slice of the row's address
/// type has hints. Only rows in mode `Active` with ready endpoints count.
fn lacks_hints(cluster: &Cluster, name: &str, row: &ServiceRow) -> bool {
    if !row.has_faulty_hints() || row.mode != Mode::Active || row.ready_endpoints == 0 {
        return false;
    }
    let state = cluster.service(name).unwrap_or_default();
    let mut hinted = state.slices.iter().filter(|slice| slice.has_zone_hints());
    row.category == Category::Stripped
        || !hinted.any(|slice| slice.address_type.as_str() == row.address_type)
}

/// Whether other zones keep using the Service's endpoints in an isolated zone.
fn is_unprotected(inputs: &ReportInputs<'_>, service: &str) -> bool {
    let capacity = inputs.cluster.capacity();
    capacity.isolation.zones().any(|(zone, _)| {
        match inputs.exposures(service, zone) {
            Some(exposures) => exposures.iter().any(|exposure| exposure.obstacle.is_some()),
            // After a panic, nothing shows that the Service is protected.
            None => true,
        }
    })
}

fn is_same_decision(a: &ServiceRow, b: &ServiceRow) -> bool {
    a.address_type == b.address_type
        && a.decision == b.decision
        && a.reason == b.reason
        && a.heuristic == b.heuristic
        && a.safety_net.is_some() == b.safety_net.is_some()
}

/// An entry of a Service's history. Outcomes repeat, so entries share them. The figures rarely repeat, so they are inline.
/// A full history therefore has a fixed size.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PastDecision {
    time: Time,
    #[serde(flatten)]
    outcome: Arc<PastOutcome>,
    ready_endpoints: usize,
    after: QualityReport,
}

/// The fields that have few values.
#[derive(Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
struct PastOutcome {
    address_type: Keyword,
    decision: Verdict,
    reason: Option<Keyword>,
    heuristic: Option<Keyword>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    safety_net: bool,
}

impl PastDecision {
    fn new(row: &ServiceRow, now: Timestamp, shared: &mut SharedValues) -> Self {
        let mut outcome = Arc::new(PastOutcome {
            address_type: row.address_type.clone(),
            decision: row.decision,
            reason: row.reason.clone(),
            heuristic: row.heuristic.clone(),
            safety_net: row.safety_net.is_some(),
        });
        shared.outcomes.share(&mut outcome);
        Self {
            time: Time(now),
            outcome,
            ready_endpoints: row.ready_endpoints,
            after: row.after,
        }
    }

    #[cfg(test)]
    pub(super) fn shares_memory_with(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.outcome, &other.outcome)
    }
}
