//! Names the hints and the spreads that remain after `strip`.

use std::collections::BTreeSet;

use zonewise_hints::cluster::metadata::annotations::SPREAD;
use zonewise_hints::cluster::split;
use zonewise_hints::words;

use super::StripArgs;
use crate::cli::support::warn;
use crate::strip::opt_ins::OptIns;
use crate::strip::selection::{Selection, StripPlan};

/// `slices` have hints that Kubernetes did not ask for. The command ignores the slices of `ignored_managers`.
pub(super) fn report(
    args: &StripArgs,
    scope: &Selection,
    ignored_managers: &[String],
    slices: &[String],
) {
    const MAX_NAMES: usize = 100;
    if slices.is_empty() {
        return;
    }
    let count = words::count(slices.len(), "slice");
    let verb = if args.dry_run {
        "would remain"
    } else {
        "remain"
    };
    anstream::eprintln!("warning: hints that Kubernetes did not ask for {verb} in {count}:");
    let named = &slices[..slices.len().min(MAX_NAMES)];
    for name in named {
        anstream::eprintln!("  {}", words::printable(name));
    }
    if named.len() < slices.len() {
        let more = slices.len() - named.len();
        anstream::eprintln!("  and {more} more; the command below lists all with --dry-run");
    }
    let connection = super::connection_suffix();
    anstream::eprintln!(
        "zonewise may have set them with other settings. Unless another controller needs them, run this{connection}:\n  {}",
        words::printable(&command(scope, ignored_managers))
    );
}

/// A spread from an emergency looks as if it still evened the load, and holds back the gain of a
/// later installation.
pub(super) fn report_spreads(plan: &StripPlan, opt_ins: &OptIns) {
    let mut owners = BTreeSet::new();
    for name in &plan.services {
        if opt_ins
            .listed(name)
            .is_some_and(|it| it.annotations.spread.is_some())
        {
            owners.insert(name.clone());
        }
        let (name, _) = split(name);
        let namespace = opt_ins.cluster.namespace(name);
        if namespace.is_some_and(|it| it.annotations.spread.is_some()) {
            owners.insert(format!("Namespace {name}"));
        }
    }
    if owners.is_empty() {
        return;
    }
    warn(&format!(
        "{SPREAD} stays on {}. Kubernetes ignores it, and zonewise follows it whenever it runs. \
         Remove it unless you want that.",
        words::short_list(&Vec::from_iter(owners))
    ));
}

/// The `zonewise strip --leftovers` command for the same selection.
fn command(scope: &Selection, ignored_managers: &[String]) -> String {
    let managers = ignored_managers.join(",");
    let mut words = vec!["zonewise", "strip", "--leftovers"];
    match &scope.namespace {
        Some(namespace) => words.extend(["-n", namespace]),
        None => words.push("-A"),
    }
    if let Some(selector) = &scope.selector {
        words.extend(["-l", selector]);
    }
    if let Some(selector) = &scope.namespace_selector {
        words.extend(["--namespace-selector", selector]);
    }
    if !managers.is_empty() {
        words.extend(["--ignored-slice-managers", &managers]);
    }
    words.extend(scope.names.iter().map(String::as_str));
    crate::cli::support::shell_line(&words)
}
