//! `zonewise completions`.

use std::io::Write as _;

use crate::cli::support::Failure;

/// Print a shell's completion script
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  source <(zonewise completions bash)
  zonewise completions zsh > ~/.zfunc/_zonewise
  zonewise completions fish > ~/.config/fish/completions/zonewise.fish

Exit status:
  0  success
  2  the script can't be written, or the arguments are wrong")]
pub(in crate::cli) struct CompletionsArgs {
    /// The shell
    shell: clap_complete::Shell,
}

pub(super) fn run(args: &CompletionsArgs) -> Result<(), Failure> {
    // clap_complete panics if a write fails, as it does on a closed pipe. So it writes to memory.
    let mut script = Vec::new();
    clap_complete::generate(
        args.shell,
        &mut crate::cli::command(),
        "zonewise",
        &mut script,
    );
    std::io::stdout()
        .write_all(&script)
        .or_else(crate::cli::support::ignore_closed_pipe)
}
