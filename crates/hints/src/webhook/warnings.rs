//! Admission warnings, which the API server forwards to the client.

use crate::words;

/// The length limit that Kubernetes recommends. If the warnings of a response exceed 4,096 characters in total, the API
/// server truncates each to 256 (`truncateItemRunes` in k8s.io/apiserver/pkg/endpoints/filters).
pub const MAX_CHARS: usize = 120;

/// Needed because the API server does not show which webhook sent a warning.
const PREFIX: &str = "zonewise: ";

/// Adds the prefix, truncates, and escapes control characters. The API server drops a warning that contains a control
/// character (`NewWarningHeader` in k8s.io/apimachinery/pkg/util/net).
pub fn warning(sentence: &str) -> String {
    PREFIX.to_owned() + &words::truncate(&words::printable(sentence), MAX_CHARS - PREFIX.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_is_truncated_and_prefixed() {
        let long = warning(&"zone-a has not enough endpoints, ".repeat(20));
        let length = long.chars().count();
        assert!(length > 100 && length <= MAX_CHARS, "{long}");
        assert!(
            long.starts_with("zonewise: zone-a") && long.ends_with("..."),
            "{long}"
        );
        assert_eq!(warning("as it is"), "zonewise: as it is");
    }

    #[test]
    fn control_characters_are_escaped() {
        let escaped = warning("a\nb\t\u{1b}[31m\u{85}");
        assert!(!escaped.contains(char::is_control), "{escaped:?}");
    }
}
