//! Reads YAML documents within the limits on nesting and aliases.

use serde_saphyr::budget::BudgetBreach;
use serde_saphyr::granit_parser::ErrorKind;
use serde_saphyr::localizer::ExternalMessageSource;
use serde_saphyr::{Error, NonFiniteFloatPolicy, Spanned};

use super::concatenated::Separated;
use super::entry::{Contents, Entry, FromObject};
use super::error::{ContentError, MAX_DEPTH, quoting, too_deep};

/// How many values aliases may add to a file.
const MAX_ALIAS_VALUES: usize = 1_000_000;

/// How much text aliases may add to a file.
const MAX_ALIAS_BYTES: usize = 64 << 20;

type Documents<T> = Vec<Spanned<Entry<T>>>;

pub(super) fn read<T: FromObject>(
    text: &str,
    item_kind: &str,
) -> Result<Contents<T>, ContentError> {
    let parsed = parse(text);
    let repeats_key = matches!(parsed, Err(Error::DuplicateMappingKey { .. }));
    let Some(separated) = repeats_key.then(|| Separated::of(text)).flatten() else {
        return collect(parsed, text, item_kind);
    };
    let original = |error: ContentError| ContentError {
        line: separated.original_line(error.line),
        ..error
    };
    let mut contents =
        collect(parse(&separated.text), &separated.text, item_kind).map_err(original)?;
    contents.unrelated = contents.unrelated.map(original);
    Ok(contents)
}

fn parse<T: FromObject>(text: &str) -> Result<Documents<T>, Error> {
    // The totals include what aliases add. Without aliases, they stay below the length of the text.
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_nodes: text.len() + MAX_ALIAS_VALUES,
            max_total_scalar_bytes: text.len() + MAX_ALIAS_BYTES,
            max_recorded_anchor_events: MAX_ALIAS_VALUES,
            max_recorded_anchor_bytes: MAX_ALIAS_BYTES,
            max_depth: MAX_DEPTH,
            max_events: usize::MAX,
            max_documents: usize::MAX,
            max_aliases: usize::MAX,
            max_anchors: usize::MAX,
            max_merge_keys: usize::MAX,
            enforce_alias_anchor_ratio: false,
        },
        alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: MAX_ALIAS_VALUES },
        // A hash such as 12e4567 is not an infinite number.
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
        ignore_binary_tag_for_string: true,
        emit_comments: false,
        with_snippet: false,
    };
    serde_saphyr::from_multiple_with_options(text, options)
}

fn collect<T: FromObject>(
    parsed: Result<Documents<T>, Error>,
    text: &str,
    item_kind: &str,
) -> Result<Contents<T>, ContentError> {
    let mut contents = Contents::default();
    for document in parsed.map_err(|error| describe(&error, text))? {
        let first_line = document.referenced.line();
        contents.add(document.value, item_kind, |invalid| {
            ContentError::at(text, invalid.line.unwrap_or(first_line), invalid.problem)
        })?;
    }
    Ok(contents)
}

fn describe(error: &Error, text: &str) -> ContentError {
    let position = error.location().map(|at| (at.line(), at.column()));
    let (line, column) = position.unwrap_or((1, 1));
    let (problem, position) = match cause(error) {
        Cause::Limit(problem) => return ContentError::at(text, line, problem),
        Cause::Syntax(problem) => match pasted(text, line) {
            Some((problem, line)) => (problem.to_owned(), (line, 1)),
            None => (format!("invalid YAML: {problem}"), (line, column)),
        },
    };
    ContentError::at(text, position.0, quoting(&problem, text, position))
}

enum Cause {
    Limit(String),
    Syntax(&'static str),
}

const UNKNOWN_CAUSE: &str = "check the indentation, colons and quotes";

fn cause(error: &Error) -> Cause {
    Cause::Syntax(match error {
        Error::AliasError { error, .. } => return cause(error),
        Error::Budget {
            breach: BudgetBreach::Depth { .. },
            ..
        } => return Cause::Limit(too_deep()),
        Error::Budget { .. }
        | Error::AliasReplayLimitExceeded { .. }
        | Error::AliasReplayStackDepthExceeded { .. } => {
            return Cause::Limit(format!(
                "aliases exceed the limit of {MAX_ALIAS_VALUES} values or {} MiB of text; use fewer nested aliases",
                MAX_ALIAS_BYTES >> 20
            ));
        }
        Error::ExternalMessage { source, .. } => match &**source {
            ExternalMessageSource::Parser(error) => return syntax_cause(error.kind()),
            _ => UNKNOWN_CAUSE,
        },
        Error::DuplicateMappingKey { .. } => "a key appears twice; remove one",
        Error::UnknownAnchor { .. } => {
            "an alias has no anchor; put text that starts with * in quotes"
        }
        Error::RecursiveReferencesRequireWeakTypes { .. } => "an alias refers to itself",
        Error::MergeValueNotMapOrSeqOfMaps { .. } => "<< needs a map or a list of maps",
        Error::NullIntoString { .. } => "a key is missing or null",
        _ => UNKNOWN_CAUSE,
    })
}

fn syntax_cause(kind: &ErrorKind) -> Cause {
    Cause::Syntax(match kind {
        ErrorKind::RecursionLimitExceeded => return Cause::Limit(too_deep()),
        ErrorKind::UnclosedQuotedScalar
        | ErrorKind::DocumentIndicatorInQuotedScalar
        | ErrorKind::InvalidQuotedScalarIndent => "a quote is not closed",
        ErrorKind::UnclosedFlowCollection { .. }
        | ErrorKind::MismatchedFlowCollectionEnd { .. }
        | ErrorKind::UnexpectedEofFlowMapping
        | ErrorKind::UnexpectedEofFlowSequence => "a bracket is not closed",
        ErrorKind::ExpectedFlowMappingSeparator | ErrorKind::ExpectedFlowSequenceSeparator => {
            "a comma or a closing bracket is missing"
        }
        ErrorKind::UnknownQuotedScalarEscape => "in double quotes, write a backslash twice",
        ErrorKind::UnexpectedCharacter { .. } => "this character is not allowed here",
        _ => UNKNOWN_CAUSE,
    })
}

/// Finds the usual leftovers of copying, near the line on which the parser `failed`.
fn pasted(text: &str, failed: u64) -> Option<(&'static str, u64)> {
    let lines = || text.lines().zip(1..);
    let on = |number| lines().find(|it| it.1 == number).map_or("", |it| it.0);
    let has_tab = |line: &str| line.trim_start_matches(' ').starts_with('\t');
    let stray = stray_line(lines().take_while(|it| it.1 <= failed), failed);
    let first = stray.unwrap_or(failed);
    if on(first).contains('\u{a0}') {
        Some(("replace the no-break spaces by plain spaces", first))
    } else if on(failed).contains("{{") {
        Some(("this is a template; render it first", failed))
    } else if let Some(stray) = stray {
        Some(("this line is not YAML or JSON; remove it", stray))
    } else {
        let line = [failed, failed + 1].into_iter().find(|it| has_tab(on(*it)));
        line.map(|line| ("indent with spaces, not tabs", line))
    }
}

/// Finds text such as a shell prompt. The parser takes it for the start of a key, and fails on a later line.
fn stray_line<'a>(lines: impl Iterator<Item = (&'a str, u64)>, failed: u64) -> Option<u64> {
    let mut first = None;
    for (line, number) in lines {
        let is_content = line.trim().is_empty()
            || line == "["
            || line.starts_with(|c| " \t#{}]\"'&!?.".contains(c));
        let is_entry =
            line.starts_with('-') || line.contains(": ") || line.trim_end().ends_with(':');
        if !is_content && !is_entry {
            first = first.or(Some(number));
        } else if !is_content && number < failed {
            first = None;
        }
    }
    first
}
