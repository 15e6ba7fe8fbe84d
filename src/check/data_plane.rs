//! Checks that the data plane follows the hints of the opted-in Services.

#[cfg(test)]
mod tests;

use zonewise_client::api::ApiError;
use zonewise_client::data_plane::{Guess, Needs};
use zonewise_client::docs::doc_url;
use zonewise_client::finding::{Finding, not_checked, ok, warning};
use zonewise_hints::cluster::facts::data_plane::Requirement;
use zonewise_hints::words;

use super::api_groups::ApiGroups;
use super::opt_ins::{ASK_RECOMMEND, OptIns};
use super::report::count_and_list;

/// Reports which data plane serves ClusterIPs and whether it follows zone hints.
///
/// zonewise ignores a slice if its `endpointslice.kubernetes.io/managed-by` label is in `ignored_managers`. `is_measured` if
/// the check `connections` runs too.
pub(super) async fn check(
    guess: Result<Guess, ApiError>,
    groups: &ApiGroups,
    opt_ins: &OptIns,
    ignored_managers: &[String],
    is_measured: bool,
) -> Finding {
    let mut guess = match guess {
        Ok(guess) => guess,
        Err(error) => return unlisted(&error, groups),
    };
    if guess.is_replacement && !guess.has_kube_proxy {
        return for_services(guess, opt_ins).await;
    }
    if is_measured && !guess.has_kube_proxy {
        guess.finding = ok("no DaemonSet of a known data plane; see the check connections");
    }
    let mut finding = for_services(guess, opt_ins).await;
    if !ignored_managers.is_empty() {
        finding = finding.and(ignored_slices(ignored_managers));
    }
    finding
}

/// Says that nothing measured the `finding`, and how to measure it.
pub(super) fn as_guess(finding: Finding) -> Finding {
    finding.noting(concat!(
        "this check only guesses, and once zonewise is installed, helm test --logs measures it: ",
        doc_url!("installation.md#test-the-data-plane")
    ))
}

fn unlisted(error: &ApiError, groups: &ApiGroups) -> Finding {
    if !groups.has("cilium.io") || !matches!(error, ApiError::Forbidden(_) | ApiError::NotFound(_))
    {
        return not_checked(error, "list daemonsets.apps");
    }
    warning(
        "the API server has the group cilium.io, so Cilium may serve ClusterIPs; DaemonSets can't be listed",
        concat!(
            "grant list on daemonsets.apps and run the check again: ",
            doc_url!("security.md#check-and-the-helm-test")
        ),
    )
}

fn lent_pods(services: &[String]) -> Finding {
    let message = format!(
        "the data plane can drop external traffic, because Auto hints a pod only for other zones in {}",
        count_and_list(services)
    );
    warning(message, ASK_RECOMMEND).for_services(services.to_vec())
}

/// Adds whether the data plane sees each opt-in, and whether it can lose external traffic.
async fn for_services(guess: Guess, opt_ins: &OptIns) -> Finding {
    let Guess {
        mut finding, needs, ..
    } = guess;
    finding = finding.lacking("the data plane's settings", guess.unread.as_ref());
    if guess.drops_lent_pods && !opt_ins.lending.is_empty() {
        finding = finding.and(lent_pods(&opt_ins.lending));
    }
    let Some(needs) = needs else {
        return finding;
    };
    let program = &needs.program;
    match opt_ins.matching(|it| !needs.requirement.is_met(it)).await {
        Ok(unseen) if unseen.is_empty() => finding.noting(&format!(
            "{program} does not read zonewise.dev/heuristic, but needs {}; {ASK_RECOMMEND}",
            needed(&needs)
        )),
        Ok(unseen) => finding.and(unmet_by(&needs, unseen)),
        Err(error) => {
            let risk = format!("{program} may not see that a Service has opted in");
            finding.and(not_checked(error, "list services").about(&risk))
        }
    }
}

/// What the program reads.
fn needed(needs: &Needs) -> &'static str {
    match needs.requirement {
        Requirement::Auto => "topology-mode: Auto on the Service itself",
        _ => "topology-mode on the Service itself",
    }
}

/// The warning for the `services` that do not meet the requirement.
pub(crate) fn unmet_by(needs: &Needs, services: Vec<String>) -> Finding {
    let message = format!(
        "{} needs {}, and so ignores the hints of {}",
        needs.program,
        needed(needs),
        count_and_list(&services)
    );
    warning(message, ASK_RECOMMEND).for_services(services)
}

/// The warning for slices that zonewise ignores. They get no hints, but kube-proxy still reads them.
fn ignored_slices(managers: &[String]) -> Finding {
    let names = words::short_list(managers);
    warning(
        format!(
            "kube-proxy also reads the slices that zonewise ignores (managed by {names}): it ignores all hints of a \
             Service with ready endpoints in such a slice"
        ),
        "remove --ignored-slice-managers, unless kube-proxy serves no Service with such slices",
    )
}
