//! The cause and the remedy of each reason, as text.

use super::Reason;
use super::overload::{Overload, percent};
use crate::helm_test::HELM_TEST_MANAGER;
use crate::planner::capacity::{InsufficientNode, MAX_ZONES, Missing, ZONE_LABEL};
use crate::planner::heuristic::Heuristic;
use crate::planner::regions::{RegionLimit, RegionLoad};
use crate::planner::zone_set::ZoneSet;
use crate::planner::zoneless::Zoneless;
use crate::words::{self, Explanation, and_more};

const ANNOTATE: &str = "annotate the Service with zonewise.dev/heuristic:";
/// Only that command knows which setting is safe for a Service.
const ASK: &str = "zonewise recommend says whether a setting would help";
const PORTS_DIFFER: &str = "because the Service's ports have different endpoints";
const SEPARATE_PORT: &str = "add endpoints to the port, or move it to its own Service";
const UNTIL_CORRECTED: &str = "until it is corrected, the slice keeps its hints";

impl Reason {
    #[expect(clippy::too_many_lines, reason = "it lists every reason")]
    pub(super) fn explanation(&self) -> Explanation {
        match self {
            Self::InsufficientNodeInfo { first, more } => insufficient_nodes(first, *more),
            Self::NodesReadyInOneZoneOnly { zone, nodes } => one_zone_only(zone, *nodes),
            Self::Shortfall(shortfall) => shortfall.explanation(),
            Self::InRegion { region, reason } => in_region(region, reason),
            Self::RegionOverloaded { load, port, limit } => {
                region_overloaded(load, port.as_deref(), *limit)
            }
            Self::ZoneWithoutEndpoints { zone, port } => Explanation::new(
                format!(
                    "Zone {zone} has no ready endpoint{}, and PreferZone needs one in each zone to keep traffic in its region",
                    words::behind_port(port.as_deref())
                ),
                "add one",
            ),
            Self::ZoneNotNamed { zone, port } => Explanation::new(
                format!(
                    "With topology-mode: Auto, a hint must name zone {zone}{}, or ingress-nginx has no backend there, but \
                     naming it on all its endpoints needs over 8 zones in one hint or overloads one",
                    words::behind_port(port.as_deref())
                ),
                "without hints, every zone keeps its backends",
            ),
            Self::NoZoneSpecified(zoneless) => zoneless.explanation(),
            Self::PortBelowMinimum {
                port,
                zone,
                hinted,
                minimum,
            } => Explanation::new(
                format!(
                    "Zone {zone} would get {hinted} of the endpoints behind port {port:?} but needs {minimum}, {PORTS_DIFFER}"
                ),
                SEPARATE_PORT,
            ),
            Self::TooManyPorts => Explanation::new(
                "The Service's EndpointSlices have more than 256 different sets of ports",
                "split the ports over several Services",
            ),
            Self::DuplicatesDisagree {
                address,
                across_regions,
            } => duplicates_disagree(address, *across_regions),
            Self::SiblingsOutOfStep { siblings } => siblings_out_of_step(*siblings),
            Self::OptedOut => Explanation::new(
                "The topology annotation of the Service, or of its Namespace, says Disabled",
                "to use hints, first remove it",
            ),
            Self::NotOptedIn => Explanation::new("Not opted in", ASK),
            Self::Skipped(skip) => skip.explanation(),
            Self::OtherHeuristic { value } => other_heuristic(value),
            Self::LeftToKubernetes => Explanation::new(
                "Kubernetes writes the hints for the Service's trafficDistribution, with no ceiling on the load of an endpoint",
                ASK,
            ),
            Self::PreferSameNode => Explanation::without_remedy(
                "trafficDistribution is PreferSameNode, for which Kubernetes writes node hints",
            ),
            Self::InternalTrafficPolicyLocal => Explanation::new(
                "internalTrafficPolicy is Local and the Service has no external traffic, so kube-proxy uses only endpoints on \
                 its own node",
                "set internalTrafficPolicy: Cluster to use hints",
            ),
            Self::Headless => Explanation::new(
                "The Service has no cluster IP, so clients choose endpoints and kube-proxy follows no hints",
                "to use hints, create the Service again with a cluster IP",
            ),
            Self::OtherServiceProxy => Explanation::new(
                "The label service.kubernetes.io/service-proxy-name assigns the Service to a proxy other than kube-proxy",
                "to use hints, remove the label",
            ),
            Self::UnsupportedAddressType => Explanation::without_remedy(
                "kube-proxy uses hints only for address types IPv4 and IPv6",
            ),
            Self::UnknownService { has_label: true } => Explanation::new(
                "The slice's label kubernetes.io/service-name names a Service that does not exist",
                "create the Service, or correct the label",
            ),
            Self::UnknownService { has_label: false } => Explanation::without_remedy(
                "The slice has no label kubernetes.io/service-name, so it belongs to no Service",
            ),
            Self::ReservedService => Explanation::new(
                "zonewise never changes the EndpointSlices of default/kubernetes or its own, since the API server must reach \
                 both when zonewise fails",
                "no setting changes that",
            ),
            Self::IgnoredManager { manager } if &**manager == HELM_TEST_MANAGER => {
                Explanation::without_remedy(
                    "The slice belongs to helm test, which sets its hints by hand to measure the data plane",
                )
            }
            Self::IgnoredManager { manager } => Explanation::without_remedy(format!(
                "{manager} manages the slice, and --ignored-slice-managers excludes its slices: zonewise neither hints nor \
                 counts them"
            )),
            Self::ModeOff => Explanation::new(
                "zonewise is switched off here, by --mode Off or by zonewise.dev/mode on the Service or its Namespace",
                "to use hints, set that to Active",
            ),
            Self::InvalidAnnotation {
                kind,
                name,
                key,
                value,
                problem,
            } => Explanation::new(
                format!(
                    "{kind} {name} has the annotation {key}: {value:?}, which can't be used: {problem}"
                ),
                format!("{UNTIL_CORRECTED}, unless they could do harm"),
            ),
            Self::TooManyZones { zones } => too_many_zones(*zones),
            Self::NoBetterThanNone { zoneless } => no_better_than_none(zoneless.as_deref()),
            Self::NoOverlap {
                endpoints,
                threshold,
            } => Explanation::without_remedy(format!(
                "{} can't be shared between the zones so that more traffic stays in its zone and every endpoint stays within \
                 {} above the average",
                words::count(*endpoints as usize, "ready endpoint"),
                percent(*threshold)
            )),
            Self::OwnZonesOverloaded {
                worst_overload,
                threshold,
            } => Explanation::new(
                format!(
                    "With same-zone hints, an endpoint would carry {} above the average (the limit is {})",
                    worst_overload.percent(),
                    percent(*threshold)
                ),
                "spread endpoints over the zones by their shares",
            ),
            Self::PortOverloaded {
                port,
                worst_overload,
                threshold,
            } => Explanation::new(
                format!(
                    "The busiest endpoint behind port {port:?} would carry {} above the average (the limit is {}), {PORTS_DIFFER}",
                    worst_overload.percent(),
                    percent(*threshold)
                ),
                SEPARATE_PORT,
            ),
            Self::WeighedZonesWithoutCapacity => Explanation::new(
                "No zone in the annotation zonewise.dev/zone-weights has a counted node",
                "list zones with counted nodes, or remove the annotation",
            ),
            Self::NotSynced => Explanation::without_remedy(
                "The caches of Nodes, Services and EndpointSlices have not synced yet, so the slice keeps its hints",
            ),
            Self::UnreadableObject { kind, name, field } => Explanation::new(
                format!(
                    "The field {field} of {kind} {name} has an unexpected type or more items than the API allows"
                ),
                UNTIL_CORRECTED,
            ),
        }
    }
}

fn no_better_than_none(zoneless: Option<&Zoneless>) -> Explanation {
    match zoneless {
        None => Explanation::without_remedy(
            "Hints can't keep more traffic in its zone without overloading an endpoint",
        ),
        Some(zoneless) => {
            let explanation = zoneless.explanation();
            explanation.after("Hints need a ready endpoint in a known zone. ")
        }
    }
}

fn in_region(region: &str, reason: &Reason) -> Explanation {
    let explanation = match reason {
        // A remedy for one region may not be enough for the others.
        Reason::Shortfall(shortfall) => Explanation::without_remedy(shortfall.cause()),
        _ => reason.explanation(),
    };
    explanation.after(&format!("Region {region}: "))
}

fn region_overloaded(load: &RegionLoad, port: Option<&str>, limit: RegionLimit) -> Explanation {
    let cause = format!(
        "Region {} has {:.0}% of the traffic but {} of {} ready endpoints{}, so its load would be {} above the cluster's \
         average",
        load.name,
        load.share() * 100.0,
        load.endpoints,
        load.total_endpoints,
        words::behind_port(port),
        Overload::of(load.average().unwrap_or(1.0) - 1.0).percent(),
    );
    if !limit.is_set() {
        let cause = format!("{cause}, and hints within it would exceed the ceiling");
        return Explanation::new(cause, "add pods there".to_owned());
    }

    let remedy = match load.missing_endpoints(limit) {
        Some(more) => format!(
            "it needs at least {}",
            words::count(more, "more ready endpoint")
        ),
        None => "raise the limit".to_owned(),
    };
    let cause = format!("{cause}, and --region-overload allows {}", percent(limit.0));
    Explanation::new(cause, remedy)
}

/// The reason covers two limits: the zones of a cluster, and the zones that one hint can name.
fn too_many_zones(zones: usize) -> Explanation {
    if zones > MAX_ZONES {
        return Explanation::new(
            format!(
                "Counted nodes are in {zones} zones, and zonewise supports at most {MAX_ZONES}"
            ),
            format!(
                "correct their label {ZONE_LABEL}, or count fewer nodes with --capacity-node-selector"
            ),
        );
    }
    Explanation::new(
        format!(
            "There are {zones} zones, and an endpoint's hint can name {} at most",
            ZoneSet::MAX
        ),
        "give the Service enough endpoints for zonewise's Auto",
    )
}

fn one_zone_only(zone: &str, nodes: u32) -> Explanation {
    let nodes = match nodes {
        1 => "The only counted node is".to_owned(),
        nodes => format!("All {nodes} counted nodes are"),
    };
    Explanation::new(
        format!("{nodes} in zone {zone}"),
        "hints need Ready nodes in at least two zones",
    )
}

fn duplicates_disagree(address: &str, across_regions: bool) -> Explanation {
    let conflict = if across_regions {
        "is in different regions in two slices"
    } else {
        "is ready in one slice and not ready in another, so kube-proxy may drop it and overload the other endpoints"
    };
    Explanation::new(
        format!("{address} {conflict}"),
        "there are no hints until the slices agree",
    )
}

fn siblings_out_of_step(siblings: usize) -> Explanation {
    let others = match siblings {
        1 => "the Service's other EndpointSlice".to_owned(),
        count => format!("the Service's {count} other EndpointSlices"),
    };
    Explanation::new(
        format!(
            "Given the current hints of {others}, any hints for this slice would overload an endpoint"
        ),
        "it gets hints once the other hints are updated",
    )
}

/// Explains an unknown value of the topology annotation, and suggests the nearest known one.
fn other_heuristic(value: &str) -> Explanation {
    let own = value.strip_prefix("zonewise.dev/");
    let remark = match own {
        Some(_) => "this version does not support",
        None if value.trim() != value => "Kubernetes reads with its white space",
        None => "another implementation may act on",
    };
    let names = Heuristic::ALL.map(Heuristic::as_str).into_iter();
    let meant = words::nearest(own.unwrap_or(value), names.chain(["Disabled"]));
    let value = shortened(value);
    let cause = format!(
        "The topology annotation of the Service, or of its Namespace, says {value:?}, which {remark}"
    );
    let remedy = match meant {
        None => "to use zonewise, first remove it".to_owned(),
        // These two are Kubernetes' own values, so they belong in the annotation that the user has already set.
        Some(meant @ ("Auto" | "Disabled")) => format!("if you mean {meant}, use that exact value"),
        Some(meant) => format!("if you mean {meant}, {ANNOTATE} {meant}"),
    };
    Explanation::new(cause, remedy)
}

/// Names the nodes that lack a zone or CPU. An empty list means that no node counts at all.
fn insufficient_nodes(first: &[InsufficientNode], more: usize) -> Explanation {
    if first.is_empty() {
        let explanation = Explanation::new(
            "No node counts: none is Ready, outside the control plane, not a Windows node, and chosen by \
             --capacity-node-selector if that is set",
            "Hints need such nodes in at least two zones",
        );
        return explanation.joined_by(". ");
    }
    let lacks = |node: &InsufficientNode| {
        let missing: Vec<String> = node.missing.iter().map(describe).collect();
        format!("{} has {}", node.name, missing.join(" and "))
    };
    let nodes: Vec<String> = first.iter().map(lacks).collect();
    let cause = format!(
        "Node {}{}; weights that do not follow the load need this",
        nodes.join("; node "),
        and_more(more)
    );
    let remedy = "Exclude virtual nodes with --capacity-node-selector. Give other nodes what they lack, or exclude them too";
    Explanation::new(cause, remedy).joined_by(". ")
}

/// Truncates untrusted text for use in a message.
fn shortened(text: &str) -> &str {
    const MAX_CHARS: usize = 100;
    match text.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => &text[..end],
        None => text,
    }
}

fn describe(missing: &Missing) -> String {
    match missing {
        Missing::Zone => format!("no label {ZONE_LABEL}"),
        Missing::Cpu => "no allocatable CPU".into(),
        Missing::CpuAboveZero => "allocatable CPU of zero".into(),
        Missing::ReadableCpu(text) => format!("allocatable CPU {text:?}, which is not a quantity"),
    }
}
