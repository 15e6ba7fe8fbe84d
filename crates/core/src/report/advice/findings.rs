//! Every kind of finding: a fact about a Service that its owner should know. A finding can withhold suggestions, and never
//! changes a decision. To add a kind, add its entry to [`RULES`].

use super::Advice;
use super::demand::{is_on_every_node, is_stateful, nodes_left_out, ready};
use super::judge::{Source, Verdict, is_overload};
use super::steps::{LOOP_IS_OFF, LOOP_VALUES};
use super::suggestion::{Kind, Suggestion};
use crate::cluster::annotations::{CALLERS, ZONE_WEIGHTS};
use crate::cluster::name_hash::NameHash;
use crate::cluster::store::Bypass;
use crate::planner::capacity::Exclusion;
use crate::planner::heuristic::Heuristic;
use crate::planner::keep::Quality;
use crate::planner::reason::Reason;
use crate::report::command::quoted;
use crate::report::node_notes::{self, capacity_as_weights, isolation, tainted_share, zone_names};
use crate::report::{notes, split};
use crate::settings::WeightsFrom;
use crate::words::{busiest, count, share, short_list};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Severity {
    /// No advice can be trusted.
    Blocks,
    /// Hints can't help, so it is no problem to have none.
    Futile,
    /// A demand speaks against the weights. It withholds the advice if no suggestion holds under it.
    Objects,
    /// The traffic may not follow hints, so the gain is at most the listed one.
    Bypass,
    /// It accompanies the advice.
    Doubt,
    /// It accompanies one remedy, so the list of all Services omits it.
    Caveat,
    /// Only full records have it.
    Note,
}

pub(super) struct Rule {
    pub code: &'static str,
    pub severity: Severity,
    /// The fact in a few words.
    pub summary: &'static str,
    /// The fact and the next step as sentences, if the rule applies.
    pub find: fn(&Advice<'_>) -> Option<String>,
    /// The suggestions that it withholds.
    pub withholds: fn(&Suggestion) -> bool,
}

pub(super) struct Finding {
    pub rule: &'static Rule,
    pub sentence: String,
    /// Whether the Service has no advice because of it.
    pub withholds_all: bool,
}

const fn rule(
    severity: Severity,
    code: &'static str,
    summary: &'static str,
    find: fn(&Advice<'_>) -> Option<String>,
) -> Rule {
    Rule {
        code,
        severity,
        summary,
        find,
        withholds: match severity {
            Severity::Blocks | Severity::Futile => |_| true,
            _ => |_| false,
        },
    }
}

/// The severity of the findings with this `code`.
pub(super) fn severity(code: &str) -> Option<Severity> {
    let mut rules = RULES.iter();
    rules.find(|it| it.code == code).map(|it| it.severity)
}

pub(super) const FAILING_ZONE: &str = "FailingZone";
pub(super) const METRICS_PORTS: &str = "MetricsPorts";
pub(super) const UNMEASURED_THRESHOLD: &str = "UnmeasuredThreshold";

const CONTROL_PLANE: &str = "pods on left-out nodes: see --excluded-node-labels";

/// In the order of the output. A rule sees only the suggestions that the earlier ones leave.
#[rustfmt::skip]
pub(super) static RULES: &[Rule] = {
    use Severity::{Blocks, Caveat, Doubt, Futile, Note, Objects};
    &[
    rule(Blocks, "NoZones", "the nodes are not in two zones", |it| node_notes::without_zones(it.run.cluster, it.run.snapshot.capacity())),
    rule(Blocks, "InvalidAnnotation", "an annotation is invalid", invalid_annotation),
    rule(Blocks, "IstioMesh", "Istio ignores hints", |it| is_in_istio_mesh(it).then(|| {
        "The pods are in an Istio mesh, whose proxies ignore hints, so the figures hold only for clients outside the mesh. \
         For clients in the mesh, use Istio's locality load balancing.".into()
    })),
    rule(Blocks, "BothPoliciesLocal", "both traffic policies are Local", |it| has_both_local(it).then(|| {
        "externalTrafficPolicy and internalTrafficPolicy are both Local, so traffic through the load balancer, a node port or \
         the cluster IP stays on its node and gains nothing from hints. To use hints, set either policy to Cluster.".into()
    })),
    rule(Blocks, "PodsInCordonedZone", "pods still run in a cordoned zone", pods_in_cordoned_zone),
    rule(Blocks, FAILING_ZONE, "the load of a zone fell", |it| it.failing_zone.as_ref().map(|zone| format!(
        "In many Services, the load of the pods in {zone} fell. Either they fail, or their clients have left, and other weights \
         could send them more traffic. Check those pods. If the whole zone fails, run zonewise isolate {}.", quoted(zone)
    ))),
    rule(Futile, "OnePod", "hints can't help one pod", |it| (it.ready == 1 && allows_hints(it)).then(|| {
        "All clients use the only ready pod, whatever the hints say. To keep more traffic in its zone, run the clients there.".into()
    })),
    rule(Futile, "StatefulSetInOneZone", "hints can't help pods in one zone", |it| (is_in_one_zone(it) && is_stateful(it.run)).then(|| {
        "All ready pods are in one zone, and are numbered as in a StatefulSet, whose volumes can tie it to that zone. To keep \
         more traffic in its zone, run the clients there.".into()
    })),
    Rule {
        withholds: |it| it.change.pods.is_none(),
        ..rule(Futile, "OneZone", "hints alone can't help pods in one zone", |it| (is_in_one_zone(it) && !is_stateful(it.run)).then(|| {
            "All ready pods are in one zone, so no hint can keep the traffic of other zones in them.".into()
        }))
    },
    Rule {
        withholds: |it| it.change.pods.is_some(),
        ..rule(Doubt, "DaemonSet", "one pod on each node: see PreferSameNode", |it| is_daemon_set(it).then(|| {
            "One pod runs on each node, as in a DaemonSet, so the pods can't move. If clients may use the pod on their own \
             node, trafficDistribution: PreferSameNode or internalTrafficPolicy: Local keeps their traffic there.".into()
        }))
    },
    rule(Doubt, "HighThreshold", "the threshold is 200% or more", high_threshold),
    rule(Objects, "MeasuredDemand", "measured demand differs from the weights", measured_demand),
    rule(Objects, "PodsOnControlPlane", CONTROL_PLANE, |it| on_control_plane(it, &under(it, Source::ControlPlane, "With those nodes counted")?)),
    rule(Objects, "TaintedNodes", "tainted nodes skew the shares: see --capacity-node-selector", tainted_nodes),
    rule(Objects, "CordonedZone", "a zone is cordoned", cordoned_zone),
    rule(Doubt, "PodsOnControlPlane", CONTROL_PLANE, |it| on_control_plane(it, "").filter(|_| it.demand_of(Source::ControlPlane).is_none())),
    rule(Doubt, "PodsOnUnselectedNodes", "pods on unselected nodes", |it| Some(format!(
        "Pods of this Service run on nodes that --capacity-node-selector leaves out: {}. If clients run there too, select these \
         nodes as well.", node_names(it, Exclusion::NotSelected)?
    ))),
    rule(Severity::Bypass, "PodTargets", "the load balancer targets pods", |it| bypasses(it, &Bypass::PodTargets,
        "A load balancer sends traffic straight to the pods, and ignores hints. The figures hold only for clients in the cluster.")),
    rule(Severity::Bypass, "RouteBackend", "the proxy of an Ingress or HTTPRoute may pick pods itself", |it| match it.bypass.as_ref()? {
        Bypass::Route(kind) => Some(format!(
            "An {kind} sends to this Service, and most proxies pick its pods themselves. The figures hold only for clients of \
             the cluster IP."
        )),
        _ => None,
    }),
    rule(Severity::Bypass, "ExternalPolicyLocal", "external traffic stays on its node", |it| bypasses(it, &Bypass::ExternalLocal,
        "externalTrafficPolicy is Local, so traffic through the load balancer or a node port stays on its node and gains \
         nothing from hints. The figures hold only for clients in the cluster.")),
    rule(Severity::Bypass, "InternalPolicyLocal", "internal traffic stays on its node", |it| bypasses(it, &Bypass::InternalLocal,
        "internalTrafficPolicy is Local, so traffic to the cluster IP stays on its node and gains nothing from hints. The \
         figures hold only for external traffic.")),
    rule(Severity::Bypass, METRICS_PORTS, "only metrics ports", |it| bypasses(it, &Bypass::MetricsPorts,
        "Every port is for metrics. Prometheus scrapes them pod by pod, and ignores hints. The figures hold only for clients of \
         the cluster IP.")),
    rule(Severity::Bypass, "HeadlessTwin", "clients of a headless Service ignore hints", |it| match it.bypass.as_ref()? {
        Bypass::HeadlessTwin(twin) => Some(format!(
            "The headless Service {twin} has the same pods, and its clients ignore hints. The figures hold only for clients of \
             this Service's cluster IP."
        )),
        _ => None,
    }),
    rule(Doubt, "StickyClients", "changed hints move sticky clients", |it| it.run.record()?.policies.sticky.then(|| {
        "sessionAffinity is ClientIP, so a change of hints can move sticky clients to another pod: at the opt-in, and whenever \
         pods or nodes change. Use hints only if clients can lose their session.".into()
    })),
    rule(Caveat, UNMEASURED_THRESHOLD, "no measurement supports a higher threshold", |it| {
        it.of(Kind::Threshold).filter(|threshold| !it.is_advised(threshold)).map(|_| {
            "A higher threshold is not advised without measurements by the leader, or bytes by client zone. Its figures are \
             planned, and the true load can be much higher.".into()
        })
    }),
    rule(Caveat, "LoopOff", LOOP_IS_OFF, loop_off),
    rule(Note, "Planned", "", |it| (it.measured().is_empty() && it.has_advice()).then(|| {
        "The figures of this advice are planned: no measurement shows which zones send the traffic.".into()
    })),
    rule(Note, "WindowsNodes", "", |it| {
        let by_capacity = it.ready > 0 && it.run.is_proxied() && it.run.params.as_ref()?.zone_weights.is_none();
        node_notes::about_windows(it.run.snapshot.capacity()).filter(|_| by_capacity)
    }),
    rule(Note, "Unsettled", "", |it| notes::unsettled(it.run)),
    rule(Note, "Excluded", "", |it| it.run.is_excluded.then(|| {
        "The webhook's selectors exclude slices of this Service, so their hints do not change.".into()
    })),
    rule(Note, "IgnoredSlices", "", |it| notes::ignored(&it.run.before, it.run.settings)),
    // A Service without a ready endpoint has no doubts.
    rule(Note, "HighThreshold", "", |it| high_threshold(it).filter(|_| it.ready == 0)),
    rule(Note, "Cilium", "", |it| notes::cilium(it.run)),
    ]
};

pub(super) fn is_daemon_set(advice: &Advice<'_>) -> bool {
    advice.signs.is_daemon_set || is_on_every_node(advice.run)
}

/// Only an installation has an own Service. Without one, the settings do not show whether the loop will run.
fn loop_off(advice: &Advice<'_>) -> Option<String> {
    let settings = advice.run.settings;
    if settings.own_service.is_none() || settings.weights_from == WeightsFrom::Load {
        return None;
    }
    advice.of(Kind::Overlap)?;
    Some(format!(
        "The load loop of this installation is off, so nothing corrects an overload that the weights miss. To turn it on, set \
         the chart values {LOOP_VALUES}."
    ))
}

pub(super) fn overloaded_region(advice: &Advice<'_>) -> Option<String> {
    let region = advice.overloaded_region.as_ref()?;
    Some(format!(
        "Region {} has {}, with {:.1} times the average load of all pods.",
        region.name,
        count(region.endpoints as usize, "ready pod"),
        region.average()?
    ))
}

/// By the pods' sidecars, or by the labels that enable injection or ambient mode. `istio-injection` overrides `istio.io/rev`.
fn is_in_istio_mesh(advice: &Advice<'_>) -> bool {
    const INJECTION: &str = "istio-injection";
    if advice.signs.has_sidecars {
        return true;
    }
    let run = advice.run;
    let labels = run.cluster.namespace_labels(split(run.service).0);
    labels.is_some_and(|labels| {
        let is = |key, value: &str| labels.has(key, Some(&[value.to_owned()]));
        is(INJECTION, "enabled")
            || is("istio.io/dataplane-mode", "ambient")
            || (labels.has("istio.io/rev", None) && !labels.has(INJECTION, None))
    })
}

/// A Service that is opted in has this as the reason of its decision.
fn invalid_annotation(advice: &Advice<'_>) -> Option<String> {
    if !advice.run.may_opt_in() || advice.overlap.is_some() {
        return None;
    }
    let trial = &advice.proposer.as_ref()?.trial;
    let opted_in = trial.with_annotations(|it| it.heuristic = Some(Ok(Heuristic::Overlap)));
    let reason = opted_in.policy().obstacle()?;
    if !matches!(reason, Reason::InvalidAnnotation { .. }) {
        return None;
    }
    Some(format!("{} Correct it before you opt in.", reason.cause()))
}

fn high_threshold(advice: &Advice<'_>) -> Option<String> {
    notes::high_threshold(advice.run.threshold())
}

fn has_both_local(advice: &Advice<'_>) -> bool {
    let policies = advice.run.record().map(|it| it.policies);
    policies.is_some_and(|it| it.internal_local && it.external_local)
}

fn bypasses(advice: &Advice<'_>, sign: &Bypass, sentence: &str) -> Option<String> {
    (advice.bypass.as_ref() == Some(sign) && !has_both_local(advice)).then(|| sentence.into())
}

/// If the nodes allow no hints, that is the cause to name.
fn allows_hints(advice: &Advice<'_>) -> bool {
    advice.run.snapshot.capacity().capacity.obstacle().is_none()
}

fn is_in_one_zone(advice: &Advice<'_>) -> bool {
    let mut zones = ready(advice.run).map(|it| advice.run.snapshot.zone_of(it).counted());
    let first = zones.next().flatten();
    advice.ready > 1 && first.is_some() && zones.all(|it| it == first) && allows_hints(advice)
}

fn pods_in_cordoned_zone(advice: &Advice<'_>) -> Option<String> {
    let (run, capacity) = (advice.run, advice.run.snapshot.capacity());
    let mut zones = capacity.facts.cordoned_zones.clone();
    zones.retain(|zone| ready(run).any(|it| run.snapshot.zone_of(it).counted() == Some(*zone)));
    (!zones.is_empty()).then(|| {
        format!(
            "Every node in {} is cordoned, but pods of this Service still run there. {}",
            zone_names(capacity, &zones),
            isolation(capacity, &zones)
        )
    })
}

fn measured_demand(advice: &Advice<'_>) -> Option<String> {
    for suggestion in &advice.rejected {
        let Verdict::Rejected(source, result) = suggestion.verdict else {
            continue;
        };
        let change = match suggestion.kind {
            Kind::Overlap => "Overlap",
            Kind::Threshold => "a higher threshold",
            _ => "other pods",
        };
        // The load of one window is too little for a figure.
        let fact = match source {
            Source::Bytes => format!(
                "The clients' bytes differ from the weights. Under them, {change} would give {}.",
                figures(result)
            ),
            Source::Load => format!(
                "The pods' load differs from the weights, so the planned result of {change} is in doubt."
            ),
            _ => continue,
        };
        return Some(format!(
            "{fact} To correct the weights, list the calling Services in {CALLERS}."
        ));
    }
    None
}

fn on_control_plane(advice: &Advice<'_>, figures: &str) -> Option<String> {
    if node_notes::without_zones(advice.run.cluster, advice.run.snapshot.capacity()).is_some() {
        return None;
    }
    Some(format!(
        "Pods of this Service run on nodes that are left out as control plane: {}.{figures} If clients run there too, count \
         these nodes with --excluded-node-labels ''.",
        node_names(advice, Exclusion::ControlPlane)?
    ))
}

fn tainted_nodes(advice: &Advice<'_>) -> Option<String> {
    let figures = under(advice, Source::Untainted, "Without those nodes")?;
    let capacity = advice.run.snapshot.capacity();
    Some(format!(
        "{}{figures} If clients run only on the other nodes, select those with --capacity-node-selector, or set \
         {ZONE_WEIGHTS}: \"{}\". Otherwise set these weights from measured load, or list {CALLERS}.",
        tainted_share(capacity),
        capacity_as_weights(capacity.facts.without_tainted.as_ref()?, &[])
    ))
}

/// Applies if the decided hints or a suggestion count on a zone that takes no new pods.
fn cordoned_zone(advice: &Advice<'_>) -> Option<String> {
    let decided = advice
        .demand_of(Source::Uncordoned)
        .and_then(|it| it.decided);
    let is_harmful = advice.proposer.is_some()
        && decided.is_some_and(|it| is_overload(it.worst_overload, advice.run.threshold()));
    let mut rejected = advice.rejected.iter();
    let objects = rejected.any(|it| matches!(it.verdict, Verdict::Rejected(Source::Uncordoned, _)));
    let capacity = advice.run.snapshot.capacity();
    let zones = &capacity.facts.cordoned_zones;
    ((is_harmful || objects) && pods_in_cordoned_zone(advice).is_none()).then(|| {
        format!(
            "Every node in {} is cordoned, so no pod can start there.{} Uncordon the nodes, or once no client runs there, set \
             {ZONE_WEIGHTS}: \"{}\".",
            zone_names(capacity, zones),
            under(advice, Source::Uncordoned, "Once its clients are gone").unwrap_or_default(),
            capacity_as_weights(capacity, zones)
        )
    })
}

/// A sentence with the results of the decided hints and of Overlap under a demand. `None` if there is no such demand.
fn under(advice: &Advice<'_>, source: Source, condition: &str) -> Option<String> {
    let demand = advice.demand_of(source)?;
    let overlap = advice.overlap.as_ref();
    let overlap = overlap.and_then(|it| demand.outcome(advice.run, &it.hints.slices));
    let overlap = overlap.map(|it| {
        format!(
            "; Overlap, planned with the present settings, would give {}",
            figures(it)
        )
    });
    let sentence = |it| {
        format!(
            " {condition}: {}{}.",
            figures(it),
            overlap.unwrap_or_default()
        )
    };
    Some(demand.decided.map(sentence).unwrap_or_default())
}

fn figures(it: Quality) -> String {
    let (in_zone, load) = (share(Some(it.in_zone)), busiest(Some(it.worst_overload)));
    format!("in zone {in_zone}, busiest {load}")
}

/// The nodes of ready endpoints that are left out for this `cause`. `None` if there are none.
fn node_names(advice: &Advice<'_>, cause: Exclusion) -> Option<String> {
    let nodes = Some(nodes_left_out(advice.run, cause)).filter(|it| !it.is_empty())?;
    let ignored = advice.run.snapshot.capacity().capacity.ignored.iter();
    let names = ignored.map(|(name, _)| &**name);
    let names = names.filter(|name| nodes.binary_search(&NameHash::of(name)).is_ok());
    Some(short_list(&names.collect::<Vec<_>>()))
}
