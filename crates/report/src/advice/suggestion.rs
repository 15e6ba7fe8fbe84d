//! A suggestion is a change to the pods of a Service, and its planned result.

use strum::IntoStaticStr;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::trials::{Settled, Trial};
use zonewise_hints::words;
use zonewise_hints::words::share;

use super::demand::is_stateful;
use super::judge::{ChangeVerdict, Results};
use crate::trials::dry_run::DryRun;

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
    /// The same pods in other zones.
    Move,
    Spread,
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

impl Pods {
    pub fn apply<'a>(&self, trial: &Trial<'a>) -> Trial<'a> {
        match self {
            Self::Add(more) => trial.with_endpoints(more),
            Self::Move { to, .. } => trial.joined().with_pods_in(to),
        }
    }

    /// Whether the move costs availability: the largest zone grows, and either holds most pods or another zone loses its
    /// last. From 2/2/2, that is true of 4/1/1 and 3/3/0, but not of 3/2/1.
    pub fn concentrates(&self) -> bool {
        let Self::Move { from, to } = self else {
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
    pub change: Pods,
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
        match &self.change {
            Pods::Add(more) => {
                words::count(more.iter().flatten().sum::<u32>() as usize, "more pod")
            }
            Pods::Move { from, to } => counts(from, to),
        }
    }

    /// As in `1 more pod (65% in zone)`.
    pub fn with_share(&self) -> String {
        let in_zone = share(Some(self.result().in_zone));
        format!("{} ({in_zone} in zone)", self.name())
    }

    /// The change and its result as a clause.
    pub fn summary(&self) -> String {
        let in_zone = share(Some(self.result().in_zone));
        format!("{} would keep {in_zone} in zone", self.name())
    }

    /// How to move the pods, as sentences.
    pub fn instructions(&self, run: &DryRun<'_>) -> String {
        match &self.change {
            Pods::Move { from, to } if self.kind == Kind::Move => self.moves(run, from, to),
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
        let how = if is_stateful(run) {
            "The pods are numbered as in a StatefulSet, whose volumes can tie each to its zone. Such a pod moves only with a new volume."
        } else {
            "A deleted pod can return to its zone, so pin the counts, such as with one Deployment for each zone. The \
             result assumes fixed counts."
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
        format!("Moving pods costs availability here: {loss}. {steps}")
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
