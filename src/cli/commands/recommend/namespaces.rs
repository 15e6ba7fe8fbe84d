//! The sentences about Overlap for whole Namespaces.

use std::collections::HashSet;

use zonewise_hints::cluster::metadata::annotations::HEURISTIC;
use zonewise_hints::planner::reason::Skip;
use zonewise_hints::settings::FIELD_MANAGER;
use zonewise_hints::words::{count, dollars, share, short_list};
use zonewise_report::{
    Action, InheritedOverlap, NamespaceOptIn, Recommendation, SkippedService, StepTotals,
};

use crate::cli::flags::repeat::Invocation;
use crate::cli::render;
use crate::cli::support::shell_line;

/// What the annotation would do. It leads to the command.
pub(super) fn proposal(opt_in: &NamespaceOptIn, totals: &StepTotals) -> String {
    let mut gain = format!("up to {} stays in zone", share(Some(opt_in.in_zone)));
    if let (Some(now), Some(then)) = (totals.monthly_cost, opt_in.monthly_cost)
        && then < now.now
        && let Some(saving) = render::amount(Some(now.now - then))
    {
        gain = format!("{gain}, which saves {saving} a month");
    }
    format!(
        "One annotation gives Overlap to {}, and to later ones. Then {gain}:",
        count(opt_in.hinted.len(), "Service"),
    )
}

/// Where the annotation differs from the actions of the single Services. It may be empty.
pub(super) fn differences(opt_in: &NamespaceOptIn, recommendation: &Recommendation) -> String {
    let mut sentences = Vec::new();
    if !opt_in.skipped.is_empty() {
        let skipped = by_reason(&opt_in.skipped);
        sentences.push(format!("The annotation below skips {skipped}."));
    }
    let hinted: HashSet<&str> = opt_in.hinted.iter().map(|it| &**it).collect();
    let mut others = recommendation.names(|it| it.action != Action::Overlap);
    others.retain(|it| hinted.contains(&**it));
    if !others.is_empty() {
        let others = short_list(&others);
        sentences.push(format!(
            "Unlike the advice above, the annotation gives Overlap to {others}."
        ));
    }
    sentences.join(" ")
}

/// The command that annotates the Namespaces, in the cluster that the `invocation` has read.
pub(super) fn command(opt_in: &NamespaceOptIn, invocation: &Invocation) -> String {
    let mut words: Vec<&str> = opt_in.namespaces.iter().map(String::as_str).collect();
    let flags = invocation.kubectl_flags();
    words.extend(flags.iter().map(String::as_str));
    // At each sync, Flux removes the fields that kubectl's own managers hold.
    format!(
        "kubectl annotate --field-manager={FIELD_MANAGER} namespace {} {HEURISTIC}=Overlap",
        shell_line(&words)
    )
}

/// What the Services that inherit Overlap have reached.
pub(super) fn progress(state: &InheritedOverlap) -> String {
    let all = count(state.hinted + state.skipped.len(), "Service");
    let mut text = format!("The inherited Overlap hints {} of {all}", state.hinted);
    if state.starting > 0 {
        text = format!("{text} ({} still starting)", state.starting);
    }
    if !state.skipped.is_empty() {
        text = format!("{text}, and skips {}", by_reason(&state.skipped));
    }
    let saving = match state.monthly_saving {
        Some(saving) => format!("saves {} a month", dollars(saving)),
        None => format!(
            "keeps another {} of the traffic in zone",
            share(Some(state.in_zone_gain))
        ),
    };
    format!("{text}. Against no hints, it now {saving}.")
}

/// The Services in groups, in the order of each group's largest.
fn by_reason(skipped: &[SkippedService]) -> String {
    let mut groups: Vec<(Skip, Vec<&str>)> = Vec::new();
    for SkippedService { service, reason } in skipped {
        match groups.iter_mut().find(|(skip, _)| skip == reason) {
            Some((_, names)) => names.push(service),
            None => groups.push((*reason, vec![service])),
        }
    }
    let parts = groups
        .iter()
        .map(|(skip, names)| format!("{} ({})", short_list(names), skip.brief()));
    parts.collect::<Vec<_>>().join("; ")
}
