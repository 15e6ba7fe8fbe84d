//! Keys that are meant for zonewise, but that it never reads: those with another prefix, and labels.

use super::annotations::{
    FOLLOWS_HINTS, ON_NAMESPACES, ON_SERVICES, THREADS, TOPOLOGY_AWARE_HINTS, TOPOLOGY_MODE,
};
use crate::cluster::parse::wire::Metadata;

fn known_keys() -> impl Iterator<Item = &'static str> {
    let others = [TOPOLOGY_MODE, TOPOLOGY_AWARE_HINTS, THREADS, FOLLOWS_HINTS].into_iter();
    others.chain(ON_SERVICES).chain(ON_NAMESPACES)
}

/// The known key that differs from `key` in a few letters at most, or only in the end of its
/// domain, as `zonewise/heuristic` does.
pub fn meant_key(key: &str) -> Option<&'static str> {
    let has_same_name = |known: &str| {
        let name = known.rsplit('/').next();
        key.starts_with("zonewise") && key.rsplit('/').next() == name
    };
    known_keys().find(|known| is_close(known, key) || has_same_name(known))
}

pub fn is_close(known: &str, written: &str) -> bool {
    const MAX_EDITS: usize = 3;
    // The distance is at least the difference in length, which is cheaper to compute.
    known.len().abs_diff(written.len()) <= MAX_EDITS
        && strsim::osa_distance(known, written) <= MAX_EDITS
}

/// Describes an annotation's `key` that is near a known one.
pub fn misspelt(key: &str) -> Option<String> {
    let meant = meant_key(key).filter(|it| *it != key)?;
    Some(format!("unknown annotation {key}; the closest is {meant}"))
}

/// Describes each label that has the key of an annotation, unless that annotation is set too.
pub fn labels_in_vain(metadata: &Metadata<Box<str>>) -> impl Iterator<Item = String> {
    let mut keys: Vec<&str> = known_keys().collect();
    keys.retain(|key| metadata.label(key).is_some() && metadata.annotation(key).is_none());
    keys.sort_unstable();
    keys.dedup();
    let describe = |key| format!("the label {key} has no effect; set it as an annotation");
    keys.into_iter().map(describe)
}
