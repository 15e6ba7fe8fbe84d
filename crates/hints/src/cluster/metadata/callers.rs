//! Parses `zonewise.dev/callers`.
//!
//! A *caller* is a Service that sends traffic to the annotated Service. The annotated Service is the *callee*.

mod name;

use std::collections::BTreeSet;
use std::sync::Arc;

use self::name::CallerName;
use crate::cluster::split;
use crate::planner::entries;
use crate::planner::zone_weights::parse_weight;

const MAX_CALLERS: usize = 16;

/// A valid value of `zonewise.dev/callers`, with each name expanded to `namespace/name`. It stays text to save memory.
// Sorted items, separated by commas: `NAMESPACE/NAME=FACTOR`, then a space and the fallback if the name has one.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Callers(Arc<str>);

/// An invalid list of callers. The message is a lowercase clause.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(in crate::cluster) enum CallersError {
    #[error("it names more than {MAX_CALLERS} callers")]
    TooMany,
    #[error("{0:?} is not a Service's NAME, NAMESPACE/NAME or NAME.NAMESPACE.svc")]
    Name(String),
    #[error("{0:?} may end in a port or a factor; remove the port, or write NAME=FACTOR")]
    PortOrFactor(String),
    #[error("{0:?} may be a share of the traffic; write a factor for each pod, such as 0.5")]
    Percentage(String),
    #[error("the factor {0:?} must be above 0 and at most 1000000, with up to six decimal places")]
    Factor(String),
    #[error("caller {0} is listed twice")]
    Duplicate(String),
}

impl Callers {
    /// Parses a list of `CALLER[=FACTOR]` on a Service in `own_namespace`.
    pub(in crate::cluster) fn parse(text: &str, own_namespace: &str) -> Result<Self, CallersError> {
        // One entry more than the limit is enough to refuse a long list.
        let items: Vec<&str> = entries::split(text).take(MAX_CALLERS + 1).collect();
        if items.len() > MAX_CALLERS {
            return Err(CallersError::TooMany);
        }
        if items.is_empty() {
            return Err(CallersError::Name(String::new()));
        }

        let mut callers = Vec::new();
        let mut taken = BTreeSet::new();
        for item in items {
            let (caller, factor) = item.split_once('=').unwrap_or((item, "1"));
            let caller = caller.trim();
            let factor = factor.trim();
            let name = CallerName::parse(caller, item.contains('='), own_namespace)?;
            if factor.ends_with('%') {
                return Err(CallersError::Percentage(factor.to_owned()));
            }
            if parse_weight(factor).is_none() {
                return Err(CallersError::Factor(factor.to_owned()));
            }
            if taken.contains(&name.service) {
                return Err(CallersError::Duplicate(caller.to_owned()));
            }
            taken.insert(name.service.clone());
            callers.push((name, factor));
        }

        // No Service may count twice. In `svc/a, a`, the second caller is the Service that the first would fall back to,
        // so the first gets no fallback.
        let mut items = Vec::with_capacity(callers.len());
        for (name, factor) in &callers {
            let mut item = Item {
                name: &name.service,
                factor,
                fallback: None,
            };
            if let Some(fallback) = &name.fallback
                && !taken.contains(fallback)
            {
                taken.insert(fallback.clone());
                item.fallback = Some(fallback);
            }
            items.push(item);
        }
        Ok(Self::of(items))
    }

    fn of(mut items: Vec<Item<'_>>) -> Self {
        items.sort_by_key(|item| split(item.name));
        let texts: Vec<String> = items.iter().map(Item::text).collect();
        Self(texts.join(",").into())
    }

    /// Decides what each name like `svc/front` means: the Service in the Namespace `svc` if it `exists`, otherwise
    /// `front` in the callee's Namespace.
    pub(crate) fn resolve(&self, exists: impl Fn(&str) -> bool) -> Self {
        // This is the common case, and it needs no allocation.
        if self.items().all(|item| item.fallback.is_none()) {
            return self.clone();
        }

        let mut items: Vec<Item<'_>> = self.items().collect();
        for item in &mut items {
            if let Some(fallback) = item.fallback
                && !exists(item.name)
            {
                item.name = fallback;
            }
            item.fallback = None;
        }
        Self::of(items)
    }

    /// The `namespace/name` of each caller, sorted. For what `svc/front` means in a cluster, see
    /// [`CallerCounts`](crate::decide::input::callers::CallerCounts).
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.items().map(|item| item.name)
    }

    /// Every Service that a name may mean.
    pub(in crate::cluster) fn candidates(&self) -> impl Iterator<Item = &str> {
        self.names()
            .chain(self.items().filter_map(|item| item.fallback))
    }

    /// Each caller's factor in millionths, in the order of [`Self::names`]. `web=0.5` gives 500,000.
    pub fn factors(&self) -> impl Iterator<Item = u64> {
        self.items().filter_map(|item| parse_weight(item.factor))
    }

    fn items(&self) -> impl Iterator<Item = Item<'_>> {
        self.0.split(',').filter_map(|item| {
            let (name, rest) = item.split_once('=')?;
            let mut words = rest.split(' ');
            Some(Item {
                name,
                factor: words.next()?,
                fallback: words.next(),
            })
        })
    }
}

struct Item<'a> {
    name: &'a str,
    factor: &'a str,
    /// See [`CallerName::fallback`].
    fallback: Option<&'a str>,
}

impl Item<'_> {
    /// The form in which [`Callers`] stores it.
    fn text(&self) -> String {
        match self.fallback {
            Some(fallback) => format!("{}={} {fallback}", self.name, self.factor),
            None => format!("{}={}", self.name, self.factor),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::OnceLock;

    use super::*;
    use crate::cluster::metadata::annotations::ParseResult;
    use crate::cluster::metadata::weights::StoredWeights;
    use crate::cluster::store::Dependency;
    use crate::cluster::store::caller_spread::CallerSpread;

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
    fn a_caller_may_be_a_dns_name_or_a_url() {
        for text in [
            "batch / worker,",
            "worker.batch",
            "Worker.Batch.svc",
            "worker.batch.svc.cluster.local.",
            "worker.batch.svc.corp.example",
            "worker.batch:8080",
            "batch/worker:443",
            "worker.batch:53=1",
            "tcp://worker.batch:53",
            "https://worker.batch.svc/v1/jobs",
            "dns:///worker.batch:50051",
        ] {
            assert_eq!(
                Callers::parse(text, "shop"),
                Callers::parse("batch/worker", "shop"),
                "{text}"
            );
        }
        for text in ["front:80", "http://front/", "Service/front"] {
            assert_eq!(
                Callers::parse(text, "shop"),
                Callers::parse("front", "shop"),
                "{text}"
            );
        }
    }

    #[test]
    fn a_kind_before_the_slash_is_a_namespace_only_if_that_has_the_service() {
        let resolved = |text: &str, existing: &str| {
            let callers = Callers::parse(text, "shop").unwrap();
            callers.resolve(|name| name == existing).0.to_string()
        };
        assert_eq!(resolved("svc/a=2\nb", ""), "shop/a=2,shop/b=1");
        assert_eq!(resolved("svc/a=2\nb", "svc/a"), "shop/b=1,svc/a=2");
        assert_eq!(resolved("service/a services/b", ""), "shop/a=1,shop/b=1");
        assert_eq!(resolved("a.service.svc", ""), "service/a=1");
        assert_eq!(
            resolved("svc/a=2, a", ""),
            "shop/a=1,svc/a=2",
            "counted once"
        );
        assert_eq!(resolved("svc/a, service/a", ""), "service/a=1,shop/a=1");
    }

    #[test]
    fn invalid_lists_name_the_problem() {
        let error = |text: &str| Callers::parse(text, "shop").err();
        for name in [
            "",
            "batch/",
            "/web",
            "a/b/c",
            "svc/",
            "Shop/web",
            "a 3",
            "-a",
            "web..shop",
            "10.0.0.1",
            "api.example.com",
            "web-0.web.shop.svc",
            "web.svc.cluster.local",
            "http://shop/web",
            "web:http",
            "web:65536",
            "http://",
        ] {
            assert_eq!(error(name), Some(CallersError::Name(name.into())));
        }
        for factor in ["", "0", "-1", "1e3", "1000001", "1=2"] {
            let expected = CallersError::Factor(factor.into());
            assert_eq!(error(&format!("web={factor}")), Some(expected));
        }
        assert_eq!(
            error("web:3"),
            Some(CallersError::PortOrFactor("web:3".into()))
        );
        assert_eq!(
            error("web=70%"),
            Some(CallersError::Percentage("70%".into()))
        );
        assert_eq!(
            error("web web.shop"),
            Some(CallersError::Duplicate("web.shop".into()))
        );
        let twice = CallersError::Duplicate("shop/web".into());
        assert_eq!(error("web, shop/web=2"), Some(twice));
        let names: Vec<_> = (0..17).map(|number| format!("web-{number}")).collect();
        assert_eq!(error(&names[..16].join(",")), None);
        assert_eq!(error(&names.join(",")), Some(CallersError::TooMany));
    }

    #[test]
    fn two_callers_add_at_most_264_bytes_to_the_records_of_a_service() {
        let in_arc = |text: &str| 2 * size_of::<usize>() + text.len();
        let callers = Callers::parse("frontend, batch/worker=3", "shop").unwrap();
        let weights = StoredWeights::parse("2026-01-01T00:00:00Z eu-1a=15,eu-1b=17,eu-1c=12");
        let bytes = [
            size_of::<Option<ParseResult<Callers>>>() + in_arc(&callers.0),
            size_of_val(&weights) + in_arc(weights.unwrap().as_str()),
            2 * size_of::<Dependency>() + in_arc("shop/web"),
            size_of::<OnceLock<CallerSpread>>(),
        ];
        assert!(bytes.iter().sum::<usize>() <= 264, "{bytes:?}");
    }
}
