//! The help of the program when it runs as `kubectl zonewise`.

use std::path::PathBuf;

use clap::Command;
use clap::builder::{Resettable, StyledStr};

/// Whether the program's file has the name of a kubectl plugin.
pub(in crate::cli) fn is_plugin() -> bool {
    let program = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    program.file_stem() == Some("kubectl-zonewise".as_ref())
}

/// Renames the command in usage and help if the program runs as a plugin.
pub(in crate::cli) fn as_invoked(command: Command) -> Command {
    if !is_plugin() {
        return command;
    }
    let names = command.get_subcommands().map(Command::get_name);
    let names: Vec<String> = names.map(str::to_owned).collect();
    // A completion script can't complete the arguments of kubectl.
    let command = command.mut_subcommand("completions", |command| command.hide(true));
    rewrite(command, &names).bin_name("kubectl zonewise")
}

fn rewrite(command: Command, subcommands: &[String]) -> Command {
    let rewritten = |text: Option<&StyledStr>| {
        let text = text.map(|text| with_kubectl(&text.to_string(), subcommands));
        Resettable::from(text.map(StyledStr::from))
    };
    let about = rewritten(command.get_long_about());
    let examples = rewritten(command.get_after_help());
    let command = command.long_about(about).after_help(examples);
    command.mut_subcommands(|command| rewrite(command, subcommands))
}

/// Turns `zonewise check` into `kubectl zonewise check`. Skips commands after `--`, because they run in a pod.
fn with_kubectl(text: &str, subcommands: &[String]) -> String {
    let mut result = text.to_owned();
    // Going backwards keeps the positions of the remaining matches valid in `result`.
    for (at, program) in text.rmatch_indices("zonewise ") {
        let rest = &text[at + program.len()..];
        let next_word = rest.split(|c: char| !c.is_alphabetic()).next();
        let is_command = subcommands.iter().any(|name| next_word == Some(name));
        let runs_in_pod = text[..at].ends_with("-- ");
        if is_command && !runs_in_pod {
            result.insert_str(at, "kubectl ");
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_local_commands_get_the_prefix() {
        let rewritten = |text| with_kubectl(text, &["check".to_owned()]);
        assert_eq!(
            rewritten("zonewise check -n zonewise -o json, or `zonewise check`"),
            "kubectl zonewise check -n zonewise -o json, or `kubectl zonewise check`"
        );
        for text in ["zonewise checks", "exec deploy/zonewise -- zonewise check"] {
            assert_eq!(rewritten(text), text);
        }
    }
}
