//! Estimates how far into the past a query of Prometheus reads. Its answer does not say.
//!
//! Example: `max_over_time(rate(requests[1m] offset 30s)[5m:])` reads 1 + 0.5 + 5 minutes.

use std::time::Duration;

use super::query::literal_length;

/// PromQL's units, each with its length in milliseconds. The first match wins, so `ms` must precede `m`.
const UNITS: [(&str, f64); 7] = [
    ("ms", 1.0),
    ("s", 1e3),
    ("m", 6e4),
    ("h", 3.6e6),
    ("d", 8.64e7),
    ("w", 6.048e8),
    ("y", 3.1536e10),
];

/// The longest range, plus the longest offset, plus the range of each subquery. That is too much for subqueries side by
/// side, which only slows learning.
pub(super) fn of(query: &str) -> Duration {
    // Brackets hold a range, as in `[5m]`, or a subquery, as in `[5m:10s]`. `code` gets the text outside them.
    let mut range = 0.0;
    let mut subqueries = 0.0;
    let mut code = String::new();
    for part in without_strings_and_comments(query).split('[') {
        let (inside, after) = part.split_once(']').unwrap_or(("", part));
        match inside.split_once(':') {
            Some((subquery, _step)) => subqueries += milliseconds(subquery),
            None => range = milliseconds(inside).max(range),
        }
        code.extend([after, " "]);
    }

    let words = code.split(|c: char| !c.is_alphanumeric() && !"_:.".contains(c));
    let mut offset = 0.0;
    let mut previous = "";
    for word in words.filter(|word| !word.is_empty()) {
        if previous.eq_ignore_ascii_case("offset") {
            offset = milliseconds(word).max(offset);
        }
        range = in_rule_name(word).max(range);
        previous = word;
    }
    Duration::try_from_secs_f64((range + offset + subqueries) / 1e3).unwrap_or(Duration::MAX)
}

/// By convention, the name of a recording rule ends with its operations and their ranges: `pod:requests:rate5m`.
fn in_rule_name(name: &str) -> f64 {
    let Some((_, operations)) = name.rsplit_once(':') else {
        return 0.0;
    };
    let mut total = 0.0;
    for operation in operations.split('_') {
        let range = operation.trim_start_matches(char::is_alphabetic);
        // A range ends with a unit, so `p99` has none.
        if range.ends_with(char::is_alphabetic) {
            total += milliseconds(range);
        }
    }
    total
}

/// Reads `1h30m`, or seconds without a unit. Anything else is 0.
fn milliseconds(text: &str) -> f64 {
    let mut rest = text.trim();
    let mut total = 0.0;
    while !rest.is_empty() {
        let after_number = rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
        let Ok(number) = rest[..rest.len() - after_number.len()].parse::<f64>() else {
            return 0.0;
        };
        if after_number.is_empty() {
            return total + number * 1e3;
        }
        let Some((unit, size)) = UNITS
            .iter()
            .find(|(unit, _)| after_number.starts_with(unit))
        else {
            return 0.0;
        };
        total += number * size;
        rest = &after_number[unit.len()..];
    }
    total
}

fn without_strings_and_comments(query: &str) -> String {
    let mut code = String::new();
    let mut rest = query;
    while let Some(start) = rest.find(['"', '\'', '`', '#']) {
        let (before, text) = rest.split_at(start);
        code.extend([before, " "]);
        let length = if text.starts_with('#') {
            text.find('\n')
        } else {
            literal_length(text)
        };
        rest = &text[length.unwrap_or(text.len())..];
    }
    code + rest
}

#[cfg(test)]
mod tests {
    #[test]
    fn ranges_offsets_subqueries_and_rule_names_count() {
        for (query, seconds) in [
            ("open_connections", 0),
            ("sum by (namespace, pod) (rate(requests[2m]))", 120),
            ("rate(a[ 1h30m ]) / rate(b[5m])", 5400),
            ("rate(a[90]) + rate(b[2000ms])", 90),
            ("max_over_time(rate(a[1m] OFFSET 30s)[5m : 10s])", 390),
            ("namespace_pod:requests:sum_rate5m", 300),
            ("pod:latency:p99 + pod:http2s:sum", 0),
            (r#"rate(a{path=~"\"[9h]", b=`\`}[1m]) # or [1d]"#, 60),
            ("rate(a[$__interval]) ] [é", 0),
        ] {
            assert_eq!(super::of(query).as_secs(), seconds, "{query}");
        }
    }
}
