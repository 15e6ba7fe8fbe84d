//! What the rows of a covered Service tell the preview: whether hints can help it at all.

use std::borrow::Cow;

use serde::Serialize;
use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::cluster::store::ServiceState;
use zonewise_hints::trials::MIN_CHANGE;
use zonewise_load::NetInstallation;

use crate::advice::findings::STAY_OPEN;
use crate::input::survey::{Depth, Loads, Observer, Survey};
use crate::records::row::ServiceRow;
use crate::safety_net::{Effect, placement};

/// What hints can do for a covered Service, whatever its load is.
#[derive(Debug)]
pub(crate) struct Outlook {
    /// By the settings and the data plane.
    pub protection: Protection,
    /// Why hints may not move its traffic, as lowercase clauses.
    pub traffic_caveats: Vec<Cow<'static, str>>,
    /// Why some of its pods would get no help, as sentences.
    pub placement_caveat: Option<&'static str>,
    /// Against no hints. `None` without a gain, or if no advice can be trusted.
    pub gain: Option<InZoneGain>,
}

/// The share of the traffic that stays in its zone, if the zones send in proportion to their nodes.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct InZoneGain {
    /// Without hints.
    pub in_zone_now: f64,
    /// With `PreferSameZone`.
    pub in_zone_after: f64,
}

/// Whether the hints of the safety net would reach a Service's clients.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Protection {
    /// They would.
    Possible,
    /// Only those of Kubernetes do. The text has the cause and the remedy.
    Prevented(String),
    /// The data plane ignores all of the Service's hints.
    IgnoredHints,
}

/// For the Service `namespace/name`, which the safety net covers.
pub(crate) fn outlook(survey: &Survey<'_>, service: &str) -> Outlook {
    // The outlook is that of a zonewise that runs, at any load.
    let running = Survey {
        observer: Observer::Command(NetInstallation::default()),
        loads: Loads::Unknown,
        ..*survey
    };
    let by_type = running.by_address_type(service, |run| {
        let row = running.analyze(run, Depth::Remedies).row;
        (row, placement::caveat(run))
    });
    let (rows, placement_caveats): (Vec<_>, Vec<_>) = by_type.into_iter().unzip();

    let mut traffic_caveats = Vec::new();
    for caveat in rows.iter().flat_map(|row| &row.doubts) {
        if caveat.limits_help() && !traffic_caveats.contains(&caveat.summary) {
            traffic_caveats.push(caveat.summary.clone());
        }
    }
    // A row has the first of these only beside advice, and words the second for an opt-in.
    let objections = survey.objections(service);
    if objections.contains(&Objection::OpenConnections) {
        traffic_caveats.push(STAY_OPEN.into());
    }
    if objections.contains(&Objection::SessionAffinity) {
        traffic_caveats.push("session affinity keeps clients on their pod".into());
    }

    Outlook {
        protection: protection(&rows),
        traffic_caveats,
        placement_caveat: placement_caveats.into_iter().flatten().next(),
        gain: rows.iter().find_map(gain),
    }
}

/// Whether ports suggest connections that stay open, and all of those say gRPC.
pub(crate) fn keeps_only_grpc(state: &ServiceState) -> bool {
    let mut slices = state.slices.iter();
    state.stays_open() && slices.all(|it| state.facts.keeps_only_grpc_open(it))
}

fn gain(row: &ServiceRow) -> Option<InZoneGain> {
    let in_zone_now = row.without_hints.in_zone_share?;
    let in_zone_after = row.after.in_zone_share?;
    if in_zone_after - in_zone_now < MIN_CHANGE || row.doubts.iter().any(|it| it.withholds_advice) {
        return None;
    }
    Some(InZoneGain {
        in_zone_now,
        in_zone_after,
    })
}

fn protection(rows: &[ServiceRow]) -> Protection {
    for net in rows.iter().filter_map(|row| row.safety_net.as_ref()) {
        match net.effect {
            // Whoever observes wants to know what mode Active would do.
            None | Some(Effect::OnlyObserved) => {}
            Some(Effect::IgnoredHints) => return Protection::IgnoredHints,
            Some(Effect::NoHelp) => return Protection::Prevented(net.message_with_remedy()),
        }
    }
    Protection::Possible
}
