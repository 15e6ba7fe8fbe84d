//! The demands that advice must hold under: each zone's share of the traffic, by a source other than the weights.

use std::collections::HashSet;
use std::sync::Arc;

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::{EndpointRecord, SliceRecord};
use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::cluster::usage::byte_rates::ServiceRate;
use zonewise_hints::decide::input::siblings::is_ignored;
use zonewise_hints::decide::input::traffic::{PortTraffic, by_port, quality};
use zonewise_hints::planner::capacity::Exclusion;
use zonewise_hints::planner::counts::fractions;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::planner::zone_weights::ZoneWeights;
use zonewise_load::{Fit, suggested_weights};

use super::judge::{Results, Source};
use crate::trials::dry_run::DryRun;
use crate::trials::figures::shares_differ;

/// With less of the bytes from known zones, the others could reverse the advice.
pub(super) const MIN_COVERAGE: f64 = 0.8;

#[derive(Clone)]
pub(super) struct AssumedDemand {
    pub source: Source,
    /// The zones that `shares` refers to.
    capacity: Arc<MeasuredCapacity>,
    /// In zone order. They add up to 1.
    pub shares: Vec<f64>,
    /// The results of the stored and of the decided hints.
    pub now: Option<Quality>,
    pub decided: Option<Quality>,
    /// Whether these shares clearly differ from the Service's weights.
    pub differs: bool,
}

impl AssumedDemand {
    fn new(
        run: &DryRun<'_>,
        source: Source,
        capacity: &Arc<MeasuredCapacity>,
        shares: Vec<f64>,
    ) -> Self {
        let mut demand = Self {
            source,
            capacity: capacity.clone(),
            shares,
            now: None,
            decided: None,
            differs: false,
        };
        let planned = (&**run.snapshot.capacity(), &*run.weights());
        demand.differs = shares_differ(planned, (capacity, &demand.millionths()));

        // As in `ServiceFigures::after`, the result of the decided hints leaves out ignored slices.
        let mut decided = run.as_seen(&run.after);
        decided.retain(|slice| !is_ignored(slice, run.settings));
        demand.now = demand.outcome(run, &run.as_seen(&run.before));
        demand.decided = demand.outcome(run, &decided);
        demand
    }

    /// `None` if the load says nothing about the present zones.
    pub fn of_load(run: &DryRun<'_>, fit: &Fit) -> Option<Self> {
        let capacity = run.snapshot.capacity();
        // A fit has weights only if it reveals the demand, and was made for the present zones.
        fit.weights(capacity)?;
        Some(Self::new(run, Source::Load, capacity, fit.shares()))
    }

    /// The demands if clients run on other nodes than the counted ones. Each differs from the weights.
    ///
    /// A strong measurement shows where the clients run now, but not what follows when they leave a cordoned zone.
    pub fn of_nodes(
        run: &DryRun<'_>,
        is_weakly_measured: bool,
        uses_node_ports: bool,
    ) -> Vec<Self> {
        let capacity = run.snapshot.capacity();
        let facts = &capacity.facts;
        let mut demands = Vec::new();

        // Counting other nodes matters only if the weights come from the nodes.
        if run.is_by_capacity() && is_weakly_measured {
            // Clients are assumed to run on the control plane only if the Service's own pods do.
            if let Some(all_nodes) = &facts.with_control_plane
                && !nodes_left_out(run, Exclusion::ControlPlane).is_empty()
            {
                let shares = fractions(&all_nodes.weights);
                demands.push(Self::new(run, Source::ControlPlane, all_nodes, shares));
            }
            if let Some(untainted) = &facts.without_tainted {
                let shares = fractions(&untainted.weights);
                demands.push(Self::new(run, Source::Untainted, untainted, shares));
            }
            if uses_node_ports {
                let zones = capacity.capacity.zones.iter();
                let nodes: Vec<u64> = zones.map(|zone| zone.nodes.into()).collect();
                let shares = fractions(&nodes);
                demands.push(Self::new(run, Source::LoadBalancer, capacity, shares));
            }
        }

        if !facts.cordoned_zones.is_empty() {
            let mut weights = run.weights();
            for zone in &facts.cordoned_zones {
                weights[usize::from(*zone)] = 0;
            }
            let shares = fractions(&weights);
            demands.push(Self::new(run, Source::Uncordoned, capacity, shares));
        }

        demands.retain(|demand| demand.differs);
        demands
    }

    /// The shares as the integer weights that the planner takes.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    pub fn millionths(&self) -> Vec<u64> {
        let shares = self.shares.iter();
        shares.map(|share| (share * 1e6).round() as u64).collect()
    }

    fn traffic(&self, run: &DryRun<'_>, slices: &[Arc<SliceRecord>]) -> Vec<PortTraffic> {
        let snapshot = run.snapshot.with_capacity(self.capacity.clone());
        let slices: Vec<&SliceRecord> = slices.iter().map(|slice| &**slice).collect();
        by_port(&snapshot, &slices, &self.millionths())
    }

    /// The result of the hints in `slices` under this demand.
    pub fn outcome(&self, run: &DryRun<'_>, slices: &[Arc<SliceRecord>]) -> Option<Quality> {
        quality(&self.traffic(run, slices))
    }

    /// This demand's row of the table for the `changed` hints.
    pub fn results(&self, run: &DryRun<'_>, changed: &[Arc<SliceRecord>]) -> Option<Results> {
        let decided = self.decided?;
        Some(Results {
            // Stored node hints have no figures, so the decided hints stand in for them.
            now: self.now.unwrap_or(decided),
            decided,
            changed: self.outcome(run, changed)?,
        })
    }

    /// The value for `zonewise.dev/zone-weights`.
    pub fn weights(&self) -> Arc<ZoneWeights> {
        Arc::new(suggested_weights(&self.shares, &self.capacity))
    }
}

/// The zones that a Service's bytes come from.
pub(super) struct Clients {
    /// `None` if no byte comes from a zone with capacity.
    pub demand: Option<AssumedDemand>,
    /// The part of the bytes that does.
    pub coverage: f64,
    pub unknown_zones: Vec<Box<str>>,
}

impl Clients {
    pub fn new(run: &DryRun<'_>, rate: &ServiceRate) -> Self {
        let capacity = run.snapshot.capacity();
        let mut unknown_zones = rate.by_client_zone.clone();
        let mut bytes = Vec::new();
        for zone in &capacity.capacity.zones {
            bytes.push(unknown_zones.remove(&*zone.name).unwrap_or_default());
        }

        let known: f64 = bytes.iter().sum();
        let mut demand = None;
        if known > 0.0 {
            let shares = bytes.iter().map(|bytes| bytes / known).collect();
            demand = Some(AssumedDemand::new(run, Source::Bytes, capacity, shares));
        }

        // Taking the larger of the two sums keeps the coverage at most 1.
        let total = rate.total.max(rate.by_client_zone.values().sum());
        Self {
            demand,
            coverage: known / total,
            unknown_zones: unknown_zones.into_keys().collect(),
        }
    }
}

pub(super) fn ready<'a>(run: &'a DryRun<'_>) -> impl Iterator<Item = &'a EndpointRecord> {
    let endpoints = run.before.iter().flat_map(|slice| &slice.endpoints);
    endpoints.filter(|endpoint| endpoint.is_ready())
}

/// The nodes of ready endpoints that are left out for this `cause`, sorted by hash.
pub(super) fn nodes_left_out(run: &DryRun<'_>, cause: Exclusion) -> Vec<NameHash> {
    let excluded = &run.snapshot.capacity().facts.excluded;
    let mut nodes: Vec<_> = ready(run).filter_map(|endpoint| endpoint.node).collect();
    nodes.retain(|node| excluded.get(node) == Some(&cause));
    nodes.sort_unstable();
    nodes
}

/// Whether each counted node has one ready pod that is named as in a DaemonSet. False if each zone has only one node,
/// because any even spread then looks like that.
pub(super) fn is_on_every_node(run: &DryRun<'_>) -> bool {
    let zones = &run.snapshot.capacity().capacity.zones;
    let all_nodes: usize = zones.iter().map(|zone| zone.nodes as usize).sum();
    if all_nodes <= zones.len() || ready(run).count() != all_nodes {
        return false;
    }
    let daemons = ready(run).filter(|it| it.pod.is_some_and(PodId::may_be_daemon));
    let nodes: HashSet<_> = daemons.filter_map(|it| it.node).collect();
    nodes.len() == all_nodes
}

/// Whether every ready pod is named as in a StatefulSet.
pub(super) fn is_stateful(run: &DryRun<'_>) -> bool {
    ready(run).all(|it| it.pod.is_some_and(PodId::is_numbered))
}
