//! The choices for one zone: how many endpoints could serve it.
//!
//! An endpoint is *free* if the search may choose its hints, and *fixed* if it must keep them.

use super::population::{ByZone, Population};

/// How many endpoints serve one zone, with the resulting load and in-zone share.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Choice {
    /// Free endpoints from this zone.
    pub(super) own: u32,
    /// Free endpoints from other zones.
    pub(super) foreign: u32,
    /// The total, including fixed endpoints.
    pub(super) served_by: u32,
    /// The load that the zone puts on each serving endpoint; 1 is the average load.
    pub(super) part: f64,
    /// The zone's contribution to the in-zone share.
    pub(super) in_zone: f64,
    pub(super) naming: NamedBy,
}

/// Which endpoints name a zone in their hints. A zone that no hint names uses all endpoints. So in every variant except
/// `Some`, all endpoints serve the zone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NamedBy {
    /// Only the endpoints that serve the zone.
    Some,
    /// Every endpoint names the zone, because every fixed endpoint names it.
    All,
    /// No endpoint names the zone, because no fixed endpoint names it.
    None,
    /// Either all endpoints or none; the effect is the same.
    AllOrNone,
}

impl NamedBy {
    /// Whether all endpoints serve the zone.
    pub(super) fn is_shared(self) -> bool {
        self != Self::Some
    }
}

pub(super) type Choices = ByZone<Choice>;

impl Choice {
    /// A placeholder for the unused entries of `Choices`.
    pub(super) const EMPTY: Self = Self {
        own: 0,
        foreign: 0,
        served_by: 0,
        part: 0.0,
        in_zone: 0.0,
        naming: NamedBy::Some,
    };
}

/// The share of the traffic that stays in its zone.
pub(super) fn in_zone(choices: &Choices) -> f64 {
    choices.iter().map(|choice| choice.in_zone).sum()
}

/// Counts of fixed endpoints for one zone.
pub(super) struct FixedCounts {
    /// Fixed endpoints that serve the zone.
    serving: u32,
    /// Fixed endpoints that serve the zone and run in it.
    at_home: u32,
    all: u32,
}

impl FixedCounts {
    pub(super) fn of(input: &Population, zone: usize) -> Self {
        Self {
            serving: input.fixed(|group| group.mask.has(zone)),
            at_home: input.fixed(|group| group.mask.has(zone) && group.home == zone),
            all: input.fixed(|_| true),
        }
    }

    /// How many free endpoints the zone needs to reach a total of `needed`.
    pub(super) fn missing(&self, needed: u32) -> u32 {
        needed.saturating_sub(self.serving)
    }
}

/// Serves the zone with `own + foreign` free endpoints. Returns `None` if that is too few, if it leaves out an own
/// endpoint that the zone must use, or if all endpoints would then serve the zone (see [`shared`]), or must.
pub(super) fn some(
    input: &Population,
    zone: usize,
    fixed: &FixedCounts,
    own: u32,
    foreign: u32,
) -> Option<Choice> {
    let served_by = fixed.serving + own + foreign;
    if served_by == 0 || served_by == input.endpoints || input.shared.has(zone) {
        return None;
    }
    if served_by < input.minimum[zone] {
        return None;
    }
    if input.keeps_own_zones && fixed.at_home + own < input.at_home(zone) {
        return None;
    }
    Some(Choice {
        own,
        foreign,
        served_by,
        part: input.ceiling.part(input.weights[zone], served_by),
        in_zone: input.in_zone(zone, fixed.at_home + own, served_by),
        naming: NamedBy::Some,
    })
}

/// Serves the zone with all endpoints. Returns `None` if the fixed hints prevent that.
pub(super) fn shared(input: &Population, zone: usize, fixed: &FixedCounts) -> Option<Choice> {
    // A zone uses all endpoints only if all hints name it or none does. The free endpoints must follow the fixed ones.
    let naming = match (fixed.serving, fixed.all) {
        (0, 0) if !input.names_every_zone => NamedBy::AllOrNone,
        (0, _) if !input.names_every_zone => NamedBy::None,
        (serving, all) if serving == all => NamedBy::All,
        _ => return None,
    };
    Some(Choice {
        own: input.free[zone],
        foreign: input.free() - input.free[zone],
        served_by: input.endpoints,
        part: input.ceiling.part(input.weights[zone], input.endpoints),
        in_zone: input.in_zone(zone, input.at_home(zone), input.endpoints),
        naming,
    })
}

/// A zone's highest possible contribution to the in-zone share, ignoring the other zones.
pub(super) fn best_in_zone(input: &Population, zone: usize) -> f64 {
    let fixed = FixedCounts::of(input, zone);
    // The most traffic stays in the zone if it uses all of its own endpoints, and borrows only up to its minimum.
    let own = input.free[zone];
    let foreign = fixed.missing(input.minimum[zone]).saturating_sub(own);
    let at_best = [
        some(input, zone, &fixed, own, foreign),
        shared(input, zone, &fixed),
    ];

    let in_zone = at_best.iter().flatten().map(|choice| choice.in_zone);
    in_zone.fold(0.0, f64::max)
}

/// A zone's choices that contribute at least `min_in_zone` to the in-zone share, best first.
///
/// For large Services, only some endpoint counts are tried, to bound the work.
pub(super) fn for_zone(input: &Population, zone: usize, min_in_zone: f64) -> Vec<Choice> {
    let fixed = FixedCounts::of(input, zone);
    let elsewhere = input.free() - input.free[zone];
    let mut choices: Vec<Choice> = shared(input, zone, &fixed).into_iter().collect();

    // Counting down from all own endpoints puts the small steps where the in-zone share is highest. More foreign
    // endpoints than needed lower that share, but they also make each part smaller and so easier to pack.
    let may_leave_out = if input.keeps_own_zones {
        0
    } else {
        input.free[zone]
    };
    for own in steps(0, may_leave_out).map(|fewer| input.free[zone] - fewer) {
        let needed = fixed.missing(input.minimum[zone]).saturating_sub(own);
        let counts = steps(needed, elsewhere);
        choices.extend(counts.filter_map(|foreign| some(input, zone, &fixed, own, foreign)));
    }
    choices.retain(|choice| choice.in_zone >= min_in_zone);

    // On a tie, prefer fewer foreign and more own endpoints, which is closer to Kubernetes' hints.
    choices.sort_by(|a, b| {
        let better = b.in_zone.total_cmp(&a.in_zone);
        better
            .then(a.foreign.cmp(&b.foreign))
            .then(b.own.cmp(&a.own))
    });
    choices
}

/// From `first` to `last`: one by one at first, then in growing steps. From 0, that is 0, 1, …, 32, 37, 42, …, 67, 76,
/// ….
fn steps(first: u32, last: u32) -> impl Iterator<Item = u32> {
    let next = move |&step: &u32| {
        if step >= last {
            return None;
        }
        let stride = 1 + (step - first) / 32 * 4;
        Some((step + stride).min(last))
    };
    let start = if first <= last { Some(first) } else { None };
    std::iter::successors(start, next)
}
