//! Parses `--log-level`.

use tracing_subscriber::filter::{LevelFilter, ParseError, Targets};

/// The former and the current path of each module that logs and has moved.
const MOVED_MODULES: [(&str, &str); 7] = [
    ("zonewise::cli::serve", "zonewise::app"),
    ("zonewise::cluster::files::follow", "zonewise::file_sync"),
    ("zonewise::cluster::store", "zonewise_core::cluster::store"),
    ("zonewise::cluster::watch", "zonewise::watch"),
    ("zonewise::report", "zonewise_core::report"),
    (
        "zonewise::webhook::decided",
        "zonewise_core::webhook::decision_log",
    ),
    (
        "zonewise::webhook::validate",
        "zonewise_core::webhook::answer",
    ),
];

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
    let targets = words.join(",").parse::<Targets>();
    let targets = with_moved_modules(targets?);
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

/// Applies the level of a former path to the moved module, unless the filter also names its current path.
fn with_moved_modules(targets: Targets) -> Targets {
    // The level of the most specific target that covers `path` but not `other`. A target that covers both, such as
    // `zonewise`, says nothing about the move.
    let level_of = |path: &str, other: &str| {
        targets
            .iter()
            .filter(|(target, _)| path.starts_with(target) && !other.starts_with(target))
            .max_by_key(|(target, _)| target.len())
            .map(|(_, level)| level)
    };

    let mut moved = Vec::new();
    for (former, current) in MOVED_MODULES {
        if level_of(current, former).is_none()
            && let Some(level) = level_of(former, current)
        {
            moved.push((current, level));
        }
    }
    targets.with_targets(moved)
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
    fn a_former_path_applies_unless_the_current_path_is_named() {
        for (filter, expected) in [
            ("zonewise::webhook=debug", Some(Level::DEBUG)),
            ("zonewise=debug,zonewise::webhook=warn", Some(Level::WARN)),
            (
                "zonewise::webhook::decided=off,zonewise::webhook=debug",
                None,
            ),
            ("zonewise::webhook::validate=off", Some(Level::INFO)),
            ("zonewise=debug,zonewise_core=warn", Some(Level::WARN)),
            (
                "zonewise_core=warn,zonewise::webhook=debug",
                Some(Level::WARN),
            ),
        ] {
            let module = "zonewise_core::webhook::decision_log";
            assert_eq!(level(filter, module), expected, "{filter}");
        }
    }

    #[test]
    fn the_path_of_serve_applies_to_the_application() {
        for filter in ["zonewise::cli=warn", "zonewise::cli::serve=warn"] {
            assert_eq!(level(filter, "zonewise::app::running"), Some(Level::WARN));
            assert_eq!(level(filter, "zonewise::watch"), Some(Level::INFO));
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
