//! Parses `--log-level`.

use tracing_subscriber::filter::{LevelFilter, ParseError, Targets};

#[derive(Debug, thiserror::Error)]
pub(super) enum FilterError {
    #[error("{0:?} is not a level")]
    NotALevel(String),
    #[error(transparent)]
    Syntax(#[from] ParseError),
}

pub(super) struct Filter<'a> {
    pub targets: Targets,
    /// Words that `Targets` can't apply.
    pub ignored: Vec<&'a str>,
}

/// Parses a level, or a list of directives such as `zonewise=debug,kube=warn`.
pub(super) fn parse(level: &str) -> Result<Filter<'_>, FilterError> {
    let words = level.split(',').map(str::trim);
    let (ignored, words): (Vec<_>, Vec<_>) = words
        .filter(|word| !word.is_empty())
        .partition(|word| names_span_or_value(word));

    // `Targets` treats an unknown word as a module name, so a mistyped level would silence all logs.
    let is_unknown = |word: &&&str| !word.contains('=') && word.parse::<LevelFilter>().is_err();
    if let Some(word) = words.iter().find(is_unknown) {
        return Err(FilterError::NotALevel((*word).to_owned()));
    }

    // Later words override these defaults. kube logs each failed call with the full response body, but zonewise logs
    // these failures itself.
    let words = [&["info", "kube_client::client=off"], &words[..]].concat();
    let targets = words.join(",").parse()?;
    Ok(Filter { targets, ignored })
}

/// Whether a word selects by a span or by a field's value, as `zonewise[review]=debug` and `[{service=web}]=debug` do.
/// `Targets` can only select by the name of a field, as in `[{service}]=debug`. Brackets without a level count too.
fn names_span_or_value(word: &str) -> bool {
    let Some((_, rest)) = word.split_once('[') else {
        return false;
    };
    let Some((inside, level)) = rest.rsplit_once(']') else {
        return false;
    };
    !inside.starts_with('{') || inside.contains('=') || level.is_empty()
}

#[cfg(test)]
mod tests {
    use tracing::Level;

    use super::*;

    /// The most detailed level that a module logs.
    fn level(filter: &str, module: &str) -> Option<Level> {
        let targets = parse(filter).unwrap().targets;
        let levels = [Level::DEBUG, Level::INFO, Level::WARN];
        levels
            .into_iter()
            .find(|level| targets.would_enable(module, level))
    }

    #[test]
    fn modules_that_a_filter_omits_log_at_info() {
        for filter in ["", "kube=warn"] {
            assert_eq!(level(filter, "zonewise"), Some(Level::INFO), "{filter}");
        }
        assert_eq!(level("warn", "zonewise"), Some(Level::WARN));
    }

    #[test]
    fn the_name_of_the_program_covers_all_its_crates() {
        for module in [
            "zonewise::cli",
            "zonewise_server::watch",
            "zonewise_hints::webhook",
        ] {
            assert_eq!(
                level("zonewise=debug,kube=warn", module),
                Some(Level::DEBUG)
            );
        }
    }

    #[test]
    fn spans_and_values_are_ignored() {
        let filter = "warn,zonewise[review]=debug,[{service=web}]=debug,[{service}]=debug";
        assert_eq!(
            parse(filter).unwrap().ignored,
            ["zonewise[review]=debug", "[{service=web}]=debug"]
        );
        assert_eq!(level(filter, "zonewise"), Some(Level::WARN));
    }
}
