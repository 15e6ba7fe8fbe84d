//! User-defined zone weights, which replace CPU: `zone-a=3,zone-b=1`.

use std::fmt;

use super::decimal;

/// Weights by zone, for traffic that is not proportional to CPU. An unlisted zone has weight 0.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ZoneWeights {
    by_name: Box<[(Box<str>, u64)]>,
}

/// Invalid zone weights. The message is a lowercase clause.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WeightsError {
    /// The list has more than `MAX_ZONES` entries.
    #[error("it names more than {MAX_ZONES} zones")]
    TooMany,
    /// An entry is not `ZONE=WEIGHT`.
    #[error("{0:?} is not ZONE=WEIGHT, such as zone-a=3")]
    Syntax(String),
    /// A weight is not a number in range.
    #[error("the weight {0:?} must be above 0 and at most 1000000, with up to six decimal places")]
    Weight(String),
    /// A name is longer than `MAX_NAME_LEN`.
    #[error("a zone's name has at most {MAX_NAME_LEN} characters")]
    LongName,
    /// A zone has two weights.
    #[error("zone {0} is listed twice")]
    Duplicate(String),
}

impl ZoneWeights {
    /// Parses `ZONE=WEIGHT,…`. A weight is above 0 and at most 1,000,000, with up to six decimal places.
    ///
    /// # Errors
    /// [`WeightsError`].
    pub fn parse(text: &str) -> Result<Self, WeightsError> {
        if text.split(',').count() > MAX_ZONES {
            return Err(WeightsError::TooMany);
        }
        let mut by_name: Vec<(Box<str>, u64)> = Vec::new();
        for item in text.split(',').map(str::trim) {
            let (name, weight) = match item.split_once('=') {
                Some((name, weight)) if !name.trim().is_empty() => (name.trim(), weight.trim()),
                _ => return Err(WeightsError::Syntax(item.to_owned())),
            };
            let weight =
                parse_weight(weight).ok_or_else(|| WeightsError::Weight(weight.to_owned()))?;
            if name.len() > MAX_NAME_LEN {
                return Err(WeightsError::LongName);
            }
            if by_name.iter().any(|(other, _)| **other == *name) {
                return Err(WeightsError::Duplicate(name.to_owned()));
            }
            by_name.push((name.into(), weight));
        }
        let by_name = by_name.into();
        Ok(Self { by_name })
    }

    /// The zone names, in input order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.by_name.iter().map(|(name, _)| &**name)
    }

    /// Each zone with its weight in millionths, in input order.
    pub fn entries(&self) -> impl Iterator<Item = (&str, u64)> {
        self.by_name.iter().map(|(name, weight)| (&**name, *weight))
    }

    /// The weight of a zone; 0 if it is not listed. Only the ratios between weights matter.
    pub fn of(&self, zone: &str) -> u64 {
        let named = self.by_name.iter().find(|(name, _)| **name == *zone);
        named.map_or(0, |(_, weight)| *weight)
    }
}

/// Parses a weight into millionths. Also parses the factors in `zonewise.dev/callers`, such as the 0.5 in `web=0.5`.
pub(crate) fn parse_weight(text: &str) -> Option<u64> {
    decimal::millionths(text, MAX_WEIGHT).filter(|weight| *weight > 0)
}

impl<'a> FromIterator<(&'a str, u64)> for ZoneWeights {
    fn from_iter<I: IntoIterator<Item = (&'a str, u64)>>(zones: I) -> Self {
        let zones = zones.into_iter();
        let by_name = zones.map(|(name, weight)| (name.into(), weight)).collect();
        Self { by_name }
    }
}

impl fmt::Display for ZoneWeights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (name, weight)) in self.by_name.iter().enumerate() {
            let comma = if index == 0 { "" } else { "," };
            let (integer, fraction) = (weight / MILLION, weight % MILLION);
            let fraction = format!(".{fraction:06}");
            write!(
                f,
                "{comma}{name}={integer}{}",
                fraction.trim_end_matches(['0', '.'])
            )?;
        }
        Ok(())
    }
}

const MILLION: u64 = 1_000_000;
/// The limit for label values (`LabelValueMaxLength` in k8s.io/apimachinery/pkg/util/validation).
const MAX_NAME_LEN: usize = 63;
const MAX_WEIGHT: u32 = 1_000_000;
/// Bounds the quadratic check for duplicates. No real cluster has this many zones.
const MAX_ZONES: usize = 100;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weights_are_read_and_zones_that_are_not_named_weigh_nothing() {
        let weights = ZoneWeights::parse("zone-a=3, zone-b=0.5").unwrap();
        assert_eq!(weights.of("zone-a"), 6 * weights.of("zone-b"));
        assert_eq!(weights.of("zone-c"), 0);
        assert_eq!(weights.to_string(), "zone-a=3,zone-b=0.5");
        assert_eq!(weights.names().collect::<Vec<_>>(), ["zone-a", "zone-b"]);
    }

    #[test]
    fn errors_name_the_invalid_part() {
        let long = format!("{}=1", "z".repeat(64));
        for (text, expected) in [
            (&*long, "a zone's name has at most 63"),
            ("", "\"\" is not ZONE=WEIGHT"),
            ("a=1,", "\"\" is not ZONE=WEIGHT"),
            ("a", "\"a\" is not ZONE=WEIGHT"),
            ("=1", "\"=1\" is not ZONE=WEIGHT"),
            ("a=0", "the weight \"0\""),
            ("a=1000001", "the weight \"1000001\""),
            ("a=-1", "the weight \"-1\""),
            ("a=1,a=2", "zone a is listed twice"),
        ] {
            let error = ZoneWeights::parse(text).unwrap_err().to_string();
            assert!(error.starts_with(expected), "{text}: {error}");
        }
    }
}
