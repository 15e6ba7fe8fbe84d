//! How many endpoints each zone needs, in exact arithmetic.

use std::cmp::{Ordering, Reverse};
use std::hash::{Hash, Hasher};

use strum::{IntoStaticStr, VariantNames};

use super::counts::{gcd, ratio};
use super::decimal;
use super::ranking::Ranking;

/// The overload threshold: how far above the average an endpoint may be loaded, as an exact fraction of the average.
#[derive(Debug, Clone, Copy, Eq)]
pub struct Threshold {
    numerator: u32,
    /// At most a million. It is exactly a million for a threshold that a user sets.
    denominator: u32,
}

impl Ord for Threshold {
    fn cmp(&self, other: &Self) -> Ordering {
        // Cross-multiplying compares two fractions without rounding.
        let product = |a: &Self, b: &Self| u64::from(a.numerator) * u64::from(b.denominator);
        product(self, other).cmp(&product(other, self))
    }
}

impl PartialOrd for Threshold {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Threshold {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Hash for Threshold {
    fn hash<H: Hasher>(&self, state: &mut H) {
        // Equal fractions such as 1/5 and 2/10 must have the same hash, so this hashes their quotient.
        ratio(self.numerator.into(), self.denominator.into())
            .to_bits()
            .hash(state);
    }
}

impl Default for Threshold {
    fn default() -> Self {
        Self::KUBERNETES
    }
}

impl Threshold {
    /// Describes the valid format, for error messages.
    pub const FORM: &str =
        "decimal from 0 to 10 (up to six places) or a percentage, such as 0.35 or 35%";

    /// Kubernetes' own threshold, `OverloadThreshold` in k8s.io/endpointslice: 20 %.
    pub const KUBERNETES: Self = Self::from_millionths(200_000);

    /// Takes millionths of the average load.
    pub const fn from_millionths(millionths: u32) -> Self {
        Self {
            numerator: millionths,
            denominator: MILLION,
        }
    }

    /// Takes whole percent of the average load.
    pub const fn from_percent(percent: u8) -> Self {
        Self::from_millionths(percent as u32 * 10_000)
    }

    /// In millionths of the average load, rounded down.
    pub fn millionths(self) -> u32 {
        let millionths =
            u64::from(self.numerator) * u64::from(MILLION) / u64::from(self.denominator);
        millionths.try_into().unwrap_or(u32::MAX)
    }

    /// The highest threshold that users can set.
    pub const MAX: Self = Self::from_millionths(MAX_THRESHOLD * MILLION);

    /// The lowest threshold that allows `overload`, a fraction of the average; `None` if it exceeds [`Self::MAX`].
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    pub fn at_least(overload: f64) -> Option<Self> {
        let millionths = (overload * f64::from(MILLION)).ceil().max(0.0);
        if millionths > f64::from(Self::MAX.millionths()) {
            return None;
        }
        Some(Self::from_millionths(millionths as u32))
    }

    /// Parses a decimal from 0 to 10 with up to six decimal places, or the same as a percentage: `0.35`, `.35` or `35%`.
    pub fn parse(text: &str) -> Option<Self> {
        let millionths = u32::try_from(decimal::typed(text, MAX_THRESHOLD)?).ok()?;
        Some(Self::from_millionths(millionths))
    }

    /// As a fraction of the average load, for display and JSON.
    pub fn as_fraction(self) -> f64 {
        f64::from(self.numerator) / f64::from(self.denominator)
    }

    /// `1 + threshold`, as numerator and denominator.
    pub(super) fn ceiling(self) -> (u64, u64) {
        let unit = u64::from(self.denominator);
        (unit + u64::from(self.numerator), unit)
    }

    /// The threshold times `factor / divisor`, up to [`Self::MAX`]. The result is exact if its denominator in lowest
    /// terms is at most a million. Otherwise it is rounded down to millionths.
    pub(super) fn scaled(self, factor: u128, divisor: u128) -> Self {
        let millionths = u128::from(self.millionths()) * factor;
        let unit = u128::from(MILLION) * divisor;
        let common = gcd(millionths, unit);

        if let Ok(numerator) = u32::try_from(millionths / common)
            && let Ok(denominator) = u32::try_from(unit / common)
            && denominator <= MILLION
        {
            let exact = Self {
                numerator,
                denominator,
            };
            return exact.min(Self::MAX);
        }

        // Rounding down makes the ceiling stricter, so the guarantee still holds.
        let rounded = u32::try_from(millionths / divisor).unwrap_or(u32::MAX);
        Self::from_millionths(rounded).min(Self::MAX)
    }
}

pub(super) const MILLION: u32 = 1_000_000;

const MAX_THRESHOLD: u32 = 10;

/// Auto has no plan for this number of endpoints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shortfall {
    /// Ready endpoints.
    pub endpoints: u32,
    /// The zones' weights.
    pub weights: Box<[u64]>,
    /// The threshold that determines the minima.
    pub threshold: Threshold,
    /// The requirement that failed.
    pub kind: ShortfallKind,
    /// The ports that these endpoints serve.
    pub behind: PortScope,
}

/// The ports that a shortfall applies to.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum PortScope {
    /// All ports of the Service.
    #[default]
    EveryPort,
    /// One port, whose endpoints differ from the other ports'. The name is empty for an unnamed port.
    Port(Box<str>),
    /// The ports have different endpoints, and no single port causes the shortfall.
    SomePort,
}

/// Why the endpoints are too few.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr, VariantNames)]
pub enum ShortfallKind {
    /// There are fewer ready endpoints than zones.
    #[strum(serialize = "InsufficientNumberOfEndpoints")]
    Endpoints,
    /// The sum of the zones' minima exceeds the number of ready endpoints.
    #[strum(serialize = "MinAllocationExceedsOverloadThreshold")]
    Minima {
        /// The sum of the minima.
        needed: u64,
    },
}

/// Each zone's target and minimum number of endpoints, for one Service.
///
/// Shares are `weights[zone] / total`; both stay integers to avoid rounding. Products stay below 2^127 for totals up to
/// 10^18 (a million nodes at the CPU cap), 10^9 endpoints and thresholds up to 10.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Needs {
    weights: Box<[u64]>,
    total: u64,
    endpoints: u32,
    minimum: Box<[u32]>,
    /// Each zone's proportional share of the endpoints, but at least its minimum. Scaled by [`Self::unit`].
    targets: Box<[i128]>,
}

impl Needs {
    /// Computes the targets and minima for `endpoints` ready endpoints.
    ///
    /// # Errors
    /// [`Shortfall`] if the number of zones, or the sum of the minima, exceeds `endpoints`.
    ///
    /// # Panics
    /// If all weights are zero.
    pub fn new(weights: &[u64], endpoints: u32, threshold: Threshold) -> Result<Self, Shortfall> {
        Self::with_floor(weights, endpoints, threshold, |_| 0)
    }

    /// Like [`Self::new`], but no zone with weight has a minimum below its floor.
    pub(super) fn with_floor(
        weights: &[u64],
        endpoints: u32,
        threshold: Threshold,
        floor_of: impl Fn(usize) -> u32,
    ) -> Result<Self, Shortfall> {
        let total: u64 = weights.iter().sum();
        assert!(total > 0, "shares need capacity");

        let shortfall = |kind| Shortfall {
            endpoints,
            weights: weights.into(),
            threshold,
            kind,
            behind: PortScope::EveryPort,
        };

        // Each endpoint serves one zone, so every zone with traffic needs an endpoint of its own.
        let zones = weights.iter().filter(|&&weight| weight > 0).count();
        if (endpoints as usize) < zones {
            return Err(shortfall(ShortfallKind::Endpoints));
        }

        let minimum_of = |zone: usize| match weights[zone] {
            // No hint names such a zone, so it uses all endpoints.
            0 => 0,
            weight => minimum(weight, total, endpoints, threshold).max(floor_of(zone)),
        };
        let minimum: Box<[u32]> = (0..weights.len()).map(minimum_of).collect();
        // Each minimum is rounded up, so together they can exceed the number of endpoints.
        let needed: u64 = minimum.iter().copied().map(u64::from).sum();
        if needed > u64::from(endpoints) {
            return Err(shortfall(ShortfallKind::Minima { needed }));
        }

        // The proportional share is `weight · endpoints / total`. Scaling by `total` avoids the division.
        let target = |(&weight, &minimum): (&u64, &u32)| {
            let desired = i128::from(weight) * i128::from(endpoints);
            desired.max(i128::from(minimum) * i128::from(total))
        };
        Ok(Self {
            targets: weights.iter().zip(&minimum).map(target).collect(),
            weights: weights.into(),
            total,
            endpoints,
            minimum,
        })
    }

    /// Number of zones.
    pub fn zones(&self) -> usize {
        self.weights.len()
    }

    /// The minimum number of hints, by zone.
    pub fn minimum(&self) -> &[u32] {
        &self.minimum
    }

    /// The number of ready endpoints.
    pub fn endpoints(&self) -> u32 {
        self.endpoints
    }

    /// A zone's share of the total weight, from 0 to 1.
    pub fn share(&self, zone: usize) -> f64 {
        super::counts::ratio(self.weights[zone], self.total)
    }

    /// The fixed-point scale of targets and surpluses: one endpoint equals `unit()`.
    pub(super) fn unit(&self) -> i128 {
        i128::from(self.total)
    }

    /// `hinted` minus the zone's target, scaled by [`Self::unit`].
    pub(super) fn surplus(&self, zone: usize, hinted: u32) -> i128 {
        i128::from(hinted) * self.unit() - self.targets[zone]
    }

    /// Ranks the zones by how far they are below their targets.
    pub(super) fn furthest_below(&self, hinted: &[u32]) -> Ranking<i128> {
        Ranking::new(self.zones(), |zone| Some(-self.surplus(zone, hinted[zone])))
    }

    /// One zone for each hint that is missing from a minimum. The zone that then lacks the most comes first, and the
    /// first zone wins a tie.
    ///
    /// Example: if zone a lacks one hint and zone b lacks two, the result is `b a b`.
    pub(super) fn below_minimum(&self, hinted: &[u32]) -> Vec<usize> {
        let mut missing = Vec::new();
        for (zone, (minimum, hinted)) in self.minimum.iter().zip(hinted).enumerate() {
            let lacking = minimum.saturating_sub(*hinted);
            missing.extend((1..=lacking).map(|lack| (Reverse(lack), zone)));
        }
        missing.sort_unstable();
        missing.into_iter().map(|(_, zone)| zone).collect()
    }
}

/// How many endpoints a zone needs to stay under the ceiling: `ceil(share · endpoints / (1 + threshold))`.
///
/// Example: a zone sends a third of the traffic, there are 4 endpoints, and the threshold is 0.2. One endpoint would
/// carry 4/3 of the average load, which exceeds 1.2. So the zone needs `ceil(4 / 3 / 1.2) = 2`.
pub fn minimum(weight: u64, total: u64, endpoints: u32, threshold: Threshold) -> u32 {
    if weight == 0 {
        return 0;
    }
    let least = small_minimum(weight, total, endpoints, threshold).unwrap_or_else(|| {
        let (ceiling, unit) = threshold.ceiling();
        let numerator = u128::from(weight) * u128::from(endpoints) * u128::from(unit);
        let least = numerator.div_ceil(u128::from(total) * u128::from(ceiling));
        u64::try_from(least).unwrap_or(u64::MAX)
    });
    u32::try_from(least).expect("a share of the endpoints is no more than the endpoints")
}

/// The 64-bit fast path of [`minimum`], enough for every real cluster. 128-bit division is slow.
fn small_minimum(weight: u64, total: u64, endpoints: u32, threshold: Threshold) -> Option<u64> {
    let (ceiling, unit) = threshold.ceiling();
    let numerator = weight
        .checked_mul(u64::from(endpoints))?
        .checked_mul(unit)?;
    Some(numerator.div_ceil(total.checked_mul(ceiling)?))
}

/// The fewest additional endpoints that give Auto a plan. `None` if 1,000 are not enough or no zone has weight.
///
/// This takes microseconds, so webhook messages can include it. `advice::remedy` starts at this number and also finds
/// the zones for the new endpoints.
pub fn extra_needed(weights: &[u64], endpoints: u32, threshold: Threshold) -> Option<u32> {
    const MAX_EXTRA: u32 = 1000;
    if weights.iter().all(|weight| *weight == 0) {
        return None;
    }

    let mut more = 1;
    while more <= MAX_EXTRA {
        let Err(shortfall) = Needs::new(weights, endpoints.saturating_add(more), threshold) else {
            return Some(more);
        };
        // More endpoints never lower a minimum, so no number below this one is enough.
        let needed = match shortfall.kind {
            ShortfallKind::Endpoints => shortfall.zones() as u64,
            ShortfallKind::Minima { needed } => needed,
        };
        more = u32::try_from(needed).ok()? - endpoints;
    }
    None
}

/// The lowest threshold that gives Auto a plan, rounded up to a millionth; `None` with fewer endpoints than zones.
///
/// Assigns the endpoints one by one, each to the zone with the highest load per endpoint. This minimizes the highest
/// load.
pub fn least_threshold(weights: &[u64], endpoints: u32) -> Option<Threshold> {
    let total: u64 = weights.iter().sum();
    let loaded: Vec<u64> = weights
        .iter()
        .copied()
        .filter(|&weight| weight > 0)
        .collect();
    if loaded.is_empty() || loaded.len() > endpoints as usize {
        return None;
    }

    // Each zone starts with one endpoint. `more` counts the additional ones.
    let mut more = vec![0_u32; loaded.len()];
    for busiest in neediest_zones(&loaded, &more).take(endpoints as usize - loaded.len()) {
        more[busiest] += 1;
    }

    // The load is `share · endpoints / served_by`, in millionths of the average.
    let busiest = neediest_zone(&loaded, &more);
    let weight = loaded[busiest];
    let served_by = more[busiest] + 1;
    let load = (u128::from(weight) * u128::from(endpoints) * u128::from(MILLION))
        .div_ceil(u128::from(total) * u128::from(served_by));
    let over = load.saturating_sub(u128::from(MILLION));
    let millionths = u32::try_from(over).unwrap_or(u32::MAX);
    Some(Threshold::from_millionths(millionths))
}

/// The zone with the highest weight per endpoint, if each zone has `own[zone] + 1` endpoints. The first zone wins a
/// tie.
pub fn neediest_zone(weights: &[u64], own: &[u32]) -> usize {
    neediest_zones(weights, own).next().unwrap_or_default()
}

/// Repeats [`neediest_zone`] without end. Each zone that it yields gets one more endpoint.
pub fn neediest_zones(weights: &[u64], own: &[u32]) -> impl Iterator<Item = usize> + use<> {
    let mut ranking = Ranking::new(weights.len(), |zone| {
        Some(Load {
            weight: weights[zone],
            endpoints: u64::from(own[zone]) + 1,
        })
    });
    std::iter::from_fn(move || {
        let (zone, mut load) = ranking.best()?;
        load.endpoints += 1;
        ranking.set(zone, Some(load));
        Some(zone)
    })
}

/// The load `weight / endpoints` of each endpoint that serves a zone. Loads are compared exactly, by cross-multiplying.
#[derive(Clone, Copy)]
struct Load {
    weight: u64,
    endpoints: u64,
}

impl PartialOrd for Load {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        let product = |a: &Self, b: &Self| u128::from(a.weight) * u128::from(b.endpoints);
        product(self, other).partial_cmp(&product(other, self))
    }
}

impl PartialEq for Load {
    fn eq(&self, other: &Self) -> bool {
        self.partial_cmp(other) == Some(Ordering::Equal)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const T: Threshold = Threshold::KUBERNETES;

    #[test]
    fn five_equal_zones_are_not_refused_by_rounding() {
        for endpoints in [6, 12, 24] {
            let needs = Needs::new(&[4000; 5], endpoints, T).unwrap();
            assert_eq!(needs.minimum(), [endpoints / 6; 5]);
        }
    }

    #[test]
    fn thresholds_are_decimals_of_six_digits() {
        let millionths = |text| Threshold::parse(text).map(Threshold::millionths);
        assert_eq!(millionths("0.2"), Some(200_000));
        assert_eq!(millionths("0.333334"), Some(333_334));
        assert_eq!(millionths("10"), Some(10_000_000));
        for bad in ["", "-1", "10.1", "0.1234567"] {
            assert_eq!(millionths(bad), None, "{bad}");
        }
    }

    #[test]
    fn minima_are_rounded_up() {
        let needs = Needs::new(&[16_000, 4000], 6, T).unwrap();
        assert_eq!(needs.minimum(), [4, 1]);
    }

    #[test]
    fn a_shortfall_reports_its_numbers() {
        let short = |endpoints| Needs::new(&[1, 1, 1], endpoints, T).unwrap_err();
        assert_eq!(short(4).kind, ShortfallKind::Minima { needed: 6 });
        assert_eq!(short(2).kind, ShortfallKind::Endpoints);
        assert_eq!(short(2).zones(), 3);
    }

    #[test]
    fn extra_endpoints_satisfy_the_minima() {
        let of_three = |endpoints| extra_needed(&[1, 1, 1], endpoints, T);
        assert_eq!([1, 3, 4].map(of_three), [Some(2), Some(3), Some(2)]);
        assert_eq!(extra_needed(&[0, 0], 4, T), None);
    }

    #[test]
    fn no_plan_exists_below_the_least_threshold() {
        // 4 endpoints are split 2/1/1 over three equal zones. The busiest endpoint carries 4/3 of the average.
        assert_eq!(
            least_threshold(&[1, 1, 1], 4),
            Some(Threshold::from_millionths(333_334))
        );
        assert_eq!(
            least_threshold(&[1, 1, 1], 9),
            Some(Threshold::from_millionths(0))
        );
        assert_eq!(least_threshold(&[1, 1, 1], 2), None);
        for (weights, endpoints) in [(&[7u64, 2, 1][..], 5), (&[5, 4, 3, 2], 11), (&[100, 1], 3)] {
            let least = least_threshold(weights, endpoints).unwrap();
            assert!(Needs::new(weights, endpoints, least).is_ok());
            assert!(
                Needs::new(
                    weights,
                    endpoints,
                    Threshold::from_millionths(least.millionths() - 1)
                )
                .is_err()
            );
        }
    }

    #[test]
    fn minima_beyond_64_bits_are_the_same() {
        let huge = 1_000_000_000_000_000_000;
        assert_eq!(
            minimum(huge, 3 * huge, 1_000_000, T),
            minimum(1, 3, 1_000_000, T)
        );
        assert_eq!(minimum(huge, 3 * huge, 9, T), 3);
    }

    #[test]
    fn a_zone_that_weighs_nothing_needs_nothing() {
        let needs = Needs::new(&[3, 0, 1], 4, T).unwrap();
        assert_eq!(needs.minimum(), [3, 0, 1]);
        assert_eq!(minimum(0, 0, 4, T), 0, "all weights are zero");
    }
}
