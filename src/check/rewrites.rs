//! Checks how long a restart of the controller manager would keep the EndpointSlice controller busy with rewrites.

use zonewise_client::finding::{Finding, ok, warning};
use zonewise_hints::cluster::facts::rewrite_limit::rewrite_delay;
use zonewise_hints::cluster::metadata::annotations::{HEURISTIC, TOPOLOGY_MODE};
use zonewise_hints::words;
use zonewise_report::ServiceFallback;

use super::report::count_and_list;

pub(super) fn check(slices: u32, fallbacks: &[ServiceFallback]) -> Finding {
    let count = words::count(slices as usize, "slice");
    let message =
        format!("Kubernetes' EndpointSlice controller would rewrite {count} after a restart");
    let Some(effect) = rewrite_delay(slices) else {
        return ok(message);
    };

    let mut services = Vec::new();
    let mut avoidable = 0;
    for fallback in fallbacks.iter().filter(|it| it.avoidable_rewrites > 0) {
        services.push(fallback.service.clone());
        avoidable += fallback.avoidable_rewrites;
    }
    let mut remedies = Vec::new();
    if avoidable > 0 {
        remedies.push(format!(
            "to avoid {avoidable} of the rewrites, set {TOPOLOGY_MODE}=Auto and name the heuristic in {HEURISTIC}, but only \
             where Kubernetes' Auto keeps the ceiling by the known demand. -o json lists these {}",
            count_and_list(&services)
        ));
    }
    if rewrite_delay(slices.saturating_sub(avoidable)).is_some() {
        remedies.push(
            "to shorten the rewrites that topology-mode can't avoid, opt out the Services that gain least, or raise \
             --kube-api-qps of kube-controller-manager"
                .to_owned(),
        );
    }
    let finding = warning(format!("{message}. {effect}"), remedies.join("; "));
    finding.for_services(services)
}

#[cfg(test)]
mod tests {
    use zonewise_client::finding::Status;

    use super::*;
    use serde_json::json;

    #[test]
    fn more_than_ten_seconds_are_a_warning_with_the_remedies_that_help() {
        let fallback = |service: &str, avoidable: u32| {
            let json = json!({"service": service, "overloads": false, "isUnknown": false,
                "avoidableRewrites": avoidable, "isOwnChoice": false, "borrows": false});
            serde_json::from_value(json).unwrap()
        };
        for (slices, avoidable, status, remedies) in [
            (200, 200, Status::Ok, [false, false]),
            (201, 1, Status::Warning, [true, false]),
            (201, 0, Status::Warning, [false, true]),
            (500, 299, Status::Warning, [true, true]),
        ] {
            let fallbacks = [fallback("shop/uneven", 0), fallback("shop/web", avoidable)];
            let finding = check(slices, &fallbacks);
            let advice = finding.advice.unwrap_or_default();
            let named = [HEURISTIC, "--kube-api-qps"].map(|it| advice.contains(it));
            assert_eq!((finding.status, named), (status, remedies), "{slices}");
            assert_eq!(finding.services == ["shop/web"], remedies[0]);
        }
    }
}
