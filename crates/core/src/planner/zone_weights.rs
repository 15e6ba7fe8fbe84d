//! User-defined zone weights, which replace CPU: `zone-a=3,zone-b=1`.

use std::fmt;

use super::decimal;

/// Weights by zone, for traffic that is not proportional to CPU. An unlisted zone has weight 0.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ZoneWeights {
    by_name: Box<[(Box<str>, u64)]>,
}

/// Invalid zone weights. The message is a lowercase clause.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WeightsError {
    /// There are more than `MOST_ZONES`.
    #[error("it names more than {MOST_ZONES} zones")]
    TooMany,
    /// An entry is not `ZONE=WEIGHT`.
    #[error("{0:?} is not ZONE=WEIGHT, such as zone-a=3")]
    Form(String),
    /// A weight is not a number in range.
    #[error(
        "the weight {0:?} is no decimal above 0 and up to 1000000 of at most six digits behind its point"
    )]
    Weight(String),
    /// A name is longer than `LONGEST_NAME`.
    #[error("a zone's name has at most {LONGEST_NAME} characters")]
    LongName,
    /// A zone has two weights.
    #[error("zone {0} stands twice")]
    Twice(String),
}

impl ZoneWeights {
    /// Parses `ZONE=WEIGHT,…`. A weight is above 0 and at most 1,000,000, with up to six decimal places.
    ///
    /// # Errors
    /// [`WeightsError`].
    pub fn parse(text: &str) -> Result<Self, WeightsError> {
        if text.split(',').count() > MOST_ZONES {
            return Err(WeightsError::TooMany);
        }
        let mut by_name: Vec<(Box<str>, u64)> = Vec::new();
        for item in text.split(',').map(str::trim) {
            let (name, weight) = match item.split_once('=') {
                Some((name, weight)) if !name.trim().is_empty() => (name.trim(), weight.trim()),
                _ => return Err(WeightsError::Form(item.to_owned())),
            };
            let weight = decimal::millionths(weight, MOST)
                .filter(|weight| *weight > 0)
                .ok_or_else(|| WeightsError::Weight(weight.to_owned()))?;
            if name.len() > LONGEST_NAME {
                return Err(WeightsError::LongName);
            }
            if by_name.iter().any(|(other, _)| **other == *name) {
                return Err(WeightsError::Twice(name.to_owned()));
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

    /// The weight of a zone; 0 if it is not listed. Only the ratios between weights matter.
    pub fn of(&self, zone: &str) -> u64 {
        let named = self.by_name.iter().find(|(name, _)| **name == *zone);
        named.map_or(0, |(_, weight)| *weight)
    }
}

impl fmt::Display for ZoneWeights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, (name, weight)) in self.by_name.iter().enumerate() {
            let comma = if place == 0 { "" } else { "," };
            let (whole, fraction) = (weight / MILLION, weight % MILLION);
            let fraction = format!(".{fraction:06}");
            write!(
                f,
                "{comma}{name}={whole}{}",
                fraction.trim_end_matches(['0', '.'])
            )?;
        }
        Ok(())
    }
}

const MILLION: u64 = 1_000_000;
/// What a label's value may have (`LabelValueMaxLength` of k8s.io/apimachinery/pkg/util/validation).
const LONGEST_NAME: usize = 63;
const MOST: u32 = 1_000_000;
/// More than any cluster has: each is compared with all before it.
const MOST_ZONES: usize = 100;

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
    fn what_is_wrong_is_named() {
        let long = format!("{}=1", "z".repeat(64));
        for (text, told) in [
            (&*long, "a zone's name has at most 63"),
            ("", "\"\" is not ZONE=WEIGHT"),
            ("a=1,", "\"\" is not ZONE=WEIGHT"),
            ("a", "\"a\" is not ZONE=WEIGHT"),
            ("=1", "\"=1\" is not ZONE=WEIGHT"),
            ("a=0", "the weight \"0\""),
            ("a=1000001", "the weight \"1000001\""),
            ("a=-1", "the weight \"-1\""),
            ("a=1,a=2", "zone a stands twice"),
        ] {
            let error = ZoneWeights::parse(text).unwrap_err().to_string();
            assert!(error.starts_with(told), "{text}: {error}");
        }
    }
}
