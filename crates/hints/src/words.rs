//! Text helpers for messages: plurals, truncation and error chains.

use std::error::Error;

/// A name such as `NotOptedIn`. It is a string, so that an old client can read names that a newer server adds.
pub type Keyword = std::borrow::Cow<'static, str>;

/// How many nodes, endpoints or namespaces a message lists.
pub const MAX_LISTED: usize = 3;

/// A number with its noun: `1 node`, `2 nodes`.
pub fn count(number: usize, noun: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {noun}{plural}")
}

/// Converts a fraction to percent. Rounds off tiny errors from JSON parsing, so that 0.625 always prints the same.
pub fn in_percent(fraction: f64) -> f64 {
    (fraction * 1e9).round() / 1e7
}

/// Formats a fraction as in `35%`, or `-` if it is unknown.
pub fn share(fraction: Option<f64>) -> String {
    match fraction {
        Some(known) => format!("{:.0}%", in_percent(known).abs()),
        None => "-".into(),
    }
}

/// Whether a load above the average is so small that it prints as even.
pub fn looks_even(overload: f64) -> bool {
    in_percent(overload) <= 0.5
}

/// Whether a share is so large that it prints as 100%.
pub fn looks_complete(share: f64) -> bool {
    in_percent(share) >= 99.5
}

/// Formats a load above the average as in `+8%` or `even`, or `-` if it is unknown.
pub fn busiest(overload: Option<f64>) -> String {
    match overload {
        None => "-".into(),
        Some(overload) if looks_even(overload) => "even".into(),
        Some(overload) => format!("+{:.0}%", in_percent(overload)),
    }
}

/// Formats an amount as in `$1,234`, or with cents if it is under $10: `$0.42`.
pub fn dollars(amount: f64) -> String {
    // From 9.995 on, the cents would round to `10.00`.
    let decimals = if amount.abs() < 9.995 { 2 } else { 0 };
    let mut text = format!("{:.decimals$}", amount.abs());
    if decimals == 0 {
        // Going from the right keeps the earlier positions valid.
        for end in (1..text.len()).rev().skip(2).step_by(3) {
            text.insert(end, ',');
        }
    }
    // An amount that rounds to zero gets no sign.
    let sign = if amount <= -0.005 { "-" } else { "" };
    format!("{sign}${text}")
}

/// Turns a lowercase clause into a sentence.
pub fn sentence(clause: &str) -> String {
    let mut letters = clause.chars();
    let first = letters.next().map(|it| it.to_ascii_uppercase());
    format!("{}{}.", String::from_iter(first), letters.as_str())
}

/// Formats bytes a second with up to three digits, as in `12.3 MB/s`. A kB has 1,000 bytes.
pub fn byte_rate(bytes_per_second: f64) -> String {
    let mut number = bytes_per_second.abs();
    let mut unit = "B";
    for larger in ["kB", "MB", "GB", "TB", "PB"] {
        // From 999.5 on, the number would round to four digits.
        if number >= 999.5 {
            number /= 1000.0;
            unit = larger;
        }
    }
    let decimals = usize::from(number < 99.95 && unit != "B");
    format!("{number:.decimals$} {unit}/s")
}

/// Lists the first [`MAX_LISTED`] items and counts the rest: `a, b, c, +2 more`.
pub fn short_list<S: AsRef<str>>(all: &[S]) -> String {
    let named: Vec<&str> = all.iter().take(MAX_LISTED).map(AsRef::as_ref).collect();
    named.join(", ") + &and_more(all.len() - named.len())
}

/// The item closest to `text`, if `text` is plausibly a typo of it.
pub fn nearest<'a>(text: &str, all: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    const MIN_SIMILARITY: f64 = 0.8;
    let text = text.trim().to_lowercase();
    let distance = |other: &str| strsim::damerau_levenshtein(&text, &other.to_lowercase());
    let nearest = all.into_iter().min_by_key(|other| distance(other))?;
    let similarity = strsim::normalized_damerau_levenshtein(&text, &nearest.to_lowercase());
    // One typo in a short word costs much similarity, so one edit for every three bytes is accepted too.
    let is_typo = similarity >= MIN_SIMILARITY || distance(nearest) <= text.len() / 3;
    if is_typo { Some(nearest) } else { None }
}

/// The suffix of a truncated list: `, +2 more`.
pub fn and_more(more: usize) -> String {
    if more == 0 {
        String::new()
    } else {
        format!(", +{more} more")
    }
}

/// Escapes the characters with which untrusted text could move a terminal's cursor, change its
/// colours, or reorder what it shows.
pub fn printable(text: &str) -> String {
    let mut printable = String::with_capacity(text.len());
    for c in text.chars() {
        if steers_terminal(c) {
            printable.extend(c.escape_default());
        } else {
            printable.push(c);
        }
    }
    printable
}

/// Control characters, Unicode's line and paragraph separators, and its property `Bidi_Control`.
pub fn steers_terminal(c: char) -> bool {
    c.is_control()
        || matches!(
            c,
            '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}'
        )
}

/// Truncates untrusted text to fit a log line. Some proxies respond with entire pages.
pub fn for_log(text: &str) -> String {
    const MAX_CHARS: usize = 300;
    let mut cut: String = text.chars().take(MAX_CHARS).collect();
    if cut.len() < text.len() {
        cut.push('…');
    }
    cut
}

/// Truncates `text` to `max` characters, including a final `...`. Cuts at a word boundary if one is near.
pub fn truncate(text: &str, max: usize) -> String {
    const DOTS: &str = "...";
    if text.chars().count() <= max {
        return text.to_owned();
    }
    let limit = max.saturating_sub(DOTS.len());
    let mut kept = match text.char_indices().nth(limit) {
        Some((end, _)) => &text[..end],
        None => text,
    };
    if let Some(space) = kept.rfind(' ')
        && kept.len() - space <= max / 8
    {
        kept = &kept[..space];
    }
    kept.trim_end_matches([' ', ',', ';', ':']).to_owned() + DOTS
}

/// Formats an error with its chain of causes. Skips a cause that the text already includes.
pub fn with_causes(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        let message = cause.to_string();
        if !has_cause(&text, &message) {
            text = text + ": " + &message;
        }
        source = cause.source();
    }
    text
}

/// Whether `text` contains `cause` as a complete, colon-separated segment.
fn has_cause(text: &str, cause: &str) -> bool {
    let mut found = text.match_indices(cause);
    found.any(|(start, _)| {
        let before = &text[..start];
        let after = &text[start + cause.len()..];
        (before.is_empty() || before.ends_with(": "))
            && (after.is_empty() || after.starts_with(": "))
    })
}

/// ` behind port "http"`, or an empty string without a port.
pub(crate) fn behind_port(port: Option<&str>) -> String {
    match port {
        Some(port) => format!(" behind port {port:?}"),
        None => String::new(),
    }
}

/// A problem and what to do about it. Neither part has a final period.
pub(crate) struct Explanation {
    pub cause: String,
    pub remedy: Option<String>,
    separator: &'static str,
}

impl Explanation {
    pub fn new(cause: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            remedy: Some(remedy.into()),
            ..Self::without_remedy(cause)
        }
    }

    pub fn without_remedy(cause: impl Into<String>) -> Self {
        Self {
            cause: cause.into(),
            remedy: None,
            separator: "; ",
        }
    }

    /// Sets the text between the parts. The default is a semicolon.
    pub fn joined_by(self, separator: &'static str) -> Self {
        Self { separator, ..self }
    }

    /// Starts the cause with `context`.
    pub fn after(mut self, context: &str) -> Self {
        self.cause.insert_str(0, context);
        self
    }

    pub fn message(&self) -> String {
        match &self.remedy {
            Some(remedy) => format!("{}{}{remedy}.", self.cause, self.separator),
            None => format!("{}.", self.cause),
        }
    }
}

/// A spread in percent, as in `at least 65% of the pods`.
pub fn at_least_of_pods(percent: u8) -> String {
    if percent >= 100 {
        return "all pods".to_owned();
    }
    format!("at least {percent}% of the pods")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_the_nearest_item_for_a_typo() {
        let suggest = |text| nearest(text, ["Auto", "Disabled"]);
        for text in ["Atuo", "AUTO", "auto ", "aut"] {
            assert_eq!(suggest(text), Some("Auto"), "{text:?}");
        }
        assert_eq!(suggest("disable"), Some("Disabled"));
        assert_eq!(["", "cilium", "PreferZone"].map(suggest), [None; 3]);
        assert_eq!(nearest("wbe", ["api", "web"]), Some("web"));
    }

    #[test]
    fn a_long_text_is_cut_between_words_or_else_within_one() {
        assert_eq!(truncate("as it is", 8), "as it is");
        assert_eq!(truncate("ä".repeat(8).as_str(), 8), "ä".repeat(8));
        let words = "one two three four five six seven eight nine ten";
        assert_eq!(truncate(words, 40), "one two three four five six seven...");
        assert_eq!(truncate(&"x".repeat(50), 40), "x".repeat(37) + "...");
    }

    #[derive(Debug, thiserror::Error)]
    #[error("{text}")]
    struct Chain {
        text: &'static str,
        source: Option<Box<Chain>>,
    }

    #[test]
    fn each_cause_appears_once() {
        let with_causes = |messages: [&'static str; 3]| {
            let causes = messages
                .into_iter()
                .rev()
                .fold(None, |source, text| Some(Box::new(Chain { text, source })));
            with_causes(&*causes.unwrap())
        };
        assert_eq!(
            with_causes(["can't connect", "tls: a", "a"]),
            "can't connect: tls: a"
        );
        assert_eq!(with_causes(["tcp: a", "tcp: a", "a"]), "tcp: a");
        assert_eq!(
            with_causes(["can't connect", "no", "not a name"]),
            "can't connect: no: not a name",
            "a match inside a word does not count"
        );
        assert_eq!(
            with_causes(["reading failed", "ed", "fail"]),
            "reading failed: ed: fail"
        );
    }

    #[test]
    fn amounts_have_cents_or_thousands() {
        assert_eq!(
            [-0.001, 0.42, 9.996, 12.5, 999.6, -1_234_567.0].map(dollars),
            ["$0.00", "$0.42", "$10", "$12", "$1,000", "-$1,234,567"]
        );
    }

    #[test]
    fn rates_have_decimal_units() {
        assert_eq!(
            [0.0, 999.0, 999.6, 12_340_000.0, 250e9].map(byte_rate),
            ["0 B/s", "999 B/s", "1.0 kB/s", "12.3 MB/s", "250 GB/s"]
        );
    }

    #[test]
    fn nouns_are_pluralized() {
        assert_eq!(
            [0, 1, 2].map(|number| count(number, "endpoint")),
            ["0 endpoints", "1 endpoint", "2 endpoints"]
        );
    }

    #[test]
    fn a_list_names_three_and_counts_the_rest() {
        assert_eq!(short_list(&["a", "b", "c"]), "a, b, c");
        assert_eq!(short_list(&["a", "b", "c", "d", "e"]), "a, b, c, +2 more");
        assert_eq!(short_list::<&str>(&[]), "");
    }
}
