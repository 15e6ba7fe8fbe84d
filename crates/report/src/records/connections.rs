//! Whether clients that keep their connections could fill a pod under hints. Such a connection
//! never leaves a full pod, so only a Service that fits on one pod is safe.

use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::decide::policy::headroom::NET_TARGET;
use zonewise_load::{Silence, fits_one_pod, float};

use super::row::ServiceRow;
use crate::advice::output::DoubtReport;
use crate::trials::dry_run::DryRun;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConnectionRisk {
    None,
    Unknown,
    Known,
}

/// The share of its capacity that the average pod uses.
pub(crate) struct MeanLoad {
    /// It uses at least so much.
    pub least: f64,
    /// The same if the pods have one thread.
    pub most: f64,
    pub is_peak_unknown: bool,
}

impl MeanLoad {
    /// The present load. `None` if the pods' capacity is unknown.
    pub(super) fn now(run: &DryRun<'_>) -> Option<Self> {
        let pods = run.cpu.pods?;
        let most = pods.mean_fullness().unwrap_or(pods.mean);
        let load = run.survey.loads.load(run.service);
        Some(Self {
            least: if pods.assumes_one_thread { 0.0 } else { most },
            most,
            is_peak_unknown: load.is_some_and(|it| it.measurement == Err(Silence::Idle)),
        })
    }

    /// The sentences on the risk under the stored hints. `None` if there is none.
    pub(crate) fn warning(&self, row: &ServiceRow, objections: &[Objection]) -> Option<String> {
        let is_ignored =
            |it: &Objection| matches!(it, Objection::IgnoredHints(_) | Objection::UnseenOptIn);
        let is_bypassed = row.doubts.iter().any(DoubtReport::is_sign_of_bypass);
        if !row.gains_by_stored_hints() || is_bypassed || objections.iter().any(is_ignored) {
            return None;
        }
        let doubt = match ConnectionRisk::of(self, row, objections) {
            ConnectionRisk::None => return None,
            ConnectionRisk::Unknown => "nothing shows that one pod has room for them all",
            ConnectionRisk::Known => "one pod has no room for them all",
        };
        Some(format!(
            "No pod is overloaded, but clients may keep their connections, and {doubt}. Hints \
             can't move those away from a full pod, so limit their age, as in docs/connections.md."
        ))
    }
}

impl ConnectionRisk {
    /// Under any hints that keep traffic in its zone.
    pub(crate) fn of(mean: &MeanLoad, row: &ServiceRow, objections: &[Objection]) -> Self {
        let pods = float(row.ready_endpoints);
        let outgrows_a_pod = |mean: f64| !fits_one_pod(mean * pods / NET_TARGET);
        let stays_open = objections.contains(&Objection::OpenConnections);
        let may_stay_open = stays_open || objections.contains(&Objection::UnknownProtocol);
        if stays_open && outgrows_a_pod(mean.least) {
            Self::Known
        } else if (may_stay_open && outgrows_a_pod(mean.most))
            || (stays_open && mean.is_peak_unknown)
        {
            Self::Unknown
        } else {
            Self::None
        }
    }
}
