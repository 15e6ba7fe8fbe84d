//! The arguments that select Services.

use std::path::Path;
use std::sync::Arc;

use clap::builder::BoolishValueParser;
use zonewise_hints::cluster::parse::selector::{Selector, is_label};
use zonewise_hints::words;
use zonewise_report::Filter;

use crate::cli::support::Failure;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct SelectionArgs {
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
}

impl SelectionArgs {
    /// For a command that declares these arguments itself.
    pub(in crate::cli) fn new(
        names: Vec<String>,
        namespace: Option<String>,
        all_namespaces: bool,
    ) -> Self {
        Self {
            names,
            namespace,
            all_namespaces,
            selector: None,
        }
    }

    /// Covers all namespaces, unless `-n` names one.
    pub(in crate::cli) fn default_to_all_namespaces(&mut self) {
        self.all_namespaces |= self.namespace.is_none();
    }

    pub(in crate::cli) fn has_names(&self) -> bool {
        !self.names.is_empty()
    }

    /// Fails if an argument can't be a Service, and is probably a file. No Service has a dot in its name.
    pub(in crate::cli) fn check_no_file(&self) -> Result<(), Failure> {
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
    pub(in crate::cli) fn suggest_file(&self, failure: Failure) -> Failure {
        match self.names.iter().find(|name| Path::new(name).exists()) {
            Some(name) => Failure::usage(format!("{failure}; to read {name}, put -f before it")),
            None => failure,
        }
    }

    pub(in crate::cli) fn add_names(&mut self, names: Vec<String>) {
        self.names.extend(names);
    }

    /// The namespace of `-n`, unless `-A` overrides it.
    pub(in crate::cli) fn namespace(&self) -> Option<&str> {
        if self.all_namespaces {
            return None;
        }
        self.namespace.as_deref()
    }

    /// The namespace that has all selected Services, if there is one.
    pub(in crate::cli) fn only_namespace(&self, default: &str) -> Option<String> {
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
    pub(in crate::cli) fn filter(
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
            selector: self.selector.clone(),
            ..Filter::default()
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
    pub(in crate::cli) fn check_exist(
        &self,
        filter: &Filter,
        known: &[Arc<str>],
    ) -> Result<(), Failure> {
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

/// Whether an argument can be `NAME` or `NAMESPACE/NAME`.
pub(in crate::cli) fn is_name(argument: &str) -> bool {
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
pub(in crate::cli) fn exists(
    known: &[Arc<str>],
    namespace: Option<&str>,
    name: Option<&str>,
) -> bool {
    known.iter().any(|service| {
        let (its_namespace, its_name) = split(service);
        let has_namespace = namespace.is_none() || namespace == its_namespace;
        has_namespace && name.is_none_or(|name| name == its_name)
    })
}

/// The message for a filter that matches no Service, with suggestions.
pub(in crate::cli) fn no_match_message(
    known: &[Arc<str>],
    namespace: Option<&str>,
    name: Option<&str>,
) -> String {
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
    let name_suffix = name.map_or_default(|name| format!(" {name}"));
    let scope = match namespace {
        Some(namespace) => format!("namespace {namespace}"),
        None => "any namespace".to_owned(),
    };
    format!("there is no Service{name_suffix} in {scope}; {suggestion}")
}
