//! The sentences of a Service's Events. Their reader owns the Service, and may not know zonewise.

use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::{OptInSource, Policy};
use zonewise_hints::settings::Settings;

use super::EventState;

const OPT_OUT: &str = "To opt out, annotate the Service with zonewise.dev/mode=Off.";
const NOT_IF_SLOW: &str = "Do not do that while it is slow.";

/// Says that zonewise has begun to write the hints of the `service`, why, and with which effect.
pub(crate) fn first_hints(cluster: &Cluster, settings: &Settings, service: &str) -> String {
    let snapshot = Snapshot::take(cluster, Some(service));
    let policy = Policy::of(&snapshot, service, settings);
    if policy.cover.is_some() {
        return "zonewise now watches this Service's pods, because it has PreferSameZone. Before a \
                zone's pods run out of CPU, some of its traffic goes to other zones."
            .into();
    }
    let cause = match policy.source {
        Some(OptInSource::Namespace) => "an annotation of its Namespace asks for that",
        Some(OptInSource::DefaultMode) => "that is the default in this cluster",
        Some(OptInSource::TrafficDistribution) => "its trafficDistribution asks for that",
        _ => "its own annotation asks for that",
    };
    let effect = if snapshot.tuning().is_start {
        "At first, clients still use all pods. In steps, they then use the pods of their own zone, \
         as far as the pods' CPU allows."
    } else {
        "Clients use the pods of their own zone, and others where those are too few."
    };
    format!("zonewise now routes this Service's traffic by zone, because {cause}. {effect}")
}

/// Adds to the `facts` of an Event what they mean, and how to opt out.
pub(super) fn explained(state: &EventState, facts: &str) -> String {
    let sentences = facts.trim_end_matches('.');
    match state {
        EventState::Enabled => format!("{sentences}. {OPT_OUT}"),
        EventState::StartEnded => {
            format!(
                "zonewise has finished its first steps for this Service. {sentences}. {OPT_OUT} {NOT_IF_SLOW}"
            )
        }
        EventState::WeightsChanged(_) => format!("{sentences}. {OPT_OUT} {NOT_IF_SLOW}"),
        EventState::BorrowingStarted => format!(
            "The pods of a zone were about to run out of CPU, so zonewise sends some of its traffic \
             to other zones. {sentences}. More pods in that zone end this. So does \
             zonewise.dev/mode=Off on the Service, but its pods may then run out of CPU."
        ),
        _ => facts.to_owned(),
    }
}
