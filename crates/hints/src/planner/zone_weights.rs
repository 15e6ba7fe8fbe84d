//! User-defined zone weights, which replace CPU: `zone-a=3,zone-b=1`.

use std::collections::BTreeSet;
use std::fmt;

use super::capacity::MAX_ZONES;
use super::{decimal, entries};

/// Weights by zone, for traffic that is not proportional to CPU. An unlisted zone has weight 0.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct ZoneWeights {
    by_name: Box<[(Box<str>, u64)]>,
    /// The indices of `by_name`, sorted by name.
    sorted: Box<[usize]>,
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
    /// A weight is not a number in range, or percentages do not describe all of the traffic.
    #[error("the weight {:?} {}", .0, weight_rule(.0))]
    Weight(String),
    /// A name is longer than `MAX_NAME_LEN`.
    #[error("a zone's name has at most {MAX_NAME_LEN} characters")]
    LongName,
    /// A zone has two weights.
    #[error("zone {0} is listed twice")]
    Duplicate(String),
}

fn weight_rule(weight: &str) -> &'static str {
    if weight.ends_with('%') {
        "needs percentages above 0 for all zones, adding up to 100%"
    } else {
        "must be above 0 and at most 1000000, with up to six decimal places"
    }
}

impl ZoneWeights {
    /// Parses `ZONE=WEIGHT,…`. A weight is above 0 and at most 1,000,000, with up to six decimal places. Spaces
    /// and line breaks also separate entries. Weights may instead be percentages that add up to 100%.
    ///
    /// # Errors
    /// [`WeightsError`].
    pub fn parse(text: &str) -> Result<Self, WeightsError> {
        // One entry more than the limit is enough to refuse a long list.
        let items: Vec<&str> = entries::split(text).take(MAX_ZONES + 1).collect();
        if items.len() > MAX_ZONES {
            return Err(WeightsError::TooMany);
        }
        if items.is_empty() {
            return Err(WeightsError::Syntax(String::new()));
        }

        let mut zones = Vec::new();
        let mut typed = Vec::new();
        let mut names = BTreeSet::new();
        for item in items {
            let (name, weight) = match item.split_once('=') {
                Some((name, weight)) if !name.is_empty() => (name.trim(), weight.trim()),
                _ => return Err(WeightsError::Syntax(item.to_owned())),
            };
            typed.push(weight);
            let weight =
                parse_weight(weight).ok_or_else(|| WeightsError::Weight(weight.to_owned()))?;
            if name.len() > MAX_NAME_LEN {
                return Err(WeightsError::LongName);
            }
            if !names.insert(name) {
                return Err(WeightsError::Duplicate(name.to_owned()));
            }
            zones.push((name, weight));
        }

        check_percentages(&typed, zones.iter().map(|(_, weight)| weight).sum())?;
        Ok(zones.into_iter().collect())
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
        let name = |index: &usize| &*self.by_name[*index].0;
        let first = self.sorted.partition_point(|index| name(index) < zone);
        match self.sorted.get(first) {
            Some(index) if name(index) == zone => self.by_name[*index].1,
            _ => 0,
        }
    }
}

/// Refuses `a=60%,b=1` and `a=60%`, which do not say where the rest of the traffic starts. Each percentage may be
/// rounded by less than one point, as in three times 33%.
fn check_percentages(typed: &[&str], total: u64) -> Result<(), WeightsError> {
    let is_percentage = |weight: &&&str| weight.ends_with('%');
    let Some(first) = typed.iter().find(is_percentage) else {
        return Ok(());
    };
    let is_whole = total.abs_diff(MILLION) < typed.len() as u64 * MILLION / 100;
    if is_whole && typed.iter().all(|weight| is_percentage(&weight)) {
        return Ok(());
    }
    Err(WeightsError::Weight((*first).to_owned()))
}

/// Parses a weight into millionths. Also parses the factors in `zonewise.dev/callers`, such as the 0.5 in `web=0.5`.
pub(crate) fn parse_weight(text: &str) -> Option<u64> {
    decimal::typed(text, MAX_WEIGHT).filter(|weight| *weight > 0)
}

impl<'a> FromIterator<(&'a str, u64)> for ZoneWeights {
    fn from_iter<I: IntoIterator<Item = (&'a str, u64)>>(zones: I) -> Self {
        let zones = zones.into_iter();
        let by_name: Box<[(Box<str>, u64)]> =
            zones.map(|(name, weight)| (name.into(), weight)).collect();
        let mut sorted: Box<[usize]> = (0..by_name.len()).collect();
        sorted.sort_by_key(|index| &by_name[*index].0);
        Self { by_name, sorted }
    }
}

impl fmt::Display for ZoneWeights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (name, weight)) in self.by_name.iter().enumerate() {
            let comma = if index == 0 { "" } else { "," };
            let integer = weight / MILLION;
            let fraction = format!(".{:06}", weight % MILLION);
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
    fn weights_are_read_as_people_type_them() {
        for (text, expected) in [
            ("b=3\na=1\n", "b=3,a=1"),
            (" b = 3 , a = .5 , ", "b=3,a=0.5"),
            ("b=3 a=1", "b=3,a=1"),
            ("a=75%, b=25 %", "a=0.75,b=0.25"),
            ("a=33%,b=33%,c=33%", "a=0.33,b=0.33,c=0.33"),
        ] {
            assert_eq!(ZoneWeights::parse(text).unwrap().to_string(), expected);
        }
    }

    #[test]
    fn a_list_may_name_as_many_zones_as_a_cluster_may_have() {
        let list = |zones: usize| {
            let entries: Vec<_> = (1..=zones).map(|zone| format!("z{zone}={zone}")).collect();
            ZoneWeights::parse(&(entries.join(",") + ","))
        };
        let weights = list(MAX_ZONES).unwrap();
        assert!(
            (1..=MAX_ZONES as u64).all(|zone| weights.of(&format!("z{zone}")) == zone * MILLION)
        );
        assert_eq!(list(MAX_ZONES + 1), Err(WeightsError::TooMany));
    }

    #[test]
    fn errors_name_the_invalid_part() {
        let long = format!("{}=1", "z".repeat(64));
        for (text, expected) in [
            (&*long, "a zone's name has at most 63"),
            ("", "\"\" is not ZONE=WEIGHT"),
            (" ,\n", "\"\" is not ZONE=WEIGHT"),
            ("a=1,5,b=2", "\"5\" is not ZONE=WEIGHT"),
            ("a 3", "\"a 3\" is not ZONE=WEIGHT"),
            ("a=1 000", "the weight \"1 000\""),
            ("a=60%", "the weight \"60%\""),
            ("a=60%,b=60%", "the weight \"60%\""),
            ("a=0.4,b=60%", "the weight \"60%\""),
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
