//! Whether a Service has a problem. Its row, the counts and its verdict all take that from here.

use zonewise_hints::cluster::usage::utilization::{BUSY, Utilization};

use super::category::Category;
use super::row::ServiceRow;
use crate::safety_net::NetState;

/// The kind of a problem. If several apply, a Service has the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trouble {
    /// A pod lacks headroom, or is far above the average and may lack it.
    Overload,
    /// The stored or the decided hints are a problem at any load.
    FaultyHints,
    /// So many endpoints count as ready although they are dead.
    DeadPods(usize),
    /// The safety net covers the Service, but can't help it.
    Unprotected,
}

impl Trouble {
    /// `pods` has the CPU of the Service of the `row`.
    pub(super) fn of(
        row: &ServiceRow,
        pods: Option<Utilization>,
        dead_pods: usize,
    ) -> Option<Self> {
        let net = row.safety_net.as_ref().map(|it| it.state);
        if has_overload(row, pods) {
            Some(Self::Overload)
        } else if row.has_faulty_hints() {
            Some(Self::FaultyHints)
        } else if dead_pods > 0 && row.category != Category::Ineligible {
            Some(Self::DeadPods(dead_pods))
        } else if net == Some(NetState::Unprotected) && row.ready_endpoints > 0 {
            Some(Self::Unprotected)
        } else {
            None
        }
    }
}

pub(super) fn has_overload(row: &ServiceRow, pods: Option<Utilization>) -> bool {
    // A pod can exceed a guessed capacity without any harm.
    let has_full_pod = pods.is_some_and(|it| !it.basis.is_guess() && it.busiest > BUSY);
    has_full_pod || row.pressure.is_some() || (row.is_overloaded() && !row.uneven)
}
