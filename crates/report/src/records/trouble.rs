//! Whether a Service has a problem. Its row, the counts and its verdict all take that from here.

use zonewise_hints::cluster::records::slice::EndpointRecord;
use zonewise_hints::cluster::usage::utilization::{BUSY, Utilization};
use zonewise_load::has_headroom;

use crate::facts::measured::MeasuredReport;
use crate::safety_net::NetReport;
use crate::trials::dry_run::DryRun;
use crate::trials::figures::ServiceFigures;

/// The kind of a problem. If several apply, a Service has the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trouble {
    /// The Service has pods, and none of them is ready.
    NoReadyPod,
    /// A pod lacks headroom, or is far above the average and may lack it.
    Overload,
    /// The pods of one zone keep losing and regaining readiness.
    Flapping,
    /// So many endpoints count as ready although they are dead.
    DeadPods(usize),
    /// The stored or the decided hints are a problem at any load.
    FaultyHints,
    /// The safety net covers the Service, but can't help it.
    Unprotected,
}

impl Trouble {
    /// [`Self::Flapping`] in a few words.
    pub(crate) const FLAPPING: &str = "pods keep losing readiness";
    /// [`Self::NoReadyPod`] in a few words.
    pub(crate) const NO_READY_POD: &str = "no pod is ready";

    /// `after` has the figures of the decided hints.
    pub(super) fn of(
        run: &DryRun<'_>,
        after: &ServiceFigures,
        net: Option<&NetReport>,
        measured: Option<&MeasuredReport>,
        has_faulty_hints: bool,
    ) -> Option<Self> {
        let is_unprotected = net.is_some_and(|it| it.lacks_protection(run));
        let dead_pods = dead_pods(run, after);
        if run.is_down() {
            Some(Self::NoReadyPod)
        } else if has_overload(run.cpu.pods, measured) {
            Some(Self::Overload)
        } else if run.cpu.flapping_zone.is_some() {
            Some(Self::Flapping)
        } else if dead_pods > 0 && run.is_proxied() {
            Some(Self::DeadPods(dead_pods))
        } else if has_faulty_hints && !run.lacks_permission_for_nodes() {
            Some(Self::FaultyHints)
        } else if is_unprotected && after.ready > 0 {
            Some(Self::Unprotected)
        } else {
            None
        }
    }
}

pub(super) fn has_overload(pods: Option<Utilization>, measured: Option<&MeasuredReport>) -> bool {
    let is_above_threshold = measured.is_some_and(|it| it.overloaded);
    let Some(pods) = pods else {
        return is_above_threshold;
    };
    // A pod can exceed a guessed capacity without any harm.
    let has_full_pod = !pods.basis.is_guess() && pods.busiest > BUSY;
    has_full_pod || pods.pressure.is_some() || (is_above_threshold && !has_headroom(pods))
}

pub(super) fn dead_pods(run: &DryRun<'_>, after: &ServiceFigures) -> usize {
    if has_lost_all_pods(run) {
        return after.ready;
    }
    after.dead_pods()
}

/// The planner treats no pod as dead if all are, but that is the worst case for the Service.
/// Unknown nodes do not count here, because files can lack them.
pub(super) fn has_lost_all_pods(run: &DryRun<'_>) -> bool {
    let endpoints = run.before.iter().flat_map(|slice| &slice.endpoints);
    let mut ready = endpoints.filter(|it| it.is_ready());
    ready.all(|it| it.fails_probes() || is_on_lost_node(run, it))
}

pub(super) fn is_on_lost_node(run: &DryRun<'_>, endpoint: &EndpointRecord) -> bool {
    let capacity = run.snapshot.capacity();
    let dead = &capacity.facts.dead;
    !capacity.frozen && endpoint.node.is_some_and(|node| dead.contains(&node))
}
