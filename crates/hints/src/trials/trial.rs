//! Predicts the effect of a change to a Service by deciding its slices repeatedly until the hints stop changing.

use std::collections::HashMap;
use std::net::Ipv6Addr;
use std::sync::Arc;

use super::replay::{Replay, Step};
use crate::cluster::facts::data_plane::Requirement;
use crate::cluster::facts::opt_in_change::OptInChange;
use crate::cluster::metadata::annotations::Annotations;
use crate::cluster::records::service::ServiceRecord;
use crate::cluster::records::slice::{Address, EndpointRecord, HintSet, Readiness, SliceRecord};
use crate::decide::input::endpoint_set::duplicate_rank;
use crate::decide::input::same_zone::with_kubernetes_hints;
use crate::decide::input::siblings::is_ignored;
use crate::decide::input::traffic::by_port;
use crate::decide::input::{callers, ports, traffic};
use crate::decide::pipeline::service;
use crate::decide::policy::{PlanParams, Policy};
use crate::decide::{Decision, Snapshot, Verdict};
use crate::planner::allocation::Threshold;
use crate::planner::counts::count;
use crate::planner::heuristic::Heuristic;
use crate::planner::keep::Quality;
use crate::settings::Settings;

/// A hypothetical version of a Service and its slices of one address type.
#[derive(Debug, Clone)]
pub struct Trial<'a> {
    snapshot: &'a Snapshot<'a>,
    /// `namespace/name`.
    name: &'a str,
    settings: &'a Settings,
    service: ServiceRecord,
    slices: Vec<SliceRecord>,
    /// The indices of each port set's slices. The first receives the added endpoints. A port set is a group of slices
    /// with the same ports and port numbers.
    port_sets: Vec<Vec<usize>>,
    /// The number of added endpoints.
    added: u32,
    /// What the annotations must meet, or else the hints have no effect.
    pub requirement: Requirement,
}

impl<'a> Trial<'a> {
    /// Starts from the Service `name` (`namespace/name`) and `slices` of one address type. `None` if the Service is
    /// unknown.
    pub fn new(
        snapshot: &'a Snapshot<'a>,
        name: &'a str,
        slices: &[&SliceRecord],
        settings: &'a Settings,
    ) -> Option<Self> {
        let mut trial = Self {
            snapshot,
            name,
            settings,
            service: snapshot.record()?.clone(),
            slices: Vec::new(),
            port_sets: Vec::new(),
            added: 0,
            requirement: Requirement::None,
        };

        let mut port_set_of = HashMap::new();
        for slice in slices {
            // The planner skips these slices too.
            if slice.ports.is_empty() || is_ignored(slice, settings) {
                continue;
            }
            let ports = (&slice.ports, &slice.port_numbers);
            let port_set = *port_set_of.entry(ports).or_insert(trial.port_sets.len());
            if port_set == trial.port_sets.len() {
                trial.port_sets.push(Vec::new());
            }
            trial.port_sets[port_set].push(trial.slices.len());
            trial.slices.push(SliceRecord::clone(slice));
        }
        Some(trial)
    }

    /// Merges the slices of each port set and drops their hints. This is faster to plan and rarely changes the
    /// decision.
    #[must_use]
    pub fn joined(&self) -> Self {
        let join = |ports: usize| {
            let slices: Vec<&SliceRecord> = self.with_same_ports(ports).collect();
            let joined = service::joined(slices[0].address_type, &slices);
            SliceRecord {
                name: format!("trial-{ports}").into(),
                endpoints: without_duplicates(&joined.endpoints),
                ..joined
            }
        };
        let slices: Vec<SliceRecord> = (0..self.port_sets.len()).map(join).collect();
        let port_sets = (0..slices.len()).map(|index| vec![index]).collect();
        self.with_slices(slices, port_sets)
    }

    /// Keeps only the slices of one port set.
    #[must_use]
    pub fn only(&self, ports: usize) -> Self {
        let slices: Vec<SliceRecord> = self.with_same_ports(ports).cloned().collect();
        let all = (0..slices.len()).collect();
        self.with_slices(slices, vec![all])
    }

    fn with_slices(&self, slices: Vec<SliceRecord>, port_sets: Vec<Vec<usize>>) -> Self {
        Self {
            service: self.service.clone(),
            slices,
            port_sets,
            ..*self
        }
    }

    /// The same trial in another state of the cluster.
    #[must_use]
    pub fn in_snapshot(&self, snapshot: &'a Snapshot<'a>) -> Self {
        Self {
            snapshot,
            ..self.clone()
        }
    }

    fn with_same_ports(&self, ports: usize) -> impl Iterator<Item = &SliceRecord> {
        self.port_sets[ports]
            .iter()
            .map(|index| &self.slices[*index])
    }

    /// The plan parameters, if the Service is opted in.
    pub fn params(&self) -> Option<PlanParams> {
        self.policy().params()
    }

    pub fn policy(&self) -> Policy {
        let snapshot = self.snapshot.with_service(self.service.clone());
        Policy::of(&snapshot, self.name, self.settings)
    }

    /// The zone weights, in zone order.
    pub fn weights(&self, params: &PlanParams) -> Vec<u64> {
        params.zones(self.snapshot.capacity()).weights.into_owned()
    }

    /// Whether the Service is one of its own callers.
    pub fn calls_itself(&self) -> bool {
        let Some(listed) = self.params().and_then(|params| params.callers) else {
            return false;
        };
        let callers = callers::resolve(self.snapshot, self.name, &listed, self.settings);
        callers.names().any(|name| name == self.name)
    }

    /// Whether the cluster has two or more regions.
    pub fn has_regions(&self) -> bool {
        self.snapshot.capacity().regions().is_some()
    }

    /// Sets the annotation `zonewise.dev/overload-threshold`.
    #[must_use]
    pub fn with_threshold(&self, threshold: Threshold) -> Self {
        self.with_annotations(|it| it.threshold = Some(Ok(threshold)))
    }

    /// Selects the heuristic with the recommended annotation, in place of any `topology-mode: Disabled`.
    #[must_use]
    pub fn with_heuristic(&self, heuristic: Heuristic) -> Self {
        let mut changed = self.clone();
        let opt_in = OptInChange {
            heuristic,
            requirement: self.requirement,
        };
        opt_in.apply(&mut changed.service);
        changed
    }

    #[must_use]
    pub fn with_annotations(&self, change: impl FnOnce(&mut Annotations)) -> Self {
        let mut changed = self.clone();
        change(&mut changed.service.annotations);
        changed
    }

    /// Adds ready endpoints. `more` holds counts indexed by `[port set][zone]`.
    #[must_use]
    pub fn with_endpoints(&self, more: &[Vec<u32>]) -> Self {
        let mut changed = self.clone();
        for (slices, more) in self.port_sets.iter().zip(more) {
            for (zone, &count) in (0..).zip(more) {
                for _ in 0..count {
                    changed.add(slices[0], zone);
                }
            }
        }
        changed
    }

    /// Moves the ready endpoints of a [joined](Self::joined) trial, so that each zone has `pods[zone]`.
    #[must_use]
    pub fn with_pods_in(&self, pods: &[u32]) -> Self {
        let mut changed = self.clone();
        for slice in &mut changed.slices {
            let zones = (0..=u16::MAX).zip(pods);
            let zones = zones.flat_map(|(zone, &count)| std::iter::repeat_n(zone, count as usize));
            let ready = slice.ready();
            // A moved pod has no node, because its old node is in its old zone.
            let moved = ready.zip(zones).map(|(endpoint, zone)| EndpointRecord {
                zone: Some(self.snapshot.capacity().zone_hash(zone)),
                node: None,
                ..endpoint.clone()
            });
            slice.endpoints = moved.collect();
        }
        changed
    }

    /// Whether every node of the zone is cordoned.
    pub fn is_cordoned(&self, zone: usize) -> bool {
        let mut cordoned = self.snapshot.capacity().facts.cordoned_zones.iter();
        cordoned.any(|it| usize::from(*it) == zone)
    }

    fn add(&mut self, slice: usize, zone: u16) {
        // No cluster uses the documentation prefix (RFC 3849).
        let address = Ipv6Addr::from_bits((0x2001_0db8 << 96) | u128::from(self.added));
        self.added += 1;
        let new = EndpointRecord {
            address: Address::of(&address.to_string()),
            zone: Some(self.snapshot.capacity().zone_hash(zone)),
            node: None,
            pod: None,
            hints: HintSet::Empty,
            readiness: Readiness::Ready,
            terminating: false,
        };
        let slice = &mut self.slices[slice];
        let endpoints = slice.endpoints.iter().cloned();
        slice.endpoints = endpoints.chain([new]).collect();
    }

    /// The first slice of each port set.
    pub fn port_sets(&self) -> impl ExactSizeIterator<Item = &SliceRecord> {
        self.port_sets.iter().map(|all| &self.slices[all[0]])
    }

    /// Whether slices with different ports have an address in common.
    pub fn shares_addresses(&self) -> bool {
        let mut first_slice: HashMap<Address, &SliceRecord> = HashMap::new();
        for slice in &self.slices {
            for endpoint in &slice.endpoints {
                let first = *first_slice.entry(endpoint.address).or_insert(slice);
                if !ports::are_same(first, slice) {
                    return true;
                }
            }
        }
        false
    }

    /// The number of ready endpoints; `None` unless the trial has exactly one slice.
    pub fn ready(&self) -> Option<u32> {
        let [slice] = self.slices.as_slice() else {
            return None;
        };
        u32::try_from(slice.ready().count()).ok()
    }

    /// Ready endpoints of a slice by zone.
    pub fn ready_in_zones(&self, slice: &SliceRecord) -> Vec<u32> {
        let zones = slice
            .ready()
            .filter_map(|it| self.snapshot.zone_of(it).counted());
        count(zones, self.snapshot.capacity().capacity.zones.len())
    }

    /// The overload and in-zone share on the worst port, once the hints stop changing; `None` unless they do and every
    /// slice gets hints.
    pub fn quality(&self) -> Option<Quality> {
        Some(self.settle(Stripping::Fails)?.quality)
    }

    /// The hints that Kubernetes writes for `PreferSameZone`.
    pub fn in_own_zones(&self, weights: &[u64]) -> Option<Settled> {
        let slices = self.slices.iter().map(with_kubernetes_hints).map(Arc::new);
        self.settled(slices.collect(), weights, true)
    }

    /// Writes the slices until they stop changing. `None` if they do not, or if a slice neither gets hints nor may be
    /// stripped.
    pub fn settle(&self, stripping: Stripping) -> Option<Settled> {
        if stripping == Stripping::Fails && !self.requirement.accepts_annotations(&self.service) {
            return None;
        }
        let snapshot = self.snapshot.with_service(self.service.clone());
        let slices: Vec<Arc<SliceRecord>> = self.slices.iter().cloned().map(Arc::new).collect();
        let mut has_hints = true;
        let write = |_: &Snapshot<'_>, _, slice: &SliceRecord, decision: &Decision| {
            if decision.reason.is_some() {
                has_hints = false;
                if stripping == Stripping::Fails || decision.verdict() != Verdict::Strip {
                    return Step::Stop;
                }
            }
            if decision.differs(slice) {
                Step::Store(decision.apply(slice))
            } else {
                Step::Skip
            }
        };

        let start = snapshot.with_slices(slices.clone());
        let replay = Replay::run(&start, Some(self.name), slices, self.settings, write);
        // Without slices, there is no decision and so no result.
        if replay.overall.is_none() || !replay.is_settled {
            return None;
        }

        let weights = self.weights(&self.params()?);
        self.settled(replay.slices, &weights, has_hints)
    }

    fn settled(
        &self,
        mut slices: Vec<Arc<SliceRecord>>,
        weights: &[u64],
        mut has_hints: bool,
    ) -> Option<Settled> {
        if !self.requirement.accepts_annotations(&self.service) {
            slices = without_hints(&slices);
            has_hints = false;
        }
        let records: Vec<&SliceRecord> = slices.iter().map(|slice| &**slice).collect();
        Some(Settled {
            quality: traffic::quality(&by_port(self.snapshot, &records, weights))?,
            slices,
            has_hints,
        })
    }
}

/// What it means for a trial if a slice loses its hints.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stripping {
    /// The trial has the result without hints.
    Allowed,
    /// The trial has no result.
    Fails,
}

/// The slices of a trial once they stop changing, and their result under its weights.
#[derive(Clone)]
pub struct Settled {
    pub slices: Vec<Arc<SliceRecord>>,
    pub quality: Quality,
    pub has_hints: bool,
}

/// The slices as a data plane sees them that ignores their hints.
pub fn without_hints(slices: &[Arc<SliceRecord>]) -> Vec<Arc<SliceRecord>> {
    let unhinted = slices
        .iter()
        .map(|it| it.with_zone_hints(|_, _| HintSet::Empty));
    unhinted.map(Arc::new).collect()
}

/// Drops hints and duplicates. Like kube-proxy, it prefers a non-terminating duplicate.
fn without_duplicates(endpoints: &[EndpointRecord]) -> Box<[EndpointRecord]> {
    let unhinted = |endpoint: &EndpointRecord| EndpointRecord {
        hints: HintSet::Empty,
        ..endpoint.clone()
    };
    let mut endpoints: Vec<EndpointRecord> = endpoints.iter().map(unhinted).collect();
    endpoints.sort_by_key(|endpoint| (endpoint.address, duplicate_rank(endpoint)));
    endpoints.dedup_by_key(|endpoint| endpoint.address);
    endpoints.into()
}
