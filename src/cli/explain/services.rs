//! The arguments that select and order Services.

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use clap::builder::{BoolishValueParser, PossibleValuesParser, TypedValueParser as _};
use strum::VariantNames as _;

use super::input::InputReport;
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
    /// Show only Services that would gain from Overlap or from moving pods, best first, each with its advice
    #[arg(long, conflicts_with = "problems")]
    gains: bool,
    /// Order of the Services; defaults to problems in tables, and to name otherwise. busiest sorts by the planned load, and
    /// overload by the measured one
    #[arg(long, value_name = "ORDER")]
    #[arg(value_parser = PossibleValuesParser::new(Sort::VARIANTS).try_map(|name| name.parse::<Sort>()))]
    sort: Option<Sort>,
    /// Show only this many Services, from the top of the list. Totals and --fail-on still cover all. On a terminal,
    /// --gains defaults to 20
    #[arg(long, value_name = "COUNT", value_parser = values::up_to::<usize>(1_000_000))]
    limit: Option<usize>,
}

impl ServiceArgs {
    /// Whether the user has asked for gains or named Services. Only then does a patch hold what they expect.
    pub(super) fn selects_patches(&self) -> bool {
        self.gains || self.has_names()
    }

    /// Whether the output prices steps against the limit on rewrites, and the `filter` hides Services that count too.
    pub(super) fn hides_rewrites(&self, filter: &Filter) -> bool {
        let is_narrow = filter.namespace.is_some() || filter.selector.is_some();
        self.gains && (is_narrow || self.has_names())
    }

    pub(super) fn has_problems(&self) -> bool {
        self.problems
    }

    pub(super) fn has_gains(&self) -> bool {
        self.gains
    }

    /// As the user has typed them.
    pub(super) fn names(&self) -> &[String] {
        &self.names
    }

    pub(super) fn has_names(&self) -> bool {
        !self.names.is_empty()
    }

    /// Fails if an argument can't be a Service, and is probably a file. No Service has a dot in its name.
    pub(super) fn check_no_file(&self) -> Result<(), Failure> {
        for name in &self.names {
            if !is_name(name) && (split(name).1.contains('.') || Path::new(name).exists()) {
                return Err(Failure::usage(format!(
                    "{name} is not a valid Service name; to read a file, put -f before it"
                )));
            }
        }
        Ok(())
    }

    /// Adds advice to a `failure` to connect, if a name is also that of a file or folder.
    pub(super) fn suggest_file(&self, failure: Failure) -> Failure {
        match self.names.iter().find(|name| Path::new(name).exists()) {
            Some(name) => Failure::usage(format!("{failure}; to read {name}, put -f before it")),
            None => failure,
        }
    }

    pub(super) fn limit(&self) -> Option<usize> {
        self.limit
    }

    pub(super) fn sort(&self) -> Option<Sort> {
        if self.sort.is_none() && self.gains {
            return Some(Sort::Gain);
        }
        self.sort
    }

    /// Removes and returns the entries past `--limit`.
    pub(super) fn cut<S>(&self, entries: &mut Vec<S>, row: fn(&S) -> &ServiceRow) -> Vec<S> {
        cut(entries, self.limit, row)
    }

    pub(super) fn add_names(&mut self, names: Vec<String>) {
        self.names.extend(names);
    }

    /// The namespace of `-n`, unless `-A` overrides it.
    pub(super) fn namespace(&self) -> Option<&str> {
        if self.all_namespaces {
            return None;
        }
        self.namespace.as_deref()
    }

    /// The namespace that has all selected Services, if there is one.
    pub(super) fn only_namespace(&self, default: &str) -> Option<String> {
        let filter = self.filter(Some(default.to_owned()), None).ok()?;
        let Some((first, others)) = filter.names.split_first() else {
            return filter.namespace;
        };
        let namespace = split(first).0?;
        if others.iter().any(|name| split(name).0 != Some(namespace)) {
            return None;
        }
        Some(namespace.to_owned())
    }

    /// `known` has the names of all Services, if they are available.
    pub(super) fn filter(
        &self,
        default_namespace: Option<String>,
        known: Option<&[Arc<str>]>,
    ) -> Result<Filter, Failure> {
        let namespace = if self.all_namespaces {
            None
        } else {
            self.namespace.clone().or(default_namespace)
        };
        let mut names = Vec::new();
        for name in &self.names {
            names.push(self.qualify(name, namespace.as_deref(), known)?);
        }
        Ok(Filter {
            // Qualified names have their own namespaces, which may differ from the default.
            namespace: if names.is_empty() { namespace } else { None },
            names,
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
        let prefix = prefix.filter(|prefix| self.is_namespace(prefix, name, known));
        if let Some(prefix) = prefix
            && let Some(namespace) = &self.namespace
            && prefix != namespace
        {
            return Err(Failure::usage(format!(
                "the argument names namespace {prefix}, but -n names {namespace}: remove one of them"
            )));
        }
        Ok(match prefix.or(default) {
            Some(namespace) => format!("{namespace}/{name}"),
            None => name.to_owned(),
        })
    }

    /// Whether the `prefix` of `prefix/name` is a namespace, and not kubectl's name for the resource.
    fn is_namespace(&self, prefix: &str, name: &str, known: Option<&[Arc<str>]>) -> bool {
        match (prefix, &self.namespace) {
            ("svc" | "service", _) => false,
            // `services` is also a common name for a namespace. So -n decides, or else whether that Service exists.
            ("services", Some(namespace)) => namespace == "services",
            ("services", None) => known.is_none_or(|known| exists(known, Some(prefix), Some(name))),
            _ => true,
        }
    }

    /// Fails if a name, or the namespace of `-n`, matches none of the `known` Services (`namespace/name`).
    pub(super) fn check_exist(&self, filter: &Filter, known: &[Arc<str>]) -> Result<(), Failure> {
        for full_name in &filter.names {
            let (namespace, name) = split(full_name);
            if exists(known, namespace, Some(name)) {
                continue;
            }
            return Err(Failure::usage(no_match_message(
                known,
                namespace,
                Some(name),
            )));
        }

        // The context's namespace may have no Service. Only a namespace that the user has named must have one.
        let namespace = filter.namespace.as_deref();
        if self.namespace.is_some() && namespace.is_some() && !exists(known, namespace, None) {
            return Err(Failure::usage(no_match_message(known, namespace, None)));
        }
        Ok(())
    }
}

/// Removes and returns the entries past `limit`. A dual-stack Service counts once, and keeps both entries.
pub(super) fn cut<S>(
    entries: &mut Vec<S>,
    limit: Option<usize>,
    row: fn(&S) -> &ServiceRow,
) -> Vec<S> {
    let Some(limit) = limit else {
        return Vec::new();
    };
    let mut shown = HashSet::new();
    let mut rest = Vec::new();
    for entry in std::mem::take(entries) {
        let key = row(&entry).key();
        if shown.len() < limit || shown.contains(&key) {
            shown.insert(key);
            entries.push(entry);
        } else {
            rest.push(entry);
        }
    }
    rest
}

/// Whether an argument can be `NAME` or `NAMESPACE/NAME`.
pub(super) fn is_name(argument: &str) -> bool {
    let (prefix, name) = split(argument);
    prefix.is_none_or(is_label) && is_label(name)
}

fn split(name: &str) -> (Option<&str>, &str) {
    match name.rsplit_once('/') {
        Some((prefix, rest)) => (Some(prefix), rest),
        None => (None, name),
    }
}

/// Whether a known Service has this namespace and this name. `None` matches any.
fn exists(known: &[Arc<str>], namespace: Option<&str>, name: Option<&str>) -> bool {
    known.iter().any(|service| {
        let (its_namespace, its_name) = split(service);
        let has_namespace = namespace.is_none() || namespace == its_namespace;
        has_namespace && name.is_none_or(|name| name == its_name)
    })
}

/// What to say in place of an empty list.
pub(super) fn empty_message(
    filter: &Filter,
    known: &[Arc<str>],
    input: Option<&InputReport>,
) -> String {
    let is_complete = input.is_none_or(|input| input.complete);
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
    let may_read_all = input.is_none_or(|input| input.is_from_files);
    if namespace.is_some() && may_read_all {
        return format!("{message}; -A shows all namespaces");
    }
    message.to_owned()
}

/// The message for a filter that matches no Service, with suggestions.
fn no_match_message(known: &[Arc<str>], namespace: Option<&str>, name: Option<&str>) -> String {
    let known: Vec<(&str, &str)> = known
        .iter()
        .filter_map(|service| service.split_once('/'))
        .collect();
    if known.is_empty() {
        let name = name.unwrap_or("at all");
        return format!("there is no Service {name} in the input");
    }

    // The namespaces that have a Service of this name, and the Services in this namespace.
    let mut found_in = Vec::new();
    let mut candidates = Vec::new();
    for &(its_namespace, its_name) in &known {
        if name == Some(its_name) {
            found_in.push(its_namespace);
        }
        if namespace.is_none_or(|namespace| namespace == its_namespace) {
            candidates.push(its_name);
        }
    }
    let suggestion = if !found_in.is_empty() {
        format!("it exists in {}", words::short_list(&found_in))
    } else if let Some(name) = name
        && let Some(similar) = words::nearest(name, candidates.iter().copied())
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
    let name_suffix = name.map(|name| format!(" {name}")).unwrap_or_default();
    let scope = match namespace {
        Some(namespace) => format!("namespace {namespace}"),
        None => "any namespace".to_owned(),
    };
    format!("there is no Service{name_suffix} in {scope}; {suggestion}")
}
