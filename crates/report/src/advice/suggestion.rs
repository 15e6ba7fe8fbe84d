//! A suggestion is a change to a Service and its planned result. The change applies itself to a trial, and names its
//! annotations.

use std::sync::Arc;

use strum::IntoStaticStr;
use zonewise_hints::cluster::facts::data_plane::Requirement;
use zonewise_hints::cluster::facts::opt_in_change::AnnotationChange;
use zonewise_hints::cluster::metadata::annotations::{
    OVERLOAD_THRESHOLD, WEIGHTS_FROM, ZONE_WEIGHTS,
};
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::planner::zone_weights::ZoneWeights;
use zonewise_hints::settings::WeightsFrom;
use zonewise_hints::words;
use zonewise_hints::words::share;

use super::demand::is_stateful;
use super::judge::{ChangeVerdict, Results};
use crate::trials::command::{annotate, arguments};
use crate::trials::dry_run::DryRun;
use crate::trials::trial::{Settled, Trial};

/// With more zones, a summary counts the moves instead of listing the pods of each zone.
pub(super) const MAX_LISTED_ZONES: usize = 6;

/// `matchLabelKeys` narrows the empty selector to the pods of one `ReplicaSet`. `nodeTaintsPolicy` keeps zones in which
/// the pods can't run from blocking the others.
pub(super) const CONSTRAINT: &str = "topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: DoNotSchedule
    nodeTaintsPolicy: Honor
    labelSelector: {}
    matchLabelKeys: [pod-template-hash]";

/// What a suggestion is for. The names are those in JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
pub(super) enum Kind {
    /// More pods, so that the Service gets hints, or keeps the ceiling with those of Kubernetes.
    Endpoints,
    Threshold,
    Overlap,
    /// The same pods in other zones.
    Move,
    Spread,
}

#[derive(Clone, Default)]
pub(super) struct Change {
    pub opt_in: Option<Heuristic>,
    pub weights: Option<Weights>,
    pub threshold: Option<Threshold>,
    pub pods: Option<Pods>,
}

#[derive(Clone)]
pub(super) enum Weights {
    /// Removes the Service's own choice of weights, so that the chart's default applies.
    FromLoad,
    Fixed(Arc<ZoneWeights>),
}

/// All counts are in zone order.
#[derive(Clone)]
pub(super) enum Pods {
    /// For each port set.
    Add(Vec<Vec<u32>>),
    Move {
        from: Vec<u32>,
        to: Vec<u32>,
    },
}

impl Change {
    pub fn opt_in(heuristic: Heuristic) -> Self {
        Self {
            opt_in: Some(heuristic),
            ..Self::default()
        }
    }

    pub fn threshold(threshold: Threshold) -> Self {
        Self {
            threshold: Some(threshold),
            ..Self::default()
        }
    }

    pub fn weights(weights: Weights) -> Self {
        Self {
            weights: Some(weights),
            ..Self::default()
        }
    }

    /// `more` has the pods of each zone, for each port set.
    pub fn more_pods(more: Vec<Vec<u32>>) -> Self {
        Self {
            pods: Some(Pods::Add(more)),
            ..Self::default()
        }
    }

    pub fn apply<'a>(&self, trial: &Trial<'a>) -> Trial<'a> {
        let trial = match self.opt_in {
            Some(heuristic) => &trial.with_heuristic(heuristic),
            None => trial,
        };
        let trial = trial.with_annotations(|annotations| {
            match &self.weights {
                Some(Weights::FromLoad) => {
                    // In the trial, the annotation stands for the chart's default.
                    annotations.weights_from = Some(Ok(WeightsFrom::Load));
                    annotations.zone_weights = None;
                }
                Some(Weights::Fixed(it)) => annotations.zone_weights = Some(Ok(it.clone())),
                None => {}
            }
            if let Some(threshold) = self.threshold {
                annotations.threshold = Some(Ok(threshold));
            }
        });
        match &self.pods {
            Some(Pods::Add(more)) => trial.with_endpoints(more),
            Some(Pods::Move { to, .. }) => trial.joined().with_pods_in(to),
            None => trial,
        }
    }

    /// The annotations to set or remove.
    pub fn annotations(&self, run: &DryRun<'_>) -> Vec<AnnotationChange> {
        let Some(record) = run.record() else {
            return Vec::new();
        };
        let own = &record.annotations;
        let mut values = Vec::new();
        if let Some(heuristic) = self.opt_in {
            values = run.opt_in(heuristic).values(record);
        }
        match &self.weights {
            Some(Weights::FromLoad) => {
                if own.zone_weights.is_some() {
                    values.push((ZONE_WEIGHTS, None));
                }
                // An annotation that already says `load` can stay.
                if own.weights_from == Some(Ok(WeightsFrom::Capacity)) {
                    values.push((WEIGHTS_FROM, None));
                }
            }
            Some(Weights::Fixed(it)) => values.push((ZONE_WEIGHTS, Some(it.to_string()))),
            None => {}
        }
        if let Some(threshold) = self.threshold {
            let value = format!("{}%", words::in_percent(threshold.as_fraction()));
            values.push((OVERLOAD_THRESHOLD, Some(value)));
        }
        values
    }

    /// `None` if no annotation changes.
    pub fn command(&self, run: &DryRun<'_>) -> Option<String> {
        let changes = self.annotations(run);
        if changes.is_empty() {
            return None;
        }
        Some(annotate(run.service, &arguments(&changes)))
    }

    /// Whether the move costs availability: the largest zone grows, and either holds most pods or another zone loses its
    /// last. From 2/2/2, that is true of 4/1/1 and 3/3/0, but not of 3/2/1.
    pub fn concentrates(&self) -> bool {
        let Some(Pods::Move { from, to }) = &self.pods else {
            return false;
        };
        let all: u32 = to.iter().sum();
        let has_majority = to.iter().any(|pods| 2 * pods > all);
        let empties_zone = from.iter().zip(to).any(|(old, new)| *old > 0 && *new == 0);
        to.iter().max() > from.iter().max() && (has_majority || empties_zone)
    }
}

#[derive(Clone)]
pub(super) struct Suggestion {
    pub kind: Kind,
    pub change: Change,
    /// The hints after the change.
    pub hints: Settled,
    /// Under the weights.
    pub planned: Results,
    /// The highest overload after the change, under the weights or another demand.
    pub worst_overload: f64,
    pub verdict: ChangeVerdict,
}

impl Suggestion {
    /// The planned result of the change.
    pub fn result(&self) -> Quality {
        self.planned.changed
    }

    pub fn is_rejected(&self) -> bool {
        matches!(self.verdict, ChangeVerdict::Rejected(..))
    }

    /// The change in a few words.
    pub fn name(&self) -> String {
        match (&self.change.pods, self.change.threshold) {
            (Some(Pods::Add(more)), _) => {
                words::count(more.iter().flatten().sum::<u32>() as usize, "more pod")
            }
            (Some(Pods::Move { from, to }), _) => {
                let mut name = counts(from, to);
                if let Some(heuristic) = self.change.opt_in {
                    name = format!("{name} with {}", heuristic.as_str());
                }
                name
            }
            (None, Some(it)) => format!("threshold {}%", words::in_percent(it.as_fraction())),
            (None, None) => self
                .change
                .opt_in
                .map_or("Overlap", Heuristic::as_str)
                .to_owned(),
        }
    }

    /// As in `Overlap (65% in zone)`.
    pub fn with_share(&self) -> String {
        let in_zone = share(Some(self.result().in_zone));
        format!("{} ({in_zone} in zone)", self.name())
    }

    /// The change and its result as a clause.
    pub fn summary(&self) -> String {
        let in_zone = share(Some(self.result().in_zone));
        let summary = format!("{} would keep {in_zone} in zone", self.name());
        if self.change.pods.is_some() {
            return summary;
        }
        let overload = self.result().worst_overload;
        if words::looks_even(overload) {
            return format!("{summary} (even load)");
        }
        let excess = share(Some(overload));
        format!("{summary} (busiest pod {excess} above average)")
    }

    /// The pods that the change adds to the first port set, as in `1 pod in zone-c`.
    pub fn added_pods(&self, run: &DryRun<'_>) -> Option<String> {
        let Some(Pods::Add(more)) = &self.change.pods else {
            return None;
        };
        Some(in_zones(run, more.first()?.iter().copied()))
    }

    /// How to move the pods, as sentences.
    pub fn instructions(&self, run: &DryRun<'_>) -> String {
        match &self.change.pods {
            Some(Pods::Move { from, to }) if self.kind == Kind::Move => self.moves(run, from, to),
            _ => "If one Deployment runs these pods, spread them evenly with this constraint in its pod template. If it has \
                  the constraint, run kubectl rollout restart: a scale-down ignores it."
                .to_owned(),
        }
    }

    /// Says which pods to remove and to add, and what the loss of the largest zone would then leave.
    fn moves(&self, run: &DryRun<'_>, from: &[u32], to: &[u32]) -> String {
        let excess = |one: &[u32], other: &[u32]| {
            in_zones(
                run,
                one.iter().zip(other).map(|(a, b)| a.saturating_sub(*b)),
            )
        };
        let has_field = run
            .record()
            .is_some_and(|it| it.traffic_distribution.is_some());
        let follows_field = matches!(
            run.data_plane.requirement,
            Requirement::None | Requirement::AnnotationOrSameZone
        );
        let how = if is_stateful(run) {
            "The pods are numbered as in a StatefulSet, whose volumes can tie each to its zone. Such a pod moves only with a new volume."
        } else if has_field || !follows_field {
            "A deleted pod can return to its zone, so pin the counts, such as with one Deployment for each zone."
        } else {
            "A deleted pod can return to its zone, so pin the counts, such as with one Deployment for each zone. If each \
             has its own autoscaler, use trafficDistribution: PreferSameZone in place of Overlap, which lends the new pods \
             of a growing zone to the other zones. The result assumes fixed counts, and no switch to PreferSameZone."
        };
        let steps = format!(
            "Remove {}; add {}. {how}",
            excess(from, to),
            excess(to, from)
        );

        // The loss of a zone is worth a warning only if the largest zone gets more pods than any has now.
        let zones = run.snapshot.capacity().capacity.zones.iter().zip(to);
        let Some((zone, pods)) = zones.max_by_key(|(_, pods)| **pods) else {
            return steps;
        };
        if Some(pods) <= from.iter().max() {
            return steps;
        }
        let all: u32 = to.iter().sum();
        let loss = format!(
            "the loss of {} would leave {} of {all} pods",
            zone.name,
            all - pods
        );
        if !self.change.concentrates() {
            return format!("{steps} Then {loss}.");
        }
        let overlap = if self.change.opt_in.is_some() {
            " It also needs Overlap."
        } else {
            ""
        };
        format!("Moving pods costs availability here: {loss}.{overlap} {steps}")
    }
}

/// `moving pods from 4/1/1 to 2/2/2 per zone`.
fn counts(from: &[u32], to: &[u32]) -> String {
    if from.len() > MAX_LISTED_ZONES {
        let moved = from.iter().zip(to).map(|(a, b)| a.saturating_sub(*b));
        return format!(
            "moving {}",
            words::count(moved.sum::<u32>() as usize, "pod")
        );
    }
    let with_slashes = |pods: &[u32]| {
        let counts: Vec<String> = pods.iter().map(u32::to_string).collect();
        counts.join("/")
    };
    let from = with_slashes(from);
    let to = with_slashes(to);
    format!("moving pods from {from} to {to} per zone")
}

/// As in `2 pods in zone-a, 1 pod in zone-c`. The list is never shortened, because the reader must follow all of it.
pub(super) fn in_zones(run: &DryRun<'_>, counts: impl Iterator<Item = u32>) -> String {
    let zones = run.snapshot.capacity().capacity.zones.iter().zip(counts);
    let zones = zones.filter(|(_, count)| *count > 0);
    let each = zones
        .map(|(zone, count)| format!("{} in {}", words::count(count as usize, "pod"), zone.name));
    each.collect::<Vec<_>>().join(", ")
}
