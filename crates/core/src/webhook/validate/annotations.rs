//! Annotation checks that Services and Namespaces share.

use super::Fault;
use crate::cluster::annotations::{Invalid, MODE, own_keys};
use crate::cluster::wire::Metadata;
use crate::words;

/// How many keys that do not exist are reported: an object may have tens of thousands.
const MOST_REPORTED: usize = 10;

/// Reports invalid values (`errors`) and invalid keys (`misplaced`). A fault is new if the write changes its
/// annotation.
pub(super) fn annotation_faults(
    mistakes: impl Iterator<Item = Invalid>,
    misplaced: fn(&str) -> Option<String>,
    [object, stored]: [Option<&Metadata<Box<str>>>; 2],
) -> Vec<Fault> {
    let is_new = |key: &str| value(object, key) != value(stored, key);
    let mut faults: Vec<Fault> = mistakes
        .map(|invalid| Fault {
            word: "InvalidAnnotation",
            sentence: unusable(invalid.key, &invalid.value, &invalid.problem),
            made_now: is_new(invalid.key),
        })
        .collect();
    let misplaced = own_keys(object).filter_map(|key| Some((key, misplaced(key)?)));
    faults.extend(misplaced.take(MOST_REPORTED).map(|(key, sentence)| Fault {
        word: if key == MODE {
            "MisplacedAnnotation"
        } else {
            "UnknownAnnotation"
        },
        sentence,
        made_now: is_new(key),
    }));
    faults
}

pub(super) fn value<'a>(metadata: Option<&'a Metadata<Box<str>>>, key: &str) -> Option<&'a str> {
    metadata?.annotation(key)
}

/// The message for an invalid value. It omits the key's prefix, so that more of `problem` fits in a warning.
pub(super) fn unusable(key: &str, value: &str, problem: &str) -> String {
    const SHOWN: usize = 40;
    let key = key.rsplit('/').next().unwrap_or(key);
    format!("{key} {:?}: {problem}", words::at_most(value, SHOWN))
}
