//! The work that would let a Service keep more traffic in zone, and the most that it would add.
//!
//! Example: a gRPC Service with 2/2/2 pods is skipped, and keeps 33 % in zone. Overlap would keep
//! 100 %, so a limit on the age of connections adds up to 67 points. If the Service also has a
//! sidecar, that limit would not be enough, and nothing counts.

use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_hints::cluster::usage::utilization::Utilization;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::Policy;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::reason::{ReasonName, Skip};
use zonewise_hints::settings::Mode;
use zonewise_hints::trials::MIN_CHANGE;
use zonewise_load::is_far_above_mean;

use super::overlap::OverlapTrial;
use super::verdict::{Choice, WhyNoAction};
use crate::input::recommended::Action;
use crate::input::survey::Survey;
use crate::lists::bypassed::bypass_caveat;
use crate::records::category::Category;
use crate::records::row::ServiceRow;

/// A Service counts under one of these only if that alone is enough.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Work {
    MorePods,
    DataPlane,
    ConnectionAge,
    /// Nothing but an opt-in. Any other work includes one.
    OptIn,
}

/// The work, and the part of the Service's traffic that it would also keep in zone.
pub(super) type Prospect = (Work, f64);

/// Counts from the end of the plan that has this `choice`.
pub(super) fn after_plan(survey: &Survey<'_>, choice: &Choice) -> Option<Prospect> {
    let verdict = &choice.verdict;
    if verdict.is_opted_out() || verdict.lacks_forecast {
        return None;
    }
    let service = Candidate::new(survey, &choice.service, &choice.row)?;
    let end = choice.in_zone()?.end;
    if verdict.action == Action::Overlap {
        return service.gain(Work::MorePods, end);
    }
    if verdict.action != Action::None {
        return None;
    }
    // The plan has every opt-in that is safe.
    let work = service.work().filter(|it| *it != Work::OptIn)?;
    // Without samples, nothing shows that the pods are what holds it back.
    if work == Work::MorePods && verdict.why_no_action == Some(WhyNoAction::NoData) {
        return None;
    }
    service.gain(work, end)
}

/// Counts from where the load loop takes a Service by itself.
pub(super) fn after_loop(survey: &Survey<'_>, row: &ServiceRow) -> Option<Prospect> {
    let name = row.key();
    let service = Candidate::new(survey, &name, row)?;
    let work = service.work()?;
    let mut reached = row.now.in_zone_share? + row.uncounted_in_zone.unwrap_or(0.0);
    if row.ignored_hints_caveat().is_some() {
        reached = row.without_hints.in_zone_share?;
    } else if work == Work::MorePods && row.category == Category::Hinted {
        // Hints that are yet to be written show nothing of what the present pods can do.
        if row.changes {
            return None;
        }
        reached = service.once_narrowed()?;
    }
    service.gain(work, reached)
}

struct Candidate<'a> {
    survey: &'a Survey<'a>,
    name: &'a str,
    row: &'a ServiceRow,
    snapshot: Snapshot<'a>,
}

impl<'a> Candidate<'a> {
    /// `None` if the Service could get no hints, or if its traffic would not follow them.
    fn new(survey: &'a Survey<'a>, name: &'a str, row: &'a ServiceRow) -> Option<Self> {
        let snapshot = Snapshot::take(survey.cluster, Some(name));
        let capacity = snapshot.capacity();
        let has_usual_zones =
            capacity.isolation.is_empty() && capacity.capacity.obstacle_by_load().is_none();
        let is_left_alone = row.mode != Mode::Active
            || (row.category == Category::NotOptedIn
                && row.reason_name() != Some(ReasonName::NotOptedIn));
        if !has_usual_zones || is_left_alone || !row.can_have_cost() || bypass_caveat(row).is_some()
        {
            return None;
        }
        Some(Self {
            survey,
            name,
            row,
            snapshot,
        })
    }

    /// `None` if no work would be enough, or if zonewise needs only time.
    fn work(&self) -> Option<Work> {
        match self.row.category {
            Category::Hinted | Category::LeftToKubernetes
                if self.row.ignored_hints_caveat().is_some() =>
            {
                Some(Work::DataPlane)
            }
            Category::Hinted => self.under_hints(),
            Category::Skipped | Category::NotOptedIn | Category::Stripped => self.without_hints(),
            _ => None,
        }
    }

    fn under_hints(&self) -> Option<Work> {
        let has_overlap = self.row.heuristic.as_deref() == Some(Heuristic::Overlap.as_str());
        if !has_overlap || self.row.safety_net.is_some() {
            return None;
        }
        let signs = self
            .survey
            .signs(self.name, self.snapshot.service()?.slices.iter());
        if signs.has_standby_pods(self.snapshot.tuning()) {
            return Some(Work::ConnectionAge);
        }
        Some(Work::MorePods)
    }

    fn without_hints(&self) -> Option<Work> {
        let mut needed = None;
        for objection in self.survey.objections(self.name) {
            let work = match objection {
                Objection::MostlyWindows => return None,
                Objection::RefusedZone => Work::MorePods,
                _ => match objection.skip() {
                    Some(skip) => remedy_for(skip)?,
                    None => continue,
                },
            };
            // Neither remedy alone would be enough.
            if needed.is_some_and(|other| other != work) {
                return None;
            }
            needed = Some(work);
        }
        if needed.is_some() {
            return needed;
        }

        // The leader knows more than a follower or a command.
        let policy = Policy::of(&self.snapshot, self.name, self.survey.settings);
        match policy.pick {
            Some(Pick::Skipped(Skip::Waiting) | Pick::Placed) | None => {}
            Some(Pick::Skipped(skip)) => return remedy_for(skip),
        }
        let now = self.row.now.in_zone_share?;
        let would_gain = self.planned().is_some_and(|it| it - now >= MIN_CHANGE);
        if would_gain && self.row.category == Category::NotOptedIn {
            return Some(Work::OptIn);
        }
        let lacks_zones = routed_endpoints(self.snapshot.service()?).any(|it| it.zone.is_none());
        if would_gain
            || lacks_zones
            || self.row.reason_name() == Some(ReasonName::InvalidAnnotation)
        {
            return None;
        }
        Some(Work::MorePods)
    }

    /// The traffic in zone under Overlap with the present pods, if they have the headroom.
    fn planned(&self) -> Option<f64> {
        let runs = self.survey.dry_runs(&self.snapshot, self.name);
        let plan = OverlapTrial::new(&runs).plan(self.snapshot.fixed_spread())?;
        Some(plan.quality.in_zone)
    }

    /// The traffic in zone after the loop's last safe step. `None` if the load is unknown.
    fn once_narrowed(&self) -> Option<f64> {
        let (spread, fixed) = (self.snapshot.tuning().spread, self.snapshot.fixed_spread());
        let decided = self.row.planned_in_zone?;
        if spread <= fixed {
            // The row does not count a safe start that has yet to be stored, but the loop ends it.
            return Some(self.planned()?.max(decided));
        }
        let mean = self.survey.loads.cpu(self.name).pods?.mean_fullness()?;
        let runs = self.survey.dry_runs(&self.snapshot, self.name);
        let trial = OverlapTrial::new(&runs);
        let present = trial.plan(spread)?;
        let narrowed = trial.narrowed(&present, fixed, mean);
        Some(narrowed.unwrap_or(present).quality.in_zone)
    }

    /// Whether one pod does far more than the others, as with few lasting connections.
    fn has_pod_far_above_mean(&self) -> bool {
        let pods = self.survey.loads.cpu(self.name).pods;
        let is_uneven = |it: Utilization| is_far_above_mean(it.busiest, it.mean);
        // If the hints explain the load, more pods in the busy zone do help.
        let is_by_hints = self
            .row
            .measured
            .as_ref()
            .is_some_and(|it| it.weights.is_some());
        pods.is_some_and(is_uneven) && !is_by_hints
    }

    /// What the `work` adds to the share that is `reached` without it.
    fn gain(&self, work: Work, reached: f64) -> Option<Prospect> {
        if work == Work::MorePods && self.has_pod_far_above_mean() {
            return None;
        }
        // With enough pods in each zone, only a fixed spread sends traffic to other zones.
        let best = if work == Work::MorePods && self.snapshot.fixed_spread() == 0 {
            1.0
        } else {
            self.planned()?
        };
        let gain = best - reached;
        if gain < MIN_CHANGE {
            return None;
        }
        Some((work, gain))
    }
}

fn remedy_for(skip: Skip) -> Option<Work> {
    match skip {
        Skip::OpenConnections | Skip::Standby | Skip::FullPod => Some(Work::ConnectionAge),
        Skip::DataPlane => Some(Work::DataPlane),
        Skip::NoGain => Some(Work::MorePods),
        _ => None,
    }
}
