//! Finds the Services to measure.

use std::sync::Arc;

use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::{by_namespace, split};
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::{Cover, NetSwitch, Policy};
use zonewise_hints::settings::{Mode, Settings, WeightsFrom};

/// A namespace with Services to measure.
#[derive(Debug)]
pub(super) struct NamespaceTargets {
    pub namespace: Arc<str>,
    /// Sorted, as `namespace/name`.
    pub wanted: Vec<Arc<str>>,
    /// All its Services. They count in the totals by their CPU, even without hints.
    pub services: Vec<Arc<str>>,
    /// Whether a Service here depends on a source of load, beyond the default settings: an annotation asks for load,
    /// its slices store learned weights, or the switch of the safety net covers it.
    pub is_requested: bool,
}

/// The opted-in Services outside mode `Off` that say `weights-from: load`, or all of them, and those
/// that the safety net protects. Sorted by namespace.
pub(super) fn find(
    cluster: &Cluster,
    settings: &Settings,
    measure_all: bool,
) -> Vec<NamespaceTargets> {
    let names = cluster.service_names();
    let mut found = Vec::new();
    for (_, services) in by_namespace(&names) {
        let targets = find_in_namespace(cluster, settings, measure_all, services);
        if !targets.wanted.is_empty() {
            found.push(targets);
        }
    }

    // The order of the Services is not that of their namespaces: `a-b/web` sorts before `a/web`.
    found.sort_unstable_by(|one, other| one.namespace.cmp(&other.namespace));
    found
}

/// `services` has all Services of one namespace, and at least one.
fn find_in_namespace(
    cluster: &Cluster,
    settings: &Settings,
    measure_all: bool,
    services: &[Arc<str>],
) -> NamespaceTargets {
    let (namespace, _) = split(&services[0]);
    let record = cluster.namespace(namespace);
    let mut wanted = Vec::new();
    let mut is_requested = false;

    for name in services {
        let Some(state) = cluster.service(name) else {
            continue;
        };
        let Some(service) = &state.service else {
            continue;
        };
        let switch = NetSwitch::cached(cluster, name, cluster.options().safety_net);
        let policy = switch.policy(name, service, record.as_deref(), settings);
        // zonewise sets no hints for these Services, so it has no weights to correct.
        if policy.mode == Mode::Off || policy.is_reserved {
            continue;
        }
        let Some(mut params) = policy.params() else {
            continue;
        };

        if switch == NetSwitch::On || params.is_inherited_overlap() {
            let policy = Policy::of(&Snapshot::take(cluster, Some(name)), name, settings);
            match (policy.pick, policy.cover) {
                // A skipped Service has no hints, or else even ones that follow no load.
                (Some(Pick::Skipped(_)), _) | (_, Some(Cover::Unprotected(_))) => continue,
                (_, Some(Cover::Protected)) => {
                    params.weights_from = WeightsFrom::Load;
                    is_requested = true;
                }
                _ => {}
            }
        }

        let follows_load = params.weights_from == WeightsFrom::Load;
        if measure_all || follows_load {
            wanted.push(name.clone());
        }

        let mut stored = state
            .slices
            .iter()
            .filter_map(|slice| slice.weights.as_ref());
        // The webhook stores a safe start without knowing whether the cluster has a source. The
        // start asks for one only once it has waited for some windows.
        let has_learned = stored.any(|it| params.has_learned(it) && !it.tuning().is_start);
        let is_annotated = service.annotations.weights_from.is_some()
            || record
                .as_ref()
                .is_some_and(|record| record.annotations.weights_from.is_some());
        if has_learned || (follows_load && is_annotated) {
            is_requested = true;
        }
    }

    NamespaceTargets {
        namespace: namespace.into(),
        wanted,
        services: services.to_vec(),
        is_requested,
    }
}

/// The item for `namespace` in `targets`, as [`find`] returns them.
pub(super) fn of<'a>(
    targets: &'a [NamespaceTargets],
    namespace: &str,
) -> Option<&'a NamespaceTargets> {
    let index = targets.binary_search_by_key(&namespace, |targets| &targets.namespace);
    Some(&targets[index.ok()?])
}

/// Whether `service` is among `targets`.
pub(super) fn includes(targets: &[NamespaceTargets], service: &str) -> bool {
    let Some(NamespaceTargets { wanted, .. }) = of(targets, split(service).0) else {
        return false;
    };
    wanted.binary_search_by_key(&service, |name| name).is_ok()
}
