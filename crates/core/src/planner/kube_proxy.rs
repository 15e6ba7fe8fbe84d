//! A model of how kube-proxy uses hints (`topologyModeFromHints` in k8s.io/kubernetes/pkg/proxy), per node and per
//! zone.
//!
//! Node hints take precedence, as they do since Kubernetes 1.34 enabled the feature gate
//! `PreferSameTrafficDistribution`.

use strum::IntoStaticStr;

use super::auto::Origin;
use super::evaluation::Evaluation;
use super::zone_set::ZoneSet;

/// How an endpoint's zone hints, or its node hints, match one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Naming {
    /// There are none.
    Nothing,
    /// The hints name only other nodes or zones.
    Others,
    /// The hints name this node or its zone.
    This,
}

impl Naming {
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
    /// Its node hints.
    pub nodes: Naming,
    /// Its zone hints.
    pub zones: Naming,
}

/// Which endpoints kube-proxy spreads its node's traffic over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
pub enum TrafficMode {
    /// The endpoints hinted for the node.
    PreferSameNode,
    /// The endpoints hinted for the zone.
    PreferSameZone,
    /// All ready ones, and why.
    Cluster(ClusterBecause),
}

/// Why kube-proxy ignores hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClusterBecause {
    /// There is nothing to choose from.
    NoReadyEndpoint,
    /// A ready endpoint has no zone hint, which disables all zone hints.
    EndpointWithoutHint,
    /// Every endpoint has a zone hint, but no hint names this zone.
    ZoneNotNamed,
}

impl TrafficMode {
    /// Kubernetes' word for it; the empty word of kube-proxy's code is `Cluster` here.
    pub fn word(self) -> &'static str {
        self.into()
    }

    /// Why kube-proxy ignores the hints, if it does.
    pub fn because(self) -> Option<&'static str> {
        match self {
            Self::PreferSameNode | Self::PreferSameZone => None,
            Self::Cluster(ClusterBecause::NoReadyEndpoint) => Some("no endpoint is ready"),
            Self::Cluster(ClusterBecause::EndpointWithoutHint) => {
                Some("a ready endpoint has no zone hint")
            }
            Self::Cluster(ClusterBecause::ZoneNotNamed) => Some("no endpoint names the zone"),
        }
    }
}

/// The mode of kube-proxy on a node, given every ready endpoint of one port.
pub fn mode(endpoints: impl IntoIterator<Item = ReadyEndpoint>) -> TrafficMode {
    let endpoints: Vec<ReadyEndpoint> = endpoints.into_iter().collect();
    let any_nodes = |naming| endpoints.iter().any(|endpoint| endpoint.nodes == naming);
    let any_zones = |naming| endpoints.iter().any(|endpoint| endpoint.zones == naming);
    if endpoints.is_empty() {
        TrafficMode::Cluster(ClusterBecause::NoReadyEndpoint)
    } else if !any_nodes(Naming::Nothing) && any_nodes(Naming::This) {
        TrafficMode::PreferSameNode
    } else if any_zones(Naming::Nothing) {
        TrafficMode::Cluster(ClusterBecause::EndpointWithoutHint)
    } else if any_zones(Naming::This) {
        TrafficMode::PreferSameZone
    } else {
        TrafficMode::Cluster(ClusterBecause::ZoneNotNamed)
    }
}

/// A ready endpoint with its zone and hints, as indices into the zones with capacity.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RoutedEndpoint {
    /// Its own zone, if that zone has capacity.
    pub zone: Option<usize>,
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
    /// The endpoint as seen from a hinted node in `zone`. Any node hint within the zone counts as a match.
    fn on_named_node(&self, zone: usize) -> ReadyEndpoint {
        ReadyEndpoint {
            nodes: Naming::of(self.node_hinted, self.node_hints.contains(&zone)),
            ..self.on_other_node(zone)
        }
    }

    /// The endpoint as seen from a node in `zone` that appears in no node hint.
    fn on_other_node(&self, zone: usize) -> ReadyEndpoint {
        ReadyEndpoint {
            nodes: Naming::of(self.node_hinted, false),
            zones: Naming::of(self.hinted, self.hints.contains(&zone)),
        }
    }
}

/// Where each zone's traffic goes, assuming that traffic is proportional to the zones' weights.
///
/// How much traffic a single node has, zones' weights do not tell: with [`TrafficMode::PreferSameNode`] in any zone there are
/// modes and no loads.
#[derive(Debug, Clone, PartialEq)]
pub struct Traffic {
    /// kube-proxy's mode, by zone. If node hints name nodes of a zone, this is the mode on those nodes.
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
}

impl Traffic {
    /// Follows the hints of every ready endpoint of a Service.
    pub fn follow(weights: &[u64], endpoints: &[RoutedEndpoint]) -> Self {
        let zones = 0..weights.len();
        let on_named = |zone| mode(endpoints.iter().map(|e| e.on_named_node(zone)));
        let elsewhere = |zone| mode(endpoints.iter().map(|e| e.on_other_node(zone)));
        let modes: Vec<TrafficMode> = zones.clone().map(on_named).collect();
        let has_loads = !endpoints.is_empty() && !modes.contains(&TrafficMode::PreferSameNode);
        let evaluation = has_loads.then(|| evaluate(weights, endpoints));
        let evaluation = evaluation.as_ref();
        Self {
            modes_elsewhere: zones.clone().map(elsewhere).collect(),
            overload: zones
                .map(|zone| evaluation.and_then(|e| e.overload_of(number(zone)?)))
                .collect(),
            worst_overload: evaluation.map(Evaluation::worst_overload),
            in_zone_share: evaluation.map(Evaluation::in_zone),
            modes,
        }
    }
}

/// Evaluates the zone hints of a Service's ready endpoints. If one endpoint has no hint, kube-proxy ignores all hints.
pub fn evaluate<'a>(weights: &'a [u64], endpoints: &[RoutedEndpoint]) -> Evaluation<'a> {
    let is_followed = endpoints.iter().all(|endpoint| endpoint.hinted);
    let endpoint = |endpoint: &RoutedEndpoint| {
        let origin = endpoint.zone.and_then(number);
        let hints = endpoint.hints.iter().filter(|_| is_followed);
        (
            origin.map_or(Origin::Homeless, Origin::Zone),
            hints.filter_map(|zone| number(*zone)).collect::<ZoneSet>(),
        )
    };
    Evaluation::of(weights, endpoints.iter().map(endpoint))
}

fn number(zone: usize) -> Option<u16> {
    zone.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const BARE: ReadyEndpoint = ReadyEndpoint {
        nodes: Naming::Nothing,
        zones: Naming::Nothing,
    };
    const OTHERS: ReadyEndpoint = ReadyEndpoint {
        zones: Naming::Others,
        ..BARE
    };
    const OURS: ReadyEndpoint = ReadyEndpoint {
        zones: Naming::This,
        ..BARE
    };

    #[test]
    fn hints_are_followed_when_all_have_one_and_one_names_the_zone() {
        assert_eq!(mode([OURS, OTHERS]), TrafficMode::PreferSameZone);
    }

    #[test]
    fn one_endpoint_without_a_hint_turns_hints_off() {
        assert_eq!(
            mode([OURS, BARE]),
            TrafficMode::Cluster(ClusterBecause::EndpointWithoutHint)
        );
    }

    #[test]
    fn a_zone_that_nobody_names_uses_all() {
        assert_eq!(
            mode([OTHERS]),
            TrafficMode::Cluster(ClusterBecause::ZoneNotNamed)
        );
        assert_eq!(
            mode([]),
            TrafficMode::Cluster(ClusterBecause::NoReadyEndpoint)
        );
    }

    fn with_nodes(endpoint: ReadyEndpoint, nodes: Naming) -> ReadyEndpoint {
        ReadyEndpoint { nodes, ..endpoint }
    }

    #[test]
    fn node_hints_come_first_where_all_have_one_and_one_names_the_node() {
        let on_named = [
            with_nodes(OURS, Naming::This),
            with_nodes(OTHERS, Naming::Others),
        ];
        assert_eq!(mode(on_named), TrafficMode::PreferSameNode);
        let elsewhere = on_named.map(|endpoint| with_nodes(endpoint, Naming::Others));
        assert_eq!(mode(elsewhere), TrafficMode::PreferSameZone);
        assert_eq!(mode([on_named[0], OTHERS]), TrafficMode::PreferSameZone);
        assert_eq!(
            mode([with_nodes(BARE, Naming::This), BARE]),
            TrafficMode::Cluster(ClusterBecause::EndpointWithoutHint)
        );
    }

    #[test]
    fn with_node_hints_there_are_modes_and_no_loads() {
        let on_node_of = |zone| RoutedEndpoint {
            zone: Some(zone),
            node_hinted: true,
            node_hints: vec![zone],
            ..RoutedEndpoint::default()
        };
        let traffic = Traffic::follow(&[1, 1, 1], &[on_node_of(0), on_node_of(2)]);
        let without = TrafficMode::Cluster(ClusterBecause::EndpointWithoutHint);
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
        let traffic = Traffic::follow(&[3, 1], &[bare(0), bare(1)]);
        assert_eq!(
            traffic.modes,
            [TrafficMode::Cluster(ClusterBecause::EndpointWithoutHint); 2]
        );
        assert_eq!(traffic.worst_overload, Some(0.0));
        assert!((traffic.in_zone_share.unwrap() - 0.5).abs() < 1e-9);
    }
}
