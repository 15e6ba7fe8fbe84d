//! Checks that the safety net protects the Services that it covers.

use zonewise_client::finding::{Finding, ok, warning};
use zonewise_report::{NetReports, NetState};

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
