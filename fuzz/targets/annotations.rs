//! Annotations and label selectors: each parser agrees with a second, simpler one.
#![cfg_attr(fuzzing, no_main)]

use std::collections::BTreeMap;

use serde_json::json;
use zonewise_hints::cluster::metadata::annotations::{
    Annotations, CALLERS, MODE, OVERLOAD_THRESHOLD, TOPOLOGY_MODE, ZONE_WEIGHTS,
};
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::parse::selector::{
    HashedLabels, Selector, SelectorError, is_name, parse_key,
};
use zonewise_hints::cluster::parse::wire::Metadata;
use zonewise_hints::planner::zone_weights::ZoneWeights;

const LABELS: [(&str, &str); 4] = [("a", "b"), ("b", ""), ("in", "notin"), ("a.b/c", "1")];

zonewise_fuzz::target!(check);

fn check(data: &[u8]) {
    let text = &*String::from_utf8_lossy(data);
    let annotations = [
        TOPOLOGY_MODE,
        OVERLOAD_THRESHOLD,
        ZONE_WEIGHTS,
        CALLERS,
        MODE,
    ]
    .map(|key| (key, text));
    let metadata = json!({"namespace": "shop", "labels": BTreeMap::from(LABELS), "annotations": BTreeMap::from(annotations)});
    let metadata: Metadata<Box<str>> = serde_json::from_value(metadata).expect("it is an object");
    check_annotations(text, Annotations::read(Some(&metadata)));
    if let Some(stored) = StoredWeights::parse(text) {
        let (time, list) = text.split_once(' ').unwrap_or((text, ""));
        assert!(
            time.len() == 20 && time.ends_with('Z'),
            "{time} does not sort as text"
        );
        let zones = stored.zones().map(|(zone, weight)| (zone.trim(), weight));
        assert_eq!(zones.collect::<Vec<_>>(), weights(list));
    }
    let labels = HashedLabels::read(metadata.labels.get());
    let matches = Selector::parse(text).map(|selector| selector.matches(&labels));
    assert_eq!(matches.ok(), selects(&tokens(text)), "{text:?}");
}

fn check_annotations(text: &str, annotations: Annotations) {
    for invalid in annotations
        .errors()
        .chain(annotations.errors_on_namespace())
    {
        assert!(!invalid.problem.contains(char::is_control), "{invalid:?}");
    }
    if let Ok(threshold) = annotations.threshold.expect("it is set") {
        assert_eq!(u64::from(threshold.millionths()), millionths(text));
        assert!(threshold.millionths() <= 10_000_000);
    }
    if let Ok(zones) = annotations.zone_weights.expect("it is set") {
        let parsed = zones
            .entries()
            .map(|(zone, weight)| (zone.split_whitespace().collect(), weight));
        let parsed: Vec<(String, u64)> = parsed.collect();
        check_entries(text, &parsed);
        assert_eq!(ZoneWeights::parse(&zones.to_string()).as_ref(), Ok(&*zones));
    }
    if let Ok(callers) = annotations.callers.expect("it is set") {
        let parsed: BTreeMap<_, _> = callers.names().zip(callers.factors()).collect();
        assert_eq!(parsed.len(), callers.names().count());
        for name in parsed.keys() {
            let (namespace, name) = name.split_once('/').expect("it has a Namespace");
            let text = text.to_ascii_lowercase();
            assert!(is_name(namespace) && is_name(name));
            assert!(text.contains(name) && (namespace == "shop" || text.contains(namespace)));
        }
        let factors = parsed.values().filter(|factor| **factor != 1_000_000);
        assert!(factors.count() <= text.matches('=').count());
        if text
            .bytes()
            .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'/' | b'=' | b','))
        {
            assert_eq!(parsed.len(), weights(text).len());
            for (name, factor) in weights(text) {
                let own = format!("shop/{name}");
                assert_eq!(parsed.get(name).or(parsed.get(&*own)), Some(&factor));
            }
        }
    }
}

/// Without its separators, `text` is each name, `=` and its weight.
fn check_entries(text: &str, parsed: &[(String, u64)]) {
    let text: String = text
        .split(|c: char| c.is_whitespace() || c == ',' || c == ';')
        .collect();
    let parts: Vec<&str> = text.split('=').collect();
    assert_eq!((parts.len(), parts[0]), (parsed.len() + 1, &*parsed[0].0));
    for (index, (_, weight)) in parsed.iter().enumerate() {
        let next = parsed.get(index + 1).map_or("", |(name, _)| name);
        let number = parts[index + 1].strip_suffix(next);
        assert_eq!(number.map(millionths), Some(*weight));
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "valid numbers have at most 15 digits"
)]
fn millionths(text: &str) -> u64 {
    let text = text.trim();
    let (number, unit) = text
        .strip_suffix('%')
        .map_or((text, 1e6), |number| (number, 1e4));
    let number: f64 = number.trim().parse().expect("only numbers are accepted");
    (number * unit).round() as u64
}

fn weights(list: &str) -> Vec<(&str, u64)> {
    let items = list
        .split(',')
        .filter(|item| !item.is_empty())
        .map(|item| item.split_once('=').unwrap_or((item, "1")));
    items
        .map(|(name, weight)| (name.trim(), millionths(weight)))
        .collect()
}

/// Splits a selector as the lexer of k8s.io/apimachinery/pkg/labels does.
fn tokens(text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    for mut word in text.split_whitespace() {
        while !word.is_empty() {
            let length = match word.find(['!', '=', '(', ')', ',']) {
                Some(0) if word.starts_with("!=") || word.starts_with("==") => 2,
                symbol => symbol.unwrap_or(word.len()).max(1),
            };
            tokens.push(&word[..length]);
            word = &word[length..];
        }
    }
    tokens
}

/// Whether a selector matches [`LABELS`]. `None` if it is invalid.
fn selects(tokens: &[&str]) -> Option<bool> {
    let mut in_set = false;
    let mut requirements = tokens.split(|token| {
        in_set = *token == "(" || (in_set && *token != ")");
        *token == "," && !in_set
    });
    requirements.try_fold(true, |all, requirement| {
        let holds = match requirement {
            [key] => label(key).ok()?.is_some(),
            ["!", key] => label(key).ok()?.is_none(),
            [key, "=" | "==", values @ ..] | [key, "in", "(", values @ .., ")"] => {
                has(key, values)?
            }
            [key, "!=", values @ ..] | [key, "notin", "(", values @ .., ")"] => !has(key, values)?,
            _ => return None,
        };
        Some(all && holds)
    })
}

fn label(key: &str) -> Result<Option<&'static str>, SelectorError> {
    parse_key(key).map(|_| {
        LABELS
            .iter()
            .find(|label| label.0 == key)
            .map(|label| label.1)
    })
}

fn has(key: &str, values: &[&str]) -> Option<bool> {
    let label = label(key).ok()?;
    values
        .split(|token| *token == ",")
        .try_fold(false, |any, value| match value {
            [] => Some(any || label == Some("")),
            [value] if is_name(value) => Some(any || label == Some(value)),
            _ => None,
        })
}
