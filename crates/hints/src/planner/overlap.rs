//! The Overlap heuristic: hints that name several zones, for Services that are too small for Auto.
//!
//! kube-proxy spreads a zone's traffic evenly over the endpoints hinted for that zone, or over all endpoints if no hint
//! names the zone. A hint may name several zones, so an endpoint can serve its own zone and part of another.
//!
//! Suppose that `n` of `N` ready endpoints serve a zone with the traffic share `s`. Each of them then gets a load of
//! `s · N / n`, where 1 is the average. A plan maximizes the in-zone share (the traffic that stays in its zone) while
//! no endpoint's load exceeds `1 + threshold`. The load check has no rounding error.
//!
//! Example: three equal zones with 2, 2 and 0 endpoints, which is too few for Auto. Zones a and b use their own two
//! endpoints, and put a load of 2/3 on each. Zone c uses all four, and adds 1/3. So every load is 1, and two thirds of
//! the traffic stay in their zone.
//!
//! | file | step |
//! |---|---|
//! | `planner` | chooses between a fresh plan and plans that keep hints |
//! | `population` | groups interchangeable endpoints |
//! | `choice` | lists how many endpoints from inside and outside a zone could serve it |
//! | `search` | finds the choices with the highest in-zone share |
//! | `empty_zones` | breaks a tie: a zone without endpoints uses all of them |
//! | `single` | builds simple plans as a starting point |
//! | `pruning` | removes the choices that fit into no better plan |
//! | `frontier` | enumerates combinations of choices, best first |
//! | `packing` | selects the groups that serve each zone |
//! | `assignment` | assigns hints to individual endpoints, with few changes |
//!
//! The search takes at most 20,000 steps.

mod assignment;
mod choice;
mod empty_zones;
mod frontier;
mod packing;
mod planner;
mod population;
mod pruning;
mod search;
mod single;

use planner::OverlapPlanner;

use super::allocation::Threshold;
use super::auto::Origin;
use super::evaluation::Evaluation;
use super::floor::Floor;
use super::keep::KeepRules;
use super::zone_set::ZoneSet;

/// Whether Overlap searches for a plan with this many endpoints. For more, it uses Auto or PreferZone, which are faster and
/// reach nearly the same in-zone share. Only if Auto has no plan within the limits does it search at any size.
pub fn can_search(endpoints: usize) -> bool {
    endpoints <= 1000
}

/// Whether Overlap may take the evaluated plan of Auto: it must be better than no hints. A region that is too large for
/// the search takes it anyway, because the hints keep traffic in the region.
pub fn accepts_auto(plan: &Evaluation<'_>, is_regional: bool) -> bool {
    plan.gains() || (is_regional && !can_search(plan.endpoints() as usize))
}

/// A ready endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OverlapEndpoint {
    /// Where it runs.
    pub origin: Origin,
    /// Its current hints. An endpoint is new if it has no hints and is not fixed.
    pub hints: ZoneSet,
    /// True if it is in another slice. Its hints then can't change. They are empty if they name only zones without
    /// capacity.
    pub fixed: bool,
    /// Identifies its slice.
    pub slice: u32,
}

/// Hints that raise the in-zone share and keep every endpoint under the ceiling.
#[derive(Debug, Clone, PartialEq)]
pub struct Plan {
    /// Each endpoint's zones, in input order.
    pub hints: Vec<ZoneSet>,
    /// The busiest endpoint's load above the average, as a fraction of the average.
    pub worst_overload: f64,
    /// The share of the traffic that stays in its zone.
    pub in_zone: f64,
}

/// Why there is no plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PlanError {
    /// One hint can't name all the zones with a weight above zero.
    TooManyZones {
        /// The number of zones with a weight above zero.
        zones: usize,
    },
    /// Hints would not raise the in-zone share.
    NoBetterThanNone,
    /// Given the fixed hints, every plan puts an endpoint above the ceiling.
    NoPlan,
    /// The search hit its limit before it found a plan that raises the in-zone share.
    SearchEnded,
}

/// Plans hints for `endpoints`, given the zones' `weights`.
///
/// If the current hints meet the threshold, they stay and only new endpoints are planned. A fresh plan replaces that
/// result only if it is better by one of the `keep` margins. Planning is deterministic and idempotent.
///
/// # Errors
/// [`PlanError`] if no plan raises the in-zone share.
pub fn plan(
    weights: &[u64],
    threshold: Threshold,
    keep: KeepRules,
    endpoints: &[OverlapEndpoint],
) -> Result<Plan, PlanError> {
    plan_with(weights, threshold, keep, Limits::default(), endpoints)
}

/// What a plan must do besides meeting the ceiling.
#[derive(Default)]
pub(crate) struct Limits {
    /// Whether the hints name every zone with a weight above zero. A zone that no hint names would
    /// use endpoints of other regions.
    pub names_every_zone: bool,
    /// See [`Evaluation::keeps_own_zones`].
    pub keeps_own_zones: bool,
    pub floor: Floor,
}

/// Like [`plan`], within `limits`.
pub(crate) fn plan_with(
    weights: &[u64],
    threshold: Threshold,
    keep: KeepRules,
    limits: Limits,
    endpoints: &[OverlapEndpoint],
) -> Result<Plan, PlanError> {
    OverlapPlanner::new(weights, threshold, limits, endpoints)?.plan(keep)
}
