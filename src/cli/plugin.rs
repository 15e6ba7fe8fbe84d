//! The help of the program when it runs as `kubectl zonewise`.

use std::path::PathBuf;

use clap::Command;
use clap::builder::{Resettable, StyledStr};

/// Renames the command in usage and help if the program's file has the name of a kubectl plugin.
pub(super) fn as_invoked(command: Command) -> Command {
    let program = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    if program.file_stem() != Some("kubectl-zonewise".as_ref()) {
        return command;
    }
    let names = command.get_subcommands().map(Command::get_name);
    let names: Vec<String> = names.map(str::to_owned).collect();
    // A completion script can't complete the arguments of kubectl.
    let command = command.mut_subcommand("completions", |command| command.hide(true));
    rewrite(command, &names).bin_name("kubectl zonewise")
}

fn rewrite(command: Command, subcommands: &[String]) -> Command {
    let [about, examples] = [command.get_long_about(), command.get_after_help()].map(|text| {
        let text = text.map(|text| with_kubectl(&text.to_string(), subcommands));
        Resettable::from(text.map(StyledStr::from))
    });
    let command = command.long_about(about).after_help(examples);
    command.mut_subcommands(|command| rewrite(command, subcommands))
}

/// Turns `zonewise check` into `kubectl zonewise check`. Skips commands after `--`, because they run in a pod.
fn with_kubectl(text: &str, subcommands: &[String]) -> String {
    let mut result = text.to_owned();
    for (at, name) in text.rmatch_indices("zonewise ") {
        let next = text[at + name.len()..]
            .split(|c: char| !c.is_alphabetic())
            .next();
        if subcommands.iter().any(|name| next == Some(name)) && !text[..at].ends_with("-- ") {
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
