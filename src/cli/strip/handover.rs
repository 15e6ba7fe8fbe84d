//! Names the Services that get Kubernetes' own hints after `strip`, their load, and the commands that prevent this.

use std::collections::BTreeMap;
use std::time::Duration;

use kube::Client;

use super::{StripArgs, connection_suffix};
use crate::cli::decisions::DecisionArgs;
use crate::cli::explain::metrics;
use crate::cli::warn;
use crate::strip::fallbacks;
use crate::strip::opt_ins::OptIns;
use crate::strip::selection::{Selection, StripPlan};
use zonewise_client::api::PAGE_TIMEOUT;
use zonewise_client::samples::metrics_api::MetricsApi;
use zonewise_core::cluster::store::Cluster;
use zonewise_core::internal::DistributionCommands;
use zonewise_core::report::{Filter, ServiceFallback};
use zonewise_core::settings::Settings;
use zonewise_core::words;

/// An emergency can't wait long for the pods' CPU. Without it, the load is unknown.
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) type Fallbacks = BTreeMap<String, ServiceFallback>;

/// Empty if the cluster can't be read, because that must not keep `strip` from its work.
pub(super) async fn predict(
    client: &Client,
    scope: &Selection,
    plan: &StripPlan,
    services: &OptIns,
    decisions: &DecisionArgs,
) -> Fallbacks {
    if plan.handed_over.is_empty() && plan.may_have_help().is_empty() {
        return Fallbacks::new();
    }
    let installed = decisions.settings();
    let settings = Settings {
        threshold: installed.threshold,
        region_overload: installed.region_overload,
        ..services.settings().clone()
    };
    let namespace = scope.namespace.as_deref();
    let options = decisions.cluster_options();
    let sample = async |cluster: &Cluster, filter: &Filter, steady, settings: &Settings| {
        let source = MetricsApi::new(client.clone(), PAGE_TIMEOUT);
        let read = metrics::read(&source, cluster, filter, steady, settings);
        let Ok(sampling) = tokio::time::timeout(SAMPLE_TIMEOUT, read).await else {
            warn(
                "no load is measured, because reading the pods' CPU takes too long; -n reads less",
            );
            return None;
        };
        sampling
    };
    match fallbacks::predict(client, namespace, plan, settings, options, sample).await {
        Ok(fallbacks) => fallbacks,
        Err(error) => {
            warn(&format!(
                "can't predict the load under Kubernetes' own hints: {error}"
            ));
            Fallbacks::new()
        }
    }
}

/// Prints the Services that borrow, and then the others with the highest load first.
pub(super) fn report(args: &StripArgs, plan: &StripPlan, opt_ins: &OptIns, fallbacks: &Fallbacks) {
    let is_busy = |name: &String| fallbacks.get(name).and_then(|it| it.makes_pods_busy);
    let mut helped = plan.may_have_help();
    helped.retain(|name| plan.hinted_by_zonewise.contains(*name) || fallbacks.contains_key(*name));
    let (with_room, endangered): (Vec<_>, Vec<_>) = helped
        .into_iter()
        .partition(|name| is_busy(name) == Some(false));
    report_returning(plan.returning.len() - endangered.len(), &with_room);
    if plan.handed_over.is_empty() && endangered.is_empty() {
        return;
    }
    let count = words::count(plan.handed_over.len() + endangered.len(), "Service");
    warn(&format!(
        "without zonewise, Kubernetes writes its own hints for {count} with topology-mode: Auto or a trafficDistribution. \
         They ignore the load, so they can overload a pod."
    ));
    anstream::eprintln!(
        "To prevent that, make these changes in your manifests, and run them now{}:",
        connection_suffix(args)
    );

    for name in endangered {
        let load = match is_busy(name) {
            Some(_) => "a pod would be busy without them",
            None => "its load is unknown",
        };
        let commands = DistributionCommands::of(&opt_ins.cluster, name);
        anstream::eprintln!(
            "  # {}: it relies on borrowed pods, and {load}. Run this only for a stop of zonewise:",
            words::printable(name)
        );
        anstream::eprintln!("  {}", commands.remove);
        anstream::eprintln!(
            "  # Restore the field once each zone has enough pods: {}",
            commands.restore
        );
    }

    let overload = |name: &String| fallbacks.get(name).and_then(|it| it.worst_overload);
    let mut services: Vec<(&String, &String)> = plan.handed_over.iter().collect();
    services.sort_by(|(a, _), (b, _)| {
        let load = |name| overload(name).unwrap_or_default();
        load(b).total_cmp(&load(a))
    });
    for (name, command) in services {
        let load = describe(fallbacks.get(name));
        anstream::eprintln!("  # {}: {load}", words::printable(name));
        anstream::eprintln!("  {}", words::printable(command));
    }
}

/// These Services get no command, because their owners chose their `trafficDistribution`.
fn report_returning(services: usize, borrowing: &[&String]) {
    if services == 0 {
        return;
    }
    let count = words::count(services, "Service");
    anstream::eprintln!(
        "{count} with only a trafficDistribution will return to Kubernetes' own hints. Keep that field."
    );
    if !borrowing.is_empty() {
        anstream::eprintln!(
            "That ends the borrowing of pods in {}. At the measured load, that makes no pod busy.",
            words::printable(&words::short_list(borrowing))
        );
    }
}

fn describe(fallback: Option<&ServiceFallback>) -> String {
    let Some(fallback) = fallback.filter(|it| it.worst_overload.is_some()) else {
        return "load unknown".to_owned();
    };
    let busiest = words::busiest(fallback.worst_overload);
    if fallback.overloads {
        return format!("busiest {busiest}, overloaded");
    }
    format!("busiest {busiest}")
}
