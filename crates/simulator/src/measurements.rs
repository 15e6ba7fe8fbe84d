//! Measurements of a replayed trace (a sequence of cluster events). `benches/peers` measures Kubernetes by the same
//! definitions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::kube_proxy::{RoutedEndpoint, Traffic, evaluate, follows_hints};
use zonewise_hints::planner::regions::Regions;
use zonewise_hints::planner::zone_weights::ZoneWeights;

use super::event::Event;
use super::slices::SliceEndpoint;
use super::topology::Topology;

/// The overload guarantee that the Service's hints must meet.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Guarantee<'a> {
    pub heuristic: Heuristic,
    pub threshold: Threshold,
    /// Whether the cluster's ceiling holds across regions, so that hints may leave them.
    pub has_one_ceiling: bool,
    /// The stored zone weights. With `None`, zones are weighted by CPU.
    pub weights: Option<&'a ZoneWeights>,
}

impl Guarantee<'_> {
    fn holds(
        self,
        cpu_by_zone: &BTreeMap<&str, u64>,
        regions: Option<&Regions>,
        endpoints: &[RoutedEndpoint],
    ) -> bool {
        let weight = |(zone, cpu): (&&str, &u64)| match self.weights {
            Some(weights) => weights.of(zone),
            None => *cpu,
        };
        let weights: Vec<u64> = cpu_by_zone.iter().map(weight).collect();
        if self.has_one_ceiling && regions.is_some() {
            return evaluate(&weights, None, endpoints).meets(self.threshold);
        }
        evaluate(&weights, regions, endpoints).holds(self.heuristic, self.threshold)
    }
}

/// The stored hints and the resulting traffic, after all controllers have handled an event.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct MeasuredState {
    hints: BTreeMap<String, Vec<Arc<str>>>,
    /// Whether every endpoint has a hint, so that kube-proxy follows them.
    pub is_hinted: bool,
    /// The busiest endpoint's load above the average: 0.2 is 20%. If hints keep traffic in its region, each region has
    /// its own average. `None` without endpoints or clients.
    pub worst_overload: Option<f64>,
    /// The fraction of traffic that stays in its zone. `None` without endpoints or clients.
    pub in_zone_share: Option<f64>,
    /// The same if the endpoints had no hints.
    in_zone_without_hints: Option<f64>,
    /// The fraction of traffic that stays in its region. `None` without endpoints, clients or regions.
    pub in_region_share: Option<f64>,
    /// Whether kube-proxy follows hints that break the [`Guarantee`].
    pub is_violation: bool,
}

impl MeasuredState {
    /// Each zone sends traffic in proportion to its caller pods. If there are no callers, traffic is proportional to
    /// the CPU of ready nodes.
    pub(crate) fn of<'a>(
        topology: &Topology,
        endpoints: impl Iterator<Item = &'a SliceEndpoint>,
        guarantee: Guarantee<'_>,
    ) -> Self {
        let zones = topology.milli_cpu_by_zone();
        let mut sent: Vec<u64> = zones.keys().map(|zone| topology.callers_in(zone)).collect();
        if sent.iter().all(|callers| *callers == 0) {
            sent = zones.values().copied().collect();
        }
        let labels: Vec<&str> = zones
            .keys()
            .filter_map(|zone| topology.region_of(zone))
            .collect();
        let regions = regions(&labels);
        let regions = regions.as_ref();
        let index = |zone: &str| zones.keys().position(|name| *name == zone);
        let mut hints = BTreeMap::new();
        let mut routed = Vec::new();
        for endpoint in endpoints {
            routed.push(RoutedEndpoint {
                zone: index(&endpoint.zone),
                region: regions.and_then(|all| all.index(topology.region_of(&endpoint.zone)?)),
                hinted: !endpoint.hints.is_empty(),
                hints: endpoint
                    .hints
                    .iter()
                    .filter_map(|zone| index(zone))
                    .collect(),
                ..Default::default()
            });
            hints.insert(endpoint.pod.clone(), endpoint.hints.clone());
        }
        let is_hinted =
            !routed.is_empty() && follows_hints(routed.iter().map(|endpoint| endpoint.hinted));
        let mut state = Self {
            hints,
            is_hinted,
            worst_overload: None,
            in_zone_share: None,
            in_zone_without_hints: None,
            in_region_share: None,
            is_violation: is_hinted && !guarantee.holds(&zones, regions, &routed),
        };
        // No zone has a ready node, so no client sends traffic.
        if sent.is_empty() {
            return state;
        }

        let traffic = Traffic::follow(&sent, regions, &routed);
        // If the load is even, rounding can make the overload slightly negative.
        state.worst_overload = traffic.worst_overload.map(|overload| overload.max(0.0));
        state.in_zone_share = traffic.in_zone_share;
        if !labels.is_empty() && !routed.is_empty() {
            // If only one region is left, all traffic stays in it.
            state.in_region_share = Some(traffic.in_region_share.unwrap_or(1.0));
        }

        for endpoint in &mut routed {
            endpoint.hinted = false;
            endpoint.hints.clear();
        }
        state.in_zone_without_hints = Traffic::follow(&sent, regions, &routed).in_zone_share;
        state
    }

    /// Returns `(changes, moves)` for the pods present in both states. A move is a change between two non-empty hints.
    fn changes_since(&self, before: &Self) -> (u64, u64) {
        let mut changes = 0;
        let mut moves = 0;
        for (pod, hints) in &self.hints {
            if let Some(old_hints) = before.hints.get(pod)
                && old_hints != hints
            {
                changes += 1;
                moves += u64::from(!old_hints.is_empty() && !hints.is_empty());
            }
        }
        (changes, moves)
    }
}

/// Builds the regions from each zone's label. The cluster cache can't provide them: it still counts failed zones while
/// many nodes are NotReady.
fn regions(labels: &[&str]) -> Option<Regions> {
    let names: BTreeSet<&str> = labels.iter().copied().collect();
    if names.len() < 2 {
        return None;
    }
    let indices: BTreeMap<&str, u16> = names.iter().copied().zip(0..).collect();
    Some(Regions {
        names: names.into_iter().map(Arc::from).collect(),
        by_zone: labels.iter().map(|label| indices[label]).collect(),
        mixed_zones: Vec::new(),
    })
}

/// Slice writes caused by one event.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct WriteCounts {
    /// By the EndpointSlice controller.
    pub controller: u64,
    /// By zonewise's controller.
    pub drift: u64,
    /// Whether slices were still drifting when the simulator stopped resubmitting them.
    pub is_unsettled: bool,
}

/// Totals over a set of events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct EventCounts {
    pub events: u64,
    /// Hint changes on endpoints that existed before and after the event.
    pub hint_changes: u64,
    /// The changes from one zone to another. The remaining changes added or removed a hint.
    pub moved_hints: u64,
    /// How often the Service's hints turned on or off.
    pub flips: u64,
}

/// The combined results of any number of traces. A state is measured after each event.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Measurements {
    /// All events except start events.
    #[serde(flatten)]
    pub total: EventCounts,
    /// Events that changed the hints of an existing endpoint.
    pub plan_changes: u64,
    /// The number of states in which every endpoint has a hint, so that kube-proxy uses the hints.
    pub hinted_states: u64,
    /// The number of states in which kube-proxy uses hints that break the overload guarantee.
    pub violations: u64,
    /// The number of states that were measured although the hints had not stopped changing.
    pub unsettled_states: u64,
    /// The highest overload in any state: 0.2 is 20% above the average.
    pub worst_overload: f64,
    /// The busiest endpoint's overload, averaged over all states.
    pub mean_overload: f64,
    /// The in-zone fraction of traffic, averaged over all states.
    pub mean_in_zone_share: f64,
    /// The same if the Service never had hints.
    pub mean_in_zone_share_without_hints: f64,
    /// The in-region fraction of traffic, averaged over the states of traces with regions.
    pub mean_in_region_share: Option<f64>,
    /// Slices that the EndpointSlice controller wrote or deleted.
    pub controller_writes: u64,
    /// Slices resubmitted because their hints were outdated, or to store weights.
    pub drift_writes: u64,
    /// By [`Event::kind`].
    pub by_event: BTreeMap<&'static str, EventCounts>,
    #[serde(skip)]
    in_zone: RunningMean,
    #[serde(skip)]
    in_zone_without_hints: RunningMean,
    #[serde(skip)]
    in_region: RunningMean,
    #[serde(skip)]
    overload: RunningMean,
}

impl Measurements {
    /// Records an event that changed the state from `before` to `after`.
    pub(crate) fn add(
        &mut self,
        event: &Event,
        before: &MeasuredState,
        after: &MeasuredState,
        writes: WriteCounts,
    ) {
        let (changes, moves) = after.changes_since(before);
        let of_kind = self.by_event.entry(event.kind()).or_default();
        for counts in [&mut self.total, of_kind] {
            counts.events += 1;
            counts.hint_changes += changes;
            counts.moved_hints += moves;
            counts.flips += u64::from(after.is_hinted != before.is_hinted);
        }
        self.plan_changes += u64::from(changes > 0);
        self.hinted_states += u64::from(after.is_hinted);
        self.violations += u64::from(after.is_violation);
        self.unsettled_states += u64::from(writes.is_unsettled);
        self.controller_writes += writes.controller;
        self.drift_writes += writes.drift;
        if let Some(share) = after.in_zone_share {
            self.mean_in_zone_share = self.in_zone.add(share);
        }
        if let Some(share) = after.in_zone_without_hints {
            self.mean_in_zone_share_without_hints = self.in_zone_without_hints.add(share);
        }
        if let Some(share) = after.in_region_share {
            self.mean_in_region_share = Some(self.in_region.add(share));
        }
        if let Some(overload) = after.worst_overload {
            self.worst_overload = self.worst_overload.max(overload);
            self.mean_overload = self.overload.add(overload);
        }
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq)]
struct RunningMean {
    sum: f64,
    values: f64,
}

impl RunningMean {
    /// Returns the new mean.
    fn add(&mut self, value: f64) -> f64 {
        self.sum += value;
        self.values += 1.0;
        self.sum / self.values
    }
}

#[cfg(test)]
mod tests {
    use super::super::event::{Event, Pod, SimulatedNode};
    use super::*;

    fn topology(regions: &[&str]) -> Topology {
        let zones = ["zone-a", "zone-b"].map(str::to_owned);
        let regions = zones
            .iter()
            .cloned()
            .zip(regions.iter().map(ToString::to_string));
        let mut topology = Topology::new(&zones, &regions.collect());
        let node = |(node, zone): (&str, &str)| SimulatedNode {
            node: node.into(),
            zone: zone.into(),
            milli_cpu: 1000,
        };
        let start = Event::Start {
            nodes: [("n1", "zone-a"), ("n2", "zone-b")].map(node).into(),
            pods: Vec::<Pod>::new(),
        };
        topology.apply(&start).unwrap();
        topology
    }

    /// Each endpoint is `(zone, hint)`.
    fn state(endpoints: &[(&str, &str)]) -> MeasuredState {
        state_in(&[], None, endpoints)
    }

    fn state_in(
        regions: &[&str],
        weights: Option<&ZoneWeights>,
        endpoints: &[(&str, &str)],
    ) -> MeasuredState {
        let endpoints = endpoints
            .iter()
            .zip(1u8..)
            .map(|((zone, hint), index)| SliceEndpoint {
                pod: format!("p{index}"),
                ip: [10, 0, 0, index].into(),
                node: "n1".into(),
                zone: (*zone).into(),
                hints: if hint.is_empty() {
                    Vec::new()
                } else {
                    vec![(*hint).into()]
                },
            });
        let endpoints: Vec<SliceEndpoint> = endpoints.collect();
        let guarantee = Guarantee {
            heuristic: Heuristic::Auto,
            threshold: Threshold::KUBERNETES,
            has_one_ceiling: false,
            weights,
        };
        MeasuredState::of(&topology(regions), endpoints.iter(), guarantee)
    }

    #[test]
    fn load_is_relative_to_the_region_and_hints_must_not_cross_regions() {
        let (a, b) = ("zone-a", "zone-b");
        let measure = |regions: &[&str], hint| {
            let state = state_in(regions, None, &[(a, a), (b, hint), (b, b), (b, b)]);
            let percent = state.worst_overload.map(|load| (100.0 * load).round());
            (state.is_violation, percent, state.in_region_share)
        };
        assert_eq!(measure(&[], b), (true, Some(100.0), None));
        assert_eq!(measure(&["eu", "eu"], b), (true, Some(100.0), Some(1.0)));
        assert_eq!(measure(&["eu", "us"], b), (false, Some(0.0), Some(1.0)));
        assert_eq!(measure(&["eu", "us"], a), (true, Some(0.0), Some(0.75)));
        assert_eq!(measure(&["eu", "us"], ""), (false, Some(0.0), Some(0.5)));
    }

    #[test]
    fn stored_weights_decide_violations_but_not_loads() {
        let (a, b) = ("zone-a", "zone-b");
        let weights = ZoneWeights::parse("zone-a=1,zone-b=3").unwrap();
        let measure = |hint| {
            let state = state_in(&[], Some(&weights), &[(a, a), (a, hint), (b, b), (b, b)]);
            (state.is_violation, state.worst_overload)
        };
        assert_eq!(measure(b), (false, Some(1.0)));
        assert_eq!(measure(a), (true, Some(0.0)));
    }

    #[test]
    fn a_zone_below_its_minimum_is_a_violation_only_if_hints_are_followed() {
        let (a, b) = ("zone-a", "zone-b");
        let short = state(&[(a, a), (a, b), (b, b), (b, b)]);
        assert!(short.is_hinted && short.is_violation);
        assert_eq!(short.worst_overload, Some(1.0));
        let unhinted = state(&[(a, ""), (a, b), (b, b), (b, b)]);
        assert!(!unhinted.is_hinted && !unhinted.is_violation);
        assert_eq!(unhinted.in_zone_share, Some(0.5));
        assert!(!state(&[(a, a), (a, a), (b, b), (b, b)]).is_violation);
    }

    #[test]
    fn changes_and_moves_count_only_pods_in_both_states() {
        let (a, b) = ("zone-a", "zone-b");
        let before = state(&[(a, a), (a, b), (b, b)]);
        assert_eq!(
            state(&[(a, b), (a, ""), (b, b), (b, b)]).changes_since(&before),
            (2, 1)
        );
        assert_eq!(state(&[(a, a)]).changes_since(&before), (0, 0));
    }
}
