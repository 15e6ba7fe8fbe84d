//! Names the Services that get Kubernetes' own hints after `strip`, their load, and the commands that prevent this.

use std::collections::{BTreeMap, BTreeSet};

use kube::Client;
use zonewise_client::data_plane::Detection;
use zonewise_hints::cluster::facts::data_plane::DataPlane;
use zonewise_hints::cluster::store::{ClusterOptions, Resource, Writer};
use zonewise_hints::settings::{Settings, WeightsFrom};
use zonewise_hints::words;
use zonewise_report::{DistributionCommands, ServiceFallback};

use super::{Caller, connection_suffix};
use crate::cli::flags::decisions::DecisionArgs;
use crate::cli::support::warn;
use crate::strip::opt_ins::OptIns;
use crate::strip::selection::{Selection, StripPlan};
use crate::survey::Surveyor;

pub(super) type Fallbacks = BTreeMap<String, ServiceFallback>;

/// Predicts the load under Kubernetes' hints. It must run before the stored weights are stripped.
/// Empty if the cluster can't be read, because that must not keep `strip` from its work.
pub(super) async fn predict(
    client: &Client,
    scope: &Selection,
    plan: &StripPlan,
    services: &OptIns,
    decisions: &DecisionArgs,
    mut options: ClusterOptions,
) -> Fallbacks {
    if plan.handed_over.is_empty() && plan.may_have_help.is_empty() {
        return Fallbacks::new();
    }
    let installed = decisions.settings();
    let settings = Settings {
        threshold: installed.threshold,
        region_overload: installed.region_overload,
        // Learned weights show the demand best, also if the installation's settings are gone.
        weights_from: WeightsFrom::Load,
        ..services.settings().clone()
    };
    // Without --traffic-distribution, only the safety net can have claimed a returning Service.
    options.safety_net |= settings.traffic_distribution.is_none();
    let mut writer = Writer::with_options(options);
    // The plan has applied the webhook's selectors, and the installation is about to stop.
    let mut surveyor = Surveyor::new(writer.cluster(), settings, DataPlane::default());
    for resource in Resource::ALL {
        let listed = surveyor.list(client, &mut writer, resource, scope.namespace.as_deref());
        if let Err(error) = listed.await {
            warn(&format!(
                "can't predict the load under Kubernetes' own hints: {error}"
            ));
            return Fallbacks::new();
        }
    }
    surveyor.data_plane = Detection::in_haste(client).await.data_plane();
    let names: BTreeSet<&String> = plan.handed_over.keys().chain(&plan.may_have_help).collect();
    let all = surveyor.fallbacks(client, &Vec::from_iter(names)).await;
    all.into_iter().map(|it| (it.service.clone(), it)).collect()
}

/// Prints the Services that borrow, and then those with `Auto`, the highest load first. A Service
/// with both must lose its field first, because Kubernetes acts on that once `Auto` is gone.
pub(super) fn report(caller: Caller, plan: &StripPlan, opt_ins: &OptIns, fallbacks: &Fallbacks) {
    let is_busy = |name: &String| fallbacks.get(name).and_then(|it| it.makes_pods_busy);
    let mut borrowing = Vec::new();
    let mut endangered = Vec::new();
    for name in &plan.may_have_help {
        match fallbacks.get(name) {
            Some(fallback) if fallback.relies_on_borrowing() => endangered.push(name),
            Some(fallback) if fallback.borrows => borrowing.push(name),
            None if plan.hinted_by_zonewise.contains(name) => endangered.push(name),
            _ => {}
        }
    }
    if let Caller::CleanupJob(_) = caller {
        // Without the load, it calls no Service endangered.
        borrowing.splice(..0, endangered.drain(..));
    }
    report_returning(caller, plan.returning.len() - endangered.len(), &borrowing);
    if plan.handed_over.is_empty() && endangered.is_empty() {
        return;
    }
    let named: BTreeSet<&String> = plan.handed_over.keys().chain(endangered.clone()).collect();
    let count = words::count(named.len(), "Service");
    warn(&format!(
        "without zonewise, Kubernetes writes its own hints for {count} with topology-mode: Auto or a trafficDistribution. \
         They ignore the load, so they can overload a pod."
    ));
    anstream::eprintln!(
        "To prevent that, make these changes in your manifests, and run them now{}:",
        connection_suffix()
    );

    for name in endangered {
        let load = match is_busy(name) {
            Some(_) => "a pod would be busy without them",
            None => "its load is unknown",
        };
        let commands = DistributionCommands::of(&opt_ins.cluster, name);
        anstream::eprintln!(
            "  # {}: it relies on borrowed pods, and {load}. Run this only if you stop or remove zonewise:",
            words::printable(name)
        );
        anstream::eprintln!("  {}", commands.remove);
        anstream::eprintln!(
            "  # Restore trafficDistribution once each zone has enough pods: {}",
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

/// These Services keep their `trafficDistribution`, because their owners chose it. The Job may not
/// read the pods' load, so it can't say whether they should.
fn report_returning(caller: Caller, services: usize, borrowing: &[&String]) {
    if services == 0 {
        return;
    }
    let (advice, effect) = if let Caller::CleanupJob(_) = caller {
        ("", "This Job can't read their load; zonewise explain does.")
    } else {
        (
            " Keep that field.",
            "At the measured load, that makes no pod busy.",
        )
    };
    let count = words::count(services, "Service");
    anstream::eprintln!(
        "{count} with a trafficDistribution will return to Kubernetes' own hints.{advice}"
    );
    if !borrowing.is_empty() {
        anstream::eprintln!(
            "That ends the borrowing of pods in {}. {effect}",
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
