//! Checks how long a restart of the controller manager would keep the EndpointSlice controller busy with rewrites.

use super::report::{Finding, ok, warning};
use zonewise_core::cluster::annotations::{HEURISTIC, TOPOLOGY_MODE};
use zonewise_core::cluster::rewrites::Rewrites;
use zonewise_core::words;

/// The default of kube-controller-manager's `--kube-api-qps`.
const REQUESTS_PER_SECOND: u32 = 20;

/// Rewrites that take longer at that rate are a warning.
const MAX_SECONDS: u32 = 10;

/// `rewrites` is `None` if the replica does not report them.
pub(super) fn check(rewrites: Option<Rewrites>) -> Finding {
    let Some(Rewrites { slices, avoidable }) = rewrites else {
        return ok("not checked: the replica is too old to count them");
    };
    let count = words::count(slices as usize, "slice");
    let message =
        format!("Kubernetes' EndpointSlice controller would rewrite {count} after a restart");
    let is_slow = |slices: u32| slices > REQUESTS_PER_SECOND * MAX_SECONDS;
    if !is_slow(slices) {
        return ok(message);
    }
    let mut remedies = Vec::new();
    if avoidable > 0 {
        remedies.push(format!(
            "on opted-in Services without a trafficDistribution, set {TOPOLOGY_MODE}=Auto and name the heuristic in \
             {HEURISTIC}, which avoids {avoidable} of the rewrites"
        ));
    }
    if is_slow(slices.saturating_sub(avoidable)) {
        remedies.push(
            "to shorten the rewrites that topology-mode can't avoid, opt out the Services that gain least, or raise \
             --kube-api-qps of kube-controller-manager"
                .to_owned(),
        );
    }
    let seconds = slices.div_ceil(REQUESTS_PER_SECOND);
    warning(
        format!(
            "{message}. At {REQUESTS_PER_SECOND} requests a second, the endpoints of any Service can be outdated for \
             {seconds} s"
        ),
        remedies.join("; "),
    )
}

#[cfg(test)]
mod tests {
    use super::super::report::Status;
    use super::*;

    #[test]
    fn more_than_ten_seconds_are_a_warning_with_the_remedies_that_help() {
        for (slices, avoidable, status, remedies) in [
            (200, 200, Status::Ok, [false, false]),
            (201, 1, Status::Warning, [true, false]),
            (201, 0, Status::Warning, [false, true]),
            (500, 299, Status::Warning, [true, true]),
        ] {
            let finding = check(Some(Rewrites { slices, avoidable }));
            let advice = finding.advice.unwrap_or_default();
            let named = [HEURISTIC, "--kube-api-qps"].map(|it| advice.contains(it));
            assert_eq!((finding.status, named), (status, remedies), "{slices}");
        }
        assert_eq!(check(None).status, Status::Ok);
    }
}
