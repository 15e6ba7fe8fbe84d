//! Parses `zonewise.dev/callers` and counts each caller's endpoints by location.
//!
//! A *caller* is a Service that sends traffic to the annotated Service. The annotated Service is the *callee*.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::selector::is_dns_label;
use super::slice::Location;
use super::slices::Slices;
use crate::planner::zone_weights::parse_weight;

const MAX_CALLERS: usize = 16;

/// A valid value of `zonewise.dev/callers`, with each name expanded to `namespace/name`. It stays text to save memory.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Callers(Arc<str>);

/// An invalid list of callers. The message is a lowercase clause.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum CallersError {
    #[error("it names more than {MAX_CALLERS} callers")]
    TooMany,
    #[error("{0:?} is not a Service's NAME or NAMESPACE/NAME, such as batch/worker")]
    Name(String),
    #[error("the factor {0:?} must be above 0 and at most 1000000, with up to six decimal places")]
    Factor(String),
    #[error("caller {0} is listed twice")]
    Duplicate(String),
}

impl Callers {
    /// Parses `[NAMESPACE/]NAME[=FACTOR],…` on a Service in `own_namespace`.
    pub(super) fn parse(text: &str, own_namespace: &str) -> Result<Self, CallersError> {
        if text.split(',').count() > MAX_CALLERS {
            return Err(CallersError::TooMany);
        }
        let is_name = |name: &str| name.len() <= 63 && is_dns_label(name);
        let mut items = BTreeMap::new();
        for item in text.split(',') {
            let (caller, factor) = item.split_once('=').unwrap_or((item, "1"));
            let (caller, factor) = (caller.trim(), factor.trim());
            let (namespace, name) = caller.split_once('/').unwrap_or((own_namespace, caller));
            if !is_name(namespace) || !is_name(name) {
                return Err(CallersError::Name(caller.to_owned()));
            }
            parse_weight(factor).ok_or_else(|| CallersError::Factor(factor.to_owned()))?;
            let item = format!("{namespace}/{name}={factor}");
            if items.insert((namespace, name), item).is_some() {
                return Err(CallersError::Duplicate(caller.to_owned()));
            }
        }
        let items: Vec<String> = items.into_values().collect();
        Ok(Self(items.join(",").into()))
    }

    /// The `namespace/name` of each caller, sorted.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.items().map(|(name, _)| name)
    }

    /// Each caller's factor in millionths, in the order of [`Self::names`]. `web=0.5` gives 500,000.
    pub fn factors(&self) -> impl Iterator<Item = u64> {
        self.items().filter_map(|(_, factor)| parse_weight(factor))
    }

    fn items(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.split(',').filter_map(|item| item.split_once('='))
    }
}

/// The number of ready endpoints of a Service in each location.
pub type CallerSpread = Box<[(Location, u32)]>;

/// Counts each ready address once. Uses only the address type with the most ready addresses; IPv4 wins a tie.
pub(super) fn spread(slices: &Slices) -> CallerSpread {
    let mut ready = Vec::new();
    for slice in slices.iter() {
        let endpoints = slice.endpoints.iter().filter(|endpoint| endpoint.ready);
        ready.extend(endpoints.map(|e| (slice.address_type, e.address, e.location())));
    }
    // Keep the first duplicate that has a location. Do not sort by location, because its hash differs between replicas.
    ready.sort_by_key(|&(kind, address, location)| (kind, address, location == Location::Unknown));
    ready.dedup_by_key(|&mut (kind, address, _)| (kind, address));
    let by_type = ready.chunk_by(|a, b| a.0 == b.0);
    let largest = by_type.rev().max_by_key(|endpoints| endpoints.len());
    let mut counts = BTreeMap::new();
    for (_, _, location) in largest.unwrap_or_default() {
        *counts.entry(*location).or_default() += 1;
    }
    counts.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use std::sync::OnceLock;

    use super::*;
    use crate::cluster::annotations::ParseResult;
    use crate::cluster::store::Dependency;
    use crate::cluster::weights::StoredWeights;

    #[test]
    fn names_get_the_namespace_and_factors_default_to_one() {
        let callers = Callers::parse(" frontend, batch/worker = 0.5", "shop").unwrap();
        let all: Vec<_> = callers.names().zip(callers.factors()).collect();
        assert_eq!(
            all,
            [("batch/worker", 500_000), ("shop/frontend", 1_000_000)]
        );
    }

    #[test]
    fn invalid_lists_name_the_problem() {
        let error = |text: &str| Callers::parse(text, "shop").err();
        for name in [
            "", "batch/", "/web", "a/b/c", "Web", "a b", "-a", "web.shop",
        ] {
            assert_eq!(error(name), Some(CallersError::Name(name.into())));
        }
        for factor in ["", "0", "-1", "1e3", "1000001", "1=2"] {
            let expected = CallersError::Factor(factor.into());
            assert_eq!(error(&format!("web={factor}")), Some(expected));
        }
        let twice = CallersError::Duplicate("shop/web".into());
        assert_eq!(error("web, shop/web=2"), Some(twice));
        let names: Vec<_> = (0..17).map(|number| format!("web-{number}")).collect();
        assert_eq!(error(&names[..16].join(",")), None);
        assert_eq!(error(&names.join(",")), Some(CallersError::TooMany));
    }

    #[test]
    fn two_callers_add_at_most_250_bytes_to_the_records_of_a_service() {
        let in_arc = |text: &str| 2 * size_of::<usize>() + text.len();
        let callers = Callers::parse("frontend, batch/worker=3", "shop").unwrap();
        let weights = StoredWeights::parse("2026-01-01T00:00:00Z eu-1a=15,eu-1b=17,eu-1c=12");
        let bytes = [
            size_of::<Option<ParseResult<Callers>>>() + in_arc(&callers.0),
            size_of_val(&weights) + in_arc(weights.unwrap().as_str()),
            2 * size_of::<Dependency>() + in_arc("shop/web"),
            size_of::<OnceLock<CallerSpread>>(),
        ];
        assert!(bytes.iter().sum::<usize>() <= 250, "{bytes:?}");
    }
}
