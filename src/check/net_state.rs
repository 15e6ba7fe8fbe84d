//! Checks that the safety net protects the Services that it covers.

use zonewise_client::data_plane::Guess;
use zonewise_client::docs::doc_url;
use zonewise_client::finding::{Finding, Status, ok, warning};
use zonewise_hints::cluster::store::ServiceState;
use zonewise_report::{NetReports, NetState};

use super::opt_ins::OptIns;
use super::report::count_and_list;

/// `None` if no Service is covered, unless the net `is_on` for the whole cluster.
pub(super) fn check(nets: &NetReports, is_on: bool) -> Option<Finding> {
    let Some(counts) = nets.counts() else {
        if !is_on {
            return None;
        }
        return Some(ok(
            "the safety net covers no Service; it is for those with \
             trafficDistribution PreferSameZone or PreferClose",
        ));
    };
    let mut message = format!("under the safety net: {counts}");
    if nets.in_state(NetState::Unknown).next().is_some() {
        message += "; zonewise explain --live NAME says why a state is unknown";
    }

    let unprotected = || nets.in_state(NetState::Unprotected);
    let Some((first, net)) = unprotected().next() else {
        return Some(ok(message));
    };
    let why = net.message.trim_end_matches('.');
    let remedy = net.remedy.as_deref().unwrap_or_default();
    let message = format!("{message}; the first unprotected one is {first}. {why}");
    let services = unprotected().map(|(name, _)| name.clone()).collect();
    Some(warning(message, remedy).for_services(services))
}

/// Adds to the `finding` which `covered` Services lose connections when a borrowing ends.
pub(super) async fn with_resets(
    finding: Finding,
    guess: &Guess,
    covered: &NetReports,
    opt_ins: &OptIns,
) -> Finding {
    let Some(remedy) = guess.remedy_for_resets else {
        return finding;
    };
    let is_reset = |state: &ServiceState| guess.broken_connections.affect(state);
    let mut services = match opt_ins.matching(is_reset).await {
        Ok(services) => services,
        Err(error) => return finding.lacking("the Services", Some(error)),
    };
    services.retain(|name| covered.get(name).is_some());
    if services.is_empty() {
        return finding;
    }
    let mut resets = warning(
        format!(
            "when a borrowing ends, the data plane resets the open connections to the borrowed \
             pods of {}",
            count_and_list(&services)
        ),
        format!(
            "{remedy}; or exclude each Service whose clients do not retry, with the annotation \
             zonewise.dev/safety-net=false: {}",
            doc_url!("safety-net.md#exclude")
        ),
    );
    // `and` would drop the message of a finding that is ok.
    if finding.status == Status::Ok {
        resets.message = format!("{}; {}", finding.message, resets.message);
    }
    let mut finding = finding.and(resets);
    services.retain(|name| !finding.services.contains(name));
    finding.services.extend(services);
    finding
}
