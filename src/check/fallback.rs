//! Checks whether the hints that Kubernetes writes without zonewise would overload pods.

use zonewise_client::finding::{Finding, Status, ok, warning};
use zonewise_hints::words;
use zonewise_report::ServiceFallback;

use super::report::count_and_list;

pub(super) fn check(fallbacks: &[ServiceFallback]) -> Finding {
    let (chosen, others): (Vec<_>, Vec<_>) = fallbacks.iter().partition(|it| it.is_own_choice);
    if chosen.is_empty() {
        return overloads(&others);
    }
    let returns = own_choices(&chosen);
    if others.is_empty() {
        return returns;
    }
    if returns.status == Status::Ok {
        return overloads(&others).noting(&returns.message);
    }
    overloads(&others).and(returns)
}

/// The owners of these Services chose their `trafficDistribution`, so an uneven load alone is no
/// reason to warn. The finding has no `services`, because scripts remove the field from those.
fn own_choices(fallbacks: &[&ServiceFallback]) -> Finding {
    let mut busy = Vec::new();
    let mut unmeasured = Vec::new();
    for fallback in fallbacks {
        if fallback.makes_pods_busy == Some(true) {
            busy.push(fallback.service.clone());
        } else if fallback.relies_on_borrowing() {
            unmeasured.push(fallback.service.clone());
        }
    }
    let mut effects = Vec::new();
    for (services, effect) in [
        (busy, "makes pods busy"),
        (
            unmeasured,
            "ends the borrowing of pods, at an unknown load,",
        ),
    ] {
        if !services.is_empty() {
            effects.push(format!("{effect} in {}", count_and_list(&services)));
        }
    }
    if !effects.is_empty() {
        let effects = effects.join("; it also ");
        return warning(
            format!("if zonewise is down, their own trafficDistribution {effects}"),
            "where pods would be busy, add pods in the zone that borrows, which zonewise explain --live shows",
        );
    }

    let services = words::count(fallbacks.len(), "Service");
    let finding = ok(format!(
        "without zonewise, {services} with a trafficDistribution would return to Kubernetes' hints"
    ));
    let unknown = fallbacks
        .iter()
        .filter(|it| it.makes_pods_busy.is_none())
        .count();
    if unknown == 0 {
        return finding.noting("that would make no pod busy");
    }
    finding.noting(&format!(
        "for {unknown} of them, it is unknown whether a pod would then be busy"
    ))
}

fn overloads(fallbacks: &[&ServiceFallback]) -> Finding {
    let mut endangered = fallbacks.to_vec();
    endangered.retain(|it| it.overloads);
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
        "remove topology-mode: Auto from the overloaded Services, in Git too, unless ingress-nginx or Calico \
         with eBPF serves them. zonewise strip -A --dry-run changes nothing, and prints the commands. If that ends \
         an opt-in, ask zonewise recommend for a new one",
    );
    finding.for_services(services)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn uneven(service: &str, is_own_choice: bool, is_busy: Option<bool>) -> ServiceFallback {
        let fallback = json!({"service": service, "worstOverload": 0.8, "overloads": true, "isUnknown": false,
            "avoidableRewrites": 0, "isOwnChoice": is_own_choice, "makesPodsBusy": is_busy,
            "borrows": false});
        serde_json::from_value(fallback).unwrap()
    }

    #[test]
    fn an_own_traffic_distribution_stays_and_is_a_warning_only_for_busy_pods() {
        for (is_busy, status) in [
            (None, Status::Ok),
            (Some(false), Status::Ok),
            (Some(true), Status::Warning),
        ] {
            let own = || uneven("shop/own", true, is_busy);
            let alone = check(&[own()]);
            assert_eq!(alone.status, status);
            assert!(!alone.advice.unwrap_or_default().contains("remove"));

            let both = check(&[own(), uneven("shop/auto", false, None)]);
            assert_eq!(both.status, Status::Warning);
            assert_eq!(both.services, ["shop/auto"]);
        }
    }
}
