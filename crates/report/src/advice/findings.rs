//! Every kind of finding: a fact about a Service that its owner should know. A finding can withhold suggestions, and never
//! changes a decision. To add a kind, add its entry to [`RULES`].
//!
//! `cluster/facts/suitability.rs` decides whether hints suit a Service. The findings about that
//! only word its objections.
//!
//! Users see a finding as a *caveat*, unless it is a `Note`:
//!
//! | caveat | fact | effect on the advice |
//! |---|---|---|
//! | `NoZones`, `Excluded`, `InvalidAnnotation`, `IstioMesh`, `KumaMesh`, `ConsulMesh`, `BothPoliciesLocal`, `PodsInCordonedZone`, `PodsOnNotReadyNodes`, `FailingZone` | the nodes lack zones, an opt-in would fail, no client follows hints, or a zone is drained or fails | no advice |
//! | `OnePod`, `StatefulSetInOneZone`, `OneZone` | hints can't help | missing hints are not listed as a problem. `--fail-on strip` still fails for them |
//! | `MeasuredDemand`, `TaintedNodes`, `PodsOnControlPlane`, `LoadBalancerNodes`, `CordonedZone` | the load, the bytes or other nodes suggest shares that differ from the weights | a step is advised only if it also gains, and overloads no pod, under those shares |
//! | `PodTargets`, `RouteBackend`, `KnativeRevision`, `ExternalPolicyLocal`, `InternalPolicyLocal`, `MetricsPorts`, `HeadlessTwin` | traffic may bypass kube-proxy | no action, and the totals count no gain, unless `--traffic-query` gives bytes |
//! | `Twin` | a route, a load balancer or a `Local` policy sends to another Service on the same pods | none, but the totals of commands count no gain |
//! | `Accelerator`, `ResourceClaim` | a device may limit the pods, so their CPU shows no headroom | no action |
//! | `MostlyWindows` | half of the capacity or more is on Windows nodes, which ignore hints | the same, whatever the bytes |
//! | `Kafka` | a port suggests a broker, whose clients pick their pods themselves | the same |
//! | `DataPlane` | nodes ignore all hints, or the data plane could not be read | the same |
//! | `UnseenOptIn` | the data plane needs a `topology-mode` that the Service lacks | no advice on pods, and no action that needs `Auto` |
//! | `OpenConnections` | a port suggests gRPC, a database or a broker; `cluster/records/open_connections.rs` has the rules | no Overlap |
//! | `DaemonSet` | the pods' metrics show a DaemonSet, or each node has one pod that is named as in a DaemonSet | no advice to move or add pods |
//! | `Spread`, `OutdatedHints` | the Service is starting, the load loop has spread the traffic for now, or the stored hints are outdated | no advice |
//! | `EvenSpread` | `zonewise.dev/spread` is 100 % | no advice |
//! | `InvalidSpread`, `UnusedSpread` | a `zonewise.dev/spread` of 100 % overrides an invalid one, or the heuristic ignores a lower value | none |
//! | `LentPod` | Auto hints a pod behind a node port only for other zones, so its node can drop external traffic | `recommend` gives Overlap, even if less stays in zone |
//! | `TakeoverOverloads` | `--traffic-distribution` would replace Kubernetes' hints with worse ones, by the measured demand | none |
//! | `StoredLentPod` | only the stored hints lend such a pod | none |
//! | `LendingRemedy` | under Auto, other pods would lend such a pod | none |
//! | `BusyPods` | moved pods would make pods busy | that is not advised |
//! | `TargetWithSlowSamples` | the Service has a CPU target, and its samples come seldom | none |
//! | `LoopOff` | a pod is overloaded, and the installation's load loop is off | none |
//! | `StickyClients`, `PodsOnUnselectedNodes` | new hints move clients with `sessionAffinity`; clients may run on nodes that do not count | none |
//!
//! `PodTargets` comes from the Service's annotations for cloud load balancers, or from the load balancer class of EKS
//! Auto Mode. `RouteBackend` comes from the routes that the user may list; `cluster/facts/signs/routes.rs` has their kinds.
//! `cluster/usage/pod_signs.rs` has the signs in the pods, and `IstioMesh` also comes from the
//! Namespace's labels. Pods whose names end in an ordinal count as a StatefulSet's.
//!
//! The `Severity` of a new entry decides what it withholds. The entry also needs a function that writes its sentence, a
//! test, and a row above unless it is a `Note`.

mod bypass;
mod cpu;
mod data_plane;
mod nodes;
mod own_zone;
mod spread;

use zonewise_hints::cluster::facts::data_plane::IgnoringNodes;
use zonewise_hints::cluster::facts::suitability::{Mesh, Objection};
use zonewise_hints::cluster::metadata::annotations::{HEURISTIC, InvalidValue, TopologyMode};
use zonewise_hints::cluster::records::service_facts::ServiceFacts;
use zonewise_hints::cluster::store::Bypass as Sign;
use zonewise_hints::cluster::usage::pod_signs::PodSign;
use zonewise_hints::decide::policy::PlanParams;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::planner::reason::Reason;
use zonewise_hints::settings::WeightsFrom;
use zonewise_hints::words::{busiest, share};
use zonewise_load::is_overload;

use super::Advice;
use super::demand::{is_on_every_node, is_stateful, ready};
use super::judge::{ChangeVerdict, Source};
use super::overload::Overload;
use crate::facts::notes;
use crate::trials::command::quoted;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Severity {
    /// No advice can be trusted.
    Blocker,
    /// Hints can't help, so it is no problem to have none.
    Futile,
    /// The decided hints can lose traffic, so every row names it.
    Risk,
    /// The traffic may not follow hints, so no gain is firm.
    Bypass,
    /// It accompanies the advice.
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
    /// Whether it withholds the suggestions.
    pub withholds: bool,
}

/// The position of a rule in [`RULES`]. Several rules can have the same code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct RuleId(pub(super) usize);

pub(super) struct Finding {
    pub id: RuleId,
    pub rule: &'static Rule,
    pub sentence: String,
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
        withholds: matches!(severity, Severity::Blocker | Severity::Futile),
    }
}

/// The severity of the findings with this `code`.
pub(super) fn severity(code: &str) -> Option<Severity> {
    let mut rules = RULES.iter();
    rules.find(|it| it.code == code).map(|it| it.severity)
}

/// The code of the finding that words the `objection`. `None` if only `recommend` words it.
pub(crate) fn code_of(objection: &Objection) -> Option<&'static str> {
    Some(match objection {
        Objection::Mesh(Mesh::Istio) => ISTIO_MESH,
        Objection::Mesh(Mesh::Kuma) => KUMA_MESH,
        Objection::Mesh(Mesh::Consul) => CONSUL_MESH,
        Objection::Mesh(Mesh::Cilium) => CILIUM_MESH,
        Objection::Accelerator => ACCELERATOR,
        Objection::Bypass(Sign::PodTargets) => POD_TARGETS,
        Objection::Bypass(Sign::Route(_)) => ROUTE_BACKEND,
        Objection::Bypass(Sign::Knative) => KNATIVE,
        Objection::Bypass(Sign::ExternalLocal) => EXTERNAL_LOCAL,
        Objection::Bypass(Sign::InternalLocal) => INTERNAL_LOCAL,
        Objection::Bypass(Sign::MetricsPorts) => METRICS_PORTS,
        Objection::Bypass(Sign::HeadlessTwin(_)) => HEADLESS_TWIN,
        Objection::Bypass(Sign::Twin(_)) => TWIN,
        Objection::ResourceClaim => RESOURCE_CLAIM,
        Objection::IgnoredHints(_) => DATA_PLANE,
        Objection::UnseenOptIn => UNSEEN_OPT_IN,
        Objection::MostlyWindows => MOSTLY_WINDOWS,
        _ => return None,
    })
}

pub(crate) const FAILING_ZONE: &str = "FailingZone";
pub(crate) const DATA_PLANE: &str = "DataPlane";
pub(crate) const UNSEEN_OPT_IN: &str = "UnseenOptIn";
pub(crate) const LENT_POD: &str = "LentPod";
pub(super) const BOTH_POLICIES_LOCAL: &str = "BothPoliciesLocal";
pub(super) const ISTIO_MESH: &str = "IstioMesh";
pub(super) const KUMA_MESH: &str = "KumaMesh";
pub(super) const CONSUL_MESH: &str = "ConsulMesh";
pub(super) const CILIUM_MESH: &str = "CiliumMesh";
pub(super) const ROUTE_BACKEND: &str = "RouteBackend";
pub(super) const HEADLESS_TWIN: &str = "HeadlessTwin";
pub(crate) const KAFKA: &str = "Kafka";
pub(super) const TWIN: &str = "Twin";
pub(super) const ACCELERATOR: &str = "Accelerator";
pub(super) const RESOURCE_CLAIM: &str = "ResourceClaim";
pub(crate) const METRICS_PORTS: &str = "MetricsPorts";
const POD_TARGETS: &str = "PodTargets";
const KNATIVE: &str = "KnativeRevision";
const EXTERNAL_LOCAL: &str = "ExternalPolicyLocal";
const INTERNAL_LOCAL: &str = "InternalPolicyLocal";
const MOSTLY_WINDOWS: &str = "MostlyWindows";

pub(crate) const STAY_OPEN: &str = "connections may stay open, and hints can't move them";
pub(crate) const INVALID_ANNOTATION: &str = "an annotation is invalid";

const LOSES_TRAFFIC: &str =
    "Auto can lose external traffic on Calico with eBPF or Cilium before 1.20";

/// The chart values that turn the load loop on, as `helm --set` takes them.
pub const LOOP_VALUES: &str = "measureLoad=true,weightsFrom=auto";

const NEEDS_AUTO: &str = "the data plane uses hints only with topology-mode: Auto";

/// In the order of the output. A rule sees only the suggestions that the earlier ones leave.
#[rustfmt::skip]
pub(super) static RULES: &[Rule] = {
    use Severity::{Blocker, Bypass, Caveat, Futile, Note, Risk};
    &[
    rule(Bypass, DATA_PLANE, "the data plane ignores hints", |it| data_plane::ignoring(it, IgnoringNodes::All)),
    rule(Bypass, DATA_PLANE, "the data plane may ignore hints on some nodes", |it| data_plane::ignoring(it, IgnoringNodes::Some)),
    rule(Bypass, DATA_PLANE, "the data plane is unknown", |it| data_plane::ignoring(it, IgnoringNodes::Unknown)),
    rule(Bypass, UNSEEN_OPT_IN, "the data plane uses hints only with the annotation topology-mode", data_plane::needs_annotation),
    rule(Bypass, UNSEEN_OPT_IN, NEEDS_AUTO, data_plane::needs_auto),
    rule(Blocker, "NoZones", "the nodes are not in two zones", nodes::no_zones),
    rule(Blocker, "Excluded", "excluded by the webhook's selectors", excluded_before_opt_in),
    rule(Blocker, "InvalidAnnotation", INVALID_ANNOTATION, invalid_annotation),
    rule(Blocker, ISTIO_MESH, "Istio ignores hints", bypass::istio_mesh),
    rule(Blocker, KUMA_MESH, "Kuma ignores hints", |it| bypass::mesh(it, KUMA_MESH, "a Kuma")),
    rule(Blocker, CONSUL_MESH, "Consul ignores hints", |it| bypass::mesh(it, CONSUL_MESH, "a Consul")),
    rule(Blocker, CILIUM_MESH, "Cilium's Envoy ignores hints", |it| bypass::mesh(it, CILIUM_MESH, "a Cilium")),
    rule(Blocker, ACCELERATOR, "an accelerator limits the pods, not their CPU", cpu::accelerator),
    rule(Blocker, BOTH_POLICIES_LOCAL, "both traffic policies are Local", bypass::both_policies_local),
    rule(Blocker, "PodsInCordonedZone", "pods still run in a cordoned zone", nodes::pods_in_cordoned_zone),
    rule(Blocker, "PodsOnNotReadyNodes", "dead pods are still marked ready", nodes::pods_on_not_ready_nodes),
    rule(Blocker, FAILING_ZONE, "the load of a zone fell", failing_zone),
    rule(Blocker, "EvenSpread", "zonewise.dev/spread is 100%", spread::even),
    rule(Blocker, "InvalidAnnotation", INVALID_ANNOTATION, spread::even_by_mistake),
    rule(Blocker, "Spread", "the Service is starting", cpu::start),
    rule(Blocker, "Spread", "the slices lack the spread for busy pods", cpu::missing_spread),
    rule(Blocker, "Spread", "the load loop spreads the traffic for now", cpu::spread),
    rule(Blocker, "SamePods", "the load can't tell two zones apart", cpu::same_pods),
    rule(Futile, "OnePod", "hints can't help one pod", one_pod),
    rule(Futile, "StatefulSetInOneZone", "hints can't help pods in one zone", stateful_set_in_one_zone),
    Rule {
        // These pods can move, so the suggestions that add or move pods stay.
        withholds: false,
        ..rule(Futile, "OneZone", "hints alone can't help pods in one zone", one_zone)
    },
    rule(Risk, LENT_POD, LOSES_TRAFFIC, own_zone::lent_pod),
    rule(Risk, "TakeoverOverloads", "by the measured load, the new hints overload a pod", cpu::takeover_overloads),
    Rule {
        withholds: true,
        ..rule(Caveat, "OutdatedHints", "the stored hints are outdated", outdated_hints)
    },
    Rule {
        withholds: true,
        ..rule(Caveat, "DaemonSet", "one pod on each node", daemon_set)
    },
    rule(Caveat, "StoredLentPod", "a pod behind a node port serves only other zones", own_zone::stored_lent_pod),
    rule(Caveat, "LendingRemedy", "a remedy would lend a pod behind a node port", own_zone::lending_remedy),
    rule(Caveat, "InvalidSpread", "zonewise.dev/spread is invalid", spread::invalid),
    rule(Caveat, "UnusedSpread", "only Overlap follows a spread below 100%", spread::unused),
    rule(Caveat, "TargetWithSlowSamples", "the samples are too slow for a CPU target", cpu::target_with_slow_samples),
    rule(Caveat, "BusyPods", "the pods have too little spare CPU to keep more in zone", cpu::busy_pods),
    rule(Caveat, "MeasuredDemand", "measured demand differs from the weights", measured_demand),
    rule(Caveat, "PodsOnControlPlane", "pods on left-out nodes: see --excluded-node-labels", nodes::control_plane),
    rule(Caveat, "TaintedNodes", "tainted nodes skew the shares: see --capacity-node-selector", nodes::tainted_nodes),
    rule(Caveat, "LoadBalancerNodes", "a load balancer spreads by nodes, not by their CPU", nodes::load_balancer),
    rule(Caveat, "CordonedZone", "a zone is cordoned", nodes::cordoned_zone),
    rule(Caveat, "PodsOnUnselectedNodes", "pods on unselected nodes", nodes::pods_on_unselected_nodes),
    rule(Bypass, UNSEEN_OPT_IN, NEEDS_AUTO, data_plane::would_need_auto),
    rule(Bypass, POD_TARGETS, "the load balancer targets pods", |it| bypass::if_sign(it, &Sign::PodTargets)),
    rule(Bypass, ROUTE_BACKEND, "a proxy or a load balancer may pick pods itself", bypass::route_backend),
    rule(Bypass, KNATIVE, "Knative picks pods itself", |it| bypass::if_sign(it, &Sign::Knative)),
    rule(Bypass, EXTERNAL_LOCAL, "external traffic stays on its node", |it| bypass::if_sign(it, &Sign::ExternalLocal)),
    rule(Bypass, INTERNAL_LOCAL, "internal traffic stays on its node", |it| bypass::if_sign(it, &Sign::InternalLocal)),
    rule(Bypass, METRICS_PORTS, "only metrics or admin ports", |it| bypass::if_sign(it, &Sign::MetricsPorts)),
    rule(Bypass, KAFKA, "may be Kafka, which ignores hints", bypass::kafka),
    rule(Bypass, HEADLESS_TWIN, "clients of a headless Service ignore hints", bypass::headless_twin),
    rule(Bypass, MOSTLY_WINDOWS, "most clients may run on Windows, which ignores hints", nodes::mostly_windows),
    rule(Caveat, TWIN, "its pods' traffic may bypass hints through another Service", bypass::twin),
    rule(Caveat, RESOURCE_CLAIM, "a claimed device may limit the pods, not their CPU", cpu::resource_claim),
    rule(Caveat, "OpenConnections", STAY_OPEN, open_connections),
    rule(Caveat, "StickyClients", "changed hints move sticky clients", sticky_clients),
    rule(Caveat, "LoopOff", "the load loop is off", loop_off),
    rule(Note, "IgnoredMode", "", ignored_mode),
    rule(Note, "PinnedPods", "", cpu::pinned_pods),
    rule(Note, "FullPod", "", cpu::full_pod),
    rule(Note, "Utilization", "", cpu::utilization),
    rule(Note, "SlowSamples", "", cpu::slow_samples),
    rule(Note, "CpuTarget", "", cpu::target),
    rule(Note, "SpareCpu", "", cpu::spare_cpu),
    rule(Note, "LoweredThreshold", "", cpu::lowered_threshold),
    rule(Note, "InvalidCpuAnnotation", "", cpu::invalid_annotation),
    rule(Note, "InvalidThreads", "", cpu::invalid_threads),
    rule(Note, "SpreadWithoutOptIn", "", spread::without_opt_in),
    rule(Note, "HandedToKubernetes", "", handed_to_kubernetes),
    rule(Note, "OverriddenHeuristic", "", overridden_heuristic),
    rule(Note, "Planned", "", only_planned),
    rule(Note, "UnfitNodes", "", nodes::without_unfit_nodes),
    rule(Note, "WindowsNodes", "", nodes::windows_nodes),
    rule(Note, "Unsettled", "", |advice| notes::unsettled(advice.run)),
    rule(Note, "Excluded", "", excluded),
    rule(Note, "IgnoredSlices", "", |advice| notes::ignored(&advice.run.before, advice.run.settings)),
    rule(Note, "Cilium", "", |advice| notes::cilium(advice.run)),
    ]
};

fn failing_zone(advice: &Advice<'_>) -> Option<String> {
    let zone = advice.failing_zone.as_ref()?;
    Some(format!(
        "The load of the pods in {zone} fell far below that of the others. Either they fail, or their clients have left, and other weights \
         could send them more traffic. Check those pods. If the whole zone fails, run zonewise isolate {}.",
        quoted(zone)
    ))
}

fn one_pod(advice: &Advice<'_>) -> Option<String> {
    if advice.ready != 1 || !allows_hints(advice) {
        return None;
    }
    let sentence = "All clients use the only ready pod, whatever the hints say. To keep more traffic in its zone, run the clients there.";
    Some(sentence.into())
}

fn stateful_set_in_one_zone(advice: &Advice<'_>) -> Option<String> {
    if !is_in_one_zone(advice) || !is_stateful(advice.run) {
        return None;
    }
    let sentence = "All ready pods are in one zone, and are numbered as in a StatefulSet, whose volumes can tie it to that zone. To keep \
                    more traffic in its zone, run the clients there.";
    Some(sentence.into())
}

fn one_zone(advice: &Advice<'_>) -> Option<String> {
    if !is_in_one_zone(advice) || is_stateful(advice.run) {
        return None;
    }
    let sentence =
        "All ready pods are in one zone, so no hint can keep the traffic of other zones in them.";
    Some(sentence.into())
}

/// Applies if the hints of Kubernetes need a ceiling only as they are stored, and not as they are decided.
fn outdated_hints(advice: &Advice<'_>) -> Option<String> {
    let decided = advice.proposer.as_ref()?.decided;
    let stays_overloaded = advice.has_overloaded_region()
        || is_overload(decided.worst_overload, advice.run.threshold());
    if !advice.needs_ceiling() || stays_overloaded {
        return None;
    }
    Some("Other changes are not advised until the outdated hints are replaced.".into())
}

fn daemon_set(advice: &Advice<'_>) -> Option<String> {
    if !is_daemon_set(advice) {
        return None;
    }
    Some("One pod runs on each node, as in a DaemonSet, so the pods can't move.".into())
}

fn service_facts<'a>(advice: &'a Advice<'_>) -> Option<&'a ServiceFacts> {
    Some(&advice.run.snapshot.service()?.facts)
}

fn open_connections(advice: &Advice<'_>) -> Option<String> {
    // A Service that has opted in gets its hints, whatever else blocks the advice.
    let is_moot = advice.is_blocked() && advice.run.overall.params.is_none();
    if is_moot || !advice.objects(&Objection::OpenConnections) {
        return None;
    }
    let facts = service_facts(advice)?;
    let slices = &advice.run.before;
    let port = slices.iter().find_map(|slice| facts.open_port(slice))?;
    // Kafka's clients ignore hints however new their connections are, so no limit on the age helps.
    if slices.iter().any(|slice| facts.has_kafka_port(slice)) {
        return Some(format!("Port {port} suggests connections that stay open."));
    }
    Some(format!(
        "Port {port} suggests connections that stay open, as those of gRPC, databases and brokers do. Hints move no open \
         connections, so they can't relieve an overloaded pod. First let the server close connections after about a minute."
    ))
}

fn sticky_clients(advice: &Advice<'_>) -> Option<String> {
    if !advice.objects(&Objection::SessionAffinity) {
        return None;
    }
    let sentence = "sessionAffinity is ClientIP, so a change of hints can move sticky clients to another pod: when you opt in, and whenever \
                    pods or nodes change. Use hints only if clients can lose their session.";
    Some(sentence.into())
}

fn handed_to_kubernetes(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    run.record()?.traffic_distribution?;
    let is_opted_out = matches!(run.overall.reason, Some(Reason::OptedOut));
    if !is_opted_out || run.before.iter().all(|slice| slice.manager.is_foreign()) {
        return None;
    }
    let sentence = "Despite the opt-out, Kubernetes hints this Service by its trafficDistribution, without a ceiling. For no \
                    hints, remove spec.trafficDistribution.";
    Some(sentence.into())
}

fn overridden_heuristic(advice: &Advice<'_>) -> Option<String> {
    let own = &advice.run.record()?.annotations;
    let Some((key, TopologyMode::Disabled)) = &own.topology_mode else {
        return None;
    };
    own.heuristic.as_ref()?;
    Some(format!(
        "{HEURISTIC} has no effect beside {}: Disabled.",
        key.key()
    ))
}

/// Its owner may have meant `Off`, and should see why the safety net still acts.
fn ignored_mode(advice: &Advice<'_>) -> Option<String> {
    advice.run.net()?;
    let InvalidValue { key, value, .. } = advice.run.snapshot.invalid_mode()?;
    let mode = advice.run.overall.mode.as_str();
    Some(format!(
        "The safety net ignores the invalid {key} {value:?}, so the mode is {mode}."
    ))
}

fn only_planned(advice: &Advice<'_>) -> Option<String> {
    if advice.has_measured_demand() || advice.suggestions.is_empty() {
        return None;
    }
    let sentence = "The figures of this advice are planned: no measurement shows which zones send the traffic.";
    Some(sentence.into())
}

/// A Service that is opted in needs no caveat, because its category names the selectors.
fn excluded_before_opt_in(advice: &Advice<'_>) -> Option<String> {
    if !advice.run.is_excluded || !advice.run.may_opt_in() {
        return None;
    }
    let sentence = "The webhook's selectors exclude slices of this Service, so opting in would give it no hints. To use hints, \
                    first change the chart value webhook.namespaceSelector or webhook.objectSelector.";
    Some(sentence.into())
}

fn excluded(advice: &Advice<'_>) -> Option<String> {
    if !advice.run.is_excluded || advice.run.may_opt_in() {
        return None;
    }
    let sentence =
        "The webhook's selectors exclude slices of this Service, so their hints do not change.";
    Some(sentence.into())
}

pub(super) fn is_daemon_set(advice: &Advice<'_>) -> bool {
    advice.has_sign(PodSign::DaemonSet) || is_on_every_node(advice.run)
}

/// Applies if nothing corrects the weights of an overloaded Service with Overlap.
fn loop_off(advice: &Advice<'_>) -> Option<String> {
    let settings = advice.run.settings;
    // Only an installation has an own Service. Without one, the settings do not show whether the loop will run.
    if settings.own_service.is_none() || settings.weights_from == WeightsFrom::Load {
        return None;
    }
    let heuristic = advice.run.overall.params.as_ref()?.heuristic;
    if heuristic != Heuristic::Overlap || advice.overload != Overload::Unexplained {
        return None;
    }
    Some(format!(
        "The load loop of this installation is off, so nothing corrects an overload that the weights miss. To turn it on, set \
         the chart values {LOOP_VALUES}."
    ))
}

/// An invalid annotation that would keep the Service from getting hints once it opts in. A Service that is opted in
/// needs no finding, because this is the reason of its decision.
fn invalid_annotation(advice: &Advice<'_>) -> Option<String> {
    if !advice.run.may_opt_in() {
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

/// Whether the nodes allow hints. If they do not, that is the cause to name, and not the pods.
fn allows_hints(advice: &Advice<'_>) -> bool {
    let run = advice.run;
    let follows_load = run.params.as_ref().is_some_and(PlanParams::learns);
    run.snapshot
        .capacity()
        .capacity
        .obstacle_for(follows_load)
        .is_none()
}

fn is_in_one_zone(advice: &Advice<'_>) -> bool {
    if advice.ready <= 1 || !allows_hints(advice) {
        return false;
    }
    let mut zones = ready(advice.run).map(|pod| advice.run.snapshot.zone_of(pod).counted());
    let first = zones.next().flatten();
    first.is_some() && zones.all(|zone| zone == first)
}

/// Explains the first suggestion that the pods' load or the clients' bytes reject.
fn measured_demand(advice: &Advice<'_>) -> Option<String> {
    for suggestion in &advice.rejected {
        let ChangeVerdict::Rejected(source, result) = suggestion.verdict else {
            continue;
        };
        // The load of one window is too little for a figure.
        let fact = match source {
            Source::Bytes => format!(
                "The clients' bytes differ from the weights. Under them, other pods would give {}.",
                figures(result)
            ),
            Source::Load => "The pods' load differs from the weights, so the planned result of other pods is uncertain."
                .to_owned(),
            // The demands from the nodes have findings of their own.
            _ => continue,
        };
        return Some(fact);
    }
    None
}

fn figures(result: Quality) -> String {
    let in_zone = share(Some(result.in_zone));
    let load = busiest(Some(result.worst_overload));
    format!("in zone {in_zone}, busiest {load}")
}
