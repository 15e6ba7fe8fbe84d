//! The choices for one zone: how many endpoints could serve it.

use super::crowd::{ByZone, Crowd};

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

/// Which endpoints name a zone in their hints. Except with `Some`, all endpoints serve the zone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NamedBy {
    /// Only the endpoints that serve the zone.
    Some,
    /// All endpoints, because all fixed endpoints do.
    All,
    /// No endpoint, because no fixed endpoint does.
    None,
    /// Either all endpoints or none; the effect is the same.
    AllOrNone,
}

impl NamedBy {
    /// Whether all serve the zone.
    pub(super) fn is_everyone(self) -> bool {
        self != Self::Some
    }
}

/// What could be chosen for each zone.
pub(super) type Choices = ByZone<Choice>;

impl Choice {
    /// Nothing; for places beyond the counted zones.
    pub(super) const NOTHING: Self = Self {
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

/// What the fixed endpoints do for a zone.
pub(super) struct HeldByFixed {
    /// How many serve it.
    serving: u32,
    /// Fixed endpoints that serve the zone and run in it.
    at_home: u32,
    all: u32,
}

impl HeldByFixed {
    pub(super) fn of(crowd: &Crowd, zone: usize) -> Self {
        Self {
            serving: crowd.fixed(|group| group.names.has(zone)),
            at_home: crowd.fixed(|group| group.names.has(zone) && group.home == zone),
            all: crowd.fixed(|_| true),
        }
    }

    /// How many free endpoints the zone needs to reach a total of `needed`.
    pub(super) fn missing(&self, needed: u32) -> u32 {
        needed.saturating_sub(self.serving)
    }
}

/// The zone is served by that many free endpoints; nothing where that is too few, or would be none, which means all.
pub(super) fn some(
    crowd: &Crowd,
    zone: usize,
    held: &HeldByFixed,
    own: u32,
    foreign: u32,
) -> Option<Choice> {
    let served_by = held.serving + own + foreign;
    if served_by == 0 || served_by == crowd.endpoints {
        return None;
    }
    (served_by >= crowd.minimum[zone]).then(|| Choice {
        own,
        foreign,
        served_by,
        part: crowd.ceiling.part(crowd.weights[zone], served_by),
        in_zone: crowd.in_zone(zone, held.at_home + own, served_by),
        naming: NamedBy::Some,
    })
}

/// The zone is served by every endpoint, where the fixed ones allow that.
pub(super) fn everyone(crowd: &Crowd, zone: usize, held: &HeldByFixed) -> Option<Choice> {
    let naming = match (held.serving, held.all) {
        (0, 0) => NamedBy::AllOrNone,
        (0, _) => NamedBy::None,
        (serving, all) if serving == all => NamedBy::All,
        _ => return None,
    };
    Some(Choice {
        own: crowd.free[zone],
        foreign: crowd.free() - crowd.free[zone],
        served_by: crowd.endpoints,
        part: crowd.ceiling.part(crowd.weights[zone], crowd.endpoints),
        in_zone: crowd.in_zone(zone, crowd.at_home(zone), crowd.endpoints),
        naming,
    })
}

/// What keeps the most of a zone's traffic, if no other zone is in the way.
pub(super) fn best_in_zone(crowd: &Crowd, zone: usize) -> f64 {
    let held = HeldByFixed::of(crowd, zone);
    let own = crowd.free[zone];
    let foreign = held.missing(crowd.minimum[zone]).saturating_sub(own);
    let at_best = [
        some(crowd, zone, &held, own, foreign),
        everyone(crowd, zone, &held),
    ];
    let in_zone = at_best.iter().flatten().map(|choice| choice.in_zone);
    in_zone.fold(0.0, f64::max)
}

/// A zone's choices that contribute at least `floor` to the in-zone share, best first.
///
/// In large Services only so many counts are looked at that the work stays small.
pub(super) fn for_zone(crowd: &Crowd, zone: usize, least: f64) -> Vec<Choice> {
    let held = HeldByFixed::of(crowd, zone);
    let elsewhere = crowd.free() - crowd.free[zone];
    let mut choices: Vec<Choice> = everyone(crowd, zone, &held).into_iter().collect();
    for own in steps(0, crowd.free[zone]).map(|fewer| crowd.free[zone] - fewer) {
        let needed = held.missing(crowd.minimum[zone]).saturating_sub(own);
        let counts = steps(needed, elsewhere);
        choices.extend(counts.filter_map(|foreign| some(crowd, zone, &held, own, foreign)));
    }
    choices.retain(|choice| choice.in_zone >= least);
    // Of those that keep the same, the one with fewer foreign and more own endpoints is nearer to what Kubernetes gives.
    choices.sort_by(|a, b| {
        let better = b.in_zone.total_cmp(&a.in_zone);
        better
            .then(a.foreign.cmp(&b.foreign))
            .then(b.own.cmp(&a.own))
    });
    choices
}

/// From `first` to `last`: one by one at first, then in growing steps.
fn steps(first: u32, last: u32) -> impl Iterator<Item = u32> {
    let next = move |&step: &u32| {
        let stride = 1 + (step - first) / 32 * 4;
        (step < last).then(|| (step + stride).min(last))
    };
    std::iter::successors((first <= last).then_some(first), next)
}
