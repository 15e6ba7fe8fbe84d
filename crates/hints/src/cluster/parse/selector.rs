//! Label selectors in kubectl syntax: `pool=web,tier in (a,b),!spot`.

use super::loose::{Pairs, WireText};
use super::name_hash::NameHash;

/// The labels of an object, as hashes of keys and values. 32 bits are enough, because a selector compares each hash with
/// only a few others.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HashedLabels(Box<[(u32, u32)]>);

fn short_hash(text: &str) -> u32 {
    (NameHash::of(text).number() >> 32) as u32
}

impl HashedLabels {
    /// A null value is an empty string, as in the API server.
    pub fn read<T: WireText>(labels: Option<&Pairs<T>>) -> Self {
        let labels = labels.into_iter().flat_map(Pairs::iter);
        let hashes =
            labels.map(|(key, value)| (short_hash(key), short_hash(value.unwrap_or_default())));
        Self(hashes.collect())
    }

    /// Whether the label `key` exists. If `values` is given, the label must have one of them.
    pub fn has(&self, key: &str, values: Option<&[String]>) -> bool {
        let key = short_hash(key);
        let Some((_, value)) = self.0.iter().find(|(known, _)| *known == key) else {
            return false;
        };
        match values {
            Some(values) => values.iter().any(|wanted| short_hash(wanted) == *value),
            None => true,
        }
    }
}

/// A label selector for Nodes or Services. All requirements must match.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Selector {
    text: Box<str>,
    requirements: Vec<Requirement>,
}

/// Requires the label `key`. If `values` is set, the label must have one of them.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Requirement {
    key: String,
    values: Option<Vec<String>>,
    /// Inverts the requirement, so a missing label matches.
    is_negated: bool,
}

/// Why a selector is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SelectorError {
    /// Parentheses do not match.
    #[error("{0:?} has unbalanced parentheses")]
    Parenthesis(String),
    /// The operator before a parenthesis is not `in` or `notin`.
    #[error("{0:?} is neither KEY in (…) nor KEY notin (…)")]
    Operator(String),
    /// An invalid label key.
    #[error("{0:?} is not a valid label key")]
    Key(String),
    /// An invalid label value.
    #[error("{0:?} is not a valid label value")]
    Value(String),
}

impl Selector {
    /// Parses comma-separated requirements as `kubectl get -l` does: `key`, `!key`, `key=value`, `key!=value`, `key in
    /// (a,b)` and `key notin (a,b)`. `key>1` and `key<1` are not supported.
    ///
    /// # Errors
    /// [`SelectorError`].
    pub fn parse(text: &str) -> Result<Self, SelectorError> {
        let parts = parts(text).ok_or_else(|| SelectorError::Parenthesis(text.to_owned()))?;
        let requirements = parts.into_iter().map(requirement);
        Ok(Self {
            text: text.into(),
            requirements: requirements.collect::<Result<_, _>>()?,
        })
    }

    /// The text that was parsed.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Whether `labels` meet every requirement.
    pub fn matches(&self, labels: &HashedLabels) -> bool {
        self.requirements.iter().all(|requirement| {
            labels.has(&requirement.key, requirement.values.as_deref()) != requirement.is_negated
        })
    }
}

/// Splits at commas outside parentheses. `None` if parentheses are unbalanced or nested.
fn parts(text: &str) -> Option<Vec<&str>> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut in_parens = false;
    for (index, character) in text.char_indices() {
        match character {
            '(' if !in_parens => in_parens = true,
            ')' if in_parens => in_parens = false,
            '(' | ')' => return None,
            ',' if !in_parens => {
                parts.push(&text[start..index]);
                start = index + 1;
            }
            _ => {}
        }
    }
    if in_parens {
        return None;
    }
    parts.push(&text[start..]);
    Some(parts)
}

fn requirement(part: &str) -> Result<Requirement, SelectorError> {
    let part = part.trim();
    if let Some((before, list)) = part.split_once('(') {
        let (key, is_negated) = match before.trim().rsplit_once(char::is_whitespace) {
            Some((key, "in")) => (key, false),
            Some((key, "notin")) => (key, true),
            _ => return Err(SelectorError::Operator(part.to_owned())),
        };
        let values: Vec<&str> = list.trim_end_matches(')').split(',').collect();
        Requirement::new(key, Some(&values), is_negated)
    } else if let Some((key, value)) = part.split_once("!=") {
        Requirement::new(key, Some(&[value]), true)
    } else if let Some((key, value)) = part.split_once('=') {
        // `==` means the same as `=`.
        let value = value.strip_prefix('=').unwrap_or(value);
        Requirement::new(key, Some(&[value]), false)
    } else if let Some(key) = part.strip_prefix('!') {
        Requirement::new(key, None, true)
    } else {
        Requirement::new(part, None, false)
    }
}

impl Requirement {
    fn new(key: &str, values: Option<&[&str]>, is_negated: bool) -> Result<Self, SelectorError> {
        let key = parse_key(key.trim())?;
        let values = match values {
            Some(values) => Some(
                values
                    .iter()
                    .copied()
                    .map(parse_value)
                    .collect::<Result<_, _>>()?,
            ),
            None => None,
        };
        Ok(Self {
            key,
            values,
            is_negated,
        })
    }
}

/// Validates a label key, such as `example.com/pool`.
///
/// # Errors
/// [`SelectorError::Key`].
pub fn parse_key(key: &str) -> Result<String, SelectorError> {
    let is_valid = match key.split_once('/') {
        Some((prefix, name)) => is_subdomain(prefix) && is_name(name),
        None => is_name(key),
    };
    if is_valid {
        Ok(key.to_owned())
    } else {
        Err(SelectorError::Key(key.to_owned()))
    }
}

fn parse_value(value: &str) -> Result<String, SelectorError> {
    let value = value.trim().to_owned();
    if value.is_empty() || is_name(&value) {
        Ok(value)
    } else {
        Err(SelectorError::Value(value))
    }
}

/// Whether `text` is an RFC 1123 subdomain.
pub fn is_subdomain(text: &str) -> bool {
    text.len() <= 253 && text.split('.').all(is_dns_label)
}

/// Whether `text` is an RFC 1123 label, without checking the maximum length.
pub(in crate::cluster) fn is_dns_label(text: &str) -> bool {
    let is_inner = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    !text.is_empty() && text.bytes().all(is_inner) && !text.starts_with('-') && !text.ends_with('-')
}

/// Whether `text` can be the name of a Service or a Namespace.
pub fn is_label(text: &str) -> bool {
    text.len() <= 63 && is_dns_label(text)
}

/// Whether `text` is a non-empty label value: at most 63 letters, digits, hyphens, dots and underscores, starting and
/// ending with a letter or digit.
pub fn is_name(text: &str) -> bool {
    let is_inner = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    let is_end = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    let bytes = text.as_bytes();
    bytes.len() <= 63
        && bytes.iter().all(|&byte| is_inner(byte))
        && is_end(bytes.first())
        && is_end(bytes.last())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(selector: &str, labels: &str) -> bool {
        let labels: Pairs<Box<str>> = serde_json::from_str(labels).unwrap();
        Selector::parse(selector)
            .unwrap()
            .matches(&HashedLabels::read(Some(&labels)))
    }

    #[test]
    fn kubectl_selector_syntax_is_accepted() {
        let web = r#"{"pool":"web","example.com/tier":"b"}"#;
        for selector in [
            "pool",
            "!spot",
            "pool=web",
            "pool==web",
            "pool = web",
            "pool!=batch",
            "pool in (web, api)",
            "pool\tin (web)",
            "pool notin (batch)",
            "pool notin ()",
            "pool=web,example.com/tier in (a,b),!spot",
        ] {
            assert!(matches(selector, web), "{selector}");
        }
        for selector in [
            "spot",
            "!pool",
            "pool=batch",
            "pool!=web",
            "pool in (api)",
            "pool=web,spot",
        ] {
            assert!(!matches(selector, web), "{selector}");
        }
        assert!(
            !Selector::parse("pool")
                .unwrap()
                .matches(&HashedLabels::default())
        );
    }

    #[test]
    fn an_error_quotes_the_invalid_part_of_the_selector() {
        for bad in [
            "", "a,", "a=b c", "a in b", "a in (b", "a=(b)", "a b", "-a", "a=-b", "a>1", "/a",
            "a/", "a..b/c", "A.b/c", "a_b/c", "a/b/c",
        ] {
            assert!(Selector::parse(bad).is_err(), "{bad}");
        }
        assert_eq!(
            Selector::parse("a=b c").unwrap_err().to_string(),
            "\"b c\" is not a valid label value"
        );
    }
}
