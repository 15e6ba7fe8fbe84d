//! What the rows of a covered Service tell the preview: whether hints can help it at all.

use super::advice::findings::STAY_OPEN;
use super::advice::judge::MIN_CHANGE;
use super::advice::output::DoubtReport;
use super::full_row::FullRow;
use super::preview::{InZoneGain, Outlook, Protection};
use super::safety_net::Effect;
use super::{Depth, Survey};
use crate::cluster::signs::ProxiedServices;
use crate::cluster::store::ServiceState;

/// For the Service `namespace/name`, which the safety net covers.
pub fn net_outlook(survey: &Survey<'_>, service: &str) -> Outlook {
    // A lower depth finds only some of the doubts.
    let survey = Survey {
        depth: Depth::Remedies,
        ..*survey
    };
    let rows = survey.full_rows(service);

    let mut doubts = Vec::new();
    for doubt in rows.iter().flat_map(|row| &row.doubts) {
        if doubt.limits_help() && !doubts.contains(&doubt.summary) {
            doubts.push(doubt.summary.clone());
        }
    }
    // A row has the first of these only beside advice, and words the second for an opt-in.
    let state = survey.cluster.service(service).unwrap_or_default();
    if stays_open(&state) {
        doubts.push(STAY_OPEN.into());
    }
    if state.service.as_ref().is_some_and(|it| it.policies.sticky) {
        doubts.push("session affinity keeps clients on their pod".into());
    }

    Outlook {
        protection: protection(&rows),
        doubts,
        gain: rows.iter().find_map(gain),
    }
}

/// Whether a port of the Service suggests connections that stay open.
pub(super) fn stays_open(state: &ServiceState) -> bool {
    let mut slices = state.slices.iter();
    slices.any(|it| state.facts.open_port(it).is_some())
}

/// Whether any route names a Service. Otherwise, no outlook has the doubt about routes.
pub fn has_routes(proxied: &ProxiedServices) -> bool {
    !proxied.is_empty()
}

fn gain(row: &FullRow) -> Option<InZoneGain> {
    let in_zone_now = row.without_hints.in_zone_share?;
    let in_zone_after = row.after.in_zone_share?;
    if in_zone_after - in_zone_now < MIN_CHANGE || row.doubts.iter().any(DoubtReport::is_blocker) {
        return None;
    }
    Some(InZoneGain {
        in_zone_now,
        in_zone_after,
    })
}

fn protection(rows: &[FullRow]) -> Protection {
    for net in rows.iter().filter_map(|row| row.facts.safety_net.as_ref()) {
        match net.effect {
            // Whoever observes wants to know what mode Active would do.
            None | Some(Effect::OnlyObserved) => {}
            Some(Effect::IgnoredHints) => return Protection::IgnoredHints,
            Some(Effect::NoHelp) => {
                let remedy = net.remedy.as_deref().unwrap_or_default();
                return Protection::Prevented(format!("{} Fix: {remedy}.", net.message));
            }
        }
    }
    Protection::Possible
}
