//! Reads YAML documents within the limits on nesting and aliases.

use serde_saphyr::budget::BudgetBreach;
use serde_saphyr::granit_parser::ErrorKind;
use serde_saphyr::localizer::ExternalMessageSource;
use serde_saphyr::{Error, NonFiniteFloatPolicy, Spanned};

use super::concatenated::Separated;
use super::entry::{Contents, Entry, FromObject};
use super::error::{ContentError, MAX_DEPTH, line_at, quoting, too_deep};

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

    // A repeated key can mean that objects follow each other without `---`.
    if matches!(parsed, Err(Error::DuplicateMappingKey { .. }))
        && let Some(separated) = Separated::of(text)
    {
        return read_separated(&separated, item_kind);
    }
    collect(parsed, text, item_kind)
}

/// Errors name the lines of the original text, which lacks the separators.
fn read_separated<T: FromObject>(
    separated: &Separated,
    item_kind: &str,
) -> Result<Contents<T>, ContentError> {
    let in_original = |error: ContentError| ContentError {
        line: separated.original_line(error.line),
        ..error
    };
    let parsed = parse(&separated.text);
    let mut contents = collect(parsed, &separated.text, item_kind).map_err(in_original)?;
    contents.unrelated = contents.unrelated.map(in_original);
    Ok(contents)
}

/// Parses all documents. Only the depth and what aliases add are limited, because the file's size bounds the rest.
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

/// Turns the parser's error into advice with a line. Only a syntax error quotes that line.
fn describe(error: &Error, text: &str) -> ContentError {
    let position = error.location().map(|at| (at.line(), at.column()));
    let (line, column) = position.unwrap_or((1, 1));
    let (problem, position) = match cause(error) {
        YamlFault::Limit(problem) => return ContentError::at(text, line, problem),
        YamlFault::Syntax(problem) => match paste_mistake(text, line) {
            Some((problem, line)) => (problem.to_owned(), (line, 1)),
            None => (format!("invalid YAML: {problem}"), (line, column)),
        },
    };
    ContentError::at(text, position.0, quoting(&problem, text, position))
}

enum YamlFault {
    Limit(String),
    Syntax(&'static str),
}

const UNKNOWN_CAUSE: &str = "check the indentation, colons and quotes";

fn cause(error: &Error) -> YamlFault {
    YamlFault::Syntax(match error {
        Error::AliasError { error, .. } => return cause(error),
        Error::Budget {
            breach: BudgetBreach::Depth { .. },
            ..
        } => return YamlFault::Limit(too_deep()),
        Error::Budget { .. }
        | Error::AliasReplayLimitExceeded { .. }
        | Error::AliasReplayStackDepthExceeded { .. } => {
            return YamlFault::Limit(format!(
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

fn syntax_cause(kind: &ErrorKind) -> YamlFault {
    YamlFault::Syntax(match kind {
        ErrorKind::RecursionLimitExceeded => return YamlFault::Limit(too_deep()),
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

/// Finds the usual mistakes of copying and pasting, near the line on which the parser `failed`. Returns the advice and its
/// line.
fn paste_mistake(text: &str, failed: u64) -> Option<(&'static str, u64)> {
    let stray = stray_line(text, failed);

    let first_suspect = stray.unwrap_or(failed);
    if line_at(text, first_suspect).contains('\u{a0}') {
        return Some(("replace the no-break spaces by plain spaces", first_suspect));
    }
    if line_at(text, failed).contains("{{") {
        return Some(("this is a template; render it first", failed));
    }
    if let Some(stray) = stray {
        return Some(("this line is not YAML or JSON; remove it", stray));
    }
    for number in [failed, failed + 1] {
        if line_at(text, number)
            .trim_start_matches(' ')
            .starts_with('\t')
        {
            return Some(("indent with spaces, not tabs", number));
        }
    }
    None
}

/// Finds text such as a shell prompt. The parser takes it for the start of a key, and fails on a later line.
fn stray_line(text: &str, failed: u64) -> Option<u64> {
    let mut first = None;
    for (line, number) in text.lines().zip(1..=failed) {
        // Only a line at the top level can be told from valid content by its looks.
        let may_be_content = line.trim().is_empty()
            || line == "["
            || line.starts_with(|c| " \t#{}]\"'&!?.".contains(c));
        if may_be_content {
            continue;
        }

        let is_entry =
            line.starts_with('-') || line.contains(": ") || line.trim_end().ends_with(':');
        if is_entry {
            // The parser got past this key or item, so no earlier line is the cause.
            if number < failed {
                first = None;
            }
        } else if first.is_none() {
            first = Some(number);
        }
    }
    first
}
