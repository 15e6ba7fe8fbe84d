//! The sentences about Overlap for whole Namespaces.

use std::collections::BTreeMap;

use zonewise_hints::cluster::metadata::annotations::HEURISTIC;
use zonewise_hints::settings::FIELD_MANAGER;
use zonewise_hints::words::{count, short_list};
use zonewise_report::{
    InheritedOverlap, NamespaceOptIn, SkippedService, WhyNoAnnotation, WithoutAnnotation,
};

use crate::cli::flags::repeat::Invocation;
use crate::cli::render;
use crate::cli::support::shell_line;

/// A sentence for each reason why Namespaces get no annotation.
pub(super) fn why_not_annotated(all: &[&WithoutAnnotation]) -> String {
    let mut groups: BTreeMap<_, Vec<&WithoutAnnotation>> = BTreeMap::new();
    for &namespace in all {
        let key = (namespace.reason, namespace.service.is_some());
        groups.entry(key).or_default().push(namespace);
    }
    let sentences = groups.into_iter().map(|((reason, _), group)| {
        let namespaces: Vec<&str> = group.iter().map(|it| &*it.namespace).collect();
        let services: Vec<&str> = group
            .iter()
            .filter_map(|it| it.service.as_deref())
            .collect();
        let cause = cause(reason, &short_list(&services));
        format!("No annotation for {}: {cause}.", short_list(&namespaces))
    });
    sentences.collect::<Vec<_>>().join(" ")
}

fn cause(reason: WhyNoAnnotation, services: &str) -> String {
    use WhyNoAnnotation as Why;
    match reason {
        Why::ExcludedService => {
            format!("it would give Overlap to {services}, which zonewise.dev/safety-net excludes")
        }
        Why::UnsuitedService => {
            format!("zonewise would write the hints of {services}, and those don't suit it")
        }
        Why::NoSafeStart => format!("it would give Overlap to {services} without a safe start"),
        Why::LessInZone => format!("{services} would keep less traffic in zone"),
        Why::RewriteLimit => "the limit on rewrites has no room".into(),
        Why::DataPlane => "it does not suit the data plane".into(),
        Why::UnknownProtocol => "no Service that would gain shows HTTP/1.1".into(),
        Why::NoData if !services.is_empty() => {
            format!("it would give Overlap to {services}, whose objects are missing or malformed")
        }
        Why::NoData => "the Services' load or other data is missing".into(),
        Why::NoGain => "no Service would gain from it".into(),
        Why::PartialSelection => "only some Services are selected".into(),
        Why::HasSetting => "a heuristic or a topology-mode is set there already".into(),
        Why::DefaultMode => "the installation's defaultMode applies".into(),
        Why::NotActive => "zonewise.dev/mode is not Active".into(),
    }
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
pub(super) fn progress(state: &InheritedOverlap, in_full: bool) -> String {
    let all = count(state.hinted + state.skipped.len(), "Service");
    let mut text = format!("The inherited Overlap hints {} of {all}", state.hinted);
    if state.starting > 0 {
        text = format!("{text} ({} still starting)", state.starting);
    }
    if in_full && !state.skipped.is_empty() {
        text = format!("{text}, and skips {}", by_reason(&state.skipped));
    }
    format!("{text}.")
}

/// The Services in groups, in the order of each group's largest.
fn by_reason(skipped: &[SkippedService]) -> String {
    let groups = render::groups(skipped.iter().map(|it| (it.reason, &it.service)));
    let parts = groups
        .iter()
        .map(|(skip, names)| format!("{} ({})", short_list(names), skip.brief()));
    parts.collect::<Vec<_>>().join("; ")
}
