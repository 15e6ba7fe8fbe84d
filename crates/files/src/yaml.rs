//! Reads YAML documents within the limits on nesting and aliases.

use serde_saphyr::budget::BudgetBreach;
use serde_saphyr::granit_parser::ErrorKind;
use serde_saphyr::localizer::ExternalMessageSource;
use serde_saphyr::{Error, NonFiniteFloatPolicy, Spanned};

use super::entry::{Contents, Entry, FromObject};
use super::error::{ContentError, INNER_MARK, MAX_DEPTH, quoting, too_deep};

/// How many values aliases may add to a file.
const MAX_ALIAS_VALUES: usize = 1_000_000;

/// How much text aliases may add to a file.
const MAX_ALIAS_BYTES: usize = 64 << 20;

/// A file may have this many merge keys, and one more for every [`BYTES_PER_MERGE`] bytes. Those
/// inside an alias count for each use, so a long chain of merges exceeds that.
const FREE_MERGES: usize = 1_000;

/// The length of the shortest line with a merge key.
const BYTES_PER_MERGE: usize = 7;

type Documents<T> = Vec<Spanned<Entry<T>>>;

pub(super) fn read<T: FromObject>(
    text: &str,
    item_kind: &str,
) -> Result<Contents<T>, ContentError> {
    let mut contents = Contents::default();
    for document in parse(text).map_err(|error| describe(&error, text))? {
        let first_line = document.referenced.line();
        contents.add(document.value, item_kind, |invalid| {
            ContentError::at(text, invalid.line.unwrap_or(first_line), invalid.problem)
        })?;
    }
    Ok(contents)
}

/// Parses all documents. Only the depth and what aliases and merges add are limited, because the file's size bounds the rest.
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
            max_merge_keys: FREE_MERGES + text.len() / BYTES_PER_MERGE,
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

/// Turns the parser's error into advice with a line. Only a syntax error quotes that line.
fn describe(error: &Error, text: &str) -> ContentError {
    let position = error.location().map(|at| (at.line(), at.column()));
    let (line, column) = position.unwrap_or((1, 1));
    let problem = match cause(error) {
        YamlFault::Limit(problem) => problem,
        YamlFault::Syntax(problem) => {
            quoting(&format!("invalid YAML: {problem}"), text, (line, column))
        }
    };
    ContentError::at(text, line, problem)
}

enum YamlFault {
    Limit(String),
    Syntax(&'static str),
}

const UNKNOWN_CAUSE: &str = "check the indentation, colons and quotes of this line and those above";

fn cause(error: &Error) -> YamlFault {
    YamlFault::Syntax(match error {
        Error::AliasError { error, .. } => return cause(error),
        Error::Budget {
            breach: BudgetBreach::Depth { .. },
            ..
        } => return YamlFault::Limit(too_deep()),
        Error::Budget {
            breach: BudgetBreach::MergeKeys { .. },
            ..
        } => {
            return YamlFault::Limit(format!(
                "the merge keys exceed the limit of {FREE_MERGES} plus one for every {BYTES_PER_MERGE} bytes; use fewer \
                 nested <<"
            ));
        }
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
        // Two objects always share a key, so `kubectl get -o yaml >> FILE` ends here. A slice's
        // first keys can come before the shared one, and it is useless without them.
        Error::DuplicateMappingKey { location, .. } if location.column() == 1 => {
            "a key appears twice; start each appended object with a line `---` (a slice starts \
             at addressType), or remove one key"
        }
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
        ErrorKind::TabNotAllowed
        | ErrorKind::TabInBlockIndentation
        | ErrorKind::TabInIndentation => "indent with spaces, not tabs",
        // The parser names the line of the value that the tab follows.
        ErrorKind::TabInPlainScalar => "indent the next line with spaces, not tabs",
        // A line without a key continues in the next one, so the parser fails only there.
        ErrorKind::MappingValueNotAllowed => {
            "a key can't start here; check the indentation and quotes, and that the line above \
             is YAML with a plain space after its colon"
        }
        ErrorKind::BomInsideDocument => INNER_MARK,
        ErrorKind::UnexpectedCharacter { .. } => "this character is not allowed here",
        _ => UNKNOWN_CAUSE,
    })
}
