//! The arguments that select and order Services.

use std::collections::HashSet;
use std::sync::Arc;

use clap::builder::{BoolishValueParser, PossibleValuesParser, TypedValueParser as _};
use strum::VariantNames as _;

use crate::cli::{Failure, values};
use zonewise_core::cluster::selector::Selector;
use zonewise_core::cluster::selector::is_label;
use zonewise_core::report::{Filter, ServiceRow, Sort};
use zonewise_core::words;

#[derive(Debug, clap::Args)]
pub(super) struct ServiceArgs {
    /// Show the long form of these Services; NAMESPACE/NAME replaces -n
    #[arg(value_name = "[NAMESPACE/]NAME")]
    names: Vec<String>,
    /// Show only this namespace; defaults to the kubeconfig context's namespace, or to all namespaces with -f
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Show Services in all namespaces
    #[arg(short = 'A', long, value_parser = BoolishValueParser::new())]
    all_namespaces: bool,
    /// Show only Services with these labels, such as team=shop,tier!=batch
    #[arg(short = 'l', long, value_parser = Selector::parse)]
    selector: Option<Selector>,
    /// Show only Services that are left without hints, kept, drifted or overloaded
    #[arg(long)]
    problems: bool,
    /// Show only Services that would gain from Overlap or from moving pods, best first, each with its steps
    #[arg(long, conflicts_with = "problems")]
    gains: bool,
    /// Order of the Services; defaults to problems in tables, and to name otherwise
    #[arg(long, value_name = "ORDER")]
    #[arg(value_parser = PossibleValuesParser::new(Sort::VARIANTS).try_map(|name| name.parse::<Sort>()))]
    sort: Option<Sort>,
    /// Show only this many Services, from the top of the list. Totals and --fail-on still cover all
    #[arg(long, value_name = "COUNT", value_parser = values::up_to::<usize>(1_000_000))]
    limit: Option<usize>,
}

impl ServiceArgs {
    /// Whether the user has asked for gains or named Services. Only then does a patch hold what they expect.
    pub(super) fn selects_patches(&self) -> bool {
        self.gains || !self.names.is_empty()
    }

    pub(super) fn limit(&self) -> Option<usize> {
        self.limit
    }

    pub(super) fn sort(&self) -> Option<Sort> {
        self.sort.or(self.gains.then_some(Sort::Gain))
    }

    /// Removes and returns the entries past `--limit`. A dual-stack Service counts once, and keeps both entries.
    pub(super) fn cut<S>(&self, entries: &mut Vec<S>, row: fn(&S) -> &ServiceRow) -> Vec<S> {
        let Some(limit) = self.limit else {
            return Vec::new();
        };
        let mut shown = HashSet::new();
        let is_past = |entry: &mut S| {
            let key = row(entry).key();
            if shown.len() < limit {
                shown.insert(key.clone());
            }
            !shown.contains(&key)
        };
        entries.extract_if(.., is_past).collect()
    }

    pub(super) fn add_names(&mut self, names: Vec<String>) {
        self.names.extend(names);
    }

    /// The namespace of `-n`, unless `-A` overrides it.
    pub(super) fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref().filter(|_| !self.all_namespaces)
    }

    /// `known` has the names of all Services, if they are available.
    pub(super) fn filter(
        &self,
        default_namespace: Option<String>,
        known: Option<&[Arc<str>]>,
    ) -> Result<Filter, Failure> {
        let namespace = self.namespace.clone().or(default_namespace);
        let namespace = namespace.filter(|_| !self.all_namespaces);
        let names = self
            .names
            .iter()
            .map(|name| self.qualify(name, namespace.as_deref(), known));
        Ok(Filter {
            names: names.collect::<Result<_, _>>()?,
            namespace: namespace.filter(|_| self.names.is_empty()),
            text: None,
            selector: self.selector.clone(),
            problems: self.problems,
            gains: self.gains,
        })
    }

    /// Accepts `web`, `shop/web`, and kubectl's `service/web`.
    fn qualify(
        &self,
        argument: &str,
        default: Option<&str>,
        known: Option<&[Arc<str>]>,
    ) -> Result<String, Failure> {
        let (prefix, name) = split(argument);
        let prefix = prefix.filter(|prefix| match (*prefix, &self.namespace) {
            ("svc" | "service", _) => false,
            // This is also a common name for a namespace.
            ("services", Some(namespace)) => namespace == "services",
            ("services", None) => known.is_none_or(|known| exists(known, Some(prefix), Some(name))),
            _ => true,
        });
        if let (Some(prefix), Some(namespace)) = (prefix, &self.namespace)
            && prefix != namespace
        {
            return Err(Failure::usage(format!(
                "the argument names namespace {prefix}, but -n names {namespace}: remove one of them"
            )));
        }
        let namespace = prefix.or(default);
        Ok(namespace.map_or_else(
            || name.to_owned(),
            |namespace| format!("{namespace}/{name}"),
        ))
    }

    /// Fails if a name, or the namespace of `-n`, matches none of the `known` Services (`namespace/name`).
    pub(super) fn check_exist(&self, filter: &Filter, known: &[Arc<str>]) -> Result<(), Failure> {
        let names = filter.names.iter().map(|name| split(name));
        let names = names.map(|(namespace, name)| (namespace, Some(name)));
        let namespace = self.namespace.as_ref().and(filter.namespace.as_deref());
        let mut wanted = names.chain(namespace.map(|namespace| (Some(namespace), None)));
        match wanted.find(|(namespace, name)| !exists(known, *namespace, *name)) {
            None => Ok(()),
            Some((_, Some(name))) if name.contains('.') => Err(Failure::usage(format!(
                "{name} is not a valid Service name; to read a file, put -f before it"
            ))),
            Some((namespace, name)) => {
                Err(Failure::usage(no_match_message(known, namespace, name)))
            }
        }
    }
}

/// Whether an argument can be `NAME` or `NAMESPACE/NAME`.
pub(super) fn is_name(argument: &str) -> bool {
    let (prefix, name) = split(argument);
    prefix.is_none_or(is_label) && is_label(name)
}

fn split(name: &str) -> (Option<&str>, &str) {
    let (prefix, rest) = name.rsplit_once('/').unzip();
    (prefix, rest.unwrap_or(name))
}

fn exists(known: &[Arc<str>], namespace: Option<&str>, name: Option<&str>) -> bool {
    let mut known = known.iter().map(|service| split(service));
    known.any(|other| {
        (namespace.is_none() || namespace == other.0) && name.is_none_or(|name| name == other.1)
    })
}

/// What to say in place of an empty list.
pub(super) fn empty_message(filter: &Filter, known: &[Arc<str>], is_complete: bool) -> String {
    let namespace = filter.namespace.as_deref();
    let message = if !exists(known, namespace, None) {
        &no_match_message(known, namespace, None)
    } else if !is_complete && (filter.problems || filter.gains) {
        "no Service is listed, but the input is incomplete"
    } else if filter.problems {
        "no selected Service has a problem"
    } else if filter.gains {
        "no selected Service would gain from Overlap or from moving pods"
    } else {
        "no Service matches the selector"
    };
    let advice = namespace.map_or("", |_| "; -A shows all namespaces");
    format!("{message}{advice}")
}

/// The message for a filter that matches no Service, with suggestions.
fn no_match_message(known: &[Arc<str>], namespace: Option<&str>, name: Option<&str>) -> String {
    let name_suffix = name.map(|name| format!(" {name}")).unwrap_or_default();
    let scope = namespace.map_or_else(|| "any namespace".to_owned(), |n| format!("namespace {n}"));
    let known: Vec<(&str, &str)> = known.iter().filter_map(|s| s.split_once('/')).collect();
    if known.is_empty() {
        let suffix = if name.is_some() {
            name_suffix
        } else {
            " at all".to_owned()
        };
        return format!("there is no Service{suffix} in the input");
    }
    let found_in = known.iter().filter(|(_, other)| name == Some(other));
    let found_in: Vec<&str> = found_in.map(|(namespace, _)| *namespace).collect();
    let candidates = known
        .iter()
        .filter(|(other, _)| namespace.is_none_or(|n| n == *other));
    let candidates: Vec<&str> = candidates.map(|(_, name)| *name).collect();
    let suggestion = if !found_in.is_empty() {
        format!("it exists in {}", words::short_list(&found_in))
    } else if let Some(similar) =
        name.and_then(|name| words::nearest(name, candidates.iter().copied()))
    {
        format!("did you mean {similar}?")
    } else if let [only] = candidates[..] {
        format!("the only Service is {only}")
    } else if !candidates.is_empty() {
        format!("found {}", words::short_list(&candidates))
    } else {
        let mut namespaces: Vec<&str> = known.iter().map(|(namespace, _)| *namespace).collect();
        namespaces.dedup();
        format!("found Services in {}", words::short_list(&namespaces))
    };
    format!("there is no Service{name_suffix} in {scope}; {suggestion}")
}
