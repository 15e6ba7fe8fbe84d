//! The arguments that narrow and order the list of Services.

use std::collections::HashSet;
use std::sync::Arc;

use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use strum::VariantNames as _;
use zonewise_report::{Filter, ServiceRow, Sort};

use crate::cli::flags::selection::{SelectionArgs, exists, no_match_message};
use crate::cli::flags::values;
use crate::cli::reading::view::input::InputReport;
use crate::cli::support::Failure;

#[derive(Debug, clap::Args)]
pub(super) struct ServiceArgs {
    #[command(flatten)]
    pub selection: SelectionArgs,
    /// Show only Services whose verdict is a problem, such as a full pod or missing hints
    #[arg(long)]
    pub problems: bool,
    /// Order of the Services; defaults to problems in tables, and to name otherwise. busiest sorts by the planned load, and
    /// overload by the measured one
    #[arg(long, value_name = "ORDER")]
    #[arg(value_parser = PossibleValuesParser::new(Sort::VARIANTS).try_map(|name| name.parse::<Sort>()))]
    pub sort: Option<Sort>,
    /// Show only this many Services, from the top of the list. Totals and --fail-on still cover all
    #[arg(long, value_name = "COUNT", value_parser = values::up_to::<usize>(1_000_000))]
    pub limit: Option<usize>,
}

impl ServiceArgs {
    /// `known` has the names of all Services, if they are available.
    pub(super) fn filter(
        &self,
        default_namespace: Option<String>,
        known: Option<&[Arc<str>]>,
    ) -> Result<Filter, Failure> {
        Ok(Filter {
            problems: self.problems,
            ..self.selection.filter(default_namespace, known)?
        })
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
    } else if !is_complete && filter.problems {
        "no Service is listed, but the input is incomplete"
    } else if filter.problems {
        "no selected Service has a problem"
    } else {
        "no Service matches the selector"
    };
    let may_read_all = input.is_none_or(|input| input.is_from_files);
    if namespace.is_some() && may_read_all {
        return format!("{message}; -A shows all namespaces");
    }
    message.to_owned()
}
