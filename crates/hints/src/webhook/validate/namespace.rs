//! Validates the annotations of a Namespace.

use super::annotations::{annotation_faults, overridden_heuristic, padded_mode};
use super::{Fault, SkipReason, handover, isolation};
use crate::cluster::facts::rewrite_limit::rewrite_warning;
use crate::cluster::metadata::annotations::{
    HEURISTIC, misplaced_on_namespace, misplaced_on_own_namespace,
};
use crate::cluster::metadata::isolation::valid_isolations;
use crate::cluster::parse::wire::{Namespace, Wire as _};
use crate::cluster::records::namespace::NamespaceRecord;
use crate::cluster::records::rewrites::{Rewrites, managed};
use crate::cluster::records::service::ServiceRecord;
use crate::cluster::split;
use crate::cluster::store::{Cluster, ServiceState};
use crate::decide::Snapshot;
use crate::decide::policy::Policy;
use crate::decide::policy::pick::can_be_skipped;
use crate::planner::reason::{Reason, ReasonName};
use crate::settings::{Mode, Settings};
use crate::webhook::review::Request;
use crate::webhook::stranger::knows_namespace;
use crate::words;

/// Validates a Namespace, given its new and stored JSON. It may have thousands of Services, so
/// only those that borrow pods are planned.
pub(super) fn faults(
    request: &Request<'_>,
    [object, stored]: [&str; 2],
    cluster: &Cluster,
    settings: &Settings,
) -> Result<Vec<Fault>, SkipReason> {
    let read = |text: &str| serde_json::from_str::<Namespace<Box<str>>>(text).ok();
    let object = read(object).ok_or(SkipReason(ReasonName::UnreadableObject.as_str()))?;
    let stored = read(stored);
    let record = NamespaceRecord::read(&object);

    // The policy of a Service without annotations shows the Namespace's mode.
    let policy = Policy::resolve("", &ServiceRecord::default(), Some(&record), settings);
    let is_own = settings.own_namespace() == Some(&object.full_name());
    // The mode of zonewise's own Namespace says nothing about the Services that an isolation affects.
    let mode = if is_own { settings.mode } else { policy.mode };
    let mut handover = Vec::new();
    let mut rewrites = None;
    let mut spread = None;
    let name = object.full_name();
    let is_known = knows_namespace(request, cluster, &name);
    if is_known && let Some(stored) = &stored {
        let old = NamespaceRecord::read(stored);
        handover = handover::of_namespace([&object, stored], cluster, settings);
        rewrites = too_many_rewrites(&name, [&record, &old], cluster, settings);
        spread = unused_spread(&name, [&record, &old], cluster, settings);
    }
    if mode == Mode::Off {
        // The write that switches a Namespace off is the last chance to warn.
        if handover.is_empty() {
            return Err(SkipReason(ReasonName::ModeOff.as_str()));
        }
        return Ok(handover);
    }

    let stored = stored.as_ref().and_then(|stored| stored.metadata());
    let errors = record.annotations.errors_on_namespace();
    let written = [object.metadata(), stored];
    let mut faults = if is_own {
        // Only zonewise's own Namespace can request an isolation.
        let (requested, error) = valid_isolations(object.metadata());
        let errors = errors.chain(error);
        let mut faults = annotation_faults(errors, misplaced_on_own_namespace, written);
        faults.extend(isolation::without_effect(&requested, cluster));
        if is_known {
            let (earlier, _) = valid_isolations(stored);
            let versions = [&requested, &earlier];
            faults.extend(handover::of_isolation(versions, cluster, settings));
        }
        faults
    } else {
        annotation_faults(errors, misplaced_on_namespace, written)
    };
    faults.extend(padded_mode(&record.annotations));
    faults.extend(handover);
    faults.extend(overridden_heuristic(&record.annotations));
    faults.extend(rewrites.into_iter().flatten());
    faults.extend(spread);
    Ok(faults)
}

/// Warns if a write raises the spread, and that does not reach the Services that Kubernetes hints.
fn unused_spread(
    name: &str,
    [new, old]: [&NamespaceRecord; 2],
    cluster: &Cluster,
    settings: &Settings,
) -> Option<Fault> {
    if new.annotations.valid_spread() <= old.annotations.valid_spread() {
        return None;
    }
    let mut missed = Vec::new();
    for key in cluster.service_names() {
        let (namespace, service) = split(&key);
        if namespace != name {
            continue;
        }
        let snapshot = Snapshot::take(cluster, Some(&key)).with_namespace(new.clone());
        if Policy::of(&snapshot, &key, settings).obstacle() == Some(Reason::LeftToKubernetes) {
            missed.push(service.to_owned());
        }
    }
    if missed.is_empty() {
        return None;
    }
    let missed = words::short_list(&missed);
    let sentence = format!(
        "spread has no effect while Kubernetes writes the hints; set {HEURISTIC} to Overlap on {missed}"
    );
    Some(Fault::warning("UnusedSpread", sentence))
}

/// Warns if a write makes zonewise hint so many Services that the rewrites pass their limit. Without a plan, each of their
/// slices counts. Those with a `trafficDistribution` do not, because Kubernetes accepts their hints while the pods are even.
fn too_many_rewrites(
    name: &str,
    [new, old]: [&NamespaceRecord; 2],
    cluster: &Cluster,
    settings: &Settings,
) -> Option<[Fault; 3]> {
    // Most writes change none of zonewise's annotations, and need no pass over the Services.
    if new == old {
        return None;
    }
    let is_hinted = |key: &str, service: &ServiceRecord, namespace: &NamespaceRecord| {
        let policy = Policy::resolve(key, service, Some(namespace), settings);
        policy.source.is_some() && policy.mode == Mode::Active
    };
    // The leader keeps these Services within the limit.
    let is_picked = |key: &str, state: &ServiceState, service: &ServiceRecord| {
        let params = Policy::resolve(key, service, Some(new), settings).params();
        cluster.options().leader_picks && params.is_some_and(|it| can_be_skipped(state, &it))
    };
    let mut added = 0;
    let mut others = Vec::new();
    for key in cluster.service_names() {
        if split(&key).0 == name
            && let Some(state) = cluster.service(&key)
            && let Some(service) = &state.service
            && service.hints_unused.is_none()
            && service.traffic_distribution.is_none()
            && !is_hinted(&key, service, old)
            && is_hinted(&key, service, new)
            && !is_picked(&key, &state, service)
        {
            added += managed(&state.slices).count();
        } else {
            others.push(key);
        }
    }
    if added == 0 {
        return None;
    }
    let present: Rewrites = others.iter().map(|key| cluster.rewrites(key)).collect();
    let added = u32::try_from(added).unwrap_or(u32::MAX);
    let [cause, delay] = rewrite_warning(present.slices.saturating_add(added))?;
    let remedy =
        "Opt in only the Services that gain most; see docs/troubleshooting.md#check-rewrites";
    // Such an opt-in is valid, so it is never denied.
    let fault = |sentence| Fault::warning("TooManyRewrites", sentence);
    Some([cause, delay, remedy.to_owned()].map(fault))
}
