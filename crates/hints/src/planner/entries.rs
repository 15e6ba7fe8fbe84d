//! Splits the lists that people write in annotations: zone weights and callers. Also writes such a list for people.

use std::iter::from_fn;

use super::decimal;

/// Each zone's share in whole percent: `a=64%,b=36%`.
pub fn rounded_weights<'a>(weights: impl Iterator<Item = (&'a str, u64)>) -> String {
    let weights: Vec<_> = weights.collect();
    let total: u64 = weights.iter().map(|(_, weight)| weight).sum();
    let shares = weights.iter().map(|(zone, weight)| {
        let percent = (100 * weight + total / 2) / total.max(1);
        format!("{zone}={percent}%")
    });
    shares.collect::<Vec<_>>().join(",")
}

/// Yields each `NAME` or `NAME=VALUE` of a list. Commas, semicolons and white space separate entries, so a list can
/// have one entry on each line, also after YAML folds the lines. Empty entries are skipped.
///
/// White space separates nothing next to `=` or `/`, or before `%` or a number. So `a = 3 b=1` has two entries, and
/// `a 3` is one entry, which its parser refuses.
pub(crate) fn split(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', ';']).flat_map(|part| {
        let mut rest = part.trim();
        from_fn(move || {
            let (entry, following) = rest.split_at(first_len(rest));
            rest = following.trim_start();
            if entry.is_empty() { None } else { Some(entry) }
        })
    })
}

/// The length of the first entry of `text`, which has no comma and starts with a word.
fn first_len(text: &str) -> usize {
    let mut end = 0;
    loop {
        let rest = text[end..].trim_start();
        let Some(word) = rest.split_whitespace().next() else {
            return end;
        };
        let after = &rest[word.len()..];

        // A number belongs to the entry before it, unless it is itself a name, as the `2` in `1=3 2=1`.
        let is_value =
            decimal::typed(word, u32::MAX).is_some() && !after.trim_start().starts_with('=');
        let continues = text[..end].ends_with(['=', '/']) || word.starts_with(['=', '/', '%']);
        if end > 0 && !continues && !is_value {
            return end;
        }
        end = text.len() - after.len();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commas_lines_and_spaces_separate_entries() {
        for (list, expected) in [
            (" ,\n;", &[][..]),
            ("a=3,b=1,", &["a=3", "b=1"]),
            ("a=3,\r\n\r\n\tb=1\n", &["a=3", "b=1"]),
            ("a = 60 % b =40%", &["a = 60 %", "b =40%"]),
            ("1 = 3 2 = 1 3=1", &["1 = 3", "2 = 1", "3=1"]),
            ("a=\n3;b", &["a=\n3", "b"]),
            ("shop / front\u{a0}worker", &["shop / front", "worker"]),
            ("front 3 worker", &["front 3", "worker"]),
            ("a=1 000", &["a=1 000"]),
        ] {
            assert_eq!(split(list).collect::<Vec<_>>(), expected, "{list:?}");
        }
    }
}
