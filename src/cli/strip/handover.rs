//! Names the Services that get Kubernetes' own hints after `strip`, their load, and the commands that prevent this.

use std::collections::BTreeMap;

use kube::Client;

use super::{StripArgs, connection_suffix};
use crate::cli::decisions::DecisionArgs;
use crate::cli::warn;
use crate::strip::fallbacks;
use crate::strip::opt_ins::OptIns;
use crate::strip::selection::{Selection, StripPlan};
use zonewise_core::report::ServiceFallback;
use zonewise_core::settings::Settings;
use zonewise_core::words;

pub(super) type Fallbacks = BTreeMap<String, ServiceFallback>;

/// Empty if the cluster can't be read, because that must not keep `strip` from its work.
pub(super) async fn predict(
    client: &Client,
    scope: &Selection,
    plan: &StripPlan,
    services: &OptIns,
    decisions: &DecisionArgs,
) -> Fallbacks {
    if plan.handed_over.is_empty() {
        return Fallbacks::new();
    }
    let installed = decisions.settings();
    let settings = Settings {
        threshold: installed.threshold,
        region_overload: installed.region_overload,
        ..services.settings().clone()
    };
    let namespace = scope.namespace.as_deref();
    let names = plan.handed_over.keys();
    let options = decisions.cluster_options();
    match fallbacks::predict(client, namespace, names, settings, options).await {
        Ok(fallbacks) => fallbacks,
        Err(error) => {
            warn(&format!(
                "can't predict the load under Kubernetes' own hints: {error}"
            ));
            Fallbacks::new()
        }
    }
}

/// Prints the Services, those with the highest load first.
pub(super) fn report(args: &StripArgs, plan: &StripPlan, fallbacks: &Fallbacks) {
    report_returning(plan);
    if plan.handed_over.is_empty() {
        return;
    }
    let count = words::count(plan.handed_over.len(), "Service");
    warn(&format!(
        "without zonewise, Kubernetes writes its own hints for {count} with topology-mode: Auto or a trafficDistribution. \
         They ignore the load, so they can overload a pod."
    ));
    anstream::eprintln!(
        "To prevent that, make these changes in your manifests, and run them now{}:",
        connection_suffix(args)
    );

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
fn report_returning(plan: &StripPlan) {
    if plan.returning.is_empty() {
        return;
    }
    let count = words::count(plan.returning.len(), "Service");
    anstream::eprintln!(
        "{count} with only a trafficDistribution will return to Kubernetes' own hints. Keep that field."
    );
    let borrowing: Vec<&String> = plan
        .returning
        .intersection(&plan.hinted_by_zonewise)
        .collect();
    if !borrowing.is_empty() {
        anstream::eprintln!(
            "That ends the borrowing of pods in {}. While zonewise runs, zonewise check warns if a pod would then be busy.",
            words::printable(&words::short_list(&borrowing))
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
