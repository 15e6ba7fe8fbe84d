//! Annotation checks that Services and Namespaces share.

use super::Fault;
use crate::cluster::metadata::annotations::{
    Annotations, CALLERS, CPU_CAPACITY, ISOLATE, InvalidValue, OWN_PREFIX, TopologyMode, own_keys,
};
use crate::cluster::metadata::near_keys::{labels_in_vain, misspelt};
use crate::cluster::parse::loose::Pairs;
use crate::cluster::parse::wire::Metadata;
use crate::cluster::usage::threads::is_only_warned;
use crate::planner::reason::ReasonName;
use crate::words;

/// The maximum number of invalid keys to report. An object may have tens of thousands.
const MAX_REPORTED: usize = 10;

/// Reports invalid values (`errors`) and invalid keys (`misplaced`). A fault is new if the write changes its
/// annotation.
pub(super) fn annotation_faults(
    errors: impl Iterator<Item = InvalidValue>,
    misplaced: fn(&str) -> Option<String>,
    [object, stored]: [Option<&Metadata<Box<str>>>; 2],
) -> Vec<Fault> {
    let is_new = |key: &str| value(object, key) != value(stored, key);
    let mut faults: Vec<Fault> = errors
        .map(|invalid| Fault {
            reason: ReasonName::InvalidAnnotation.as_str(),
            sentence: unusable(invalid.key, &invalid.value, &invalid.problem),
            is_new: is_new(invalid.key) && !is_only_warned(&invalid),
        })
        .collect();
    let misplaced = own_keys(object).filter_map(|key| Some((key, misplaced(key)?)));
    faults.extend(misplaced.take(MAX_REPORTED).map(|(key, sentence)| Fault {
        // Only these keys are valid on some objects and not on others.
        reason: if [CALLERS, CPU_CAPACITY, ISOLATE].contains(&key) {
            "MisplacedAnnotation"
        } else {
            "UnknownAnnotation"
        },
        sentence,
        is_new: is_new(key),
    }));
    faults.extend(object.into_iter().flat_map(unread_keys));
    faults
}

/// Warns about labels and other prefixes. It never denies a write, because those keys may be
/// another program's.
fn unread_keys(metadata: &Metadata<Box<str>>) -> impl Iterator<Item = Fault> {
    let annotations = metadata.annotations.get().into_iter();
    let keys = annotations.flat_map(Pairs::iter).map(|(key, _)| key);
    // The search for a near key is slow, so it gets only those for which the chart sends a review.
    let keys = keys.filter(|key| key.contains("zonewise") && !key.starts_with(OWN_PREFIX));
    let sentences = keys.take(MAX_REPORTED).filter_map(misspelt);
    sentences
        .chain(labels_in_vain(metadata))
        .map(|sentence| Fault::warning("UnknownAnnotation", sentence))
}

/// Warns about a topology mode such as `"Auto "`. It never denies a write, because the annotation is Kubernetes' own.
pub(super) fn padded_mode(annotations: &Annotations) -> Option<Fault> {
    let (key, mode) = annotations.topology_mode.as_ref()?;
    let problem = "Kubernetes reads this value literally; remove the white space";
    let sentence = unusable(key.key(), mode.padded()?, problem);
    Some(Fault::warning(
        ReasonName::OtherHeuristic.as_str(),
        sentence,
    ))
}

/// Warns about a heuristic that an opt-out on the same object overrides. It never denies a write, because that is one way
/// to opt out.
pub(super) fn overridden_heuristic(annotations: &Annotations) -> Option<Fault> {
    let Some((key, TopologyMode::Disabled)) = &annotations.topology_mode else {
        return None;
    };
    annotations.heuristic.as_ref()?;
    let key = short(key.key());
    let sentence =
        format!("heuristic has no effect beside {key}: Disabled; to opt in, remove {key}");
    Some(Fault::warning(ReasonName::OptedOut.as_str(), sentence))
}

/// A key without its prefix, so that more of a message fits in a warning.
pub(super) fn short(key: &str) -> &str {
    key.rsplit('/').next().unwrap_or(key)
}

pub(super) fn value<'a>(metadata: Option<&'a Metadata<Box<str>>>, key: &str) -> Option<&'a str> {
    metadata?.annotation(key)
}

/// The message for an invalid value.
pub(super) fn unusable(key: &str, value: &str, problem: &str) -> String {
    const MAX_CHARS: usize = 40;
    let key = short(key);
    format!("{key} {:?}: {problem}", words::truncate(value, MAX_CHARS))
}
