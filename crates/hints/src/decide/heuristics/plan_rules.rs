//! The rules that a plan follows.

use crate::planner::allocation::Threshold;
use crate::planner::capacity::Capacity;
use crate::planner::heuristic::Heuristic;
use crate::planner::keep::KeepRules;
use crate::planner::reason::Reason;
use crate::planner::regions::RegionLimit;

#[derive(Debug, Clone, Copy, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(in crate::decide) struct PlanRules {
    pub heuristic: Heuristic,
    pub threshold: Threshold,
    /// How much better a new plan must be to replace hints that are still valid.
    pub keep: KeepRules,
    pub region_limit: RegionLimit,
    pub naming: Naming,
    /// Whether the plan is help of the [safety net](crate::decide::pipeline::safety_net), which only adds zones to hints.
    pub is_help: bool,
    /// Whether the weights follow the measured load.
    pub follows_load: bool,
    /// Whether the pods lack the headroom for the configured threshold, so that this one is lower.
    pub is_lowered: bool,
    /// Whether the load loop asks for the [uneven](super) hints of its first step.
    pub is_first_step: bool,
}

/// Whether hints name every zone with capacity. See `plan/naming.rs`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::decide) enum Naming {
    Unneeded,
    /// Plans add the names, but hints without them are safe.
    Wanted,
    Required,
}

impl PlanRules {
    pub fn names_every_zone(&self) -> bool {
        self.naming != Naming::Unneeded
    }

    pub fn requires_names(&self) -> bool {
        self.naming == Naming::Required
    }

    /// Whether the cluster's ceiling holds across regions. `PreferSameZone` keeps traffic in its
    /// region however uneven that is, and so does help.
    pub fn has_one_ceiling(&self) -> bool {
        !self.region_limit.is_set() && !self.is_help
    }

    /// Why the nodes allow no such plan.
    pub fn obstacle_in(&self, capacity: &Capacity) -> Option<Reason> {
        capacity.obstacle_for(self.follows_load)
    }

    pub fn no_overlap(&self, endpoints: usize) -> Reason {
        Reason::NoOverlap {
            endpoints: u32::try_from(endpoints).unwrap_or(u32::MAX),
            threshold: self.threshold,
        }
    }
}
