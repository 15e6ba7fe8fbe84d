//! A model of how kube-proxy uses hints (`topologyModeFromHints` in k8s.io/kubernetes/pkg/proxy), per node and per
//! zone.
//!
//! Node hints take precedence, as they do since Kubernetes 1.34 enabled the feature gate
//! `PreferSameTrafficDistribution`.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::auto::Origin;
use super::evaluation::Evaluation;
use super::regions::{RegionLoad, Regions};
use super::zone_set::ZoneSet;

/// How an endpoint's zone hints, or its node hints, match one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HintMatch {
    /// The endpoint has no such hints.
    Nothing,
    /// The hints name only other nodes or zones.
    Others,
    /// The hints name this node or its zone.
    This,
}

impl HintMatch {
    fn of(hinted: bool, names_this: bool) -> Self {
        match (hinted, names_this) {
            (_, true) => Self::This,
            (true, false) => Self::Others,
            (false, false) => Self::Nothing,
        }
    }
}

/// A ready endpoint as kube-proxy on one node sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadyEndpoint {
    /// Whether `hints.forNodes` names the node of this kube-proxy.
    pub nodes: HintMatch,
    /// Whether `hints.forZones` names the zone of this kube-proxy.
    pub zones: HintMatch,
}

/// Which endpoints kube-proxy spreads its node's traffic over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr, Serialize, Deserialize)]
pub enum TrafficMode {
    /// The endpoints hinted for the node.
    PreferSameNode,
    /// The endpoints hinted for the zone.
    PreferSameZone,
    /// All ready endpoints.
    Cluster(FallbackCause),
}

/// Why kube-proxy ignores hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FallbackCause {
    /// No endpoint is ready.
    NoReadyEndpoint,
    /// A ready endpoint has no zone hint, which disables all zone hints.
    EndpointWithoutHint,
    /// Every endpoint has a zone hint, but no hint names this zone.
    ZoneNotNamed,
}

impl TrafficMode {
    /// Kubernetes' name for the mode. `Cluster` is the empty string in kube-proxy's code.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Why kube-proxy ignores the hints, if it does.
    pub fn because(self) -> Option<&'static str> {
        match self {
            Self::PreferSameNode | Self::PreferSameZone => None,
            Self::Cluster(FallbackCause::NoReadyEndpoint) => Some("no endpoint is ready"),
            Self::Cluster(FallbackCause::EndpointWithoutHint) => {
                Some("a ready endpoint has no zone hint")
            }
            Self::Cluster(FallbackCause::ZoneNotNamed) => Some("no endpoint names the zone"),
        }
    }
}

/// Whether kube-proxy follows the hints on a port: one ready endpoint without a hint disables all of them. `hinted` says
/// for each ready endpoint whether it has a hint.
pub fn follows_hints(hinted: impl IntoIterator<Item = bool>) -> bool {
    hinted.into_iter().all(|is_hinted| is_hinted)
}

/// The mode of kube-proxy on a node, given every ready endpoint of one port.
pub fn mode(endpoints: impl IntoIterator<Item = ReadyEndpoint>) -> TrafficMode {
    let endpoints: Vec<ReadyEndpoint> = endpoints.into_iter().collect();
    let any_nodes = |naming| endpoints.iter().any(|endpoint| endpoint.nodes == naming);
    let any_zones = |naming| endpoints.iter().any(|endpoint| endpoint.zones == naming);
    if endpoints.is_empty() {
        TrafficMode::Cluster(FallbackCause::NoReadyEndpoint)
    } else if !any_nodes(HintMatch::Nothing) && any_nodes(HintMatch::This) {
        TrafficMode::PreferSameNode
    } else if !follows_hints(
        endpoints
            .iter()
            .map(|endpoint| endpoint.zones != HintMatch::Nothing),
    ) {
        TrafficMode::Cluster(FallbackCause::EndpointWithoutHint)
    } else if any_zones(HintMatch::This) {
        TrafficMode::PreferSameZone
    } else {
        TrafficMode::Cluster(FallbackCause::ZoneNotNamed)
    }
}

/// A ready endpoint with its zone and hints, as indices into the zones with capacity.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RoutedEndpoint {
    /// Its own zone, if that zone has capacity.
    pub zone: Option<usize>,
    /// Its region, if the cluster has several.
    pub region: Option<u16>,
    /// Whether it has any zone hint, even for a zone without capacity.
    pub hinted: bool,
    /// The zones with capacity that it is hinted for.
    pub hints: Vec<usize>,
    /// Whether it has any node hint.
    pub node_hinted: bool,
    /// The zones of its hinted nodes, except zones without capacity.
    pub node_hints: Vec<usize>,
}

impl RoutedEndpoint {
    /// Each zone in `hints`, once.
    pub fn distinct_hints(&self) -> impl Iterator<Item = usize> {
        let hints = self.hints.iter().enumerate();
        let first_mentions = hints.filter(|(index, zone)| !self.hints[..*index].contains(zone));
        first_mentions.map(|(_, zone)| *zone)
    }

    /// The endpoint as seen from a hinted node in `zone`. Any node hint within the zone counts as a match.
    fn on_named_node(&self, zone: usize) -> ReadyEndpoint {
        ReadyEndpoint {
            nodes: HintMatch::of(self.node_hinted, self.node_hints.contains(&zone)),
            ..self.on_other_node(zone)
        }
    }

    /// The endpoint as seen from a node in `zone` that appears in no node hint.
    fn on_other_node(&self, zone: usize) -> ReadyEndpoint {
        ReadyEndpoint {
            nodes: HintMatch::of(self.node_hinted, false),
            zones: HintMatch::of(self.hinted, self.hints.contains(&zone)),
        }
    }
}

/// Where each zone's traffic goes, assuming that traffic is proportional to the zones' weights.
///
/// Zone weights do not give the traffic of a single node. So the loads are unknown if any zone uses
/// [`TrafficMode::PreferSameNode`].
#[derive(Debug, Clone, PartialEq)]
pub struct Traffic {
    /// kube-proxy's mode, by zone. In a zone with node hints, this is the mode on the hinted nodes.
    pub modes: Vec<TrafficMode>,
    /// The mode on all other nodes, by zone.
    pub modes_elsewhere: Vec<TrafficMode>,
    /// The overload of the busiest endpoint that each zone uses: 0.2 is 20% above the average. `None` without
    /// endpoints.
    pub overload: Vec<Option<f64>>,
    /// The highest overload of any endpoint.
    pub worst_overload: Option<f64>,
    /// The share of the traffic that stays in its zone, from 0 to 1. `None` without endpoints.
    pub in_zone_share: Option<f64>,
    /// The share of the traffic that stays in its region. `None` without endpoints, or if the cluster is one region.
    pub in_region_share: Option<f64>,
    /// The load that each region has if traffic stays in its region. Empty if the cluster is one region.
    pub regions: Vec<RegionLoad>,
}

impl Traffic {
    /// Computes the traffic from the hints of all of a Service's ready endpoints.
    pub fn follow(
        weights: &[u64],
        regions: Option<&Regions>,
        endpoints: &[RoutedEndpoint],
    ) -> Self {
        let mut modes = Vec::with_capacity(weights.len());
        let mut modes_elsewhere = Vec::with_capacity(weights.len());
        for (zone, deciding) in deciding_endpoints(weights.len(), endpoints)
            .iter()
            .enumerate()
        {
            let deciding = || deciding.iter().flatten();
            modes.push(mode(
                deciding().map(|endpoint| endpoint.on_named_node(zone)),
            ));
            modes_elsewhere.push(mode(
                deciding().map(|endpoint| endpoint.on_other_node(zone)),
            ));
        }

        let mut region_loads = Vec::new();
        if let Some(regions) = regions {
            let located = endpoints.iter().filter_map(|endpoint| endpoint.region);
            region_loads = regions.loads(weights, located);
        }

        if endpoints.is_empty() || modes.contains(&TrafficMode::PreferSameNode) {
            return Self {
                modes,
                modes_elsewhere,
                overload: vec![None; weights.len()],
                worst_overload: None,
                in_zone_share: None,
                in_region_share: None,
                regions: region_loads,
            };
        }

        let evaluation = evaluate(weights, regions, endpoints);
        Self {
            modes,
            modes_elsewhere,
            overload: evaluation.overloads(),
            worst_overload: Some(evaluation.worst_overload()),
            in_zone_share: Some(evaluation.in_zone()),
            in_region_share: evaluation.in_region(),
            regions: region_loads,
        }
    }
}

/// Evaluates the zone hints of a Service's ready endpoints. If one endpoint has no hint, kube-proxy ignores all hints.
pub fn evaluate<'a>(
    weights: &'a [u64],
    regions: Option<&Regions>,
    endpoints: &[RoutedEndpoint],
) -> Evaluation<'a> {
    let is_followed = follows_hints(endpoints.iter().map(|endpoint| endpoint.hinted));
    let hints = |endpoint: &RoutedEndpoint| -> ZoneSet {
        if !is_followed {
            return ZoneSet::EMPTY;
        }
        endpoint
            .hints
            .iter()
            .filter_map(|zone| number(*zone))
            .collect()
    };
    let origin = |endpoint: &RoutedEndpoint| match endpoint.zone.and_then(number) {
        Some(zone) => Origin::Zone(zone),
        None => Origin::Uncounted,
    };

    let by_zone = endpoints
        .iter()
        .map(|endpoint| (origin(endpoint), hints(endpoint)));
    let evaluation = Evaluation::of(weights, by_zone);
    let Some(regions) = regions else {
        return evaluation;
    };
    let by_region = endpoints
        .iter()
        .map(|endpoint| (endpoint.region, hints(endpoint)));
    evaluation.with_regions(regions, by_region)
}

/// For each zone, a few endpoints that give the same [`mode`] as all of them. The mode depends only on whether some
/// endpoint names the zone, names a node in it, has no zone hint, has no node hint, or exists at all.
fn deciding_endpoints(
    zones: usize,
    endpoints: &[RoutedEndpoint],
) -> Vec<[Option<&RoutedEndpoint>; 5]> {
    let unhinted = endpoints.iter().find(|endpoint| !endpoint.hinted);
    let without_nodes = endpoints.iter().find(|endpoint| !endpoint.node_hinted);

    // The first two places are for an endpoint that names the zone, and for one that names a node in it.
    let mut deciding = vec![[None, None, unhinted, without_nodes, endpoints.first()]; zones];
    for endpoint in endpoints {
        for (kind, named) in [&endpoint.hints, &endpoint.node_hints]
            .into_iter()
            .enumerate()
        {
            for &zone in named.iter().filter(|zone| **zone < zones) {
                deciding[zone][kind] = Some(endpoint);
            }
        }
    }
    deciding
}

fn number(zone: usize) -> Option<u16> {
    zone.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const BARE: ReadyEndpoint = ReadyEndpoint {
        nodes: HintMatch::Nothing,
        zones: HintMatch::Nothing,
    };
    const OTHERS: ReadyEndpoint = ReadyEndpoint {
        zones: HintMatch::Others,
        ..BARE
    };
    const OURS: ReadyEndpoint = ReadyEndpoint {
        zones: HintMatch::This,
        ..BARE
    };

    #[test]
    fn complete_zone_hints_are_followed_in_a_hinted_zone() {
        assert_eq!(mode([OURS, OTHERS]), TrafficMode::PreferSameZone);
    }

    #[test]
    fn one_endpoint_without_a_hint_turns_hints_off() {
        assert_eq!(
            mode([OURS, BARE]),
            TrafficMode::Cluster(FallbackCause::EndpointWithoutHint)
        );
    }

    #[test]
    fn a_zone_without_hints_uses_all_endpoints() {
        assert_eq!(
            mode([OTHERS]),
            TrafficMode::Cluster(FallbackCause::ZoneNotNamed)
        );
        assert_eq!(
            mode([]),
            TrafficMode::Cluster(FallbackCause::NoReadyEndpoint)
        );
    }

    fn with_nodes(endpoint: ReadyEndpoint, nodes: HintMatch) -> ReadyEndpoint {
        ReadyEndpoint { nodes, ..endpoint }
    }

    #[test]
    fn complete_node_hints_take_precedence_on_a_hinted_node() {
        let on_named = [
            with_nodes(OURS, HintMatch::This),
            with_nodes(OTHERS, HintMatch::Others),
        ];
        assert_eq!(mode(on_named), TrafficMode::PreferSameNode);
        let elsewhere = on_named.map(|endpoint| with_nodes(endpoint, HintMatch::Others));
        assert_eq!(mode(elsewhere), TrafficMode::PreferSameZone);
        assert_eq!(mode([on_named[0], OTHERS]), TrafficMode::PreferSameZone);
        assert_eq!(
            mode([with_nodes(BARE, HintMatch::This), BARE]),
            TrafficMode::Cluster(FallbackCause::EndpointWithoutHint)
        );
    }

    #[test]
    fn loads_are_unknown_with_node_hints() {
        let on_node_of = |zone| RoutedEndpoint {
            zone: Some(zone),
            node_hinted: true,
            node_hints: vec![zone],
            ..RoutedEndpoint::default()
        };
        let traffic = Traffic::follow(&[1, 1, 1], None, &[on_node_of(0), on_node_of(2)]);
        let without = TrafficMode::Cluster(FallbackCause::EndpointWithoutHint);
        assert_eq!(
            traffic.modes,
            [
                TrafficMode::PreferSameNode,
                without,
                TrafficMode::PreferSameNode
            ]
        );
        assert_eq!(traffic.modes_elsewhere, [without; 3]);
        assert_eq!(traffic.overload, [None; 3]);
        assert_eq!(
            (traffic.worst_overload, traffic.in_zone_share),
            (None, None)
        );
    }

    #[test]
    fn traffic_follows_hints_and_spreads_evenly_over_them() {
        let hinted = |zone, hint| RoutedEndpoint {
            zone: Some(zone),
            hinted: true,
            hints: vec![hint],
            ..RoutedEndpoint::default()
        };
        let traffic = Traffic::follow(
            &[1, 1],
            None,
            &[hinted(0, 0), hinted(0, 1), hinted(0, 1), hinted(1, 1)],
        );
        assert_eq!(traffic.modes, [TrafficMode::PreferSameZone; 2]);
        assert_eq!(traffic.worst_overload, Some(1.0));
        assert!((traffic.overload[1].unwrap() - (2.0 / 3.0 - 1.0)).abs() < 1e-9);
        assert!((traffic.in_zone_share.unwrap() - (0.5 + 0.5 / 3.0)).abs() < 1e-9);
    }

    #[test]
    fn without_hints_every_endpoint_carries_the_average() {
        let bare = |zone| RoutedEndpoint {
            zone: Some(zone),
            ..RoutedEndpoint::default()
        };
        let traffic = Traffic::follow(&[3, 1], None, &[bare(0), bare(1)]);
        assert_eq!(
            traffic.modes,
            [TrafficMode::Cluster(FallbackCause::EndpointWithoutHint); 2]
        );
        assert_eq!(traffic.worst_overload, Some(0.0));
        assert!((traffic.in_zone_share.unwrap() - 0.5).abs() < 1e-9);
    }
}
