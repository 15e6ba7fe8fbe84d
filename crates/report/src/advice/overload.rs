//! Tells the kinds of overload apart. Each kind has other ways out.

use zonewise_hints::planner::regions::RegionLoad;
use zonewise_load::{Fit, is_overload};

use crate::facts::measured::Measured;
use crate::trials::dry_run::DryRun;
use crate::trials::figures::ServiceFigures;
use crate::trials::regions;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Overload {
    None,
    /// The weights predict it, and no measurement says otherwise. So the planned ways out apply.
    Planned,
    /// It is measured where the weights predict none. So no planned figure can be trusted.
    Unexplained,
}

impl Overload {
    /// Classifies the Service's overload. A measured load, if there is one, overrides the planned figures.
    pub fn of(
        run: &DryRun<'_>,
        now: &ServiceFigures,
        after: &ServiceFigures,
        load: Option<&Measured>,
    ) -> Self {
        if let Some(load) = load
            && let Some(fit) = &load.fit
        {
            if !load.report.overloaded {
                return Self::None;
            }
            if !run.has_ignored_hints() && is_explained(run, fit, now) {
                return Self::Planned;
            }
            return Self::Unexplained;
        }

        // Without a measurement, only the hints of Kubernetes can overload a pod. zonewise's own keep the ceiling.
        if run.is_left_to_kubernetes()
            && !run.has_ignored_hints()
            && let Some(planned) = after.quality()
            && is_overload(planned.worst_overload, run.threshold())
        {
            return Self::Planned;
        }
        Self::None
    }
}

/// Whether the stored hints overload each overloaded zone by the weights too. The figures need not be equal: a pod at its
/// CPU limit shows less than its true overload.
fn is_explained(run: &DryRun<'_>, fit: &Fit, now: &ServiceFigures) -> bool {
    // The leader's last window can be older than the capacity.
    if fit.zones.len() != now.weights.len() {
        return false;
    }
    for (index, zone) in fit.zones.iter().enumerate() {
        let mut planned = now
            .ports
            .iter()
            .filter_map(|port| port.traffic.overload[index]);
        if is_overload(zone.overload, run.threshold())
            && !planned.any(|overload| is_overload(overload, run.threshold()))
        {
            return false;
        }
    }
    true
}

/// The region that the hints of Kubernetes load beyond `--region-overload`. Its pods can still look even, because each
/// region has its own average.
pub(super) fn overloaded_region(run: &DryRun<'_>, after: &ServiceFigures) -> Option<RegionLoad> {
    // zonewise checks the regions of the Services that it hints when it plans them (`RegionOverloaded`).
    if !run.is_left_to_kubernetes() || run.has_ignored_hints() {
        return None;
    }
    regions::overloaded(run, &after.weights, &after.ports).cloned()
}
