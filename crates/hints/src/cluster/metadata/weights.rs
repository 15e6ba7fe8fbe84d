//! The zone weights that the leader derives from callers or measured load, and stores on a Service's slices.
//!
//! Learned weights are percentages with decimals. The stored format has no other way to tell them from the counts of
//! callers, which keep their own settling. Weights by capacity that the load has confirmed add up to less than 1. A release
//! that does not know these takes them for learned weights, and so plans with them too.

use std::cmp::Reverse;
use std::num::NonZeroU8;
use std::sync::Arc;

use jiff::Timestamp;

use super::need::Need;
use super::tuning::{self, BY_NET, SKIP, TUNING, Tuning, UNANSWERED, UNLENT, parse_skip};
use crate::cluster::parse::loose::WireText;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::wire::{EndpointSlice, Wire as _};
use crate::planner::capacity::{MAX_ZONES, Zone};
use crate::planner::decimal;
use crate::planner::reason::Skip;
use crate::planner::zone_weights::ZoneWeights;

/// The annotation that stores weights on a slice, such as `2026-01-01T00:00:00Z eu-1a=5,eu-1b=7`. A time without
/// weights means that the weights without callers and measured load apply.
pub const WEIGHTS: &str = "zonewise.dev/weights";

/// The weights 1 and 0.01, in millionths.
const ONE: u64 = 1_000_000;
const HUNDREDTH: u64 = ONE / 100;

/// The limit for the sum of the weights, in millionths.
pub(crate) const MAX_TOTAL: u64 = 200_000_000_000_000;

/// Enough for the most zones with the longest names and weights. The size is limited because the webhook copies the
/// annotation to every slice.
const MAX_BYTES: usize = 82 * MAX_ZONES;

/// Valid times end here, in the year 6325. A value with the latest possible time could never be replaced.
const MAX_SECOND: i64 = 1 << 37;

/// A valid value of [`WEIGHTS`], with the [`Tuning`] that belongs to it. The time has a fixed format, so comparing values
/// as text orders them by time, then by weights. Of two equal texts, the one that has not lost its tuning is the newer.
///
/// A value also gives a Service its place under an inherited Overlap, unless it has a [`Skip`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct StoredWeights(Arc<str>, Terms);

/// What [`TUNING`] stores. A skipped Service has no plan to tune.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Terms {
    /// A [`Tuning`], the net's mark and the unanswered gain. Each slice's record has one, so the
    /// flags and the gain share a byte.
    /// Replicas of all releases must agree on the greater value, so fields and bits keep this order.
    Tuned {
        spread: u8,
        threshold: u8,
        unlent: Option<NameHash>,
        need: Option<Need>,
        /// The lowest bit is always set. The compiler then uses 0 as the tag of a skip, which saves
        /// eight bytes.
        flags: NonZeroU8,
        /// A value that has lost it is the newer one, as with the mark.
        spare: Reverse<u8>,
    },
    Skipped(Skip),
}

const IS_START: u8 = 8;
const IS_FIRST_STEP: u8 = 4;
/// A replica that does not know [`BY_NET`] removes it from each slice that it answers for. That
/// version of the value is the newer one, so it must be the greater.
const LACKS_MARK: u8 = 2;

/// The upper four bits count the unanswered gain in units of so many points. They are inverted, for
/// the same reason as the mark.
const UNANSWERED_UNIT: u8 = 5;
const MAX_UNANSWERED_UNITS: u8 = 15;

impl Terms {
    fn tuned(tuning: Tuning, is_by_net: bool, unanswered: u8) -> Self {
        let flag = |is_set, flag| if is_set { flag } else { 0 };
        let unanswered_units = unanswered
            .div_ceil(UNANSWERED_UNIT)
            .min(MAX_UNANSWERED_UNITS);
        Self::Tuned {
            spread: tuning.spread,
            threshold: tuning.threshold,
            unlent: tuning.unlent,
            need: tuning.need,
            flags: NonZeroU8::MIN
                | flag(tuning.is_start, IS_START)
                | flag(tuning.is_first_step, IS_FIRST_STEP)
                | flag(!is_by_net, LACKS_MARK)
                | (!unanswered_units << 4),
            spare: Reverse(tuning.spare),
        }
    }
}

impl StoredWeights {
    /// Returns `None` for a malformed value, which then counts as absent.
    pub fn parse(text: &str) -> Option<Self> {
        if text.len() > MAX_BYTES {
            return None;
        }
        let value = Self(text.into(), Terms::tuned(Tuning::default(), false, 0));

        let second = value.second()?;
        if !(0..MAX_SECOND).contains(&second) {
            return None;
        }
        // Values are compared as text, so each time may have only one spelling.
        let canonical = Timestamp::from_second(second).ok()?.to_string();
        if value.time() != canonical {
            return None;
        }

        let mut total: u64 = 0;
        for item in value.items() {
            let (_, weight) = item?;
            total = total.checked_add(weight)?;
        }
        if total > MAX_TOTAL {
            return None;
        }
        Some(value)
    }

    /// Reads the annotations of a slice.
    pub fn read<T: WireText>(slice: &EndpointSlice<T>) -> Option<Self> {
        let metadata = slice.metadata()?;
        let mut weights = Self::parse(metadata.annotation(WEIGHTS)?)?;
        let text = metadata.annotation(TUNING).unwrap_or_default();
        if let Some(skip) = parse_skip(text, weights.time()) {
            return Some(Self(weights.0, Terms::Skipped(skip)));
        }
        if tuning::items(text, weights.time()).is_some_and(|mut all| all.any(|it| it == BY_NET)) {
            weights = weights.by_net();
        }
        if let Some(Ok(points)) = tuning::value(text, weights.time(), UNANSWERED).map(str::parse) {
            weights = weights.with_unanswered(points);
        }
        let tuning = Tuning::parse(text, weights.time());
        Some(weights.with_tuning(tuning.unwrap_or_default()))
    }

    /// The annotations of a slice that stores `weights`, or none. A key without a value must be absent.
    pub fn annotations(weights: Option<&Self>) -> [(&'static str, Option<String>); 2] {
        let mut tuning = None;
        if let Some(weights) = weights
            && weights.1 != Terms::tuned(Tuning::default(), false, 0)
        {
            let mut items = vec![weights.tuning().to_string()];
            items.extend(weights.spared_zone().map(|zone| format!("{UNLENT}={zone}")));
            items.extend(weights.skip().map(|it| format!("{SKIP}={}", it.as_str())));
            if weights.is_by_net() {
                items.push(BY_NET.to_owned());
            }
            if weights.unanswered() > 0 {
                items.push(format!("{UNANSWERED}={}", weights.unanswered()));
            }
            tuning = Some(format!("{} {}", weights.time(), items.join(",")));
        }
        let weights = weights.map(|weights| weights.as_str().to_owned());
        [(WEIGHTS, weights), (TUNING, tuning)]
    }

    /// What the load loop asks of the plan besides the weights.
    pub fn tuning(&self) -> Tuning {
        match self.1 {
            Terms::Tuned {
                spread,
                threshold,
                unlent,
                need,
                flags,
                spare: Reverse(spare),
            } => Tuning {
                spread,
                threshold,
                spare,
                unlent,
                need,
                is_start: flags.get() & IS_START != 0,
                is_first_step: flags.get() & IS_FIRST_STEP != 0,
            },
            Terms::Skipped(_) => Tuning::default(),
        }
    }

    /// Why the leader has taken the Service's place away.
    pub fn skip(&self) -> Option<Skip> {
        match self.1 {
            Terms::Tuned { .. } => None,
            Terms::Skipped(skip) => Some(skip),
        }
    }

    /// A value without weights that replaces `previous`, and takes the Service's place away.
    pub fn skipping(previous: Option<&Self>, now: Timestamp, skip: Skip) -> Option<Self> {
        let Self(text, ..) = Self::after(previous, now, &ZoneWeights::default())?;
        Some(Self(text, Terms::Skipped(skip)))
    }

    /// Whether the safety net has stored the value, or has taken it over.
    pub fn is_by_net(&self) -> bool {
        matches!(self.1, Terms::Tuned { flags, .. } if flags.get() & LACKS_MARK == 0)
    }

    /// The same value, marked as one of the safety net.
    #[must_use]
    pub fn by_net(self) -> Self {
        let terms = Terms::tuned(self.tuning(), true, 0);
        Self(self.0, terms)
    }

    /// The percentage points of traffic in zone that the hints plan to gain, while open connections
    /// may still follow earlier hints. Reports do not count them.
    pub fn unanswered(&self) -> u8 {
        match self.1 {
            Terms::Tuned { flags, .. } => (!flags.get() >> 4) * UNANSWERED_UNIT,
            Terms::Skipped(_) => 0,
        }
    }

    /// The same value with so many [unanswered](Self::unanswered) `points`, rounded up to five.
    #[must_use]
    pub fn with_unanswered(self, points: u8) -> Self {
        if self.skip().is_some() {
            return self;
        }
        let terms = Terms::tuned(self.tuning(), self.is_by_net(), points);
        Self(self.0, terms)
    }

    /// Whether the value has weights, and not only a time.
    pub fn has_zones(&self) -> bool {
        self.zones().next().is_some()
    }

    /// The zone whose endpoints the spread does not lend to other zones.
    pub fn spared_zone(&self) -> Option<&str> {
        self.zone_named(self.tuning().unlent?)
    }

    fn zone_named(&self, hash: NameHash) -> Option<&str> {
        let mut names = self.zones().map(|(name, _)| name);
        names.find(|name| NameHash::of(name) == hash)
    }

    /// Only a spread can be a start, or have an unlent zone. The weights must name that zone.
    #[must_use]
    pub fn with_tuning(self, mut tuning: Tuning) -> Self {
        if tuning.spread == 0 {
            tuning = tuning.without_spread();
        }
        tuning.unlent = tuning.unlent.filter(|it| self.zone_named(*it).is_some());
        let terms = Terms::tuned(tuning, self.is_by_net(), self.unanswered());
        Self(self.0, terms)
    }

    /// Adds a timestamp to `weights`: `now`, but at least one second after `previous`. A raised threshold stays,
    /// and a skip, an unanswered gain and the mark of the safety net end.
    pub fn after(previous: Option<&Self>, now: Timestamp, weights: &ZoneWeights) -> Option<Self> {
        let earliest = match previous.and_then(Self::second) {
            // The newest value wins, so the time must advance even if the clock is behind or the second is the same.
            Some(second) => second + 1,
            None => 0,
        };
        let time = Timestamp::from_second(now.as_second().max(earliest)).ok()?;
        let value = Self::parse(format!("{time} {weights}").trim_end())?;
        let tuning = previous.map_or_default(Self::tuning);
        Some(value.with_tuning(tuning.without_spread()))
    }

    /// Stops a client from storing the last valid time, which the leader could never replace. A time beyond `MAX_SECOND
    /// / 2` is allowed only up to a minute after `newest`.
    pub(crate) fn may_follow(&self, newest: Option<&Self>) -> bool {
        let mut latest = MAX_SECOND / 2;
        if let Some(second) = newest.and_then(Self::second) {
            latest = latest.max(second + 60);
        }
        self.second().is_none_or(|second| second <= latest)
    }

    /// The text of the annotation.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The time in RFC 3339: UTC, whole seconds.
    pub fn time(&self) -> &str {
        self.parts().0
    }

    /// Each zone with its weight in millionths.
    pub fn zones(&self) -> impl Iterator<Item = (&str, u64)> {
        self.items().flatten()
    }

    /// Whether the value comes from measured load, on a Service that also has callers. Learned weights are percentages,
    /// and at least one has decimals. The weights of callers are counts of pods.
    pub(crate) fn is_learned(&self) -> bool {
        let weights = || self.zones().map(|(_, weight)| weight);
        // Each percentage is rounded to two decimals, so the sum may miss 100 by 0.01 for each zone.
        let rounding = weights().count() as u64 * HUNDREDTH;
        let are_percentages = weights().sum::<u64>().abs_diff(100 * ONE) <= rounding;
        are_percentages && weights().any(|weight| weight % ONE != 0)
    }

    /// Like [`Self::after`] for percentages, so that [`Self::is_learned`] holds: 50 and 50 become 49.99 and 50.
    pub fn learned(
        previous: Option<&Self>,
        now: Timestamp,
        percentages: &ZoneWeights,
    ) -> Option<Self> {
        if let Some(exact) = Self::after(previous, now, percentages)
            && exact.is_learned()
        {
            return Some(exact);
        }

        let mut marked: Vec<(&str, u64)> = percentages.entries().collect();
        if let Some((_, first)) = marked.first_mut() {
            *first = first.saturating_sub(HUNDREDTH);
        }
        Self::after(previous, now, &marked.into_iter().collect())
    }

    /// Whether the value is a capacity that the load has confirmed.
    pub fn is_confirmed(&self) -> bool {
        let total: u64 = self.zones().map(|(_, weight)| weight).sum();
        (1..ONE).contains(&total)
    }

    /// Whether the value has the pod counts of callers.
    pub fn has_counts(&self) -> bool {
        self.has_zones() && !self.is_learned() && !self.is_confirmed()
    }

    /// Like [`Self::after`] for the zones' capacity, so that [`Self::is_confirmed`] holds: 16, 16 and 32 cores become 0.16,
    /// 0.16 and 0.32. Unlike percentages, these have the exact proportions, and so the same plan.
    pub fn confirmed(
        previous: Option<&Self>,
        now: Timestamp,
        zones: &[Zone],
        weights: &[u64],
    ) -> Option<Self> {
        let total: u64 = weights.iter().sum();
        let digits = total.checked_ilog10()? + 1;
        let weights = zones.iter().zip(weights).map(|(zone, weight)| {
            let scaled = u128::from(*weight) * u128::from(ONE) / 10_u128.pow(digits);
            (&*zone.name, u64::try_from(scaled).unwrap_or(ONE).max(1))
        });
        Self::after(previous, now, &weights.collect()).filter(Self::is_confirmed)
    }

    /// When the leader wrote the value. The webhook reads no clock, so the time of a safe start
    /// only orders it.
    pub fn written_at(&self) -> Option<Timestamp> {
        if self.tuning().is_before_first_step() {
            return None;
        }
        self.timestamp()
    }

    pub fn timestamp(&self) -> Option<Timestamp> {
        self.time().parse().ok()
    }

    /// The time and the list of weights.
    fn parts(&self) -> (&str, &str) {
        self.0.split_once(' ').unwrap_or((&self.0, ""))
    }

    fn second(&self) -> Option<i64> {
        self.timestamp().map(Timestamp::as_second)
    }

    /// Each zone with its weight, or `None` for a malformed item.
    fn items(&self) -> impl Iterator<Item = Option<(&str, u64)>> {
        self.parts().1.split_terminator(',').map(|item| {
            let (zone, weight) = item.split_once('=')?;
            let weight = decimal::millionths(weight, u32::MAX)?;
            if weight == 0 {
                return None;
            }
            Some((zone, weight))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn malformed_values_count_as_absent() {
        for text in [
            "",
            "a=1",
            "yesterday a=1",
            "2026-01-01T01:00:00+01:00 a=1",
            "2026-01-01T00:00:00.5Z a=1",
            "9999-01-01T00:00:00Z a=1",
            "2026-01-01T00:00:00Z a",
            "2026-01-01T00:00:00Z a=0",
            "2026-01-01T00:00:00Z a=200000000,b=1",
            &format!("2026-01-01T00:00:00Z {}=1", "a".repeat(MAX_BYTES)),
        ] {
            assert_eq!(StoredWeights::parse(text), None, "{text}");
        }
    }

    #[test]
    fn the_weights_of_the_most_zones_can_be_stored() {
        let names: Vec<_> = (0..MAX_ZONES).map(|zone| format!("{zone:063}")).collect();
        let weight = MAX_TOTAL / MAX_ZONES as u64 - 1;
        let weights = names.iter().map(|name| (&**name, weight)).collect();
        let stored = StoredWeights::after(None, Timestamp::UNIX_EPOCH, &weights).unwrap();
        assert!(stored.zones().eq(weights.entries()));
    }

    #[test]
    fn a_value_that_has_lost_its_unanswered_gain_is_the_newer_one() {
        let plain = StoredWeights::parse("2026-01-01T00:00:00Z a=1").unwrap();
        for (points, stored) in [(1, 5), (15, 15), (75, 75), (255, 75)] {
            let unanswered = plain.clone().with_unanswered(points);
            assert_eq!(unanswered.unanswered(), stored);
            assert_eq!(unanswered.tuning(), Tuning::default());
            assert!(unanswered < plain && !unanswered.is_by_net());
        }
    }

    #[test]
    fn a_new_value_supersedes_one_from_the_future() {
        let now = "2026-01-01T00:00:00.7Z".parse().unwrap();
        let weights = ZoneWeights::parse("a=1.5,b=20").unwrap();
        let after = |previous| {
            StoredWeights::after(StoredWeights::parse(previous).as_ref(), now, &weights).unwrap()
        };
        assert_eq!(
            after("2025-01-01T00:00:00Z").as_str(),
            "2026-01-01T00:00:00Z a=1.5,b=20"
        );
        assert_eq!(
            after("2999-12-31T23:59:59Z c=1").time(),
            "3000-01-01T00:00:00Z"
        );
    }
}
