//! Queries, and the label matchers that enter them.

use std::time::Duration;

pub(crate) const MATCHERS: &str = "$matchers";
pub(crate) const WINDOW: &str = "$window";

#[derive(Debug, thiserror::Error)]
pub enum MatchersError {
    #[error(
        "{0:?} is not a label matcher; write it like cluster=\"prod\", with =, !=, =~ or !~, and put commas between several"
    )]
    Invalid(String),
    #[error(
        "--prometheus-match does not reach {flag}; write {MATCHERS} in each of its selectors, as in metric{{{MATCHERS}}}"
    )]
    Unused { flag: &'static str },
}

/// PromQL that is ready to send.
#[derive(Debug, Clone)]
pub struct Query {
    text: String,
    /// The flag that gave the query. `None` for zonewise's own.
    pub(super) flag: Option<&'static str>,
    pub(super) subject: Subject,
    pub(super) has_matchers: bool,
}

/// What one of zonewise's own queries asks for.
#[derive(Debug, Clone, Copy)]
pub(super) enum Subject {
    Bytes,
    Peaks,
    Savings,
}

impl Query {
    /// The operator's query, with [`MATCHERS`] and [`WINDOW`] replaced.
    pub fn custom(
        flag: &'static str,
        template: &str,
        matchers: &Matchers,
        window: Duration,
    ) -> Result<Self, MatchersError> {
        // The query would ignore the matchers without notice, and could read the series of other clusters.
        if !matchers.is_empty() && !template.contains(MATCHERS) {
            return Err(MatchersError::Unused { flag });
        }
        Ok(Self {
            flag: Some(flag),
            ..Self::own(&template.replace(WINDOW, &range(window)), matchers)
        })
    }

    /// Replaces each `$matchers` in the template. The result counts as zonewise's own query in messages.
    pub(super) fn own(template: &str, matchers: &Matchers) -> Self {
        let mut parts = template.split(MATCHERS);
        let mut text = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            text += &matchers.0.join(",");
            // Without matchers, `{$matchers,a="b"}` must lose its comma. PromQL allows the one in `{a="b",}`.
            match part.trim_start().strip_prefix(',') {
                Some(after_comma) if matchers.is_empty() => text += after_comma,
                _ => text += part,
            }
        }
        Self {
            text,
            flag: None,
            subject: Subject::Bytes,
            has_matchers: !matchers.is_empty(),
        }
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }
}

/// A duration in PromQL.
pub(super) fn range(duration: Duration) -> String {
    format!("{}s", duration.as_secs())
}

/// Label matchers, each in PromQL.
#[derive(Debug, Clone, Default)]
pub struct Matchers(Vec<String>);

impl Matchers {
    /// Reads a list such as `cluster="a",env=~"prod.*"`. Quotes are optional, because a shell removes them.
    pub fn parse(text: &str) -> Result<Self, MatchersError> {
        let text = text.trim();
        let in_braces = text
            .strip_prefix('{')
            .and_then(|rest| rest.strip_suffix('}'));
        let mut rest = in_braces.unwrap_or(text).trim();
        let mut matchers = Vec::new();
        while !rest.is_empty() {
            let (matcher, after) =
                first_matcher(rest).ok_or_else(|| MatchersError::Invalid(rest.to_owned()))?;
            matchers.push(matcher);
            rest = after.trim_start();
        }
        Ok(Self(matchers))
    }

    pub fn join(all: &[Self]) -> Self {
        Self(all.iter().flat_map(|matchers| matchers.0.clone()).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// The matcher in PromQL, and the text after its comma.
fn first_matcher(text: &str) -> Option<(String, &str)> {
    let name_length = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_')?;
    let (name, rest) = text.split_at(name_length);
    if name.is_empty() || name.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }

    // `=` comes last, because `=~` starts with it.
    let rest = rest.trim_start();
    let operator = ["=~", "!~", "!=", "="]
        .into_iter()
        .find(|operator| rest.starts_with(operator))?;
    let rest = rest[operator.len()..].trim_start();

    let (value, rest) = if rest.starts_with(['"', '\'']) {
        let (literal, rest) = rest.split_at(literal_length(rest)?);
        (literal.to_owned(), rest.trim_start())
    } else {
        let (value, rest) = rest.split_at(rest.find(',').unwrap_or(rest.len()));
        // In `a=b c=d`, the user forgot a comma. The value is not `b c=d`.
        let is_list = value
            .split_once(char::is_whitespace)
            .is_some_and(|(_, rest)| rest.contains('=') || rest.contains("!~"));
        // A leading `=` comes from `==`, which is no operator of a matcher. A quote inside a value is a mistake too.
        if is_list || value.starts_with('=') || value.contains(['"', '\'']) {
            return None;
        }
        // Each JSON string is a PromQL string.
        (serde_json::to_string(value.trim_end()).ok()?, rest)
    };

    let rest = if rest.is_empty() {
        rest
    } else {
        rest.strip_prefix(',')?
    };
    Some((format!("{name}{operator}{value}"), rest))
}

/// The length of the string literal that starts `text`, with its quotes. `None` if it does not end.
pub(super) fn literal_length(text: &str) -> Option<usize> {
    let mut chars = text.char_indices();
    let (_, quote) = chars.next()?;
    let is_raw = quote == '`';
    loop {
        match chars.next()? {
            (_, '\n') if !is_raw => return None,
            (_, '\\') if !is_raw => {
                // An escaped quote does not end the literal.
                chars.next();
            }
            (at, c) if c == quote => return Some(at + 1),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expand(template: &str, matchers: &str) -> Result<String, MatchersError> {
        let matchers = Matchers::parse(matchers)?;
        Query::custom("--query", template, &matchers, Duration::from_hours(1)).map(|it| it.text)
    }

    #[test]
    fn matchers_stay_inside_their_selector() {
        for (matchers, expected) in [
            (r#"{a="b,c", d !~ 'e\'}',}"#, r#"a="b,c",d!~'e\'}'"#),
            (r"a=b} or c{,d=~e\.f", r#"a="b} or c{",d=~"e\\.f""#),
            ("a=$window", r#"a="$window""#),
        ] {
            assert_eq!(
                expand("m{$matchers}", matchers).unwrap(),
                format!("m{{{expected}}}")
            );
        }
        for invalid in [
            "a",
            "=b",
            "1a=b",
            "a==b",
            "cluster=prod job=kubelet",
            r#"a="b"#,
            r#"a="b"} or c{"#,
            r#"a=b""#,
            "a.b=c",
        ] {
            assert!(Matchers::parse(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn a_query_is_valid_without_matchers_and_can_not_ignore_them() {
        let template = r#"m{$matchers, a="b"}[$window] + n{a="b",$matchers}"#;
        assert_eq!(
            expand(template, "").unwrap(),
            r#"m{ a="b"}[3600s] + n{a="b",}"#
        );
        assert!(expand("m", "a=b").is_err());
    }
}
