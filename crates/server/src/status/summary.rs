//! Builds `/api/v1/summary`.

use std::sync::Arc;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use zonewise_client::status_api::summary::{
    ReplicaIdentity, ReplicaSummary, SettingsReport, Unprotected,
};
use zonewise_hints::VERSION;
use zonewise_hints::decide::Snapshot;
use zonewise_report::{CapacityReport, NetCounts, uneven_services};

use super::index::ServiceIndex;
use super::state::StatusState;
use crate::controller::lease::Leadership;

const MAX_NAMES: usize = 100;

const NO_WATCH: &str = "zonewise can't watch the cluster. Check that the API server is healthy and \
                        can be reached. The replica's log has the cause.";

/// The Services that an isolation can't help. `None` if no zone is isolated.
fn unprotected(state: &StatusState, index: &ServiceIndex) -> Option<Unprotected> {
    if state.cluster.capacity().isolation.is_empty() {
        return None;
    }
    let all = index
        .services
        .iter()
        .filter(|service| service.is_unprotected);
    Some(Unprotected {
        total: all.clone().count(),
        services: all
            .take(MAX_NAMES)
            .map(|service| service.name.clone())
            .collect(),
    })
}

pub(super) fn summary(state: &StatusState) -> ReplicaSummary {
    let index = state.index.load();
    let controller = &state.controller;
    let leadership = controller.leadership.get();
    let failing = controller.failing.load();
    let gaps = state.watch_gaps.get();
    let stale_since = gaps.and_then(|it| it.stale_since(Timestamp::now()));
    let input_problem = match stale_since {
        Some(_) => Some(Arc::new(NO_WATCH.to_owned())),
        None => state.input_problem.load_full(),
    };
    ReplicaSummary {
        generation: index.generation,
        replica: ReplicaIdentity {
            name: state.settings.replica.clone(),
            version: VERSION.to_owned(),
            leader: controller.is_leader(),
        },
        leader: leadership.and_then(Leadership::holder),
        controller: leadership.is_some(),
        can_isolate: state.settings.own_namespace().is_some(),
        takes_data_plane: true,
        synced: index.is_synced(),
        mode: state.settings.mode,
        settings: settings_report(state),
        selectors_known: !controller.scopes.load().is_empty(),
        capacity: CapacityReport::of(&state.cluster),
        opted_in_services: index.opted_in,
        services_with_cpu_target: with_cpu_target(state, &index),
        safety_net: match index.safety_net {
            None if state.cluster.options().safety_net => Some(NetCounts::default()),
            counts => counts,
        },
        totals: index.totals.clone(),
        uneven_services: uneven_services(index.services.iter().flat_map(|it| &it.rows)).len(),
        services_with_lent_pods: index.services.iter().filter(|it| it.has_lent_pods).count(),
        input_problem,
        stale_since: stale_since.map(Time),
        failing_services: failing.keys().take(MAX_NAMES).cloned().collect(),
        unprotected: unprotected(state, &index),
        rewrites: index.rewrites,
        picking: controller.picking.load().summary.clone(),
        load: controller.loads.summary(leadership),
        traffic: state
            .traffic
            .load()
            .as_ref()
            .map(|traffic| traffic.summary(index.savings(controller))),
    }
}

fn with_cpu_target(state: &StatusState, index: &ServiceIndex) -> usize {
    let has_target = |name: &str| {
        Snapshot::take(&state.cluster, Some(name))
            .cpu_target()
            .is_some()
    };
    let opted_in = index.services.iter().filter(|service| service.is_opted_in);
    opted_in.filter(|service| has_target(&service.name)).count()
}

fn settings_report(state: &StatusState) -> SettingsReport {
    let settings = &state.settings;
    SettingsReport {
        overload_threshold: settings.threshold.as_fraction(),
        target_cpu_utilization: state.cluster.options().cpu_target.share(),
        region_overload: settings.region_overload.0.as_fraction(),
        keep_overload: settings.keep.overload,
        keep_in_zone: settings.keep.in_zone,
        traffic_distribution: settings.traffic_distribution.map(|it| it.as_str().into()),
        default_mode: settings.default_mode.map(|it| it.as_str().into()),
        ignored_slice_managers: settings.ignored_slice_managers.clone(),
        callers_across_namespaces: !settings.callers_in_namespace_only,
        own_service: settings.own_service.clone(),
    }
}
