//! What the user has typed, as opposed to a default.

use std::sync::OnceLock;

use clap::ArgMatches;
use clap::parser::ValueSource;

/// The running subcommand and its arguments.
static COMMAND: OnceLock<(String, ArgMatches)> = OnceLock::new();

/// `main` calls this with the parsed command line.
pub(in crate::cli) fn remember(matches: &ArgMatches) {
    if let Some((name, arguments)) = matches.subcommand() {
        COMMAND.get_or_init(|| (name.to_owned(), arguments.clone()));
    }
}

/// Whether the user has set the argument `id` of the running subcommand, by a flag or a variable.
pub(in crate::cli) fn is_given(id: &str) -> bool {
    let Some((_, arguments)) = COMMAND.get() else {
        return false;
    };
    // Commands share code, but not all arguments.
    arguments.try_contains_id(id).is_ok()
        && matches!(
            arguments.value_source(id),
            Some(ValueSource::CommandLine | ValueSource::EnvVariable)
        )
}

/// Whether the user has run this subcommand.
pub(in crate::cli) fn is_running(subcommand: &str) -> bool {
    COMMAND.get().is_some_and(|(name, _)| name == subcommand)
}
