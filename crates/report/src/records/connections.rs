//! Whether clients that keep their connections could fill a pod under hints. Such a connection
//! never leaves a full pod, so only a Service that fits on one pod is safe.

use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::decide::policy::headroom::NET_TARGET;
use zonewise_load::{Silence, fits_one_pod, float};

use super::row::ServiceRow;
use crate::lists::bypassed::bypass_caveat;
use crate::preview::PeakLoad;
use crate::trials::dry_run::DryRun;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConnectionRisk {
    None,
    Unknown,
    Known,
}

/// The share of its capacity that the average pod uses at its peak.
struct MeanLoad {
    /// It uses at least so much.
    least: f64,
    /// The same if the pods have one thread.
    most: f64,
    is_peak_unknown: bool,
}

impl ConnectionRisk {
    /// Under any hints that keep traffic in its zone.
    pub(crate) fn at_peak(load: &PeakLoad, row: &ServiceRow, objections: &[Objection]) -> Self {
        let mean = MeanLoad {
            least: load.mean_with_threads,
            most: load.mean,
            is_peak_unknown: load.shows_no_peak(),
        };
        Self::of(&mean, row, objections)
    }

    /// Under the stored hints. A leader has no history, and judges the present load.
    pub(super) fn now(run: &DryRun<'_>, row: &ServiceRow, objections: &[Objection]) -> Self {
        let are_followed = bypass_caveat(row).is_none() && !run.has_ignored_hints();
        if !(may_stay_open(objections) && row.gains_by_stored_hints() && are_followed) {
            return Self::None;
        }
        if run.survey.sampling.is_some()
            && let Ok(load) = PeakLoad::measure(run.survey, &run.service.into())
        {
            return Self::at_peak(&load, row, objections);
        }
        let Some(pods) = run.cpu.pods else {
            return Self::None;
        };
        let most = pods.mean_fullness().unwrap_or(pods.mean);
        let load = run.survey.loads.load(run.service);
        let mean = MeanLoad {
            least: if pods.assumes_one_thread { 0.0 } else { most },
            most,
            is_peak_unknown: load.is_some_and(|it| it.measurement == Err(Silence::Idle)),
        };
        Self::of(&mean, row, objections)
    }

    fn of(mean: &MeanLoad, row: &ServiceRow, objections: &[Objection]) -> Self {
        let pods = float(row.ready_endpoints);
        let outgrows_a_pod = |mean: f64| !fits_one_pod(mean * pods / NET_TARGET);
        let stays_open = objections.contains(&Objection::OpenConnections);
        if stays_open && outgrows_a_pod(mean.least) {
            Self::Known
        } else if (may_stay_open(objections) && outgrows_a_pod(mean.most))
            || (stays_open && mean.is_peak_unknown)
        {
            Self::Unknown
        } else {
            Self::None
        }
    }
}

fn may_stay_open(objections: &[Objection]) -> bool {
    objections.contains(&Objection::OpenConnections)
        || objections.contains(&Objection::UnknownProtocol)
}
