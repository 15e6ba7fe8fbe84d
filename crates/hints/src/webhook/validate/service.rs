//! Validates the annotations of a Service, and warns if it would get no hints.

use std::sync::Arc;

use super::annotations::{
    annotation_faults, overridden_heuristic, padded_mode, short, unusable, value,
};
use super::{Fault, SkipReason, check_applies, handover};
use crate::cluster::facts::opt_in_change::OptInChange;
use crate::cluster::metadata::annotations::{
    HEURISTIC, MODE, ON_SERVICES, OWN_PREFIX, SAFETY_NET, WEIGHTS_FROM, misplaced_on_service,
    own_keys,
};
use crate::cluster::parse::wire::{Metadata, Service, Wire as _};
use crate::cluster::records::service::{ServiceRecord, TrafficDistribution, is_exposed};
use crate::cluster::records::service_facts::ServiceFacts;
use crate::cluster::records::slice::{AddressType, SliceRecord};
use crate::cluster::split;
use crate::cluster::store::Cluster;
use crate::decide::input::callers::{CallerCounts, CallerProblem};
use crate::decide::pipeline::service::{ServiceDecision, decide_service};
use crate::decide::policy::{Cover, CoverGap, OptInSource, Policy};
use crate::decide::{Decision, Snapshot, Verdict};
use crate::planner::reason::{Reason, ReasonName, Skip};
use crate::settings::Settings;
use crate::webhook::review::Request;
use crate::webhook::stranger::knows_service;

/// Validates a Service, given its new and stored JSON.
pub(super) fn faults(
    request: &Request<'_>,
    [object, stored]: [&str; 2],
    cluster: &Cluster,
    settings: &Settings,
) -> Result<Vec<Fault>, SkipReason> {
    let read = |text: &str| serde_json::from_str::<Service<Box<str>>>(text).ok();
    let object = read(object).ok_or(SkipReason(ReasonName::UnreadableObject.as_str()))?;
    let stored = read(stored);
    let name = request.object_name();
    let is_known = knows_service(request, cluster, &name);
    let cluster = if is_known {
        cluster
    } else {
        &as_stranger_sees(cluster, &name)
    };
    let snapshot = Snapshot::take(cluster, Some(&name));

    let record = ServiceRecord::read(&object);
    // The cache has another version of the Service, so decisions use those from the request.
    let old = stored.as_ref().map(|it| with_version(&snapshot, it));
    let snapshot = with_version(&snapshot, &object);
    if let Err(reason) = check_applies(&snapshot, &name, settings) {
        let faults = faults_while_off(&name, [&snapshot, old.as_ref().ok_or(reason)?], settings);
        return if faults.is_empty() {
            Err(reason)
        } else {
            Ok(faults)
        };
    }
    let stored = stored.as_ref().and_then(|stored| stored.metadata());
    let errors = record.annotations.errors();
    let written = [object.metadata(), stored];
    let mut faults = annotation_faults(errors, misplaced_on_service, written);
    faults.extend(padded_mode(&record.annotations));
    if let Some(old) = &old {
        faults.extend(handover::of_service(&name, [&snapshot, old], settings));
    }
    faults.extend(overridden_heuristic(&record.annotations));
    if let Some(Ok(callers)) = &record.annotations.callers {
        let counts = CallerCounts::take(&snapshot, &name, callers, settings);
        faults.extend(caller_faults(&counts, &name));
    }

    let policy = Policy::of(&snapshot, &name, settings);
    let cover = policy.cover;
    faults.extend(without_safety_net(&snapshot, cover));
    // The other warnings could be false, if the Namespace opts the Service in.
    if !is_known && policy.source.is_none() && record.hints_unused.is_none() {
        return Ok(faults);
    }
    let opts_in = has_own_annotations(&record, object.metadata());
    // The Namespace can replace the heuristic of `topology-mode: Auto`.
    if is_known || record.annotations.heuristic.is_some() {
        faults.extend(unused_spread(&snapshot, &name, settings));
    }
    if opts_in {
        faults.extend(open_connections(&snapshot, &object, &name, settings));
    }
    let all = decide_service(&snapshot, &name, settings);
    if let Some(first) = all.first() {
        faults.extend(unused_parameters(&first.decision, cover, object.metadata()));
    }
    // Skip duplicates: both address types may have the same fault, and invalid annotations are already reported.
    let decided = all.iter().filter_map(|it| decision_fault(it, opts_in));
    for fault in decided.chain(policy.overridden.as_ref().and_then(invalid_fault)) {
        if faults.iter().all(|other| other.sentence != fault.sentence) {
            faults.push(fault);
        }
    }
    Ok(faults)
}

/// The `cluster` without the Service `name`, and without the annotations of its Namespace.
fn as_stranger_sees(cluster: &Cluster, name: &str) -> Cluster {
    // A made-up request can have a slash in its namespace, so this splits as a snapshot does.
    let (namespace, _) = split(name);
    cluster
        .assuming([(name.into(), Arc::default())])
        .assuming_namespaces([(namespace.into(), Arc::default())])
}

/// Warns about what a write to a Service in mode `Off` ends, or can't achieve.
fn faults_while_off(name: &str, [new, old]: [&Snapshot<'_>; 2], settings: &Settings) -> Vec<Fault> {
    if !new.annotations().says_off() || !new.is_synced() {
        return Vec::new();
    }
    let mut faults = handover::of_service(name, [new, old], settings);
    if new.annotations().valid_spread() > old.annotations().valid_spread() {
        let sentence = format!("spread has no effect in mode Off; remove {MODE}");
        faults.push(Fault::warning(ReasonName::ModeOff.as_str(), sentence));
    }
    faults
}

fn with_version<'a>(snapshot: &Snapshot<'a>, service: &Service<Box<str>>) -> Snapshot<'a> {
    snapshot
        .with_service(ServiceRecord::read(service))
        .with_exposure(is_exposed(service))
}

/// Warns about missing or excluded callers. It never denies a write, because a caller may be created later. It skips
/// the Service itself, which may not be cached yet.
fn caller_faults(counts: &CallerCounts, service: &str) -> impl Iterator<Item = Fault> {
    let callers = counts.callers.names().zip(&counts.counts);
    callers.filter_map(move |(caller, count)| {
        let problem = count.problem?;
        // A caller without ready endpoints exists, so the annotation has no mistake.
        if caller == service || problem == CallerProblem::NoReadyEndpoints {
            return None;
        }
        let sentence = format!("caller {caller} {}", problem.message());
        Some(Fault::warning("UnknownCaller", sentence))
    })
}

/// Warns about a spread on the Service that its heuristic ignores. It never denies a write, because the heuristic may be
/// the next change.
fn unused_spread(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> Option<Fault> {
    let policy = Policy::of(snapshot, name, settings);
    if snapshot.annotations().valid_spread() <= policy.spread {
        return None;
    }
    let heuristic = policy.params()?.heuristic.as_str();
    let service = snapshot.record()?;
    let (key, value) = OptInChange::OVERLAP.values(service).into_iter().next()?;
    let value = value?;
    let key = short(key);
    let sentence = format!(
        "a spread below 100% has no effect with the heuristic {heuristic}; set {key} to {value}"
    );
    Some(Fault::warning("UnusedSpread", sentence))
}

/// Warns if a Service's own opt-in gives hints to connections that probably stay open.
fn open_connections(
    snapshot: &Snapshot<'_>,
    service: &Service<Box<str>>,
    name: &str,
    settings: &Settings,
) -> Option<Fault> {
    let policy = Policy::of(snapshot, name, settings);
    let source = policy.params().filter(|it| !it.stands_in)?.source;
    if matches!(source, OptInSource::Namespace | OptInSource::DefaultMode) {
        return None;
    }
    let facts = ServiceFacts::read(service);
    // A new Service has no slices, which would show the numbers of its pods' ports.
    let port = facts
        .open_port(&SliceRecord::empty(AddressType::Ipv4))
        .or_else(|| snapshot.slices().find_map(|it| facts.open_port(it)))?;
    let sentence =
        format!("port {port} suggests open connections, which hints can't move; limit their age");
    Some(Fault::warning(Skip::OpenConnections.as_str(), sentence))
}

/// Warns if the safety net can't protect a Service that it covers, or does not cover one that asks
/// for it. It never denies a write, because the remedy may be the next change.
fn without_safety_net(snapshot: &Snapshot<'_>, cover: Option<Cover>) -> Option<Fault> {
    let service = snapshot.record()?;
    let sentence = if let Some(Cover::Unprotected(gap)) = cover {
        format!("no safety net: {}; {}", gap.cause(), gap.remedy())
    } else if cover.is_some() || snapshot.annotations().safety_net != Some(Ok(true)) {
        return None;
    } else if service.hints_unused.is_some() {
        "safety-net has no effect, because kube-proxy uses no hints for this Service".to_owned()
    } else if service.traffic_distribution != Some(TrafficDistribution::SameZone) {
        "safety-net has no effect unless spec.trafficDistribution is PreferSameZone or PreferClose"
            .to_owned()
    } else {
        "safety-net has no effect beside the heuristic or topology-mode of the Service or its Namespace".to_owned()
    };
    Some(Fault::warning("NoSafetyNet", sentence))
}

/// Warns about each of zonewise's parameters on a Service that keeps the hints of its `trafficDistribution`.
fn unused_parameters(
    decision: &Decision,
    cover: Option<Cover>,
    metadata: Option<&Metadata<Box<str>>>,
) -> Vec<Fault> {
    let Some(reason) = &decision.reason else {
        return Vec::new();
    };
    let remedy = match (decision.verdict(), reason) {
        (_, Reason::LeftToKubernetes | Reason::PreferSameNode) => {
            format!("set {HEURISTIC} to Overlap")
        }
        (Verdict::Untouched, Reason::OptedOut) => "remove Disabled, and opt in".to_owned(),
        _ => return Vec::new(),
    };

    let mut faults = Vec::new();
    for key in ON_SERVICES {
        let has_effect = match key {
            HEURISTIC | SAFETY_NET | MODE => true,
            WEIGHTS_FROM => cover == Some(Cover::Unprotected(CoverGap::WeightsFromCapacity)),
            _ => false,
        };
        if !has_effect && value(metadata, key).is_some() {
            let key = short(key);
            let sentence =
                format!("{key} has no effect while Kubernetes writes the hints; {remedy}");
            faults.push(Fault::warning(reason.as_str(), sentence));
        }
    }
    faults
}

/// The annotations of the safety net and of the mode do not count, because they ask for no plan.
fn has_own_annotations(record: &ServiceRecord, metadata: Option<&Metadata<Box<str>>>) -> bool {
    let mode = record.annotations.topology_mode.as_ref();
    let topology_mode = mode.and_then(|(key, _)| value(metadata, key.key()));
    topology_mode.is_some_and(|mode| mode.trim_start().starts_with(OWN_PREFIX))
        || own_keys(metadata).any(|key| ![SAFETY_NET, MODE].contains(&key))
}

/// Reports why the Service would get no new hints. An `Untouched` Service is reported only if it has zonewise
/// annotations (`opts_in`).
fn decision_fault(result: &ServiceDecision, opts_in: bool) -> Option<Fault> {
    let reason = result.decision.reason.as_ref()?;
    if !deserves_warning(reason, result.ready) {
        return None;
    }
    if let Some(fault) = invalid_fault(reason) {
        return Some(fault);
    }
    let sentence = match result.decision.verdict() {
        Verdict::Kept => format!("hints stay as they are: {}", message(reason)),
        Verdict::Strip => format!("no hints: {}", message(reason)),
        Verdict::Untouched if opts_in => format!("no hints: {}", message(reason)),
        Verdict::Untouched | Verdict::Hints => return None,
    };
    Some(Fault::warning(reason.as_str(), sentence))
}

/// `None` unless the `reason` is an invalid annotation.
fn invalid_fault(reason: &Reason) -> Option<Fault> {
    let Reason::InvalidAnnotation {
        kind,
        name,
        key,
        value,
        problem,
    } = reason
    else {
        return None;
    };
    let mut sentence = unusable(key, value, problem);
    if *kind == "Namespace" {
        sentence = format!("Namespace {name}: {sentence}");
    }
    Some(Fault::warning(reason.as_str(), sentence))
}

fn message(reason: &Reason) -> String {
    let message = reason.message();
    message.trim_end_matches('.').to_owned()
}

/// False for expected results, such as an opt-out, Kubernetes' own hints, or a Service that has no endpoints yet.
fn deserves_warning(reason: &Reason, ready: usize) -> bool {
    match reason {
        Reason::OptedOut
        | Reason::Skipped(_)
        | Reason::ModeOff
        | Reason::NoBetterThanNone { .. }
        | Reason::LeftToKubernetes
        | Reason::PreferSameNode => false,
        Reason::Shortfall(_) | Reason::NoOverlap { .. } | Reason::TooManyZones { .. } => ready > 0,
        _ => true,
    }
}
