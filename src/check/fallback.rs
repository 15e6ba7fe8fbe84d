//! Checks whether the hints that Kubernetes writes without zonewise would overload pods.

use super::report::{Finding, count_and_list, ok, warning};
use zonewise_core::report::ServiceFallback;
use zonewise_core::words;

/// `fallbacks` is `None` if the replica does not report them.
pub(super) fn check(fallbacks: Option<&[ServiceFallback]>) -> Finding {
    let Some(fallbacks) = fallbacks else {
        return ok("not checked: the replica is too old to predict it");
    };
    let mut endangered: Vec<&ServiceFallback> =
        fallbacks.iter().filter(|it| it.overloads).collect();
    if endangered.is_empty() {
        let finding = ok(
            "by the known demand, Kubernetes' own hints would overload no pod if zonewise were down",
        );
        let unknown = fallbacks.iter().filter(|it| it.is_unknown).count();
        if unknown == 0 {
            return finding;
        }
        let services = words::count(unknown, "Service");
        return finding.noting(&format!("their load is unknown for {services}"));
    }
    let load = |it: &ServiceFallback| it.worst_overload.unwrap_or_default();
    endangered.sort_by(|a, b| load(b).total_cmp(&load(a)));

    let mut described = Vec::new();
    let mut services = Vec::new();
    for fallback in endangered {
        let busiest = words::busiest(fallback.worst_overload);
        described.push(format!("{} (busiest {busiest})", fallback.service));
        services.push(fallback.service.clone());
    }
    let finding = warning(
        format!(
            "if zonewise is down, Kubernetes' own hints overload pods of {}",
            count_and_list(&described)
        ),
        "remove topology-mode: Auto and trafficDistribution from these Services, in Git too, unless ingress-nginx or Calico \
         with eBPF serves them. zonewise strip -A --dry-run changes nothing, and prints a command for each that keeps its opt-in",
    );
    Finding {
        services,
        ..finding
    }
}
