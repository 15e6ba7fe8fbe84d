//! Simple plans: all endpoints serve the *shared* zones, and each endpoint also serves at most one other zone. If
//! endpoints must keep their own zone, few such plans exist, so [`sharing`] adds another kind.

use std::cmp::Reverse;

use super::super::counts::ROUNDING;
use super::choice::{self, Choice, Choices, FixedCounts};
use super::population::{MAX_ZONES, Population, UNCOUNTED, ZoneMask};

/// How the free endpoints are distributed over the zones.
struct Counts {
    own: [u32; MAX_ZONES],
    /// For each zone, the endpoints that it borrows from other zones.
    foreign: [u32; MAX_ZONES],
    /// Unassigned endpoints, by the zone that they run in.
    spare: [u32; UNCOUNTED + 1],
}

/// All endpoints serve the `shared` zones. Every other zone gets as many endpoints as it needs, starting with its own
/// endpoints. Leftover endpoints serve their own zone. Returns `None` if there are too few endpoints.
pub(super) fn choose(input: &Population, shared: ZoneMask) -> Option<Choices> {
    let mut choices = [Choice::EMPTY; MAX_ZONES];
    // The shared zones load every endpoint, so the other zones have only the rest of the ceiling.
    let mut ceiling = input.ceiling.limit();
    for zone in shared.zones() {
        choices[zone] = choice::shared(input, zone, &FixedCounts::of(input, zone))?;
        ceiling -= choices[zone].part;
    }

    let others = ZoneMask::first(input.zones).without(shared);
    let mut counts = Counts::needed(input, others, ceiling)?;
    counts.give(others)?;

    for zone in others.zones() {
        let fixed = FixedCounts::of(input, zone);
        let own = counts.own[zone] + counts.spare[zone];
        choices[zone] = choice::some(input, zone, &fixed, own, counts.foreign[zone])?;
    }
    Some(choices)
}

/// A plan in which each zone uses all of its own endpoints. A zone that has too few also shares so many others that it puts
/// a load of at most `part` on each.
///
/// Example: three equal zones with 60, 40 and 20 endpoints. For a `part` of 0.5, the third zone shares the 60 of the first.
pub(super) fn sharing(input: &Population, part: f64) -> Option<Choices> {
    let mut choices = [Choice::EMPTY; MAX_ZONES];
    for zone in ZoneMask::first(input.zones).zones() {
        let fixed = FixedCounts::of(input, zone);
        let own = input.free[zone];
        let mut foreign = 0;
        if fixed.missing(input.minimum[zone]) > own {
            let needed = needed(input, zone, part).unwrap_or(input.endpoints);
            foreign = fixed.missing(needed).min(input.free()).saturating_sub(own);
        }
        let some = choice::some(input, zone, &fixed, own, foreign);
        choices[zone] = some.or_else(|| choice::shared(input, zone, &fixed))?;
    }
    Some(choices)
}

impl Counts {
    /// Counts the endpoints that `zones` need if each endpoint can take a load of `ceiling`.
    fn needed(input: &Population, zones: ZoneMask, ceiling: f64) -> Option<Self> {
        let mut counts = Self {
            own: [0; MAX_ZONES],
            foreign: [0; MAX_ZONES],
            spare: input.free,
        };
        for zone in zones.zones() {
            let missing = FixedCounts::of(input, zone).missing(needed(input, zone, ceiling)?);
            counts.own[zone] = missing.min(input.free[zone]);
            counts.foreign[zone] = missing - counts.own[zone];
            counts.spare[zone] -= counts.own[zone];
        }
        Some(counts)
    }

    /// Lends spare endpoints to `zones`. Uses spares outside `zones` first, then the zone with the most spares.
    fn give(&mut self, zones: ZoneMask) -> Option<()> {
        let mut missing: u32 = self.foreign.iter().sum();
        if missing > self.spare.iter().sum() {
            return None;
        }

        // These endpoints run in a shared zone or in no counted zone, so lending them costs no in-zone traffic.
        for home in (0..=UNCOUNTED).filter(|&home| home == UNCOUNTED || !zones.has(home)) {
            let gives = missing.min(self.spare[home]);
            self.spare[home] -= gives;
            missing -= gives;
        }

        for _ in 0..missing {
            let richest = zones
                .zones()
                .max_by_key(|&zone| (self.spare[zone], Reverse(zone)))?;
            self.spare[richest] -= 1;
        }
        Some(())
    }
}

/// How many endpoints a zone needs if each can take a load of `ceiling`; `None` if the Service has too few. The
/// `packing` step repeats this check in exact arithmetic.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn needed(input: &Population, zone: usize, ceiling: f64) -> Option<u32> {
    let load_on_one = input.ceiling.part(input.weights[zone], 1);
    // A quotient such as 3.0000000001 is a rounding error, and must not cost a fourth endpoint.
    let needed = (load_on_one / ceiling - ROUNDING).ceil();
    if ceiling > 0.0 && needed <= f64::from(input.endpoints) {
        Some(input.minimum[zone].max(needed as u32))
    } else {
        None
    }
}
